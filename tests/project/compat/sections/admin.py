"""A scenario for the admin API, which brings out the optional fields of its responses, events, metrics and log."""

import collections
import contextlib
import http.client
import json
import re

from server import CHARGE, STRIPE, Server, closed_address, request, until

SECRET = "whsec_c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
# How many attempts `holds` holds.
HOLDS = 4
EMAIL = "Message-ID: <1@example.com>\r\nSubject: Receipt\r\n\r\nThank you.\r\n"


def faults(server):
    for rule in (
        {"mode": "fail-before-commit", "status": 503, "headers": {"Retry-After": "1"}, "body": "busy"},
        {"mode": "drop-after-commit", "how": "truncate", "bytes": 20},
        {"mode": "error-after-commit"},
        {"mode": "refuse", "status": 402, "code": "card_declined"},
        {"mode": "delay", "delay": "1ms", "at": "after"},
    ):
        server.fault(provider="stripe", key=rule["mode"], on=1, expires_in="1h", **rule)
        server.charge(rule["mode"])
    server.charge("drop-after-commit")
    server.charge(headers={"X-Ackdrop-Fault": "drop-after-commit; how=reset"})
    server.listing.holds("header X-Ackdrop-Fault", server.charge(headers={"X-Ackdrop-Fault": "refuse; status=402"}).status == 402)
    server.charge(headers={"X-Ackdrop-Scope": "by-header"})
    server.charge(headers={"Authorization": "Bearer sk_test_~by-key"})
    server.send("POST", "/~by-path/v1/charges", CHARGE, STRIPE)
    for scope in server.call("GET /_scopes")["scopes"]:
        server.listing.add("scope", scope["scope"])
    server.call("POST /_faults", body=[{"mode": "pass", "provider": "stripe", "key": "never"}], status=201)
    server.charge("near-miss")
    for _ in range(2):
        server.send("POST", "/hooks/paid", {"order": 17}, {"Idempotency-Key": "repeated", "webhook-id": "msg_1"})
        with server.smtp() as client:
            client.sendmail("a@example.com", ["b@example.com"], EMAIL)
    server.send("GET", "/nothing-here")
    server.send("GET", "http://unknown.example/")


def holds(server):
    def held(pool, **rule):
        rule = server.fault(provider="stripe", on=1, **rule)
        pool.submit(server.charge, f"held-by-{rule['id']}")
        until("a hold", lambda: server.get("/_holds")["holds"])
        return server.call("GET /_holds")["holds"][0]

    with server.background() as pool:
        hold = held(pool, mode="hold-after-commit")
        server.call("POST /_expect", body={"expect": "accepted == 999", "timeout": "10ms", "settle": "0s"}, status=417)
        server.call("POST /_holds/{}/release", hold["id"], body={"then": "drop", "how": "truncate", "bytes": 1})
        held(pool, mode="hold-before-commit")
        server.call("POST /_holds/release", body={"then": "answer"})
        server.call("DELETE /_faults/{}", held(pool, mode="hold-after-commit")["rule"])
        server.fault(mode="hold-after-commit", provider="orders", barrier=2)
        pool.submit(server.send, "POST", "/orders", {"reference": "order-17"}, {"Idempotency-Key": "order-17"})
        until("a hold", lambda: server.get("/_holds")["holds"])
        server.call("GET /_holds")
        server.call("GET /_faults")
        server.call("DELETE /_faults")


def relays(server, upstream):
    options = {
        "class": "enforced",
        "scope": "relayed",
        "timeout": "30s",
        "key": "X-Key",
        "replayed": "X-Replayed",
        "host": "keep",
    }
    body = {"name": "shop", "listen": "127.0.0.1:0", "upstream": upstream.url, **options}
    shop = server.call("POST /_relays", body=body, status=201)["address"]
    request(shop, "POST", "/hooks/relayed", "{}", {"X-Key": "1"})
    server.fault(mode="forward-then-drop-response", provider="shop", on=1)
    request(shop, "POST", "/hooks/relayed", "{}", {"X-Key": "2"})
    post = server.call("POST /_relays", body=json.dumps(f"post=127.0.0.1:0,smtp://{upstream.addresses['smtp']}"), status=201)
    with server.smtp(post["address"]) as client:
        client.sendmail("a@example.com", ["b@example.com"], EMAIL)
    raw = server.call("POST /_relays", body=json.dumps(f"raw=127.0.0.1:0,tcp://{upstream.address}"), status=201)
    request(raw["address"], "GET", "/_health")
    server.call("GET /_relays")
    server.call("GET /_relays/{}", "shop")
    server.call("GET /_addresses")
    server.settle()
    server.call("DELETE /_relays/{}", "shop")


def hooks_and_deliveries(server):
    settings = {
        "status": 202,
        "headers": {"X-Seen": "yes"},
        "body": "thanks",
        "delay": "1ms",
        "secret": SECRET,
        "scheme": "standard",
    }
    server.call("PUT /_hooks/{}", "signed", body=settings)
    url = f"{server.url}/hooks/signed/more?page=1"
    sign = {"scheme": "standard", "secret": SECRET, "timestamp": 1_700_000_000, "id": "msg_1"}
    timing = {"copies": 2, "delay": "1ms", "timeout": "30s"}
    for delivery in (
        {"method": "POST", "headers": {"X-One": "1", "X-Two": ["1", "2"]}, "body": {"id": "evt_1"}, "sign": sign, **timing},
        {"body": "text", "copies": 2, "spacing": "1ms", "sign": {"scheme": "stripe", "secret": SECRET}},
        {"bodies": ["a", "b"], "order": "shuffle", "seed": 7},
        {"events": [{"method": "PUT", "headers": {"X-One": "1"}, "body": "a"}, {"body": "b"}], "order": [1, 0]},
        {"url": f"http://{closed_address(server.listing)}/", "body": "a"},
    ):
        server.call("POST /_deliver", body={"url": url, **delivery})
    server.send("POST", "/hooks/signed", b"\xff\xfe")
    server.call("PUT /_hooks/{}", "signed", body=settings)
    server.call("GET /_hooks", query="after=a&limit=10")
    for target in server.get("/_hooks")["targets"]:
        server.call("GET /_hooks/{}", target["target"], query="limit=100")
    server.call("DELETE /_hooks/{}", "signed")


def objects_and_clock(server, upstream):
    server.call("GET /_objects")
    path, endpoint = "/_objects/stripe/webhook_endpoints/we_1", {"url": f"{upstream.url}/hooks/stripe"}
    for status in 201, 200:
        server.listing.holds(f"route PUT /_objects/{{}}/{{}}/{{}} {status}", server.send("PUT", path, endpoint).status == status)
    server.charge()
    until("Stripe's event", lambda: upstream.get("/_hooks/stripe").get("count"))
    server.settle()
    server.call("POST /_clock", query="scope=by-key", body={"advance": "1h"})
    server.call("GET /_clock", query="scope=by-key")


def expectations(server):
    server.fault(mode="pass", provider="stripe", key="never")
    server.charge()
    server.settle()
    times = {"timeout": "10ms", "settle": "0s", "watch": "0s"}
    server.call("POST /_expect", body={"expect": "stripe.charge >= 1", **times, "timeout": "30s"})
    wrong = ["stripe.charge == 0", "stripe.charges.create.replayed > 9", "duplicates == 0", "faults all fired", "unmatched == 0"]
    server.call("POST /_expect", body={"expect": wrong, **times}, status=417)


def errors(server):
    server.call("POST /_faults", body=[{"mode": "pass"}, {"mode": "wrong"}], status=400)
    server.call("POST /_expect", body={"expect": ["stripe.chrage == 1", "charge ="]}, status=400)
    server.call("POST /_deliver", body={"url": server.url, "copies": "many", "order": "wrong"}, status=400)
    server.call("POST /_relays", body={"name": "?", "class": "wrong"}, status=400)
    server.call("POST /_drills", body={"url": "wrong"}, status=400)
    server.call("PUT /_hooks/{}", "paid", body={"status": "wrong", "scheme": "wrong"}, status=400)
    server.call("PUT /_objects/{}/{}/{}", "stripe", "customers", "cus_1", body={"wrong": 1}, status=400)
    server.call("GET /_stats", query="wrong=1", status=400)
    server.call("GET /_events/{}", 999_999, status=404)


def journal(server):
    server.settle()
    for event in server.call("GET /_events", query="order=newest&limit=1000")["events"]:
        server.call("GET /_events/{}", event["id"])
    server.call("GET /_stats")
    list_metrics(server)


def list_metrics(server):
    for line in server.call("GET /metrics").splitlines():
        if line.startswith("# TYPE "):
            server.listing.add("metric", line.split(maxsplit=2)[2])
        elif sample := re.match(r"(\w+)\{(.*)\}", line):
            for label in re.findall(r'(\w+)="', sample[2]):
                server.listing.add("metric", sample[1], "label", label)


def refused_connection(listing):
    server = Server(listing, "--connections=1")
    with contextlib.suppress(OSError), server.smtp(), server.smtp():
        pass
    until("a refused connection", lambda: server.get("/_stats")["refused_connections"].get("smtp"))
    list_metrics(server)


def list_stream(listing, stream):
    """Reads until every hold is released and the attempt `last` has ended. Attempts that have not ended show only by timing."""
    name, seen = None, collections.Counter()
    for line in stream:
        field, _, value = line.decode().strip().partition(": ")
        if field == "event":
            name = value
        elif field == "data" and (event := json.loads(value)).get("fate", True):
            listing.shape(f"stream {name}", event)
            seen["last" if event.get("key") == "last" else name] += 1
            if seen["last"] and seen["release"] == HOLDS:
                return


def run(listing):
    server, upstream = Server(listing, "--log=json"), Server(listing)
    connection = listing.enter_context(contextlib.closing(http.client.HTTPConnection(server.address, timeout=30)))
    connection.request("GET", "/_events/stream")
    with server.background() as pool:
        streamed = pool.submit(list_stream, listing, connection.getresponse())
        faults(server)
        holds(server)
        server.charge("last")
        streamed.result(30)
    relays(server, upstream)
    hooks_and_deliveries(server)
    objects_and_clock(server, upstream)
    expectations(server)
    errors(server)
    journal(server)
    refused_connection(listing)
    listing.shape("json GET /_openapi.json 200", dict.fromkeys(server.get("/_openapi.json")))
    for route in "/_providers", "/_health", "/_ready", "/_ca.pem", "/":
        server.call(f"GET {route}")
    server.call("POST /_reset", query="scope=by-key&keep=endpoints")
    server.call("POST /_reset")
    server.process.terminate()
    listing.add("exit serve on SIGTERM:", server.process.wait(30))
    for line in server.log.read_text().splitlines():
        listing.shape("log", json.loads(line))
