"""The packages for Python and Node: installs each in a temporary folder, uses its fixture, and lists its public names."""

import configparser
import json
import re
import shutil
import sys
from pathlib import Path

from server import Server

CLIENTS = Path(__file__).resolve().parent.parent / "fixture_clients"


def list_output(listing, language, result):
    if result.returncode != 0:
        listing.problems.append(f"the {language} fixture failed: {result.stderr}")
    for line in result.stdout.splitlines():
        listing.add(language, line)


def python(listing, env):
    source, folder = listing.source / "src/packages/python", listing.folder / "python"
    shutil.copytree(source, folder, ignore=shutil.ignore_patterns("bin", "__pycache__"))
    (folder / "ackdrop/bin").mkdir()
    (folder / "ackdrop/bin/ackdrop").symlink_to(listing.binary)
    list_output(listing, "python", listing.run(shutil.copy(CLIENTS / "client.py", folder), program=sys.executable, env=env))
    entry_points = configparser.ConfigParser()
    entry_points.read(source / "entry_points.txt")
    for group in entry_points.sections():
        for name in entry_points[group]:
            listing.add("python entry point", group, name)


def node(listing, env):
    folder = listing.folder / "node"
    package = shutil.copytree(listing.source / "src/packages/node", folder / "node_modules/ackdrop")
    program = shutil.which("node")
    platform = listing.run("-p", "`${process.platform}-${process.arch}`", program=program).stdout.strip()
    (folder / f"node_modules/ackdrop-{platform}").mkdir()
    (folder / f"node_modules/ackdrop-{platform}/ackdrop").symlink_to(listing.binary)
    (folder / "node_modules/vitest").mkdir()
    (folder / "node_modules/vitest/package.json").write_text('{"type": "module", "exports": "./index.js"}')
    (folder / "node_modules/vitest/index.js").write_text("export const test = { extend: (fixtures) => fixtures }")
    list_output(listing, "node", listing.run(shutil.copy(CLIENTS / "client.mjs", folder), program=program, env=env))
    manifest = json.loads((package / "package.json").read_text())
    listing.holds("node command", manifest["bin"])
    for entry, files in manifest["exports"].items():
        types = (package / files["types"]).read_text()
        for name in re.findall(r"^(?:export (?:declare )?\w+ |  (?:readonly )?)(\w+)", types, re.MULTILINE):
            listing.add("node types", entry, name)


def run(listing):
    env = {"ACKDROP_URL": Server(listing, "--admin-token=secret", token="secret").url, "ACKDROP_ADMIN_TOKEN": "secret"}
    python(listing, env)
    node(listing, env)
