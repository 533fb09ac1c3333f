//! Leads an execution on that did not fail: it found nothing, took another branch, or asked what no mock knows.

use super::bundle::Member;
use super::change::Change;
use super::execution::Execution;
use super::flow::{Flow, continues, service, short_kind};
use super::fork::{is_fork, output_towards};
use super::node_type::{NodeTypes, asks_model};
use super::store::{Guards, access};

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
            // A guard that found nothing has done its part once its fork has sent the item on towards a write.
            let has_passed = guards.is_log(node)
                && guards.fork_on(node).is_some_and(|fork| {
                    let counts = execution.items.get(fork).into_iter().flatten();
                    let mut taken = flow
                        .outputs(fork)
                        .into_iter()
                        .zip(counts)
                        .filter(|(_, count)| **count > 0)
                        .flat_map(|(next, _)| next);
                    taken.any(|next| flow.from(next).into_iter().any(is_aim) && !is_loop(flow, next))
                });
            is_wanted && !is_own && !has_passed && samples.let_find(guards, node, &is_aim)
        })
    }

    /// Replaces a read whose mock did not understand it, unless it may be a guard that matters.
    pub(super) fn after_unmodelled(
        &mut self,
        types: &NodeTypes,
        execution: &Execution,
        runs_again: bool,
    ) -> Option<Change> {
        let guards = Guards {
            flow: &self.flow,
            types,
        };
        let only_reads = |name: &&String| {
            let calls = |node| access(types, node).reads || service(node) == "httpRequest";
            let reads = |node| asks_model(node) || (calls(node) && !execution.writers.contains(*name));
            self.flow.node(name).is_some_and(reads) && !self.flow.before(name).is_empty()
        };
        let is_free = |node: &&String| self.can_stub(types, node) && !(runs_again && guards.may_guard(node));
        let node = execution.unmodelled.iter().filter(only_reads).find(is_free)?;
        Some(self.stub(types, node, "its mock does not understand its call".to_owned()))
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
        self.queries.extend(reads);
    }

    /// Leads an execution on that ended well before its writes.
    pub(super) fn towards_writes(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        let idle = self
            .aims
            .iter()
            .filter(|aim| execution.ran(aim) && !execution.writers.contains(*aim));
        let helpers: Vec<String> = idle.flat_map(|aim| self.flow.helpers(aim)).map(str::to_owned).collect();
        for helper in helpers {
            if let Some(kind) = self.usable_input(&helper, "it found nothing to load") {
                return Some(Change::new(&helper, kind));
            }
        }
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
        // A guard may let a sample pass, and then need not be replaced.
        if let Some(source) = self.empty_source(types, execution, &name, false).map(str::to_owned) {
            return Some(self.stub(types, &source, "its mock gave nothing to work on".to_owned()));
        }
        Some(match self.flow.node(&name).is_some_and(is_fork) {
            true => {
                let output = output_towards(&self.flow, &name, &|node| self.is_aim(node) && !execution.ran(node));
                self.force(types, &name, output.unwrap_or(missing))
            }
            false => self.stub(types, &name, "it found nothing".to_owned()),
        })
    }
}

fn is_loop(flow: &Flow, node: &str) -> bool {
    flow.node(node).is_some_and(|node| short_kind(node) == "splitInBatches")
}
