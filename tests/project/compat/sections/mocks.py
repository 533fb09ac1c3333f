"""The mocks: their hosts, operations, effects and seedable objects, and the operation that each method and path leads to."""

import re

from server import STRIPE, Server

UNLISTED_ROUTES = {
    "openai": [
        *(f"POST /v1/{path}" for path in ("chat/completions", "completions", "responses", "embeddings")),
        *(f"GET /v1/{path}" for path in ("responses/{id}", "models", "models/{id}")),
    ],
    "orders": ["POST /orders", "GET /orders", "GET /orders/{reference}"],
    "webhook": [f"{method} /hooks/{{target}}" for method in ("POST", "PUT", "PATCH", "DELETE", "GET", "HEAD", "OPTIONS")],
    "mailpit": ["POST /api/v1/send"],
}


def routes_in_provider_files(files):
    for file in files:
        for method, path in re.findall(r'^request = "(\w+) (\S+)"', file.read_text(), re.MULTILINE):
            yield file.stem, "POST" if method == "ANY" else method, path


def routes_in_source(source):
    """No route of the admin API lists the paths, so the candidates come from the tables in the source."""
    for file in source.glob("mocks/stripe/operations/*.rs"):
        for method, path in re.findall(r'row\(\s*(Get|Post|Delete),\s*"([^"]+)"', file.read_text()):
            yield "stripe", method.upper(), path
    for file in source.glob("mocks/google/**/*.rs"):
        for method, path in re.findall(r'Route::(?:read|write)\(\s*"(\w+) ([^"]+)"', file.read_text()):
            yield "google", method, path
    yield from routes_in_provider_files(source.glob("mocks/*/files/*.toml"))
    yield from ((provider, *route.split()) for provider, routes in UNLISTED_ROUTES.items() for route in routes)


def list_routes(listing, server, candidates, label="route"):
    """Requests each route in a scope of its own, and reads its operation from the journal."""
    candidates = sorted(candidates)
    providers = {provider["name"]: provider for provider in server.get("/_providers")["providers"]}
    for number, (provider, method, path) in enumerate(candidates):
        path = re.sub(r"{[^}]*}", "x1", path)
        if not providers.get(provider, {}).get("paths"):
            path = f"/{provider}{path}"
        server.send(method, path, headers=STRIPE | {"X-Ackdrop-Scope": f"probe-{number}"})
    server.settle()
    for event in server.get("/_events?limit=1000")["events"]:
        if probe := re.fullmatch(r"probe-(\d+)", event["scope"]):
            _, method, path = candidates[int(probe[1])]
            listing.add(label, event["provider"], method, path, event["operation"])


def run(listing):
    server = Server(listing)
    for provider in server.get("/_providers")["providers"]:
        name = provider["name"]
        listing.add("provider", name, provider["class"])
        for host in provider.get("hosts", []):
            listing.add("host", name, host)
        for operation in provider["operations"]:
            listing.add("operation", name, operation["name"], operation["kind"])
            for effect in operation["effects"]:
                listing.add("effect", name, operation["name"], effect)
    for provider, kinds in server.get("/_objects")["objects"].items():
        for kind in kinds:
            for field in ["", *(kind["fields"] or [])]:
                listing.add("seed", provider, kind["name"], field)
    hinted = {tuple(hint.split()[1:4]) for hint in listing.hints if hint.startswith("route ")}
    list_routes(listing, server, hinted | set(routes_in_source(listing.source)))
