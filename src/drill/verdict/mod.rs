//! The verdict on one run: a pure function of what was observed.
//!
//! `state` folds a run's requests into what exists at its end, and `compare` holds that against the `baseline`, by the likeness that
//! `signature` and `content` define. `jobs` does so for each job. `failed_read` and `extras` add what only a failure can show. `doubt`,
//! `failed_job`, `recalculation` and `unmodelled` find the reasons why a run proves nothing. `data` compares the application's own data.

mod argument_choice;
mod baseline;
mod baseline_verdict;
mod compare;
mod content;
pub(crate) mod data;
mod doubt;
mod extras;
mod failed_job;
mod failed_read;
mod first_event;
mod jobs;
mod judgement;
mod neighbours;
mod pattern_index;
mod recalculation;
mod rewritten_columns;
mod scenario_result;
mod signature;
pub(crate) mod state;
pub(crate) mod unmodelled;

use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) use self::argument_choice::{ArgumentChoice, ChoiceReason, Trial, made_up_arguments};
pub(crate) use self::baseline::{Baseline, Expected};
pub(crate) use self::baseline_verdict::{judge_baseline, like_payments, reused_key};
use self::compare::{Comparison, compare, count};
pub(crate) use self::doubt::{Doubt, disturbance};
use self::failed_job::Sequel;
pub(crate) use self::failed_job::{Backlog, backlog, has_failed_again};
pub(crate) use self::jobs::judge;
pub(crate) use self::judgement::{Duplicate, Judgement, Loss, Verdict};
pub(crate) use self::neighbours::Neighbours;
pub(crate) use self::pattern_index::pair;
use self::recalculation::recalculated_call;
pub(crate) use self::recalculation::{assumed_try_counters, recalculated_column};
pub(crate) use self::scenario_result::{Blockage, ScenarioResult};
pub(crate) use self::signature::{RUN, Signature, masked, without_run};
pub(crate) use self::state::{Effect, KEY_FIELD};
pub(crate) use self::unmodelled::{OpenCalls, UnmodelledCall};
use super::observed::{Note, Request, Run, TryReason};
use super::scenario::{Injection, Place};
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Category};

/// Returns the count that says more: the higher one of a repeat, or else the lower one.
fn worse_count(one: usize, other: usize) -> usize {
    if one.max(other) > 1 {
        one.max(other)
    } else {
        one.min(other)
    }
}

/// Judges a run with one job.
fn judge_job(baseline: &Baseline, run: &Run) -> Judgement {
    let run = &*baseline.without_recurring(run);
    let failed_call = run.failed_call().map(|(call, _)| call);
    let effects = state::effects(&run.requests, &run.id, &baseline.assumptions);
    let comparison = compare(baseline, run, effects, failed_call);
    let mut judgement = Judgement::of_counts(baseline, run, &comparison);
    judgement.add_unclear(baseline, &comparison);
    if run.has_fault(Injection::FailRead) {
        let created = failed_read::created_again(baseline, run, &comparison.extras);
        judgement.duplicates.extend(created);
        let changed = failed_read::changed_update(baseline, run, &comparison);
        judgement.doubt = judgement.doubt.take().or(changed.map(Doubt::Recalculated));
    }
    let sequel = failed_job::sequel(baseline, run, &comparison);
    judgement.assumes_no_retry = sequel == Sequel::PassedOver;
    judgement.extras = comparison.extras;
    judgement
        .extras
        .retain(|extra| extra.change.action != Action::Unchanged);
    judgement.add_repeated_extras(baseline, run);
    if run.has_fault(Injection::Decline) {
        judgement.add_repeated_notices(baseline);
    }
    // The changes of jobs that run side by side cannot be told apart.
    if let Some(data) = baseline
        .data
        .as_ref()
        .filter(|_| (1..run.history.jobs()).all(|job| !run.history.tests(job)))
    {
        judgement.data = data::compare(data, run);
    }
    judgement.find_loss(baseline, run);
    let is_silent = matches!(judgement.loss, Some(Loss::Silent | Loss::Data));
    let may_go_on = sequel == Sequel::Unknown || (is_silent && may_finish_later(baseline, run));
    let unfinished = doubt::of_faults(run)
        .or(may_go_on.then_some(Doubt::JobNotRetried))
        .or(doubt::of_redelivery(baseline, run));
    let unmodelled = judgement.set_aside_unmodelled(baseline, run);
    // The first doubt that applies is the one to report.
    let doubts = [
        // The workflow is not the one that runs in production.
        judgement.set_aside_replaced(baseline, run),
        judgement.replaced_for_data(baseline),
        // Something else than the history has happened.
        doubt::of_run(run),
        // A step has not happened, or not yet. If a mock has misled the workflow, that is the likelier cause.
        unfinished.map(|doubt| unmodelled.clone().unwrap_or(doubt)),
        // Something was repeated, and only the user knows whether that does harm.
        judgement.doubt.take(),
        judgement.data.doubt.clone().map(Doubt::Data),
        doubt::unknown_extra(baseline, &judgement.extras, failed_call, is_silent),
        recalculated_call(baseline, run).map(Doubt::Recalculated),
        // The real service might have led the workflow another way.
        unmodelled,
    ];
    judgement.doubt = doubts.into_iter().flatten().next();
    match judgement.doubt {
        // What was replaced or misunderstood may have been the guard.
        Some(Doubt::Replaced(_) | Doubt::Unmodelled(_)) => judgement.data.differences.clear(),
        // A run that went wrong may end in any state, but it has no reason to do more.
        Some(Doubt::RunFailed(_) | Doubt::Disturbed(_) | Doubt::NotFired | Doubt::JobNotRetried) => {
            judgement
                .data
                .differences
                .retain(|one| one.verdict == Verdict::Duplicate);
        }
        _ => {}
    }
    judgement
}

/// Returns whether a queue or a sweeper may still do work that is missing. After one plain fault at a call, `failed_job` can tell.
fn may_finish_later(baseline: &Baseline, run: &Run) -> bool {
    let mut faults = run.history.faults();
    let is_plain = faults
        .all(|one| matches!(one.place, Place::Call(_) | Place::EveryCall | Place::AnyRead) && !one.kind.is_refusal());
    let is_late = baseline.data.as_ref().is_some_and(|data| data.is_late);
    (baseline.is_async || baseline.has_named_sweeper || is_late)
        && !(is_plain && run.faults.len() <= 1 && run.history.jobs() == 1)
}

impl Judgement {
    /// Counts each call of the baseline, and notes those that are missing or repeated.
    fn of_counts(baseline: &Baseline, run: &Run, comparison: &Comparison) -> Self {
        let mut judgement = Self {
            counts: vec![1; baseline.calls.len()],
            ..Self::default()
        };
        let is_refused = (run.faults.iter()).any(|log| log.fault.kind.is_refusal() && !log.failed.is_empty());
        for (expected, found) in baseline.expected.iter().zip(&comparison.found) {
            let (call, count) = (expected.call, count(expected, found));
            judgement.counts[call] = worse_count(judgement.counts[call], count);
            match count {
                _ if !expected.effect.matters() => {}
                // What changed nothing in the baseline cannot be lost.
                0 if expected.effect.change.action == Action::Unchanged => {}
                // After a decline or a rejected recipient, it is right to give up.
                0 if is_refused => {}
                // It is right to skip an event that is out of date.
                0 if run.history.delayed_stage().is_some() => {}
                0 if !judgement.missing.contains(&call) => judgement.missing.push(call),
                0 | 1 => {}
                _ => judgement.add_repeat(Some(call), found, count),
            }
        }
        judgement
    }

    /// Decides whether a person was told of a failure. Missing work is lost only if nobody was.
    fn find_loss(&mut self, baseline: &Baseline, run: &Run) {
        let is_alerted = (self.extras.iter()).any(|extra| extra.change.category == Category::Message);
        // An error in response to a needless redelivery is no news about the job.
        let is_done_before =
            run.has_try(TryReason::AfterSuccess) && self.missing.is_empty() && !self.data.has(Verdict::Lost);
        self.is_reported = is_alerted
            || run.has(Note::SweeperAlerted)
            || (run.has(Note::DetachedFailure) && !baseline.run.has(Note::DetachedFailure))
            || (run.final_error().is_some() && !is_done_before);
        // Behind a queue, the drill does not see the error with which a job ends.
        let last_work = run.requests.iter().rfind(|request| request.is_work());
        let has_failed =
            self.is_reported || (baseline.is_async && last_work.is_some_and(|last| last.summary.key_mismatch));
        self.loss = match rejected_call(baseline, run) {
            // No retry can ever succeed, so it does not help that a person was told.
            Some(call) if !self.missing.is_empty() || (has_failed && !is_done_before) => Some(Loss::KeyMismatch(call)),
            _ if self.is_reported => None,
            _ if !self.missing.is_empty() => Some(Loss::Silent),
            _ => self.data.has(Verdict::Lost).then_some(Loss::Data),
        };
    }

    /// Raises a doubt for an effect that may or may not be a retry.
    fn add_unclear(&mut self, baseline: &Baseline, comparison: &Comparison) {
        let Some((at, effect)) = comparison.unclear.first() else {
            return;
        };
        let call = baseline.expected[*at].call;
        self.doubt = Some(Doubt::OtherContent(call));
        let first = comparison.found[*at].first();
        self.possible_duplicates
            .extend(first.map(|first| Duplicate::new(Some(call), first, effect, 2)));
    }

    /// Turns into a doubt each duplicate that a second run made behind a guard which the drill has replaced.
    fn set_aside_replaced(&mut self, baseline: &Baseline, run: &Run) -> Option<Doubt> {
        let change = (self.duplicates.iter()).find_map(|one| replaced_guard(baseline, run, one))?;
        let guarded = (self.duplicates).extract_if(.., |one| replaced_guard(baseline, run, one).is_some());
        self.possible_duplicates.extend(guarded);
        Some(Doubt::Replaced(format!("{change}.")))
    }

    fn replaced_for_data(&self, baseline: &Baseline) -> Option<Doubt> {
        let change = self
            .data
            .failures()
            .next()
            .and(baseline.data.as_ref()?.replaced_guard.as_ref());
        change.map(|change| Doubt::Replaced(format!("{change}.")))
    }

    /// Turns into a doubt each duplicate that a real service's response might have prevented, and a clean result that it might have spoiled.
    fn set_aside_unmodelled(&mut self, baseline: &Baseline, run: &Run) -> Option<Doubt> {
        let open = OpenCalls::of(run, &baseline.assumptions);
        let mut guards = Vec::new();
        let guarded = self.duplicates.extract_if(.., |duplicate| {
            let guard = open.guard_between(duplicate.first.request.id, duplicate.repeat.request.id);
            let is_guarded = guard.is_some();
            guards.extend(guard);
            is_guarded
        });
        self.possible_duplicates.extend(guarded);
        let decisive = guards.into_iter().next().or_else(|| open.misleading());
        decisive.map(Doubt::Unmodelled)
    }

    /// Adds effects that are one thing several times, as a duplicate or as a doubt.
    pub(crate) fn add_repeat(&mut self, call: Option<usize>, found: &[Effect], count: usize) {
        let left: Vec<_> = found.iter().filter(|effect| !effect.is_removed).collect();
        let (Some(first), Some(last)) = (left.first(), left.last()) else {
            return;
        };
        if left.iter().filter(|effect| !effect.is_unpaid).count() <= 1 && left.iter().any(|effect| effect.is_unpaid) {
            // Nobody has paid twice.
            return self.unpaid_repeats.extend(call);
        }
        let keys: BTreeSet<_> = left.iter().map(|effect| effect.key()).collect();
        let has_one_key = keys.len() == 1 && first.key().is_some() && left.len() > 1;
        let repeat = left.iter().find(|effect| effect.key() != first.key()).or(left.get(1));
        let mut duplicate = Duplicate::new(call, first, repeat.unwrap_or(last), count);
        if count > 2 {
            duplicate.copies = left.iter().copied().cloned().collect();
        }
        match call {
            // The protocol does not show whether the repeat wrote anything.
            Some(call) if first.change.action == Action::Unknown => {
                self.doubt = Some(Doubt::UnknownWrite(call));
                self.possible_duplicates.push(duplicate);
            }
            // The real service may enforce the key.
            Some(call) if has_one_key && !first.is_modelled() && first.adds_up() => {
                self.doubt = Some(Doubt::UnknownKey(call));
                self.possible_duplicates.push(duplicate);
            }
            None if (has_one_key || first.change.action == Action::Unknown) && !first.is_modelled() => {
                self.doubt = Some(Doubt::UnknownService(first.request.summary.endpoint.clone()));
            }
            // Each call is reported once, by its most important effect.
            Some(_)
                if self
                    .duplicates
                    .iter()
                    .any(|known| known.call == call && known.first.change.category <= first.change.category) => {}
            _ => {
                self.duplicates.retain(|known| call.is_none() || known.call != call);
                self.duplicates.push(duplicate);
            }
        }
    }
}

/// Returns how a guard was replaced that might have stopped a duplicate in production.
fn replaced_guard<'b>(baseline: &'b Baseline, run: &Run, duplicate: &Duplicate) -> Option<&'b String> {
    let [first, repeat] = [&duplicate.first, &duplicate.repeat].map(|effect| run.try_number(effect.request.id));
    let is_second_run = first != repeat || run.history.is_concurrent() || run.history.redelivers_while_held();
    let calls = (duplicate.call).map_or(&baseline.calls[..], |call| &baseline.calls[call..=call]);
    let mut guards = calls.iter().filter_map(|call| call.origin.replaced_guard.as_ref());
    Some(&guards.find(|guard| is_second_run || guard.is_in_loop)?.change)
}

/// Returns the call whose last try was rejected for a key mismatch.
fn rejected_call(baseline: &Baseline, run: &Run) -> Option<usize> {
    let rejected = run.requests.iter().rfind(|request| request.summary.key_mismatch)?;
    let nearest = baseline.nearest(rejected, &run.id);
    let is_recovery = |request: &Arc<Request>| {
        let is_answered = matches!(request.outcome, Some(Outcome::Accepted | Outcome::Replayed));
        request.id > rejected.id && request.summary.key == rejected.summary.key && is_answered
    };
    let call = baseline.calls.iter().position(|call| nearest.contains(&call.position));
    call.filter(|_| !run.requests.iter().any(is_recovery))
}
