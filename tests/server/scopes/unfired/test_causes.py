"""Each cause in causes.json gets its reasons, and no others. causes.mjs does the same in Node."""

import contextlib
import json
import pathlib
import re
import urllib.request

import pytest
from ackdrop import Ackdrop, UnfiredFaultWarning

CAUSES = json.loads((pathlib.Path(__file__).parent / "causes.json").read_text())


def take(ackdrop, action, *arguments):
    if action == "lose":
        ackdrop.lose(arguments[0], **dict(*arguments[1:]))
    elif action in ("fault", "reset"):
        getattr(ackdrop, action)(**dict(*arguments))
    else:
        url = arguments[0].replace("URL", ackdrop.url).replace("ROOT", ackdrop.url.partition("/~")[0])
        with contextlib.suppress(OSError):
            urllib.request.urlopen(urllib.request.Request(url, b"{}" if action == "POST" else None, method=action)).close()


@pytest.mark.parametrize("cause", CAUSES)
def test_cause(ackdrop_worker, cause):
    message = ""
    try:
        with Ackdrop(strict=True) as ackdrop:
            for step in CAUSES[cause]["steps"]:
                take(ackdrop, *step)
    except AssertionError as error:
        message = str(error)
    reasons = re.findall(r"^- (.*)", message, re.MULTILINE)
    assert len(reasons) == len(CAUSES[cause]["reasons"]), message
    assert all(map(re.search, CAUSES[cause]["reasons"], reasons)), message


def test_a_block_warns_at_the_line_of_the_rule(ackdrop_worker):
    with pytest.warns(UnfiredFaultWarning, match=r'lose\("smtp", how="reset"\) never') as caught, Ackdrop() as ackdrop:
        ackdrop.lose("smtp", how="reset")
    assert caught[0].filename == __file__


def test_a_block_keeps_its_own_failure(ackdrop_worker):
    with pytest.raises(KeyError), Ackdrop(strict=True) as ackdrop:
        ackdrop.lose("smtp")
        raise KeyError


def test_a_wrong_variable_is_an_error(monkeypatch):
    monkeypatch.setenv("ACKDROP_STRICT", "ture")
    with pytest.raises(ValueError, match="set it to 1 or 0"):
        Ackdrop()
