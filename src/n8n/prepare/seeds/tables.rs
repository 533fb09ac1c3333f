//! The Data Tables that a workflow uses, with their columns and first rows.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{NodeRows, Row};
use crate::n8n::model::{Node, list, text};

/// The columns that n8n gives to each table.
const SYSTEM_COLUMNS: [&str; 3] = ["id", "createdAt", "updatedAt"];

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Table {
    /// The types by name.
    columns: BTreeMap<String, String>,
    rows: Vec<Row>,
    /// Whether a node of the workflow creates it.
    pub(crate) is_own: bool,
}

impl Table {
    pub(crate) fn columns(&self) -> Value {
        self.columns
            .iter()
            .map(|(name, kind)| json!({"name": name, "type": kind}))
            .collect()
    }

    /// Returns its rows, with values of the types of their columns.
    pub(crate) fn rows(&self) -> Vec<Value> {
        let cell = |(name, value): (&String, &Value)| {
            let value = match self.columns.get(name)?.as_str() {
                _ if value.is_null() || value == "" => Value::Null,
                "number" => text(value).parse::<f64>().map_or(json!(17), Value::from),
                "boolean" => json!(value == true || value == "true"),
                "date" if text(value).starts_with("20") => value.clone(),
                "date" => Value::Null,
                _ => json!(value.as_str().map_or_else(|| value.to_string(), str::to_owned)),
            };
            Some((name.clone(), value))
        };
        self.rows
            .iter()
            .map(|row| row.iter().filter_map(cell).collect())
            .collect()
    }

    fn add_column(&mut self, name: String, kind: Option<&str>) {
        let is_valid = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if is_valid && !SYSTEM_COLUMNS.contains(&name.as_str()) {
            let known = self.columns.entry(name).or_insert_with(|| "string".to_owned());
            match kind {
                Some(kind @ ("number" | "boolean" | "date")) => kind.clone_into(known),
                Some("dateTime") => "date".clone_into(known),
                _ => {}
            }
        }
    }
}

/// Returns the name that a node's table has in the drill, if the node does not compute it.
pub(crate) fn table_name(node: &Node) -> Option<String> {
    let parameters = node.parameters();
    let given = text(&parameters["dataTableId"]) + &text(&parameters["tableName"]);
    let is_id = parameters["dataTableId"].is_object() && parameters["dataTableId"]["mode"] != "name";
    let listed = parameters["dataTableId"]["cachedResultName"]
        .as_str()
        .filter(|name| is_id && !name.is_empty());
    (node.service() == "dataTable" && !given.is_empty() && !given.contains("{{"))
        .then(|| listed.map_or(given, str::to_owned))
}

pub(crate) fn tables(all: &[NodeRows]) -> BTreeMap<String, Table> {
    let mut tables: BTreeMap<String, Table> = BTreeMap::new();
    for NodeRows { node, rows } in all {
        let Some(name) = table_name(node) else { continue };
        let (table, parameters) = (tables.entry(name).or_default(), node.parameters());
        table.is_own |= parameters["resource"] == "table" && parameters["operation"] == "create";
        for column in list(&parameters["columns"]["schema"]).chain(list(&parameters["columns"]["column"])) {
            table.add_column(text(&column["id"]) + &text(&column["name"]), column["type"].as_str());
        }
        for condition in list(&parameters["filters"]["conditions"]) {
            let is_flag = matches!(condition["condition"].as_str(), Some("isTrue" | "isFalse"));
            table.add_column(text(&condition["keyName"]), is_flag.then_some("boolean"));
        }
        for (column, value) in parameters["columns"]["value"]
            .as_object()
            .into_iter()
            .chain(rows)
            .flatten()
        {
            table.add_column(column.clone(), value.is_boolean().then_some("boolean"));
        }
        table.rows.extend(
            rows.iter()
                .filter(|row| !table.rows.contains(row))
                .cloned()
                .collect::<Vec<_>>(),
        );
    }
    tables
}
