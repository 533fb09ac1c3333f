"""Charges an order and emails its receipt."""

import fcntl
import os
import smtplib
import sys

import stripe


def charge(order: str) -> None:
    stripe.StripeClient("sk_test_123").v1.charges.create(
        {"amount": 1099, "currency": "usd", "source": "tok_visa", "metadata": {"order": order}},
        {"idempotency_key": f"charge-{order}"},
    )


def send_receipt(order: str) -> None:
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"])) as smtp:
        if "SMTP_USER" in os.environ:
            smtp.login(os.environ["SMTP_USER"], os.environ["SMTP_PASSWORD"])
        smtp.sendmail("shop@example.com", "buyer@example.com", f"Subject: Receipt {order}\r\n\r\nThank you.")


def checkout(order: str) -> None:
    os.makedirs("orders", exist_ok=True)
    with open(f"orders/{order}", "a") as record:
        fcntl.flock(record, fcntl.LOCK_EX)  # Stands for a lock on the order's row in your database.
        if os.path.getsize(record.name) == 0:
            charge(order)
            send_receipt(order)
            record.write("done")


if __name__ == "__main__":
    checkout(sys.argv[1])
