"""Triggers every event for an endpoint in an SDK's own API version, and lets that SDK check each delivery.

events.py CASE     CASE is a language's `case` program
"""

import json
import os
import pathlib
import queue
import re
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

CASE, BIN, SECRET = sys.argv[1], os.environ["SUITE_BIN"], "whsec_events"
deliveries = queue.Queue()


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        deliveries.put((self.rfile.read(int(self.headers["Content-Length"])), self.headers["Stripe-Signature"]))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def save(folder, url, name):
    """Triggers an event, and saves its delivery as NAME.json and NAME.signature."""
    customer = "cus_new" if name == "customer.created" else "cus_ann"
    trigger = [BIN, "stripe", "trigger", name, "--url", url, "--json", "--customer", customer, "--metadata", "order=17"]
    result = json.loads(subprocess.check_output(trigger))
    for _ in result["events"]:
        body, signature = deliveries.get(timeout=30)
        if json.loads(body)["id"] == result["event"]["id"]:
            (folder / f"{name}.json").write_bytes(body)
            (folder / f"{name}.signature").write_text(signature)
    assert (folder / f"{name}.json").exists(), name


def main():
    version = subprocess.check_output([CASE, "events"], text=True).strip()
    unknown = subprocess.run([BIN, "stripe", "trigger", "charge.exploded"], capture_output=True, text=True)
    names = re.search(r"possible values: (.*?)\]", unknown.stderr, re.S)[1].replace(",", " ").split()
    assert unknown.returncode == 2 and len(names) >= 15, unknown
    receiver = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    webhook = f"http://127.0.0.1:{receiver.server_port}/;secret={SECRET};api_version={version}"
    flags = ["--http", "127.0.0.1:0", "--https", "off", "--smtp", "off", "--smtps", "off", "--log", "off"]
    with subprocess.Popen([BIN, *flags, "--stripe-webhook", webhook], stdout=subprocess.PIPE, text=True) as server:
        try:
            url = next(line.split()[1] for line in server.stdout if line.split()[:1] == ["http"])
            with tempfile.TemporaryDirectory() as folder:
                for name in names:
                    save(pathlib.Path(folder), url, name)
                return subprocess.run([CASE, "events", folder, SECRET, url]).returncode
        finally:
            server.terminate()


sys.exit(main())
