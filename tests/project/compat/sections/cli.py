"""A scenario for the commands: their `--json` output, exit codes, variables, and the values that only prose lists."""

import json
import subprocess
import sys

from server import Server, closed_address, until

SECRET = "whsec_c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
RECORDED_CLIENT = """
import http.client, os, sys, urllib.parse
connection = http.client.HTTPSConnection(urllib.parse.urlsplit(os.environ["HTTPS_PROXY"]).netloc)
connection.set_tunnel(sys.argv[1])
connection.request("POST", "/orders", '{"reference": "order-17"}', {"Content-Type": "application/json"})
connection.getresponse().read()
"""


def holds(server, prints):
    with server.background() as pool:
        for how in "close", "reset", "truncate --bytes=1", "hang":
            server.send("POST", "/_faults", {"mode": "hold-after-commit", "provider": "stripe", "on": 1})
            pool.submit(server.charge, how)
            prints(0, "holds wait", "--count=1", "--timeout=30s")
            hold = prints(0, "holds list")["holds"][0]["id"]
            prints(0, "holds release", hold, "--then=drop", *f"--how={how}".split())
            server.listing.add("value holds release --how", how.split()[0])
        server.send("POST", "/_reset")
        server.send("POST", "/_faults", {"mode": "hold-after-commit", "provider": "stripe", "on": 1})
        pool.submit(server.charge, "all")
        until("a hold", lambda: server.get("/_holds")["holds"])
        prints(0, "holds release --all")


def follow(listing, server, env):
    command = [listing.binary, "events", "--follow", "--json"]
    output = listing.folder / "followed"
    with output.open("w") as file, subprocess.Popen(command, env=listing.env | env, stdout=file) as process:
        try:
            until("a followed event", lambda: server.charge("followed") and ended_attempts(output))
        finally:
            process.kill()
    listing.shape("json ackdrop events --follow", dict.fromkeys(ended_attempts(output)[0]))


def ended_attempts(file):
    events = map(json.loads, file.read_text().split("\n")[:-1])
    return [event for event in events if event.get("fate") and event["key"] == "followed"]


def variables(listing, server):
    for name in json.loads(listing.exits(0, "env", "env", "--json", "--scope=alice", f"--url={server.url}", "--token=secret")):
        listing.add("variable set by env", name)
    scoped = {"ACKDROP_URL": server.url, "ACKDROP_ADMIN_TOKEN": "secret", "ACKDROP_SCOPE": "alice"}
    listing.holds("variable ACKDROP_SCOPE", json.loads(listing.run("reset", "--json", env=scoped).stdout)["scope"] == "alice")
    listing.exits(7, "env -- COMMAND that exits 7", "env", "--", "sh", "-c", "exit 7", env=scoped)
    listing.exits(1, "stats with a wrong token", "stats", env=scoped | {"ACKDROP_ADMIN_TOKEN": "wrong"})


def record(listing):
    upstream = Server(listing)
    (listing.folder / "upstream.pem").write_text(upstream.send("GET", "/_ca.pem").text)
    host = upstream.addresses["https"].replace("127.0.0.1", "localhost")
    arguments = [
        "record",
        host,
        "-o",
        "recorded.toml",
        "--upstream-ca=upstream.pem",
        "--",
        sys.executable,
        "-c",
        RECORDED_CLIENT,
        host,
    ]
    listing.exits(0, "record", *arguments)
    listing.exits(2, "record to a file that exists", *arguments)


def run(listing):
    server = Server(listing, "serve", "--admin-token=secret", "--ca=ca", token="secret")
    env = {"ACKDROP_URL": server.url, "ACKDROP_ADMIN_TOKEN": "secret"}

    def prints(code, command, *arguments, case="", **options):
        return listing.prints_json(code, f"{command} {case}".strip(), *command.split(), "--json", *arguments, env=env, **options)

    def exits(code, case, *arguments):
        listing.exits(code, case, *arguments, env=env)

    rule = prints(0, "faults add", "drop-after-commit; how=reset; provider=stripe; on=1")
    prints(0, "faults add", "-", case="from stdin", stdin="pass; key=never\npass; key=neither\n")
    server.charge("order-17")
    server.charge("order-17")
    server.settle()
    for command in "stats", "events", "faults", "faults list", "holds", "objects", "objects list", "ready", "ca", "demo":
        prints(0, command)
    prints(0, "assert", "stripe.charge == 1", "--settle=0s", "--watch=1ms", "--junit=junit.xml")
    listing.holds("assert --junit writes JUnit", "<testcase" in (listing.folder / "junit.xml").read_text())
    prints(1, "assert", "stripe.charge == 0", "faults all fired", "--settle=0s", "--timeout=10ms", case="that fails")
    prints(0, "faults clear", rule.get("id") or rule["faults"][0]["id"], case="ID")
    prints(0, "faults clear")
    holds(server, prints)
    follow(listing, server, env)

    customer = listing.exits(0, "objects put", "objects", "put", "stripe/customers/cus_1", '{"name": "Ann"}', "--json", env=env)
    listing.holds("objects put prints the object", json.loads(customer)["name"] == "Ann")
    prints(0, "relays start", f"shop=127.0.0.1:0,{server.url};scope=alice")
    prints(0, "relays")
    prints(0, "relays list")
    prints(0, "relays stop", "shop")

    hook = f"{server.url}/hooks/paid"
    prints(0, "deliver", hook, "--body=a", "--header=X-One:1", "--method=PUT", "--copies=2", "--spacing=1ms", "--delay=1ms")
    for value in "--order=given", "--order=reverse", "--order=shuffle", "--order=1,0", "--sign=stripe:", "--sign=standard:":
        exits(0, f"deliver {value.rstrip(':')}", "deliver", hook, "--body=a", "--body=b", value + SECRET * value.endswith(":"))
    closed = f"http://{closed_address(listing)}"
    prints(1, "deliver", closed, "--body=a", case="to nobody")
    prints(0, "reset", "--keep=endpoints")
    prints(1, "ready", f"--url={closed}", case="without a server")

    exits(0, "--version", "--version")
    exits(0, "help COMMAND", "help", "stats")
    exits(0, "ca --ca DIR", "ca", "--ca=ca")
    exits(1, "holds wait that times out", "holds", "wait", "--timeout=10ms")
    exits(1, "faults add of a wrong rule", "faults", "add", "wrong")
    exits(1, "faults clear of an unknown rule", "faults", "clear", "f999")
    exits(2, "assert of an unknown name", "assert", "stripe.chrage == 1")
    exits(2, "stats without a server", "stats", f"--url={closed}")
    exits(2, "an unknown flag", "stats", "--no-such-flag")
    exits(2, "serve with a wrong value", "serve", "--http=wrong", "--https=off", "--smtp=off", "--smtps=off")
    variables(listing, server)
    record(listing)
    for value in "--log=text", "--log=off", "--smtp-auth=off", "--stand-in=false":
        Server(listing, value).process.kill()
        listing.add("value serve", value)
