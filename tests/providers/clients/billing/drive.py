"""Has programs that others wrote take payments, and counts the charges behind each step.

    drive.py PYTHON NODE_FOLDER
"""

import json
import subprocess
import sys
from pathlib import Path

from runner import finish, in_parallel, report
from serving import ENV, Ackdrop

HERE = Path(__file__).resolve().parent

LOST = {"provider": "stripe", "mode": "drop-after-commit", "how": "close"}
CHARGE, CHECKOUT = LOST | {"operation": "charges.create"}, LOST | {"operation": "checkout_sessions.create"}
MONTH = {"advance": "768h"}

# What happens, what is asked of the admin API before it, the step, and what comes of it: what the program sees, and how many charges and
# duplicates it adds.
STEPS = {
    "dj-stripe": [
        ("a payment", (), ["pay", 20], ("succeeded", 1, 0)),
        ("a subscription", (), ["subscribe", 1500], ("active", 1, 0)),
        ("its renewal", ("/_clock", MONTH), ["paid_invoices"], (2, 1, 0)),
        ("a payment whose answer is lost", ("/_faults", CHARGE | {"on": 1}), ["pay", 21], ("succeeded", 1, 0)),
        ("a payment whose answers are all lost", ("/_faults", CHARGE | {"on": "1..3"}), ["pay", 22], ("APIConnectionError", 1, 0)),
        ("the same payment, tried again", (), ["pay", 22], ("succeeded", 1, 1)),
    ],
    "better-auth": [
        ("a subscription", (), ["subscribe", "ada"], ("active", 1, 0)),
        ("its renewal", ("/_clock", MONTH), ["renewed"], (True, 1, 0)),
        ("a subscription whose answer is lost", ("/_faults", CHECKOUT | {"on": 1}), ["subscribe", "bob"], ("active", 1, 0)),
    ],
}


def run(name, command):
    """Has a program take its steps."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    counted = (0, 0)
    with Ackdrop() as ackdrop, subprocess.Popen([*command, ackdrop.url], env=ENV, **pipes) as program:
        for what, before, step, expected in STEPS[name]:
            if before:
                ackdrop.call(*before)
            print(json.dumps(step), file=program.stdin, flush=True)
            saw = json.loads(program.stdout.readline() or '"its end"')
            counts = ackdrop.call("/_stats")["providers"]["stripe"]
            now = (counts["effects"].get("charge", 0), counts["duplicates"])
            found = (saw, now[0] - counted[0], now[1] - counted[1])
            counted = now
            report(f"{name}: {what}", found == expected, f"{found} instead of {expected}")
        idle = [fault for fault in ackdrop.call("/_faults")["faults"] if not fault["fired"]]
        assert not idle, f"{name}: these faults never fired: {idle}"
        program.stdin.close()


if __name__ == "__main__":
    python, node = sys.argv[1:]
    shops = {"dj-stripe": [python, "-B", str(HERE / "shop.py")], "better-auth": ["node", f"{node}/shop.mjs"]}
    in_parallel(lambda name: run(name, shops[name]), shops, 2)
    finish()
