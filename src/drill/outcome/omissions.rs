//! The scenarios that are not run, because the results so far say what they would show.

use std::collections::BTreeSet;

use super::DrillOutcome;
use crate::drill::observed::FaultState;
use crate::drill::scenario::{Injection, Point, Redelivery, ScenarioName};
use crate::drill::verdict::ScenarioResult;

impl DrillOutcome {
    /// Leaves a scenario out if it is pointless, and returns whether it did. For a repair, `drilled` are the nodes of earlier branches.
    pub(crate) fn skip(&mut self, name: ScenarioName, drilled: Option<&BTreeSet<String>>) -> bool {
        let why = drilled.and_then(|nodes| self.not_for_repair(name, nodes));
        let why = why.or_else(|| self.known_to_repeat(name));
        self.omitted.extend(why.map(|why| (name.to_string(), why.to_owned())));
        let is_skipped = why.is_some() || self.is_outwaited(name);
        self.pending.retain(|pending| !is_skipped || *pending != name);
        is_skipped
    }

    /// Returns why a slow scenario of a hosted target cannot change the verdict. A duplicate that may be accepted is no such reason.
    fn known_to_repeat(&self, name: ScenarioName) -> Option<&'static str> {
        if self.may_accept || !self.target.is_hosted() || self.baseline.data.is_some() || !self.is_whole {
            None
        } else if name.is_extended() && self.repeats_every_call() {
            Some("every call is repeated without them, too; repair that first")
        } else {
            self.is_known_crash(name)
                .then_some("that call is repeated without a crash, too; repair that first")
        }
    }

    /// Returns whether each call that can happen twice is known to do so.
    fn repeats_every_call(&self) -> bool {
        let duplicates = || self.results.iter().flat_map(|result| &result.judgement.duplicates);
        let is_repeated = |call: usize| {
            let mut repeated = duplicates().filter_map(|duplicate| duplicate.call);
            repeated.any(|other| self.first_like(other) == self.first_like(call))
        };
        let can_repeat = |call: &usize| {
            let effect = self.baseline.main_effect(*call);
            effect.adds_up() && effect.matters()
        };
        duplicates().next().is_some() && (0..self.names.len()).filter(can_repeat).all(is_repeated)
    }

    /// Returns why a scenario would not change a repair: it is a slow one for a call that needs a repair anyway, or another than the lost
    /// response for a node that another branch has drilled.
    fn not_for_repair(&self, name: ScenarioName, drilled: &BTreeSet<String>) -> Option<&'static str> {
        let (nodes, scenario) = (&self.names[name.call?].nodes, name.scenario);
        let judgements = self.results.iter().map(|result| &result.judgement);
        let mut repeats =
            judgements.flat_map(|judgement| judgement.duplicates.iter().chain(&judgement.possible_duplicates));
        if (scenario.fault.waits() || name.has_fault(Injection::Kill)) && repeats.any(|one| one.call == name.call) {
            return Some("that call is repeated without it, too");
        }
        let is_lost_response = (scenario.point, scenario.fault) == (Point::AfterCommit, Injection::Drop);
        let is_drilled = !nodes.is_empty() && nodes.iter().all(|node| drilled.contains(&node.name));
        (is_drilled && !is_lost_response).then_some("tried in another branch")
    }

    /// Returns whether it is a further kill at a call that is known to repeat.
    fn is_known_crash(&self, name: ScenarioName) -> bool {
        let is_kill = |name: ScenarioName| name.has_fault(Injection::Kill);
        let mut duplicates = self.results.iter().flat_map(|result| &result.judgement.duplicates);
        is_kill(name)
            && self.results.iter().any(|result| is_kill(result.name))
            && duplicates.any(|duplicate| duplicate.call == name.call)
    }

    /// Returns whether it is a late commit whose client is known to outwait the hold limit.
    fn is_outwaited(&self, name: ScenarioName) -> bool {
        let has_waited = |result: &ScenarioResult| {
            let is_plain = result.name.scenario.redelivery == Redelivery::AfterError;
            result.name.call == name.call && is_plain && result.run.has_fault_state(FaultState::ClientWaited)
        };
        name.scenario.fault == Injection::CommitLate && self.results.iter().any(has_waited)
    }
}
