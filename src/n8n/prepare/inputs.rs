//! The event and the stored rows of a run as one JSON value, so that they can be changed between two deliveries.

use serde_json::{Value, json};

use super::bundle::Bundle;
use super::seeds::{NodeRows, conditions};
use super::values::with_run;
use super::working_copy::WorkingCopy;

impl Bundle {
    /// Returns `event`, and under `rows` a list for each node that reads stored rows. A row lacks the columns by which its node finds it.
    pub(crate) fn inputs(&self) -> Value {
        let mut lists = json!({});
        for copy in &self.copies {
            for (name, _) in copy.samples.counts() {
                let node = copy.graph.get(name);
                if !self.types.is_trigger(node) && self.types.reads(node) {
                    let found = copy.samples.found_by(name).iter();
                    lists[list_name(copy, name)] = found.flat_map(rows_without_filter).collect();
                }
            }
        }
        json!({"event": self.triggers[0].event, "rows": lists})
    }

    /// Returns what the nodes should find with these lists in place of their own. Their filters stay those of the run with this number.
    pub(crate) fn node_rows_with(&self, lists: &Value, run_id: &str) -> Vec<NodeRows> {
        let event = self.triggers[0].event.to_string();
        let mut all = Vec::new();
        for copy in &self.copies {
            let mut samples = copy.samples.clone();
            for (name, found) in samples.found_mut() {
                let mut changed = lists[list_name(copy, name)].as_array().into_iter().flatten();
                for row in found.iter_mut().flat_map(|one| &mut one.rows) {
                    for cell in row.values_mut().filter(|cell| !names_other_row(cell, &event)) {
                        *cell = with_run(cell, run_id);
                    }
                    row.extend(changed.next().and_then(Value::as_object).cloned().unwrap_or_default());
                }
            }
            all.extend(samples.node_rows(&copy.graph));
        }
        for NodeRows { node, .. } in &mut all {
            *node.parameters_mut() = with_run(node.parameters(), run_id);
        }
        all
    }
}

/// A repair has the workflows and nodes of its original, so both give a list the same name.
fn list_name(copy: &WorkingCopy, node: &str) -> String {
    format!("{} {node}", copy.workflow)
}

fn rows_without_filter(found: &NodeRows) -> impl Iterator<Item = Value> {
    let filter = conditions(&found.node);
    found.rows.iter().cloned().map(move |mut row| {
        row.retain(|column, _| !filter.contains_key(column));
        Value::Object(row)
    })
}

/// Returns whether a cell has an id from a row of another list, and so must follow that row. Such an id has a digit behind the run.
fn names_other_row(cell: &Value, event: &str) -> bool {
    let text = cell.as_str().unwrap_or_default();
    let behind = text.split_once("{run}").map_or("", |(_, behind)| behind);
    behind.starts_with(|c: char| c.is_ascii_digit()) && !event.contains(text)
}
