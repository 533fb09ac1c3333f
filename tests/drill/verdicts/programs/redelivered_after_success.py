"""Duplicate: a lock stops events at the same moment, but nothing remembers a finished order."""

import uuid

from shop import charge, claim, note, retry

if claim("running"):
    key = str(uuid.uuid4())
    try:
        retry(lambda: charge(key=key))
    finally:
        note("running").unlink()
