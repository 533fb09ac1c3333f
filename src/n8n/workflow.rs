//! A workflow file in a throwaway n8n, ready to be run again and again.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use time::OffsetDateTime;

use super::N8nError;
use super::bundle::Bundle;
use super::change::Change;
use super::copy::Variant;
use super::files::GivenWorkflow;
use super::insight::Insight;
use super::plan::{Case, Library, NoCase, Origin};
use super::process::N8n;
use super::rehearsal::Rehearsal;
use super::source::WorkflowSource;
use super::stage::Stage;
use super::values::RUN_NUMBER;
use super::watch::{Delivered, Watch};
use crate::client::SuiteClient;

/// Why a workflow needs no drill although it sends POST requests.
pub(crate) const ONLY_READS: &str = "its requests only read, so nothing can happen twice";

/// A workflow that is ready to run.
#[derive(Debug)]
pub struct Workflow {
    n8n: Arc<N8n>,
    suite: SuiteClient,
    timeout: Duration,
    /// The status with which it responds when nothing fails.
    usual_status: Option<u16>,
    stage: tokio::sync::Mutex<Stage>,
    /// The run that is under way, or was last.
    watch: Mutex<Option<Arc<Watch>>>,
    pub(crate) insight: Arc<Insight>,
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

/// A node that made a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRole {
    /// Its name in the workflow.
    pub name: String,
    /// Whether it has Retry On Fail.
    pub retries: bool,
    /// Whether a model decides how often it is called.
    pub is_tool: bool,
}

/// What the sender of an event got.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: Option<u16>,
    pub(crate) body: String,
}

/// What starts an execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    Trigger,
    Sweepers,
    /// A person presses Retry on the execution that failed.
    Retry,
}

impl Workflow {
    /// Brings a workflow into n8n and runs it until it reaches its writes. Of several triggers, it takes the one with most writes.
    ///
    /// # Errors
    ///
    /// Fails if it needs something that only its owner has, or reaches no write.
    pub async fn prepare(n8n: Arc<N8n>, source: WorkflowSource, suite: SuiteClient) -> Result<Self, N8nError> {
        let name = source.name.clone();
        let library = n8n.library(vec![GivenWorkflow::new(&name, source, None)]);
        let cases = library.cases(0, true);
        let cases =
            cases.map_err(|(NoCase::Skipped(why) | NoCase::Unusable(why))| N8nError::File(format!("{name}: {why}")))?;
        let prepared = Self::prepare_case(n8n, &library, &cases[0], suite).await?;
        prepared.ok_or_else(|| N8nError::File(format!("{name}: {ONLY_READS}")))
    }

    /// Does the same for one trigger of a set of workflows. Returns nothing if its requests turn out to be reads.
    pub(crate) async fn prepare_case(
        n8n: Arc<N8n>,
        library: &Library,
        case: &Case,
        suite: SuiteClient,
    ) -> Result<Option<Self>, N8nError> {
        let source = &library.given[case.workflow].source;
        let failed = |why: String| N8nError::File(format!("{}: {why}", source.name));
        n8n.revive().await?;
        let mut bundle = Bundle::new(library, case).map_err(failed)?;
        let mut stage = Stage::new(Arc::clone(&n8n), suite.clone(), source);
        let mut rehearsal = Rehearsal {
            n8n: &n8n,
            suite: &suite,
            source,
            stage: &mut stage,
            bundle: &mut bundle,
            is_aimed: !case.reach.is_empty(),
        };
        rehearsal.replace_servers(library).map_err(failed)?;
        let reached = rehearsal.reach().await?;
        if reached.is_err() && bundle.members.iter().all(|member| member.writes.is_empty()) {
            return Ok(None);
        }
        let changes: Vec<_> = bundle
            .members
            .iter()
            .flat_map(|member| member.changes.clone())
            .collect();
        let usual_status = reached.map_err(|why| {
            let tried: String = changes
                .iter()
                .flat_map(|change| ["\n  ".to_owned(), change.to_string()])
                .collect();
            let mut message = if tried.is_empty() {
                why
            } else {
                format!("{why}. These changes did not help:{tried}")
            };
            for substitution in &bundle.credentials.substitutions {
                message += "\nCredential: ";
                message += substitution;
            }
            failed(message)
        })?;
        Ok(Some(Self {
            timeout: source.timeout,
            insight: Arc::new(Insight::new(bundle, source.has_own_suite)),
            stage: stage.into(),
            watch: Mutex::default(),
            usual_status,
            changes,
            suite,
            n8n,
        }))
    }

    /// Runs the workflow once for the event with these digits, and waits for its end.
    pub async fn run(&self, digits: &str) -> RunEnd {
        let run = async {
            self.begin(digits, &Variant::Plain).await?;
            let (end, _) = self.start(Start::Trigger).await?;
            self.watch()?.settle(self.timeout).await?;
            self.is_idle().await.map(|_| end)
        };
        run.await.unwrap_or_else(|error| RunEnd {
            is_success: false,
            text: error.to_string(),
        })
    }

    /// Begins the run with these digits from fresh mocks, tables and static data, unless it is under way.
    pub(crate) async fn begin(&self, digits: &str, variant: &Variant) -> Result<(), N8nError> {
        let mut stage = self.stage.lock().await;
        match self.watch() {
            Ok(watch) if watch.digits == digits => return Ok(()),
            _ => self.end().await?,
        }
        let bundle = &self.insight.bundle;
        let copies = stage.set(bundle, variant, digits).await?;
        self.insight.note_variant(variant);
        let watch = Watch::new(Arc::clone(&self.n8n), self.suite.clone(), bundle, copies, digits);
        *self.watch.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(watch));
        Ok(())
    }

    /// Runs two different events without resetting anything between them, and then the sweepers.
    pub(crate) async fn run_two(
        &self,
        [first, second]: &[String; 2],
        at_once: bool,
    ) -> Result<Vec<Response>, N8nError> {
        // Another workflow may have run since its drill.
        self.stage.lock().await.clear().await?;
        self.begin(
            first,
            &if at_once {
                self.insight.aligned()
            } else {
                Variant::Plain
            },
        )
        .await?;
        let (watch, bundle) = (self.watch()?, &self.insight.bundle);
        let deliver = async |digits| watch.deliver_as(digits, bundle, 0, self.timeout).await;
        let add_second = async || self.stage.lock().await.add_samples(bundle, second).await;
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
        self.start(Start::Sweepers).await?;
        watch.settle(self.timeout).await?;
        self.end().await?;
        Ok(<[Delivered; 2]>::from(delivered)
            .into_iter()
            .map(|Delivered { status, body, .. }| Response { status, body })
            .collect())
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

    /// Starts an execution in the run, and returns its end and the status that the sender of the event saw.
    pub(crate) async fn start(&self, start: Start) -> Result<(RunEnd, Option<u16>), N8nError> {
        let (watch, bundle) = (self.watch()?, &self.insight.bundle);
        let mut last = None;
        match start {
            Start::Trigger => last = Some(watch.deliver(bundle, 0, self.timeout).await?),
            Start::Retry => last = watch.retry(self.timeout).await?,
            Start::Sweepers => {
                // After a kill, the others wait for the next sweep.
                let kills = self.n8n.kills();
                for sweeper in (1..bundle.entries.len()).take_while(|_| self.n8n.kills() == kills) {
                    last = Some(watch.deliver(bundle, sweeper, self.timeout).await?);
                }
            }
        }
        let Some(Delivered { status, execution, .. }) = last else {
            return Ok((
                RunEnd {
                    is_success: true,
                    text: "nothing had failed".to_owned(),
                },
                None,
            ));
        };
        let has_ended_well = matches!(execution.status.as_str(), "success" | "waiting");
        // A response that is an error also without a fault comes from the sample data.
        let is_usual = has_ended_well && status == self.usual_status;
        let status = if start == Start::Trigger && self.reports_errors() && !is_usual {
            status
        } else {
            Some(200)
        };
        let is_rejected = status.is_some_and(|status| status >= 400);
        let text = match status.filter(|_| has_ended_well && is_rejected) {
            Some(status) => format!("it responded with {status}"),
            None => execution.text(),
        };
        Ok((
            RunEnd {
                is_success: has_ended_well && !is_rejected,
                text,
            },
            status,
        ))
    }

    /// Returns whether the run has no execution left, also none of a sub-workflow or an error workflow.
    pub(crate) async fn is_idle(&self) -> Result<bool, N8nError> {
        let watch = self.watch()?;
        let is_idle = watch.is_idle().await?;
        if is_idle {
            self.insight.note(&watch.digits, watch.executions().await);
        }
        Ok(is_idle)
    }

    /// Tells the copy that a fault has met a call of the node which made the call of this time.
    pub(crate) fn note_fault(&self, time: OffsetDateTime) {
        self.n8n
            .control
            .note_fault(self.insight.nodes_at(time).first().map(super::insight::Node::name));
    }

    /// Kills n8n as a crash does.
    pub(crate) fn kill(&self) {
        self.n8n.kill();
    }

    /// Starts n8n again after a kill, and waits until the workflow is active.
    pub(crate) async fn restart(&self) -> Result<(), N8nError> {
        let watch = self.watch()?;
        self.n8n.revive().await?;
        self.stage
            .lock()
            .await
            .wait_for_all(&self.insight.bundle, &watch.copies)
            .await?;
        watch.after_restart().await
    }

    /// Returns the nodes that ran at this time. Agents and chains are left out if one of their tools or models ran, because those make the calls.
    #[must_use]
    pub fn nodes_at(&self, time: OffsetDateTime) -> Vec<NodeRole> {
        self.insight.roles_at(time)
    }

    /// Returns the event as JSON, with `{run}`.
    #[must_use]
    pub fn event(&self) -> String {
        self.insight.bundle.entries[0]
            .event
            .to_string()
            .replace(RUN_NUMBER, "{run}")
    }

    /// Returns whether whoever sends the event learns that the workflow failed, and so sends it again: only a webhook that answers at the end.
    #[must_use]
    pub fn reports_errors(&self) -> bool {
        self.insight.bundle.reports_errors()
    }

    /// Returns whether the same event can come twice at one moment. No clock, no look into a mailbox and no person does that.
    #[must_use]
    pub fn can_come_twice(&self) -> bool {
        self.insight.bundle.origin == Origin::Sender
    }

    /// Returns the version of n8n.
    #[must_use]
    pub fn version(&self) -> &str {
        &self.n8n.version
    }
}
