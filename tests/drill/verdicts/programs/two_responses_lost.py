"""Duplicate: the inner retry keeps its key, as SDKs do; when it gives up, the job's retry makes a new one."""

import uuid

from shop import charge, claim, retry


def charge_as_an_sdk_does():
    key = str(uuid.uuid4())
    try:
        charge(key=key)
    except OSError:
        charge(key=key)


if claim("begun"):
    retry(charge_as_an_sdk_does)
