//! A scenario that is ready to be played.

use crate::drill::observed::Run;
use crate::drill::options::DrillOptions;
use crate::drill::plan::Recovery;
use crate::drill::scenario::{Injection, ScenarioName, Step};
use crate::drill::verdict::Baseline;
use crate::ledger::summary::Transport;

#[derive(Debug)]
pub(super) struct History {
    pub(super) name: ScenarioName,
    pub(super) steps: Vec<Step>,
    /// Where its second fault goes. Without this, a run with only the first fault finds that out.
    pub(super) recovery: Option<Recovery>,
    /// The run that it continues.
    pub(super) earlier: Option<Run>,
}

impl History {
    pub(super) fn new(name: ScenarioName) -> Self {
        Self {
            name,
            steps: name.steps(),
            recovery: None,
            earlier: None,
        }
    }

    /// Returns the rest of a history whose event came before all scenarios, so that those were its other events.
    pub(super) fn after_other_events(name: ScenarioName, earlier: Run) -> Self {
        let steps = name.steps().into_iter().skip_while(|step| *step != Step::OtherEvents);
        Self {
            steps: steps.skip(1).collect(),
            earlier: Some(earlier),
            ..Self::new(name)
        }
    }

    /// Returns whether a fault of it could meet a request of another client, because that request does not show its run.
    pub(super) fn may_hit_others(&self, baseline: &Baseline) -> bool {
        let mut targets = self.recovery.iter().flat_map(|recovery| &recovery.targets);
        let is_any_recipient = |call: usize| {
            let recipients = &baseline.calls[call].request.summary.changes;
            recipients
                .last()
                .is_some_and(|last| !last.target.contains(&baseline.run.id))
        };
        self.name.read.is_some_and(|read| !baseline.reads[read].is_marked)
            || targets.any(|target| !target.is_marked)
            || rejected_at_envelope(baseline, self.name).is_some_and(is_any_recipient)
    }

    /// Returns whether no other run may be under way beside it.
    pub(super) fn runs_alone(&self, options: &DrillOptions, baseline: &Baseline) -> bool {
        let read = self.name.read.map(|read| &baseline.reads[read].request);
        let targets = self.recovery.iter().flat_map(|recovery| &recovery.targets);
        let mut held = targets.map(|target| &target.request).chain(read);
        // Its rule would hold the calls of other runs, which then would not meet their own rules.
        let holds_calls = held.any(|request| baseline.calls.iter().any(|call| call.request.is_like(request)));
        options.kills_worker(self.name)
            || holds_calls
            || self.may_hit_others(baseline)
            || rejected_at_envelope(baseline, self.name).is_some()
            || (self.name.second.is_some() && self.recovery.is_none())
    }
}

/// Returns the call of which a mail server rejects a recipient. It does so before it has seen the subject and the text.
pub(super) fn rejected_at_envelope(baseline: &Baseline, name: ScenarioName) -> Option<usize> {
    let is_rejected = matches!(name.scenario.fault, Injection::RejectRecipient(_));
    name.call
        .filter(|call| is_rejected && baseline.calls[*call].request.summary.transport == Transport::Smtp)
}
