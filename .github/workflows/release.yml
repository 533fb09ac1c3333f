# A tag such as v0.1.0 publishes that version. A manual run is a rehearsal: it builds and tests the same files, and publishes nothing.
#
# Nothing is published until every file is built and has run on its own platform. Then each registry has a job of its own, which
# skips what is already there. No job has a stored secret. docs/development.md has the one-time setup of the registries.
#
# There is no binary for Windows, because ackdrop needs a Unix system.
name: Release
on:
  push:
    tags: ['v*']
  workflow_dispatch:
permissions: {}
concurrency:
  group: release-${{ github.event_name }}-${{ github.ref }}
defaults:
  run:
    shell: bash # for pipefail
env:
  RUST: 1.95.0
jobs:
  version:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    outputs:
      version: ${{ steps.read.outputs.version }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - name: Read the version, which must be three numbers
        id: read
        run: sed -n 's/^version = "\(.*\)"$/version=\1/p' Cargo.toml | grep -Ex 'version=[0-9]+\.[0-9]+\.[0-9]+' >>"$GITHUB_OUTPUT"
      - name: The tag is that version, and the changelog has its date
        if: github.event_name == 'push'
        run: |
          test "$GITHUB_REF_NAME" = "v$VERSION"
          grep -F "## [$VERSION] - 20" CHANGELOG.md
        env:
          VERSION: ${{ steps.read.outputs.version }}

  binary:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-musl, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-musl, runner: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, runner: macos-26-intel }
          - { target: aarch64-apple-darwin, runner: macos-26 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install --yes musl-tools && echo TARGET_CC=musl-gcc >>"$GITHUB_ENV"
      - run: rustup default "$RUST" && rustup target add "$TARGET"
      - run: cargo build --locked --profile dist --bin ackdrop --target "$TARGET"
      - run: mv "target/$TARGET/dist/ackdrop" "ackdrop-$TARGET"
      - name: The demo loses responses over real sockets, and checks its counts
        run: '"./ackdrop-$TARGET" demo'
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: binary-${{ matrix.target }}
          path: ackdrop-${{ matrix.target }}
          overwrite: true

  packages:
    needs: binary
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          pattern: binary-*
          path: github
          merge-multiple: true
      - run: sha256sum ackdrop-* >SHA256SUMS
        working-directory: github
      - name: Pack each binary as TARGET=FILE
        run: |
          for binary in github/ackdrop-*; do set -- "$@" "${binary#github/ackdrop-}=$binary"; done
          src/packages/build npm "$@"
          mkdir pypi && mv npm/*.whl pypi
      - run: pipx run twine check --strict pypi/*
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: packages
          path: |
            github
            npm
            pypi
          overwrite: true

  install:
    needs: [version, packages]
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-26-intel, macos-26]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    env:
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/download-artifact@v8.0.1
        with:
          name: packages
      - name: pip finds the wheel for this machine, and the command works
        run: |
          python3 -m venv venv
          venv/bin/pip install --no-index --find-links pypi "ackdrop==$VERSION"
          venv/bin/ackdrop demo
      - name: The command of the npm package works
        run: |
          platform=$(node -p 'process.platform + "-" + process.arch')
          npm install --prefix project --offline --no-audit "./npm/ackdrop-$VERSION.tgz" "./npm/ackdrop-$platform-$VERSION.tgz"
          project/node_modules/.bin/ackdrop demo

  crate:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - name: The crate compiles from only the files that are packed
        run: rustup default "$RUST" && cargo package --locked

  image:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      ARCH: ${{ matrix.arch }}
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: docker buildx create --use
      - name: Build an archive with attestations, and load the same layers into Docker
        run: |
          build=(docker buildx build --file docker/Dockerfile --build-arg "VERSION=$VERSION" --build-arg "REVISION=$GITHUB_SHA"
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY")
          "${build[@]}" --sbom=true --provenance=true --output "type=oci,dest=$RUNNER_TEMP/image-$ARCH.tar" .
          "${build[@]}" --provenance=false --load --tag ackdrop .
      - name: The container starts, and the demo works in it
        run: |
          docker run --detach --name ackdrop ackdrop
          docker exec ackdrop /ackdrop ready --timeout 30s
          docker exec ackdrop /ackdrop demo
      - uses: actions/upload-artifact@v7.0.1
        with:
          name: image-${{ matrix.arch }}
          path: ${{ runner.temp }}/image-${{ matrix.arch }}.tar
          overwrite: true

  rehearse:
    if: github.event_name == 'workflow_dispatch'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: read # to ask for the image's tags
    services:
      registry:
        image: registry:3
        ports: ['5000:5000']
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          path: files
          merge-multiple: true
      - name: Ask the registries what a tag would publish
        run: |
          .github/publish.py github files/github --dry-run
          .github/publish.py ghcr files --dry-run
          .github/publish.py crates-io --dry-run
          .github/publish.py npm files/npm --dry-run
      - name: Push the image to a registry that ends with this job
        run: .github/publish.py ghcr files --url http://localhost:5000

  publish-github:
    if: github.event_name == 'push'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write # the release and its files
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          name: packages
          path: files
      - run: .github/publish.py github files/github
        env:
          GH_TOKEN: ${{ github.token }}

  publish-ghcr:
    if: github.event_name == 'push'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      packages: write # the image
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          pattern: image-*
          path: files
          merge-multiple: true
      - name: Push the image; skopeo uses Docker's login
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .github/publish.py ghcr files
        env:
          GH_TOKEN: ${{ github.token }}

  publish-crates-io:
    if: github.event_name == 'push'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write # trusted publishing
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      # The first version is published by hand, and until the crate has a trusted publisher, the login below would fail.
      - name: Ask whether the version is missing
        id: plan
        run: |
          command=$(.github/publish.py crates-io --dry-run)
          echo "command=$command" >>"$GITHUB_OUTPUT"
      - if: steps.plan.outputs.command
        id: login
        uses: rust-lang/crates-io-auth-action@v1.0.5
      - if: steps.plan.outputs.command
        run: rustup default "$RUST" && .github/publish.py crates-io
        env:
          CARGO_REGISTRY_TOKEN: ${{ steps.login.outputs.token }}

  publish-pypi:
    if: github.event_name == 'push'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      id-token: write # trusted publishing
    steps:
      - uses: actions/download-artifact@v8.0.1
        with:
          name: packages
      - uses: pypa/gh-action-pypi-publish@v1.14.2
        with:
          packages-dir: pypi
          skip-existing: true

  publish-npm:
    if: github.event_name == 'push'
    needs: [install, crate, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write # trusted publishing
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8.0.1
        with:
          name: packages
          path: files
      - uses: actions/setup-node@v6.0.0
        with:
          node-version: '^24.5' # Trusted publishing needs npm 11.5.1.
          package-manager-cache: false
      - run: .github/publish.py npm files/npm
