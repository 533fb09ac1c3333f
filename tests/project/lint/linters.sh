# shellcheck shell=bash
# Says which linter takes which files, and runs it. Sourced, with the folders of the tools set.
: "${here:?}" "${python_tools:?}" "${node_tools:?}"

# shellcheck disable=SC2034 # Read by the files that source this one.
LINTERS=(ruff-check ruff-format mypy eslint tsc shellcheck)

# Reads the output of `new_files`, and prints the paths that the linter $1 takes. Tests need no type annotations,
# nor do the scripts of a repair, which are copied into users' workflows.
files_for() {
    case $1 in
    ruff-*) sed -n 's/^python //p' ;;
    mypy) sed -n '\,^python tests/,d; \,/test_[^/]*$,d; s/^python //p' ;;
    eslint) sed -n 's/^javascript //p' ;;
    tsc) sed -n '\,^javascript tests/,d; \,/repair/scripts/,d; s/^javascript //p' ;;
    shellcheck) sed -n 's/^shell //p' ;;
    esac
}

# lint LINTER PATH…: the paths are relative to the root of the work tree, which is the current folder.
lint() {
    local linter=$1 path status=0
    shift
    case $linter in
    ruff-check) "$python_tools/bin/ruff" check --no-cache --config "$here/ruff.toml" --output-format concise "$@" ;;
    ruff-format) "$python_tools/bin/ruff" format --no-cache --config "$here/ruff.toml" --diff "$@" ;;
    mypy)
        # One at a time, since mypy refuses two modules of the same name.
        for path; do
            "$python_tools/bin/mypy" --config-file "$here/mypy.ini" --cache-dir "$python_tools/mypy-cache" "$path" || status=1
        done
        return $status
        ;;
    eslint) "$node_tools/node_modules/.bin/eslint" --config "$node_tools/eslint.config.mjs" --max-warnings 0 "$@" ;;
    tsc) node "$node_tools/check-js.mjs" "$@" ;;
    shellcheck) shellcheck --external-sources --source-path SCRIPTDIR --format gcc "$@" ;;
    esac
}
