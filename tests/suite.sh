# What every suite's `run` shares; sourced, never run. Expects bash.
#
#   cache          a folder outside the clone, kept between runs
#   bin            the ackdrop binary under test
#   need CMD PKG   a command, and Debian's package for it: installed with --install or CI=true, else the suite is skipped
#   need_python    Python with venv, likewise
#   need_postgres  a PostgreSQL server, likewise; exports POSTGRES_BIN for harness/postgres.py
#   need_mariadb   a MariaDB server and its client, likewise, for harness/mariadb.py
#   pip_install REQUIREMENTS FOLDER   makes a virtual environment with the locked packages
#   filled NAME FILL FILE…  prints a folder of the cache, filled once by `FILL FOLDER` for these contents of the files
#   skip WHY       ends the suite as skipped (exit 77), which CI=true never allows
#   is_full        whether the long repetitions are wanted (tests/run --full)
#   default_ports_are_free
#   ok WHAT / bad WHAT [DETAIL]   counts a case
#   passes WHAT COMMAND…          counts a case, and shows the command's output if it fails
#   counted COMMAND…              counts the `ok` and `FAIL` lines that a command prints
#   finish         prints the closing line and ends the suite

set -u -o pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cache=${SUITE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/ackdrop}
mkdir -p "$cache"
passed=0 failed=0 skipped=
export PYTHONPATH=$root/tests/harness

may_install() { [ "${CI:-}" = true ] || [ "${SUITE_INSTALL:-}" = 1 ]; }

is_full() { [ "${SUITE_FULL:-}" = 1 ]; }

default_ports_are_free() {
    local port
    for port in 8080 8443 1025 1465; do
        ! (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || return 1
    done
}

skip() {
    echo "SKIPPED: $*"
    [ "${CI:-}" = true ] && { echo "CI=true allows no skipped suite"; exit 1; }
    exit 77
}

# provide PACKAGE CHECK…: installs Debian's package unless the check succeeds, and tells whether it succeeds then.
provide() {
    may_install || { "${@:2}" >/dev/null 2>&1; return; }
    # Suites run side by side. The lock also covers the check, because another suite may have installed half of the package.
    (
        flock 9
        "${@:2}" >/dev/null 2>&1 && exit
        export DEBIAN_FRONTEND=noninteractive
        # A daemon that the package starts must not inherit the lock.
        { apt-get update -qq && apt-get install -y -qq --no-install-recommends "$1"; } >/dev/null 9>&- && "${@:2}" >/dev/null 2>&1
    ) 9>"$cache/apt.lock" || { echo "apt-get install $1 failed, or did not bring what is needed"; exit 1; }
}

need() { provide "$2" command -v "$1" || skip "\`$1\` is missing: apt-get install $2, or run tests/run --install"; }

need_python() {
    need python3 python3
    provide python3-venv python3 -c 'import ensurepip, venv' || skip 'python3 lacks venv: apt-get install python3-venv'
}

# Prints the folder of the newest server's programs.
postgres_programs() {
    local initdb
    initdb=$(ls /usr/lib/postgresql/*/bin/initdb 2>/dev/null | sort -V | tail -n 1) || initdb=$(command -v initdb) || return
    dirname "$initdb"
}

has_postgres() { provide postgresql postgres_programs && POSTGRES_BIN=$(postgres_programs) && export POSTGRES_BIN; }

need_postgres() { has_postgres || skip 'a PostgreSQL server is missing: apt-get install postgresql, or run tests/run --install'; }

# The `-core` packages have the programs, and no service that starts by itself.
need_mariadb() {
    PATH=$PATH:/usr/sbin
    need mariadbd mariadb-server-core
    need mariadb mariadb-client-core
}

pip_install() {
    python3 -m venv "$2" && "$2/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: --require-hashes -r "$1"
}

filled() {
    local name=$1 fill=$2 folder
    shift 2
    folder=$cache/$name-$(cat "$@" | sha256sum | cut -c1-16)
    mkdir -p "$(dirname "$folder")"
    (
        flock 9
        [ -e "$folder/complete" ] && exit
        rm -rf "$folder" && mkdir "$folder" && "$fill" "$folder" >"$folder/log" 2>&1 && touch "$folder/complete" && exit
        cat "$folder/log" >&2
        exit 1
    ) 9>"$folder.lock" || return 1
    echo "$folder"
}

if [ -z "${SUITE_BIN:-}" ]; then
    (cd "$root" && cargo build --locked --quiet) || exit 1
    SUITE_BIN=${CARGO_TARGET_DIR:-$root/target}/debug/ackdrop
fi
export SUITE_BIN
bin=$SUITE_BIN

ok() { passed=$((passed + 1)); echo "ok   $1"; }
bad() { failed=$((failed + 1)); echo "FAIL $1${2:+: $2}"; }

passes() {
    local output
    if output=$("${@:2}" 2>&1); then ok "$1"; else bad "$1" $'\n'"$output"; fi
}

# A command that fails without a `FAIL` line counts as one failure, unless it was skipped.
counted() {
    local before=$failed line status
    while IFS= read -r line; do
        case $line in
        "ok "*) passed=$((passed + 1)) ;;
        "FAIL "*) failed=$((failed + 1)) ;;
        [0-9]*" passed, "*) continue ;;
        esac
        printf '%s\n' "$line"
    done < <("$@" </dev/null 2>&1)
    wait $!
    status=$?
    [ $status -ne 77 ] || { skipped=1 && return; }
    [ $status -eq 0 ] || [ "$failed" -gt "$before" ] || bad "$*" "it ended with $status"
}

finish() {
    echo "$passed passed, $failed failed"
    [ -z "$skipped" ] || [ "$failed" -gt 0 ] || exit 77
    [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
    exit
}
