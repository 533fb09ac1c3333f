//! Forks: where an If, a Switch or a Filter sends an item, and what the item must say to go on towards a write.

use serde_json::{Value, json};

use super::claims::is_route;
use super::flow::{Flow, short_kind};

/// Stands for a field that an item must not have.
pub(super) const ABSENT: &str = "{absent}";

/// A value that an item must have to take one output of a fork. `text` is the expression that reads it.
#[derive(Debug)]
pub(super) struct Wanted {
    pub(super) text: String,
    pub(super) value: Value,
    /// Another that does as well, and differs from run to run.
    pub(super) varying: Option<Value>,
}

/// Returns whether a node only decides where items go.
pub(super) fn is_fork(node: &Value) -> bool {
    matches!(
        short_kind(node),
        "if" | "switch" | "filter" | "textClassifier" | "sentimentAnalysis"
    ) && !is_route(node)
}

/// Returns the output of a fork behind which most of these nodes are.
pub(super) fn output_towards(flow: &Flow, name: &str, aims: &dyn Fn(&str) -> bool) -> Option<usize> {
    let count = |nodes: &Vec<&str>| {
        let found = nodes.iter().flat_map(|node| flow.from(node));
        found
            .collect::<std::collections::BTreeSet<_>>()
            .into_iter()
            .filter(|node| aims(node))
            .count()
    };
    let counts: Vec<usize> = flow.outputs(name).iter().map(count).collect();
    let most = *counts.iter().max().filter(|most| **most > 0)?;
    counts.iter().position(|count| *count == most)
}

/// Returns what an item must say to leave a fork by this output.
pub(super) fn wanted(node: &Value, output: usize) -> Vec<Wanted> {
    let parameters = &node["parameters"];
    let conditions = match short_kind(node) {
        "switch" if parameters["rules"]["rules"].is_array() => {
            // An older rule names its output, if it is not the first.
            let rules = parameters["rules"]["rules"].as_array().into_iter().flatten();
            let mut rules = rules.filter(|rule| rule["output"].as_u64().unwrap_or(0) == output as u64);
            let rule = rules.next().unwrap_or(&Value::Null);
            return one(&parameters["value1"], rule["operation"].as_str(), &rule["value2"], true)
                .into_iter()
                .collect();
        }
        "switch" => &parameters["rules"]["values"][output]["conditions"],
        _ => &parameters["conditions"],
    };
    let holds = output == 0 || short_kind(node) == "switch";
    if let Some(all) = conditions["conditions"].as_array() {
        let operation = |condition: &Value| condition["operator"]["operation"].as_str().map(str::to_owned);
        let pairs = all.iter();
        return pairs
            .filter_map(|c| one(&c["leftValue"], operation(c).as_deref(), &c["rightValue"], holds))
            .collect();
    }
    // As older nodes have them: by type.
    let lists = conditions.as_object().into_iter().flatten();
    let pairs = lists.flat_map(|(kind, list)| list.as_array().into_iter().flatten().map(move |pair| (kind, pair)));
    pairs
        .filter_map(|(kind, pair)| {
            let default = if kind == "boolean" { json!(false) } else { json!("") };
            let right = pair.get("value2").unwrap_or(&default);
            one(&pair["value1"], pair["operation"].as_str(), right, holds)
        })
        .collect()
}

/// Returns the texts that a script wants in the items that it lets pass: `.filter(row => row.json.status === 'ready')`, or
/// `if (row.json.status !== 'ready') continue`.
pub(super) fn wanted_by_script(node: &Value) -> Vec<(String, Value)> {
    let script = node["parameters"]["jsCode"].as_str().unwrap_or_default();
    let of_statement = |statement: &str| {
        let skips = ["continue", "return [", "return false", "return null"]
            .iter()
            .any(|word| statement.contains(word));
        let operator = if statement.contains(".filter(") && !skips {
            "=="
        } else if skips {
            "!="
        } else {
            return Vec::new();
        };
        let comparison = |(at, _): (usize, &str)| {
            let (left, right) = (
                statement[..at].trim_end(),
                statement[at..].trim_start_matches(['!', '=', ' ']),
            );
            let quote = right.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
            let field = left
                .trim_end_matches([']', '\'', '"'])
                .rsplit(['.', '\'', '"'])
                .next()?;
            let is_field = left.contains(['.', '[']) && !field.is_empty() && !field.contains(['(', ')', '!', '=']);
            is_field.then(|| (field.to_owned(), json!(right[1..].split(quote).next())))
        };
        statement.match_indices(operator).filter_map(comparison).collect()
    };
    script.split(';').flat_map(of_statement).collect()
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
fn one(left: &Value, operation: Option<&str>, right: &Value, holds: bool) -> Option<Wanted> {
    let operation = operation.unwrap_or("equal");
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

    use super::wanted_by_script;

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
                json!(wanted_by_script(&json!({"parameters": {"jsCode": script}}))),
                wanted,
                "{script}"
            );
        }
    }
}
