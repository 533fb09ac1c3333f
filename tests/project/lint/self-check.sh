# shellcheck shell=bash
# Plants good and bad files beside copies of exempt ones: each linter must report the bad ones, and only those. Sourced.
: "${here:?}" "${root:?}"

plant() { mkdir -p "$(dirname "$1")" && printf '%s\n' "${@:2}" >"$1"; }

# Each bad file has its linter in its name. Good ones import exempt files, which would not pass themselves.
plant_files() {
    local python=src/packages/python/ackdrop node=src/packages/node
    plant $python/good.py 'from .keeper import join' '' '' 'def connect() -> None:' '    join()'
    plant $python/bad_ruff_check.py 'import os'
    plant $python/bad_mypy.py 'def untyped(value):' '    return value'
    plant tests/new/good.py 'def untyped(value):' '    return value'
    plant tests/new/bad_ruff_format '#!/usr/bin/env python3' 'print( 1 )'

    plant src/page/good.js "import { h } from './dom.js';" "document.body.append(h('p'));"
    plant src/page/bad_tsc.js 'document.noSuchMethod();'
    plant src/page/bad_eslint.js 'const unused = 1;' 'export {};'
    plant $node/good.js "import { statSync } from 'node:fs'" "import { binary } from './binary.js'" \
        'process.exit(statSync(binary).size)'
    plant $node/bad_tsc '#!/usr/bin/env node' 'process.noSuchMethod()'
    plant tests/new/bad_eslint '#!/usr/bin/env node' 'noSuchFunction()'

    plant tests/new/good.sh '#!/bin/sh' 'echo fine'
    plant tests/new/bad_shellcheck '#!/usr/bin/env bash' 'cd somewhere'

    plant .gitignore ignored.py
    plant ignored.py 'import os'
}

# Prints the files that the linter $1 blames. Every linter is given all files of its language at once.
blamed_by() {
    local paths output path
    mapfile -t paths < <(new_files "$here/exempt.txt" | files_for "$1")
    output=$(lint "$1" "${paths[@]}" 2>&1) && return
    git ls-files --others | while read -r path; do
        [[ $output != *"$path"* ]] || echo "$path"
    done
}

self_check() {
    local folder linter planted blamed
    folder=$(mktemp -d) || exit 1
    (cd "$root" && grep -E '^src/(page|packages)/' "$here/exempt.txt" | tar --ignore-failed-read -cf - -T -) | tar -xC "$folder"
    cp "$root/src/packages/node/package.json" "$folder/src/packages/node/"
    cd "$folder" || exit 1
    git init --quiet && plant_files
    for linter in "${LINTERS[@]}"; do
        planted=$(git ls-files --others "*/bad_${linter/-/_}*")
        blamed=$(blamed_by "$linter")
        if [ -n "$planted" ] && [ "$blamed" = "$planted" ]; then
            ok "self-check: $linter reports the bad files, and no others"
        else
            bad "self-check: $linter" "planted [${planted//$'\n'/ }], reported [${blamed//$'\n'/ }]"
        fi
    done
    cd "$root" || exit 1
    rm -rf "$folder"
}
