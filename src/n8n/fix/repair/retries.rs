//! Removes the retries that repeat a write without knowing whether it took effect.

use std::collections::BTreeSet;

use serde_json::json;

use super::canvas::service;
use super::canvas::{Canvas, STEP, node};
use super::claim::{equals, innermost_loop};
use super::expressions::reference;
use crate::n8n::analysis::Guards;
use crate::n8n::model::{Graph, Node};
use crate::terminal::printable;

/// The messages with which n8n's nodes report that a request was refused. Only the next node can also read an error's status.
const REFUSAL: &str = "^(4\\d\\d\\b|bad request|authorization failed|unauthorized|payment required|forbidden|not found|method not allowed\
    |your request is invalid|invalid email address|the resource you are requesting could not|slack error response(?!.*(internal|fatal|timeout)))\
    |too many requests|try spacing your requests|refused the connection|ECONNREFUSED|recipients were rejected";

/// Turns a node's Retry On Fail off. Returns what was done.
pub(super) fn turn_off(canvas: &mut Canvas, name: &str) -> Option<String> {
    (canvas.node(name)["retryOnFail"] == true).then(|| {
        canvas.edit(name, |node| node["retryOnFail"] = json!(false));
        "has Retry On Fail off".to_owned()
    })
}

/// Lets the connections that lead back to a write after its error end the execution instead. Returns what was done.
pub(super) fn cut_loop(canvas: &mut Canvas, guards: Guards<'_>, write: &str) -> Option<String> {
    let graph = Graph::new("", &canvas.json);
    let triggers = graph
        .nodes
        .iter()
        .filter(|node| guards.types.is_trigger(node))
        .map(Node::name);
    let before = reachable(&graph, triggers.collect(), |node| node != write);
    let error = graph.error_output(write).unwrap_or_default();
    let first = graph.outputs(write).into_iter().nth(error)?;
    let after = reachable(&graph, first, |node| !before.contains(node));
    // Loop Over Items goes on with the next item.
    let is_way_back = |node: &&str| {
        graph.reachable_from(node).contains(write)
            && graph.node(node).is_some_and(|node| service(node) != "splitInBatches")
    };
    let targets: Vec<_> = after.intersection(&before).copied().filter(is_way_back).collect();
    let last = after
        .difference(&before)
        .copied()
        .chain([write])
        .max_by_key(|node| canvas.position(node))?;
    let (stop, (x, y)) = (canvas.free_name(&format!("Review {write}")), canvas.position(last));
    for target in &targets {
        canvas.redirect(target, &stop, |from, output| {
            (from, output) == (write, error) || (after.contains(from) && !before.contains(from))
        });
    }
    targets.first()?;
    let message = format!(
        "Please review: \"{write}\" failed, and may have taken effect. Look at the service before you run it again."
    );
    canvas.add(
        node(&stop, "stopAndError", 1.0, &json!({"errorMessage": message})),
        canvas.place_below((x + STEP, y)),
    );
    Some(format!(
        "is not run again after an error. That branch ends at \"{}\"",
        printable(&stop)
    ))
}

/// Returns the JavaScript for whether an error shows that its request has had no effect.
pub(super) fn is_refusal(error: &str) -> String {
    format!("/{REFUSAL}/i.test(String({error}?.message ?? {error}))")
}

/// Lets a node that sends the same after a write's error run only if the service has refused that write. Returns what was done.
pub(super) fn check_before_resend(canvas: &mut Canvas, write: &str, resend: &str) -> Option<String> {
    let graph = Graph::new("", &canvas.json);
    let outputs = graph.outputs(write);
    let behind = |output: usize| {
        reachable(&graph, outputs.get(output).cloned().unwrap_or_default(), |node| {
            node != write
        })
    };
    if !behind(graph.error_output(write)?).contains(resend) || behind(0).contains(resend) {
        return None;
    }
    let (check, (x, y)) = (
        canvas.free_name(&format!("Was {write} refused?")),
        canvas.position(resend),
    );
    let item = match graph.before(resend)[..] {
        [only] if only == write => "$json".to_owned(),
        _ => format!("{}.item.json", reference(write)),
    };
    let condition = format!("String({})", is_refusal(&format!("{item}.error")));
    canvas.make_room((x, y), 1, &[]);
    canvas.edit(resend, |node| node["position"] = json!([x + STEP, y]));
    canvas.redirect(resend, &check, |_, _| true);
    canvas.add(
        node(
            &check,
            "if",
            2.2,
            &json!({"conditions": equals(&condition, "true"), "options": {}}),
        ),
        (x, y),
    );
    canvas.connect(&check, 0, resend, 0);
    // An item in review must not hold up those behind it.
    if let Some(batches) = innermost_loop(&graph, resend) {
        canvas.connect(&check, 1, batches, 0);
    }
    Some(format!(
        "is sent again by \"{}\" only if the service has refused it",
        printable(resend)
    ))
}

/// Returns these nodes and those behind them, going on only behind the nodes that `passes`.
pub(super) fn reachable<'f>(
    graph: &'f Graph,
    mut next: Vec<&'f str>,
    passes: impl Fn(&str) -> bool,
) -> BTreeSet<&'f str> {
    let mut found = BTreeSet::new();
    while let Some(node) = next.pop() {
        if found.insert(node) && passes(node) {
            next.extend(graph.outputs(node).into_iter().flatten());
        }
    }
    found
}
