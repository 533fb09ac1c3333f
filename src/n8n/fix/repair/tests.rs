//! What the repairs make of a file, without running it.

mod checks;
mod files;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use super::read_fields::read_fields;
use super::{Findings, ProviderKey, Repair, RepairOptions, RepeatedWrite, Repetition, Store, SweepInterval};
use crate::drill::tests::replay::repository;
use crate::n8n::drill::Site;
use crate::n8n::model::{Graph, Node};
use crate::n8n::tests::workflows_of;

fn file(name: &str) -> Value {
    serde_json::from_slice(&std::fs::read(repository(&format!("tests/n8n/{name}.json"))).unwrap()).unwrap()
}

/// Returns the findings that the first node of a file repeats these writes.
fn repeating(file: &Value, writes: &[(&str, Repetition)]) -> Findings {
    let repeated = writes.iter().map(|(write, how)| RepeatedWrite {
        site: Site {
            trigger: file["nodes"][0]["name"].as_str().unwrap().to_owned(),
            node: (*write).to_owned(),
            write: Some((*write).to_owned()),
        },
        how: how.clone(),
        key: Some(ProviderKey {
            header: "Idempotency-Key".to_owned(),
            life: Duration::from_hours(24),
        }),
        is_payment: *write == "Charge",
        decline_field: None,
        mergers: BTreeSet::new(),
        splitters: BTreeSet::new(),
    });
    Findings {
        repeated: repeated.collect(),
        ..Findings::default()
    }
}

fn repair_with(file: &Value, findings: &Findings, options: &RepairOptions) -> (Repair, Graph) {
    let repair = workflows_of(file).repair(0, findings, options).unwrap();
    let graph = Graph::new("", &repair.workflow);
    (repair, graph)
}

fn repair(file: &Value, writes: &[(&str, Repetition)]) -> (Repair, Graph) {
    repair_with(file, &repeating(file, writes), &RepairOptions::default())
}

fn with_ids(ids: &[&str]) -> RepairOptions {
    RepairOptions {
        ids: ids.iter().map(|id| id.parse().unwrap()).collect(),
        ..RepairOptions::default()
    }
}

fn kinds(repair: &Repair) -> Vec<&str> {
    repair.steps.iter().map(|step| step.kind).collect()
}

const ORDER: [(&str, Repetition); 2] = [
    ("Charge", Repetition::SecondRun),
    ("Send receipt", Repetition::SecondRun),
];

#[test]
fn no_output_dangles_in_the_repaired_order_and_the_claims_share_fewer_than_20_nodes() {
    let (_, graph) = repair(&file("repairs/order"), &ORDER);
    assert!(graph.get("Charge").is("stripe"));
    let outputs_of = |node: &Node| match node.short_type() {
        "switch" => node.parameters()["rules"]["values"].as_array().unwrap().len(),
        "stopAndError" | "respondToWebhook" => 0,
        _ if ["Reply to caller", "Start a sweep"].contains(&node.name()) => 0,
        _ => 1 + usize::from(node.has_error_output()),
    };
    for node in &graph.nodes {
        let connected = graph
            .outputs(node.name())
            .iter()
            .filter(|next| !next.is_empty())
            .count();
        assert_eq!(connected, outputs_of(node), "{}", node.name());
    }
    let shared = graph.nodes.len() - graph.reachable_from("Order").len();
    assert!(shared < 20, "{shared}");
}

#[test]
fn a_key_stands_alone_only_against_the_retries_of_one_execution() {
    let (mut adyen, write) = (file("production/adyen"), "Create the payment");
    adyen["nodes"][1]["retryOnFail"] = json!(true);
    let retry = (write, Repetition::Retry(write.to_owned()));
    assert_eq!(kinds(&repair(&adyen, std::slice::from_ref(&retry)).0), ["key"]);
    let (both, graph) = repair(&adyen, &[retry, (write, Repetition::SecondRun)]);
    assert_eq!(kinds(&both), ["key", "claim"]);
    assert!(graph.get(write).retries());
    assert!(graph.get("Claim Create the payment").mentions("keyMinutes: 720"));
}

#[test]
fn a_schedule_tries_an_unknown_outcome_again_only_well_within_the_life_of_its_key() {
    for (unit, is_tried_again, kept_days) in [("hours", true, 30), ("days", false, 30), ("months", false, 93)] {
        let mut billing = file("production/weekly-billing");
        billing["nodes"][0]["parameters"]["rule"]["interval"] = json!([{"field": unit}]);
        let charge = &mut billing["nodes"][2];
        (charge["type"], charge["typeVersion"]) = (json!("n8n-nodes-base.httpRequest"), json!(4.2));
        charge["parameters"] = json!({"method": "POST", "url": "https://api.stripe.com/v1/charges"});
        let (repair, graph) = repair_with(&billing, &repeating(&billing, &ORDER[..1]), &with_ids(&["invoice"]));
        assert_eq!(kinds(&repair), ["key", "claim"]);
        assert_eq!(
            graph.get("Claim Charge").mentions("keyMinutes"),
            is_tried_again,
            "{unit}"
        );
        assert!(
            graph.get("Prune old claims").mentions(&format!("days: {kept_days} ")),
            "{unit}"
        );
    }
}

#[test]
fn what_recovers_from_a_refusal_is_never_taken_away() {
    let mut order = file("repairs/order");
    order["nodes"][0]["parameters"]["responseMode"] = json!("onReceived");
    for (how, reason) in [
        (Repetition::SecondRun, "only Retry On Fail"),
        (Repetition::Loop, "leads back to it"),
        (Repetition::Resend("Send receipt".to_owned()), "sends the same"),
    ] {
        let (repair, _) = repair(&order, &[("Charge", how)]);
        assert_eq!(repair.workflow, order);
        assert!(repair.declined[0].contains(reason), "{:?}", repair.declined);
    }
}

#[test]
fn a_silent_failure_gets_a_claim_only_with_the_flag() {
    let order = file("production/checkout");
    let mut findings = repeating(&order, &ORDER[..1]);
    findings.silent.insert("Send receipt".to_owned());
    for (reviews_failures, claims) in [(false, 1), (true, 2)] {
        let options = RepairOptions {
            reviews_failures,
            ..RepairOptions::default()
        };
        assert_eq!(repair_with(&order, &findings, &options).0.steps.len(), claims);
    }
}

#[test]
fn an_unfinished_job_gets_a_503_or_else_an_error_if_its_sender_waits() {
    let end = |change: &dyn Fn(&mut Value)| {
        let mut adyen = file("production/adyen");
        change(&mut adyen);
        let (_, graph) = repair(&adyen, &[("Create the payment", Repetition::SecondRun)]);
        let outputs = graph.outputs("Route Create the payment");
        let end = outputs.get(3).map(|next| graph.get(next[0]).short_type().to_owned());
        (graph.get("Order").text("responseMode"), end.unwrap_or_default())
    };
    let pair = |mode: &str, end: &str| (mode.to_owned(), end.to_owned());
    assert_eq!(end(&|_| {}), pair("responseNode", "respondToWebhook"));
    let with =
        |name: &'static str, value: &'static str| end(&|file| file["nodes"][0]["parameters"][name] = json!(value));
    assert_eq!(with("responseData", "allEntries"), pair("lastNode", "code"));
    assert_eq!(with("responseMode", "onReceived"), pair("onReceived", ""));
}

#[test]
fn a_refusal_is_recorded_before_an_error_branch_that_stood_above() {
    let mut checkout = file("production/checkout");
    checkout["nodes"][4]["position"] = json!([448, -224]);
    let (_, graph) = repair(&checkout, &ORDER[..1]);
    assert_eq!(graph.outputs("Charge")[1], ["Record Charge", "Declined"]);
    let [record, declined] = ["Record Charge", "Declined"].map(|node| graph.get(node)["position"][1].as_i64());
    assert!(record < declined);
}

#[test]
fn only_the_fields_that_later_nodes_read_are_stored() {
    let fields = |text: &str| {
        let mut order = file("repairs/order");
        order["nodes"][2]["parameters"]["text"] = json!(text);
        let fields = read_fields(&Graph::new("", &order), "Charge");
        fields.map(|fields| Vec::from_iter(fields).join(" "))
    };
    assert_eq!(fields("Paid").as_deref(), Some("id"));
    let two = "={{ $json['receipt_url'] }} {{ $node['Charge'].json.source.last4 }}";
    assert_eq!(fields(two).as_deref(), Some("id receipt_url source"));
    for whole in [
        "JSON.stringify($json)",
        "$json.keys()",
        "$json[name]",
        "$input.item",
        "$('Charge').all()",
    ] {
        assert_eq!(fields(&format!("={{{{ {whole} }}}}")), None, "{whole}");
    }
    let adyen = Graph::new("", &file("production/adyen"));
    assert_eq!(read_fields(&adyen, "Create the payment"), None, "it is the response");
}

#[test]
fn the_sweeps_have_the_chosen_interval_and_postgres_creates_only_a_missing_table() {
    let options = RepairOptions {
        store: Store::Postgres(json!({"name": "Test"})),
        sweep_interval: SweepInterval::new(Duration::from_hours(6)).unwrap(),
        ..RepairOptions::default()
    };
    let order = file("repairs/order");
    let (_, graph) = repair_with(&order, &repeating(&order, &ORDER), &options);
    let rule = &graph.get("Sweep claims").parameters()["rule"]["interval"];
    assert_eq!(*rule, json!([{"field": "hours", "hoursInterval": 6}]));
    assert!(graph.get("Create claims table").mentions("IF to_regclass("));
    for seconds in [0, 30, 90 * 60, 32 * 86_400] {
        assert!(SweepInterval::new(Duration::from_secs(seconds)).is_err(), "{seconds}");
    }
}

#[test]
fn no_claim_keeps_what_a_new_attempt_must_replace() {
    let declined = |file: &Value| repair(file, &ORDER).0.declined.join(" ");
    let mut order = file("repairs/order");
    order["nodes"][1]["retryOnFail"] = json!(false);
    order["nodes"][1]["onError"] = json!("continueRegularOutput");
    assert!(
        declined(&order).contains(r#""Send receipt" is not repaired, because it also runs with a failure of "Charge""#)
    );
    order["nodes"][2]["parameters"]["text"] = json!("Thanks");
    assert_eq!(declined(&order), "");

    // The email stands for a write whose result the payment reads, such as a new customer with the card.
    let mut order = file("repairs/order");
    order["nodes"][2]["parameters"]["text"] = json!("Thanks");
    let to = |node: &str| json!({"main": [[{"node": node, "type": "main", "index": 0}]]});
    order["connections"] = json!({"Order": to("Send receipt"), "Send receipt": to("Charge"), "Charge": to("Respond")});
    assert!(declined(&order).contains(r#"the payment "Charge" uses its result"#));
    order["nodes"][1]["parameters"] =
        json!({"resource": "charge", "operation": "create", "source": "={{ $('Order').item.json.body.card }}"});
    assert_eq!(declined(&order), "");
}
