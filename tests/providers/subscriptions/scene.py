"""What a case works with: a scope of a running ackdrop, and a site that runs in it under `ackdrop env`."""

import contextlib
import json
import os
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

from runner import report
from serving import ENV


def equal(found, expected):
    assert found == expected, f"{found} instead of {expected}"


@contextlib.contextmanager
def step(name):
    """Counts a block as a case. An exception ends the whole story, because each step builds on those before it."""
    yield
    report(name, True)


class Visitor:
    """An HTTP client that keeps cookies, follows redirects and has no proxy."""

    def __init__(self, site):
        self.site = site
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

    def open(self, url, body=None, headers=None):
        try:
            return self.opener.open(urllib.request.Request(url, body, headers or {}), timeout=60)
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{error.code} from {error.url}: {error.read().decode()}") from None

    def get(self, path):
        return json.load(self.open(self.site + path))

    def post(self, path, **body):
        headers = {"content-type": "application/json", "origin": self.site}
        return json.load(self.open(self.site + path, json.dumps(body).encode(), headers))

    def submit(self, url, **fields):
        """Sends a form to ackdrop as a browser does, and returns the URL at which the redirects end."""
        return self.open(url, urllib.parse.urlencode({"redirect": "true", **fields}).encode()).url


class Scope:
    """A scope other than the default one. `url` is its address."""

    def __init__(self, ackdrop):
        self.ackdrop = ackdrop
        self.url = f"{ackdrop.url}/~shop"
        self.env = [os.environ["SUITE_BIN"], "env", "--url", ackdrop.url, "--scope", "shop", "--"]

    def admin(self, path, body=None):
        return self.ackdrop.call(f"/~shop{path}", body)

    @contextlib.contextmanager
    def site(self, *command):
        """Runs a site that prints its URL, and yields a visitor of it."""
        with subprocess.Popen([*self.env, *command], stdout=subprocess.PIPE, text=True, env=ENV) as process:
            try:
                url = process.stdout.readline().strip()
                assert url, "the site did not start"
                yield Visitor(url)
            finally:
                process.terminate()

    def list(self, resource):
        """Returns Stripe's objects, oldest first."""
        response = Visitor(self.url).open(f"{self.url}/v1/{resource}?limit=100", headers={"authorization": "Bearer sk_test_123"})
        return json.load(response)["data"][::-1]

    def pay(self, visitor, session_url):
        """Completes a Checkout session, and returns the URL at which the visitor arrives."""
        session = next(each for each in self.list("checkout/sessions") if each["url"] == session_url)
        return visitor.submit(f"{self.url}/v1/test_helpers/checkout/sessions/{session['id']}/complete")

    def pass_a_month(self):
        self.admin("/_clock", {"advance": "768h"})

    def await_webhooks(self):
        """Waits until the site has accepted every event."""
        end = time.monotonic() + 60
        while pending := [event["type"] for event in self.list("events") if event["pending_webhooks"]]:
            tries = [each["delivery"] for each in self.admin("/_events?provider=stripe-webhooks&limit=1000")["events"]]
            equal([each for each in tries if each["result"] not in ("accepted", "waiting")], [])
            assert time.monotonic() < end, f"not delivered: {pending}"
            time.sleep(0.05)

    def accepted_webhooks(self):
        return self.admin("/_stats")["providers"]["stripe-webhooks"]["accepted"]

    def expect_effects(self, effects, rejected=()):
        """Checks all effects at Stripe. The mock must understand every call, and reject only those of these operations."""
        calls = self.admin("/_events?provider=stripe&limit=1000")["events"]
        equal([(each["line"], each["unmodelled"]) for each in calls if each["unmodelled"]], [])
        equal([each["operation"] for each in calls if each["outcome"] == "refused"], list(rejected))
        equal(self.admin("/_stats")["providers"]["stripe"]["effects"], dict(sorted(effects.items())))
        equal(self.ackdrop.call("/_stats?scope=default")["total"]["received"], 0)
