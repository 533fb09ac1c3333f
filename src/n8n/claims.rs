//! Recognises the nodes that `ackdrop fix` adds, whatever their owner has named them since.

use serde_json::{Value, json};

use super::change::{Change, ChangeKind};
use super::flow::{Flow, name, short_kind};

/// The field in which a call of the claim logic has its arguments, and by which an item says that it must not be written.
pub(super) const FIELD: &str = "ackdrop";
/// How the name of each table of claims begins.
pub(super) const TABLE_PREFIX: &str = "ackdrop_claims_";
/// The JavaScript for the id of a job that belongs to no event.
pub(super) const EXECUTION_ID: &str = "'execution ' + $execution.id";
/// The JavaScript by which a tool's jobs belong to all calls of an MCP server, which share no execution.
pub(super) const MCP_SCOPE: &str = "' for an MCP client'";
/// How long a job may be pending, in minutes and as the sweeper's nodes write it.
pub(super) const AGE_LIMIT_MINUTES: u32 = 45;
pub(super) const AGE_LIMIT: &str = "{ minutes: 45 }";
pub(super) const AGE_LIMIT_IN_SQL: &str = "interval '45 minutes'";

fn is_step(node: &Value, step: &str) -> bool {
    let arguments = node["parameters"]["workflowInputs"]["value"][FIELD].as_str();
    arguments.is_some_and(|arguments| arguments.contains(&format!("step: '{step}'")))
}

/// Returns whether a node claims the job of a write.
pub(super) fn is_claim(node: &Value) -> bool {
    is_step(node, "claim")
}

/// Returns whether a claim is for one execution, and so stops no other.
pub(super) fn is_per_execution(claim: &Value) -> bool {
    claim["parameters"].to_string().contains(EXECUTION_ID)
}

/// Returns whether a model's tool calls its own workflow, which makes its write after a claim.
pub(super) fn is_tool_caller(node: &Value) -> bool {
    short_kind(node) == "toolWorkflow" && node["parameters"].to_string().contains("step: 'tool'")
}

/// Returns whether a node does the work of such a tool. Only that tool's calls lead there.
pub(super) fn is_moved_tool(flow: &Flow, node: &str) -> bool {
    let before = flow.before(node).into_iter().flat_map(|route| flow.before(route));
    let mut claims = before
        .filter_map(|claim| flow.node(claim))
        .filter(|claim| is_claim(claim));
    claims.any(|claim| claim["parameters"].to_string().contains("isTool: true"))
}

/// Returns whether a node records the outcome of a write.
pub(super) fn is_record(node: &Value) -> bool {
    is_step(node, "record")
}

/// Returns whether a node records the outcome of a write, and then ends the execution if that has failed.
pub(super) fn stops_after_error(node: &Value) -> bool {
    is_record(node) && node["parameters"].to_string().contains("'stopWorkflow'")
}

/// Returns whether a node routes items by what the claim logic has put in them.
pub(super) fn is_route(node: &Value) -> bool {
    let parameters = &node["parameters"];
    let conditions = parameters
        .get("conditions")
        .unwrap_or(&parameters["rules"]["values"][0]["conditions"]);
    let read = conditions["conditions"][0]["leftValue"]
        .as_str()
        .and_then(|text| text.split_once("$json."));
    read.is_some_and(|(_, field)| field.starts_with(FIELD))
}

/// Returns whether a node is one of those beside a write. Without a fault, they pass their items on as they are.
pub(super) fn is_claim_node(node: &Value) -> bool {
    is_claim(node) || is_record(node) || is_route(node)
}

/// Returns whether a node reads or writes a table of claims.
pub(super) fn uses_claims(node: &Value) -> bool {
    matches!(short_kind(node), "dataTable" | "postgres") && node["parameters"].to_string().contains(TABLE_PREFIX)
}

/// Returns whether a node keeps claims or calls those that do. What it writes, no node of the owner's reads.
pub(super) fn is_added_by_fix(node: &Value) -> bool {
    is_claim_node(node) || is_tool_caller(node) || uses_claims(node)
}

/// Returns whether a trigger for callers was added for the claim logic, and starts nothing of the owner's.
pub(super) fn only_keeps_claims(flow: &Flow, trigger: &str) -> bool {
    let inputs = flow
        .node(trigger)
        .map(|node| &node["parameters"]["workflowInputs"]["values"]);
    let mut next = flow
        .outputs(trigger)
        .into_iter()
        .flatten()
        .filter_map(|node| flow.node(node));
    // A shared trigger leads to an If that asks for the owner's own calls.
    inputs.is_some_and(|inputs| inputs[0]["name"] == FIELD)
        && !next.any(|node| node["parameters"].to_string().contains("'own'"))
}

/// Returns whether a schedule sweeps the claims of its workflow.
pub(super) fn is_claims_sweeper(flow: &Flow, trigger: &str) -> bool {
    let mut next = flow
        .outputs(trigger)
        .into_iter()
        .flatten()
        .filter_map(|node| flow.node(node));
    flow.node(trigger)
        .is_some_and(|node| short_kind(node) == "scheduleTrigger")
        && next.any(uses_claims)
}

/// Lets the sweeper of claims take a job of any age, also if the owner has chosen another limit.
pub(super) fn shorten_age_limit(flow: &mut Flow) -> Vec<Change> {
    let shorten = |node: &mut Value| {
        let parameters = &mut node["parameters"];
        if let Some((before, rest)) = parameters["query"]
            .as_str()
            .and_then(|query| query.split_once("claimed_at < now() - interval '"))
        {
            parameters["query"] = json!(format!("{before}claimed_at <= now(){}", rest.split_once('\'')?.1));
        } else {
            let conditions = parameters.pointer_mut("/filters/conditions")?.as_array_mut()?;
            let limit = conditions
                .iter_mut()
                .find(|condition| condition["keyName"] == "claimedAt")?;
            limit["keyValue"] = json!("={{ $now.plus({ seconds: 1 }).toISO() }}");
        }
        Some(Change::new(name(node), ChangeKind::WithoutAgeLimit))
    };
    flow.nodes
        .iter_mut()
        .filter(|node| uses_claims(node))
        .filter_map(shorten)
        .collect()
}
