//! What the sender of an event learns about a job that another execution holds, or that is in review.

use serde_json::{Value, json};

use super::canvas::{Canvas, ROW, STEP, node};
use crate::n8n::analysis::is_fork;
use crate::n8n::model::{Graph, Node, fields_of};

const UNAVAILABLE: &str = r#"{"message": "This event is not finished. Send it again later."}"#;

/// Where the items of an unfinished job go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unfinished<'g> {
    /// Nowhere, because nobody waits for the execution.
    Skip,
    /// To this Loop Over Items.
    NextBatch(&'g str),
    /// To a node that responds with a 503.
    Respond,
    /// To the node that fails the execution, because the caller learns only how the execution has ended.
    Fail,
}

fn response_mode(trigger: &Node) -> Option<&str> {
    trigger.parameters()["responseMode"].as_str()
}

/// Returns whether whoever starts a trigger gets the items of the last node.
pub(super) fn returns_last_items(trigger: &Node) -> bool {
    let is_chat = trigger.is("chatTrigger") || trigger.is("manualChatTrigger");
    is_chat || trigger.is("executeWorkflowTrigger") || response_mode(trigger) == Some("lastNode")
}

/// Returns whether a webhook has not responded yet when a node runs.
pub(super) fn still_waits(graph: &Graph, trigger: &Node, node: &str) -> bool {
    let has_responded = graph
        .nodes_named(graph.upstream(node))
        .any(|one| one.is("respondToWebhook"));
    trigger.is("webhook") && matches!(response_mode(trigger), Some("lastNode" | "responseNode")) && !has_responded
}

pub(super) fn for_unfinished<'g>(graph: &Graph, write: &str) -> Unfinished<'g> {
    let upstream = || graph.nodes_named(graph.upstream(write));
    if !upstream().any(|node| returns_last_items(node) || still_waits(graph, node, write)) {
        return Unfinished::Skip;
    }
    // n8n rejects a Respond to Webhook behind a webhook or a form that responds in another way.
    let has_other_way = |node: &Node| {
        let responds_by_node = node.is("webhook") && response_mode(node) == Some("responseNode");
        returns_last_items(node) || node.is("formTrigger") || (node.is("webhook") && !responds_by_node)
    };
    match upstream().any(has_other_way) {
        true => Unfinished::Fail,
        false => Unfinished::Respond,
    }
}

/// Returns a node that responds with a 503.
pub(super) fn unavailable(name: &str) -> Value {
    let parameters = json!({"respondWith": "json", "responseBody": UNAVAILABLE, "options": {"responseCode": 503}});
    responder(name, &parameters)
}

fn responder(name: &str, parameters: &Value) -> Value {
    node(name, "respondToWebhook", 1.1, parameters)
}

/// Lets the webhook before a write respond by a node instead of with its last node's item, because only a node can choose the status.
/// That is the same response only if its nodes stand in one row. Returns `None` if they do not.
pub(super) fn respond_by_node(canvas: &mut Canvas, write: &str) -> Option<()> {
    let graph = Graph::new("", &canvas.json);
    let webhook = graph
        .nodes_named(graph.upstream(write))
        .find(|node| node.is("webhook"))?;
    let parameters = webhook.parameters();
    let shapes_response = |(name, _): (&String, &Value)| name.to_lowercase().contains("response");
    let is_plain = response_mode(webhook) == Some("lastNode")
        && matches!(parameters["responseData"].as_str(), None | Some("firstEntryJson"))
        && parameters["responseCode"].is_null()
        && !fields_of(&parameters["options"]).any(shapes_response);
    if !is_plain || canvas.json["settings"]["executionOrder"] != "v1" {
        return None;
    }
    let row = only_row(&graph, webhook.name())?;
    let (last, lowest) = (*row.last()?, row.iter().map(|node| canvas.position(node).1).max()?);
    let (end, (x, y)) = (canvas.free_name("Respond"), canvas.position(last));
    canvas.make_room((x, y), 1, &[]);
    canvas.add(responder(&end, &json!({"options": {}})), (x + STEP, y));
    canvas.connect(last, 0, &end, 0);
    // As the lowest branch it runs last. So the sender still sees an error if a node gives no item.
    let fallback = canvas.free_name("Respond if no item");
    canvas.add(
        unavailable(&fallback),
        canvas.place_below((canvas.position(row[1]).0, lowest + 3 * ROW)),
    );
    canvas.connect(webhook.name(), 0, &fallback, 0);
    canvas.edit(webhook.name(), |node| {
        node["parameters"]["responseMode"] = json!("responseNode");
        node["parameters"]
            .as_object_mut()
            .map(|all| all.shift_remove("responseData"));
    });
    Some(())
}

/// Returns a trigger and the nodes behind it, if each has one way in and at most one way on.
fn only_row<'g>(graph: &'g Graph, trigger: &'g str) -> Option<Vec<&'g str>> {
    let mut row = vec![trigger];
    loop {
        let outputs = graph.outputs(row[row.len() - 1]);
        let next = match outputs.concat()[..] {
            [] => return Some(row),
            [next] if outputs[0] == [next] => graph.get(next),
            _ => return None,
        };
        let has_other_way = is_fork(next) || next.has_error_output() || graph.before(next.name()).len() > 1;
        let waits = next.is("wait") || next.text("operation") == "sendAndWait";
        if has_other_way || waits || next.is("respondToWebhook") || row.contains(&next.name()) {
            return None;
        }
        row.push(next.name());
    }
}
