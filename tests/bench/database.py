"""Times default drills of a handler that only writes to its database, beside more and more unrelated rows.

    python3 tests/bench/database.py ACKDROP [--postgres] [--rows COUNT]... [--handler flawed|safe]

Give it an optimised build and an idle machine. The unrelated rows are in the table of the job's row, which is the worst case.
The exit code is 1 if a drill takes over 20 s without such rows, if 100,000 rows take over 3 times as long or over 300 MiB, or
if ten times the rows take over 12 times the time or the memory.
"""

import argparse
import contextlib
import glob
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))
import postgres  # noqa: E402
from ports import free_port  # noqa: E402

# Gives its statements, with the event's user, to a database's client.
HANDLER = """
import json, subprocess, sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if event["type"] == "checkout.session.completed":
            user = event["data"]["object"]["metadata"]["user"]
            subprocess.run([word.replace(":user", user) for word in sys.argv[2:]], check=True)
        self.send_response(200)
        self.end_headers()
ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""
SQLITE_CLIENT = "import sqlite3, sys; sqlite3.connect(sys.argv[1], 60).executescript(sys.argv[2])"
# The statement of each handler, and its verdict.
HANDLERS = {
    "flawed": ("UPDATE users SET credits = credits + 60, plan = 'paid' WHERE id = :user", "duplicate"),
    "safe": ("UPDATE users SET credits = credits + 60, plan = 'paid' WHERE id = :user AND plan = 'free'", "safe"),
}
# The ids are negative, so no job has one of them.
SCHEMA = """
    CREATE TABLE users (id bigint PRIMARY KEY, email text, name text, credits integer, plan text, created_at timestamp);
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {rows})
    INSERT INTO users SELECT -n, 'user' || n || '@example.com', 'Customer number ' || n, n % 500, 'free', CURRENT_TIMESTAMP
    FROM numbers WHERE n <= {rows};
"""
ADD_USER = "INSERT INTO users VALUES ({run}, 'u{run}@example.com', 'Buyer', 0, 'free', CURRENT_TIMESTAMP)"
SIZES = [0, 100_000, 1_000_000]
MAX_EMPTY_SECONDS, MAX_RATIO, MAX_MIB, MAX_TENFOLD_RATIO = 20, 3, 300, 12


@contextlib.contextmanager
def database(rows, is_postgres):
    """Yields a folder, the URL of a filled database, and the command to which statements are appended."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="ackdrop-bench-"))
        if is_postgres:
            port = stack.enter_context(postgres.running())
            url, client = f"postgres://postgres@127.0.0.1:{port}/postgres", postgres.client(port, "")[:-1]
        else:
            url, client = f"sqlite:{folder}/shop.db", [sys.executable, "-S", "-c", SQLITE_CLIENT, f"{folder}/shop.db"]
        for statements in (SCHEMA.format(rows=rows), "VACUUM ANALYZE" if is_postgres else "ANALYZE"):
            subprocess.run([*client, statements], check=True)
        yield folder, url, client


def drill(binary, handler, folder, url, client):
    """Returns the seconds and the peak memory in MiB. That is ackdrop's, unless a process that it has started took more."""
    (statement, verdict), port = HANDLERS[handler], free_port()
    app = shlex.join([sys.executable, "-S", "-c", HANDLER, str(port), *client, statement])
    command = [binary, "drill", f"http://127.0.0.1:{port}", "--json", "--stripe-event", "checkout.session.completed"]
    command += ["-d", '{"metadata": {"user": "{run}"}}', "--app", app, "--setup", shlex.join([*client, ADD_USER])]
    env, begun = {"PATH": os.environ["PATH"], "HOME": folder}, time.monotonic()
    with tempfile.TemporaryFile("w+") as errors:
        with subprocess.Popen([*command, "--database", url], env=env, stdout=subprocess.PIPE, stderr=errors) as process:
            report = process.stdout.read()
            usage = os.wait4(process.pid, 0)[2]
        seconds = time.monotonic() - begun
        if json.loads(report or "{}").get("verdict") != verdict:
            errors.seek(0)
            sys.exit(f"the verdict on the {handler} handler is not {verdict}:\n{report.decode()}\n{errors.read()}")
    return seconds, usage.ru_maxrss / (2**20 if sys.platform == "darwin" else 2**10)


def comparisons(rows, figures):
    """Yields the words for each target that these figures can be held against, and whether it is met."""
    seconds, mib = figures[rows]
    if rows == 0:
        yield f"at most {MAX_EMPTY_SECONDS} s", seconds <= MAX_EMPTY_SECONDS
    if rows == 100_000:
        yield f"at most {MAX_MIB} MiB", mib <= MAX_MIB
        if 0 in figures:
            ratio = seconds / figures[0][0]
            yield f"{ratio:.2f} times the time of no rows", ratio <= MAX_RATIO
    if rows and rows / 10 in figures:
        for what, now, before in zip(("time", "memory"), figures[rows], figures[rows / 10]):
            yield f"{now / before:.2f} times the {what} of a tenth", now / before <= MAX_TENFOLD_RATIO


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("ackdrop", help="the binary")
    parser.add_argument("--postgres", action="store_true", help="start a PostgreSQL server, in place of SQLite")
    parser.add_argument("--rows", action="append", type=int, help="measure only this number of rows; repeatable")
    parser.add_argument("--handler", choices=HANDLERS, help="measure only this handler")
    options = parser.parse_args()
    binary = shutil.which(options.ackdrop) or parser.error(f"{options.ackdrop} is not an executable file")
    if options.postgres and "POSTGRES_BIN" not in os.environ:
        found = max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=shutil.which("initdb"))
        os.environ["POSTGRES_BIN"] = os.path.dirname(found or parser.error("set POSTGRES_BIN to the folder that has initdb"))
    print(f"{'PostgreSQL' if options.postgres else 'SQLite'}, {os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    figures, is_any_missed = {name: {} for name in HANDLERS if options.handler in (None, name)}, False
    for rows in sorted(set(options.rows or SIZES)):
        with database(rows, options.postgres) as filled:
            for handler, own in figures.items():
                seconds, mib = own[rows] = drill(binary, handler, *filled)
                targets = list(comparisons(rows, own))
                is_any_missed |= not all(is_met for _, is_met in targets)
                words = "; ".join(f"{text}: {'met' if is_met else 'MISSED'}" for text, is_met in targets)
                print(f"{handler:7}{rows:>10,} rows {seconds:6.1f} s {mib:5.0f} MiB  {words}", flush=True)
    return int(is_any_missed)


if __name__ == "__main__":
    sys.exit(main())
