"""Duplicate: the charge is retried without a key."""

from shop import charge, retry

retry(charge)
