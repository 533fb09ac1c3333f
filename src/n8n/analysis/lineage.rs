//! Whose item a node reads: nodes that change nothing pass it on, and a Set node may copy its fields under other names.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::n8n::model::{
    FieldReference, Graph, Node, Step, field_references, fields_of, is_claim_node, list, node_references, text,
};

/// Through how many Set nodes a field is followed.
const MAX_COPIES: usize = 4;

/// Returns where the item of `name` has the value that a node reads.
pub(crate) fn paths_in(graph: &Graph, reader: &str, reference: &FieldReference, name: &str) -> Vec<Vec<Step>> {
    let (mut found, mut open) = (Vec::new(), vec![(reader, reference.clone(), 0)]);
    while let Some((reader, reference, active)) = open.pop() {
        let reads = |node: &str| comes_from(graph, reader, reference.node.as_deref(), node);
        if reads(name) {
            found.push(reference.path.clone());
        }
        let sets = graph
            .names()
            .zip(&graph.nodes)
            .filter(|(set, _)| active < MAX_COPIES && *set != name && *set != reader);
        let copied = sets.filter_map(|(set, node)| Some((set, copied(node, &reference)?, active + 1)));
        open.extend(copied.filter(|(set, ..)| reads(set)));
    }
    found
}

/// Returns the expression with which a Set node fills a field.
pub(crate) fn expression_of<'n>(set: &'n Node, name: &str) -> Option<&'n Value> {
    let parameters = set.parameters();
    let mut fields: Vec<_> = list(&parameters["assignments"]["assignments"]).collect();
    fields.extend(list(&parameters["fields"]["values"]));
    // The first versions have a list for each type.
    fields.extend(fields_of(&parameters["values"]).flat_map(|(_, typed)| list(typed)));
    let field = fields.into_iter().find(|field| text(&field["name"]) == name)?;
    let (_, expression) = fields_of(field).find(|(key, _)| key.to_lowercase().ends_with("value"))?;
    Some(expression)
}

/// Returns what a Set node reads for a value, if it only copies that.
fn copied(node: &Node, wanted: &FieldReference) -> Option<FieldReference> {
    let (expression, rest) = match &wanted.path[..] {
        _ if !node.is("set") => return None,
        path if node.parameters()["mode"] == "raw" => (&node.parameters()["jsonOutput"], path),
        [Step::Field(first), rest @ ..] => (expression_of(node, first)?, rest),
        _ => return None,
    };
    let inner = expression
        .as_str()?
        .trim()
        .strip_prefix("={{")?
        .strip_suffix("}}")?
        .trim();
    let [read] = <[FieldReference; 1]>::try_from(field_references(expression)).ok()?;
    let is_copy = inner.starts_with('$')
        && !inner.contains(['{', '+', '=', '*', '<', '>'])
        && !inner.ends_with(')')
        && !inner.ends_with("length");
    is_copy.then(|| FieldReference {
        node: read.node,
        path: [&read.path[..], rest].concat(),
        hint: wanted.hint,
    })
}

/// Returns whether what `reader` reads is the item of `name`, perhaps passed on by nodes that change nothing.
pub(crate) fn comes_from(graph: &Graph, reader: &str, source: Option<&str>, name: &str) -> bool {
    let (mut open, mut seen) = (
        source.map_or_else(|| inputs(graph, reader), |source| vec![source]),
        BTreeSet::new(),
    );
    while let Some(source) = open.pop() {
        if source == name {
            return true;
        }
        if seen.insert(source) && passes(graph, source) {
            open.extend(inputs(graph, source));
        }
    }
    false
}

/// Returns the nodes whose items a node gets.
fn inputs<'f>(graph: &'f Graph, reader: &str) -> Vec<&'f str> {
    let mut before = graph.before(reader);
    if before.is_empty() {
        // A tool reads what its agent got.
        let agents = graph.names().filter(|agent| graph.helpers(agent).contains(&reader));
        return agents.flat_map(|agent| graph.before(agent)).collect();
    }
    // A script may pass on the items of any node.
    for (name, rest) in node_references(graph.get(reader).script().unwrap_or_default()) {
        if rest.starts_with(").all(") || rest.starts_with(").itemMatching(") {
            before.extend(graph.node(name).map(Node::name));
        }
    }
    before
}

/// Returns whether a node passes its items on as they are.
pub(crate) fn passes(graph: &Graph, name: &str) -> bool {
    let node = graph.get(name);
    let (row, parameters) = (node.row(), node.parameters());
    match node.short_type() {
        _ if row.passes_items || is_claim_node(node) => true,
        _ if !row.checks.is_empty() => row.checks.contains(&node.text("operation")),
        "code" => node.script().is_some_and(script_keeps_fields),
        "set" => parameters["includeOtherFields"] == true || parameters["keepOnlySet"] == false,
        _ => node.is_disabled(),
    }
}

/// Returns whether a script spreads its input into its items, or builds no new ones, as a filter does.
fn script_keeps_fields(script: &str) -> bool {
    let code = script.replace(char::is_whitespace, "");
    let builds_items = code.contains("json:{") || (code.contains("return{") && !code.contains("json:"));
    code.contains("...") || !builds_items
}
