"""Finds what the built-in provider files offer and no fixture tries."""

from pathlib import Path

import tomllib

from server import DRAFTS

FILES = Path(__file__).resolve().parents[3] / "mocks/described/files"


def provider_files():
    """Returns each provider's file. A draft replaces the built-in one, as it does in the server."""
    paths = {path.stem: path for path in sorted(FILES.glob("*.toml"))}
    return paths | {tomllib.loads(path.read_text())["name"]: path for path in DRAFTS}


def covers(tried, parameter):
    names = [name.removeprefix("?") for name in tried]
    return any(name.startswith(parameter[:-1]) for name in names) if parameter.endswith("*") else parameter in names


def gaps(path, fixtures):
    file = tomllib.loads(path.read_text())
    for route in file.get("routes", []):
        operation, name = route.get("operation"), route.get("collection")
        if "unique" in route and not any(operation in fixture.unique for fixture in fixtures):
            yield f"unique {operation}"
        if name:
            own = [fixture for fixture in fixtures if fixture.name == name]
            yield from route_gaps(route, own) if own else [f"the collection {name}"]
    for name, collection in file.get("collections", {}).items():
        tried = {field for fixture in fixtures if fixture.name == name for field in fixture.unique}
        unique = collection.get("unique", [])
        if isinstance(unique, str):
            unique = [] if tried else ["values"]
        yield from (f"{name}: unique {field}" for field in unique if field not in tried)


def route_gaps(route, fixtures):
    operation, action = route.get("operation"), route.get("action")
    if action == "get" and not any(fixture.get for fixture in fixtures):
        yield f"{route['collection']}: get"
    if action == "upsert" and not any(operation in fixture.upserts for fixture in fixtures):
        yield f"{operation}: upsert"
    if action == "list":
        listings = [listing for fixture in fixtures for listing in fixture.lists if listing.operation == operation]
        tried = [name for listing in listings for name, pairs in listing.filters.items() if pairs]
        yield from (f"{operation}: filter {name}" for name in route.get("filters", {}) if not covers(tried, name))
        if "page" in route and not any(listing.pages for listing in listings):
            yield f"{operation}: pages"


def check(path, fixtures):
    missing = sorted(set(gaps(path, fixtures)))
    assert not missing, "no fixture for " + "; ".join(missing)
