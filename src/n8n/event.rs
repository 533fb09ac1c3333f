//! Items that are made up: the event of a trigger, or what a node that only reads would have found.

use serde_json::{Value, json};

use super::claims::{FIELD, is_record};
use super::flow::{Flow, short_kind};
use super::fork::{ABSENT, is_fork, output_towards, wanted, wanted_by_script};
use super::lineage::{comes_from, paths_in};
use super::payments::accepted;
use super::reading::{Hint, Step, put, readings};
use super::values::{fresh_text, usual, value, with_fresh_ids, with_run};

/// Makes the item that a node gives to those behind it: everything that they read of it, with `{run}` where a value names something.
///
/// `aims` tells the nodes that should be reached: values that forks compare are chosen so that they lead there.
pub(super) fn item(flow: &Flow, name: &str, aims: &dyn Fn(&str) -> bool) -> Value {
    let pinned = flow.pinned(name).next().map_or(Value::Null, with_fresh_ids);
    complete(flow, name, compared(flow, name, aims), pinned)
}

/// Returns the fields that forks, scripts and payments want in a node's item.
pub(super) fn compared(flow: &Flow, name: &str, aims: &dyn Fn(&str) -> bool) -> Value {
    let (mut item, ids) = (json!({}), id_paths(flow, name));
    for (fork, node) in flow.by_name().into_iter().filter(|(_, node)| is_fork(node)) {
        let Some(output) = output_towards(flow, fork, aims) else {
            continue;
        };
        for wanted in wanted(node, output) {
            for reading in readings(&json!(wanted.text)) {
                for path in paths_in(flow, fork, &reading, name) {
                    let varying = wanted
                        .varying
                        .as_ref()
                        .filter(|_| ids.iter().any(|(id, _)| *id == path));
                    put(&mut item, &path, varying.unwrap_or(&wanted.value).clone());
                }
            }
        }
    }
    for (payer, node) in flow.by_name() {
        for (expression, value) in accepted(node) {
            let read = readings(expression);
            let own = read
                .iter()
                .flat_map(|reading| paths_in(flow, payer, reading, name))
                .next();
            own.into_iter().for_each(|path| put(&mut item, &path, value.clone()));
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
    let (fixed, texts) = (item.clone(), sample.clone());
    let usual = flow.node(name).map_or(Value::Null, usual);
    merge(&mut item, sample);
    merge(&mut item, usual.clone());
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
    let mut all = [id_paths(flow, name), read_of(flow, name)].concat();
    // Where a mail is sent to must be an address, whatever its name is. A type that any reader asks for comes before a guess.
    all.sort_by_key(|(_, hint)| (*hint != Hint::Address, *hint == Hint::None));
    for (path, hint) in all {
        put(&mut item, &path, value(&path, hint));
    }
    keep_texts(&mut item, &texts);
    let ids: Vec<_> = id_paths(flow, name).into_iter().map(|(path, _)| path).collect();
    // A text decides the event's way, or its service sends the same with many events, such as Stripe's `type`.
    let stays = |path: &[Step]| {
        let is_constant = |text: &Value| text.is_string() && !varies(text) && *text != value(path, Hint::None);
        at(&fixed, path).is_some_and(Value::is_string) || at(&usual, path).is_some_and(is_constant)
    };
    vary_id(&mut item, &ids, stays);
    remove_absent(&mut item);
    item
}

/// Puts back each text of a sample in which a node seems to read a field. A script in between may parse it.
fn keep_texts(item: &mut Value, sample: &Value) {
    match (item, sample) {
        (item @ Value::Object(_), Value::String(_)) => item.clone_from(sample),
        (Value::Object(fields), _) => fields
            .iter_mut()
            .for_each(|(name, field)| keep_texts(field, &sample[name])),
        _ => {}
    }
}

fn at<'v>(item: &'v Value, path: &[Step]) -> Option<&'v Value> {
    path.iter().try_fold(item, |place, step| match step {
        Step::Field(name) => place.get(name),
        Step::Element => place.get(0),
    })
}

fn varies(value: &Value) -> bool {
    with_run(value, "1") != *value
}

/// Lets an id with these parts differ between two events, but for the texts that must stay.
fn vary_id(item: &mut Value, paths: &[Vec<Step>], stays: impl Fn(&[Step]) -> bool) {
    let has_varying_part = paths.iter().any(|path| at(item, path).is_some_and(varies));
    for path in paths {
        let place = path.iter().try_fold(&mut *item, |place, step| match step {
            Step::Field(name) => place.get_mut(name),
            Step::Element => place.get_mut(0),
        });
        match place.filter(|place| !varies(place)) {
            // It may be made of a whole object, such as a hash of the body.
            Some(Value::Object(fields)) => _ = fields.entry("id").or_insert(json!("{run}")),
            Some(Value::String(text)) if !has_varying_part && !stays(path) => *text = fresh_text(text),
            _ => {}
        }
    }
}

/// Returns what an `--id` reads of a node's item. It must differ between two events.
fn id_paths(flow: &Flow, name: &str) -> Vec<(Vec<Step>, Hint)> {
    let mut all = Vec::new();
    let has_no_event = |node: &Value| {
        matches!(
            short_kind(node),
            "scheduleTrigger" | "cron" | "interval" | "manualTrigger"
        )
    };
    let may_be_row = || {
        flow.upstream(name)
            .into_iter()
            .filter_map(|node| flow.node(node))
            .any(has_no_event)
    };
    for reading in readings(&flow.also_read) {
        let is_own = match &reading.node {
            Some(node) => node == name,
            // It is the trigger's, or a column of the row that a schedule reads.
            None => flow.before(name).is_empty() || (reading.path.len() == 1 && may_be_row()),
        };
        all.extend(is_own.then_some((reading.path, reading.hint)));
    }
    all
}

/// Returns all that the workflow reads of a node's item.
fn read_of(flow: &Flow, name: &str) -> Vec<(Vec<Step>, Hint)> {
    let mut all = Vec::new();
    for (reader, node) in flow.by_name().into_iter().filter(|(_, node)| !is_record(node)) {
        for reading in readings(&node["parameters"]) {
            all.extend(
                paths_in(flow, reader, &reading, name)
                    .into_iter()
                    .map(|path| (path, reading.hint)),
            );
        }
    }
    all.retain(|(path, _)| path.first() != Some(&Step::Field(FIELD.to_owned())));
    all
}

/// Returns the fields that the workflow reads of a node's item, each once.
pub(super) fn read_paths(flow: &Flow, name: &str) -> Vec<Vec<Step>> {
    let all: Vec<_> = read_of(flow, name).into_iter().map(|(path, _)| path).collect();
    let is_leaf = |(at, path): &(usize, &Vec<Step>)| {
        !all[..*at].contains(path)
            && !all
                .iter()
                .any(|other| other.len() > path.len() && other.starts_with(path))
    };
    all.iter()
        .enumerate()
        .filter(is_leaf)
        .map(|(_, path)| path.clone())
        .collect()
}

fn remove_absent(item: &mut Value) {
    if let Some(fields) = item.as_object_mut() {
        fields.retain(|_, value| value != ABSENT);
        fields.values_mut().for_each(remove_absent);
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
    fn a_field_that_notion_takes_for_a_relation_is_a_uuid() {
        let relation = json!({"key": "Call|relation", "relationValue": ["={{ $json.body.call }}"]});
        let page = json!({"title": "={{ $json.body.call }}", "propertiesUi": {"propertyValues": [relation]}});
        let nodes = [("Shop", "webhook", json!({})), ("Page", "notion", page)];
        let (flow, _) = crate::n8n::mending::tests::flow(&nodes, "Shop>Page");
        let event = with_run(&item(&flow, "Shop", &|name| name == "Page"), "310000001");
        assert_eq!(event["body"]["call"], "00000000-0000-4000-8000-000310000001");
    }

    #[test]
    fn a_pinned_text_stays_a_text_and_differs_if_it_is_the_id() {
        let mail = json!({"text": "={{ $json.body.subject }}"});
        let nodes = json!([
            {"name": "Shop", "type": "n8n-nodes-base.webhook"},
            {"name": "Wait", "type": "n8n-nodes-base.noOp", "parameters": mail},
            {"name": "Ask", "type": "n8n-nodes-base.httpRequest"},
            {"name": "Mail", "type": "n8n-nodes-base.gmail", "parameters": {"to": "={{ $item(0).$node['Shop'].json.query.name }}"}},
        ]);
        let to = |node| json!({"main": [[{"node": node}]]});
        let connections = json!({"Shop": to("Wait"), "Wait": to("Ask"), "Ask": to("Mail")});
        let pinned = json!({"Shop": [{"json": {"body": "Subject: Hello"}}]});
        let mut flow = Flow::new(
            "",
            &json!({"nodes": nodes, "connections": connections, "pinData": pinned}),
        );
        let event = item(&flow, "Shop", &|_| true);
        assert_eq!([&event["body"], &event["query"]["name"]], ["Subject: Hello", "Ann"]);
        flow.also_read = json!(["$json.query.name"]);
        assert_eq!(item(&flow, "Shop", &|_| true)["query"]["name"], "Ann{run}");
    }

    #[test]
    fn what_an_id_reads_differs_between_events() {
        let rule = |field: &str, operation: &str| json!({"leftValue": format!("={{{{ $json.query.{field} }}}}"), "rightValue": "@x", "operator": {"operation": operation}});
        let rules = [
            rule("email", "contains"),
            rule("ref", "startsWith"),
            rule("other", "contains"),
        ];
        let nodes = [
            ("Shop", "webhook", json!({})),
            ("Known?", "if", json!({"conditions": {"conditions": rules}})),
            ("Mail", "gmail", json!({})),
        ];
        let (mut flow, _) = crate::n8n::mending::tests::flow(&nodes, "Shop>Known? Known?>Mail");
        flow.also_read = json!([
            "$json.query.email + $json.query.ref",
            "$json.body.toJsonString().hash('sha256')"
        ]);
        let event = item(&flow, "Shop", &|name| name == "Mail");
        assert_eq!(
            event["query"],
            json!({"email": "{run}@x", "ref": "@x{run}", "other": "@x"})
        );
        assert_eq!(event["body"], json!({"id": "{run}"}));
    }

    #[test]
    fn what_a_service_sends_with_many_events_is_no_id() {
        for (kind, parameters, field, wanted) in [
            (
                "stripeTrigger",
                json!({"events": ["invoice.paid"]}),
                "type",
                "invoice.paid",
            ),
            ("slackTrigger", json!({}), "channel", "C0123456789"),
            ("chatTrigger", json!({}), "action", "sendMessage"),
            (
                "formTrigger",
                json!({"formFields": {"values": [{"fieldLabel": "Name"}]}}),
                "Name",
                "Ann{run}",
            ),
        ] {
            let (mut flow, _) = crate::n8n::mending::tests::flow(&[("Start", kind, parameters)], "");
            flow.also_read = json!([format!("$json.{field}")]);
            assert_eq!(item(&flow, "Start", &|_| true)[field], wanted);
        }
    }

    #[test]
    fn the_row_that_a_schedule_reads_has_the_column_of_an_id() {
        let nodes = [
            ("Tick", "scheduleTrigger", json!({})),
            ("Rows", "googleSheets", json!({})),
        ];
        let (mut flow, _) = crate::n8n::mending::tests::flow(&nodes, "Tick>Rows");
        flow.also_read = json!(["$json.name", "$json.body.id"]);
        assert_eq!(item(&flow, "Rows", &|_| true), json!({"name": "Ann{run}"}));
        assert!(super::read_paths(&flow, "Rows").is_empty());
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
    fn a_field_is_followed_through_the_set_nodes_that_copy_it() {
        let copy = json!({"assignments": {"assignments": [
            {"name": "kind", "value": "={{ $json.event.type }}"}, {"name": "who", "value": "={{ $json.buyer }}"},
            {"name": "extra", "type": "object", "value": "={{ $json.extra }}"},
        ]}});
        let wants = json!({"conditions": {"conditions": [
            {"leftValue": "={{ $json.kind }}", "rightValue": "paid", "operator": {"type": "string", "operation": "equals"}},
        ]}});
        let nodes = [
            ("Shop", "webhook", json!({})),
            (
                "Body",
                "set",
                json!({"mode": "raw", "jsonOutput": "={{ $('Shop').first().json.body }}"}),
            ),
            ("Copy", "set", copy),
            ("Paid?", "if", wants),
            ("Mail", "gmail", json!({"sendTo": "={{ $json.who.contact }}"})),
        ];
        let (flow, _) = crate::n8n::mending::tests::flow(&nodes, "Shop>Body Body>Copy Copy>Paid? Paid?>Mail");
        let body =
            json!({"event": {"type": "paid"}, "buyer": {"contact": "ann.{run}@example.com"}, "extra": {"id": "{run}"}});
        assert_eq!(item(&flow, "Shop", &|name| name == "Mail")["body"], body);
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
