"""Times default drills of two builds, and prints each figure with its ratio.

    python3 tests/bench/drill.py OLD NEW [--only ROW]...

Give it builds of one profile and an idle machine. The workflow rows use the n8n on the PATH, or install one.
The exit code is 1 if a drill takes more than 1.5 times as long as before.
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
MAX_RATIO = 1.5
HERE = pathlib.Path(__file__).resolve().parent
COMMANDS = {"1-call": 1, "3-calls": 3, "100-calls": 100}
# A charge, an email and a row in a sheet behind a webhook, all of which can happen twice;
# and three safe charges, which get all scenarios.
WORKFLOWS = {"careless-workflow": ("three-writes.json", 1), "safe-workflow": ("three-keyed-writes.json", 0)}
ROWS = [*COMMANDS, *WORKFLOWS]


def timed(command, exit_code, env=None):
    """Returns the seconds and the number of scenarios. Ends the benchmark at another exit code."""
    begun = time.monotonic()
    ended = subprocess.run(command, env=env, capture_output=True, text=True, timeout=1800, check=False)
    seconds = time.monotonic() - begun
    if ended.returncode != exit_code:
        sys.exit(f"the drill of {command[0]} ended with {ended.returncode}, not {exit_code}:\n{ended.stdout}\n{ended.stderr}")
    return seconds, len(json.loads(ended.stdout)["cells"])


def drill(binary, row):
    if row in WORKFLOWS:
        file, exit_code = WORKFLOWS[row]
        return timed([binary, "drill", "--json", HERE / file], exit_code)
    with socket.socket() as client:
        if client.connect_ex(("127.0.0.1", 8080)) == 0:
            sys.exit("port 8080 is in use: the drill would use an ackdrop there, and wait for its other clients")
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as folder:
        worker = [sys.executable, "-S", "-c", WORKER, str(COMMANDS[row]), "{run}"]
        return timed([binary, "drill", "--json", "--", *worker], 0, {"PATH": os.environ["PATH"], "HOME": folder})


def executable(path):
    found = shutil.which(path)
    if not found:
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=executable, help="the binary of e21226d9")
    parser.add_argument("new", type=executable, help="the binary to compare with it")
    parser.add_argument("--only", action="append", choices=ROWS, help="measure only this row; repeatable")
    options = parser.parse_args()
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    is_any_missed = False
    for row in options.only or ROWS:
        (before, old_count), (after, new_count) = drill(options.old, row), drill(options.new, row)
        is_missed = after > before * MAX_RATIO
        is_any_missed |= is_missed
        times = f"{before:6.1f} s for {old_count} scenarios, {after:6.1f} s for {new_count}"
        print(f"{row:18}{times:52} ratio {after / before:.2f}  {'MISSED' if is_missed else 'met'}", flush=True)
    return int(is_any_missed)


if __name__ == "__main__":
    sys.exit(main())
