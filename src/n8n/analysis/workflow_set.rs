//! All workflows that a drill was given, and how they call each other.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use crate::drill::target::JobCommand;
use crate::n8n::model::{Change, GivenWorkflow, Graph, Node, NodeTypes, TriggerKind, is_moved_tool, only_keeps_claims};

/// A node of one of the workflows: the position of that workflow, and the node's name.
pub(crate) type Place = (usize, String);

/// All given workflows, as far as they can be made ready without a run.
#[derive(Debug)]
pub(crate) struct WorkflowSet {
    pub(crate) given: Vec<GivenWorkflow>,
    /// Each workflow after the changes that its file shows to be needed, with those changes.
    pub(crate) graphs: Vec<(Graph, Vec<Change>)>,
    pub(crate) types: Arc<NodeTypes>,
    /// The types of credentials that are for servers without a mock.
    pub(crate) servers: BTreeSet<String>,
    /// The event for a sweeper.
    pub(crate) sweep_event: Option<Value>,
    /// Whether the drill compares the user's own data, so that a write need not go to a mock.
    pub(crate) watches_data: bool,
    /// The command of `--setup`. Without it, a run before the drill might not find its user or order.
    pub(crate) job_setup: Option<JobCommand>,
}

/// The trigger that a node calls.
pub(crate) struct Callee {
    pub(crate) trigger: Place,
    /// Whether it is the node's own workflow only because the one that it names was not given.
    pub(crate) is_assumed: bool,
}

impl WorkflowSet {
    pub(crate) fn graph(&self, workflow: usize) -> &Graph {
        &self.graphs[workflow].0
    }

    /// Iterates over the types of credential that a node needs for servers without a mock.
    pub(crate) fn servers_of(&self, node: &Node) -> impl Iterator<Item = String> {
        let kinds = self.types.credentials(node).into_iter();
        kinds.filter(|kind| self.servers.contains(kind))
    }

    /// Returns whether a node writes to a mocked service.
    pub(crate) fn writes(&self, node: &Node) -> bool {
        self.types.writes(node) && self.servers_of(node).next().is_none()
    }

    pub(crate) fn trigger_kind(&self, trigger: &Node) -> TriggerKind {
        self.types.trigger_kind(trigger)
    }

    /// Returns the first enabled node of a type in a workflow.
    fn first_of_type(&self, workflow: usize, short_type: &str) -> Option<Place> {
        let mut nodes = self.graph(workflow).nodes.iter();
        let found = nodes.find(|node| node.is(short_type) && !node.is_disabled())?;
        Some((workflow, found.name().to_owned()))
    }

    pub(crate) fn callee(&self, workflow: usize, node: &Node) -> Option<Callee> {
        if !node.calls_workflow() {
            return None;
        }
        if let Some(trigger) = self.named_callee(workflow, node) {
            return Some(Callee {
                trigger,
                is_assumed: false,
            });
        }
        let (graph, trigger) = (
            self.graph(workflow),
            self.first_of_type(workflow, "executeWorkflowTrigger")?,
        );
        let would_recur = graph.reaches(&trigger.1, node.name()) && !is_moved_tool(graph, node.name());
        let is_likely = self.given[workflow].source.mends && !would_recur && !only_keeps_claims(graph, &trigger.1);
        is_likely.then_some(Callee {
            trigger,
            is_assumed: true,
        })
    }

    /// Finds the workflow that a node names, by its id and then by its name.
    fn named_callee(&self, workflow: usize, node: &Node) -> Option<Place> {
        let (id, name) = (
            node.text("workflowId"),
            &node.parameters()["workflowId"]["cachedResultName"],
        );
        let trigger_of = |at: usize| self.first_of_type(at, "executeWorkflowTrigger");
        if id.contains("$workflow.id") {
            return trigger_of(workflow);
        }
        // Of several files with one id or name, the node's own comes first.
        let all = || [workflow].into_iter().chain(0..self.graphs.len());
        let by_id = all().filter(|at| !id.is_empty() && self.graph(*at).id == id);
        let by_name = all().filter(|at| *name == self.graph(*at).name);
        by_id.chain(by_name).find_map(trigger_of)
    }

    /// Returns the trigger that runs when a workflow fails.
    pub(crate) fn error_handler(&self, workflow: usize) -> Option<Place> {
        let id = self.graph(workflow).error_workflow();
        let named = (0..self.graphs.len()).find(|at| !id.is_empty() && self.graph(*at).id == id);
        self.first_of_type(named.unwrap_or(workflow), "errorTrigger")
    }

    /// Returns a node and all that can run because of it, also in sub-workflows. Each has the position of its workflow.
    pub(crate) fn behind(&self, (workflow, start): &Place) -> Vec<(usize, &Node)> {
        let (mut found, mut seen, mut next) = (Vec::new(), BTreeSet::new(), vec![(*workflow, start.clone())]);
        while let Some((at, start)) = next.pop() {
            let graph = self.graph(at);
            for name in graph.reachable_from(&start) {
                if let Some(node) = graph.node(name)
                    && seen.insert((at, node.name()))
                {
                    found.push((at, node));
                    next.extend(self.callee(at, node).map(|callee| callee.trigger));
                }
            }
        }
        found
    }

    /// Returns the triggers of a workflow that start by themselves. Disabled ones count if no other has work, because authors turn
    /// off the trigger of what they publish.
    pub(crate) fn own_triggers(&self, workflow: usize) -> Vec<&Node> {
        let graph = self.graph(workflow);
        let mut triggers: Vec<_> = graph.nodes.iter().filter(|node| self.types.is_trigger(node)).collect();
        triggers.retain(|node| self.trigger_kind(node) != TriggerKind::Caller);
        let has_work = |node: &&Node| !node.is_disabled() && !graph.outputs(node.name()).concat().is_empty();
        if triggers.iter().any(has_work) {
            triggers.retain(|node| !node.is_disabled());
        }
        triggers
    }

    /// Returns whether a trigger starts nothing that another does not.
    pub(crate) fn is_alias(&self, workflow: usize, trigger: &str, of: &str) -> bool {
        let [own, others] = [trigger, of].map(|start| self.graph(workflow).reachable_from(start));
        own.difference(&others).all(|node| *node == trigger)
    }

    /// Returns a workflow that calls this one, or has it as its error workflow.
    pub(crate) fn caller_of(&self, workflow: usize) -> Option<usize> {
        (0..self.graphs.len()).filter(|at| *at != workflow).find(|&at| {
            let nodes = self.graph(at).nodes.iter();
            let called = nodes.filter_map(|node| Some(self.callee(at, node)?.trigger));
            called
                .chain(self.error_handler(at))
                .any(|(callee, _)| callee == workflow)
        })
    }
}
