//! What to do about a run that proves nothing.

use super::advice::{Advice, assume_flag, flag};
use crate::drill::assumption::Assumed;
use crate::drill::observed::RunFailure;
use crate::drill::options::duration_text;
use crate::drill::outcome::{CallName, DrillOutcome, network};
use crate::drill::verdict::{Backlog, Doubt, ScenarioResult, UnmodelledCall, backlog, recalculated_column};

/// What to do about a failed TLS handshake.
pub(crate) const HANDSHAKE_FIX: &str = "Let the client trust ackdrop's certificate authority, whose file is named by SSL_CERT_FILE. \
     Some clients need a setting of their own, such as curl.cainfo in PHP. Also check that the client uses TLS only on ports that have it.";

pub(crate) fn for_doubt(outcome: &DrillOutcome, result: &ScenarioResult, doubt: &Doubt) -> Advice {
    let mut advice = for_kind(outcome, result, doubt);
    if result.name.is_extended() && advice.assume.is_none() {
        let scenario = result.name.last().name;
        advice.fix += &format!(" If this scenario does not apply to you, add --skip {scenario}.");
    }
    advice
}

fn for_kind(outcome: &DrillOutcome, result: &ScenarioResult, doubt: &Doubt) -> Advice {
    let story = outcome.story(result.name);
    let advice = |title: &str, why: String, fix: &str| Advice {
        title: title.to_owned(),
        why,
        fix: fix.to_owned(),
        assume: None,
    };
    let declared = |kind, call: usize, advice: Advice| Advice {
        assume: assume_flag(outcome, kind, call, outcome.baseline.main_effect(call)),
        ..advice
    };
    let phrase = |call: &usize| CallName::phrase(&outcome.names[*call]);
    let steady = "Make each run do the same, and drill again.";
    match doubt {
        Doubt::Error(text) => advice("The drill could not run", text.clone(), ""),
        Doubt::Aborted(text) => advice("The drill could not finish", text.clone(), ""),
        Doubt::Handshake(address) => Advice {
            assume: Some(flag(Assumed::ReadOnly, address.clone())),
            ..advice(
                "A TLS handshake with ackdrop failed",
                format!(
                    "Even without a fault, the calls to {address} never arrive. What they would do was not drilled."
                ),
                HANDSHAKE_FIX,
            )
        },
        Doubt::NotFired => advice(
            "A fault never fired",
            format!("In {}, the workflow did not make the call.", result.name),
            steady,
        ),
        Doubt::Disturbed(text) => advice(
            "Another failure disturbs the runs",
            text.clone(),
            "Remove that failure, and drill again.",
        ),
        Doubt::Replaced(text) => advice(
            "The verdict depends on a node that did not run as in production",
            text.clone(),
            "Give the workflow what that node needs: pinned data, an event (-d), a test database (--credentials) or the file of its sub-workflow.",
        ),
        Doubt::MarkIgnored(text) => advice(
            "The next tick repeats work that was marked as done",
            text.clone(),
            "Write the mark to the record that was read, matched by its id, and skip marked records in the next tick.",
        ),
        Doubt::Varies(text) => advice("The results vary", text.clone(), steady),
        Doubt::RunFailed(RunFailure::Timeout(limit)) => advice(
            "A run did not end",
            format!(
                "When {story}, the workflow is still busy after {}.",
                duration_text(*limit)
            ),
            "Shorten its timeouts and retry delays for the drill, or raise --timeout.",
        ),
        Doubt::RunFailed(RunFailure::Worker(text)) => advice(
            "The worker did not come back",
            text.clone(),
            "Check that --worker-kill kills the worker at once (kill -9), and that --worker-start starts it.",
        ),
        Doubt::JobNotRetried if result.name.faulted_call().is_none() => advice(
            "Work is still missing",
            format!("When {story}, some work is not done by the end of the run. A later retry may still do it."),
            "Shorten the retry delay of your queue or sweeper for the drill, or raise --quiet.",
        ),
        Doubt::JobNotRetried => {
            let call = result.name.faulted_call().unwrap_or_default();
            let (silence, timer) = match (backlog(&outcome.baseline, &result.run, call), result.run.killed_after) {
                (Some(Backlog::Outbox), _) => ("no sweep takes up the failed job".to_owned(), "outbox's retry delay"),
                (Some(Backlog::Sweeper), _) => (
                    "no sweep takes up the failed job".to_owned(),
                    "sweeper's retry delay or age limit",
                ),
                (_, killed) => (
                    format!(
                        "the job makes no further call within {}",
                        duration_text(outcome.quiet.unwrap_or_default())
                    ),
                    match killed {
                        Some(_) => "queue's visibility timeout, lock duration or activity timeout",
                        None => "queue's retry delay",
                    },
                ),
            };
            let why = format!("When {story}, {silence}. A later retry may repeat its work.");
            let fix = format!("Shorten the {timer} for the drill, or raise --quiet.");
            declared(
                Assumed::NotRetried,
                call,
                advice("A failed job did not come back", why, &fix),
            )
        }
        Doubt::UnknownKey(call) => {
            let why = format!(
                "When {story}, {} is sent again with the same key. Only the receiver can enforce it.",
                phrase(call)
            );
            let fix = "Look up whether the service enforces that key.";
            declared(
                Assumed::KeyEnforced,
                *call,
                advice("A repeat is safe only if its key is enforced", why, fix),
            )
        }
        Doubt::UnknownWrite(call) if !outcome.baseline.main_effect(*call).is_modelled() => {
            let endpoint = &outcome.baseline.calls[*call].request.summary.endpoint;
            let why = format!(
                "When {story}, {} is sent again. The mock does not know the route.",
                with_wildcards(endpoint)
            );
            let fix = "Look up what the service does with a repeat, or describe the route in a provider file.";
            declared(
                Assumed::Idempotent,
                *call,
                advice("A call that is not modelled is repeated", why, fix),
            )
        }
        Doubt::NoMatch(endpoint) => {
            let endpoint = with_wildcards(endpoint);
            let why = format!(
                "Without a fault, {endpoint} changes nothing, because the mock lacks the item. What follows a match was not drilled."
            );
            let fix = "Let the drilled command or workflow create the item first, or seed it (--seed).";
            Advice {
                assume: Some(flag(Assumed::ReadOnly, endpoint)),
                ..advice("An update matches nothing", why, fix)
            }
        }
        Doubt::Unmodelled(call) => {
            let kind = if call.is_write {
                Assumed::Idempotent
            } else {
                Assumed::ReadOnly
            };
            let call = UnmodelledCall {
                endpoint: with_wildcards(&call.endpoint),
                ..call.clone()
            };
            let why = format!(
                "The mock does not understand {call}. After the real service's response, the workflow may do something else."
            );
            let fix = "Use a filter or route that the mock knows, or describe this one in a provider file.";
            Advice {
                assume: Some(flag(kind, call.endpoint)),
                ..advice("The verdict depends on a call that is not modelled", why, fix)
            }
        }
        Doubt::UnknownWrite(call) => {
            let why = format!(
                "When {story}, {} runs again. The database does not report what it wrote.",
                phrase(call)
            );
            declared(
                Assumed::Idempotent,
                *call,
                advice(
                    "A repeated statement may write twice",
                    why,
                    "Check what it does the second time.",
                ),
            )
        }
        Doubt::Recalculated(_) if let Some(column) = recalculated_column(&outcome.baseline, &result.run) => {
            let why = format!(
                "When {story}, a repeated update writes another number to {}.{}.",
                column.table, column.name
            );
            let fix = format!(
                "If it adds to what it has read, record the {} under a unique key in the same transaction, and skip the update if it is there.",
                outcome.job_name()
            );
            Advice {
                assume: Some(flag(Assumed::Repeatable, format!("SQL {}", column.table))),
                ..advice("A repeated update may count twice", why, &fix)
            }
        }
        Doubt::Recalculated(call) => {
            let why = format!(
                "When {story}, {} is repeated and ends with another value.",
                phrase(call)
            );
            let fix = "If it adds to what it has read, calculate the value once and write the same on every try.";
            declared(
                Assumed::Repeatable,
                *call,
                advice("A repeated update may count twice", why, fix),
            )
        }
        Doubt::OtherContent(call) => {
            let why = format!(
                "When {story}, something with other content goes where {} goes. It may be that again, or report the failure.",
                phrase(call)
            );
            let retry = assume_flag(outcome, Assumed::Retry, *call, outcome.baseline.main_effect(*call));
            let fix = format!(
                "Send alerts to a recipient of their own. If it is a retry, declare that: {}.",
                retry.unwrap_or_else(|| "--assume retry=CALL".to_owned())
            );
            declared(
                Assumed::Alert,
                *call,
                advice("A retry and an alert cannot be told apart", why, &fix),
            )
        }
        Doubt::RepeatedNotice(endpoint) => {
            let endpoint = with_wildcards(endpoint);
            let why = format!(
                "When {story}, the same message goes out more than once ({endpoint}). That is harmless for your staff, but a duplicate for a buyer."
            );
            let fix = format!(
                "Claim the message before it is sent, once for each decline. To have it count as a duplicate: {}.",
                flag(Assumed::Retry, endpoint.clone())
            );
            Advice {
                assume: Some(flag(Assumed::Alert, endpoint)),
                ..advice("One decline leads to the same message twice", why, &fix)
            }
        }
        Doubt::Stopped => advice(
            "The drill was stopped",
            "It was still watching for late calls.".to_owned(),
            "Let it run to its end.",
        ),
        Doubt::UnprovenKeys(call) => {
            let why = format!(
                "Without a fault, {} is sent twice under different keys. No run showed whether they are stable.",
                phrase(call)
            );
            advice(
                "Two equal calls may both be meant",
                why,
                "If they are, put the order's id into each key. If not, send only one.",
            )
        }
        Doubt::Blocked(calls) => Advice {
            assume: Some(flag(Assumed::ReadOnly, calls[0].to_string())),
            ..advice(
                "A call that bypasses ackdrop was blocked",
                format!(
                    "The workflow connects directly to {}. What it would do there was not drilled.",
                    network::named(calls)
                ),
                &network::remedy(&calls[0]),
            )
        },
        Doubt::UnknownService(endpoint) | Doubt::Rejected(endpoint) => {
            let endpoint = with_wildcards(endpoint);
            let (why, fix) = match doubt {
                Doubt::Rejected(_) if endpoint.contains('/') => (
                    format!(
                        "The workflow calls {endpoint}, which ackdrop does not mock. What it would do there was not drilled."
                    ),
                    "Drill without that call, or put a relay in front of a test server that has it.",
                ),
                Doubt::Rejected(_) => (
                    format!(
                        "The workflow calls {endpoint}, which ackdrop rejects. What it would do there was not drilled."
                    ),
                    "Start ackdrop with --stand-in, or describe the service in a provider file.",
                ),
                _ => (
                    format!(
                        "When {story}, the workflow calls {endpoint}. That may alert a person, or do the work again."
                    ),
                    "Describe the service in a provider file.",
                ),
            };
            Advice {
                assume: Some(flag(Assumed::Repeatable, endpoint)),
                ..advice("The verdict depends on a service that ackdrop does not know", why, fix)
            }
        }
    }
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
