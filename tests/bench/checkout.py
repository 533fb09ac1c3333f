"""Times default drills of a whole checkout: a payment, a payment with a receipt, and a subscription. All write to SQLite.

    python3 tests/bench/checkout.py ACKDROP

Give it an optimised build and an idle machine. The exit code is 1 if a payment takes 45 s or more, or the subscription 2 minutes.
"""

import argparse
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path.insert(0, str(TESTS / "harness"))
from ports import free_port  # noqa: E402

# For each drill: an application without duplicates from drill/checkout/apps.py, its variant, and the limit in seconds.
DRILLS = {
    "a payment": ("OneGrant", "both", 45),
    "a payment with an email": ("Receipt", "safe", 45),
    "a subscription": ("PlanWithCredits", "fetches", 120),
}


def drill(binary, name, variant):
    """Returns the seconds and the number of scenarios."""
    port = free_port()
    app = shlex.join([sys.executable, "-S", "-B", str(TESTS / "drill/checkout/apps.py"), name, variant, str(port)])
    command = [binary, "drill", f"http://127.0.0.1:{port}/webhook", "--json", "--stripe-checkout", "--sign", "stripe:whsec_123"]
    command += ["--app", app, "--setup", f"curl -sS 'http://127.0.0.1:{port}/buy?user={{run}}'", "--database", "sqlite:shop.db"]
    with tempfile.TemporaryDirectory(prefix="ackdrop-bench-") as folder:
        env, begun = {"PATH": os.environ["PATH"], "HOME": folder}, time.monotonic()
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
        seconds = time.monotonic() - begun
    report = json.loads(done.stdout or "{}")
    # A claim before an email loses that email if the process is killed in between.
    if report.get("verdict") not in ("safe", "lost"):
        sys.exit(f"the verdict on {name} is {report.get('verdict')}: {report.get('sentence')}\n{done.stderr}")
    return seconds, len(report["cells"])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("ackdrop", help="the binary")
    options = parser.parse_args()
    binary = os.path.abspath(shutil.which(options.ackdrop) or parser.error(f"{options.ackdrop} is not an executable file"))
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    is_any_missed = False
    for words, (name, variant, limit) in DRILLS.items():
        seconds, count = drill(binary, name, variant)
        is_any_missed |= seconds >= limit
        result = "met" if seconds < limit else "MISSED"
        print(f"{words:24}{seconds:6.1f} s {count:3} scenarios  under {limit} s: {result}", flush=True)
    return int(is_any_missed)


if __name__ == "__main__":
    sys.exit(main())
