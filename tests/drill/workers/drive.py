"""Drills each way of worker.py and postgres_worker.py, and compares the counts and the verdict with the expected ones.

A drill runs only the scenarios of its table. With SUITE_FULL, each command also gets a whole drill.
"""

import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time
import urllib.request
from functools import partial

import postgres
from ports import free_port, listens
from runner import IS_FULL, check, finish, in_parallel
from serving import Ackdrop

HERE = pathlib.Path(__file__).parent
ONCE, TWICE = [1, 1], [2, 1]
# How often charge and mail happened, by cell: the fault hit the call with this number.
EXPECTED = {
    "naive": {
        "1:never-arrived": ONCE, "1:no-answer": TWICE, "1:error-answer": TWICE,
        "2:never-arrived": ONCE, "2:no-answer": [1, 2], "2:error-answer": [1, 2], "twins": [2, 2],
    },
    "stable_keys": {"1:never-arrived": [1], "1:no-answer": [1], "1:error-answer": [1], "twins": [1]},
    "new_keys": {"1:never-arrived": [1], "1:no-answer": [2], "1:error-answer": [2], "twins": [2]},
    "marks_first": {
        "1:never-arrived": [0, 0], "1:no-answer": [1, 0], "1:error-answer": [1, 0],
        "2:never-arrived": [1, 0], "2:no-answer": ONCE, "2:error-answer": ONCE, "twins": ONCE,
    },
    "asks_first": {"1:never-arrived": [1], "1:no-answer": [1], "1:error-answer": [1], "twins": [2]},
    "careful": {
        "1:never-arrived": ONCE, "1:no-answer": ONCE, "1:error-answer": ONCE,
        "2:never-arrived": [1, 0], "2:no-answer": ONCE, "2:error-answer": ONCE, "twins": ONCE,
    },
}
# The same where the worker is killed before an answer, and after it.
KILLED = {
    "naive": {"1:killed": TWICE, "1:killed-after": TWICE, "2:killed": [2, 2]},
    # The mail that never left is in review.
    "careful": {"1:killed": ONCE, "1:killed-after": [1, 0], "2:killed": ONCE},
}
# Calls are numbered as they begin, so a claim's transaction comes before the charge inside it.
POSTGRES = {
    "claim_with_key": {"1:commit-fails": ONCE, "twins": ONCE},
    "claim_without_key": {"1:commit-fails": [1, 2]},
    "insert": {"1:no-answer": [2], "1:commit-fails": [1]},
    "upsert": {"1:no-answer": [1]},
}
POOLED = {"1:no-answer": [1]}
VERDICTS = {
    "naive": "duplicate", "stable_keys": "safe", "new_keys": "duplicate", "marks_first": "lost", "asks_first": "duplicate",
    # Its reviews are in its own table, where the drill cannot see them.
    "careful": "lost",
    "claim_with_key": "safe", "claim_without_key": "duplicate", "insert": "duplicate", "upsert": "safe", "pooled": "safe",
}
EXIT_CODES = {"safe": 0, "lost": 0, "duplicate": 1}
ONLY_FULL = {"new_keys", "marks_first", "asks_first", "naive, killed", "postgres: claim_with_key", "postgres: insert"}
# Drills mostly wait, so several run at once.
SHARES = 3
BIN = os.environ["SUITE_BIN"]
# Those of postgres_worker.py.
TABLES = """
CREATE TABLE claims (order_id text PRIMARY KEY);
CREATE TABLE invoices (order_id text, amount integer);
CREATE TABLE totals (order_id text PRIMARY KEY, amount integer);
"""


def worker(way):
    file = "postgres_worker.py" if way in (*POSTGRES, "pooled") else "worker.py"
    return [sys.executable, "-B", str(HERE / file), way]


def expect(what, real, wanted):
    if real != wanted:
        raise AssertionError(f"{what}: {real}, not {wanted}")


def only(table):
    return [f"--only={name}" for name in table]


class Drills:
    """Runs drills against one ackdrop."""

    def __init__(self, url, folder, env):
        self.url, self.folder = url, folder
        self.env = {**env, "JOBS": str(folder / "jobs"), "XDG_CACHE_HOME": str(folder)}

    def run(self, *command):
        return subprocess.run(command, env=self.env, capture_output=True, text=True, timeout=600, check=False)

    def drill(self, way, table, *arguments):
        sweep = ["--sweep", shlex.join([*worker("sweep"), "all"])] if way == "careful" else []
        ended = self.run(BIN, "drill", "--url", self.url, "--quiet=1s", "--hold-limit=1s", "--json", *sweep, *arguments)
        if not ended.stdout:
            raise AssertionError(ended.stderr)
        report = json.loads(ended.stdout)
        cells = {f"{cell['call']}:{cell['fault']}" if cell["call"] else cell["fault"]: cell for cell in report["cells"]}
        findings = [f"{finding['title']} {finding['why']} {finding['scenarios']}" for finding in report["findings"]]
        verdict = VERDICTS[way]
        expect(f"verdict and exit code, with {findings}", (report["verdict"], ended.returncode), (verdict, EXIT_CODES[verdict]))
        expect("counts", {name: cell["counts"] for name, cell in cells.items() if name in table}, table)
        duplicates = {name for name in table if cells[name]["verdict"] == "duplicate"}
        expect("duplicates", duplicates, {name for name, counts in table.items() if max(counts) > 1})
        expect("inconclusive", [name for name, cell in cells.items() if cell["verdict"] == "inconclusive"], [])

    def command(self, way, table, is_whole=False):
        self.drill(way, table, *([] if is_whole else only(table)), "--", *worker(way), "{run}")

    @contextlib.contextmanager
    def listening(self, way):
        """Runs a worker that listens for events. Yields the drill's arguments for the event, and those that kill and restart it."""
        port, pid = free_port(), shlex.quote(str(self.folder / "pid"))
        start = f"echo $$ > {pid}; exec {shlex.join([*worker(way), '--serve', str(port)])}"
        first = subprocess.Popen([BIN, "env", "--url", self.url, "--", "sh", "-c", start], env=self.env)
        try:
            while not listens(port):
                expect("the worker's exit code", first.poll(), None)
                time.sleep(0.05)
            urllib.request.urlopen(f"http://127.0.0.1:{port}/", b'{"order": "0"}').close()
            event = [f"http://127.0.0.1:{port}/", "-d", '{"order": "{run}"}']
            yield event, ["--worker-kill", f"kill -9 $(cat {pid})", "--worker-start", start]
        finally:
            first.terminate()
            first.wait()

    def killed(self, way, table):
        with self.listening(way) as (event, crash):
            self.drill(way, table, *event, *crash, *only(table))

    def pooled(self):
        """A run that waited for the worker's open connections would time out, which is inconclusive."""
        with self.listening("pooled") as (event, _):
            self.drill("pooled", POOLED, *event, "--timeout=20s", *only(POOLED))

    def java(self):
        """Charges with a Java program that knows nothing of proxies and certificates."""
        ended = self.run(BIN, "env", "--url", self.url, "--", "java", str(HERE / "Charge.java"))
        expect("exit code and status", (ended.returncode, ended.stdout.strip()), (0, "200"))

    def cases(self):
        has_postgres = "DATABASE" in self.env
        commands = [(way, way, table) for way, table in EXPECTED.items()]
        commands += [(f"postgres: {way}", way, table) for way, table in POSTGRES.items() if has_postgres]
        for name, way, table in commands:
            yield name, partial(self.command, way, table)
            if IS_FULL:
                yield f"{name}, all scenarios", partial(self.command, way, table, is_whole=True)
        for way, table in KILLED.items():
            yield f"{way}, killed", partial(self.killed, way, table)
        if has_postgres:
            yield "postgres: idle connections through postgres:// and tcp:// relays", self.pooled
        yield "java, by the variables of `ackdrop env`", self.java


@contextlib.contextmanager
def servers():
    """Runs ackdrop, and PostgreSQL behind two relays if it is installed."""
    env = {name: value for name, value in os.environ.items() if not name.startswith(("ACKDROP_", "PG"))}
    relays = []
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ackdrop-drill-")))
        if env.get("POSTGRES_BIN"):
            upstream = stack.enter_context(postgres.running())
            postgres.sql(upstream, TABLES)
            for variable, scheme in [("DATABASE", "postgres"), ("BROKER", "tcp")]:
                port = free_port()
                relays += ["--relay", f"{variable.lower()}=127.0.0.1:{port},{scheme}://127.0.0.1:{upstream}"]
                env[variable] = f"host=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=disable gssencmode=disable"
        yield Drills(stack.enter_context(Ackdrop(*relays)).url, folder, env)


def run_share(names, share, drills):
    """Runs every SHARES-th case."""
    cases = [(name, case) for name, case in drills.cases() if (any(part in name for part in names) if names else IS_FULL or name not in ONLY_FULL)]
    for name, case in cases[share::SHARES]:
        check(name, case)


def main(names):
    with contextlib.ExitStack() as stack:
        shares = [stack.enter_context(servers()) for _ in range(SHARES)]
        in_parallel(lambda share: run_share(names, share, shares[share]), range(SHARES), SHARES)
    finish()


if __name__ == "__main__":
    main(sys.argv[1:])
