"""Small shops, each with a flawed and a safe variant, or with a record of what the drill has sent."""

import json
import threading
import time
from functools import partial

from shop import Shop, at_most_once, claim, mail, serve, sql, stripe, transaction, user_of

COMPLETED = "checkout.session.completed"
MARKUP = "<script>alert(1)</script>"


def grant_once(name, user):
    with transaction() as run:
        if claim(name, run):
            run("UPDATE users SET credits = credits + 60 WHERE id = ?", user)


def note(*values):
    """Writes a line for the test, outside the database that the drill compares."""
    with open("notes.jsonl", "a") as file:
        file.write(json.dumps(values) + "\n")


class TwoGrants(Shop):
    """Two types of event grant the credits. Only `by_payment` has one claim for both."""

    def webhook(self, event, item):
        note(event["type"])
        if event["type"] in (COMPLETED, "payment_intent.succeeded"):
            payment = item.get("payment_intent") or item["id"]
            grant_once(payment if self.variant == "by_payment" else event["id"], user_of(item))


class OneGrant(Shop):
    """The variant names what grants the credits: the webhook under the event's id, the return page, or both under one claim."""

    def webhook(self, event, item):
        if event["type"] == COMPLETED and self.variant != "return_page":
            grant_once(event["id"] if self.variant == "webhook" else item["id"], user_of(item))

    def returned(self, session_id, headers):
        if self.variant != "webhook":
            grant_once(session_id, user_of(stripe(f"checkout/sessions/{session_id}")))


class CheckThenRead(Shop):
    """Checks the status, asks Stripe, and then grants: on the `page` alone, in `both` triggers, or in both with a `claim`."""

    def fulfil(self, session, reads):
        user = user_of(session)
        if sql("SELECT 1 FROM users WHERE id = ? AND status = 'free'", user):
            if reads:
                stripe(f"checkout/sessions/{session['id']}/line_items")
            if self.variant != "claim" or claim(session["id"]):
                sql("UPDATE users SET credits = credits + 60, status = 'paid' WHERE id = ?", user)

    def webhook(self, event, item):
        if event["type"] == COMPLETED:
            self.fulfil(item, reads=self.variant != "page")

    def returned(self, session_id, headers):
        self.fulfil(stripe(f"checkout/sessions/{session_id}"), reads=True)


class CheckInWorker(CheckThenRead):
    """The webhook leaves its work to a worker, which finds nothing to do if the buyer returns first."""

    def webhook(self, event, item):
        threading.Timer(0.5, self.fulfil, [item, False]).start()


class SlowCheck(CheckThenRead):
    """The webhook takes longer than a second to reach its check."""

    def webhook(self, event, item):
        time.sleep(1.5)
        super().webhook(event, item)


class HangsIfOvertaken(Shop):
    """A return page that loses the claim never responds, so nobody sees what it does in the end."""

    def returned(self, session_id, headers):
        if not sql("SELECT 1 FROM claims WHERE id = ?", session_id):
            user = user_of(stripe(f"checkout/sessions/{session_id}"))
            if claim(session_id):
                sql("UPDATE users SET credits = 60 WHERE id = ?", user)
            else:
                threading.Event().wait()

    def webhook(self, event, item):
        if claim(item["id"]):
            sql("UPDATE users SET credits = 60 WHERE id = ?", user_of(item))


class Receipt(OneGrant):
    """Also sends one receipt."""

    def webhook(self, event, item):
        super().webhook(event, item)
        if event["type"] == COMPLETED:
            at_most_once(f"receipt {item['id']}", partial(mail, item["customer_details"]["email"], "Your receipt"))


class Login(Shop):
    """The return page needs the cookie that /buy has set. A variant that is a URL is the origin of that page."""

    def prepare(self):
        super().prepare()
        if self.variant.startswith("http"):
            self.return_origin = self.variant

    def webhook(self, event, item):
        if event["type"] == COMPLETED:
            grant_once(item["id"], user_of(item))

    def returned(self, session_id, headers):
        cookie = headers.get("Cookie")
        note(cookie)
        return 200 if cookie else 401


class Plan(Shop):
    """Keeps a subscription's status: as any event `copies` it, as `new_events` have it, or as Stripe has it when it `fetches`."""

    mode = "subscription"

    def webhook(self, event, item):
        if event["type"].startswith("customer.subscription."):
            with transaction() as run:
                if self.variant == "fetches":
                    item = stripe(f"subscriptions/{item['id']}")
                if self.variant != "new_events" or claim(event["id"], run):
                    run("UPDATE users SET status = ? WHERE id = ?", item["status"], user_of(item))


class PlanOnReturn(Shop):
    """The webhook keeps the current status. The return page sets it too: as it `fetches` it, or to active, now or `later`."""

    mode = "subscription"

    def store(self, subscription_id):
        with transaction() as run:
            current = stripe(f"subscriptions/{subscription_id}")
            run("UPDATE users SET status = ? WHERE id = ?", current["status"], user_of(current))

    def webhook(self, event, item):
        if event["type"].startswith("customer.subscription."):
            self.store(item["id"])

    def returned(self, session_id, headers):
        session = stripe(f"checkout/sessions/{session_id}")
        if self.variant == "fetches":
            self.store(session["subscription"])
        elif self.variant == "later":
            if sql("SELECT 1 FROM users WHERE id = ? AND status = 'canceled'", user_of(session)):
                threading.Timer(0.5, sql, ["UPDATE users SET status = 'active' WHERE id = ?", user_of(session)]).start()
        elif session["payment_status"] == "paid":
            sql("UPDATE users SET status = 'active' WHERE id = ?", user_of(session))


class PlanWithCredits(Plan):
    """Also grants credits once for each invoice."""

    def webhook(self, event, item):
        super().webhook(event, item)
        if event["type"] == "invoice.paid":
            grant_once(item["id"], user_of(item))


class Careful(Shop):
    """Logs every event, welcomes the buyer, and gives credits and a receipt for each month. None of that is a duplicate."""

    mode = "subscription"
    tables = [*Shop.tables, "processed_events (id text PRIMARY KEY, type text)"]

    def webhook(self, event, item):
        if event["type"] == COMPLETED:
            at_most_once(item["id"], partial(mail, item["customer_details"]["email"], "Welcome"))
        if event["type"] == "invoice.paid":
            grant_once(f"credits {item['id']}", user_of(item))
            at_most_once(item["id"], partial(mail, item["customer_email"], "Your receipt"))
        sql("INSERT OR IGNORE INTO processed_events VALUES (?, ?)", event["id"], event["type"])


class OldVersion(Shop):
    """Uses an API version in which an invoice names its subscription. Another customer has subscribed before the drill."""

    mode, api_version = "subscription", "2024-06-20"

    def prepare(self):
        super().prepare()
        customer = stripe("customers", {"source": "tok_visa"})["id"]
        form = {"currency": "usd", "unit_amount": 500, "recurring[interval]": "month", "product_data[name]": "Basic"}
        self.other = stripe("subscriptions", {"customer": customer, "items[0][price]": stripe("prices", form)["id"]})["id"]

    def webhook(self, event, item):
        if event["type"] == "invoice.paid":
            other = stripe(f"subscriptions/{self.other}")
            note(event["api_version"], item["subscription"] == self.other, other["latest_invoice"], other["status"])
            grant_once(item["id"], user_of(item))


class TwoDoors(Shop):
    """/order and /confirm both grant the credits. Only `one_claim` has the same claim for both."""

    def grant(self, door, user):
        grant_once(user if self.variant == "one_claim" else f"{door} {user}", user)

    def post_order(self, body, headers):
        self.grant("order", body["order"])

    def post_confirm(self, body, headers):
        note(list(body), headers.get("X-Door"))
        self.grant("confirm", *body.values())


class OwnWebhook(Shop):
    """Charges at /order, and grants the credits when the mock's webhook comes. `refuses_first` then fails once for each event."""

    subscribed = ["charge.succeeded"]
    seen = set()

    def post_order(self, body, headers):
        stripe(
            "charges", {"amount": 900, "currency": "usd", "source": "tok_visa", "metadata[user]": body["order"]}, body["order"]
        )

    def webhook(self, event, item):
        if self.variant == "unguarded":
            sql("UPDATE users SET credits = credits + 60 WHERE id = ?", user_of(item))
        elif event["id"] in self.seen:
            grant_once(item["id"], user_of(item))
        else:
            self.seen.add(event["id"])
            return 500


class TwoOwnWebhooks(Shop):
    """Pays at /order. The variant names what grants the credits, each behind a claim of its own."""

    subscribed = ["charge.succeeded", "payment_intent.succeeded"]
    capture_method = "automatic"

    def post_order(self, body, headers):
        user = body["order"]
        form = {"amount": 900, "currency": "usd", "payment_method": "pm_card_visa", "payment_method_types[0]": "card"}
        form |= {"confirm": "true", "capture_method": self.capture_method, "metadata[user]": user}
        payment = stripe("payment_intents", form, user)["id"]
        if self.variant in ("order", "one_claim"):
            grant_once(payment, user)
        elif self.variant == "steps":
            sql("UPDATE users SET credits = 1 WHERE id = ? AND credits = 0", user)
        elif self.variant == "waits":
            while not sql("SELECT 1 FROM claims WHERE id = ?", payment):
                time.sleep(0.05)

    def webhook(self, event, item):
        is_charge, user = event["type"] == "charge.succeeded", user_of(item)
        if self.variant in ("one_claim", "waits"):
            grant_once(item.get("payment_intent") or item["id"], user)
        elif self.variant == "steps":
            sql("UPDATE users SET credits = 2 WHERE id = ?", user)
        elif self.variant == "webhooks" or is_charge:
            grant_once(event["id"], user)


class Captures(TwoOwnWebhooks):
    """A first webhook captures the payment, and the two that follow from that each grant the credits."""

    subscribed = ["payment_intent.amount_capturable_updated", "charge.captured", "payment_intent.succeeded"]
    capture_method = "manual"

    def webhook(self, event, item):
        if event["type"] != self.subscribed[0]:
            grant_once(event["id"], user_of(item))
        elif claim(event["id"]):
            stripe(f"payment_intents/{item['id']}/capture", {"amount_to_capture": 900}, item["id"])


class Broken(Shop):
    """The variant names what always fails."""

    def buy(self, user):
        if self.variant == "buy":
            raise LookupError("no price is configured")
        return super().buy(user)

    def webhook(self, event, item):
        if event["type"] == COMPLETED:
            raise LookupError("no such plan")


class Markup(Shop):
    """Writes markup to its database, with credits for every delivery."""

    def webhook(self, event, item):
        if event["type"] == COMPLETED:
            sql("UPDATE users SET credits = credits + 60, status = status || ? WHERE id = ?", MARKUP, user_of(item))


if __name__ == "__main__":
    serve(globals())
