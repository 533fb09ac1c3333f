//! Assigns each effect of a run to the effect of the baseline that it is, or repeats.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::baseline::{Baseline, Expected};
use super::content::Overlap;
use super::signature::{Score, without_run, words};
use super::state::Effect;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::Run;
use crate::ledger::summary::{Action, Category};

/// The end state of a run beside that of the baseline.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    /// For each expected effect, those of the run, in their order.
    pub(crate) found: Vec<Vec<Effect>>,
    /// The effects that the baseline lacks.
    pub(crate) extras: Vec<Effect>,
    /// The effects that may be an expected one in other words, each with the index of that one.
    pub(crate) unclear: Vec<(usize, Effect)>,
}

/// Compares the effects of a run in which this call failed with the baseline.
pub(crate) fn compare(baseline: &Baseline, run: &Run, effects: Vec<Effect>, failed_call: Option<usize>) -> Comparison {
    let mut comparison = Comparison {
        found: vec![Vec::new(); baseline.expected.len()],
        ..Comparison::default()
    };
    let is_failed = |at: usize| Some(baseline.expected[at].call) == failed_call;
    let of_failed_call: Vec<_> = (0..baseline.expected.len()).filter(|at| is_failed(*at)).collect();
    let mut ranked: Vec<_> = effects
        .into_iter()
        .map(|effect| (candidates(baseline, &effect, &run.id, &of_failed_call), effect))
        .collect();
    // Clear matches take their places first.
    ranked.sort_by_key(|(candidates, _)| !candidates.iter().any(|(_, score)| score.fits()));
    for (candidates, effect) in ranked {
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
            let has_own_place = || {
                let mut perfect = candidates.iter().filter(|(_, score)| score.is_perfect());
                perfect.any(|(other, _)| load(*other) == 0)
            };
            let is_repeat = || comparison.found.iter().flatten().any(|known| known.equals(&effect));
            is_failed(*at)
                && effect.change.category == Category::Money
                && failed.change.title == effect.change.title
                && failed.request.provider != effect.request.provider
                && !has_own_place()
                && !is_repeat()
        };
        let best = candidates.iter().find(is_fallback).or(best);
        let was_addressed = candidates.iter().any(|(at, _)| is_failed(*at));
        let Some(&(at, score)) = best else {
            comparison.extras.push(effect);
            continue;
        };
        let candidate = Candidate {
            baseline,
            run,
            expected: &baseline.expected[at],
            found: &comparison.found[at],
            effect: &effect,
            score,
            was_addressed,
        };
        match candidate.reading() {
            Reading::SameWork => comparison.found[at].push(effect),
            Reading::Extra => comparison.extras.push(effect),
            Reading::Unclear => comparison.unclear.push((at, effect)),
        }
    }
    let all = comparison.found.iter_mut().chain([&mut comparison.extras]);
    all.for_each(|effects| effects.sort_by_key(|effect| effect.request.id));
    comparison
}

/// Returns the expected effects of the same class and target, each with how well the effect fits it. If it fits some perfectly, no
/// other can be the best, so only those of the failed call are added.
fn candidates(baseline: &Baseline, effect: &Effect, run: &str, of_failed_call: &[usize]) -> Vec<(usize, Score)> {
    let perfect = baseline.perfect_fits(effect);
    let with = |matches: &dyn Fn(&Expected) -> bool| -> Vec<_> {
        let is_wanted = |at: &usize| {
            let expected = &baseline.expected[*at];
            expected.effect.class == effect.class && matches(expected)
        };
        let mut wanted: BTreeSet<_> = perfect.iter().copied().filter(is_wanted).collect();
        if wanted.is_empty() {
            wanted = (0..baseline.expected.len()).filter(is_wanted).collect();
        } else {
            wanted.extend(of_failed_call.iter().copied().filter(is_wanted));
        }
        let scored = |at: usize| (at, baseline.expected[at].pattern.score(&effect.signature));
        wanted.into_iter().map(scored).collect()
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
    baseline: &'c Baseline,
    run: &'c Run,
    expected: &'c Expected,
    /// The effects of the run that were assigned to the expected one so far.
    found: &'c [Effect],
    effect: &'c Effect,
    score: Score,
    /// Whether it goes where the failed call went.
    was_addressed: bool,
}

/// What an effect is, beside an expected one.
enum Reading {
    SameWork,
    /// An alert or a log entry.
    Extra,
    /// Only the user can know.
    Unclear,
}

impl Candidate<'_> {
    fn reading(&self) -> Reading {
        let category = self.effect.change.category;
        if !self.effect.adds_up() || matches!(category, Category::Money | Category::Cost) || self.is_exact() {
            return Reading::SameWork;
        }
        let overlap = Overlap::of(self.effect, [&self.expected.effect, &self.expected.twin]);
        let reading = match category {
            Category::Message => self.reading_of_message(overlap),
            _ => self.reading_of_record(overlap),
        };
        let is_declared = |kind| is_assumed(&self.baseline.assumptions, kind, &self.effect.request.summary.endpoint);
        match reading {
            Reading::Extra | Reading::Unclear if is_declared(Assumed::Retry) => Reading::SameWork,
            Reading::Unclear if is_declared(Assumed::Alert) => Reading::Extra,
            reading => reading,
        }
    }

    /// Returns whether it has all the words that both runs of the baseline had.
    fn is_exact(&self) -> bool {
        // Any text fits one that is new in each run, so the end of its try decides.
        let is_vague = self.effect.change.category == Category::Message
            && !title(&self.expected.effect).is_subset(&self.expected.pattern.words());
        self.score.fits() && !(is_vague && self.follows_failure() && self.run.has_failed_at(self.effect.request.id))
    }

    /// Returns whether a request failed before it, in the same try of the job.
    fn follows_failure(&self) -> bool {
        let (run, own) = (self.run, self.effect.request.id);
        (run.failures().iter()).any(|id| *id < own && run.try_number(*id) == run.try_number(own))
    }

    fn reading_of_message(&self, overlap: Overlap) -> Reading {
        let Self { run, found, effect, .. } = self;
        let mut failed = run.requests.iter().filter(|request| run.failed().contains(&request.id));
        // A recipient who changes from run to run matches any, but a retry goes to that of its own run.
        let is_other_recipient = effect.is_modelled()
            && effect.target != self.expected.effect.target
            && found.iter().all(|known| known.target != effect.target)
            && !failed.any(|request| request.mentions(&effect.change.target));
        if is_other_recipient && !(found.is_empty() && overlap.keeps_most) {
            Reading::Extra
        } else if !overlap.keeps_most {
            if self.was_addressed {
                Reading::Unclear
            } else {
                Reading::Extra
            }
        } else if self.was_addressed || run.failed().is_empty() {
            Reading::SameWork
        } else if overlap.is_mostly_new {
            // Nothing asks for a retry when another call has failed, and an alert may quote a short message.
            Reading::Extra
        } else if !self.follows_failure() || found.is_empty() || (overlap.keeps_all && self.follows_original()) {
            Reading::SameWork
        } else {
            // After another call's failure, it has a few other words or comes before the original, as an alert may.
            Reading::Unclear
        }
    }

    /// Returns whether the expected effect had happened before it. What comes before an original is no retry of it.
    fn follows_original(&self) -> bool {
        let mut earlier = self
            .found
            .iter()
            .filter(|known| known.request.id < self.effect.request.id);
        earlier.any(|known| self.expected.pattern.score(&known.signature).fits())
    }

    fn reading_of_record(&self, overlap: Overlap) -> Reading {
        let is_modelled = self.effect.is_modelled();
        if self.was_addressed || self.found.is_empty() || (overlap.keeps_all && !self.follows_failure()) {
            Reading::SameWork
        } else if !self.follows_failure() {
            // It may be the record again, or an entry about the second delivery.
            if is_modelled {
                Reading::Unclear
            } else {
                Reading::SameWork
            }
        } else if !is_modelled && overlap.keeps_most {
            Reading::Unclear
        } else {
            Reading::Extra
        }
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
        _ if left == 0 && expected.effect.class == "payment" && !expected.effect.is_removed => 0,
        _ => usize::try_from(left.div_ceil(wanted).max(1)).unwrap_or(usize::MAX),
    }
}
