//! Edits the owner's JSON as n8n's editor would, and leaves all else in it as it is.

use serde_json::{Value, json};
use twox_hash::XxHash3_128;

use crate::n8n::model::{Node, list};

/// The distance between two nodes in a row.
pub(super) const STEP: i64 = 224;
/// How far apart two rows are at least.
pub(super) const ROW: i64 = 160;

/// A position on the canvas.
pub(super) type Point = (i64, i64);

#[derive(Debug, Default)]
pub(super) struct Canvas {
    pub(super) json: Value,
}

pub(super) fn name(node: &Value) -> &str {
    node["name"].as_str().unwrap_or_default()
}

pub(super) fn kind(node: &Value) -> &str {
    node["type"].as_str().unwrap_or_default()
}

pub(super) fn short_kind(node: &Value) -> &str {
    kind(node).rsplit('.').next().unwrap_or_default()
}

pub(super) fn service(node: &Value) -> &str {
    short_kind(node).trim_end_matches("Tool")
}

/// Returns a node of the owner's JSON as the model's type.
pub(super) fn typed(node: &Value) -> Node {
    Node::new(node.clone())
}

/// Makes a built-in node.
pub(super) fn node(name: &str, kind: &str, version: f64, parameters: &Value) -> Value {
    let version = if version.fract() == 0.0 {
        json!(whole(&json!(version)))
    } else {
        json!(version)
    };
    json!({"name": name, "type": format!("n8n-nodes-base.{kind}"), "typeVersion": version, "parameters": parameters})
}

#[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
fn whole(number: &Value) -> i64 {
    number.as_f64().unwrap_or_default().clamp(-1e9, 1e9) as i64
}

fn position(node: &Value) -> Point {
    (whole(&node["position"][0]), whole(&node["position"][1]))
}

/// Returns the size of a node. n8n's sticky notes have a default.
fn size(node: &Value) -> Point {
    let side = |name: &str, usual| node["parameters"].get(name).map_or(usual, whole);
    if short_kind(node) == "stickyNote" {
        (side("width", 240), side("height", 160))
    } else {
        (96, 96)
    }
}

/// Returns an object's field, after making an object of what only stands for an empty one.
pub(super) fn field<'v>(object: &'v mut Value, name: &str) -> &'v mut Value {
    if !object.is_object() {
        *object = json!({});
    }
    &mut object[name]
}

/// Returns the same for a list.
pub(super) fn elements(list: &mut Value) -> &mut Vec<Value> {
    if !list.is_array() {
        *list = json!([]);
    }
    list.as_array_mut().expect("it was made a list")
}

impl Canvas {
    pub(super) fn nodes(&self) -> impl Iterator<Item = &Value> {
        list(&self.json["nodes"])
    }

    fn nodes_mut(&mut self) -> &mut Vec<Value> {
        elements(&mut self.json["nodes"])
    }

    pub(super) fn node(&self, name: &str) -> &Value {
        self.nodes().find(|node| node["name"] == name).unwrap_or(&Value::Null)
    }

    /// Changes a node, if it is there.
    pub(super) fn edit(&mut self, name: &str, change: impl FnOnce(&mut Value)) {
        self.nodes_mut()
            .iter_mut()
            .find(|node| node["name"] == name)
            .map(change);
    }

    pub(super) fn position(&self, name: &str) -> Point {
        position(self.node(name))
    }

    /// Returns this name, with a number if a node has it.
    pub(super) fn free_name(&self, wanted: &str) -> String {
        let numbered = (2..).map(|number| format!("{wanted} {number}"));
        let mut names = [wanted.to_owned()].into_iter().chain(numbered);
        names.find(|name| self.node(name).is_null()).unwrap_or_default()
    }

    /// Returns an id in the form of a UUID, which is the same each time that this workflow is repaired.
    pub(super) fn new_id(&self, name: &Value) -> Value {
        let hash = XxHash3_128::oneshot(json!([self.json["name"], name]).to_string().as_bytes());
        let hash = format!("{hash:032x}");
        json!(format!(
            "{}-{}-4{}-8{}-{}",
            &hash[..8],
            &hash[8..12],
            &hash[13..16],
            &hash[17..20],
            &hash[20..]
        ))
    }

    /// Returns the id of a node, after giving it one if it has none.
    pub(super) fn id_of(&mut self, name: &str) -> Value {
        if !self.node(name)["id"].is_string() {
            let id = self.new_id(&json!(name));
            self.edit(name, |node| node["id"] = id);
        }
        self.node(name)["id"].clone()
    }

    pub(super) fn add(&mut self, mut node: Value, (x, y): Point) {
        node["id"] = self.new_id(&node["name"]);
        node["position"] = json!([x, y]);
        self.nodes_mut().push(node);
    }

    /// Returns the connections of an output.
    pub(super) fn output(&mut self, name: &str, output: usize) -> &mut Vec<Value> {
        let outputs = elements(field(field(&mut self.json["connections"], name), "main"));
        if outputs.len() <= output {
            outputs.resize(output + 1, json!([]));
        }
        elements(&mut outputs[output])
    }

    pub(super) fn connect(&mut self, from: &str, output: usize, to: &str, input: usize) {
        self.output(from, output)
            .push(json!({"node": to, "type": "main", "index": input}));
    }

    /// Connects each of these nodes to the next.
    pub(super) fn chain(&mut self, names: &[&str]) {
        names.windows(2).for_each(|pair| self.connect(pair[0], 0, pair[1], 0));
    }

    /// Gives the connections of one node's first output to another node.
    pub(super) fn hand_over(&mut self, from: &str, to: &str) {
        *self.output(to, 0) = std::mem::take(self.output(from, 0));
    }

    /// Lets the connections that end at one node end at another, if `is_meant` says so of the node and output where they start.
    pub(super) fn redirect(&mut self, old: &str, new: &str, is_meant: impl Fn(&str, usize) -> bool) {
        for (from, kinds) in self.json["connections"].as_object_mut().into_iter().flatten() {
            let outputs = kinds
                .get_mut("main")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten();
            let meant = outputs.enumerate().filter(|(output, _)| is_meant(from, *output));
            for end in meant
                .filter_map(|(_, ends)| ends.as_array_mut())
                .flatten()
                .filter(|end| end["node"] == old)
            {
                end["node"] = json!(new);
            }
        }
    }

    /// Changes the expressions and scripts of some nodes.
    pub(super) fn rewrite(&mut self, is_meant: impl Fn(&str) -> bool, change: impl Fn(&str) -> String) {
        for node in self.nodes_mut().iter_mut().filter(|node| is_meant(name(node))) {
            node.get_mut("parameters")
                .into_iter()
                .for_each(|parameters| rewrite(parameters, &change));
        }
    }

    /// Makes room for so many nodes to the right of a point. What is further right moves on, and a sticky note around the point grows.
    pub(super) fn make_room(&mut self, (x, y): Point, nodes: i64, next: &[&str]) {
        let width = nodes * STEP;
        let is_in_the_way = |node: &Value| {
            let (own_x, own_y) = position(node);
            let is_near = (own_y - y).abs() < ROW || short_kind(node) == "stickyNote" || next.contains(&name(node));
            is_near && own_x > x && own_x < x + width + STEP
        };
        let is_needed = self.nodes().any(is_in_the_way);
        for node in self.nodes_mut() {
            let ((left, top), (own_width, height)) = (position(node), size(node));
            let is_around = (left..left + own_width).contains(&x) && (top..top + height).contains(&y);
            if short_kind(node) == "stickyNote" && is_around {
                *field(&mut node["parameters"], "width") = json!(own_width + width);
            } else if is_needed && left > x {
                node["position"] = json!([left + width, top]);
            }
        }
    }

    /// Returns the lower left corner of all that is there.
    pub(super) fn corner(&self) -> Point {
        let left = self.nodes().map(|node| position(node).0).min();
        let bottom = self.nodes().map(|node| position(node).1 + size(node).1).max();
        (left.unwrap_or_default(), bottom.unwrap_or_default())
    }

    /// Returns the first place below a point where no node is.
    pub(super) fn place_below(&self, (x, y): Point) -> Point {
        let is_taken = |y: i64| {
            let mut all = self
                .nodes()
                .filter(|node| short_kind(node) != "stickyNote")
                .map(position);
            all.any(|(own_x, own_y)| (own_x - x).abs() < ROW && (own_y - y).abs() < ROW)
        };
        (x, (1..).map(|rows| y + rows * ROW).find(|y| !is_taken(*y)).unwrap_or(y))
    }
}

fn rewrite(value: &mut Value, change: &dyn Fn(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite(item, change)),
        Value::Object(fields) => fields.values_mut().for_each(|field| rewrite(field, change)),
        _ => {}
    }
}
