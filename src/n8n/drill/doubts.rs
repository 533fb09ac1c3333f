//! What a drill of the working copy cannot say about the file: nodes that were replaced, found nothing or never ran.

use std::collections::BTreeSet;

use time::OffsetDateTime;

use super::analysis::WorkflowAnalysis;
use super::attribution::BundleNode;
use crate::drill::observed::ReplacedGuard;
use crate::drill::verdict::Doubt;
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{has_opaque_condition, uses_server};
use crate::n8n::model::{
    Change, ChangeKind, Execution, Node, TriggerKind, claim_of, is_claim, is_claim_node, is_per_execution,
    node_references, strings_in,
};
use crate::n8n::prepare::{StartedTrigger, WorkingCopy};

/// The error with which n8n fails an expression that names no node of its workflow.
const MISSING_NODE: &str = "Referenced node doesn't exist";
/// The parameters that say where a write goes.
const RECIPIENTS: [&str; 7] = ["toEmail", "sendTo", "toRecipients", "to", "chatId", "channelId", "url"];

/// A write that no scenario has reached, although no failure stands before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UnreachedWrite {
    pub(crate) node: String,
    /// Whether it has Retry On Fail.
    pub(crate) retries: bool,
}

impl WorkflowAnalysis {
    /// Iterates over all changes, each with the position of its working copy.
    fn changes(&self) -> impl Iterator<Item = (usize, &Change)> {
        let copies = self.bundle.copies.iter().enumerate();
        copies.flat_map(|(at, copy)| copy.changes.iter().map(move |change| (at, change)))
    }

    /// Returns the replaced node that may have stopped a repeat of a call by these nodes.
    pub(crate) fn replaced_guard(&self, callers: &[BundleNode<'_>]) -> Option<ReplacedGuard> {
        let mut guards = Vec::new();
        for (at, change) in self.changes().filter(|(_, change)| change.is_guard) {
            let copy = &self.bundle.copies[at];
            let follows_it =
                |caller: &BundleNode<'_>| caller.copy != at || copy.graph.reaches(&change.node, caller.name());
            let loops_back_to_it = |caller: &BundleNode<'_>| {
                let goes_on = caller.node.continues_on_error() && !caller.node.retries();
                caller.copy == at && goes_on && copy.graph.reaches(caller.name(), &change.node)
            };
            if copy.is_write(&change.node) || callers.is_empty() || callers.iter().any(follows_it) {
                guards.push(ReplacedGuard {
                    change: change.to_string(),
                    is_in_loop: callers.iter().any(loops_back_to_it),
                });
            }
        }
        guards.into_iter().max_by_key(|guard| guard.is_in_loop)
    }

    /// Returns why the file fails whatever its event is: a node that the drill had to get past reads one that does not exist.
    pub(crate) fn defect(&self) -> Option<String> {
        let mut failures = self
            .changes()
            .filter(|(_, change)| change.to_string().contains(MISSING_NODE));
        failures.find_map(|(at, change)| {
            let (graph, text) = (&self.bundle.copies[at].graph, change.to_string());
            let nodes: Vec<_> = graph.original_nodes().collect();
            let mut named = nodes.iter().filter(|node| text.contains(&in_quotes(node.name())));
            named.find_map(|node| {
                let mut read = strings_in(node.parameters()).into_iter().flat_map(node_references);
                let (missing, _) = read.find(|(name, _)| nodes.iter().all(|other| other.name() != *name))?;
                let [node, missing] = [node.name(), missing].map(in_quotes);
                Some(format!("{node} reads the node {missing}, which does not exist"))
            })
        })
    }

    /// Returns why a drill without a duplicate says nothing about the file: a guard, read or write was replaced, or never ran.
    pub(crate) fn doubt(&self) -> Option<Doubt> {
        if let Some((_, change)) = self.changes().find(|(at, change)| self.may_hide_duplicate(*at, change)) {
            return Some(Doubt::Replaced(format!("{change}.")));
        }
        let not_run = self.waiting_execution().or_else(|| self.unknown_list());
        not_run
            .map(Doubt::Replaced)
            .or_else(|| self.idle_mark().map(Doubt::MarkIgnored))
            .or_else(|| self.idle_resend().map(Doubt::Replaced))
    }

    fn may_hide_duplicate(&self, at: usize, change: &Change) -> bool {
        let (copy, name) = (&self.bundle.copies[at], change.node.as_str());
        let node = copy.graph.get(name);
        // No event is chosen for the branch of a sub-workflow that was not given, because its writes are unknown.
        let is_on_usual_way = node.calls_workflow()
            && copy
                .graph
                .reachable_without_errors(&self.bundle.triggers[0].node)
                .contains(name);
        if !is_on_usual_way && !self.has_run(at, name) && !copy.graph.before(name).is_empty() {
            return false;
        }
        let may_write =
            !copy.queries.contains(&change.node) && (self.bundle.types.writes(node) || node.calls_workflow());
        let is_of_unknown_type = matches!(change.kind, ChangeKind::LeftOut(_)) && node.is("noOp");
        is_of_unknown_type
            || (change.replaces_node() && (copy.is_write(name) || may_write))
            || self.is_needed_guard(at, change)
    }

    fn is_needed_guard(&self, at: usize, change: &Change) -> bool {
        let (graph, name) = (&self.bundle.copies[at].graph, change.node.as_str());
        if !change.is_guard && !matches!(change.kind, ChangeKind::FixedValues(_)) {
            return false;
        }
        // A guard only matters to a second run. But nobody knows what a database holds, or what a fork tests that reads no item.
        let is_opaque = uses_server(graph.get(name))
            || graph
                .original_nodes()
                .any(|own| own.name() == name && has_opaque_condition(&own));
        (self.bundle.runs_again() || is_opaque)
            && !self.is_passed_by_repeats(at, name)
            && !self.is_behind_claim(at, name)
    }

    /// Returns whether a claim stands behind a node, and second runs have come to each write there. Then nothing depends on its guarding.
    fn is_passed_by_repeats(&self, at: usize, node: &str) -> bool {
        let WorkingCopy { graph, writes, .. } = &self.bundle.copies[at];
        // An agent's memory or store can stop only what its agent could.
        let behind = graph.reachable_from(graph.root_of(node).unwrap_or(node));
        let mut writes = writes.iter().filter(|write| behind.contains(write.as_str()));
        behind
            .iter()
            .any(|node| is_claim(graph.get(node)) && self.most_runs(at, node) > 1)
            && writes.all(|write| self.most_runs(at, claim_of(graph, write).map_or(write, Node::name)) != 1)
    }

    /// Returns whether second runs have been stopped by the claim of a node itself, or by those of all nodes that call it.
    fn is_behind_claim(&self, at: usize, node: &str) -> bool {
        let graph = &self.bundle.copies[0].graph;
        let is_stopped = |time: &OffsetDateTime| {
            let claim = self.site_at(*time).and_then(|site| claim_of(graph, &site.node));
            claim.is_some_and(|claim| !is_per_execution(claim) && self.most_runs(0, claim.name()) > 1)
        };
        let times = self.times_in_first_run(at, node);
        !times.is_empty() && times.iter().all(is_stopped)
    }

    /// Returns when a node was at work in the first run that reached it. There, no other execution runs at the same time.
    fn times_in_first_run(&self, at: usize, node: &str) -> Vec<OffsetDateTime> {
        for executions in self.history().executions.values() {
            let runs = executions.iter().filter(|one| one.copy == at).flat_map(|one| &one.runs);
            let times: Vec<_> = runs
                .filter(|run| run.node == node)
                .map(|run| run.from + (run.to - run.from) / 2)
                .collect();
            if !times.is_empty() {
                return times;
            }
        }
        Vec::new()
    }

    /// Returns the most executions of one run in which a node ran.
    fn most_runs(&self, at: usize, node: &str) -> usize {
        let count = |all: &Vec<Execution>| all.iter().filter(|one| one.copy == at && one.ran(node)).count();
        self.history().executions.values().map(count).max().unwrap_or_default()
    }

    fn waiting_execution(&self) -> Option<String> {
        let history = self.history();
        let (at, node) = history
            .all()
            .find_map(|one| Some((one.copy, one.waiting.as_deref()?)))?;
        let copy = &self.bundle.copies[at];
        let blocks_write = copy.writes.iter().any(|write| copy.graph.reaches(node, write));
        blocks_write.then(|| {
            format!(
                "{} still waits for a person, so the writes behind it did not run.",
                in_quotes(node)
            )
        })
    }

    /// Returns the doubt about a schedule that takes its work from a service without a mock, and writes there too.
    fn unknown_list(&self) -> Option<String> {
        if self.bundle.trigger_kind != TriggerKind::Schedule {
            return None;
        }
        let guards = self.bundle.guards(0);
        let requests = guards.graph.nodes.iter().filter(|node| node.service() == "httpRequest");
        let name = requests.map(Node::name).find(|name| {
            let has_found = self
                .history()
                .all()
                .any(|execution| execution.productive.contains(*name));
            guards.reads_state(name) && !has_found && self.has_run(0, name)
        })?;
        Some(format!(
            "{} reads the work from a service without a mock, which forgets what was marked as done.",
            in_quotes(name)
        ))
    }

    fn idle_mark(&self) -> Option<String> {
        let (reader, mark) = self.bundle.idle_mark.as_ref()?;
        let check = match reader == mark {
            true => format!("{} remembers what it has passed on", in_quotes(reader)),
            false => format!("{} finds what {} writes", in_quotes(reader), in_quotes(mark)),
        };
        Some(format!(
            "Even without a fault, the next tick does the same work again. Check that {check}."
        ))
    }

    /// Returns the doubt about a sweeper that never had a job, and has a node that looks like the worker's own write.
    fn idle_resend(&self) -> Option<String> {
        let of_worker = self.writes_behind(&self.bundle.triggers[0]);
        let of_sweepers: Vec<_> = self
            .bundle
            .sweepers()
            .iter()
            .flat_map(|sweeper| self.writes_behind(sweeper))
            .collect();
        if self.has_sweeper_claimed() || of_sweepers.iter().any(|write| self.has_run(write.copy, write.name())) {
            return None;
        }
        let resend = of_sweepers
            .iter()
            .find(|resend| of_worker.iter().any(|write| self.may_resend(resend.node, write.node)))?;
        let name = in_quotes(resend.name());
        Some(format!(
            "The sweeper found no job, and {name} may send one again. Set its age limit to 0 for the drill."
        ))
    }

    fn writes_behind(&self, trigger: &StartedTrigger) -> Vec<BundleNode<'_>> {
        let copy = &self.bundle.copies[trigger.copy];
        let behind = copy
            .writes
            .iter()
            .filter(|write| copy.graph.reaches(&trigger.node, write));
        behind.filter_map(|write| self.node(trigger.copy, write)).collect()
    }

    /// Returns whether a node may send what another has sent. An alert does not: it goes to a fixed recipient of its own.
    fn may_resend(&self, node: &Node, original: &Node) -> bool {
        let [own, theirs] = [node, original].map(|node| RECIPIENTS.map(|parameter| node.text(parameter)).concat());
        let are_computed = own.contains("{{") && theirs.contains("{{") && !node.row().request;
        node.service() == original.service()
            && !self.bundle.types.operation(node).is_update()
            && (own == theirs || are_computed)
    }

    /// Returns whether a sweeper of the owner's has had a job, although a claim may have kept it from its write.
    pub(crate) fn has_sweeper_claimed(&self) -> bool {
        self.bundle.own_sweepers().any(|sweeper| {
            let graph = &self.bundle.copies[sweeper.copy].graph;
            let mut behind = graph.reachable_from(&sweeper.node).into_iter();
            behind.any(|node| is_claim(graph.get(node)) && self.has_run(sweeper.copy, node))
        })
    }

    pub(crate) fn unreached(&self) -> Vec<UnreachedWrite> {
        let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
        let mut next = vec![(0, self.bundle.triggers[0].node.as_str())];
        while let Some((at, start)) = next.pop() {
            let copy = &self.bundle.copies[at];
            for name in copy.graph.reachable_without_errors(start) {
                let node = copy.graph.get(name);
                if !seen.insert((at, name)) {
                    continue;
                }
                if let Some(&callee) = copy.calls.get(name).filter(|_| !is_claim_node(node)) {
                    next.extend(
                        self.bundle.copies[callee]
                            .triggers_for_callers()
                            .map(|trigger| (callee, trigger)),
                    );
                } else if copy.is_write(name) && !self.has_run(at, name) {
                    found.push(UnreachedWrite {
                        node: name.to_owned(),
                        retries: node.retries(),
                    });
                }
            }
        }
        found
    }
}
