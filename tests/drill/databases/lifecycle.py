"""The cases for --app, --setup, --state and the reports. They need only SQLite."""

import os
import shlex
import signal
import socket
import subprocess
import sys
import time
from xml.etree import ElementTree

from drills import BIN, add_user, command, differences, judged, refused, run, scenarios
from ports import free_port, listens

SILENT = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
# Marks a job as done, calls a webhook, and only then grants the credits.
MARKS_TOO_EARLY = """
import http.server, os, sqlite3, sys, urllib.request

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        user = self.path.strip("/")
        database = sqlite3.connect(sys.argv[2], 30, isolation_level=None)
        if database.execute("INSERT OR IGNORE INTO payments (id, user_id) VALUES (?, ?)", (user, user)).rowcount:
            urllib.request.urlopen(os.environ["ACKDROP_URL"] + "/hooks/crm", user.encode())
            database.execute("UPDATE users SET credits = credits + 60 WHERE id = ?", (user,))
        self.send_response(204)
        self.end_headers()

with open("pids", "a") as pids:
    print(os.getpid(), file=pids)
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""


def application(database):
    """Returns the port and the arguments of an application whose server is a child of the command."""
    port = free_port()
    (database.folder / "app.py").write_text(MARKS_TOO_EARLY)
    app = shlex.join([sys.executable, "app.py", str(port), str(database.path)]) + " & wait"
    return port, [f"http://127.0.0.1:{port}/{{run}}", "--app", app, "--database", database.url()]


def crash(database):
    port, flags = application(database)
    report = judged(database.folder, "lost", *flags, *add_user(database), "--only", "killed")
    assert (differences(report), scenarios(report)) == ({"users.credits": "lost"}, {"killed"}), report["findings"]
    assert set(database.sql("SELECT credits FROM users").split()) == {"0", "60"}
    assert len((database.folder / "pids").read_text().split()) > 1, "the application was not started again"
    assert not listens(port), "the application still runs"


def guard_in_memory(database):
    _, flags = application(database)
    guard = 'database.execute("INSERT OR IGNORE INTO payments (id, user_id) VALUES (?, ?)", (user, user)).rowcount'
    program = "seen = set()" + MARKS_TOO_EARLY.replace(guard, "user not in seen and not seen.add(user)")
    (database.folder / "app.py").write_text(program)
    report = judged(database.folder, "duplicate", *flags, *add_user(database), "--only=redelivered-later", "--only=restarted")
    assert scenarios(report) == {"restarted"}, report["findings"]
    assert any("db/users/credits:short-memory" in finding["names"] for finding in report["findings"]), report["findings"]
    assert set(database.sql("SELECT credits FROM users").split()) == {"60", "120"}


def stopped_early(database):
    port, flags = application(database)
    refused(database.folder, ["--setup", "no such user"], *flags, "--setup", "echo no such user >&2; exit 3")
    assert not listens(port), "the application has outlived a failed setup"
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
        words = [BIN, "drill", *flags, *add_user(database)]
        with subprocess.Popen(words, cwd=database.folder, env={"PATH": os.environ["PATH"]}, **SILENT) as drill:
            while not listens(port) and drill.poll() is None:
                time.sleep(0.05)
            drill.send_signal(number)
        assert drill.returncode == (-number if number == signal.SIGKILL else 2), f"{number.name}: {drill.returncode}"
        deadline = time.monotonic() + 30
        while listens(port):
            assert time.monotonic() < deadline, f"the application has outlived {number.name}"
            time.sleep(0.05)


def does_not_start(database):
    port, (url, *_) = application(database)
    refused(database.folder, ["--app", "no module shop"], url, "--app", "echo no module shop >&2; exit 1")
    refused(database.folder, [f"127.0.0.1:{port}", "compiling"], url, "--app", "echo compiling; sleep 600", "--timeout", "2s")
    with socket.create_server(("127.0.0.1", port)):
        refused(database.folder, [str(port), "already"], url, "--app", "touch started")
    assert not (database.folder / "started").exists()


def setup_is_not_counted(database):
    insert = shlex.join(database.client("INSERT INTO users (id) VALUES ({run} + 7)"))
    setup = (
        f"""{insert}; curl -sf $ACKDROP_URL/hooks/welcome -d {{run}}; echo; echo '{{"user": {{"id":' $(({{run}} + 7)) '}}}}'"""
    )
    grant = shlex.join(database.client("UPDATE users SET credits = 60 WHERE id = {setup.user.id}"))
    job = command(database.folder, "sh", "-c", f"{grant}; curl -sf $ACKDROP_URL/hooks/crm -d {{run}}")
    flags = ["--setup", setup, "--database", database.url(), "--only", "never-arrived"]
    report = judged(database.folder, "safe", *flags, *job)
    assert [call["endpoint"].rpartition("/")[2] for call in report["calls"]] == ["crm"], report["calls"]
    assert report["data"]["compared"] == ["users.credits"], report["data"]
    assert set(database.sql("SELECT credits FROM users").split()) == {"60"}
    refused(database.folder, ["{setup.id}", "user.id"], *flags, *command(database.folder, "echo", "{setup.id}"))


def state(database):
    def drill(write, state="cat lines{run} 2>/dev/null | wc -l"):
        return ["--state", state, "--only", "redelivered-later", *command(database.folder, "sh", "-c", write)]

    report = judged(database.folder, "duplicate", *drill("echo paid >> lines{run}"))
    assert "state rises by 2, not 1." in report["sentence"], report["sentence"]
    judged(database.folder, "safe", *drill("echo paid > lines{run}"))
    # Each job moves this number by another amount, and a named value is never ignored.
    judged(database.folder, "inconclusive", *drill("echo x >> all; cp all lines{run}"))
    refused(database.folder, ["--state", "JSON", "sixty"], *drill("true", "echo sixty"))
    refused(database.folder, ["--state", "no store"], *drill("true", "echo no store >&2; exit 1"))


def reports(database):
    folder, value = database.folder, "<img src=x>"
    update = f"UPDATE users SET credits = 60, plan = CASE plan WHEN 'free' THEN 'silver' ELSE '{value}' || char(27) END"
    job = command(folder, *database.client(update + " WHERE id = {run}"))
    flags = [*add_user(database), "--database", database.url(), "--only", "redelivered-later"]
    done = run(folder, *flags, *job)
    html, markdown = (folder / "drill.html").read_text(), (folder / "drill.md").read_text()
    junit = " ".join(ElementTree.parse(folder / "drill.xml").find(".//failure").itertext())
    assert done.returncode == 1, done.stdout + done.stderr
    for text in (done.stdout, html, markdown, junit):
        assert all(part in text for part in ("users.plan", "silver", "img src", "repeatable=users.plan")), text
        assert "db/users/plan:repeated-event+diverged" in text and "\x1b" not in text, text
    assert value not in html
    assert run(folder, *flags, "--accept", "db/users/plan:repeated-event+diverged", *job).returncode == 0
    report = judged(folder, "safe", *flags, "--assume", "repeatable=users.plan", *job)
    assert report["data"]["ignored"] == [{"name": "users.plan", "reason": "assumed"}], report["data"]


CASES = {
    "--app is killed, started again and stopped": crash,
    "a guard in memory does not outlast a restart": guard_in_memory,
    "--app is stopped after an error or a signal": stopped_early,
    "an application that does not start is refused": does_not_start,
    "--setup fills the event, and is not counted": setup_is_not_counted,
    "--state is judged like a named column": state,
    "each report has the evidence as text, and the flags that excuse it": reports,
}
