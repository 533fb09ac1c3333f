"""Duplicate: after a lost response it looks for the charge, and takes a failed look-up for none."""

import sys

from shop import charge, charges_of_order, note, retry, wait_for_lock


def is_charged():
    try:
        return bool(charges_of_order())
    except OSError:
        return False


def pay():
    if is_charged():
        return
    try:
        charge()
    except TimeoutError:
        note("unsure").touch()
        sys.exit("waiting for a person")


wait_for_lock()
if note("unsure").exists():
    sys.exit("waiting for a person")
retry(pay)
