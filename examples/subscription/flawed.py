"""Sells a monthly plan through Stripe Checkout. Each paid month is worth 60 credits."""

import hashlib
import hmac
import json
import os
import sqlite3
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Optional
from urllib.parse import urlencode
from urllib.request import Request, urlopen

SECRET = b"whsec_123"
SCHEMA = """
    CREATE TABLE IF NOT EXISTS users (id TEXT PRIMARY KEY, credits INTEGER NOT NULL, status TEXT NOT NULL);
    CREATE TABLE IF NOT EXISTS claims (id TEXT PRIMARY KEY);
"""


def handle(event: Any, database: sqlite3.Connection) -> None:
    # This stops an event that arrives twice, but not two events about one payment.
    if database.execute("INSERT OR IGNORE INTO claims VALUES (?)", [event["id"]]).rowcount == 0:
        return
    item = event["data"]["object"]
    # The first flaw: the first month causes both of these events.
    if event["type"] == "checkout.session.completed":
        grant(item["client_reference_id"], database)
    elif event["type"] == "invoice.paid":
        grant(item["parent"]["subscription_details"]["metadata"]["user"], database)
    elif event["type"].startswith("customer.subscription."):
        # The second flaw: an event that arrives late has an old status.
        database.execute("UPDATE users SET status = ? WHERE id = ?", [item["status"], item["metadata"]["user"]])


def grant(user: str, database: sqlite3.Connection) -> None:
    database.execute("UPDATE users SET credits = credits + 60 WHERE id = ?", [user])


def buy(user: str, database: sqlite3.Connection) -> str:
    """Signs a user up, and returns the URL of their Checkout page."""
    database.execute("INSERT OR IGNORE INTO users VALUES (?, 0, 'free')", [user])
    form = {
        "mode": "subscription",
        "success_url": "http://localhost:3000/thanks",
        "client_reference_id": user,
        "subscription_data[metadata][user]": user,
        "line_items[0][quantity]": "1",
        "line_items[0][price_data][currency]": "usd",
        "line_items[0][price_data][unit_amount]": "900",
        "line_items[0][price_data][recurring][interval]": "month",
        "line_items[0][price_data][product_data][name]": "Pro",
    }
    return str(stripe("checkout/sessions", form)["url"])


def stripe(path: str, form: Optional[dict[str, str]] = None) -> Any:
    url, body = f"{os.environ['STRIPE_API_BASE']}/v1/{path}", urlencode(form).encode() if form else None
    with urlopen(Request(url, body, {"Authorization": "Bearer sk_test_123"}), timeout=5) as response:
        return json.load(response)


def is_from_stripe(body: bytes, header: str) -> bool:
    fields = [field.partition("=") for field in header.split(",")]
    sent = next((value for name, _, value in fields if name == "t"), "")
    expected = hmac.new(SECRET, sent.encode() + b"." + body, hashlib.sha256).hexdigest().encode()
    is_signed = any(name == "v1" and hmac.compare_digest(value.encode(), expected) for name, _, value in fields)
    return is_signed and time.time() - int(sent) < 300


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer("Thank you.")

    def do_POST(self) -> None:
        body, text = self.rfile.read(int(self.headers["Content-Length"])), ""
        if self.path != "/buy" and not is_from_stripe(body, self.headers.get("Stripe-Signature", "")):
            self.send_error(400)
            return
        # Each request is one transaction.
        with closing(sqlite3.connect("subscription.db")) as database, database:
            if self.path == "/buy":
                text = buy(body.decode(), database)
            else:
                handle(json.loads(body), database)
        self.answer(text)

    def answer(self, text: str) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())


with closing(sqlite3.connect("subscription.db")) as connection:
    connection.executescript(SCHEMA)
ThreadingHTTPServer.request_queue_size = 64
with ThreadingHTTPServer(("127.0.0.1", 3000), Handler) as server:
    server.serve_forever()
