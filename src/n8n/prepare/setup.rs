//! What follows from a run before the drill: one more seed, one more change, or the end of the setup.

use std::collections::BTreeMap;

use serde_json::Value;
use time::OffsetDateTime;

use super::bundle::Bundle;
use super::seeds::{Table, objects, tables};
use super::working_copy::WorkingCopy;
use crate::n8n::analysis::{Case, WorkflowSet, access};
use crate::n8n::model::{Execution, WorkflowSource};

/// What one setup run has shown.
#[derive(Debug, Default)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct SetupRun {
    pub(crate) run_id: String,
    /// The status of the response to the event.
    pub(crate) status: Option<u16>,
    /// The executions that the event caused, the trigger's first.
    pub(crate) executions: Vec<Execution>,
    pub(crate) sweeps: Vec<Execution>,
    pub(crate) next_tick: Option<Execution>,
    #[cfg_attr(test, serde(default))]
    pub(crate) called_by_next_tick: Vec<Execution>,
    /// When the calls of the next tick arrived that made the same changes as a call of the first.
    #[cfg_attr(test, serde(default))]
    pub(crate) repeated_writes: Vec<OffsetDateTime>,
    /// When the calls arrived that changed something. Asking a model changes nothing.
    pub(crate) writes: Vec<OffsetDateTime>,
    /// When the calls arrived that a mock did not understand.
    pub(crate) unmodelled: Vec<OffsetDateTime>,
}

/// How a setup has ended: with the status of the workflow's response, or with the reason why it does not reach its writes.
pub(crate) type SetupEnd = Result<Option<u16>, String>;

impl Bundle {
    /// Stubs the nodes whose server was not given. If the user allows no stubs, fails with what they need.
    pub(crate) fn stub_missing_servers(
        &mut self,
        workflows: &WorkflowSet,
        source: &WorkflowSource,
    ) -> Result<(), String> {
        let how = "Give its credential with --credentials FILE, as `n8n export:credentials --decrypted` writes it";
        let (types, mut missing) = (&self.types, Vec::new());
        for copy in &mut self.copies {
            for node in copy.graph.nodes.clone() {
                let Some(kind) = workflows.servers_of(&node).next() else {
                    continue;
                };
                let is_given = source.credentials.iter().any(|own| own["type"] == kind);
                if is_given || node.is_disabled() || types.is_trigger(&node) {
                    continue;
                }
                let why = format!("{} needs a server of the kind {kind}", node["name"]);
                let mut change = copy.stub(types, node.name(), &format!("{why}. {how}"));
                // An agent does not take items from its helpers, so a stub would not fit.
                if copy.graph.is_helper(node.name())
                    && let Some(helper) = copy.graph.node_mut(node.name())
                {
                    helper.set("disabled", true);
                    copy.stubs.remove(node.name());
                    change.is_guard = access(types, &node).writes;
                }
                copy.changes.push(change);
                missing.push(why);
            }
        }
        if missing.is_empty() || source.mends {
            Ok(())
        } else {
            Err(format!("{}. {how}", missing.join(", ")))
        }
    }

    /// Fails if a node was replaced that should write to a server of the user's, because watched data would then lack its write.
    pub(crate) fn check_data_writes(&self, workflows: &WorkflowSet, source: &WorkflowSource) -> Result<(), String> {
        let is_given = |kind: String| source.credentials.iter().any(|own| own["type"] == kind);
        let changes = self
            .changes()
            .filter(|change| self.watches_data && change.replaces_node());
        for change in changes {
            let mut nodes = (workflows.given.iter()).filter_map(|given| given.source.graph.node(&change.node));
            if nodes.any(|node| access(&self.types, node).writes && workflows.servers_of(node).any(is_given)) {
                return Err(format!(
                    "{change}. The watched data would lack its write. If it needs a user or an order, add that with --setup"
                ));
            }
        }
        Ok(())
    }

    /// Seeds or changes one thing after a run. Returns `None` if it did, so that another run must follow.
    pub(crate) fn learn_from(&mut self, mut run: SetupRun, source: &WorkflowSource, case: &Case) -> Option<SetupEnd> {
        let has_written = self.attribute_calls(&mut run);
        if self.seed(&run, source)
            || (source.mends && self.change_one_node(&run, has_written))
            || self.check_next_tick(&run)
        {
            return None;
        }
        // A script, or a model's node that uploads a file, may make the only write. One to the user's data shows only in the drill.
        let has_other_write =
            (!run.writes.is_empty() || self.watches_data) && case.reach.is_none() && !self.has_writes();
        Some(
            self.obstacle(&run, has_written || has_other_write)
                .map_or(Ok(run.status), Err),
        )
    }

    /// Notes which nodes made the calls of a run, and which supposed writes only read. Returns whether a target write wrote.
    fn attribute_calls(&mut self, run: &mut SetupRun) -> bool {
        if run.executions.iter().any(|execution| execution.is_rejected) {
            return false;
        }
        let mut executions: Vec<_> = run.executions.iter_mut().chain(&mut run.sweeps).collect();
        for execution in &mut executions {
            execution.writers = execution.nodes_at(&run.writes);
            execution.unmodelled = execution.nodes_at(&run.unmodelled);
            self.copies[execution.copy].drop_reads(execution);
        }
        self.drop_idle_calls();
        let has_written = executions.iter().any(|execution| {
            let copy = &self.copies[execution.copy];
            execution
                .writers
                .iter()
                .any(|node| copy.is_target(node) && !copy.calls.contains_key(node))
        });
        for execution in executions {
            execution.has_written = has_written;
        }
        has_written
    }

    /// Learns what the nodes looked for. Returns whether the next run finds more.
    fn seed(&mut self, run: &SetupRun, source: &WorkflowSource) -> bool {
        let before = self.seeded_places(source);
        for execution in run.executions.iter().chain(&run.sweeps) {
            let WorkingCopy { graph, samples, .. } = &mut self.copies[execution.copy];
            for (name, items) in &execution.added {
                if let Some(node) = graph.node(name) {
                    samples.resolve(node, items, &run.run_id);
                }
            }
        }
        // A sweeper gets no seeds: it must find only what the job leaves.
        self.seeded_places(source) != before
            || run
                .executions
                .iter()
                .any(|execution| self.copies[execution.copy].seed(&self.types, execution))
    }

    /// Returns the paths of the seeded objects with their sheets, and the Data Tables.
    fn seeded_places(&self, source: &WorkflowSource) -> (Vec<(String, Value)>, BTreeMap<String, Table>) {
        let rows = self.node_rows();
        let seeds = if source.has_own_suite {
            objects(&rows)
        } else {
            Vec::new()
        };
        let mut paths: Vec<_> = seeds
            .iter()
            .map(|seed| (seed.path(""), seed.fields["sheets"].clone()))
            .collect();
        paths.sort_by(|one, other| one.0.cmp(&other.0));
        paths.dedup();
        (paths, tables(&rows))
    }

    /// Returns whether there was a change that may help.
    fn change_one_node(&mut self, run: &SetupRun, has_written: bool) -> bool {
        let (runs_again, types) = (self.runs_again(), &self.types);
        // A sub-workflow's failure is the cause of its caller's, so the last execution comes first.
        let [own, sweeps] = [&run.executions, &run.sweeps].map(|all| {
            let all = all
                .iter()
                .rev()
                .filter(|execution| !execution.ran_error_trigger(&self.copies[execution.copy].graph));
            all.collect::<Vec<_>>()
        });
        for execution in own.iter().chain(&sweeps) {
            let copy = &mut self.copies[execution.copy];
            let change = copy.after_unmodelled(types, execution, runs_again);
            if let Some(change) = change.or_else(|| copy.after_failure(types, execution)) {
                copy.changes.push(change);
                return true;
            }
        }
        if has_written || own.last().is_some_and(|execution| execution.status != "success") {
            return false;
        }
        for execution in own {
            let copy = &mut self.copies[execution.copy];
            if let Some(change) = copy.towards_writes(types, execution) {
                copy.changes.push(change);
                return true;
            }
        }
        false
    }

    /// Returns why the workflow cannot be drilled after this run.
    fn obstacle(&self, run: &SetupRun, has_written: bool) -> Option<String> {
        let first = run.executions.first()?;
        if first.stopped.is_some() {
            return first.stopped.clone();
        }
        if !first.has_ended_well() {
            return Some(format!("it fails already when nothing is lost: {}", first.text()));
        }
        let graph = &self.copies[first.copy].graph;
        let is_end = |name: &&str| !graph.outputs(name).iter().flatten().any(|next| first.ran(next));
        let ends: Vec<&str> = first.items.keys().map(String::as_str).filter(is_end).collect();
        (!has_written).then(|| format!("it reaches none of its writes, and ends at {}", ends.join(", ")))
    }
}
