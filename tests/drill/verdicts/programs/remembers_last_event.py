"""Duplicate: only the latest event is remembered, so the order A, B, A sends A's email twice."""

import fcntl
import os
import sys
from pathlib import Path

from shop import ORDER, claim, mail, note

latest = Path(os.environ["CASE_DIR"], "latest")
fcntl.flock(os.open(latest, os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX)
if latest.read_text() != ORDER:
    if not claim("sending"):
        sys.exit("waiting for a person")
    mail(f"Shipment {ORDER} is on its way")
    latest.write_text(ORDER)
    note("sending").unlink()
