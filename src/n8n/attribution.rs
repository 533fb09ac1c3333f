//! Which node made a call, by the time at which it arrived.

use std::collections::BTreeSet;

use serde_json::Value;
use time::OffsetDateTime;

use super::claims::is_claim_node;
use super::flow::{kind, name, short_kind};
use super::insight::{Insight, Node};
use super::repair::Site;
use super::workflow::NodeRole;

impl Insight {
    /// Returns all nodes that ran at a time: the one that made a call, its agent, and those that called its workflow.
    pub(super) fn all_at(&self, time: OffsetDateTime) -> Vec<Node<'_>> {
        let history = self.history();
        let runs = history
            .values()
            .flatten()
            .flat_map(|execution| execution.runs.iter().map(|run| (execution.member, run)));
        let found: BTreeSet<_> = runs
            .filter(|(_, run)| (run.from..=run.to).contains(&time))
            .map(|(member, run)| (member, &run.node))
            .collect();
        let node = |(member, name): (usize, &String)| {
            Some(Node {
                member,
                json: self.bundle.members[member].flow.node(name)?,
            })
        };
        found.into_iter().filter_map(node).collect()
    }

    /// Returns whether one run of a node lasted from one time to another.
    pub(super) fn ran_from_to(&self, node: Node<'_>, first: OffsetDateTime, last: OffsetDateTime) -> bool {
        let history = self.history();
        let mut runs = history
            .values()
            .flatten()
            .filter(|execution| execution.member == node.member)
            .flat_map(|execution| &execution.runs);
        runs.any(|run| run.node == node.name() && run.from <= first && last <= run.to)
    }

    /// Returns the nodes that may have made the call of this time.
    pub(crate) fn nodes_at(&self, time: OffsetDateTime) -> Vec<Node<'_>> {
        let all = self.all_at(time);
        let calls = |node: &Node<'_>| {
            let member = &self.bundle.members[node.member];
            let has_helper = member
                .flow
                .helpers(node.name())
                .iter()
                .any(|helper| all.iter().any(|other| other.name() == *helper));
            !has_helper && !member.calls.contains_key(node.name()) && !member.pins.contains_key(node.name())
        };
        let mut found: Vec<_> = all.iter().copied().filter(calls).collect();
        // Within one millisecond, a node that calls nothing may have ended or begun.
        let is_write = |node: &Node<'_>| {
            self.bundle.members[node.member]
                .writes
                .iter()
                .any(|write| write == node.name())
        };
        if found.iter().any(is_write) {
            found.retain(is_write);
        }
        found
    }

    pub(super) fn roles_at(&self, time: OffsetDateTime) -> Vec<NodeRole> {
        // A model may call the sub-workflow of a node as its tool.
        let is_tool = self.all_at(time).iter().any(|node| self.is_tool(node));
        let role = |node: Node<'_>| NodeRole {
            name: node.name().to_owned(),
            retries: node.json["retryOnFail"] == true,
            is_tool,
        };
        self.nodes_at(time).into_iter().map(role).collect()
    }

    fn is_tool(&self, node: &Node<'_>) -> bool {
        self.bundle.members[node.member].flow.connections[node.name()]["ai_tool"].is_array()
    }

    /// Returns whether a model's tool made a call by itself, so that only the model gets the response.
    pub(crate) fn is_tool_at(&self, time: OffsetDateTime) -> bool {
        matches!(&self.nodes_at(time)[..], [node] if self.is_tool(node))
    }

    /// Returns the name of a node if it is in the drilled workflow.
    pub(crate) fn own_name(node: Node<'_>) -> Option<String> {
        (node.member == 0).then(|| node.name().to_owned())
    }

    /// Returns where the drilled workflow makes the call of this time. That of a tool or a model is its agent, because only
    /// the agent has items.
    pub(crate) fn site_at(&self, time: OffsetDateTime) -> Option<Site> {
        let (write, all, member) = (
            *self.nodes_at(time).first()?,
            self.all_at(time),
            &self.bundle.members[0],
        );
        let callers = all
            .iter()
            .filter(|node| member.calls.contains_key(node.name()) && !is_claim_node(node.json));
        let agents = all.iter().filter(|node| kind(node.json).contains("langchain"));
        let places: Vec<_> = match all.iter().find(|node| self.is_tool(node)) {
            // An agent of the third version pauses while its tool runs.
            Some(tool) => agents.chain(callers).copied().chain(self.agent_of(*tool)).collect(),
            None => [&write]
                .into_iter()
                .chain(callers)
                .copied()
                .chain(self.starter_of(write))
                .chain(agents.copied())
                .collect(),
        };
        let places = places
            .iter()
            .filter(|node| node.member == 0 && !member.flow.before(node.name()).is_empty());
        let site = |node: &Node<'_>| {
            let mut entries = self.bundle.entries.iter();
            let entry = entries.find(|entry| entry.member == 0 && member.flow.leads(&entry.node, node.name()))?;
            Some(Site {
                trigger: entry.node.clone(),
                node: node.name().to_owned(),
                write: Self::own_name(write).filter(|_| !all.iter().any(|node| self.is_tool(node))),
            })
        };
        { places }.find_map(site)
    }

    /// Returns the tool of the drilled workflow that made a call at one time, and was called anew for that of another. Of nested tools, it
    /// is the outer one.
    pub(crate) fn tool_called_again(&self, first: OffsetDateTime, repeat: OffsetDateTime) -> Option<String> {
        let member = &self.bundle.members[0];
        let is_it = |node: &Node<'_>| {
            node.member == 0
                && member.flow.connections[node.name()]["ai_tool"].is_array()
                && !self.ran_from_to(*node, first, repeat)
        };
        let tools = self.all_at(first).into_iter().filter(is_it);
        let outer = tools.max_by_key(|node| {
            (
                short_kind(node.json) != "agentTool",
                member.calls.contains_key(node.name()),
            )
        });
        outer.map(|node| node.name().to_owned())
    }

    /// Returns the node that starts the sub-workflow of a write and does not wait for it, if only one has done so.
    fn starter_of(&self, write: Node<'_>) -> Option<Node<'_>> {
        let member = &self.bundle.members[0];
        let starts = |node: &&Value| {
            node["parameters"]["options"]["waitForSubWorkflow"] == false
                && member.calls.get(name(node)) == Some(&write.member)
                && self.has_run(0, name(node))
        };
        let [json] = member.flow.nodes.iter().filter(starts).collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Node { member: 0, json })
    }

    /// Returns the agent of a tool, if it has only one.
    fn agent_of(&self, tool: Node<'_>) -> Option<Node<'_>> {
        let flow = &self.bundle.members[tool.member].flow;
        let [agent] = &flow.connections[tool.name()]["ai_tool"][0].as_array()?[..] else {
            return None;
        };
        Some(Node {
            member: tool.member,
            json: flow.node(agent["node"].as_str()?)?,
        })
    }
}
