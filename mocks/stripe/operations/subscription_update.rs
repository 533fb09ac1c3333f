//! Updates of subscriptions and their items, with the resulting invoices.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, DiscountTarget};
use crate::mocks::stripe::billing::{collect, cycle, draft, period, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    Customer, DiscountOwner, Invoice, InvoiceItem, InvoiceStatus, ObjectVersion, Pause, Period, Price, ResourceKind,
    Subscription, SubscriptionItem, SubscriptionStatus,
};
use crate::mocks::stripe::params::{FieldChange, Params};

use super::prices::{self, AllowedPriceType};
use super::subscription_pending_items as waiting;
use super::subscription_terms::{self as terms, MOST_ITEMS, NewItem, PaymentBehavior, Proration};
use super::subscriptions::{find_by_path, put_item};

/// The change of an item.
pub(crate) enum ItemChange {
    Add(NewItem),
    Change(Arc<SubscriptionItem>, SubscriptionItem),
    Remove(Arc<SubscriptionItem>),
}

impl ItemChange {
    /// Returns the price after the change.
    fn price(&self) -> Option<&Price> {
        match self {
            Self::Add(item) => Some(&item.price),
            Self::Change(_, item) => Some(&item.price),
            Self::Remove(_) => None,
        }
    }

    /// Returns whether the change affects the amount.
    fn costs(&self) -> bool {
        match self {
            Self::Change(old, new) => old.price.id != new.price.id || old.quantity != new.quantity,
            Self::Add(_) | Self::Remove(_) => true,
        }
    }

    /// Returns whether the change ends the current price of an item.
    fn replaces(&self, item: &str) -> bool {
        match self {
            Self::Change(old, _) | Self::Remove(old) => *old.id == *item && self.costs(),
            Self::Add(_) => false,
        }
    }
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let behavior = terms::behavior(&params)?;
    let anchor_now = terms::anchor(&params)? == Some("now");
    let before = find_by_path(context)?;
    check_living(&before, &params)?;
    let now = schedule::now(context, before.clock.as_ref());
    let proration = terms::proration(&params, before.period, now)?;
    let mut after = Subscription::clone(&before);
    terms::merge(context, &mut after, &params, now)?;
    terms::cancellation(&mut after, &params)?;
    pause(&mut after, &params)?;
    let trial = new_trial(&before, &params, now)?;
    let target = DiscountTarget {
        customer: Some(&before.customer),
        currency: before.currency,
        amount: None,
        now,
    };
    let chosen = discounts::read(context, &params, target)?;
    let steps = steps(context, &before, &params, now)?;
    let extra = terms::extra(context, &params, before.currency)?;
    let on = DiscountOwner::Subscription(Arc::clone(&before.id));
    discounts::change(context, &mut after.discounts, chosen, &on, &before.customer, now);
    let had_extra = !extra.is_empty();
    for extra in extra {
        waiting::put_extra(context, extra, &before, now);
    }
    let (begins_trial, ends_trial) = (matches!(trial, Some(Some(_))), matches!(trial, Some(None)));
    let ends_period = begins_trial || ends_trial || anchor_now;
    let ends_period = take(context, &before, &mut after, steps, proration, ends_period, now);
    if let Some(Some(trial)) = trial {
        (after.trial, after.anchor, after.period) = (Some(trial), trial.end, trial);
        after.status = SubscriptionStatus::Trialing;
        move_end_with_period(&mut after);
        cycle::renew(context, &after);
    }
    let stopped = match context.tx.get::<Customer>(&before.customer).filter(|_| ends_trial) {
        Some(customer) => {
            let kept = context.tx.put(after.clone());
            cycle::stop_after_trial(context, &kept, &customer, now)
        }
        None => None,
    };
    let updated = if let Some(stopped) = stopped {
        stopped
    } else if ends_period && !begins_trial {
        restart(context, &before, after, behavior, now)?
    } else {
        let updated = cycle::put(context, &before, after);
        terms::schedule_cancellation(context, &updated);
        if had_extra || proration.behavior == "always_invoice" {
            bill_now(context, &updated, behavior, now)?;
        }
        updated
    };
    context.tx.effect("subscription_update", &updated.id);
    let updated = context.tx.get::<Subscription>(&updated.id).expect("it was just put");
    Ok(OperationResult::One(ObjectVersion::Subscription(updated)))
}

/// Checks that the subscription's status allows the update.
pub(crate) fn check_living(subscription: &Subscription, params: &Params<'_>) -> StripeResult<()> {
    let (allowed, message): (&[&str], _) = match subscription.status {
        SubscriptionStatus::Canceled | SubscriptionStatus::IncompleteExpired => (
            &["cancellation_details", "expand", "metadata"],
            "A canceled subscription can only update its cancellation_details and metadata.",
        ),
        // The first invoice is fixed until it is paid.
        SubscriptionStatus::Incomplete => (
            &[
                "default_payment_method",
                "default_source",
                "description",
                "expand",
                "metadata",
                "payment_settings",
            ],
            "You cannot update a subscription in `incomplete` status in a way that results in a new invoice.",
        ),
        _ => return Ok(()),
    };
    match params.names().find(|name| !allowed.contains(name)) {
        Some(_) if subscription.status.over() => {
            Err(StripeError::invalid(message).code("invalid_canceled_subscription_fields"))
        }
        Some(name) => Err(StripeError::invalid(message).param(name)),
        None => Ok(()),
    }
}

fn pause(subscription: &mut Subscription, params: &Params<'_>) -> StripeResult<()> {
    match params.nested_change("pause_collection")? {
        FieldChange::Keep => {}
        FieldChange::Clear => subscription.pause = None,
        FieldChange::Set(given) => {
            given.only("behavior resumes_at")?;
            let behavior = given.one_of("behavior", &["keep_as_draft", "mark_uncollectible", "void"])?;
            subscription.pause = Some(Pause {
                behavior: behavior.ok_or_else(|| StripeError::missing(&given.name("behavior")))?,
                resumes_at: given.integer("resumes_at")?,
            });
        }
    }
    Ok(())
}

/// Parses the change of the trial: `None` keeps it, `Some(None)` ends it now.
fn new_trial(subscription: &Subscription, params: &Params<'_>, now: i64) -> StripeResult<Option<Option<Period>>> {
    match params.text("trial_end")? {
        None => Ok(None),
        Some("now") => Ok((subscription.status == SubscriptionStatus::Trialing).then_some(None)),
        Some(_) => {
            let mut trial = terms::trial(params, &[], now)?;
            if let (Some(new), Some(old)) = (
                &mut trial,
                subscription
                    .trial
                    .filter(|_| subscription.status == SubscriptionStatus::Trialing),
            ) {
                new.start = old.start;
            }
            Ok(Some(trial))
        }
    }
}

/// Parses the changes of items.
pub(crate) fn steps(
    context: &mut Context<'_, '_>,
    subscription: &Subscription,
    params: &Params<'_>,
    now: i64,
) -> StripeResult<Vec<ItemChange>> {
    let mut steps = Vec::new();
    for given in params.hashes("items")? {
        given.only(
            "billing_thresholds clear_usage deleted discounts id metadata plan price price_data quantity tax_rates",
        )?;
        steps.push(match given.text("id")? {
            None => {
                given.not_modelled("billing_thresholds tax_rates")?;
                ItemChange::Add(terms::new_item(context, &given, now)?)
            }
            Some(id) => {
                let found = context
                    .tx
                    .get::<SubscriptionItem>(id)
                    .filter(|item| item.subscription == subscription.id);
                let found = found.ok_or_else(|| missing(ResourceKind::SubscriptionItem, id, &given.name("id")))?;
                if given.boolean("deleted")? == Some(true) {
                    ItemChange::Remove(found)
                } else {
                    change(context, found, &given)?
                }
            }
        });
    }
    check(context, subscription, &steps)?;
    Ok(steps)
}

/// Parses the change of one item.
pub(crate) fn change(
    context: &mut Context<'_, '_>,
    before: Arc<SubscriptionItem>,
    given: &Params<'_>,
) -> StripeResult<ItemChange> {
    given.not_modelled("billing_thresholds discounts tax_rates")?;
    let mut after = SubscriptionItem::clone(&before);
    after.metadata.merge(given)?;
    if ["plan", "price", "price_data"].iter().any(|name| given.has(name)) {
        after.price = prices::chosen(context, given, AllowedPriceType::Recurring)?;
    }
    after.quantity = prices::quantity(given, &after.price, after.quantity)?;
    Ok(ItemChange::Change(before, after))
}

/// Checks the items that are left after the changes.
pub(crate) fn check(context: &Context<'_, '_>, subscription: &Subscription, steps: &[ItemChange]) -> StripeResult<()> {
    let mut prices: Vec<Arc<Price>> = Vec::new();
    let is_changed = |item: &SubscriptionItem| {
        steps.iter().any(|step| match step {
            ItemChange::Change(before, _) | ItemChange::Remove(before) => before.id == item.id,
            ItemChange::Add(_) => false,
        })
    };
    let unchanged = cycle::items(context, subscription)
        .into_iter()
        .filter(|item| !is_changed(item))
        .map(|item| Arc::clone(&item.price));
    let new = steps.iter().filter_map(|step| match step {
        ItemChange::Add(item) => Some(Arc::clone(&item.price)),
        ItemChange::Change(_, after) => Some(Arc::clone(&after.price)),
        ItemChange::Remove(_) => None,
    });
    for price in unchanged.chain(new) {
        terms::check_compatible(
            &prices.iter().map(|price| &**price).collect::<Vec<_>>(),
            &price,
            "items",
        )?;
        prices.push(price);
    }
    match prices.first() {
        None => {
            let message =
                "A subscription must have at least one active item. Cancel it if nothing is to be left of it.";
            Err(StripeError::invalid(message).param("items"))
        }
        Some(_) if prices.len() > MOST_ITEMS => {
            Err(StripeError::invalid(format!("A subscription can have up to {MOST_ITEMS} items.")).param("items"))
        }
        Some(price) if price.currency != subscription.currency => {
            let message = format!(
                "The price is in {}, but the subscription in {}.",
                price.currency.code(),
                subscription.currency.code()
            );
            Err(StripeError::invalid(message).param("items"))
        }
        Some(_) => Ok(()),
    }
}

/// Applies the changes of items, and creates their prorations. `ends_period` ends the current period now. It also ends, except during
/// a trial, if the billing interval changes or if a free subscription gets a price. Returns whether a new period has to begin.
pub(crate) fn take(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    after: &mut Subscription,
    steps: Vec<ItemChange>,
    proration: Proration,
    ends_period: bool,
    now: i64,
) -> bool {
    let running = matches!(before.status, SubscriptionStatus::Active | SubscriptionStatus::PastDue);
    let prorates = running && proration.behavior != "none";
    let interval = Some(cycle::recurring(context, before));
    let changes_interval = |step: &ItemChange| step.price().is_some_and(|price| price.recurring != interval);
    let ends_period = ends_period || (running && steps.iter().any(changes_interval));
    let ends_now = |item: &Arc<SubscriptionItem>| ends_period || steps.iter().any(|step| step.replaces(&item.id));
    let mut credits = Vec::new();
    for item in cycle::items(context, before)
        .iter()
        .filter(|item| prorates && ends_now(item))
    {
        credits.extend(waiting::credit(context, before, item, proration.at));
    }
    let was_free = is_free(context, before);
    let mut new_items = Vec::new();
    for step in steps {
        let costs = step.costs();
        let item = match step {
            ItemChange::Add(item) => {
                after.items.push(Arc::clone(&item.id));
                put_item(context, before, item, now)
            }
            ItemChange::Change(_, item) => context.tx.put(item),
            ItemChange::Remove(item) => {
                after.items.retain(|id| *id != item.id);
                context.tx.remove::<SubscriptionItem>(&item.id);
                continue;
            }
        };
        if costs {
            new_items.push(item);
        }
    }
    let ends_period = ends_period || (running && was_free && !is_free(context, after));
    for item in new_items.iter().filter(|_| prorates && !ends_period) {
        waiting::charge(context, after, item, proration.at);
    }
    // They come last, so that lists show them first.
    for credit in credits {
        waiting::put(context, credit);
    }
    ends_period
}

fn is_free(context: &Context<'_, '_>, subscription: &Subscription) -> bool {
    let items = cycle::items(context, subscription);
    items.iter().all(|item| item.price.amount(item.quantity) == 0)
}

/// Lets a cancellation at the period's end follow a new period.
fn move_end_with_period(subscription: &mut Subscription) {
    if subscription.cancel_at_period_end {
        subscription.cancel_at = Some(subscription.period.end);
    }
}

/// Begins a new period now, and bills it at once.
pub(crate) fn restart(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    mut after: Subscription,
    behavior: PaymentBehavior,
    now: i64,
) -> StripeResult<Arc<Subscription>> {
    let billed = after.period;
    if let Some(trial) = after
        .trial
        .as_mut()
        .filter(|_| before.status == SubscriptionStatus::Trialing)
    {
        trial.end = now - 1;
    }
    let begins = match before.status {
        SubscriptionStatus::Trialing => true,
        SubscriptionStatus::Paused => after.resumes_if_paid_by.is_none(),
        _ => false,
    };
    if begins {
        after.status = SubscriptionStatus::Active;
    }
    after.anchor = now;
    let kept = context.tx.put(after.clone());
    after.period = period::containing(now, cycle::recurring(context, &kept), now);
    move_end_with_period(&mut after);
    cycle::renew(context, &after);
    let after = cycle::put(context, before, after);
    terms::schedule_cancellation(context, &after);
    let draft = cycle::bill(context, &after, "subscription_update", billed, now, false);
    collect_now(context, &draft, behavior, now)?;
    Ok(context.tx.get(&after.id).expect("it was just put"))
}

/// Bills the pending items of a subscription, if there are any.
pub(crate) fn bill_now(
    context: &mut Context<'_, '_>,
    subscription: &Arc<Subscription>,
    behavior: PaymentBehavior,
    now: i64,
) -> StripeResult<()> {
    let belongs = |item: &InvoiceItem| item.subscription.as_ref() == Some(&subscription.id);
    if !draft::pending(context, &subscription.customer, belongs).is_empty() {
        let draft = cycle::bill(
            context,
            subscription,
            "subscription_update",
            Period {
                start: subscription.period.start,
                end: now,
            },
            now,
            true,
        );
        collect_now(context, &draft, behavior, now)?;
    }
    Ok(())
}

/// Finalizes a draft and pays it at once, unless `payment_behavior` leaves the payment to the customer.
fn collect_now(
    context: &mut Context<'_, '_>,
    draft: &Arc<Invoice>,
    behavior: PaymentBehavior,
    now: i64,
) -> StripeResult<()> {
    let presence = terms::presence(&context.params)?;
    let draft = context.tx.put(Invoice {
        auto_advance: behavior != PaymentBehavior::Wait,
        ..Invoice::clone(draft)
    });
    let invoice = collect::finalize(context, &draft, now);
    if invoice.status != InvoiceStatus::Open || invoice.sent {
        return Ok(());
    }
    if behavior == PaymentBehavior::Wait {
        cycle::on_payment_failed(context, &invoice);
        return Ok(());
    }
    match schedule::attempt(context, &invoice, presence, now) {
        Err(failure) if behavior == PaymentBehavior::Refuse => {
            context.tx.discard();
            Err(failure.plain())
        }
        _ => Ok(()),
    }
}
