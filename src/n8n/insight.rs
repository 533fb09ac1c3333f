//! What a drill knows of its workflow: which node made a call, what follows a failure, and how far the copy differs from the file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use time::OffsetDateTime;

use super::bundle::{Bundle, Entry};
use super::change::{Change, ChangeKind};
use super::copy::{RETRY_PAUSE, SHORT_TIMEOUT, Variant};
use super::execution::Execution;
use super::flow::{continues, name, service, text};
use super::plan::Origin;
use super::store::{is_unexplained, is_unseen, keeps_history, uses_server};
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

    fn history(&self) -> MutexGuard<'_, BTreeMap<String, Vec<Execution>>> {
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

    fn changes(&self) -> impl Iterator<Item = (usize, &Change)> {
        let members = self.bundle.members.iter().enumerate();
        members.flat_map(|(at, member)| member.changes.iter().map(move |change| (at, change)))
    }

    /// Returns whether equal calls may be equal only because their samples are.
    pub(crate) fn has_samples(&self) -> bool {
        let has = |member: &super::bundle::Member| {
            !member.pins.is_empty() || !member.completed.is_empty() || member.samples.counts().any(|(_, rows)| rows > 1)
        };
        let asks_model = self
            .bundle
            .nodes()
            .any(|node| super::flow::kind(node).contains("langchain") || service(node) == "openAi");
        self.bundle.members.iter().any(has)
            || asks_model
            || self.changes().any(|(_, change)| {
                matches!(
                    change.kind,
                    ChangeKind::Filled(_) | ChangeKind::FixedValues(_) | ChangeKind::Forced | ChangeKind::GoesOn(_)
                )
            })
    }

    /// Returns the replaced node that may have stopped a repeat of the call of this time, and whether it may even do so within one execution.
    pub(crate) fn replaced_guard_at(&self, time: OffsetDateTime) -> Option<(String, bool)> {
        let nodes = self.nodes_at(time);
        let is_before = |(member, change): &(usize, &Change)| {
            let flow = &self.bundle.members[*member].flow;
            self.bundle.members[*member].writes.contains(&change.node)
                || nodes.is_empty()
                || nodes
                    .iter()
                    .any(|node| node.member != *member || flow.leads(&change.node, node.name()))
        };
        let is_in_loop = |(member, change): &(usize, &Change)| {
            let flow = &self.bundle.members[*member].flow;
            nodes.iter().any(|node| {
                node.member == *member
                    && continues(node.json)
                    && node.json["retryOnFail"] != true
                    && flow.leads(node.name(), &change.node)
            })
        };
        let guard = self
            .changes()
            .filter(|(_, change)| change.is_guard)
            .filter(is_before)
            .max_by_key(is_in_loop)?;
        Some((guard.1.to_string(), is_in_loop(&guard)))
    }

    /// Returns why a drill without a duplicate says nothing about the file: a guard, read or write was replaced, or never ran.
    pub(crate) fn doubt(&self) -> Option<String> {
        let decides = |(at, change): &(usize, &Change)| {
            let member = &self.bundle.members[*at];
            let node = member.flow.node(&change.node);
            let is_write = member.writes.contains(&change.node)
                || node.is_some_and(|node| self.bundle.types.writes(node) || super::plan::calls_workflow(node));
            let is_unknown =
                matches!(change.kind, ChangeKind::LeftOut(_)) && node.is_some_and(|node| service(node) == "noOp");
            let is_replaced = matches!(
                change.kind,
                ChangeKind::Sampled(_) | ChangeKind::LeftOut(_) | ChangeKind::GoesOn(_)
            );
            // A guard only matters to a second run. But nobody knows what a database holds, or what a fork tests that reads no item.
            let is_opaque = node.is_some_and(uses_server)
                || member.flow.original["nodes"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|own| own["name"] == *change.node && is_unexplained(own));
            let is_guard = (change.is_guard || matches!(change.kind, ChangeKind::FixedValues(_)))
                && (self.bundle.runs_again() || is_opaque);
            let has_run = self.has_run(*at, &change.node) || member.flow.before(&change.node).is_empty();
            has_run && (is_guard || is_unknown || (is_replaced && is_write))
        };
        let replaced = self.changes().find(decides).map(|(_, change)| format!("{change}."));
        let waiting = || {
            let history = self.history();
            let execution = history
                .values()
                .flatten()
                .find(|execution| execution.waiting.is_some())?;
            let (member, node) = (&self.bundle.members[execution.member], execution.waiting.as_deref()?);
            let is_open = member.writes.iter().any(|write| member.flow.leads(node, write));
            is_open.then(|| {
                format!(
                    "{} still waits for a person, so the writes behind it did not run.",
                    quoted(node)
                )
            })
        };
        let idle_mark = self.bundle.idle_mark.as_ref().map(|(reader, mark)| {
            format!(
                "Even without a fault, the next tick does the same work again. Check that {} finds what {} writes.",
                quoted(reader),
                quoted(mark)
            )
        });
        replaced
            .or_else(waiting)
            .or_else(|| self.unknown_list())
            .or(idle_mark)
            .or_else(|| self.idle_resend())
    }

    /// Returns the doubt about a schedule that takes its work from a service without a mock, and writes there too.
    fn unknown_list(&self) -> Option<String> {
        let (member, guards) = (&self.bundle.members[0], self.bundle.guards(0));
        let is_unknown = |node: &&Value| {
            let is_empty = !self
                .history()
                .values()
                .flatten()
                .any(|execution| execution.productive.contains(name(node)));
            service(node) == "httpRequest" && guards.reads_state(name(node)) && is_empty && self.has_run(0, name(node))
        };
        let node = member.flow.nodes.iter().filter(|_| self.ticks()).find(is_unknown)?;
        Some(format!(
            "{} reads the work from a service without a mock, which forgets what was marked as done.",
            quoted(name(node))
        ))
    }

    /// Returns the doubt about a sweeper that never had a job, and has a node that looks like the worker's own write.
    fn idle_resend(&self) -> Option<String> {
        let writes = |entry: &Entry| {
            let member = &self.bundle.members[entry.member];
            let behind = member
                .writes
                .iter()
                .filter(|write| member.flow.leads(&entry.node, write));
            behind
                .filter_map(|write| {
                    Some(Node {
                        member: entry.member,
                        json: member.flow.node(write)?,
                    })
                })
                .collect::<Vec<_>>()
        };
        let (worker, sweepers) = (
            writes(&self.bundle.entries[0]),
            self.bundle.entries[1..].iter().flat_map(writes).collect::<Vec<_>>(),
        );
        // An alert goes to a fixed recipient of its own.
        let is_like = |one: &Node<'_>, other: &Node<'_>| {
            let places = ["toEmail", "sendTo", "toRecipients", "to", "chatId", "channelId", "url"];
            let [own, theirs] = [one, other].map(|node| {
                places
                    .iter()
                    .map(|place| text(&node.json["parameters"][place]))
                    .collect::<String>()
            });
            let is_update = self
                .bundle
                .types
                .text(one.json, "operation")
                .to_lowercase()
                .contains("up");
            service(one.json) == service(other.json)
                && !is_update
                && (own == theirs || (own.contains("{{") && theirs.contains("{{") && !one.has_timeout()))
        };
        let is_idle = !sweepers.iter().any(|node| self.has_run(node.member, node.name()));
        let resend = sweepers
            .iter()
            .find(|node| is_idle && worker.iter().any(|write| is_like(node, write)))?;
        Some(format!(
            "The sweeper found no job, and {} may send one again. Set its age limit to 0 for the drill.",
            quoted(resend.name())
        ))
    }

    fn has_run(&self, member: usize, node: &str) -> bool {
        self.history()
            .values()
            .flatten()
            .any(|execution| execution.member == member && execution.ran(node))
    }

    /// Returns the writes that no scenario has reached although no failure stands before them, each with whether it repeats by itself.
    pub(crate) fn unreached(&self) -> Vec<(String, bool)> {
        let mut found = Vec::new();
        let mut next = vec![(0, self.bundle.entries[0].node.as_str())];
        let mut seen = BTreeSet::new();
        while let Some((at, start)) = next.pop() {
            let member = &self.bundle.members[at];
            for node in member
                .flow
                .without_errors_from(start)
                .into_iter()
                .filter(|node| seen.insert((at, *node)))
            {
                let json = member.flow.node(node).unwrap_or(&Value::Null);
                if let Some(callee) = member.calls.get(node) {
                    let triggers = self.bundle.members[*callee]
                        .flow
                        .nodes
                        .iter()
                        .filter(|node| service(node) == "executeWorkflowTrigger");
                    next.extend(triggers.map(|trigger| (*callee, name(trigger))));
                } else if member.writes.iter().any(|write| write == node) && !self.has_run(at, node) {
                    found.push((node.to_owned(), json["retryOnFail"] == true));
                }
            }
        }
        found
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
