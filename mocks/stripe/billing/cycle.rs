//! The life cycle of a subscription: its periods, and the changes of status that follow from its invoices.

use std::sync::Arc;

use super::schedule::{self, HOUR};
use super::{collect, draft, methods, period};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::expand::first_page;
use crate::mocks::stripe::objects::{
    BillingTask, Customer, Discount, Invoice, InvoiceItem, InvoiceLine, InvoiceStatus, LineOrigin, ObjectVersion,
    Period, Recurring, RenderedObject, Subscription, SubscriptionItem, SubscriptionStatus,
};
use crate::mocks::stripe::operations::subscription_pending_items as waiting;
use crate::mocks::stripe::versions::ApiVersion;

/// How long before the end of a trial the event `trial_will_end` is created.
const TRIAL_NOTICE: i64 = 3 * 24 * HOUR;
/// How long the invoice with which a subscription begins or resumes may stay unpaid.
const INCOMPLETE: i64 = 23 * HOUR;

/// Ends the current period or trial, and begins the next. The new invoice stays a draft for an hour, so that it can be edited.
pub(crate) fn start_next_period(context: &mut Context<'_, '_>, id: &str, now: i64) {
    use SubscriptionStatus::{Active, PastDue, Trialing};
    let is_running = |s: &Arc<Subscription>| matches!(s.status, Active | PastDue | Trialing);
    let Some(before) = context.tx.get::<Subscription>(id).filter(is_running) else {
        return;
    };
    let customer = context
        .tx
        .get::<Customer>(&before.customer)
        .filter(|customer| !customer.deleted);
    let ends_now = before.cancel_at_period_end || before.cancel_at.is_some_and(|at| at <= now);
    let Some(customer) = customer.filter(|_| !ends_now) else {
        finish(context, &before, now);
        return;
    };
    let trialing = before.status == Trialing;
    if let Some(stopped) = stop_after_trial(context, &before, &customer, now) {
        let effect = match stopped.status {
            SubscriptionStatus::Paused => "subscription_pause",
            _ => "subscription_cancel",
        };
        context.tx.effect(effect, &stopped.id);
        return;
    }
    let mut next = Subscription::clone(&before);
    if trialing {
        next.status = Active;
        next.anchor = now;
    }
    if next
        .pause
        .is_some_and(|pause| pause.resumes_at.is_some_and(|at| at <= now))
    {
        next.pause = None;
    }
    next.period = period::containing(next.anchor, recurring(context, &next), now);
    renew(context, &next);
    let next = put(context, &before, next);
    context.tx.effect("subscription_cycle", &next.id);
    let invoice = bill(context, &next, "subscription_cycle", before.period, now, false);
    match next.pause.map(|pause| pause.behavior) {
        None => wait(context, &invoice, now),
        Some("keep_as_draft") => {}
        Some(behavior) => {
            let invoice = collect::finalize(context, &invoice, now);
            match behavior {
                _ if invoice.status != InvoiceStatus::Open => {}
                "void" => drop(collect::void(context, &invoice, now)),
                _ => drop(collect::mark_uncollectible(context, &invoice, now)),
            }
        }
    }
}

/// Cancels or pauses a subscription whose trial ends without a payment method, if its settings ask for that.
pub(crate) fn stop_after_trial(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    customer: &Customer,
    now: i64,
) -> Option<Arc<Subscription>> {
    let needs_method = before.status == SubscriptionStatus::Trialing && !before.sent;
    if !needs_method || methods::has_payment_method(context, before, customer) {
        return None;
    }
    match before.missing_payment_method {
        "cancel" => Some(end(context, before, now, "cancellation_requested")),
        "pause" => {
            forget(context, before);
            let mut paused = Subscription::clone(before);
            (paused.status, paused.period.end) = (SubscriptionStatus::Paused, now);
            for item in items(context, before) {
                context.tx.put(SubscriptionItem {
                    period: paused.period,
                    ..SubscriptionItem::clone(&item)
                });
            }
            let paused = put(context, before, paused);
            context.event("customer.subscription.paused", Arc::clone(&paused));
            Some(paused)
        }
        _ => None,
    }
}

/// Schedules a draft to be finalized and paid in an hour.
pub(crate) fn wait(context: &mut Context<'_, '_>, draft: &Arc<Invoice>, now: i64) {
    let draft = context.tx.put(Invoice {
        auto_advance: true,
        finalizes_at: Some(now + HOUR),
        next_attempt: (!draft.sent).then_some(now + HOUR),
        ..Invoice::clone(draft)
    });
    schedule::plan(
        context,
        draft.clock.as_ref(),
        now + HOUR,
        BillingTask::Finalize(Arc::clone(&draft.id)),
    );
}

/// Sets the items to the subscription's period, and schedules its end.
pub(crate) fn renew(context: &mut Context<'_, '_>, subscription: &Subscription) {
    for item in items(context, subscription) {
        context.tx.put(SubscriptionItem {
            period: subscription.period,
            billed: 0,
            ..SubscriptionItem::clone(&item)
        });
    }
    let clock = subscription.clock.as_ref();
    schedule::plan(
        context,
        clock,
        subscription.period.end,
        BillingTask::Cycle(Arc::clone(&subscription.id)),
    );
    let notice = subscription.period.end - TRIAL_NOTICE;
    if subscription.status == SubscriptionStatus::Trialing && notice > subscription.period.start {
        schedule::plan(
            context,
            clock,
            notice,
            BillingTask::TrialWillEnd(Arc::clone(&subscription.id)),
        );
    }
}

/// Schedules what happens if the invoice with which a subscription begins or resumes is not paid. Returns the time.
pub(crate) fn schedule_expiry(context: &mut Context<'_, '_>, subscription: &Subscription, now: i64) -> i64 {
    let at = now + INCOMPLETE;
    let task = BillingTask::Expire(Arc::clone(&subscription.id));
    schedule::plan(context, subscription.clock.as_ref(), at, task);
    at
}

/// Creates the draft for a new period, with all pending items. It uses up discounts that apply only once.
pub(crate) fn bill(
    context: &mut Context<'_, '_>,
    subscription: &Arc<Subscription>,
    reason: &'static str,
    billed: Period,
    now: i64,
    only_pending: bool,
) -> Arc<Invoice> {
    let customer = context
        .tx
        .get::<Customer>(&subscription.customer)
        .expect("a customer stays, deleted or not");
    let mut invoice = draft::blank(context, &customer, subscription.currency, now);
    // Scheduled work has no request whose address it could use.
    let previous = subscription
        .latest_invoice
        .as_deref()
        .and_then(|id| context.tx.get::<Invoice>(id));
    if let Some(previous) = previous.filter(|_| context.base_url.is_empty()) {
        invoice.pages = previous.pages.clone();
    }
    invoice.reason = reason;
    invoice.clock.clone_from(&subscription.clock);
    invoice.automatic_tax = subscription.automatic_tax;
    invoice.sent = subscription.sent;
    invoice.days_until_due = subscription.days_until_due;
    invoice.subscription = Some(Arc::clone(&subscription.id));
    invoice.subscription_metadata = subscription.metadata.clone();
    invoice.period = billed;
    let discounts = draft::discounts(context, &subscription.discounts, now);
    invoice.discounts = discounts.iter().map(|discount| Arc::clone(&discount.id)).collect();
    let belongs = |other: Option<&Arc<str>>| other.is_none_or(|other| *other == subscription.id);
    let mut pending_items = draft::pending(context, &subscription.customer, |item| {
        item.currency == subscription.currency && belongs(item.subscription.as_ref())
    });
    // What a change credits stands before what it costs.
    pending_items.sort_by_key(|item| (item.date, item.amount >= 0));
    for item in pending_items {
        draft::add_item(context, &mut invoice, &item);
    }
    let in_trial = subscription.status == SubscriptionStatus::Trialing;
    for item in items(context, subscription).iter().filter(|_| !only_pending) {
        draft::add_period(context, &mut invoice, subscription, item, in_trial);
    }
    draft::add_up(context, &mut invoice);
    let invoice = context.tx.put(invoice);
    context.event("invoice.created", Arc::clone(&invoice));
    let mut after = Subscription::clone(subscription);
    after.latest_invoice = Some(Arc::clone(&invoice.id));
    after.discounts = remaining_discounts(context, &subscription.discounts, &invoice);
    context.tx.put(after);
    note_billed(context, &invoice);
    invoice
}

/// Records on each item the amount that was billed for the period.
fn note_billed(context: &mut Context<'_, '_>, invoice: &Invoice) {
    for id in &invoice.lines {
        let Some(line) = context.tx.get::<InvoiceLine>(id) else {
            continue;
        };
        let LineOrigin::Subscription { item, .. } = &line.origin else {
            continue;
        };
        if let Some(item) = context.tx.get::<SubscriptionItem>(item) {
            context.tx.put(SubscriptionItem {
                billed: line.amount - line.reductions.iter().map(|reduction| reduction.amount).sum::<i64>(),
                line: Some((Arc::clone(&invoice.id), Arc::clone(id))),
                discounts: remaining_discounts(context, &item.discounts, invoice),
                ..SubscriptionItem::clone(&item)
            });
        }
    }
}

/// Returns the discounts that still apply after an invoice. A discount that applies only once is used up when it reduced the invoice.
fn remaining_discounts(context: &Context<'_, '_>, discounts: &[Arc<str>], invoice: &Invoice) -> Vec<Arc<str>> {
    let was_used = |id: &Arc<str>| {
        invoice
            .sums
            .reductions
            .iter()
            .any(|reduction| reduction.discount == *id)
    };
    let applies_once = |id: &Arc<str>| context.tx.get::<Discount>(id).is_some_and(|discount| discount.once());
    discounts
        .iter()
        .filter(|id| !(was_used(id) && applies_once(id)))
        .cloned()
        .collect()
}

/// Returns the items of a subscription.
pub(crate) fn items(context: &Context<'_, '_>, subscription: &Subscription) -> Vec<Arc<SubscriptionItem>> {
    subscription.items.iter().filter_map(|id| context.tx.get(id)).collect()
}

/// Returns the billing interval of a subscription.
pub(crate) fn recurring(context: &Context<'_, '_>, subscription: &Subscription) -> Recurring {
    let found = items(context, subscription)
        .into_iter()
        .find_map(|item| item.price.recurring);
    found.expect("a subscription has an item, and its price is recurring")
}

/// Creates the event that a trial will end.
pub(crate) fn trial_will_end(context: &mut Context<'_, '_>, id: &str) {
    let trialing = |s: &Arc<Subscription>| s.status == SubscriptionStatus::Trialing;
    if let Some(found) = context.tx.get::<Subscription>(id).filter(trialing) {
        context.event("customer.subscription.trial_will_end", found);
    }
}

/// Expires a subscription whose first invoice was not paid. One that was to resume stays paused.
pub(crate) fn expire(context: &mut Context<'_, '_>, id: &str, now: i64) {
    let waits = |s: &Arc<Subscription>| s.status == SubscriptionStatus::Incomplete || s.resumes_if_paid_by.is_some();
    let Some(before) = context.tx.get::<Subscription>(id).filter(waits) else {
        return;
    };
    void_latest(context, &before, now);
    let mut expired = Subscription::clone(&before);
    let effect = if expired.resumes_if_paid_by.take().is_some() {
        "subscription_pause"
    } else {
        (expired.status, expired.ended_at) = (SubscriptionStatus::IncompleteExpired, Some(now));
        forget(context, &before);
        "subscription_expire"
    };
    let expired = put(context, &before, expired);
    context.tx.effect(effect, &expired.id);
}

/// Voids the latest invoice of a subscription, if it is open.
pub(crate) fn void_latest(context: &mut Context<'_, '_>, subscription: &Subscription, now: i64) {
    let latest = subscription
        .latest_invoice
        .as_deref()
        .and_then(|id| context.tx.get::<Invoice>(id));
    if let Some(open) = latest.filter(|invoice| invoice.status == InvoiceStatus::Open) {
        collect::void(context, &open, now);
    }
}

/// Cancels a subscription at its `cancel_at`.
pub(crate) fn cancel_planned(context: &mut Context<'_, '_>, id: &str, now: i64) {
    let due = |s: &Arc<Subscription>| !s.status.over() && s.cancel_at.is_some_and(|at| at <= now);
    if let Some(found) = context.tx.get::<Subscription>(id).filter(due) {
        finish(context, &found, now);
    }
}

/// Cancels a subscription as scheduled. Its pending items are still invoiced.
fn finish(context: &mut Context<'_, '_>, before: &Arc<Subscription>, now: i64) {
    for item in items(context, before).iter().filter(|_| before.credits_unused_time) {
        if let Some(credit) = waiting::credit(context, before, item, now) {
            waiting::put(context, credit);
        }
    }
    let ended = end(context, before, now, "cancellation_requested");
    context.tx.effect("subscription_cancel", &ended.id);
    bill_rest(context, &ended, now);
}

/// Drafts the last invoice of a subscription, if it has pending items.
pub(crate) fn bill_rest(context: &mut Context<'_, '_>, ended: &Arc<Subscription>, now: i64) {
    let belongs = |item: &InvoiceItem| item.subscription.as_ref() == Some(&ended.id);
    if !draft::pending(context, &ended.customer, belongs).is_empty() {
        let last_invoice = bill(context, ended, "subscription_cycle", ended.period, now, true);
        wait(context, &last_invoice, now);
    }
}

/// Cancels a subscription now. The customer's open invoices no longer advance automatically.
pub(crate) fn end(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    now: i64,
    reason: &'static str,
) -> Arc<Subscription> {
    forget(context, before);
    for id in invoices(context, &before.customer) {
        let advances = |invoice: &Arc<Invoice>| match invoice.status {
            InvoiceStatus::Draft => invoice.subscription.as_ref() == Some(&before.id),
            status => status == InvoiceStatus::Open,
        };
        if let Some(found) = context.tx.get::<Invoice>(&id).filter(advances) {
            let mut invoice = Invoice::clone(&found);
            collect::stop_auto_advance(context, &mut invoice);
            context.tx.put(invoice);
        }
    }
    let mut after = Subscription::clone(before);
    after.status = SubscriptionStatus::Canceled;
    after.canceled_at = after.canceled_at.or(Some(now));
    after.ended_at = Some(now);
    after.cancellation.reason = Some(reason);
    let after = context.tx.put(after);
    context.event("customer.subscription.deleted", Arc::clone(&after));
    after
}

/// Returns the ids of a customer's invoices.
fn invoices(context: &Context<'_, '_>, customer: &str) -> Vec<Arc<str>> {
    let all = context.tx.list::<Invoice>();
    all.filter(|invoice| *invoice.customer == *customer)
        .map(|invoice| Arc::clone(&invoice.id))
        .collect()
}

/// Cancels all tasks that are scheduled for a subscription.
pub(super) fn forget(context: &mut Context<'_, '_>, subscription: &Subscription) {
    let id = || Arc::clone(&subscription.id);
    for task in [
        BillingTask::Cycle(id()),
        BillingTask::TrialWillEnd(id()),
        BillingTask::Expire(id()),
        BillingTask::Cancel(id()),
    ] {
        schedule::forget(context, subscription.clock.as_ref(), &task);
    }
}

/// Stores a new version of a subscription, and creates the event. A subscription that is still being created gets none.
pub(crate) fn put(
    context: &mut Context<'_, '_>,
    before: &Arc<Subscription>,
    mut after: Subscription,
) -> Arc<Subscription> {
    let Some(previous_items) = &before.reported_items else {
        return context.tx.put(after);
    };
    after.reported_items = Some(items(context, &after));
    let after = context.tx.put(after);
    // The stored items have changed already.
    let thing = ObjectVersion::from(Arc::clone(before));
    let members = previous_items.iter().cloned().map(ObjectVersion::from);
    let url = thing.members_url("items");
    let page = first_page(context.tx, url, members, previous_items.len(), &[], ApiVersion::CURRENT);
    let expanded = Some([("items", page)].into());
    context.changed_from(
        "customer.subscription.updated",
        RenderedObject { thing, expanded },
        Arc::clone(&after),
    );
    after
}

/// Updates the subscription of a paid invoice: `incomplete` and `past_due` become `active`, and so does a paused one that was to resume.
pub(crate) fn paid(context: &mut Context<'_, '_>, invoice: &Invoice) {
    use SubscriptionStatus::{Active, Incomplete, PastDue, Trialing};
    let is_latest = |s: &Arc<Subscription>| s.latest_invoice.as_ref() == Some(&invoice.id);
    let found = invoice
        .subscription
        .as_deref()
        .and_then(|id| context.tx.get::<Subscription>(id));
    let waits = |s: &Subscription| matches!(s.status, Incomplete | PastDue) || s.resumes_if_paid_by.is_some();
    let Some(before) = found.filter(|s| waits(s) && is_latest(s)) else {
        return;
    };
    schedule::forget(
        context,
        before.clock.as_ref(),
        &BillingTask::Expire(Arc::clone(&before.id)),
    );
    let now = schedule::now(context, before.clock.as_ref());
    let in_trial = before.status == Incomplete && before.trial.is_some_and(|trial| now < trial.end);
    let after = put(
        context,
        &before,
        Subscription {
            status: if in_trial { Trialing } else { Active },
            resumes_if_paid_by: None,
            ..Subscription::clone(&before)
        },
    );
    if before.status == SubscriptionStatus::Paused {
        context.event("customer.subscription.resumed", after);
    }
}

/// Updates the subscription of an invoice whose payment failed: `active` becomes `past_due`.
pub(crate) fn on_payment_failed(context: &mut Context<'_, '_>, invoice: &Invoice) {
    let found = invoice
        .subscription
        .as_deref()
        .and_then(|id| context.tx.get::<Subscription>(id));
    let is_latest = |s: &Arc<Subscription>| s.latest_invoice.as_ref() == Some(&invoice.id);
    if let Some(before) = found.filter(|s| s.status == SubscriptionStatus::Active && is_latest(s)) {
        put(
            context,
            &before,
            Subscription {
                status: SubscriptionStatus::PastDue,
                ..Subscription::clone(&before)
            },
        );
    }
}
