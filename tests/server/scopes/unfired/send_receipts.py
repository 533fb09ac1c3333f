"""Sends one receipt, without a login unless LOGIN is set, and tries again if that fails."""

import os
import smtplib

for _ in range(2):
    try:
        smtp = smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]))
        if os.environ.get("LOGIN"):
            smtp.login(os.environ["SMTP_USER"], os.environ["SMTP_PASSWORD"])
        smtp.sendmail("a@example.com", "b@example.com", "Subject: Receipt\n\nThank you")
        break
    except OSError:
        pass
