"""The objects that both servers are asked for: how ours is made, and where both show it."""

import json

CARD = {"number": "4242424242424242", "exp_month": 12, "exp_year": 2034, "cvc": "123"}


class World:
    """Makes each object once, and those that it needs before it."""

    def __init__(self, ours):
        self.ours = ours
        self.known = {}

    def __getattr__(self, name):
        if name.startswith("_") or name not in RECIPES:
            raise AttributeError(name)
        if name not in self.known:
            self.known[name] = RECIPES[name](self)
        return self.known[name]

    def post(self, path, **params):
        return self.ours.made(path, **params)


def _customer(w):
    customer = w.post("/v1/customers", email="oracle@example.com", name="Oracle", source="tok_visa",
                      address={"line1": "1 Street", "city": "Town", "country": "US", "postal_code": "12345", "state": "CA"},
                      shipping={"name": "Oracle", "address": {"line1": "1 Street", "country": "US"}},
                      metadata={"order": "17"})
    method = w.post("/v1/payment_methods", type="card", card=CARD)
    w.known["kept_method"] = w.post(f"/v1/payment_methods/{method['id']}/attach", customer=customer["id"])
    w.post(f"/v1/customers/{customer['id']}", invoice_settings={"default_payment_method": method["id"]})
    return customer


def _disputed(w):
    charge = w.post("/v1/charges", amount=2000, currency="usd", source="tok_createDispute")
    status, page = w.ours.call("GET", "/v1/disputes", {"charge": charge["id"]})
    return page["data"][0]


def _transaction(w):
    return w.ours.call("GET", f"/v1/balance_transactions/{w.charge['balance_transaction']}")[1]


PLAN = {"amount": 900, "currency": "usd", "interval": "month", "product": {"name": "Plan"}}


def _subscription(w):
    return w.post("/v1/subscriptions", customer=w.customer["id"], items=[{"price": w.recurring["id"]}])


def _item(w):
    return w.subscription["items"]["data"][0]


def _event(w):
    w.customer
    return w.ours.call("GET", "/v1/events", {"limit": 1})[1]["data"][0]


def _source_card(w):
    return w.ours.call("GET", f"/v1/customers/{w.customer['id']}/sources")[1]["data"][0]


def _invoice(w):
    w.invoiceitem
    return w.post("/v1/invoices", customer=w.customer["id"], pending_invoice_items_behavior="include")


def _invoice_payment(w):
    w.post("/v1/invoiceitems", customer=w.customer["id"], amount=800, currency="usd")
    invoice = w.post("/v1/invoices", customer=w.customer["id"], pending_invoice_items_behavior="include")
    w.post(f"/v1/invoices/{invoice['id']}/pay")
    return w.ours.call("GET", "/v1/invoice_payments", {"invoice": invoice["id"]})[1]["data"][0]


def _portal_configuration(w):
    products = [{"product": w.product["id"], "prices": [w.recurring["id"]]}]
    features = {
        "customer_update": {"enabled": True, "allowed_updates": ["email", "tax_id"]},
        "invoice_history": {"enabled": True},
        "payment_method_update": {"enabled": True},
        "subscription_cancel": {"enabled": True, "cancellation_reason": {"enabled": True, "options": ["unused", "other"]}},
        "subscription_update": {"enabled": True, "default_allowed_updates": ["price", "quantity"], "products": products},
    }
    return w.post("/v1/billing_portal/configurations", features=features, business_profile={"headline": "Plans"})


# What a checkout session and a payment link can both ask of the buyer.
OPTIONS = {
    "automatic_tax": {"enabled": True},
    "tax_id_collection": {"enabled": True},
    "invoice_creation": {"enabled": True, "invoice_data": {"description": "Order 17", "metadata": {"order": "17"}}},
    "custom_fields": [
        {"key": "size", "type": "dropdown", "label": {"type": "custom", "custom": "Size"},
         "dropdown": {"options": [{"label": "Small", "value": "s"}]}},
        {"key": "floor", "type": "numeric", "label": {"type": "custom", "custom": "Floor"}},
        {"key": "note", "type": "text", "label": {"type": "custom", "custom": "Note"}, "optional": True},
    ],
}


def _payment_link(w):
    return w.post("/v1/payment_links", line_items=[{"price": w.price["id"], "quantity": 1}], **OPTIONS,
                  after_completion={"type": "redirect", "redirect": {"url": "https://example.com/ok"}},
                  payment_intent_data={"metadata": {"order": "17"}}, restrictions={"completed_sessions": {"limit": 5}})


def _paid_session(w):
    """A session that was paid through a link, with a tax id, custom fields and an invoice."""
    return w.post(f"/v1/test_helpers/payment_links/{w.payment_link['id']}/complete", email="buyer@example.com",
                  tax_id={"type": "eu_vat", "value": "DE123456789"})


RECIPES = {
    "customer": _customer,
    "token": lambda w: w.post("/v1/tokens", card=CARD),
    "charge": lambda w: w.post("/v1/charges", amount=2000, currency="usd", customer=w.customer["id"],
                               description="one", metadata={"order": "17"}, receipt_email="a@example.com"),
    "payment_method": lambda w: (w.customer, w.known["kept_method"])[1],
    "payment_intent": lambda w: w.post("/v1/payment_intents", amount=2000, currency="usd", customer=w.customer["id"],
                                       payment_method=w.payment_method["id"], confirm=True,
                                       return_url="https://example.com/back"),
    "setup_intent": lambda w: w.post("/v1/setup_intents", customer=w.customer["id"], usage="off_session",
                                     payment_method=w.payment_method["id"], payment_method_types=["card"]),
    "refund": lambda w: w.post("/v1/refunds", charge=w.charge["id"], amount=500, metadata={"why": "test"}),
    "dispute": _disputed,
    "balance_transaction": _transaction,
    "event": _event,
    "webhook_endpoint": lambda w: w.post("/v1/webhook_endpoints", url="http://127.0.0.1:9/hook", enabled_events=["*"]),
    "source": lambda w: w.post("/v1/sources", type="ach_credit_transfer", currency="usd", owner={"email": "oracle@example.com"}),
    "card": _source_card,
    "product": lambda w: w.post("/v1/products", name="Thing", description="A thing", metadata={"a": "b"}),
    "price": lambda w: w.post("/v1/prices", product=w.product["id"], unit_amount=1500, currency="usd"),
    "recurring": lambda w: w.post("/v1/prices", product=w.product["id"], unit_amount=900, currency="usd",
                                  recurring={"interval": "month"}),
    "plan": lambda w: w.post("/v1/plans", **PLAN),
    "coupon": lambda w: w.post("/v1/coupons", percent_off=25, duration="once"),
    "promotion_code": lambda w: w.post("/v1/promotion_codes", promotion={"type": "coupon", "coupon": w.coupon["id"]}),
    "invoiceitem": lambda w: w.post("/v1/invoiceitems", customer=w.customer["id"], amount=700, currency="usd"),
    "invoice": _invoice,
    "invoice_payment": _invoice_payment,
    "subscription": _subscription,
    "subscription_item": _item,
    "checkout.session": lambda w: w.post("/v1/checkout/sessions", mode="payment", success_url="https://example.com/ok",
                                         line_items=[{"price": w.price["id"], "quantity": 1}]),
    "payment_link": _payment_link,
    "paid_session": _paid_session,
    "billing_portal.configuration": _portal_configuration,
    "tax_id": lambda w: w.post(f"/v1/customers/{w.customer['id']}/tax_ids", type="eu_vat", value="DE123456789"),
    "test_helpers.test_clock": lambda w: w.post("/v1/test_helpers/test_clocks", frozen_time=1_900_000_000),
    "billing.meter": lambda w: w.post("/v1/billing/meters", display_name="Calls", event_name="calls",
                                      default_aggregation={"formula": "sum"}),
    "country_spec": lambda w: w.ours.call("GET", "/v1/country_specs/US")[1],
    "payout": lambda w: w.post("/v1/payouts", amount=700, currency="usd"),
    "transfer": lambda w: w.post("/v1/transfers", amount=900, currency="usd", destination="acct_oracle"),
    "transfer_reversal": lambda w: w.post(f"/v1/transfers/{w.transfer['id']}/reversals", amount=200),
}

# Where both show an object: `{id}` is its id, `{customer}` its customer's.
PATHS = {
    "customer": "/v1/customers/{id}",
    "token": "/v1/tokens/{id}",
    "charge": "/v1/charges/{id}",
    "payment_method": "/v1/payment_methods/{id}",
    "payment_intent": "/v1/payment_intents/{id}",
    "setup_intent": "/v1/setup_intents/{id}",
    "refund": "/v1/refunds/{id}",
    "dispute": "/v1/disputes/{id}",
    "balance_transaction": "/v1/balance_transactions/{id}",
    "event": "/v1/events/{id}",
    "webhook_endpoint": "/v1/webhook_endpoints/{id}",
    "source": "/v1/sources/{id}",
    "card": "/v1/customers/{customer}/cards/{id}",
    "product": "/v1/products/{id}",
    "price": "/v1/prices/{id}",
    "plan": "/v1/plans/{id}",
    "coupon": "/v1/coupons/{id}",
    "promotion_code": "/v1/promotion_codes/{id}",
    "invoiceitem": "/v1/invoiceitems/{id}",
    "invoice": "/v1/invoices/{id}",
    "invoice_payment": "/v1/invoice_payments/{id}",
    "subscription": "/v1/subscriptions/{id}",
    "subscription_item": "/v1/subscription_items/{id}",
    "checkout.session": "/v1/checkout/sessions/{id}",
    "payment_link": "/v1/payment_links/{id}",
    "billing_portal.configuration": "/v1/billing_portal/configurations/{id}",
    "tax_id": "/v1/customers/{customer}/tax_ids/{id}",
    "test_helpers.test_clock": "/v1/test_helpers/test_clocks/{id}",
    "billing.meter": "/v1/billing/meters/{id}",
    "country_spec": "/v1/country_specs/{id}",
    "payout": "/v1/payouts/{id}",
    "transfer": "/v1/transfers/{id}",
}

# What has no id of its own, or is only listed.
PLAIN = ["/v1/account", "/v1/balance"]


def _deleted(w, path, **params):
    return w.ours.call("DELETE", f"{path}/{w.post(path, **params)['id']}")


def _less(w):
    """Takes an item off a subscription of two."""
    other = w.post("/v1/prices", product=w.product["id"], unit_amount=100, currency="usd", recurring={"interval": "month"})
    items = [{"price": w.recurring["id"]}, {"price": other["id"]}]
    subscription = w.post("/v1/subscriptions", customer=w.customer["id"], items=items)
    return w.ours.call("DELETE", f"/v1/subscription_items/{subscription['items']['data'][1]['id']}")


def _expanded(w, kind, *fields):
    return w.ours.call("GET", PATHS[kind].format(id=getattr(w, kind)["id"]), {"expand": list(fields)})


def _meter_event(w, **more):
    return {"event_name": getattr(w, "billing.meter")["event_name"], "payload": {"stripe_customer_id": w.customer["id"], "value": "3"}, **more}


def _meter_event_v2(w):
    headers = {"Content-Type": "application/json", "Stripe-Version": "2026-10-28.endive"}
    return w.ours.call("POST", "/v2/billing/meter_events", body=json.dumps(_meter_event(w, identifier="two")), headers=headers)


def _adjustment(w):
    w.post("/v1/billing/meter_events", **_meter_event(w, identifier="mistaken"))
    params = {"event_name": "calls", "type": "cancel", "cancel": {"identifier": "mistaken"}}
    return w.ours.call("POST", "/v1/billing/meter_event_adjustments", params)


def _discounted(w):
    items, coupon = [{"price": w.recurring["id"], "quantity": 3}], w.post("/v1/coupons", percent_off=10, duration="forever")
    subscription = w.post("/v1/subscriptions", customer=w.customer["id"], items=items, discounts=[{"coupon": coupon["id"]}])
    return w.ours.call("GET", f"/v1/subscriptions/{subscription['id']}", {"expand": ["discounts"]})


def _preview(w):
    items, coupon = [{"price": w.recurring["id"]}], w.post("/v1/coupons", percent_off=10, duration="once")
    more = [{"amount": 500, "currency": "usd", "description": "Setup"}]
    params = {"customer": w.customer["id"], "subscription_details": {"items": items}, "discounts": [{"coupon": coupon["id"]}], "invoice_items": more}
    return w.ours.call("POST", "/v1/invoices/create_preview", params)


def _resuming(w):
    """A subscription that was paused for want of a card, and resumes when its new invoice is paid."""
    paused = {"end_behavior": {"missing_payment_method": "pause"}}
    subscription = w.post("/v1/subscriptions", customer=w.post("/v1/customers")["id"], items=[{"price": w.recurring["id"]}],
                          trial_period_days=7, trial_settings=paused)
    w.post(f"/v1/subscriptions/{subscription['id']}", trial_end="now")
    return w.ours.call("POST", f"/v1/subscriptions/{subscription['id']}/resume")


def _payer(w):
    return w.post("/v1/customers", payment_method="pm_card_visa")["id"]


def _balance_transactions(w):
    """An invoice too small to be charged, which moves to the customer's balance."""
    customer = w.post("/v1/customers")["id"]
    w.post("/v1/invoiceitems", customer=customer, amount=10, currency="usd")
    invoice = w.post("/v1/invoices", customer=customer, pending_invoice_items_behavior="include")
    w.post(f"/v1/invoices/{invoice['id']}/finalize")
    return w.ours.call("GET", f"/v1/customers/{customer}/balance_transactions")


def _below(w, kind, rest):
    return w.ours.call("GET", f"{PATHS[kind].format(id=getattr(w, kind)['id'])}/{rest}")


def _portal_session(w, **more):
    return w.ours.call("POST", "/v1/billing_portal/sessions", {"customer": w.customer["id"], **more})


def _portal_flow(w, kind, after, **details):
    flow = {"type": kind, kind: {"subscription": w.subscription["id"], **details}, "after_completion": after}
    return _portal_session(w, configuration=getattr(w, "billing_portal.configuration")["id"], flow_data=flow)


def _portal_confirmation(w):
    after = {"type": "redirect", "redirect": {"return_url": "https://example.com/back"}}
    items = [{"id": w.subscription_item["id"], "quantity": 2}]
    return _portal_flow(w, "subscription_update_confirm", after, items=items, discounts=[{"coupon": w.coupon["id"]}])


def _subscription_link(w):
    params = {"line_items": [{"price": w.recurring["id"], "quantity": 1}], "subscription_data": {"trial_period_days": 7}}
    return w.ours.call("POST", "/v1/payment_links", params)


def _paid(w, *fields):
    return w.ours.call("GET", f"/v1/checkout/sessions/{w.paid_session['id']}", {"expand": list(fields)})


def _billing_events(w):
    """The events of the objects that are made after `event.list` is compared."""
    types = ["billing_portal.configuration.created", "billing_portal.session.created", "charge.updated", "checkout.session.completed",
             "customer.tax_id.created", "customer.tax_id.deleted", "payment_link.created"]
    return w.ours.call("GET", "/v1/events", {"types": types, "limit": 100})


# What else ours answers with, to be compared with what stripe-mock answers to the same, and for the SDKs to decode: what cannot be
# looked up by itself, what is left of what was deleted, what a search finds, expanded fields.
MORE = {
    "billing.meter_event.made": lambda w: w.ours.call("POST", "/v1/billing/meter_events", _meter_event(w, identifier="one")),
    "billing.meter_event_adjustment.made": _adjustment,
    "v2.billing.meter_event.made": _meter_event_v2,
    "discount.expanded": _discounted,
    "subscription_item.list": lambda w: w.ours.call("GET", "/v1/subscription_items", {"subscription": w.subscription["id"]}),
    "line_item.list": lambda w: _below(w, "invoice", "lines"),
    "item.list": lambda w: _below(w, "checkout.session", "line_items"),
    "transfer_reversal.list": lambda w: (w.transfer_reversal, _below(w, "transfer", "reversals"))[1],
    "payout.reversed": lambda w: w.ours.call("POST", f"/v1/payouts/{w.payout['id']}/reverse"),
    "customer.deleted": lambda w: _deleted(w, "/v1/customers"),
    "product.deleted": lambda w: _deleted(w, "/v1/products", name="Gone"),
    "plan.updated": lambda w: w.ours.call("POST", f"/v1/plans/{w.plan['id']}", {"nickname": "Best"}),
    "plan.deleted": lambda w: _deleted(w, "/v1/plans", **PLAN),
    "customer_balance_transaction.list": _balance_transactions,
    "payment_method.list": lambda w: w.ours.call("GET", "/v1/payment_methods", {"customer": _payer(w)}),
    "coupon.deleted": lambda w: _deleted(w, "/v1/coupons", percent_off=5),
    "invoiceitem.deleted": lambda w: _deleted(w, "/v1/invoiceitems", customer=w.customer["id"], amount=300, currency="usd"),
    "invoice.preview": _preview,
    "subscription.resuming": _resuming,
    "invoice.deleted": lambda w: _deleted(w, "/v1/invoices", customer=w.customer["id"]),
    "subscription_item.deleted": _less,
    "test_helpers.test_clock.deleted": lambda w: _deleted(w, "/v1/test_helpers/test_clocks", frozen_time=1_900_000_000),
    "card.deleted": lambda w: _deleted(w, f"/v1/customers/{w.customer['id']}/sources", source="tok_visa"),
    "webhook_endpoint.deleted": lambda w: _deleted(w, "/v1/webhook_endpoints", url="http://127.0.0.1:9/gone", enabled_events=["*"]),
    "customer.search": lambda w: (w.customer, w.ours.call("GET", "/v1/customers/search", {"query": 'email:"oracle@example.com"'}))[1],
    "charge.expanded": lambda w: _expanded(w, "charge", "customer", "balance_transaction", "refunds"),
    "payment_intent.expanded": lambda w: _expanded(w, "payment_intent", "customer", "payment_method", "latest_charge.balance_transaction"),
    "subscription.expanded": lambda w: _expanded(w, "subscription", "customer", "latest_invoice.lines", "default_payment_method"),
    "invoice.expanded": lambda w: _expanded(w, "invoice", "customer", "lines"),
    "checkout.session.expanded": lambda w: _expanded(w, "checkout.session", "line_items", "customer"),
    "checkout.session.paid": _paid,
    "checkout.session.paid.expanded": lambda w: _paid(w, "payment_link", "total_details.breakdown", "customer.tax_ids"),
    "invoice.post_payment": lambda w: w.ours.call("GET", f"/v1/invoices/{w.paid_session['invoice']}", {"expand": ["payments"]}),
    "payment_link.subscription": _subscription_link,
    "payment_link.expanded": lambda w: _expanded(w, "payment_link", "line_items"),
    "payment_link.line_items": lambda w: _below(w, "payment_link", "line_items"),
    "billing_portal.configuration.expanded": lambda w: _expanded(w, "billing_portal.configuration", "features.subscription_update.products"),
    "billing_portal.session.made": lambda w: _portal_session(w, return_url="https://example.com/back", expand=["configuration"]),
    "billing_portal.session.cancel": lambda w: _portal_flow(w, "subscription_cancel", {"type": "hosted_confirmation"}),
    "billing_portal.session.update": lambda w: _portal_flow(w, "subscription_update", {"type": "portal_homepage"}),
    "billing_portal.session.confirm": _portal_confirmation,
    "tax_id.deleted": lambda w: _deleted(w, f"/v1/customers/{w.customer['id']}/tax_ids", type="gb_vat", value="GB123456789"),
    "event.list.billing": _billing_events,
}
