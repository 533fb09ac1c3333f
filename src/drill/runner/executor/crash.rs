//! Kills what runs the workflow in the middle of a call, and starts it again.

use std::time::Duration;

use futures_util::StreamExt as _;
use http::Method;
use tokio::time::{Instant, sleep};

use super::{CAREFUL_QUIET, Execution, Interruption, POLL, SHORT_QUIET, execute, worker_failure};
use crate::drill::error::DrillError;
use crate::drill::observed::{FaultState, Run};
use crate::drill::runner::session::{Pace, Session};
use crate::drill::scenario::ScenarioName;
use crate::drill::target::ProcessTree;

/// How long the connection of a killed process may stay open.
const KILL_LIMIT: Duration = Duration::from_secs(3);
/// How long a restarted worker may take until it does a job.
const RESTART_LIMIT: Duration = Duration::from_secs(60);
/// How often an application may crash in one run.
const MAX_CRASHES: usize = 5;

impl Execution<'_> {
    /// Kills the worker, or else the command, while it waits for a held request or before its retry. Starts the worker again.
    pub(super) async fn kill(&mut self, fault: usize, held: Option<u64>) -> Result<(), Interruption> {
        self.kill_process().await?;
        if let Some(request) = held {
            match self.stays_held(request).await? {
                true => self.run.faults[fault].state = FaultState::SurvivedKill,
                false => self.faults.note_failure(fault, &mut self.run, request),
            }
            self.faults.release_all("answer").await?;
        }
        self.start_again().await
    }

    /// Waits for the connection of a killed process to close, and returns whether it is still open.
    async fn stays_held(&mut self, request: u64) -> Result<bool, Interruption> {
        let Session { options, recorder, .. } = self.session;
        let is_caller_killed = options.has_shared_process() || options.is_self_contained();
        let limit = if is_caller_killed { KILL_LIMIT } else { CAREFUL_QUIET };
        let killed = Instant::now();
        while recorder.lock().is_held(request) && killed.elapsed() < limit {
            sleep(POLL / 5).await;
        }
        // On a busy machine the events may lag.
        let (_, holds) = options.client.json(Method::GET, "/_holds", None).await?;
        let mut holds = holds["holds"].as_array().into_iter().flatten();
        Ok(holds.any(|hold| hold["attempt"] == request))
    }

    async fn kill_process(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        self.run.killed_after = Some(self.session.recorder.lock().last_id());
        match &options.worker {
            Some(commands) => commands.kill().await.map_err(worker_failure)?,
            None if options.spec.app.is_some() => self.session.worker.kill().await,
            None if options.traits().is_hosted() => options.target.kill(),
            None => self.trees.iter().for_each(ProcessTree::kill),
        }
        Ok(())
    }

    /// Starts again what was killed, unless that is a command, which the next delivery starts.
    async fn start_again(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        self.faults.disarm_if_over().await?;
        match options.has_worker() {
            false if options.traits().is_hosted() => return self.restart().await,
            false => return Ok(()),
            true if options.worker.is_some() && self.run.has_fault_state(FaultState::SurvivedKill) => {
                let text = "The worker still waited for its response after the command of --worker-kill.";
                return Err(worker_failure(text.to_owned()));
            }
            true => self.start_worker().await?,
        }
        if self.baseline.is_async && self.baseline.is_marked {
            self.wait_for_worker().await?;
        }
        Ok(())
    }

    pub(super) async fn restart_app(&mut self) -> Result<(), Interruption> {
        self.session.worker.kill().await;
        self.start_worker().await
    }

    async fn start_worker(&mut self) -> Result<(), Interruption> {
        let (session, begun) = (self.session, Instant::now());
        let started = session.options.stop.run_until_cancelled(session.start_worker()).await;
        started.ok_or(DrillError::Stopped)?.map_err(worker_failure)?;
        self.deadline += begun.elapsed();
        session.recorder.lock().touch(self.index);
        Ok(())
    }

    /// Fails if the worker has ended. An application that a fault has crashed is started again, as its supervisor would do.
    pub(super) async fn check_worker(&mut self) -> Result<(), Interruption> {
        let Err(why) = self.session.worker.check() else {
            return Ok(());
        };
        self.crashes += 1;
        if self.session.options.spec.app.is_none() || self.run.faults.is_empty() || self.crashes > MAX_CRASHES {
            return Err(worker_failure(why));
        }
        self.run.killed_after = Some(self.session.recorder.lock().last_id());
        self.start_worker().await
    }

    /// Starts a hosted target again after it was killed.
    async fn restart(&mut self) -> Result<(), Interruption> {
        while let Some((index, end)) = self.running.next().await {
            self.note_end(index, end).await?;
        }
        let begun = Instant::now();
        let options = self.session.options;
        let restarted = options.stop.run_until_cancelled(options.target.restart()).await;
        self.deadline += begun.elapsed();
        Ok(restarted.ok_or(Interruption::Error(DrillError::Stopped))??)
    }

    /// Waits until the restarted worker does the job of a new event. Listening is not enough: a server may do so long before it works.
    pub(super) async fn wait_for_worker(&mut self) -> Result<(), Interruption> {
        let Session { options, recorder, .. } = self.session;
        // The changes of that job could not be told from this run's.
        if self.watch.is_some() {
            return Ok(());
        }
        let (begun, limit) = (Instant::now(), RESTART_LIMIT.min(options.spec.timeout));
        let pace = Pace {
            is_patient: false,
            may_advance_clock: false,
            ..self.pace
        };
        recorder.lock().set_active(self.index, false);
        let result = loop {
            match execute(self.session, self.baseline, ScenarioName::BASELINE, pace).await {
                Err(error) => break Err(Interruption::Error(error)),
                Ok(Run {
                    failure: Some(failure), ..
                }) => break Err(Interruption::Failure(failure)),
                Ok(run) if run.writes() > 0 && run.final_error().is_none() => break Ok(()),
                Ok(_) if begun.elapsed() < limit => sleep(SHORT_QUIET).await,
                Ok(_) => {
                    let text = format!(
                        "The worker did no job within {} s after it was killed.",
                        limit.as_secs()
                    );
                    break Err(worker_failure(text));
                }
            }
        };
        recorder.lock().set_active(self.index, true);
        recorder.lock().touch(self.index);
        self.deadline += begun.elapsed();
        result
    }
}
