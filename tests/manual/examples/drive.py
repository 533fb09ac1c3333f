"""Follows the tutorial and each example's page, and changes the checkout to see what its accept file lets through.

drive.py FOLDER N8N_PROGRAMS [NAME…]     FOLDER is outside the clone, and has the installed packages
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from xml.etree import ElementTree

import runner
from ports import listens

ROOT = pathlib.Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "examples"
WORK, N8N = pathlib.Path(sys.argv[1]), sys.argv[2]
# The scenarios that show each example's flaw. All are quick enough where none is named.
FEW = {
    "n8n": "no-answer",
    "agent": "2:no-answer",
    "queue-worker": "killed",
    "outbox": "no-answer never-arrived",
    "checkout": "2:no-answer",
    "webhook": "",
    "credits": "",
    "subscription": "old-event-late",
}
# Further flags that shorten an example's drills.
SHORTER = {"subscription": "--quiet 300ms --event-types 'checkout.session.completed,invoice.paid,customer.subscription.*'"}
OWN_NETWORK = ROOT / "tests/harness/own-network"
ISOLATED = [OWN_NETWORK] if subprocess.run([OWN_NETWORK, "true"]).returncode == 0 else []


def run(command, folder, *paths):
    env = {name: value for name, value in os.environ.items() if not name.startswith("ACKDROP_")}
    env["PATH"] = os.pathsep.join([*map(str, paths), env["PATH"]])
    return subprocess.run([*ISOLATED, *command], cwd=folder, env=env, capture_output=True, text=True, timeout=1500)


def follow(page, folder, *paths):
    done = run([sys.executable, "-B", ROOT / "tests/manual/readme/blocks.py", page], folder, *paths)
    assert done.returncode == 0, done.stdout + done.stderr


def copy(name, to):
    return shutil.copytree(EXAMPLES / name, WORK / to, ignore=shutil.ignore_patterns("node_modules", "*.db", "orders"))


def tutorial():
    """the tutorial works in a fresh folder, and ends with the files of the checkout example"""
    page, folder = ROOT / "docs/tutorial.md", WORK / "tutorial"
    folder.mkdir()
    follow(page, folder)
    assert (EXAMPLES / "checkout/flawed.py").read_text() in page.read_text()
    for own, example in (("checkout.py", "repaired.py"), ("accepted.txt",) * 2, ("test_checkout.py",) * 2):
        wanted = (EXAMPLES / "checkout" / example).read_text().replace("from repaired", "from checkout")
        assert (folder / own).read_text() == wanted, own
    cases = ElementTree.parse(folder / "drill.xml")
    assert not cases.findall(".//failure") and not cases.findall(".//error")
    assert any("A second receipt does less harm" in case.text for case in cases.iter("skipped"))


def example(name):
    folder = copy(name, name)
    paths = [N8N] if name == "n8n" else []
    if not runner.IS_FULL:
        only = " ".join(f"--only {scenario}" for scenario in FEW[name].split())
        only += " " + SHORTER.get(name, "")
        wrapper = folder / "quick/ackdrop"
        wrapper.parent.mkdir()
        real = shutil.which("ackdrop")
        wrapper.write_text(f'#!/bin/sh\n[ "$1" != drill ] || {{ shift; set -- drill {only} "$@"; }}\nexec {real} "$@"\n')
        wrapper.chmod(0o755)
        paths.insert(0, wrapper.parent)
    if name == "queue-worker":
        pinned = json.loads((ROOT / "tests/drill/queues/bullmq/package.json").read_text())
        assert json.loads((folder / "package.json").read_text())["dependencies"] == pinned["dependencies"]
    # A page shows "in … scenarios", and a drill of one says "scenario".
    page = folder / "README.md"
    page.write_text(re.sub(r"… scenarios\.", "….", page.read_text()))
    follow(page, folder, *paths)


def accepted():
    """with the email's duplicate accepted, the drill exits 0, and 1 for a duplicate charge or a second cause at that email"""
    folder = copy("checkout", "accepted")
    source = (folder / "repaired.py").read_text()
    retry = "try:\n                send_receipt(order)\n            except OSError:\n                send_receipt(order)"
    for old, new, only, new_names in (
        ("", "", "2:no-answer", []),
        ('{"idempotency_key": f"charge-{order}"},', "", "2:no-answer", ["stripe-charge:job-retry+new-key"]),
        ("send_receipt(order)", retry, "2:no-answer", ["email-receipt:retry"]),
        ('record.write("done")', "", "redelivered-later", ["email-receipt:repeated-event"]),
    ):
        assert old in source
        (folder / "changed.py").write_text(source.replace(old, new))
        drill = ["ackdrop", "drill", "--json", "--accept-file", "accepted.txt", "--only", only]
        done = run([*drill, "--", "python", "changed.py", "{run}"], folder)
        report = json.loads(done.stdout)
        found = [name for finding in report["findings"] if not finding["accepted"] for name in finding["names"]]
        assert (done.returncode, report["verdict"], found) == (1 if new_names else 0, "duplicate", new_names), report
        assert report["accepted"] + report["accepted_not_found"] == ["email-receipt:job-retry"], report


def main():
    if not ISOLATED and listens(8080):
        sys.exit("FAIL the pages use port 8080, and another program has it")
    cases = {"tutorial": (tutorial.__doc__, tutorial)}
    cases |= {name: (f"examples/{name} does what its page says", example, name) for name in FEW}
    cases["accepted"] = (accepted.__doc__, accepted)
    folders = {folder.name for folder in EXAMPLES.iterdir() if folder.is_dir()}
    runner.report("every example is run", folders == set(FEW), folders)
    runner.in_parallel(lambda name: runner.check(*cases[name]), sys.argv[3:] or cases, 3 if ISOLATED else 1)
    runner.finish()


main()
