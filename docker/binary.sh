#!/bin/sh
# Builds the static binary for one Rust target, and lays out what the image holds:
#
#   docker/binary.sh TARGET OUT [BINARY]      with BINARY, that file is used and nothing is built
#
#   OUT/ackdrop   the binary
#   OUT/owned/    what belongs to the image's user: an empty folder, ca
#
# The target is always named to Cargo, also where it is the machine's own: without, the flags would reach procedural macros, which
# cannot be static.
set -eu
cd "$(dirname "$0")/.."
target=$1 out=$2

binary=${3:-}
if [ -z "$binary" ]; then
    # A static binary has some 30,000 relocations; packed, they take 10 KB and not 700.
    RUSTFLAGS="-C target-feature=+crt-static -C link-arg=-Wl,-z,pack-relative-relocs" cargo build --locked --profile dist --bin ackdrop --target "$target"
    binary=${CARGO_TARGET_DIR:-target}/$target/dist/ackdrop
fi
mkdir -p "$out/owned/ca"
cp "$binary" "$out/ackdrop"
chmod 755 "$out/ackdrop" "$out/owned/ca"
