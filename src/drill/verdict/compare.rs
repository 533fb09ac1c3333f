//! Assigns each effect of a run to the effect of the baseline that it is, or repeats.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::baseline::{Baseline, Expected};
use super::signature::{Score, without_run, words};
use super::state::Effect;
use crate::drill::observed::Run;
use crate::ledger::summary::{Action, Category};

/// The beginnings of words by which a message reports a problem. They decide only where the order of the calls does not.
const PROBLEM_WORDS: &str = "alert already attention cannot check could declin duplicate error exception fail ignor problem review skip stuck timeout unable unknown unsure";

/// The end state of a run beside that of the baseline.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    /// For each expected effect, those of the run, in their order.
    pub(crate) found: Vec<Vec<Effect>>,
    /// The effects that the baseline lacks.
    pub(crate) extras: Vec<Effect>,
}

/// Compares the effects of a run in which this call failed with the baseline.
pub(crate) fn compare(baseline: &Baseline, run: &Run, effects: Vec<Effect>, failed_call: Option<usize>) -> Comparison {
    let mut comparison = Comparison {
        found: vec![Vec::new(); baseline.expected.len()],
        extras: Vec::new(),
    };
    let mut ranked: Vec<_> = effects
        .into_iter()
        .map(|effect| (candidates(baseline, &effect, &run.id), effect))
        .collect();
    // Clear matches take their places first.
    ranked.sort_by_key(|(candidates, _)| !candidates.iter().any(|(_, score)| score.fits()));
    for (candidates, effect) in ranked {
        let is_failed = |at: usize| Some(baseline.expected[at].call) == failed_call;
        let load = |at: usize| amount(comparison.found[at].iter()) / baseline.expected[at].effect.change.count.max(1);
        let best = candidates.iter().max_by_key(|(at, score)| {
            let order = if load(*at) == 0 {
                Reverse(*at)
            } else {
                Reverse(usize::from(!is_failed(*at)))
            };
            (*score, Reverse(load(*at)), order, Reverse(*at))
        });
        // A payment that a second provider makes for the failed call may resemble another call to that provider more.
        let is_fallback = |(at, _): &&(usize, Score)| {
            let failed = &baseline.expected[*at].effect;
            let has_own_place = candidates
                .iter()
                .any(|(other, score)| score.is_perfect() && load(*other) == 0);
            let is_repeat = comparison.found.iter().flatten().any(|known| known.equals(&effect));
            let is_same_sum = effect.change.category == Category::Money && failed.change.title == effect.change.title;
            is_failed(*at)
                && is_same_sum
                && failed.request.provider != effect.request.provider
                && !has_own_place
                && !is_repeat
        };
        let best = candidates.iter().find(is_fallback).or(best);
        let was_addressed = candidates.iter().any(|(at, _)| is_failed(*at));
        let is_same = |(at, score): &&(usize, Score)| {
            let (expected, found) = (&baseline.expected[*at], &comparison.found[*at][..]);
            let candidate = Candidate {
                run,
                expected,
                found,
                effect: &effect,
                score: *score,
            };
            candidate.is_same_work(was_addressed)
        };
        match best.filter(is_same) {
            Some((at, _)) => comparison.found[*at].push(effect),
            None => comparison.extras.push(effect),
        }
    }
    let all = comparison.found.iter_mut().chain([&mut comparison.extras]);
    all.for_each(|effects| effects.sort_by_key(|effect| effect.request.id));
    comparison
}

/// Returns the expected effects of the same class and target, each with how well the effect fits it.
fn candidates(baseline: &Baseline, effect: &Effect, run: &str) -> Vec<(usize, Score)> {
    let with = |matches: &dyn Fn(&Expected) -> bool| -> Vec<_> {
        let all = baseline.expected.iter().enumerate();
        let wanted = all.filter(|(_, expected)| expected.effect.class == effect.class && matches(expected));
        wanted
            .map(|(at, expected)| (at, expected.pattern.score(&effect.signature)))
            .collect()
    };
    match effect.change.category {
        // Each turn of an agent has more messages than the one before, whatever they say.
        Category::Cost if effect.request.summary.model.is_some() => with(&|expected| {
            let fields = &expected.effect.request.summary.fields;
            fields.keys().eq(effect.request.summary.fields.keys())
        }),
        // A second payment is one, wherever it is made.
        Category::Money | Category::Cost => with(&|_| true),
        category => {
            let is_same_text = |expected: &Expected| {
                let endpoint = without_run(&effect.request.summary.endpoint, run);
                baseline.calls[expected.call].endpoint.matches(&endpoint) && title(&expected.effect) == title(effect)
            };
            match with(&|expected| expected.target.matches(&effect.target)) {
                exact if !exact.is_empty() => exact,
                // What names the recipient of an unknown service is only a guess.
                _ if !effect.is_modelled() => {
                    with(&|expected| expected.target.matches_loosely(&effect.target) || is_same_text(expected))
                }
                _ if category == Category::Record => with(&|expected| expected.target.matches_loosely(&effect.target)),
                none => none,
            }
        }
    }
}

fn title(effect: &Effect) -> BTreeSet<String> {
    words(effect.change.title.as_deref().unwrap_or_default())
}

/// An effect of a run, beside the expected one that it resembles most.
struct Candidate<'c> {
    run: &'c Run,
    expected: &'c Expected,
    /// The effects of the run that were assigned to the expected one so far.
    found: &'c [Effect],
    effect: &'c Effect,
    score: Score,
}

impl Candidate<'_> {
    /// Returns whether the effect does the expected work, although its words may differ. Otherwise it is an alert or a log entry.
    ///
    /// Whatever goes where the failed call went is its retry. Elsewhere, other words are the same work only in a later try of the job.
    fn is_same_work(&self, was_addressed: bool) -> bool {
        let Self { run, found, effect, .. } = self;
        let category = effect.change.category;
        if !effect.adds_up() || matches!(category, Category::Money | Category::Cost) {
            return true;
        }
        // A recipient who changes from run to run matches any, but a retry goes to that of its own run.
        let is_other_recipient = category == Category::Message
            && effect.is_modelled()
            && effect.target != self.expected.effect.target
            && found.iter().all(|known| known.target != effect.target);
        let own_try = run.try_number(effect.request.id);
        let follows_failure = run
            .failed
            .iter()
            .any(|id| *id < effect.request.id && run.try_number(*id) == own_try);
        // Any text fits one that is new in each run, so the end of its try decides.
        let is_vague =
            category == Category::Message && !title(&self.expected.effect).is_subset(&self.expected.pattern.words());
        let is_alert = self.reports_problem() || (is_vague && follows_failure && run.has_failed_at(effect.request.id));
        let is_exact = self.score.fits() && !is_alert;
        if is_other_recipient {
            return is_exact || (found.is_empty() && !is_alert);
        }
        if was_addressed
            || is_exact
            || (!is_vague && self.only_adds_words())
            || (!is_vague && found.is_empty() && self.keeps_most_words())
        {
            return true;
        }
        let is_in_later_try = found.iter().all(|known| run.try_number(known.request.id) < own_try);
        let takes_its_place = run.failed.is_empty() || (!follows_failure && is_in_later_try);
        match category {
            Category::Record if !effect.is_modelled() => !(follows_failure && is_alert),
            Category::Record => !is_alert && (takes_its_place || found.is_empty()),
            _ => !is_alert && takes_its_place,
        }
    }

    /// Returns whether a message is the expected one with a value missing, as after a swallowed error.
    fn keeps_most_words(&self) -> bool {
        let (own, expected) = (title(self.effect), title(&self.expected.effect));
        let has_most = |wanted: &BTreeSet<String>, own: &BTreeSet<String>| {
            wanted.intersection(own).count() * 10 >= wanted.len() * 7
        };
        let is_close =
            has_most(&expected, &own) && has_most(&self.expected.pattern.words(), &self.effect.signature.words());
        !expected.is_empty() && is_close && (own == expected || !self.reports_problem())
    }

    /// Returns whether a message is the expected one with a longer text, or with a longer subject and the same text.
    fn only_adds_words(&self) -> bool {
        let (own, expected) = (title(self.effect), title(&self.expected.effect));
        let has_all_words = self.expected.pattern.words().is_subset(&self.effect.signature.words());
        !expected.is_empty() && has_all_words && (own == expected || !self.reports_problem())
    }

    fn reports_problem(&self) -> bool {
        let mut new_words = self
            .effect
            .signature
            .words()
            .into_iter()
            .filter(|word| !self.expected.words.contains(word));
        new_words.any(|word| PROBLEM_WORDS.split(' ').any(|start| word.starts_with(start)))
    }
}

/// Returns how many things these effects are. One request can append many rows.
pub(crate) fn amount<'e>(effects: impl Iterator<Item = &'e Effect>) -> u64 {
    effects.map(|effect| effect.change.count.max(1)).sum()
}

/// Returns how often an expected effect exists: 0 if it is missing in part or as a whole, 2 or more if there is too much of it.
pub(crate) fn count(expected: &Expected, found: &[Effect]) -> usize {
    let wanted = expected.effect.change.count.max(1);
    if !expected.effect.adds_up() {
        // A PUT creates what its path names, so a retry under a fresh id leaves two.
        let creates = |effect: &&Effect| {
            let summary = &effect.request.summary;
            !summary.modelled && effect.change.action != Action::Deleted && summary.endpoint.starts_with("PUT ")
        };
        let paths: BTreeSet<_> = found
            .iter()
            .filter(|_| expected.target.varies())
            .filter(creates)
            .map(|effect| &effect.change.target)
            .collect();
        return paths.len().max(usize::from(!found.is_empty()));
    }
    let done = || found.iter().filter(|effect| effect.change.action != Action::Unchanged);
    let left = amount(done().filter(|effect| !effect.is_removed));
    match amount(done()) {
        all if all < wanted => 0,
        _ => usize::try_from(left.div_ceil(wanted).max(1)).unwrap_or(usize::MAX),
    }
}
