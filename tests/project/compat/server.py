"""A running ackdrop on free ports, and clients for it."""

import contextlib
import http.client
import json
import re
import smtplib
import socket
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

FREE_PORTS = [f"--{listener}=127.0.0.1:0" for listener in ("http", "https", "smtp", "smtps")]
STRIPE = {"Authorization": "Bearer sk_test_123", "Content-Type": "application/x-www-form-urlencoded"}
CHARGE = "amount=1099&currency=usd&source=tok_visa"


def until(what, probe):
    """Waits for the first true value of `probe`."""
    deadline = time.monotonic() + 30
    while not (value := probe()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.02)
    return value


def closed_address(listing):
    """Reserves an address at which nothing listens."""
    reserved = listing.enter_context(socket.socket())
    reserved.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{reserved.getsockname()[1]}"


def request(address, method, path, body=None, headers=None):
    """Returns the response, or None if the connection ends without a complete one."""
    if body is not None and not isinstance(body, (str, bytes)):
        body = json.dumps(body)
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            content = response.read()
        except (ConnectionError, http.client.IncompleteRead):
            return None
    value = None
    with contextlib.suppress(ValueError):
        value = json.loads(content)
    return SimpleNamespace(status=response.status, headers=response.headers, text=content.decode(errors="replace"), json=value)


class Server:
    def __init__(self, listing, *arguments, env=None, listeners=FREE_PORTS, token=None):
        self.listing, self.headers = listing, {"Authorization": f"Bearer {token}"} if token else {}
        folder = Path(tempfile.mkdtemp(dir=listing.folder))
        self.banner, self.log = folder / "stdout", folder / "stderr"
        with self.banner.open("w") as stdout, self.log.open("w") as stderr:
            command, env = [listing.binary, *map(str, arguments), *listeners], listing.env | (env or {})
            self.process = subprocess.Popen(command, env=env, cwd=listing.folder, stdout=stdout, stderr=stderr)
        listing.callback(self.process.wait)
        listing.callback(self.process.kill)
        self.address = until("the server's address", self._printed_address)
        self.url = f"http://{self.address}"
        until("/_ready", lambda: self.send("GET", "/_ready").status == 200)
        self.addresses = self.get("/_addresses")

    def _printed_address(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the server did not start: {self.log.read_text()}")
        found = re.search(r"^  http +http://(\S+)\s", self.banner.read_text(), re.MULTILINE)
        return found and found[1]

    def send(self, method, path, body=None, headers=None):
        return request(self.address, method, path, body, self.headers | (headers or {}))

    def get(self, path):
        return self.send("GET", path).json

    def call(self, route, *parameters, query="", body=None, status=200, headers=None):
        """Calls a route such as `GET /_mail/{}`, and lists its status, media type and fields. Returns its JSON or text."""
        method, path = route.split()
        response = self.send(method, path.format(*parameters) + (query and f"?{query}"), body, headers)
        if response.status != status:
            raise AssertionError(f"{route} {query} {body}: {response.status} instead of {status}: {response.text}")
        media_type = response.headers.get_content_type()
        self.listing.add("route", route, status, media_type)
        if media_type != "application/json":
            return response.text
        return self.listing.shape(f"json {route} {status}", response.json)

    def fault(self, **rule):
        return self.call("POST /_faults", body=rule, status=201)

    def charge(self, key=None, headers=None):
        return self.send("POST", "/v1/charges", CHARGE, STRIPE | ({"Idempotency-Key": key} if key else {}) | (headers or {}))

    def smtp(self, address=None):
        host, port = (address or self.addresses["smtp"]).split(":")
        return smtplib.SMTP(host, int(port), local_hostname="client.example", timeout=60)

    @contextlib.contextmanager
    def background(self):
        """Gives a thread for requests that are held. After an error the server is ended, so that nothing waits for them."""
        with ThreadPoolExecutor(1) as pool:
            try:
                yield pool
            except Exception:
                self.process.kill()
                raise

    def settle(self):
        """Waits until every attempt has ended, so that no field depends on timing."""
        until("the end of all attempts", lambda: not any(self.get("/_stats")["total"][name] for name in ("in_flight", "open")))
