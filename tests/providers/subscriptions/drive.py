"""Takes each program through a subscription, with an ackdrop of its own.

drive.py [NAME…]
"""

import os
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from unittest import TestCase

from runner import IS_FULL, check, finish, in_parallel, report
from scene import Scope, equal, step
from serving import ENV, Ackdrop

HERE = Path(__file__).resolve().parent
SDKS = os.environ["SDK_FOLDER"]

# The effects that the stories share.
CHECKOUT = Counter(webhook_endpoint=1, checkout_session=1, checkout_session_complete=1, charge=1)
COLLECTION = Counter(invoice_finalize=1, invoice_pay=1, charge=1)
RENEWAL = Counter(subscription_cycle=1) + COLLECTION

SHOP_EVENTS = {
    "billing_portal.session.created": 1,
    "charge.succeeded": 1,
    "checkout.session.completed": 1,
    "customer.created": 1,
    "customer.subscription.created": 1,
    # The plan, the card, the cancellation and its withdrawal.
    "customer.subscription.updated": 4,
    "customer.updated": 1,
    "invoice.created": 1,
    "invoice.finalized": 1,
    "invoice.paid": 1,
    "invoice.payment_succeeded": 1,
    "invoice.updated": 1,
    "invoice_payment.paid": 1,
    # The prorations of the old and the new plan.
    "invoiceitem.created": 2,
    "payment_intent.created": 1,
    "payment_intent.succeeded": 1,
    "payment_method.attached": 2,
}


def run_steps(*command):
    """Runs a program that prints the name of each step that passes."""
    ended = subprocess.run(command, env=ENV, capture_output=True, text=True, timeout=300, check=False)
    for name in ended.stdout.splitlines():
        report(name, True)
    assert ended.returncode == 0, ended.stderr


def browser(scope):
    with scope.site("node", f"{SDKS}/shop.mjs") as shop:
        run_steps("node", f"{SDKS}/buyer.mjs", shutil.which("chromium"), shop.site, scope.url)
        with step("browser: the shop gets exactly the events of these steps"):
            scope.await_webhooks()
            equal(shop.get("/state")["events"], SHOP_EVENTS)
        with step("browser: the renewal charges the new card for the new plan, and for the rest of the first month"):
            scope.pass_a_month()
            scope.await_webhooks()
            first, second = scope.list("charges")
            equal([each["payment_method_details"]["card"]["last4"] for each in (first, second)], ["4242", "4444"])
            equal([first["amount"], second["amount"]], [1000, 2500 + 1500])
    portal = Counter(billing_portal_session=1, subscription_update=3, payment_method_attach=1, customer_update=1)
    scope.expect_effects(Counter(price=2) + CHECKOUT + portal + RENEWAL)


def dj_stripe(scope):
    rows = {
        "subscribers": ["ada"],
        "sessions": ["complete"],
        "subscriptions": [{"status": "active", "ends": False}],
        "items": [1000],
        "invoices": [["paid", 1000]],
        "charges": [["succeeded", "10.00"]],
        "cards": ["4242"],
        "unprocessed": [],
    }

    def expect_rows(**changes):
        rows.update(changes)
        scope.await_webhooks()
        equal(ada.get("/state"), {"rows": rows, "events": scope.accepted_webhooks()})

    with scope.site(f"{os.environ['DJ_STRIPE_FOLDER']}/bin/python", "-B", HERE / "dj_stripe_site.py") as ada:
        with step("dj-stripe: webhooks fill the database after Checkout"):
            scope.pay(ada, ada.post("/checkout")["url"])
            expect_rows()
        with step("dj-stripe: a renewal adds an invoice and a charge"):
            scope.pass_a_month()
            expect_rows(invoices=[["paid", 1000]] * 2, charges=[["succeeded", "10.00"]] * 2)
        with step("dj-stripe: a cancellation in the portal leaves the subscription active"):
            ada.submit(ada.post("/portal")["url"] + "/cancel")
            expect_rows(subscriptions=[{"status": "active", "ends": True}])
        with step("dj-stripe: the subscription ends with its period"):
            scope.pass_a_month()
            expect_rows(subscribers=[], subscriptions=[{"status": "canceled", "ends": True}])
    portal = Counter(billing_portal_session=1, subscription_update=1, subscription_cancel=1)
    scope.expect_effects(Counter(price=1, customer=1) + CHECKOUT + RENEWAL + portal)


def better_auth(scope):
    row = {}

    def expect_row(hooks, **changes):
        """Checks the subscription's row, and which of the plugin's hooks have run since the last check."""
        row.update(changes)
        all_hooks.extend(hooks)
        scope.await_webhooks()
        state = ada.get("/state")
        (found,) = state["subscriptions"]
        equal({name: found[name] for name in row}, row)
        equal((state["hooks"], state["logged"]), (all_hooks, []))

    def act(action, **body):
        return ada.post(f"/api/auth/subscription/{action}", returnUrl="/account", **body)

    all_hooks = []
    with scope.site("node", f"{os.environ['BETTER_AUTH_FOLDER']}/better_auth_site.mjs") as ada:
        with step("better-auth: signing up makes a customer"):
            ada.post("/api/auth/sign-up/email", name="Ada", email="ada@example.com", password="correct horse")
            (customer,) = scope.list("customers")
            equal([user["stripeCustomerId"] for user in ada.get("/state")["users"]], [customer["id"]])
        with step("better-auth: Checkout activates the plan"):
            equal(scope.pay(ada, act("upgrade", plan="basic", successUrl="/thanks")["url"]), f"{ada.site}/thanks")
            (subscription,) = scope.list("subscriptions")
            expect_row(["complete"], stripeSubscriptionId=subscription["id"], status="active", plan="basic", seats=1)
        with step("better-auth: the portal confirms another plan with more seats"):
            equal(ada.submit(act("upgrade", plan="pro", seats=2)["url"] + "/update"), f"{ada.site}/account")
            expect_row(["update"], plan="pro", seats=2)
            period_end = ada.get("/state")["subscriptions"][0]["periodEnd"]
        with step("better-auth: the portal cancels the plan"):
            ada.submit(act("cancel")["url"] + "/cancel")
            expect_row(["cancel", "update"], cancelAt=period_end)
        with step("better-auth: a second cancellation gets the error that the plugin looks for"):
            TestCase().assertRaisesRegex(AssertionError, "already set to be canceled", act, "cancel")
        with step("better-auth: the site restores the plan"):
            act("restore")
            expect_row(["update"], cancelAt=None)
            (subscription,) = scope.list("subscriptions")
            equal([subscription["cancel_at"], subscription["canceled_at"]], [None, None])
        with step("better-auth: a plan that is cancelled on the portal's home page ends with its period"):
            ada.submit(act("billing-portal")["url"] + "/cancel")
            expect_row(["cancel", "update"], cancelAt=period_end)
            scope.pass_a_month()
            expect_row(["deleted"], status="canceled")
        with step("better-auth: a last invoice collects the prorations of the plan change"):
            equal([each["amount"] for each in scope.list("charges")], [1000, 2 * 2500 - 1000])
    portal = Counter(billing_portal_session=3, subscription_update=4, subscription_cancel=1)
    scope.expect_effects(
        Counter(price=2, customer=1) + CHECKOUT + portal + COLLECTION, rejected=["billing_portal.sessions.create"]
    )


def old_sdk(scope):
    run_steps(*scope.env, "node", f"{SDKS}/old_sdk.mjs")
    portal = Counter(billing_portal_session=1, subscription_update=1)
    scope.expect_effects(Counter(price=1, coupon=1, subscription_update=1) + CHECKOUT + RENEWAL + portal)


def run(name):
    with Ackdrop() as ackdrop:
        check(f"{name}: the whole story has its exact effects", CASES[name], Scope(ackdrop))


CASES = {"browser": browser}
if IS_FULL:
    CASES |= {"dj-stripe": dj_stripe, "better-auth": better_auth, "stripe-node 16": old_sdk}

if __name__ == "__main__":
    in_parallel(run, [name for name in CASES if any(part in name for part in sys.argv[1:] or [""])], 2)
    finish()
