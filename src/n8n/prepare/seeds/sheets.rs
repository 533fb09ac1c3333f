//! The Google sheets that a workflow names, with their columns and rows.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::rows::conditions;
use super::{NodeRows, Row, Seed};
use crate::n8n::model::{Node, list, text};

/// The column that n8n adds to each row that it reads.
const ROW_NUMBER: &str = "row_number";
/// The parameter in which a node that has run holds the names of its item's fields, as JSON.
const INPUT_FIELDS: &str = "inputFields";

#[derive(Default)]
struct Sheet<'s> {
    title: String,
    id: u32,
    columns: Vec<String>,
    rows: Vec<&'s Row>,
}

/// Returns the expression for the columns of the node's first two versions. They name none, write the fields of each item, and fail on a
/// sheet without a header.
pub(super) fn input_fields(node: &Node) -> Option<(Vec<String>, String)> {
    let parameters = node.parameters();
    let is_old = node.service() == "googleSheets" && node.version() < Some(3.0);
    let writes = matches!(parameters["operation"].as_str(), Some("append" | "update" | "upsert"));
    // A claim drops a field that is undefined, and a repair must get the same header as its original.
    let expression = "={{ JSON.stringify(Object.keys(JSON.parse(JSON.stringify($json)))) }}";
    (is_old && writes && parameters["rawData"] != true).then(|| (vec![INPUT_FIELDS.to_owned()], expression.to_owned()))
}

pub(super) fn spreadsheets(all: &[NodeRows]) -> Vec<Seed> {
    let mut found: BTreeMap<String, Vec<Sheet<'_>>> = BTreeMap::new();
    for NodeRows { node, rows } in all.iter().filter(|one| one.node.service() == "googleSheets") {
        let parameters = node.parameters();
        let Some((document, title, number)) = place(parameters) else {
            continue;
        };
        let sheets = found.entry(document).or_default();
        let known = sheets
            .iter()
            .position(|sheet| number == Some(sheet.id) || sheet.title == title);
        let at = known.unwrap_or_else(|| {
            let id = number.unwrap_or_else(|| u32::try_from(sheets.len()).unwrap_or_default() + 1);
            sheets.push(Sheet {
                title,
                id,
                ..Sheet::default()
            });
            sheets.len() - 1
        });
        let sheet = &mut sheets[at];
        // A node that names the sheet by its number may come behind one that names it by its title.
        sheet.id = number.unwrap_or(sheet.id);
        let set = parameters["columns"]["value"]
            .as_object()
            .into_iter()
            .chain(rows)
            .flat_map(Row::keys)
            .cloned();
        let schema = list(&parameters["columns"]["schema"]).map(|column| text(&column["id"]));
        let lookups = list(&parameters["filtersUI"]["values"]).map(|lookup| text(&lookup["lookupColumn"]));
        let fields: Vec<String> = serde_json::from_str(&text(&parameters[INPUT_FIELDS])).unwrap_or_default();
        let matches_row = input_fields(node).is_some() && parameters["operation"] != "append";
        let key = matches_row.then(|| parameters["key"].as_str().unwrap_or("id").to_owned());
        // Each node knows only some of the columns.
        for column in schema
            .chain(set)
            .chain(fields)
            .chain(key)
            .chain(lookups)
            .chain(conditions(node).into_iter().map(|(column, _)| column))
        {
            if !column.is_empty() && column != ROW_NUMBER && !sheet.columns.contains(&column) {
                sheet.columns.push(column);
            }
        }
        sheet
            .rows
            .extend(rows.iter().filter(|row| !sheet.rows.contains(row)).collect::<Vec<_>>());
    }
    let seed = |(document, sheets): (String, Vec<Sheet<'_>>)| {
        Seed::new(
            "google",
            "spreadsheets",
            document,
            json!({"sheets": sheets.iter().map(Sheet::json).collect::<Value>()}),
        )
    };
    found.into_iter().map(seed).collect()
}

impl Sheet<'_> {
    fn json(&self) -> Value {
        let cell = |value: Option<&Value>| match value {
            None | Some(Value::Null) => json!(""),
            Some(whole @ (Value::Array(_) | Value::Object(_))) => json!(whole.to_string()),
            Some(plain) => plain.clone(),
        };
        let rows = self.rows.iter().map(|row| {
            self.columns
                .iter()
                .map(|column| cell(row.get(column)))
                .collect::<Value>()
        });
        let header = (!self.columns.is_empty()).then(|| json!(self.columns));
        json!({"title": self.title, "sheetId": self.id, "values": header.into_iter().chain(rows).collect::<Value>()})
    }
}

/// Returns the id of a node's spreadsheet, and the title and number of its sheet.
fn place(parameters: &Value) -> Option<(String, String, Option<u32>)> {
    let (mut document, mut sheet) = (text(&parameters["documentId"]), text(&parameters["sheetName"]));
    if document.is_empty() {
        // The first versions of the node have these.
        document = text(&parameters["sheetId"]);
        sheet = text(&parameters["range"])
            .split_once('!')
            .map(|(sheet, _)| sheet.to_owned())
            .unwrap_or_default();
    }
    // The id of a document may be its whole URL, and that of a sheet the end of one.
    let id = document
        .split("/d/")
        .last()?
        .split('/')
        .next()
        .filter(|id| !id.is_empty() && !sheet.contains("{{"))?;
    let is_title = parameters["sheetName"]["mode"] == "name";
    let number = sheet
        .rsplit("gid=")
        .next()
        .and_then(|number| number.parse().ok())
        .filter(|_| !is_title);
    let title = parameters["sheetName"]["cachedResultName"]
        .as_str()
        .filter(|_| !is_title)
        .unwrap_or(&sheet);
    // `*` is every spreadsheet, whatever an expression makes of its id.
    let id = if document.contains("{{") { "*" } else { id };
    Some((
        id.to_owned(),
        if title.is_empty() { "Sheet1" } else { title }.to_owned(),
        number,
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{NodeRows, spreadsheets};
    use crate::n8n::model::{Graph, Node};
    use crate::n8n::prepare::seeds::Samples;

    #[test]
    fn the_sheet_of_an_old_node_gets_the_fields_of_its_item_as_columns() {
        let parameters = json!({"operation": "append", "sheetId": "doc", "range": "Orders!A:G"});
        let node =
            json!({"name": "Add", "type": "n8n-nodes-base.googleSheets", "typeVersion": 1, "parameters": parameters});
        let mut samples = Samples::default();
        samples.resolve(
            &Node::new(node.clone()),
            &[json!({"v0": r#"["order","sum"]"#})],
            "310000001",
        );
        let all = samples.node_rows(&Graph::new("", &json!({"nodes": [node]})));
        let sheet = json!({"title": "Orders", "sheetId": 1, "values": [["order", "sum"]]});
        assert_eq!(spreadsheets(&all)[0].fields, json!({"sheets": [sheet]}));
    }

    #[test]
    fn a_sheet_has_the_columns_and_rows_of_all_nodes_that_name_it() {
        let subject = |sheet: &str, columns, rows| {
            let parameters =
                json!({"documentId": {"value": "doc"}, "sheetName": {"value": sheet}, "columns": {"value": columns}});
            let node = json!({"type": "n8n-nodes-base.googleSheets", "parameters": parameters});
            NodeRows {
                node: Node::new(node),
                rows: serde_json::from_value(rows).unwrap(),
            }
        };
        let all = [
            subject("", json!(null), json!([{"id": 7, "row_number": 2}])),
            subject("", json!({"id": 1, "mail": 2}), json!([])),
            subject("Sheet1", json!({"mail": 1, "paid": 2}), json!([])),
        ];
        let sheet = json!({"title": "Sheet1", "sheetId": 1, "values": [["id", "mail", "paid"], [7, "", ""]]});
        assert_eq!(spreadsheets(&all)[0].fields, json!({"sheets": [sheet]}));
    }
}
