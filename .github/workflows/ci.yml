# Every change runs .ci/run on Linux and the quick suites on macOS, and compiles the musl targets of a release.
# Every night, and on request, .ci/run runs with the long repetitions and Docker too.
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
          fetch-depth: 0 # tests/project/semver reads the last release.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt
      - uses: actions/cache@v5.0.1
        with:
          path: |
            ~/.cache/ackdrop
            ~/.cargo/registry
            ~/go/pkg/mod
          key: tests${{ env.FULL }}-${{ hashFiles('Cargo.toml', '**/Cargo.lock', '**/package-lock.json', 'tests/**/requirements.txt') }}
          restore-keys: tests${{ env.FULL }}-
      - if: env.FULL # for Temporal's dev server
        uses: mamba-org/setup-micromamba@v3.0.0
        with:
          init-shell: none
      # As root, because the tests install what they lack, and start a Docker daemon and a PostgreSQL server.
      - run: sudo --preserve-env env "HOME=$HOME" "PATH=$PATH" .ci/run ${FULL:+"$FULL"}
      - name: Let the cache read what root wrote
        run: sudo chown -R "$USER" ~/.cache/ackdrop ~/.cargo/registry ~/go

  macos:
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: rustup default 1.95.0
      # CI=true would choose all suites, install Debian packages, and fail the tests that are skipped because they need Linux.
      - run: env -u CI tests/run

  musl:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-musl, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-musl, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    env:
      TARGET: ${{ matrix.target }}
      TARGET_CC: musl-gcc
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: sudo apt-get update && sudo apt-get install --yes musl-tools
      - run: rustup default 1.95.0 && rustup target add "$TARGET"
      - run: cargo run --locked --bin ackdrop --target "$TARGET" -- demo
