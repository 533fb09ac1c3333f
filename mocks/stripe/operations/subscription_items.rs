//! The items of subscriptions, as separate resources.

use std::sync::Arc;

use crate::mocks::stripe::billing::{cycle, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::members;
use crate::mocks::stripe::objects::{Deleted, ObjectVersion, ResourceKind, Subscription, SubscriptionItem};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

use super::subscription_terms as terms;
use super::subscription_update::{self as changes, ItemChange};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/subscription_items", "subscription_items.create", ResourceKind::SubscriptionItem, &["subscription_item", "charge"],
        &[], create),
    row(Get, "/v1/subscription_items", "subscription_items.list", ResourceKind::SubscriptionItem, &[], &[], list).listing(),
    row(Get, "/v1/subscription_items/{id}", "subscription_items.retrieve", ResourceKind::SubscriptionItem, &[], &[], retrieve),
    row(Post, "/v1/subscription_items/{id}", "subscription_items.update", ResourceKind::SubscriptionItem,
        &["subscription_item_update", "charge"], &[], update),
    row(Delete, "/v1/subscription_items/{id}", "subscription_items.delete", ResourceKind::SubscriptionItem,
        &["subscription_item_delete"], &[], delete),
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let id = params.required("subscription")?;
    let subscription = context.tx.get::<Subscription>(id);
    let subscription = subscription.ok_or_else(|| missing(ResourceKind::Subscription, id, "subscription"))?;
    let now = schedule::now(context, subscription.clock.as_ref());
    let item = terms::new_item(context, &params, now)?;
    let id = Arc::clone(&item.id);
    carry_out(context, &subscription, ItemChange::Add(item), now)?;
    context.tx.effect("subscription_item", &id);
    answer(context, &id)
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::SubscriptionItem(find_by_path(
        context,
    )?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let (item, subscription) = with_subscription(context)?;
    let now = schedule::now(context, subscription.clock.as_ref());
    let id = Arc::clone(&item.id);
    let change = changes::change(context, item, &params)?;
    carry_out(context, &subscription, change, now)?;
    context.tx.effect("subscription_item_update", &id);
    answer(context, &id)
}

pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (item, subscription) = with_subscription(context)?;
    let now = schedule::now(context, subscription.clock.as_ref());
    let id = Arc::clone(&item.id);
    carry_out(context, &subscription, ItemChange::Remove(item), now)?;
    context.tx.effect("subscription_item_delete", &id);
    Ok(OperationResult::One(Deleted::of(id, "subscription_item")))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let id = context.params.required("subscription")?;
    let subscription = context.tx.get::<Subscription>(id);
    let subscription = subscription.ok_or_else(|| missing(ResourceKind::Subscription, id, "subscription"))?;
    members(context, ResourceKind::SubscriptionItem, &subscription.items)
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<SubscriptionItem>> {
    let found = context.tx.get::<SubscriptionItem>(context.id);
    found.ok_or_else(|| {
        let id: String = context.id.chars().take(200).collect();
        StripeError::new(
            404,
            "invalid_request_error",
            format!("Invalid subscription_item id: {id}"),
        )
    })
}

fn with_subscription(context: &Context<'_, '_>) -> StripeResult<(Arc<SubscriptionItem>, Arc<Subscription>)> {
    let item = find_by_path(context)?;
    let subscription = context.tx.get::<Subscription>(&item.subscription);
    Ok((item, subscription.expect("an item goes with its subscription")))
}

/// Applies the change of one item, in the same way as an update of the subscription.
fn carry_out(
    context: &mut Context<'_, '_>,
    subscription: &Arc<Subscription>,
    change: ItemChange,
    now: i64,
) -> StripeResult<()> {
    let params = context.params.clone();
    let behavior = terms::behavior(&params)?;
    let proration = terms::proration(&params, subscription.period, now)?;
    changes::check_living(subscription, &params)?;
    let item_changes = vec![change];
    changes::check(context, subscription, &item_changes)?;
    let mut after = Subscription::clone(subscription);
    if changes::take(context, subscription, &mut after, item_changes, proration, false, now) {
        changes::restart(context, subscription, after, behavior, now)?;
        return Ok(());
    }
    let after = cycle::put(context, subscription, after);
    if proration.behavior == "always_invoice" {
        changes::bill_now(context, &after, behavior, now)?;
    }
    Ok(())
}

fn answer(context: &Context<'_, '_>, id: &str) -> StripeResult<OperationResult> {
    let item = context.tx.get::<SubscriptionItem>(id);
    let item = item.ok_or_else(|| StripeError::no_such(ResourceKind::SubscriptionItem.word(), id, "item"))?;
    Ok(OperationResult::One(ObjectVersion::SubscriptionItem(item)))
}
