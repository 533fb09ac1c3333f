use serde_json::{Value, json};
use time::OffsetDateTime;

use super::{Bundle, Execution, SetupRun};
use crate::n8n::model::NodeRun;
use crate::n8n::tests::workflows_of;

fn node(name: &str, kind: &str, version: f64, parameters: &Value) -> Value {
    json!({"name": name, "type": format!("n8n-nodes-base.{kind}"), "typeVersion": version, "parameters": parameters})
}

fn sheet(name: &str, tab: &str, mut parameters: Value) -> Value {
    parameters["documentId"] = json!({"__rl": true, "mode": "id", "value": "trips"});
    parameters["sheetName"] = json!({"__rl": true, "mode": "name", "value": tab});
    node(name, "googleSheets", 4.5, &parameters)
}

fn read() -> Value {
    sheet("Read", "Guests", json!({}))
}

fn filter(column: &str, operation: &str) -> Value {
    let operator = json!({"type": "string", "operation": operation});
    let condition =
        json!({"leftValue": format!("={{{{ $json.{column} }}}}"), "rightValue": "yes", "operator": operator});
    let conditions = json!({"combinator": "and", "conditions": [condition]});
    node("Filter", "filter", 2.2, &json!({"conditions": conditions}))
}

fn send() -> Value {
    node(
        "Send",
        "emailSend",
        2.1,
        &json!({"toEmail": "={{ $json.email }}", "subject": "Welcome"}),
    )
}

fn mark(tab: &str, column: &str, value: &str, key: &str) -> Value {
    let values = json!({"email": "={{ $('Read').item.json.email }}", column: value});
    let columns = json!({"mappingMode": "defineBelow", "value": values, "matchingColumns": [key]});
    sheet("Mark", tab, json!({"operation": "appendOrUpdate", "columns": columns}))
}

/// Returns an execution in which the first nodes of a chain ran, each for one second.
fn execution(names: &[&str]) -> Execution {
    let at = |second: usize| OffsetDateTime::UNIX_EPOCH + time::Duration::seconds(second.try_into().unwrap());
    let runs = names.iter().enumerate().map(|(place, name)| NodeRun {
        node: (*name).to_owned(),
        from: at(2 * place),
        to: at(2 * place + 1),
    });
    Execution {
        items: names.iter().map(|name| ((*name).to_owned(), vec![1])).collect(),
        runs: runs.collect(),
        ..Execution::default()
    }
}

/// Returns the mark that is blamed if both ticks of a chain of nodes come as far as these nodes.
fn idle_mark(chain: &[Value], ends: [&str; 2], has_equal_content: bool) -> Option<String> {
    let nodes = [&[node("Tick", "scheduleTrigger", 1.2, &json!({}))], chain].concat();
    let names: Vec<_> = nodes.iter().map(|node| node["name"].as_str().unwrap()).collect();
    let connection = |pair: &[&str]| {
        (
            pair[0].to_owned(),
            json!({"main": [[{"node": pair[1], "type": "main", "index": 0}]]}),
        )
    };
    let connections: Value = names.windows(2).map(connection).collect();
    let workflows = workflows_of(&json!({"name": "Test", "nodes": nodes, "connections": connections}));
    let mut bundle = Bundle::new(&workflows, &workflows.cases(0, true).unwrap()[0]).unwrap();
    let [first, next] = ends.map(|end| execution(&names[..=names.iter().position(|name| *name == end).unwrap()]));
    let run = SetupRun {
        repeated_writes: next
            .start_of("Send")
            .filter(|_| has_equal_content)
            .into_iter()
            .collect(),
        executions: vec![first],
        next_tick: Some(next),
        ..SetupRun::default()
    };
    bundle.check_next_tick(&run);
    bundle.idle_mark.map(|(_, mark)| mark)
}

const NOW: &str = "={{ $now }}";

#[test]
fn a_mark_is_blamed_whatever_keeps_it_from_taking_hold() {
    let not_yet = || filter("welcomed", "notEquals");
    let gmail = |name, operation| node(name, "gmail", 2.1, &json!({"operation": operation}));
    let set = json!({"assignments": {"assignments": [{"name": "done", "value": "yes"}]}});
    let mapped =
        json!({"operation": "update", "columns": {"mappingMode": "autoMapInputData", "matchingColumns": ["email"]}});
    let chains = [
        (
            "it is the key",
            vec![read(), not_yet(), send(), mark("Guests", "welcomed", "yes", "welcomed")],
        ),
        (
            "another column",
            vec![read(), not_yet(), send(), mark("Guests", "greeted", "yes", "email")],
        ),
        (
            "another sheet",
            vec![read(), not_yet(), send(), mark("Copy", "welcomed", "yes", "email")],
        ),
        (
            "no filter",
            vec![read(), send(), mark("Guests", "welcomed", "yes", "email")],
        ),
        (
            "a time in another column",
            vec![
                read(),
                filter("sent_at", "empty"),
                send(),
                mark("Guests", "sentAt", NOW, "email"),
            ],
        ),
        (
            "mapped from a Set",
            vec![
                read(),
                send(),
                node("Set", "set", 3.4, &set),
                sheet("Mark", "Guests", mapped),
            ],
        ),
        (
            "read emails are listed too",
            vec![gmail("Read", "getAll"), send(), gmail("Mark", "markAsRead")],
        ),
    ];
    for (why, chain) in chains {
        assert_eq!(idle_mark(&chain, ["Mark"; 2], false).as_deref(), Some("Mark"), "{why}");
        assert_eq!(
            idle_mark(&chain, ["Mark", "Read"], false),
            None,
            "{why}, but the next tick stops"
        );
    }
}

#[test]
fn a_mark_that_never_runs_is_blamed() {
    let chain = [
        read(),
        filter("welcomed", "notEquals"),
        send(),
        mark("Guests", "welcomed", "yes", "email"),
    ];
    assert_eq!(idle_mark(&chain, ["Send"; 2], false).as_deref(), Some("Mark"));
}

#[test]
fn in_a_store_without_samples_only_equal_content_shows_the_same_work() {
    let sql = |name, query| {
        node(
            name,
            "postgres",
            2.5,
            &json!({"operation": "executeQuery", "query": query}),
        )
    };
    let code = |name| {
        node(
            name,
            "code",
            2.0,
            &json!({"jsCode": "$getWorkflowStaticData('global'); return items"}),
        )
    };
    let select = sql("Read", "SELECT * FROM guests WHERE NOT done LIMIT 1");
    let chains = [
        [
            select,
            send(),
            sql("Mark", "UPDATE guests SET done = true WHERE id = 0"),
        ],
        [code("Read"), send(), code("Mark")],
    ];
    for chain in chains {
        assert_eq!(idle_mark(&chain, ["Mark"; 2], true).as_deref(), Some("Mark"));
        assert_eq!(idle_mark(&chain, ["Mark"; 2], false), None);
    }
}

#[test]
fn a_schedule_that_only_stores_data_is_meant_to_repeat() {
    let active = || filter("active", "equals");
    let log = json!({"operation": "append", "columns": {"mappingMode": "defineBelow", "value": {"active": "yes"}}});
    let chains = [
        vec![read(), send(), mark("Guests", "checked", NOW, "email")],
        vec![
            read(),
            active(),
            send(),
            mark("Guests", "price", "={{ $json.total }}", "email"),
        ],
        vec![read(), active(), send(), mark("Copy", "source", "sync", "email")],
        vec![read(), active(), send(), sheet("Mark", "Log", log)],
    ];
    for chain in chains {
        assert_eq!(idle_mark(&chain, ["Mark"; 2], true), None, "{chain:?}");
    }
}
