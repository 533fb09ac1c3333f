//! Whether a repaired workflow ends one scenario worse than its original. Pure functions.

use crate::drill::observed::{EndKind, Note, Run, TriggerEnd, TryReason};
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::scenario::{Injection, ScenarioName};
use crate::drill::verdict::{Baseline, Effect, KEY_FIELD, ScenarioResult, masked, state};
use crate::drill::wording::{in_quotes, times};
use crate::ledger::summary::{Action, Category};

/// What a repair must keep in each scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// Nothing happens more often, unless it was missing and is now there once.
    NoMoreOften,
    /// Work that finished by itself still does, unless its outcome is unknown and a person is told.
    StillFinishes,
    /// A sender that learned of a failure still does, and an error branch gets the same fields.
    SameFailures,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Harm {
    pub(crate) rule: Rule,
    /// What is worse, to follow the story of its scenario.
    pub(crate) text: String,
    /// What happens in the first of the scenarios that show it.
    pub(crate) story: String,
    pub(crate) scenarios: Vec<ScenarioName>,
}

/// One scenario, as both workflows have played it.
#[derive(Clone, Copy)]
pub(super) struct Comparison<'c> {
    /// The baseline of the original.
    pub(super) original: &'c Baseline,
    /// The drill of the repaired workflow.
    pub(super) outcome: &'c DrillOutcome,
    /// The pairs of calls that are the same, the original's first.
    pub(super) calls: &'c [(usize, usize)],
    /// `None` stands for the original that is hardest to match: it reports a failure to its sender, and then does everything once.
    pub(super) before: Option<&'c ScenarioResult>,
    pub(super) after: &'c ScenarioResult,
}

impl Comparison<'_> {
    pub(super) fn harms(self) -> Vec<Harm> {
        let all = [
            (Rule::NoMoreOften, self.more_often()),
            (Rule::StillFinishes, self.stranded()),
            (Rule::SameFailures, self.hidden_failures()),
        ];
        let all = all
            .into_iter()
            .flat_map(|(rule, texts)| texts.into_iter().map(move |text| (rule, text)));
        all.map(|(rule, text)| self.harm(rule, text)).collect()
    }

    pub(super) fn harm(self, rule: Rule, text: String) -> Harm {
        let name = self.after.name;
        Harm {
            rule,
            text,
            story: self.outcome.story(name),
            scenarios: vec![name],
        }
    }

    /// Returns whether a person must now look into a job that needed none before.
    pub(super) fn is_new_review(self) -> bool {
        let was_review = self.before.is_some_and(|before| before.run.has(Note::SweeperAlerted));
        let is_left = self.was_finished() && !self.is_finished();
        self.is_in_review() && (is_left || (self.after.run.has(Note::SweeperAlerted) && !was_review))
    }

    /// Iterates over the calls that matter, each with how often it took effect before and after.
    fn counts(self) -> impl Iterator<Item = (usize, usize, usize)> {
        let matters = move |(_, call): &&(usize, usize)| {
            let effect = self.outcome.baseline.main_effect(*call);
            effect.matters() && effect.change.action != Action::Unchanged
        };
        self.calls.iter().filter(matters).filter_map(move |&(old, call)| {
            let before = self
                .before
                .map_or(Some(&1), |before| before.judgement.counts.get(old))?;
            Some((call, *before, *self.after.judgement.counts.get(call)?))
        })
    }

    fn was_finished(self) -> bool {
        self.counts().all(|(_, before, _)| before > 0)
    }

    fn is_finished(self) -> bool {
        self.counts().all(|(.., after)| after > 0)
    }

    /// Returns whether a call has ended with an unknown outcome, and a person is told.
    fn is_in_review(self) -> bool {
        let name = self.after.name;
        (name.scenario.hides_outcome() || name.last().hides_outcome()) && self.after.judgement.is_reported
    }

    fn title(self, call: usize) -> String {
        phrase(&self.outcome.names[call])
    }

    fn more_often(self) -> Vec<String> {
        let more = |title: String, before: usize, after: usize| {
            format!(
                "{title} happens {}, and before the repair {}",
                times(after),
                often(before)
            )
        };
        let calls = self.counts().filter(|(_, before, after)| after > before.max(&1));
        let calls = calls.map(|(call, before, after)| more(self.title(call), before, after));
        let extras = extras(Some(self.after)).filter_map(|extra| {
            let [before, after] = [self.before, Some(self.after)].map(|result| count_like(result, extra));
            let allowed = match extra.change.category {
                Category::Money => before,
                // Each execution that fails for a job in review starts the error workflow.
                _ if self.is_in_review() => before.max(self.after.run.tries.len()),
                _ => before.max(1),
            };
            (after > allowed).then(|| more(CallName::of_effect(extra, &self.after.run.id).phrase(), before, after))
        });
        calls.chain(extras).collect()
    }

    /// Returns whether a job in review may keep a call from being made. One row of a schedule must not hold up the others.
    fn may_wait(self, call: usize) -> bool {
        let (outcome, name) = (self.outcome, self.after.name);
        let is_other_row = |faulted: usize| faulted != call && outcome.first_like(faulted) == outcome.first_like(call);
        let is_independent = outcome.target.ticks && name.second.is_none() && !name.has_fault(Injection::Kill);
        self.is_in_review() && !(is_independent && name.faulted_call().is_some_and(is_other_row))
    }

    /// Returns a call that has its usual content only before the repair. A notice of a failure may have taken its place.
    fn replaced_call(self) -> Option<usize> {
        let had_it = |old: usize| {
            self.before
                .is_none_or(|before| has_usual_content(self.original, old, &before.run))
        };
        let is_replaced = |(old, call): &&(usize, usize)| {
            let is_there = self.counts().any(|(own, _, after)| own == *call && after > 0);
            is_there && !has_usual_content(&self.outcome.baseline, *call, &self.after.run) && had_it(*old)
        };
        self.calls.iter().find(is_replaced).map(|(_, call)| *call)
    }

    fn stranded(self) -> Vec<String> {
        let ScenarioResult { run, judgement, .. } = self.after;
        // Only a second copy for all other recipients would reach one that a mail server has rejected.
        let is_partly_sent = self.after.name.scenario.fault.is_refusal()
            && run.requests.iter().any(|request| {
                run.failed().contains(&request.id)
                    && request.summary.changes.iter().any(|change| change.kind == "email")
            });
        let mut lost = self.counts().filter(|(_, before, after)| *before > 0 && *after == 0);
        if let Some((call, ..)) = lost.find(|(call, ..)| !self.may_wait(*call) && !is_partly_sent) {
            return vec![format!(
                "{} never happens, and before the repair it did",
                self.title(call)
            )];
        }
        if let Some(call) = self.replaced_call().filter(|_| !self.is_in_review()) {
            return vec![format!(
                "{} never gets its usual content, and before the repair it did",
                self.title(call)
            )];
        }
        let was_lost = self.before.is_some_and(|before| before.judgement.loss.is_some());
        let is_new_loss = judgement.loss.is_some() && !was_lost;
        is_new_loss
            .then(|| "work is lost and nobody is told, unlike before the repair".to_owned())
            .into_iter()
            .collect()
    }

    fn hidden_failures(self) -> Vec<String> {
        if self.is_finished() {
            return Vec::new();
        }
        let was_told = self.before.is_none_or(|before| match self.was_finished() {
            true => deliveries(&before.run).any(is_failure),
            false => ends_with_failure(&before.run),
        });
        let is_hidden = self.outcome.target.reports_errors && was_told && !ends_with_failure(&self.after.run);
        let hidden = is_hidden.then(|| "the sender is told of a success, although the work is not finished".to_owned());
        // What the owner has built for a failure must still happen.
        let handling =
            extras(self.before).filter(|extra| !self.was_finished() && count_like(Some(self.after), extra) == 0);
        let run = self.before.map_or("", |before| &before.run.id);
        let handling = handling.map(|extra| {
            format!(
                "{} no longer follows the failure",
                CallName::of_effect(extra, run).phrase()
            )
        });
        hidden.into_iter().chain(handling).collect()
    }
}

/// Names a call within a sentence: `the Stripe charge of "Charge"`.
pub(super) fn phrase(call: &CallName) -> String {
    let node = call.node().map(|node| format!(" of {}", in_quotes(&node)));
    call.phrase() + &node.unwrap_or_default()
}

fn has_usual_content(baseline: &Baseline, call: usize, run: &Run) -> bool {
    let expected = &baseline.expected[baseline.calls[call].main];
    let pattern = expected.pattern.without(KEY_FIELD);
    let effects = state::effects(&run.requests, &run.id, &baseline.assumptions);
    let alike = || effects.iter().filter(|effect| effect.class == expected.effect.class);
    // One update of several rows may come in parts, if the finished rows go on before a refused one.
    let words = expected.effect.signature.words();
    let parts = alike().filter(|effect| effect.change.action == Action::Changed);
    let parts = parts.filter(|effect| effect.signature.words() == words);
    alike().any(|effect| pattern.score(&effect.signature).fits()) || parts.count() > 1
}

fn often(count: usize) -> String {
    if count == 0 { "never".to_owned() } else { times(count) }
}

/// Iterates over the effects that only a failure has caused.
fn extras(result: Option<&ScenarioResult>) -> impl Iterator<Item = &Effect> {
    let all = result.into_iter().flat_map(|result| &result.judgement.extras);
    all.filter(|extra| extra.matters() && extra.adds_up() && !extra.is_removed)
}

fn count_like(result: Option<&ScenarioResult>, effect: &Effect) -> usize {
    let place = |effect: &Effect| (effect.class.clone(), masked(&effect.target));
    extras(result).filter(|extra| place(extra) == place(effect)).count()
}

/// Iterates over the ends that the sender of the event has seen.
fn deliveries(run: &Run) -> impl Iterator<Item = &TriggerEnd> {
    let tries = run.tries.iter().filter(|one| one.reason != TryReason::Sweep);
    tries.filter_map(|one| one.end.as_ref())
}

/// Returns whether a sender sees an error. An execution can also fail after its sender got a response.
fn is_failure(end: &TriggerEnd) -> bool {
    end.kind != EndKind::Success && end.status.is_none_or(|status| status >= 400)
}

fn ends_with_failure(run: &Run) -> bool {
    (0..=run.more_ids.len()).any(|job| run.final_error_of(job).is_some_and(is_failure))
}
