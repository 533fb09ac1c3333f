"""Duplicate: Stripe's search lags, so it does not find the charge that was just made."""

from shop import ORDER, charge, retry, stripe, wait_for_lock


def found():
    return stripe("GET", "/v1/charges/search", {"query": f'metadata["order"]:"{ORDER}"'})["data"]


wait_for_lock()
retry(lambda: found() or charge())
