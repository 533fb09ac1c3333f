# What the lab without Docker needs, for its tests and for trying it; sourced, never run, behind suite.sh. Sets
#
#   node       the binary of Node 24, which n8n 2 wants; npm has it as a package, whose preinstall script puts the binary there
#   n8n        n8n's program. Its own scripts are not run: with its database in PostgreSQL nothing of it needs a compiler

need python3 python3
need node nodejs
need npm npm
need_postgres

lock=$root/docker/n8n/npm
# npm reports success even if it has skipped the scripts that bring Node and SQLite.
is_sound() { "$1/node_modules/node/bin/node" -e "require('$1/node_modules/sqlite3')"; }
# No script of a package is run but those of two: one puts Node's program there, the other builds n8n's own database. npm 12 runs
# them only because package.json names them in allowScripts.
# npm's roll-back can lose a race where an earlier install was killed half-way: one retry.
# npm 10 and early versions of 11 reject the lock file without --legacy-peer-deps; src/n8n/runtime/install.rs says why.
fill_n8n() {
    cp "$lock"/package*.json "$1/"
    local try flags=(--prefix "$1" --omit=dev --ignore-scripts --no-audit --no-fund)
    if [[ $(npm ci "${flags[@]}" --dry-run 2>&1) == *'code EUSAGE'* ]]; then flags+=(--legacy-peer-deps); fi
    for try in 1 2; do
        npm ci "${flags[@]}" && npm rebuild --prefix "$1" node sqlite3 && is_sound "$1" && return
        rm -rf "$1/node_modules"
    done
    return 1
}
begun=$SECONDS
install_n8n() { installed=$(filled n8n fill_n8n "$lock"/package*.json) || { echo 'n8n could not be installed'; exit 1; }; }
install_n8n
if ! is_sound "$installed" 2>/dev/null; then
    echo "the n8n in $installed is broken, and is installed again"
    rm "$installed/complete"
    install_n8n
fi
node=$installed/node_modules/node/bin/node
n8n=$installed/node_modules/n8n/bin/n8n
echo "n8n $("$node" -p "require('$(dirname "$n8n")/../package.json').version") on Node $("$node" --version), there after $((SECONDS - begun)) s"
