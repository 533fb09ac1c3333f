//! The built-in nodes that a repair adds in several places, and their parameters.

use serde_json::{Value, json};

use super::canvas::node;
use crate::n8n::model::FIELD;

/// Returns a node that calls the claim logic of its own workflow.
pub(super) fn call(name: &str, fields: &[(&str, String)], item: &str) -> Value {
    let more = [("execution", "$execution.id".to_owned()), ("item", item.to_owned())];
    let parameters = json!({
        "workflowId": own_workflow(), "workflowInputs": inputs(&[fields, &more].concat()), "options": {},
    });
    node(name, "executeWorkflow", 1.2, &parameters)
}

/// Returns the parameter by which a node names its own workflow.
pub(super) fn own_workflow() -> Value {
    json!({"__rl": true, "mode": "id", "value": "={{ $workflow.id }}"})
}

/// Returns an expression for an object with these fields, each given as JavaScript.
pub(super) fn object(fields: &[(&str, String)]) -> String {
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("  {name}: {value}"))
        .collect();
    format!("={{{{ {{\n{}\n}} }}}}", fields.join(",\n"))
}

/// Returns the parameter by which a node gives these fields to the claim logic.
pub(super) fn inputs(fields: &[(&str, String)]) -> Value {
    let schema = json!({
        "id": FIELD, "displayName": FIELD, "required": false, "defaultMatch": false, "display": true, "canBeUsedToMatch": true,
        "type": "object", "removed": false,
    });
    json!({
        "mappingMode": "defineBelow", "value": {FIELD: object(fields)}, "matchingColumns": [], "schema": [schema],
        "attemptToConvertTypes": false, "convertFieldsToString": false,
    })
}

/// Returns the conditions of an If, a Filter or a Switch's rule that a text equals another.
pub(super) fn equals(expression: &str, text: &str) -> Value {
    json!({
        "options": {"caseSensitive": true, "leftValue": "", "typeValidation": "strict", "version": 2},
        "conditions": [{
            "id": text, "leftValue": format!("={{{{ {expression} }}}}"), "rightValue": text,
            "operator": {"type": "string", "operation": "equals"},
        }],
        "combinator": "and",
    })
}

/// Returns a Switch with an output for each of the texts that an expression may give.
pub(super) fn switch(name: &str, expression: &str, texts: &[&str]) -> Value {
    let rule = |text: &&str| json!({"conditions": equals(expression, text), "renameOutput": true, "outputKey": text});
    let rules: Vec<_> = texts.iter().map(rule).collect();
    node(name, "switch", 3.2, &json!({"rules": {"values": rules}, "options": {}}))
}

pub(super) fn stop(name: &str, message: &str) -> Value {
    node(name, "stopAndError", 1.0, &json!({"errorMessage": message}))
}
