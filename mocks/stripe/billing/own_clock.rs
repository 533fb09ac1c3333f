//! Renews one subscription ahead of time, on a test clock of its own, so that no other subscription ages with it.

use std::sync::Arc;

use super::cycle;
use super::schedule::{self, HOUR};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::error::StripeResult;
use crate::mocks::stripe::objects::{BillingTask, Subscription, TestClock};
use crate::mocks::stripe::operations::{subscription_terms, test_clocks};

/// How far the clock goes past the period's end. The renewal's invoice is paid an hour after that end.
const PAST_PERIOD_END: i64 = 3 * HOUR;

/// Ends a subscription's period, and lets Stripe attempt the payment of the next. A test clock that it has already is advanced.
pub(crate) fn renew(context: &mut Context<'_, '_>, subscription: &Subscription) -> StripeResult<()> {
    let clock = match &subscription.clock {
        Some(clock) => Arc::clone(clock),
        None => move_to_new_clock(context, subscription),
    };
    test_clocks::run_until(context, &clock, subscription.period.end + PAST_PERIOD_END).map(drop)
}

fn move_to_new_clock(context: &mut Context<'_, '_>, subscription: &Subscription) -> Arc<str> {
    let clock = TestClock {
        id: context.new_id("clock_"),
        created: context.now(),
        frozen_time: context.now(),
        name: Some(format!("Renewals of {}", subscription.id).into()),
        due_queue: Vec::new(),
    };
    let clock = Arc::clone(&context.tx.put(clock).id);
    cycle::forget(context, subscription);
    let moved = context.tx.put(Subscription {
        clock: Some(Arc::clone(&clock)),
        ..subscription.clone()
    });
    schedule::plan(
        context,
        Some(&clock),
        moved.period.end,
        BillingTask::Cycle(Arc::clone(&moved.id)),
    );
    subscription_terms::schedule_cancellation(context, &moved);
    clock
}
