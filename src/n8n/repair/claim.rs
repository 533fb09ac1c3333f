//! The three nodes beside a write: one claims the job, one routes its items, and one records the outcome.

use serde_json::{Value, json};

use super::canvas::{Canvas, STEP, node};
use super::event_id::EventIds;
use super::expressions::{literal, reference, with_item, with_reference};
use super::retries::{is_refusal, reachable};
use crate::n8n::claims::{FIELD, is_claim_node};
use crate::n8n::flow::{Flow, continues, kind, name, service};

/// Whether an item is what a node gives for its error, by n8n's own rule.
const IS_ERROR: &str =
    "!!$json.error && Object.keys($json).every(key => ['error', 'message', 'details'].includes(key))";

/// A write that gets a claim.
#[derive(Debug)]
pub(super) struct Claim {
    pub(super) write: String,
    /// The name that its jobs have. Two nodes that do the same job share it.
    pub(super) job: String,
    pub(super) ids: EventIds,
    /// Whether another node takes the job over if the service refuses it.
    pub(super) has_resend: bool,
}

impl Claim {
    pub(super) fn add_to(&self, canvas: &mut Canvas) {
        let (write, flow) = (self.write.as_str(), Flow::new("", &canvas.json));
        let [claim, route, record] =
            ["Claim", "Route", "Record"].map(|verb| canvas.free_name(&format!("{verb} {write}")));
        let own = canvas.node(write).clone();
        let on_error = match own["onError"].as_str() {
            Some("continueErrorOutput") => "continueErrorOutput",
            _ if continues(&own) => "continueRegularOutput",
            _ => "stopWorkflow",
        };
        let next: Vec<String> = flow
            .outputs(write)
            .into_iter()
            .take(1)
            .flatten()
            .map(str::to_owned)
            .collect();
        // After a repeat, the write has not run, and its result comes from the claim.
        let behind = reachable(&flow, next.iter().map(String::as_str).collect(), |node| node != write);
        let helpers = behind
            .iter()
            .filter(|node| **node != write)
            .flat_map(|node| flow.helpers(node));
        let readers: Vec<_> = helpers
            .flat_map(|helper| flow.from(helper))
            .chain(behind.iter().copied())
            .collect();
        let is_reader = |reader: &str| {
            reader != write && readers.contains(&reader) && !flow.node(reader).is_some_and(is_claim_node)
        };
        canvas.rewrite(is_reader, |text| with_reference(text, write, &record));
        // `$node[…]` and `$itemIndex` go by position, which changes when Route holds items back.
        let position = format!("{}.all(0)[$itemIndex].pairedItem.item", reference(&route));
        canvas.rewrite(|node| node == write, |text| text.replace("$itemIndex", &position));
        for source in flow.upstream(write) {
            let item = format!("{}.all()[{position}]", reference(source));
            canvas.rewrite(|node| node == write, |text| with_item(text, source, &item));
            if self
                .ids
                .all
                .iter()
                .any(|id| id.is_per_item && flow.from(&id.source).contains(source))
            {
                canvas.rewrite(is_reader, |text| {
                    with_item(text, source, &format!("{}.item", reference(source)))
                });
            }
        }

        let (x, y) = canvas.position(write);
        canvas.make_room((x, y), 3, &next);
        // Only in this order does n8n finish the upper branch, which has the write, before it begins the lower one.
        let can_wait = (canvas.json["settings"]["executionOrder"] == "v1").then(|| ("canWait", "true".to_owned()));
        canvas.add(
            call(&claim, &[self.claim_fields(), can_wait.into_iter().collect()].concat()),
            (x, y),
        );
        canvas.add(router(&route), (x + STEP, y));
        canvas.add(
            call(&record, &self.record_fields(&own, &claim, &route, on_error)),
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
        canvas.redirect(write, &claim, |_, _| true);
        canvas.hand_over(write, &record);
        canvas.chain(&[&claim, &route, write, &record]);
        canvas.connect(&route, 1, &record, 0);
        if on_error == "continueErrorOutput" {
            canvas.connect(write, 1, &record, 0);
        }
        // A row in review must not hold up the rows behind it.
        if let Some(batches) = innermost_loop(&flow, write).filter(|_| self.ids.are_per_item()) {
            canvas.connect(&route, 2, batches, 0);
        }
    }

    fn claim_fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = vec![
            ("step", literal("claim")),
            ("write", literal(&self.job)),
            ("id", self.ids.expression()),
        ];
        // One event may pass the node several times, as in a loop. A row has its own id, whichever round it comes in.
        fields.extend((!self.ids.are_per_item()).then(|| ("round", "$runIndex".to_owned())));
        fields.extend(self.ids.scope().map(|scope| ("from", scope)));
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
            _ => IS_ERROR.to_owned(),
        }];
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
        fields
    }
}

/// Guards an expression that fails if an item is not paired, or if `all()` meets the error of a broken connection.
fn or_null(expression: &str) -> String {
    format!("(() => {{ try {{ return {expression}; }} catch (error) {{ return null; }} }})()")
}

/// Returns whether only a stop shows that a node has failed, because it may give its input back after a success, too. A model's node
/// knows no single items.
fn must_stop(node: &Value) -> bool {
    let echoes = [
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
    ];
    echoes.contains(&service(node)) || kind(node).contains("langchain")
}

/// Returns the Loop Over Items whose body has a node.
pub(super) fn innermost_loop<'f>(flow: &'f Flow, write: &str) -> Option<&'f str> {
    let loops = flow
        .nodes
        .iter()
        .filter(|node| service(node) == "splitInBatches")
        .map(name);
    let around: Vec<_> = loops.filter(|batches| flow.leads(write, batches)).collect();
    flow.upstream(write).into_iter().find(|node| around.contains(node))
}

/// Returns a node that calls the claim logic of its own workflow.
fn call(name: &str, fields: &[(&str, String)]) -> Value {
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("  {name}: {value},\n"))
        .collect();
    let value = format!(
        "={{{{ {{\n{}  execution: $execution.id,\n  item: $json\n}} }}}}",
        fields.concat()
    );
    let schema = json!({
        "id": FIELD, "displayName": FIELD, "required": false, "defaultMatch": false, "display": true, "canBeUsedToMatch": true,
        "type": "object", "removed": false,
    });
    let parameters = json!({
        "workflowId": {"__rl": true, "mode": "id", "value": "={{ $workflow.id }}"},
        "workflowInputs": {
            "mappingMode": "defineBelow", "value": {FIELD: value}, "matchingColumns": [], "schema": [schema],
            "attemptToConvertTypes": false, "convertFieldsToString": false,
        },
        "options": {},
    });
    node(name, "executeWorkflow", 1.2, &parameters)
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
    let state = format!("$json.{FIELD}?.state ?? 'new'");
    let rules = ["new", "done", "unfinished"]
        .map(|key| json!({"conditions": equals(&state, key), "renameOutput": true, "outputKey": key}));
    node(name, "switch", 3.2, &json!({"rules": {"values": rules}, "options": {}}))
}
