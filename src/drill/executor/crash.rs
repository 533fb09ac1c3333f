//! Kills what runs the workflow in the middle of a call, and starts it again.

use std::time::Duration;

use futures_util::StreamExt as _;
use http::Method;
use tokio::time::{Instant, sleep};

use super::{CAREFUL_QUIET, Execution, Interruption, POLL, SHORT_QUIET, execute, worker_trouble};
use crate::drill::error::DrillError;
use crate::drill::process::ProcessTree;
use crate::drill::run::Run;
use crate::drill::scenario::ScenarioName;
use crate::drill::session::{Pace, Session};
use crate::n8n::Workflow;

/// How long the connection of a killed process may stay open.
const KILL_LIMIT: Duration = Duration::from_secs(3);
/// How long a restarted worker may take until it does a job.
const RESTART_LIMIT: Duration = Duration::from_secs(60);

impl Execution<'_> {
    /// Kills the worker, or else the command, while a request is held. Starts the worker again.
    pub(super) async fn kill(&mut self, request: u64) -> Result<(), Interruption> {
        let Session {
            options,
            recorder,
            worker,
            ..
        } = self.session;
        self.run.killed_after = Some(recorder.lock().last_id());
        let limit = match (&options.worker, options.workflow()) {
            (Some(commands), _) => commands.kill().await.map(|()| KILL_LIMIT).map_err(worker_trouble)?,
            (None, Some(workflow)) => {
                workflow.kill();
                KILL_LIMIT
            }
            (None, None) => {
                self.trees.iter().for_each(ProcessTree::kill);
                if options.is_self_contained() {
                    KILL_LIMIT
                } else {
                    CAREFUL_QUIET
                }
            }
        };
        let killed = Instant::now();
        while recorder.lock().is_held(request) && killed.elapsed() < limit {
            sleep(POLL / 5).await;
        }
        // On a busy machine the events may lag.
        let (_, holds) = options.client.json(Method::GET, "/_holds", None).await?;
        self.run.survived_kill = holds["holds"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|hold| hold["attempt"] == request);
        if !self.run.survived_kill {
            self.faults.note_failure(&mut self.run, request);
        }
        self.faults.release_all("answer").await?;
        self.faults.disarm().await?;
        let commands = match (&options.worker, options.workflow()) {
            (Some(commands), _) => commands,
            (None, Some(workflow)) => return self.restart(workflow).await,
            (None, None) => return Ok(()),
        };
        if self.run.survived_kill {
            let text = "The worker still waited for its response after the command of --worker-kill.";
            return Err(worker_trouble(text.to_owned()));
        }
        worker
            .start(commands, &options.worker_env, options.firewall.as_ref())
            .map_err(worker_trouble)?;
        if self.baseline.is_async && self.baseline.is_marked {
            self.wait_for_worker().await?;
        }
        recorder.lock().touch(self.index);
        Ok(())
    }

    /// Starts n8n again after it was killed.
    async fn restart(&mut self, workflow: &Workflow) -> Result<(), Interruption> {
        while let Some((index, end)) = self.running.next().await {
            self.note_end(index, end).await?;
        }
        let begun = Instant::now();
        let restarted = self.session.options.stop.run_until_cancelled(workflow.restart()).await;
        self.deadline += begun.elapsed();
        Ok(restarted.ok_or(Interruption::Error(DrillError::Stopped))??)
    }

    /// Waits until the restarted worker does the job of a new event. Listening is not enough: a server may do so long before it works.
    pub(super) async fn wait_for_worker(&mut self) -> Result<(), Interruption> {
        let Session { options, recorder, .. } = self.session;
        let (begun, limit) = (Instant::now(), RESTART_LIMIT.min(options.timeout));
        let pace = Pace {
            is_patient: false,
            ..self.pace
        };
        recorder.lock().set_active(self.index, false);
        let result = loop {
            match execute(self.session, self.baseline, ScenarioName::BASELINE, pace).await {
                Err(error) => break Err(Interruption::Error(error)),
                Ok(Run {
                    trouble: Some(trouble), ..
                }) => break Err(Interruption::Trouble(trouble)),
                Ok(run) if run.writes() > 0 && run.final_error().is_none() => break Ok(()),
                Ok(_) if begun.elapsed() < limit => sleep(SHORT_QUIET).await,
                Ok(_) => {
                    let text = format!(
                        "The worker did no job within {} s after it was killed.",
                        limit.as_secs()
                    );
                    break Err(worker_trouble(text));
                }
            }
        };
        recorder.lock().set_active(self.index, true);
        recorder.lock().touch(self.index);
        self.deadline += begun.elapsed();
        result
    }
}
