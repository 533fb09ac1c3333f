"""The suite's one ackdrop, and its admin API."""

import http.client
import itertools
import json
import os
import ssl
import subprocess
import tempfile
from pathlib import Path

BIN = os.environ["SUITE_BIN"]
DRAFTS = [Path(name).resolve() for name in os.environ.get("SERVICES_PROVIDERS", "").split()]


class Server:
    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory()
        self.work = Path(self.folder.name)
        # ackdrop reads every ACKDROP_… as a setting, and the machine's NO_PROXY would let an SDK bypass it.
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("ACKDROP_") and not k.upper().endswith("_PROXY")}
        self.env["XDG_CACHE_HOME"] = str(self.work)
        self.numbers = itertools.count(1)
        command = [BIN, "serve", "--http", "127.0.0.1:0", "--https", "off", "--smtp", "off", "--smtps", "off", "--log", "off"]
        command += ["--stand-in", *(f"--provider={draft}" for draft in DRAFTS)]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=self.env)
        for line in self.process.stdout:
            name, _, url = line.strip().partition(" ")
            if name == "http":
                self.url = url.strip()
                self.address = self.url.removeprefix("http://")
                ca = subprocess.check_output([BIN, "ca", "--url", self.url], text=True, env=self.env, stderr=subprocess.DEVNULL)
                self.tls = ssl.create_default_context(cadata=ca)
                # Summaries are complete only while somebody follows them.
                self.follower = http.client.HTTPConnection(self.address)
                self.follower.request("GET", "/_events/stream?summary=true&scope=default")
                self.stream = self.follower.getresponse()
                return self
        raise SystemExit("FAIL ackdrop did not start")

    def __exit__(self, *_):
        self.stream.close()
        self.follower.close()
        self.process.terminate()
        self.process.wait(30)
        self.folder.cleanup()

    def new_scope(self):
        return f"case{next(self.numbers)}"

    def admin(self, method, path, body=None):
        connection = http.client.HTTPConnection(self.address, timeout=60)
        try:
            connection.request(method, path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        assert response.status < 300, f"{method} {path}: {response.status} {text}"
        return json.loads(text) if text else None
