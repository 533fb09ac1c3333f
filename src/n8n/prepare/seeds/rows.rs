//! The rows, emails and records that a node should find: those that pass its own filter and the forks behind it.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{NodeRows, Row, sheets};
use crate::n8n::analysis::Guards;
use crate::n8n::model::{Graph, Hint, Node, NodeTypes, RUN_NUMBER, Step, fields_of, list, put, text, uses_claims};
use crate::n8n::prepare::items::{complete_item, required_fields};
use crate::n8n::prepare::values::{sample_value, with_fresh_ids};

/// Who the rows of a list are about. There are several, so that the retry of a whole node shows.
const PEOPLE: [(&str, &str); 3] = [("Ann", "ann"), ("Ben", "ben"), ("Cleo", "cleo")];
/// The parameters that say where a node looks, and for what.
const PLACES: [&str; 17] = [
    "filterString",
    "documentId",
    "sheetName",
    "filtersUI",
    "filters",
    "base",
    "application",
    "table",
    "id",
    "filterByFormula",
    "tableId",
    "dataTableId",
    "databaseId",
    "eventId",
    "valueToMatchOn",
    "queryString",
    "filter",
];

/// What is known of the nodes of one workflow.
#[derive(Clone, Debug, Default)]
pub(crate) struct Samples {
    /// For each node that has run, itself with the values of its expressions, once for each of its items.
    resolved: BTreeMap<String, Vec<Node>>,
    /// What each node should find.
    found: BTreeMap<String, Vec<NodeRows>>,
}

/// Returns the expressions of a node whose values decide what it finds, each with its path in the parameters.
pub(crate) fn lookup_expressions(node: &Node) -> Vec<(Vec<String>, String)> {
    let (parameters, mut found) = (node.parameters(), Vec::new());
    // The expressions of a tool can be evaluated only when its model calls it.
    if !node.row().seeded || node.short_type() != node.service() || uses_claims(node) {
        return found;
    }
    for place in PLACES {
        find_expressions(&parameters[place], &[place.to_owned()], &mut found);
    }
    found.extend(sheets::input_fields(node));
    for column in list(&parameters["columns"]["matchingColumns"]).filter_map(Value::as_str) {
        let given = if parameters["columns"]["mappingMode"] == "autoMapInputData" {
            &json!(format!("={{{{ $json[{}] }}}}", json!(column)))
        } else {
            &parameters["columns"]["value"][column]
        };
        find_expressions(given, &["columns", "value", column].map(str::to_owned), &mut found);
    }
    found
}

fn find_expressions(value: &Value, path: &[String], found: &mut Vec<(Vec<String>, String)>) {
    if let Some(text) = value
        .as_str()
        .filter(|text| text.starts_with('=') && text.contains("{{"))
    {
        found.push((path.to_vec(), text.to_owned()));
    }
    let fields = fields_of(value).map(|(name, field)| (name.clone(), field));
    let elements = list(value).enumerate().map(|(at, element)| (at.to_string(), element));
    for (step, inner) in fields.chain(elements) {
        find_expressions(inner, &[path, &[step]].concat(), found);
    }
}

/// Returns a node with the values that its expressions had for one item.
fn with_values(node: &Node, item: &Value, run_id: &str) -> Node {
    let mut resolved = node.clone();
    for (at, (path, _)) in lookup_expressions(node).iter().enumerate() {
        let mut place = resolved.parameters_mut();
        for step in path {
            let position = step.parse::<usize>().ok().filter(|_| place.is_array());
            if position.is_none() && !place.is_object() {
                *place = json!({});
            }
            place = match position {
                Some(position) => &mut place[position],
                None => &mut place[step],
            };
        }
        *place = json!(text(&item[format!("v{at}")]).replace(run_id, "{run}"));
    }
    resolved
}

impl Samples {
    /// Takes the values that the expressions of a node had in a run, by their position. The first run counts.
    pub(crate) fn resolve(&mut self, node: &Node, items: &[Value], run_id: &str) {
        let items = items
            .iter()
            .filter(|item| item.get("error").is_none())
            .take(PEOPLE.len());
        let resolved: Vec<_> = items.map(|item| with_values(node, item, run_id)).collect();
        if !resolved.is_empty() {
            self.resolved.entry(node.name().to_owned()).or_insert(resolved);
        }
    }

    /// Lets each node find what it finds in another working copy, if it finds anything there.
    pub(crate) fn take_rows_of(&mut self, other: &Self) {
        self.found.extend(other.found.clone());
    }

    /// Returns whether a node lists what a service has, whatever the event is.
    pub(crate) fn lists(types: &NodeTypes, node: &Node) -> bool {
        node.row().seeded && types.operation(node).is_list() && lookup_expressions(node).is_empty()
    }

    /// Lets a node find something from now on. Returns false if that was tried, or its service has no such seeds.
    pub(crate) fn let_find(&mut self, guards: Guards<'_>, name: &str, is_target: &dyn Fn(&str) -> bool) -> bool {
        let own = guards.graph.get(name);
        let operation = guards.types.operation(own).name;
        let needs_match = matches!(operation.as_str(), "update" | "rowExists");
        if self.found.contains_key(name) || !own.row().seeded || !(needs_match || guards.types.reads(own)) {
            return false;
        }
        let mut variants = self.resolved.get(name).cloned().unwrap_or_else(|| vec![own.clone()]);
        // An update by an empty value matches nothing in production either.
        variants.retain(|variant| !needs_match || conditions(variant).values().all(|value| value != ""));
        let mut all = Vec::new();
        for (at, node) in variants.into_iter().enumerate() {
            let filter = conditions(&node);
            let names_one = json!(filter).to_string().contains("{run}") || !node.parameters()["id"].is_null();
            let people = if needs_match || operation == "lookup" || names_one {
                at..at + 1
            } else {
                0..PEOPLE.len()
            };
            let rows = people
                .map(|person| row(guards, name, &filter, person, is_target))
                .collect();
            all.push(NodeRows { node, rows });
        }
        if all.is_empty() {
            return false;
        }
        all.dedup_by(|one, other| one.node == other.node);
        self.found.insert(name.to_owned(), all);
        true
    }

    /// Leaves each node only its first row. Returns whether any had more.
    pub(crate) fn keep_first(&mut self) -> bool {
        let had_more = self.counts().any(|(_, rows)| rows > 1);
        for node_rows in self.found.values_mut() {
            node_rows.truncate(1);
            node_rows.iter_mut().for_each(|subject| subject.rows.truncate(1));
        }
        had_more
    }

    /// Puts the item of a polling trigger where the trigger would have found it.
    pub(crate) fn let_poll(&mut self, trigger: &Node, item: &Value) {
        let mut node = trigger.clone();
        node.set("type", trigger.type_name().trim_end_matches("Trigger"));
        let parameters = node.parameters_mut();
        for (own, usual) in [("baseId", "base"), ("tableId", "table"), ("calendarId", "calendar")] {
            parameters[usual] = parameters[own].clone();
        }
        parameters["filter"]["folderId"] = parameters["folderToWatch"].clone();
        let rows = item.as_object().cloned().into_iter().collect();
        self.found
            .insert(trigger.name().to_owned(), vec![NodeRows { node, rows }]);
    }

    /// Returns the nodes that should find something, each with the number of its rows.
    pub(crate) fn counts(&self) -> impl Iterator<Item = (&str, usize)> {
        (self.found.iter()).map(|(node, all)| (node.as_str(), all.iter().map(|one| one.rows.len()).sum()))
    }

    /// Iterates over the rows that a node should find.
    pub(crate) fn rows_of(&self, node: &str) -> impl Iterator<Item = &Row> {
        self.found_by(node).iter().flat_map(|one| &one.rows)
    }

    pub(crate) fn found_by(&self, node: &str) -> &[NodeRows] {
        self.found.get(node).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn found_mut(&mut self) -> impl Iterator<Item = (&String, &mut Vec<NodeRows>)> {
        self.found.iter_mut()
    }

    /// Returns all nodes of a workflow, in every form that is known.
    pub(crate) fn node_rows(&self, graph: &Graph) -> Vec<NodeRows> {
        let nodes = graph.nodes.iter().chain(self.resolved.values().flatten());
        let plain = nodes.map(|node| NodeRows {
            node: node.clone(),
            rows: Vec::new(),
        });
        plain.chain(self.found.values().flatten().cloned()).collect()
    }
}

fn row<'g>(guards: Guards<'g>, node: &'g str, filter: &Row, person: usize, is_target: &dyn Fn(&str) -> bool) -> Row {
    let graph = guards.graph;
    let mut first = required_fields(graph, node, is_target);
    let pinned: Vec<_> = graph.pinned(node).collect();
    let mut sample = pinned
        .get(person % pinned.len().max(1))
        .map_or_else(|| json!({}), |item| with_fresh_ids(item));
    for mark in guards.marks(node) {
        sample[mark] = json!("");
    }
    // A later update finds the row by these columns, and may take their values from it unseen.
    let updates = graph.nodes_named(guards.writers(node));
    for column in updates
        .flat_map(|update| list(&update.parameters()["columns"]["matchingColumns"]))
        .map(text)
    {
        let made = sample_value(&[Step::Field(column.clone())], Hint::None);
        put(&mut sample, &[Step::Field(column)], made);
    }
    first = complete_item(graph, node, first, &sample);
    let (name, address) = PEOPLE[person % PEOPLE.len()];
    let own = first
        .to_string()
        .replace("Ann", name)
        .replace("ann.", &format!("{address}."));
    // A sheet would turn an id of digits into a number when the workflow writes it, and then it would not equal its row's.
    let own = own
        .replace("\"{run}\"", "\"A{run}\"")
        .replace("{run}", &format!("{{run}}{person}"))
        .replace(RUN_NUMBER, &format!("{RUN_NUMBER}{person}"));
    let mut row: Row = serde_json::from_str(&own).unwrap_or_default();
    // One row is due now, one overdue and one soon, so that a script which compares dates finds one.
    let (now, shift) = (
        OffsetDateTime::now_utc(),
        Duration::days([0, -10, 2][person % PEOPLE.len()]),
    );
    for value in row.values_mut() {
        let date = value
            .as_str()
            .and_then(|text| OffsetDateTime::parse(&text.replace("{run}", "0"), &Rfc3339).ok());
        if date.is_some_and(|date| (now - date).abs() < Duration::MINUTE) {
            *value = json!((now + shift).format(&Rfc3339).unwrap_or_default());
        }
    }
    row.extend(filter.clone());
    if row.values().all(|value| value == "") {
        // A service does not return an empty row.
        row.insert("name".to_owned(), json!(name));
    }
    row
}

/// Returns the values that a node's own filter wants, by column.
pub(crate) fn conditions(node: &Node) -> Row {
    let parameters = node.parameters();
    let lookups = list(&parameters["filtersUI"]["values"])
        .map(|one| (text(&one["lookupColumn"]), json!(text(&one["lookupValue"]))));
    let matched = list(&parameters["columns"]["matchingColumns"]).map(text);
    let matched = matched.map(|column| (column.clone(), json!(text(&parameters["columns"]["value"][column]))));
    let older = [("columnToMatchOn", "valueToMatchOn"), ("lookupColumn", "lookupValue")];
    let older = older.map(|(column, value)| (text(&parameters[column]), json!(text(&parameters[value]))));
    let filters = list(&parameters["filters"]["conditions"]).filter_map(condition);
    // Supabase also takes `status=eq.pending&sent_at=is.null`.
    let query = text(&parameters["filterString"]);
    let filters = filters.chain(query.split('&').filter_map(|filter| {
        let (column, (operator, wanted)) = filter.split_once('=').and_then(|(column, rest)| Some((column, rest.split_once('.')?)))?;
        condition(&json!({"keyName": column, "condition": operator, "keyValue": wanted.parse::<bool>().map_or(json!(wanted), Value::from)}))
    }));
    let formula = text(&parameters["filterByFormula"]) + &text(&parameters["additionalOptions"]["filterByFormula"]);
    let all = lookups
        .chain(matched)
        .chain(older)
        .chain(filters)
        .chain(formula_conditions(&formula));
    all.filter(|(column, value)| !column.is_empty() && !text(value).contains("{{"))
        .collect()
}

/// Reads a condition of a Data Table, of Supabase or of Notion.
fn condition(given: &Value) -> Option<(String, Value)> {
    let column = [&given["keyName"], &given["key"]].map(text).concat();
    let mut fields = given.as_object()?.iter();
    let wanted = fields
        .find(|(name, _)| name.ends_with("Value"))
        .map_or(Value::Null, |(_, value)| value.clone());
    let wanted = if wanted.is_string() {
        json!(text(&wanted))
    } else {
        wanted
    };
    let number = text(&wanted).parse::<i64>().ok();
    let value = match given["condition"].as_str().unwrap_or("eq") {
        "is" if wanted == "null" => Value::Null,
        "eq" | "equals" | "is" | "contains" | "like" | "ilike" | "starts_with" | "gte" | "lte" => wanted,
        "isEmpty" | "is_empty" => Value::Null,
        "isTrue" => json!(true),
        "isFalse" => json!(false),
        "gt" | "after" | "on_or_after" => number.map_or_else(
            || json!("2099-01-01T09:00:00Z"),
            |number| json!(number.saturating_add(1)),
        ),
        "lt" | "before" | "on_or_before" => number.map_or_else(
            || json!("2020-01-01T09:00:00Z"),
            |number| json!(number.saturating_sub(1)),
        ),
        "neq" | "does_not_equal" | "isNotEmpty" | "is_not_empty" => json!("new"),
        // Notion counts today both as past and as next.
        span if span.starts_with("past_") || span.starts_with("next_") => {
            json!(OffsetDateTime::now_utc().date().to_string())
        }
        _ => return None,
    };
    Some((if column.is_empty() { "id".to_owned() } else { column }, value))
}

/// Reads the comparisons of an Airtable formula such as `AND({Status} = 'New', NOT({Sent}))`.
fn formula_conditions(formula: &str) -> Vec<(String, Value)> {
    let comparison = |part: &str| {
        let (left, right) = part.split_once('=').unwrap_or((part, ""));
        let is_negated = left.contains("NOT(") || left.ends_with('!');
        let column = left.rsplit(['(', '{']).next()?.trim_matches([' ', '}', '!', ')', '\n']);
        let right = right.trim();
        let value = match right.chars().next() {
            _ if is_negated && (right.starts_with("''") || right.starts_with("\"\"")) => json!("new"),
            _ if is_negated => Value::Null,
            Some(quote @ ('\'' | '"')) => json!(right[1..].split(quote).next()?),
            _ if right.is_empty() || right.starts_with("TRUE") => json!(true),
            _ if right.starts_with("FALSE") || right.starts_with("BLANK") => Value::Null,
            _ => json!(right.trim_end_matches(')')),
        };
        Some((column.to_owned(), value))
    };
    formula.split(',').filter_map(comparison).collect()
}

#[cfg(test)]
mod tests;
