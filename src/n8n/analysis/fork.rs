//! Forks: where an If, a Switch or a Filter sends an item, and what the item must say to go on towards a write.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::n8n::model::{Graph, Node, fields_of, is_route, list};

/// Stands for a field that an item must not have.
pub(crate) const ABSENT: &str = "{absent}";

/// A value that an item must have to take one output of a fork. `text` is the expression that reads it.
#[derive(Debug)]
pub(crate) struct Wanted {
    pub(crate) text: String,
    pub(crate) value: Value,
    /// Another value that takes the same output, and differs from run to run.
    pub(crate) varying: Option<Value>,
}

/// Returns whether a node only decides where items go.
pub(crate) fn is_fork(node: &Node) -> bool {
    node.row().fork.is_some() && !is_route(node)
}

/// Returns the first output of a fork behind which most of the wanted nodes are.
pub(crate) fn output_towards(graph: &Graph, name: &str, is_wanted: &dyn Fn(&str) -> bool) -> Option<usize> {
    let mut counts = Vec::new();
    for output in graph.outputs(name) {
        let behind: BTreeSet<_> = output.iter().flat_map(|node| graph.reachable_from(node)).collect();
        counts.push(behind.into_iter().filter(|node| is_wanted(node)).count());
    }
    let most = *counts.iter().max().filter(|most| **most > 0)?;
    counts.iter().position(|count| *count == most)
}

/// Returns what an item must say to leave a fork by this output.
pub(crate) fn wanted_by_fork(node: &Node, output: usize) -> Vec<Wanted> {
    let parameters = node.parameters();
    if node.is("switch") && parameters["rules"]["rules"].is_array() {
        // An older rule names its output, if it is not the first.
        let mut rules = list(&parameters["rules"]["rules"]);
        let rule = rules.find(|rule| rule["output"].as_u64().unwrap_or(0) == output as u64);
        let rule = rule.unwrap_or(&Value::Null);
        return Vec::from_iter(wanted_by_condition(
            &parameters["value1"],
            &rule["operation"],
            &rule["value2"],
            true,
        ));
    }
    let (conditions, holds) = if node.is("switch") {
        (&parameters["rules"]["values"][output]["conditions"], true)
    } else {
        (&parameters["conditions"], output == 0)
    };
    let mut wanted = Vec::new();
    if let Some(all) = conditions["conditions"].as_array() {
        for one in all {
            let operation = &one["operator"]["operation"];
            wanted.extend(wanted_by_condition(
                &one["leftValue"],
                operation,
                &one["rightValue"],
                holds,
            ));
        }
        return wanted;
    }
    // Older nodes have a list of conditions for each type.
    for (value_type, all) in fields_of(conditions) {
        let default = if value_type == "boolean" {
            json!(false)
        } else {
            json!("")
        };
        for one in list(all) {
            let right = one.get("value2").unwrap_or(&default);
            wanted.extend(wanted_by_condition(&one["value1"], &one["operation"], right, holds));
        }
    }
    wanted
}

/// Returns the texts that a script wants in the items that it lets pass: `.filter(row => row.json.status === 'ready')`, or
/// `if (row.json.status !== 'ready') continue`.
pub(crate) fn wanted_by_script(node: &Node) -> Vec<(String, Value)> {
    let mut wanted = Vec::new();
    for statement in node.script().unwrap_or_default().split(';') {
        let skips = ["continue", "return [", "return false", "return null"]
            .iter()
            .any(|word| statement.contains(word));
        if skips || statement.contains(".filter(") {
            let operators = statement.match_indices(if skips { "!=" } else { "==" });
            wanted.extend(operators.filter_map(|(at, _)| compared_text(statement, at)));
        }
    }
    wanted
}

/// Returns the field and the text that the operator at this position of a statement compares.
fn compared_text(statement: &str, operator: usize) -> Option<(String, Value)> {
    let left = statement[..operator].trim_end();
    let right = statement[operator..].trim_start_matches(['!', '=', ' ']);
    let quote = right.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
    let field = left
        .trim_end_matches([']', '\'', '"'])
        .rsplit(['.', '\'', '"'])
        .next()?;
    let is_field = left.contains(['.', '[']) && !field.is_empty() && !field.contains(['(', ')', '!', '=']);
    is_field.then(|| (field.to_owned(), json!(right[1..].split(quote).next())))
}

/// The operations that are the opposite of each other.
const OPPOSITES: [(&str, &str); 14] = [
    ("equal", "notEqual"),
    ("equals", "notEquals"),
    ("contains", "notContains"),
    ("startsWith", "notStartsWith"),
    ("endsWith", "notEndsWith"),
    ("larger", "smallerEqual"),
    ("smaller", "largerEqual"),
    ("gt", "lte"),
    ("lt", "gte"),
    ("true", "false"),
    ("isEmpty", "isNotEmpty"),
    ("empty", "notEmpty"),
    ("exists", "notExists"),
    ("before", "after"),
];

/// Returns the value with which a single condition holds, or does not, if a special one is needed.
fn wanted_by_condition(left: &Value, operation: &Value, right: &Value, holds: bool) -> Option<Wanted> {
    let operation = operation.as_str().unwrap_or("equal");
    let mut pairs = OPPOSITES
        .iter()
        .flat_map(|(one, other)| [(*one, *other), (*other, *one)]);
    let operation = if holds {
        operation
    } else {
        pairs.find(|(one, _)| *one == operation)?.1
    };
    let text = left.as_str().filter(|text| text.starts_with('='))?.to_owned();
    let number = || right.as_f64().or_else(|| right.as_str()?.parse().ok()).unwrap_or(0.0);
    let value = match operation {
        "equal" | "equals" | "contains" | "startsWith" | "endsWith"
            if !right.as_str().is_some_and(|r| r.starts_with('=')) =>
        {
            right.clone()
        }
        "larger" | "largerEqual" | "gt" | "gte" => json!(number() + 1.0),
        "smaller" | "smallerEqual" | "lt" | "lte" => json!(number() - 1.0),
        "notEqual" | "notEquals" if right.is_boolean() => json!(*right == false),
        "before" => json!("2020-01-01T09:00:00Z"),
        "true" => json!(true),
        "false" => json!(false),
        "isEmpty" | "empty" => json!(""),
        "notExists" => json!(ABSENT),
        _ => return None,
    };
    let varying = value.as_str().and_then(|part| match operation {
        "contains" | "endsWith" => Some(json!(format!("{{run}}{part}"))),
        "startsWith" => Some(json!(format!("{part}{{run}}"))),
        _ => None,
    });
    Some(Wanted { text, value, varying })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Node, wanted_by_script};

    #[test]
    fn a_script_wants_what_its_filter_keeps_and_its_loop_does_not_skip() {
        for (script, wanted) in [
            (
                "return $input.all().filter(i => i.json.status === 'ready' && i.json['Due day'] == \"Mon\")",
                json!([["status", "ready"], ["Due day", "Mon"]]),
            ),
            (
                "for (const {json} of items) { if (json.state !== 'new') continue; out.push(json) }",
                json!([["state", "new"]]),
            ),
            ("return items.filter(i => i.json.status !== 'sent')", json!([])),
            ("if (row.status === 'sent') return []; const a = b.c === 'd'", json!([])),
        ] {
            assert_eq!(
                json!(wanted_by_script(&Node::new(json!({"parameters": {"jsCode": script}})))),
                wanted,
                "{script}"
            );
        }
    }
}
