//! What a drill knows of its workflow: which node made a call, what follows a failure, and how the copy was set up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use time::OffsetDateTime;

use super::bundle::Bundle;
use super::claims::{is_claim_node, stops_after_error, uses_claims};
use super::copy::{RETRY_PAUSE, SHORT_TIMEOUT, Variant};
use super::execution::Execution;
use super::flow::{continues, kind, name, service, short_kind};
use super::node_type::asks_model;
use super::plan::Origin;
use super::repair::Site;
use super::store::{is_unseen, keeps_history, uses_server};
use super::workflow::NodeRole;
use crate::terminal::printable;

#[derive(Debug)]
pub(crate) struct Insight {
    pub(super) bundle: Bundle,
    /// Whether the mocks are reset and seeded before each run.
    pub(crate) resets: bool,
    /// The executions of each run.
    history: Mutex<BTreeMap<String, Vec<Execution>>>,
    variants: Mutex<Vec<Variant>>,
}

/// A node of one member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Node<'i> {
    pub(super) member: usize,
    pub(super) json: &'i Value,
}

impl Node<'_> {
    pub(crate) fn name(&self) -> &str {
        name(self.json)
    }

    /// Returns whether the copy can shorten its timeout.
    pub(crate) fn has_timeout(&self) -> bool {
        service(self.json) == "httpRequest"
    }
}

/// Writes the name of a node for a sentence.
pub(super) fn quoted(name: &str) -> String {
    format!("\"{}\"", printable(name))
}

fn listed<'n>(names: impl Iterator<Item = &'n str>) -> String {
    names.map(quoted).collect::<Vec<_>>().join(", ")
}

impl Insight {
    pub(super) fn new(bundle: Bundle, resets: bool) -> Self {
        Self {
            bundle,
            resets,
            history: Mutex::default(),
            variants: Mutex::default(),
        }
    }

    pub(super) fn history(&self) -> MutexGuard<'_, BTreeMap<String, Vec<Execution>>> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note(&self, run: &str, executions: Vec<Execution>) {
        self.history().insert(run.to_owned(), executions);
    }

    pub(super) fn note_variant(&self, variant: &Variant) {
        self.variants
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(variant.clone());
    }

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
        let is_tool = self
            .all_at(time)
            .iter()
            .any(|node| self.bundle.members[node.member].flow.connections[node.name()]["ai_tool"].is_array());
        let role = |node: Node<'_>| NodeRole {
            name: node.name().to_owned(),
            retries: node.json["retryOnFail"] == true,
            is_tool,
        };
        self.nodes_at(time).into_iter().map(role).collect()
    }

    /// Returns whether a clock starts the workflow again in any case.
    pub(crate) fn ticks(&self) -> bool {
        self.bundle.origin == Origin::Clock
    }

    /// Returns what the trigger is called in a warning about a second start, if a person or n8n may cause one.
    pub(crate) fn starter(&self) -> &'static str {
        match self.bundle.origin {
            Origin::Clock => "the schedule fires",
            Origin::Poller => "the poller delivers the item",
            Origin::Person => "a person starts it",
            Origin::Caller | Origin::Sender => "it is called",
        }
    }

    /// Iterates over the names of the sweepers' triggers.
    pub(crate) fn sweepers(&self) -> impl Iterator<Item = &str> {
        self.bundle.entries[1..].iter().map(|entry| entry.node.as_str())
    }

    /// Iterates over the names of those that the owner has built.
    pub(crate) fn own_sweepers(&self) -> impl Iterator<Item = &str> {
        self.bundle.own_sweepers().map(|entry| entry.node.as_str())
    }

    /// Returns whether a sweeper has asked for a person in a run, by a Stop and Error.
    pub(crate) fn has_sweeper_alerted(&self, run: &str) -> bool {
        let alerts = |execution: &Execution| {
            let failed = execution
                .failed
                .as_ref()
                .and_then(|node| self.bundle.members[execution.member].flow.node(node));
            let mut sweepers = self.bundle.entries[1..].iter();
            failed.is_some_and(|node| service(node) == "stopAndError")
                && sweepers.any(|entry| entry.member == execution.member && execution.ran(&entry.node))
        };
        self.history()
            .get(run)
            .is_some_and(|executions| executions.iter().any(alerts))
    }

    /// Returns whether a sub-workflow has failed in a run while no caller waited for it. n8n then runs its error workflow, as for any other.
    pub(crate) fn has_detached_failure(&self, run: &str) -> bool {
        let is_it = |one: &Execution| one.is_detached && matches!(one.status.as_str(), "error" | "crashed");
        self.history().get(run).is_some_and(|all| all.iter().any(is_it))
    }

    /// Returns the name of a node if it is in the drilled workflow.
    pub(crate) fn own_name(node: Node<'_>) -> Option<String> {
        (node.member == 0).then(|| node.name().to_owned())
    }

    /// Returns where the drilled workflow makes the call of this time. That of a tool is its agent, because only the agent has items.
    pub(crate) fn site_at(&self, time: OffsetDateTime) -> Option<Site> {
        let (write, all, member) = (
            *self.nodes_at(time).first()?,
            self.all_at(time),
            &self.bundle.members[0],
        );
        let is_tool =
            |node: &Node<'_>| self.bundle.members[node.member].flow.connections[node.name()]["ai_tool"].is_array();
        let callers = all
            .iter()
            .filter(|node| member.calls.contains_key(node.name()) && !is_claim_node(node.json));
        let agents = all.iter().filter(|node| kind(node.json).contains("langchain"));
        let places: Vec<_> = match all.iter().find(|node| is_tool(node)) {
            // An agent of the third version pauses while its tool runs.
            Some(tool) => agents.chain(callers).copied().chain(self.agent_of(*tool)).collect(),
            None => [&write]
                .into_iter()
                .chain(callers)
                .copied()
                .chain(self.starter_of(write))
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
                write: Self::own_name(write).filter(|_| !all.iter().any(is_tool)),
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

    /// Returns the nodes of the drilled workflow that have made one item of several, and are not just a filter.
    pub(crate) fn mergers(&self) -> BTreeSet<String> {
        let (flow, history) = (&self.bundle.members[0].flow, self.history());
        let may_merge = |node: &&Value| {
            node["executeOnce"] == true
                || matches!(
                    service(node),
                    "code" | "function" | "aggregate" | "summarize" | "itemLists"
                )
        };
        let has_merged = |node: &&Value| {
            history
                .values()
                .flatten()
                .filter(|execution| execution.member == 0)
                .any(|execution| {
                    let most = |node: &str| execution.items.get(node).and_then(|all| all.iter().copied().max());
                    // The last run of Loop Over Items gives all items, and its body only a batch.
                    let mut before = flow
                        .before(name(node))
                        .into_iter()
                        .filter(|before| !flow.leads(name(node), before));
                    most(name(node)) == Some(1) && before.any(|before| most(before) > Some(1))
                })
        };
        flow.nodes
            .iter()
            .filter(may_merge)
            .filter(has_merged)
            .map(|node| name(node).to_owned())
            .collect()
    }

    /// Returns the positions of its workflows among the given ones.
    pub(crate) fn workflows(&self) -> impl Iterator<Item = usize> {
        self.bundle.members.iter().map(|member| member.workflow)
    }

    /// Returns whether anything runs by itself after n8n was killed.
    pub(crate) fn resumes_after_kill(&self) -> bool {
        let has_handler = self.bundle.members.iter().any(|member| member.error_handler.is_some());
        self.ticks() || self.bundle.reports_errors() || self.sweepers().next().is_some() || has_handler
    }

    /// Returns whether it may hold a claim that expires while a call waits.
    pub(crate) fn uses_server(&self) -> bool {
        self.bundle.nodes().any(uses_server)
    }

    /// Returns whether what the workflow does may depend on the time between two events: a key may have the time in it, or a claim may expire.
    pub(crate) fn may_read_clock(&self) -> bool {
        let reads_clock = |node: &Value| {
            let parameters = if uses_claims(node) || is_claim_node(node) {
                String::new()
            } else {
                node["parameters"].to_string()
            };
            ["$now", "$today", "Date", "time", "Time", "NOW(", "now("]
                .iter()
                .any(|word| parameters.contains(word))
        };
        self.uses_server() || self.bundle.nodes().any(reads_clock)
    }

    /// Returns whether one error status of the call of this time may lead elsewhere than another. Retry On Fail takes all alike, and a
    /// model's SDK does not.
    pub(crate) fn may_read_status(&self, time: OffsetDateTime) -> bool {
        let sees_error = |node: &Node<'_>| {
            let member = &self.bundle.members[node.member];
            let has_record = member
                .flow
                .outputs(node.name())
                .concat()
                .into_iter()
                .filter_map(|next| member.flow.node(next))
                .any(stops_after_error);
            (continues(node.json) && !has_record)
                || member.error_handler.is_some()
                || node.json["parameters"].to_string().contains("neverError")
                || kind(node.json).contains("langchain")
                || service(node.json) == "code"
        };
        let nodes = self.all_at(time);
        nodes.is_empty() || nodes.iter().any(sees_error)
    }

    /// Returns the kind of `--assume` that the node of a call is known to be. An update is none, because it may append a text or a comment.
    pub(crate) fn known_kind_at(&self, time: OffsetDateTime) -> Option<&'static str> {
        let [node] = <[Node<'_>; 1]>::try_from(self.nodes_at(time)).ok()?;
        let operation = self.bundle.types.text(node.json, "operation");
        let reads = ["get", "search", "list", "find", "lookup"]
            .iter()
            .any(|verb| operation.starts_with(verb));
        asks_model(node.json)
            .then_some("repeatable")
            .or(reads.then_some("read-only"))
    }

    /// Returns whether two aligned executions race inside one node, where one of them wins now and then.
    pub(crate) fn races_inside_node(&self) -> bool {
        self.bundle.nodes().any(keeps_history)
    }

    /// Returns the copy for two executions at once.
    pub(crate) fn aligned(&self) -> Variant {
        if self.bundle.nodes().any(is_unseen) {
            Variant::Aligned
        } else {
            Variant::Plain
        }
    }

    /// Returns how the copy differs from the file besides its listed changes, each sentence with its label.
    pub(crate) fn remarks(&self) -> Vec<(&'static str, String)> {
        let with = |is: &dyn Fn(&Value) -> bool| listed(self.bundle.nodes().filter(|node| is(node)).map(name));
        let variants = self.variants.lock().unwrap_or_else(PoisonError::into_inner);
        let is_impatient = |node: &Value| variants.contains(&Variant::Impatient(name(node).to_owned()));
        let copy = [
            (
                listed(self.bundle.entries.iter().map(|entry| entry.node.as_str())),
                "activated, with the event from ackdrop:".to_owned(),
            ),
            (
                with(&|node| node["retryOnFail"] == true),
                format!("{RETRY_PAUSE} ms between tries:"),
            ),
            (
                with(&is_impatient),
                format!("a timeout of {SHORT_TIMEOUT} ms while its response is held:"),
            ),
            (
                with(&|node| variants.contains(&Variant::Aligned) && is_unseen(node)),
                "two executions aligned before:".to_owned(),
            ),
        ];
        let copy: Vec<_> = copy
            .iter()
            .filter(|(nodes, _)| !nodes.is_empty())
            .map(|(nodes, what)| format!("{what} {nodes}"))
            .collect();
        let counts = self.bundle.members.iter().flat_map(|member| member.samples.counts());
        let seeded: Vec<_> = counts
            .map(|(node, rows)| format!("{rows} for {}", quoted(node)))
            .collect();
        let seeded = match self.resets {
            _ if seeded.is_empty() => String::new(),
            true => format!("sample items in each scenario: {}", seeded.join(", ")),
            false => {
                "nothing on a server that others may use. Without --url and ACKDROP_URL, the mocks get sample items"
                    .to_owned()
            }
        };
        vec![("Copy", copy.join("; ")), ("Seeded", seeded)]
    }
}
