"""Duplicate: the retry sends the same receipt to the same person, with one more word in its subject."""

from shop import ORDER, claim, mail

if claim("begun"):
    try:
        mail(f"Receipt {ORDER}")
    except OSError:
        mail(f"Receipt {ORDER} (resent)")
