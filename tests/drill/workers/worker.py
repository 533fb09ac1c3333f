"""Six ways to do one job, a charge and a mail, with the real Stripe SDK and a real mailer.

    worker.py WAY ORDER             does one job
    worker.py WAY --serve PORT      does the job of each event that comes by POST, until it is killed

It knows nothing of ackdrop: Stripe's host is api.stripe.com, and the mail server comes from SMTP_HOST and SMTP_PORT. What a worker must remember
is in the SQLite file JOBS.
"""

import email.message
import http.server
import json
import os
import smtplib
import sqlite3
import sys
import time
import uuid


def charges():
    """Imports the SDK only when it is needed, because that takes longer than the job."""
    import stripe

    stripe.api_key = "sk_test_drill"
    stripe.max_network_retries = 0
    return stripe.Charge


def charge(order, **key):
    charges().create(amount=1099, currency="usd", source="tok_visa", metadata={"order": order}, **key)


def mail(order):
    message = email.message.EmailMessage()
    message["From"], message["To"], message["Subject"] = "shop@example.com", "b@example.com", f"Receipt {order}"
    message.set_content("Thank you.")
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), timeout=10) as server:
        server.send_message(message)


def retried(step, tries=3, pause=0.2):
    """Tries again after any error, as "Retry On Fail" does."""
    for left in reversed(range(tries)):
        try:
            return step()
        except Exception:
            if not left:
                raise
            time.sleep(pause)


def jobs():
    database = sqlite3.connect(os.environ["JOBS"], timeout=10, isolation_level=None)
    database.execute("CREATE TABLE IF NOT EXISTS jobs (name TEXT PRIMARY KEY, state TEXT)")
    return database


def claimed(database, name):
    """Returns whether this process is the first to do the job."""
    return database.execute("INSERT OR IGNORE INTO jobs VALUES (?, 'begun')", [name]).rowcount == 1


def naive(order):
    charge(order)
    retried(lambda: mail(order))


def stable_keys(order):
    retried(lambda: charge(order, idempotency_key=f"charge-{order}"))


def new_keys(order):
    retried(lambda: charge(order, idempotency_key=str(uuid.uuid4())))


def marks_first(order):
    if claimed(jobs(), order):
        charge(order)
        mail(order)


def asks_first(order):
    if not any(known.metadata.to_dict().get("order") == order for known in charges().list(limit=100).data):
        charge(order)


def careful(order):
    """Claims the job, and leaves what went wrong to the sweeper or, where nobody can know, to a person."""
    database = jobs()
    if claimed(database, order):
        finish(database, order)


def finish(database, order):
    """Charges with a key of the order, so that it may be repeated. Then mails once, because a mail may not."""
    charge(order, idempotency_key=f"charge-{order}")
    if database.execute("UPDATE jobs SET state = 'mailing' WHERE name = ? AND state = 'begun'", [order]).rowcount:
        state = "done"
        try:
            mail(order)
        except (OSError, smtplib.SMTPException):
            state = "review"
        database.execute("UPDATE jobs SET state = ? WHERE name = ?", [state, order])


def sweep(_):
    database = jobs()
    for (order,) in database.execute("SELECT name FROM jobs WHERE state = 'begun'").fetchall():
        finish(database, order)


class Events(http.server.BaseHTTPRequestHandler):
    """Takes events. To the first after each start it only says what n8n says while it starts."""

    is_starting = True

    def log_message(self, *_):
        """Says nothing: what counts is at the providers."""

    def do_POST(self):
        order = json.loads(self.rfile.read(int(self.headers["content-length"])))["order"]
        if Events.is_starting:
            Events.is_starting = False
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"n8n is starting up. Please wait")
            return
        try:
            self.server.job(order)
            self.send_response(200)
        except Exception as error:
            self.send_response(500, type(error).__name__)
        self.end_headers()


def main(ways):
    way, *order = sys.argv[1:]
    if order[0] == "--serve":
        server = http.server.ThreadingHTTPServer(("127.0.0.1", int(order[1])), Events)
        server.job = ways[way]
        server.serve_forever()
    ways[way](*order)


if __name__ == "__main__":
    main(globals())
