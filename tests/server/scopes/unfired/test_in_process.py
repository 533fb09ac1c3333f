"""Stripe's SDK in the test's own process."""

import http.client
import os
import socket
import ssl
import sys
import time

import pytest
import requests
import stripe
from ackdrop import Ackdrop


def charge():
    client = stripe.StripeClient("sk_test_123", max_network_retries=0)
    client.v1.charges.create({"amount": 1099, "currency": "usd", "source": "tok_visa"})


def test_the_sdk_works_in_the_process(ackdrop, monkeypatch):
    ackdrop.use(monkeypatch)
    charge()
    # This client reads no proxy variable.
    connection = http.client.HTTPSConnection("api.stripe.com")
    connection.request("POST", "/v1/customers", headers={"Authorization": "Bearer sk_test_123"})
    assert connection.getresponse().status == 200
    ackdrop.expect("stripe.charge == 1", "stripe.customer == 1")


def test_it_ends_with_the_test(ackdrop):
    def state():
        return dict(os.environ), [*sys.meta_path], socket.getaddrinfo, socket.socket.connect, ssl.SSLContext.load_verify_locations

    before = state()
    for _ in range(2):
        with pytest.MonkeyPatch.context() as monkeypatch:
            ackdrop.use(monkeypatch)
            charge()
        assert state() == before
    assert ackdrop.count("stripe.charge") == 2


def test_a_failed_certificate_gets_the_right_hint(ackdrop_worker, monkeypatch):
    hint = r"handshake for api.stripe.com:443 failed.*ackdrop.use\(monkeypatch\)"
    with pytest.raises(AssertionError, match=hint) as failure, Ackdrop(strict=True) as ackdrop:
        for name, value in ackdrop.env.items():
            monkeypatch.setenv(name, value)
        ackdrop.lose("stripe")
        with pytest.raises(stripe.APIConnectionError):
            charge()
        while not requests.get(f"{ackdrop.url}/_stats").json().get("failed_handshakes"):
            time.sleep(0.02)
    assert "Give the program ackdrop.env" not in str(failure.value)


def test_a_triggered_event_can_be_fetched(ackdrop, monkeypatch):
    ackdrop.use(monkeypatch)
    event = ackdrop.trigger("invoice.paid", customer="cus_ann", metadata={"order": "17"})
    invoice = stripe.StripeClient("sk_test_123").v1.invoices.retrieve(event["data"]["object"]["id"])
    assert (invoice.customer, invoice.metadata["order"], ackdrop.count("stripe.charge")) == ("cus_ann", "17", 0)
