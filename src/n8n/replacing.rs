//! The ways in which a node of the copy is replaced, and which nodes may be. `obstacles` and `dead_ends` choose among them.

use serde_json::json;

use super::bundle::Member;
use super::change::{Change, ChangeKind};
use super::claims::is_claim_node;
use super::event::{item, merge};
use super::execution::Execution;
use super::flow::{kind, short_kind};
use super::fork::is_fork;
use super::mending::MOCKED_MODELS;
use super::node_type::NodeTypes;
use super::store::{Guards, access};

impl Member {
    /// Replaces a node by its sample item.
    pub(super) fn stub(&mut self, types: &NodeTypes, node: &str, why: String) -> Change {
        let change = self.change(types, node, ChangeKind::Sampled(why));
        let mut sample = item(&self.flow, node, &|node| self.is_aim(node));
        // A node may take a whole item, as a loader of documents does, and skip an empty one.
        merge(&mut sample, json!({"text": "Text {run}"}));
        self.pins.insert(node.to_owned(), sample);
        change
    }

    /// Describes the replacement of a node, which must still be there.
    pub(super) fn change(&self, types: &NodeTypes, node: &str, kind: ChangeKind) -> Change {
        Change {
            is_guard: Guards {
                flow: &self.flow,
                types,
            }
            .may_guard(node),
            ..Change::new(node, kind)
        }
    }

    pub(super) fn is_write(&self, node: &str) -> bool {
        self.writes.iter().any(|write| write == node)
    }

    pub(super) fn can_stub(&self, types: &NodeTypes, name: &str) -> bool {
        let has_tools = self.flow.helpers(name).into_iter().any(|helper| self.is_write(helper));
        let is_node = self
            .flow
            .node(name)
            .is_some_and(|node| !types.is_trigger(node) && !is_claim_node(node));
        is_node && !self.is_write(name) && !has_tools && !self.pins.contains_key(name)
    }

    pub(super) fn force(&mut self, types: &NodeTypes, fork: &str, output: usize) -> Change {
        let change = self.change(types, fork, ChangeKind::Forced);
        self.flow.pass(fork, output);
        change
    }

    /// Returns whether a node before a write reads what that one writes.
    pub(super) fn feeds_guard(&self, types: &NodeTypes, write: &str) -> bool {
        let guards = Guards {
            flow: &self.flow,
            types,
        };
        self.flow
            .names()
            .any(|reader| self.flow.leads(reader, write) && guards.writers(reader).any(|writer| writer == write))
    }

    pub(super) fn leave_out(&mut self, types: &NodeTypes, name: &str, why: String) -> Option<Change> {
        let is_guard = self.feeds_guard(types, name);
        let node = self
            .flow
            .node_mut(name)
            .filter(|node| node["disabled"] != true && !types.is_trigger(node))?;
        node["disabled"] = json!(true);
        self.completed.remove(name);
        Some(Change {
            is_guard,
            ..Change::new(name, ChangeKind::LeftOut(why))
        })
    }

    /// Returns a read from whose items a node calculates, and that got an empty object, as from a service without a mock.
    pub(super) fn empty_source<'m>(
        &'m self,
        types: &'m NodeTypes,
        execution: &Execution,
        name: &str,
        may_guard: bool,
    ) -> Option<&'m str> {
        let guards = Guards {
            flow: &self.flow,
            types,
        };
        let is_empty = |source: &&'m str| {
            let has_item = execution
                .items
                .get(*source)
                .is_some_and(|counts| counts.iter().any(|count| *count > 0));
            let reads = self
                .flow
                .node(source)
                .is_some_and(|node| access(types, node).reads && node["alwaysOutputData"] != true);
            has_item
                && reads
                && !execution.productive.contains(*source)
                && self.can_stub(types, source)
                && (may_guard || !guards.may_guard(source))
        };
        guards
            .sources(self.flow.names().find(|own| *own == name)?)
            .into_iter()
            .find(is_empty)
    }

    /// Gives OpenAI's mock to an agent or a vector store that writes, in the place of one other model.
    pub(super) fn use_mocked_model(&mut self, types: &NodeTypes, root: &str, why: &str) -> Option<Change> {
        let other = |helper: &str| {
            let (_, mocked, version) = MOCKED_MODELS
                .iter()
                .find(|(role, ..)| self.flow.connections[helper][*role].is_array())?;
            (kind(self.flow.node(helper)?) != *mocked).then(|| (helper.to_owned(), *mocked, *version))
        };
        let helpers = self
            .flow
            .helpers(root)
            .into_iter()
            .filter(|_| !self.can_stub(types, root));
        let (helper, mocked, version) = { helpers }.find_map(other)?;
        self.flow.replace(&helper, mocked, version, json!({}), 0);
        Some(Change::new(&helper, ChangeKind::MockedModel(why.to_owned())))
    }

    /// Returns the nearest node before another that made its items and can be replaced.
    pub(super) fn source_of(&self, types: &NodeTypes, name: &str) -> Option<&str> {
        let before = |name: &str| self.flow.before(name).into_iter().next();
        let mut chain = std::iter::successors(before(name), |name| before(name)).take(self.flow.nodes.len());
        let is_routing = |name: &&str| {
            self.flow.outputs(name).len() > 1
                || self
                    .flow
                    .node(name)
                    .is_some_and(|node| is_fork(node) || short_kind(node) == "noOp" || is_claim_node(node))
        };
        chain
            .find(|name| !is_routing(name))
            .filter(|name| self.can_stub(types, name))
    }

    /// Gives a node the file that it lacks, or lets a loader of documents take any item. Returns what it did.
    pub(super) fn usable_input(&mut self, failed: &str, error: &str) -> Option<ChangeKind> {
        let has_files = self
            .changes
            .iter()
            .any(|change| change.node == failed && change.kind == ChangeKind::GivenFiles);
        let lacks_file = ["contain a binary file", "No binary data", "has no binary field"]
            .iter()
            .any(|text| error.contains(text));
        if lacks_file && !has_files && self.is_write(failed) && !self.flow.before(failed).is_empty() {
            return Some(ChangeKind::GivenFiles);
        }
        let (loader, plain) = (
            "@n8n/n8n-nodes-langchain.documentDefaultDataLoader",
            json!({"options": {}}),
        );
        self.flow.connections[failed]["ai_document"].as_array()?;
        // The later version splits texts by itself.
        let version = if self.flow.helpers(failed).is_empty() { 1.1 } else { 1.0 };
        let node = self
            .flow
            .node_mut(failed)
            .filter(|node| node["type"] != loader || node["parameters"] != plain)?;
        (node["type"], node["typeVersion"], node["parameters"]) = (json!(loader), json!(version), plain);
        Some(ChangeKind::LoadsItems(error.to_owned()))
    }
}
