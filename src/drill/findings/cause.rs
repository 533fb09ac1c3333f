//! Why something happened twice, read from the evidence of one run.

use std::sync::Arc;

use super::history::{history, numbered};
use crate::drill::observed::{Request, TryReason};
use crate::drill::outcome::{DrillOutcome, model};
use crate::drill::scenario::{Injection, Redelivery, ScenarioName};
use crate::drill::verdict::{Duplicate, ScenarioResult};
use crate::drill::wording::times;

/// The cause of a duplicate. Scenarios with one cause have one fix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// It happens twice without any fault.
    InBaseline,
    /// The provider enforces keys, and the repeat had none.
    NoKey,
    /// The provider enforces keys, and the repeat had another.
    NewKey,
    /// The webhook has a stable id, which only its receiver can check.
    UncheckedId,
    /// Another provider was asked to do the same.
    Fallback,
    /// A language model called its tool again.
    ModelRetry,
    /// The call was retried within one try of the job.
    Retry,
    /// The call was sent again after another call had failed, and the drill saw no second run.
    Resend,
    Sweeper,
    /// It happened beside other events, and not alone.
    Race,
    /// The workflow went on after a read had failed.
    FailedRead,
    /// The repeat had the same key, which the provider no longer kept.
    ExpiredKey,
    /// The email went to all recipients again, because one was rejected.
    RejectedRecipient,
    /// The guard holds for the latest event, and not after others.
    ShortMemory,
    /// The provider did it by itself, days later.
    LaterWork,
    /// The job ran again, and nothing kept it from repeating the call.
    Unguarded,
}

pub(crate) fn cause(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> Cause {
    match sender(outcome, result, duplicate) {
        cause @ (Cause::InBaseline | Cause::LaterWork | Cause::Race | Cause::ExpiredKey | Cause::FailedRead) => cause,
        sender => match (sender, reception(duplicate)) {
            (_, Some(Cause::Fallback)) => Cause::Fallback,
            (Cause::ModelRetry, _) | (_, None) => sender,
            (_, Some(reception)) => reception,
        },
    }
}

/// Returns why the repeat was not recognised, where a key or an id could have done that.
pub(super) fn reception(Duplicate { first, repeat, .. }: &Duplicate) -> Option<Cause> {
    let has_same_key = repeat.key().is_some() && repeat.key() == first.key();
    match () {
        () if first.request.provider != repeat.request.provider => Some(Cause::Fallback),
        () if repeat.enforces_key && (repeat.key().is_none() || first.key().is_none()) => Some(Cause::NoKey),
        () if repeat.enforces_key => Some(Cause::NewKey),
        () => (repeat.change.kind == "delivery" && has_same_key).then_some(Cause::UncheckedId),
    }
}

/// Returns why the call was made again.
pub(super) fn sender(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> Cause {
    let Duplicate {
        first, repeat, call, ..
    } = duplicate;
    let (run, scenario) = (&result.run, result.name.scenario);
    let reason = run.reason_of(repeat.request.id);
    let is_killed = run.killed_after.is_some_and(|id| repeat.request.id > id);
    let is_own_fault = match (result.name.faulted_call(), call) {
        // A hosted workflow retries a node from its first item, and a sub-workflow from its first node.
        (Some(_), Some(_)) if outcome.target.is_hosted() => true,
        (Some(faulted), Some(call)) => faulted == *call || run.failed().contains(&first.request.id),
        _ => false,
    };
    // In an outbox, the schedule makes the first call too.
    // The same holds for any sweeper, which without a failure only sends what a second delivery has added.
    let is_outbox =
        (outcome.target.is_hosted() || run.failed().is_empty()) && run.reason_of(first.request.id) == TryReason::Sweep;
    // A try that began during a held call lies between that call and its own retry.
    let may_span_tries = scenario.redelivery == Redelivery::WhileHeld && !is_outbox;
    let is_same_try = (may_span_tries || run.try_number(first.request.id) == run.try_number(repeat.request.id))
        && reason == run.reason_of(first.request.id)
        && scenario.redelivery != Redelivery::Concurrent
        && !is_killed;
    let is_failed_read = |request: &Arc<Request>| {
        let is_in_try =
            request.id < repeat.request.id && run.try_number(request.id) == run.try_number(repeat.request.id);
        is_in_try
            && run.failed().contains(&request.id)
            && (result.name.read.is_some() || run.touched_in_recovery().contains(&request.id))
    };
    let has_same_key = repeat.enforces_key && repeat.key().is_some() && repeat.key() == first.key();
    let is_repeated_at_once = || {
        let redelivered = outcome.result(ScenarioName::redelivered());
        redelivered.is_some_and(|result| result.judgement.duplicates.iter().any(|known| known.call == *call))
    };
    match () {
        () if result.name == ScenarioName::BASELINE => Cause::InBaseline,
        () if result.continues.is_some() => Cause::LaterWork,
        () if result.is_race || scenario.has_two_events() => Cause::Race,
        () if has_same_key && run.tries.iter().any(|one| one.delay.is_some()) => Cause::ExpiredKey,
        () if result.name.has_fault(Injection::FailRead) && run.requests.iter().any(is_failed_read) => {
            Cause::FailedRead
        }
        () if model::made_repeat(run, &first.request, &repeat.request) => Cause::ModelRetry,
        () if (scenario.has_event_between() || scenario.restarts()) && !is_repeated_at_once() => Cause::ShortMemory,
        () if scenario.fault.is_refusal() && run.failed().first() == Some(&first.request.id) && is_same_try => {
            Cause::RejectedRecipient
        }
        () if reason == TryReason::Sweep && !is_outbox => Cause::Sweeper,
        () if is_same_try && is_own_fault && scenario.fault != Injection::Kill => Cause::Retry,
        () if is_same_try && !run.failed().is_empty() && !is_outbox => Cause::Resend,
        () => Cause::Unguarded,
    }
}

/// Says what happened: in one sentence for a basic scenario, and step by step for an extended one.
pub(crate) fn evidence(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> String {
    if result.name.is_extended() || result.run.has_several_triggers() || result.name.scenario.repeats_webhooks() {
        return numbered(&result.run, &history(outcome, result, Some(duplicate)));
    }
    let (run, story) = (&result.run, outcome.story(result.name));
    let (first, repeat) = (&duplicate.first.request, &duplicate.repeat.request);
    let cause = cause(outcome, result, duplicate);
    let is_own = duplicate.call.is_some() && duplicate.call == result.name.call;
    let it = match duplicate.call {
        _ if is_own => "it".to_owned(),
        Some(call) => outcome.names[call].phrase(),
        None => format!("the {}", duplicate.repeat.change.kind),
    };
    let has_looked = run.requests.iter().any(|request| {
        let is_between = request.id > first.id && request.id < repeat.id && request.provider == repeat.provider;
        // Tokens, schemas and the first step of an upload are reads, too.
        let path = |request: &Request| request.summary.endpoint.split(' ').nth(1).map(str::to_owned);
        let is_search =
            request.operation != repeat.operation && (request.mentions(&run.id) || path(request) == path(repeat));
        is_between && is_search && request.outcome == Some(crate::ledger::Outcome::Read)
    });
    let verb = if has_looked {
        "looks first, and still sends"
    } else {
        "sends"
    };
    let actor = match run.reason_of(repeat.id) {
        TryReason::Sweep => "the sweeper",
        _ if result.name.scenario.redelivery == Redelivery::Concurrent => "the second run",
        TryReason::NextTick => "the next tick",
        TryReason::ManualRetry => "the retry",
        TryReason::AfterError if run.trigger_of(repeat.id).is_some() => "the webhook fails, and its retry",
        TryReason::AfterError => "the job fails, and its next run",
        TryReason::AfterSuccess | TryReason::WhileHeld | TryReason::SecondEvent => "the second run",
        TryReason::First if run.killed_after.is_some() => "the job comes back and",
        TryReason::First => "the workflow",
    };
    let how = match cause {
        Cause::InBaseline if let Some(end) = run.first_end().filter(|_| outcome.baseline.redelivered.is_some()) => {
            return format!(
                "Even without a fault, the workflow sends {it} and then fails ({}). The {} is delivered again, and the call is repeated.",
                end.summary(),
                outcome.event
            );
        }
        Cause::InBaseline if result.is_unsteady => {
            return format!("After the scenarios, the workflow sends {it} again for an event without any fault.");
        }
        Cause::Race => {
            let (name, event) = (outcome.name_of(result, duplicate).phrase(), &outcome.event);
            let count = times(duplicate.count);
            return format!(
                "While other events were under way, {name} was sent {count} for one {event}, in {}. In a second run alone, that did not happen.",
                result.name
            );
        }
        Cause::InBaseline => return format!("Even without a fault, the workflow sends {it} again with equal content."),
        Cause::ModelRetry => return format!("When {story}, the model reads the error and calls its tool again."),
        _ => manner(cause, duplicate),
    };
    let unsteady = if result.is_unsteady {
        " That does not happen every time."
    } else {
        ""
    };
    format!("When {story}, {actor} {verb} {it} again{how}.{unsteady}")
}

/// Says how a call was repeated, to follow "again".
pub(super) fn manner(cause: Cause, Duplicate { first, repeat, .. }: &Duplicate) -> String {
    match cause {
        Cause::NoKey => ", without an idempotency key".to_owned(),
        Cause::NewKey => ", with a new idempotency key".to_owned(),
        Cause::ExpiredKey => ", after its idempotency key has expired".to_owned(),
        Cause::UncheckedId => ", with the same id".to_owned(),
        Cause::RejectedRecipient => ", also to those who have it".to_owned(),
        Cause::Fallback => format!(", through {}", repeat.request.summary.service),
        _ if first.change.title != repeat.change.title => ", in other words".to_owned(),
        _ => String::new(),
    }
}
