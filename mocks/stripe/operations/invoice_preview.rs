//! Previews of invoices. The changes are made as by the real calls, and rolled back when the invoice is shown.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, DiscountTarget};
use crate::mocks::stripe::billing::{cycle, period, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    DiscountOwner, Invoice, ObjectVersion, Period, ResourceKind, Subscription, SubscriptionStatus,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::versions::BASIL;

use super::{invoiceitems, subscription_terms as terms, subscription_update, subscriptions};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/invoices/create_preview", "invoices.create_preview", ResourceKind::Invoice, &[], &[], create_preview),
    row(Get, "/v1/invoices/upcoming", "invoices.upcoming", ResourceKind::Invoice, &[], &[], upcoming).replaced_by("invoices.create_preview"),
];

fn upcoming(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    if !context.version.is_before(BASIL) {
        let message = "The Upcoming Invoice API was removed in API version 2025-03-31.basil. Use POST /v1/invoices/create_preview.";
        return Err(StripeError::new(404, "invalid_request_error", message));
    }
    create_preview(context)
}

fn create_preview(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let details = params.nested("subscription_details")?;
    let customer = params.text("customer")?;
    let subscription = match (params.text("subscription")?, customer) {
        (Some(id), _) => {
            let found = context.tx.get::<Subscription>(id).filter(|found| !found.status.over());
            Some(found.ok_or_else(|| missing(ResourceKind::Subscription, id, "subscription"))?)
        }
        (None, Some(id)) if details.is_none() => {
            let customer = context.customer(id, "customer")?;
            let id = &customer.id;
            let running = context
                .tx
                .list::<Subscription>()
                .filter(|s| s.customer == *id && !s.status.over());
            Some(running.min_by_key(|s| s.period.end).ok_or_else(|| {
                let message = format!("No upcoming invoices for customer: {id}");
                StripeError::new(404, "invalid_request_error", message).code("invoice_upcoming_none")
            })?)
        }
        _ => None,
    };
    let invoice = match (subscription, details) {
        (Some(before), details) => of_change(context, &before, details.as_ref())?,
        (None, Some(details)) => of_new(context, &details)?,
        (None, None) => return Err(StripeError::missing("customer")),
    };
    Ok(OperationResult::Preview(ObjectVersion::Invoice(invoice)))
}

/// Returns the first invoice of a new subscription.
fn of_new(context: &mut Context<'_, '_>, details: &Params<'_>) -> StripeResult<Arc<Invoice>> {
    details.only("billing_mode items proration_behavior trial_end")?;
    let customer = context.customer(context.params.required("customer")?, "customer")?;
    let now = schedule::now(context, customer.clock.as_ref());
    let plan = subscriptions::plan(context, details, &customer, now)?;
    let subscription = subscriptions::put(context, plan, &customer, now);
    let subscription = with_extras(context, Subscription::clone(&subscription), now)?;
    let billed = Period { start: now, end: now };
    Ok(cycle::bill(context, &subscription, "upcoming", billed, now, false))
}

/// Returns the next invoice of a subscription, after changes of its items.
fn of_change(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    details: Option<&Params<'_>>,
) -> StripeResult<Arc<Invoice>> {
    let now = schedule::now(context, before.clock.as_ref());
    let mut next = Subscription::clone(before);
    let mut only_changes = false;
    if let Some(details) = details {
        details.only("billing_cycle_anchor billing_mode items proration_behavior proration_date")?;
        let proration = terms::proration(details, before.period, now)?;
        let steps = subscription_update::steps(context, before, details, now)?;
        let anchor_now = terms::anchor(details)? == Some("now");
        let restarts = subscription_update::take(context, before, &mut next, steps, proration, anchor_now, now);
        only_changes = proration.behavior == "always_invoice" && !restarts;
        if restarts {
            (next.anchor, next.period.end) = (now, now);
        }
    }
    let (billed, at) = match only_changes {
        true => (
            Period {
                start: next.period.start,
                end: now,
            },
            now,
        ),
        false => (next.period, next.period.end),
    };
    let next = context.tx.put(next);
    let mut billed_subscription = Subscription::clone(&next);
    if !only_changes {
        if next.status == SubscriptionStatus::Trialing {
            (billed_subscription.status, billed_subscription.anchor) = (SubscriptionStatus::Active, at);
        }
        billed_subscription.period =
            period::containing(billed_subscription.anchor, cycle::recurring(context, &next), at);
    }
    let subscription = with_extras(context, billed_subscription, now)?;
    Ok(cycle::bill(
        context,
        &subscription,
        "upcoming",
        billed,
        at,
        only_changes,
    ))
}

/// Stores a subscription with the discounts and the invoice items of the request.
fn with_extras(
    context: &mut Context<'_, '_>,
    mut subscription: Subscription,
    now: i64,
) -> StripeResult<Arc<Subscription>> {
    let customer = context.customer(&subscription.customer, "customer")?;
    let target = DiscountTarget {
        customer: Some(&customer.id),
        currency: subscription.currency,
        amount: None,
        now,
    };
    let chosen = discounts::read(context, &context.params, target)?;
    let owner = DiscountOwner::Subscription(Arc::clone(&subscription.id));
    discounts::change(context, &mut subscription.discounts, chosen, &owner, &customer.id, now);
    invoiceitems::put_previewed(context, &customer, subscription.currency, now)?;
    Ok(context.tx.put(subscription))
}
