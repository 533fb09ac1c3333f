//! The ways in which a node of a working copy is replaced, and which nodes may be. `obstacles` and `dead_ends` choose among them.

use serde_json::json;

use super::before_run::MOCKED_MODELS;
use super::items::merge;
use super::working_copy::WorkingCopy;
use crate::n8n::analysis::{access, is_fork};
use crate::n8n::model::{Change, ChangeKind, Execution, NodeTypes, is_claim_node};

impl WorkingCopy {
    pub(crate) fn can_stub(&self, types: &NodeTypes, name: &str) -> bool {
        let Some(node) = self.graph.node(name) else {
            return false;
        };
        let writes = self.is_write(name) || self.graph.helpers(name).into_iter().any(|tool| self.is_write(tool));
        !types.is_trigger(node) && !is_claim_node(node) && !writes && !self.stubs.contains_key(name)
    }

    /// Replaces a node by its sample item.
    pub(crate) fn stub(&mut self, types: &NodeTypes, node: &str, why: &str) -> Change {
        let change = self.replacement(types, node, ChangeKind::Sampled(why.to_owned()));
        let mut sample = self.item(node);
        // A node may take a whole item, as a loader of documents does, and skip an empty one.
        merge(&mut sample, json!({"text": "Text {run}"}));
        self.stubs.insert(node.to_owned(), sample);
        change
    }

    /// Lets a fork send all items to one output.
    pub(crate) fn force(&mut self, types: &NodeTypes, fork: &str, output: usize) -> Change {
        let change = self.replacement(types, fork, ChangeKind::Forced);
        self.graph.pass(fork, output);
        change
    }

    /// Describes the replacement of a node, which must still be there.
    fn replacement(&self, types: &NodeTypes, node: &str, kind: ChangeKind) -> Change {
        Change {
            is_guard: self.guards(types).may_guard(node),
            ..Change::new(node, kind)
        }
    }

    /// Disables a node, unless it is a trigger or is disabled already.
    pub(crate) fn leave_out(&mut self, types: &NodeTypes, name: &str, why: String) -> Option<Change> {
        let is_guard = self.feeds_guard(types, name);
        let node = self
            .graph
            .node_mut(name)
            .filter(|node| !node.is_disabled() && !types.is_trigger(node))?;
        node.set("disabled", true);
        self.completed.remove(name);
        Some(Change {
            is_guard,
            ..Change::new(name, ChangeKind::LeftOut(why))
        })
    }

    /// Returns whether a node before a write reads what that one writes.
    pub(crate) fn feeds_guard(&self, types: &NodeTypes, write: &str) -> bool {
        let mut earlier = self.graph.names().filter(|reader| self.graph.reaches(reader, write));
        earlier.any(|reader| self.guards(types).writers(reader).any(|writer| writer == write))
    }

    /// Returns the reads from whose items a node calculates, that can be stubbed, and that gave an empty object, as a service
    /// without a mock does.
    pub(crate) fn empty_sources(&self, types: &NodeTypes, execution: &Execution, name: &str) -> Vec<String> {
        let is_empty_read = |source: &&str| {
            let node = self.graph.get(source);
            let is_empty = execution.gave_items(source) && !execution.productive.contains(*source);
            is_empty && access(types, node).reads && node["alwaysOutputData"] != true && self.can_stub(types, source)
        };
        let sources = self.guards(types).sources(name).into_iter();
        sources.filter(is_empty_read).map(str::to_owned).collect()
    }

    /// Returns the nearest node before another that made its items, if it can be stubbed.
    pub(crate) fn source_of(&self, types: &NodeTypes, name: &str) -> Option<&str> {
        let before = |name: &str| self.graph.before(name).into_iter().next();
        let only_routes = |name: &str| {
            let node = self.graph.get(name);
            self.graph.outputs(name).len() > 1 || is_fork(node) || node.is("noOp") || is_claim_node(node)
        };
        let mut chain = std::iter::successors(before(name), |name| before(name)).take(self.graph.nodes.len());
        chain
            .find(|name| !only_routes(name))
            .filter(|name| self.can_stub(types, name))
    }

    /// Gives OpenAI's mock, in the place of one other model, to an agent or a vector store that cannot be stubbed.
    pub(crate) fn use_mocked_model(&mut self, types: &NodeTypes, root: &str, why: &str) -> Option<Change> {
        if self.can_stub(types, root) {
            return None;
        }
        let (helper, mocked) = self.graph.helpers(root).into_iter().find_map(|helper| {
            let connections = &self.graph.connections[helper];
            let (_, mocked) = MOCKED_MODELS.iter().find(|(role, _)| connections[*role].is_array())?;
            (self.graph.get(helper).type_name() != *mocked).then(|| (helper.to_owned(), *mocked))
        })?;
        self.graph.replace(&helper, mocked, 1.0, json!({}), 0);
        Some(Change::new(&helper, ChangeKind::MockedModel(why.to_owned())))
    }

    /// Lets a loader of documents take any item as text.
    pub(crate) fn use_plain_loader(&mut self, name: &str, error: &str) -> Option<Change> {
        const LOADER: &str = "@n8n/n8n-nodes-langchain.documentDefaultDataLoader";
        let is_loader = self.graph.connections[name]["ai_document"].is_array();
        // The later version splits texts by itself.
        let version = if self.graph.helpers(name).is_empty() { 1.1 } else { 1.0 };
        let (node, plain) = (self.graph.node_mut(name)?, json!({"options": {}}));
        if !is_loader || (node.type_name() == LOADER && *node.parameters() == plain) {
            return None;
        }
        node.change_type(LOADER, version, plain);
        Some(Change::new(name, ChangeKind::LoadsItems(error.to_owned())))
    }

    /// Returns whether a node has a change of some kind already.
    pub(crate) fn has_change(&self, node: &str, is_kind: fn(&ChangeKind) -> bool) -> bool {
        self.changes
            .iter()
            .any(|change| change.node == node && is_kind(&change.kind))
    }
}
