//! Whether a failed job has shown what it does next. A queue or an outbox may retry it long after the drill has ended.

use std::sync::Arc;

use super::baseline::Baseline;
use super::compare::Comparison;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::{Note, Request, Run, TriggerKind, TryReason};
use crate::drill::scenario::Injection;
use crate::ledger::Outcome;
use crate::ledger::summary::Category;

/// Where a failed job may wait for its retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Backlog {
    Queue,
    /// The sweeper makes the call even without a fault.
    Outbox,
    /// The workflow has reported success, and may have left the call to its sweeper.
    Sweeper,
}

/// Returns where the job of a run may wait after this call has failed.
pub(crate) fn backlog(baseline: &Baseline, run: &Run, call: usize) -> Option<Backlog> {
    if baseline.may_delay_retries && baseline.is_swept(call) {
        Some(Backlog::Outbox)
    } else if baseline.is_async {
        Some(Backlog::Queue)
    } else if baseline.has_named_sweeper && run.final_error().is_none() {
        Some(Backlog::Sweeper)
    } else {
        None
    }
}

/// What a job has shown after its failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sequel {
    /// It came back to the failed call, or nothing can retry it later.
    Seen,
    /// It went on without the failed call, sent an alert or was refused for good, or a prompt sweeper left it alone.
    /// The drill assumes that no retry follows.
    PassedOver,
    /// A retry may still come.
    Unknown,
}

pub(crate) fn sequel(baseline: &Baseline, run: &Run, comparison: &Comparison) -> Sequel {
    let Some((call, fault)) = run.failed_call() else {
        return Sequel::Seen;
    };
    let Some(backlog) = backlog(baseline, run, call) else {
        return Sequel::Seen;
    };
    let has_failed_again = has_failed_again(run);
    // It was retried, and a further retry could repeat only what is harmless to repeat.
    let is_harmless = (has_failed_again || run.failed().len() > 1)
        && (0..=call).all(|earlier| baseline.is_repeatable(earlier))
        && (backlog == Backlog::Queue || comparison.found.iter().all(|found| !found.is_empty()));
    let endpoint = &baseline.calls[call].request.summary.endpoint;
    let is_seen = (has_returned_to(baseline, run, call, comparison) && !has_failed_again)
        || is_harmless
        || has_retried_webhook(run)
        || run.has(Note::SweeperAlerted)
        || is_assumed(&baseline.assumptions, Assumed::NotRetried, endpoint);
    let has_alerted = comparison
        .extras
        .iter()
        .any(|extra| extra.change.category == Category::Message);
    match backlog {
        _ if is_seen => Sequel::Seen,
        _ if has_alerted || fault.kind.is_refusal() => Sequel::PassedOver,
        Backlog::Queue if has_gone_on(baseline, run, call, comparison) && !has_failed_again => Sequel::PassedOver,
        Backlog::Sweeper if run.has(Note::PromptSweeper) => Sequel::PassedOver,
        _ => Sequel::Unknown,
    }
}

/// Returns whether the failure made a mock's webhook fail, and its retry has succeeded. That webhook was the queue.
fn has_retried_webhook(run: &Run) -> bool {
    let mut retries = run
        .tries
        .iter()
        .filter(|one| one.reason == TryReason::AfterError && one.error().is_none());
    let failed = run.failed().first().copied().unwrap_or(u64::MAX);
    retries.any(|one| {
        one.after >= failed
            && one
                .trigger
                .is_some_and(|index| run.triggers[index].kind == TriggerKind::Webhook)
    })
}

/// Returns whether the last thing that a job did was a retry that failed, too.
pub(crate) fn has_failed_again(run: &Run) -> bool {
    // A further trigger may look the call up, after the job itself has given up.
    let last =
        (run.requests.iter()).rfind(|request| request.is_work() || (run.has_several_triggers() && request.is_read()));
    let Some((last, first_failure)) = last.zip(run.failed().first().copied()) else {
        return false;
    };
    // While a commit is late, its key is in use, and the provider refuses a retry.
    let is_turned_away = run.has_fault(Injection::CommitLate) && last.outcome == Some(Outcome::Refused);
    last.id != first_failure && (run.failed().contains(&last.id) || is_turned_away)
}

fn after_failure(run: &Run) -> impl Iterator<Item = &Arc<Request>> {
    run.requests.iter().filter(|request| request.id > run.failed_after())
}

/// Returns whether a job retried the failed call, or made another call of the baseline.
fn has_gone_on(baseline: &Baseline, run: &Run, call: usize, comparison: &Comparison) -> bool {
    let failed = &baseline.calls[call].request;
    let resumes = |request: &Arc<Request>| {
        let is_own = request.is_work() || request.mentions(&run.id) || request.outcome == Some(Outcome::Accepted);
        let is_retry = request.is_like(failed) && request.is_work() && !request.wrote();
        // After a kill, only a new start of the job can call.
        let is_restart = run.killed_after.is_some() && (request.is_work() || request.mentions(&run.id));
        is_retry || is_restart || (is_own && baseline.has(request, &run.id))
    };
    let mut effects = comparison.found.iter().flatten();
    after_failure(run).any(resumes) || effects.any(|effect| effect.request.id > run.failed_after() && effect.adds_up())
}

/// Returns whether the failed call itself was retried or looked up. Other calls show nothing, because each row has a retry of its own.
fn has_returned_to(baseline: &Baseline, run: &Run, call: usize, comparison: &Comparison) -> bool {
    let provider = &baseline.calls[call].request.provider;
    // The last sweep of the baseline has no work left, so what it reads says nothing about a job. Nor does what a worker polls.
    let idle_sweep = baseline.run.tries.iter().rfind(|one| one.reason == TryReason::Sweep);
    let idle_after = idle_sweep.map_or(0, |sweep| sweep.after);
    let is_routine = |request: &Request| {
        baseline
            .run
            .requests
            .iter()
            .any(|own| own.id > idle_after && own.is_like(request))
    };
    let is_look_up = |request: &Request| {
        let is_read = request.outcome == Some(Outcome::Read) && request.provider == *provider;
        is_read && (request.mentions(&run.id) || !is_routine(request))
    };
    let is_retry =
        |request: &Request| request.is_work() && !request.wrote() && baseline.is_try_of(call, request, &run.id);
    // A retry that wrote is among the effects, even if it has other words or goes to another provider.
    let mut effects = comparison.found[baseline.calls[call].main].iter();
    after_failure(run).any(|request| is_look_up(request) || is_retry(request))
        || effects.any(|effect| effect.request.id > run.failed_after())
}
