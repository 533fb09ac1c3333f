//! The events that can be triggered, each with the calls that cause it.
//!
//! In a path or a body, `$name` stands for a field of the trigger, or for the id that an earlier step has saved under that name.

use crate::mocks::stripe::context::OperationHandler;

/// One POST or DELETE to the mock.
#[derive(Debug)]
pub(super) struct Step {
    /// The name for the id of its result. If the user has given an id of that name, that object is used, and the step is skipped.
    pub(super) saves: &'static str,
    pub(super) request: &'static str,
    pub(super) body: &'static str,
    /// Whether it only sets the scene, and so causes no event.
    pub(super) is_silent: bool,
    /// The function that runs in place of the request's operation, for what no call can cause.
    pub(super) run: Option<OperationHandler>,
}

const fn step(saves: &'static str, request: &'static str, body: &'static str) -> Step {
    Step {
        saves,
        request,
        body,
        is_silent: false,
        run: None,
    }
}

const fn silent(saves: &'static str, request: &'static str, body: &'static str) -> Step {
    Step {
        is_silent: true,
        ..step(saves, request, body)
    }
}

/// Returns a step that runs a function on the trigger's subscription.
const fn on_subscription(run: OperationHandler, body: &'static str) -> Step {
    Step {
        run: Some(run),
        ..step("subscription", "POST /v1/subscriptions/$subscription", body)
    }
}

/// The first step of a trigger that has no step of its own for the customer. It also creates a customer that the user has named, if there is none with that id.
pub(super) const CUSTOMER: Step = silent("customer", "POST /v1/customers", r#"{"email": "$email"}"#);

#[rustfmt::skip]
pub(super) mod steps {
    use super::super::subscription::{change_plan, renew};
    use super::{Step, on_subscription, silent, step};

    pub(super) const NEW_CUSTOMER: Step = step("customer", "POST /v1/customers", r#"{"email": "$email", "metadata": "$metadata"}"#);
    pub(crate) const CARD: Step = silent("card", "POST /v1/payment_methods/pm_card_visa/attach", r#"{"customer": "$customer"}"#);
    pub(super) const FAILING_CARD: Step = silent("card", "POST /v1/payment_methods/pm_card_chargeCustomerFail/attach", r#"{"customer": "$customer"}"#);
    pub(super) const REMOVE_CARD: Step = silent("card", "POST /v1/payment_methods/$card/detach", "{}");
    pub(super) const PRICE: Step = silent("price", "POST /v1/prices",
        r#"{"unit_amount": "$amount", "currency": "$currency", "product_data": {"name": "Product"}}"#);
    pub(crate) const MONTHLY_PRICE: Step = silent("price", "POST /v1/prices",
        r#"{"unit_amount": "$amount", "currency": "$currency", "product_data": {"name": "Plan"}, "recurring": {"interval": "month"}}"#);

    pub(super) const INTENT: Step = step("intent", "POST /v1/payment_intents",
        r#"{"amount": "$amount", "currency": "$currency", "customer": "$customer", "metadata": "$metadata"}"#);
    const CONFIRM: &str = "POST /v1/payment_intents/$intent/confirm";
    pub(super) const PAY: Step = step("intent", CONFIRM, r#"{"payment_method": "pm_card_visa"}"#);
    pub(super) const DECLINE: Step = step("intent", CONFIRM, r#"{"payment_method": "pm_card_chargeDeclined"}"#);
    pub(super) const CHALLENGE: Step = step("intent", CONFIRM, r#"{"payment_method": "pm_card_authenticationRequired"}"#);
    pub(super) const AUTHORISE: Step = step("intent", CONFIRM, r#"{"payment_method": "pm_card_visa", "capture_method": "manual"}"#);
    pub(super) const CAPTURE: Step = step("intent", "POST /v1/payment_intents/$intent/capture", "{}");
    pub(super) const CANCEL: Step = step("intent", "POST /v1/payment_intents/$intent/cancel", "{}");
    pub(super) const REFUND: Step = step("refund", "POST /v1/refunds", r#"{"payment_intent": "$intent", "metadata": "$metadata"}"#);

    pub(super) const DISPUTE: Step = step("intent", CONFIRM, r#"{"payment_method": "pm_card_createDispute"}"#);
    // No call creates a dispute, so its id is known from its event.
    pub(super) const LABEL_DISPUTE: Step = silent("dispute", "POST /v1/disputes/$dispute", r#"{"metadata": "$metadata", "submit": false}"#);
    pub(super) const LOSE_DISPUTE: Step = step("dispute", "POST /v1/disputes/$dispute/close", "{}");

    pub(super) const SESSION: Step = step("session", "POST /v1/checkout/sessions",
        r#"{"mode": "$mode", "line_items": [{"price": "$price", "quantity": 1}], "customer": "$customer", "metadata": "$metadata",
            "client_reference_id": "$client_reference_id", "success_url": "https://example.com/success"}"#);
    pub(super) const COMPLETE: Step = step("session", "POST /v1/test_helpers/checkout/sessions/$session/complete", "{}");
    pub(super) const EXPIRE: Step = step("session", "POST /v1/checkout/sessions/$session/expire", "{}");

    pub(super) const INVOICE: Step = step("invoice", "POST /v1/invoices",
        r#"{"customer": "$customer", "currency": "$currency", "metadata": "$metadata", "pending_invoice_items_behavior": "exclude"}"#);
    pub(super) const ITEM: Step = silent("item", "POST /v1/invoiceitems",
        r#"{"customer": "$customer", "invoice": "$invoice", "amount": "$amount", "currency": "$currency"}"#);
    pub(super) const FINALIZE: Step = step("invoice", "POST /v1/invoices/$invoice/finalize", "{}");
    pub(super) const PAY_INVOICE: Step = step("invoice", "POST /v1/invoices/$invoice/pay", r#"{"payment_method": "$card"}"#);
    pub(super) const VOID: Step = step("invoice", "POST /v1/invoices/$invoice/void", "{}");

    pub(crate) const SUBSCRIBE: Step = step("subscription", "POST /v1/subscriptions",
        r#"{"customer": "$customer", "items": [{"price": "$price"}], "default_payment_method": "$card", "metadata": "$metadata"}"#);
    pub(crate) const GIVE_NOTICE: Step = step("subscription", "POST /v1/subscriptions/$subscription", r#"{"cancel_at_period_end": true}"#);
    pub(crate) const UNSUBSCRIBE: Step = step("subscription", "DELETE /v1/subscriptions/$subscription", "{}");
    pub(crate) const RENEW: Step = on_subscription(renew, "{}");
    pub(crate) const CHANGE_PLAN: Step = on_subscription(change_plan, r#"{"price": "$new_price"}"#);
}

#[rustfmt::skip]
pub(super) static EVENTS: &[(&str, &[Step])] = {
    use steps::*;
    &[
        ("charge.captured", &[INTENT, AUTHORISE, CAPTURE]),
        ("charge.dispute.closed", &[INTENT, DISPUTE, LABEL_DISPUTE, LOSE_DISPUTE]),
        ("charge.dispute.created", &[INTENT, DISPUTE, LABEL_DISPUTE]),
        ("charge.failed", &[INTENT, DECLINE]),
        ("charge.refunded", &[INTENT, PAY, REFUND]),
        ("charge.succeeded", &[INTENT, PAY]),
        ("checkout.session.completed", &[PRICE, SESSION, COMPLETE]),
        ("checkout.session.expired", &[PRICE, SESSION, EXPIRE]),
        ("customer.created", &[NEW_CUSTOMER]),
        ("customer.subscription.created", &[CARD, MONTHLY_PRICE, SUBSCRIBE]),
        ("customer.subscription.deleted", &[CARD, MONTHLY_PRICE, SUBSCRIBE, UNSUBSCRIBE]),
        ("customer.subscription.updated", &[CARD, MONTHLY_PRICE, SUBSCRIBE, GIVE_NOTICE]),
        ("invoice.created", &[INVOICE, ITEM]),
        ("invoice.finalized", &[INVOICE, ITEM, FINALIZE]),
        ("invoice.paid", &[CARD, INVOICE, ITEM, FINALIZE, PAY_INVOICE]),
        ("invoice.payment_failed", &[FAILING_CARD, INVOICE, ITEM, FINALIZE, PAY_INVOICE, REMOVE_CARD]),
        ("invoice.payment_succeeded", &[CARD, INVOICE, ITEM, FINALIZE, PAY_INVOICE]),
        ("invoice.voided", &[INVOICE, ITEM, FINALIZE, VOID]),
        ("payment_intent.amount_capturable_updated", &[INTENT, AUTHORISE]),
        ("payment_intent.canceled", &[INTENT, CANCEL]),
        ("payment_intent.created", &[INTENT]),
        ("payment_intent.payment_failed", &[INTENT, DECLINE]),
        ("payment_intent.requires_action", &[INTENT, CHALLENGE]),
        ("payment_intent.succeeded", &[INTENT, PAY]),
        ("refund.created", &[INTENT, PAY, REFUND]),
    ]
};
