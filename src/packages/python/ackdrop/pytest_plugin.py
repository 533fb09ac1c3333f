"""The fixtures of pytest."""

import pytest

from . import Ackdrop
from .unfired import strict_by_environment


def pytest_addoption(parser):
    parser.addini("ackdrop_strict", "fail a test whose fault rule never fired, instead of warning", type="bool", default=False)


def pytest_configure(config):
    config.addinivalue_line("markers", "ackdrop(strict): whether the test fails if one of its fault rules never fired")


@pytest.fixture(scope="session")
def ackdrop_worker(pytestconfig):
    """The scope of this test worker, for fixtures that start a program once. `ackdrop` is the same, with new counts for each test."""
    from .pytest_check import FaultCheck

    strict = strict_by_environment(default=pytestconfig.getini("ackdrop_strict"))
    # A rule that is left at the end of the session has no test to fail.
    with Ackdrop(strict=False) as ackdrop:
        check = FaultCheck(ackdrop, strict)
        pytestconfig.pluginmanager.register(check)
        yield ackdrop
        pytestconfig.pluginmanager.unregister(check)


@pytest.fixture
def ackdrop(ackdrop_worker):
    """Loses responses, and counts what really happened, from zero in each test."""
    ackdrop_worker._reset("The fixture `ackdrop` removed it when it reset the scope for this test. Add the rule in the test.")
    return ackdrop_worker
