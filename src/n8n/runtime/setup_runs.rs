//! The runs before a drill, which show what a workflow must find and what keeps it from its writes.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::deployment::{DeployError, Deployment};
use super::process::N8n;
use super::watch::Watch;
use crate::client::SuiteClient;
use crate::drill::target::{Job, JobCommand};
use crate::n8n::N8nError;
use crate::n8n::analysis::Case;
use crate::n8n::model::{Execution, TriggerKind, WorkflowSource, is_claim, list, uses_claims};
use crate::n8n::prepare::{Bundle, SetupEnd, SetupRun, Variant};

/// How often a workflow is seeded or changed and run again before the drill begins.
const MAX_RUNS: usize = 30;
/// How long a run may take while nodes may still be stubbed.
const RUN_LIMIT: Duration = Duration::from_secs(15);
/// What each claim adds to that, for its two executions. Otherwise a repaired workflow would get other stubs than its original.
const CLAIM_LIMIT: Duration = Duration::from_secs(8);

pub(crate) struct SetupRuns<'r> {
    pub(crate) n8n: &'r Arc<N8n>,
    pub(crate) server: &'r SuiteClient,
    pub(crate) source: &'r WorkflowSource,
    pub(crate) job_setup: Option<&'r JobCommand>,
    pub(crate) deployment: &'r mut Deployment,
}

impl SetupRuns<'_> {
    /// Runs a bundle until it reaches its writes, and seeds or changes one thing after each run.
    pub(crate) async fn reach_writes(&mut self, bundle: &mut Bundle, case: &Case) -> Result<SetupEnd, N8nError> {
        for _ in 0..MAX_RUNS {
            let run = self.run(bundle).await?;
            #[cfg(test)]
            crate::drill::tests::recording::note("setup_run", &run);
            if let Some(end) = bundle.learn_from(run, self.source, case) {
                return Ok(end);
            }
        }
        Ok(Err(format!("it still does not end well after {MAX_RUNS} runs")))
    }

    async fn run(&mut self, bundle: &mut Bundle) -> Result<SetupRun, N8nError> {
        let run_id = self.server.json(Method::POST, "/_drills/runs", None).await?.1["run"].to_string();
        self.deployment.clear().await?;
        // The last change may have brought a node of another type.
        self.n8n.assign_credentials(bundle).await?;
        let active = match self.deployment.set_up(bundle, &Variant::Observed, &run_id).await {
            Ok(active) => active,
            Err(DeployError::Rejected(copy, why)) => {
                return Ok(SetupRun {
                    executions: vec![rejection(copy, why)?],
                    ..SetupRun::default()
                });
            }
            Err(DeployError::Other(error)) => return Err(error),
        };
        let mut job = Job::new(&run_id);
        if let Some(setup) = self.job_setup {
            let output = setup.output(&job).await.map_err(N8nError::File)?;
            job = job.with_setup(&output);
        }
        let limit = self.time_limit(bundle);
        // Providers describe a request fully only while such a stream is open.
        let _summaries = self.server.stream("/_events/stream?summary=true&body_bytes=0").await?;
        let (_, newest) = self
            .server
            .json(Method::GET, "/_events?order=newest&limit=1", None)
            .await?;
        let watch = Watch::new(Arc::clone(self.n8n), self.server.clone(), bundle, active, &run_id);
        let status = watch.deliver_as(&job, bundle, 0, limit).await?.status;
        watch.settle(limit).await?;
        let mut executions = watch.executions().await;
        for sweeper in 1..bundle.triggers.len() {
            watch.deliver_as(&job, bundle, sweeper, limit).await?;
            watch.settle(limit).await?;
        }
        let mut sweeps = watch.executions().await.split_off(executions.len());
        // The claims of a repaired workflow need neither seeds nor stubs.
        let is_about_claims = |execution: &Execution| {
            let graph = &bundle.copies[execution.copy].graph;
            execution.items.keys().any(|node| uses_claims(graph.get(node)))
        };
        executions.retain(|execution| !is_about_claims(execution));
        sweeps.retain(|execution| !is_about_claims(execution));
        let page = self.events_after(&newest).await?;
        let writes = arrivals(&page, |event| changes(event).next().is_some());
        let unmodelled = arrivals(&page, |event| list(&event["unmodelled"]).next().is_some());
        let has_worked = !writes.is_empty() && executions.iter().all(|execution| execution.status == "success");
        let (mut next_tick, mut called_by_next_tick, mut repeated_writes) = (None, Vec::new(), Vec::new());
        if bundle.trigger_kind == TriggerKind::Schedule && has_worked {
            let earlier = watch.executions().await.len();
            next_tick = Some(watch.deliver_as(&job, bundle, 0, limit).await?.execution);
            watch.settle(limit).await?;
            called_by_next_tick = watch.executions().await.split_off(earlier);
            called_by_next_tick.retain(|execution| execution.copy != 0);
            let made: Vec<_> = list(&page["events"]).flat_map(changes).collect();
            repeated_writes = arrivals(&self.events_after(&page).await?, |event| {
                changes(event).any(|change @ [.., content]| !content.is_null() && made.contains(&change))
            });
        }
        watch.close().await?;
        Ok(SetupRun {
            run_id,
            status,
            executions,
            sweeps,
            next_tick,
            called_by_next_tick,
            repeated_writes,
            writes,
            unmodelled,
        })
    }

    /// Returns the page of the journal that follows another.
    async fn events_after(&self, page: &Value) -> Result<Value, N8nError> {
        let since = page["next"].as_u64().unwrap_or_default();
        let path = format!("/_events?since={since}&limit=1000&summary=true&body_bytes=0");
        Ok(self.server.json(Method::GET, &path, None).await?.1)
    }

    fn time_limit(&self, bundle: &Bundle) -> Duration {
        if !self.source.mends {
            return self.source.timeout;
        }
        let for_claims: Duration = bundle.nodes().filter(|node| is_claim(node)).map(|_| CLAIM_LIMIT).sum();
        self.source.timeout.min(RUN_LIMIT + for_claims)
    }
}

/// Iterates over what a request has changed, each as its kind, target and content. Asking a model changes nothing.
fn changes(event: &Value) -> impl Iterator<Item = [&Value; 3]> {
    let changes = list(&event["summary"]["changes"]).filter(|change| change["category"] != "cost");
    changes.map(|change| ["kind", "target", "content"].map(|field| &change[field]))
}

/// Returns when the wanted requests of a page of the journal arrived.
fn arrivals(page: &Value, is_wanted: impl Fn(&Value) -> bool) -> Vec<OffsetDateTime> {
    let events = list(&page["events"]).filter(|event| is_wanted(event));
    events
        .filter_map(|event| OffsetDateTime::parse(event["arrived"].as_str()?, &Rfc3339).ok())
        .collect()
}

/// Reads why n8n does not activate a workflow as the failure of the first node that it names.
fn rejection(copy: usize, why: String) -> Result<Execution, N8nError> {
    let named = why
        .split_once("Node \"")
        .and_then(|(_, rest)| rest.split_once("\":\n").or_else(|| rest.split_once("\" ")));
    let Some((node, rest)) = named else {
        return Err(N8nError::N8n(why));
    };
    let issue = rest.lines().next().unwrap_or_default().trim_start_matches([' ', '-']);
    let issue = issue.split(". Please").next().unwrap_or_default();
    Ok(Execution {
        copy,
        errors: [(node.to_owned(), format!("it has issues: {issue}"))].into(),
        failed: Some(node.to_owned()),
        is_rejected: true,
        ..Execution::default()
    })
}
