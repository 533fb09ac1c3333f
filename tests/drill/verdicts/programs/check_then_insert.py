"""Duplicate: two events both pass the check before either has noted the order."""

from shop import ORDER, mail, note

if not note("done").exists():
    try:
        mail(f"Receipt {ORDER}")
    finally:
        note("done").touch()
