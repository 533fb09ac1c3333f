from harness import same
from messages import POST

KEY = "9b2f6a0e-3c4d-4e5f-8a9b-0c1d2e3f4a5b"


def send(*to, **headers):
    email = {"sender": {"email": "shop@example.com"}, "subject": "Receipt", "textContent": "t", "headers": headers}
    return POST("/v3/smtp/email", email | {"to": [{"email": address} for address in to or ["b@example.com"]]})


def test_a_repeated_key_is_an_error_for_30_minutes(mock):
    mock.lose(send(idempotencyKey=KEY))
    same(mock.call(send(idempotencyKey=KEY), 400)["code"], "duplicate_parameter")
    mock.expect({"email": 1}, duplicates=0)
    mock.advance("31m")
    mock.call(send(idempotencyKey=KEY), 201)
    mock.expect({"email": 2}, duplicates=1)


def test_a_key_must_be_a_uuid(mock):
    for _ in range(2):
        same(mock.call(send(idempotencyKey="order-17"), 400)["code"], "invalid_parameter")
    mock.expect({})


def test_another_spelling_of_the_key_is_marked(mock):
    for _ in range(2):
        mock.marked(send(**{"Idempotency-Key": KEY}))
    mock.expect({"email": 2})


def test_each_recipient_has_an_entry(mock):
    id = mock.call(send("a@example.com", "b@example.com"))["messageId"]
    mock.call(send("c@example.com"))
    same(mock.get("/v3/smtp/emails", query={"messageId": id})["transactionalEmails.*.email"], ["a@example.com", "b@example.com"])
    same(mock.get("/v3/smtp/emails?email=b@example.com")["transactionalEmails.*.email"], ["b@example.com"])
    same(mock.get("/v3/smtp/statistics/events?email=b@example.com&event=delivered")["events.*.event"], ["delivered"])


def test_the_sandbox_sends_nothing(mock):
    assert mock.call(send(**{"X-Sib-Sandbox": "drop"}), 201)["messageId"]
    mock.expect({})
    same(mock.inbox(), [])
