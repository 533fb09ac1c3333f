//! Refunds.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    Charge, Dispute, ObjectVersion, PaymentIntent, Refund, RefundStatus, ResourceKind,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::payment;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/refunds", "refunds.create", ResourceKind::Refund, &["refund"], REFUND_CREATE, create),
    row(Get, "/v1/refunds", "refunds.list", ResourceKind::Refund, &[], &[], list).listing(),
    row(Get, "/v1/refunds/{id}", "refunds.retrieve", ResourceKind::Refund, &[], &[], retrieve),
    row(Post, "/v1/refunds/{id}", "refunds.update", ResourceKind::Refund, &["refund_update"], &[], update),
    row(Post, "/v1/refunds/{id}/cancel", "refunds.cancel", ResourceKind::Refund, &["refund_cancel"], &[], cancel),
    row(Post, "/v1/charges/{id}/refunds", "charge_refunds.create", ResourceKind::Refund, &["refund"], REFUND_CREATE, create_of),
    row(Get, "/v1/charges/{id}/refunds", "charge_refunds.list", ResourceKind::Refund, &[],
        &["ending_before$", "limit#", "starting_after$"], list_of).listing(),
    row(Get, "/v1/charges/{parent}/refunds/{id}", "charge_refunds.retrieve", ResourceKind::Refund, &[], &[], retrieve_of),
    row(Post, "/v1/charges/{parent}/refunds/{id}", "charge_refunds.update", ResourceKind::Refund, &["refund_update"],
        &["metadata{}="], update_of),
];

#[rustfmt::skip]
const REFUND_CREATE: &[&str] = &[
    "amount#", "charge$", "currency$", "customer$", "instructions_email$", "metadata{}=", "origin=customer_balance",
    "payment_intent$", "reason=duplicate|fraudulent|requested_by_customer", "refund_application_fee?", "reverse_transfer?",
];

const REASONS: [&str; 3] = ["duplicate", "fraudulent", "requested_by_customer"];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let charge = charge_of(context)?;
    refund(context, &charge)
}

/// Refunds the charge in the path.
fn create_of(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let charge = context.find_by_path::<Charge>(ResourceKind::Charge, "charge")?;
    for (param, actual) in [("charge", Some(&charge.id)), ("payment_intent", charge.intent.as_ref())] {
        if let Some(given) = context.params.text(param)?
            && actual.is_none_or(|actual| **actual != *given)
        {
            return Err(
                StripeError::invalid(format!("Charge {} is not the one of {param} {given}.", charge.id)).param(param),
            );
        }
    }
    refund(context, &charge)
}

fn refund(context: &mut Context<'_, '_>, charge: &Arc<Charge>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.amount("amount")?;
    let reason = params.one_of("reason", &REASONS)?;
    let metadata = Metadata::read(&params)?;
    check_modelled(&params, charge)?;
    let amount = check(context, charge, amount)?;
    let refund = Refund {
        id: context.new_id("re_"),
        created: context.now(),
        amount,
        currency: charge.currency,
        charge: Arc::clone(&charge.id),
        customer: charge.customer.clone(),
        intent: charge.intent.clone(),
        method: charge.method.clone(),
        reason,
        status: payment::first_status(charge),
        moved: charge.captured,
        metadata,
    };
    Ok(OperationResult::One(ObjectVersion::Refund(payment::create_refund(
        context, charge, refund,
    ))))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Refund(find_by_path(context)?)))
}

fn retrieve_of(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Refund(own_of_parent(context)?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    updated(context, &before)
}

fn update_of(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = own_of_parent(context)?;
    updated(context, &before)
}

fn updated(context: &mut Context<'_, '_>, before: &Arc<Refund>) -> StripeResult<OperationResult> {
    let mut refund = Refund::clone(before);
    refund.metadata.merge(&context.params)?;
    let refund = context.tx.put(refund);
    context.tx.effect("refund_update", &refund.id);
    payment::create_update_events(context, before, &refund);
    Ok(OperationResult::One(ObjectVersion::Refund(refund)))
}

fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let refund = find_by_path(context)?;
    if refund.status != RefundStatus::Pending {
        let message = format!(
            "Refund {} cannot be canceled because it has a status of {}. Only a refund whose status is pending may be canceled.",
            refund.id,
            refund.status.as_str()
        );
        return Err(StripeError::invalid(message).param("refund"));
    }
    Ok(OperationResult::One(ObjectVersion::Refund(payment::cancel(
        context, &refund,
    ))))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let charge = context.params.text("charge")?;
    let intent = context.params.text("payment_intent")?;
    let keep = |r: &Refund| {
        created.holds(r.created)
            && charge.is_none_or(|id| *r.charge == *id)
            && intent.is_none_or(|id| r.intent.as_deref() == Some(id))
    };
    page(context, ResourceKind::Refund, keep, ObjectVersion::Refund)
}

fn list_of(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let charge = context.find_by_path::<Charge>(ResourceKind::Charge, "charge")?;
    page(
        context,
        ResourceKind::Refund,
        |r: &Refund| r.charge == charge.id,
        ObjectVersion::Refund,
    )
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Refund>> {
    context.find_by_path(ResourceKind::Refund, "id")
}

/// Finds the refund in the path, and checks that it belongs to the charge in the path.
fn own_of_parent(context: &Context<'_, '_>) -> StripeResult<Arc<Refund>> {
    if context.tx.get::<Charge>(context.parent).is_none() {
        return Err(StripeError::no_such(
            ResourceKind::Charge.word(),
            context.parent,
            "charge",
        ));
    }
    let refund = find_by_path(context)?;
    if *refund.charge != *context.parent {
        return Err(StripeError::no_such(ResourceKind::Refund.word(), context.id, "id"));
    }
    Ok(refund)
}

/// Refuses parameters for refunds of a customer's cash balance.
fn check_modelled(params: &Params<'_>, charge: &Charge) -> StripeResult<()> {
    for param in ["origin", "customer"] {
        if params.has(param) {
            let message = format!("Refunds of a customer's cash balance are not modelled here: leave `{param}` out.");
            return Err(StripeError::invalid(message).unmodelled_param(param));
        }
    }
    match params.text("currency")? {
        Some(code) if Currency::parse(code, "currency")? != charge.currency => {
            let message = format!(
                "A refund has its charge's currency, which is {}.",
                charge.currency.code()
            );
            Err(StripeError::invalid(message).param("currency"))
        }
        _ => Ok(()),
    }
}

/// Finds the charge to refund, by its id or by its payment intent.
fn charge_of(context: &Context<'_, '_>) -> StripeResult<Arc<Charge>> {
    let charge = context.params.text("charge")?;
    let intent = context.params.text("payment_intent")?;
    let id = match (charge, intent) {
        (Some(id), _) => Arc::from(id),
        (None, Some(id)) => {
            let intent = context.tx.get::<PaymentIntent>(id);
            let intent = intent.ok_or_else(|| missing(ResourceKind::PaymentIntent, id, "payment_intent"))?;
            intent.charge.clone().ok_or_else(|| no_charge(&intent.id))?
        }
        (None, None) => {
            let message = "One of the following params should be provided for this request: payment_intent or charge.";
            return Err(StripeError::invalid(message).code("parameter_missing"));
        }
    };
    let found = context.tx.get::<Charge>(&id);
    let found = found.ok_or_else(|| StripeError::no_such(ResourceKind::Charge.word(), &id, "id"))?;
    match intent.filter(|given| found.intent.as_deref() != Some(given)) {
        Some(given) => {
            let message = format!("Charge {} does not belong to PaymentIntent {given}.", found.id);
            Err(StripeError::invalid(message).param("charge"))
        }
        None => Ok(found),
    }
}

/// Checks that a charge can be refunded, and returns the amount.
fn check(context: &Context<'_, '_>, charge: &Charge, amount: Option<i64>) -> StripeResult<i64> {
    let id = &charge.id;
    let left = charge.refundable();
    if let Some(intent) = charge.intent.as_deref().filter(|_| !charge.captured) {
        return Err(no_charge(intent));
    }
    if !charge.paid() {
        let message = format!("Charge {id} has failed, so there is nothing to refund.");
        return Err(StripeError::invalid(message).param("charge"));
    }
    let dispute = charge.dispute().and_then(|id| context.tx.get::<Dispute>(id));
    if dispute.is_some_and(|dispute| !dispute.lets_refund()) {
        let message = format!("Charge {id} has been charged back; cannot issue a refund.");
        return Err(StripeError::invalid(message).code("charge_disputed"));
    }
    if left == 0 {
        let message = format!("Charge {id} has already been refunded.");
        return Err(StripeError::invalid(message).code("charge_already_refunded"));
    }
    let amount = amount.unwrap_or(left);
    if amount > left {
        let show = |amount| charge.currency.show(amount);
        let (asked, left) = (show(amount), show(left));
        let message = format!("Refund amount ({asked}) is greater than unrefunded amount on charge ({left})");
        return Err(StripeError::invalid(message).param("amount"));
    }
    if !charge.captured && amount < left {
        let message = "You cannot partially refund an uncaptured charge. Instead, capture the charge for an amount less \
                       than the original amount.";
        return Err(StripeError::invalid(message).param("amount"));
    }
    Ok(amount)
}

fn no_charge(intent: &str) -> Box<StripeError> {
    let message = format!("This PaymentIntent ({intent}) does not have a successful charge to refund.");
    StripeError::invalid(message).param("payment_intent")
}
