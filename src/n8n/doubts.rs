//! What a drill of the copy cannot say about the file: nodes that were replaced, found nothing or never ran.

use std::collections::BTreeSet;

use serde_json::Value;
use time::OffsetDateTime;

use super::bundle::Entry;
use super::change::{Change, ChangeKind};
use super::claims::{is_claim, is_claim_node, is_per_execution};
use super::execution::Execution;
use super::flow::{continues, name, service, text};
use super::insight::{Insight, Node, quoted};
use super::obstacles::root_of;
use super::store::{is_unexplained, uses_server};

impl Insight {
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
                    ChangeKind::Filled(_)
                        | ChangeKind::FixedValues(_)
                        | ChangeKind::GivenFiles
                        | ChangeKind::LoadsItems(_)
                        | ChangeKind::Forced
                        | ChangeKind::GoesOn(_)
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
                || (!member.queries.contains(&change.node)
                    && node.is_some_and(|node| self.bundle.types.writes(node) || super::plan::calls_workflow(node)));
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
                && (self.bundle.runs_again() || is_opaque)
                && !self.is_passed_by_repeats(*at, &change.node)
                && !self.is_behind_claim(*at, &change.node);
            // No event is chosen for the branch of a sub-workflow that was not given, because its writes are unknown.
            let is_missing = node.is_some_and(super::plan::calls_workflow)
                && member
                    .flow
                    .without_errors_from(&self.bundle.entries[0].node)
                    .contains(change.node.as_str());
            let has_run = is_missing || self.has_run(*at, &change.node) || member.flow.before(&change.node).is_empty();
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

    /// Returns whether a claim stands behind a node, and second runs have come to each write there. Then nothing depends on its guarding.
    fn is_passed_by_repeats(&self, at: usize, node: &str) -> bool {
        let member = &self.bundle.members[at];
        // An agent's memory or store can stop only what its agent could.
        let behind = member.flow.from(root_of(&member.flow, node).unwrap_or(node));
        let is_repeated = |write: &str| self.most_runs(at, self.claim_of(at, write).unwrap_or(write)) != 1;
        let is_claim_at = |node: &str| member.flow.node(node).is_some_and(is_claim);
        let mut writes = member.writes.iter().filter(|write| behind.contains(write.as_str()));
        behind
            .iter()
            .any(|node| is_claim_at(node) && self.most_runs(at, node) > 1)
            && writes.all(|write| is_repeated(write))
    }

    /// Returns whether second runs have been stopped by the claim of a node itself, or by those of all nodes that call it.
    fn is_behind_claim(&self, at: usize, node: &str) -> bool {
        let times_in = |executions: &Vec<Execution>| {
            let runs = executions
                .iter()
                .filter(|one| one.member == at)
                .flat_map(|one| &one.runs);
            let times = runs
                .filter(|run| run.node == node)
                .map(|run| run.from + (run.to - run.from) / 2);
            Some(times.collect::<Vec<_>>()).filter(|times| !times.is_empty())
        };
        // In the first run, no other execution runs at the same time.
        let times = self.history().values().find_map(times_in);
        let is_stopped = |time: OffsetDateTime| {
            let claim = self.site_at(time).and_then(|site| self.claim_of(0, &site.node));
            let is_for_events = |claim| !self.bundle.members[0].flow.node(claim).is_some_and(is_per_execution);
            claim.is_some_and(|claim| is_for_events(claim) && self.most_runs(0, claim) > 1)
        };
        times.is_some_and(|times| times.into_iter().all(is_stopped))
    }

    fn claim_of(&self, at: usize, write: &str) -> Option<&str> {
        let flow = &self.bundle.members[at].flow;
        let mut before = flow.before(write).into_iter().flat_map(|route| flow.before(route));
        before.find(|node| flow.node(node).is_some_and(is_claim))
    }

    /// Returns the most executions of one run in which a node ran.
    fn most_runs(&self, at: usize, node: &str) -> usize {
        let count = |all: &Vec<Execution>| all.iter().filter(|one| one.member == at && one.ran(node)).count();
        self.history().values().map(count).max().unwrap_or_default()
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
        let is_idle =
            !self.has_sweeper_claimed() && !sweepers.iter().any(|node| self.has_run(node.member, node.name()));
        let resend = sweepers
            .iter()
            .find(|node| is_idle && worker.iter().any(|write| is_like(node, write)))?;
        Some(format!(
            "The sweeper found no job, and {} may send one again. Set its age limit to 0 for the drill.",
            quoted(resend.name())
        ))
    }

    /// Returns whether a sweeper of the owner's has had a job, although a claim may have kept it from its write.
    pub(crate) fn has_sweeper_claimed(&self) -> bool {
        self.bundle.own_sweepers().any(|entry| {
            let flow = &self.bundle.members[entry.member].flow;
            flow.from(&entry.node)
                .into_iter()
                .any(|node| flow.node(node).is_some_and(is_claim) && self.has_run(entry.member, node))
        })
    }

    pub(super) fn has_run(&self, member: usize, node: &str) -> bool {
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
                if let Some(callee) = member.calls.get(node).filter(|_| !is_claim_node(json)) {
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
}
