"""Duplicate: when one of five emails fails, those before it are sent again."""

from shop import ORDER, claim, mail, retry


def send_all():
    for name in ("ann", "ben", "cem", "dua", "eli"):
        mail(f"Ticket {ORDER}", to=f"{name}@example.com")


if claim("begun"):
    retry(send_all)
