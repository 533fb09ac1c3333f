//! One node of a workflow.

use std::ops::Deref;

use serde::Serialize;
use serde_json::{Value, json};

use super::json::text;
use super::node_table;
use super::node_table::NodeRow;

/// A node. It keeps its JSON whole, with unknown fields and their order, and dereferences to it for the fields that have no method.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(transparent)]
pub(crate) struct Node(Value);

/// Stands for a node that a workflow does not have. It has no name, no type and no parameters.
pub(crate) static NO_NODE: Node = Node(Value::Null);

impl Node {
    pub(crate) fn new(json: Value) -> Self {
        Self(json)
    }

    pub(crate) fn name(&self) -> &str {
        self.0["name"].as_str().unwrap_or_default()
    }

    /// Returns its type, such as `n8n-nodes-base.gmailTool`.
    pub(crate) fn type_name(&self) -> &str {
        self.0["type"].as_str().unwrap_or_default()
    }

    /// Returns its type without the package: `gmailTool`.
    pub(crate) fn short_type(&self) -> &str {
        self.type_name().rsplit('.').next().unwrap_or_default()
    }

    /// Returns its short type without the `Tool` of an agent's variant: `gmail`.
    pub(crate) fn service(&self) -> &str {
        self.short_type().trim_end_matches("Tool")
    }

    pub(crate) fn is(&self, short_type: &str) -> bool {
        self.short_type() == short_type
    }

    /// Returns what the node table says about its type.
    pub(crate) fn row(&self) -> &'static NodeRow {
        node_table::row(self.service())
    }

    pub(crate) fn version(&self) -> Option<f64> {
        self.0["typeVersion"].as_f64()
    }

    /// Returns whether it is an agent, a model, a tool or another node of n8n's AI package.
    pub(crate) fn is_ai(&self) -> bool {
        self.type_name().contains("langchain")
    }

    pub(crate) fn is_disabled(&self) -> bool {
        self.0["disabled"] == true
    }

    /// Returns whether it has Retry On Fail.
    pub(crate) fn retries(&self) -> bool {
        self.0["retryOnFail"] == true
    }

    /// Returns whether the workflow goes on after its error.
    pub(crate) fn continues_on_error(&self) -> bool {
        self.0["continueOnFail"] == true
            || self.0["onError"]
                .as_str()
                .is_some_and(|how| how.starts_with("continue"))
    }

    pub(crate) fn has_error_output(&self) -> bool {
        self.0["onError"] == "continueErrorOutput"
    }

    /// Returns whether it has the type, the parameters and the handling of errors that another node has.
    pub(crate) fn behaves_like(&self, other: &Self) -> bool {
        let fields = ["type", "parameters", "onError", "retryOnFail"];
        fields.iter().all(|field| self.0[field] == other.0[field])
    }

    /// Returns whether it calls a workflow that is stored in n8n.
    pub(crate) fn calls_workflow(&self) -> bool {
        let source = self.parameters()["source"].as_str().unwrap_or("database");
        self.row().calls_workflow && source == "database" && !self.is_disabled()
    }

    pub(crate) fn parameters(&self) -> &Value {
        &self.0["parameters"]
    }

    /// Returns the text of a parameter, also of one that is chosen from a list.
    pub(crate) fn text(&self, parameter: &str) -> String {
        text(&self.parameters()[parameter])
    }

    /// Returns the code of a Code node.
    pub(crate) fn script(&self) -> Option<&str> {
        self.parameters()["jsCode"].as_str()
    }

    /// Returns whether a text is anywhere in the JSON of its parameters.
    pub(crate) fn mentions(&self, part: &str) -> bool {
        self.mentions_any(&[part])
    }

    pub(crate) fn mentions_any(&self, parts: &[&str]) -> bool {
        let json = self.parameters().to_string();
        parts.iter().any(|part| json.contains(part))
    }

    pub(crate) fn parameters_mut(&mut self) -> &mut Value {
        &mut self.0["parameters"]
    }

    /// Sets a field beside the parameters, such as `onError`.
    pub(crate) fn set(&mut self, field: &str, value: impl Into<Value>) {
        self.0[field] = value.into();
    }

    pub(crate) fn remove(&mut self, field: &str) {
        if let Some(fields) = self.0.as_object_mut() {
            fields.shift_remove(field);
        }
    }

    /// Makes it a node of another type, with the same name and settings.
    pub(crate) fn change_type(&mut self, type_name: &str, version: f64, parameters: Value) {
        self.set("type", type_name);
        self.set("typeVersion", json!(version));
        self.set("parameters", parameters);
    }
}

impl Deref for Node {
    type Target = Value;

    fn deref(&self) -> &Value {
        &self.0
    }
}
