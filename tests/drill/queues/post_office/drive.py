"""Drills a real outbox. It sends an email again after a lost reply, but by default only 15 minutes later."""

import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile

import runner

OUTBOX = [sys.executable, "-B", str(pathlib.Path(__file__).resolve().parent / "outbox.py")]
# The name, the variables, the verdict, the exit code and a part of the advice.
CASES = [
    ("the default retry interval", {}, "inconclusive", 2, "Shorten the outbox's retry delay"),
    ("a retry interval of one second", {"RETRY_SECONDS": "1"}, "duplicate", 1, "The sweeper cannot know"),
]


def drill(variables):
    with tempfile.TemporaryDirectory() as folder:
        env = {**os.environ, **variables, "XDG_CACHE_HOME": folder}
        subprocess.run([*OUTBOX, "migrate"], cwd=folder, env=env, check=True)
        # With a seed, the drill starts a server of its own.
        pathlib.Path(folder, "seed.json").write_text("{}")
        flags = ["--json", "--seed", "seed.json", "--quiet", "2s", "--sweep", shlex.join([*OUTBOX, "send"])]
        command = [os.path.abspath(os.environ["SUITE_BIN"]), "drill", *flags, "--", *OUTBOX, "enqueue", "{run}"]
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=600)
    return json.loads(done.stdout), done.returncode


for name, variables, verdict, code, advice in CASES:
    report, real_code = drill(variables)
    fixes = " ".join(finding["fix"] for finding in report["findings"])
    runner.report(
        f"django-post_office with {name} is {verdict}",
        (report["verdict"], real_code) == (verdict, code) and advice in fixes,
        f"{report['verdict']}, exit code {real_code}, {report['findings']}",
    )
runner.finish()
