//! Test clocks. Advancing a clock runs its scheduled tasks.

use std::sync::Arc;

use crate::mocks::stripe::billing::{cycle, period, schedule};
use crate::mocks::stripe::context::{CallOrigin, Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::objects::{Customer, Deleted, ObjectVersion, ResourceKind, Subscription, TestClock};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/test_helpers/test_clocks", "test_clocks.create", ResourceKind::TestClock, &["test_clock"], &[], create),
    row(Get, "/v1/test_helpers/test_clocks", "test_clocks.list", ResourceKind::TestClock, &[], &[], list).listing(),
    row(Get, "/v1/test_helpers/test_clocks/{id}", "test_clocks.retrieve", ResourceKind::TestClock, &[], &[], retrieve),
    row(Post, "/v1/test_helpers/test_clocks/{id}/advance", "test_clocks.advance", ResourceKind::TestClock, ADVANCE_EFFECTS, &[], advance),
    row(Delete, "/v1/test_helpers/test_clocks/{id}", "test_clocks.delete", ResourceKind::TestClock, &["test_clock_delete"], &[], delete),
];

/// The effects that advancing a clock can have.
const ADVANCE_EFFECTS: &[&str] = &[
    "test_clock_advance",
    "charge",
    "invoice_finalize",
    "invoice_pay",
    "subscription_cancel",
    "subscription_cycle",
    "subscription_expire",
    "subscription_pause",
];

/// The latest time on a clock: the end of 2099.
const LATEST: i64 = 4_102_444_799;
/// The largest advance of a clock without subscriptions, in months.
const FARTHEST_MONTHS: i64 = 24;
/// The largest number of tasks in one advance.
const MOST_TASKS: usize = 10_000;
/// The longest name.
const MAX_NAME: usize = 300;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let name = params.text("name")?;
    if name.is_some_and(|name| name.chars().count() > MAX_NAME) {
        return Err(
            StripeError::invalid(format!("Invalid string: name; must be at most {MAX_NAME} characters")).param("name"),
        );
    }
    let clock = TestClock {
        id: context.new_id("clock_"),
        created: context.now(),
        frozen_time: time(context)?,
        name: name.map(Into::into),
        due_queue: Vec::new(),
    };
    let clock = context.tx.put(clock);
    context.tx.effect("test_clock", &clock.id);
    context.event("test_helpers.test_clock.created", Arc::clone(&clock));
    Ok(OperationResult::One(ObjectVersion::TestClock(clock)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::TestClock(find_by_path(context)?)))
}

/// Advances a clock, and runs all tasks that become due, each at its time.
pub(crate) fn advance(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let target = time(context)?;
    let before = find_by_path(context)?;
    check(context, &before, target)?;
    let id = Arc::clone(&before.id);
    context.tx.effect("test_clock_advance", &id);
    let origin = std::mem::replace(&mut context.origin, CallOrigin::Schedule);
    context.event("test_helpers.test_clock.advancing", Arc::clone(&before));
    let clock = run_until(context, &id, target)?;
    context.event("test_helpers.test_clock.ready", Arc::clone(&clock));
    context.origin = origin;
    Ok(OperationResult::One(ObjectVersion::TestClock(clock)))
}

/// Runs the tasks of a clock that are due until a time, and sets the clock to that time.
pub(crate) fn run_until(context: &mut Context<'_, '_>, id: &str, target: i64) -> StripeResult<Arc<TestClock>> {
    for _ in 0..MOST_TASKS {
        let mut clock = TestClock::clone(&*current(context, id));
        let first = clock.due_queue.iter().enumerate().min_by_key(|(_, (at, _))| *at);
        let Some(index) = first.filter(|(_, (at, _))| *at <= target).map(|(index, _)| index) else {
            break;
        };
        let (at, task) = clock.due_queue.remove(index);
        clock.frozen_time = clock.frozen_time.max(at);
        let now = clock.frozen_time;
        context.tx.put(clock);
        schedule::run(context, &task, now);
    }
    let mut clock = TestClock::clone(&*current(context, id));
    if clock.due_queue.iter().any(|(at, _)| *at <= target) {
        return Err(StripeError::invalid(TOO_MUCH).param("frozen_time"));
    }
    clock.frozen_time = clock.frozen_time.max(target);
    Ok(context.tx.put(clock))
}

const TOO_MUCH: &str = "More falls due on this clock until then than one advance can run: advance it by less.";

/// Deletes a clock and its customers.
pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let clock = find_by_path(context)?;
    let uses_clock = |clock_id: &Option<Arc<str>>| clock_id.as_ref() == Some(&clock.id);
    let running: Vec<_> = context
        .tx
        .list::<Subscription>()
        .filter(|s| uses_clock(&s.clock) && !s.status.over())
        .collect();
    for subscription in running {
        cycle::end(context, &subscription, clock.frozen_time, "cancellation_requested");
    }
    let customers: Vec<_> = context
        .tx
        .list::<Customer>()
        .filter(|c| uses_clock(&c.clock) && !c.deleted)
        .collect();
    for customer in customers {
        let mut deleted = Customer::new(Arc::clone(&customer.id), customer.created);
        deleted.deleted = true;
        context.tx.put(deleted);
        context.event("customer.deleted", customer);
    }
    context.tx.remove::<TestClock>(&clock.id);
    context.tx.effect("test_clock_delete", &clock.id);
    let id = Arc::clone(&clock.id);
    context.event("test_helpers.test_clock.deleted", clock);
    Ok(OperationResult::One(Deleted::of(id, "test_helpers.test_clock")))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    page(
        context,
        ResourceKind::TestClock,
        |_: &TestClock| true,
        ObjectVersion::TestClock,
    )
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<TestClock>> {
    context.find_by_path(ResourceKind::TestClock, "test_clock")
}

fn current(context: &Context<'_, '_>, id: &str) -> Arc<TestClock> {
    context.tx.get(id).expect("nothing that falls due deletes a clock")
}

fn time(context: &Context<'_, '_>) -> StripeResult<i64> {
    let time = context.params.integer("frozen_time")?;
    let time = time.ok_or_else(|| StripeError::missing("frozen_time"))?;
    if !(1..=LATEST).contains(&time) {
        let message = format!("Invalid timestamp: must be an integer Unix timestamp from 1 to {LATEST}.");
        return Err(StripeError::invalid(message).param("frozen_time"));
    }
    Ok(time)
}

/// Checks the new time of a clock: it must be later, and at most two billing intervals of the shortest subscription away.
fn check(context: &Context<'_, '_>, clock: &TestClock, target: i64) -> StripeResult<()> {
    let refuse = |message: &str| Err(StripeError::invalid(message.to_owned()).param("frozen_time"));
    if target <= clock.frozen_time {
        return refuse("The new frozen time has to be after the current frozen time.");
    }
    let subscriptions = context
        .tx
        .list::<Subscription>()
        .filter(|s| s.clock.as_ref() == Some(&clock.id) && !s.status.over());
    let ends = subscriptions.map(|s| {
        let recurring = cycle::recurring(context, &s);
        let first = period::containing(clock.frozen_time, recurring, clock.frozen_time).end;
        period::containing(clock.frozen_time, recurring, first).end
    });
    let latest = ends
        .min()
        .unwrap_or_else(|| period::months(clock.frozen_time, FARTHEST_MONTHS));
    if target > latest {
        return refuse(
            "The new frozen time is too far away: a clock can be advanced by two intervals of its shortest subscription at \
             once, or by two years without one.",
        );
    }
    Ok(())
}
