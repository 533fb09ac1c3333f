import os
import smtplib

import pytest
import requests

orders = pytest.mark.parametrize("order", range(int(os.environ.get("ORDERS", "1"))))


@orders
def test_a_retry_under_its_key_charges_once(ackdrop, order):
    def charge():
        card = {"amount": 1099, "currency": "usd", "source": "tok_visa"}
        key = {"Idempotency-Key": f"order-{order}"}
        return requests.post(f"{ackdrop.url}/v1/charges", data=card, headers=key, auth=("sk_test_123", ""))

    ackdrop.lose("stripe")
    with pytest.raises(requests.ConnectionError):
        charge()
    assert charge().json()["status"] == "succeeded"
    assert ackdrop.count("stripe.charge") == ackdrop.count("accepted") == 1


@orders
def test_a_mail_whose_answer_is_lost_was_sent(ackdrop, order):
    ackdrop.lose("smtp")
    with smtplib.SMTP(ackdrop.env["SMTP_HOST"], ackdrop.env["SMTP_PORT"]) as smtp, pytest.raises(smtplib.SMTPServerDisconnected):
        smtp.login(ackdrop.env["SMTP_USER"], ackdrop.env["SMTP_PASSWORD"])
        smtp.sendmail("shop@example.com", "b@example.com", f"Subject: Receipt {order}\r\n\r\nThank you.\r\n")
    assert ackdrop.count("smtp.message") == ackdrop.count("accepted") == 1
