//! The records of Airtable, Supabase, Notion and Outlook that a workflow should find, its vector stores and its Stripe customers.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::google::{field, sender};
use super::{NodeRows, Row, Seed};
use crate::n8n::model::{list, text};
use crate::n8n::prepare::payments::stripe_customer;

pub(super) fn records(all: &[NodeRows]) -> Vec<Seed> {
    let mut seeds = notion(all);
    for NodeRows { node, .. } in all {
        let (provider, resource, parameter) = match node.service() {
            "vectorStorePinecone" => ("pinecone", "indexes", "pineconeIndex"),
            "vectorStoreQdrant" => ("qdrant", "records", "qdrantCollection"),
            _ => continue,
        };
        let name = Some(node.text(parameter)).filter(|name| !name.is_empty() && !name.contains("{{"));
        seeds.extend(name.map(|name| Seed::new(provider, resource, name, json!({}))));
    }
    for customer in all.iter().filter_map(|one| stripe_customer(&one.node)) {
        let made = ["{run}", "{run}0", "{run}1", "{run}2"].map(|run| (format!("cus_{run}"), format!("src_{run}")));
        let fixed = [(customer.clone(), "src_{run}".to_owned())];
        for (customer, source) in if customer.contains("{{") { &made[..] } else { &fixed[..] } {
            seeds.push(Seed::new(
                "stripe",
                "sources",
                source,
                json!({"type": "card", "token": "tok_visa"}),
            ));
            seeds.push(Seed::new(
                "stripe",
                "customers",
                customer,
                json!({"source": source, "email": "ann@example.com"}),
            ));
        }
    }
    let schemas = all
        .iter()
        .filter(|one| one.node.service() == "airtable" && one.node.parameters()["operation"] == "getSchema");
    for base in schemas
        .map(|one| one.node.text("base"))
        .filter(|base| !base.contains("{{"))
    {
        let table = json!({"base": base, "name": "Orders", "fields": [{"id": "fld17", "name": "Name", "type": "singleLineText"}]});
        seeds.push(Seed::new("airtable", "tables", format!("tbl{base}"), table));
    }
    let rows = all
        .iter()
        .flat_map(|subject| subject.rows.iter().map(move |row| (&subject.node, row)));
    for (at, (node, row)) in rows.enumerate() {
        let parameters = node.parameters();
        seeds.extend(match node.service() {
            "airtable" => Some(airtable(parameters, row, at)),
            "supabase" => {
                let mut row = row.clone();
                row.entry("id").or_insert(json!(at + 1));
                let fields = json!({"table": text(&parameters["tableId"]), "row": row});
                Some(Seed::new("supabase", "rows", format!("sample{at}"), fields))
            }
            "microsoftOutlook" => {
                let id = row.get("id").map_or_else(|| format!("{{run}}{at}"), text);
                let body = field(row, &["bodyPreview"], "Order", at);
                let fields = json!({
                    "subject": field(row, &["subject"], "Order", at), "from": {"emailAddress": {"address": sender(row, at), "name": "Ann"}},
                    "bodyPreview": body, "body": {"contentType": "text", "content": body},
                });
                Some(Seed::new("outlook", "messages", id, fields))
            }
            _ => None,
        });
    }
    seeds
}

fn airtable(parameters: &Value, row: &Row, at: usize) -> Seed {
    // An id may be given as a whole URL.
    let id = |names: &[&str], prefix: &str| {
        let given: String = names.iter().map(|name| text(&parameters[name])).collect();
        given
            .split(['/', '?'])
            .find(|part| part.starts_with(prefix))
            .unwrap_or(&given)
            .to_owned()
    };
    let mut fields = row.clone();
    let own = [
        Some(text(&parameters["id"])),
        fields
            .shift_remove("id")
            .as_ref()
            .map(text)
            .filter(|id| id.starts_with("rec")),
    ];
    if let Some(Value::Object(nested)) = fields.shift_remove("fields") {
        fields.extend(nested);
    }
    // Airtable returns no empty cell.
    fields.retain(|name, value| !value.is_null() && value != "" && value != false && name != "createdTime");
    let record = own
        .into_iter()
        .flatten()
        .find(|id| !id.is_empty())
        .unwrap_or_else(|| format!("rec{{run}}{at:05}"));
    let fields = json!({"base": id(&["base", "application"], "app"), "table": id(&["table"], "tbl"), "fields": fields});
    Seed::new("airtable", "records", record, fields)
}

/// Returns each database with the properties that any node names, as in `Status|select`, and its pages.
fn notion(all: &[NodeRows]) -> Vec<Seed> {
    let node_rows = || all.iter().filter(|one| one.node.service() == "notion");
    let keys = node_rows().flat_map(|one| {
        let parameters = one.node.parameters();
        list(&parameters["propertiesUi"]["propertyValues"]).chain(list(&parameters["filters"]["conditions"]))
    });
    let named = keys.filter_map(|key| key["key"].as_str()?.rsplit_once('|'));
    let mut kinds: BTreeMap<String, &str> = named.map(|(name, kind)| (name.to_owned(), kind)).collect();
    if !kinds.values().any(|kind| *kind == "title") {
        kinds.insert("Name".to_owned(), "title");
    }
    // n8n gives the property `Due date` as `property_due_date`.
    let simplified = |name: &str| format!("property_{}", name.to_lowercase().replace([' ', '-'], "_"));
    for read in node_rows().flat_map(|one| &one.rows).flat_map(Row::keys) {
        if let Some(name) = read
            .strip_prefix("property_")
            .filter(|_| !kinds.keys().any(|known| simplified(known) == *read))
        {
            kinds.insert(name.to_owned(), "rich_text");
        }
    }
    let mut seeds = Vec::new();
    for NodeRows { node, rows } in node_rows() {
        let Some(database) = notion_id(&node.text("databaseId")) else {
            continue;
        };
        let schema: Value = kinds
            .iter()
            .map(|(name, kind)| (name.clone(), json!({*kind: {}})))
            .collect();
        seeds.push(Seed::new(
            "notion",
            "databases",
            &database,
            json!({"properties": schema}),
        ));
        for row in rows {
            let at = seeds.len();
            let property = |(name, kind): (&String, &&str)| {
                let given = row.get(&format!("{name}|{kind}")).or(row.get(&simplified(name)));
                let title = (*kind == "title").then(|| json!(field(row, &["name"], "Order", at)));
                (
                    name.clone(),
                    json!({"id": name, "type": kind, *kind: notion_value(kind, given.or(title.as_ref()))}),
                )
            };
            let id = row.get("id").map(text).filter(|id| id.contains('-'));
            let id = id.unwrap_or_else(|| format!("00000000-0000-4000-8000-{:03}{{run}}", at % 1000));
            let parent = json!({"type": "database_id", "database_id": database});
            seeds.push(Seed::new(
                "notion",
                "pages",
                id,
                json!({"parent": parent, "properties": kinds.iter().map(property).collect::<Value>()}),
            ));
        }
    }
    seeds
}

/// Finds an id of Notion in a text or a URL, and writes it with dashes.
fn notion_id(given: &str) -> Option<String> {
    let path = given.split('?').next()?.replace('-', "");
    let id = path
        .get(path.len().checked_sub(32)?..)
        .filter(|id| id.chars().all(|c| c.is_ascii_hexdigit()))?;
    Some([&id[..8], &id[8..12], &id[12..16], &id[16..20], &id[20..]].join("-"))
}

fn notion_value(kind: &str, given: Option<&Value>) -> Value {
    let given = given.filter(|given| !given.is_null() && *given != "");
    let each = |make: fn(String) -> Value| given.map(text).map(make);
    match kind {
        "title" | "rich_text" => each(|text| json!({"type": "text", "text": {"content": text}, "plain_text": text}))
            .into_iter()
            .collect(),
        "multi_select" => each(|name| json!({"name": name})).into_iter().collect(),
        "select" | "status" => each(|name| json!({"name": name})).into(),
        "date" => each(|start| json!({"start": start})).into(),
        "checkbox" => json!(given.is_some_and(|given| given == true)),
        "people" | "relation" | "files" => json!([]),
        _ => given.cloned().into(),
    }
}
