//! What is drilled. A URL, a checkout and a command implement [`Target`] here, and a workflow file in `n8n::drill`.

mod checkout;
mod command;
mod job;
mod job_command;
pub(crate) mod process;
mod return_page;
mod traits;
mod triggered;
mod url;
pub(crate) mod worker;

use std::fmt::Debug;
use std::future::ready;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::sync::Barrier;

pub(crate) use self::checkout::CheckoutTarget;
pub(crate) use self::command::CommandTarget;
pub(crate) use self::job::{Job, Syntax};
pub(crate) use self::job_command::JobCommand;
pub(crate) use self::process::ProcessTree;
pub(crate) use self::traits::{NodeChange, Runtime, TargetKind, TargetTraits};
pub(crate) use self::triggered::TriggeredEvent;
pub(crate) use self::url::{EventRequest, UrlTarget, without_placeholders};
pub(crate) use self::worker::{StartedWorker, WorkerCommands};
use super::error::DrillError;
use super::observed::{
    CallOrigin, JobTrigger, NodeAdvice, Note, Repeat, Request, Stage, TriggerEnd, TriggerKind, TryReason,
};
use super::verdict::Doubt;

/// Something that handles an event. The methods with a default are for a target that the drill hosts.
pub(crate) trait Target: Debug + Send + Sync {
    /// Returns what is known about it before the first run.
    fn traits(&self) -> &TargetTraits;

    /// Starts it once, with the values of a job in place of `{run}` and `{setup.NAME}`. One run may have several jobs.
    fn start(&self, job: &Job, reason: TryReason) -> Started<'_>;

    /// Begins the stage of a job that has this index, and returns its triggers. It is called only for a job with several.
    fn begin_stage<'t>(
        &'t self,
        _job: &'t Job,
        index: usize,
    ) -> BoxFuture<'t, Result<(Stage, Vec<JobTrigger>), DrillError>> {
        let stage = Stage {
            is_last: true,
            ..Stage::default()
        };
        let trigger = JobTrigger::new(index, TriggerKind::Main, &self.traits().name, "");
        ready(Ok((stage, vec![trigger]))).boxed()
    }

    /// Sends one of those triggers. The last byte of a request waits at the barrier.
    fn send(&self, job: &Job, _trigger: &JobTrigger, reason: TryReason, _barrier: Option<Arc<Barrier>>) -> Started<'_> {
        self.start(job, reason)
    }

    /// Delivers an event that no job is about, if it can make one. Returns the event's id and its type.
    fn deliver_unrelated<'t>(&'t self, _job: &'t Job) -> BoxFuture<'t, Option<[String; 2]>> {
        ready(None).boxed()
    }

    /// Sets up a run, before its first start.
    fn begin<'t>(&'t self, _run_id: &'t str, _setup: RunSetup) -> BoxFuture<'t, Result<(), DrillError>> {
        ready(Ok(())).boxed()
    }

    /// Returns what it saw in the run, or `None` while it still works on it.
    fn idle(&self) -> BoxFuture<'_, Result<Option<Vec<Note>>, DrillError>> {
        ready(Ok(Some(Vec::new()))).boxed()
    }

    /// Tells it that a fault has met the call with this origin.
    fn note_fault(&self, _origin: &CallOrigin) {}

    /// Kills it as a crash does.
    fn kill(&self) {}

    /// Starts it again after a kill.
    fn restart(&self) -> BoxFuture<'_, Result<(), DrillError>> {
        ready(Ok(())).boxed()
    }

    /// Returns where a request of a finished run was made.
    fn origin(&self, _request: &Request) -> CallOrigin {
        CallOrigin::default()
    }

    /// Returns what its nodes say about a repeat.
    fn advice(&self, _repeat: Repeat) -> NodeAdvice {
        NodeAdvice::default()
    }

    /// Returns what it adds to the report, after the last run.
    fn summary(&self) -> TargetSummary {
        TargetSummary::default()
    }
}

/// One start of a target.
pub(crate) struct Started<'t> {
    pub(crate) end: BoxFuture<'t, TriggerEnd>,
    /// The processes of a command, which may outlive its end.
    pub(crate) processes: Option<ProcessTree>,
}

impl<'t> Started<'t> {
    pub(crate) fn without_processes(end: impl Future<Output = TriggerEnd> + Send + 't) -> Self {
        Self {
            end: end.boxed(),
            processes: None,
        }
    }
}

/// What a scenario needs of its target.
#[derive(Clone, Debug)]
pub(crate) enum RunSetup {
    Plain,
    /// Two starts keep pace with each other, also at steps that the server does not see.
    Concurrent,
    /// The same for two starts of one job.
    Twice,
    /// The node of this name gives up soon.
    ShortTimeout(String),
}

/// What a hosted target adds to the report.
#[derive(Clone, Debug, Default)]
pub(crate) struct TargetSummary {
    /// Why it fails in production even without a fault.
    pub(crate) defect: Option<String>,
    /// Why a drill without a duplicate says nothing about production.
    pub(crate) doubt: Option<Doubt>,
    /// Further remarks, each with its label.
    pub(crate) remarks: Vec<(&'static str, String)>,
    /// The triggers that it has left out, each with the reason.
    pub(crate) omitted: Vec<(String, String)>,
    /// Whether a sweeper has had a job, even if it wrote nothing.
    pub(crate) has_sweeper_claimed: bool,
}
