//! Triggers about a moment in a subscription's life: its first invoice, a renewal, or a change of plan.

use std::sync::Arc;

use serde_json::json;

use super::Trigger;
use super::table::Step;
use super::table::steps::{CARD, CHANGE_PLAN, GIVE_NOTICE, MONTHLY_PRICE, RENEW, SUBSCRIBE, UNSUBSCRIBE};
use crate::mocks::stripe::billing::{cycle, own_clock};
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{Price, Subscription, SubscriptionStatus};
use crate::mocks::stripe::operations::{subscription_update, subscriptions};
use crate::store::Tx;

const FIRST_INVOICE: &str = "subscription_create";
const RENEWAL: &str = "subscription_cycle";
const CHANGE: &str = "subscription_update";
/// The values of a trigger's `billing_reason`.
pub(crate) const BILLING_REASONS: [&str; 3] = [FIRST_INVOICE, RENEWAL, CHANGE];

/// Returns the steps of a trigger whose fields ask for a subscription; `None` if the event's own steps apply.
pub(super) fn steps(tx: &Tx<'_>, trigger: &Trigger) -> Result<Option<Vec<&'static Step>>, String> {
    let is_invoice = trigger.event.starts_with("invoice.");
    let is_asked = trigger.subscription.is_some() || trigger.billing_reason.is_some() || trigger.new_price.is_some();
    if !(is_asked || is_invoice && trigger.price.is_some()) {
        return Ok(None);
    }
    let mut steps = match &trigger.subscription {
        Some(id) => check_existing(tx, trigger, id).map(|()| Vec::new())?,
        None => vec![&CARD, &MONTHLY_PRICE, &SUBSCRIBE],
    };
    let reason = trigger
        .billing_reason
        .as_deref()
        .or(trigger.new_price.as_ref().map(|_| CHANGE));
    match (reason, &*trigger.event) {
        (None, "customer.subscription.deleted") => steps.push(&UNSUBSCRIBE),
        (None, "customer.subscription.updated") => steps.push(&GIVE_NOTICE),
        (None, _) if trigger.subscription.is_some() || is_about_a_decline(trigger) => steps.push(&RENEW),
        (Some(RENEWAL), _) => steps.push(&RENEW),
        (Some(CHANGE), _) => steps.push(&CHANGE_PLAN),
        (Some(FIRST_INVOICE), _) if trigger.subscription.is_some() => {
            return Err(format!(
                "`billing_reason` {FIRST_INVOICE} needs a new subscription; leave `subscription` out"
            ));
        }
        (Some(FIRST_INVOICE) | None, _) => {}
        (Some(_), _) => {
            return Err(format!(
                "`billing_reason` must be one of {}",
                BILLING_REASONS.join(", ")
            ));
        }
    }
    Ok(Some(steps))
}

/// Returns whether the payment of the last step has to be declined.
pub(super) fn is_about_a_decline(trigger: &Trigger) -> bool {
    trigger.event.ends_with("failed")
}

fn check_existing(tx: &Tx<'_>, trigger: &Trigger, id: &str) -> Result<(), String> {
    let subscription = tx
        .get::<Subscription>(id)
        .ok_or("`subscription` names no subscription; create it first")?;
    match &trigger.customer {
        Some(customer) if **customer != *subscription.customer => Err(format!(
            "{id} belongs to {}; leave `customer` out",
            subscription.customer
        )),
        _ => Ok(()),
    }
}

/// Renews the subscription in the path.
pub(super) fn renew(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    use SubscriptionStatus::{Active, PastDue, Trialing};
    let subscription = subscriptions::find_by_path(context)?;
    if !matches!(subscription.status, Active | PastDue | Trialing) {
        let message = format!(
            "{} does not renew, because it is {}",
            subscription.id,
            subscription.status.as_str()
        );
        return Err(StripeError::invalid(message));
    }
    let shares_clock = |other: Arc<Subscription>| {
        other.clock == subscription.clock && other.id != subscription.id && !other.status.over()
    };
    if subscription.clock.is_some() && context.tx.list::<Subscription>().any(shares_clock) {
        return Err(StripeError::invalid(format!(
            "{} shares its test clock with another subscription, which would renew too; advance that clock instead",
            subscription.id
        )));
    }
    own_clock::renew(context, &subscription)?;
    subscriptions::retrieve(context)
}

/// Moves the first item of the subscription in the path to `price`, or to a new price of twice the amount, and bills the difference.
pub(super) fn change_plan(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let subscription = subscriptions::find_by_path(context)?;
    let item = cycle::items(context, &subscription).swap_remove(0);
    let price: Arc<str> = match context.params.text("price")? {
        Some(price) => price.into(),
        None => {
            let dearer = Price {
                id: context.new_id("price_"),
                unit: item.price.unit.times(2).into(),
                lookup_key: None,
                ..Price::clone(&item.price)
            };
            Arc::clone(&context.tx.put(dearer).id)
        }
    };
    let fields = json!({"items": [{"id": item.id, "price": price}], "proration_behavior": "always_invoice"});
    context.call(subscription_update::update, &subscription.id, &fields)
}
