//! Payments: the only module that charges, captures and refunds. It also updates the balance.

use std::sync::Arc;

use serde_json::json;
use time::Duration;

use super::accounting;
use super::cards::{Card, CardFeature};
use super::context::Context;
use super::currency::Currency;
use super::declines::Decline;
use super::dispute;
use super::due::{self, WorkKind};
use super::expand::shown;
use super::metadata::Metadata;
use super::objects::{BalanceEntryCause, Billing, Charge, ChargeHistory, ChargeTerms, Dispute, Refund, RefundStatus};
use crate::store::Tx;

/// The time until a refund fails, for cards whose refunds fail.
const REFUND_FAILS: Duration = Duration::seconds(1);
/// How long a refund is pending, for cards whose refunds are delayed.
const REFUND_WAITS: Duration = Duration::seconds(10);

/// The event for a changed refund, and its older name.
const REFUND_UPDATES: [&str; 2] = ["refund.updated", "charge.refund.updated"];

/// The parameters of a charge.
#[derive(Debug)]
pub(crate) struct ChargeOrder {
    /// The id of the new charge.
    pub(crate) id: Arc<str>,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) capture: bool,
    pub(crate) card: Card,
    /// Whether the cardholder authenticated.
    pub(crate) authenticated: bool,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) intent: Option<Arc<str>>,
    pub(crate) method: Option<Arc<str>>,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
    pub(crate) billing: Option<Arc<Billing>>,
    pub(crate) terms: Option<Arc<ChargeTerms>>,
}

/// Charges a card. A declined charge is stored, but is no effect.
pub(crate) fn charge(
    context: &mut Context<'_, '_>,
    order: ChargeOrder,
    decline: Option<&'static Decline>,
) -> Arc<Charge> {
    let paid = decline.is_none();
    let captured = paid && order.capture;
    let charge = context.tx.put(Charge {
        id: order.id,
        created: context.now(),
        amount: order.amount,
        amount_captured: if captured { order.amount } else { 0 },
        amount_refunded: 0,
        currency: order.currency,
        captured,
        held: !order.capture,
        direct: order.intent.is_none(),
        card: order.card,
        customer: order.customer,
        intent: order.intent,
        method: order.method,
        decline,
        description: order.description,
        metadata: order.metadata,
        billing: order.billing,
        terms: order.terms,
        authenticated: order.authenticated,
        history: None,
    });
    if !paid {
        context.event("charge.failed", Arc::clone(&charge));
        return charge;
    }
    context.tx.effect("charge", &charge.id);
    if !captured {
        let at = context.tx.now().saturating_add(due::AUTHORISED);
        context.schedule_work(at, expiry(&charge));
        context.event("charge.succeeded", Arc::clone(&charge));
        return charge;
    }
    accounting::take(context.tx, &charge, charge.amount);
    context.event("charge.succeeded", Arc::clone(&charge));
    complain(context, charge)
}

/// Captures all or part of an authorised charge. The rest is released.
pub(crate) fn capture(context: &mut Context<'_, '_>, charge: &Charge, amount: i64) -> Arc<Charge> {
    let captured = context.tx.put(Charge {
        captured: true,
        amount_captured: amount,
        ..charge.clone()
    });
    due::cancel(context.tx, &expiry(&captured));
    context.tx.effect("charge_capture", &captured.id);
    accounting::take(context.tx, &captured, amount);
    context.event("charge.captured", Arc::clone(&captured));
    complain(context, captured)
}

/// Releases an authorisation that was not captured. A charge without a payment intent counts as refunded from then on.
pub(crate) fn release(tx: &mut Tx<'_>, charge: &Charge) -> Arc<Charge> {
    due::cancel(tx, &expiry(charge));
    tx.put(Charge {
        amount_refunded: if charge.direct { charge.amount } else { 0 },
        ..charge.clone()
    })
}

/// Refunds all or part of the remaining amount of a charge.
pub(crate) fn create_refund(context: &mut Context<'_, '_>, charge: &Arc<Charge>, refund: Refund) -> Arc<Refund> {
    let refund = context.tx.put(refund);
    context.tx.effect("refund", &refund.id);
    let mut history = charge.history.as_deref().cloned().unwrap_or_default();
    history.refunds.push(Arc::clone(&refund.id));
    let updated = context.tx.put(Charge {
        amount_refunded: charge.amount_refunded + refund.amount,
        history: Some(history.into()),
        ..Charge::clone(charge)
    });
    if refund.moved {
        accounting::correct(
            context.tx,
            charge,
            BalanceEntryCause::Refund,
            &refund.id,
            -refund.amount,
        );
        plan(context, charge, &refund);
    } else {
        due::cancel(context.tx, &expiry(charge));
    }
    context.event("refund.created", Arc::clone(&refund));
    context.event("charge.refunded", updated);
    if refund.moved && refund.status == RefundStatus::Succeeded {
        // At Stripe the card network's reference arrives a moment after the refund.
        let pending = json!({
            "card": {"reference_status": "pending", "reference_type": "acquirer_reference_number", "type": "refund"},
            "type": "card",
        });
        let before = shown(context.tx, Arc::clone(&refund)).with_value("destination_details", pending);
        for kind in REFUND_UPDATES {
            context.changed_from(kind, before.clone(), Arc::clone(&refund));
        }
    }
    refund
}

/// Returns the initial status of a charge's refund.
pub(crate) fn first_status(charge: &Charge) -> RefundStatus {
    match charge.card.test.feature {
        CardFeature::DelaysRefund if charge.captured => RefundStatus::Pending,
        _ => RefundStatus::Succeeded,
    }
}

/// Completes a pending refund.
pub(crate) fn settle(context: &mut Context<'_, '_>, id: &str) {
    let pending = context.tx.get::<Refund>(id);
    let Some(before) = pending.filter(|refund| refund.status == RefundStatus::Pending) else {
        return;
    };
    let refund = context.tx.put(Refund {
        status: RefundStatus::Succeeded,
        ..Refund::clone(&before)
    });
    context.tx.effect("refund_settle", id);
    create_update_events(context, &before, &refund);
}

/// Fails a refund, even if it had succeeded.
pub(crate) fn fail(context: &mut Context<'_, '_>, id: &str) {
    let active = context.tx.get::<Refund>(id).filter(|refund| !refund.status.is_undone());
    if let Some(before) = active {
        let refund = undo(context, &before, RefundStatus::Failed);
        context.tx.effect("refund_fail", id);
        context.event("refund.failed", Arc::clone(&refund));
        create_update_events(context, &before, &refund);
    }
}

/// Cancels a pending refund.
pub(crate) fn cancel(context: &mut Context<'_, '_>, before: &Arc<Refund>) -> Arc<Refund> {
    let refund = undo(context, before, RefundStatus::Canceled);
    context.tx.effect("refund_cancel", &refund.id);
    create_update_events(context, before, &refund);
    refund
}

/// Removes a charge, its refunds and its dispute from the balance, as if they had never existed.
pub(crate) fn remove_charge_from_balance(tx: &mut Tx<'_>, charge: &Charge) {
    due::cancel(tx, &expiry(charge));
    accounting::remove_entry(tx, BalanceEntryCause::Charge, &charge.id);
    for id in charge.refunds() {
        if let Some(refund) = tx.get::<Refund>(id) {
            forget(tx, &refund);
            tx.put(Refund {
                moved: false,
                ..Refund::clone(&refund)
            });
        }
    }
    if let Some(dispute) = charge.dispute() {
        accounting::remove_entry(tx, BalanceEntryCause::Dispute, dispute);
        accounting::remove_entry(tx, BalanceEntryCause::DisputeReversal, dispute);
        tx.remove::<Dispute>(dispute);
    }
}

/// Removes a refund from its charge, as if it had never existed.
pub(crate) fn remove_refund_from_charge(tx: &mut Tx<'_>, refund: &Refund) {
    let Some(charge) = tx.get::<Charge>(&refund.charge) else {
        return;
    };
    let refunds = charge.refunds();
    let others: Vec<_> = refunds.iter().filter(|id| **id != refund.id).cloned().collect();
    if others.len() == refunds.len() {
        return;
    }
    let refunded = if refund.status.is_undone() { 0 } else { refund.amount };
    let history = ChargeHistory {
        refunds: others,
        ..charge.history.as_deref().cloned().unwrap_or_default()
    };
    tx.put(Charge {
        amount_refunded: charge.amount_refunded - refunded,
        history: Some(history.into()),
        ..Charge::clone(&charge)
    });
    forget(tx, refund);
}

/// Removes a refund's balance transaction and its scheduled work.
fn forget(tx: &mut Tx<'_>, refund: &Refund) {
    accounting::remove_entry(tx, BalanceEntryCause::Refund, &refund.id);
    accounting::remove_entry(tx, BalanceEntryCause::RefundFailure, &refund.id);
    for work in works(refund) {
        due::cancel(tx, &work);
    }
}

/// Returns a refund's money to the balance, and makes its amount refundable again.
fn undo(context: &mut Context<'_, '_>, before: &Refund, status: RefundStatus) -> Arc<Refund> {
    for work in works(before) {
        due::cancel(context.tx, &work);
    }
    let refund = context.tx.put(Refund {
        status,
        ..before.clone()
    });
    if let Some(charge) = context.tx.get::<Charge>(&refund.charge) {
        context.tx.put(Charge {
            amount_refunded: charge.amount_refunded - refund.amount,
            ..Charge::clone(&charge)
        });
        if refund.moved {
            accounting::correct(
                context.tx,
                &charge,
                BalanceEntryCause::RefundFailure,
                &refund.id,
                refund.amount,
            );
        }
    }
    refund
}

/// Schedules what happens to a refund after its creation.
fn plan(context: &mut Context<'_, '_>, charge: &Charge, refund: &Refund) {
    let [fail, settle] = works(refund);
    let (after, work) = match charge.card.test.feature {
        CardFeature::FailsRefund => (REFUND_FAILS, fail),
        CardFeature::DelaysRefund => (REFUND_WAITS, settle),
        _ => return,
    };
    context.schedule_work(context.tx.now().saturating_add(after), work);
}

fn works(refund: &Refund) -> [WorkKind; 2] {
    let id = || Arc::clone(&refund.id);
    [
        WorkKind::FailRefund { refund: id() },
        WorkKind::SettleRefund { refund: id() },
    ]
}

/// Creates the events for a changed refund.
pub(crate) fn create_update_events(context: &mut Context<'_, '_>, before: &Arc<Refund>, after: &Arc<Refund>) {
    for kind in REFUND_UPDATES {
        context.changed(kind, Arc::clone(before), Arc::clone(after));
    }
}

/// Opens a dispute, if the test card asks for one.
fn complain(context: &mut Context<'_, '_>, charge: Arc<Charge>) -> Arc<Charge> {
    match charge.card.test.feature {
        CardFeature::Disputes(complaint) => dispute::open(context, &charge, complaint),
        _ => charge,
    }
}

fn expiry(charge: &Charge) -> WorkKind {
    let charge = Arc::clone(&charge.id);
    WorkKind::ExpireAuthorisation { charge }
}
