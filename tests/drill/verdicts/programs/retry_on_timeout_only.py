"""Duplicate: a charge without a key is retried after a timeout, but not after a closed connection."""

from shop import charge, claim

if claim("begun"):
    try:
        charge()
    except TimeoutError:
        charge()
