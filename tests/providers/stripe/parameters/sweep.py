"""Sends every parameter and enum value of stripe-python to each served operation. Usage: sweep.py URL FOLDER-OF-WHEELS

The mock may reject a request for its meaning, or as not modelled. It must not call a name unknown or a value ill-typed, or fail.
"""

import re
import sys
from collections.abc import Iterator
from http import HTTPStatus
from pathlib import Path

import sdk
from recipes import FORMS, IDS, NEEDED, OBJECTS, RIVALS, VALUES
from shop import Form, Response, Shop, form_of

ILL_TYPED = re.compile(
    r"Received unknown parameter|Invalid (request|object|array|string|integer|boolean|decimal)|.*must be one of"
)
USES_UP = re.compile(r"DELETE|{id}/|refunds|disputes|adjustments|subscription_items|subscriptions/")
SAMPLES = {"$": "text", "#": "1", "%": "1", "?": "false"}
# A setup intent never has a bank account to verify.
ALWAYS_FAILS = "POST /v1/setup_intents/{id}/verify_microdeposits"


def variants(name: str, key: str, shape: sdk.Shape) -> Iterator[tuple[str, Form]]:
    """Yields a label and a form for each type, word and member of a parameter, with the required members of its hashes."""
    item = f"{name}[0]" if "[]" in shape.signs else name
    for sign in sorted(shape.signs & SAMPLES.keys()):
        yield name, {name: VALUES.get(key, SAMPLES[sign])}
    if "[]" in shape.signs and not shape.members:
        words = sorted(shape.words - {""}) or ["text" if key != "expand" else ""]
        yield name, {f"{name}[{place}]": word for place, word in enumerate(words) if word}
    for word in sorted(shape.words & {""} if "[]" in shape.signs else shape.words, key=lambda word: (not word, word)):
        yield f"{name}={word}", {name: word}
    members = {member.replace(sdk.ANY_KEY, "usd"): inner for member, inner in shape.members.items()}
    usual = [(inner, value) for inner, value in form_of(NEEDED.get(key, "")).items() if inner in members or "[" in inner]
    needed = {re.sub(r"^\w+", rf"{item}[\g<0>]", inner): value for inner, value in usual}
    for member, inner in members.items():
        if inner.required:
            needed = next(variants(f"{item}[{member}]", member, inner))[1] | needed
    for member, inner in sorted(members.items()):
        for label, form in variants(f"{item}[{member}]", member, inner):
            yield label, merged(needed, form)


def merged(base: Form, form: Form) -> Form:
    """Adds a form to another, without the parameters of the base that it replaces or excludes."""
    replaced = set()
    for name in form:
        for step in re.finditer(r"\w+", name):
            start = name[: step.start()]
            replaced |= {start + own + ("]" if start else "") for own in [step[0], *RIVALS.get(step[0], [])]}
    # A hash that both have is merged.
    kept = {old: value for old, value in base.items() if old not in replaced}
    return {old: value for old, value in kept.items() if not any(old.startswith(f"{new}[") for new in form)} | form


def example(operation: str) -> tuple[str, str, list[Form]]:
    """Returns the method, the path and the forms of valid requests."""
    verb, path = operation.split()
    short = path.removeprefix("/v1/")
    ids = next((ids for start, ids in IDS.items() if short.startswith(start)), None)
    for found in ids or [f"<{kind}>" for kind, (at, _) in OBJECTS.items() if at == short.partition("/{id}")[0]][:1]:
        path = path.replace("{id}", found, 1)
    forms = [form for at, form in OBJECTS.values() if verb == "POST" and re.sub(r"<\w+>", "{id}", at) == short]
    if path.endswith("/search"):
        forms = ["query=metadata['a']:'b'"]
    return verb, path, [form_of(form) for form in FORMS.get(operation, forms[:1] or [""])]


def sweep(shop: Shop, operation: str, shape: sdk.Shape) -> Iterator[tuple[str, Response]]:
    """Yields the response to each example, with an empty label, and to each parameter that is added to it."""
    verb, path, bases = example(operation)
    cases = [case for name, member in sorted(shape.members.items()) for case in variants(name, name, member)]
    for base in bases:
        shop.reset()
        for label, form in [("", {}), *cases]:
            response = shop.send(verb, path, merged(base, form))
            yield label, response
            if verb != "GET" and response.status == HTTPStatus.OK:
                # An account has only a few webhook endpoints, and a write may use up its object.
                if "webhook" in path:
                    shop.reset()
                elif USES_UP.search(operation):
                    shop.objects.clear()


def main(url: str, folder: Path) -> None:
    """Prints one line for each operation."""
    shop = Shop(url)
    for operation, shape in sorted(sdk.of_all_releases(folder).items()):
        faults, sent = [], 0
        for label, response in sweep(shop, operation, shape):
            sent += 1
            message = response.body.get("error", {}).get("message", "")
            bad_example = not label and response.status != HTTPStatus.OK and operation != ALWAYS_FAILS
            if bad_example or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR or ILL_TYPED.match(message):
                faults.append(f"\n    {label or 'the example'}: {response.status} {message[:200]}")
        print(f"{'FAIL' if faults else 'ok  '} parameters of {operation}: {sent} requests{''.join(faults)}")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
