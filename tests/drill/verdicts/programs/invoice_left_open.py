"""Duplicate: after a decline it makes a second invoice, and Stripe collects the first one days later."""

from urllib.error import HTTPError

from shop import ORDER, claim, stripe

DECLINED = 402


def bill(customer):
    stripe("POST", "/v1/invoiceitems", {"customer": customer, "amount": 900, "currency": "usd"})
    fields = {"customer": customer, "pending_invoice_items_behavior": "include", "auto_advance": "true"}
    invoice = stripe("POST", "/v1/invoices", fields)["id"]
    stripe("POST", f"/v1/invoices/{invoice}/pay", {})


if claim("invoice"):
    customer = stripe("POST", "/v1/customers", {"source": "tok_visa", "description": ORDER})["id"]
    try:
        bill(customer)
    except HTTPError as error:
        if error.code != DECLINED:
            raise
        bill(customer)
