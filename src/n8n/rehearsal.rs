//! The runs before a drill, which show what a workflow must find and what keeps it from its writes.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::bundle::Bundle;
use super::claims::{is_claim, uses_claims};
use super::copy::Variant;
use super::execution::Execution;
use super::flow::{list, name};
use super::plan::{Library, Origin};
use super::process::N8n;
use super::seeds::{objects, tables};
use super::source::WorkflowSource;
use super::stage::{Stage, StageError};
use super::store::access;
use super::watch::Watch;
use super::{N8nError, credentials};
use crate::client::SuiteClient;

/// How often a workflow is seeded or mended and run again before the drill begins.
const MAX_RUNS: usize = 30;
/// How long a run may take while the workflow is mended.
const MENDING_LIMIT: Duration = Duration::from_secs(15);
/// What each claim adds to that, for its two executions. Without any limit, a repaired workflow would be mended otherwise than its original.
const CLAIM_LIMIT: Duration = Duration::from_secs(8);

pub(super) struct Rehearsal<'r> {
    pub(super) n8n: &'r Arc<N8n>,
    pub(super) suite: &'r SuiteClient,
    pub(super) source: &'r WorkflowSource,
    pub(super) stage: &'r mut Stage,
    pub(super) bundle: &'r mut Bundle,
    /// Whether only certain writes count as reached.
    pub(super) is_aimed: bool,
}

/// What one run has shown.
#[derive(Default)]
struct Seen {
    digits: String,
    /// The status of the response to the event.
    status: Option<u16>,
    /// The executions that the event caused, the trigger's first.
    own: Vec<Execution>,
    sweeps: Vec<Execution>,
    /// The next tick of a schedule.
    next: Option<Execution>,
    /// Whether a node wrote that the event should reach.
    has_written: bool,
    /// Whether anything did, such as a script or a model's node that uploads a file.
    has_other_write: bool,
}

impl Rehearsal<'_> {
    /// Replaces the nodes whose server was not given. Without mending, fails with what they need.
    pub(super) fn replace_servers(&mut self, library: &Library) -> Result<(), String> {
        let how = "Give its credential with --credentials FILE, as `n8n export:credentials --decrypted` writes it";
        let (types, mut missing) = (&self.bundle.types, Vec::new());
        for member in &mut self.bundle.members {
            let nodes = member
                .flow
                .nodes
                .iter()
                .filter(|node| node["disabled"] != true && !types.is_trigger(node));
            let needs = nodes.filter_map(|node| Some((node.clone(), library.server_of(node)?)));
            let needs: Vec<_> = needs
                .filter(|(_, kind)| !self.source.credentials.iter().any(|own| own["type"] == **kind))
                .collect();
            for (node, kind) in needs {
                let why = format!("{} needs a server of the kind {kind}", node["name"]);
                let is_helper = member.flow.connections[name(&node)]
                    .as_object()
                    .is_some_and(|kinds| kinds.keys().any(|kind| kind != "main"));
                let mut change = member.stub(types, name(&node), format!("{why}. {how}"));
                if is_helper {
                    member.pins.remove(name(&node));
                    member
                        .flow
                        .node_mut(name(&node))
                        .into_iter()
                        .for_each(|node| node["disabled"] = true.into());
                    change.is_guard = access(types, &node).writes;
                }
                member.changes.push(change);
                missing.push(why);
            }
        }
        if missing.is_empty() || self.source.mends {
            Ok(())
        } else {
            Err(format!("{}. {how}", missing.join(", ")))
        }
    }

    /// Runs the workflow until it reaches its writes, and seeds or mends one thing after each run.
    ///
    /// Returns the status of its response, or why it does not reach them.
    pub(super) async fn reach(&mut self) -> Result<Result<Option<u16>, String>, N8nError> {
        for _ in 0..MAX_RUNS {
            let seen = self.run().await?;
            if self.seed(&seen) || (self.source.mends && self.mend(&seen)) {
                continue;
            }
            if self.has_work_left(&seen) {
                continue;
            }
            return Ok(self.obstacle(&seen).map_or(Ok(seen.status), Err));
        }
        Ok(Err(format!("it still does not end well after {MAX_RUNS} runs")))
    }

    async fn run(&mut self) -> Result<Seen, N8nError> {
        let digits = self.suite.json(Method::POST, "/_drills/runs", None).await?.1["run"].to_string();
        self.stage.clear().await?;
        // The last change may have brought a node of another kind.
        credentials::assign(self.n8n, self.bundle).await?;
        let copies = match self.stage.set(self.bundle, &Variant::Observed, &digits).await {
            Ok(copies) => copies,
            Err(StageError::Rejected(member, why)) => {
                return Ok(Seen {
                    own: vec![rejection(member, why)?],
                    ..Seen::default()
                });
            }
            Err(StageError::Other(error)) => return Err(error),
        };
        let claims = self.bundle.nodes().filter(|node| is_claim(node)).count();
        let limit = match self.source.mends {
            true => self
                .source
                .timeout
                .min(MENDING_LIMIT + CLAIM_LIMIT * u32::try_from(claims).unwrap_or_default()),
            false => self.source.timeout,
        };
        // Providers describe a request fully only while such a stream is open.
        let _summaries = self.suite.stream("/_events/stream?summary=true&body_bytes=0").await?;
        let (_, newest) = self
            .suite
            .json(Method::GET, "/_events?order=newest&limit=1", None)
            .await?;
        let watch = Watch::new(Arc::clone(self.n8n), self.suite.clone(), self.bundle, copies, &digits);
        let status = watch.deliver(self.bundle, 0, limit).await?.status;
        watch.settle(limit).await?;
        let mut own = watch.executions().await;
        for sweeper in 1..self.bundle.entries.len() {
            watch.deliver(self.bundle, sweeper, limit).await?;
            watch.settle(limit).await?;
        }
        let mut sweeps = watch.executions().await.split_off(own.len());
        // The claims of a repaired workflow need neither seeds nor mending.
        let is_about_claims = |execution: &Execution| {
            let flow = &self.bundle.members[execution.member].flow;
            execution
                .items
                .keys()
                .filter_map(|node| flow.node(node))
                .any(uses_claims)
        };
        own.retain(|execution| !is_about_claims(execution));
        sweeps.retain(|execution| !is_about_claims(execution));
        let (writes, unmodelled) = self.calls_since(&newest["next"]).await?;
        let ticks = self.bundle.origin == Origin::Clock
            && !writes.is_empty()
            && own.iter().all(|execution| execution.status == "success");
        let next = if ticks {
            Some(watch.deliver(self.bundle, 0, limit).await?.execution)
        } else {
            None
        };
        watch.close().await?;
        for execution in own.iter_mut().chain(&mut sweeps) {
            (execution.writers, execution.unmodelled) = (execution.nodes_at(&writes), execution.nodes_at(&unmodelled));
            self.bundle.members[execution.member].drop_reads(execution);
        }
        self.bundle.drop_idle_calls();
        let is_aim = |execution: &Execution, node: &str| {
            let member = &self.bundle.members[execution.member];
            member.is_aim(node) && !member.calls.contains_key(node)
        };
        let has_aim = own
            .iter()
            .chain(&sweeps)
            .any(|execution| execution.writers.iter().any(|node| is_aim(execution, node)));
        own.iter_mut()
            .chain(&mut sweeps)
            .for_each(|execution| execution.has_written = has_aim);
        Ok(Seen {
            digits,
            status,
            own,
            sweeps,
            next,
            has_written: has_aim,
            has_other_write: !writes.is_empty(),
        })
    }

    /// Returns when the calls arrived that changed something, which asking a model does not, and when those that were not understood.
    async fn calls_since(&self, revision: &Value) -> Result<(Vec<OffsetDateTime>, Vec<OffsetDateTime>), N8nError> {
        let path = format!(
            "/_events?since={}&limit=1000&summary=true&body_bytes=0",
            revision.as_u64().unwrap_or_default()
        );
        let (_, page) = self.suite.json(Method::GET, &path, None).await?;
        let times = |is_wanted: fn(&Value) -> bool| {
            let events = list(&page["events"]).filter(|event| is_wanted(event));
            events
                .filter_map(|event| OffsetDateTime::parse(event["arrived"].as_str()?, &Rfc3339).ok())
                .collect()
        };
        Ok((
            times(|event| list(&event["summary"]["changes"]).any(|change| change["category"] != "cost")),
            times(|event| list(&event["unmodelled"]).next().is_some()),
        ))
    }

    /// Learns what the nodes looked for. Returns whether the next run finds more.
    fn seed(&mut self, seen: &Seen) -> bool {
        let state = |bundle: &Bundle| {
            let subjects = bundle.subjects();
            let mut paths: Vec<_> = objects(&subjects)
                .iter()
                .filter(|_| self.source.has_own_suite)
                .map(|seed| (seed.path(""), seed.fields["sheets"].clone()))
                .collect();
            paths.sort_by(|one, other| one.0.cmp(&other.0));
            paths.dedup();
            (paths, tables(&subjects))
        };
        let before = state(self.bundle);
        for execution in seen.own.iter().chain(&seen.sweeps) {
            let member = &mut self.bundle.members[execution.member];
            for (node, items) in &execution.added {
                member
                    .flow
                    .node(node)
                    .into_iter()
                    .for_each(|node| member.samples.resolve(node, items, &seen.digits));
            }
        }
        if state(self.bundle) != before {
            return true;
        }
        let Bundle { members, types, .. } = &mut *self.bundle;
        // A sweeper gets only what the job leaves.
        seen.own
            .iter()
            .any(|execution| members[execution.member].seed(types, execution))
    }

    /// Seeds only one row if a tick takes fewer than there are. Else a repeat could pass for the next row's work. Returns whether it did.
    fn has_work_left(&mut self, seen: &Seen) -> bool {
        let Some(next) = &seen.next else { return false };
        let guards = self.bundle.guards(0);
        let readers = guards.flow.names().filter(|node| next.ran(node));
        let marks = readers.filter_map(|reader| {
            Some((
                reader,
                guards
                    .writers(reader)
                    .find(|writer| next.ran(writer) && guards.flow.leads(reader, writer))?,
            ))
        });
        let marks: Vec<_> = marks.collect();
        let has_rows = self.bundle.members[0].samples.counts().next().is_some();
        let is_guard = |reader: &str| {
            guards.skips_marked(reader) || (has_rows && guards.is_log(reader) && guards.is_tested(reader))
        };
        let idle = marks.iter().find(|(reader, _)| is_guard(reader));
        let idle = idle.map(|(reader, writer)| ((*reader).to_owned(), (*writer).to_owned()));
        let has_marked = !marks.is_empty();
        self.bundle.idle_mark = idle;
        has_marked && self.bundle.members[0].samples.keep_first()
    }

    /// Changes one node. Returns whether there was one that may help.
    fn mend(&mut self, seen: &Seen) -> bool {
        let runs_again = self.bundle.runs_again();
        let Bundle { members, types, .. } = &mut *self.bundle;
        let is_handler = |execution: &&Execution| execution.ran_error_trigger(&members[execution.member].flow);
        // A sub-workflow's failure is the cause of its caller's.
        let own: Vec<_> = seen
            .own
            .iter()
            .rev()
            .filter(|execution| !is_handler(execution))
            .collect();
        let sweeps: Vec<_> = seen
            .sweeps
            .iter()
            .rev()
            .filter(|execution| !is_handler(execution))
            .collect();
        let failures = own.iter().chain(&sweeps).map(|execution| (execution, true));
        let has_failed = own.last().is_some_and(|execution| execution.status != "success");
        let dead_ends = own
            .iter()
            .filter(|_| !seen.has_written && !has_failed)
            .map(|execution| (execution, false));
        failures.chain(dead_ends).any(|(execution, is_failure)| {
            let member = &mut members[execution.member];
            let change = if is_failure {
                member
                    .after_unmodelled(types, execution, runs_again)
                    .or_else(|| member.after_failure(types, execution))
            } else {
                member.towards_writes(types, execution)
            };
            change.map(|change| member.changes.push(change)).is_some()
        })
    }

    /// Returns why the workflow cannot be drilled after this run.
    fn obstacle(&self, seen: &Seen) -> Option<String> {
        let first = seen.own.first()?;
        if let Some(why) = &first.stopped {
            return Some(why.clone());
        }
        if !matches!(first.status.as_str(), "success" | "waiting") {
            return Some(format!("it fails already when nothing is lost: {}", first.text()));
        }
        let flow = &self.bundle.members[first.member].flow;
        let is_end = |name: &&str| !flow.outputs(name).iter().flatten().any(|next| first.ran(next));
        let ends: Vec<&str> = first.items.keys().map(String::as_str).filter(is_end).collect();
        let is_reached = seen.has_written
            || (seen.has_other_write
                && !self.is_aimed
                && self.bundle.members.iter().all(|member| member.writes.is_empty()));
        (!is_reached).then(|| format!("it reaches none of its writes, and ends at {}", ends.join(", ")))
    }
}

/// Reads why n8n does not activate a workflow as the failure of the first node that it names.
fn rejection(member: usize, why: String) -> Result<Execution, N8nError> {
    let named = why
        .split_once("Node \"")
        .and_then(|(_, rest)| rest.split_once("\":\n").or_else(|| rest.split_once("\" ")));
    let Some((node, rest)) = named else {
        return Err(N8nError::N8n(why));
    };
    let issue = rest.lines().next().unwrap_or_default().trim_start_matches([' ', '-']);
    let issue = issue.split(". Please").next().unwrap_or_default();
    Ok(Execution {
        member,
        errors: [(node.to_owned(), format!("it has issues: {issue}"))].into(),
        failed: Some(node.to_owned()),
        ..Execution::default()
    })
}
