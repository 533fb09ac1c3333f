//! Scheduled work: stored as objects, and run by the suite's scheduler when it is due.

use std::sync::Arc;

use time::{Duration, OffsetDateTime};

use super::billing::schedule;
use super::context::{CallOrigin, Context};
use super::form::FormFields;
use super::objects::{BillingTask, Charge, PaymentIntent, Status};
use super::operations::payouts;
use super::params::Params;
use super::{events, payment, search};
use crate::attempt::{Operation, SCHEDULE, ScheduledProvider};
use crate::store::{Object, Tx};

/// How long a card authorisation is valid.
pub(crate) const AUTHORISED: Duration = Duration::days(7);
/// The operation under which scheduled work is counted.
pub(crate) const OPERATION: &str = SCHEDULE;
/// The effects that scheduled work can have.
pub(crate) const EFFECTS: &[&str] = &[
    "charge",
    "charge_expire",
    "checkout_session_expire",
    "invoice_finalize",
    "invoice_pay",
    "payment_intent_cancel",
    "payout_settle",
    "refund_fail",
    "refund_settle",
    "subscription_cancel",
    "subscription_cycle",
    "subscription_expire",
    "subscription_pause",
];
/// The largest number of items in one run.
const MOST: usize = 1_000;

/// Scheduled work, and when it is due.
#[derive(Clone, Debug)]
pub(crate) struct ScheduledWork {
    at: OffsetDateTime,
    work: WorkKind,
}

/// The kind of scheduled work. Each object has at most one item of a kind: scheduling it again changes its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WorkKind {
    /// Release an authorisation that was not captured.
    ExpireAuthorisation { charge: Arc<str> },
    /// Fail a refund.
    FailRefund { refund: Arc<str> },
    /// Complete a pending refund.
    SettleRefund { refund: Arc<str> },
    /// Let a payout arrive.
    SettlePayout { payout: Arc<str> },
    /// Continue an invoice or a subscription.
    Billing(BillingTask),
}

impl Object for ScheduledWork {
    const TABLE: &'static str = "stripe.due";

    fn id(&self) -> Arc<str> {
        self.work.id()
    }

    fn due(&self) -> Option<OffsetDateTime> {
        Some(self.at)
    }
}

impl WorkKind {
    /// Returns the id of the scheduled item.
    fn id(&self) -> Arc<str> {
        let (kind, id) = match self {
            Self::ExpireAuthorisation { charge } => ("expire_authorisation", charge),
            Self::FailRefund { refund } => ("fail_refund", refund),
            Self::SettleRefund { refund } => ("settle_refund", refund),
            Self::SettlePayout { payout } => ("settle_payout", payout),
            Self::Billing(task) => return task.id(),
        };
        format!("{kind}:{id}").into()
    }

    /// Runs the work in the account that scheduled it. `at` is when it was due; the world's clock may be far ahead.
    fn run(&self, context: &mut Context<'_, '_>, at: OffsetDateTime) {
        match self {
            Self::ExpireAuthorisation { charge } => expire_authorisation(context, charge),
            Self::FailRefund { refund } => payment::fail(context, refund),
            Self::SettleRefund { refund } => payment::settle(context, refund),
            Self::SettlePayout { payout } => payouts::settle(context, payout),
            Self::Billing(task) => schedule::run(context, task, at.unix_timestamp()),
        }
    }
}

/// Schedules work. It replaces earlier work of the same kind for the same object.
pub(crate) fn schedule_work(tx: &mut Tx<'_>, at: OffsetDateTime, work: WorkKind) {
    tx.put(ScheduledWork { at, work });
}

/// Cancels scheduled work.
pub(crate) fn cancel(tx: &mut Tx<'_>, work: &WorkKind) {
    tx.remove::<ScheduledWork>(&work.id());
}

/// Lets the scheduler run due work: all items with the same due time, up to a limit per run.
impl ScheduledProvider for super::Stripe {
    fn scheduled(&self) -> &'static Operation {
        super::routes::ABOUT.operation(OPERATION)
    }

    fn has_due(&self, tx: &Tx<'_>) -> bool {
        tx.due::<ScheduledWork>().next().is_some()
    }

    fn run_due(&self, tx: &mut Tx<'_>) {
        let first = tx.due::<ScheduledWork>().next().map(|(at, ..)| at);
        // An item may schedule another one that comes before the next. So only items of the same moment run together.
        let together = tx.due::<ScheduledWork>().take_while(|(at, ..)| Some(*at) == first);
        let due: Vec<_> = together.take(MOST).collect();
        for (at, account, due) in due {
            tx.enter(&account);
            cancel(tx, &due.work);
            let fields = FormFields::default();
            let mut context = self.context(tx, Params::new(&fields), CallOrigin::Schedule);
            due.work.run(&mut context, at);
            events::trim(tx);
            search::note(tx, self.search_lag, search::SearchVisibility::Later);
        }
    }
}

fn expire_authorisation(context: &mut Context<'_, '_>, id: &str) {
    let open = |charge: &Arc<Charge>| charge.paid() && !charge.captured && !charge.refunded();
    let Some(charge) = context.tx.get::<Charge>(id).filter(open) else {
        return;
    };
    let charge = payment::release(context.tx, &charge);
    context.tx.effect("charge_expire", id);
    context.event("charge.expired", Arc::clone(&charge));
    let intent = charge.intent.as_ref();
    let intent = intent.and_then(|intent| context.tx.get::<PaymentIntent>(intent));
    if let Some(intent) = intent.filter(|intent| intent.status == Status::RequiresCapture) {
        let intent = context.tx.put(PaymentIntent {
            status: Status::Canceled,
            canceled: Some(Box::new((context.now(), Some("automatic")))),
            ..PaymentIntent::clone(&intent)
        });
        context.tx.effect("payment_intent_cancel", &intent.id);
        context.event("payment_intent.canceled", intent);
    }
}
