# shellcheck shell=bash
# Installs the linters into the cache. Sourced after suite.sh, with `here` set.
: "${here:?}"

install_python_tools() { pip_install "$here/requirements.txt" "$1"; }

# The modules are copied because Node looks for a package from where its importer is.
install_node_tools() {
    cp "$here"/package*.json "$here"/*.mjs "$1/" && npm ci --prefix "$1" --ignore-scripts --no-audit --no-fund
}

ACTIONLINT=1.7.12
install_actionlint() { GOBIN=$1/bin go install "github.com/rhysd/actionlint/cmd/actionlint@v$ACTIONLINT"; }

CARGO_DENY=0.19.0
install_cargo_deny() {
    if command -v micromamba >/dev/null; then
        micromamba create -y -p "$1/root" -c conda-forge "cargo-deny=$CARGO_DENY"
    else
        cargo install --locked --root "$1/root" "cargo-deny@$CARGO_DENY"
    fi
}
