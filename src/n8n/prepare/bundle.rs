//! The workflows that run together in one drill: that of the trigger, its sweepers, its sub-workflows and its error workflows.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};

use super::items::merge;
use super::seeds::{NodeRows, Samples};
use super::server_credentials::ServerCredentials;
use super::working_copy::WorkingCopy;
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{Case, Guards, Place, WorkflowSet};
use crate::n8n::model::{Change, Node, NodeTypes, TriggerKind, is_added_by_fix, is_claims_sweeper};

#[derive(Clone, Debug)]
pub(crate) struct Bundle {
    /// The first has the drilled trigger.
    pub(crate) copies: Vec<WorkingCopy>,
    /// The drilled trigger, and then the sweepers.
    pub(crate) triggers: Vec<StartedTrigger>,
    pub(crate) trigger_kind: TriggerKind,
    pub(crate) types: Arc<NodeTypes>,
    pub(crate) credentials: ServerCredentials,
    /// The node that lists the work and the one that should mark it, if the next tick does the same work again without any fault.
    pub(crate) idle_mark: Option<(String, String)>,
    /// Whether the drill compares the user's own data.
    pub(crate) watches_data: bool,
}

/// A trigger that the drill starts.
#[derive(Clone, Debug)]
pub(crate) struct StartedTrigger {
    pub(crate) copy: usize,
    pub(crate) node: String,
    /// Its item or items, with `{run}`.
    pub(crate) event: Value,
}

impl Bundle {
    /// Fails if the user's headers have no place, or if it is unclear which credential a node gets.
    pub(crate) fn new(workflows: &WorkflowSet, case: &Case) -> Result<Self, String> {
        let started = [vec![(case.workflow, case.trigger.clone())], case.sweepers.clone()].concat();
        let live = live_nodes(workflows, &started);
        let bundled: Vec<usize> = live.iter().map(|(workflow, _)| *workflow).collect();
        let copies = live
            .iter()
            .map(|(workflow, nodes)| WorkingCopy::new(workflows, case, *workflow, nodes, &bundled));
        let mut bundle = Self {
            copies: copies.collect(),
            triggers: Vec::new(),
            trigger_kind: workflows.trigger_kind(workflows.graph(case.workflow).get(&case.trigger)),
            types: Arc::clone(&workflows.types),
            credentials: ServerCredentials::default(),
            idle_mark: None,
            watches_data: workflows.watches_data,
        };
        bundle.pass_on_read_fields();
        let given = &workflows.given[case.workflow];
        bundle.choose_credentials(workflows, &given.source.credentials)?;
        let own_event = given.source.event.as_ref().filter(|_| case.takes_event);
        for (at, (workflow, node)) in started.into_iter().enumerate() {
            let copy = bundled.iter().position(|known| *known == workflow).unwrap_or_default();
            let event = bundle.copies[copy].event(
                &node,
                if at == 0 {
                    own_event
                } else {
                    workflows.sweep_event.as_ref()
                },
            );
            bundle.triggers.push(StartedTrigger { copy, node, event });
        }
        let is_webhook = bundle.trigger().is("webhook");
        if let Some(headers) = bundle.triggers[0].event["headers"]
            .as_object_mut()
            .filter(|_| is_webhook)
        {
            for (name, value) in &given.source.headers {
                headers.insert(name.to_ascii_lowercase(), json!(value));
            }
        } else if !given.source.headers.is_empty() && !given.has_webhook() && workflows.given.len() == 1 {
            return Err(format!("-H is for a Webhook node, but \"{}\" starts it", case.trigger));
        }
        bundle.seed_lists();
        Ok(bundle)
    }

    /// Chooses the user's credentials for the nodes that reach a real server. A trigger does not, because a webhook replaces it.
    fn choose_credentials(&mut self, workflows: &WorkflowSet, given: &[Value]) -> Result<(), String> {
        for (at, WorkingCopy { graph, .. }) in self.copies.iter().enumerate() {
            for node in graph
                .nodes
                .iter()
                .filter(|node| !node.is_disabled() && !self.types.is_trigger(node))
            {
                let mut place = in_quotes(node.name());
                if at > 0 {
                    place += &format!(" of the workflow {}", in_quotes(&graph.name));
                }
                for kind in workflows.servers_of(node) {
                    self.credentials
                        .add(given, at, node, &kind)
                        .map_err(|problem| format!("{place} {problem}"))?;
                }
            }
        }
        Ok(())
    }

    /// Lets each node that calls a sub-workflow ask for the fields that the sub-workflow reads.
    fn pass_on_read_fields(&mut self) {
        for at in (0..self.copies.len()).rev() {
            for (caller, callee) in self.copies[at].calls.clone() {
                let callee = &self.copies[callee];
                let trigger = callee.triggers_for_callers().next();
                if let Some(trigger) = trigger.filter(|_| !is_added_by_fix(self.copies[at].graph.get(&caller))) {
                    let item = callee.item(trigger);
                    self.copies[at].graph.passed_on.insert(caller, item);
                }
            }
        }
    }

    /// Gives a poller its item, and rows to each node that lists the work of a schedule or of a person.
    fn seed_lists(&mut self) {
        let StartedTrigger {
            node: trigger, event, ..
        } = &self.triggers[0];
        let WorkingCopy {
            graph,
            samples,
            target_writes,
            ..
        } = &mut self.copies[0];
        match self.trigger_kind {
            TriggerKind::Poller => return samples.let_poll(graph.get(trigger), event),
            TriggerKind::Sender | TriggerKind::Caller => return,
            TriggerKind::Schedule | TriggerKind::Person => {}
        }
        let guards = Guards {
            graph,
            types: &self.types,
        };
        let is_target = |node: &str| target_writes.iter().any(|target| target == node);
        let behind = graph.reachable_without_errors(trigger);
        let mut lists: Vec<_> = graph.names().filter(|name| behind.contains(name)).collect();
        lists.retain(|name| Samples::lists(&self.types, graph.get(name)) && !guards.is_log(name));
        lists.retain(|name| graph.reachable_from(name).into_iter().any(is_target));
        for name in &lists {
            // A later list may name what is done already, so only the first gets rows now.
            if !lists.iter().any(|other| graph.reaches(other, name)) {
                samples.let_find(guards, name, &is_target);
            }
        }
    }

    /// Takes the event, the seeds and the sample items of the workflow of which this is a repair. Only fields that the original does not
    /// read are added to them.
    pub(crate) fn take_inputs_of(&mut self, original: &Self) {
        let take = |own: &mut Value, theirs: &Value| {
            let more = std::mem::replace(own, theirs.clone());
            merge(own, more);
        };
        take(&mut self.triggers[0].event, &original.triggers[0].event);
        for copy in &mut self.copies {
            let Some(theirs) = original.copies.iter().find(|other| other.workflow == copy.workflow) else {
                continue;
            };
            copy.samples.take_rows_of(&theirs.samples);
            for (node, item) in &mut copy.stubs {
                theirs.stubs.get(node).into_iter().for_each(|theirs| take(item, theirs));
            }
        }
    }

    /// Takes a node for a read once its sub-workflow has turned out to write nothing.
    pub(crate) fn drop_idle_calls(&mut self) {
        let has_write = |callee: &WorkingCopy| {
            let mut triggers = callee.triggers_for_callers();
            triggers.any(|trigger| callee.writes.iter().any(|write| callee.graph.reaches(trigger, write)))
        };
        let is_writing: Vec<bool> = self.copies.iter().map(has_write).collect();
        for WorkingCopy {
            calls,
            writes,
            target_writes,
            ..
        } in &mut self.copies
        {
            writes.retain(|write| calls.get(write).is_none_or(|callee| is_writing[*callee]));
            target_writes.retain(|target| writes.contains(target));
        }
    }

    pub(crate) fn trigger(&self) -> &Node {
        self.copies[0].graph.get(&self.triggers[0].node)
    }

    pub(crate) fn sweepers(&self) -> &[StartedTrigger] {
        &self.triggers[1..]
    }

    /// Iterates over the sweepers that the owner has built. That of the claims never writes.
    pub(crate) fn own_sweepers(&self) -> impl Iterator<Item = &StartedTrigger> {
        let sweepers = self.sweepers().iter();
        sweepers.filter(|sweeper| !is_claims_sweeper(&self.copies[sweeper.copy].graph, &sweeper.node))
    }

    /// Iterates over the nodes of all copies that are neither disabled nor stubbed.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.copies.iter().flat_map(|copy| {
            let nodes = copy.graph.nodes.iter();
            nodes.filter(|node| !node.is_disabled() && !copy.stubs.contains_key(node.name()))
        })
    }

    pub(crate) fn changes(&self) -> impl Iterator<Item = &Change> {
        self.copies.iter().flat_map(|copy| &copy.changes)
    }

    pub(crate) fn guards(&self, copy: usize) -> Guards<'_> {
        self.copies[copy].guards(&self.types)
    }

    pub(crate) fn node_rows(&self) -> Vec<NodeRows> {
        self.copies
            .iter()
            .flat_map(|copy| copy.samples.node_rows(&copy.graph))
            .collect()
    }

    pub(crate) fn has_writes(&self) -> bool {
        self.copies.iter().any(|copy| !copy.writes.is_empty())
    }

    pub(crate) fn has_error_handler(&self) -> bool {
        self.copies.iter().any(|copy| copy.error_handler.is_some())
    }

    /// Returns whether anything starts the job a second time without a person.
    pub(crate) fn runs_again(&self) -> bool {
        matches!(self.trigger_kind, TriggerKind::Sender | TriggerKind::Schedule)
            || self.own_sweepers().next().is_some()
            || self.has_error_handler()
    }

    /// Returns whether the sender gets the response only when the workflow says so, and thus learns of a failure.
    pub(crate) fn reports_errors(&self) -> bool {
        let mode = self.trigger().parameters()["responseMode"].as_str();
        self.trigger().is("webhook") && matches!(mode, Some("lastNode" | "responseNode"))
    }
}

/// Returns the workflows that can run because of these triggers, each with its nodes that can.
fn live_nodes(workflows: &WorkflowSet, started: &[Place]) -> Vec<(usize, BTreeSet<String>)> {
    let mut live: Vec<(usize, BTreeSet<String>)> = Vec::new();
    let mut next: Vec<Place> = started.iter().rev().cloned().collect();
    while let Some(trigger) = next.pop() {
        for (at, node) in workflows.behind(&trigger) {
            let name = node.name().to_owned();
            if let Some((_, nodes)) = live.iter_mut().find(|(known, _)| *known == at) {
                nodes.insert(name);
            } else {
                live.push((at, BTreeSet::from([name])));
                next.extend(workflows.error_handler(at));
            }
        }
    }
    live
}
