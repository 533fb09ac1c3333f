//! The limits, and what the current thread has used of them. They grow with the data that a template is given.
//!
//! A request that turns out to be slow hands the other tasks of its thread to another one.
//!
//! A *run* is one evaluation of one template or expression. A request has many, and they share its time and the memory for their results.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use minijinja::{Error, ErrorKind, Value};

use super::size;
use crate::blocking;

/// The memory that a template may use for any request.
const BASE_BYTES: usize = 64 << 20;
/// The memory that it may use in addition for each byte of its data.
const BYTES_PER_INPUT_BYTE: usize = 16;
/// The memory that it may use at most.
pub(super) const MAX_BYTES: usize = 1 << 30;
/// The iterations of loops in one run, beside one for each byte of its data.
const BASE_ITERATIONS: usize = 2_000_000;
/// The comparisons in one call of a filter, which nothing can interrupt.
const MAX_COMPARISONS: usize = 1_000_000_000;
/// The size in bytes above which making a value may have taken noticeable time.
const LARGE_VALUE: usize = 64 << 10;
/// The time of a request. It ends what is slow but stays within the other limits.
const MAX_TIME: Duration = Duration::from_secs(30);

thread_local! {
    /// `MiniJinja` hands no argument of ours to a check, and a request is handled on one thread.
    static USAGE: RefCell<Option<Usage>> = const { RefCell::new(None) };
}

/// How the values that one instruction makes add up.
#[derive(Clone, Copy, Debug)]
pub(super) enum Slot {
    /// Only the largest value of the instruction with this index counts. An earlier one is freed, or counts in whatever holds it.
    Reused(u32),
    /// Every value counts, because a recursion keeps one on each level.
    New,
}

/// What a request has used.
struct Usage {
    began: Instant,
    time_limit: Duration,
    /// When the thread's other tasks will have waited long enough.
    next_hand_over: Instant,
    /// The bytes of output and results.
    retained: usize,
    /// The bytes of the largest data that was measured.
    input_bytes: usize,
    /// The limit that was exceeded. From then on, every run fails at once.
    exceeded: Option<String>,
    run: Run,
}

/// What the current run has used.
#[derive(Default)]
struct Run {
    /// The run's data, until it is measured. Most runs stay within the base limits, so it never is.
    input: Option<Value>,
    slots: BTreeMap<u32, usize>,
    /// The bytes in all slots.
    made: usize,
    iterations: usize,
}

/// Ends a request, also after a panic.
struct RequestGuard(Option<Usage>);

impl Drop for RequestGuard {
    fn drop(&mut self) {
        USAGE.set(self.0.take());
    }
}

/// Does work whose runs share one budget. Also returns which limit was exceeded, since a failed expression only looks undefined.
pub(in crate::mocks::described) fn as_one_request<R>(work: impl FnOnce() -> R) -> (R, Option<String>) {
    as_one_request_within(MAX_TIME, work)
}

/// Does the same with another time limit.
pub(super) fn as_one_request_within<R>(time_limit: Duration, work: impl FnOnce() -> R) -> (R, Option<String>) {
    let began = Instant::now();
    let _outer = RequestGuard(USAGE.replace(Some(Usage {
        began,
        time_limit,
        next_hand_over: began + blocking::PATIENCE,
        retained: 0,
        input_bytes: 0,
        exceeded: None,
        run: Run::default(),
    })));
    let result = work();
    (result, with_usage(|usage| usage.exceeded.take()))
}

/// Runs the program of this name on its data. Outside a request, the run has a budget of its own.
pub(super) fn as_one_run<R>(name: &str, input: &Value, run: impl FnOnce() -> Result<R, Error>) -> Result<R, Error> {
    if USAGE.with_borrow(Option::is_none) {
        return as_one_request(|| run_in_request(name, input, run)).0;
    }
    run_in_request(name, input, run)
}

fn run_in_request<R>(name: &str, input: &Value, run: impl FnOnce() -> Result<R, Error>) -> Result<R, Error> {
    if let Some(why) = with_usage(|usage| usage.exceeded.clone()) {
        return Err(Error::new(ErrorKind::InvalidOperation, why));
    }
    with_usage(|usage| usage.run.input = Some(input.clone()));
    let result = check_time().and_then(|()| run());
    with_usage(|usage| {
        usage.run = Run::default();
        if let Some(why) = &mut usage.exceeded {
            *why = format!("`{name}` {why}");
        }
    });
    result
}

/// Counts a value that an instruction made.
pub(super) fn hold(slot: Slot, bytes: usize) -> Result<(), Error> {
    with_usage(|Usage { run, .. }| match slot {
        Slot::New => run.made += bytes,
        Slot::Reused(index) => {
            let largest = run.slots.entry(index).or_default();
            run.made += bytes.saturating_sub(*largest);
            *largest = bytes.max(*largest);
        }
    });
    if bytes > LARGE_VALUE {
        check_time()?;
    }
    check_room(0)
}

/// Counts bytes that outlast the run.
pub(super) fn retain(bytes: usize) -> Result<(), Error> {
    with_usage(|usage| usage.retained += bytes);
    check_room(0)
}

/// Returns the bytes of the values that the current run made.
pub(super) fn made_bytes() -> usize {
    with_usage(|usage| usage.run.made)
}

/// Checks that so many more bytes would fit.
pub(super) fn check_room(bytes: usize) -> Result<(), Error> {
    let needed = with_usage(|usage| usage.retained + usage.run.made).saturating_add(bytes);
    let limit = |input_bytes: usize| (BASE_BYTES + BYTES_PER_INPUT_BYTE * input_bytes).min(MAX_BYTES);
    match exceeded_limit(needed, limit) {
        Some(limit) => Err(exceed(format!("needs more than {} MiB of memory", limit >> 20))),
        None => Ok(()),
    }
}

/// Counts an iteration of a loop.
pub(super) fn iterate() -> Result<(), Error> {
    let iterations = with_usage(|usage| {
        usage.run.iterations += 1;
        usage.run.iterations
    });
    match exceeded_limit(iterations, |input_bytes| BASE_ITERATIONS + input_bytes) {
        Some(limit) => Err(exceed(format!("loops more than {limit} times"))),
        None => check_time(),
    }
}

/// Checks that there is time for a call that makes so many comparisons.
pub(super) fn check_comparisons(count: usize) -> Result<(), Error> {
    if count > MAX_COMPARISONS {
        return Err(exceed(format!("compares more than {MAX_COMPARISONS} values")));
    }
    check_time()
}

/// Records that a limit was exceeded, and returns the error that ends the run.
pub(super) fn exceed(why: String) -> Error {
    let error = Error::new(ErrorKind::InvalidOperation, format!("it {why}"));
    with_usage(|usage| usage.exceeded = Some(why));
    error
}

fn check_time() -> Result<(), Error> {
    let now = Instant::now();
    let (began, time_limit, next_hand_over) = with_usage(|usage| (usage.began, usage.time_limit, usage.next_hand_over));
    if now - began >= time_limit {
        return Err(exceed(format!("takes more than {} seconds", time_limit.as_secs())));
    }
    if now >= next_hand_over {
        blocking::offer_worker();
        with_usage(|usage| usage.next_hand_over = Instant::now() + blocking::PATIENCE);
    }
    Ok(())
}

/// Returns the limit for the run's data, if an amount is above it.
fn exceeded_limit(amount: usize, limit_for: impl Fn(usize) -> usize) -> Option<usize> {
    let limit = || limit_for(with_usage(|usage| usage.input_bytes));
    if amount <= limit() {
        return None;
    }
    if let Some(input) = with_usage(|usage| usage.run.input.take()) {
        let bytes = size::of(&input).map_or(0, |size| size.bytes);
        with_usage(|usage| usage.input_bytes = usage.input_bytes.max(bytes));
    }
    Some(limit()).filter(|limit| amount > *limit)
}

fn with_usage<R>(work: impl FnOnce(&mut Usage) -> R) -> R {
    USAGE.with_borrow_mut(|usage| work(usage.as_mut().expect("checks run only inside a request")))
}
