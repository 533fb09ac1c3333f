"""A scenario for drills, from the command line and through the admin API."""

import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from sections.settings import SAMPLES

from server import CHARGE, STRIPE, Server, closed_address, request, until

# Charges with a key, and notes the variables that it was given.
WORKER = f"""
import json, os, sys, urllib.request
open(f"variables-{{os.getpid()}}.json", "w").write(json.dumps(list(os.environ)))
headers = {STRIPE!r} | {{"Idempotency-Key": sys.argv[1]}}
body = {CHARGE!r} + "&description=" + sys.argv[1]
url = os.environ["STRIPE_API_BASE"] + "/v1/charges"
urllib.request.urlopen(urllib.request.Request(url, body.encode(), headers))
"""


def careless_workflow(listing, server, prefix=""):
    """Returns the URL of a workflow that retries a charge without a key. It responds only after its last call."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["order"]
            for _ in range(2):
                response = request(server.address, "POST", f"{prefix}/v1/charges", f"{CHARGE}&description={order}", STRIPE)
                if response and response.status == 200:
                    break
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    workflow = listing.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
    threading.Thread(target=workflow.serve_forever, args=[0.02], daemon=True).start()
    listing.callback(workflow.shutdown)
    return f"http://127.0.0.1:{workflow.server_port}/order"


def by_api(listing):
    server = Server(listing)

    def ended(drill):
        until("the end of a drill", lambda: server.get(f"/_drills/{drill}")["state"] != "running")
        server.call("GET /_drills/{}", drill)

    def start(body):
        # How far a drill has come when this response is rendered is a matter of timing.
        response = server.send("POST", "/_drills?scope=alice", body)
        listing.holds("route POST /_drills 202", response.status == 202)
        listing.shape("json POST /_drills 202", dict.fromkeys(response.json))
        return response.json["id"]

    event = {"url": careless_workflow(listing, server, "/~alice"), "method": "POST", "headers": {"X-One": "1"}}
    drill = start(
        {**event, "body": {"order": "{run}"}, "quiet": "100ms", "timeout": "60s", "once": True, "only": ["1:no-answer"]}
    )
    ended(drill)
    server.call("GET /_drills/{}/report", drill)
    server.call("DELETE /_drills/{}", drill)
    server.call("GET /_drills")
    ended(start({"url": f"http://{closed_address(listing)}/", "body": {"order": "{run}"}, "quiet": "100ms"}))
    server.call("GET /_drills")
    server.call("POST /_drills/runs", status=201)


def by_url(listing):
    server = Server(listing)
    drill = ["drill", f"--url={server.url}", "--quiet=100ms", "--json", "-d", '{"order": "{run}"}']
    files = {"html": "<html", "badge": "<svg", "junit": "<testcase"}
    outputs = [f"--{flag}=report.{'svg' if flag == 'badge' else flag}" for flag in files]
    report = listing.prints_json(
        1, "drill URL", *drill, careless_workflow(listing, server), "-X", "POST", "-H", "X-One: 1", *outputs
    )
    for cell in report["cells"]:
        listing.add("value drill cell", cell["fault"])
    for output, mark in zip(outputs, files.values()):
        flag, name = output.split("=")
        listing.holds(f"drill {flag} writes its file", mark in (listing.folder / name).read_text())
    listing.exits(2, "drill of a URL where nobody listens", *drill, f"http://{closed_address(listing)}/")


def by_command(listing):
    drill = ["drill", f"--url={Server(listing).url}", "--scope=alice", "--quiet=100ms", "--json", "--only=1:no-answer"]
    listing.prints_json(0, "drill -- COMMAND", *drill, "--only=twins", "--", sys.executable, "-S", "-c", WORKER, "{run}")
    # Python itself may set LC_CTYPE, and macOS names that begin with an underscore.
    for name in set(json.loads(max(file.read_text() for file in listing.folder.glob("variables-*.json")))) - {
        *listing.env,
        "LC_CTYPE",
    }:
        if not name.startswith("_"):
            listing.add("variable set by drill", name)


def accept_files(listing):
    drill = ["drill", f"--url={Server(listing).url}", "--quiet=100ms", "--json", "--only=no-answer", "--only=twins"]
    job = ["--", sys.executable, "-S", SAMPLES / "accept/job.py", "{run}"]
    for file in sorted(SAMPLES.glob("accept/*.txt")):
        report = listing.prints_json(0, f"drill --accept-file {file.name}", *drill, f"--accept-file={file}", *job)
        for name in report["accepted"]:
            listing.add(file.name, "accepts", name)


def run(listing):
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda scenario: scenario(listing), [by_api, by_url, by_command, accept_files]))
