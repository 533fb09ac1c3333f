"""Runs a suite's cases, prints `ok` or `FAIL` for each, and ends the suite with their count."""

import os
import signal
import sys
import threading
import time
import traceback
from collections import Counter
from multiprocessing.pool import ThreadPool

IS_FULL = os.environ.get("SUITE_FULL") == "1"

_counts = Counter()
_printing = threading.Lock()


def _stop(*_):
    """Leaves the `with` blocks, which stop the suite's servers. A second signal must not interrupt that."""
    signal.signal(signal.SIGTERM, lambda *_: None)
    sys.exit("FAIL the suite was stopped")


signal.signal(signal.SIGTERM, _stop)


def report(name, passed, detail=""):
    """Counts a case. The detail is shown only if it failed."""
    with _printing:
        _counts[bool(passed)] += 1
        print(f"ok   {name}" if passed else f"FAIL {name}: {detail}".removesuffix(": "), flush=True)


def check(name, function, *arguments):
    """Runs a case, which fails by raising an exception."""
    begun = time.monotonic()
    try:
        function(*arguments)
    except Exception as error:
        report(name, False, describe(error))
    else:
        seconds = time.monotonic() - begun
        report(name if seconds < 1 else f"{name} ({seconds:.0f} s)", True)


def describe(error):
    """Returns an exception's message, and the lines of the tests that led to it."""
    harness = os.path.dirname(os.path.realpath(__file__))
    text = f"{type(error).__name__}: {error}"
    for frame in traceback.extract_tb(error.__traceback__):
        path = os.path.realpath(frame.filename)
        if path.startswith(os.path.dirname(harness)) and not path.startswith(harness):
            text += f"\n       {os.path.basename(path)}:{frame.lineno}: {frame.line}"
    return text


def in_parallel(function, items, workers):
    """Returns the function's result for each item. Unlike an executor's threads, these cannot keep a stopped suite alive."""
    with ThreadPool(workers) as pool:
        return pool.map(function, items, chunksize=1)


def has_failed():
    return _counts[False] > 0


def finish(may_be_empty=False):
    """Prints the line that tests/run counts, and exits. A suite without any case fails."""
    print(f"{_counts[True]} passed, {_counts[False]} failed")
    sys.exit(0 if (_counts[True] or may_be_empty) and not has_failed() else 1)
