"""Safe: under a lock, each try first lists the charges; after a timeout it leaves the order to a person."""

import sys
from urllib.error import HTTPError

from shop import ORDER, charge, charges_of_order, note, retry, wait_for_lock


def pay():
    if charges_of_order() or note("unsure").exists():
        return
    note("unsure").touch()
    try:
        charge()
    except (ConnectionError, HTTPError):
        note("unsure").unlink()
        raise


wait_for_lock()
retry(pay)
if not charges_of_order():
    sys.exit(f"Please check order {ORDER}")
