//! Which node made a call, by the time at which it arrived.

use std::collections::BTreeSet;

use time::OffsetDateTime;

use super::analysis::WorkflowAnalysis;
use crate::drill::assumption::Assumed;
use crate::drill::observed::{CallOrigin, NodeRole};
use crate::n8n::model::{Node, asks_model, is_claim_node, stops_after_error};
use crate::n8n::prepare::has_timeout;

/// A node, with the position of its working copy in the bundle.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BundleNode<'b> {
    pub(crate) copy: usize,
    pub(crate) node: &'b Node,
}

impl<'b> BundleNode<'b> {
    pub(crate) fn name(self) -> &'b str {
        self.node.name()
    }

    /// Returns its name if it is in the drilled workflow.
    pub(crate) fn own_name(self) -> Option<String> {
        (self.copy == 0).then(|| self.name().to_owned())
    }
}

/// Where a call is made. Each name is that of a node in the drilled workflow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Site {
    pub(crate) trigger: String,
    /// The node behind the trigger: the write itself, the caller of its sub-workflow, or the agent whose tool it is.
    pub(crate) node: String,
    /// The write, unless it is a tool or in another workflow.
    pub(crate) write: Option<String>,
}

impl WorkflowAnalysis {
    pub(crate) fn node(&self, copy: usize, name: &str) -> Option<BundleNode<'_>> {
        let node = self.bundle.copies[copy].graph.node(name)?;
        Some(BundleNode { copy, node })
    }

    /// Returns all nodes that ran at a time: the one that made a call, its agent, and those that called its workflow.
    pub(crate) fn running_at(&self, time: OffsetDateTime) -> Vec<BundleNode<'_>> {
        let (history, mut found) = (self.history(), BTreeSet::new());
        for execution in history.all() {
            let runs = execution.runs.iter().filter(|run| (run.from..=run.to).contains(&time));
            found.extend(runs.map(|run| (execution.copy, &run.node)));
        }
        found
            .into_iter()
            .filter_map(|(copy, name)| self.node(copy, name))
            .collect()
    }

    /// Returns whether one run of a node lasted from one time to another.
    fn ran_from_to(&self, node: BundleNode<'_>, first: OffsetDateTime, last: OffsetDateTime) -> bool {
        let history = self.history();
        let mut runs = history.of_copy(node.copy).flat_map(|execution| &execution.runs);
        runs.any(|run| run.node == node.name() && run.from <= first && last <= run.to)
    }

    /// Returns the nodes that may have made the call of this time.
    pub(crate) fn callers_at(&self, time: OffsetDateTime) -> Vec<BundleNode<'_>> {
        let running = self.running_at(time);
        let calls_itself = |node: &BundleNode<'_>| {
            let (copy, name) = (&self.bundle.copies[node.copy], node.name());
            let helpers = copy.graph.helpers(name);
            let has_running_helper = running.iter().any(|other| helpers.contains(&other.name()));
            !has_running_helper && !copy.calls.contains_key(name) && !copy.stubs.contains_key(name)
        };
        let mut found: Vec<_> = running.iter().copied().filter(calls_itself).collect();
        // Within one millisecond, a node that calls nothing may have ended or begun.
        let is_write = |node: &BundleNode<'_>| self.bundle.copies[node.copy].is_write(node.name());
        if found.iter().any(is_write) {
            found.retain(is_write);
        }
        found
    }

    /// Describes the call of this time to the drill.
    pub(crate) fn origin(&self, time: OffsetDateTime) -> CallOrigin {
        let (running, callers) = (self.running_at(time), self.callers_at(time));
        // A model may call the sub-workflow of a node as its tool.
        let is_tool = running.iter().any(|node| self.is_tool(*node));
        let role = |caller: &BundleNode<'_>| NodeRole {
            name: caller.name().to_owned(),
            retries: caller.node.retries(),
            is_tool,
        };
        let only = callers.first().filter(|_| callers.len() == 1);
        CallOrigin {
            nodes: callers.iter().map(role).collect(),
            has_timeout: callers.iter().any(|caller| has_timeout(caller.node)),
            ignores_status: !running.is_empty() && !running.iter().any(|node| self.may_read_status(*node)),
            is_for_model: only.is_some_and(|caller| self.is_tool(*caller)),
            assumed: only.and_then(|caller| self.assumed_of(caller.node)),
            replaced_guard: self.replaced_guard(&callers),
        }
    }

    /// Returns whether one error status may lead elsewhere than another. Retry On Fail takes all alike, and a model's SDK does not.
    fn may_read_status(&self, BundleNode { copy, node }: BundleNode<'_>) -> bool {
        let copy = &self.bundle.copies[copy];
        let passes_error_on = node.continues_on_error() && !copy.graph.successors(node.name()).any(stops_after_error);
        passes_error_on
            || copy.error_handler.is_some()
            || node.mentions("neverError")
            || node.is_ai()
            || node.is("code")
    }

    /// Returns what the calls of a node are known to be. An update is not idempotent, because it may append a text or a comment.
    fn assumed_of(&self, node: &Node) -> Option<Assumed> {
        if asks_model(node) {
            return Some(Assumed::Repeatable);
        }
        self.bundle
            .types
            .operation(node)
            .is_lookup()
            .then_some(Assumed::ReadOnly)
    }

    fn is_tool(&self, node: BundleNode<'_>) -> bool {
        self.bundle.copies[node.copy].graph.is_tool(node.name())
    }

    /// Returns the node with Retry On Fail during one run of which both calls came.
    pub(crate) fn retrying_node(&self, first: OffsetDateTime, repeat: OffsetDateTime) -> Option<BundleNode<'_>> {
        let mut running = self.running_at(repeat).into_iter();
        running.find(|one| one.node.retries() && self.ran_from_to(*one, first, repeat))
    }

    /// Returns where the drilled workflow makes the call of this time. For a tool or a model that is its agent, because only the
    /// agent has items.
    pub(crate) fn site_at(&self, time: OffsetDateTime) -> Option<Site> {
        let (write, running) = (*self.callers_at(time).first()?, self.running_at(time));
        let own = &self.bundle.copies[0];
        let callers = running
            .iter()
            .filter(|one| own.calls.contains_key(one.name()) && !is_claim_node(one.node));
        let agents = running.iter().filter(|one| one.node.is_ai());
        let tool = running.iter().find(|node| self.is_tool(**node));
        let mut candidates: Vec<BundleNode<'_>> = Vec::new();
        if let Some(tool) = tool {
            candidates.extend(agents.chain(callers));
            // An agent of the third version pauses while its tool runs.
            candidates.extend(self.agent_of(*tool));
        } else {
            candidates.push(write);
            candidates.extend(callers);
            candidates.extend(self.starter_of(write));
            candidates.extend(agents);
        }
        candidates.retain(|node| node.copy == 0 && !own.graph.before(node.name()).is_empty());
        candidates.iter().find_map(|node| {
            let mut triggers = self.bundle.triggers.iter();
            let trigger =
                triggers.find(|trigger| trigger.copy == 0 && own.graph.reaches(&trigger.node, node.name()))?;
            Some(Site {
                trigger: trigger.node.clone(),
                node: node.name().to_owned(),
                write: write.own_name().filter(|_| tool.is_none()),
            })
        })
    }

    /// Returns the tool of the drilled workflow that made a call at one time, and was called anew for that of another. Of nested tools, it
    /// is the outer one.
    pub(crate) fn tool_called_again(&self, first: OffsetDateTime, repeat: OffsetDateTime) -> Option<String> {
        let mut tools = self.running_at(first);
        tools.retain(|node| node.copy == 0 && self.is_tool(*node) && !self.ran_from_to(*node, first, repeat));
        let calls = &self.bundle.copies[0].calls;
        let outer = tools
            .iter()
            .max_by_key(|tool| (!tool.node.is("agentTool"), calls.contains_key(tool.name())));
        outer?.own_name()
    }

    /// Returns the node that starts the sub-workflow of a write and does not wait for it, if only one has done so.
    fn starter_of(&self, write: BundleNode<'_>) -> Option<BundleNode<'_>> {
        let own = &self.bundle.copies[0];
        let mut starters = own.graph.nodes.iter().filter(|node| {
            node.parameters()["options"]["waitForSubWorkflow"] == false
                && own.calls.get(node.name()) == Some(&write.copy)
                && self.has_run(0, node.name())
        });
        let node = starters.next()?;
        starters.next().is_none().then_some(BundleNode { copy: 0, node })
    }

    /// Returns the agent of a tool, if it has only one.
    fn agent_of(&self, tool: BundleNode<'_>) -> Option<BundleNode<'_>> {
        let connections = &self.bundle.copies[tool.copy].graph.connections[tool.name()];
        let [agent] = &connections["ai_tool"][0].as_array()?[..] else {
            return None;
        };
        self.node(tool.copy, agent["node"].as_str()?)
    }
}
