//! Which nodes may keep a second run from repeating a write, because they read what an earlier run has written.

use std::collections::BTreeSet;

use super::fork::is_fork;
use super::lineage::passes;
use super::stores::{Access, access, uses_unmocked_store};
use super::vendors::may_share_vendor;
use crate::n8n::model::{
    ForkKind, Graph, Node, NodeTypes, field_references, fields_of, is_added_by_fix, is_claim_node, list,
    node_references, strings_in, text,
};

/// Returns whether a fork decides by something other than its items and the time.
pub(crate) fn has_opaque_condition(node: &Node) -> bool {
    let known = ["json", "$now", "$today", "Date", "$runIndex", "$input", "$binary"];
    node.row().fork == Some(ForkKind::Conditions) && !node.mentions_any(&known)
}

/// Answers questions about the guards of one workflow.
#[derive(Clone, Copy)]
pub(crate) struct Guards<'g> {
    pub(crate) graph: &'g Graph,
    pub(crate) types: &'g NodeTypes,
}

impl<'g> Guards<'g> {
    fn access(self, node: &str) -> Access {
        access(self.types, self.graph.get(node))
    }

    /// Iterates over the other nodes that write what a node reads.
    pub(crate) fn writers(self, reader: &'g str) -> impl Iterator<Item = &'g str> {
        let read = self.access(reader);
        let others = self.graph.names().filter(move |other| read.reads && *other != reader);
        others.filter(move |other| {
            let written = self.access(other);
            written.writes && written.shares(&read)
        })
    }

    fn writing_nodes(self, reader: &'g str) -> impl Iterator<Item = &'g Node> {
        self.graph.nodes_named(self.writers(reader))
    }

    /// Returns whether a node asks a service about something that the same run has begun there, such as the state of a job.
    fn follows_up(self, node: &'g str) -> bool {
        let is_earlier = |writer: &str| self.graph.reaches(writer, node) && !self.graph.reaches(node, writer);
        !uses_unmocked_store(self.graph.get(node)) && self.writers(node).any(is_earlier)
    }

    /// Returns whether what a node gives can depend on an earlier run.
    pub(crate) fn reads_state(self, node: &'g str) -> bool {
        let own = self.access(node);
        own.reads && (own.writes || (self.writers(node).next().is_some() && !self.follows_up(node)))
    }

    /// Returns the nodes from whose results a node calculates: those that call or remember something, and triggers.
    pub(crate) fn sources(self, node: &'g str) -> BTreeSet<&'g str> {
        let (mut seen, mut found, mut next) = (BTreeSet::from([node]), BTreeSet::new(), vec![node]);
        while let Some(reader) = next.pop() {
            for source in self.direct_sources(reader, reader != node) {
                if !seen.insert(source) {
                    continue;
                }
                if self.is_origin(self.graph.get(source)) {
                    found.insert(source);
                } else {
                    next.push(source);
                }
            }
        }
        found
    }

    /// Returns the nodes whose items a node reads. `is_on_the_way` says that a later node reads its items, which may be its input.
    fn direct_sources(self, reader: &str, is_on_the_way: bool) -> Vec<&'g str> {
        let node = self.graph.get(reader);
        if is_claim_node(node) {
            return self.graph.before(reader);
        }
        let references = strings_in(node.parameters()).into_iter().flat_map(node_references);
        let named: BTreeSet<_> = references.map(|(name, _)| name).collect();
        let mut sources: Vec<_> = self.graph.names().filter(|name| named.contains(name)).collect();
        let makes_new_items = node.is("set") && !passes(self.graph, reader);
        let reads_input = (is_on_the_way && !makes_new_items)
            || sources.is_empty()
            || node.mentions_any(&["$input", "$json"])
            || field_references(node.parameters()).iter().any(|one| one.node.is_none());
        if reads_input {
            sources.extend(self.graph.before(reader));
        }
        sources
    }

    /// Returns whether a node's items come from outside the workflow.
    fn is_origin(self, node: &Node) -> bool {
        access(self.types, node).has_store()
            || self.types.is_trigger(node)
            || node.is_ai()
            || (node.is("executeWorkflow") && !is_claim_node(node))
    }

    /// Returns the first fork that decides by a node's result.
    pub(crate) fn fork_on(self, node: &'g str) -> Option<&'g str> {
        let mut forks = self.graph.nodes.iter().filter(|fork| is_fork(fork)).map(Node::name);
        forks.find(|fork| self.sources(fork).contains(node))
    }

    /// Returns whether a node reads from a service to which an earlier run may have written.
    fn is_lookup(self, name: &'g str) -> bool {
        let reader = self.graph.get(name);
        let may_write_there = |node: Node| {
            let is_opaque = node.row().calls_workflow || node.mentions("helpers.") || !self.types.knows(&node);
            (is_opaque || access(self.types, &node).writes)
                && !is_added_by_fix(&node)
                && may_share_vendor(reader, &node)
        };
        self.access(name).reads
            && !self.follows_up(name)
            && (uses_unmocked_store(reader) || self.graph.original_nodes().any(may_write_there))
    }

    /// Returns whether the real node might have stopped a second run that its replacement lets pass.
    pub(crate) fn may_guard(self, replaced: &'g str) -> bool {
        let Some(node) = self.graph.node(replaced) else {
            return false;
        };
        if self.reads_state(replaced) || node.is("executeWorkflow") || !self.types.knows(node) {
            return true;
        }
        if self.access(replaced).has_store() || node.is_ai() {
            return self.is_lookup(replaced) && self.fork_on(replaced).is_some();
        }
        let decides = is_fork(node) || self.graph.successors(replaced).any(is_fork);
        let mut sources = self.sources(replaced).into_iter();
        has_opaque_condition(node)
            || sources.any(|source| self.reads_state(source) || (decides && self.may_differ(source)))
    }

    /// Returns whether a node may give a second run something other than the first: it looks up, calls a workflow, or may have failed.
    fn may_differ(self, name: &'g str) -> bool {
        let node = self.graph.get(name);
        self.is_lookup(name) || node.is("executeWorkflow") || (self.access(name).writes && node.continues_on_error())
    }

    /// Returns whether a fork, a script or a comparison decides by a node's result.
    pub(crate) fn is_tested(self, node: &'g str) -> bool {
        let mut next = self.graph.successors(node);
        self.fork_on(node).is_some()
            || next.any(|next| matches!(next.short_type(), "code" | "merge" | "compareDatasets"))
    }

    /// Returns the columns that the workflow updates in the store that a node reads, such as `status`. They are empty in a new row.
    pub(crate) fn marks(self, reader: &'g str) -> Vec<String> {
        let updates = self
            .writing_nodes(reader)
            .filter(|node| self.types.operation(node).is_update());
        updates.flat_map(marked_columns).collect()
    }

    /// Returns whether a word occurs in a reader's own filter, or in a fork or a script behind it.
    pub(crate) fn is_filtered_by(self, reader: &'g str, word: &str) -> bool {
        let behind = self.graph.nodes_named(self.graph.reachable_from(reader));
        let mut filters = behind.filter(|node| node.name() == reader || is_fork(node) || node.is("code"));
        filters.any(|node| node.mentions(word))
    }

    /// Returns whether the workflow leaves out the items of a node that it has marked, moved or deleted.
    pub(crate) fn skips_marked(self, reader: &'g str) -> bool {
        let is_filtered_by = |word: &str| self.is_filtered_by(reader, word);
        // A mailbox also lists a marked email, unless the node asks for unread ones or for a label.
        let omits_unlisted = !self.graph.get(reader).row().email || is_filtered_by("unread") || is_filtered_by("label");
        self.marks(reader).iter().any(|mark| is_filtered_by(mark))
            || (omits_unlisted
                && self
                    .writing_nodes(reader)
                    .any(|node| self.types.operation(node).unlists()))
    }

    /// Iterates over the nodes that add to the store that a node reads.
    fn adders(self, reader: &'g str) -> impl Iterator<Item = &'g Node> {
        self.writing_nodes(reader)
            .filter(move |node| self.types.operation(node).adds())
    }

    /// Returns whether the workflow adds to the store that a node reads. Then finding nothing there is the normal case.
    pub(crate) fn is_log(self, reader: &'g str) -> bool {
        self.adders(reader).next().is_some()
    }

    /// Returns whether a node lists the work of a trigger: nothing adds to its store, or only other triggers do and the work is marked.
    pub(crate) fn lists_work(self, trigger: &str, reader: &'g str) -> bool {
        let adds_itself = || {
            self.adders(reader)
                .any(|adder| self.graph.reaches(trigger, adder.name()))
        };
        self.graph.reaches(trigger, reader) && (!self.is_log(reader) || (self.skips_marked(reader) && !adds_itself()))
    }
}

/// Returns the columns to which an update gives a new value.
fn marked_columns(update: &Node) -> Vec<String> {
    let (parameters, mut marks) = (update.parameters(), Vec::new());
    for (column, value) in fields_of(&parameters["columns"]["value"]) {
        let gets_own_value = text(value).contains("{{") && text(value).contains(column.as_str());
        let is_key = column == "id" || list(&parameters["columns"]["matchingColumns"]).any(|key| key == column);
        if !gets_own_value && !is_key {
            marks.push(column.clone());
        }
    }
    marks.extend(list(&parameters["fieldsUi"]["fieldValues"]).map(|field| text(&field["fieldId"])));
    marks
}
