"""Public incidents, rebuilt. `flawed` has the reported logic, `claims_events` also claims each event, and `repaired` is safe."""

import contextlib
import json
import os
import threading
import time
from functools import partial

from shop import Shop, at_most_once, call, claim, mail, serve, sql, stripe, transaction


class Incident(Shop):
    tables = []

    def sign_up(self, user):
        pass


class ReturnPageAndWebhook(Incident):
    """The return page and the webhook each look at the order, confirm it and mail it. After pretix/pretix#1166."""

    def confirm(self, session_id):
        send = partial(mail, "buyer@example.com", f"Payment received {session_id}")
        if self.variant == "repaired":
            at_most_once(session_id, send)
        elif not sql("SELECT id FROM claims WHERE id = ?", session_id):
            send()
            claim(session_id)

    def returned(self, session_id, headers):
        self.confirm(session_id)

    def webhook(self, event, item):
        if event["type"] != "checkout.session.completed":
            return
        if self.variant == "claims_events":
            at_most_once(event["id"], partial(self.confirm, item["id"]))
        else:
            self.confirm(item["id"])


class UnguardedWebhook(Incident):
    """A checkout charges under a key, and the charge's webhook mails the receipt with no guard. After pay-rails/pay#612.

    `alerting` reports a failed email to a person, and has no guard either.
    """

    subscribed = ["charge.succeeded"]

    def post_order(self, body, headers):
        form = {"amount": 900, "currency": "usd", "source": "tok_visa", "metadata[order]": body["order"]}
        stripe("charges", form, body["order"])

    def webhook(self, event, item):
        order = item["metadata"]["order"]
        send = partial(mail, "buyer@example.com", f"Receipt {order}")
        if self.variant == "repaired":
            return at_most_once(order, send)
        try:
            send()
        except OSError:
            if self.variant == "flawed":
                raise
            mail("operator@example.com", f"Please check {order}", "The outcome is unknown.")


class TwoReceipts(Incident):
    """Two types of event each send the receipt. After makerspace/makeradmin#666."""

    def webhook(self, event, item):
        if event["type"] in ("charge.succeeded", "payment_intent.succeeded"):
            payment = item.get("payment_intent") or item["id"]
            send = partial(mail, "member@example.com", f"Receipt {payment}")
            if self.variant == "flawed":
                send()
            else:
                at_most_once(payment if self.variant == "repaired" else event["id"], send)


class WebhookOvertakes(Incident):
    """The webhook completes an order while the checkout waits for Stripe, and then the checkout reduces the stock again.

    After Automattic/woocommerce-payments#8292. The key and the lock against a second checkout are assumed.
    """

    tables = ["orders (id text PRIMARY KEY, reduced int)", "stock (item text, units int)"]
    subscribed = ["payment_intent.succeeded"]
    locks = {}

    def prepare(self):
        super().prepare()
        sql("INSERT INTO stock SELECT 'mug', 1000 WHERE NOT EXISTS (SELECT * FROM stock)")

    def reduce(self, order, even_if_reduced=False):
        with transaction() as run:
            if run("UPDATE orders SET reduced = 1 WHERE id = ? AND reduced = 0 RETURNING id", order) or even_if_reduced:
                run("UPDATE stock SET units = units - 1 WHERE item = 'mug'")

    def webhook(self, event, item):
        # Real webhooks usually come after the response.
        time.sleep(0.7)
        self.reduce(item["metadata"]["order"])

    def post_order(self, body, headers):
        order = body["order"]
        with self.locks.setdefault(order, threading.Lock()):
            sql("INSERT INTO orders VALUES (?, 0) ON CONFLICT DO NOTHING", order)
            if sql("SELECT id FROM orders WHERE id = ? AND reduced = 0", order):
                form = {"amount": 900, "currency": "usd", "payment_method": "pm_card_visa", "metadata[order]": order}
                stripe("payment_intents", {**form, "confirm": "true", "off_session": "true"}, order, timeout=70)
                self.reduce(order, self.variant == "flawed")


class TwoPaymentRows(Incident):
    """The charge and the invoice each record the payment, under their own ids. After restrictcontentpro/restrict-content-pro#325.

    `flawed` looks for the id before it inserts. The others have a unique index, which is their claim.
    """

    mode = "subscription"
    tables = ["payments (transaction_id text, member text)"]

    def prepare(self):
        super().prepare()
        if self.variant != "flawed":
            sql("CREATE UNIQUE INDEX IF NOT EXISTS once ON payments (transaction_id)")

    def webhook(self, event, item):
        event = stripe(f"events/{event['id']}")
        paid = event["data"]["object"]
        is_recorded = event["type"] == "invoice.payment_succeeded"
        is_recorded |= event["type"] == "charge.succeeded" and self.variant != "repaired"
        if is_recorded and (self.variant != "flawed" or not sql("SELECT 1 FROM payments WHERE transaction_id = ?", paid["id"])):
            sql("INSERT INTO payments VALUES (?, ?) ON CONFLICT DO NOTHING", paid["id"], paid["customer"])


class CloseWithComment(Incident):
    """One click sends two events, whose tasks each find no comment and post one. After openedx/openedx-webhooks#277."""

    locks = {}

    def task(self, number):
        url = f"{os.environ['ACKDROP_URL']}/forge/pulls/{number}/comments"
        lock = self.locks.setdefault(number, threading.Lock()) if self.variant == "repaired" else contextlib.nullcontext()
        for _ in range(3):
            with contextlib.suppress(OSError), lock:
                if not call(url):
                    call(url, json.dumps({"body": "Please fill in our survey."}), {"Content-Type": "application/json"}, 30)
                return
            time.sleep(0.3)

    def post_hook(self, event, headers):
        if self.variant != "claims_events" or claim(event["id"]):
            threading.Thread(target=self.task, args=[event["number"]], daemon=True).start()
        return 202


if __name__ == "__main__":
    serve(globals())
