//! Removes the retries that repeat a write without knowing whether it took effect.

use std::collections::BTreeSet;

use serde_json::json;

use super::canvas::{Canvas, STEP, node};
use super::logic::body_of;
use crate::n8n::flow::{Flow, name, service};
use crate::n8n::store::Guards;
use crate::terminal::printable;

/// Turns a node's Retry On Fail off. Returns what was done.
pub(super) fn turn_off(canvas: &mut Canvas, name: &str) -> Option<String> {
    (canvas.node(name)["retryOnFail"] == true).then(|| {
        canvas.edit(name, |node| node["retryOnFail"] = json!(false));
        "has Retry On Fail off".to_owned()
    })
}

/// Lets the connections that lead back to a write after its error end the execution instead. Returns what was done.
pub(super) fn cut_loop(canvas: &mut Canvas, guards: Guards<'_>, write: &str) -> Option<String> {
    let flow = Flow::new("", &canvas.json);
    let triggers = flow.nodes.iter().filter(|node| guards.types.is_trigger(node)).map(name);
    let before = reachable(&flow, triggers.collect(), |node| node != write);
    let error = flow.error_output(write).unwrap_or_default();
    let first = flow.outputs(write).into_iter().nth(error)?;
    let after = reachable(&flow, first, |node| !before.contains(node));
    // Loop Over Items goes on with the next item.
    let is_way_back = |node: &&str| {
        flow.from(node).contains(write) && flow.node(node).is_some_and(|node| service(node) != "splitInBatches")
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

/// Lets the error branch of a write go on to a node that sends the same only if the service has refused it. Returns what was done.
pub(super) fn check_before_resend(canvas: &mut Canvas, write: &str, resend: &str) -> Option<String> {
    let flow = Flow::new("", &canvas.json);
    let (error, script) = (flow.error_output(write)?, body_of("requireRefusal"));
    let is_open = |next: &&str| {
        flow.from(next).contains(resend)
            && flow
                .node(next)
                .is_some_and(|node| node["parameters"]["jsCode"] != script)
    };
    let next = flow.outputs(write).into_iter().nth(error)?.into_iter().find(is_open)?;
    let (check, (x, y)) = (
        canvas.free_name(&format!("Was {write} refused?")),
        canvas.position(write),
    );
    canvas.add(
        node(&check, "code", 2.0, &json!({"jsCode": script})),
        canvas.place_below((x + STEP, y)),
    );
    canvas.redirect(next, &check, |from, output| (from, output) == (write, error));
    canvas.connect(&check, 0, next, 0);
    Some(format!(
        "leads to \"{}\" only if the service has refused it. Any other error ends at \"{}\"",
        printable(resend),
        printable(&check)
    ))
}

/// Returns these nodes and those behind them, going on only behind the nodes that `passes`.
fn reachable<'f>(flow: &'f Flow, mut next: Vec<&'f str>, passes: impl Fn(&str) -> bool) -> BTreeSet<&'f str> {
    let mut found = BTreeSet::new();
    while let Some(node) = next.pop() {
        if found.insert(node) && passes(node) {
            next.extend(flow.outputs(node).into_iter().flatten());
        }
    }
    found
}
