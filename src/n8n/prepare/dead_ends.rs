//! Handles executions that succeed without reaching a write: a node found nothing, a fork took another branch, or a mock did not
//! understand a call.

use std::cmp::Reverse;

use super::working_copy::WorkingCopy;
use crate::n8n::analysis::{Guards, access, is_fork, output_towards};
use crate::n8n::model::{Change, Execution, NodeTypes, asks_model};

impl WorkingCopy {
    /// Seeds what the first suitable node did not find. Returns whether there was such a node.
    pub(crate) fn seed(&mut self, types: &NodeTypes, execution: &Execution) -> bool {
        let mut empty: Vec<_> = execution.runs.iter().map(|run| run.node.as_str()).collect();
        empty.retain(|node| !execution.productive.contains(*node) && !self.stubs.contains_key(*node));
        empty.sort_by_key(|node| execution.runs.iter().find(|run| run.node == *node).map(|run| run.from));
        for node in empty {
            if !self.should_find_something(types, execution, node) {
                continue;
            }
            let guards = Guards {
                graph: &self.graph,
                types,
            };
            if self.samples.let_find(guards, node, &|node| {
                self.target_writes.iter().any(|target| target == node)
            }) {
                return true;
            }
        }
        false
    }

    fn should_find_something(&self, types: &NodeTypes, execution: &Execution, node: &str) -> bool {
        let guards = self.guards(types);
        let is_update = self.is_target(node) && !execution.errors.contains_key(node);
        let mut behind = self.graph.reachable_without_errors(node).into_iter();
        let blocks_target = behind.any(|next| self.is_target(next) && !execution.ran(next));
        if !guards.is_log(node) {
            return is_update || blocks_target || (execution.failed.is_some() && !guards.reads_state(node));
        }
        // In a log, a node may expect only what the run itself has written there.
        let mut starts = guards.writers(node).filter_map(|writer| execution.start_of(writer));
        let follows_own_write = starts.any(|start| Some(start) < execution.start_of(node));
        // A guard that found nothing has done its part once its fork has sent the item on towards a write.
        let has_let_pass = guards
            .fork_on(node)
            .is_some_and(|fork| self.has_sent_towards_target(execution, fork));
        (is_update || (blocks_target && !execution.has_written)) && !follows_own_write && !has_let_pass
    }

    fn has_sent_towards_target(&self, execution: &Execution, fork: &str) -> bool {
        let counts = execution.items.get(fork).into_iter().flatten();
        let taken = self
            .graph
            .outputs(fork)
            .into_iter()
            .zip(counts)
            .filter(|(_, count)| **count > 0);
        let mut next = taken
            .flat_map(|(next, _)| next)
            .filter(|next| !self.graph.get(next).is("splitInBatches"));
        next.any(|next| {
            self.graph
                .reachable_from(next)
                .into_iter()
                .any(|node| self.is_target(node))
        })
    }

    /// Stubs a read whose mock did not understand it, unless it may be a guard that matters.
    pub(crate) fn after_unmodelled(
        &mut self,
        types: &NodeTypes,
        execution: &Execution,
        runs_again: bool,
    ) -> Option<Change> {
        let name = execution.unmodelled.iter().find(|name| {
            let node = self.graph.get(name);
            let may_read = access(types, node).reads || node.service() == "httpRequest";
            let only_reads = asks_model(node) || (may_read && !execution.writers.contains(*name));
            only_reads
                && !self.graph.before(name).is_empty()
                && self.can_stub(types, name)
                && !(runs_again && self.guards(types).may_guard(name))
        })?;
        Some(self.stub(types, name, "its mock does not understand its call"))
    }

    /// Takes a request for a read if its mock did, as for a GraphQL query.
    pub(crate) fn drop_reads(&mut self, execution: &Execution) {
        let is_read = |write: &mut String| {
            let node = self.graph.get(write);
            let is_request = node.row().request || node.service() == "graphql";
            let has_succeeded =
                execution.ran(write) && !execution.errors.contains_key(write) && !node.continues_on_error();
            is_request && !node.is_disabled() && has_succeeded && !execution.writers.contains(write)
        };
        self.queries.extend(self.writes.extract_if(.., is_read));
        self.target_writes.retain(|target| !self.queries.contains(target));
    }

    /// Changes the node at which an execution turned away from the target writes.
    pub(crate) fn towards_writes(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        let idle = self
            .target_writes
            .iter()
            .filter(|write| execution.ran(write) && !execution.writers.contains(*write));
        let helpers: Vec<String> = idle
            .flat_map(|write| self.graph.helpers(write))
            .map(str::to_owned)
            .collect();
        if let Some(change) = helpers
            .iter()
            .find_map(|helper| self.use_plain_loader(helper, "it found nothing to load"))
        {
            return Some(change);
        }
        let mut last_first: Vec<_> = execution.runs.iter().collect();
        last_first.sort_by_key(|run| Reverse(run.from));
        let (name, missed) = last_first
            .iter()
            .find_map(|run| Some((&run.node, self.missed_output(types, execution, &run.node)?)))?;
        // A guard may let a sample pass, and then need not be replaced.
        let mut sources = self.empty_sources(types, execution, name).into_iter();
        if let Some(source) = sources.find(|source| !self.guards(types).may_guard(source)) {
            return Some(self.stub(types, &source, "its mock gave nothing to work on"));
        }
        if !is_fork(self.graph.get(name)) {
            return Some(self.stub(types, name, "it found nothing"));
        }
        let output = output_towards(&self.graph, name, &|node| self.is_target(node) && !execution.ran(node));
        Some(self.force(types, name, output.unwrap_or(missed)))
    }

    /// Returns the output behind which a target write did not run, if the node is a fork or gave no item there.
    fn missed_output(&self, types: &NodeTypes, execution: &Execution, name: &str) -> Option<usize> {
        let misses_target = |next: &&str| {
            let mut behind = self.graph.reachable_from(next).into_iter();
            !execution.ran(next) && behind.any(|node| self.is_target(node) && !execution.ran(node))
        };
        let mut outputs = self.graph.outputs(name);
        outputs.truncate(self.graph.error_output(name).unwrap_or(usize::MAX));
        let missed = outputs.iter().position(|output| output.iter().any(misses_target))?;
        let node = self.graph.node(name)?;
        let is_empty = execution.items[name].get(missed).is_none_or(|items| *items == 0);
        (is_fork(node) || (is_empty && !node.is("splitInBatches") && self.can_stub(types, name))).then_some(missed)
    }
}
