//! One workflow as a drill runs it: cut to the nodes that can run, with its stubs and samples.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::items::sample_item;
use super::seeds::Samples;
use crate::n8n::analysis::{Case, Guards, WorkflowSet, output_towards};
use crate::n8n::model::{Change, ChangeKind, Graph, Node, NodeTypes, is_claim_node, list, text};

/// The parameters that name a file in an item.
const FILE_PARAMETERS: [&str; 3] = ["binaryPropertyName", "inputDataFieldName", "dataPropertyName"];

#[derive(Clone, Debug)]
pub(crate) struct WorkingCopy {
    /// Its position among the given workflows.
    pub(crate) workflow: usize,
    pub(crate) graph: Graph,
    /// The names of the nodes that were cut. Expressions may ask whether they ran.
    pub(crate) idle: Vec<String>,
    /// The working copy that each node calls, by its position in the bundle.
    pub(crate) calls: BTreeMap<String, usize>,
    pub(crate) error_handler: Option<usize>,
    /// The nodes that write to a mock, themselves or through a sub-workflow.
    pub(crate) writes: Vec<String>,
    /// The requests that looked like writes and only read.
    pub(crate) queries: Vec<String>,
    /// The writes that the event should reach.
    pub(crate) target_writes: Vec<String>,
    /// The item that each stubbed node gives instead of running.
    pub(crate) stubs: BTreeMap<String, Value>,
    /// The item of each node that writes, and then cannot read the mock's response.
    pub(crate) completed: BTreeMap<String, Value>,
    pub(crate) samples: Samples,
    pub(crate) changes: Vec<Change>,
}

impl WorkingCopy {
    /// Cuts a workflow to these nodes. `bundled` has the workflow of each working copy of its bundle.
    pub(crate) fn new(
        workflows: &WorkflowSet,
        case: &Case,
        workflow: usize,
        live: &BTreeSet<String>,
        bundled: &[usize],
    ) -> Self {
        let position = |workflow: usize| bundled.iter().position(|known| *known == workflow);
        let (mut graph, mut changes) = workflows.graphs[workflow].clone();
        let idle = graph
            .names()
            .filter(|name| !live.contains(*name))
            .map(str::to_owned)
            .collect();
        graph.retain(live);
        changes.retain(|change| live.contains(&change.node));
        let (mut calls, mut writes, mut target_writes) = (BTreeMap::new(), Vec::new(), Vec::new());
        for node in &graph.nodes {
            let (name, mut involved) = (node.name(), vec![node]);
            if let Some(callee) = workflows.callee(workflow, node) {
                involved.extend(workflows.behind(&callee.trigger).into_iter().map(|(_, node)| node));
                calls.extend(position(callee.trigger.0).map(|copy| (name.to_owned(), copy)));
                if callee.is_assumed {
                    changes.push(Change::new(name, ChangeKind::CallsItself));
                }
            }
            if !is_claim_node(node) && involved.iter().any(|node| workflows.writes(node)) {
                writes.push(name.to_owned());
                if case
                    .reach
                    .as_ref()
                    .is_none_or(|wanted| involved.iter().any(|node| node.name() == wanted))
                {
                    target_writes.push(name.to_owned());
                }
            }
            if node.parameters()["operation"] == "sendAndWait" && !node.is_disabled() {
                changes.push(Change::new(name, ChangeKind::Approved));
            }
        }
        let error_handler = workflows
            .error_handler(workflow)
            .and_then(|(handler, _)| position(handler));
        if error_handler.is_none() && !graph.error_workflow().is_empty() {
            changes.push(Change::new(
                &graph.name,
                ChangeKind::WithoutErrorWorkflow(graph.error_workflow()),
            ));
        }
        Self {
            workflow,
            graph,
            idle,
            calls,
            error_handler,
            writes,
            target_writes,
            changes,
            queries: Vec::new(),
            stubs: BTreeMap::new(),
            completed: BTreeMap::new(),
            samples: Samples::default(),
        }
    }

    pub(crate) fn guards<'c>(&'c self, types: &'c NodeTypes) -> Guards<'c> {
        Guards {
            graph: &self.graph,
            types,
        }
    }

    pub(crate) fn is_write(&self, node: &str) -> bool {
        self.writes.iter().any(|write| write == node)
    }

    pub(crate) fn is_target(&self, node: &str) -> bool {
        self.target_writes.iter().any(|target| target == node)
    }

    /// Returns the output of a node behind which most of the target writes are.
    pub(crate) fn output_to_targets(&self, node: &str) -> Option<usize> {
        output_towards(&self.graph, node, &|node| self.is_target(node))
    }

    /// Makes an item for a node that leads on to the target writes.
    pub(crate) fn item(&self, node: &str) -> Value {
        sample_item(&self.graph, node, &|node| self.is_target(node))
    }

    /// Returns the item of a trigger. What the user gives is the body of a webhook, and the whole item of any other trigger.
    pub(crate) fn event(&self, trigger: &str, given: Option<&Value>) -> Value {
        match given {
            Some(body) if self.graph.get(trigger).is("webhook") => {
                json!({"headers": {}, "params": {}, "query": {}, "body": body})
            }
            Some(event) => event.clone(),
            None => self.item(trigger),
        }
    }

    /// Iterates over the triggers by which other workflows call it.
    pub(crate) fn triggers_for_callers(&self) -> impl Iterator<Item = &str> {
        self.graph
            .nodes
            .iter()
            .filter(|node| node.is("executeWorkflowTrigger"))
            .map(Node::name)
    }

    /// Returns the names under which its nodes expect a file in an item.
    pub(crate) fn file_names(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::from(["data", "data0", "attachment_0", "file"].map(str::to_owned));
        for parameters in self.graph.nodes.iter().map(Node::parameters) {
            for object in list(&parameters["bodyParameters"]["parameters"]).chain([parameters]) {
                names.extend(FILE_PARAMETERS.iter().filter_map(|name| object.get(name)).map(text));
            }
        }
        names.retain(|name| !name.contains("{{"));
        names
    }
}
