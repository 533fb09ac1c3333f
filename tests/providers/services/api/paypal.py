from harness import same
from messages import POST

ORDERS, PAYOUTS = "/v2/checkout/orders", "/v1/payments/payouts"


def usd(value):
    return {"currency_code": "USD", "value": value}


def order(mock, **unit):
    return mock.post(ORDERS, {"intent": "CAPTURE", "purchase_units": [{"amount": usd("10.00")} | unit]})["id"]


def captured(mock):
    return mock.post(f"{ORDERS}/{order(mock)}/capture", {})["purchase_units.0.payments.captures.0.id"]


def refund(capture, value=None, key=None, **more):
    body = more | ({"amount": usd(value)} if value else {})
    return POST(f"/v2/payments/captures/{capture}/refund", body, headers={"PayPal-Request-Id": key})


def payout(batch="batch-17", receivers=1, key=None):
    items = [{"receiver": f"u{n}@example.com", "amount": {"currency": "USD", "value": "5.00"}} for n in range(receivers)]
    return POST(PAYOUTS, {"sender_batch_header": {"sender_batch_id": batch}, "items": items}, headers={"PayPal-Request-Id": key})


def issue(mock, request, status=422):
    return mock.call(request, status)["details.0.issue"]


def test_a_sender_batch_id_is_rejected_for_30_days(mock):
    mock.lose(payout())
    mock.advance("719h")
    again = mock.call(payout(receivers=2), status=400)
    same((again["name"], again["details.0.field"]), ("USER_BUSINESS_ERROR", "SENDER_BATCH_ID"))
    first = mock.get(again["details.0.link.0.href"])
    same((first["batch_header.sender_batch_header.sender_batch_id"], len(first["items"])), ("batch-17", 1))
    mock.expect({"payout": 1}, duplicates=0)
    mock.advance("2h")
    mock.call(payout(), status=201)
    mock.expect({"payout": 2})


def test_a_payout_under_a_fresh_sender_batch_id_is_a_duplicate(mock):
    mock.lose(payout("try-1"))
    mock.call(payout("try-2"))
    mock.expect({"payout": 2}, duplicates=1)
    same(mock.last()["summary"]["changes"][0]["category"], "money")


def test_a_payout_with_a_request_id_is_replayed(mock):
    first = mock.call(payout(key="k"))
    same(mock.call(payout(key="k")).json, first.json)
    for request in (payout(key="other"), payout()):
        assert first["batch_header.payout_batch_id"] in mock.call(request, status=400)["details.0.link.0.href"]
    mock.expect({"payout": 1}, replayed=1)


def test_the_items_of_a_payout_are_paged_and_read_by_id(mock):
    batch = mock.call(payout(receivers=3))["batch_header.payout_batch_id"]
    first = mock.get(f"{PAYOUTS}/{batch}?page_size=2")
    last = mock.get(first["links.1.href"])
    same(first["items.*.payout_item.receiver"] + last["items.*.payout_item.receiver"], [f"u{n}@example.com" for n in range(3)])
    same(last["links.*.rel"], ["self"])
    same(mock.get(f"{PAYOUTS}-item/{last['items.0.payout_item_id']}").json, last["items.0"])
    mock.get(f"{PAYOUTS}-item/{batch}3", status=404)
    same(mock.unmodelled(), [])


def test_an_invoice_is_captured_once(mock):
    first, second, other = (order(mock, invoice_id=invoice) for invoice in ("17", "17", "18"))
    mock.post(f"{ORDERS}/{first}/capture", {})
    same(issue(mock, POST(f"{ORDERS}/{second}/capture", {})), "DUPLICATE_INVOICE_ID")
    same(mock.get(f"{ORDERS}/{second}")["status"], "CREATED")
    same(issue(mock, POST(f"{ORDERS}/{first}/capture", {})), "ORDER_ALREADY_CAPTURED")
    mock.post(f"{ORDERS}/{other}/capture", {})
    mock.expect({"order": 3, "capture": 2})


def test_orders_without_an_invoice_are_each_captured(mock):
    assert captured(mock) != captured(mock)
    change = mock.last()["summary"]["changes"][0]
    same((change["action"], change["category"]), ("created", "money"))
    mock.expect({"order": 2, "capture": 2})


def test_an_order_with_a_card_is_captured_at_once_and_needs_a_key(mock):
    body = {"intent": "CAPTURE", "purchase_units": [{"amount": usd("10.00")}], "payment_source": {"card": {"vault_id": "v"}}}
    same(issue(mock, POST(ORDERS, body), status=400), "PAYPAL_REQUEST_ID_REQUIRED")
    mock.expect({})
    paid = mock.post(ORDERS, body, headers={"PayPal-Request-Id": "k"})
    same((paid["status"], paid["purchase_units.0.payments.captures.0.amount"]), ("COMPLETED", usd("10.00")))
    mock.expect({"capture": 1})


CARD, WALLET = {"card": {"vault_id": "v"}}, {"paypal": {"vault_id": "v"}}


def pay(source, key, intent="CAPTURE"):
    body = {"intent": intent, "purchase_units": [{"amount": usd("10.00"), "invoice_id": "17"}], "payment_source": source}
    return POST(ORDERS, body, headers={"PayPal-Request-Id": key})


def matches_decline_field(mock, response):
    path, *values = mock.last()["summary"]["decline_field"]
    return response[path.replace("units.", "units.0.").replace(".status", ".0.status")] in values


def test_a_declined_card_gets_201_and_leaves_its_invoice_open(mock):
    declined = mock.decline(pay(CARD, "k"), 201)
    capture = declined["purchase_units.0.payments.captures.0"]
    same((declined["status"], capture["status"], matches_decline_field(mock, declined)), ("COMPLETED", "DECLINED", True))
    same(mock.call(pay(CARD, "k"), 200).json, declined.json)
    same(mock.get(f"{ORDERS}/{declined['id']}").json, declined.json)
    same(mock.get(f"/v2/payments/captures/{capture['id']}").json, capture)
    same(issue(mock, refund(capture["id"])), "REFUND_NOT_ALLOWED")
    mock.expect({}, accepted=0)
    assert not matches_decline_field(mock, mock.call(pay(CARD, "new"), 201))
    mock.expect({"capture": 1}, duplicates=0)


def test_a_card_is_declined_in_the_capture_of_an_order(mock):
    request = POST(f"{ORDERS}/{order(mock)}/capture", {"payment_source": CARD})
    assert matches_decline_field(mock, mock.decline(request, 201))
    same(issue(mock, request), "ORDER_ALREADY_CAPTURED")
    mock.expect({"order": 1})


def test_a_declined_authorization_is_denied(mock):
    assert matches_decline_field(mock, mock.decline(pay(CARD, "k", "AUTHORIZE"), 201))
    mock.expect({})
    assert not matches_decline_field(mock, mock.call(pay(CARD, "new", "AUTHORIZE"), 201))
    mock.expect({"order": 1})


def test_a_declined_wallet_gets_422_and_can_try_again(mock):
    for request in (pay(WALLET, "k"), POST(f"{ORDERS}/{order(mock)}/capture", {})):
        same(mock.decline(request, 422)["details.0.issue"], "INSTRUMENT_DECLINED")
        assert not matches_decline_field(mock, mock.call(request, 201))
    mock.expect({"order": 1, "capture": 2})


def test_an_invalid_order_gets_its_error_instead_of_a_decline(mock):
    same(mock.decline(pay(CARD, None), 400)["details.0.issue"], "PAYPAL_REQUEST_ID_REQUIRED")
    mock.decline(POST(f"{ORDERS}/UNKNOWN/capture", {"payment_source": CARD}), 404)


def test_a_refund_keeps_its_key_for_45_days(mock):
    request = refund(captured(mock), "1.00", key="k")
    first = mock.call(request, status=201)
    mock.advance("1079h")
    same(mock.call(request, status=200).json, first.json)
    mock.advance("2h")
    mock.call(request, status=201)
    same(mock.effects()["refund"], 2)


def test_an_order_keeps_its_key_for_6_hours(mock):
    request = POST(ORDERS, {"intent": "CAPTURE", "purchase_units": [{"amount": usd("1.00")}]}, headers={"PayPal-Request-Id": "k"})
    for wait, status in (("0s", 201), ("5h", 200), ("2h", 201)):
        mock.advance(wait)
        mock.call(request, status)
    mock.expect({"order": 2})


def test_refunds_end_at_the_captured_amount(mock):
    capture = captured(mock)
    mock.call(refund(capture, "6.10"))
    same(mock.get(f"/v2/payments/captures/{capture}")["status"], "PARTIALLY_REFUNDED")
    same(issue(mock, refund(capture, "6.10")), "REFUND_AMOUNT_EXCEEDED")
    same(mock.call(refund(capture))["amount"], usd("3.90"))
    same(issue(mock, refund(capture)), "CAPTURE_FULLY_REFUNDED")
    same(mock.get(f"/v2/payments/captures/{capture}")["status"], "REFUNDED")
    same(mock.effects()["refund"], 2)


def test_a_capture_from_outside_is_refunded_in_full_once(mock):
    mock.call(refund("OUTSIDE", "1.00", invoice_id="r1"))
    same(issue(mock, refund("OUTSIDE", "1.00", invoice_id="r1")), "DUPLICATE_INVOICE_ID")
    mock.post("/v2/payments/captures/OUTSIDE/refund")
    same(issue(mock, refund("OUTSIDE")), "CAPTURE_FULLY_REFUNDED")
    mock.expect({"refund": 2})


def test_a_malformed_amount_is_not_refunded(mock):
    same(mock.call(refund("C1", "1,00"), status=400)["name"], "INVALID_REQUEST")
    mock.expect({})
