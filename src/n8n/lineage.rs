//! Whose item a node reads: nodes that change nothing pass it on, and a Set node may copy its fields under other names.

use std::collections::BTreeSet;

use serde_json::Value;

use super::claims::is_claim_node;
use super::flow::{Flow, list, short_kind, text};
use super::reading::{Reading, Step, readings};

/// Through how many Set nodes a field is followed.
const MAX_COPIES: usize = 4;

/// Returns where the item of `name` has the value that a node reads.
pub(super) fn paths_in(flow: &Flow, reader: &str, reading: &Reading, name: &str) -> Vec<Vec<Step>> {
    let (mut found, mut open) = (Vec::new(), vec![(reader, reading.clone(), 0)]);
    while let Some((reader, reading, copies)) = open.pop() {
        let reads = |node: &str| comes_from(flow, reader, reading.node.as_deref(), node);
        if reads(name) {
            found.push(reading.path.clone());
        }
        let sets = flow
            .names()
            .zip(&flow.nodes)
            .filter(|(set, _)| copies < MAX_COPIES && *set != name && *set != reader);
        let copied = sets.filter_map(|(set, node)| Some((set, copied(node, &reading)?, copies + 1)));
        open.extend(copied.filter(|(set, ..)| reads(set)));
    }
    found
}

/// Returns what a Set node reads for a value, if it only copies that.
fn copied(node: &Value, wanted: &Reading) -> Option<Reading> {
    let parameters = &Some(node).filter(|node| short_kind(node) == "set")?["parameters"];
    let (expression, rest) = match &wanted.path[..] {
        path if parameters["mode"] == "raw" => (&parameters["jsonOutput"], path),
        [Step::Field(first), rest @ ..] => {
            let older = parameters["values"]
                .as_object()
                .into_iter()
                .flatten()
                .flat_map(|(_, fields)| list(fields));
            let mut fields = list(&parameters["assignments"]["assignments"])
                .chain(list(&parameters["fields"]["values"]))
                .chain(older);
            let field = fields.find(|field| text(&field["name"]) == *first)?.as_object()?;
            (
                field.iter().find(|(name, _)| name.to_lowercase().ends_with("value"))?.1,
                rest,
            )
        }
        _ => return None,
    };
    let inner = expression
        .as_str()?
        .trim()
        .strip_prefix("={{")?
        .strip_suffix("}}")?
        .trim();
    let [read] = <[Reading; 1]>::try_from(readings(expression)).ok()?;
    let is_copy = inner.starts_with('$')
        && !inner.contains(['{', '+', '=', '*', '<', '>'])
        && !inner.ends_with(')')
        && !inner.ends_with("length");
    is_copy.then(|| Reading {
        node: read.node,
        path: [&read.path[..], rest].concat(),
        hint: wanted.hint,
    })
}

/// Returns whether what `reader` reads is the item of `name`, perhaps passed on by nodes that change nothing.
pub(super) fn comes_from(flow: &Flow, reader: &str, source: Option<&str>, name: &str) -> bool {
    let (mut open, mut seen) = (
        source.map_or_else(|| inputs(flow, reader), |source| vec![source]),
        BTreeSet::new(),
    );
    while let Some(source) = open.pop() {
        if source == name {
            return true;
        }
        if seen.insert(source) && passes(flow, source) {
            open.extend(inputs(flow, source));
        }
    }
    false
}

/// Returns the nodes whose items a node gets.
fn inputs<'f>(flow: &'f Flow, reader: &str) -> Vec<&'f str> {
    let mut before = flow.before(reader);
    // A script may pass on the items of any node.
    let script = flow
        .node(reader)
        .and_then(|node| node["parameters"]["jsCode"].as_str())
        .filter(|_| !before.is_empty());
    let is_taken = |other: &&str| {
        script.filter(|script| script.contains(other)).is_some_and(|script| {
            ['\'', '"'].iter().any(|quote| {
                ["all(", "itemMatching("]
                    .iter()
                    .any(|items| script.contains(&format!("$({quote}{other}{quote}).{items}")))
            })
        })
    };
    before.extend(flow.names().filter(is_taken));
    // A tool reads what its agent got.
    if before.is_empty() {
        flow.names()
            .filter(|agent| flow.helpers(agent).contains(&reader))
            .flat_map(|agent| flow.before(agent))
            .collect()
    } else {
        before
    }
}

/// Returns whether a node gives on its items as they are.
pub(super) fn passes(flow: &Flow, name: &str) -> bool {
    let Some(node) = flow.node(name) else { return false };
    let parameters = &node["parameters"];
    match short_kind(node) {
        _ if is_claim_node(node) => true,
        "if" | "switch" | "filter" | "merge" | "wait" | "noOp" | "limit" | "splitInBatches" | "sort"
        | "removeDuplicates" | "respondToWebhook" | "textClassifier" | "executionData" => true,
        "dataTable" => matches!(parameters["operation"].as_str(), Some("rowExists" | "rowNotExists")),
        // A script that filters its items, or notes what it has seen.
        "code" => parameters["jsCode"].as_str().is_some_and(|code| {
            let code = code.replace(char::is_whitespace, "");
            code.contains("...") || !(code.contains("json:{") || (code.contains("return{") && !code.contains("json:")))
        }),
        "set" => parameters["includeOtherFields"] == true || parameters["keepOnlySet"] == false,
        _ => node["disabled"] == true,
    }
}
