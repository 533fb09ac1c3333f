# shellcheck shell=bash
# Finds the files to lint. Sourced.

# Prints `LANGUAGE PATH` for a Python, JavaScript or shell file, by extension or else by shebang.
classify() {
    local first=
    case $1 in
    *.py) echo "python $1" ;;
    *.js | *.mjs | *.cjs) echo "javascript $1" ;;
    *.sh | *.bash) echo "shell $1" ;;
    *)
        IFS= read -r -n 100 first <"$1"
        case $first in
        '#!'*python*) echo "python $1" ;;
        '#!'*[/\ ]node*) echo "javascript $1" ;;
        '#!'*[/\ ]sh* | '#!'*[/\ ][bd]ash*) echo "shell $1" ;;
        esac
        ;;
    esac
}

# Classifies each file of the current work tree, tracked or not, that is neither ignored nor in the list $1.
new_files() {
    local -A exempt
    local path
    while IFS= read -r path; do exempt[$path]=1; done <"$1"
    git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' path; do
        if [ -z "${exempt[$path]:-}" ] && [ -f "$path" ] && [ ! -L "$path" ]; then
            classify "$path"
        fi
    done
}
