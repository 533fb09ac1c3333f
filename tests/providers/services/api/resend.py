from harness import same
from messages import GET, POST


def email(to="b@example.com"):
    return {"from": "shop@example.com", "to": to, "subject": "Receipt", "text": "t"}


def keyed(path, body, key="k"):
    return POST(path, body, headers={"idempotency-key": key})


def test_a_key_holds_only_for_emails_and_batches(mock):
    for request in (keyed("/emails", email()), keyed("/emails/batch", [email("c@example.com"), email("d@example.com")])):
        same(mock.call(request).json, mock.call(request).json)
    mock.expect({"email": 3}, replayed=2, duplicates=0)
    for _ in range(2):
        mock.marked(keyed("/broadcasts", {"segment_id": "s", "from": "shop@example.com", "subject": "News"}))
    mock.expect({"email": 3, "request": 2}, replayed=2, duplicates=1)


def test_a_key_has_at_most_256_characters(mock):
    mock.call(keyed("/emails", email(), "k" * 256))
    same(mock.call(keyed("/emails", email(), "k" * 257), 400)["name"], "invalid_idempotency_key")
    mock.expect({"email": 1})


def test_pages_go_both_ways_from_the_newest(mock):
    ids = mock.post("/emails/batch", [email(f"{n}@example.com") for n in range(4)])["data.*.id"][::-1]
    for query, expected, has_more in [
        ({}, ids[:2], True),
        ({"after": ids[1]}, ids[2:], False),
        ({"before": ids[3]}, ids[1:3], True),
        ({"before": ids[1]}, ids[:1], False),
    ]:
        page = mock.get("/emails", query=query | {"limit": 2})
        same((page["data.*.id"], page["has_more"]), (expected, has_more))


def test_received_emails_are_marked(mock):
    mock.marked(GET("/emails/receiving"))
