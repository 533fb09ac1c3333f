"""Duplicate: if the server turns one of three recipients away, the email goes to all three again."""

import os
import smtplib

from shop import ORDER, claim


def rejected_recipients():
    recipients = ["tenant@example.com", "owner@example.com", "agent@example.com"]
    text = f"From: shop@example.com\nTo: {', '.join(recipients)}\nSubject: Contract {ORDER}\n\nAll have signed.\n"
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), "localhost", 5) as server:
        if "SMTP_USER" in os.environ:
            server.login(os.environ["SMTP_USER"], os.environ["SMTP_PASSWORD"])
        return server.sendmail("shop@example.com", recipients, text)


if claim("contract") and rejected_recipients():
    rejected_recipients()
