//! The stable name of a duplicate: its call, a colon and its cause. Users keep these names in files, so none may change.

use crate::drill::acceptance::slug;
use crate::drill::findings::cause::{Cause, reception, sender};
use crate::drill::outcome::{DrillOutcome, MAX_SINGLE_CALLS};
use crate::drill::scenario::Redelivery;
use crate::drill::verdict::{Baseline, Duplicate, Effect, ScenarioResult, masked};
use crate::drill::wording::distinct;
use crate::ledger::summary::{Category, Transport};

/// The most words of a subject, a path or a table in a name.
const MAX_WORDS: usize = 8;
const MAX_WORD_LENGTH: usize = 19;

/// Names why the call was made again, and why no key stopped it: `job-retry`, `retry+no-key`.
pub(super) fn cause_name(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> String {
    let sender = sender(outcome, result, duplicate);
    let reception = reception(duplicate).filter(|_| !matches!(sender, Cause::ExpiredKey | Cause::LaterWork));
    let parts: Vec<_> = [sender]
        .into_iter()
        .chain(reception)
        .map(|cause| part(cause, result))
        .collect();
    parts.join("+")
}

/// A job that runs again has three names, so that accepting a copy after a crash does not accept one for each event.
fn part(cause: Cause, result: &ScenarioResult) -> &'static str {
    let (run, redelivery) = (&result.run, result.name.scenario.redelivery);
    match cause {
        Cause::Retry => "retry",
        Cause::Unguarded if matches!(redelivery, Redelivery::Concurrent | Redelivery::WhileHeld) => "concurrent-run",
        Cause::Unguarded if run.history.has_old_events() => "old-event",
        Cause::Unguarded if run.history.order().is_some() => "other-order",
        Cause::Unguarded if run.failed().is_empty() && run.killed_after.is_none() => "repeated-event",
        Cause::Unguarded => "job-retry",
        Cause::NoKey => "no-key",
        Cause::NewKey => "new-key",
        Cause::ExpiredKey => "expired-key",
        Cause::UncheckedId => "unchecked-id",
        Cause::Fallback => "fallback",
        Cause::ModelRetry => "model-retry",
        Cause::Resend => "other-failure",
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
        // The calls of one node or of a loop share the name of the first. In a loop, payments must have one amount for that.
        let representative = |call: usize| {
            let mut group = baseline.group(baseline.calls[call].group);
            match () {
                () if !outcome.names[call].nodes.is_empty() => outcome.first_like(call),
                () if group.clone().count() <= MAX_SINGLE_CALLS => call,
                () => group
                    .find(|other| amount(baseline, *other) == amount(baseline, call))
                    .unwrap_or(call),
            }
        };
        let representatives: Vec<_> = (0..outcome.names.len()).map(representative).collect();
        let base_name = |&call: &usize| {
            let expected = &baseline.expected[baseline.calls[call].main];
            let node = outcome.names[call].node().map(|node| slug(&node));
            let node = node.filter(|node| !node.is_empty());
            node.unwrap_or_else(|| effect_name(&expected.effect, Some(&expected.twin)))
        };
        let base_names: Vec<_> = representatives.iter().map(base_name).collect();
        let distinct_name = |&call: &usize| {
            let is_namesake =
                |other: &usize| representatives[*other] == *other && base_names[*other] == base_names[call];
            let namesakes: Vec<_> = (0..base_names.len()).filter(is_namesake).collect();
            if namesakes.len() <= 1 {
                return base_names[call].clone();
            }
            slug(&format!("{} {}", base_names[call], detail(baseline, call, &namesakes)))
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

/// Returns what a call has and its namesakes lack: its operation, recipient or amount, words of its content, or else its position.
fn detail(baseline: &Baseline, call: usize, namesakes: &[usize]) -> String {
    let expected = |call: usize| &baseline.expected[baseline.calls[call].main];
    let others = || namesakes.iter().copied().filter(|other| *other != call);
    let details = |call: usize| {
        let (effect, twin) = (&expected(call).effect, &expected(call).twin);
        let is_message = effect.change.category == Category::Message && effect.target == twin.target;
        let recipient = effect.target.rsplit(' ').next().filter(|_| is_message);
        let recipient = recipient.map(|recipient| format!("to {}", recipient.replace("{run}", "")));
        let amount = amount(baseline, call).map(str::to_owned);
        [Some(effect.request.operation.clone()), recipient, amount]
    };
    let is_unique =
        |(kind, own): &(usize, Option<String>)| own.is_some() && others().all(|other| details(other)[*kind] != *own);
    let own_words = || {
        let theirs: Vec<_> = others().map(|other| expected(other).pattern.words()).collect();
        let words = expected(call).pattern.words().into_iter();
        let own = words.filter(|word| is_short(word) && theirs.iter().all(|words| !words.contains(word)));
        Some(own.take(3).collect::<Vec<_>>().join(" ")).filter(|words| !words.is_empty())
    };
    let unique = details(call).into_iter().enumerate().find(is_unique);
    let position = || (others().filter(|other| *other < call).count() + 1).to_string();
    unique
        .and_then(|(_, own)| own)
        .or_else(own_words)
        .unwrap_or_else(position)
}

/// Returns the amount of a payment, if it is the same in each run.
fn amount(baseline: &Baseline, call: usize) -> Option<&str> {
    let expected = &baseline.expected[baseline.calls[call].main];
    let (own, twin) = (&expected.effect.change, &expected.twin.change);
    own.title
        .as_deref()
        .filter(|_| own.category == Category::Money && own.title == twin.title)
}

/// Names an effect by what does not change from drill to drill. `twin` is the same effect in another run.
fn effect_name(effect: &Effect, twin: Option<&Effect>) -> String {
    let (change, summary) = (&effect.change, &effect.request.summary);
    // Two runs agree on a date or a port, and the next drill does not. So numbers stay only in the names of webhooks and tables.
    let target = |effect: &Effect| effect.target.replace("{run}", "");
    let (kind, text): (&str, fn(&Effect) -> String) = match change.kind.as_str() {
        "email" => ("email", |effect| {
            masked(effect.change.title.as_deref().unwrap_or_default())
        }),
        "delivery" => (&summary.service, target),
        kind if summary.transport == Transport::Sql => (kind, target),
        _ if !summary.modelled => ("http", |effect| masked(&effect.request.summary.endpoint)),
        kind => return slug(&format!("{} {kind}", summary.service)),
    };
    let words = |effect: &Effect| -> Vec<String> {
        let text = text(effect);
        let parts = text.split(|c: char| c.is_whitespace() || "/.#".contains(c));
        parts
            .filter(|part| !part.contains("[secret") && is_short(part))
            .map(slug)
            .collect()
    };
    let in_twin = twin.map(words);
    let mut stable = words(effect);
    stable.retain(|word| !word.is_empty() && in_twin.as_ref().is_none_or(|others| others.contains(word)));
    stable.truncate(MAX_WORDS);
    slug(&format!("{kind} {}", stable.join(" ")))
}

/// Returns whether a word is short. A long one may be a secret token, which must stay out of a file that users commit.
fn is_short(word: &str) -> bool {
    let mut parts = word.split(|c: char| !c.is_ascii_alphanumeric());
    parts.all(|part| part.len() <= MAX_WORD_LENGTH)
}
