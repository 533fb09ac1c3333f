"""Times `ackdrop drill` beside d63206b, and prints each figure with its ratio and its target.

    python3 tests/bench/drill.py OLD NEW [--only ROW]...

Give it release builds and an idle machine. The row `writes` takes about five minutes, because d63206b mostly waits.
The row `n8n` uses the n8n on the PATH, or installs one. The exit code is 1 if a target is missed.
"""

import argparse
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from functools import cache
from typing import NamedTuple

# Makes so many charges, each with its own key and one retry, so that nothing can happen twice.
WORKER = """
import http.client, os, sys, urllib.parse
writes, order = int(sys.argv[1]), sys.argv[2]
base = urllib.parse.urlsplit(os.environ["STRIPE_API_BASE"])
for line in range(writes):
    body = f"amount={1000 + line}&currency=usd&source=tok_visa"
    headers = {
        "Authorization": "Bearer sk_test_bench",
        "Content-Type": "application/x-www-form-urlencoded",
        "Idempotency-Key": f"order-{order}-line-{line}",
    }
    for _ in range(2):
        connection = http.client.HTTPConnection(base.netloc)
        try:
            connection.request("POST", base.path + "/v1/charges", body, headers)
            response = connection.getresponse()
            response.read()
            if response.status == 200:
                break
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
    else:
        sys.exit(f"line {line} was not charged")
"""
RELEASED = ("--only=never-arrived", "--only=no-answer", "--only=error-answer", "--only=twins")
HOLD_LIMIT_SECONDS = 10
ROWS = ["released", "all", "writes", "n8n"]
# A charge with Retry On Fail, an email and a row in a sheet, behind a webhook.
WORKFLOW = pathlib.Path(__file__).with_name("three-writes.json")
FOLDER_SIZE = 4


class Drill(NamedTuple):
    seconds: float
    scenarios: int
    report_megabytes: float


@cache
def drill(binary, writes, flags=()):
    """Drills the worker on the drill's own server. Ends the benchmark unless the drill passes."""
    with socket.socket() as client:
        if client.connect_ex(("127.0.0.1", 8080)) == 0:
            sys.exit("port 8080 is in use: the drill would use an ackdrop there, and wait for its other clients")
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as folder:
        env = {"PATH": os.environ["PATH"], "HOME": folder}
        report = pathlib.Path(folder, "report.html")
        worker = [sys.executable, "-S", "-c", WORKER, str(writes), "{run}"]
        command = [binary, "drill", "--json", f"--html={report}", *flags, "--", *worker]
        begun = time.monotonic()
        ended = subprocess.run(command, env=env, capture_output=True, text=True, timeout=1800, check=False)
        seconds = time.monotonic() - begun
        result = json.loads(ended.stdout or "{}")
        if ended.returncode or result.get("verdict", "safe") != "safe":
            sys.exit(f"the drill of {binary} did not pass: {result.get('findings') or result.get('sentence')}\n{ended.stderr}")
        return Drill(seconds, len(result["cells"]), report.stat().st_size / 1e6)


def drill_files(binary, count):
    """Returns the seconds for so many copies of the workflow, without kills. Ends the benchmark unless they are duplicates."""
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as folder:
        copies = [shutil.copy(WORKFLOW, f"{folder}/{number}.json") for number in range(count)]
        has_kills = "--skip" in subprocess.run([binary, "drill", "--help"], capture_output=True, text=True, check=True).stdout
        command = [binary, "drill", *copies, *(["--skip=killed"] if has_kills else [])]
        begun = time.monotonic()
        ended = subprocess.run(command, capture_output=True, text=True, timeout=1800, check=False)
        if ended.returncode != 1:
            sys.exit(f"the drill of {binary} found no duplicate: {ended.stderr}")
        return time.monotonic() - begun


def figures(row, old_binary, new_binary):
    """Yields the name, unit, old value, new value and limit of each figure of a row."""
    if row == "n8n":
        old, new, folder = drill_files(old_binary, 1), drill_files(new_binary, 1), drill_files(new_binary, FOLDER_SIZE)
        yield "a workflow file with 3 writes", "s", old, new, old
        yield "each further file", "s", old, (folder - new) / (FOLDER_SIZE - 1), old / 4
        return
    writes = 100 if row == "writes" else 1
    old = drill(old_binary, writes)
    new = drill(new_binary, writes, RELEASED if row == "released" else ())
    name, limit = {
        "released": ("1 call, the old scenarios", old.seconds / 4),
        "all": ("1 call, all scenarios", old.seconds + HOLD_LIMIT_SECONDS),
        "writes": ("100 writes", old.seconds / 10),
    }[row]
    yield f"{name} ({old.scenarios} and {new.scenarios} runs)", "s", old.seconds, new.seconds, limit
    if row == "writes":
        yield "100 writes, HTML report", "MB", old.report_megabytes, new.report_megabytes, 1


def executable(path):
    found = shutil.which(path)
    if not found:
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=executable, help="the binary of d63206b")
    parser.add_argument("new", type=executable, help="the binary to compare with it")
    parser.add_argument("--only", action="append", choices=ROWS, help="measure only this row; repeatable")
    options = parser.parse_args()
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    print(f"{'':44}{'old':>11}{'new':>11}{'ratio':>8}{'target':>11}", flush=True)
    is_any_missed = False
    for row in options.only or ROWS:
        for name, unit, *values in figures(row, options.old, options.new):
            before, after, limit = values
            old, new, target = (f"{value:.2f} {unit}" for value in values)
            is_any_missed |= after > limit
            mark = "MISSED" if after > limit else "met"
            print(f"{name:44}{old:>11}{new:>11}{after / before:>8.3f}{target:>11}  {mark}", flush=True)
    return int(is_any_missed)


if __name__ == "__main__":
    sys.exit(main())
