//! The stable name of a duplicate: its call, a colon and its cause. Users keep these names in files, so none may change.

use crate::drill::findings::cause::{Cause, cause};
use crate::drill::outcome::{DrillOutcome, MAX_SINGLE_CALLS, call_details};
use crate::drill::scenario::Redelivery;
use crate::drill::verdict::{Duplicate, Effect, ScenarioResult};
use crate::drill::wording::distinct;
use crate::ledger::summary::Transport;

/// All that `cause_name` returns.
pub(crate) const CAUSES: [&str; 18] = [
    "retry",
    "job-retry",
    "repeated-event",
    "concurrent-run",
    "no-key",
    "new-key",
    "expired-key",
    "unchecked-id",
    "fallback",
    "model-retry",
    "resend",
    "sweeper",
    "race",
    "failed-read",
    "rejected-recipient",
    "short-memory",
    "later-work",
    "no-fault",
];

/// The most words of a subject, a path or a table in a name.
const MAX_WORDS: usize = 8;

/// Checks a name that the user has given.
pub(crate) fn parse_name(text: &str) -> Result<String, String> {
    let is_call = |call: &str| !call.is_empty() && call.split('/').all(|part| slug(part) == part);
    match text.split_once(':') {
        Some((call, cause)) if is_call(call) && CAUSES.contains(&cause) => Ok(text.to_owned()),
        _ => Err(format!(
            "a finding's name is CALL:CAUSE, as the report prints it behind --accept, such as email-receipt:retry. The causes are {}",
            CAUSES.join(", ")
        )),
    }
}

/// Names the cause. A job that runs again has three names, so that accepting a copy after a crash does not accept one for each event.
pub(super) fn cause_name(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> &'static str {
    let (run, redelivery) = (&result.run, result.name.scenario.redelivery);
    match cause(outcome, result, duplicate) {
        Cause::Retry => "retry",
        Cause::Unguarded if matches!(redelivery, Redelivery::Concurrent | Redelivery::WhileHeld) => "concurrent-run",
        Cause::Unguarded if run.failed.is_empty() && run.killed_after.is_none() => "repeated-event",
        Cause::Unguarded => "job-retry",
        Cause::NoKey => "no-key",
        Cause::NewKey => "new-key",
        Cause::ExpiredKey => "expired-key",
        Cause::UncheckedId => "unchecked-id",
        Cause::Fallback => "fallback",
        Cause::ModelRetry => "model-retry",
        Cause::Resend => "resend",
        Cause::Sweeper => "sweeper",
        Cause::Race => "race",
        Cause::FailedRead => "failed-read",
        Cause::RejectedRecipient => "rejected-recipient",
        Cause::ShortMemory => "short-memory",
        Cause::LaterWork => "later-work",
        Cause::InBaseline => "no-fault",
    }
}

/// Returns what the names in an n8n workflow begin with, so that equal nodes of two workflows differ.
pub(crate) fn workflow_prefix(file: &str, workflow: &str) -> String {
    let stem = std::path::Path::new(file).file_stem().unwrap_or_default();
    let parts = distinct([slug(&stem.to_string_lossy()), slug(workflow)]);
    let parts = parts.iter().filter(|part| !part.is_empty());
    parts.flat_map(|part| [part, "/"]).collect()
}

/// The first part of the names, for each call of the baseline.
pub(super) struct CallNames(Vec<String>);

impl CallNames {
    /// Names the calls. Equal names get what tells their calls apart, so that accepting one never accepts a call that is added later.
    pub(super) fn of(outcome: &DrillOutcome) -> Self {
        let baseline = &outcome.baseline;
        // The calls of a loop, or of one node, share the name of the first.
        let representative = |call: usize| {
            let is_few = baseline.group(baseline.calls[call].group).count() <= MAX_SINGLE_CALLS;
            match outcome.names[call].nodes.is_empty() && is_few {
                true => call,
                false => outcome.first_like(call),
            }
        };
        let representatives: Vec<_> = (0..outcome.names.len()).map(representative).collect();
        let plain = |&call: &usize| {
            let expected = &baseline.expected[baseline.calls[call].main];
            let node = outcome.names[call].node().map(|node| slug(&node));
            let node = node.filter(|node| !node.is_empty());
            node.unwrap_or_else(|| effect_name(&expected.effect, Some(&expected.twin)))
        };
        let plain: Vec<_> = representatives.iter().map(plain).collect();
        let distinct_name = |&call: &usize| {
            let is_namesake = |other: &usize| representatives[*other] == *other && plain[*other] == plain[call];
            let namesakes: Vec<_> = (0..plain.len()).filter(is_namesake).collect();
            if namesakes.len() <= 1 {
                return plain[call].clone();
            }
            let detail = |call: usize, kind: usize| call_details(baseline, call)[kind].as_deref().map(slug);
            let tells_apart = |kind: &usize| {
                let all = namesakes.iter().filter_map(|other| detail(*other, *kind));
                distinct(all).len() == namesakes.len()
            };
            let own = (0..3).find(tells_apart).and_then(|kind| detail(call, kind));
            let place = namesakes.iter().filter(|other| **other <= call).count();
            slug(&format!("{} {}", plain[call], own.unwrap_or(place.to_string())))
        };
        Self(representatives.iter().map(distinct_name).collect())
    }

    pub(super) fn name(&self, outcome: &DrillOutcome, duplicate: &Duplicate) -> String {
        let is_main = |call: &usize| outcome.baseline.main_effect(*call).class == duplicate.first.class;
        let name = match duplicate.call {
            Some(call) if is_main(&call) => self.0[call].clone(),
            Some(call) => format!("{}-{}", self.0[call], effect_name(&duplicate.first, None)),
            None => format!("extra-{}", effect_name(&duplicate.first, None)),
        };
        format!("{}{name}", outcome.name_prefix)
    }
}

/// Names an effect by what does not change from drill to drill. `twin` is the same effect in another run.
fn effect_name(effect: &Effect, twin: Option<&Effect>) -> String {
    let (change, summary) = (&effect.change, &effect.request.summary);
    let (kind, text): (&str, fn(&Effect) -> &str) = match change.kind.as_str() {
        "email" => ("email", |effect| effect.change.title.as_deref().unwrap_or_default()),
        "delivery" => ("webhook", |effect| &effect.change.target),
        kind if summary.transport == Transport::Sql => (kind, |effect| &effect.change.target),
        _ if !summary.modelled => ("http", |effect| &effect.request.summary.endpoint),
        kind => return slug(&format!("{} {kind}", summary.service)),
    };
    let words = |effect| text(effect).split(|c: char| c.is_whitespace() || "/:".contains(c));
    let is_stable = |word: &&str| {
        // Two runs agree on a date or a port, and the next drill does not.
        let has_digit = word.contains(char::is_numeric);
        let may_have_digit = twin.is_some() && kind != "email" && word.contains(char::is_alphabetic);
        let is_in_twin = twin.is_none_or(|twin| words(twin).any(|other| other == *word));
        !word.is_empty() && is_in_twin && (may_have_digit || !has_digit)
    };
    let stable: Vec<_> = words(effect).filter(is_stable).take(MAX_WORDS).collect();
    slug(&format!("{kind} {}", stable.join(" ")))
}

/// Joins the letters and digits of a text by hyphens, in lower case. No shell needs quotes for the result.
fn slug(text: &str) -> String {
    let lower = text.to_lowercase();
    let words = lower.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-")
}
