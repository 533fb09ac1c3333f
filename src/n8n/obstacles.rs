//! Removes one thing that made an execution fail, hang or wait before its writes.

use serde_json::json;

use super::bundle::Member;
use super::change::{Change, ChangeKind};
use super::claims::{is_claim, is_claim_node, is_record, uses_claims};
use super::event::item;
use super::execution::Execution;
use super::flow::{Flow, continues, service, short_kind, text};
use super::fork::{is_fork, output_towards};
use super::node_type::NodeTypes;
use super::parameters::{accept_any_value, fix_values, replace_ids};
use super::plan::calls_workflow;

/// Lets a node that failed give its error as an item.
const GOES_ON: &str = "continueRegularOutput";

impl Member {
    /// Mends what made an execution fail, hang or wait.
    pub(super) fn after_failure(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        if execution.stopped.is_some() {
            if let Some((fork, output)) = exit_of_loop(&self.flow, execution) {
                return Some(self.force(types, &fork, output));
            }
            // Or a node never ends, because it asks for one page after the other.
            let is_busy = |name: &&str| {
                !execution.ran(name)
                    && self.flow.before(name).into_iter().any(|node| {
                        execution
                            .items
                            .get(node)
                            .is_some_and(|items| items.iter().any(|count| *count > 0))
                    })
            };
            let busy = self
                .flow
                .names()
                .filter(is_busy)
                .filter(|name| {
                    !self
                        .flow
                        .node(name)
                        .is_some_and(|node| uses_claims(node) || is_claim_node(node))
                })
                .min_by_key(|name| !self.can_stub(types, name))?
                .to_owned();
            let why = "it did not end".to_owned();
            if let Some(change) = self.use_mocked_model(types, &busy, "its node did not end") {
                return Some(change);
            }
            return if self.can_stub(types, &busy) {
                Some(self.stub(types, &busy, why))
            } else {
                self.leave_out(types, &busy, why)
            };
        }
        // It may ask for an approval again and again.
        if let Some((fork, output)) = execution
            .waiting
            .as_ref()
            .and_then(|_| exit_of_loop(&self.flow, execution))
        {
            return Some(self.force(types, &fork, output));
        }
        if let Some(waiting) = execution.waiting.as_ref().filter(|name| self.can_stub(types, name)) {
            return Some(self.stub(
                types,
                waiting,
                "it waits for a person or for another workflow".to_owned(),
            ));
        }
        // A write that goes on after its error would leave only the workflow's way for failures to be drilled.
        let is_hidden = |aim: &&String| {
            let is_mended = self.changes.iter().any(|change| {
                change.node == **aim
                    && matches!(
                        change.kind,
                        ChangeKind::GoesOn(_) | ChangeKind::LeftOut(_) | ChangeKind::Completed(_)
                    )
            });
            execution.errors.contains_key(*aim)
                && !execution.writers.contains(*aim)
                && !is_mended
                && self.flow.node(aim).is_some_and(continues)
                && !self.calls.contains_key(*aim)
        };
        // The nodes behind a read that goes on after its error would get that error in place of their items.
        let is_lost_read = |node: &&String| {
            let reads = self
                .flow
                .node(node)
                .is_some_and(|json| continues(json) && (types.reads(json) || service(json) == "rssFeedRead"));
            reads && self.can_stub(types, node) && !self.change(types, node, ChangeKind::Forced).is_guard
        };
        if let Some((node, error)) = execution.errors.iter().find(|(node, _)| is_lost_read(node)) {
            return Some(self.stub(types, node, format!("it failed: {error}")));
        }
        let failed = self
            .aims
            .iter()
            .find(is_hidden)
            .or(execution.failed.as_ref())
            .filter(|name| self.flow.node(name).is_some())?;
        let failed = &match self.flow.node(failed)? {
            node if is_claim(node) => return None,
            // It passes on the error of its write.
            node if is_record(node) => (*self.flow.before(failed).first()?).to_owned(),
            _ => failed.clone(),
        };
        let error = execution.errors.get(failed).map_or("", String::as_str);
        let is_plain = self.flow.node(failed).is_some_and(|node| node["retryOnFail"] != true)
            && root_of(&self.flow, failed).is_none();
        if is_plain
            && execution.writers.contains(failed)
            && self.is_write(failed)
            && !self.calls.contains_key(failed)
            && !self.completed.contains_key(failed)
        {
            self.completed
                .insert(failed.clone(), item(&self.flow, failed, &|node| self.is_aim(node)));
            return Some(Change::new(failed, ChangeKind::Completed(error.to_owned())));
        }
        self.after_error(types, execution, failed, error)
    }

    fn after_error(&mut self, types: &NodeTypes, execution: &Execution, failed: &str, error: &str) -> Option<Change> {
        if error.contains("Not a valid") {
            let replaced = replace_ids(self.flow.node_mut(failed)?, types);
            if !replaced.is_empty() {
                return Some(Change::new(failed, ChangeKind::Filled(replaced)));
            }
        }
        if let Some(column) = accept_any_value(self.flow.node_mut(failed)?, error) {
            return Some(Change::new(failed, ChangeKind::Unchecked(column)));
        }
        let usable = match () {
            () if error.contains("Mime type doesn't match") => json!({"loader": "textLoader"}),
            () if error.contains("No prompt specified") => {
                json!({"promptType": "define", "text": "={{ JSON.stringify($json) }}"})
            }
            () => json!({}),
        };
        let parameters = &mut self.flow.node_mut(failed)?["parameters"];
        let other: Vec<_> = usable
            .as_object()?
            .iter()
            .filter(|(name, value)| parameters[*name] != **value)
            .collect();
        if !other.is_empty() {
            other
                .iter()
                .for_each(|(name, value)| parameters[*name] = (*value).clone());
            return Some(Change::new(
                failed,
                ChangeKind::Filled(other.iter().map(|(name, _)| (*name).clone()).collect()),
            ));
        }
        if let Some(kind) = self.usable_input(failed, error) {
            return Some(Change::new(failed, kind));
        }
        let root = root_of(&self.flow, failed).unwrap_or(failed).to_owned();
        if let Some(change) = self.use_mocked_model(types, &root, &format!("its node failed: {error}")) {
            return Some(change);
        }
        let node = self.flow.node(failed)?;
        // What a tool or a loader of files gets, its agent or store was given.
        let root = root_of(&self.flow, failed).map(str::to_owned);
        let is_tool = self.flow.connections[failed]["ai_tool"].is_array();
        if calls_workflow(node) && !self.calls.contains_key(failed) && !is_tool {
            let why = format!("the workflow {} was not given", text(&node["parameters"]["workflowId"]));
            return Some(self.stub(types, failed, why));
        }
        if is_fork(node) {
            let output = output_towards(&self.flow, failed, &|node| self.is_aim(node));
            return Some(self.force(types, failed, output.unwrap_or_default()));
        }
        if short_kind(node) == "stopAndError" {
            let fork = self
                .flow
                .before(failed)
                .into_iter()
                .find(|name| self.flow.node(name).is_some_and(is_fork))?
                .to_owned();
            let output = self
                .flow
                .outputs(&fork)
                .iter()
                .position(|next| !next.contains(&failed))
                .unwrap_or(1);
            return Some(self.force(types, &fork, output));
        }
        if let Some(own) = Some(root.as_deref().unwrap_or(failed)).filter(|name| self.can_stub(types, name)) {
            return Some(self.stub(types, own, format!("it failed: {error}")));
        }
        let is_checked = error.contains("has issues") || error.contains("have issues");
        // A write may fail because of what it was given. Then it gets all that it reads.
        let own = root.as_deref().unwrap_or(failed);
        let source = self
            .empty_source(types, execution, own, true)
            .or_else(|| self.source_of(types, own));
        if let Some(source) = source.filter(|_| !is_checked && !is_tool).map(str::to_owned) {
            return Some(self.stub(
                types,
                &source,
                format!("\"{failed}\" could not use what it gave: {error}"),
            ));
        }
        if !self.is_write(failed)
            || is_checked
            || self
                .changes
                .iter()
                .any(|change| change.node == failed && matches!(change.kind, ChangeKind::GoesOn(_)))
            || self.completed.contains_key(failed)
        {
            return self.leave_out(types, failed, format!("it failed: {error}"));
        }
        let is_guard = self.feeds_guard(types, failed);
        let node = self.flow.node_mut(failed)?;
        // A fixed value would make any key look stable, and would hide a record from its guard.
        let has_key = node["parameters"].to_string().to_lowercase().contains("idempoten");
        let service = service(node).to_owned();
        if !is_guard
            && !has_key
            && !self.calls.contains_key(failed)
            && fix_values(&mut node["parameters"], &service, "")
        {
            return Some(Change::new(failed, ChangeKind::FixedValues(error.to_owned())));
        }
        (node["onError"], node["retryOnFail"]) = (json!(GOES_ON), json!(false));
        Some(Change {
            is_guard,
            ..Change::new(failed, ChangeKind::GoesOn(error.to_owned()))
        })
    }
}

/// Returns the agent, chain or store for which a model, a tool or a loader works.
pub(super) fn root_of<'f>(flow: &'f Flow, helper: &str) -> Option<&'f str> {
    let above = |helper: &str| flow.names().find(|root| flow.helpers(root).contains(&helper));
    std::iter::successors(above(helper), |node| above(node))
        .take(flow.nodes.len())
        .last()
}

/// Returns a fork that sends items round in a circle, and its way out. What it waits for never comes from a service without a mock.
fn exit_of_loop(flow: &Flow, execution: &Execution) -> Option<(String, usize)> {
    execution.items.keys().find_map(|name| {
        let goes_round = |nodes: &Vec<&str>| nodes.iter().any(|node| flow.from(node).contains(name.as_str()));
        let outputs = flow.outputs(name);
        if !flow.node(name).is_some_and(is_fork) || !outputs.iter().any(goes_round) {
            return None;
        }
        // Inside a larger circle, all ways lead back. Then it is the one that was never taken.
        let leads_on = |nodes: &Vec<&str>| {
            !nodes.is_empty() && (!goes_round(nodes) || !nodes.iter().any(|node| execution.ran(node)))
        };
        Some((name.clone(), outputs.iter().position(leads_on)?))
    })
}
