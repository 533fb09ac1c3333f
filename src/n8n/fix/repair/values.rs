//! The values that a write takes from its event or from stored records. Its claim stores their hashes.
//!
//! A value that may change with each execution, such as the time or a model's text, is replaced by those that it is made of.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::event_id::EventIds;
use super::expressions::{accessor, or_null, reference};
use super::lists::is_behind;
use crate::n8n::analysis::{Guards, access, expression_of, passes};
use crate::n8n::model::{
    Node, Step, TriggerKind, field_references, fields_of, list, strings_in, text, whole_references,
};

/// The fields that differ when an event is delivered again, or a row is read again.
const OF_ONE_DELIVERY: [&str; 6] = [
    "headers",
    "webhookUrl",
    "executionMode",
    "submittedAt",
    "row_number",
    "updatedAt",
];
/// What makes an expression or a script give another value each time, in lower case.
const VOLATILE: [&str; 13] = [
    "$now",
    "$today",
    "date.now",
    "date()",
    "datetime.",
    "$execution",
    "$runindex",
    "$itemindex",
    "random",
    "uuid",
    "staticdata",
    "helpers.",
    "$vars",
];
/// The parameters of an HTTP Request that carry tokens and keys.
const HEADERS: [&str; 2] = ["headerParameters", "jsonHeaders"];

struct Scope<'g> {
    guards: Guards<'g>,
    /// The nodes that update a row after its write. If such a row comes again with other values, it is due anew, so they are checked.
    marks: BTreeSet<&'g str>,
}

/// A field of a node's item, or with an empty path the whole item.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Field<'g> {
    node: &'g str,
    path: Vec<String>,
}

/// Where a field comes from.
#[derive(Default)]
struct Origin<'g> {
    is_volatile: bool,
    /// The fields that it is made of.
    parts: Vec<Field<'g>>,
}

/// What a claim checks.
#[derive(Debug, Default)]
pub(super) struct Checked {
    /// The JavaScript for each value, by its name. The name of a whole item ends with `*`.
    pub(super) values: BTreeMap<String, String>,
    /// The fields of a whole item that do not count.
    pub(super) ignored: BTreeSet<String>,
}

/// Returns the values of a write.
pub(super) fn checked<'g>(guards: Guards<'g>, write: &'g str, ids: &EventIds) -> Checked {
    let (graph, mut checked) = (guards.graph, Checked::default());
    let rows = ids.all.iter().filter(|id| id.is_per_item);
    let rows = graph.nodes_named(rows.map(|id| id.source.as_str()));
    let marks = rows.flat_map(|rows| guards.writers(rows.name()));
    let marks = marks.filter(|mark| is_behind(graph, write, mark)).collect();
    let scope = &Scope { guards, marks };
    let (mut open, mut seen) = (of_write(scope, write), BTreeSet::new());
    let input = graph.before(write);
    while let Some(field) = open.pop() {
        if !seen.insert(field.clone()) {
            continue;
        }
        if !is_stable(scope, &field, &mut BTreeSet::new()) {
            open.extend(origin(scope, &field).parts);
            continue;
        }
        let steps: Vec<_> = field.path.iter().cloned().map(Step::Field).collect();
        let is_whole = steps.is_empty();
        let name = if is_whole { "*".to_owned() } else { field.path.join(".") };
        let path = accessor(&steps, true);
        let (name, code) = if input == [field.node] {
            (name, format!("$json{path} ?? null"))
        } else {
            let item = if ids.has_several(graph, field.node) {
                ".item"
            } else {
                ".first()"
            };
            let code = or_null(&format!("{}{item}.json{path} ?? null", reference(field.node)));
            (format!("{}.{name}", field.node), code)
        };
        checked.values.insert(name, code);
        if is_whole {
            let updated = graph.upstream(write).into_iter();
            checked
                .ignored
                .extend(updated.flat_map(|node| updated_columns(scope, node)));
            checked.ignored.extend(OF_ONE_DELIVERY.map(str::to_owned));
        }
    }
    checked
}

/// Returns the nodes on whose items it depends what a write sends.
pub(super) fn sources<'g>(guards: Guards<'g>, write: &'g str) -> BTreeSet<&'g str> {
    let marks = BTreeSet::new();
    let scope = &Scope { guards, marks };
    let (mut open, mut seen) = (of_write(scope, write), BTreeSet::new());
    while let Some(field) = open.pop() {
        if seen.insert(field.clone()) {
            let (parts, node) = (origin(scope, &field).parts, scope.guards.graph.get(field.node));
            let is_result = parts.is_empty() && !node.is("set");
            open.extend(if is_result {
                read_by(scope, node, node.parameters())
            } else {
                parts
            });
        }
    }
    seen.into_iter().map(|field| field.node).collect()
}

/// Returns what a node reads for its own work, with its model and tools.
fn of_write<'g>(scope: &Scope<'g>, write: &str) -> Vec<Field<'g>> {
    let (graph, node) = (scope.guards.graph, scope.guards.graph.get(write));
    let helpers = graph.nodes_named(graph.helpers(write));
    let own = [node]
        .into_iter()
        .chain(helpers)
        .flat_map(|one| fields_of(one.parameters()));
    let own = own.filter(|(name, _)| !HEADERS.contains(&name.as_str()));
    let mut fields: Vec<_> = own.flat_map(|(_, value)| read_by(scope, node, value)).collect();
    let is_mapped = node.row().reads_by_expression || node.parameters()["columns"]["mappingMode"] == "defineBelow";
    let passes_all = node.calls_workflow() && list(&node.parameters()["workflowInputs"]["schema"]).next().is_none();
    if passes_all || node.mentions("autoMapInputData") || (fields.is_empty() && !is_mapped) {
        fields.extend(of_input(scope, node, &[]));
    }
    fields
}

fn of_input<'g>(scope: &Scope<'g>, node: &Node, path: &[String]) -> Vec<Field<'g>> {
    let graph = scope.guards.graph;
    // What comes back to a Loop Over Items is not what it gives to its body.
    let is_return = |earlier: &&str| node.is("splitInBatches") && graph.reaches(node.name(), earlier);
    let mut earlier = graph.before(node.name());
    if !earlier.iter().all(is_return) {
        earlier.retain(|earlier| !is_return(earlier));
    }
    let field = |node| Field {
        node,
        path: path.to_vec(),
    };
    earlier.into_iter().map(field).collect()
}

/// Returns the fields that some parameters of a node read. Of a list, it is the whole.
fn read_by<'g>(scope: &Scope<'g>, node: &Node, parameters: &Value) -> Vec<Field<'g>> {
    let mut found = Vec::new();
    for text in strings_in(parameters) {
        for (source, path) in paths_read(text) {
            match source {
                Some(name) => found.extend(scope.guards.graph.node(&name).map(|node| Field {
                    node: node.name(),
                    path,
                })),
                None => found.extend(of_input(scope, node, &path)),
            }
        }
    }
    found
}

/// Returns each node and path that an expression or a script reads. No node stands for the input.
fn paths_read(text: &str) -> Vec<(Option<String>, Vec<String>)> {
    let name = |step: Step| match step {
        Step::Field(name) => Some(name),
        Step::Element => None,
    };
    let fields = field_references(&text.into()).into_iter();
    let fields = fields.map(|read| (read.node, read.path.into_iter().map_while(name).collect()));
    let wholes = whole_references(text).into_iter();
    fields.chain(wholes.map(|node| (node, Vec::new()))).collect()
}

fn is_stable<'g>(scope: &Scope<'g>, field: &Field<'g>, seen: &mut BTreeSet<Field<'g>>) -> bool {
    if !seen.insert(field.clone()) {
        return true;
    }
    let Origin { is_volatile, parts } = origin(scope, field);
    !is_volatile && parts.iter().all(|part| is_stable(scope, part, seen))
}

fn origin<'g>(scope: &Scope<'g>, Field { node: name, path }: &Field<'g>) -> Origin<'g> {
    let (graph, types, node) = (scope.guards.graph, scope.guards.types, scope.guards.graph.get(name));
    let made_of = |parameters: &Value, more: Vec<Field<'g>>| {
        let code = parameters.to_string().to_lowercase();
        Origin {
            is_volatile: VOLATILE.iter().any(|word| code.contains(word)),
            parts: [read_by(scope, node, parameters), more].concat(),
        }
    };
    let given = |is_volatile| Origin {
        is_volatile,
        ..Origin::default()
    };
    let (store, input) = (access(types, node), || of_input(scope, node, path));
    let passed_on = || if passes(graph, name) { input() } else { Vec::new() };
    let is_of_delivery = path
        .first()
        .is_some_and(|first| OF_ONE_DELIVERY.contains(&first.as_str()));
    if types.is_trigger(node) {
        given(is_of_delivery || types.trigger_kind(node) == TriggerKind::Schedule)
    } else if node.is("set") {
        match path.first().map(|first| expression_of(node, first)) {
            Some(Some(expression)) => made_of(expression, Vec::new()),
            Some(None) if node.parameters()["mode"] != "raw" && passes(graph, name) => made_of(&Value::Null, input()),
            _ => made_of(node.parameters(), passed_on()),
        }
    } else if node.row().script {
        let own = made_of(node.parameters(), passed_on());
        match own.parts.is_empty() {
            true => made_of(node.parameters(), of_input(scope, node, &[])),
            false => own,
        }
    } else if passes(graph, name) {
        made_of(&Value::Null, input())
    } else if node.is_ai() || node.calls_workflow() || node.row().never_writes || node.is("dateTime") {
        // Nodes such as Date & Time and Crypto add a field to their input.
        let kept = if node.is_ai() || node.calls_workflow() {
            Vec::new()
        } else {
            input()
        };
        Origin {
            is_volatile: true,
            parts: [of_write(scope, name), kept].concat(),
        }
    } else if store.writes || types.writes(node) {
        given(true)
    } else if store.has_store() {
        given(
            is_of_delivery
                || path
                    .first()
                    .is_some_and(|first| updated_columns(scope, name).contains(first)),
        )
    } else {
        // It only reshapes its items.
        let split = node.text("fieldToSplitOut");
        let split: Vec<_> = split
            .split('.')
            .filter(|part| !part.is_empty())
            .map(str::to_owned)
            .collect();
        made_of(node.parameters(), of_input(scope, node, &split))
    }
}

/// Returns the columns that the workflow itself changes in the records that a node reads, such as a status or a balance.
fn updated_columns<'g>(scope: &Scope<'g>, reader: &'g str) -> BTreeSet<String> {
    let (graph, mut columns) = (scope.guards.graph, BTreeSet::new());
    for update in graph.nodes_named(
        scope
            .guards
            .writers(reader)
            .filter(|update| !scope.marks.contains(update)),
    ) {
        columns.extend(assigned_in_sql(&update.text("query")));
        if !scope.guards.types.operation(update).is_update() {
            continue;
        }
        let parameters = update.parameters();
        let mapped = fields_of(&parameters["columns"]["value"]).map(|(column, value)| (column.clone(), value));
        let mut listed: Vec<_> = list(&parameters["fieldsUi"]["fieldValues"]).collect();
        listed
            .extend(list(&parameters["fieldsUi"]["values"]).chain(list(&parameters["propertiesUi"]["propertyValues"])));
        if update.mentions("autoMapInputData") {
            let setters = graph.nodes_named(graph.before(update.name()));
            listed.extend(setters.flat_map(|set| list(&set.parameters()["assignments"]["assignments"])));
        }
        let listed = listed.into_iter().map(|field| {
            let name: String = ["fieldId", "column", "key", "name"]
                .map(|key| text(&field[key]))
                .concat();
            let column = name.split('|').next().unwrap_or_default().to_owned();
            (column, field.get("fieldValue").unwrap_or(&field["value"]))
        });
        // A column that gets its own value, as the one that finds the row does, stays as it is.
        let changed = mapped.chain(listed).filter(|(column, value)| !is_copy(column, value));
        columns.extend(changed.map(|(column, _)| column));
    }
    columns
}

fn is_copy(column: &str, value: &Value) -> bool {
    let code = text(value);
    let Some(code) = code.strip_prefix("={{").and_then(|code| code.strip_suffix("}}")) else {
        return false;
    };
    let field = Step::Field(column.to_owned());
    matches!(&field_references(value)[..], [only] if only.path == [field])
        && code.trim_end().trim_end_matches([']', '"', '\'']).ends_with(column)
        && code.trim_start().starts_with('$')
}

/// Returns the names that stand before a `=` between a query's SET and its WHERE.
fn assigned_in_sql(query: &str) -> Vec<String> {
    let words: Vec<_> = query.split_whitespace().collect();
    let is = |word: &&&str, keyword: &str| word.eq_ignore_ascii_case(keyword);
    let clause = words.iter().skip_while(|word| !is(word, "set")).skip(1);
    let clause: String = clause.take_while(|word| !is(word, "where")).copied().collect();
    let assignments = clause.split(',').filter_map(|part| part.split_once('='));
    assignments
        .map(|(name, _)| name.trim_matches(['"', '`']).to_owned())
        .collect()
}
