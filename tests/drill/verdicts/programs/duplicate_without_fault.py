"""Duplicate: a listener is registered twice, so every order gets the same receipt twice."""

from shop import ORDER, claim, mail


def send_receipt():
    mail(f"Receipt {ORDER}")


listeners = [send_receipt, send_receipt]
if claim("begun"):
    for listener in listeners:
        listener()
