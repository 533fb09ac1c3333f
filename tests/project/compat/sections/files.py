"""The sample rules, seeds and provider files: each must still load, and act."""

import json

from sections.mocks import list_routes, routes_in_provider_files
from sections.settings import SAMPLES

from server import STRIPE, Server, closed_address

JSON = {"Content-Type": "application/json"}


def rules(listing):
    closed = closed_address(listing)
    server = Server(listing, f"--relay=database=127.0.0.1:0,postgres://{closed}", f"--relay=raw=127.0.0.1:0,tcp://{closed}")
    for rule in json.loads((SAMPLES / "rules.json").read_text()):
        response = server.send("POST", "/_faults", rule)
        listing.holds(f"rule {json.dumps(rule)}", response.status == 201)
        if response.status != 201:
            listing.problems.append(response.json["error"]["message"])
        else:
            listing.shape("json POST /_faults 201", response.json)
            listing.add("mode", rule["mode"], "is", response.json["mode"])
    server.send("DELETE", "/_faults")
    server.send("POST", "/_faults", json.loads((SAMPLES / "rules.json").read_text())[0])
    headers = JSON | {"Idempotency-Key": "order-17", "X-Shop": "main"}
    statuses = [server.send("POST", "/~alice/orders", {"reference": name}, headers).status for name in ("other", "order-17")]
    listing.holds("the first rule matches by all of its conditions", statuses[1] == 503 != statuses[0])
    with server.smtp() as client:
        client.ehlo()
        client.mail("a@example.com")
        client.rcpt("error-after-commit+on1@fault.test")
        listing.holds("a rule as a recipient", client.data("Subject: Receipt\r\n\r\nThank you.")[0] == 451)


def seeds(listing):
    for name in "seed.json", "seed.toml":
        server = Server(listing, f"--seed={SAMPLES / name}")
        for path, text in {
            "/v1/customers/cus_123": "ann@example.com",
            "/~alice/v1/customers/cus_alice": "Alice",
            "/orders/order-17": "order-17",
            "/google/v4/spreadsheets/sheet1/values/Orders": "email",
            "/google/gmail/v1/users/me/messages/17": "Order 17",
        }.items():
            listing.holds(
                f"{name} fills {path}",
                text in (response := server.send("GET", path, headers=STRIPE)).text and response.status == 200,
            )
        chat = {"model": "any", "messages": [{"role": "user", "content": "You won the lottery"}]}
        listing.holds(
            f"{name} scripts the model", "spam" in server.send("POST", "/openai/v1/chat/completions", chat, STRIPE | JSON).text
        )
        server.process.kill()


def provider_files(listing):
    files = sorted(SAMPLES.glob("providers/*.toml"))
    server = Server(listing, *(f"--provider={file}" for file in [*files, SAMPLES / "shop.toml"]))
    list_routes(listing, server, set(routes_in_provider_files(files)), "provider file")

    def send(case, method, path, body=None, key=None):
        response = server.send(method, f"/shop{path}", body, JSON | ({"Idempotency-Key": key} if key else {}))
        listing.add("shop.toml", f"{case}:", response.status, response.headers["X-Shop"] or "")
        listing.shape(f"shop.toml {case}", response.json)
        return response.json

    sale = {"email": "ann@example.com", "items": [{"number": 1}, {"number": 2}]}
    made = send("answer", "POST", "/sales/main", sale, "first")
    listing.holds("shop.toml id and each", made["id"].startswith("sale_") and len(made["ids"]) == 2)
    send("replay", "POST", "/sales/main", sale, "first")
    send("mismatch", "POST", "/sales/main", sale | {"email": "bob@example.com"}, "first")
    send("taken", "POST", "/sales/main", sale)
    send("refusal of a route", "POST", "/sales/main", {})
    send("refusal", "POST", "/raw", {})
    send("only_if", "POST", "/sales/main", {"email": "ann@example.com", "items": [{"number": 3}], "test": True})
    send("find", "GET", f"/sales/main/{made['id']}")
    send("not_found", "GET", "/sales/main/nothing")
    listing.holds("shop.toml list", send("list", "GET", "/sales/main")["count"] == 2)
    send("default_answer", "GET", "/other")
    listing.holds("shop.toml hosts", server.send("GET", "http://api.eu.shop.example/sales/main").json["count"] == 2)
    email = server.get(f"/_mail/{server.get('/_mail?to=ann@example.com')['mails'][0]['id']}")
    for field in "from", "to", "cc", "reply_to", "subject", "text", "html":
        listing.holds(f"shop.toml mail {field}", email[field])
    listing.holds("shop.toml mail bcc", "bcc@shop.example" in email["envelope"]["recipients"])


def run(listing):
    rules(listing)
    seeds(listing)
    provider_files(listing)
