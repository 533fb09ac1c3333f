"""Duplicate: a subscription's webhook and its return page each check for a welcome, and then send one."""

import contextlib
import http.server
import json
import os
import sys
import urllib.parse
import urllib.request

ADDRESS = f"http://127.0.0.1:{sys.argv[1]}"
welcomed = set()


def post(path, fields):
    body = urllib.parse.urlencode(fields).encode()
    request = urllib.request.Request(os.environ["ACKDROP_URL"] + path, body, {"Authorization": "Bearer sk_test_1"})
    with urllib.request.urlopen(request) as response:
        return response.read()


def welcome(user):
    if user not in welcomed:
        post("/v1/products", {"name": f"Welcome pack {user}"})
        welcomed.add(user)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        welcome(self.path.rpartition("/")[2])
        self.respond()

    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if event["type"] == "checkout.session.completed":
            welcome(event["data"]["object"]["client_reference_id"])
        elif event["type"] == "customer.subscription.deleted":
            post("/hooks/cancellations", {"subscription": event["data"]["object"]["id"]})
        self.respond()

    def respond(self):
        with contextlib.suppress(OSError):
            self.send_response(204)
            self.end_headers()


def buy(user):
    price = {"[currency]": "usd", "[unit_amount]": 900, "[product_data][name]": "Pro", "[recurring][interval]": "month"}
    fields = {f"line_items[0][price_data]{name}": value for name, value in price.items()}
    fields |= {"line_items[0][quantity]": 1, "mode": "subscription", "client_reference_id": user}
    print(json.loads(post("/v1/checkout/sessions", fields | {"success_url": f"{ADDRESS}/thanks/{user}"}))["id"])


if len(sys.argv) > 2:
    buy(sys.argv[2])
else:
    # The mock itself then sends a webhook about each welcome pack.
    post("/v1/webhook_endpoints", {"url": f"{ADDRESS}/webhook", "enabled_events[]": "product.created"})
    http.server.ThreadingHTTPServer.request_queue_size = 64
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
