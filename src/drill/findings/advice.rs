//! What to change. Advice fits the provider and the target, asks for nothing that is there, and never trades a duplicate for a silent loss.

use super::cause::Cause;
use super::history::{history, numbered};
use super::trigger_advice;
use crate::drill::assumption::{Assumed, Assumption};
use crate::drill::observed::{EndKind, NodeAdvice, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::Redelivery;
use crate::drill::shell::quoted;
use crate::drill::verdict::{Duplicate, Effect, Loss, ScenarioResult, Verdict, has_failed_again};
use crate::drill::wording::and;
use crate::ledger::summary::Transport;
use crate::terminal::printable;

const EMAIL_CHOICE: &str =
    "An email that may have gone out leaves two choices: hand it to a person, or accept a rare second copy.";

/// The words of a finding.
#[derive(Clone, Debug, Default)]
pub(crate) struct Advice {
    pub(crate) title: String,
    pub(crate) why: String,
    pub(crate) fix: String,
    /// The flag that declares the call harmless, if only the user can know that.
    pub(crate) assume: Option<String>,
}

impl Advice {
    pub(super) fn new(title: impl Into<String>, why: impl Into<String>, fix: impl Into<String>) -> Self {
        let (title, why, fix, assume) = (title.into(), why.into(), fix.into(), None);
        Self {
            title,
            why,
            fix,
            assume,
        }
    }
}

/// Returns the fix for a duplicate, and a flag if the call may be harmless. `all` are the results that show the same cause.
pub(crate) fn for_duplicate(
    outcome: &DrillOutcome,
    cause: Cause,
    duplicate: &Duplicate,
    all: &[&ScenarioResult],
    by_node: NodeAdvice,
) -> (String, Option<String>) {
    let (job, effect) = (outcome.job_name(), &duplicate.repeat);
    let nodes = duplicate.call.map_or(&[][..], |call| &outcome.names[call].nodes);
    let place = effect
        .request
        .summary
        .key_place
        .as_deref()
        .unwrap_or("the Idempotency-Key header");
    let flag = |kind| duplicate.call.and_then(|call| assume_flag(outcome, kind, call, effect));
    let is_sql = effect.request.summary.transport == Transport::Sql;
    let own = effect
        .request
        .summary
        .advice
        .as_deref()
        .map(|text| printable(text).to_string());
    let tell = "tell a person if the outcome is unknown";
    let named_node = by_node.node.filter(|_| by_node.fix.is_none());
    let of_triggers = trigger_advice::for_call(outcome, all[0], duplicate);
    let is_of_triggers = of_triggers.is_some();
    let fix = match cause {
        _ if let Some(fix) = of_triggers => fix,
        _ if let Some(fix) = by_node.fix => {
            let key = (!effect.is_modelled())
                .then(|| format!("If the service takes an idempotency key, make one from the {job} instead."));
            own.into_iter()
                .chain(key)
                .fold(fix, |fix, more| format!("{fix} {more}"))
        }
        Cause::InBaseline if outcome.baseline.redelivered.is_some() => format!(
            "Report success once the work is done. Also claim the {job} in a database first, because any sender can repeat an event."
        ),
        Cause::InBaseline => {
            format!("Send it once. If both are meant, give each a key of its own that is made from the {job}.")
        }
        Cause::NoKey | Cause::NewKey => {
            let lead = match cause {
                Cause::NoKey => format!("Send a key in {place}, made from the {job}."),
                _ => {
                    format!("Make the key in {place} from the {job}. An SDK's own key is random, so the next run of the job has another.")
                }
            };
            if outcome.is_n8n() && effect.key().is_none() && !by_node.can_send_key {
                lead + " In n8n, the HTTP Request node can send one."
            } else {
                lead
            }
        }
        Cause::UncheckedId => {
            let fix = "The sender does its part. Let the receiver skip an id that it has seen.".to_owned();
            return (fix, flag(Assumed::KeyEnforced));
        }
        Cause::Fallback => format!("Fall back only if the first provider cannot have got the request, and {tell}."),
        Cause::ModelRetry if effect.enforces_key => {
            format!("Let the tool send a key in {place}, made from the {job} and not by the model.")
        }
        Cause::ModelRetry => {
            format!("Let the tool claim the {job} in a database first, and do nothing if it is called again; {tell}.")
        }
        Cause::Race => "Runs share state, such as an outbox. Let each run claim its rows in one atomic step, and send only those that it has won.".to_owned(),
        Cause::FailedRead => "A read that fails does not show that nothing is there. End the job with an error instead.".to_owned(),
        Cause::ExpiredKey => format!(
            "A key protects only while the provider keeps it. Claim the {job} in a database before the call, and {tell}."
        ),
        Cause::RejectedRecipient => "Send again only to the recipients that the server rejected.".to_owned(),
        Cause::ShortMemory => format!("Remember each {job} under a unique key, and look it up by that key, not among the latest."),
        Cause::LaterWork => "Pay the same invoice again, or void it before you make another.".to_owned(),
        Cause::Retry if let Some(own) = &own => own.clone(),
        _ if is_sql && effect.change.kind == "row" => {
            format!(
                "Give the row a unique key that is made from the {job}, and insert it with ON CONFLICT DO NOTHING."
            )
        }
        _ if is_sql => format!(
            "Record the {job} under a unique key in the same transaction, and skip the update if it is there."
        ),
        _ if !effect.adds_up() => {
            format!("Make the id in its path from the {job}, so that a retry names the same thing.")
        }
        _ if effect.change.kind == "delivery" => {
            format!(
                "Send a webhook-id header that is made from the {job}, and let the receiver skip an id that it has seen."
            )
        }
        Cause::Retry if !effect.is_modelled() => {
            format!(
                "If the service takes an idempotency key, make one from the {job}. If not, claim the call in a database first, never retry it, and {tell}."
            )
        }
        Cause::Retry => {
            let hint = if outcome.is_n8n() && nodes.is_empty() {
                " (in n8n: Retry On Fail)"
            } else {
                ""
            };
            format!("This service accepts duplicates. Do not retry{hint} once the request may have arrived: {tell}.")
        }
        Cause::Resend => "Record each call that has succeeded, and do not send it again when another call fails.".to_owned(),
        Cause::Sweeper => "The sweeper cannot know whether it was done. Let it hand such a job to a person.".to_owned(),
        Cause::Unguarded => own
            .iter()
            .fold(guard(outcome, all), |guard, own| format!("{guard} {own}")),
    };
    let kind = if is_sql || cause == Cause::InBaseline {
        Assumed::Repeatable
    } else {
        Assumed::Idempotent
    };
    let has_unknown_outcome = matches!(
        cause,
        Cause::Retry | Cause::Unguarded | Cause::Sweeper | Cause::Fallback | Cause::ModelRetry
    );
    let fix = match effect.class == "email" && !effect.enforces_key && has_unknown_outcome {
        true => format!("{fix} {EMAIL_CHOICE}"),
        false => fix,
    };
    let fix = match named_node {
        Some(node) => format!("{}: {fix}", printable(&node)),
        None => fix,
    };
    // Each trigger may rightly leave a line in a chat or a sheet.
    let may_be_log =
        is_of_triggers && cause == Cause::InBaseline && !["email", "payment"].contains(&effect.class.as_str());
    (
        fix,
        flag(kind).filter(|_| is_sql || !effect.is_modelled() || may_be_log),
    )
}

/// Returns the part of a guard that is missing, as the scenarios that pass show it.
fn guard(outcome: &DrillOutcome, failed: &[&ScenarioResult]) -> String {
    let job = outcome.job_name();
    let duplicates = failed.iter().flat_map(|result| &result.judgement.duplicates);
    let calls: Vec<_> = duplicates.filter_map(|duplicate| duplicate.call).collect();
    let passes = |wanted: &dyn Fn(Redelivery) -> bool| {
        outcome.results.iter().any(|result| {
            let (scenario, judgement) = (result.name.scenario, &result.judgement);
            let is_wanted = !result.name.has_number()
                && !result.name.is_extended()
                && scenario.needs.is_none()
                && wanted(scenario.redelivery);
            let has_failed = failed.iter().any(|other| other.name == result.name);
            is_wanted
                && !has_failed
                && judgement.doubt.is_none()
                && calls.iter().any(|call| judgement.counts[*call] == 1)
        })
    };
    let remembers = passes(&|redelivery| matches!(redelivery, Redelivery::Always(_)));
    let excludes = passes(&|redelivery| redelivery == Redelivery::Concurrent);
    // A claim was seen if it turned away a twin, or an earlier redelivery of the same run.
    let has_expired = |result: &&ScenarioResult| {
        let redeliveries = result.run.tries.iter().filter(|one| one.reason == TryReason::WhileHeld);
        result.name.scenario.redelivery == Redelivery::WhileHeld && (excludes || redeliveries.count() > 1)
    };
    let only_lease = failed.iter().all(has_expired);
    let review = "Hand a claim that was never finished to a person.";
    match (remembers, excludes) {
        _ if only_lease => {
            format!("The claim ends while its job still runs. Do not let another run take it over. {review}")
        }
        _ if failed.iter().any(|result| result.name.scenario.repeats_webhooks()) => {
            format!(
                "Before each send in the webhook's handler, claim it in a database under a unique key made from the {job}. {review}"
            )
        }
        (true, true) => format!(
            "The guard holds only after a success. Record each send before it is made, and keep that after a failure. {review}"
        ),
        (true, false) => format!(
            "Make the check and its record one atomic step before the send, such as an insert under a unique key. {review}"
        ),
        (false, true) => format!(
            "The lock ends with the run. Also record each send of the {job} for good, before it is made. {review}"
        ),
        (false, false) => {
            format!("Before each send, claim it in a database under a unique key made from the {job}. {review}")
        }
    }
}

pub(crate) fn for_loss(outcome: &DrillOutcome, result: &ScenarioResult, loss: Loss) -> Advice {
    let missing = result.judgement.missing.first();
    let missing = missing.map(|call| outcome.names[*call].phrase());
    match loss {
        Loss::KeyMismatch(call) => {
            let title = format!("Every retry of {} is rejected", outcome.names[call].phrase());
            let sequel = missing.map_or(String::new(), |missing| format!(", so {missing} never follows"));
            let story = outcome.story(result.name);
            let why = format!("When {story}, the retry has the same key but other parameters{sequel}.");
            let fix = "Send the same parameters on every try: no timestamp, no random value, no try counter.";
            Advice::new(title, why, fix)
        }
        Loss::LaterEvents(call) => for_blockage(outcome, result, call),
        Loss::ReusedKey(call) => {
            let call = outcome.names[call].phrase();
            let why = format!(
                "Even without a fault, another request follows {call} with the same idempotency key, and so takes no effect."
            );
            let fix = "Give each request a key of its own. If a key is too long, hash it instead of cutting it.";
            Advice::new("Two different requests have one key", why, fix)
        }
        Loss::Silent | Loss::Data => for_silent_loss(outcome, result, &missing.unwrap_or_default()),
    }
}

fn for_silent_loss(outcome: &DrillOutcome, result: &ScenarioResult, missing: &str) -> Advice {
    let (run, name, event, job) = (&result.run, result.name, &outcome.event, outcome.job_name());
    let title = format!("{} can be lost unnoticed", capitalized(missing));
    let swallowed = "Do not swallow the error: tell a person, or end the job with an error.".to_owned();
    if name.is_extended() || run.has_several_triggers() {
        let too_coarse = format!(
            "A lock, key or claim may be too coarse. Make it from the {job}, or end with an error if it is taken."
        );
        let fix = name.scenario.has_two_events().then_some(too_coarse);
        let is_reordered = run.history.order().is_some();
        let fix = fix.or_else(|| trigger_advice::for_data(outcome, result, Verdict::Lost).filter(|_| is_reordered));
        let unfinished = format!(
            "Record the end of the work too, and tell a person about each {event} that was begun and never ended."
        );
        let fix = fix.or(run.has_several_triggers().then(|| match run.has_try(TryReason::AfterError) {
            true => unfinished,
            false => "Do not swallow the error: tell a person, or fail and let the retry do what is missing. A retry that skips the whole job does not help.".to_owned(),
        }));
        return Advice::new(
            title,
            numbered(&result.run, &history(outcome, result, None)),
            fix.unwrap_or(swallowed),
        );
    }
    let has_failed = run.tries.len() > 1 && run.first_end().is_some_and(|end| end.kind != EndKind::Success);
    let (how, fix) = match has_failed || run.killed_after.is_some() {
        _ if outcome.baseline.is_async && has_failed_again(run) => (
            "the job's retries fail too, and the drill saw no alert",
            "Alert a person when a job has used up its tries. If it is retried later, shorten that delay for the drill.".to_owned(),
        ),
        true => (
            "the next run skips it and reports success",
            format!("Keep the guard, but record the end of the job too. Tell a person about each {event} that was begun and never ended."),
        ),
        false => ("the workflow goes on as if nothing had happened", swallowed),
    };
    let node = name.call.and_then(|call| outcome.names[call].node());
    let fix = node.map(|node| format!("{}: {fix}", printable(&node))).unwrap_or(fix);
    let is_faulted_call = name.call == result.judgement.missing.first().copied();
    let (story, missing) = (outcome.story(name), if is_faulted_call { "that" } else { missing });
    Advice::new(
        title,
        format!("When {story}, {missing} is never made up for: {how}."),
        fix,
    )
}

fn for_blockage(outcome: &DrillOutcome, result: &ScenarioResult, call: usize) -> Advice {
    let (story, name) = (outcome.story(result.name), outcome.names[call].phrase());
    let mut why = format!(
        "After {} ({story}), a new {} without any fault never got {name}.",
        result.name, outcome.event
    );
    let others = result.blockage.iter().flat_map(|blockage| &blockage.other_suspects);
    let others: Vec<_> = others.map(ToString::to_string).collect();
    if !others.is_empty() {
        why += &format!(
            " The cause may also be among {}; --jobs 1 or --only narrows it down.",
            and(&others)
        );
    }
    let mut fix = "Look for what the failed run has left behind, such as a lock. Let it end with its process or expire, and clear it before the next drill.".to_owned();
    if let Some(error) = outcome
        .closing_runs
        .last()
        .and_then(|closing| closing.run.final_error())
    {
        why += &format!(" It failed twice, with {}.", error.summary());
        fix += " If the workflow recovers by itself, as a circuit breaker does, shorten that time or raise --quiet above it.";
    }
    Advice::new("Later events no longer get through", why, fix)
}

/// Returns the flag that declares something about a call, unless it would also declare it about a call to another endpoint.
pub(crate) fn assume_flag(outcome: &DrillOutcome, kind: Assumed, call: usize, effect: &Effect) -> Option<String> {
    if effect.request.summary.transport == Transport::Sql && kind != Assumed::NotRetried {
        return Some(flag(kind, format!("SQL {}", effect.change.target)));
    }
    let calls = &outcome.baseline.calls;
    let assumption = Assumption {
        kind,
        pattern: calls[call].endpoint.wildcard(),
    };
    let mut others = calls
        .iter()
        .filter(|other| other.endpoint.wildcard() != assumption.pattern);
    let is_too_wide = others.any(|other| assumption.covers(&other.request.summary.endpoint));
    (!is_too_wide).then(|| flag(kind, assumption.pattern))
}

pub(crate) fn flag(kind: Assumed, pattern: String) -> String {
    format!("--assume {}", quoted(&Assumption { kind, pattern }.to_string()))
}

pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(letters)
        .collect()
}
