//! The rows that the filters of nodes want.

use serde_json::{Value, json};

use super::{Node, conditions};

#[test]
fn a_row_has_what_the_filter_of_its_node_wants() {
    let filters = |one: Value| json!({"filters": {"conditions": [one]}});
    for (parameters, wanted) in [
        (
            json!({"filtersUI": {"values": [{"lookupColumn": "status", "lookupValue": "=new"}]}}),
            json!({"status": "new"}),
        ),
        (
            json!({"filtersUI": {"values": [{"lookupColumn": "sent"}]}}),
            json!({"sent": ""}),
        ),
        (
            json!({"filtersUI": {"values": [{"lookupColumn": "id", "lookupValue": "={{ 1 }}"}]}}),
            json!({}),
        ),
        (
            json!({"filterByFormula": "AND({Due date} = 'Now', NOT({Sent}), Kind!='')"}),
            json!({"Due date": "Now", "Sent": null, "Kind": "new"}),
        ),
        (
            json!({"filterString": "state=eq.new&sent=is.false&at=is.null"}),
            json!({"state": "new", "sent": false, "at": null}),
        ),
        (
            filters(json!({"keyName": "tries", "condition": "lt", "keyValue": "3"})),
            json!({"tries": 2}),
        ),
        (
            filters(json!({"keyName": "sent", "condition": "isFalse"})),
            json!({"sent": false}),
        ),
        (
            filters(json!({"key": "State|select", "condition": "equals", "selectValue": "Open"})),
            json!({"State|select": "Open"}),
        ),
        (
            filters(json!({"key": "Due|date", "condition": "past_week"})),
            json!({"Due|date": time::OffsetDateTime::now_utc().date().to_string()}),
        ),
    ] {
        assert_eq!(
            Value::Object(conditions(&Node::new(json!({"parameters": parameters})))),
            wanted,
            "{parameters}"
        );
    }
}
