from harness import same
from messages import POST

TEST = "https://checkout-test.adyen.com/v71/payments"
LIVE = "https://1797a841-shop-checkout-live.adyenpayments.com/checkout/v71/payments"


def payment(url=TEST, value=1000, key=None):
    body = {
        "amount": {"currency": "EUR", "value": value},
        "merchantAccount": "Shop",
        "reference": "17",
        "paymentMethod": {"type": "scheme"},
    }
    return POST(url, body, headers={"Idempotency-Key": key})


def test_a_payment_at_a_live_host_is_counted(mock):
    mock.lose(payment(LIVE))
    same(mock.call(payment(LIVE))["resultCode"], "Authorised")
    same(mock.last()["operation"], "payments.create")
    mock.expect({"payment": 2}, duplicates=1)
    same(mock.unmodelled(), [])


def test_the_key_is_echoed_in_the_first_response_and_in_a_replay(mock):
    first, second = mock.call(payment(LIVE, key="k")), mock.call(payment(LIVE, key="k"))
    same([response.headers["idempotency-key"] for response in (first, second)], ["k", "k"])
    same(second.json, first.json)
    mock.expect({"payment": 1}, replayed=1)
    same(mock.call(payment()).headers["idempotency-key"], None)


def test_a_key_with_another_body_gets_the_first_response(mock):
    first = mock.call(payment(key="k"))
    same(mock.call(payment(value=2000, key="k")).json, first.json)
    mock.expect({"payment": 1}, replayed=1)


def test_a_key_has_at_most_64_characters(mock):
    mock.call(payment(key="k" * 64))
    same(mock.call(payment(key="k" * 65), status=400)["errorType"], "validation")
    mock.expect({"payment": 1})


def test_a_decline_has_a_success_status_and_is_told_by_its_result_code(mock):
    same(mock.decline(payment(key="k"), 200)["resultCode"], "Refused")
    same(mock.last()["summary"]["decline_field"], ["resultCode", "Refused", "Error", "Cancelled"])
    same(mock.call(payment(key="k"))["resultCode"], "Refused")
    mock.expect({}, replayed=1)


def test_a_refund_is_marked(mock):
    mock.marked(POST(f"{LIVE}/PSP1/refunds", {"merchantAccount": "Shop", "amount": {"currency": "EUR", "value": 1}}))
