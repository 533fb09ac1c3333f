//! What to do about a run that proves nothing.

use super::advice::{Advice, assume_flag, flag};
use crate::drill::assumption::Assumed;
use crate::drill::observed::RunFailure;
use crate::drill::outcome::{DrillOutcome, network};
use crate::drill::verdict::{Backlog, Doubt, ScenarioResult, UnmodelledCall, backlog, recalculated_column};
use crate::duration;

/// What to do about a failed TLS handshake.
pub(crate) const HANDSHAKE_FIX: &str = "Let the client trust ackdrop's certificate authority, whose file is named by SSL_CERT_FILE. \
     Some clients need a setting of their own, such as curl.cainfo in PHP. Also check that the client uses TLS only on ports that have it.";

pub(crate) fn for_doubt(outcome: &DrillOutcome, result: &ScenarioResult, doubt: &Doubt) -> Advice {
    let mut advice = words(outcome, result, doubt);
    advice.assume = advice.assume.or_else(|| assumption(outcome, result, doubt));
    if result.name.is_extended() && advice.assume.is_none() {
        let scenario = result.name.last().name;
        advice.fix += &format!(" If this scenario does not apply to you, add --skip {scenario}.");
    }
    advice
}

/// Returns the flag with which the user can settle a doubt.
fn assumption(outcome: &DrillOutcome, result: &ScenarioResult, doubt: &Doubt) -> Option<String> {
    let (kind, pattern) = match doubt {
        Doubt::Recalculated(_) if let Some(column) = recalculated_column(&outcome.baseline, &result.run) => {
            (Assumed::Repeatable, format!("SQL {}", column.table))
        }
        Doubt::Recalculated(call) => return about_call(outcome, Assumed::Repeatable, *call),
        Doubt::JobNotRetried => return about_call(outcome, Assumed::NotRetried, result.name.faulted_call()?),
        Doubt::UnknownKey(call) => return about_call(outcome, Assumed::KeyEnforced, *call),
        Doubt::UnknownWrite(call) => return about_call(outcome, Assumed::Idempotent, *call),
        Doubt::OtherContent(call) => return about_call(outcome, Assumed::Alert, *call),
        Doubt::Handshake(address) => (Assumed::ReadOnly, address.clone()),
        Doubt::Blocked(calls) => (Assumed::ReadOnly, calls[0].to_string()),
        Doubt::NoMatch(endpoint) => (Assumed::ReadOnly, with_wildcards(endpoint)),
        Doubt::Unmodelled(call) if call.is_write => (Assumed::Idempotent, with_wildcards(&call.endpoint)),
        Doubt::Unmodelled(call) => (Assumed::ReadOnly, with_wildcards(&call.endpoint)),
        Doubt::RepeatedNotice(endpoint) => (Assumed::Alert, with_wildcards(endpoint)),
        Doubt::UnknownService(endpoint) | Doubt::Rejected(endpoint) => (Assumed::Repeatable, with_wildcards(endpoint)),
        _ => return None,
    };
    Some(flag(kind, pattern))
}

fn about_call(outcome: &DrillOutcome, kind: Assumed, call: usize) -> Option<String> {
    assume_flag(outcome, kind, call, outcome.baseline.main_effect(call))
}

const STEADY: &str = "Make each run do the same, and drill again.";
const UNKNOWN_SERVICE: &str = "The verdict depends on a service that ackdrop does not know";

/// Returns the title, the evidence and the fix.
#[rustfmt::skip]
fn words(outcome: &DrillOutcome, result: &ScenarioResult, doubt: &Doubt) -> Advice {
    let (story, job) = (outcome.story(result.name), outcome.job_name());
    let call = doubt.call().map(|call| outcome.names[call].phrase()).unwrap_or_default();
    match doubt {
        Doubt::Data(doubt) => super::data::for_doubt(outcome, doubt),
        Doubt::Error(text) => Advice::new("The drill could not run", text, ""),
        Doubt::Aborted(text) => Advice::new("The drill could not finish", text, ""),
        Doubt::Stopped => Advice::new("The drill was stopped", "It was still watching for late calls.", "Let it run to its end."),
        Doubt::Varies(text) => Advice::new("The results vary", text, STEADY),
        Doubt::NotFired => Advice::new("A fault never fired", format!("In {}, the workflow did not make the call.", result.name), STEADY),
        Doubt::Disturbed(text) => Advice::new("Another failure disturbs the runs", text, "Remove that failure, and drill again."),
        Doubt::Handshake(address) => Advice::new("A TLS handshake with ackdrop failed",
            format!("Even without a fault, the calls to {address} never arrive. What they would do was not drilled."),
            HANDSHAKE_FIX),
        Doubt::Replaced(text) => Advice::new("The verdict depends on a node that did not run as in production", text,
            "Give the workflow what that node needs: pinned data, an event (-d), a test database (--credentials) or the file of its sub-workflow."),
        Doubt::MarkIgnored(text) => Advice::new("The next tick repeats work that was marked as done", text,
            "Write the mark to the record that was read, matched by its id, and skip marked records in the next tick."),
        Doubt::RunFailed(RunFailure::Timeout(limit)) => Advice::new("A run did not end",
            format!("When {story}, the workflow is still busy after {}.", duration::text(*limit)),
            "Shorten its timeouts and retry delays for the drill, or raise --timeout."),
        Doubt::RunFailed(RunFailure::Worker(text)) if outcome.has_app => Advice::new("The application has ended", text,
            "Check that it can start again after a kill, and that a failed call does not end it again and again."),
        Doubt::RunFailed(RunFailure::Worker(text)) => Advice::new("The worker did not come back", text,
            "Check that --worker-kill kills the worker at once (kill -9), and that --worker-start starts it."),
        Doubt::JobNotRetried if let Some(call) = result.name.faulted_call() => job_not_back(outcome, result, call),
        Doubt::JobNotRetried => Advice::new("Work is still missing",
            format!("When {story}, some work is not done by the end of the run. A later retry may still do it."),
            "Shorten the retry delay of your queue or sweeper for the drill, or raise --quiet."),
        Doubt::UnknownKey(_) => Advice::new("A repeat is safe only if its key is enforced",
            format!("When {story}, {call} is sent again with the same key. Only the receiver can enforce it."),
            "Look up whether the service enforces that key."),
        Doubt::UnknownWrite(number) if !outcome.baseline.main_effect(*number).is_modelled() => {
            let endpoint = with_wildcards(&outcome.baseline.calls[*number].request.summary.endpoint);
            Advice::new("A call that is not modelled is repeated",
                format!("When {story}, {endpoint} is sent again. The mock does not know the route."),
                "Look up what the service does with a repeat, or describe the route in a provider file.")
        }
        Doubt::UnknownWrite(_) => Advice::new("A repeated statement may write twice",
            format!("When {story}, {call} runs again. The database does not report what it wrote."),
            "Check what it does the second time."),
        Doubt::NoMatch(endpoint) => Advice::new("An update matches nothing",
            format!("Without a fault, {} changes nothing, because the mock lacks the item. What follows a match was not drilled.", with_wildcards(endpoint)),
            "Let the drilled command or workflow create the item first, or seed it (--seed)."),
        Doubt::Unmodelled(call) => {
            let call = UnmodelledCall { endpoint: with_wildcards(&call.endpoint), ..call.clone() };
            Advice::new("The verdict depends on a call that is not modelled",
                format!("The mock does not understand {call}. After the real service's response, the workflow may do something else."),
                "Use a filter or route that the mock knows, or describe this one in a provider file.")
        }
        Doubt::Recalculated(_) if let Some(column) = recalculated_column(&outcome.baseline, &result.run) => Advice::new("A repeated update may count twice",
            format!("When {story}, a repeated update writes another number to {}.{}.", column.table, column.name),
            format!("If it adds to what it has read, record the {job} under a unique key in the same transaction, and skip the update if it is there.")),
        Doubt::Recalculated(_) => Advice::new("A repeated update may count twice",
            format!("When {story}, {call} is repeated and ends with another value."),
            "If it adds to what it has read, calculate the value once and write the same on every try."),
        Doubt::OtherContent(number) => {
            let retry = about_call(outcome, Assumed::Retry, *number).unwrap_or_else(|| "--assume retry=CALL".to_owned());
            Advice::new("A retry and an alert cannot be told apart",
                format!("When {story}, something with other content goes where {call} goes. It may be that again, or report the failure."),
                format!("Send alerts to a recipient of their own. If it is a retry, declare that: {retry}."))
        }
        Doubt::RepeatedNotice(endpoint) => {
            let (retry, endpoint) = (flag(Assumed::Retry, with_wildcards(endpoint)), with_wildcards(endpoint));
            Advice::new("One decline leads to the same message twice",
                format!("When {story}, the same message goes out more than once ({endpoint}). That is harmless for your staff, but a duplicate for a buyer."),
                format!("Claim the message before it is sent, once for each decline. To have it count as a duplicate: {retry}."))
        }
        Doubt::UnprovenKeys(_) => Advice::new("Two equal calls may both be meant",
            format!("Without a fault, {call} is sent twice under different keys. No run showed whether they are stable."),
            "If they are, put the order's id into each key. If not, send only one."),
        Doubt::Blocked(calls) => Advice::new("A call that bypasses ackdrop was blocked",
            format!("The workflow connects directly to {}. What it would do there was not drilled.", network::named(calls)),
            network::remedy(&calls[0])),
        Doubt::Rejected(endpoint) if endpoint.contains('/') => Advice::new(UNKNOWN_SERVICE,
            format!("The workflow calls {}, which ackdrop does not mock. What it would do there was not drilled.", with_wildcards(endpoint)),
            "Drill without that call, or put a relay in front of a test server that has it."),
        Doubt::Rejected(host) => Advice::new(UNKNOWN_SERVICE,
            format!("The workflow calls {host}, which ackdrop rejects. What it would do there was not drilled."),
            "Start ackdrop with --stand-in, or describe the service in a provider file."),
        Doubt::UnknownService(endpoint) => Advice::new(UNKNOWN_SERVICE,
            format!("When {story}, the workflow calls {}. That may alert a person, or do the work again.", with_wildcards(endpoint)),
            "Describe the service in a provider file."),
    }
}

fn job_not_back(outcome: &DrillOutcome, result: &ScenarioResult, call: usize) -> Advice {
    let (no_sweep, quiet) = ("no sweep takes up the failed job", outcome.quiet.unwrap_or_default());
    let no_call = &*format!("the job makes no further call within {}", duration::text(quiet));
    let (silence, timer) = match (backlog(&outcome.baseline, &result.run, call), result.run.killed_after) {
        (Some(Backlog::Outbox), _) => (no_sweep, "outbox's retry delay"),
        (Some(Backlog::Sweeper), _) => (no_sweep, "sweeper's retry delay or age limit"),
        (_, Some(_)) => (no_call, "queue's visibility timeout, lock duration or activity timeout"),
        (_, None) => (no_call, "queue's retry delay"),
    };
    let story = outcome.story(result.name);
    let why = format!("When {story}, {silence}. A later retry may repeat its work.");
    let fix = format!("Shorten the {timer} for the drill, or raise --quiet.");
    Advice::new("A failed job did not come back", why, fix)
}

/// Replaces the ids in an endpoint by `*`, so that it stands for the same call in every run.
pub(super) fn with_wildcards(endpoint: &str) -> String {
    let is_id = |part: &str| part.len() > 6 && part.contains(|c: char| c.is_ascii_digit());
    let parts = endpoint.split('/').enumerate();
    let parts: Vec<_> = parts
        .map(|(at, part)| if at > 0 && is_id(part) { "*" } else { part })
        .collect();
    parts.join("/")
}
