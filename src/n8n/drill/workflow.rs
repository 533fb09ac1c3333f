//! A workflow file in a temporary n8n, ready to be run again and again.

mod deliveries;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use time::OffsetDateTime;

pub(crate) use self::deliveries::{Delivery, DeliveryEnd};
use super::analysis::WorkflowAnalysis;
use crate::client::SuiteClient;
use crate::drill::observed::Note;
use crate::drill::observed::{EndKind, NodeRole, TriggerEnd, TryReason};
use crate::drill::target::Job;
use crate::n8n::N8nError;
use crate::n8n::analysis::{Case, NoCase, WorkflowSet};
use crate::n8n::model::{Change, GivenWorkflow, RUN_NUMBER, TriggerKind, WorkflowSource};
use crate::n8n::prepare::{Bundle, Variant, with_long_ids, with_run};
use crate::n8n::runtime::{Delivered, Deployment, N8n, SetupRuns, Watch};

/// Why a workflow needs no drill although it sends POST requests.
pub(crate) const ONLY_READS: &str = "its requests only read, so nothing can happen twice";

/// A workflow that is ready to run.
#[derive(Debug)]
pub struct Workflow {
    pub(crate) n8n: Arc<N8n>,
    server: SuiteClient,
    timeout: Duration,
    /// The status with which it responds when nothing fails.
    usual_status: Option<u16>,
    deployment: tokio::sync::Mutex<Deployment>,
    /// The run that is under way, or was last.
    watch: Mutex<Option<Arc<Watch>>>,
    pub(crate) analysis: Arc<WorkflowAnalysis>,
    /// What was changed.
    pub changes: Vec<Change>,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunEnd {
    /// Whether n8n calls it a success.
    pub is_success: bool,
    /// The status, or the error and its node.
    pub text: String,
}

impl RunEnd {
    pub(crate) fn into_trigger_end(self, status: Option<u16>) -> TriggerEnd {
        let kind = if self.is_success {
            EndKind::Success
        } else {
            EndKind::Error
        };
        TriggerEnd {
            status,
            ..TriggerEnd::new(kind, self.text)
        }
    }
}

/// How two different events arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventPair {
    OneAfterTheOther,
    AtOnce,
    WithLongIds,
}

/// What the sender of an event got.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: Option<u16>,
    pub(crate) body: String,
    /// From its start to the end of its execution.
    pub(crate) took: Duration,
}

impl Workflow {
    /// Brings a workflow into n8n and runs it until it reaches its writes. Of several triggers, it takes the one with most writes.
    ///
    /// # Errors
    ///
    /// Fails if it needs something that only its owner has, or reaches no write.
    pub async fn prepare(n8n: Arc<N8n>, source: WorkflowSource, server: SuiteClient) -> Result<Self, N8nError> {
        let name = source.name.clone();
        let workflows = n8n.workflows(vec![GivenWorkflow::new(&name, source, None)]);
        let cases = workflows.cases(0, true);
        let cases =
            cases.map_err(|(NoCase::Skipped(why) | NoCase::Unusable(why))| N8nError::File(format!("{name}: {why}")))?;
        let prepared = Self::prepare_case(n8n, &workflows, &cases[0], server, None).await?;
        prepared.ok_or_else(|| N8nError::File(format!("{name}: {ONLY_READS}")))
    }

    /// Does the same for one trigger of a set of workflows. Returns nothing if its requests turn out to be reads. A repaired workflow
    /// gets the inputs of its `original`.
    pub(crate) async fn prepare_case(
        n8n: Arc<N8n>,
        workflows: &WorkflowSet,
        case: &Case,
        server: SuiteClient,
        original: Option<&Bundle>,
    ) -> Result<Option<Self>, N8nError> {
        let source = &workflows.given[case.workflow].source;
        let failed = |why: String| N8nError::File(format!("{}: {why}", source.name));
        n8n.revive().await?;
        let mut bundle = Bundle::new(workflows, case).map_err(failed)?;
        bundle.stub_missing_servers(workflows, source).map_err(failed)?;
        original
            .into_iter()
            .for_each(|original| bundle.take_inputs_of(original));
        let mut deployment = Deployment::new(Arc::clone(&n8n), server.clone(), source);
        let mut setup = SetupRuns {
            n8n: &n8n,
            server: &server,
            source,
            job_setup: workflows.job_setup.as_ref(),
            deployment: &mut deployment,
        };
        let end = setup.reach_writes(&mut bundle, case).await?;
        bundle.check_data_writes(workflows, source).map_err(failed)?;
        let usual_status = match end {
            Ok(status) => status,
            Err(_) if !bundle.has_writes() && !bundle.watches_data => return Ok(None),
            Err(why) => return Err(failed(with_tried_changes(why, &bundle))),
        };
        // The setup has added the stubs.
        original
            .into_iter()
            .for_each(|original| bundle.take_inputs_of(original));
        Ok(Some(Self {
            timeout: source.timeout,
            changes: bundle.changes().cloned().collect(),
            analysis: Arc::new(WorkflowAnalysis::new(bundle, source.has_own_suite)),
            deployment: deployment.into(),
            watch: Mutex::default(),
            usual_status,
            server,
            n8n,
        }))
    }

    /// Runs the workflow once for the event with this number, and waits for its end.
    pub async fn run(&self, run_id: &str) -> RunEnd {
        let run = async {
            self.begin(run_id, &Variant::Plain).await?;
            let (end, _) = self.start(&Job::new(run_id), TryReason::First).await?;
            self.watch()?.settle(self.timeout).await?;
            self.idle().await.map(|_| end)
        };
        run.await.unwrap_or_else(|error| RunEnd {
            is_success: false,
            text: error.to_string(),
        })
    }

    /// Begins the run with this number from fresh mocks, tables and static data, unless it is under way.
    pub(crate) async fn begin(&self, run_id: &str, variant: &Variant) -> Result<(), N8nError> {
        let mut deployment = self.deployment.lock().await;
        if self.watch().is_ok_and(|watch| watch.run_id == run_id) {
            return Ok(());
        }
        self.end().await?;
        let bundle = &self.analysis.bundle;
        let active = deployment.set_up(bundle, variant, run_id).await?;
        self.analysis.history().variants.push(variant.clone());
        let watch = Watch::new(Arc::clone(&self.n8n), self.server.clone(), bundle, active, run_id);
        *self.watch.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(watch));
        Ok(())
    }

    /// Runs two different events without resetting anything between them, and then the sweepers.
    pub(crate) async fn run_two(
        &self,
        [first, second]: &[String; 2],
        how: EventPair,
    ) -> Result<Vec<Response>, N8nError> {
        self.deploy_again().await?;
        let at_once = how == EventPair::AtOnce;
        let variant = if at_once {
            self.analysis.aligned()
        } else {
            Variant::Plain
        };
        self.begin(first, &variant).await?;
        let (watch, bundle) = (self.watch()?, &self.analysis.bundle);
        let event = match how {
            EventPair::WithLongIds => with_long_ids(&bundle.triggers[0].event),
            _ => bundle.triggers[0].event.clone(),
        };
        let deliver = async |run_id| watch.deliver_event(with_run(&event, run_id), 0, self.timeout).await;
        let add_second = async || self.deployment.lock().await.add_samples(bundle, second).await;
        let delivered = if at_once {
            add_second().await?;
            tokio::try_join!(deliver(first), deliver(second))?
        } else {
            let delivered = deliver(first).await?;
            watch.settle(self.timeout).await?;
            add_second().await?;
            (delivered, deliver(second).await?)
        };
        watch.settle(self.timeout).await?;
        self.start(&Job::new(first), TryReason::Sweep).await?;
        watch.settle(self.timeout).await?;
        self.end().await?;
        Ok(<[Delivered; 2]>::from(delivered)
            .into_iter()
            .map(|Delivered { status, body, took, .. }| Response { status, body, took })
            .collect())
    }

    /// Prepares for further runs, after another workflow has run.
    pub(crate) async fn deploy_again(&self) -> Result<(), N8nError> {
        self.n8n.revive().await?;
        self.deployment.lock().await.clear().await
    }

    /// Stops what is left of the last run.
    pub(crate) async fn end(&self) -> Result<(), N8nError> {
        let last = self.watch.lock().unwrap_or_else(PoisonError::into_inner).take();
        match last {
            Some(watch) => watch.close().await,
            None => Ok(()),
        }
    }

    fn watch(&self) -> Result<Arc<Watch>, N8nError> {
        let watch = self.watch.lock().unwrap_or_else(PoisonError::into_inner).clone();
        watch.ok_or_else(|| N8nError::N8n("no run has begun".to_owned()))
    }

    /// Starts an execution for the event with this number, and returns its end and the status that the sender of the event saw.
    pub(crate) async fn start(&self, job: &Job, reason: TryReason) -> Result<(RunEnd, Option<u16>), N8nError> {
        let Some(Delivered { status, execution, .. }) = self.deliver(job, reason).await? else {
            let text = "nothing had failed".to_owned();
            return Ok((RunEnd { is_success: true, text }, None));
        };
        let has_sender = self.reports_errors() && !matches!(reason, TryReason::Sweep | TryReason::ManualRetry);
        // A response that is an error also without a fault comes from the sample data.
        let is_usual = execution.has_ended_well() && status == self.usual_status;
        let status = if has_sender && !is_usual { status } else { Some(200) };
        let end = match status {
            Some(status @ 400..) if execution.has_ended_well() => RunEnd {
                is_success: false,
                text: format!("it responded with {status}"),
            },
            _ => RunEnd {
                is_success: execution.has_ended_well(),
                text: execution.text(),
            },
        };
        Ok((end, status))
    }

    /// Starts the trigger, all sweepers, or a retry. Returns the last delivery, if there was anything to start.
    async fn deliver(&self, job: &Job, reason: TryReason) -> Result<Option<Delivered>, N8nError> {
        let (watch, bundle, event) = (self.watch()?, &self.analysis.bundle, job.id.as_str());
        if event != watch.run_id && reason == TryReason::First {
            self.deployment.lock().await.add_samples(bundle, event).await?;
        } else if reason == TryReason::AfterSuccess {
            // The samples of replaced nodes may have carried the number of another event since.
            self.n8n.control.begin(event);
        }
        let triggers = match reason {
            TryReason::ManualRetry => return watch.retry(self.timeout).await,
            TryReason::Sweep => 1..bundle.triggers.len(),
            _ => 0..1,
        };
        let (kills, mut last) = (self.n8n.kills(), None);
        // After a kill, the other sweepers wait for the next sweep.
        for trigger in triggers.take_while(|_| self.n8n.kills() == kills) {
            last = Some(watch.deliver_as(job, bundle, trigger, self.timeout).await?);
        }
        Ok(last)
    }

    /// Returns what the run's executions did, or `None` while one is left, also of a sub-workflow or an error workflow.
    pub(crate) async fn idle(&self) -> Result<Option<Vec<Note>>, N8nError> {
        let watch = self.watch()?;
        if !watch.is_idle().await? {
            return Ok(None);
        }
        let executions = watch.executions().await;
        let notes = self.analysis.run_notes(&executions);
        self.analysis
            .history()
            .executions
            .insert(watch.run_id.clone(), executions);
        Ok(Some(notes))
    }

    /// Starts n8n again after a kill, and waits until the workflow is active.
    pub(crate) async fn restart(&self) -> Result<(), N8nError> {
        let watch = self.watch()?;
        self.n8n.revive().await?;
        self.deployment
            .lock()
            .await
            .wait_for_all(&self.analysis.bundle, &watch.active)
            .await?;
        watch.after_restart().await
    }

    /// Returns the nodes that ran at this time. Agents and chains are left out if one of their tools or models ran, because those make the calls.
    #[must_use]
    pub fn nodes_at(&self, time: OffsetDateTime) -> Vec<NodeRole> {
        self.analysis.origin(time).nodes
    }

    /// Returns the event as JSON, with `{run}`.
    #[must_use]
    pub fn event(&self) -> String {
        self.analysis.bundle.triggers[0]
            .event
            .to_string()
            .replace(RUN_NUMBER, "{run}")
    }

    /// Returns whether whoever sends the event learns that the workflow failed, and so sends it again: only a webhook that responds at the end.
    #[must_use]
    pub fn reports_errors(&self) -> bool {
        self.analysis.bundle.reports_errors()
    }

    /// Returns whether the same event can come twice at one moment. False for schedule, polling and manual triggers.
    #[must_use]
    pub fn can_come_twice(&self) -> bool {
        self.analysis.bundle.trigger_kind == TriggerKind::Sender
    }

    /// Returns the version of n8n.
    #[must_use]
    pub fn version(&self) -> &str {
        &self.n8n.version
    }
}

/// Adds to the reason why a workflow does not reach its writes what was changed in vain.
fn with_tried_changes(mut message: String, bundle: &Bundle) -> String {
    if bundle.changes().next().is_some() {
        message += ". These changes did not help:";
    }
    for change in bundle.changes() {
        message += &format!("\n  {change}");
    }
    for substitution in &bundle.credentials.substitutions {
        message += &format!("\nCredential: {substitution}");
    }
    message
}
