//! Items that are made up: the event of a trigger, or what a node that only reads would have found.

use serde_json::{Value, json};

use super::flow::{Flow, short_kind};
use super::fork::{ABSENT, is_fork, output_towards, wanted, wanted_by_script};
use super::payments::accepted;
use super::reading::{Hint, Step, put, readings};
use super::values::{usual, value, with_fresh_ids};

/// Makes the item that a node gives to those behind it: everything that they read of it, with `{run}` where a value names something.
///
/// `aims` tells the nodes that should be reached: values that forks compare are chosen so that they lead there.
pub(super) fn item(flow: &Flow, name: &str, aims: &dyn Fn(&str) -> bool) -> Value {
    let pinned = flow.pinned(name).next().map_or(Value::Null, with_fresh_ids);
    complete(flow, name, compared(flow, name, aims), pinned)
}

/// Returns the fields that forks, scripts and payments want in a node's item.
pub(super) fn compared(flow: &Flow, name: &str, aims: &dyn Fn(&str) -> bool) -> Value {
    let mut item = json!({});
    for (fork, node) in flow.by_name().into_iter().filter(|(_, node)| is_fork(node)) {
        let Some(output) = output_towards(flow, fork, aims) else {
            continue;
        };
        for wanted in wanted(node, output) {
            for reading in readings(&json!(wanted.text)) {
                if comes_from(flow, fork, reading.node.as_deref(), name) {
                    put(&mut item, &reading.path, wanted.value.clone());
                }
            }
        }
    }
    for (payer, node) in flow.by_name() {
        for (expression, value) in accepted(node) {
            let mut read = readings(expression).into_iter();
            let own = read.find(|reading| comes_from(flow, payer, reading.node.as_deref(), name));
            own.into_iter()
                .for_each(|reading| put(&mut item, &reading.path, value.clone()));
        }
    }
    for (script, node) in flow
        .by_name()
        .into_iter()
        .filter(|(script, _)| comes_from(flow, script, None, name))
    {
        let read = readings(&node["parameters"]);
        for (field, value) in wanted_by_script(node)
            .into_iter()
            .filter(|_| flow.from(script).into_iter().any(aims))
        {
            let step = Step::Field(field);
            let known = read.iter().find(|reading| reading.path.last() == Some(&step));
            put(
                &mut item,
                &known.map_or_else(|| vec![step], |reading| reading.path.clone()),
                value,
            );
        }
    }
    item
}

/// Adds to an item the fields of a sample, and then all that is read of a node. The first value of a field stays.
pub(super) fn complete(flow: &Flow, name: &str, mut item: Value, sample: Value) -> Value {
    merge(&mut item, sample);
    merge(&mut item, flow.node(name).map_or(Value::Null, usual));
    for (_, read) in flow
        .passed_on
        .iter()
        .filter(|(caller, _)| comes_from(flow, caller, None, name))
    {
        merge(&mut item, read.clone());
    }
    for (splitter, node) in flow
        .by_name()
        .into_iter()
        .filter(|(splitter, _)| comes_from(flow, splitter, None, name))
    {
        let field = node["parameters"]["fieldToSplitOut"]
            .as_str()
            .filter(|field| !field.starts_with(['=', '$']) && !flow.leads(splitter, name));
        if let Some(field) = field.filter(|_| splitter != name) {
            let path: Vec<_> = field
                .split(',')
                .next()
                .unwrap_or_default()
                .split('.')
                .map(|part| Step::Field(part.trim().to_owned()))
                .collect();
            let element = complete(
                flow,
                splitter,
                compared(flow, splitter, &|_| true),
                json!({"id": "{run}"}),
            )
            .to_string();
            let elements = ["{run}1", "{run}2"]
                .map(|run| serde_json::from_str::<Value>(&element.replace("{run}", run)).unwrap_or_default());
            put(&mut item, &path, json!(elements));
        }
    }
    let all = flow.by_name().into_iter();
    let all = all.flat_map(|(reader, node)| {
        readings(&node["parameters"])
            .into_iter()
            .map(move |reading| (reader, reading))
    });
    let mut all: Vec<_> = all
        .filter(|(reader, reading)| comes_from(flow, reader, reading.node.as_deref(), name))
        .collect();
    // Where a mail is sent to must be an address, whatever its name is.
    all.sort_by_key(|(_, reading)| reading.hint != Hint::Address);
    for (_, reading) in all {
        put(&mut item, &reading.path, value(&reading.path, reading.hint));
    }
    remove_absent(&mut item);
    item
}

fn remove_absent(item: &mut Value) {
    if let Some(fields) = item.as_object_mut() {
        fields.retain(|_, value| value != ABSENT);
        fields.values_mut().for_each(remove_absent);
    }
}

/// Returns whether what `reader` reads is the item of `name`, perhaps passed on by nodes that change nothing.
fn comes_from(flow: &Flow, reader: &str, source: Option<&str>, name: &str) -> bool {
    if let Some(source) = source {
        return source == name || (passes(flow, source) && comes_from_before(flow, source, name, 0));
    }
    comes_from_before(flow, reader, name, 0)
}

fn comes_from_before(flow: &Flow, reader: &str, name: &str, depth: usize) -> bool {
    let mut before = flow.before(reader);
    // A script may pass on the items of any node.
    let script = flow
        .node(reader)
        .and_then(|node| node["parameters"]["jsCode"].as_str())
        .filter(|_| !before.is_empty());
    let is_taken = |other: &&str| {
        script.is_some_and(|script| {
            ['\'', '"'].iter().any(|quote| {
                ["all(", "itemMatching("]
                    .iter()
                    .any(|items| script.contains(&format!("$({quote}{other}{quote}).{items}")))
            })
        })
    };
    before.extend(flow.names().filter(is_taken));
    // A tool reads what its agent got.
    let before = if before.is_empty() {
        flow.names()
            .filter(|agent| flow.helpers(agent).contains(&reader))
            .flat_map(|agent| flow.before(agent))
            .collect()
    } else {
        before
    };
    depth < 20
        && before
            .into_iter()
            .any(|source| source == name || (passes(flow, source) && comes_from_before(flow, source, name, depth + 1)))
}

/// Returns whether a node gives on its items as they are.
pub(super) fn passes(flow: &Flow, name: &str) -> bool {
    let Some(node) = flow.node(name) else { return false };
    let parameters = &node["parameters"];
    match short_kind(node) {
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

/// Adds the fields that are not there yet.
pub(super) fn merge(item: &mut Value, more: Value) {
    match (item, more) {
        (Value::Object(item), Value::Object(more)) => {
            for (name, value) in more {
                merge(item.entry(name).or_insert(Value::Null), value);
            }
        }
        (item, more) if item.is_null() => *item = more,
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::flow::Flow;
    use super::super::values::with_run;
    use super::item;

    #[test]
    fn an_event_has_what_later_nodes_read_and_forks_want() {
        let compared = json!({"conditions": {"conditions": [
            {"leftValue": "={{ $json.body.total }}", "rightValue": 100, "operator": {"type": "number", "operation": "gt"}},
            {"leftValue": "={{ $json.body.kind }}", "rightValue": "order", "operator": {"type": "string", "operation": "equals"}},
        ]}});
        let mail = json!({"toEmail": "={{ $('Shop').item.json.body.customer.email }}", "text": "={{ $json.body.lines.map(l => l.name) }}"});
        let file = json!({
            "nodes": [
                {"name": "Shop", "type": "n8n-nodes-base.webhook", "parameters": {}},
                {"name": "Large?", "type": "n8n-nodes-base.if", "parameters": compared},
                {"name": "Mail", "type": "n8n-nodes-base.emailSend", "parameters": mail},
                {"name": "Other", "type": "n8n-nodes-base.noOp", "parameters": {"x": "={{ $json.unread }}"}},
            ],
            "connections": {
                "Shop": {"main": [[{"node": "Large?", "type": "main", "index": 0}]]},
                "Large?": {"main": [[{"node": "Mail", "type": "main", "index": 0}], []]},
            },
        });
        let flow = Flow::new("", &file);
        let event = item(&flow, "Shop", &|name| name == "Mail");
        let body = json!({
            "total": 101.0, "kind": "order", "customer": {"email": "ann.{run}@example.com"},
            "lines": [{"id": "{run}", "name": "Ann", "text": "Text {run}"}],
        });
        assert_eq!(event, json!({"body": body, "headers": {}, "params": {}, "query": {}}));
    }

    #[test]
    fn a_list_that_is_split_has_several_elements_with_typed_fields() {
        let set = json!({"assignments": {"assignments": [{"name": "gift", "type": "boolean", "value": "={{ $json.gift }}"}]}});
        let file = json!({
            "nodes": [
                {"name": "Shop", "type": "n8n-nodes-base.webhook"},
                {"name": "Lines", "type": "n8n-nodes-base.splitOut", "parameters": {"fieldToSplitOut": "body.lines"}},
                {"name": "Line", "type": "n8n-nodes-base.set", "parameters": set},
            ],
            "connections": {"Shop": {"main": [[{"node": "Lines"}]]}, "Lines": {"main": [[{"node": "Line"}]]}},
        });
        let lines = json!([{"id": "{run}1", "gift": true}, {"id": "{run}2", "gift": true}]);
        assert_eq!(item(&Flow::new("", &file), "Shop", &|_| true)["body"]["lines"], lines);
    }

    #[test]
    fn pinned_data_gives_the_values_and_each_run_new_ids() {
        let body = json!({"orderId": "A-17", "id": 5, "uuid": "0f8fad5b-d9cb-469f-a165-70867728950e", "plan": "gold", "phone_number": "+1"});
        let file = json!({
            "nodes": [{"name": "Shop", "type": "n8n-nodes-base.webhook"}],
            "pinData": {"Shop": [{"json": {"body": body}}]},
        });
        let event = with_run(&item(&Flow::new("", &file), "Shop", &|_| true), "308000001");
        let fresh = json!({
            "orderId": "A-308000001", "id": 308_000_001, "uuid": "0f8fad5b-d9cb-469f-a165-708308000001", "plan": "gold", "phone_number": "+1",
        });
        assert_eq!(event["body"], fresh);
    }
}
