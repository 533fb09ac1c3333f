//! What a drill knows of its workflow: what its executions did, what follows a failure, and how the copy was set up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use time::OffsetDateTime;

use super::bundle::Bundle;
use super::claims::{is_claim_node, stops_after_error, uses_claims};
use super::copy::{RETRY_PAUSE, SHORT_TIMEOUT, Variant};
use super::execution::Execution;
use super::flow::{continues, kind, name, service};
use super::node_type::asks_model;
use super::plan::Origin;
use super::store::{is_unseen, keeps_history, uses_server};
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
        let mut remarks: Vec<_> = self.substitutions().map(|text| ("Credential", text.clone())).collect();
        remarks.extend([("Copy", copy.join("; ")), ("Seeded", seeded)]);
        remarks
    }

    /// Iterates over the sentences about credentials that are used in place of those that nodes name.
    pub(crate) fn substitutions(&self) -> impl Iterator<Item = &String> {
        self.bundle.credentials.substitutions.iter()
    }
}
