//! The nodes beside a write. Claim takes its job, Route lets only a new job through, and Record stores the outcome. Stop fails the
//! execution, and leads back to Claim for n8n's Retry button. A list goes through all that in a loop, one item at a time.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use super::calls::must_stop;
use super::canvas::{Canvas, Point, STEP, node};
use super::event_id::EventIds;
use super::expressions::{reference, with_item, with_reference};
use super::groups::{self, Group};
use super::lists::innermost_loop;
use super::parameters::{stop, switch};
use super::response::{self, Unfinished};
use super::scripts::{self, code_node};
use super::values::Checked;
use crate::n8n::model::{FIELD, Graph, STOP_MESSAGE, is_claim_node};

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
    /// The path and the values by which a response without an error says that a payment was declined.
    pub(super) decline_field: Option<Vec<String>>,
    /// The fields of its result that are stored, or `None` for all.
    pub(super) kept: Option<BTreeSet<String>>,
}

/// What one job is.
#[derive(Debug)]
pub(super) enum Jobs {
    /// One write for an event, a row or an item of a list.
    Events(EventIds, Checked),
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
pub(super) struct Beside {
    pub(super) claim: String,
    pub(super) route: String,
    pub(super) record: String,
    pub(super) stop: String,
    /// The Loop Over Items for a list.
    pub(super) list: Option<String>,
    pub(super) on_error: &'static str,
}

/// Adds nodes from left to right.
struct Row<'c> {
    canvas: &'c mut Canvas,
    next: Point,
    /// The names of all nodes that it has added.
    added: Vec<String>,
}

impl Row<'_> {
    fn add(&mut self, node: Value) -> String {
        let place = self.next;
        self.next.0 += STEP;
        self.add_at(node, place)
    }

    fn add_below(&mut self, node: Value, above: &str) -> String {
        self.add_at(node, self.canvas.place_below(self.canvas.position(above)))
    }

    fn add_at(&mut self, mut node: Value, place: Point) -> String {
        let name = self.canvas.free_name(node["name"].as_str().unwrap_or_default());
        node["name"] = json!(name);
        self.canvas.add(node, place);
        self.added.push(name.clone());
        name
    }
}

/// Returns a Switch by what the claim logic has put in an item. The first output is for an item that has nothing of it.
fn by_state(name: &str, states: &[&str]) -> Value {
    switch(name, &format!("$json.{FIELD}?.state ?? '{}'", states[0]), states)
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

    pub(super) fn ids(&self) -> Option<&EventIds> {
        match &self.jobs {
            Jobs::Events(ids, _) => Some(ids),
            Jobs::Executions | Jobs::ToolCalls { .. } => None,
        }
    }

    pub(super) fn add_to(&self, canvas: &mut Canvas) {
        let (write, graph) = (self.write.as_str(), Graph::new("", &canvas.json));
        let [claim, route, record, stop, each] =
            ["Claim", "Route", "Record", "Stop", "Each"].map(|verb| canvas.free_name(&format!("{verb} {write}")));
        let beside = Beside {
            claim,
            route,
            record,
            stop,
            list: self.ids().is_some_and(EventIds::is_list).then_some(each),
            on_error: match graph.get(write) {
                own if own.has_error_output() => "continueErrorOutput",
                own if own.continues_on_error() => "continueRegularOutput",
                _ => "stopWorkflow",
            },
        };
        canvas.redirect(write, beside.list.as_ref().unwrap_or(&beside.claim), |_, _| true);
        let next = std::mem::take(canvas.output(write, 0));
        let start = canvas.position(write);
        let mut row = Row {
            canvas,
            next: start,
            added: Vec::new(),
        };
        let (exit, groups) = match self.ids() {
            Some(ids) => self.add_for_events(&mut row, &graph, &beside, ids),
            None => self.add_without_repeats(&mut row, &graph, &beside),
        };
        let Row { canvas, added, .. } = row;
        *canvas.output(&exit, 0) = next;
        self.rewrite_references(canvas, &graph, &beside, &exit);
        if groups.len() == 1 && self.ids().is_some() && graph.helpers(write).is_empty() {
            groups::align(canvas, &Graph::new("", &canvas.json), &added);
        }
        groups::add(canvas, &added, groups);
    }

    /// Adds the nodes for a job that never comes again. Returns the last of them, and their groups.
    fn add_without_repeats(&self, row: &mut Row<'_>, graph: &Graph, beside: &Beside) -> (String, Vec<Group>) {
        let (write, is_tool) = (self.write.as_str(), matches!(self.jobs, Jobs::ToolCalls { .. }));
        if !is_tool {
            row.canvas.make_room(row.next, 3, &graph.outputs(write).concat());
        }
        row.add(self.claim_node(beside));
        row.add(by_state(&beside.route, &["new"]));
        self.add_write(row, graph, beside);
        row.canvas.chain(&[&beside.claim, &beside.route, write]);
        if is_tool {
            row.add_below(stop(&beside.stop, STOP_MESSAGE), &beside.record);
            self.stop_after_record(row.canvas, graph, beside);
        }
        (beside.record.clone(), vec![self.group("once", row.added.clone())])
    }

    /// Adds the nodes for a job that may come again. Returns the last of them, and their groups.
    fn add_for_events(
        &self,
        row: &mut Row<'_>,
        graph: &Graph,
        beside: &Beside,
        ids: &EventIds,
    ) -> (String, Vec<Group>) {
        let (write, own) = (self.write.as_str(), graph.get(&self.write));
        let unfinished = match innermost_loop(graph, write).filter(|_| ids.are_per_item()) {
            // A row in review must not hold up the rows behind it.
            Some(batches) => Unfinished::NextBatch(batches),
            None if beside.list.is_some() && ids.are_rows() => Unfinished::Skip,
            None => match response::for_unfinished(graph, write) {
                // The loop would end there, and nobody would learn of the items behind it.
                Unfinished::Skip if innermost_loop(graph, write).is_some() => Unfinished::Fail,
                usual => usual,
            },
        };
        // A group has one way out. A write with further connections stays between two groups, and Check takes the dead ends off Route.
        let stays_outside = beside.list.is_none() && (own.has_error_output() || !graph.helpers(write).is_empty());
        let columns = 4 + i64::from(stays_outside) + 3 * i64::from(beside.list.is_some());
        row.canvas.make_room(row.next, columns, &graph.outputs(write).concat());
        if let Some(each) = &beside.list {
            let options = json!({"reset": format!("={{{{ !$json?.{FIELD}?.state }}}}")});
            row.add(node(
                each,
                "splitInBatches",
                3.0,
                &json!({"batchSize": 1, "options": options}),
            ));
            row.canvas.connect(each, 1, &beside.claim, 0);
        }
        let mut claim = self.claim_node(beside);
        if own["executeOnce"] == true {
            claim["executeOnce"] = json!(true);
        }
        row.add(claim);
        let goes_on = match unfinished {
            Unfinished::NextBatch(_) => true,
            _ => beside.list.is_some() && ids.are_rows(),
        };
        let is_dead_end = matches!(unfinished, Unfinished::Respond | Unfinished::Fail);
        let dead_ends = &["failed", "unfinished"][..1 + usize::from(is_dead_end)];
        let mut routes = ["new", "done", "unfinished"][..2 + usize::from(goes_on)].to_vec();
        // The node that has the dead ends, and the output of the first.
        let (fork, failed) = if stays_outside {
            let state = format!("{dead_ends:?}.find(state => state === $json.{FIELD}?.state) ?? 'go on'");
            let check = row.add(switch(
                &format!("Check {write}"),
                &state,
                &[&["go on"], dead_ends].concat(),
            ));
            row.canvas.chain(&[&beside.claim, &check, &beside.route]);
            (check, 1)
        } else {
            row.canvas.connect(&beside.claim, 0, &beside.route, 0);
            routes.extend(dead_ends);
            (beside.route.clone(), routes.len() - dead_ends.len())
        };
        row.add(by_state(&beside.route, &routes));
        row.add_below(
            code_node(&beside.stop, scripts::STOP, &[("claim", &beside.claim)]),
            &fork,
        );
        row.canvas.connect(&beside.stop, 0, &beside.claim, 0);
        row.canvas
            .connect(&fork, failed, beside.list.as_ref().unwrap_or(&beside.stop), 0);
        if unfinished == Unfinished::Respond {
            let respond = row.add_below(response::unavailable(&format!("Unfinished {write}")), &fork);
            row.canvas.connect(&fork, failed + 1, &respond, 0);
        } else if unfinished == Unfinished::Fail {
            row.canvas.connect(&fork, failed + 1, &beside.stop, 0);
        }
        let before = row.added.len();
        self.add_write(row, graph, beside);
        row.canvas.connect(&beside.route, 0, write, 0);
        row.canvas
            .connect(&beside.route, 1, beside.list.as_ref().unwrap_or(&beside.record), 0);
        if own.has_error_output() {
            record_errors_first(row.canvas, graph, write, &beside.record);
        } else if !must_stop(own) && (beside.list.is_some() || !own.continues_on_error()) {
            self.stop_after_record(row.canvas, graph, beside);
        }
        let last = match &beside.list {
            Some(each) => self.end_list(row, beside, each),
            None => beside.record.clone(),
        };
        let result = format!("Result {write}");
        let result = match unfinished {
            Unfinished::NextBatch(batches) if !stays_outside => {
                let result = row.add(by_state(&result, &["done", "unfinished"]));
                row.canvas.connect(&beside.route, 2, &result, 0);
                row.canvas.connect(&result, 1, batches, 0);
                result
            }
            _ => row.add(node(&result, "noOp", 1.0, &json!({}))),
        };
        match (unfinished, &beside.list) {
            (Unfinished::NextBatch(batches), _) if stays_outside => row.canvas.connect(&beside.route, 2, batches, 0),
            (Unfinished::Skip, Some(each)) if goes_on => row.canvas.connect(&beside.route, 2, each, 0),
            _ => {}
        }
        row.canvas.connect(&last, 0, &result, 0);
        let groups = match stays_outside {
            true => vec![
                self.group("claim", row.added[..before].to_vec()),
                self.group("record", row.added[before + 1..].to_vec()),
            ],
            false => vec![self.group("once", row.added.clone())],
        };
        (result, groups)
    }

    /// Moves the write into the row, and adds Record behind it.
    fn add_write(&self, row: &mut Row<'_>, graph: &Graph, beside: &Beside) {
        let write = self.write.as_str();
        let ((x, y), (old_x, _)) = (row.next, row.canvas.position(write));
        let helpers = graph.helpers(write).into_iter();
        for helper in helpers.flat_map(|helper| graph.reachable_from(helper)) {
            let [left, top] = [0, 1].map(|axis| graph.get(helper)["position"][axis].as_i64().unwrap_or_default());
            row.canvas
                .edit(helper, |node| node["position"] = json!([left + x - old_x, top]));
        }
        // It leaves room for the connection that passes it.
        row.canvas.edit(write, |node| node["position"] = json!([x, y - 96]));
        row.next.0 += STEP;
        row.added.push(write.to_owned());
        row.add(self.record_node(graph.get(write), beside));
        row.canvas.connect(write, 0, &beside.record, 0);
    }

    /// Lets a failure of the write be recorded, and then end the execution.
    fn stop_after_record(&self, canvas: &mut Canvas, graph: &Graph, beside: &Beside) {
        if !graph.get(&self.write).continues_on_error() {
            canvas.edit(&self.write, |node| node["onError"] = json!("continueRegularOutput"));
        }
        // If the claim logic failed in its place, the error workflow would run for both executions.
        canvas.edit(&beside.record, |node| node["onError"] = json!("continueErrorOutput"));
        canvas.connect(&beside.record, 1, &beside.stop, 0);
    }

    /// Closes the loop of a list, and adds what follows its last item. Returns the node that gives its results.
    fn end_list(&self, row: &mut Row<'_>, beside: &Beside, each: &str) -> String {
        let write = self.write.as_str();
        // Without an item, the loop would end early.
        row.canvas.edit(write, |node| node["alwaysOutputData"] = json!(true));
        let collect = row.add(code_node(&format!("Collect {write}"), scripts::COLLECT, &[]));
        let sort = row.add(by_state(&format!("Sort {write}"), &["done", "failed"]));
        // As the lower branch, it runs after the finished rows have gone on.
        let stop = code_node(
            &format!("Stop list {write}"),
            scripts::STOP,
            &[("claim", &beside.claim)],
        );
        let stop = row.add_below(stop, &sort);
        row.canvas.chain(&[&beside.record, each, &collect, &sort]);
        row.canvas.connect(&sort, 1, &stop, 0);
        row.canvas.connect(&stop, 0, each, 0);
        sort
    }

    fn group(&self, what: &str, nodes: Vec<String>) -> Group {
        Group {
            name: format!("{} ({what})", self.write),
            description: "Added by ackdrop fix. A claim in a table keeps this write from being made twice.",
            nodes,
        }
    }

    fn rewrite_references(&self, canvas: &mut Canvas, graph: &Graph, beside: &Beside, exit: &str) {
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
        canvas.rewrite(is_reader, |text| with_reference(text, write, exit));
        let Some(ids) = self.ids().filter(|_| beside.list.is_some()) else {
            return;
        };
        // `$node[…]` goes by position. But the write gets one item at a time, and rows may be held back behind it.
        let works_for_write = |node: &str| node == write || graph.root_of(node) == Some(write);
        for source in graph.upstream(write) {
            let (item, is_of_list) = (format!("{}.item", reference(source)), ids.has_several(graph, source));
            let is_meant = |node: &str| is_of_list && (works_for_write(node) || (ids.are_rows() && is_reader(node)));
            canvas.rewrite(is_meant, |text| with_item(text, source, &item));
        }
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
