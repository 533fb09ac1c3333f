"""Runs drills, and checks what every one of them must do: the exit code of its verdict, and no password anywhere."""

import json
import os
import pathlib
import shlex
import subprocess
import sys

from engines import SECRET
from ports import free_port

HERE = pathlib.Path(__file__).resolve().parent
BIN = os.path.abspath(os.environ["SUITE_BIN"])
APP = [sys.executable, "-B", str(HERE / "app.py")]
EXIT_CODES = {"safe": 0, "lost": 0, "duplicate": 1, "diverged": 1, "inconclusive": 2}
REPORTS = {"--html": "drill.html", "--junit": "drill.xml", "--markdown": "drill.md", "--badge": "drill.svg"}


def run(folder, *arguments, env=None):
    env = {"PATH": os.environ["PATH"], "HOME": str(folder), "XDG_CACHE_HOME": str(folder), **(env or {})}
    flags = [word for report in REPORTS.items() for word in report]
    flags += [] if "--quiet" in arguments else ["--quiet", "1s"]
    command = [BIN, "drill", "--hold-limit", "1s", *flags, *map(str, arguments)]
    with subprocess.Popen(command, cwd=folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            stdout, stderr = process.communicate(timeout=600)
        finally:
            # Unlike a kill, this lets it stop the application.
            process.terminate()
    files = {name: (folder / name).read_text() for name in REPORTS.values() if (folder / name).exists()}
    for name, text in {"stdout": stdout, "stderr": stderr, **files}.items():
        assert SECRET not in text, f"the password is in {name}: {[line for line in text.splitlines() if SECRET in line]}"
    return subprocess.CompletedProcess(command, process.returncode, stdout, stderr)


def judged(folder, verdict, *arguments, env=None):
    """Expects a verdict, and returns the report. A pass must have no caveat."""
    done = run(folder, "--json", *arguments, env=env)
    assert done.stdout, f"exit code {done.returncode} and no report: {done.stderr}"
    report = json.loads(done.stdout)
    findings = [(finding["why"], finding["scenarios"]) for finding in report.get("findings", [])]
    summary = {name: report.get(name) for name in ("verdict", "sentence", "caveat", "data", "error")}
    assert (report.get("verdict"), done.returncode) == (verdict, EXIT_CODES[verdict]), (done.returncode, summary, findings)
    assert all((folder / name).exists() for name in REPORTS.values()), "a report file is missing"
    assert verdict != "safe" or "duplicate in" not in (report.get("caveat") or ""), summary
    return report


def refused(folder, causes, *arguments, env=None):
    """Expects exit code 2, and a message that has all these texts."""
    done = run(folder, *arguments, env=env)
    said = done.stdout + done.stderr
    assert done.returncode == 2 and all(cause in said for cause in causes), f"{causes}: exit code {done.returncode}: {said}"


def differences(report):
    """Returns the worst verdict on each field that a finding names."""
    found = [one for finding in report["findings"] for one in finding["differences"]]
    return {one["name"]: one["verdict"] for one in sorted(found, key=lambda one: one["verdict"] == "duplicate")}


def scenarios(report):
    return {name.rpartition(":")[2] for finding in report["findings"] for name in finding["scenarios"]}


def stripe_event(port, user="{run}"):
    data = json.dumps({"metadata": {"user": user}})
    return [f"http://127.0.0.1:{port}/webhook", "--stripe-event", "checkout.session.completed", "-d", data]


def add_user(database):
    return ["--setup", shlex.join(database.client("INSERT INTO users (id) VALUES ({run})"))]


def served(database, handler, mode="serve"):
    """Returns the arguments for a handler of app.py."""
    port = free_port()
    return [*stripe_event(port), "--app", shlex.join([*APP, mode, handler, str(port)]), *add_user(database)]


def command(folder, *words):
    """Returns the last arguments for a command. With a seed, the drill starts a server of its own."""
    (folder / "seed.json").write_text("{}")
    return ["--seed", "seed.json", "--", *words]


def app_env(database, *port):
    return {"APP_DATABASE": json.dumps(database.driver(*port))}


def expect_truth(database, verdict, query, once, twice):
    """Asks the database itself: each job has the value of one delivery, or with a flaw some job has that of two."""
    values = set(database.sql(query).splitlines())
    assert values == {once} if verdict == "safe" else {once, twice} <= values, f"{query} gives {values}"
