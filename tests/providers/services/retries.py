"""Measures how often SDKs with default settings send a write again, and compares that with the table in retries/README.md."""

import contextlib
import re
from collections import namedtuple
from pathlib import Path

import programs
import runner
from harness import Mock, same

HERE = Path(__file__).resolve().parent
Call = namedtuple("Call", "title function provider package effect retries_for_long", defaults=[False])

CALLS = {
    HERE / "retries/clients.py": [
        Call("Resend", "resend_send", "resend", "resend", "email"),
        Call("SendGrid", "sendgrid_send", "sendgrid", "sendgrid", "email"),
        Call("Amazon SES, version 1", "ses_send", "ses", "boto3", "email"),
        Call("Amazon SES, version 2", "ses_send_v2", "ses", "boto3", "email"),
        Call("Twilio", "twilio_send", "twilio", "twilio", "message"),
        Call("Slack", "slack_post", "slack", "slack-sdk", "message"),
        Call("OpenAI, `chat.completions.create`", "openai_chat", "openai", "openai", "completion"),
        Call("OpenAI, `responses.stream`", "openai_stream", "openai", "openai", "completion"),
        Call("Sheets, `values.append`", "sheets_append", "google", "google-api-python-client", "row"),
        Call("Sheets, `values.update`", "sheets_update", "google", "google-api-python-client", "row_update"),
        Call("Gmail, `messages.send`", "gmail_send", "google", "google-api-python-client", "message"),
    ],
    HERE / "retries/clients.mjs": [
        Call("Slack", "slack_post", "slack", "@slack/web-api", "message", retries_for_long=True),
        Call("Telegram", "telegram_send", "telegram", "node-telegram-bot-api", "message"),
        Call("OpenAI, `chat.completions.create`", "openai_chat", "openai", "openai", "completion"),
        Call("OpenAI, `responses.stream`", "openai_stream", "openai", "openai", "completion"),
        Call("Sheets, `values.append`", "sheets_append", "google", "@googleapis/sheets", "row"),
        Call("Sheets, `values.update`", "sheets_update", "google", "@googleapis/sheets", "row_update"),
        Call("Gmail, `messages.send`", "gmail_send", "google", "@googleapis/gmail", "message"),
    ],
}
LOCKS = {".py": "requirements.txt", ".mjs": "package.json"}
# The rule's `on`, by how many responses are lost.
LOST = {"none": None, "one": 1, "all": "every 1"}


def version(program, package):
    lock = (HERE / LOCKS[program.suffix]).read_text()
    return re.search(rf'^\s*"?{re.escape(package)}(?:==|": ")([\d.]+)', lock, re.MULTILINE)[1]


def measure(worker, call, lost):
    """Makes the call once. Returns how many requests it sent, and what the program saw."""
    mock = worker.mock
    mock.provider = call.provider
    mock.admin("POST", "/_reset")
    if LOST[lost]:
        mock.fault(on=LOST[lost])
    error = worker.run(call.function, f"{mock.server.url}/~{mock.scope}")
    sent, effects = mock.counts()["received"], mock.effects()
    assert sent, f"nothing was sent: {error}"
    mock.expect(accepted=sent, withheld={"none": 0, "one": 1, "all": sent}[lost])
    if call.effect == "row_update":
        # The first request fills the empty row, and each other one overwrites it.
        same((effects["row"], effects.get("row_update", 0)), (1, sent - 1), "the count of rows and updates")
    else:
        same(effects[call.effect], sent, f"the count of {call.effect}")
        mock.expect(duplicates=sent - 1)
    return sent, f"`{error.splitlines()[0]}`" if error else "success"


def cell(sent, saw):
    return f"**{sent}**, {saw}" if sent > 1 else f"{sent}, {saw}"


def check_call(worker, program, call):
    same(measure(worker, call, "none"), (1, "success"), "the result without a fault")
    cells = [call.title, f"{call.package} {version(program, call.package)}", cell(*measure(worker, call, "one"))]
    cells.append("goes on for 30 minutes" if call.retries_for_long else cell(*measure(worker, call, "all")))
    row = f"| {' | '.join(cells)} |"
    assert row in (HERE / "retries/README.md").read_text().splitlines(), f"retries/README.md lacks what was measured: {row}"


def check_calls(server, program, calls):
    with contextlib.closing(programs.Worker(Mock(server, None), program)) as worker:
        for call in calls:
            runner.check(f"retries/{program.name}: {call.function}", check_call, worker, program, call)
