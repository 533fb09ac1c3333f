"""Compares the processor time that a drill needs for a job of 300 calls and for one of 30, and drills the large job in full.

    python3 tests/bench/many_calls.py ACKDROP

It needs Linux. The time is that of ackdrop's own process, with its server and without the job.
The exit code is 1 if ten times the calls cost more than 15 times as much, or if a drill lacks its verdict.
"""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

# Makes so many different charges, with or without keys.
JOB = """
import http.client, os, sys, urllib.parse
calls, has_keys, order = int(sys.argv[1]), sys.argv[2] == "True", sys.argv[3]
base = urllib.parse.urlsplit(os.environ["STRIPE_API_BASE"])
for seat in range(calls):
    headers = {"Authorization": "Bearer sk_test_bench", "Content-Type": "application/x-www-form-urlencoded"}
    if has_keys:
        headers["Idempotency-Key"] = f"order-{order}-seat-{seat}"
    connection = http.client.HTTPConnection(base.netloc)
    body = f"amount={900 + seat}&currency=usd&source=tok_visa&description=seat+{seat}+of+{order}"
    connection.request("POST", base.path + "/v1/charges", body, headers)
    response = connection.getresponse()
    response.read()
    connection.close()
    if response.status != 200:
        sys.exit(f"seat {seat} was not charged")
"""
FEW, MANY, MAX_RATIO, ROUNDS = 30, 300, 15, 3
TWO_SCENARIOS = ["--only", "1:no-answer", "--only", "redelivered-later"]


def drill(binary: str, calls: int, flags: list[str], *, has_keys: bool) -> tuple[float, int]:
    """Returns the processor seconds and the number of scenarios. Ends the benchmark at a wrong verdict."""
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as name:
        folder = pathlib.Path(name)
        # With a seed, the drill starts its own server on free ports.
        (folder / "seed.json").write_text("{}")
        job = [sys.executable, "-S", "-c", JOB, str(calls), str(has_keys), "{run}"]
        command = [binary, "drill", "--json", "--seed", "seed.json", "--html", "report.html", *flags, "--", *job]
        with (folder / "report.json").open("w") as out:
            env = {"PATH": os.environ["PATH"], "HOME": name}
            process = subprocess.Popen(command, cwd=folder, env=env, stdout=out, stderr=subprocess.DEVNULL)
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        ticks = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
        process.wait()
        report = json.loads((folder / "report.json").read_text())
    expected = "safe" if has_keys else "duplicate"
    if report["verdict"] != expected:
        sys.exit(f"the drill of {calls} calls is {report['verdict']}, not {expected}: {report['sentence']}")
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), len(report["cells"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=os.path.abspath, help="the ackdrop to measure")
    binary = parser.parse_args().binary
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    rounds = [[drill(binary, calls, TWO_SCENARIOS, has_keys=False)[0] for calls in (FEW, MANY)] for _ in range(ROUNDS)]
    few, many = (statistics.median(seconds) for seconds in zip(*rounds, strict=True))
    is_missed = many > few * MAX_RATIO
    times = f"{few:.2f} s for {FEW} calls, {many:.2f} s for {MANY}"
    print(f"two scenarios: {times}, ratio {many / few:.1f}  {'MISSED' if is_missed else 'met'}", flush=True)
    for has_keys in (False, True):
        begun = time.monotonic()
        seconds, scenarios = drill(binary, MANY, [], has_keys=has_keys)
        times = f"{scenarios} scenarios in {time.monotonic() - begun:.0f} s, {seconds:.0f} s of processor time"
        print(f"full drill {'with' if has_keys else 'without'} keys: {times}", flush=True)
    return int(is_missed)


if __name__ == "__main__":
    sys.exit(main())
