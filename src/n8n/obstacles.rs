//! Removes one thing that kept an execution from its writes: by a seed if that helps, and else by replacing a node.

use serde_json::json;

use super::bundle::Member;
use super::change::{Change, ChangeKind};
use super::event::{item, merge};
use super::execution::Execution;
use super::flow::{Flow, continues, service, short_kind, text};
use super::fork::{is_fork, output_towards};
use super::mending::{fix_values, replace_ids};
use super::node_type::NodeTypes;
use super::plan::calls_workflow;
use super::store::Guards;

/// Lets a node that failed give its error as an item.
const GOES_ON: &str = "continueRegularOutput";

impl Member {
    /// Seeds what a node did not find. Returns whether there was such a node.
    pub(super) fn seed(&mut self, types: &NodeTypes, execution: &Execution) -> bool {
        let Self {
            flow,
            samples,
            aims,
            pins,
            ..
        } = self;
        let (guards, is_aim) = (Guards { flow, types }, |node: &str| aims.iter().any(|aim| aim == node));
        let ran = execution.runs.iter().map(|run| run.node.as_str());
        let mut empty: Vec<_> = ran
            .filter(|node| !execution.productive.contains(*node) && !pins.contains_key(*node))
            .collect();
        empty.sort_by_key(|node| execution.runs.iter().find(|run| run.node == *node).map(|run| run.from));
        empty.into_iter().any(|node| {
            let is_update = is_aim(node) && !execution.errors.contains_key(node);
            let misses_aim = flow
                .without_errors_from(node)
                .into_iter()
                .any(|next| is_aim(next) && !execution.ran(next));
            let is_needed = misses_aim && !(execution.has_written && guards.is_log(node));
            let is_wanted = is_update
                || is_needed
                || (execution.failed.is_some() && !guards.is_log(node) && !guards.reads_state(node));
            // What the run itself has written there is all that it expects.
            let start = |node: &str| {
                execution
                    .runs
                    .iter()
                    .filter(|run| run.node == node)
                    .map(|run| run.from)
                    .min()
            };
            let is_own = guards.is_log(node)
                && guards
                    .writers(node)
                    .any(|writer| start(writer).is_some() && start(writer) < start(node));
            is_wanted && !is_own && samples.let_find(guards, node, &is_aim)
        })
    }

    /// Replaces a node by its sample item.
    pub(super) fn stub(&mut self, types: &NodeTypes, node: &str, why: String) -> Change {
        let change = self.change(types, node, ChangeKind::Sampled(why));
        let mut sample = item(&self.flow, node, &|node| self.is_aim(node));
        // A node may take a whole item, as a loader of documents does, and skip an empty one.
        merge(&mut sample, json!({"text": "Text {run}"}));
        self.pins.insert(node.to_owned(), sample);
        change
    }

    /// Describes the replacement of a node, which must still be there.
    fn change(&self, types: &NodeTypes, node: &str, kind: ChangeKind) -> Change {
        Change {
            is_guard: Guards {
                flow: &self.flow,
                types,
            }
            .may_guard(node),
            ..Change::new(node, kind)
        }
    }

    fn is_write(&self, node: &str) -> bool {
        self.writes.iter().any(|write| write == node)
    }

    fn can_stub(&self, types: &NodeTypes, name: &str) -> bool {
        let has_tools = self.flow.helpers(name).into_iter().any(|helper| self.is_write(helper));
        let is_node = self.flow.node(name).is_some_and(|node| !types.is_trigger(node));
        is_node && !self.is_write(name) && !has_tools && !self.pins.contains_key(name)
    }

    fn force(&mut self, types: &NodeTypes, fork: &str, output: usize) -> Change {
        let change = self.change(types, fork, ChangeKind::Forced);
        self.flow.pass(fork, output);
        change
    }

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
                .min_by_key(|name| !self.can_stub(types, name))?
                .to_owned();
            let why = "it did not end".to_owned();
            return if self.can_stub(types, &busy) {
                Some(self.stub(types, &busy, why))
            } else {
                self.leave_out(types, &busy, why)
            };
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
        let failed = self
            .aims
            .iter()
            .find(is_hidden)
            .or(execution.failed.as_ref())
            .filter(|name| self.flow.node(name).is_some())?;
        let failed = &failed.clone();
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
        self.after_error(types, failed, error)
    }

    /// Returns whether a node before a write reads what that one writes.
    fn feeds_guard(&self, types: &NodeTypes, write: &str) -> bool {
        let guards = Guards {
            flow: &self.flow,
            types,
        };
        self.flow
            .names()
            .any(|reader| self.flow.leads(reader, write) && guards.writers(reader).any(|writer| writer == write))
    }

    fn leave_out(&mut self, types: &NodeTypes, name: &str, why: String) -> Option<Change> {
        let is_guard = self.feeds_guard(types, name);
        let node = self
            .flow
            .node_mut(name)
            .filter(|node| node["disabled"] != true && !types.is_trigger(node))?;
        node["disabled"] = json!(true);
        self.completed.remove(name);
        Some(Change {
            is_guard,
            ..Change::new(name, ChangeKind::LeftOut(why))
        })
    }

    /// Returns the nearest node before another that made its items and can be replaced.
    fn source_of(&self, types: &NodeTypes, name: &str) -> Option<&str> {
        let before = |name: &str| self.flow.before(name).into_iter().next();
        let mut chain = std::iter::successors(before(name), |name| before(name)).take(self.flow.nodes.len());
        let is_routing = |name: &&str| {
            self.flow.outputs(name).len() > 1
                || self
                    .flow
                    .node(name)
                    .is_some_and(|node| is_fork(node) || short_kind(node) == "noOp")
        };
        chain
            .find(|name| !is_routing(name))
            .filter(|name| self.can_stub(types, name))
    }

    fn after_error(&mut self, types: &NodeTypes, failed: &str, error: &str) -> Option<Change> {
        if error.contains("Not a valid") {
            let replaced = replace_ids(self.flow.node_mut(failed)?, types);
            if !replaced.is_empty() {
                return Some(Change::new(failed, ChangeKind::Filled(replaced)));
            }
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
        let source = self.source_of(types, root.as_deref().unwrap_or(failed));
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
        if !is_guard && !has_key && !self.calls.contains_key(failed) && fix_values(&mut node["parameters"], "") {
            return Some(Change::new(failed, ChangeKind::FixedValues(error.to_owned())));
        }
        (node["onError"], node["retryOnFail"]) = (json!(GOES_ON), json!(false));
        Some(Change {
            is_guard,
            ..Change::new(failed, ChangeKind::GoesOn(error.to_owned()))
        })
    }

    /// Takes an HTTP Request for a read if its mock did, as for a GraphQL query.
    pub(super) fn drop_reads(&mut self, execution: &Execution) {
        let is_read = |write: &String| {
            let is_request = self.flow.node(write).is_some_and(|node| {
                matches!(service(node), "httpRequest" | "toolHttpRequest" | "graphql")
                    && node["disabled"] != true
                    && !continues(node)
            });
            is_request
                && execution.ran(write)
                && !execution.errors.contains_key(write)
                && !execution.writers.contains(write)
        };
        let reads: Vec<_> = self.writes.iter().filter(|write| is_read(write)).cloned().collect();
        self.writes.retain(|write| !reads.contains(write));
        self.aims.retain(|aim| !reads.contains(aim));
    }

    /// Leads an execution on that ended well before its writes.
    pub(super) fn towards_writes(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        let misses_aim = |next: &&str| {
            !execution.ran(next)
                && self
                    .flow
                    .from(next)
                    .into_iter()
                    .any(|node| self.is_aim(node) && !execution.ran(node))
        };
        let mut last_first = execution.runs.clone();
        last_first.sort_by_key(|run| std::cmp::Reverse(run.from));
        let (name, missing) = last_first.into_iter().find_map(|run| {
            let error = self.flow.error_output(&run.node).unwrap_or(usize::MAX);
            let missing = self
                .flow
                .outputs(&run.node)
                .iter()
                .take(error)
                .position(|output| output.iter().any(misses_aim))?;
            let node = self.flow.node(&run.node)?;
            let is_empty = execution.items[&run.node].get(missing).is_none_or(|items| *items == 0);
            let is_stuck =
                is_fork(node) || (is_empty && short_kind(node) != "splitInBatches" && self.can_stub(types, &run.node));
            is_stuck.then_some((run.node, missing))
        })?;
        Some(match self.flow.node(&name).is_some_and(is_fork) {
            true => {
                let output = output_towards(&self.flow, &name, &|node| self.is_aim(node) && !execution.ran(node));
                self.force(types, &name, output.unwrap_or(missing))
            }
            false => self.stub(types, &name, "it found nothing".to_owned()),
        })
    }
}

/// Returns the agent, chain or store for which a model, a tool or a loader works.
fn root_of<'f>(flow: &'f Flow, helper: &str) -> Option<&'f str> {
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
