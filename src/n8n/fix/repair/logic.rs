//! What all claims of a workflow share: the sub-workflow that keeps them, the sweeper, and the note for the owner.

use std::time::Duration;

use serde_json::{Value, json};

use super::canvas::{Canvas, Point, STEP, elements, field, name, node, short_kind};
use super::expressions::{literal, reference};
use super::groups::{self, Group};
use super::parameters::{call, equals, stop, switch};
use super::scripts::{self, code_node};
use super::tables::{ClaimTable, FIND_TABLE};
use crate::n8n::model::{AGE_LIMIT_MINUTES, FIELD, Graph, is_claims_entry, list, uses_claims};

pub(super) const ROW: i64 = 192;
/// The height of the note's text above the nodes.
const TEXT_HEIGHT: i64 = 304;

/// The time between two scheduled sweeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SweepInterval {
    count: u64,
    unit: &'static str,
    pub(crate) length: Duration,
}

impl SweepInterval {
    /// Fails if n8n's Schedule Trigger has no rule for this time.
    pub(crate) fn new(length: Duration) -> Result<Self, &'static str> {
        let units = [("minutes", 60, 59), ("hours", 3600, 23), ("days", 86_400, 31)];
        let mut fitting = units.into_iter().filter_map(|(unit, seconds, most)| {
            let count = length.as_secs() / seconds;
            let fits = (1..=most).contains(&count) && Duration::from_secs(count * seconds) == length;
            fits.then_some(Self { count, unit, length })
        });
        fitting
            .next()
            .ok_or("write 1 to 59 minutes, 1 to 23 hours or 1 to 31 days, such as 30m, 6h or 1d")
    }

    fn trigger(self) -> Value {
        let rule = json!({"field": self.unit, format!("{}Interval", self.unit): self.count});
        node(
            "Sweep claims",
            "scheduleTrigger",
            1.2,
            &json!({"rule": {"interval": [rule]}}),
        )
    }
}

/// Adds the nodes below the owner's.
pub(super) fn add(canvas: &mut Canvas, table: &ClaimTable, interval: SweepInterval) {
    let (left, bottom) = canvas.corner();
    let top = bottom + ROW / 2;
    let at = |column: i64, row: i64| (left + 48 + column * STEP, top + TEXT_HEIGHT + row * ROW);
    let (trigger, output) = entry(canvas, at(0, 0));
    let sweeper = add_row(canvas, [interval.trigger()], at(0, 1));
    // Collapsed, the rest stands in the line of the first trigger.
    let at = |column: i64, row: i64| (at(column, row).0 + 96, at(column, row).1 + groups::HEADER);
    let [calls, plan, decide, tables] =
        ["Claim or sweep", "Plan updates", "Decide", FIND_TABLE].map(|name| canvas.free_name(name));
    let nodes = table.nodes(&reference(&tables));
    let names = [("calls", &*calls), ("plan", &plan), ("decide", &decide)];
    // A group may have only one way in.
    let first = [node(&calls, "noOp", 1.0, &json!({}))].into_iter().chain(nodes.open);
    let fork = switch("Stuck, job or sweep?", "$json.next", &["stuck", "job", "sweep"]);
    let first = add_row(
        canvas,
        first.chain([code_node(&plan, scripts::PLAN, &names), fork]),
        at(1, 1),
    );
    let (fork, column) = (&first[first.len() - 1], 1 + columns(&first));
    canvas.connect(&trigger, output, &calls, 0);
    canvas.connect(&sweeper[0], 0, &calls, 0);

    // It stands above the others and so runs first, because the caller gets the items of the last node.
    let mut start = call("Start a sweep", &[("step", literal("sweep"))], "null");
    start["parameters"]["options"]["waitForSubWorkflow"] = json!(false);
    let message = format!(
        "=Please review: {{{{ $input.all().map(row => row.json.job).join('; ') }}}}. Look at the service whether each took effect. \
         In the table {}, set its state to done if it did, and to retry if not. Then send the event again, or wait for the schedule.",
        nodes.name
    );
    let update = nodes
        .find
        .into_iter()
        .chain([code_node(&decide, scripts::DECIDE, &names)]);
    let sweep = nodes.sweep.into_iter().chain([stop("Ask for review", &message)]);
    let rows = [
        add_row(canvas, [start], at(column, 1)),
        add_row(canvas, update.chain(nodes.update), at(column, 2)),
        add_row(canvas, sweep, at(column, 3)),
    ];
    for (output, row) in rows.iter().enumerate() {
        canvas.connect(fork, output, &row[0], 0);
    }
    let last = [
        node("Join calls and rows", "merge", 3.0, &json!({})),
        code_node("Reply to caller", scripts::REPLY, &names),
    ];
    let last = add_row(canvas, last, at(column + columns(&rows[1]), 0));
    // n8n pairs the reply's items with the caller's by way of the first input.
    canvas.connect(&calls, 0, &last[0], 0);
    canvas.connect(&rows[1][rows[1].len() - 1], 0, &last[0], 1);
    let group = Group {
        name: "Claim logic".to_owned(),
        description: "Added by ackdrop fix. It keeps the table of claims for all writes, and asks a person to review stuck jobs.",
        nodes: [first, rows.concat(), last].concat(),
    };
    groups::add(canvas, &[], vec![group]);

    let note = json!({"content": note(table), "width": 5 * STEP, "height": TEXT_HEIGHT - 48, "color": 7});
    canvas.add(
        node(&canvas.free_name("About claims"), "stickyNote", 1.0, &note),
        (left, top),
    );
}

fn columns(row: &[String]) -> i64 {
    i64::try_from(row.len()).unwrap_or_default()
}

/// Returns whether a workflow has the claim logic of an earlier release, with which today's claims do not work.
pub(super) fn is_outdated(graph: &Graph) -> bool {
    graph.nodes.iter().any(uses_claims) && !graph.nodes.iter().any(|node| node.mentions("function decideClaim("))
}

/// Returns the node and output that give the claim logic its calls, and a place behind them.
pub(super) fn source_of_calls(canvas: &Canvas) -> Option<(String, usize, Point)> {
    let graph = Graph::new("", &canvas.json);
    let entry = graph.names().find(|node| is_claims_entry(&graph, node))?;
    let mut sources = graph.nodes.iter().filter(|node| !node.is("scheduleTrigger"));
    let (source, output) = sources.find_map(|node| {
        let output = graph
            .outputs(node.name())
            .iter()
            .position(|next| next.contains(&entry))?;
        Some((node.name().to_owned(), output))
    })?;
    let (x, y) = canvas.position(entry);
    Some((source, output, (x, y - ROW)))
}

/// Adds connected nodes from left to right, and returns their names.
fn add_row(canvas: &mut Canvas, nodes: impl IntoIterator<Item = Value>, (x, y): Point) -> Vec<String> {
    let mut names = Vec::new();
    for (column, mut node) in (0..).zip(nodes) {
        names.push(canvas.free_name(name(&node)));
        node["name"] = json!(names.last());
        canvas.add(node, (x + column * STEP, y));
    }
    canvas.chain(&names.iter().map(String::as_str).collect::<Vec<_>>());
    names
}

/// Returns the node and output that give the calls. A workflow has only one trigger for callers, so that of the owner is shared.
fn entry(canvas: &mut Canvas, place: Point) -> (String, usize) {
    let input = json!({"name": FIELD, "type": "object"});
    let Some(own) = trigger_for_callers(canvas) else {
        let trigger = canvas.free_name("Claims");
        canvas.add(
            node(
                &trigger,
                "executeWorkflowTrigger",
                1.1,
                &json!({"workflowInputs": {"values": [input]}}),
            ),
            place,
        );
        return (trigger, 0);
    };
    declare(canvas, FIELD, "object");
    let (fork, (x, y)) = (canvas.free_name("Own call or claim?"), canvas.position(&own));
    canvas.make_room((x, y), 1, &[]);
    // The owner's items take the first output, because n8n pairs only those exactly.
    let is_own = json!({"conditions": equals(&format!("$json.{FIELD}?.step ?? 'own'"), "own"), "options": {}});
    canvas.add(node(&fork, "if", 2.2, &is_own), (x + STEP, y));
    canvas.hand_over(&own, &fork);
    canvas.connect(&own, 0, &fork, 0);
    (fork, 1)
}

fn trigger_for_callers(canvas: &Canvas) -> Option<String> {
    let is_it = |node: &&Value| short_kind(node) == "executeWorkflowTrigger" && node["disabled"] != true;
    canvas.nodes().find(is_it).map(|node| name(node).to_owned())
}

/// Lets a field of the callers' items pass the trigger, which drops those that it does not declare.
pub(super) fn declare(canvas: &mut Canvas, input: &str, kind: &str) {
    canvas.edit(&trigger_for_callers(canvas).unwrap_or_default(), |node| {
        let has_inputs = node["typeVersion"].as_f64() >= Some(1.1);
        let parameters = &mut node["parameters"];
        let is_declared = list(&parameters["workflowInputs"]["values"]).any(|own| own["name"] == input);
        match parameters["inputSource"].as_str() {
            Some("jsonExample") => {
                let mut example: Value =
                    serde_json::from_str(parameters["jsonExample"].as_str().unwrap_or_default()).unwrap_or_default();
                if example.get(input).is_none() {
                    *field(&mut example, input) = if kind == "object" { json!({}) } else { Value::Null };
                    parameters["jsonExample"] = json!(format!("{example:#}"));
                }
            }
            Some("workflowInputs") | None if has_inputs && !is_declared => {
                elements(field(field(parameters, "workflowInputs"), "values"))
                    .push(json!({"name": input, "type": kind}));
            }
            _ => {}
        }
    });
}

fn note(table: &ClaimTable) -> String {
    format!(
        "## Claims: each write happens once\n\
         Added by `ackdrop fix`. Before a write, **Claim …** takes its job in {}. After it, **Record …** marks the job `done`, `retry` if \
         the service refused it, or `review` if it may have taken effect. A repeated event gets the stored result, and fails if its values \
         are others. Jobs are kept for {} days.\n\n\
         A sweep moves a job that is unfinished after {AGE_LIMIT_MINUTES} minutes to `review`, and fails with the list of such jobs. Any \
         later event starts one, and so does **Sweep claims**. Set an error workflow, so that a person is told. A sweep resends nothing.\n\n\
         **To resume a job in review**\n\
         1. Look at the service whether the write took effect.\n\
         2. In each row of the job, set `state` to `done` if it did, and to `retry` if not.\n\
         3. Press *Retry* in the failed execution, send the event again, or wait for the schedule.",
        table.title(),
        table.kept_days
    )
}
