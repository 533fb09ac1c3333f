"""A handler for Stripe's webhooks, which grants 60 credits for each completed Checkout Session."""

import hashlib
import hmac
import json
import sqlite3
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

SECRET = b"whsec_123"


def is_from_stripe(body: bytes, header: str) -> bool:
    fields = [field.partition("=") for field in header.split(",")]
    sent = next((value for name, _, value in fields if name == "t"), "")
    expected = hmac.new(SECRET, sent.encode() + b"." + body, hashlib.sha256).hexdigest().encode()
    is_signed = any(name == "v1" and hmac.compare_digest(value.encode(), expected) for name, _, value in fields)
    return is_signed and time.time() - int(sent) < 300


def fulfil(session_id: str, user: str) -> None:
    with closing(sqlite3.connect("credits.db")) as database, database:
        # The flaw: Stripe may deliver an event twice, and each delivery grants the credits.
        database.execute("UPDATE users SET credits = credits + 60 WHERE id = ?", [user])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if not is_from_stripe(body, self.headers.get("Stripe-Signature", "")):
            self.send_error(400)
            return
        event = json.loads(body)
        if event["type"] == "checkout.session.completed":
            session = event["data"]["object"]
            fulfil(session["id"], session["metadata"]["user"])
        self.send_response(200)
        self.end_headers()


with ThreadingHTTPServer(("127.0.0.1", 3000), Handler) as server:
    server.serve_forever()
