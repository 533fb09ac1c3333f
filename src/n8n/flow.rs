//! The nodes of a workflow and the ways between them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};

use super::claims::is_route;

/// The working copy of a workflow.
#[derive(Clone, Debug)]
pub(super) struct Flow {
    pub(super) name: String,
    /// Its id in the owner's n8n, by which other workflows name it. Empty if the file has none.
    pub(super) id: String,
    pub(super) nodes: Vec<Value>,
    pub(super) connections: Value,
    /// The workflow as the file has it, with all fields. Nothing changes it.
    pub(super) original: Arc<Value>,
    /// For each node that passes its items on to a sub-workflow, an item with what that one reads.
    pub(super) passed_on: BTreeMap<String, Value>,
    /// An expression whose fields the samples must have, although no node reads them.
    pub(super) also_read: Value,
}

impl Flow {
    /// Takes a workflow that `file` has checked.
    pub(super) fn new(name: &str, file: &Value) -> Self {
        let nodes = file["nodes"].as_array().into_iter().flatten();
        let connections = file["connections"].as_object().into_iter().flatten();
        let connections = connections.filter(|(_, kinds)| kinds.is_object());
        let mut connections: Value = connections.map(|(name, kinds)| (name.clone(), kinds.clone())).collect();
        // n8n's page knows what an end without a number means, and its API does not.
        let kinds = connections.as_object_mut().into_iter().flatten();
        let kinds = kinds.flat_map(|(_, kinds)| kinds.as_object_mut().into_iter().flatten());
        for (kind, outputs) in kinds {
            let ends = outputs
                .as_array_mut()
                .into_iter()
                .flatten()
                .filter_map(Value::as_array_mut);
            for end in ends.flatten().filter_map(Value::as_object_mut) {
                end.entry("type").or_insert_with(|| json!(kind));
                end.entry("index").or_insert(json!(0));
            }
        }
        let is_note = |node: &&Value| kind(node).ends_with(".stickyNote");
        let mut nodes: Vec<Value> = nodes.filter(|node| !is_note(node)).cloned().collect();
        for node in nodes.iter_mut().filter(|node| !node["parameters"].is_object()) {
            node["parameters"] = json!({});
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

    /// Returns the items that the owner has pinned to a node.
    pub(super) fn pinned(&self, name: &str) -> impl Iterator<Item = &Value> {
        let items = self.original["pinData"][name].as_array().into_iter().flatten();
        items
            .map(|item| item.get("json").unwrap_or(item))
            .filter(|item| item.is_object())
    }

    pub(super) fn node(&self, name: &str) -> Option<&Value> {
        self.nodes.iter().find(|node| node["name"] == name)
    }

    pub(super) fn node_mut(&mut self, name: &str) -> Option<&mut Value> {
        self.nodes.iter_mut().find(|node| node["name"] == name)
    }

    /// Returns the nodes behind each output of a node, in the order of the outputs.
    pub(super) fn outputs(&self, name: &str) -> Vec<Vec<&str>> {
        let outputs = self.connections[name]["main"].as_array().into_iter().flatten();
        outputs.map(names).collect()
    }

    /// Returns the nodes that lead directly to a node. The way around a claimed write does not count, because it carries that write's items.
    pub(super) fn before(&self, name: &str) -> Vec<&str> {
        let leads = |node: &&Value| {
            let mut outputs = list(&self.connections[self::name(node)]["main"]);
            let position = outputs.position(|ends| list(ends).any(|end| end["node"] == name));
            position.is_some_and(|output| output == 0 || !(short_kind(node) == "switch" && is_route(node)))
        };
        self.nodes.iter().filter(leads).map(self::name).collect()
    }

    /// Returns all nodes that lead to a node, the nearest first.
    pub(super) fn upstream(&self, name: &str) -> Vec<&str> {
        let (mut found, mut at) = (self.before(name), 0);
        while let Some(node) = found.get(at) {
            let new: Vec<_> = self
                .before(node)
                .into_iter()
                .filter(|node| !found.contains(node))
                .collect();
            found.extend(new);
            at += 1;
        }
        found.retain(|node| *node != name);
        found
    }

    /// Returns the models, tools and other helpers of an agent or a chain.
    pub(super) fn helpers(&self, name: &str) -> Vec<&str> {
        let helps = |node: &&str| {
            let kinds = self.connections[*node].as_object().into_iter().flatten();
            let others = kinds.filter(|(kind, _)| *kind != "main");
            let mut outputs = others.flat_map(|(_, outputs)| outputs.as_array().into_iter().flatten());
            outputs.any(|output| names(output).contains(&name))
        };
        self.names().filter(helps).collect()
    }

    /// Returns a node and all that can run because of it.
    pub(super) fn from<'f>(&'f self, name: &'f str) -> BTreeSet<&'f str> {
        let mut found = BTreeSet::new();
        let mut next = vec![name];
        while let Some(name) = next.pop() {
            if found.insert(name) {
                next.extend(self.outputs(name).into_iter().flatten());
                next.extend(self.helpers(name));
            }
        }
        found
    }

    /// Returns a node and all that can run because of it while no node fails.
    pub(super) fn without_errors_from<'f>(&'f self, name: &'f str) -> BTreeSet<&'f str> {
        let mut found = BTreeSet::new();
        let mut next = vec![name];
        while let Some(name) = next.pop() {
            if found.insert(name) {
                let error = self.error_output(name).unwrap_or(usize::MAX);
                next.extend(self.outputs(name).into_iter().take(error).flatten());
                next.extend(self.helpers(name));
            }
        }
        found
    }

    /// Returns the number of the output that gets a node's errors.
    pub(super) fn error_output(&self, name: &str) -> Option<usize> {
        let node = self
            .node(name)
            .filter(|node| node["onError"] == "continueErrorOutput")?;
        Some(match short_kind(node) {
            "if" => 2,
            "switch" | "textClassifier" | "sentimentAnalysis" => self.outputs(name).len().max(2) - 1,
            _ => 1,
        })
    }

    /// Returns whether a node can run after another, or for it.
    pub(super) fn leads(&self, from: &str, to: &str) -> bool {
        from != to && self.from(from).contains(to)
    }

    /// Returns the names of all nodes.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().filter_map(|node| node["name"].as_str())
    }

    /// Returns the nodes that nothing leads to.
    pub(super) fn firsts(&self) -> Vec<String> {
        let is_first = |name: &&str| {
            let helps = self.connections[*name]
                .as_object()
                .is_some_and(|kinds| kinds.keys().any(|kind| kind != "main"));
            !helps && self.before(name).is_empty()
        };
        self.names().filter(is_first).map(str::to_owned).collect()
    }

    /// Adds a node.
    pub(super) fn add(&mut self, name: &str, kind: &str, version: f64, parameters: &Value) {
        let node =
            json!({"name": name, "type": kind, "typeVersion": version, "position": [0, 0], "parameters": parameters});
        self.nodes.push(node);
    }

    /// Connects a node to others.
    pub(super) fn lead(&mut self, name: &str, kind: &str, to: &[String]) {
        let ends = to.iter().map(|name| json!({"node": name, "type": kind, "index": 0}));
        self.connections[name][kind] = json!([ends.collect::<Vec<_>>()]);
    }

    /// Adds a trigger that leads to these nodes.
    pub(super) fn start_by_hand(&mut self, first: &[String]) {
        let name = "Started by hand";
        self.add(name, "n8n-nodes-base.manualTrigger", 1.0, &json!({}));
        self.lead(name, "main", first);
    }

    /// Lets a node do nothing but pass its items to one output, or to the first.
    pub(super) fn pass(&mut self, name: &str, output: usize) {
        self.replace(name, "n8n-nodes-base.noOp", 1.0, json!({}), output);
    }

    /// Puts a node with one input and one output in the place of another, and gives it the connections of this output.
    pub(super) fn replace(&mut self, name: &str, kind: &str, version: f64, parameters: Value, output: usize) {
        if let Some(node) = self.node_mut(name) {
            *node = json!({"name": name, "type": kind, "typeVersion": version, "position": node["position"]});
            node["parameters"] = parameters;
        }
        let taken = self.connections[name]["main"][output].clone();
        if !self.connections[name]["main"].is_null() {
            self.connections[name]["main"] = json!([if taken.is_null() { json!([]) } else { taken }]);
        }
        for ends in self.ends_mut() {
            ends.retain(|end| end["node"] != name || end["type"] == "main");
            ends.iter_mut()
                .filter(|end| end["node"] == name)
                .for_each(|end| end["index"] = json!(0));
        }
    }

    /// Adds a node that gets the items of another just before that one runs, and leaves them as they are.
    pub(super) fn add_beside(&mut self, name: &str, mut added: Value) {
        let at = |axis: usize| {
            self.node(name)
                .and_then(|node| node["position"][axis].as_f64())
                .unwrap_or_default()
        };
        // n8n runs the upper branch first, or in its older order the first connection.
        added["position"] = json!([at(0), at(1) - 1.0]);
        for ends in self.ends_mut() {
            if let Some(at) = ends.iter().position(|end| end["node"] == name && end["type"] == "main") {
                ends.insert(at, json!({"node": added["name"], "type": "main", "index": 0}));
            }
        }
        self.nodes.push(added);
    }

    /// Adds a node that takes the items of another, and leads to that one.
    pub(super) fn add_before(&mut self, name: &str, added: &str, kind: &str, version: f64, parameters: &Value) {
        let ends = self
            .ends_mut()
            .flatten()
            .filter(|end| end["node"] == name && end["type"] == "main");
        ends.for_each(|end| end["node"] = json!(added));
        self.add(added, kind, version, parameters);
        let position = self.node(name).map(|node| node["position"].clone());
        self.node_mut(added)
            .into_iter()
            .for_each(|node| node["position"] = position.clone().unwrap_or_default());
        self.lead(added, "main", &[name.to_owned()]);
    }

    /// Iterates over the connections of each output.
    fn ends_mut(&mut self) -> impl Iterator<Item = &mut Vec<Value>> {
        let kinds = self
            .connections
            .as_object_mut()
            .into_iter()
            .flat_map(serde_json::Map::values_mut);
        let outputs = kinds
            .filter_map(Value::as_object_mut)
            .flat_map(serde_json::Map::values_mut);
        outputs
            .filter_map(Value::as_array_mut)
            .flatten()
            .filter_map(Value::as_array_mut)
    }

    /// Removes the proxies that nodes have as an option, and returns the names of those nodes.
    pub(super) fn remove_proxies(&mut self) -> Vec<String> {
        let remove = |node: &mut Value| {
            let proxy = node
                .pointer_mut("/parameters/options")?
                .as_object_mut()?
                .remove("proxy")?;
            (proxy != "").then_some(node["name"].as_str()?.to_owned())
        };
        self.nodes.iter_mut().filter_map(remove).collect()
    }

    /// Keeps only these nodes, and the ways between them.
    pub(super) fn retain(&mut self, names: &BTreeSet<String>) {
        let is_kept = |name: &Value| name.as_str().is_some_and(|name| names.contains(name));
        self.nodes.retain(|node| is_kept(&node["name"]));
        if let Some(connections) = self.connections.as_object_mut() {
            connections.retain(|name, _| names.contains(name));
        }
        self.ends_mut()
            .for_each(|ends| ends.retain(|end| is_kept(&end["node"])));
    }

    /// Returns all nodes by their names.
    pub(super) fn by_name(&self) -> BTreeMap<&str, &Value> {
        let named = self
            .nodes
            .iter()
            .filter_map(|node| Some((node["name"].as_str()?, node)));
        named.collect()
    }
}

/// Returns the kind of a node, such as `n8n-nodes-base.webhook`.
pub(super) fn kind(node: &Value) -> &str {
    node["type"].as_str().unwrap_or_default()
}

/// Returns the kind without the name of its package.
pub(super) fn short_kind(node: &Value) -> &str {
    kind(node).rsplit('.').next().unwrap_or_default()
}

/// Returns the same without `Tool`, which an agent's variant of a node ends with.
pub(super) fn service(node: &Value) -> &str {
    short_kind(node).trim_end_matches("Tool")
}

pub(super) fn name(node: &Value) -> &str {
    node["name"].as_str().unwrap_or_default()
}

/// Returns the text of a parameter, also of one that is chosen from a list.
pub(super) fn text(parameter: &Value) -> String {
    match parameter.get("value").unwrap_or(parameter) {
        Value::String(text) if text.contains("{{") => text.clone(),
        Value::String(text) => text.trim_start_matches('=').to_owned(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

/// Iterates over a list, if the value is one.
pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> + Clone {
    value.as_array().into_iter().flatten()
}

/// Returns whether a node goes on after its own error.
pub(super) fn continues(node: &Value) -> bool {
    node["continueOnFail"] == true || node["onError"].as_str().is_some_and(|how| how.starts_with("continue"))
}

fn names(output: &Value) -> Vec<&str> {
    let ends = output.as_array().into_iter().flatten();
    ends.filter_map(|end| end["node"].as_str()).collect()
}
