"""A test that is green for a mailer that would send twice, because the mailer does not log in."""

import os
import subprocess
import sys

import pytest


def no_duplicates(ackdrop, **env):
    ackdrop.lose("smtp")
    subprocess.run([sys.executable, "-S", "send_receipts.py"], env={**os.environ, **ackdrop.env, **env}, check=True)
    ackdrop.expect("smtp.message <= 1", "duplicates == 0", settle="0s")


def test_default(ackdrop):
    no_duplicates(ackdrop)


@pytest.mark.ackdrop(strict=True)
def test_strict(ackdrop):
    no_duplicates(ackdrop)


@pytest.mark.ackdrop(strict=False)
def test_not_strict(ackdrop):
    ackdrop.lose("smtp")


@pytest.mark.ackdrop(strict=True)
def test_login(ackdrop):
    no_duplicates(ackdrop, LOGIN="1")


@pytest.mark.ackdrop(strict=True)
def test_own_failure(ackdrop):
    ackdrop.lose("smtp")
    raise KeyError("its own failure")


@pytest.mark.ackdrop(strict=True)
def test_skipped(ackdrop):
    ackdrop.lose("smtp")
    pytest.skip()


@pytest.mark.ackdrop(strict=True)
def test_next(ackdrop):
    pass
