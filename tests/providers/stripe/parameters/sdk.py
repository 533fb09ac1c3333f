"""Reads the parameters of each operation from the type annotations in a wheel of stripe-python. None of its code is run."""

from __future__ import annotations

import ast
import re
import zipfile
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
# The signs of mocks/stripe/parameter.rs.
SIGNS = {"str": "$", "int": "#", "float": "%", "Decimal": "%", "bool": "?"}
ANY_KEY = "*"
Hashes = dict[str, dict[str, ast.expr]]


@dataclass
class Shape:
    """The values that a parameter allows. The words and members of a list are those of its items."""

    signs: set[str] = field(default_factory=set)
    words: set[str] = field(default_factory=set)
    members: dict[str, Shape] = field(default_factory=dict)
    required: bool = False

    def add(self, other: Shape) -> None:
        """Also allows what another shape allows."""
        self.signs |= other.signs
        self.words |= other.words
        self.required |= other.required
        for name, member in other.members.items():
            self.members.setdefault(name, Shape()).add(member)


def operation_of(verb: str, path: str) -> str:
    """Returns an operation's name in the table, such as `POST /v1/charges/{id}`."""
    return f"{verb.upper()} {re.sub(r'{[a-z_]+}', '{id}', path)}"


def served() -> set[str]:
    """Returns the operations that the mock has rows for."""
    sources = "".join(file.read_text() for file in (ROOT / "mocks/stripe/operations").glob("*.rs"))
    return {operation_of(*row) for row in re.findall(r'row\(\s*(Get|Post|Delete),\s*"([^"]+)"', sources)}


def wheels(folder: Path) -> list[Path]:
    """Returns the wheels of the releases in versions.txt, oldest first."""
    releases = re.findall(r"^stripe==(\S+)", Path(__file__).with_name("versions.txt").read_text(), re.MULTILINE)
    return [folder / f"stripe-{release}-py3-none-any.whl" for release in releases]


def api_version(wheel: Path) -> str:
    """Returns the API version that a release sends."""
    with zipfile.ZipFile(wheel) as archive:
        return str(re.findall(r'CURRENT = "(.+)"', archive.read("stripe/_api_version.py").decode())[0])


def operations(wheel: Path) -> dict[str, Shape]:
    """Returns the parameters of each served operation that a release has."""
    wanted = served()
    found: dict[str, Shape] = {}
    with zipfile.ZipFile(wheel) as archive:
        for file in archive.namelist():
            source = archive.read(file).decode() if file.endswith("_service.py") else ""
            modules = {name: module for module, name in re.findall(r"from (stripe\.params\S+) import[\s(]+(\w+)", source)}
            for method in source.split("\n    def ")[1:]:
                call = re.search(r'self\._request\(\s*"(\w+)",\s*"([^"]+)"', method)
                typed = re.search(r'params: (?:Optional\[\s*)?"(\w+)"', method)
                if not call or not typed or operation_of(call[1], call[2]) not in wanted:
                    continue
                module = ast.parse(archive.read(modules[typed[1]].replace(".", "/") + ".py"))
                shape = shape_of(ast.Name(typed[1]), hashes_of(module))
                found.setdefault(operation_of(call[1], call[2]), Shape()).add(shape)
    return found


def of_all_releases(folder: Path) -> dict[str, Shape]:
    """Returns the parameters that any of the releases has for each served operation."""
    found: dict[str, Shape] = {}
    for wheel in wheels(folder):
        for operation, shape in operations(wheel).items():
            found.setdefault(operation, Shape()).add(shape)
    return found


def hashes_of(module: ast.Module) -> Hashes:
    """Returns the annotations of each TypedDict of a module."""
    hashes: Hashes = {}
    for node in module.body:
        if isinstance(node, ast.ClassDef):
            own = {ast.unparse(line.target): line.annotation for line in node.body if isinstance(line, ast.AnnAssign)}
            hashes[node.name] = hashes.get(ast.unparse(node.bases[0]), {}) | own
        # A hash with a keyword of Python among its names inherits those from a call of `TypedDict`.
        elif isinstance(node, ast.Assign) and isinstance(node.value, ast.Call) and isinstance(node.value.args[1], ast.Dict):
            given = node.value.args[1]
            pairs = zip(given.keys, given.values)
            hashes[ast.unparse(node.targets[0])] = {ast.literal_eval(key): value for key, value in pairs if key}
    return hashes


def shape_of(annotation: ast.expr, hashes: Hashes) -> Shape:
    """Translates a type annotation. One that it does not understand is an error."""
    if isinstance(annotation, ast.Constant):
        return shape_of(ast.parse(str(annotation.value), mode="eval").body, hashes)
    if isinstance(annotation, ast.BinOp):
        return union([shape_of(annotation.left, hashes), shape_of(annotation.right, hashes)])
    if isinstance(annotation, ast.Subscript):
        arguments = annotation.slice.elts if isinstance(annotation.slice, ast.Tuple) else [annotation.slice]
        return generic(ast.unparse(annotation.value), arguments, hashes)
    name = ast.unparse(annotation)
    if name in SIGNS:
        return Shape({SIGNS[name]})
    members = {key: shape_of(value, hashes) for key, value in hashes[name].items()}
    for key, member in members.items():
        member.required = not ast.unparse(hashes[name][key]).startswith("NotRequired")
    return Shape({"{}"}, members=members)


def generic(name: str, arguments: list[ast.expr], hashes: Hashes) -> Shape:
    """Translates an annotation such as `List[str]`."""
    if name == "Literal":
        return Shape(words={ast.literal_eval(word) for word in arguments})
    parts = [shape_of(argument, hashes) for argument in arguments]
    if name in {"NotRequired", "Optional", "Union"}:
        return union(parts)
    if name == "List":
        return Shape({"[]"}, parts[0].words, parts[0].members)
    if name in {"Dict", "UntypedStripeObject"}:
        return Shape({"{}"}, members={ANY_KEY: parts[-1]})
    raise ValueError(f"unknown annotation: {name}")


def union(parts: list[Shape]) -> Shape:
    """Joins the parts of a union. Beside words, `str` only leaves room for those of later versions, so it is dropped."""
    shape = Shape()
    for part in parts:
        shape.add(part)
    if shape.words - {""} and "[]" not in shape.signs:
        shape.signs.discard("$")
    return shape
