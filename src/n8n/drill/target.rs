//! A workflow file as a target of the drill.

use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;

use super::workflow::Workflow;
use crate::drill::error::DrillError;
use crate::drill::observed::{CallOrigin, EndKind, NodeAdvice, Note, Repeat, Request, TriggerEnd, TryReason};
use crate::drill::target::{Job, NodeChange, RunSetup, Runtime, Started, Target, TargetSummary, TargetTraits};
use crate::n8n::N8nError;
use crate::n8n::model::Change;
use crate::n8n::prepare::Variant;

#[derive(Debug)]
pub(crate) struct WorkflowTarget {
    workflow: Arc<Workflow>,
    traits: TargetTraits,
}

impl WorkflowTarget {
    /// `arguments` are those of `ackdrop drill` that name the workflow and its event.
    pub(crate) fn new(workflow: Arc<Workflow>, event: &str, arguments: String) -> Self {
        let runtime = runtime_of(workflow.version(), &workflow.changes);
        let traits = workflow.analysis.traits(event, arguments, runtime);
        Self { workflow, traits }
    }
}

/// Describes an n8n, and what was changed for it, to the drill.
pub(crate) fn runtime_of(version: &str, changes: &[Change]) -> Runtime {
    let describe = |change: &Change| NodeChange {
        node: change.node.clone(),
        text: change.to_string(),
        may_be_guard: change.is_guard,
    };
    Runtime {
        name: "n8n",
        version: version.to_owned(),
        changes: changes.iter().map(describe).collect(),
    }
}

impl Target for WorkflowTarget {
    fn traits(&self) -> &TargetTraits {
        &self.traits
    }

    fn start(&self, job: &Job, reason: TryReason) -> Started<'_> {
        let job = job.clone();
        Started::without_processes(async move {
            match self.workflow.start(&job, reason).await {
                Ok((end, status)) => end.into_trigger_end(status),
                // A failure of n8n itself is none of the workflow's.
                Err(error) => TriggerEnd::new(EndKind::NotStarted, error.to_string()),
            }
        })
    }

    fn begin<'t>(&'t self, run_id: &'t str, setup: RunSetup) -> BoxFuture<'t, Result<(), DrillError>> {
        let variant = match setup {
            RunSetup::Plain => Variant::Plain,
            RunSetup::Concurrent | RunSetup::Twice => self.workflow.analysis.aligned(),
            RunSetup::ShortTimeout(node) => Variant::ShortTimeout(node),
        };
        for_drill(async move { self.workflow.begin(run_id, &variant).await })
    }

    fn idle(&self) -> BoxFuture<'_, Result<Option<Vec<Note>>, DrillError>> {
        for_drill(self.workflow.idle())
    }

    fn note_fault(&self, origin: &CallOrigin) {
        let node = origin.nodes.first().map(|node| node.name.as_str());
        self.workflow.n8n.control.note_fault(node);
    }

    fn kill(&self) {
        self.workflow.n8n.kill();
    }

    fn restart(&self) -> BoxFuture<'_, Result<(), DrillError>> {
        for_drill(self.workflow.restart())
    }

    fn origin(&self, request: &Request) -> CallOrigin {
        request
            .arrived
            .map(|time| self.workflow.analysis.origin(time))
            .unwrap_or_default()
    }

    fn advice(&self, repeat: Repeat) -> NodeAdvice {
        self.workflow.analysis.advice(repeat)
    }

    fn summary(&self) -> TargetSummary {
        self.workflow.analysis.summary()
    }
}

fn for_drill<'t, T>(
    work: impl Future<Output = Result<T, N8nError>> + Send + 't,
) -> BoxFuture<'t, Result<T, DrillError>> {
    work.map(|result| result.map_err(|error| DrillError::Workflow(error.to_string())))
        .boxed()
}
