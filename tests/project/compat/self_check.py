"""Shows that a removal is reported, and that a hidden flag is not."""

import shlex
import tempfile
from pathlib import Path

from listing import Listing, missing
from sections import commands

# Added to the released lines. To the comparison, each looks like something that has been removed since.
NEVER_RELEASED = {
    "commands": {
        "command ackdrop gone",
        "flag ackdrop stats --gone",
        "flag ackdrop assert --gone=VALUE",
        "flag ackdrop drill -Z",
    },
    "admin": {"json GET /_stats 200 .total.gone: integer", "json GET /_stats 200 .total.accepted: string"},
    "mocks": {"route stripe POST /v1/gone gone.create"},
    "names": {
        "POST /v1/charges charge => stripe refunds.create accepted charge=1",
        "POST /v1/charges charge => stripe charges.create accepted refund=1",
    },
}


def with_hidden_flag(binary, source):
    """Returns the released lines that are missed when the help of a command does not mention its flags."""
    hints = {"flag ackdrop assert --settle=VALUE", "flag ackdrop assert --json"}
    with tempfile.TemporaryDirectory(prefix="ackdrop-compat-") as folder:
        wrapper = Path(folder, "ackdrop")
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.quote(str(binary))} "$@" >/dev/null\n')
        wrapper.chmod(0o755)
        listing = Listing(wrapper, source, folder, hints)
        commands.list_command(listing, ["assert"])
        return missing(hints, listing.lines)


def cases(binary, source, planted, listings):
    for name, listing in listings.items():
        reported = missing(planted[name], listing.lines)
        for line in sorted(NEVER_RELEASED.get(name, [])):
            yield f"self-check: the removal of `{line}` is reported", [] if line in reported else ["it is not"]
    yield "self-check: a flag that works but is hidden is no removal", with_hidden_flag(binary, source)
