"""Rules that fixtures add."""

import contextlib
import urllib.request

import pytest

pytestmark = pytest.mark.ackdrop(strict=True)


@pytest.fixture(scope="module")
def lost_webhook(ackdrop_worker):
    ackdrop_worker.lose("webhook")


@pytest.fixture(scope="module")
def lost_email(ackdrop_worker):
    ackdrop_worker.lose("smtp")


def test_shared_rule_waits(ackdrop_worker, lost_webhook):
    pass


def test_shared_rule_fires(ackdrop_worker, lost_webhook):
    with contextlib.suppress(OSError):
        urllib.request.urlopen(f"{ackdrop_worker.url}/hooks/paid", b"{}")


def test_rule_before_the_reset(ackdrop, lost_email):
    pass
