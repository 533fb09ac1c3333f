//! What ackdrop makes of each test workflow without a run: its node classes, triggers, working copies and repairs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;
use serde_json::json;

use super::{CATALOG, digest, workflow_set};
use crate::drill::tests::replay::{assert_snapshot, names_in, repository};
use crate::n8n::analysis::{Case, Guards, WorkflowSet, access, is_fork, passes};
use crate::n8n::drill::Site;
use crate::n8n::fix::{Findings, ProviderKey, RepairOptions, RepeatedWrite, Repetition, Store};
use crate::n8n::prepare::{Bundle, ControlUrls, Links, Variant, deployed, objects, tables};

#[test]
fn the_labelled_workflows_are_read_as_before() {
    assert_folder("tests/n8n/verdicts", "labelled-workflows");
}

#[test]
fn the_workflows_to_repair_are_read_as_before() {
    assert_folder("tests/n8n/repairs", "workflows-to-repair");
}

#[test]
fn the_workflows_of_the_lab_are_read_as_before() {
    assert_folder("docker/n8n/workflows", "lab-workflows");
}

fn assert_folder(folder: &str, snapshot: &str) {
    let mut all = String::new();
    for name in names_in(folder, ".json") {
        let text = describe(&workflow_set(&[repository(&format!("{folder}/{name}.json"))], &CATALOG));
        if !text.is_empty() {
            write!(all, "\n# {name}\n{text}").unwrap();
        }
    }
    assert_snapshot(snapshot, &all);
}

/// Replaces the dates and times that samples take from the clock.
fn without_times(text: &str) -> String {
    static TIMES: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"20(2[6-9]|[3-9]\d)-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d+)?)?|"date\\?":\d+"#).unwrap()
    });
    TIMES.replace_all(text, "<now>").into_owned()
}

fn short(text: &impl ToString) -> String {
    digest(&without_times(&text.to_string()))
}

pub(super) fn describe(workflows: &WorkflowSet) -> String {
    let mut text = String::new();
    for (at, given) in workflows.given.iter().enumerate() {
        writeln!(text, "workflow {}", given.name()).unwrap();
        text += &node_classes(workflows, at);
        let cases = workflows.cases(at, true).unwrap_or_else(|why| {
            writeln!(text, "  no trigger: {why:?}").unwrap();
            Vec::new()
        });
        for case in cases {
            writeln!(text, "  trigger {} with the sweepers {:?}", case.trigger, case.sweepers).unwrap();
            match Bundle::new(workflows, &case) {
                Ok(bundle) => text += &(working_copies(&bundle) + &repairs(workflows, &case, &bundle)),
                Err(why) => writeln!(text, "    {why}").unwrap(),
            }
        }
    }
    without_times(&text)
}

pub(super) fn node_classes(workflows: &WorkflowSet, at: usize) -> String {
    let (graph, types, mut text) = (workflows.graph(at), &*workflows.types, String::new());
    let guards = Guards { graph, types };
    for node in &graph.nodes {
        let (name, store) = (node.name(), access(types, node));
        let trigger = format!("trigger ({:?})", types.trigger_kind(node));
        let marks = format!("marked in {:?}", guards.marks(name));
        let classes = [
            (trigger.as_str(), types.is_trigger(node)),
            ("reads", types.reads(node)),
            ("writes", types.writes(node)),
            ("needs a server", workflows.servers_of(node).next().is_some()),
            ("reads its store", store.reads),
            ("writes its store", store.writes),
            ("reads state", guards.reads_state(name)),
            ("may guard", guards.may_guard(name)),
            ("is a log", guards.is_log(name)),
            ("skips marked items", guards.skips_marked(name)),
            (marks.as_str(), !guards.marks(name).is_empty()),
            ("forks", is_fork(node)),
            ("passes items on", passes(graph, name)),
        ];
        let classes: Vec<_> = classes
            .iter()
            .filter(|(_, holds)| *holds)
            .map(|(class, _)| *class)
            .collect();
        writeln!(text, "{}", format!("  node {name}: {}", classes.join(", ")).trim_end()).unwrap();
    }
    text
}

fn working_copies(bundle: &Bundle) -> String {
    let mut text = String::new();
    for trigger in &bundle.triggers {
        writeln!(text, "    event of {}: {}", trigger.node, trigger.event).unwrap();
    }
    for seed in objects(&bundle.node_rows()) {
        writeln!(text, "    seed {}: {}", seed.path("1"), short(&seed.fields)).unwrap();
    }
    for (name, table) in tables(&bundle.node_rows()) {
        writeln!(text, "    table {name}: {} {}", table.columns(), json!(table.rows())).unwrap();
    }
    let ids: Vec<_> = (0..bundle.copies.len()).map(|at| format!("copy{at}")).collect();
    let links = Links {
        control: ControlUrls { port: 1 },
        key: "key",
        ids: &ids,
        tables: &BTreeMap::new(),
    };
    for (at, copy) in bundle.copies.iter().enumerate() {
        writeln!(
            text,
            "    copy of {}, with the writes {:?}",
            copy.graph.name, copy.writes
        )
        .unwrap();
        for change in &copy.changes {
            writeln!(text, "      {change}").unwrap();
        }
        for variant in [Variant::Plain, Variant::Observed, Variant::Aligned] {
            writeln!(
                text,
                "      {variant:?}: {}",
                short(&deployed(bundle, at, &variant, &links))
            )
            .unwrap();
        }
        let mut stubbed = bundle.clone();
        for node in copy.graph.names().filter(|node| copy.can_stub(&bundle.types, node)) {
            stubbed.copies[at].stub(&bundle.types, node, "");
        }
        writeln!(
            text,
            "      all stubbed: {}",
            short(&deployed(&stubbed, at, &Variant::Plain, &links))
        )
        .unwrap();
    }
    text
}

/// Repairs a workflow as if each of its writes had been repeated in each way that its settings allow.
pub(super) fn repairs(workflows: &WorkflowSet, case: &Case, bundle: &Bundle) -> String {
    let (graph, mut text) = (&bundle.copies[0].graph, String::new());
    let (mut retries, mut second_runs) = (Findings::default(), Findings::default());
    for write in bundle.copies[0]
        .writes
        .iter()
        .filter(|write| graph.reaches(&case.trigger, write))
    {
        let (node, agent) = (graph.get(write), graph.root_of(write));
        let repeated = |how| RepeatedWrite {
            site: Site {
                trigger: case.trigger.clone(),
                node: agent.unwrap_or(write).to_owned(),
                write: agent.is_none().then(|| write.clone()),
            },
            how,
            key: node.to_string().contains("stripe").then(|| ProviderKey {
                header: "Idempotency-Key".to_owned(),
                life: Duration::from_hours(24),
            }),
            is_payment: false,
            decline_field: None,
            mergers: BTreeSet::new(),
            splitters: BTreeSet::new(),
        };
        if agent.is_some() {
            retries.repeated.push(repeated(Repetition::Tool(write.clone())));
        } else if node.retries() {
            retries.repeated.push(repeated(Repetition::Retry(write.clone())));
        }
        second_runs.repeated.push(repeated(Repetition::SecondRun));
    }
    let postgres = Store::Postgres(json!({"name": "Test"}));
    for (label, findings, id, store) in [
        ("retries", &retries, None, Store::DataTable),
        ("second runs", &second_runs, None, Store::DataTable),
        (
            "second runs, with an id and PostgreSQL",
            &second_runs,
            Some("$json.body.id"),
            postgres,
        ),
    ] {
        if findings.repeated.is_empty() {
            continue;
        }
        let ids = id.iter().map(|id| id.parse().unwrap()).collect();
        let result = match workflows.repair(
            case.workflow,
            findings,
            &RepairOptions {
                ids,
                store,
                ..RepairOptions::default()
            },
        ) {
            Ok(repair) => {
                let steps: Vec<_> = repair
                    .steps
                    .iter()
                    .map(|step| format!("{} {}", step.kind, step.node))
                    .collect();
                let whole = format!("{} {:?} {:?}", repair.workflow, repair.steps, repair.declined);
                format!("{} ({})", steps.join(", "), short(&whole))
            }
            Err(error) => format!("{error:?}"),
        };
        writeln!(text, "    repair of {label}: {result}").unwrap();
    }
    text
}
