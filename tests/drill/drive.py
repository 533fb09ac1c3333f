"""Drills each way of worker.py, and holds the table against the expected one. Some ways are killed, too."""

import json
import os
import pathlib
import shlex
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from functools import partial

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
ONLY_FULL = {"new_keys", "marks_first", "asks_first", "naive, killed"}
BIN, WORKER = os.environ["SUITE_BIN"], [sys.executable, "-B", str(HERE / "worker.py")]


def env_of(way, folder):
    return {**os.environ, "JOBS": str(folder / way), "XDG_CACHE_HOME": str(folder)}


def drill(url, way, folder, *arguments):
    """Returns the exit code and the counts of each cell."""
    sweep = ["--sweep", shlex.join([*WORKER, "sweep", "all"])] if way == "careful" else []
    command = [BIN, "drill", "--url", url, "--quiet", "1s", "--json", *sweep, *arguments]
    ended = subprocess.run(command, env=env_of(way, folder), capture_output=True, text=True, timeout=300, check=False)
    if not ended.stdout:
        raise AssertionError(ended.stderr)
    cells = json.loads(ended.stdout)["cells"]
    names = [f"{cell['call']}:{cell['fault']}" if cell["call"] else cell["fault"] for cell in cells]
    return ended.returncode, {name: cell["counts"] for name, cell in zip(names, cells)}


def drill_killed(url, way, folder):
    """Drills a worker that listens for events, and that the drill kills and starts again."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    start = [BIN, "env", "--url", url, "--", *WORKER, way, "--serve", str(port)]
    kill = f"kill -9 $(cat {folder}/pid)"
    restart = f"echo $$ > {folder}/pid; exec {shlex.join(start)}"
    first = subprocess.Popen(["sh", "-c", restart], env=env_of(way, folder))
    try:
        while not listens(port):
            time.sleep(0.05)
        urllib.request.urlopen(f"http://127.0.0.1:{port}/", b'{"order": "0"}').close()
        cells = [word for cell in KILLED[way] for word in ("--only", cell)]
        event = [f"http://127.0.0.1:{port}/", "-d", '{"order": "{run}"}']
        return drill(url, way, folder, *event, "--worker-kill", kill, "--worker-start", restart, *cells)
    finally:
        first.kill()
        first.wait()


def table(expected):
    """Returns the exit code that belongs to a table, and the table."""
    return int(any(max(cell) > 1 for cell in expected.values())), expected


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def charge_by_java(url, folder):
    """Returns what a Java program gets that knows nothing of proxies and certificates."""
    command = [BIN, "env", "--url", url, "--", "java", str(HERE / "Charge.java")]
    ended = subprocess.run(command, env=env_of("java", folder), capture_output=True, text=True, timeout=300, check=False)
    return ended.returncode, ended.stdout.strip()


def main():
    passed = failed = 0
    env = {name: value for name, value in os.environ.items() if not name.startswith("ACKDROP_")}
    listen = ["--http", "127.0.0.1:0", "--smtp", "127.0.0.1:0", "--https", "off", "--smtps", "off", "--log", "off"]
    suite = subprocess.Popen([os.environ["SUITE_BIN"], *listen], stdout=subprocess.PIPE, text=True, env=env)
    try:
        url = next(line.split()[1] for line in suite.stdout if line.split()[0] == "http")
        with tempfile.TemporaryDirectory(prefix="ackdrop-drill-") as folder:
            folder = pathlib.Path(folder)
            cases = [(way, partial(drill, url, way, folder, "--", *WORKER, way, "{run}"), table(EXPECTED[way])) for way in EXPECTED]
            cases += [(f"{way}, killed", partial(drill_killed, url, way, folder), table(KILLED[way])) for way in KILLED]
            cases += [("java, by the variables of `ackdrop env`", partial(charge_by_java, url, folder), (0, "200"))]
            if not os.environ.get("SUITE_FULL"):
                cases = [case for case in cases if case[0] not in ONLY_FULL]
            for name, do, wanted in cases:
                got = do()
                is_right = got == wanted
                passed, failed = passed + is_right, failed + (not is_right)
                print(f"ok   {name}" if is_right else f"FAIL {name}: {got}, not {wanted}", flush=True)
    finally:
        suite.terminate()
        suite.wait(10)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
