"""Charges without a key and sends a receipt. It retries each of them once."""

import os
import smtplib
import sys
import urllib.request

ORDER = sys.argv[1]


def charge():
    body = f"amount=1099&currency=usd&source=tok_visa&description={ORDER}".encode()
    url = os.environ["STRIPE_API_BASE"] + "/v1/charges"
    urllib.request.urlopen(urllib.request.Request(url, body, {"Authorization": "Bearer sk_test_1"}))


def send_receipt():
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), "shop") as server:
        server.sendmail("shop@example.com", "buyer@example.com", f"Subject: Receipt {ORDER}\r\n\r\nThank you.")


for step in charge, send_receipt:
    try:
        step()
    except OSError:
        step()
