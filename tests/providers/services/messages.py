"""Requests to a mock, and its responses."""

import json
from dataclasses import dataclass, field, replace
from urllib.parse import quote, urlencode


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    json: object = None
    form: dict = None
    data: object = None
    query: dict = field(default_factory=dict)
    headers: dict = field(default_factory=dict)

    def with_parameter(self, name, value):
        """Puts it where the other parameters are. In JSON, `a.b` is nested. `?name` is always in the query."""
        if name.startswith("?") or (self.json is None and self.form is None):
            return replace(self, query=self.query | {name.removeprefix("?"): value})
        if self.form is not None:
            return replace(self, form=self.form | {name: value})
        return replace(self, json=_with_field(self.json, name.split("."), value))

    def target(self):
        path = quote(self.path, safe="/:?&=%@+,;$!*'()[]~")
        return path + ("&" if "?" in path else "?") + _encoded(self.query) if self.query else path

    def content(self):
        """Returns the body, and the headers that describe it."""
        if self.json is not None:
            return json.dumps(self.json).encode(), {"content-type": "application/json"}
        if self.form is not None:
            return _encoded(self.form).encode(), {"content-type": "application/x-www-form-urlencoded"}
        return self.data.encode() if isinstance(self.data, str) else self.data, {}

    def __str__(self):
        return f"{self.method} {self.target()} {(self.content()[0] or b'')[:300].decode(errors='replace')}".strip()


def _with_field(fields, names, value):
    first, *rest = names
    return fields | {first: _with_field(fields.get(first, {}), rest, value) if rest else value}


def _encoded(fields):
    return urlencode({k: json.dumps(v) if isinstance(v, (bool, dict)) else v for k, v in fields.items()}, doseq=True)


def _builder(method):
    return lambda path, json=None, **more: Request(method, path, json, **more)


GET, POST, PUT, PATCH, DELETE = map(_builder, ["GET", "POST", "PUT", "PATCH", "DELETE"])


class Response:
    def __init__(self, request, status, headers, body):
        self.request, self.status, self.headers, self.text = request, status, headers, body.decode(errors="replace")
        try:
            self.json = json.loads(self.text)
        except ValueError:
            self.json = None

    @property
    def ok(self):
        """Slack's errors have status 200."""
        return self.status < 300 and not (isinstance(self.json, dict) and self.json.get("ok") is False)

    def get(self, path):
        """Returns the value at `a.0.b`, all those at `a.*.b`, or what a function makes of the response; None if absent."""
        if callable(path):
            return path(self)
        if isinstance(self.json, dict) and path in self.json:
            return self.json[path]
        return _at(self.json, str(path).split("."))

    def __getitem__(self, path):
        value = self.get(path)
        assert value is not None, f"no {path} in {self}"
        return value

    def __repr__(self):
        return f"{self.request} -> {self.status} {self.text[:600]}"


def _at(value, names):
    if not names or value is None:
        return value
    first, *rest = names
    if isinstance(value, list):
        if first == "*":
            return [_at(element, rest) for element in value]
        return _at(value[int(first)], rest) if first.isdigit() and int(first) < len(value) else None
    return _at(value.get(first), rest) if isinstance(value, dict) else None
