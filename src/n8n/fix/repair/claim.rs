//! The nodes beside a write: one claims the job, one routes its items, one records the outcome, and one ends the execution after an error.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use super::canvas::{Canvas, STEP, kind, name, service, typed};
use super::event_id::{EventId, EventIds};
use super::expressions::{literal, reference, with_item, with_reference};
use super::parameters::{call, stop, switch};
use super::response::{self, Unfinished};
use crate::n8n::model::{AGE_LIMIT_MINUTES, EXECUTION_ID, FIELD, Graph, Node, STOP_MESSAGE, is_claim_node};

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
    /// For how long a job in review may be tried again, because the write sends a key.
    pub(super) safe_retries: Option<Duration>,
    /// The field and the value by which a response without an error says that a payment was declined.
    pub(super) decline_field: Option<[String; 2]>,
    /// The fields of its result that are stored, or `None` for all.
    pub(super) kept: Option<BTreeSet<String>>,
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
        /// Whether an MCP server offers it. Then no execution ends its calls, and a client may call again before it has a response.
        is_served: bool,
    },
}

/// The names of the nodes beside a write, and how the write treated its errors before.
struct Beside {
    claim: String,
    route: String,
    record: String,
    on_error: &'static str,
}

impl Claim {
    pub(super) fn new(write: &str, job: &str, jobs: Jobs) -> Self {
        Self {
            write: write.to_owned(),
            job: job.to_owned(),
            jobs,
            safe_retries: None,
            decline_field: None,
            kept: Some(BTreeSet::new()),
        }
    }

    pub(super) fn add_to(&self, canvas: &mut Canvas) {
        let (write, graph) = (self.write.as_str(), Graph::new("", &canvas.json));
        let [claim, route, record] =
            ["Claim", "Route", "Record"].map(|verb| canvas.free_name(&format!("{verb} {write}")));
        let on_error = match graph.get(write) {
            own if own.has_error_output() => "continueErrorOutput",
            own if own.continues_on_error() => "continueRegularOutput",
            _ => "stopWorkflow",
        };
        let beside = Beside {
            claim,
            route,
            record,
            on_error,
        };
        // A row in review must not hold up the rows behind it.
        let batches = innermost_loop(&graph, write).filter(|_| self.ids().is_some_and(EventIds::are_per_item));
        let unfinished = match (batches, self.ids()) {
            (Some(batches), _) => Unfinished::NextBatch(batches),
            (None, Some(_)) => response::for_unfinished(&graph, write),
            (None, None) => Unfinished::Skip,
        };
        self.rewrite_references(canvas, &graph, &beside);
        self.place(canvas, &graph, &beside, unfinished != Unfinished::Skip);
        let Beside {
            claim, route, record, ..
        } = &beside;
        canvas.redirect(write, claim, |_, _| true);
        canvas.hand_over(write, record);
        canvas.chain(&[claim, route, write, record]);
        canvas.connect(route, 1, record, 0);
        if on_error == "continueErrorOutput" {
            record_errors_first(canvas, &graph, write, record);
        }
        let (end, (x, y)) = (canvas.free_name(&format!("Stop {write}")), canvas.position(record));
        let stops = on_error == "stopWorkflow" && !must_stop(graph.get(write));
        if stops || unfinished == Unfinished::Fail {
            canvas.add(stop(&end, STOP_MESSAGE), canvas.place_below((x + STEP, y)));
        }
        if stops {
            // A failed item must not keep the others from being tried and recorded.
            canvas.edit(write, |node| node["onError"] = json!("continueRegularOutput"));
            // If the claim logic failed in its place, the error workflow would run for both executions.
            canvas.edit(record, |node| node["onError"] = json!("continueErrorOutput"));
            canvas.connect(record, 1, &end, 0);
        }
        let next = match unfinished {
            Unfinished::Skip => return,
            Unfinished::NextBatch(batches) => batches.to_owned(),
            Unfinished::Fail => end,
            Unfinished::Respond => response::unavailable(canvas, &format!("Unfinished {write}"), (x - STEP, y)),
        };
        canvas.connect(route, 2, &next, 0);
    }

    fn rewrite_references(&self, canvas: &mut Canvas, graph: &Graph, Beside { route, record, .. }: &Beside) {
        let write = self.write.as_str();
        // After a repeat, the write has not run, and its result comes from the claim.
        let (mut behind, mut next) = (
            BTreeSet::new(),
            graph.outputs(write).into_iter().next().unwrap_or_default(),
        );
        while let Some(node) = next.pop() {
            if node != write && behind.insert(node) {
                next.extend(graph.outputs(node).into_iter().flatten().chain(graph.helpers(node)));
            }
        }
        let is_reader = |reader: &str| behind.contains(reader) && !is_claim_node(graph.get(reader));
        canvas.rewrite(is_reader, |text| with_reference(text, write, record));
        // `$node[…]` and `$itemIndex` go by position, which changes when Route holds items back.
        let position = format!("{}.all(0)[$itemIndex].pairedItem.item", reference(route));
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
    }

    /// Adds Claim, Route and Record where the write was, and moves the write between them.
    fn place(&self, canvas: &mut Canvas, graph: &Graph, beside: &Beside, routes_unfinished: bool) {
        let write = self.write.as_str();
        let (x, y) = canvas.position(write);
        let helpers = graph
            .helpers(write)
            .into_iter()
            .flat_map(|helper| graph.reachable_from(helper));
        let helpers: Vec<_> = helpers.map(|helper| (helper, canvas.position(helper))).collect();
        let item = match &self.jobs {
            Jobs::Events(_) | Jobs::Executions => {
                canvas.make_room((x, y), 3, &graph.outputs(write).concat());
                ITEM
            }
            Jobs::ToolCalls { item, .. } => item,
        };
        let mut fields = self.claim_fields(beside.on_error);
        // Only in this order does n8n finish the upper branch, which has the write, before it begins the lower one.
        fields.extend((canvas.json["settings"]["executionOrder"] == "v1").then(|| ("canWait", "true".to_owned())));
        canvas.add(call(&beside.claim, &fields, item), (x, y));
        let states = &["new", "done", "unfinished"][..2 + usize::from(routes_unfinished)];
        let route = switch(&beside.route, &format!("$json.{FIELD}?.state ?? 'new'"), states);
        canvas.add(route, (x + STEP, y));
        let record = call(&beside.record, &self.record_fields(graph.get(write), beside), ITEM);
        canvas.add(record, (x + 3 * STEP, y));
        // It leaves room for the connection that passes it.
        canvas.edit(write, |node| node["position"] = json!([x + 2 * STEP, y - 96]));
        for (helper, (x, y)) in helpers {
            canvas.edit(helper, |node| node["position"] = json!([x + 2 * STEP, y]));
        }
    }

    pub(super) fn ids(&self) -> Option<&EventIds> {
        match &self.jobs {
            Jobs::Events(ids) => Some(ids),
            Jobs::Executions | Jobs::ToolCalls { .. } => None,
        }
    }

    fn claim_fields(&self, on_error: &str) -> Vec<(&'static str, String)> {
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
            Jobs::ToolCalls { item, is_served } => {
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
        fields.extend(
            self.safe_retries
                .map(|time| ("keyMinutes", (time.as_secs() / 60).to_string())),
        );
        fields.extend([
            ("onError", literal(on_error)),
            ("stuckMinutes", AGE_LIMIT_MINUTES.to_string()),
            ("run", "$runIndex".to_owned()),
        ]);
        fields
    }

    fn record_fields(&self, write: &Value, beside: &Beside) -> Vec<(&'static str, String)> {
        let (route, has_error_output) = (reference(&beside.route), typed(write).has_error_output());
        let mut failed = match has_error_output {
            true => vec![
                "$prevNode.outputIndex === 1".to_owned(),
                format!("($prevNode.outputIndex === 0 && {})", is_error(write)),
            ],
            false => vec![is_error(write)],
        };
        // A node that fails as a whole passes its input on as if it had succeeded. These catch their errors, and may return their input.
        if !matches!(service(write), "httpRequest" | "googleSheets" | "executeWorkflow") && !must_stop(write) {
            // Only an item from the claim has an `index`. n8n 2.41 evaluates `[$itemIndex]?.json` to nothing.
            failed.push(format!(
                "($input.item.index !== undefined && JSON.stringify($json) === JSON.stringify({route}.all(0).at($itemIndex)?.json))"
            ));
        }
        let results = format!("{}.all(0)", reference(name(write)));
        // Files are not stored, so items that have some go on at once.
        let has_files = or_null(&format!("{results}.some(item => item.binary)"));
        let is_awaited =
            format!("!$itemIndex && {route}.all(1).some(item => item.json.{FIELD}.job)\n    && !{has_files}");
        let is_alone = match has_error_output {
            true => format!("!$itemIndex && {}", or_null(&format!("{results}.length === 0"))),
            false => "true".to_owned(),
        };
        let error =
            "[$json?.error?.message, $json?.error, $json?.message].find(text => typeof text === 'string') ?? ''";
        let status = "$json?.error?.httpCode ?? $json?.error?.status ?? $json?.error?.statusCode ?? null";
        let mut fields = vec![
            ("step", literal("record")),
            ("write", literal(&self.job)),
            ("run", format!("$node[{}].runIndex", literal(&beside.claim))),
            ("onError", literal(beside.on_error)),
            ("isAwaited", is_awaited),
            ("failed", failed.join("\n    || ")),
            ("error", error.to_owned()),
            ("status", status.to_owned()),
            ("isAlone", is_alone),
            (
                "sent",
                format!("$itemIndex ? null : {route}.all(0).map(item => item.pairedItem.item)"),
            ),
            ("from", or_null(&format!("{route}.item.pairedItem.item"))),
        ];
        let flags = [
            ("retries", typed(write).retries()),
            ("comesOnce", matches!(self.jobs, Jobs::Executions)),
        ];
        let flags = flags.into_iter().filter(|(_, holds)| *holds);
        fields.extend(flags.map(|(name, _)| (name, "true".to_owned())));
        if let Some([field, value]) = &self.decline_field {
            let (field, value) = (literal(field), literal(value));
            fields.push((
                "isDeclined",
                format!("($json?.body ?? $json ?? {{}})[{field}] === {value}"),
            ));
        }
        if let Some(kept) = &self.kept {
            let names: Vec<_> = kept.iter().map(|field| literal(field)).collect();
            fields.push(("kept", format!("[{}]", names.join(", "))));
        }
        fields
    }
}

/// Lets Record get a write's errors before the owner's error branch, which may respond or end the execution.
fn record_errors_first(canvas: &mut Canvas, graph: &Graph, write: &str, record: &str) {
    let (_, top) = canvas.position(record);
    // n8n runs the upper node first, or in its older order the first connection.
    for next in graph.outputs(write).into_iter().skip(1).flatten() {
        let (x, y) = canvas.position(next);
        if y <= top {
            let (x, y) = canvas.place_below((x, top));
            canvas.edit(next, |node| node["position"] = json!([x, y]));
        }
    }
    canvas.connect(write, 1, record, 0);
    canvas.output(write, 1).rotate_right(1);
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
fn innermost_loop<'f>(graph: &'f Graph, write: &str) -> Option<&'f str> {
    let loops = graph
        .nodes
        .iter()
        .filter(|node| service(node) == "splitInBatches")
        .map(Node::name);
    let around: Vec<_> = loops.filter(|batches| graph.reaches(write, batches)).collect();
    graph.upstream(write).into_iter().find(|node| around.contains(node))
}
