//! What all claims of a workflow share: the sub-workflow that keeps them, the sweeper, and the note for the owner.

use serde_json::{Value, json};

use super::canvas::{self, Canvas, Point, STEP, elements, field, node};
use super::canvas::{name, short_kind};
use super::claim::equals;
use super::expressions::reference;
use super::tables::{FIND, KEPT_DAYS, Store};
use crate::n8n::model::{AGE_LIMIT_MINUTES, FIELD, Graph, Node, list};

pub(super) const ROW: i64 = 192;
const SWEEP_MINUTES: u32 = 15;
/// The height of the note's text above the nodes.
const TEXT_HEIGHT: i64 = 192;

/// Adds the nodes below the owner's.
pub(super) fn add(canvas: &mut Canvas, store: &Store, table: &str) {
    let (left, bottom) = canvas.corner();
    let top = bottom + ROW;
    let at = |column: i64, row: i64| (left + 48 + column * STEP, top + TEXT_HEIGHT + row * ROW);
    let (calls, output) = entry(canvas, at(0, 0));
    let [step, list, decide, join, reply] = [
        "Claim or record?",
        "List jobs",
        "Decide outcome",
        "Join calls and rows",
        "Reply to caller",
    ]
    .map(|name| canvas.free_name(name));
    let (nodes, find) = (
        store.nodes(table, &reference(&step), &reference(&list)),
        canvas.free_name(FIND),
    );
    let own = canvas.free_name(name(&nodes.own));
    let script = |name: &str, function: &str| {
        let text = [
            ("{calls}", &step),
            ("{list}", &list),
            ("{find}", &find),
            ("{own}", &own),
        ]
        .into_iter()
        .fold(body_of(function), |text, (place, name)| {
            text.replace(&format!("$('{place}')"), &reference(name))
        });
        node(name, "code", 2.0, &json!({"jsCode": text}))
    };
    let is_claim = json!({"conditions": is_claim(), "options": {}});
    canvas.add(node(&step, "if", 2.2, &is_claim), at(1, 1));
    canvas.connect(&calls, output, &step, 0);

    let claim = [nodes.create.clone(), script(&list, "listJobs")]
        .into_iter()
        .chain(nodes.claim);
    let record = [nodes.own, script(&decide, "decideOutcome"), nodes.save];
    let claim = add_row(canvas, claim, at(2, 1));
    let end = 2 + i64::try_from(claim.len()).unwrap_or_default();
    let rows = [claim, add_row(canvas, record, at(end - 3, 2))];
    // n8n pairs the reply's items with the caller's by way of the first input.
    canvas.add(node(&join, "merge", 3.0, &json!({})), at(end, 0));
    canvas.add(script(&reply, "reply"), at(end + 1, 0));
    canvas.connect(&calls, output, &join, 0);
    canvas.connect(&join, 0, &reply, 0);
    for (output, row) in rows.iter().enumerate() {
        canvas.connect(&step, output, &row[0], 0);
        canvas.connect(&row[row.len() - 1], 0, &join, 1);
    }

    let schedule = json!({"rule": {"interval": [{"field": "minutes", "minutesInterval": SWEEP_MINUTES}]}});
    let message = format!(
        "=Please review: {{{{ $input.all().map(row => row.json.job).join('; ') }}}}. Look at the service whether each took effect. \
         In the table {table}, set its state to done if it did, and to retry if not. Then send the event again, or wait for the schedule."
    );
    let sweeper = [node("Sweep claims", "scheduleTrigger", 1.2, &schedule), nodes.create]
        .into_iter()
        .chain(nodes.sweep);
    add_row(
        canvas,
        sweeper.chain([node(
            "Ask for review",
            "stopAndError",
            1.0,
            &json!({"errorMessage": message}),
        )]),
        at(0, 3),
    );

    let note = json!({"content": note(store, table), "width": (end + 2) * STEP + 32, "height": TEXT_HEIGHT + 4 * ROW, "color": 7});
    canvas.add(
        node(&canvas.free_name("About claims"), "stickyNote", 1.0, &note),
        (left, top),
    );
}

fn is_claim() -> Value {
    equals(&format!("$json.{FIELD}.step"), "claim")
}

/// Lets the claim logic look for earlier calls of a tool. Returns the node and output that give it its calls, and a place behind them.
pub(super) fn prepare_for_tools(canvas: &mut Canvas) -> Option<(String, usize, Point)> {
    let graph = Graph::new("", &canvas.json);
    let left = |conditions: &Value| conditions["conditions"][0]["leftValue"].clone();
    let is_step = |node: &&Node| left(&node.parameters()["conditions"]) == left(&is_claim());
    let step = name(graph.nodes.iter().find(is_step)?);
    let next = |node: &str| graph.node(graph.outputs(node).first()?.first()?);
    let create = next(step)?;
    let list = next(name(create))?;
    if short_kind(list) == "code" {
        let (store, table) = Store::of(create);
        let mut earlier = store.nodes(&table, &reference(step), "").earlier_calls;
        let (own, (x, y)) = (canvas.free_name(name(&earlier)), canvas.position(name(list)));
        earlier["name"] = json!(own);
        canvas.add(earlier, (x - STEP / 2, y + ROW));
        canvas.redirect(name(list), &own, |_, _| true);
        canvas.connect(&own, 0, name(list), 0);
    }
    let source = *graph.before(step).first()?;
    let output = graph.outputs(source).iter().position(|nodes| nodes.contains(&step))?;
    let (x, y) = canvas.position(step);
    Some((
        source.to_owned(),
        output,
        canvas.place_below((x, y - ROW - canvas::ROW)),
    ))
}

/// Returns the body of a function of `scripts.js`, without its types.
fn body_of(function: &str) -> String {
    let lines = include_str!("scripts.js")
        .lines()
        .skip_while(|line| !line.starts_with(&format!("export function {function}(")));
    let lines = lines
        .skip(1)
        .take_while(|line| *line != "}")
        .filter(|line| !line.contains("/** @type"));
    lines
        .flat_map(|line| [line.get(2..).unwrap_or_default(), "\n"])
        .collect()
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

fn note(store: &Store, table: &str) -> String {
    let place = match store {
        Store::DataTable => "Data Table",
        Store::Postgres(_) => "PostgreSQL table",
    };
    format!(
        "## Claims: each write happens once\n\
         Added by `ackdrop fix`. Before a write, **Claim …** takes its job in the {place} `{table}`. After it, **Record …** marks the job \
         `done`, or `review` if the write failed and may have taken effect. A repeated event gets the stored result. Jobs are kept for \
         {KEPT_DAYS} days.\n\n\
         **Sweep claims** moves a job that is still `pending` after {AGE_LIMIT_MINUTES} minutes to `review`, and fails with the list of jobs \
         to review. Set an error workflow, so that a person is told. Nothing is resent by itself. \
         A copy of this workflow for other events needs a table of its own.\n\n\
         **To resume a job in review**\n\
         1. Look at the service whether the write took effect.\n\
         2. Set the row's `state` to `done` if it did, and to `retry` if not. Items that have a result are not written again.\n\
         3. Send the event again, or wait for the schedule."
    )
}
