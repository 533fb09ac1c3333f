from harness import same
from messages import GET, POST

PAYOUT = {"amount": 700, "currency": "usd"}
TRANSFER = {"amount": 900, "currency": "usd", "destination": "acct_1"}


def changes(mock):
    return [(change["kind"], change["action"], change["category"]) for change in mock.last()["summary"]["changes"]]


def test_keys_are_enforced_for_each_account(mock):
    for path, form in ("/v1/payouts", PAYOUT), ("/v1/transfers", TRANSFER):
        key = {"idempotency-key": path}
        first = mock.post(path, form=form, headers=key)
        same(mock.post(path, form=form, headers=key).text, first.text)
        same(mock.post(path, form=form | {"amount": 1}, headers=key, status=400)["error.type"], "idempotency_error")
        mock.post(path, form=form, headers=key | {"stripe-account": "acct_2"})
    mock.expect({"payout": 2, "transfer": 2}, replayed=2, duplicates=0)


def test_a_repeat_without_a_key_moves_money_again(mock):
    transfer = mock.post("/v1/transfers", form=TRANSFER | {"amount": 500})["id"]
    for kind, request in {
        "payout": POST("/v1/payouts", form=PAYOUT),
        "transfer": POST("/v1/transfers", form=TRANSFER),
        "transfer_reversal": POST(f"/v1/transfers/{transfer}/reversals", form={"amount": 100}),
    }.items():
        mock.call(request)
        mock.call(request)
        same(changes(mock), [(kind, "created", "money")])
    mock.expect({"payout": 2, "transfer": 3, "transfer_reversal": 2}, duplicates=3)


def test_what_is_not_modelled_is_marked(mock):
    same(mock.marked(GET("/v1/topups")).status, 404)
    same(mock.marked(POST("/v1/topups", form=PAYOUT)).status, 404)
    same(mock.marked(GET("/v1/invoices?customer_account=acct_1")).status, 200)
    same(mock.marked(POST("/v1/payouts", form=PAYOUT | {"payout_method": "fa_1"})).status, 400)
    mock.expect({})
