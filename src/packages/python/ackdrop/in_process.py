"""Connects the test's own process to ackdrop.

Variables are not enough: some clients ignore the proxy, and Stripe's SDK trusts only its own certificates. A child process runs
the hook that PYTHONPATH names. Here the same hook runs with pytest's `monkeypatch`, which undoes its patches after the test.
"""

from __future__ import annotations

import functools
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import pytest


def connect_process(env: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in env.items():
        monkeypatch.setenv(name, value)
    # The hook adds its import finder to this copy.
    monkeypatch.setattr(sys, "meta_path", [*sys.meta_path])
    hook = Path(env["PYTHONPATH"].split(os.pathsep)[0], "sitecustomize.py")
    set_attribute = functools.partial(monkeypatch.setattr, raising=False)
    names = {"__name__": "ackdrop.hook", "__file__": str(hook), "_set_attribute": set_attribute}
    exec(compile(hook.read_bytes(), hook, "exec"), names)
