//! What a row of the node table decides.

use std::cell::RefCell;

use serde_json::{Value, json};

use super::snapshots::{node_classes, repairs};
use crate::n8n::analysis::WorkflowSet;
use crate::n8n::model::{Catalog, GivenWorkflow, NodeRow};
use crate::n8n::prepare::Bundle;

thread_local! {
    static ADDED: RefCell<Vec<(&'static str, &'static NodeRow)>> = const { RefCell::new(Vec::new()) };
}

/// Returns the row that the current test has added for a type.
pub(crate) fn added_row(service: &str) -> Option<&'static NodeRow> {
    ADDED.with_borrow(|rows| rows.iter().find(|(name, _)| *name == service).map(|(_, row)| *row))
}

/// Adds a row as `nodes.toml` would have it.
fn add_row(service: &'static str, row: &str) {
    let mut rows: std::collections::BTreeMap<String, NodeRow> = toml::from_str(&format!("{service} = {row}")).unwrap();
    ADDED.with_borrow_mut(|added| added.push((service, Box::leak(Box::new(rows.remove(service).unwrap())))));
}

/// A schedule that fetches tickets from a service that ackdrop has never heard of, sends an email for each, and stamps it.
fn ticket_workflow() -> WorkflowSet {
    let node = |name: &str, kind: &str, parameters: Value| json!({"name": name, "type": format!("n8n-nodes-base.{kind}"), "parameters": parameters});
    let nodes = [
        node("Tick", "scheduleTrigger", json!({})),
        node(
            "Fetch",
            "tickets",
            json!({"operation": "pull", "queue": "new", "filter": "state is empty"}),
        ),
        node(
            "Email",
            "emailSend",
            json!({"operation": "send", "text": "={{ $json.text }}"}),
        ),
        node(
            "Stamp",
            "tickets",
            json!({"operation": "stamp", "queue": "new", "columns": {"value": {"state": "sent"}}}),
        ),
        node("Archive", "tickets", json!({"operation": "getNext", "queue": "old"})),
    ];
    let to = |node: &str| json!({"main": [[{"node": node}]]});
    let file =
        json!({"nodes": nodes, "connections": {"Tick": to("Fetch"), "Fetch": to("Email"), "Email": to("Stamp")}});
    let described = |name: &str| json!({"name": format!("n8n-nodes-base.{name}"), "version": 1, "credentials": [{"name": "key"}], "properties": []});
    let catalog = Catalog::parse(
        json!([described("tickets"), described("emailSend")])
            .to_string()
            .as_bytes(),
        b"[]",
    )
    .unwrap();
    WorkflowSet::new(
        GivenWorkflow::read("tickets.json", "tickets.json", &file.to_string()).unwrap(),
        &catalog,
        "2",
    )
}

/// Returns the node classes, the sample item of the list, and the repairs.
fn what_is_known() -> (String, Value, String) {
    let workflows = ticket_workflow();
    let case = &workflows.cases(0, true).unwrap()[0];
    let bundle = Bundle::new(&workflows, case).unwrap();
    (
        node_classes(&workflows, 0),
        bundle.copies[0].item("Fetch"),
        repairs(&workflows, case, &bundle),
    )
}

#[test]
fn one_row_teaches_the_drill_a_node_type() {
    let (classes, sample, repairs) = what_is_known();
    assert!(classes.contains("node Fetch: writes, writes its store\n"), "{classes}");
    assert_eq!(sample, json!({"text": "Text {run}"}));
    assert!(repairs.contains("repair of second runs: UnclearIds"), "{repairs}");

    add_row(
        "tickets",
        r#"{ store = ["queue"], reads = ["pull"], lists = ["pull"], writes = ["getNext"], updates = ["stamp"], event_id = "$json.code", sample = '{"code": "T-{run}"}' }"#,
    );
    let (classes, sample, repairs) = what_is_known();
    let guard =
        r#"node Fetch: reads, reads its store, reads state, may guard, skips marked items, marked in ["state"]"#;
    assert!(
        classes.contains(guard) && classes.contains("node Archive: writes, writes its store\n"),
        "{classes}"
    );
    assert_eq!(sample, json!({"code": "T-{run}", "text": "Text {run}"}));
    assert!(
        repairs.contains(r#"candidates: ["$json.code"]"#) && repairs.contains("claim Email, claim Stamp"),
        "{repairs}"
    );
}

#[test]
fn every_built_in_sample_is_json() {
    let table: toml::Table = toml::from_str(include_str!("../model/nodes.toml")).unwrap();
    for service in table["nodes"].as_table().unwrap().keys() {
        let node = crate::n8n::model::Node::new(json!({"type": service}));
        assert!(crate::n8n::prepare::usual_item(&node).is_object(), "{service}");
    }
}
