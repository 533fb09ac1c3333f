#!/usr/bin/env bash
# Starts Redis, ackdrop and a worker, and drills them: ./drill.sh WORKER.js [FLAGS OF THE DRILL]
set -eu
export WORKER=${1:?name the worker: flawed.js or repaired.js}
shift
FOLDER=$(mktemp -d)
export FOLDER REDIS_SOCKET=$FOLDER/redis.sock

redis-server --port 0 --unixsocket "$REDIS_SOCKET" --save '' >/dev/null &
redis=$!
ackdrop --log off >/dev/null &
server=$!
trap 'kill $redis $server $(cat "$FOLDER/worker.pid") 2>/dev/null || true; rm -rf "$FOLDER"' EXIT
ackdrop ready --timeout 10s >/dev/null

# shellcheck disable=SC2016 # The shell that starts or kills the worker expands these.
start='echo $$ > "$FOLDER/worker.pid"; exec node "$WORKER"' kill='kill -9 $(cat "$FOLDER/worker.pid")'
(ackdrop env -- sh -c "$start" &)
ackdrop drill --worker-kill "$kill" --worker-start "$start" "$@" -- node enqueue.js '{run}'
