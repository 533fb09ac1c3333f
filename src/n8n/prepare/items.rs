//! Items that are made up: the event of a trigger, or what a node that only reads would have found.

use serde_json::{Value, json};

use super::payments::accepted_by_stripe;
use super::values::{fresh_text, sample_value, usual_item, with_fresh_ids, with_run};
use crate::n8n::analysis::{ABSENT, comes_from, is_fork, output_towards, paths_in, wanted_by_fork, wanted_by_script};
use crate::n8n::model::{
    FIELD, FieldReference, Graph, Hint, Node, Step, TriggerKind, field_references, is_record, put,
};

/// Makes the item that a node gives to those behind it: everything that they read of it, with `{run}` where a value names something.
///
/// The values that forks compare are chosen so that the item reaches the nodes for which `is_target` holds.
pub(crate) fn sample_item(graph: &Graph, name: &str, is_target: &dyn Fn(&str) -> bool) -> Value {
    let pinned = graph.pinned(name).next().map_or(Value::Null, with_fresh_ids);
    complete_item(graph, name, required_fields(graph, name, is_target), &pinned)
}

/// Returns the fields that forks, payments and scripts want in a node's item.
pub(crate) fn required_fields(graph: &Graph, name: &str, is_target: &dyn Fn(&str) -> bool) -> Value {
    let (mut item, nodes) = (json!({}), graph.by_name());
    let ids = id_paths(graph, name);
    for fork in nodes.values().filter(|node| is_fork(node)) {
        let output = output_towards(graph, fork.name(), is_target);
        for wanted in output.into_iter().flat_map(|output| wanted_by_fork(fork, output)) {
            for (path, _) in paths_read(graph, fork.name(), &json!(wanted.text), name) {
                let varying = wanted
                    .varying
                    .as_ref()
                    .filter(|_| ids.iter().any(|(id, _)| *id == path));
                put(&mut item, &path, varying.unwrap_or(&wanted.value).clone());
            }
        }
    }
    for payer in nodes.values() {
        for (expression, value) in accepted_by_stripe(payer) {
            if let Some((path, _)) = paths_read(graph, payer.name(), expression, name).first() {
                put(&mut item, path, value);
            }
        }
    }
    for script in nodes.values().filter(|node| node.script().is_some()) {
        let leads_to_target = || graph.reachable_from(script.name()).into_iter().any(is_target);
        if !comes_from(graph, script.name(), None, name) || !leads_to_target() {
            continue;
        }
        let references = field_references(script.parameters());
        for (field, value) in wanted_by_script(script) {
            let step = Step::Field(field);
            let known = references.iter().find(|reference| reference.path.last() == Some(&step));
            put(
                &mut item,
                &known.map_or_else(|| vec![step], |known| known.path.clone()),
                value,
            );
        }
    }
    item
}

/// Returns where the item of `name` has the values that some parameters of a reader refer to.
fn paths_read(graph: &Graph, reader: &str, parameters: &Value, name: &str) -> Vec<(Vec<Step>, Hint)> {
    let mut all = Vec::new();
    for reference in field_references(parameters) {
        let paths = paths_in(graph, reader, &reference, name).into_iter();
        all.extend(paths.map(|path| (path, reference.hint)));
    }
    all
}

/// Adds to an item the fields of a sample, and then all that is read of a node. The first value of a field stays.
pub(crate) fn complete_item(graph: &Graph, name: &str, mut item: Value, sample: &Value) -> Value {
    let (required, usual) = (item.clone(), usual_item(graph.get(name)));
    merge(&mut item, sample.clone());
    merge(&mut item, usual.clone());
    for (caller, read) in &graph.passed_on {
        if comes_from(graph, caller, None, name) {
            merge(&mut item, read.clone());
        }
    }
    add_split_lists(graph, name, &mut item);
    let ids = id_paths(graph, name);
    let mut all = [ids.clone(), read_of(graph, name)].concat();
    // Where an email is sent to must be an address, whatever its name is. A type that any reader asks for comes before a guess.
    all.sort_by_key(|(_, hint)| (*hint != Hint::Address, *hint == Hint::None));
    for (path, hint) in all {
        put(&mut item, &path, sample_value(&path, hint));
    }
    keep_texts(&mut item, sample);
    // A text must stay if it decides the event's way, or if its service sends the same with many events, as Stripe does with `type`.
    let stays = |path: &[Step]| {
        let is_constant = |text: &Value| text.is_string() && !varies(text) && *text != sample_value(path, Hint::None);
        at(&required, path).is_some_and(Value::is_string) || at(&usual, path).is_some_and(is_constant)
    };
    let ids: Vec<_> = ids.into_iter().map(|(path, _)| path).collect();
    vary_id(&mut item, &ids, stays);
    remove_absent(&mut item);
    item
}

/// Gives two elements to each list of a node's item that a later node splits into items.
fn add_split_lists(graph: &Graph, name: &str, item: &mut Value) {
    for (splitter, node) in graph.by_name() {
        let Some(fields) = node.parameters()["fieldToSplitOut"].as_str() else {
            continue;
        };
        let is_in_loop = splitter == name || graph.reaches(splitter, name);
        if fields.starts_with(['=', '$']) || is_in_loop || !comes_from(graph, splitter, None, name) {
            continue;
        }
        let first = fields.split(',').next().unwrap_or_default();
        let path: Vec<_> = first
            .split('.')
            .map(|part| Step::Field(part.trim().to_owned()))
            .collect();
        let required = required_fields(graph, splitter, &|_| true);
        let element = complete_item(graph, splitter, required, &json!({"id": "{run}"})).to_string();
        let elements = ["{run}1", "{run}2"]
            .map(|run| serde_json::from_str::<Value>(&element.replace("{run}", run)).unwrap_or_default());
        put(item, &path, json!(elements));
    }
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

/// Lets an id with these parts differ between two events. It changes no text that must stay.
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
fn id_paths(graph: &Graph, name: &str) -> Vec<(Vec<Step>, Hint)> {
    let has_no_event = |node: &Node| node.row().trigger == Some(TriggerKind::Schedule) || node.is("manualTrigger");
    let may_be_row = || graph.nodes_named(graph.upstream(name)).any(has_no_event);
    let is_own = |reference: &FieldReference| match &reference.node {
        Some(node) => node == name,
        // It is the trigger's, or a column of the row that a schedule reads.
        None => graph.before(name).is_empty() || (reference.path.len() == 1 && may_be_row()),
    };
    let own = field_references(&graph.also_read).into_iter().filter(is_own);
    own.map(|reference| (reference.path, reference.hint)).collect()
}

/// Returns all that the workflow reads of a node's item.
fn read_of(graph: &Graph, name: &str) -> Vec<(Vec<Step>, Hint)> {
    let mut all = Vec::new();
    for (reader, node) in graph.by_name().into_iter().filter(|(_, node)| !is_record(node)) {
        all.extend(paths_read(graph, reader, node.parameters(), name));
    }
    all.retain(|(path, _)| path.first() != Some(&Step::Field(FIELD.to_owned())));
    all
}

/// Returns the fields that the workflow reads of a node's item, each once.
pub(crate) fn read_paths(graph: &Graph, name: &str) -> Vec<Vec<Step>> {
    let all: Vec<_> = read_of(graph, name).into_iter().map(|(path, _)| path).collect();
    let mut leaves = Vec::new();
    for path in &all {
        let has_deeper = all
            .iter()
            .any(|other| other.len() > path.len() && other.starts_with(path));
        if !has_deeper && !leaves.contains(path) {
            leaves.push(path.clone());
        }
    }
    leaves
}

fn remove_absent(item: &mut Value) {
    if let Some(fields) = item.as_object_mut() {
        fields.retain(|_, value| value != ABSENT);
        fields.values_mut().for_each(remove_absent);
    }
}

/// Adds the fields that are not there yet.
pub(crate) fn merge(item: &mut Value, more: Value) {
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

    use super::sample_item;
    use crate::n8n::model::Graph;
    use crate::n8n::prepare::values::with_run;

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
        let graph = Graph::new("", &file);
        let event = sample_item(&graph, "Shop", &|name| name == "Mail");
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
        let (graph, _) = crate::n8n::prepare::before_run::tests::graph(&nodes, "Shop>Page");
        let event = with_run(&sample_item(&graph, "Shop", &|name| name == "Page"), "310000001");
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
        let mut graph = Graph::new(
            "",
            &json!({"nodes": nodes, "connections": connections, "pinData": pinned}),
        );
        let event = sample_item(&graph, "Shop", &|_| true);
        assert_eq!([&event["body"], &event["query"]["name"]], ["Subject: Hello", "Ann"]);
        graph.also_read = json!(["$json.query.name"]);
        assert_eq!(sample_item(&graph, "Shop", &|_| true)["query"]["name"], "Ann{run}");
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
        let (mut graph, _) = crate::n8n::prepare::before_run::tests::graph(&nodes, "Shop>Known? Known?>Mail");
        graph.also_read = json!([
            "$json.query.email + $json.query.ref",
            "$json.body.toJsonString().hash('sha256')"
        ]);
        let event = sample_item(&graph, "Shop", &|name| name == "Mail");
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
            let (mut graph, _) = crate::n8n::prepare::before_run::tests::graph(&[("Start", kind, parameters)], "");
            graph.also_read = json!([format!("$json.{field}")]);
            assert_eq!(sample_item(&graph, "Start", &|_| true)[field], wanted);
        }
    }

    #[test]
    fn the_row_that_a_schedule_reads_has_the_column_of_an_id() {
        let nodes = [
            ("Tick", "scheduleTrigger", json!({})),
            ("Rows", "googleSheets", json!({})),
        ];
        let (mut graph, _) = crate::n8n::prepare::before_run::tests::graph(&nodes, "Tick>Rows");
        graph.also_read = json!(["$json.name", "$json.body.id"]);
        assert_eq!(sample_item(&graph, "Rows", &|_| true), json!({"name": "Ann{run}"}));
        assert!(super::read_paths(&graph, "Rows").is_empty());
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
        assert_eq!(
            sample_item(&Graph::new("", &file), "Shop", &|_| true)["body"]["lines"],
            lines
        );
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
        let (graph, _) =
            crate::n8n::prepare::before_run::tests::graph(&nodes, "Shop>Body Body>Copy Copy>Paid? Paid?>Mail");
        let body =
            json!({"event": {"type": "paid"}, "buyer": {"contact": "ann.{run}@example.com"}, "extra": {"id": "{run}"}});
        assert_eq!(sample_item(&graph, "Shop", &|name| name == "Mail")["body"], body);
    }

    #[test]
    fn pinned_data_gives_the_values_and_each_run_new_ids() {
        let body = json!({"orderId": "A-17", "id": 5, "uuid": "0f8fad5b-d9cb-469f-a165-70867728950e", "plan": "gold", "phone_number": "+1"});
        let file = json!({
            "nodes": [{"name": "Shop", "type": "n8n-nodes-base.webhook"}],
            "pinData": {"Shop": [{"json": {"body": body}}]},
        });
        let event = with_run(&sample_item(&Graph::new("", &file), "Shop", &|_| true), "308000001");
        let fresh = json!({
            "orderId": "A-308000001", "id": 308_000_001, "uuid": "0f8fad5b-d9cb-469f-a165-708308000001", "plan": "gold", "phone_number": "+1",
        });
        assert_eq!(event["body"], fresh);
    }
}
