//! What is drilled of a workflow: the triggers that bring work, each with the sweepers that follow it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::workflow_set::{Place, WorkflowSet};
use crate::drill::wording::in_quotes;
use crate::n8n::model::{Node, TriggerKind, is_claims_sweeper};
use crate::terminal::printable;

/// How scripts send a request by themselves.
const HTTP_CLIENTS: [&str; 10] = [
    "httpRequest",
    "helpers.request",
    "fetch(",
    "axios",
    "require('http",
    r#"require(\"http"#,
    "node:http",
    "requests.",
    "urllib",
    "httpx",
];

/// One trigger to drill.
#[derive(Clone, Debug)]
pub(crate) struct Case {
    pub(crate) workflow: usize,
    pub(crate) trigger: String,
    pub(crate) sweepers: Vec<Place>,
    /// The write that the event should reach. Without one, it takes the branch that has most writes.
    pub(crate) reach: Option<String>,
    /// Whether the user's event is for this trigger.
    pub(crate) takes_event: bool,
    /// Whether it also follows another trigger. If it did anything there, it is that one's sweeper and is not drilled alone.
    pub(crate) may_be_sweeper: bool,
}

/// Why a workflow has nothing to drill.
#[derive(Debug)]
pub(crate) enum NoCase {
    /// It is drilled with others, or writes nothing.
    Skipped(String),
    Unusable(String),
}

impl WorkflowSet {
    /// Returns what to drill of a workflow, the trigger with most writes first. `is_chosen` says that the user has asked for this one.
    pub(crate) fn cases(&self, workflow: usize, is_chosen: bool) -> Result<Vec<Case>, NoCase> {
        let graph = self.graph(workflow);
        if graph.is_archived() && !is_chosen {
            return Err(NoCase::Skipped("it is archived".to_owned()));
        }
        let mut triggers = self.production_triggers(workflow);
        // Each schedule that follows the jobs of another trigger, with that trigger.
        let followers: Vec<(Place, Place)> = triggers
            .iter()
            .filter_map(|trigger| Some((trigger.clone(), self.worker_of(trigger)?)))
            .collect();
        let mut sweepers = followers.clone();
        sweepers.retain(|(schedule, worker)| self.only_sweeps(schedule, worker, is_chosen));
        triggers.retain(|(_, name)| {
            !sweepers
                .iter()
                .any(|((_, sweeper), _)| self.is_alias(workflow, name, sweeper))
        });
        if triggers.iter().all(|trigger| self.write_count(trigger) == 0) {
            if let Some((_, (other, _))) = sweepers.first().filter(|(_, worker)| worker.0 != workflow) {
                return Err(self.runs_as("the sweeper", *other));
            }
            if let Some(caller) = self.caller_of(workflow).filter(|_| !is_chosen) {
                return Err(self.runs_as("a sub-workflow or error workflow", caller));
            }
            // Nobody calls it here, so the drill does.
            let called = graph
                .nodes
                .iter()
                .filter(|node| self.trigger_kind(node) == TriggerKind::Caller);
            triggers.extend(called.map(|node| (workflow, node.name().to_owned())));
        }
        let Some((_, first)) = triggers.first().cloned() else {
            return Err(NoCase::Unusable("it has no trigger, so nothing starts it".to_owned()));
        };
        triggers.retain(|trigger| self.write_count(trigger) > 0);
        if triggers.is_empty() {
            return Err(self.without_writes(workflow, &first));
        }
        let may_be_sweeper = |trigger: &Place| {
            let mut workers = followers.iter().filter(|(schedule, _)| schedule == trigger);
            workers.any(|(_, worker)| worker.0 == workflow && !self.is_schedule(worker))
        };
        triggers.sort_by_cached_key(|trigger| {
            let has_sender = self.trigger_kind(graph.get(&trigger.1)) == TriggerKind::Sender;
            (may_be_sweeper(trigger), Reverse(self.write_count(trigger)), !has_sender)
        });
        let cases = triggers.iter().enumerate().map(|(at, trigger)| Case {
            workflow,
            trigger: trigger.1.clone(),
            sweepers: self.sweepers(trigger),
            reach: None,
            takes_event: at == 0,
            may_be_sweeper: may_be_sweeper(trigger),
        });
        Ok(cases.collect())
    }

    /// Returns a workflow's own triggers, without the sweeper of its claims and without a manual trigger that is only there for trying.
    fn production_triggers(&self, workflow: usize) -> Vec<Place> {
        let mut own = self.own_triggers(workflow);
        own.retain(|node| !is_claims_sweeper(self.graph(workflow), node.name()));
        let is_for_trying = |node: &Node| {
            let mut automatic = own.iter().filter(|other| !other.is("manualTrigger"));
            node.is("manualTrigger") && automatic.any(|other| self.is_alias(workflow, node.name(), other.name()))
        };
        let kept = own.iter().filter(|node| !is_for_trying(node));
        kept.map(|node| (workflow, node.name().to_owned())).collect()
    }

    /// Returns whether a schedule that follows a worker needs no drill of its own.
    fn only_sweeps(&self, schedule: &Place, worker: &Place, is_chosen: bool) -> bool {
        let is_sweeper = if schedule.0 == worker.0 {
            self.is_sweeper_of(schedule, worker)
        } else {
            !is_chosen
        };
        is_sweeper && !self.follows(worker, schedule)
    }

    /// Counts the writes behind a trigger and behind its sweepers.
    fn write_count(&self, trigger: &Place) -> usize {
        let sweepers = self.sweepers(trigger);
        let nodes = sweepers.iter().chain([trigger]).flat_map(|start| self.behind(start));
        let may_write_data = |at: usize, node: &Node| self.watches_data && self.may_write_unseen(at, node);
        nodes
            .filter(|(at, node)| self.writes(node) || may_write_data(*at, node))
            .count()
    }

    fn runs_as(&self, role: &str, other: usize) -> NoCase {
        NoCase::Skipped(format!("it runs as {role} of {}", in_quotes(&self.graph(other).name)))
    }

    /// Says why a workflow has no write, which is harmless only if all of its nodes and those of its sub-workflows are known.
    fn without_writes(&self, workflow: usize, trigger: &str) -> NoCase {
        let mut workflows = BTreeSet::from([workflow]);
        for node in self.graph(workflow).names() {
            workflows.extend(self.behind(&(workflow, node.to_owned())).into_iter().map(|(at, _)| at));
        }
        let nothing = format!("nothing behind \"{}\" writes to a service", printable(trigger));
        for at in workflows {
            if let Some(node) = self.given[at]
                .source
                .graph
                .nodes
                .iter()
                .find(|node| self.may_write_unseen(at, node))
            {
                let node = in_quotes(node.name());
                return NoCase::Unusable(format!(
                    "{nothing} that ackdrop mocks, and it cannot see what {node} does"
                ));
            }
        }
        NoCase::Skipped(format!("{nothing}, so nothing can happen twice"))
    }

    fn may_write_unseen(&self, workflow: usize, node: &Node) -> bool {
        if node.is_disabled() || self.types.is_trigger(node) {
            return false;
        }
        let calls_missing_workflow = node.calls_workflow() && self.callee(workflow, node).is_none();
        let sends_request = node.row().script && node.mentions_any(&HTTP_CLIENTS);
        !self.types.knows(node) || self.types.writes(node) || calls_missing_workflow || sends_request
    }
}
