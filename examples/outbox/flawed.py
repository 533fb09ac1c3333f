"""An outbox of receipts: `add ORDER` stores one, and `sweep` sends those that are due."""

import os
import smtplib
import sqlite3
import sys

db = sqlite3.connect("flawed.db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS outbox (order_id TEXT PRIMARY KEY, state TEXT DEFAULT 'new')")


def send_email(to: str, subject: str) -> None:
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), timeout=1) as smtp:
        smtp.sendmail("shop@example.com", to, f"Subject: {subject}\r\n\r\n")


def add(order: str) -> None:
    db.execute("INSERT OR IGNORE INTO outbox (order_id) VALUES (?)", [order])


def sweep() -> None:
    for (order,) in db.execute("SELECT order_id FROM outbox WHERE state = 'new'").fetchall():
        try:
            send_email("buyer@example.com", f"Receipt {order}")
        except OSError:
            continue  # The flaw: the next sweep sends the email again, although it may have gone out.
        db.execute("UPDATE outbox SET state = 'done' WHERE order_id = ?", [order])


if __name__ == "__main__":
    if sys.argv[1] == "add":
        add(sys.argv[2])
    else:
        sweep()
