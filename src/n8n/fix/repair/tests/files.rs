//! The table and the groups of a repaired file.

use serde_json::{Value, json};

use super::{ORDER, file, repair, repair_with, repeating, with_ids};
use crate::n8n::fix::repair::{RepairOptions, Repetition, Store, TableName};
use crate::n8n::model::{Graph, list, text};

fn table(file: &Value) -> TableName {
    TableName::in_repair(&Graph::new("", file)).unwrap()
}

#[test]
fn the_files_of_both_releases_are_recognised_and_a_new_repair_looks_for_their_tables() {
    let released = |name: &str| file(&format!("../project/compat/samples/format-1/workflows/{name}"));
    for (old, original, write, id) in [
        (released("order.69eaaedb"), released("order"), "Charge", "body.order"),
        (
            file("production/lead-429.e21226d9"),
            file("production/lead-429"),
            "Add lead",
            "body.event_id",
        ),
    ] {
        let (again, _) = repair(&old, &[]);
        assert!(again.steps.is_empty() && again.notes[0].contains("Repair the original again"));
        let findings = repeating(&original, &[(write, Repetition::SecondRun)]);
        for store in [Store::DataTable, Store::Postgres(json!({}))] {
            let (new, _) = repair_with(
                &original,
                &findings,
                &RepairOptions {
                    store,
                    ..with_ids(&[id])
                },
            );
            assert_eq!(table(&new.workflow).former, Some(table(&old).own));
        }
        let options = RepairOptions {
            table: Some(table(&old)),
            ..with_ids(&[id])
        };
        assert_eq!(
            table(&repair_with(&original, &findings, &options).0.workflow),
            table(&old)
        );
    }
}

#[test]
fn an_edited_original_keeps_its_table_and_another_workflow_has_its_own() {
    let name = |change: &dyn Fn(&mut Value)| {
        let mut order = file("repairs/order");
        change(&mut order);
        table(&repair(&order, &ORDER).0.workflow).own
    };
    let add_node = |order: &mut Value| {
        let added = json!({"name": "Log", "type": "n8n-nodes-base.noOp", "typeVersion": 1, "position": [0, 400], "parameters": {}});
        order["nodes"].as_array_mut().unwrap().insert(1, added);
    };
    assert_eq!(name(&add_node), name(&|_| {}));
    let with_id =
        |id: &'static str, title: &'static str| name(&|order| (order["id"], order["name"]) = (json!(id), json!(title)));
    assert_eq!(with_id("a", "Orders"), with_id("a", "Renamed"));
    assert_ne!(with_id("a", "Orders"), with_id("b", "Orders"));
    for wrong in ["orders", "ackdrop_claims_", "ackdrop_claims_a'; DROP"] {
        assert!(wrong.parse::<TableName>().is_err(), "{wrong}");
    }
}

/// Returns the names of the groups, and of the nodes that are in none.
fn boxes(file: &Value) -> Vec<String> {
    let groups = || list(&file["nodeGroups"]);
    let is_grouped = |id: &Value| groups().any(|group| list(&group["nodeIds"]).any(|own| own == id));
    let nodes = Graph::new("", file).nodes;
    let single = nodes.iter().filter(|node| !is_grouped(&node["id"])).map(|node| &**node);
    single.chain(groups()).map(|one| text(&one["name"])).collect()
}

#[test]
fn each_write_with_its_helpers_is_one_box_and_so_is_the_shared_logic() {
    let order = boxes(&repair(&file("repairs/order"), &ORDER).0.workflow);
    let wanted = "Order, Respond, Claims, Sweep claims, Charge (once), Send receipt (once), Claim logic";
    assert_eq!(order.join(", "), wanted);
    let checkout = boxes(&repair(&file("production/checkout"), &ORDER[..1]).0.workflow);
    assert!(
        checkout
            .join(", ")
            .ends_with("Charge (claim), Charge (record), Claim logic"),
        "{checkout:?}"
    );
    for (name, write, id) in [
        ("production/weekly-billing", "Charge", "invoice"),
        ("repairs/rows", "Send receipt", "order"),
    ] {
        let list = file(name);
        let findings = repeating(&list, &[(write, Repetition::SecondRun)]);
        let all = boxes(&repair_with(&list, &findings, &with_ids(&[id])).0.workflow);
        assert_eq!(all.len(), Graph::new("", &list).nodes.len() + 3, "{all:?}");
    }
}

#[test]
fn a_group_of_the_owner_takes_the_new_nodes_or_is_dissolved() {
    let grouped = |name: &str, members: &[usize]| {
        let mut flow = file(name);
        members
            .iter()
            .for_each(|at| flow["nodes"][at]["id"] = json!(at.to_string()));
        let ids: Vec<_> = members.iter().map(ToString::to_string).collect();
        flow["nodeGroups"] = json!([{"id": "g", "name": "Pay", "nodeIds": ids}]);
        repair(&flow, &ORDER[..1]).0
    };
    let kept = grouped("repairs/order", &[1, 2]);
    assert_eq!(
        boxes(&kept.workflow).join(", "),
        "Order, Respond, Claims, Sweep claims, Pay, Claim logic"
    );
    let dissolved = grouped("production/checkout", &[1]);
    assert!(!boxes(&dissolved.workflow).contains(&"Pay".to_owned()));
    assert!(dissolved.notes[0].contains("\"Pay\""));
}

#[test]
fn a_schedule_with_a_claim_is_still_drilled_and_not_taken_for_a_sweeper() {
    let outbox = file("repairs/outbox");
    let mut findings = repeating(&outbox, &[("Reply", Repetition::SecondRun)]);
    findings.repeated[0].site.trigger = "Tick".to_owned();
    let (repair, _) = repair_with(&outbox, &findings, &with_ids(&["ticket"]));
    let cases = crate::n8n::tests::workflows_of(&repair.workflow)
        .cases(0, true)
        .unwrap();
    assert!(cases.iter().any(|case| case.trigger == "Tick"), "{cases:?}");
}
