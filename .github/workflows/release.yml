# A tag such as v0.1.0 publishes that version: programs with checksums, image, crate, wheels and npm packages.
#
# There is no program for Windows, because ackdrop needs a Unix system.
# The environment `release` has the secrets CARGO_REGISTRY_TOKEN and NPM_TOKEN; PyPI must know this workflow as a trusted publisher.
name: Release
on:
  push:
    tags: ['v*']
permissions: {}
jobs:
  version:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - name: The tag is the version of Cargo.toml, and the changelog tells of it
        run: grep -x "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml && grep "^## \[${GITHUB_REF_NAME#v}\] - 20" .github/CHANGELOG.md

  program:
    needs: version
    strategy:
      matrix:
        include:
          - { target: x86_64-unknown-linux-musl, on: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-musl, on: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, on: macos-15 }
          - { target: aarch64-apple-darwin, on: macos-15 }
    runs-on: ${{ matrix.on }}
    permissions:
      contents: read
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install --yes musl-tools && echo CC=musl-gcc >>"$GITHUB_ENV"
      - run: rustup default 1.95.0 && rustup target add "$TARGET"
      - run: cargo build --locked --profile dist --bin ackdrop --target "$TARGET"
      - run: mv "target/$TARGET/dist/ackdrop" "ackdrop-$TARGET"
      - uses: actions/upload-artifact@v4.6.2
        with:
          name: ackdrop-${{ matrix.target }}
          path: ackdrop-${{ matrix.target }}

  packages:
    needs: program
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5.0.0
        with:
          path: programs
          merge-multiple: true
      - run: chmod +x programs/* && programs/ackdrop-x86_64-unknown-linux-musl --version
      - name: Pack each program as TARGET=FILE
        run: |
          for program in programs/*; do set -- "$@" "${program#programs/ackdrop-}=$program"; done
          src/packages/build packages "$@"
      - uses: actions/upload-artifact@v4.6.2
        with:
          name: packages
          path: packages

  image:
    needs: version
    strategy:
      matrix:
        include:
          - { arch: amd64, on: ubuntu-24.04 }
          - { arch: arm64, on: ubuntu-24.04-arm }
    runs-on: ${{ matrix.on }}
    permissions:
      contents: read
      packages: write
    env:
      ARCH: ${{ matrix.arch }}
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - run: docker buildx create --use
      - run: >
          docker buildx build --file docker/Dockerfile --push --sbom=true --provenance=true
          --build-arg "VERSION=${GITHUB_REF_NAME#v}" --build-arg "REVISION=$GITHUB_SHA"
          --tag "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-$ARCH" .

  publish:
    needs: [packages, image]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write # the release and its files
      packages: write # the image's tags
      id-token: write # PyPI
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      # Outside the checkout, because `cargo publish` rejects untracked files.
      - uses: actions/download-artifact@v5.0.0
        with:
          path: ${{ runner.temp }}/files
          merge-multiple: true
      - name: Release the programs and their checksums
        run: |
          cd "$RUNNER_TEMP/files"
          sha256sum ackdrop-* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --notes 'See .github/CHANGELOG.md.' ackdrop-* SHA256SUMS
      - name: One image for both architectures
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,} version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" "$image:$version-amd64" "$image:$version-arm64"
      - name: crates.io
        run: rustup default 1.95.0 && cargo publish --locked --no-verify
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
      - name: npm, where the packages with the programs must be there first
        run: |
          npm config set //registry.npmjs.org/:_authToken "$NPM_TOKEN"
          cd "$RUNNER_TEMP/files"
          for package in ackdrop-{linux,darwin}-*.tgz ackdrop-"${GITHUB_REF_NAME#v}".tgz; do
            npm publish --access public "./$package"
          done
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
      - run: mkdir wheels && mv "$RUNNER_TEMP"/files/*.whl wheels
      - uses: pypa/gh-action-pypi-publish@v1.13.0
        with:
          packages-dir: wheels
