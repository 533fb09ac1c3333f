"""What /_openapi.json promises: routes, query parameters, and the fields, types and enumerated values of bodies."""

import re

from server import Server


def list_schema(listing, document, where, schema, path="", within=()):
    def descend(inner, suffix="", within=within):
        list_schema(listing, document, where, inner, path + suffix, within)

    if (reference := schema.get("$ref")) and reference not in within:
        descend(document["components"]["schemas"][reference.rpartition("/")[2]], within=(*within, reference))
    kinds = schema.get("type")
    for kind in kinds if isinstance(kinds, list) else [kinds]:
        listing.field(where, path, None if kind == "null" else kind)
    for word in schema.get("enum", []):
        listing.add(where, path or ".", "=", word)
    for inner in schema.get("allOf", []) + schema.get("anyOf", []) + schema.get("oneOf", []):
        descend(inner)
    for name, inner in schema.get("properties", {}).items():
        descend(inner, f".{name}")
    for keyword, suffix in ("items", "[]"), ("additionalProperties", ".*"):
        if isinstance(schema.get(keyword), dict):
            descend(schema[keyword], suffix)


def run(listing):
    document = Server(listing).get("/_openapi.json")
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {re.sub(r'{[^}]*}', '{}', path)}"
            listing.add("route", route)
            for parameter in operation.get("parameters", []):
                if parameter["in"] == "query":
                    list_schema(listing, document, f"query {route}", parameter["schema"], parameter["name"])
            bodies = {f"response {route} {status}": body for status, body in operation["responses"].items()}
            for where, body in (bodies | {f"request {route}": operation.get("requestBody", {})}).items():
                # Errors have one schema for all routes, which the scenarios list.
                if not re.search(r" (?!417)[45]\d\d$", where):
                    for content in body.get("content", {}).values():
                        list_schema(listing, document, where, content.get("schema", {}))
