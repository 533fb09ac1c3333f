"""Cuts n8n's catalog down to the facts that ackdrop reads, for the node types that the tests use."""

import json
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCES = ("src/n8n", "tests/n8n/verdicts", "tests/n8n/repairs", "docker/n8n/workflows")
LONGEST_DEFAULT = 60


def pick(source, *names):
    return {name: source[name] for name in names if name in source}


def trimmed_option(option):
    # Of an operation's description, only the verb matters.
    verb = {"action": option["action"].split(" ")[0] + " "} if option.get("action") else {}
    return pick(option, "value") | verb


def trimmed_property(described):
    kept = pick(described, "name", "type", "required", "displayOptions")
    if len(json.dumps(described.get("default"))) <= LONGEST_DEFAULT:
        kept |= pick(described, "default")
    if described["type"] in ("options", "multiOptions"):
        options = described.get("options", [])
        kept["options"] = [trimmed_option(option) for option in (options if described["name"] == "operation" else options[:1])]
    if described.get("typeOptions", {}).get("multipleValues"):
        kept["typeOptions"] = {"multipleValues": True}
    return kept


def trimmed(nodes, credentials):
    files = [file for folder in SOURCES for file in (ROOT / folder).rglob("*") if file.suffix in (".rs", ".json")]
    words = {word for file in files for word in re.findall(r'[".](\w+)"', file.read_text())}
    words |= {word.removesuffix("Tool") for word in words}
    return {
        "nodes": [
            pick(node, "name", "displayName", "version", "group", "polling")
            | {"credentials": [pick(needed, "name", "displayOptions") for needed in node.get("credentials", [])]}
            | {"properties": [trimmed_property(described) for described in node["properties"]]}
            for node in nodes
            if node["name"].rpartition(".")[2] in words
        ],
        "credentials": [
            pick(kind, "name") | {"properties": [pick(described, "name") for described in kind["properties"]]}
            for kind in credentials
            if kind["name"] in words or any(described["name"] in ("port", "brokers") for described in kind["properties"])
        ],
    }
