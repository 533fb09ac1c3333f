//! Which fields of a write's result later nodes read. A claim stores no others.

use std::collections::BTreeSet;

use super::response::returns_last_items;
use crate::n8n::analysis::is_fork;
use crate::n8n::model::{Graph, Node, first_field, node_references, strings_in};

/// The ways in which an expression names one item of a node.
const ITEM_ACCESSORS: [&str; 4] = [").item.json", ").first().json", ").last().json", "].json"];
/// The other ways in which an expression reads its input.
const OTHER_INPUTS: [&str; 4] = ["$input", "$data", "$item(", "$items("];

/// Returns the names of those fields, or `None` if a node may use the whole result.
pub(super) fn read_fields(graph: &Graph, write: &str) -> Option<BTreeSet<String>> {
    let is_returned = graph.nodes_named(graph.upstream(write)).any(returns_last_items);
    // The nodes whose items are still the result.
    let (mut carriers, mut fields, mut at) = (vec![write], BTreeSet::new(), 0);
    while let Some(&carrier) = carriers.get(at) {
        let outputs = graph.outputs(carrier).into_iter();
        let next: Vec<_> = outputs.take(if at == 0 { 1 } else { usize::MAX }).flatten().collect();
        if is_returned && (next.is_empty() || is_fork(graph.get(carrier))) {
            return None;
        }
        for node in graph.nodes_named(next) {
            fields.extend(read_of_input(node)?);
            if passes_fields(node) && !carriers.contains(&node.name()) {
                carriers.push(node.name());
            }
        }
        fields.extend(read_by_name(graph, carrier)?);
        at += 1;
    }
    Some(fields)
}

fn read_of_input(node: &Node) -> Option<Vec<String>> {
    let parameters = node.parameters();
    let has_own_body = matches!(
        parameters["respondWith"].as_str(),
        Some("json" | "text" | "noData" | "redirect")
    );
    let is_explicit =
        node.row().reads_by_expression || has_own_body || parameters["columns"]["mappingMode"] == "defineBelow";
    if !is_explicit || node.mentions_any(&OTHER_INPUTS) {
        return None;
    }
    let uses = strings_in(parameters)
        .into_iter()
        .flat_map(|text| text.split("$json").skip(1));
    uses.map(first_field).collect()
}

fn read_by_name(graph: &Graph, name: &str) -> Option<Vec<String>> {
    let mut fields = Vec::new();
    for node in &graph.nodes {
        let texts = strings_in(node.parameters()).into_iter();
        for text in texts.filter(|text| text.contains('$') || node.row().script) {
            let is_unreadable = node.row().script || text.contains("$node.") || text.contains("( ");
            if (is_unreadable && text.contains(name)) || name.contains(['\'', '"', '\\']) {
                return None;
            }
            for (_, rest) in node_references(text).filter(|(node, _)| *node == name) {
                fields.push(first_field(
                    ITEM_ACCESSORS.iter().find_map(|start| rest.strip_prefix(start))?,
                )?);
            }
        }
    }
    Some(fields)
}

/// Returns whether the fields of a node's input may be in its output. An error item has them, too.
fn passes_fields(node: &Node) -> bool {
    let drops_fields = node.version() >= Some(3.3) && node.parameters()["includeOtherFields"] != true;
    node.row().passes_items || node.continues_on_error() || node.is_disabled() || (node.is("set") && !drops_fields)
}
