"""One provider in one scope, as a test sees it."""

import contextlib
import http.client
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, urlencode, urlsplit

from messages import DELETE, GET, PATCH, POST, PUT, Response

# The other providers are under /NAME.
PREFIXES = {"stripe": ""}


def same(actual, expected, what="the value"):
    assert actual == expected, f"{what} is {actual!r}, not {expected!r}"


class Mock:
    def __init__(self, server, provider):
        self.server, self.provider, self.scope = server, provider, server.new_scope()
        self.headers = {"authorization": "Bearer sk_test_123"}

    def send(self, request):
        """Sends to a path of the provider, or to a whole URL through the proxy. Nothing connects to any host but ackdrop."""
        body, headers = request.content()
        headers |= {name.lower(): value for name, value in (self.headers | request.headers).items()}
        target, scope = request.target(), {"x-ackdrop-scope": self.scope}
        connection = http.client.HTTPConnection(self.server.address, timeout=60)
        if target.startswith("https://"):
            host = urlsplit(target).netloc
            connection = http.client.HTTPSConnection(self.server.address, timeout=60, context=self.server.tls)
            connection.set_tunnel(host, headers=scope)
            target = target.removeprefix(f"https://{host}")
        elif target.startswith("http://"):
            target, headers = target.removeprefix(self.server.url), headers | scope
        elif not target.startswith("/~"):
            target = f"/~{self.scope}{PREFIXES.get(self.provider, '/' + self.provider)}{target}"
        with contextlib.closing(connection):
            connection.request(request.method, target, body, {k: v for k, v in headers.items() if v is not None})
            response = connection.getresponse()
            return Response(request, response.status, response.headers, response.read())

    def call(self, request, status=None):
        """Sends a request that must succeed, or get this status."""
        response = self.send(request)
        assert response.ok if status is None else response.status == status, f"expected {status or 'success'}: {response}"
        return response

    def get(self, path, status=None, **more):
        return self.call(GET(path, **more), status)

    def post(self, path, json=None, status=None, **more):
        return self.call(POST(path, json, **more), status)

    def put(self, path, json=None, status=None, **more):
        return self.call(PUT(path, json, **more), status)

    def patch(self, path, json=None, status=None, **more):
        return self.call(PATCH(path, json, **more), status)

    def delete(self, path, json=None, status=None, **more):
        return self.call(DELETE(path, json, **more), status)

    def admin(self, method, path, body=None, **query):
        return self.server.admin(method, f"{path}?{urlencode(query | {'scope': self.scope})}", body)

    def seed(self, path, fields):
        """Stores an object at `collection/id` without counting it."""
        self.admin("PUT", f"/_objects/{self.provider}/{quote(path)}", fields)

    def advance(self, duration):
        self.admin("POST", "/_clock", {"advance": duration})

    def fault(self, mode="drop-after-commit", **rule):
        self.server.admin("POST", "/_faults", {"mode": mode, "provider": self.provider, "scope": self.scope, "on": 1} | rule)

    def lose(self, request):
        """Sends a write whose response is lost."""
        self.fault()
        try:
            response = self.send(request)
        except ConnectionError:
            return
        raise AssertionError(f"the response was not lost: {response}")

    def decline(self, request, status):
        """Sends a payment that the provider declines."""
        self.fault("hold-before-commit")
        with ThreadPoolExecutor() as pool:
            sent = pool.submit(self.call, request, status)
            while not (holds := self.admin("GET", "/_holds")["holds"]):
                assert not sent.done(), f"it was not held: {sent.result()}"
                time.sleep(0.01)
            self.server.admin("POST", f"/_holds/{holds[0]['id']}/release", {"then": "decline"})
            return sent.result()

    def settle(self):
        """A client can have its response before the attempt has ended."""
        self.admin("POST", "/_expect", {"expect": "received >= 0", "timeout": "30s", "settle": "0ms"})

    def counts(self):
        self.settle()
        return self.admin("GET", "/_stats")["providers"][self.provider]

    def effects(self):
        return {kind: count for kind, count in self.counts()["effects"].items() if count}

    def expect(self, effects=None, **counts):
        """Checks all effects, and some counts such as `duplicates`."""
        if effects is not None:
            same(self.effects(), effects, "the count of effects")
        counted = self.counts()
        same({name: counted[name] for name in counts}, counts, "the count")

    def journal(self, **query):
        """Returns the attempts, oldest first."""
        self.settle()
        return sorted(self.admin("GET", "/_events", limit=1000, **query)["events"], key=lambda event: event["id"])

    def last(self):
        return self.journal(summary="true")[-1]

    def unmodelled(self):
        return [f"{event['line']}: {mark}" for event in self.journal(body_bytes=0) for mark in event.get("unmodelled", [])]

    def marked(self, request):
        """Sends a request that the mock must mark as unmodelled."""
        response = self.send(request)
        assert self.last().get("unmodelled"), f"not marked as unmodelled: {response}"
        return response

    def inbox(self):
        """Returns the parsed emails, oldest first."""
        ids = [mail["id"] for mail in self.admin("GET", "/_mail", limit=1000)["mails"]]
        return [self.admin("GET", f"/_mail/{id}") for id in sorted(ids)]
