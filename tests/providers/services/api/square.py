from harness import same
from messages import GET, POST

LINES = [{"name": "Tea", "quantity": "2", "base_price_money": {"amount": 250, "currency": "USD"}}]
ORDER = {"location_id": "L1", "line_items": LINES}


def usd(amount):
    return {"amount": amount, "currency": "USD"}


def payment(key="k", amount=500, **more):
    return POST("/v2/payments", {"idempotency_key": key, "source_id": "cnon:ok", "amount_money": usd(amount)} | more)


def refund(payment_id, key, amount):
    return POST("/v2/refunds", {"idempotency_key": key, "payment_id": payment_id, "amount_money": usd(amount)})


def error(mock, request, status=400):
    return mock.call(request, status)["errors.0.code"]


def test_a_retry_with_the_key_pays_once(mock):
    mock.lose(payment())
    same(mock.call(payment())["payment.status"], "COMPLETED")
    same(error(mock, payment(amount=501)), "IDEMPOTENCY_KEY_REUSED")
    mock.expect({"payment": 1}, replayed=1, duplicates=0)


def test_the_order_of_fields_does_not_matter_under_a_key(mock):
    first = mock.call(payment())
    reordered = {"amount_money": {"currency": "USD", "amount": 500}, "source_id": "cnon:ok", "idempotency_key": "k"}
    same(mock.post("/v2/payments", reordered).json, first.json)
    mock.expect({"payment": 1}, replayed=1)


def test_the_length_of_a_key_is_limited_for_each_endpoint(mock):
    def order(key):
        return POST("/v2/orders", {"idempotency_key": key, "order": ORDER})

    for write, limit in ((payment, 45), (lambda key: refund("P1", key, 1), 45), (order, 192)):
        rejected = mock.call(write("k" * (limit + 1)), status=400)
        same((rejected["errors.0.code"], rejected["errors.0.field"]), ("VALUE_TOO_LONG", "idempotency_key"))
        mock.call(write("k" * limit))
    mock.expect({"payment": 1, "refund": 1, "order": 1})


def test_lists_and_searches_lag_but_reads_by_id_do_not(mock):
    for write, kind, searches in (
        (payment(), "payment", [GET("/v2/payments")]),
        (refund("P1", "k", 1), "refund", [GET("/v2/refunds")]),
        (POST("/v2/customers", {"given_name": "Ann"}), "customer", [GET("/v2/customers"), POST("/v2/customers/search", {})]),
    ):
        id = mock.call(write)[f"{kind}.id"]
        assert mock.last()["summary"]["search_lags"], f"a drill would not let the search for a {kind} lag"
        mock.admin("POST", "/_search_lag", {"ids": [id], "lag": "1h"})
        same([mock.call(search).get(f"{kind}s") or [] for search in searches], [[]] * len(searches))
        mock.get(f"/v2/{kind}s/{id}")
        mock.advance("61m")
        same([mock.call(search)[f"{kind}s.*.id"] for search in searches], [[id]] * len(searches))


def test_payments_are_listed_by_time_and_total(mock):
    old = mock.call(payment("a"))["payment.id"]
    mock.advance("1h")
    new, tipped = mock.call(payment("b"))["payment"], mock.call(payment("c", tip_money=usd(50)))["payment.id"]
    for query, ids in (
        ({}, [tipped, new["id"], old]),
        ({"sort_order": "ASC"}, [old, new["id"], tipped]),
        ({"begin_time": new["created_at"], "total": 500}, [new["id"]]),
        ({"total": 550}, [tipped]),
    ):
        same(mock.get("/v2/payments", query=query)["payments.*.id"], ids, query)
    same(mock.unmodelled(), [])
    mock.marked(GET("/v2/payments?last_4=1111"))
    mock.marked(GET("/v2/payments?location_id=L7"))


def test_look_ups_by_post_are_reads(mock):
    same(mock.post("/v2/customers/search", {"query": {"filter": {"email_address": {"exact": "a@example.com"}}}}).json, {})
    same(mock.post("/v2/orders/search", {"location_ids": ["L1"]}).json, {})
    same(mock.post("/v2/orders/batch-retrieve", {"order_ids": ["x"]})["orders"], [])
    same(mock.post("/v2/orders/calculate", {"order": ORDER})["order.total_money"], usd(500))
    same(mock.unmodelled(), [])
    mock.marked(POST("/v2/orders/calculate", {"order": ORDER | {"taxes": [{"percentage": "9"}]}}))
    mock.marked(POST("/v2/customers/search", {"query": {"filter": {"group_ids": {"any": ["G1"]}}}}))
    mock.marked(POST("/v2/catalog/search", {}))
    mock.marked(POST("/v2/catalog/batch-retrieve", {"object_ids": ["x"]}))
    mock.expect({}, read=8)


def test_refunds_end_at_the_total_and_show_in_the_payment(mock):
    paid = mock.call(payment())["payment.id"]
    ids = [mock.call(refund(paid, "a", 300))["refund.id"]]
    same(error(mock, refund(paid, "b", 300)), "REFUND_AMOUNT_INVALID")
    ids.append(mock.call(refund(paid, "c", 200))["refund.id"])
    for shown in (mock.get(f"/v2/payments/{paid}")["payment"], mock.get("/v2/payments")["payments.0"]):
        same((shown["refunded_money"], shown["refund_ids"]), (usd(500), ids))
    mock.expect({"payment": 1, "refund": 2})


def test_a_payment_is_cancelled_by_its_key(mock):
    held, other = (mock.call(payment(key, autocomplete=False, note=key))["payment.id"] for key in "ab")
    mock.call(payment("done"))
    for key in ("a", "a", "unknown"):
        same(mock.post("/v2/payments/cancel", {"idempotency_key": key}).json, {})
    same([mock.get(f"/v2/payments/{id}")["payment.status"] for id in (held, other)], ["CANCELED", "APPROVED"])
    same(error(mock, POST("/v2/payments/cancel", {"idempotency_key": "done"})), "BAD_REQUEST")
    same(error(mock, POST(f"/v2/payments/{held}/complete", {})), "BAD_REQUEST")
    same(mock.post(f"/v2/payments/{other}/cancel")["payment.status"], "CANCELED")
    mock.expect({"payment": 3, "payment_cancel": 2}, duplicates=0, refused=2)


def test_an_order_shows_that_it_is_paid(mock):
    order = mock.post("/v2/orders", {"order": ORDER})["order"]
    same((order["state"], order["total_money"]), ("OPEN", usd(500)))
    paid = mock.call(payment(order_id=order["id"]))["payment.id"]
    shown = mock.get(f"/v2/orders/{order['id']}")
    same((shown["order.state"], shown["order.tenders.*.payment_id"]), ("COMPLETED", [paid]))
    for state, ids in (("OPEN", None), ("COMPLETED", [order["id"]])):
        search = {"location_ids": ["L1"], "return_entries": True, "query": {"filter": {"state_filter": {"states": [state]}}}}
        same(mock.post("/v2/orders/search", search).get("order_entries.*.order_id"), ids)
    same(mock.unmodelled(), [])
    mock.marked(payment("again", order_id=order["id"]))


def test_a_customer_without_a_key_is_created_twice(mock):
    for _ in range(2):
        mock.post("/v2/customers", {"email_address": "a@example.com"})
    mock.expect({"customer": 2}, duplicates=1)


def test_an_old_version_of_a_customer_is_rejected(mock):
    path = "/v2/customers/" + mock.post("/v2/customers", {"given_name": "Ann", "address": {"country": "US"}})["customer.id"]
    change = {"address": {"locality": "Austin"}, "version": 0}
    same(mock.put(path, change)["customer.address"], {"country": "US", "locality": "Austin"})
    mock.put(path, change, status=409)
    mock.delete(f"{path}?version=0", status=409)
    mock.delete(f"{path}?version=1")
    mock.expect({"customer": 1, "customer_update": 1, "customer_delete": 1})


def test_malformed_amounts_are_rejected(mock):
    same(error(mock, payment(tip_money=usd("1"))), "EXPECTED_INTEGER")
    same(error(mock, refund("P1", "k", 1.5)), "EXPECTED_INTEGER")
    for path in ("/v2/orders", "/v2/orders/calculate"):
        for wrong in ({"quantity": "two"}, {"base_price_money": usd("2.50")}):
            same(error(mock, POST(path, {"order": ORDER | {"line_items": [LINES[0] | wrong]}})), "INVALID_VALUE")
    mock.expect({})


def test_a_decline_uses_up_its_key(mock):
    declined = mock.decline(payment(), 402)
    same((declined["errors.0.code"], declined["payment.status"]), ("GENERIC_DECLINE", "FAILED"))
    same(mock.call(payment(), 402).json, declined.json)
    same(error(mock, payment(source_id="cnon:other")), "IDEMPOTENCY_KEY_REUSED")
    mock.expect({}, accepted=0, replayed=1)
    same(mock.call(payment("new", source_id="cnon:other"))["payment.status"], "COMPLETED")
    mock.expect({"payment": 1}, duplicates=0)


def test_an_invalid_payment_leaves_its_key_free(mock):
    same(error(mock, payment(tip_money=usd("1"))), "EXPECTED_INTEGER")
    mock.call(payment())
    mock.expect({"payment": 1})


def test_a_declined_payment_is_found_and_stays_failed(mock):
    failed = mock.decline(payment(), 402)["payment"]
    path = f"/v2/payments/{failed['id']}"
    for request in (POST(f"{path}/complete", {}), POST(f"{path}/cancel", {}), refund(failed["id"], "r", 1)):
        mock.call(request, 400)
    mock.post("/v2/payments/cancel", {"idempotency_key": "k"})
    same((mock.get(path)["payment"], mock.get("/v2/payments")["payments"]), (failed, [failed]))
    mock.expect({})
