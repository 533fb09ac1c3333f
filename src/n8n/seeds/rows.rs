//! The rows, emails and records that a node should find: those that pass its own filter and the forks behind it.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{Row, Subject, sheets};
use crate::n8n::claims::uses_claims;
use crate::n8n::event::{compared, complete};
use crate::n8n::flow::{Flow, list, name, service, text};
use crate::n8n::reading::{Hint, Step, put};
use crate::n8n::store::Guards;
use crate::n8n::values::{RUN_NUMBER, value, with_fresh_ids};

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
const SERVICES: [&str; 9] = [
    "googleSheets",
    "airtable",
    "notion",
    "supabase",
    "dataTable",
    "gmail",
    "microsoftOutlook",
    "googleDrive",
    "googleCalendar",
];

/// What is known of the nodes of one workflow.
#[derive(Clone, Debug, Default)]
pub(in crate::n8n) struct Samples {
    /// For each node that has run, itself with the values of its expressions, once for each of its items.
    resolved: BTreeMap<String, Vec<Value>>,
    /// What each node should find.
    found: BTreeMap<String, Vec<Subject>>,
}

/// Returns the expressions of a node whose values decide what it finds, each with its path in the parameters.
pub(in crate::n8n) fn expressions(node: &Value) -> Vec<(Vec<String>, String)> {
    fn walk(value: &Value, path: &[String], found: &mut Vec<(Vec<String>, String)>) {
        let deeper = |step: String| [path, &[step]].concat();
        match value {
            Value::String(text) if text.starts_with('=') && text.contains("{{") => {
                found.push((path.to_vec(), text.clone()))
            }
            Value::Object(fields) => fields
                .iter()
                .for_each(|(name, value)| walk(value, &deeper(name.clone()), found)),
            Value::Array(items) => {
                (items.iter().enumerate()).for_each(|(at, item)| walk(item, &deeper(at.to_string()), found))
            }
            _ => {}
        }
    }
    let (parameters, mut found) = (&node["parameters"], Vec::new());
    if uses_claims(node)
        || !SERVICES
            .iter()
            .any(|known| node["type"] == format!("n8n-nodes-base.{known}"))
    {
        return found;
    }
    for place in PLACES {
        walk(&parameters[place], &[place.to_owned()], &mut found);
    }
    found.extend(sheets::input_fields(node));
    for column in list(&parameters["columns"]["matchingColumns"]).filter_map(Value::as_str) {
        let of_input = json!(format!("={{{{ $json[{}] }}}}", json!(column)));
        let is_mapped = parameters["columns"]["mappingMode"] == "autoMapInputData";
        let given = if is_mapped {
            &of_input
        } else {
            &parameters["columns"]["value"][column]
        };
        walk(given, &["columns", "value", column].map(str::to_owned), &mut found);
    }
    found
}

impl Samples {
    /// Takes the values that the expressions of a node had in a run, by their position. The first run counts.
    pub(in crate::n8n) fn resolve(&mut self, node: &Value, items: &[Value], digits: &str) {
        let resolved = items
            .iter()
            .filter(|item| item.get("error").is_none())
            .take(PEOPLE.len())
            .map(|item| {
                let mut resolved = node.clone();
                for (at, (path, _)) in expressions(node).iter().enumerate() {
                    let place =
                        path.iter()
                            .fold(&mut resolved["parameters"], |place, step| match step.parse::<usize>() {
                                Ok(at) if place.is_array() => &mut place[at],
                                _ => {
                                    if !place.is_object() {
                                        *place = json!({});
                                    }
                                    &mut place[step]
                                }
                            });
                    *place = json!(text(&item[format!("v{at}")]).replace(digits, "{run}"));
                }
                resolved
            });
        let resolved: Vec<_> = resolved.collect();
        if !resolved.is_empty() {
            self.resolved.entry(name(node).to_owned()).or_insert(resolved);
        }
    }

    /// Returns whether a node lists what a service has, whatever the event is.
    pub(in crate::n8n) fn lists(guards: Guards<'_>, node: &Value) -> bool {
        let operation = guards.types.text(node, "operation");
        let is_list = matches!(operation.as_str(), "read" | "getAll" | "search" | "list")
            || (service(node), operation.as_str()) == ("dataTable", "get");
        is_list && SERVICES.contains(&service(node)) && expressions(node).is_empty()
    }

    /// Lets a node find something from now on. Returns false if that was tried, or its service has no such seeds.
    pub(in crate::n8n) fn let_find(&mut self, guards: Guards<'_>, node: &str, aims: &dyn Fn(&str) -> bool) -> bool {
        let Some(own) = guards.flow.node(node).filter(|_| !self.found.contains_key(node)) else {
            return false;
        };
        let operation = guards.types.text(own, "operation");
        let changes = matches!(operation.as_str(), "update" | "rowExists");
        if !SERVICES.contains(&service(own)) || !(changes || guards.types.reads(own)) {
            return false;
        }
        let mut variants = self.resolved.get(node).cloned().unwrap_or_else(|| vec![own.clone()]);
        // An update by an empty value matches nothing in production either.
        variants.retain(|variant| !changes || conditions(variant).values().all(|value| value != ""));
        if variants.is_empty() {
            return false;
        }
        let subject = |(at, variant): (usize, Value)| {
            let filter = conditions(&variant);
            let is_one = changes
                || operation == "lookup"
                || json!(filter).to_string().contains("{run}")
                || !variant["parameters"]["id"].is_null();
            let people = if is_one { at..at + 1 } else { 0..PEOPLE.len() };
            let rows = people.map(|person| row(guards, node, &filter, person, aims)).collect();
            Subject { node: variant, rows }
        };
        let mut subjects: Vec<_> = variants.into_iter().enumerate().map(subject).collect();
        subjects.dedup_by(|one, other| one.node == other.node);
        self.found.insert(node.to_owned(), subjects);
        true
    }

    /// Leaves each node only its first row. Returns whether any had more.
    pub(in crate::n8n) fn keep_first(&mut self) -> bool {
        let had_more = self.counts().any(|(_, rows)| rows > 1);
        for subjects in self.found.values_mut() {
            subjects.truncate(1);
            subjects.iter_mut().for_each(|subject| subject.rows.truncate(1));
        }
        had_more
    }

    /// Puts the item of a polling trigger where the trigger would have found it.
    pub(in crate::n8n) fn let_poll(&mut self, trigger: &Value, item: &Value) {
        let mut node = trigger.clone();
        node["type"] = json!(node["type"].as_str().unwrap_or_default().trim_end_matches("Trigger"));
        let parameters = &mut node["parameters"];
        for (own, usual) in [("baseId", "base"), ("tableId", "table"), ("calendarId", "calendar")] {
            parameters[usual] = parameters[own].clone();
        }
        parameters["filter"]["folderId"] = parameters["folderToWatch"].clone();
        let rows = item.as_object().cloned().into_iter().collect();
        self.found
            .insert(name(trigger).to_owned(), vec![Subject { node, rows }]);
    }

    /// Returns the nodes that should find something, each with the number of its rows.
    pub(in crate::n8n) fn counts(&self) -> impl Iterator<Item = (&str, usize)> {
        (self.found.iter()).map(|(node, all)| (node.as_str(), all.iter().map(|one| one.rows.len()).sum()))
    }

    /// Returns all nodes of a workflow, in every form that is known.
    pub(in crate::n8n) fn subjects(&self, flow: &Flow) -> Vec<Subject> {
        let nodes = flow.nodes.iter().chain(self.resolved.values().flatten());
        let plain = nodes.map(|node| Subject {
            node: node.clone(),
            rows: Vec::new(),
        });
        plain.chain(self.found.values().flatten().cloned()).collect()
    }
}

fn row<'g>(guards: Guards<'g>, node: &'g str, filter: &Row, person: usize, aims: &dyn Fn(&str) -> bool) -> Row {
    let flow = guards.flow;
    let mut first = compared(flow, node, aims);
    let pinned: Vec<_> = flow.pinned(node).collect();
    let mut sample = pinned
        .get(person % pinned.len().max(1))
        .map_or_else(|| json!({}), |item| with_fresh_ids(item));
    for mark in guards.marks(node) {
        sample[mark] = json!("");
    }
    // A later update finds the row by these columns, and may take their values from it unseen.
    let updates = guards.writers(node).filter_map(|writer| flow.node(writer));
    for column in updates
        .flat_map(|update| list(&update["parameters"]["columns"]["matchingColumns"]))
        .map(text)
    {
        let made = value(&[Step::Field(column.clone())], Hint::None);
        put(&mut sample, &[Step::Field(column)], made);
    }
    first = complete(flow, node, first, sample);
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
pub(in crate::n8n) fn conditions(node: &Value) -> Row {
    let parameters = &node["parameters"];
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
mod tests {
    use serde_json::{Value, json};

    use super::conditions;

    #[test]
    fn a_row_has_what_the_filter_of_its_node_wants() {
        let filters = |one: Value| json!({"filters": {"conditions": [one]}});
        for (parameters, wanted) in [
            (
                json!({"filtersUI": {"values": [{"lookupColumn": "status", "lookupValue": "=new"}]}}),
                json!({"status": "new"}),
            ),
            (
                json!({"filtersUI": {"values": [{"lookupColumn": "sent"}]}}),
                json!({"sent": ""}),
            ),
            (
                json!({"filtersUI": {"values": [{"lookupColumn": "id", "lookupValue": "={{ 1 }}"}]}}),
                json!({}),
            ),
            (
                json!({"filterByFormula": "AND({Due date} = 'Now', NOT({Sent}), Kind!='')"}),
                json!({"Due date": "Now", "Sent": null, "Kind": "new"}),
            ),
            (
                json!({"filterString": "state=eq.new&sent=is.false&at=is.null"}),
                json!({"state": "new", "sent": false, "at": null}),
            ),
            (
                filters(json!({"keyName": "tries", "condition": "lt", "keyValue": "3"})),
                json!({"tries": 2}),
            ),
            (
                filters(json!({"keyName": "sent", "condition": "isFalse"})),
                json!({"sent": false}),
            ),
            (
                filters(json!({"key": "State|select", "condition": "equals", "selectValue": "Open"})),
                json!({"State|select": "Open"}),
            ),
            (
                filters(json!({"key": "Due|date", "condition": "past_week"})),
                json!({"Due|date": time::OffsetDateTime::now_utc().date().to_string()}),
            ),
        ] {
            assert_eq!(
                Value::Object(conditions(&json!({"parameters": parameters}))),
                wanted,
                "{parameters}"
            );
        }
    }
}
