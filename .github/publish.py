#!/usr/bin/env python3
"""Publishes what one registry lacks of the version in Cargo.toml. Running it again is safe.

Only a 404, or a list without the version, means that a package is missing. After any other response, nothing is published.
The commands go to standard output, and the first one that fails ends the run.
`github` and `ghcr` read GITHUB_REPOSITORY and GH_TOKEN. PyPI is not here, because its GitHub Action skips existing files itself.
"""

from __future__ import annotations

import argparse
import base64
import http.client
import json
import os
import re
import shlex
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

Command = list[str]

NAME = "ackdrop"
MANIFEST = Path(__file__).resolve().parent.parent / "Cargo.toml"
VERSION: str = re.findall(r'^version = "(.*)"$', MANIFEST.read_text(), re.MULTILINE)[0]
ARCHITECTURES = ["amd64", "arm64"]
IMAGE_TYPES = [
    "application/vnd.oci.image.index.v1+json",
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
    "application/vnd.docker.distribution.manifest.v2+json",
]
SECONDS_BEFORE_EACH_TRY = [0, 1, 2]


class ReleaseError(Exception):
    """A reason why it is unknown what to publish."""


def get(url: str, headers: dict[str, str] | None = None) -> bytes | None:
    """Returns the body, or None for a 404. Tries again after any other failure."""
    request = urllib.request.Request(url, headers={"User-Agent": f"{NAME}-release/{VERSION}", **(headers or {})})
    failure = ""
    for seconds in SECONDS_BEFORE_EACH_TRY:
        time.sleep(seconds)
        try:
            with urllib.request.urlopen(request, timeout=30) as response:
                return bytes(response.read())
        except (OSError, http.client.HTTPException) as error:
            if isinstance(error, urllib.error.HTTPError) and error.code == 404:
                return None
            failure = str(error)
    raise ReleaseError(f"GET {url} failed: {failure}")


def variable(name: str) -> str:
    if not os.environ.get(name):
        raise ReleaseError(f"{name} is not set")
    return os.environ[name]


def files(folder: Path, pattern: str) -> list[Path]:
    found = sorted(folder.resolve().glob(pattern))
    if not found:
        raise ReleaseError(f"{folder} has no file {pattern}")
    return found


def github(url: str, folder: Path) -> Iterator[Command]:
    repository, tag = variable("GITHUB_REPOSITORY"), f"v{VERSION}"
    assets = [*files(folder, f"{NAME}-*"), *files(folder, "SHA256SUMS")]
    release = get(f"{url}/repos/{repository}/releases/tags/{tag}", {"Authorization": f"Bearer {variable('GH_TOKEN')}"})
    if release is None:
        # gh keeps the release a draft until it has all its files.
        notes = f"See the [changelog](https://github.com/{repository}/blob/{tag}/CHANGELOG.md)."
        yield ["gh", "release", "create", tag, "--repo", repository, "--verify-tag", "--notes", notes, *map(str, assets)]
        return
    uploaded = {asset["name"] for asset in json.loads(release)["assets"] if asset["state"] == "uploaded"}
    for asset in assets:
        if asset.name not in uploaded:
            # An interrupted upload leaves an entry behind, which --clobber replaces.
            yield ["gh", "release", "upload", tag, "--repo", repository, "--clobber", str(asset)]


def ghcr(url: str, folder: Path) -> Iterator[Command]:
    repository = variable("GITHUB_REPOSITORY").lower()
    scheme, _, host = url.partition("://")
    image = f"{host}/{repository}"
    headers = {"Accept": ", ".join(IMAGE_TYPES)}
    login = base64.b64encode(f"{repository.partition('/')[0]}:{variable('GH_TOKEN')}".encode()).decode()
    # A registry without logins, as in a rehearsal, has no such route.
    if token := get(f"{url}/token?service={host}&scope=repository:{repository}:pull", {"Authorization": f"Basic {login}"}):
        headers["Authorization"] = f"Bearer {json.loads(token)['token']}"

    def has(tag: str) -> bool:
        manifest = get(f"{url}/v2/{repository}/manifests/{tag}", headers)
        return manifest is not None and json.loads(manifest)["schemaVersion"] == 2

    if has(VERSION):
        return
    copy = ["skopeo", "copy", "--all", *(["--dest-tls-verify=false"] if scheme == "http" else [])]
    for architecture in ARCHITECTURES:
        if not has(f"{VERSION}-{architecture}"):
            [archive] = files(folder, f"image-{architecture}.tar")
            yield [*copy, f"oci-archive:{archive}", f"docker://{image}:{VERSION}-{architecture}"]
    parts = [f"{image}:{VERSION}-{architecture}" for architecture in ARCHITECTURES]
    # The version comes last, because its tag tells a later run that all is done.
    for tag in ["latest", VERSION]:
        yield ["docker", "buildx", "imagetools", "create", "--tag", f"{image}:{tag}", *parts]


def crates_io(url: str, _folder: Path) -> Iterator[Command]:
    index = get(f"{url}/{NAME[:2]}/{NAME[2:4]}/{NAME}") or b""
    if VERSION not in [json.loads(line)["vers"] for line in index.splitlines()]:
        # The workflow has compiled the packaged crate already, in a job that has no token.
        yield ["cargo", "publish", "--locked", "--no-verify", "--manifest-path", str(MANIFEST)]


def npm(url: str, folder: Path) -> Iterator[Command]:
    suffix = f"-{VERSION}.tgz"
    # The main package comes last: npm would install it without an error, and without a binary, if the others were missing.
    for file in [*files(folder, f"{NAME}-*{suffix}"), *files(folder, f"{NAME}{suffix}")]:
        package = get(f"{url}/{file.name.removesuffix(suffix)}")
        if package is None or VERSION not in json.loads(package)["versions"]:
            yield ["npm", "publish", "--access", "public", "--registry", url, str(file)]


REGISTRIES: dict[str, tuple[Callable[[str, Path], Iterator[Command]], str]] = {
    "github": (github, "https://api.github.com"),
    "ghcr": (ghcr, "https://ghcr.io"),
    "crates-io": (crates_io, "https://index.crates.io"),
    "npm": (npm, "https://registry.npmjs.org"),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("registry", choices=REGISTRIES)
    parser.add_argument("folder", type=Path, nargs="?", default=Path(), help="the files that the workflow has built")
    parser.add_argument("--dry-run", action="store_true", help="print the commands, but run none")
    parser.add_argument("--url", help="ask this registry instead; gh and cargo still publish to their own")
    options = parser.parse_args()
    plan, url = REGISTRIES[options.registry]
    try:
        commands = list(plan(options.url or url, options.folder))
    except ReleaseError as error:
        sys.exit(f"{options.registry}: {error}. Nothing was published.")
    except (ValueError, KeyError, TypeError) as error:
        sys.exit(f"{options.registry}: the registry's response cannot be read: {error!r}. Nothing was published.")
    if not commands:
        print(f"{options.registry}: {NAME} {VERSION} is published already.", file=sys.stderr)
    for command in commands:
        print(shlex.join(command), flush=True)
        if not options.dry_run and subprocess.run(command, check=False).returncode != 0:
            sys.exit(f"{options.registry}: {command[0]} failed. Run this again to publish the rest.")


if __name__ == "__main__":
    main()
