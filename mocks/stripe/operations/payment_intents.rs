//! Payment intents.

use std::sync::Arc;

use crate::mocks::stripe::billing::collect;
use crate::mocks::stripe::context::{Context, OperationResult, unexpected_state};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{CaptureMethod, Charge, ObjectVersion, PaymentIntent, ResourceKind, Status};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::payment;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::confirm::{CustomerPresence, confirm as take};
use super::intent_terms::{choose_method, merge, types};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/payment_intents", "payment_intents.create", ResourceKind::PaymentIntent, &["payment_intent", "charge"], &[], create),
    row(Get, "/v1/payment_intents", "payment_intents.list", ResourceKind::PaymentIntent, &[], &[], list).listing(),
    row(Get, "/v1/payment_intents/search", "payment_intents.search", ResourceKind::PaymentIntent, &[], SEARCH, search::<PaymentIntent>).listing(),
    row(Get, "/v1/payment_intents/{id}", "payment_intents.retrieve", ResourceKind::PaymentIntent, &[], &[], retrieve)
        .publishable(),
    row(Post, "/v1/payment_intents/{id}", "payment_intents.update", ResourceKind::PaymentIntent, &["payment_intent_update"], &[], update),
    row(Post, "/v1/payment_intents/{id}/confirm", "payment_intents.confirm", ResourceKind::PaymentIntent, &["payment_intent_confirm", "charge"],
        &["client_attribution_metadata{}", "client_secret$", "expected_payment_method_type$"], confirm).publishable(),
    row(Post, "/v1/payment_intents/{id}/capture", "payment_intents.capture", ResourceKind::PaymentIntent, &["payment_intent_capture", "charge_capture"],
        &[], capture),
    row(Post, "/v1/payment_intents/{id}/cancel", "payment_intents.cancel", ResourceKind::PaymentIntent, &["payment_intent_cancel"],
        &[], cancel),
];

const OPEN: [Status; 3] = [
    Status::RequiresPaymentMethod,
    Status::RequiresConfirmation,
    Status::RequiresAction,
];

/// The answer to an amount below 1. Two blanks stand in it, as in Stripe's.
const TOO_SMALL: &str = "The amount must be greater than or equal to the minimum charge amount allowed for your account and the currency \
                         set (https://docs.stripe.com/currencies#minimum-and-maximum-charge-amounts).  If you want to save a Payment \
                         Method for future use without an immediate payment, use a Setup Intent instead: \
                         https://docs.stripe.com/payments/setup-intents";

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params
        .integer("amount")?
        .ok_or_else(|| StripeError::missing("amount"))?;
    if amount < 1 {
        return Err(StripeError::invalid(TOO_SMALL)
            .code("parameter_invalid_integer")
            .param("amount"));
    }
    let currency = Currency::parse(params.required("currency")?, "currency")?;
    currency.check(amount, "amount")?;
    let confirm = params.boolean("confirm")?.unwrap_or(false);
    if !confirm && params.has("off_session") {
        let message = "You can only specify `off_session` if `confirm` is `true`.";
        return Err(StripeError::invalid(message).param("off_session"));
    }
    let presence = CustomerPresence::read(&params)?;
    let mut intent = PaymentIntent {
        id: context.new_id("pi_"),
        created: context.now(),
        amount,
        amount_received: 0,
        currency,
        status: Status::RequiresPaymentMethod,
        capture_method: CaptureMethod::AutomaticAsync,
        confirmation_manual: false,
        types: types(&params)?,
        customer: None,
        method: None,
        charge: None,
        description: None,
        metadata: Metadata::read(&params)?,
        failed: None,
        canceled: None,
        authenticated: false,
        page: None,
        terms: None,
    };
    if params.one_of("confirmation_method", &["automatic", "manual"])? == Some("manual") {
        intent.confirmation_manual = true;
    }
    merge(context, &mut intent, &params)?;
    let new_method = choose_method(context, &mut intent, &params)?;
    context.event("payment_intent.created", Arc::new(intent.clone()));
    let intent = if confirm {
        take(context, intent, new_method, presence)?
    } else {
        new_method.map(|m| context.tx.put(m));
        context.tx.put(intent)
    };
    context.tx.effect("payment_intent", &intent.id);
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let intent = find_by_path(context)?;
    context.check_secret(&intent.client_secret(), "PaymentIntent")?;
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut intent = PaymentIntent::clone(&*find_by_path(context)?);
    check_free(context, &intent, &params)?;
    for field in [
        "amount",
        "currency",
        "customer",
        "payment_method",
        "payment_method_data",
    ] {
        if params.has(field) {
            check_open(&intent, field)?;
        }
    }
    if let Some(currency) = params.text("currency")? {
        intent.currency = Currency::parse(currency, "currency")?;
    }
    if let Some(amount) = params.amount("amount")? {
        intent.amount = amount;
    }
    if params.has("amount") || params.has("currency") {
        intent.currency.check(intent.amount, "amount")?;
        reopen(&mut intent);
    }
    intent.metadata.merge(&params)?;
    merge(context, &mut intent, &params)?;
    let new_method = choose_method(context, &mut intent, &params)?;
    new_method.map(|m| context.tx.put(m));
    let intent = context.tx.put(intent);
    context.tx.effect("payment_intent_update", &intent.id);
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn confirm(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let presence = CustomerPresence::read(&params)?;
    let mut intent = PaymentIntent::clone(&*find_by_path(context)?);
    context.check_secret(&intent.client_secret(), "PaymentIntent")?;
    check_free(context, &intent, &params)?;
    if !OPEN.contains(&intent.status) {
        let message = match intent.status {
            Status::Succeeded => "You cannot confirm this PaymentIntent because it has already succeeded after being \
                                  previously confirmed."
                .to_owned(),
            other => format!(
                "You cannot confirm this PaymentIntent because it has a status of {}. Only a PaymentIntent with one of the \
                 following statuses may be confirmed: requires_confirmation, requires_action.",
                other.as_str()
            ),
        };
        return Err(unexpected_state(message, Arc::new(intent)));
    }
    merge(context, &mut intent, &params)?;
    let new_method = choose_method(context, &mut intent, &params)?;
    let intent = take(context, intent, new_method, presence)?;
    context.tx.effect("payment_intent_confirm", &intent.id);
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn capture(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.integer("amount_to_capture")?;
    if params.boolean("final_capture")? == Some(false) {
        let message = "This PaymentIntent cannot be captured more than once: `final_capture` has to be true.";
        return Err(StripeError::invalid(message).param("final_capture"));
    }
    let mut intent = PaymentIntent::clone(&*find_by_path(context)?);
    intent.metadata.merge(&params)?;
    if intent.status != Status::RequiresCapture {
        let message = match intent.status {
            Status::Succeeded if intent.amount_received < intent.amount => {
                "The remaining amount on this PaymentIntent could not be captured because the remainder of the authorized amount \
                 has been released."
                    .to_owned()
            }
            status => format!(
                "This PaymentIntent could not be captured because it has a status of {}. Only a PaymentIntent with one of the \
                 following statuses may be captured: requires_capture.",
                status.as_str()
            ),
        };
        return Err(unexpected_state(message, Arc::new(intent)));
    }
    let amount = amount.unwrap_or(intent.amount);
    let refusal = match amount {
        ..0 => Some(StripeError::invalid("Invalid non-negative integer").param("amount_to_capture")),
        0 => Some(
            StripeError::invalid("This value must be greater than or equal to 1.")
                .code("parameter_invalid_integer")
                .param("amount"),
        ),
        _ if amount > intent.amount => Some(
            StripeError::invalid(
                "The payment could not be captured because the requested capture amount is greater than the amount you can \
                 capture for this charge. Contact us via https://support.stripe.com/contact/ for help.",
            )
            .code("amount_too_large"),
        ),
        _ => None,
    };
    if let Some(refusal) = refusal {
        return Err(refusal.intent(Arc::new(intent)));
    }
    let charge = authorised(context, &intent);
    let charge = payment::capture(context, &charge, amount);
    intent.took(&charge);
    let intent = context.tx.put(intent);
    context.tx.effect("payment_intent_capture", &intent.id);
    context.event("payment_intent.succeeded", Arc::clone(&intent));
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    const REASONS: [&str; 4] = ["duplicate", "fraudulent", "requested_by_customer", "abandoned"];
    let reason = context.params.one_of("cancellation_reason", &REASONS)?;
    let mut intent = PaymentIntent::clone(&*find_by_path(context)?);
    if collect::belongs_to_invoice(context, &intent.id) {
        let message =
            "You cannot cancel this PaymentIntent because it was created by an invoice. Void the invoice instead.";
        return Err(unexpected_state(message, Arc::new(intent)));
    }
    match intent.status {
        Status::Succeeded | Status::Canceled => {
            let message = format!(
                "You cannot cancel this PaymentIntent because it has a status of {}. Only a PaymentIntent with one of the \
                 following statuses may be canceled: requires_payment_method, requires_capture, requires_reauthorization, \
                 requires_confirmation, requires_action, expired, processing.",
                intent.status.as_str()
            );
            return Err(unexpected_state(message, Arc::new(intent)));
        }
        Status::RequiresCapture => {
            let charge = authorised(context, &intent);
            context.tx.cancels(&charge.id);
            payment::release(context.tx, &charge);
        }
        _ => {}
    }
    intent.status = Status::Canceled;
    intent.canceled = Some(Box::new((context.now(), reason)));
    let intent = context.tx.put(intent);
    context.tx.effect("payment_intent_cancel", &intent.id);
    context.event("payment_intent.canceled", Arc::clone(&intent));
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let customer = context.params.text("customer")?;
    let keep =
        |i: &PaymentIntent| created.holds(i.created) && customer.is_none_or(|id| i.customer.as_deref() == Some(id));
    page(context, ResourceKind::PaymentIntent, keep, ObjectVersion::PaymentIntent)
}

pub(crate) fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<PaymentIntent>> {
    context.find_by_path(ResourceKind::PaymentIntent, "intent")
}

/// Refuses changes that only the intent's invoice may make.
fn check_free(context: &Context<'_, '_>, intent: &PaymentIntent, params: &Params<'_>) -> StripeResult<()> {
    const FIXED: [&str; 4] = ["amount", "capture_method", "currency", "customer"];
    let changed = FIXED.into_iter().find(|name| params.has(name));
    match changed.filter(|_| collect::belongs_to_invoice(context, &intent.id)) {
        None => Ok(()),
        Some(name) => {
            let message = format!("The {name} of a PaymentIntent that was created by an invoice cannot be changed.");
            Err(StripeError::invalid(message).param(name))
        }
    }
}

fn authorised(context: &Context<'_, '_>, intent: &PaymentIntent) -> Arc<Charge> {
    let id = intent.charge.as_deref().unwrap_or_default();
    let charge = context.tx.get::<Charge>(id);
    charge.expect("an intent that can be captured was authorised by a charge, which goes only with its intent")
}

fn check_open(intent: &PaymentIntent, field: &str) -> StripeResult<()> {
    if OPEN.contains(&intent.status) {
        return Ok(());
    }
    let message = format!(
        "This PaymentIntent's {field} could not be updated because it has a status of {}. You may only update the {field} \
         of a PaymentIntent with one of the following statuses: requires_payment_method, requires_confirmation, \
         requires_action.",
        intent.status.as_str()
    );
    Err(unexpected_state(message, Arc::new(intent.clone())).param(field))
}

/// Requires a new confirmation after a change of the amount or currency.
fn reopen(intent: &mut PaymentIntent) {
    if intent.status == Status::RequiresAction {
        intent.status = Status::RequiresConfirmation;
    }
    intent.authenticated = false;
}
