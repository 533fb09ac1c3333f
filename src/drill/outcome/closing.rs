//! The verdict on the closing run, an event without a fault that follows the scenarios. Pure functions.
//!
//! It shows what the scenarios have left behind: a lock that stops all later events, or an outbox that is sent again.

use std::cmp::Reverse;

use super::DrillOutcome;
use crate::drill::observed::Request;
use crate::drill::scenario::{Injection, ScenarioName};
use crate::drill::verdict::{Blockage, Doubt, ScenarioResult};
use crate::drill::wording::times;

impl DrillOutcome {
    /// Returns the first call that the latest closing run did not make.
    pub(crate) fn blocked_call(&self) -> Option<usize> {
        let closing = self.closing_runs.last().filter(|_| self.baseline.unsteady.is_empty())?;
        closing.judgement.missing.first().copied()
    }

    /// Blames the scenario after which events no longer get through. Returns a doubt if the closing runs raise one.
    pub(crate) fn judge_closing_runs(&mut self) -> Option<Doubt> {
        let Some(call) = self.blocked_call() else {
            let surplus = self
                .closing_runs
                .iter()
                .find_map(|closing| self.unexplained_surplus(closing));
            return surplus.or_else(|| self.unchanged_data());
        };
        // The drill does not go on once events no longer get through.
        self.blocked.append(&mut self.pending);
        self.blame_for_blockage(call)
    }

    /// Returns a doubt if the latest closing run has made none of the baseline's changes to the data.
    fn unchanged_data(&self) -> Option<Doubt> {
        let is_missed = self
            .baseline
            .data
            .as_ref()?
            .is_missed_by(&self.closing_runs.last()?.run);
        let text = format!(
            "After the scenarios, a new {} without a fault no longer changed the data.",
            self.event
        );
        is_missed.then_some(Doubt::Varies(text))
    }

    fn blame_for_blockage(&mut self, call: usize) -> Option<Doubt> {
        let end = self.closing_runs.last()?.run.first_end();
        if let Some(end) = end.filter(|end| end.is_unreachable()) {
            let text = format!("After the scenarios, the workflow did not start: {}.", end.summary());
            return Some(Doubt::Disturbed(text));
        }
        let suspects = self.suspects(call);
        let Some(mut cause) = suspects.first().copied().cloned() else {
            let name = self.names[call].phrase();
            let text = format!("A last {} without a fault did not make {name}.", self.event);
            return Some(Doubt::Varies(text));
        };
        let others = suspects
            .iter()
            .map(|suspect| suspect.name)
            .filter(|name| *name != cause.name);
        cause.blockage = Some(Blockage {
            call,
            other_suspects: others.collect(),
        });
        cause.judge_again(&self.baseline);
        self.set_aside_blocked_runs(call, &cause);
        self.add(cause);
        None
    }

    /// Returns the id of the request with which a run first came as far as a call.
    fn arrival(&self, result: &ScenarioResult, call: usize) -> Option<u64> {
        let run = &result.run;
        let is_alert = |request: &Request| {
            result
                .judgement
                .extras
                .iter()
                .any(|extra| extra.request.id == request.id)
        };
        let mut tries = run
            .requests
            .iter()
            .filter(|request| self.baseline.is_try_of(call, request, &run.id));
        tries.find(|request| !is_alert(request)).map(|request| request.id)
    }

    /// Returns the scenarios after which no event came as far as a call, the likeliest cause first.
    fn suspects(&self, call: usize) -> Vec<&ScenarioResult> {
        let all = || {
            let earlier = self.superseded.iter().chain(&self.closing_runs);
            self.results
                .iter()
                .chain(earlier)
                .filter(|result| result.has_own_time())
        };
        let through = all().filter(|result| self.arrival(result, call).is_some());
        let last_through = through.filter_map(|result| result.run.began).max();
        let mut suspects: Vec<_> = all()
            .filter(|result| {
                result.name != ScenarioName::BASELINE && result.run.has_fired() && result.run.ended > last_through
            })
            .filter(|result| !result.run.requests.is_empty())
            .collect();
        suspects.sort_by_key(|result| {
            let is_kill = result.name.has_fault(Injection::Kill);
            (Reverse(self.arrival(result, call)), !is_kill, result.run.began)
        });
        suspects
    }

    /// Takes out of the results the scenarios that the blockage kept from a call. They would otherwise take the blame.
    fn set_aside_blocked_runs(&mut self, call: usize, cause: &ScenarioResult) {
        let is_blocked = |result: &&ScenarioResult| {
            let is_affected = !result.run.has_fired() || result.run.ended > cause.run.began;
            let is_other = result.name != cause.name && result.name != ScenarioName::BASELINE;
            is_other && is_affected && self.arrival(result, call).is_none() && result.repeats().next().is_none()
        };
        let blocked: Vec<_> = self
            .results
            .iter()
            .filter(is_blocked)
            .map(|result| result.name)
            .collect();
        self.results.retain(|result| !blocked.contains(&result.name));
        self.blocked.splice(0..0, blocked);
    }

    /// Returns a doubt if a closing run has a call twice, and calls do not show their run. One may be the work that the run before has left.
    fn unexplained_surplus(&self, closing: &ScenarioResult) -> Option<Doubt> {
        let earlier = self.results.iter().chain(&self.superseded);
        let earlier = earlier.filter(|result| result.run.ended <= closing.run.began);
        let previous = earlier
            .max_by_key(|result| result.run.ended)
            .filter(|_| !self.baseline.is_marked)?;
        let is_explained = |call: usize| {
            let mut duplicates = self.results.iter().flat_map(|result| &result.judgement.duplicates);
            previous.judgement.counts[call] == 0 || duplicates.any(|known| known.call == Some(call))
        };
        let mut duplicates = closing.judgement.duplicates.iter();
        let surplus = duplicates.find(|duplicate| duplicate.call.is_some_and(|call| !is_explained(call)))?;
        Some(Doubt::Varies(format!(
            "With the next {event} after {}, {} happened {}. The calls do not show to which {event} they belong.",
            previous.name,
            self.name_of(closing, surplus).phrase(),
            times(surplus.count),
            event = self.event
        )))
    }
}
