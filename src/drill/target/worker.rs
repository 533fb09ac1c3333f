//! The user's worker: killed in the middle of a job, and started again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::FutureExt as _;
use tokio::task::JoinHandle;

use super::process;
use super::process::ProcessTree;
use crate::drill::observed::{EndKind, TriggerEnd};
use crate::firewall::Firewall;

/// The commands that kill the workflow's own process and start it again, for `sh`.
#[derive(Clone, Debug)]
pub struct WorkerCommands {
    /// Kills the worker.
    pub kill: String,
    /// Starts it, if nothing else does. It may go on as long as the worker runs.
    pub start: Option<String>,
}

/// The worker as far as the drill has started it. It ends with the drill.
#[derive(Debug, Default)]
pub(crate) struct StartedWorker(Mutex<Option<(JoinHandle<TriggerEnd>, ProcessTree)>>);

impl WorkerCommands {
    /// Runs the command that kills the worker, outside the firewall, so that it can use `sudo`. Fails with what went wrong.
    pub(crate) async fn kill(&self) -> Result<(), String> {
        let end = process::execute(&process::shell(&self.kill)).await;
        match end.kind {
            EndKind::Success => Ok(()),
            _ => Err(format!("The command of --worker-kill failed: {}.", end.text)),
        }
    }
}

impl StartedWorker {
    /// Ends what is left of an earlier start, and starts the worker with ackdrop's variables.
    pub(crate) fn start(
        &self,
        commands: &WorkerCommands,
        env: &BTreeMap<String, String>,
        firewall: Option<&Arc<Firewall>>,
    ) -> Result<(), String> {
        let mut started = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *started = None;
        if let Some(start) = &commands.start {
            let (leader, tree) = process::spawn(&process::shell(start), env, firewall).map_err(|end| failure(&end))?;
            *started = Some((tokio::spawn(leader.wait()), tree));
        }
        Ok(())
    }

    /// Fails if the command that started the worker has ended with an error. One that succeeds may have left the worker to a daemon.
    pub(crate) fn check(&self) -> Result<(), String> {
        let mut started = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some((waiting, _)) = started.as_mut().filter(|(waiting, _)| waiting.is_finished()) else {
            return Ok(());
        };
        match waiting.now_or_never() {
            Some(Ok(end)) if end.kind != EndKind::Success => {
                *started = None;
                Err(failure(&end))
            }
            Some(_) => {
                *waiting = tokio::spawn(std::future::pending());
                Ok(())
            }
            None => Ok(()),
        }
    }
}

fn failure(end: &TriggerEnd) -> String {
    format!("The command of --worker-start ended: {}.", end.text)
}
