"""The sample configuration, given as a file, as variables and as flags. Each setting must load, and show where that is cheap."""

import json
import re
import shutil
import socket
from pathlib import Path

import tomllib
from sections.commands import flags_in

from server import STRIPE, Server, request, until

SAMPLES = Path(__file__).resolve().parent.parent / "samples/format-1"


def as_texts(value):
    return [item if isinstance(item, str) else json.dumps(item) for item in (value if isinstance(value, list) else [value])]


def variable(key):
    return f"ACKDROP_{key.upper()}"


def flag(key):
    return f"--{key.replace('_', '-')}"


def effects(server, upstream):
    """Yields each setting that shows, and whether it does."""
    for listener in "http", "https", "smtp", "smtps":
        yield listener, not server.addresses[listener].endswith((":8080", ":8443", ":1025", ":1465"))
    relays = {relay["name"]: relay["address"] for relay in server.get("/_relays")["relays"]}
    yield "relay", set(relays) == {"plain", "secure", "post", "secure-post", "raw", "database"}
    yield "upstream_ca", request(relays["secure"], "GET", "/orders").status == 200
    yield "allow_host", server.send("GET", f"{upstream.url}/_ca.pem").text == upstream.send("GET", "/_ca.pem").text
    yield "provider", "shop" in [provider["name"] for provider in server.get("/_providers")["providers"]]
    yield "stand_in", server.send("GET", "http://unknown.example/").json == {}
    yield "fault", [server.charge(key).status for key in ("short", "table")] == [402, 429]
    yield "seed", server.send("GET", "/v1/customers/cus_123", headers=STRIPE).status == 200
    folder = server.listing.folder / "ca"
    yield "ca", (folder / "ca.key").exists() and (folder / "ca.pem").read_text() == server.send("GET", "/_ca.pem").text
    yield "log", until("a log line", server.log.read_text).startswith("{")
    with server.smtp() as client:
        client.ehlo()
        yield "smtp_auth", set(client.esmtp_features["auth"].split()) == {"PLAIN", "LOGIN", "CRAM-MD5", "XOAUTH2"}
        yield "smtp_starttls", client.has_extn("starttls")
        yield "mail_size", client.esmtp_features["size"] == "2000000"
    upstream.send("POST", "/_reset")
    charge = server.charge().json["id"]
    yield "stripe_webhook", until("Stripe's event", lambda: upstream.get("/_hooks/stripe").get("count"))
    found = server.send("GET", "/v1/charges/search?query=amount%3E0", headers=STRIPE).json["data"]
    yield "stripe_search_lag", charge not in [one["id"] for one in found]
    yield "orders_require_key", server.send("POST", "/orders", {"reference": "new"}).status == 400
    yield "admin_token", request(server.address, "GET", "/_faults").status == 401
    yield "admin_host", server.send("GET", "/_mail", headers={"Host": "ackdrop.example.com"}).status == 200
    yield "memory", 0 < server.get("/_stats")["memory"]["limit"] <= 512 << 20
    yield "journal_entries", server.get("/_stats")["journal_trimmed"]["entries"] > 0
    host, port = server.address.split(":")
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        connection.sendall(b"POST /hooks/large HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5000\r\n\r\n" + b"x" * 5000)
        yield "http_body", b" 413 " in connection.recv(100)


def run(listing):
    upstream = Server(listing)
    shutil.copytree(SAMPLES, listing.folder, dirs_exist_ok=True)
    (listing.folder / "upstream.pem").write_text(upstream.send("GET", "/_ca.pem").text)
    ports = {name.upper(): address.split(":")[1] for name, address in upstream.addresses.items()}
    text = re.sub(r"(\w+)_PORT", lambda found: ports[found[1]], (SAMPLES / "config.toml").read_text())
    (listing.folder / "config.toml").write_text(text)
    values = {key: as_texts(value) for key, value in tomllib.loads(text).items()}

    for kind, spell, arguments, env in (
        ("config key", str, [], {"ACKDROP_CONFIG": "config.toml"}),
        ("variable", variable, [], {variable(key): "\n".join(texts) for key, texts in values.items()}),
        ("flag", flag, [f"{flag(key)}={text}" for key, texts in values.items() for text in texts], {}),
    ):
        server = Server(listing, *arguments, env=env, listeners=[], token="secret")
        for key in values:
            listing.add(kind, spell(key), "loads")
        for key, shows in effects(server, upstream):
            listing.holds(f"{kind} {spell(key)} acts", shows)
        server.process.kill()
    listing.add("variable ACKDROP_CONFIG acts")
    listing.holds("flag --config acts", Server(listing, "--config=config.toml", token="secret").get("/_relays")["relays"])

    # A setting that the sample lacks. An empty variable counts as unset, and only an unknown one is named in the error.
    for name in set(flags_in(listing.run("serve", "-h").stdout)) | set(re.findall(r"--\S+", " ".join(listing.hints))):
        key = name.partition("=")[0].lstrip("-").replace("-", "_")
        if key not in {*values, "config", "h", "help"}:
            error = listing.run("--http=wrong", "--https=off", "--smtp=off", "--smtps=off", env={variable(key): ""}).stderr
            if variable(key) not in error:
                listing.add("variable", variable(key), "of", flag(key))
