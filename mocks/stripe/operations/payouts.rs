//! Payouts. They need no funds and no bank account, since a drill has no set-up.

use std::sync::Arc;

use time::Duration;

use super::balance::source_type;
use crate::mocks::stripe::accounting;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::due::{self, WorkKind};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::ids::beside;
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{BalanceEntryCause, ObjectVersion, Payout, PayoutStatus, ResourceKind};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::store::Tx;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/payouts", "payouts.create", ResourceKind::Payout, &["payout"], &[], create),
    row(Get, "/v1/payouts", "payouts.list", ResourceKind::Payout, &[], &[], list).listing(),
    row(Get, "/v1/payouts/{id}", "payouts.retrieve", ResourceKind::Payout, &[], &[], retrieve),
    row(Post, "/v1/payouts/{id}", "payouts.update", ResourceKind::Payout, &["payout_update"], &[], update),
    row(Post, "/v1/payouts/{id}/cancel", "payouts.cancel", ResourceKind::Payout, &["payout_cancel"], &[], cancel),
    row(Post, "/v1/payouts/{id}/reverse", "payouts.reverse", ResourceKind::Payout, &["payout_reversal"], &[], reverse),
];

/// How long a standard payout is pending.
const ON_ITS_WAY: Duration = Duration::days(2);
const LONGEST_DESCRIPTOR: usize = 22;
const INSTANT: &str = "instant";
const STANDARD: &str = "standard";

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.amount("amount")?.ok_or_else(|| StripeError::missing("amount"))?;
    let currency = Currency::parse(params.required("currency")?, "currency")?;
    let (mut description, mut statement_descriptor) = (None, None);
    params.change("description")?.apply(&mut description);
    let descriptor = params.long_change("statement_descriptor", LONGEST_DESCRIPTOR)?;
    descriptor.apply(&mut statement_descriptor);
    let own_bank_account = || beside("ba_", &format!("{}:{}", context.account(), currency.code()));
    let destination = params.text("destination")?.map_or_else(own_bank_account, Arc::from);
    let payout = Payout {
        id: context.new_id("po_"),
        created: context.now(),
        arrival_date: context.now(),
        amount,
        currency,
        description,
        destination,
        method: params.one_of("method", &[INSTANT, STANDARD])?.unwrap_or(STANDARD),
        source_type: source_type(&params)?,
        statement_descriptor,
        status: PayoutStatus::Pending,
        original: None,
        reversed_by: None,
        metadata: Metadata::read(&params)?,
    };
    context.tx.effect("payout", &payout.id);
    Ok(OperationResult::One(send(context, payout).into()))
}

/// Stores and books a new payout. An instant one arrives at once; for another the arrival is scheduled.
fn send(context: &mut Context<'_, '_>, mut payout: Payout) -> Arc<Payout> {
    let is_instant = payout.method == INSTANT;
    if !is_instant {
        let arrival = context.tx.now().saturating_add(ON_ITS_WAY);
        payout.arrival_date = arrival.unix_timestamp();
        context.schedule_work(arrival, arrival_of(&payout));
    }
    let payout = context.tx.put(payout);
    accounting::pay_out(context.tx, &payout, BalanceEntryCause::Payout, -payout.amount);
    context.event("payout.created", Arc::clone(&payout));
    if is_instant { arrive(context, &payout) } else { payout }
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(find_by_path(context)?.into()))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    let mut payout = Payout::clone(&before);
    payout.metadata.merge(&context.params)?;
    context.tx.effect("payout_update", &payout.id);
    Ok(OperationResult::One(changed(context, &before, payout).into()))
}

pub(crate) fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    if before.status != PayoutStatus::Pending {
        let message = "Payouts can only be canceled while they are pending.";
        return Err(StripeError::invalid(message));
    }
    let payout = end(context, &before, PayoutStatus::Canceled);
    accounting::pay_out(context.tx, &payout, BalanceEntryCause::PayoutCancel, payout.amount);
    context.tx.effect("payout_cancel", &payout.id);
    context.event("payout.canceled", Arc::clone(&payout));
    Ok(OperationResult::One(payout.into()))
}

/// Takes the money back with a negative payout. A pending payout arrives first, since a drill cannot wait for that.
fn reverse(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let mut original = find_by_path(context)?;
    let obstacle = match original.status {
        PayoutStatus::Canceled => Some("it has been canceled"),
        _ if original.reversed_by.is_some() => Some("it has already been reversed"),
        _ if original.original.is_some() => Some("it is the reversal of another payout"),
        _ => None,
    };
    if let Some(obstacle) = obstacle {
        let message = format!("Payout {} cannot be reversed because {obstacle}.", original.id);
        return Err(StripeError::invalid(message));
    }
    let metadata = Metadata::read(&context.params)?;
    if original.status == PayoutStatus::Pending {
        original = arrive(context, &original);
    }
    let reversal = Payout {
        id: context.new_id("po_"),
        created: context.now(),
        amount: -original.amount,
        description: None,
        method: STANDARD,
        status: PayoutStatus::Pending,
        original: Some(Arc::clone(&original.id)),
        metadata,
        ..Payout::clone(&original)
    };
    let reversed = Payout {
        reversed_by: Some(Arc::clone(&reversal.id)),
        ..Payout::clone(&original)
    };
    changed(context, &original, reversed);
    context.tx.effect("payout_reversal", &reversal.id);
    Ok(OperationResult::One(send(context, reversal).into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let arrival = CreatedRange::read_as(&context.params, "arrival_date")?;
    let destination = context.params.text("destination")?;
    let status = context.params.text("status")?;
    let keep = |p: &Payout| {
        created.holds(p.created)
            && arrival.holds(p.arrival_date)
            && destination.is_none_or(|id| *p.destination == *id)
            && status.is_none_or(|status| p.status.as_str() == status)
    };
    page(context, ResourceKind::Payout, keep, ObjectVersion::Payout)
}

/// Lets a payout arrive, if it is still pending.
pub(crate) fn settle(context: &mut Context<'_, '_>, id: &str) {
    let found = context.tx.get::<Payout>(id);
    if let Some(pending) = found.filter(|payout| payout.status == PayoutStatus::Pending) {
        arrive(context, &pending);
        context.tx.effect("payout_settle", id);
    }
}

/// Removes a payout and its reversal as if they had never existed.
pub(crate) fn forget(tx: &mut Tx<'_>, id: &str) {
    let Some(payout) = tx.get::<Payout>(id) else { return };
    tx.remove::<Payout>(id);
    due::cancel(tx, &arrival_of(&payout));
    accounting::remove_entry(tx, BalanceEntryCause::Payout, &payout.id);
    accounting::remove_entry(tx, BalanceEntryCause::PayoutCancel, &payout.id);
    if let Some(reversal) = &payout.reversed_by {
        forget(tx, reversal);
    }
}

fn arrive(context: &mut Context<'_, '_>, pending: &Arc<Payout>) -> Arc<Payout> {
    let payout = end(context, pending, PayoutStatus::Paid);
    context.event("payout.paid", Arc::clone(&payout));
    payout
}

/// Gives a pending payout its final status.
fn end(context: &mut Context<'_, '_>, pending: &Arc<Payout>, status: PayoutStatus) -> Arc<Payout> {
    due::cancel(context.tx, &arrival_of(pending));
    let mut payout = Payout::clone(pending);
    payout.status = status;
    if status == PayoutStatus::Paid {
        payout.arrival_date = payout.arrival_date.min(context.now());
    }
    changed(context, pending, payout)
}

fn changed(context: &mut Context<'_, '_>, before: &Arc<Payout>, payout: Payout) -> Arc<Payout> {
    let payout = context.tx.put(payout);
    context.changed("payout.updated", Arc::clone(before), Arc::clone(&payout));
    payout
}

fn arrival_of(payout: &Payout) -> WorkKind {
    let payout = Arc::clone(&payout.id);
    WorkKind::SettlePayout { payout }
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Payout>> {
    context.find_by_path(ResourceKind::Payout, "payout")
}
