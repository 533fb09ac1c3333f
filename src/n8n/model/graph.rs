//! The nodes of a workflow and their connections.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};

use super::claims::{is_route, is_stop};
use super::json::{fields_of, list, text};
use super::node::{NO_NODE, Node};

/// A workflow that can be changed, without its sticky notes.
#[derive(Clone, Debug)]
pub(crate) struct Graph {
    pub(crate) name: String,
    /// Its id in the owner's n8n, by which other workflows name it. Empty if the file has none.
    pub(crate) id: String,
    pub(crate) nodes: Vec<Node>,
    /// For each node and each type of connection, the ends of each output.
    pub(crate) connections: Value,
    /// The workflow as the file has it, with all fields. Nothing changes it.
    pub(crate) original: Arc<Value>,
    /// For each node that passes its items on to a sub-workflow, an item with the fields that the sub-workflow reads.
    pub(crate) passed_on: BTreeMap<String, Value>,
    /// An expression whose fields the samples must have, although no node reads them.
    pub(crate) also_read: Value,
}

impl Graph {
    /// Takes a workflow that `file` has checked.
    pub(crate) fn new(name: &str, file: &Value) -> Self {
        let mut connections = json!({});
        for (node, types) in fields_of(&file["connections"]).filter(|(_, types)| types.is_object()) {
            connections[node] = types.clone();
        }
        // The editor defaults a missing connection type and index, and the API does not.
        for (connection_type, ends) in outputs_mut(&mut connections) {
            for end in ends.iter_mut().filter_map(Value::as_object_mut) {
                end.entry("type").or_insert_with(|| json!(connection_type));
                end.entry("index").or_insert(json!(0));
            }
        }
        let mut nodes: Vec<Node> = nodes_of(file).collect();
        for node in nodes.iter_mut().filter(|node| !node.parameters().is_object()) {
            *node.parameters_mut() = json!({});
        }
        Self {
            name: name.to_owned(),
            id: String::new(),
            nodes,
            connections,
            original: Arc::new(file.clone()),
            passed_on: BTreeMap::new(),
            also_read: Value::Null,
        }
    }

    /// Iterates over the nodes as the file has them.
    pub(crate) fn original_nodes(&self) -> impl Iterator<Item = Node> {
        nodes_of(&self.original)
    }

    /// Iterates over the items that the owner has pinned to a node.
    pub(crate) fn pinned(&self, name: &str) -> impl Iterator<Item = &Value> {
        let items = list(&self.original["pinData"][name]).map(|item| item.get("json").unwrap_or(item));
        items.filter(|item| item.is_object())
    }

    /// Returns the id of its error workflow, which is empty if it has none.
    pub(crate) fn error_workflow(&self) -> String {
        text(&self.original["settings"]["errorWorkflow"])
    }

    pub(crate) fn is_archived(&self) -> bool {
        self.original["isArchived"] == true
    }

    pub(crate) fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node["name"] == name)
    }

    /// Returns a node, or one without any field if there is none of that name.
    pub(crate) fn get(&self, name: &str) -> &Node {
        self.node(name).unwrap_or(&NO_NODE)
    }

    pub(crate) fn node_mut(&mut self, name: &str) -> Option<&mut Node> {
        self.nodes.iter_mut().find(|node| node["name"] == name)
    }

    /// Iterates over the nodes with these names.
    pub(crate) fn nodes_named<'n>(&self, names: impl IntoIterator<Item = &'n str>) -> impl Iterator<Item = &Node> {
        names.into_iter().filter_map(|name| self.node(name))
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().map(Node::name)
    }

    /// Returns all nodes by their names.
    pub(crate) fn by_name(&self) -> BTreeMap<&str, &Node> {
        self.nodes.iter().map(|node| (node.name(), node)).collect()
    }

    /// Returns the nodes behind each output of a node, in the order of the outputs.
    pub(crate) fn outputs(&self, name: &str) -> Vec<Vec<&str>> {
        list(&self.connections[name]["main"]).map(names_at).collect()
    }

    /// Iterates over the nodes that directly follow a node.
    pub(crate) fn successors(&self, name: &str) -> impl Iterator<Item = &Node> {
        self.nodes_named(self.outputs(name).concat())
    }

    /// Returns the nodes that lead directly to a node. The way around a claimed write does not count, because it carries that write's items.
    /// Nor does the way back to its claim, which only n8n's Retry button takes.
    pub(crate) fn before(&self, name: &str) -> Vec<&str> {
        let leads_there = |node: &&Node| {
            let mut outputs = list(&self.connections[node.name()]["main"]);
            let position = outputs.position(|ends| list(ends).any(|end| end["node"] == name));
            position.is_some_and(|output| !is_stop(node) && (output == 0 || !(node.is("switch") && is_route(node))))
        };
        self.nodes.iter().filter(leads_there).map(Node::name).collect()
    }

    /// Returns all nodes that lead to a node, the nearest first.
    pub(crate) fn upstream(&self, name: &str) -> Vec<&str> {
        let (mut found, mut at) = (self.before(name), 0);
        while let Some(node) = found.get(at) {
            let mut earlier = self.before(node);
            earlier.retain(|node| !found.contains(node));
            found.extend(earlier);
            at += 1;
        }
        found.retain(|node| *node != name);
        found
    }

    /// Returns the models, tools and other helpers of an agent or a chain.
    pub(crate) fn helpers(&self, name: &str) -> Vec<&str> {
        let helps = |node: &&str| {
            let types = fields_of(&self.connections[*node]).filter(|(kind, _)| *kind != "main");
            let mut outputs = types.flat_map(|(_, outputs)| list(outputs));
            outputs.any(|output| names_at(output).contains(&name))
        };
        self.names().filter(helps).collect()
    }

    /// Returns whether a node works for an agent, a chain or a vector store.
    pub(crate) fn is_helper(&self, name: &str) -> bool {
        fields_of(&self.connections[name]).any(|(kind, _)| kind != "main")
    }

    /// Returns whether a node is connected as a model's tool.
    pub(crate) fn is_tool(&self, name: &str) -> bool {
        self.connections[name]["ai_tool"].is_array()
    }

    /// Returns the outermost agent, chain or vector store for which a helper works.
    pub(crate) fn root_of(&self, helper: &str) -> Option<&str> {
        let above = |helper: &str| self.names().find(|root| self.helpers(root).contains(&helper));
        std::iter::successors(above(helper), |node| above(node))
            .take(self.nodes.len())
            .last()
    }

    /// Returns a node and all that can run because of it.
    pub(crate) fn reachable_from<'g>(&'g self, name: &'g str) -> BTreeSet<&'g str> {
        self.reachable(name, |_| None)
    }

    /// Returns a node and all that can run because of it while no node fails.
    pub(crate) fn reachable_without_errors<'g>(&'g self, name: &'g str) -> BTreeSet<&'g str> {
        self.reachable(name, |node| self.error_output(node))
    }

    fn reachable<'g>(
        &'g self,
        name: &'g str,
        first_closed_output: impl Fn(&str) -> Option<usize>,
    ) -> BTreeSet<&'g str> {
        let (mut found, mut next) = (BTreeSet::new(), vec![name]);
        while let Some(name) = next.pop() {
            if found.insert(name) {
                let open = first_closed_output(name).unwrap_or(usize::MAX);
                next.extend(self.outputs(name).into_iter().take(open).flatten());
                next.extend(self.helpers(name));
            }
        }
        found
    }

    /// Returns whether a node can run after another, or for it.
    pub(crate) fn reaches(&self, from: &str, to: &str) -> bool {
        from != to && self.reachable_from(from).contains(to)
    }

    /// Returns the number of the output that gets a node's errors.
    pub(crate) fn error_output(&self, name: &str) -> Option<usize> {
        let node = self.node(name).filter(|node| node.has_error_output())?;
        Some(match node.short_type() {
            "if" => 2,
            "switch" | "textClassifier" | "sentimentAnalysis" => self.outputs(name).len().max(2) - 1,
            _ => 1,
        })
    }

    /// Returns the nodes that nothing leads to.
    pub(crate) fn firsts(&self) -> Vec<String> {
        let firsts = self
            .names()
            .filter(|name| !self.is_helper(name) && self.before(name).is_empty());
        firsts.map(str::to_owned).collect()
    }

    /// Adds a node without connections, and returns it.
    pub(crate) fn add(&mut self, name: &str, type_name: &str, version: f64, parameters: &Value) -> &mut Node {
        let node = json!({"name": name, "type": type_name, "typeVersion": version, "position": [0, 0], "parameters": parameters});
        self.nodes.push_mut(Node::new(node))
    }

    /// Connects a node to others, in place of its connections of that type.
    pub(crate) fn connect(&mut self, name: &str, connection_type: &str, to: &[String]) {
        let ends = to
            .iter()
            .map(|name| json!({"node": name, "type": connection_type, "index": 0}));
        self.connections[name][connection_type] = json!([ends.collect::<Vec<_>>()]);
    }

    /// Adds a trigger that leads to these nodes.
    pub(crate) fn start_by_hand(&mut self, first: &[String]) {
        let name = "Started by hand";
        self.add(name, "n8n-nodes-base.manualTrigger", 1.0, &json!({}));
        self.connect(name, "main", first);
    }

    /// Lets a node do nothing but pass its items to one output.
    pub(crate) fn pass(&mut self, name: &str, output: usize) {
        self.replace(name, "n8n-nodes-base.noOp", 1.0, json!({}), output);
    }

    /// Puts a node with one input and one output in the place of another, and gives it the connections of this output.
    pub(crate) fn replace(&mut self, name: &str, type_name: &str, version: f64, parameters: Value, output: usize) {
        if let Some(node) = self.node_mut(name) {
            *node = Node::new(
                json!({"name": name, "type": type_name, "typeVersion": version, "position": node["position"]}),
            );
            *node.parameters_mut() = parameters;
        }
        let taken = self.connections[name]["main"][output].clone();
        if !self.connections[name]["main"].is_null() {
            self.connections[name]["main"] = json!([if taken.is_null() { json!([]) } else { taken }]);
        }
        for (_, ends) in outputs_mut(&mut self.connections) {
            ends.retain(|end| end["node"] != name || end["type"] == "main");
            for end in ends.iter_mut().filter(|end| end["node"] == name) {
                end["index"] = json!(0);
            }
        }
    }

    /// Adds a node that gets the items of another just before that one runs, and leaves them as they are.
    pub(crate) fn add_beside(&mut self, name: &str, mut added: Node) {
        let [x, y] = [0, 1].map(|axis| self.get(name)["position"][axis].as_f64().unwrap_or_default());
        // n8n runs the upper branch first, or in its older order the first connection.
        added.set("position", [x, y - 1.0]);
        for (_, ends) in outputs_mut(&mut self.connections) {
            if let Some(at) = ends.iter().position(|end| end["node"] == name && end["type"] == "main") {
                ends.insert(at, json!({"node": added.name(), "type": "main", "index": 0}));
            }
        }
        self.nodes.push(added);
    }

    /// Adds a node that takes the items of another, and leads to that one.
    pub(crate) fn add_before(&mut self, name: &str, added: &str, type_name: &str, version: f64, parameters: &Value) {
        let ends = outputs_mut(&mut self.connections).flat_map(|(_, ends)| ends);
        for end in ends.filter(|end| end["node"] == name && end["type"] == "main") {
            end["node"] = json!(added);
        }
        let position = self.get(name)["position"].clone();
        self.add(added, type_name, version, parameters)
            .set("position", position);
        self.connect(added, "main", &[name.to_owned()]);
    }

    /// Keeps only these nodes, and the connections between them.
    pub(crate) fn retain(&mut self, names: &BTreeSet<String>) {
        self.nodes.retain(|node| names.contains(node.name()));
        if let Some(connections) = self.connections.as_object_mut() {
            connections.retain(|name, _| names.contains(name));
        }
        for (_, ends) in outputs_mut(&mut self.connections) {
            ends.retain(|end| end["node"].as_str().is_some_and(|name| names.contains(name)));
        }
    }
}

fn nodes_of(file: &Value) -> impl Iterator<Item = Node> {
    let nodes = list(&file["nodes"]).cloned().map(Node::new);
    nodes.filter(|node| !node.type_name().ends_with(".stickyNote"))
}

/// Returns the nodes at which the connections of one output end.
fn names_at(output: &Value) -> Vec<&str> {
    list(output).filter_map(|end| end["node"].as_str()).collect()
}

/// Iterates over all outputs, each as the type and the ends of its connections.
fn outputs_mut(connections: &mut Value) -> impl Iterator<Item = (&String, &mut Vec<Value>)> {
    let nodes = connections.as_object_mut().into_iter().flatten();
    let types = nodes.filter_map(|(_, types)| types.as_object_mut()).flatten();
    types.flat_map(|(connection_type, outputs)| {
        let outputs = outputs.as_array_mut().into_iter().flatten();
        outputs
            .filter_map(Value::as_array_mut)
            .map(move |ends| (connection_type, ends))
    })
}
