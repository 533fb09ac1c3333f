"""Runs .github/publish.py against a fake registry on loopback. Stand-ins for the tools record their arguments."""

import base64
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
import threading
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer

from runner import check, finish, in_parallel

ROOT = Path(__file__).resolve().parents[3]
VERSION = re.search(r'^version = "(.*)"$', (ROOT / "Cargo.toml").read_text(), re.MULTILINE)[1]
TARGETS = ["aarch64-apple-darwin", "x86_64-unknown-linux-musl"]
NPM_PACKAGES = ["ackdrop-darwin-arm64", "ackdrop-linux-x64", "ackdrop"]
RELEASE = f"/repos/Owner/ackdrop/releases/tags/v{VERSION}"
MANIFESTS = "/v2/owner/ackdrop/manifests"
CRATE = "/ac/kd/ackdrop"
TOOL = """#!/bin/sh
echo "${0##*/} $*" >>"$CALLS"
case $* in *"$FAILING"*) exit 1 ;; esac
"""


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        registry, path = self.server.registry, self.path.partition("?")[0]
        registry.logins[path] = self.headers["Authorization"]
        status = registry.statuses.pop(0) if registry.statuses else 200 if path in registry.pages else 404
        if status is not None:
            self.send_response(status)
            self.end_headers()
            self.wfile.write(registry.pages.get(path, "<html>Back soon</html>").encode())

    def log_message(self, *_):
        pass


class Registry:
    """Serves `pages`, and has a release's files. The first responses get `statuses`; None closes the connection."""

    def __init__(self, folder):
        self.folder, self.pages, self.statuses, self.logins = folder, {}, [], {}
        self.server = ThreadingTCPServer(("127.0.0.1", 0), Handler)
        self.server.registry = self
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        for name in ["tools", "github", "ghcr", "crates-io"]:
            (folder / name).mkdir()
        for name in ["gh", "skopeo", "docker", "cargo", "npm"]:
            (folder / "tools" / name).write_text(TOOL)
            (folder / "tools" / name).chmod(0o755)
        for name in ["github/SHA256SUMS", "ghcr/image-amd64.tar", "ghcr/image-arm64.tar"]:
            (folder / name).touch()
        binaries = {target: folder / "github" / f"ackdrop-{target}" for target in TARGETS}
        for binary in binaries.values():
            binary.touch()
        # The PATH has only the stand-ins, so that no real tool can publish.
        self.env = {"PATH": str(folder / "tools"), "GITHUB_REPOSITORY": "Owner/ackdrop", "GH_TOKEN": "secret", "no_proxy": "*"}
        build = [sys.executable, ROOT / "src/packages/build", folder / "npm"]
        subprocess.run([*build, *(f"{target}={binary}" for target, binary in binaries.items())], env=self.env, check=True)

    def has(self, path, value):
        self.pages[path] = json.dumps(value)

    def publish(self, name, *flags, failing="no such argument", succeeds=True):
        """Returns the commands that ran, without folders and the registry's address."""
        calls, host = self.folder / "calls", f"127.0.0.1:{self.server.server_address[1]}"
        calls.write_text("")
        command = [sys.executable, ROOT / ".github/publish.py", name, self.folder / name, "--url", f"http://{host}", *flags]
        env = {**self.env, "CALLS": str(calls), "FAILING": failing}
        self.output = subprocess.run(command, env=env, capture_output=True, text=True, timeout=60, check=False)
        assert self.output.returncode == (0 if succeeds else 1) and "Traceback" not in self.output.stderr, self.output
        return calls.read_text().replace(f"{self.folder / name}{os.sep}", "").replace(f"{host}/", "").splitlines()


def same(found, wanted):
    assert found == wanted, f"{found} is not {wanted}"


def last_words(calls):
    return [call.split()[-1] for call in calls]


def npm_stops_at_a_failure_and_a_rerun_publishes_the_rest(registry):
    files = [f"{name}-{VERSION}.tgz" for name in NPM_PACKAGES]
    registry.has("/ackdrop-linux-x64", {"versions": {f"{VERSION}-rc.1": {}}})
    same(last_words(registry.publish("npm", failing="ackdrop-linux-x64", succeeds=False)), files[:2])
    registry.has("/ackdrop-darwin-arm64", {"versions": {VERSION: {}}})
    same(last_words(registry.publish("npm")), files[1:])
    for name in NPM_PACKAGES:
        registry.has(f"/{name}", {"versions": {VERSION: {}}})
    same(registry.publish("npm"), [])


def npm_packages_name_their_repository_and_have_the_license(registry):
    for name in NPM_PACKAGES:
        with tarfile.open(registry.folder / "npm" / f"{name}-{VERSION}.tgz") as archive:
            package = json.load(archive.extractfile("package/package.json"))
            same(archive.extractfile("package/LICENSE").read(), (ROOT / "LICENSE").read_bytes())
        same((package["name"], package["repository"]["url"]), (name, "git+https://github.com/Owner/ackdrop.git"))


def a_github_release_is_created_once_and_then_gets_only_missing_files(registry):
    names = [*(f"ackdrop-{target}" for target in TARGETS), "SHA256SUMS"]
    [call] = registry.publish("github")
    assert call.startswith(f"gh release create v{VERSION} ") and call.endswith(" ".join(names)), call
    same(registry.logins[RELEASE], "Bearer secret")
    registry.has(RELEASE, {"assets": [{"name": names[0], "state": "uploaded"}, {"name": names[1], "state": "starter"}]})
    same(
        registry.publish("github"), [f"gh release upload v{VERSION} --repo Owner/ackdrop --clobber {name}" for name in names[1:]]
    )
    registry.has(RELEASE, {"assets": [{"name": name, "state": "uploaded"} for name in names]})
    same(registry.publish("github"), [])


def the_image_gets_its_version_last_and_a_rerun_does_not_move_latest(registry):
    amd64, arm64 = (f"owner/ackdrop:{VERSION}-{architecture}" for architecture in ["amd64", "arm64"])
    tags = [f"docker buildx imagetools create --tag owner/ackdrop:{tag} {amd64} {arm64}" for tag in ["latest", VERSION]]
    registry.has("/token", {"token": "pull"})
    same(last_words(registry.publish("ghcr", failing="arm64", succeeds=False)), [f"docker://{amd64}", f"docker://{arm64}"])
    same(registry.logins["/token"], f"Basic {base64.b64encode(b'owner:secret').decode()}")
    same(registry.logins[f"{MANIFESTS}/{VERSION}"], "Bearer pull")
    registry.has(f"{MANIFESTS}/{VERSION}-amd64", {"schemaVersion": 2})
    copy = f"skopeo copy --all --dest-tls-verify=false oci-archive:image-arm64.tar docker://{arm64}"
    same(registry.publish("ghcr"), [copy, *tags])
    registry.has(f"{MANIFESTS}/{VERSION}", {"schemaVersion": 2})
    same(registry.publish("ghcr"), [])


def the_crate_is_published_once_and_a_dry_run_only_prints(registry):
    same(registry.publish("crates-io", "--dry-run"), [])
    assert registry.output.stdout.startswith("cargo publish "), registry.output
    registry.has(CRATE, {"vers": "0.0.0"})
    same([call.split()[:2] for call in registry.publish("crates-io")], [["cargo", "publish"]])
    registry.pages[CRATE] += "\n" + json.dumps({"vers": VERSION})
    same((registry.publish("crates-io"), registry.output.stdout), ([], ""))


def a_short_outage_is_waited_for(registry):
    registry.has(CRATE, {"vers": VERSION})
    registry.statuses = [503]
    same(registry.publish("crates-io"), [])


def an_outage_at_a_later_package_publishes_none(registry):
    registry.statuses = [404, 503, 503, 503]
    same(registry.publish("npm", succeeds=False), [])


def a_missing_file_publishes_nothing(registry):
    (registry.folder / "ghcr/image-arm64.tar").unlink()
    same(registry.publish("ghcr", succeeds=False), [])
    assert "image-arm64.tar" in registry.output.stderr, registry.output


def outage(name, status):
    def case(registry):
        registry.statuses = [status] * 3
        same(registry.publish(name, succeeds=False), [])
        assert "Nothing was published" in registry.output.stderr, registry.output

    kind = {200: "an HTML page", None: "a closed connection"}.get(status, status)
    case.__name__ = f"{name}: {kind} is an error, and not a missing package"
    return case


def run(prepared):
    case, registry = prepared
    check(f"release: {case.__name__.replace('_', ' ')}", case, registry)


CASES = [
    npm_stops_at_a_failure_and_a_rerun_publishes_the_rest,
    npm_packages_name_their_repository_and_have_the_license,
    a_github_release_is_created_once_and_then_gets_only_missing_files,
    the_image_gets_its_version_last_and_a_rerun_does_not_move_latest,
    the_crate_is_published_once_and_a_dry_run_only_prints,
    a_short_outage_is_waited_for,
    an_outage_at_a_later_package_publishes_none,
    a_missing_file_publishes_nothing,
    *(outage(name, status) for name in ["github", "ghcr", "crates-io", "npm"] for status in [503, 200]),
    outage("ghcr", 403),
    outage("npm", None),
]

with tempfile.TemporaryDirectory() as work:
    # All stand-ins are written before any thread starts a process, because Linux does not run a file that is open for writing.
    in_parallel(run, [(case, Registry(Path(tempfile.mkdtemp(dir=work)).resolve())) for case in CASES], 8)
finish()
