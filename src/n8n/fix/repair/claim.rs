//! The three nodes beside a write: one claims the job, one routes its items, and one records the outcome.

use serde_json::{Value, json};

use super::canvas::typed;
use super::canvas::{Canvas, STEP, node};
use super::canvas::{kind, name, service};
use super::event_id::{EventId, EventIds};
use super::expressions::{literal, reference, with_item, with_reference};
use super::retries::{is_refusal, reachable};
use crate::n8n::model::{EXECUTION_ID, FIELD, Graph, Node, is_claim_node};

/// The item for the claim logic. Some nodes give one without any JSON if their response lacks a field.
const ITEM: &str = "$json ?? {}";

/// For how long an unknown outcome stops the tool of an MCP server, whatever its values. A model may reword its second call.
pub(super) const HOLD_MINUTES: u32 = 10;

/// A write that gets a claim.
#[derive(Debug)]
pub(super) struct Claim {
    pub(super) write: String,
    /// The name that its jobs have. Two nodes that do the same job share it.
    pub(super) job: String,
    pub(super) jobs: Jobs,
    /// Whether another node takes the job over if the service refuses it.
    pub(super) has_resend: bool,
}

/// What one job is.
#[derive(Debug)]
pub(super) enum Jobs {
    Events(EventIds),
    /// All that a node does in one execution. Such a claim only tells a person about a failure.
    Executions,
    /// One call of a tool.
    ToolCalls {
        /// The JavaScript for the write's item.
        item: String,
        /// Whether the tool makes one request, so that nothing has happened if the service refuses it.
        is_single: bool,
        /// Whether an MCP server offers it. Then no execution ends its calls, and a client may call again before it has a response.
        is_served: bool,
    },
}

impl Claim {
    pub(super) fn add_to(&self, canvas: &mut Canvas) {
        let (write, graph) = (self.write.as_str(), Graph::new("", &canvas.json));
        let [claim, route, record] =
            ["Claim", "Route", "Record"].map(|verb| canvas.free_name(&format!("{verb} {write}")));
        let own = canvas.node(write).clone();
        let on_error = match own["onError"].as_str() {
            Some("continueErrorOutput") => "continueErrorOutput",
            _ if typed(&own).continues_on_error() => "continueRegularOutput",
            _ => "stopWorkflow",
        };
        let next: Vec<String> = graph
            .outputs(write)
            .into_iter()
            .take(1)
            .flatten()
            .map(str::to_owned)
            .collect();
        // After a repeat, the write has not run, and its result comes from the claim.
        let behind = reachable(&graph, next.iter().map(String::as_str).collect(), |node| node != write);
        let helpers = behind
            .iter()
            .filter(|node| **node != write)
            .flat_map(|node| graph.helpers(node));
        let readers: Vec<_> = helpers
            .flat_map(|helper| graph.reachable_from(helper))
            .chain(behind.iter().copied())
            .collect();
        let is_reader = |reader: &str| {
            reader != write && readers.contains(&reader) && !graph.node(reader).is_some_and(is_claim_node)
        };
        canvas.rewrite(is_reader, |text| with_reference(text, write, &record));
        // `$node[…]` and `$itemIndex` go by position, which changes when Route holds items back.
        let position = format!("{}.all(0)[$itemIndex].pairedItem.item", reference(&route));
        canvas.rewrite(|node| node == write, |text| text.replace("$itemIndex", &position));
        for source in graph.upstream(write) {
            // As before, it fails if that node has fewer items. `all()` would let the write go out without the value.
            let item = format!("$item({position}).$node[{}]", literal(source));
            canvas.rewrite(|node| node == write, |text| with_item(text, source, &item));
            let is_row = |id: &EventId| id.is_per_item && graph.reachable_from(&id.source).contains(source);
            if self.ids().is_some_and(|ids| ids.all.iter().any(is_row)) {
                canvas.rewrite(is_reader, |text| {
                    with_item(text, source, &format!("{}.item", reference(source)))
                });
            }
        }

        let (x, y) = canvas.position(write);
        let helpers = graph
            .helpers(write)
            .into_iter()
            .flat_map(|helper| graph.reachable_from(helper));
        let helpers: Vec<_> = helpers.map(|helper| (helper, canvas.position(helper))).collect();
        let item = match &self.jobs {
            Jobs::Events(_) | Jobs::Executions => {
                canvas.make_room((x, y), 3, &next);
                ITEM
            }
            Jobs::ToolCalls { item, .. } => item,
        };
        // Only in this order does n8n finish the upper branch, which has the write, before it begins the lower one.
        let can_wait = (canvas.json["settings"]["executionOrder"] == "v1").then(|| ("canWait", "true".to_owned()));
        canvas.add(
            call(
                &claim,
                &[self.claim_fields(), can_wait.into_iter().collect()].concat(),
                item,
            ),
            (x, y),
        );
        canvas.add(router(&route), (x + STEP, y));
        canvas.add(
            call(&record, &self.record_fields(&own, &claim, &route, on_error), ITEM),
            (x + 3 * STEP, y),
        );
        canvas.edit(write, |node| {
            // It leaves room for the connection that passes it.
            node["position"] = json!([x + 2 * STEP, y - 96]);
            // A failed item must not keep the others from being tried and recorded.
            if on_error == "stopWorkflow" && !must_stop(node) {
                node["onError"] = json!("continueRegularOutput");
            }
        });
        for (helper, (x, y)) in helpers {
            canvas.edit(helper, |node| node["position"] = json!([x + 2 * STEP, y]));
        }
        canvas.redirect(write, &claim, |_, _| true);
        canvas.hand_over(write, &record);
        canvas.chain(&[&claim, &route, write, &record]);
        canvas.connect(&route, 1, &record, 0);
        if on_error == "continueErrorOutput" {
            canvas.connect(write, 1, &record, 0);
        }
        // A row in review must not hold up the rows behind it.
        if let Some(batches) = innermost_loop(&graph, write).filter(|_| self.ids().is_some_and(EventIds::are_per_item))
        {
            canvas.connect(&route, 2, batches, 0);
        }
    }

    fn ids(&self) -> Option<&EventIds> {
        match &self.jobs {
            Jobs::Events(ids) => Some(ids),
            Jobs::Executions | Jobs::ToolCalls { .. } => None,
        }
    }

    fn claim_fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = vec![("step", literal("claim")), ("write", literal(&self.job))];
        let round = ("round", "$runIndex".to_owned());
        match &self.jobs {
            Jobs::Events(ids) => {
                fields.push(("id", ids.expression()));
                // One event may pass the node several times, as in a loop. A row has its own id, whichever round it comes in.
                fields.extend((!ids.are_per_item()).then_some(round));
                fields.extend(ids.scope().map(|scope| ("from", scope)));
            }
            Jobs::Executions => fields.extend([("id", EXECUTION_ID.to_owned()), round]),
            Jobs::ToolCalls { item, is_served, .. } => {
                fields.extend([
                    ("id", "'call ' + $execution.id".to_owned()),
                    ("from", format!("$json.{FIELD}.from")),
                    ("isTool", "true".to_owned()),
                ]);
                if *is_served {
                    fields.extend([
                        (
                            "digest",
                            format!("JSON.stringify({item} ?? null).hash('sha256').slice(0, 12)"),
                        ),
                        ("holdMinutes", HOLD_MINUTES.to_string()),
                    ]);
                }
            }
        }
        fields.push(("run", "$runIndex".to_owned()));
        fields
    }

    fn record_fields(&self, write: &Value, claim: &str, route: &str, on_error: &str) -> Vec<(&'static str, String)> {
        let sent = format!("{}.all(0)", reference(route));
        let is_resent = format!("$prevNode.outputIndex === 1 && {}", is_refusal("$json.error"));
        let mut failed = vec![match on_error {
            "continueErrorOutput" if self.has_resend => {
                format!("$prevNode.outputIndex === 1 && !{}", is_refusal("$json.error"))
            }
            "continueErrorOutput" => "$prevNode.outputIndex === 1".to_owned(),
            _ => is_error(write),
        }];
        if on_error == "continueErrorOutput" {
            failed.push(format!("($prevNode.outputIndex === 0 && {})", is_error(write)));
        }
        // A node that fails as a whole passes its input on as if it had succeeded. These catch their errors, and may return their input.
        if !matches!(service(write), "httpRequest" | "googleSheets" | "executeWorkflow") && !must_stop(write) {
            // Only an item from the claim has an `index`. n8n 2.41 evaluates `[$itemIndex]?.json` to nothing.
            failed.push(format!(
                "($input.item.index >= 0 && JSON.stringify($json) === JSON.stringify({sent}.at($itemIndex)?.json))"
            ));
        }
        // Files are not stored, so items that have some go on at once.
        let has_files = or_null(&format!("{}.all(0).some(item => item.binary)", reference(name(write))));
        let is_awaited = format!(
            "!$itemIndex && {}.all(1).some(item => item.json.{FIELD}.job)\n    && !{has_files}",
            reference(route)
        );
        let mut fields = vec![
            ("step", literal("record")),
            ("write", literal(&self.job)),
            ("run", format!("$node[{}].runIndex", literal(claim))),
            ("onError", literal(on_error)),
            ("isAwaited", is_awaited),
            ("failed", failed.join("\n    || ")),
            (
                "sent",
                format!("$itemIndex ? null : {sent}.map(item => item.pairedItem.item)"),
            ),
            ("from", or_null(&format!("{}.item.pairedItem.item", reference(route)))),
        ];
        fields.extend(self.has_resend.then_some(("isResent", is_resent)));
        // The model must be able to correct its arguments.
        let is_single = matches!(self.jobs, Jobs::ToolCalls { is_single: true, .. });
        fields.extend(is_single.then(|| ("isRefused", is_refusal("$json.error"))));
        fields
    }
}

/// Returns the JavaScript for whether an item is what a node gives for its error. n8n knows only the usual form, and takes the others for
/// results. Some nodes, such as Zoom's, leave `error` undefined.
fn is_error(node: &Value) -> String {
    let own: &[&str] = match service(node) {
        "discord" => &["description"],
        "salesforce" => &["description", "httpCode", "errorCode", "fields"],
        "databricks" => &["catalog", "schema", "volume", "filePath"],
        "gSuiteAdmin" => return format!("Object.keys({ITEM}).join() === 'message,description'"),
        _ => &[],
    };
    let fields = ["error", "message", "details"].iter().chain(own);
    let fields: Vec<_> = fields.map(|field| literal(field)).collect();
    format!(
        "(Object.keys({ITEM}).includes('error') && (!!$json.error || $json.error === undefined)\n    \
         && Object.keys($json).every(key => [{}].includes(key)))",
        fields.join(", ")
    )
}

/// Guards an expression that fails if an item is not paired, or if `all()` meets the error of a broken connection.
fn or_null(expression: &str) -> String {
    format!("(() => {{ try {{ return {expression}; }} catch (error) {{ return null; }} }})()")
}

/// Returns whether only a stop shows that a node has failed, because it may give its input back after a success, too, or its error in no
/// usual form. A model's node knows no single items.
pub(super) fn must_stop(node: &Value) -> bool {
    let unclear = [
        "code",
        "redis",
        "ftp",
        "mqtt",
        "postgres",
        "mySql",
        "microsoftSql",
        "supabase",
        "mongoDb",
        "snowflake",
        "awsSqs",
        "beeminder",
        "iterable",
        "ldap",
    ];
    unclear.contains(&service(node)) || kind(node).contains("langchain")
}

/// Returns the Loop Over Items whose body has a node.
pub(super) fn innermost_loop<'f>(graph: &'f Graph, write: &str) -> Option<&'f str> {
    let loops = graph
        .nodes
        .iter()
        .filter(|node| service(node) == "splitInBatches")
        .map(Node::name);
    let around: Vec<_> = loops.filter(|batches| graph.reaches(write, batches)).collect();
    graph.upstream(write).into_iter().find(|node| around.contains(node))
}

/// Returns a node that calls the claim logic of its own workflow.
fn call(name: &str, fields: &[(&str, String)], item: &str) -> Value {
    let more = [("execution", "$execution.id".to_owned()), ("item", item.to_owned())];
    let parameters = json!({
        "workflowId": own_workflow(), "workflowInputs": inputs(&[fields, &more].concat()), "options": {},
    });
    node(name, "executeWorkflow", 1.2, &parameters)
}

/// Returns the parameter by which a node names its own workflow.
pub(super) fn own_workflow() -> Value {
    json!({"__rl": true, "mode": "id", "value": "={{ $workflow.id }}"})
}

/// Returns an expression for an object with these fields, each given as JavaScript.
pub(super) fn object(fields: &[(&str, String)]) -> String {
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("  {name}: {value}"))
        .collect();
    format!("={{{{ {{\n{}\n}} }}}}", fields.join(",\n"))
}

/// Returns the parameter by which a node gives these fields to the claim logic.
pub(super) fn inputs(fields: &[(&str, String)]) -> Value {
    let schema = json!({
        "id": FIELD, "displayName": FIELD, "required": false, "defaultMatch": false, "display": true, "canBeUsedToMatch": true,
        "type": "object", "removed": false,
    });
    json!({
        "mappingMode": "defineBelow", "value": {FIELD: object(fields)}, "matchingColumns": [], "schema": [schema],
        "attemptToConvertTypes": false, "convertFieldsToString": false,
    })
}

/// Returns the conditions of an If, a Filter or a Switch's rule that a text equals another.
pub(super) fn equals(expression: &str, text: &str) -> Value {
    json!({
        "options": {"caseSensitive": true, "leftValue": "", "typeValidation": "strict", "version": 2},
        "conditions": [{
            "id": text, "leftValue": format!("={{{{ {expression} }}}}"), "rightValue": text,
            "operator": {"type": "string", "operation": "equals"},
        }],
        "combinator": "and",
    })
}

fn router(name: &str) -> Value {
    switch(
        name,
        &format!("$json.{FIELD}?.state ?? 'new'"),
        &["new", "done", "unfinished"],
    )
}

/// Returns a Switch with an output for each of the texts that an expression may give.
pub(super) fn switch(name: &str, expression: &str, texts: &[&str]) -> Value {
    let rule = |text: &&str| json!({"conditions": equals(expression, text), "renameOutput": true, "outputKey": text});
    let rules: Vec<_> = texts.iter().map(rule).collect();
    node(name, "switch", 3.2, &json!({"rules": {"values": rules}, "options": {}}))
}
