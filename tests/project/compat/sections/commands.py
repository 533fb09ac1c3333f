"""Commands, flags and their enumerated values: from the layout of the help, or by trying those that it does not show."""

import re

FLAG = re.compile(r"^ {2,6}(?:(-\w)(?:, |\b))?(--[\w-]+)?(\[=<| <)?", re.MULTILINE)
# One of these suits every flag that takes a value.
VALUES = ["1", "1s", "a:b", "true", "http://localhost", "stripe:whsec_AAAA", "twins", "given", "close", "drop", "endpoints"]


def accepts(listing, *arguments):
    """The arguments are parsed from the left, so an unknown one is an error before `--help` is reached."""
    return listing.run(*arguments, "--help").returncode == 0


def flag_works(listing, command, flag):
    name, _, value = flag.partition("=")
    if accepts(listing, *command, "--no-such-flag"):
        return False
    tries = [f"{name}={value}" for value in VALUES] if value == "VALUE" else [flag]
    return any(accepts(listing, *command, argument) for argument in tries)


def listed(text, label):
    return [word for words in re.findall(rf"\[{label}: ([^]]*)\]", text) for word in words.replace(",", " ").split()]


def flags_in(text):
    starts = [found for found in FLAG.finditer(text) if found[1] or found[2]]
    for found, end in zip(starts, [found.start() for found in starts[1:]] + [len(text)]):
        entry = " ".join(text[found.start() : end].split())
        names = [name for name in (found[1], found[2]) if name] + listed(entry, "alias(?:es)?")
        for name in names:
            if found[3] != " <":
                yield name
            if found[3]:
                yield f"{name}=VALUE"
            yield from (f"{name}={value}" for value in listed(entry, "possible values"))


def list_command(listing, command):
    result = listing.run(*command, "-h")
    if result.returncode != 0:
        return
    name = " ".join(["ackdrop", *command])
    listing.add("command", name)

    def hinted(kind, pattern):
        return {found[1] for hint in listing.hints if (found := re.fullmatch(f"{kind} {name} ({pattern})", hint))}

    flags = set(flags_in(result.stdout))
    flags |= {flag for flag in hinted("flag", r"-\S+") - flags if flag_works(listing, command, flag)}
    for flag in flags:
        listing.add("flag", name, flag)

    table = "".join(re.findall(r"^Commands:\n((?:  .*\n)+)", result.stdout, re.MULTILINE))
    subcommands = {*re.findall(r"^  (\w[\w-]*)", table, re.MULTILINE), *listed(table, "alias(?:es)?")}
    # A command with a positional argument would accept any word.
    if (hidden := hinted("command", r"\S+") - subcommands) and not accepts(listing, *command, "no-such-command"):
        subcommands |= hidden
    for subcommand in subcommands - {"help"}:
        list_command(listing, [*command, subcommand])


def run(listing):
    list_command(listing, [])
