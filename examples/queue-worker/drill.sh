#!/usr/bin/env bash
# Starts Redis, ackdrop and a worker, and drills them: ./drill.sh WORKER.js [FLAGS OF THE DRILL]
set -eu
export WORKER=${1:?name the worker: flawed.js or repaired.js}
shift
FOLDER=$(mktemp -d)
export FOLDER REDIS_SOCKET=$FOLDER/redis.sock
stop() {
    { jobs -p; cat "$FOLDER/worker.pid" || true; } 2>/dev/null | xargs kill 2>/dev/null || true
    rm -rf "$FOLDER"
}
trap stop EXIT

redis-server --port 0 --unixsocket "$REDIS_SOCKET" --save '' >/dev/null &
ackdrop --log off >/dev/null &
ackdrop ready --timeout 10s >/dev/null

# shellcheck disable=SC2016 # The shell that starts or kills the worker expands these.
start='echo $$ > "$FOLDER/worker.pid"; exec node "$WORKER"' kill='kill -9 $(cat "$FOLDER/worker.pid")'
ackdrop env -- sh -c "$start" &
disown
ackdrop drill --worker-kill "$kill" --worker-start "$start" "$@" -- node enqueue.js '{run}'
