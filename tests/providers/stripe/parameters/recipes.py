"""Valid requests, to which the sweep adds one parameter at a time. `<kind>` stands for the id of an object in OBJECTS."""

CARD = "card[number]=4242424242424242&card[exp_month]=12&card[exp_year]=2040"
MONEY = "amount=2000&currency=usd"
PLAN = "customer=<customer>&items[0][price]=<recurring>"
SESSION = "success_url=http://localhost/&mode="
LINE = "&line_items[0][quantity]=1&line_items[0][price]="
FLOW = "customer=<customer>&flow_data[type]="
CONFIRM = "flow_data[subscription_update_confirm]"
USAGE = "event_name=api&payload[stripe_customer_id]=<customer>&payload[value]=1"

# How each kind of object is created. The first one of a path is also the example for that path, and the object in paths below it.
OBJECTS = {
    "customer": (
        "customers",
        "email=a@example.com&payment_method=pm_card_visa&invoice_settings[default_payment_method]=pm_card_visa",
    ),
    "card": ("customers/<customer>/sources", "source=tok_visa"),
    "new_method": ("payment_methods", f"type=card&{CARD}"),
    "payment_method": ("payment_methods/pm_card_visa/attach", "customer=<customer>"),
    "charge": ("charges", f"{MONEY}&source=tok_visa"),
    "held_charge": ("charges", f"{MONEY}&source=tok_visa&capture=false"),
    "disputed": ("charges", f"{MONEY}&source=tok_createDispute"),
    "slow_charge": ("charges", f"{MONEY}&source=tok_pendingRefund"),
    "payment_intent": ("payment_intents", f"{MONEY}&payment_method=pm_card_visa"),
    "held_intent": ("payment_intents", f"{MONEY}&payment_method=pm_card_visa&confirm=true&capture_method=manual"),
    "setup_intent": ("setup_intents", "payment_method=pm_card_visa"),
    "refund": ("refunds", "charge=<slow_charge>"),
    "token": ("tokens", CARD),
    "source": ("sources", "type=card&token=tok_visa"),
    "payout": ("payouts", MONEY),
    "transfer": ("transfers", f"{MONEY}&destination=acct_seller"),
    "reversal": ("transfers/<transfer>/reversals", "amount=1"),
    "product": ("products", "name=Mug"),
    "price": ("prices", "currency=usd&unit_amount=900&product=<product>"),
    "recurring": ("prices", "currency=usd&unit_amount=900&product=<product>&recurring[interval]=month"),
    "addon": ("prices", "currency=usd&unit_amount=100&product=<product>&recurring[interval]=month"),
    "plan": ("plans", "currency=usd&amount=900&interval=month&product[name]=Plan"),
    "coupon": ("coupons", "percent_off=10"),
    "promotion_code": ("promotion_codes", "promotion[type]=coupon&promotion[coupon]=<coupon>"),
    "invoiceitem": ("invoiceitems", f"{MONEY}&customer=<customer>"),
    "invoice": ("invoices", "customer=<customer>"),
    "sent_invoice": ("invoices", "customer=<customer>&collection_method=send_invoice&days_until_due=1"),
    "subscription": ("subscriptions", PLAN),
    "unpaid": ("subscriptions", f"{PLAN}&payment_behavior=default_incomplete"),
    "cardless": ("customers", ""),
    "trial": (
        "subscriptions",
        "customer=<cardless>&items[0][price]=<recurring>&trial_period_days=1&trial_settings[end_behavior][missing_payment_method]=pause",
    ),
    "paused": ("subscriptions/<trial>", "trial_end=now"),
    "item": ("subscription_items", "subscription=<subscription>&price=<addon>"),
    "session": ("checkout/sessions", f"{SESSION}payment{LINE}<price>"),
    "payment_link": ("payment_links", f"{LINE}<price>"),
    "portal_configuration": ("billing_portal/configurations", "features[invoice_history][enabled]=true"),
    "portal_session": ("billing_portal/sessions", "customer=<customer>"),
    "tax_id": ("customers/<customer>/tax_ids", "type=eu_vat&value=<unique>"),
    "meter": ("billing/meters", "display_name=M&event_name=<unique>&default_aggregation[formula]=sum"),
    "inactive_meter": ("billing/meters/<meter>/deactivate", ""),
    "usage": ("billing/meter_events", f"{USAGE}&identifier=<unique>"),
    "test_clock": ("test_helpers/test_clocks", "frozen_time=<tomorrow>"),
    "endpoint": ("webhook_endpoints", "url=http://localhost/&enabled_events[0]=account.updated"),
}

# Objects that come with another one: its kind, and the field with the id.
FIELDS = {
    "dispute": ("disputed", "dispute"),
    "open_invoice": ("unpaid", "latest_invoice"),
    "transaction": ("charge", "balance_transaction"),
    "identifier": ("usage", "identifier"),
    "event_name": ("meter", "event_name"),
}

# The ids in the paths that begin so, where they are not those of the first object of the path.
IDS = {
    "accounts/{id}": ["acct_seller"],
    "balance_transactions/{id}": ["<transaction>"],
    "billing/meters/{id}/reactivate": ["<inactive_meter>"],
    "charges/{id}/capture": ["<held_charge>"],
    "country_specs/{id}": ["US"],
    "customers/{id}/payment_methods/{id}": ["<customer>", "<payment_method>"],
    "customers/{id}/sources/{id}": ["<customer>", "<card>"],
    "customers/{id}/tax_ids/{id}": ["<customer>", "<tax_id>"],
    "disputes/{id}": ["<dispute>"],
    "events/{id}": ["<first of events>"],
    "invoice_payments/{id}": ["<first of invoice_payments>"],
    "invoices/{id}/mark_uncollectible": ["<open_invoice>"],
    "invoices/{id}/pay": ["<open_invoice>"],
    "invoices/{id}/send": ["<sent_invoice>"],
    "invoices/{id}/void": ["<open_invoice>"],
    "payment_intents/{id}/capture": ["<held_intent>"],
    "payment_methods/{id}/attach": ["<new_method>"],
    "payment_methods/{id}": ["<payment_method>"],
    "subscriptions/{id}/resume": ["<paused>"],
    "transfers/{id}/reversals/{id}": ["<transfer>", "<reversal>"],
}

# The forms of other operations, and of those that parse different parameters in different cases.
FORMS = {
    "GET /v1/subscription_items": ["subscription=<subscription>"],
    "POST /v1/billing/meter_event_adjustments": ["event_name=api&type=cancel&cancel[identifier]=<identifier>"],
    "POST /v1/billing_portal/sessions": [
        "customer=<customer>",
        f"{FLOW}subscription_cancel&flow_data[subscription_cancel][subscription]=<subscription>",
        f"{FLOW}subscription_update&flow_data[subscription_update][subscription]=<subscription>",
        f"{FLOW}subscription_update_confirm&{CONFIRM}[subscription]=<subscription>"
        f"&{CONFIRM}[items][0][id]=<item>&{CONFIRM}[items][0][quantity]=2",
    ],
    "POST /v1/checkout/sessions": [
        f"{SESSION}payment{LINE}<price>",
        f"{SESSION}subscription{LINE}<recurring>",
        f"{SESSION}setup&currency=usd",
    ],
    "POST /v1/invoices/create_preview": [
        "subscription=<subscription>",
        "customer=<customer>&subscription_details[items][0][price]=<recurring>",
    ],
    "POST /v1/payment_links": [f"{LINE}<price>", f"{LINE}<recurring>"],
    "POST /v1/payment_methods/{id}/attach": ["customer=<customer>"],
    "POST /v1/subscriptions/{id}": ["", "items[0][id]=<item>"],
    "POST /v1/test_helpers/test_clocks/{id}/advance": ["frozen_time=<next week>"],
    "POST /v2/billing/meter_events": ["event_name=<event_name>&payload[stripe_customer_id]=<customer>&payload[value]=1"],
}

# Values for parameters by their names, where any text or number would be rejected before the rest is parsed.
VALUES = {
    "amount": "1000",
    "country": "US",
    "currency": "usd",
    "email": "buyer@example.com",
    "exp_month": "12",
    "exp_year": "2040",
    "number": "4242424242424242",
    "cvc": "123",
    "type": "card",
    **dict.fromkeys(("amount_decimal", "quantity_decimal", "unit_amount", "unit_amount_decimal"), "900"),
    **dict.fromkeys(("cancel_at", "due_date", "end", "expires_at", "redeem_by", "start", "trial_end"), "<tomorrow>"),
    **dict.fromkeys(("cancel_url", "return_url", "url"), "http://localhost/"),
    **{name: f"<{name}>" for name in ("coupon", "customer", "invoice", "price", "product", "promotion_code", "subscription")},
}

# Members that the mock needs in a hash although the SDK's types do not require them.
NEEDED = {
    "add_invoice_items": "price=<price>",
    "default_price_data": "unit_amount=900",
    "discounts": "coupon=<coupon>",
    "invoice_items": "amount=900",
    "items": "price=<addon>",
    "payment_method_data": f"type=card&{CARD}",
    "price_data": "unit_amount=900&product=<product>",
}

# The parameters that one excludes in the same hash.
RIVALS = {
    "discount": ["coupon"],
    "price": ["amount"],
    "price_data": ["amount", "price"],
    "product_data": ["product"],
    "promotion_code": ["coupon"],
    "unit_amount_decimal": ["amount", "unit_amount"],
}
