//! Recognises the nodes that `ackdrop fix` adds, whatever their owner has named them since.

use super::graph::Graph;
use super::node::Node;

/// The field in which a call of the claim logic has its arguments, and by which an item says that it must not be written.
pub(crate) const FIELD: &str = "ackdrop";
/// How the name of each table of claims begins.
pub(crate) const TABLE_PREFIX: &str = "ackdrop_claims_";
/// The JavaScript for the id of a job that belongs to no event.
pub(crate) const EXECUTION_ID: &str = "'execution ' + $execution.id";
/// The JavaScript by which a tool's jobs belong to all calls of an MCP server, which share no execution.
pub(crate) const MCP_SCOPE: &str = "' for an MCP client'";
/// How long a job may be pending, in minutes and as the sweeper's nodes write it.
pub(crate) const AGE_LIMIT_MINUTES: u32 = 45;
pub(crate) const AGE_LIMIT: &str = "{ minutes: 45 }";
pub(crate) const AGE_LIMIT_IN_SQL: &str = "interval '45 minutes'";
/// The message with which the call of a tool ends after its write has failed. Earlier releases end any execution with it.
pub(crate) const STOP_MESSAGE: &str = "={{ $json.error ?? 'Under way or in review: ' + $json.ackdrop.job }}";

fn is_step(node: &Node, step: &str) -> bool {
    let arguments = node.parameters()["workflowInputs"]["value"][FIELD].as_str();
    arguments.is_some_and(|arguments| arguments.contains(&format!("step: '{step}'")))
}

/// Returns whether a node claims the job of a write.
pub(crate) fn is_claim(node: &Node) -> bool {
    is_step(node, "claim")
}

/// Returns whether a claim is for one execution, and so stops no other.
pub(crate) fn is_per_execution(claim: &Node) -> bool {
    claim.mentions(EXECUTION_ID)
}

/// Returns whether a model's tool calls its own workflow, which makes its write after a claim.
pub(crate) fn is_tool_caller(node: &Node) -> bool {
    node.is("toolWorkflow") && node.mentions("step: 'tool'")
}

/// Returns whether a node does the work of such a tool. Only that tool's calls lead there.
pub(crate) fn is_moved_tool(graph: &Graph, node: &str) -> bool {
    claim_of(graph, node).is_some_and(|claim| claim.mentions("isTool: true"))
}

/// Returns the node that claims the job of a write. Only routes stand between them.
pub(crate) fn claim_of<'g>(graph: &'g Graph, write: &str) -> Option<&'g Node> {
    let before = |node: &str| graph.before(node).first().map(|node| graph.get(node));
    let route = before(write).filter(|node| is_route(node))?;
    let mut earlier = std::iter::successors(Some(route), |node| before(node.name()).filter(|_| is_route(node))).take(3);
    earlier.find(|node| is_claim(node))
}

/// Returns whether a node records the outcome of a write.
pub(crate) fn is_record(node: &Node) -> bool {
    is_step(node, "record")
}

/// Returns whether a node records the outcome of a write, and then ends the execution if that has failed.
pub(crate) fn stops_after_error(node: &Node) -> bool {
    is_record(node) && node.mentions("'stopWorkflow'")
}

/// Returns whether a node ends the execution in the place of a claimed write.
pub(crate) fn is_stop(node: &Node) -> bool {
    node.parameters()["errorMessage"] == STOP_MESSAGE || (is_added_script(node) && node.mentions("throw "))
}

fn is_added_script(node: &Node) -> bool {
    node.script()
        .is_some_and(|script| script.starts_with("// Added by ackdrop fix."))
}

/// Returns whether a node gives a claim the items of a list one by one.
fn is_list_loop(node: &Node) -> bool {
    let reset = node.parameters()["options"]["reset"].as_str();
    node.is("splitInBatches") && reset.is_some_and(|reset| reset.contains(FIELD))
}

/// Returns whether a node routes items by what the claim logic has put in them.
pub(crate) fn is_route(node: &Node) -> bool {
    let parameters = node.parameters();
    let conditions = parameters
        .get("conditions")
        .unwrap_or(&parameters["rules"]["values"][0]["conditions"]);
    let read = conditions["conditions"][0]["leftValue"]
        .as_str()
        .and_then(|text| text.split_once("$json."));
    read.is_some_and(|(_, field)| field.starts_with(FIELD))
}

/// Returns whether a node is one of those beside a write, or starts a sweep. Without a fault, they pass their items on as they are.
pub(crate) fn is_claim_node(node: &Node) -> bool {
    is_claim(node)
        || is_record(node)
        || is_route(node)
        || is_step(node, "sweep")
        || is_added_script(node)
        || is_list_loop(node)
}

/// Returns whether a node reads or writes a table of claims.
pub(crate) fn uses_claims(node: &Node) -> bool {
    matches!(node.short_type(), "dataTable" | "postgres") && node.mentions(TABLE_PREFIX)
}

/// Returns whether a node keeps claims or calls those that do. What it writes, no node of the owner's reads.
pub(crate) fn is_added_by_fix(node: &Node) -> bool {
    is_claim_node(node) || is_tool_caller(node) || uses_claims(node)
}

/// Returns whether a trigger for callers was added for the claim logic, and starts nothing of the owner's.
pub(crate) fn only_keeps_claims(graph: &Graph, trigger: &str) -> bool {
    let first_input = &graph.get(trigger).parameters()["workflowInputs"]["values"][0];
    // A shared trigger leads to an If that asks for the owner's own calls.
    first_input["name"] == FIELD && !graph.successors(trigger).any(|node| node.mentions("'own'"))
}

/// Returns whether a node takes both the calls and the sweeps of the claim logic.
pub(crate) fn is_claims_entry(graph: &Graph, node: &str) -> bool {
    graph.get(node).is("noOp") && graph.successors(node).any(uses_claims)
}

/// Returns whether a node is one of those that all claims share.
pub(crate) fn is_claim_logic(graph: &Graph, node: &str) -> bool {
    let earlier = graph.upstream(node).into_iter().chain([node]);
    is_claims_entry(graph, node) || graph.nodes_named(earlier).any(uses_claims)
}

/// Returns whether a schedule sweeps the claims of its workflow.
pub(crate) fn is_claims_sweeper(graph: &Graph, trigger: &str) -> bool {
    let is_logic = |node: &Node| uses_claims(node) || is_claims_entry(graph, node.name());
    graph.get(trigger).is("scheduleTrigger") && graph.successors(trigger).any(is_logic)
}
