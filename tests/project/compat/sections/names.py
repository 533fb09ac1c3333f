"""The names under which requests count: `METHOD TARGET BODY => PROVIDER OPERATION OUTCOME [EFFECT=COUNT ...]`.

A release is recorded from its journal. A check sends each request again, with rules and assertions that use the recorded names.
The requests are those of samples/requests.json, which also has the bodies, and one for each route and host of the mocks.
"""

import json
import re
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import tomllib

from server import STRIPE, Server

from .mocks import routes_in_source

COMPAT = Path(__file__).resolve().parent.parent
SAMPLES = json.loads((COMPAT / "samples/requests.json").read_text())
# Today's mocks count some requests under this release's names too. They must not do so for any other request.
# Its lines are those that it added, and those of the release before it.
ALIASED_RELEASE = [COMPAT / "released/6571c91/names.txt", COMPAT / "released/d63206b/names.txt"]
# The mocks that no provider file describes. The others in the route tables are reached by path.
HOSTS = {"google": ["www.googleapis.com"], "openai": ["api.openai.com"]}
HEADERS = STRIPE | {"PayPal-Request-Id": "r1"}
# Requests that a release wrongly gave an effect. Only their provider and operation are checked.
CORRECTED = {
    # It counted as the deletion of a file named `trash`.
    "DELETE http://www.googleapis.com/drive/v3/files/trash -",
    # A request for a token counted as a write if it had no `grant_type`.
    "POST http://graph.microsoft.com/x1/oauth2/token any",
    "POST http://graph.microsoft.com/x1/oauth2/v2.0/token any",
}
# Not recorded: 6571c91 lacked this route, took its last segment for an id, and rejected it.
MISROUTED = "POST /v1/invoices/create_preview charge => stripe invoices.update refused"
MAX_EXPECTATIONS = 100
CLIENTS = 4


@dataclass(frozen=True)
class Counted:
    request: str
    provider: str
    operation: str
    outcome: str
    effects: tuple

    @classmethod
    def parse(cls, line):
        request, names = line.split(" => ")
        provider, operation, outcome, *effects = names.split()
        return cls(request, provider, operation, outcome, tuple(tuple(effect.split("=")) for effect in effects))

    def __str__(self):
        effects = [f"{kind}={count}" for kind, count in self.effects]
        return " ".join([self.request, "=>", self.provider, self.operation, self.outcome, *effects])

    def names(self):
        """Returns the names that are not zero after the request."""
        effects = {f"{self.provider}.{kind}" for kind, _ in self.effects}
        return {f"{self.provider}.received", f"{self.provider}.{self.operation}.received"} | effects


def generated_requests(source):
    hosts, routes = dict(HOSTS), set(routes_in_source(source))
    for file in source.glob("mocks/*/files/*.toml"):
        description = tomllib.loads(file.read_text())
        hosts[file.stem] = [host.replace("*", "a") for host in description["hosts"]]
        for route in description["routes"]:
            requests = route.get("request", [])
            for request in [requests] if isinstance(requests, str) else requests:
                method, path = request.split()
                routes.update((file.stem, method, path) for method in (["GET", "POST"] if method == "ANY" else [method]))
    for provider, method, path in routes:
        origin = f"http://{hosts[provider][0]}" if provider in hosts else ""
        body = "-" if method in ("GET", "HEAD", "DELETE") else "charge" if provider == "stripe" else "any"
        yield f"{method} {origin}{re.sub(r'{[^}]*}', 'x1', path)} {body}"
    for names in hosts.values():
        yield from (f"POST http://{host}/no/such/route/at/all any" for host in names)
        yield from (f"{method} http://{names[0]}/no/such/route/at/all -" for method in ("GET", "DELETE"))


def send(server, request, scope):
    """Sends a request, and returns how the journal lists it; None if no mock got it."""
    method, target, body_name = request.split()
    body = SAMPLES["bodies"].get(body_name)
    media_type = {} if isinstance(body, str) else {"Content-Type": "application/json"}
    server.send(method, target, body, HEADERS | media_type | {"X-Ackdrop-Scope": scope})
    for event in server.get(f"/_events?scope={scope}")["events"]:
        effects = Counter()
        for effect in event["effects"]:
            effects[effect["kind"]] += effect["count"]
        return Counted(request, event["provider"], event["operation"], event["outcome"], tuple(sorted(effects.items())))
    return None


def record(listing):
    has_catch_all = "--stand-in" in listing.run("serve", "--help").stdout
    server = Server(listing, *(["--stand-in"] if has_catch_all else []))
    for request in {*SAMPLES["requests"], *generated_requests(listing.source)}:
        counted = send(server, request, "names")
        # Stripe rejected such a request as unknown. It may become a route.
        if counted and counted.operation != "unrecognized" and str(counted) != MISROUTED:
            listing.add(counted)
        server.send("POST", "/_reset")


def failures(server, scope, released, other_names):
    """Yields what is wrong with the rules and assertions that use the names of a released line."""
    server.send("POST", f"/_reset?scope={scope}")
    names = {"provider": released.provider, "operation": released.operation}
    rules = [{"mode": "delay", "at": "before", "delay": "1ms", **names}, {"mode": "drop-after-commit", **names}]
    added = server.send("POST", f"/_faults?scope={scope}", rules)
    if added.status != 201:
        yield added.text
        return
    today = send(server, released.request, scope)
    if not today:
        yield "no mock got the request"
        return
    # A generated request may be invalid, and a mock may come to reject it. Then nothing is committed.
    is_newly_rejected = today.outcome == "refused" and released.request not in SAMPLES["requests"]
    commits = released.outcome == "accepted" and not is_newly_rejected and released.request not in CORRECTED
    expected = [f"{released.provider}.{released.operation}.received == 1", "received == 1"]
    expected.append("faults all fired" if commits else "faults.fired >= 1")
    if commits:
        expected.append(f"{released.provider}.{released.operation}.accepted == 1")
        expected.extend(f"{released.provider}.{kind} == {count}" for kind, count in released.effects)
    expected.extend(f"{name} == 0" for name in sorted(other_names - today.names()))
    for start in range(0, len(expected), MAX_EXPECTATIONS):
        body = {"expect": expected[start : start + MAX_EXPECTATIONS], "timeout": "2s", "settle": "0s"}
        response = server.send("POST", f"/_expect?scope={scope}", body)
        if response.status != 200:
            yield f"now {today.provider} {today.operation} {today.outcome}: {response.json.get('message', response.text)}"


def names_that_must_not_count():
    """Returns, for each line of the aliased release, the names of its other requests to the same provider."""
    lines = [Counted.parse(line) for file in ALIASED_RELEASE for line in file.read_text().splitlines()]
    by_provider = defaultdict(set)
    for line in lines:
        # Stripe has the most names by far, and no aliases.
        if line.provider != "stripe":
            by_provider[line.provider] |= line.names()
    return {line: by_provider[line.provider] - line.names() for line in lines}


def check(listing):
    server, other_names = Server(listing, "--stand-in"), names_that_must_not_count()
    lines = sorted(listing.hints)

    def check_share(client):
        for line in lines[client::CLIENTS]:
            released = Counted.parse(line)
            wrong = list(failures(server, f"names-{client}", released, other_names.get(released, set())))
            if wrong:
                listing.reasons[line] = "; ".join(wrong)
            else:
                listing.add(line)

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(check_share, range(CLIENTS)))


def run(listing):
    (check if listing.is_check else record)(listing)
