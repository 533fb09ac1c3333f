//! The user's worker or application: started, killed in the middle of a job, and started again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::net::TcpStream;
use tokio::process::Child;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::process;
use super::process::{LastOutput, ProcessTree};
use crate::drill::observed::{EndKind, TriggerEnd};
use crate::duration;
use crate::firewall::Firewall;

const POLL: Duration = Duration::from_millis(25);
/// How long a connection to the application, or the end of its killed processes, may take.
const PATIENCE: Duration = Duration::from_secs(3);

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
pub(crate) struct StartedWorker(Mutex<Option<Process>>);

#[derive(Debug)]
struct Process {
    /// The flag that has its command.
    flag: &'static str,
    end: JoinHandle<TriggerEnd>,
    tree: ProcessTree,
    output: LastOutput,
    /// Stops an application if the drill cannot, as when its terminal is closed.
    _watchdog: Option<Child>,
}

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
    fn lock(&self) -> MutexGuard<'_, Option<Process>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the command of a flag with ackdrop's variables.
    pub(crate) fn start(
        &self,
        flag: &'static str,
        command: &str,
        env: &BTreeMap<String, String>,
        firewall: Option<&Arc<Firewall>>,
    ) -> Result<(), String> {
        let (leader, tree) =
            process::spawn(&process::shell(command), env, firewall).map_err(|end| failure(flag, &end))?;
        let (output, end) = (leader.last_output(), tokio::spawn(leader.wait()));
        *self.lock() = Some(Process {
            _watchdog: (flag == "--app").then(|| tree.watchdog()).flatten(),
            flag,
            end,
            tree,
            output,
        });
        Ok(())
    }

    /// Returns the last lines of its output, each list behind a line break.
    pub(crate) fn last_output(&self) -> String {
        self.lock()
            .as_ref()
            .map(|process| process.output.shown())
            .unwrap_or_default()
    }

    /// Kills all that the command has started, and waits until that is gone.
    pub(crate) async fn kill(&self) {
        let (started, begun) = (self.lock().take(), Instant::now());
        let Some(Process { tree, .. }) = started else { return };
        tree.kill();
        while tree.is_running() && begun.elapsed() < PATIENCE {
            sleep(POLL / 5).await;
        }
    }

    /// Fails if the command has ended with an error. One that succeeds may have left the worker to a daemon.
    pub(crate) fn check(&self) -> Result<(), String> {
        let mut started = self.lock();
        let Some(process) = started.as_mut().filter(|process| process.end.is_finished()) else {
            return Ok(());
        };
        match (&mut process.end).now_or_never() {
            Some(Ok(end)) if end.kind != EndKind::Success => {
                let why = failure(process.flag, &end);
                *started = None;
                Err(why)
            }
            Some(_) => {
                process.end = tokio::spawn(std::future::ready(TriggerEnd::new(EndKind::Success, "")));
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Waits until something accepts connections at an address.
    pub(crate) async fn wait_for_port(&self, address: &(String, u16), limit: Duration) -> Result<(), String> {
        let (begun, (host, port)) = (Instant::now(), address);
        while !is_listening(address).await {
            let has_ended = (self.lock().as_ref())
                .is_some_and(|one| one.flag == "--app" && one.end.is_finished() && !one.tree.is_running());
            self.check()?;
            if has_ended || begun.elapsed() >= limit {
                let when = if has_ended {
                    "after the command has ended".to_owned()
                } else {
                    format!("after {} (--timeout)", duration::text(limit))
                };
                return Err(format!(
                    "Nothing listens at {host}:{port} {when}.{}",
                    self.last_output()
                ));
            }
            sleep(POLL).await;
        }
        Ok(())
    }
}

/// Waits until the port of a killed application is closed. Its threads may outlast its process, and the open port would pass for a new start.
pub(crate) async fn wait_until_closed(address: &(String, u16)) {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE && is_listening(address).await {
        sleep(POLL).await;
    }
}

pub(crate) async fn is_listening((host, port): &(String, u16)) -> bool {
    matches!(
        timeout(PATIENCE, TcpStream::connect((host.as_str(), *port))).await,
        Ok(Ok(_))
    )
}

fn failure(flag: &str, end: &TriggerEnd) -> String {
    format!("The command of {flag} ended: {}.", end.text)
}
