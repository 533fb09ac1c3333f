"""Safe: the email is claimed and tried once; if its fate is unknown, a person is told."""

from shop import ORDER, claim, mail, note, wait_for_lock


def alert():
    mail(f"Please check order {ORDER}", to="support@example.com")


wait_for_lock()
if claim("begun"):
    try:
        mail(f"Receipt {ORDER}")
    except OSError:
        alert()
elif not note("ended").exists():
    alert()  # An earlier process died after its claim.
note("ended").touch()
