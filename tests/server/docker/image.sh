# shellcheck shell=bash
# Packs the image for a suite; sourced after tests/suite.sh.
#
#   pack_image OPTION…   runs docker/image.sh for this machine's processor
#
# With --full the binary is the published one, whose build takes ten minutes. Otherwise it is the debug build, linked statically.

case $(uname -m) in
x86_64) arch=amd64 ;;
aarch64 | arm64) arch=arm64 ;;
*) skip "the image is made for amd64 and arm64, and this is $(uname -m)" ;;
esac

# shellcheck disable=SC2154 # suite.sh sets $root.
pack_image() {
    local binary=()
    if ! is_full; then
        (cd "$root" && cargo rustc --locked --bin ackdrop -- -C target-feature=+crt-static -C strip=symbols) || return
        binary=(--binary "${CARGO_TARGET_DIR:-$root/target}/debug/ackdrop")
    fi
    "$root/docker/image.sh" --arch "$arch" "${binary[@]}" "$@"
}
