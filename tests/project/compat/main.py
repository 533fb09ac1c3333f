"""Lists the interface of a binary and its source tree, and records it or compares it with the releases."""

import importlib
import os
import sys
import tempfile
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import self_check
from listing import Listing, missing, without_implied
from runner import finish, report

HERE = Path(__file__).resolve().parent
ALL_SECTIONS = sorted(file.stem for file in (HERE / "sections").glob("*.py"))
SECTIONS = os.environ.get("COMPAT_SECTIONS", "").split() or ALL_SECTIONS


def list_section(name, binary, source, hints, is_check):
    with (
        tempfile.TemporaryDirectory(prefix="ackdrop-compat-") as folder,
        Listing(binary, source, folder, hints, is_check) as listing,
    ):
        try:
            importlib.import_module(f"sections.{name}").run(listing)
        except Exception:
            listing.problems.append(traceback.format_exc())
        return listing


def list_all(binary, source, hints, is_check=False):
    with ThreadPoolExecutor(4) as pool:
        return dict(zip(SECTIONS, pool.map(lambda name: list_section(name, binary, source, hints[name], is_check), SECTIONS)))


def read_releases():
    """Returns the lines of all releases, by section."""
    released = {name: set() for name in ALL_SECTIONS}
    for file in HERE.glob("released/*/*.txt"):
        released[file.stem].update(file.read_text().splitlines())
    if sys.platform != "linux":
        # Only Linux blocks ports, so the list is empty elsewhere.
        released["drills"].discard("json ackdrop drill -- COMMAND .direct_connections.blocked_ports[]: integer")
    return released


def compare(binary, source, released):
    """Yields each case with its failures."""
    planted = {name: lines | self_check.NEVER_RELEASED.get(name, set()) for name, lines in released.items()}
    listings = list_all(binary, source, planted, is_check=True)
    for name, listing in listings.items():
        gone = [f"gone: {line} {listing.reasons.get(line, '')}" for line in missing(released[name], listing.lines)]
        yield f"{name}: {len(released[name])} released lines", listing.problems + gone if released[name] else ["no release"]
    yield from self_check.cases(binary, source, planted, listings)


def check(binary, source, released):
    for case, failures in compare(binary, source, released):
        shown = failures[:40] + ([f"and {len(failures) - 40} more"] if len(failures) > 40 else [])
        report(case, not failures, "".join(f"\n     {failure}" for failure in shown))
    finish()


def list_or_exit(binary, source, released):
    listings = list_all(binary, source, released)
    if problems := [f"{name}: {problem}" for name, listing in listings.items() for problem in listing.problems]:
        sys.exit("\n".join(problems))
    return {name: without_implied(listing.lines) for name, listing in listings.items()}


def record(binary, source, released, version):
    """Writes the lines that no other release has."""
    folder = HERE / "released" / version
    if any((folder / f"{name}.txt").exists() for name in SECTIONS):
        sys.exit(f"{version} is already recorded")
    for name, lines in list_or_exit(binary, source, released).items():
        if added := [f"{line}\n" for line in lines if line not in released[name]]:
            folder.mkdir(exist_ok=True)
            (folder / f"{name}.txt").write_text("".join(added))


def main(binary, command="check", *arguments):
    binary, released = Path(binary).resolve(), read_releases()
    version, arguments = (arguments[0], arguments[1:]) if command == "record" and arguments else (None, arguments)
    source = Path(arguments[0]).resolve() if arguments else HERE.parents[2]
    if command == "check":
        check(binary, source, released)
    elif command == "list":
        for lines in list_or_exit(binary, source, released).values():
            print(*lines, sep="\n")
    elif version:
        record(binary, source, released, version)
    else:
        sys.exit("usage: tests/project/compat/run [check [SOURCE] | list [SOURCE] | record VERSION [SOURCE]]")


if __name__ == "__main__":
    main(*sys.argv[1:])
