//! How the report names a drill's scenarios and calls, and the commands that repeat them.

use super::{CallName, DrillOutcome, MAX_SINGLE_CALLS};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Doubt, Duplicate, ScenarioResult};
use crate::drill::wording::counted;

impl DrillOutcome {
    /// Returns whether the result of a scenario depends on the other scenarios.
    pub(crate) fn needs_whole_drill(&self, name: ScenarioName) -> bool {
        let is_of_closing_run = |result: &ScenarioResult| {
            let has_late_doubt = matches!(self.doubt, Some(Doubt::Varies(_) | Doubt::Aborted(_)));
            name == ScenarioName::BASELINE && (result.is_unsteady || has_late_doubt)
        };
        let follows_all = |result: &ScenarioResult| name.scenario.has_event_between() && result.run.more_ids.is_empty();
        // A finding that has no result is about the drill as a whole.
        self.result(name).is_none_or(|result| {
            result.is_race || result.blockage.is_some() || is_of_closing_run(result) || follows_all(result)
        })
    }

    /// Returns the command that repeats the result of a scenario.
    pub(crate) fn repeat(&self, name: ScenarioName) -> String {
        match self.arguments.as_str() {
            "" => String::new(),
            arguments if self.needs_whole_drill(name) => format!("ackdrop drill {}{arguments}", self.selection),
            arguments => format!("ackdrop drill {} {arguments}", self.only_flags(name)),
        }
    }

    /// Returns the flags that select a scenario, and the one that it continues.
    pub(crate) fn only_flags(&self, name: ScenarioName) -> String {
        match self.result(name).and_then(|result| result.continues) {
            Some(first) => format!("--only {first} --only {name}"),
            None => format!("--only {name}"),
        }
    }

    /// Returns what happens in a scenario, to follow "When".
    pub(crate) fn story(&self, name: ScenarioName) -> String {
        let call = name.call.and_then(|call| self.names.get(call)).map(CallName::phrase);
        let read = name.read.map(|read| self.read_name(read).phrase());
        let story = match self.baseline.run.has_several_triggers() {
            true => name.scenario.story.replace("the {event}", "a trigger"),
            false => name.scenario.story.replace("{event}", &self.event),
        };
        let story = story.replace("{call}", &call.or(read).unwrap_or_default());
        match name.second {
            Some(second) => format!("{story}, and then {}", second.story),
            None => story,
        }
    }

    /// Says what the scenarios are run on: `2 calls and the data`.
    pub(crate) fn subjects(&self, calls: usize) -> String {
        match (&self.baseline.data, counted(calls, "call")) {
            (None, calls) => calls,
            (Some(_), _) if calls == 0 => "your data".to_owned(),
            (Some(_), calls) => format!("{calls} and your data"),
        }
    }

    pub(crate) fn read_name(&self, read: usize) -> CallName {
        let read = &self.baseline.reads[read];
        CallName {
            nodes: read.origin.nodes.clone(),
            ..CallName::of_read(&read.request, &self.baseline.run.id)
        }
    }

    /// Returns the call that stands for another in a finding: the first of its node, operation and kind of effect, or of its group.
    pub(crate) fn first_like(&self, call: usize) -> usize {
        let (calls, node) = (&self.baseline.calls, self.names[call].node());
        let is_same = |other: &usize| {
            let [own, theirs] = [call, *other].map(|call| &self.baseline.main_effect(call).class);
            node.is_some()
                && self.names[*other].node() == node
                && calls[*other].request.is_like(&calls[call].request)
                && own == theirs
        };
        (0..=call).find(is_same).unwrap_or(calls[call].group)
    }

    /// Names what exists too often.
    pub(crate) fn name_of(&self, result: &ScenarioResult, duplicate: &Duplicate) -> CallName {
        let baseline = &self.baseline;
        let Some(call) = duplicate
            .call
            .filter(|call| baseline.main_effect(*call).class == duplicate.first.class)
        else {
            return CallName::of_effect(&duplicate.first, &result.run.id).without_samples(self.target.sample_hosts);
        };
        let has_own_name =
            self.names[call].nodes.is_empty() && baseline.group(baseline.calls[call].group).count() <= MAX_SINGLE_CALLS;
        self.names[if has_own_name { call } else { self.first_like(call) }].clone()
    }
}
