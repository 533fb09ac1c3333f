"""Duplicate: the charge is safe, but the alert about a failed charge is retried without a key."""

import sys

from shop import ORDER, charge, claim, resend, retry

if claim("charge"):
    try:
        charge(f"charge-{ORDER}")
    except OSError:
        retry(lambda: resend(f"Please check order {ORDER}", to="team@example.com"))
        sys.exit("waiting for a person")
