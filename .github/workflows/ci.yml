# Every change runs .ci/run. Every night, and on request, it runs with the long repetitions and Docker too.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 90 }}
    env:
      FULL: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # tests/semver reads the last release.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt
      - uses: actions/cache@v4.2.4
        with:
          path: |
            ~/.cache/ackdrop
            ~/.cargo/registry
            ~/go/pkg/mod
          key: tests${{ env.FULL }}-${{ hashFiles('Cargo.toml', '**/Cargo.lock', '**/package-lock.json', 'tests/**/requirements.txt') }}
          restore-keys: tests${{ env.FULL }}-
      - if: env.FULL # for Temporal's dev server
        uses: mamba-org/setup-micromamba@v2.0.5
        with:
          init-shell: none
      # As root, because the tests install what they lack, and start a Docker daemon and a PostgreSQL server.
      - run: sudo --preserve-env env "HOME=$HOME" "PATH=$PATH" .ci/run ${FULL:+"$FULL"}
      - name: Let the cache read what root wrote
        run: sudo chown -R "$USER" ~/.cache/ackdrop ~/.cargo/registry ~/go
