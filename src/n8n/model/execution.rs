//! What n8n tells about an execution.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use time::{Duration, OffsetDateTime};

use super::graph::Graph;
use super::json::fields_of;

/// How the names of the nodes begin that a drill adds to a copy.
pub(crate) const ADDED: &str = "ackdrop: ";
/// How deep the items of those nodes are read.
const MAX_DEPTH: u8 = 4;

/// One run of one node.
#[derive(Clone, Debug)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct NodeRun {
    pub(crate) node: String,
    pub(crate) from: OffsetDateTime,
    pub(crate) to: OffsetDateTime,
}

/// An execution that has ended.
#[derive(Clone, Debug, Default)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Execution {
    /// The position of its working copy in the bundle.
    pub(crate) copy: usize,
    /// The nodes that gave an item with any field.
    pub(crate) productive: BTreeSet<String>,
    /// The nodes during whose runs a mock counted a write.
    pub(crate) writers: BTreeSet<String>,
    /// The nodes during whose runs a mock got a call that it did not understand.
    pub(crate) unmodelled: BTreeSet<String>,
    /// The items of the added nodes, by the rest of their names.
    pub(crate) added: BTreeMap<String, Vec<Value>>,
    pub(crate) status: String,
    /// Whether a node has started it and does not wait for it.
    pub(crate) is_detached: bool,
    pub(crate) runs: Vec<NodeRun>,
    /// How many items each node gave, by output, the last time that it ran.
    pub(crate) items: BTreeMap<String, Vec<usize>>,
    /// The nodes that failed, each with its error, also if the workflow went on.
    pub(crate) errors: BTreeMap<String, String>,
    /// The fields of the first error item that each node gave, each with its type.
    #[cfg_attr(test, serde(default))]
    pub(crate) error_fields: BTreeMap<String, BTreeSet<String>>,
    /// Whether a mock counted a write meanwhile.
    pub(crate) has_written: bool,
    /// Why it was stopped, if it did not end by itself.
    pub(crate) stopped: Option<String>,
    /// The node that waits for a person or for another workflow.
    pub(crate) waiting: Option<String>,
    /// The node that ended the execution with its error.
    pub(crate) failed: Option<String>,
    /// Whether n8n has not even activated the workflow, because of that node.
    pub(crate) is_rejected: bool,
}

/// The data of an execution: a list of values in which a text inside an object or a list is the position of the real value.
struct Flat(Vec<Value>);

impl Flat {
    fn get<'f>(&'f self, place: &'f Value, name: &str) -> &'f Value {
        self.resolve(place.get(name).unwrap_or(&Value::Null))
    }

    fn resolve<'f>(&'f self, value: &'f Value) -> &'f Value {
        let position = value.as_str().and_then(|text| text.parse::<usize>().ok());
        position.map_or(value, |position| self.0.get(position).unwrap_or(&Value::Null))
    }

    /// Returns a value with its parts in their places.
    fn whole(&self, value: &Value, depth: u8) -> Value {
        let part = |part| self.whole(self.resolve(part), depth - 1);
        match value {
            _ if depth == 0 => Value::Null,
            Value::Object(fields) => fields.iter().map(|(name, value)| (name.clone(), part(value))).collect(),
            Value::Array(items) => items.iter().map(part).collect(),
            other => other.clone(),
        }
    }

    fn items<'f>(&'f self, list: &'f Value) -> impl Iterator<Item = &'f Value> {
        list.as_array().into_iter().flatten().map(|item| self.resolve(item))
    }
}

impl Execution {
    /// Reads a response of `/rest/executions/{id}`.
    pub(crate) fn read(response: &Value) -> Self {
        let mut execution = Self {
            status: response["status"].as_str().unwrap_or_default().to_owned(),
            ..Self::default()
        };
        let data = response["data"]
            .as_str()
            .and_then(|data| serde_json::from_str(data).ok());
        let flat = Flat(data.unwrap_or_default());
        let Some(root) = flat.0.first() else { return execution };
        execution.is_detached =
            flat.get(root, "parentExecution")["shouldResume"] == false && response["mode"] != "error";
        let result = flat.get(root, "resultData");
        for (node, runs) in flat.get(result, "runData").as_object().into_iter().flatten() {
            for run in flat.items(flat.resolve(runs)) {
                execution.add(&flat, node, run);
            }
        }
        let error = flat.get(result, "error");
        let last = flat.get(result, "lastNodeExecuted").as_str();
        if execution.status == "waiting" {
            execution.waiting = last.map(str::to_owned);
        }
        if error.is_object() {
            let text = message(&flat, error);
            let node = flat.get(flat.get(error, "node"), "name").as_str().or(last);
            // Before it runs anything, n8n looks at the parameters, and then only the message names the node.
            let node = node.or_else(|| text.split('\'').nth(1));
            if let Some(node) = node {
                execution.errors.insert(node.to_owned(), text.clone());
                execution.failed = Some(node.to_owned());
            }
        }
        execution
    }

    fn add(&mut self, flat: &Flat, node: &str, run: &Value) {
        let outputs = flat.get(flat.get(run, "data"), "main");
        let first = flat.items(outputs).take(1).flat_map(|items| flat.items(items));
        let mut first = first.map(|item| flat.get(item, "json"));
        if let Some(name) = node.strip_prefix(ADDED) {
            let items = self.added.entry(name.to_owned()).or_default();
            return items.extend(first.map(|item| flat.whole(item, MAX_DEPTH)));
        }
        if first.any(|item| item.as_object().is_some_and(|fields| !fields.is_empty())) {
            self.productive.insert(node.to_owned());
        }
        let number = |name: &str| run[name].as_f64().unwrap_or_default();
        let at = |ms: f64| OffsetDateTime::UNIX_EPOCH + Duration::seconds_f64(ms / 1000.0);
        let start = number("startTime");
        self.runs.push(NodeRun {
            node: node.to_owned(),
            from: at(start),
            // Both are whole milliseconds.
            to: at(start + number("executionTime") + 1.0),
        });
        let counts = flat.items(outputs).map(|items| items.as_array().map_or(0, Vec::len));
        self.items.insert(node.to_owned(), counts.collect());
        // A node that goes on after an error may have it only in an item.
        let items = flat.items(outputs).flat_map(|items| flat.items(items));
        let mut items = items.map(|item| flat.get(item, "json"));
        let failed = items.find(|item| flat.get(item, "error").is_object() || flat.get(item, "error").is_string());
        if let Some(item) = failed {
            let fields = fields_of(item).map(|(name, value)| format!("{name} ({})", type_of(flat.resolve(value))));
            self.error_fields.entry(node.to_owned()).or_insert(fields.collect());
        }
        let mut errors = [run].into_iter().chain(failed).map(|place| flat.get(place, "error"));
        if let Some(error) = errors.find(|error| error.is_object() || error.is_string()) {
            self.errors.insert(
                node.to_owned(),
                error.as_str().map_or_else(|| message(flat, error), str::to_owned),
            );
        }
    }

    /// Returns the nodes that ran at any of these times.
    pub(crate) fn nodes_at(&self, times: &[OffsetDateTime]) -> BTreeSet<String> {
        let runs = self
            .runs
            .iter()
            .filter(|run| times.iter().any(|time| (run.from..=run.to).contains(time)));
        runs.map(|run| run.node.clone()).collect()
    }

    pub(crate) fn ran(&self, node: &str) -> bool {
        self.items.contains_key(node)
    }

    /// Returns whether a node gave any item the last time that it ran.
    pub(crate) fn gave_items(&self, node: &str) -> bool {
        self.items
            .get(node)
            .is_some_and(|counts| counts.iter().any(|count| *count > 0))
    }

    /// Returns when a node first ran.
    pub(crate) fn start_of(&self, node: &str) -> Option<OffsetDateTime> {
        self.runs
            .iter()
            .filter(|run| run.node == node)
            .map(|run| run.from)
            .min()
    }

    pub(crate) fn has_failed(&self) -> bool {
        matches!(self.status.as_str(), "error" | "crashed")
    }

    pub(crate) fn has_ended_well(&self) -> bool {
        matches!(self.status.as_str(), "success" | "waiting")
    }

    pub(crate) fn ran_error_trigger(&self, graph: &Graph) -> bool {
        graph
            .nodes
            .iter()
            .any(|node| node.is("errorTrigger") && self.ran(node.name()))
    }

    /// Returns the error that ended the execution, with its node.
    pub(crate) fn text(&self) -> String {
        match (&self.stopped, &self.failed, &self.waiting) {
            (Some(why), ..) => why.clone(),
            (_, Some(node), _) => format!(
                "\"{node}\" failed: {}",
                self.errors.get(node).map_or("", String::as_str)
            ),
            (.., Some(node)) => format!("\"{node}\" still waits"),
            _ => self.status.clone(),
        }
    }
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a text",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

fn message(flat: &Flat, error: &Value) -> String {
    let texts = ["message", "description"].map(|name| flat.get(error, name).as_str().unwrap_or_default().trim());
    let text = if texts[1].is_empty() || texts[0].contains(texts[1]) {
        texts[0].to_owned()
    } else {
        texts.join(". ")
    };
    text.lines()
        .take(2)
        .collect::<Vec<_>>()
        .join(" ")
        .chars()
        .take(300)
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Execution;

    #[test]
    fn an_execution_says_what_each_node_gave_and_which_failed() {
        // As n8n writes it: a text inside an object or a list is the position of its value.
        let data = json!([
            {"resultData": "1"},
            {"runData": "2", "error": "10", "lastNodeExecuted": "12"},
            {"Start": "3", "Mail": "8"},
            ["4"],
            {"startTime": 1000, "executionTime": 5, "executionStatus": "5", "data": "6"},
            "success",
            {"main": "7"},
            [["9"]],
            ["11"],
            {"json": {}},
            {"message": "13"},
            {"startTime": 1005, "executionTime": 2000, "error": "10"},
            "Mail",
            "The connection was closed",
        ]);
        let execution = Execution::read(&json!({"status": "error", "data": data.to_string()}));
        assert_eq!(execution.items["Start"], [1]);
        assert_eq!(execution.failed.as_deref(), Some("Mail"));
        assert_eq!(execution.text(), "\"Mail\" failed: The connection was closed");
        let mail = execution.runs.iter().find(|run| run.node == "Mail").unwrap();
        assert_eq!((mail.to - mail.from).whole_milliseconds(), 2001);
    }
}
