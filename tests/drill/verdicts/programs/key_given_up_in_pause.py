"""Duplicate: the stored key is deleted during the back-off, so a crash in that pause loses it."""

import time
import uuid

from shop import charge, note, wait_for_lock

wait_for_lock()
key = note("key").read_text() if note("key").exists() else str(uuid.uuid4())
for tries_left in (2, 1, 0):
    note("key").write_text(key)
    try:
        charge(key)
        break
    except OSError:
        if not tries_left:
            raise
        note("key").unlink()
        time.sleep(1)
