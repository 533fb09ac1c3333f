"""An outbox of receipts: `add ORDER` stores one, and `sweep` sends those that are due."""

import os
import smtplib
import sqlite3
import sys
import time

# The seconds after which a claim counts as abandoned. In production, allow more than the slowest send takes.
CLAIM_LIMIT = float(os.environ.get("CLAIM_LIMIT", "0"))

db = sqlite3.connect("repaired.db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS outbox (order_id TEXT PRIMARY KEY, state TEXT DEFAULT 'new', changed REAL)")


def send_email(to: str, subject: str) -> None:
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), timeout=1) as smtp:
        smtp.sendmail("shop@example.com", to, f"Subject: {subject}\r\n\r\n")


def add(order: str) -> None:
    db.execute("INSERT OR IGNORE INTO outbox (order_id) VALUES (?)", [order])


def move(order: str, old: str, new: str) -> bool:
    """Changes a row's state in one atomic step. Of two sweepers, only one succeeds."""
    update = "UPDATE outbox SET state = ?, changed = ? WHERE order_id = ? AND state = ?"
    return db.execute(update, [new, time.time(), order, old]).rowcount == 1


def sweep() -> None:
    abandoned = "SELECT order_id FROM outbox WHERE state = 'sending' AND changed <= ?"
    for (order,) in db.execute(abandoned, [time.time() - CLAIM_LIMIT]).fetchall():
        send_email("support@example.com", f"Check whether order {order} got its email")
        move(order, "sending", "review")
    for (order,) in db.execute("SELECT order_id FROM outbox WHERE state = 'new'").fetchall():
        if move(order, "new", "sending"):
            try:
                send_email("buyer@example.com", f"Receipt {order}")
            except OSError:
                continue  # The row stays claimed, so a later sweep hands it to a person.
            move(order, "sending", "done")


if __name__ == "__main__":
    if sys.argv[1] == "add":
        add(sys.argv[2])
    else:
        sweep()
