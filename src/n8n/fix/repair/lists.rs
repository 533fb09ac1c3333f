//! Whether a write gets a list. Its claim takes one item at a time, and each item needs an id of its own.

use std::collections::BTreeSet;

use serde_json::Value;

use super::given_id::GivenId;
use super::values;
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{Guards, access, uses_server};
use crate::n8n::model::{Graph, Node, is_claim_node, node_references, strings_in};

/// What an expression can read only while the write has all its items at once.
const OF_ALL_ITEMS: [&str; 6] = [
    "$itemIndex",
    "$input.all(",
    "$input.first(",
    "$input.last(",
    "$items()",
    "batchInterval",
];

/// The way from a trigger to a write.
#[derive(Clone, Copy)]
pub(super) struct Way<'g> {
    pub(super) guards: Guards<'g>,
    pub(super) trigger: &'g str,
    pub(super) write: &'g str,
    /// The node whose items are rows or events of their own, if one execution handles several.
    pub(super) rows: Option<&'g str>,
    /// The nodes that have made several items of one in a drill.
    pub(super) splitters: &'g BTreeSet<String>,
}

impl<'g> Way<'g> {
    /// Returns the nodes whose items may reach the write as several, the nearest first. It does not look before those that `ends` names.
    fn feeders(self, ends: impl Fn(&str) -> bool) -> Vec<&'g str> {
        let graph = self.guards.graph;
        let behind_trigger = graph.reachable_from(self.trigger);
        let (mut found, mut at) = (vec![self.write], 0);
        while let Some(&node) = found.get(at) {
            at += 1;
            let own = graph.get(node);
            if own["executeOnce"] == true || (node != self.write && ends(node)) {
                continue;
            }
            for earlier in graph.before(node) {
                let closes_loop = is_loop(own) && graph.reaches(node, earlier) && graph.reaches(self.write, node);
                let gives_one = gives_one(graph.get(earlier)) && !self.splitters.contains(earlier);
                if behind_trigger.contains(earlier) && !closes_loop && !gives_one && !found.contains(&earlier) {
                    found.push(earlier);
                }
            }
        }
        found.split_off(1)
    }

    /// Returns the node that makes several items of one event or row. The id must then read its item.
    pub(super) fn splitter(self, given: Option<&GivenId>) -> Option<&'g str> {
        let graph = self.guards.graph;
        let sources = values::sources(self.guards, self.write);
        let is_in_loop = innermost_loop(graph, self.write).is_some();
        let counts = |name: &&str| {
            let node = graph.get(name);
            if self.splitters.contains(*name) || node.is("splitOut") {
                return true;
            }
            // An id for each row is the owner's word that a row makes one item.
            let is_meant = match self.rows {
                Some(_) => given.is_some_and(|id| id.reads_item_of(graph, name)),
                None => is_in_loop || sources.contains(name),
            };
            is_meant && self.may_split(node)
        };
        let feeders = self.feeders(|node| Some(node) == self.rows).into_iter();
        feeders.filter(|node| Some(*node) != self.rows).find(counts)
    }

    fn may_split(self, node: &Node) -> bool {
        let (types, parameters) = (self.guards.types, node.parameters());
        if let Some(script) = node.script() {
            let keeps_count = |value: &&str| starts_with_item(value) || is_input(value);
            return parameters["mode"] != "runOnceForEachItem"
                && !is_claim_node(node)
                && !returned(script).iter().all(keeps_count);
        }
        let (operation, query) = (types.operation(node), node.text("query").to_lowercase());
        let words: Vec<_> = query.split([' ', '\n', ';']).filter(|word| !word.is_empty()).collect();
        let is_limited = (parameters["limit"] == 1 && parameters["returnAll"] != true)
            || parameters["options"]["returnFirstMatch"] == true
            || words.starts_with(&["insert"])
            || words.ends_with(&["limit", "1"]);
        let is_query = uses_server(node) && ["executeQuery", "select", "find", "aggregate"].contains(&&*operation.name);
        let lists = access(types, node).reads && (operation.is_list() || is_query);
        let splits = node.row().splits_items && !node.row().passes_items && !node.row().calls_workflow;
        (lists && !is_limited) || splits
    }

    /// Returns whether the write may get several items at once.
    pub(super) fn is_list(self, splitter: Option<&str>) -> bool {
        let graph = self.guards.graph;
        let batches = innermost_loop(graph, self.write).filter(|node| has_batches_of_one(graph.get(node)));
        let feeders = self.feeders(|node| Some(node) == batches);
        splitter
            .into_iter()
            .chain(self.rows)
            .any(|node| feeders.contains(&node))
    }

    fn has_several_branches(self) -> bool {
        let graph = self.guards.graph;
        let behind_trigger = graph.reachable_from(self.trigger);
        let is_joint = |node: &str| {
            let is_return = |from: &str| is_loop(graph.get(node)) && graph.reaches(node, from);
            let earlier = behind_trigger.iter().filter(|from| !is_return(from));
            let wires = earlier.flat_map(|from| graph.outputs(from).concat());
            !graph.get(node).is("merge") && wires.filter(|next| *next == node).count() > 1
        };
        graph.upstream(self.write).into_iter().chain([self.write]).any(is_joint)
    }

    /// Returns a node that marks the rows, and may get one that the claim has held back.
    fn blind_mark(self, batches: Option<&'g str>) -> Option<&'g str> {
        let Guards { graph, types } = self.guards;
        let rows = self.rows?;
        // In a loop, the nodes behind the write lead to it, too.
        let mut before = graph.upstream(self.write);
        before.retain(|node| leads_to(graph, vec![rows], node, self.write));
        let is_mark = |name: &&str| {
            let (node, operation) = (graph.get(name), types.operation(graph.get(name)));
            let changes = operation.is_update() || operation.unlists() || operation.name == "executeQuery";
            (changes || node.row().request) && *name != self.write && !before.contains(name)
        };
        let is_blind = |mark: &&str| {
            let has_own_branch = |node: &'g str| {
                graph.outputs(node).iter().any(|next| {
                    // The other outputs of a fork have other rows. But a loop gives all its rows when it is done.
                    let has_same_rows = Some(node) == batches || leads_to(graph, next.clone(), self.write, node);
                    let others = next
                        .iter()
                        .copied()
                        .filter(|next| *next != self.write && !before.contains(next));
                    has_same_rows && leads_to(graph, others.collect(), mark, batches.unwrap_or(self.write))
                })
            };
            let reads_all = |node: &Node| {
                let mut named = strings_in(node.parameters()).into_iter().flat_map(node_references);
                named.any(|(name, rest)| {
                    let is_list = before.contains(&name) && graph.reachable_from(rows).contains(name);
                    is_list && (rest.starts_with(").all(") || node.mentions("$items("))
                })
            };
            let mut between = graph
                .upstream(mark)
                .into_iter()
                .chain([*mark])
                .filter(|node| !before.contains(node));
            let mut with_rows = before
                .iter()
                .copied()
                .filter(|node| graph.reachable_from(rows).contains(node));
            with_rows.any(has_own_branch) || between.any(|node| node != self.write && reads_all(graph.get(node)))
        };
        self.guards.writers(rows).filter(is_mark).find(is_blind)
    }

    /// Returns why the write cannot take one item at a time, and what its owner can do.
    pub(super) fn obstacle(self, splitter: Option<&str>) -> Option<String> {
        let graph = self.guards.graph;
        let (write, batches) = (graph.get(self.write), innermost_loop(graph, self.write));
        // A way back for errors repeats only a refused write. Any other repeat fails.
        let is_for_errors = write.continues_on_error() && !write.has_error_output();
        let next = graph.outputs(self.write).into_iter().next().unwrap_or_default();
        if batches.is_none() && !is_for_errors && next.iter().any(|next| graph.reaches(next, self.write)) {
            return Some(
                "a loop runs it several times for one event, and only their order tells these writes apart. \
                 Make a list of them, in which each item has an id"
                    .to_owned(),
            );
        }
        if !self.is_list(splitter) && batches.is_none() {
            return None;
        }
        if let Some(mark) = self.blind_mark(batches) {
            return Some(format!(
                "{} would also mark a row whose write is in review. Put it behind this write, and let it read only its own item",
                in_quotes(mark)
            ));
        }
        if graph.original["settings"]["executionOrder"] != "v1" && self.has_several_branches() {
            let why = "several branches lead to it, and the legacy execution order would mix their items. \
                       In the workflow's settings, choose the order v1";
            return Some(why.to_owned());
        }
        if !self.is_list(splitter) {
            return None;
        }
        let takes_all = match write.script() {
            Some(_) => write.parameters()["mode"] != "runOnceForEachItem",
            None => write.calls_workflow() && write.parameters()["mode"] != "each",
        };
        let why = if let Some(batches) = batches.filter(|node| !has_batches_of_one(graph.get(node))) {
            format!("Set the Batch Size of {} to 1", in_quotes(batches))
        } else if write.has_error_output() {
            "Its error output would take all items of an outage. Put it in a Loop Over Items with a Batch Size of 1"
                .to_owned()
        } else if takes_all {
            "Let it run once for each item".to_owned()
        } else {
            let word = OF_ALL_ITEMS.iter().find(|word| write.mentions(word))?;
            format!("It uses {word}, which needs all items at once. Put it in a Loop Over Items with a Batch Size of 1")
        };
        Some(format!(
            "it writes a list, and a claim must take one item at a time to stop at the first unknown outcome. {why}"
        ))
    }
}

fn is_loop(node: &Node) -> bool {
    node.is("splitInBatches") && !is_claim_node(node)
}

fn has_batches_of_one(batches: &Node) -> bool {
    match &batches.parameters()["batchSize"] {
        Value::Null => batches.version() >= Some(3.0),
        size => size == 1,
    }
}

/// Returns the owner's Loop Over Items whose body has a node.
pub(super) fn innermost_loop<'g>(graph: &'g Graph, write: &str) -> Option<&'g str> {
    let is_around = |node: &&str| {
        let body = graph
            .outputs(node)
            .into_iter()
            .nth(usize::from(graph.get(node).version() >= Some(3.0)));
        is_loop(graph.get(node)) && graph.reaches(write, node) && leads_to(graph, body.unwrap_or_default(), write, node)
    };
    graph.upstream(write).into_iter().find(is_around)
}

/// Returns whether a node gets the items of a write, in the same round of its loop.
pub(super) fn is_behind(graph: &Graph, write: &str, node: &str) -> bool {
    let end = innermost_loop(graph, write).unwrap_or(write);
    node != end && leads_to(graph, graph.outputs(write).concat(), node, end)
}

/// Returns whether these nodes lead to a node without passing another.
fn leads_to<'g>(graph: &'g Graph, mut next: Vec<&'g str>, node: &str, avoided: &'g str) -> bool {
    let mut seen = BTreeSet::from([avoided]);
    while let Some(name) = next.pop() {
        if seen.insert(name) {
            next.extend(graph.outputs(name).concat());
        }
    }
    seen.contains(node)
}

/// Returns whether a node gives one item, however many it gets.
fn gives_one(node: &Node) -> bool {
    let parameters = node.parameters();
    match node.script() {
        Some(script) => {
            parameters["mode"] != "runOnceForEachItem" && returned(script).iter().copied().all(starts_with_item)
        }
        None => node.is("aggregate") || (node.is("limit") && parameters["maxItems"].as_i64().unwrap_or(1) == 1),
    }
}

/// Returns the code behind each `return` of a script. One that is indented may be that of a function in it.
fn returned(script: &str) -> Vec<&str> {
    let all: Vec<_> = script.match_indices("return").map(|(at, _)| at).collect();
    let is_outer = |at: &usize| *at == 0 || script[..*at].ends_with('\n');
    let has_outer = all.iter().any(is_outer);
    let own = all.into_iter().filter(|at| !has_outer || is_outer(at));
    own.map(|at| script[at + "return".len()..].trim_start()).collect()
}

fn starts_with_item(code: &str) -> bool {
    code.strip_prefix('[').unwrap_or(code).trim_start().starts_with('{')
}

/// Returns whether code gives the node's input, or at most one item for each of its items.
fn is_input(code: &str) -> bool {
    let rest = ["items", "$input.all()", "$input.first()", "$input.item"];
    let rest = rest.iter().find_map(|start| code.strip_prefix(start));
    rest.map(str::trim_start)
        .is_some_and(|rest| rest.is_empty() || [";", ".map(", ".filter("].iter().any(|start| rest.starts_with(start)))
}
