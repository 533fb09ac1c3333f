import contextlib

import stripe

stripe.HTTPClient.INITIAL_DELAY = 0.01


def client(retries=0):
    """Without a key of the caller's, the SDK makes one for each call, and keeps it only for its own retries."""
    return stripe.StripeClient("sk_test_123", max_network_retries=retries).v1


def key(run, step):
    return {"idempotency_key": f"{step}-{run}"}


def payout(run):
    return {"amount": 700, "currency": "usd", "metadata": {"order": run}}


def transfer(run):
    return {"amount": 900, "currency": "usd", "destination": "acct_seller", "transfer_group": f"order-{run}"}


def payout_with_stable_key(run):
    client().payouts.create(payout(run), key(run, "payout") | {"stripe_account": "acct_seller"})


def payout_with_fresh_key(run):
    client().payouts.create(payout(run))


def payout_with_own_retries(run):
    client(retries=2).payouts.create(payout(run))


def transfer_with_stable_key(run):
    seller = client().accounts.retrieve("acct_seller")
    assert seller.payouts_enabled
    client().transfers.create(transfer(run), key(run, "transfer"))


def transfer_with_fresh_key(run):
    client().transfers.create(transfer(run))


def transfer_with_own_retries(run):
    client(retries=2).transfers.create(transfer(run))


def list_then_transfer(run):
    if not client().transfers.list({"transfer_group": f"order-{run}"}).data:
        client().transfers.create(transfer(run))


def reverse(run, options=None, retries=0):
    made = client().transfers.create(transfer(run), key(run, "transfer"))
    client(retries).transfers.reversals.create(made.id, {"amount": 200}, options)


def reversal_with_stable_key(run):
    reverse(run, key(run, "reversal"))


def reversal_with_fresh_key(run):
    reverse(run)


def reversal_with_own_retries(run):
    reverse(run, retries=2)


@contextlib.contextmanager
def unless_done(message):
    try:
        yield
    except stripe.InvalidRequestError as error:
        if message not in error.user_message:
            raise


def full_reversal_with_fresh_key(run):
    made = client().transfers.create(transfer(run), key(run, "transfer"))
    with unless_done("is already fully reversed"):
        client().transfers.reversals.create(made.id)


def cancel_with_fresh_key(run):
    made = client().payouts.create(payout(run), key(run, "payout"))
    with unless_done("only be canceled while they are pending"):
        client().payouts.cancel(made.id)
    assert client().payouts.retrieve(made.id).status == "canceled"


def payout_reversal_with_stable_key(run):
    made = client().payouts.create(payout(run), key(run, "payout"))
    assert client().payouts.reverse(made.id, {}, key(run, "reversal")).original_payout == made.id
