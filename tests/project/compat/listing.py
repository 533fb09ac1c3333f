"""The lines that describe an interface. A field is `WHERE .path`, and a field of a known type `WHERE .path: type`."""

import contextlib
import json
import os
import subprocess
from pathlib import Path

TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "integer", float: "number"}
# Objects whose keys are data, and no field names.
MAPS = {"providers", "operations", "effects", "headers", "header", "json", "statuses", "refused_hosts", "objects", "Tags"}


class Listing(contextlib.ExitStack):
    """What one section finds. `hints` are its released lines, which name what to try when the binary does not announce it."""

    def __init__(self, binary, source, folder, hints, is_check=False):
        super().__init__()
        self.is_check = is_check
        self.binary, self.source, self.folder, self.hints = str(binary), source, Path(folder), hints
        self.lines, self.problems = set(), []
        # Why a released line is not listed, if the section knows.
        self.reasons = {}
        self.env = {"PATH": os.environ["PATH"], "HOME": folder, "XDG_CACHE_HOME": folder, "TMPDIR": folder, "NO_COLOR": "1"}

    def add(self, *words):
        self.lines.add(" ".join(str(word) for word in words if word != ""))

    def holds(self, line, condition):
        """Lists a behaviour that the scenario relies on."""
        if condition:
            self.add(line)
        else:
            self.problems.append(f"does not hold: {line}")

    def field(self, where, path, kind=None):
        self.add(where, path or ".")
        if kind:
            self.add(where, f"{path or '.'}:", kind)

    def shape(self, where, value, path=""):
        """Lists the fields of a JSON value, and returns it."""
        self.field(where, path, TYPES.get(type(value)))
        if isinstance(value, list):
            for item in value:
                self.shape(where, item, f"{path}[]")
        elif isinstance(value, dict):
            for key, item in value.items():
                self.shape(where, item, f"{path}.{'*' if path.rpartition('.')[2] in MAPS else key}")
        return value

    def run(self, *arguments, env=None, stdin="", program=None):
        command = [program or self.binary, *map(str, arguments)]
        env = self.env | (env or {})
        return subprocess.run(command, env=env, cwd=self.folder, input=stdin, capture_output=True, text=True, timeout=90)

    def exits(self, code, case, *arguments, **options):
        """Runs the binary, and lists the exit code of the case. Returns its output."""
        result = self.run(*arguments, **options)
        self.add("exit", f"{case}:", result.returncode)
        if result.returncode != code:
            self.problems.append(f"`{case}` exits {result.returncode} instead of {code}: {result.stderr.strip()}")
        return result.stdout

    def prints_json(self, code, case, *arguments, **options):
        return self.shape(f"json ackdrop {case}", json.loads(self.exits(code, case, *arguments, **options)))


def missing(released, lines):
    return sorted(released - lines)


def without_implied(lines):
    """Sorts the lines, and drops each field that is also listed with a type."""
    typed = {line.rpartition(": ")[0] for line in lines}
    return sorted(lines - typed)
