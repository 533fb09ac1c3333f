//! The Code nodes of a repair. A node gets a file of `scripts/` whole, comments included, and n8n runs it as the body of a function.
//!
//! A job is one write of one item. Its row has two JSON columns. `items` has the hashes of its values and the latest executions.
//! `results` has one entry: the list of the write's results, or else how its last attempt ended.

use serde_json::{Value, json};

use super::canvas::node;
use super::expressions::reference;

/// Names the job of a call.
pub(super) const PLAN: &str = include_str!("scripts/plan.js");
/// Says how the job's row changes.
pub(super) const DECIDE: &str = include_str!("scripts/decide.js");
/// Gives the caller its items back.
pub(super) const REPLY: &str = include_str!("scripts/reply.js");
/// Gives the results of a list.
pub(super) const COLLECT: &str = include_str!("scripts/collect.js");
/// Fails the execution.
pub(super) const STOP: &str = include_str!("scripts/stop.js");

/// Returns a node that runs a script. `nodes` has the name of a node for each `$('{placeholder}')` in it.
pub(super) fn code_node(name: &str, script: &str, nodes: &[(&str, &str)]) -> Value {
    let code = nodes.iter().fold(script.to_owned(), |code, (placeholder, name)| {
        code.replace(&format!("$('{{{placeholder}}}')"), &reference(name))
    });
    node(name, "code", 2.0, &json!({"jsCode": code}))
}
