//! Which id a claim needs, and which values it checks.

use serde_json::{Value, json};

use super::{ORDER, file, repair_with, repeating, with_ids};
use crate::n8n::fix::repair::{Repair, RepairError, UnclearId, Unnamed};
use crate::n8n::tests::workflows_of;

const GUEST: &str = "{{ $json.body.booking_id }}-{{ $('Unpaid guests').item.json.name }}";

fn charge(file: &Value, ids: &[&str]) -> Result<Repair, RepairError> {
    workflows_of(file).repair(0, &repeating(file, &ORDER[..1]), &with_ids(ids))
}

fn question(file: &Value, ids: &[&str]) -> UnclearId {
    match charge(file, ids) {
        Err(RepairError::UnclearIds(mut all)) => all.remove(0),
        other => panic!("{:?}", other.map(|repair| repair.steps)),
    }
}

/// Returns the order with a node between its webhook and its charge, whose description is this expression.
fn order_with(kind: &str, parameters: &Value, description: &str) -> Value {
    let mut order = file("repairs/order");
    order["nodes"][1]["parameters"] =
        json!({"resource": "charge", "operation": "create", "additionalFields": {"description": description}});
    let version = if kind.ends_with("set") { 3.4 } else { 2.0 };
    let added = json!({"name": "Between", "type": kind, "typeVersion": version, "position": [100, 0], "parameters": parameters});
    order["nodes"].as_array_mut().unwrap().push(added);
    order["connections"]["Between"] = order["connections"]["Order"].clone();
    order["connections"]["Order"]["main"][0][0]["node"] = json!("Between");
    order
}

/// Gives nodes these outputs in place of their own.
fn connect(file: &mut Value, wires: &[(&str, &[&[&str]])]) {
    let ends = |next: &&[&str]| {
        Value::from_iter(
            next.iter()
                .map(|node| json!({"node": node, "type": "main", "index": 0})),
        )
    };
    for (node, outputs) in wires {
        file["connections"][node] = json!({"main": Value::from_iter(outputs.iter().map(ends))});
    }
}

fn checked(file: &Value, id: &str) -> String {
    charge(file, &[id]).unwrap().claims.unwrap().ids[0].checked.join(" ")
}

#[test]
fn a_claim_checks_what_comes_from_the_event_and_not_what_changes_with_each_execution() {
    let of = |kind: &str, parameters: Value, text: &str| checked(&order_with(kind, &parameters, text), "body.order");
    let direct = |text: &str| of("n8n-nodes-base.noOp", json!({}), text);
    assert_eq!(
        direct("={{ { sum: $json.body.amount * 100, at: $now, by: $execution.id } }}"),
        "body.amount"
    );
    assert_eq!(
        direct("={{ $json.headers['x-try'] }} {{ $json.body.lines[0].sku }}"),
        "body.lines"
    );
    assert_eq!(direct("={{ JSON.stringify($json) }}"), "*");

    let fields = json!({"assignments": {"assignments": [
        {"name": "sum", "value": "={{ $json.body.amount }}"}, {"name": "note", "value": "={{ $json.body.name }} at {{ $now }}"},
    ]}});
    assert_eq!(
        of("n8n-nodes-base.set", fields, "={{ $json.sum }} {{ $json.note }}"),
        "Order.body.name sum"
    );
    let script = |code: &str| of("n8n-nodes-base.code", json!({"jsCode": code}), "={{ $json.text }}");
    assert_eq!(script("return [{json: {text: $json.body.name}}];"), "text");
    assert_eq!(
        script("return [{json: {text: $json.body.name + Date.now()}}];"),
        "Order.body.name"
    );
    let date =
        json!({"operation": "formatDate", "date": "={{ $json.body.day }}", "options": {"includeInputFields": true}});
    assert_eq!(
        of("n8n-nodes-base.dateTime", date, "={{ $json.body.name }}"),
        "Order.body.day Order.body.name"
    );
    let prompt = json!({"promptType": "define", "text": "=Thank {{ $json.body.name }}"});
    assert_eq!(
        of("@n8n/n8n-nodes-langchain.agent", prompt, "={{ $json.output }}"),
        "Order.body.name"
    );
}

#[test]
fn a_claim_checks_the_columns_of_a_row_except_those_that_the_workflow_changes_before_the_write() {
    let mut billing = file("production/weekly-billing");
    billing["nodes"][2]["parameters"] = json!({
        "resource": "charge", "operation": "create",
        "amount": "={{ $('Open invoices').item.json.amount }}",
        "currency": "={{ $('Open invoices').item.json.status }} {{ $('Open invoices').item.json.row_number }}",
    });
    assert_eq!(checked(&billing, "invoice"), "amount status");
    connect(
        &mut billing,
        &[
            ("Open invoices", &[&["Mark paid"]]),
            ("Mark paid", &[&["Charge"]]),
            ("Charge", &[]),
        ],
    );
    assert_eq!(checked(&billing, "invoice"), "Open invoices.amount");
}

#[test]
fn a_mark_that_would_get_a_row_in_review_is_declined() {
    let declined = |wires: &[(&str, &[&[&str]])], mark_reads: &str| {
        let mut rows = file("repairs/rows");
        rows["nodes"][5]["parameters"]["columns"]["value"]["order"] = json!(mark_reads);
        connect(&mut rows, wires);
        let findings = repeating(&rows, &ORDER[1..]);
        repair_with(&rows, &findings, &with_ids(&["order"])).0.declined.concat()
    };
    let (own, why) = ("={{ $('Unsent').item.json.order }}", "would also mark");
    assert_eq!(declined(&[], own), "");
    let when_done: [(_, &[&[_]]); 3] = [
        ("Each row", &[&["Mark sent"], &["Send receipt"]]),
        ("Send receipt", &[&["Each row"]]),
        ("Mark sent", &[]),
    ];
    assert!(declined(&when_done, own).contains(why));
    let without_loop: [(_, &[&[_]]); 3] = [("Unsent", &[&["Send receipt"]]), ("Each row", &[]), ("Mark sent", &[])];
    assert_eq!(declined(&without_loop, own), "");
    assert!(declined(&without_loop, "={{ $('Unsent').all()[$itemIndex].json.order }}").contains(why));
    let beside: [(_, &[&[_]]); 2] = [("Unsent", &[&["Send receipt", "Mark sent"]]), ("Send receipt", &[])];
    assert!(declined(&[&without_loop[..], &beside].concat(), own).contains(why));
}

#[test]
fn two_branches_into_a_list_are_declined_only_in_the_legacy_order() {
    let mut billing = file("production/weekly-billing");
    let fork = json!({"name": "Student?", "type": "n8n-nodes-base.if", "typeVersion": 2.2, "position": [300, 0], "parameters": {}});
    billing["nodes"].as_array_mut().unwrap().push(fork);
    connect(
        &mut billing,
        &[
            ("Open invoices", &[&["Student?"]]),
            ("Student?", &[&["Charge"], &["Charge"]]),
        ],
    );
    assert_eq!(charge(&billing, &["invoice"]).unwrap().declined.concat(), "");
    billing["settings"] = json!({});
    assert!(charge(&billing, &["invoice"]).unwrap().declined[0].contains("legacy execution order"));
}

#[test]
fn a_loop_behind_a_webhook_fails_at_an_unfinished_item_although_nobody_waits() {
    let mut rows = file("repairs/rows");
    rows["nodes"][0]["type"] = json!("n8n-nodes-base.webhook");
    let ids = with_ids(&["$('Unsent').item.json.order"]);
    let (_, graph) = repair_with(&rows, &repeating(&rows, &ORDER[1..]), &ids);
    assert_eq!(graph.outputs("Route Send receipt")[3], ["Stop Send receipt"]);
}

#[test]
fn a_row_gets_no_claim_until_its_owner_names_the_id() {
    let billing = file("production/weekly-billing");
    let asked = question(&billing, &[]);
    assert_eq!(asked.unnamed, Unnamed::Row("Open invoices".to_owned()));
    assert_eq!(asked.candidates[0], "$json.invoice");
    let weekly = r#"{{ $json.invoice }}-{{ $now.format("kkkk-WW") }}"#;
    assert!(charge(&billing, &[weekly]).unwrap().claims.unwrap().ids[0].has_period);
    let of_webhook = charge(&file("repairs/order"), &[weekly]);
    assert!(matches!(of_webhook, Err(RepairError::PeriodWithoutSchedule(_))));
}

#[test]
fn a_list_behind_a_webhook_needs_an_id_for_each_item() {
    let guests = file("production/guests");
    assert_eq!(question(&guests, &[]).candidates[0], GUEST);
    assert_eq!(
        question(&guests, &["body.booking_id"]).unnamed,
        Unnamed::Item("Unpaid guests".to_owned())
    );
    let (_, graph) = repair_with(&guests, &repeating(&guests, &ORDER[..1]), &with_ids(&[GUEST]));
    assert_eq!(graph.outputs("Unpaid guests"), [["Each Charge"]]);

    let script = |code: &str| order_with("n8n-nodes-base.code", &json!({"jsCode": code}), "={{ $json.sku }}");
    for code in [
        "return $json.body.lines.map(line => {\n  return {json: line};\n});",
        "const all = [];\nreturn all;",
    ] {
        assert_eq!(
            question(&script(code), &["body.order"]).unnamed,
            Unnamed::Item("Between".to_owned())
        );
    }
    for code in ["return [{json: $json.body}];", "return $input.all().map(item => item);"] {
        assert!(!charge(&script(code), &["body.order"]).unwrap().claims.unwrap().ids[0].is_list);
    }
}

#[test]
fn a_list_that_cannot_stop_at_one_item_is_declined() {
    let declined = |change: &dyn Fn(&mut Value)| {
        let mut billing = file("production/weekly-billing");
        change(&mut billing["nodes"][2]);
        charge(&billing, &["invoice"]).unwrap().declined.concat()
    };
    assert!(declined(&|charge| charge["onError"] = json!("continueErrorOutput")).contains("error output"));
    assert!(declined(&|charge| charge["parameters"]["amount"] = json!("={{ $itemIndex }}")).contains("$itemIndex"));
    assert_eq!(
        declined(&|charge| charge["onError"] = json!("continueRegularOutput")),
        ""
    );
}

#[test]
fn no_constant_is_offered_as_an_id() {
    let equals = |left: &str| json!({"leftValue": left, "rightValue": "new", "operator": {"type": "string", "operation": "equals"}});
    let tests = [equals("={{ $json.body.shop_id }}"), equals("={{ $json.body.what }}")];
    let text = "={{ $json.headers['x-wc-webhook-topic'] }} {{ $json.body.email }}";
    let mut order = order_with(
        "n8n-nodes-base.filter",
        &json!({"conditions": {"conditions": tests}}),
        text,
    );
    order["nodes"][2]["parameters"] = json!({});
    assert_eq!(question(&order, &[]).candidates, ["$json.body.email"]);
}
