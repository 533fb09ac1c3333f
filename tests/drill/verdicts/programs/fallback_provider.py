"""Duplicate: without a response from the mail server, a second provider sends the same email."""

from shop import ORDER, claim, mail, resend

if claim("begun"):
    try:
        mail(f"Receipt {ORDER}")
    except OSError:
        resend(f"Receipt {ORDER}")
