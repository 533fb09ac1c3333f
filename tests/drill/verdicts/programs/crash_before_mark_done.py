"""Duplicate: a worker that dies between charge and note charges again, with a new key."""

import uuid

from shop import charge, note, retry, wait_for_lock

wait_for_lock()
if not note("done").exists():
    key = str(uuid.uuid4())
    retry(lambda: charge(key=key))
    note("done").touch()
