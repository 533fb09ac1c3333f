//! Keeps the processes that ackdrop starts from connecting to web and mail ports, so that a call that ignores the proxy reaches no real
//! service.
//!
//! The kernel enforces it and tells nobody. So a blocked call is known only if the hooks of `ackdrop env` log it, or if the program
//! prints its error.

mod blocked;
mod kernel;
mod ports;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError, mpsc};

use tokio::process::{Child, Command};
use tokio::runtime::Handle;

pub(crate) use self::blocked::BlockedCall;
pub(crate) use self::kernel::restrict_thread;
pub(crate) use self::ports::{AllowedPort, BlockedPorts};

/// The variable that names the file in which the hooks log blocked calls.
const LOG_VARIABLE: &str = "DRILL_BLOCKED_LOG";

/// A command to start, and where its process is expected.
type Launch = (Command, Handle, mpsc::Sender<io::Result<Child>>);

/// Starts processes that cannot connect to some ports. Their children inherit that.
#[derive(Debug)]
pub(crate) struct Firewall {
    pub(crate) ports: BlockedPorts,
    /// The way to the one restricted thread, which starts all processes; or why nothing is enforced.
    launcher: Result<mpsc::Sender<Launch>, String>,
    log: PathBuf,
    printed: Mutex<BTreeMap<BlockedCall, usize>>,
}

impl Firewall {
    pub(crate) fn new(ports: BlockedPorts) -> io::Result<Self> {
        let log = std::env::temp_dir().join(format!("ackdrop-blocked.{:016x}", fastrand::u64(..)));
        let launcher = start_launcher(ports.clone())?;
        std::fs::File::create_new(&log).map_err(|error| io::Error::other(format!("{}: {error}", log.display())))?;
        Ok(Self {
            ports,
            launcher,
            log: std::path::absolute(log)?,
            printed: Mutex::default(),
        })
    }

    /// Returns why nothing is enforced, if that is so.
    pub(crate) fn unenforced(&self) -> Option<&str> {
        self.launcher.as_ref().err().map(String::as_str)
    }

    pub(crate) fn spawn(&self, mut command: Command) -> io::Result<Child> {
        command.envs([self.ports.variable()]).env(LOG_VARIABLE, &self.log);
        let Ok(launcher) = &self.launcher else {
            return command.spawn();
        };
        let (sender, started) = mpsc::channel();
        // Without the thread, the sender is dropped and nothing is started.
        drop(launcher.send((command, Handle::current(), sender)));
        started.recv().map_err(io::Error::other)?
    }

    /// Notes the blocked calls that a program's output tells of.
    pub(crate) fn read_output(&self, text: &str) {
        let calls = text.lines().filter(|_| self.launcher.is_ok());
        for call in calls.filter_map(|line| BlockedCall::from_output(line, &self.ports)) {
            let mut printed = self.printed.lock().unwrap_or_else(PoisonError::into_inner);
            *printed.entry(call).or_default() += 1;
        }
    }

    /// Forgets the blocked calls so far, so that they do not count for the next workflow.
    pub(crate) fn forget_blocked(&self) {
        self.printed.lock().unwrap_or_else(PoisonError::into_inner).clear();
        // If that fails, they make further drills inconclusive, and none safe.
        let _ = std::fs::write(&self.log, "");
    }

    /// Returns the blocked calls that are known, each with how often it was seen.
    pub(crate) fn blocked(&self) -> BTreeMap<BlockedCall, usize> {
        let mut all = BTreeMap::<BlockedCall, usize>::new();
        let log = std::fs::read(&self.log).unwrap_or_default();
        let lines = log.split(|byte| *byte == b'\n');
        for call in lines.filter_map(|line| serde_json::from_slice(line).ok()) {
            *all.entry(call).or_default() += 1;
        }
        // A program may also print what a hook has logged.
        for (call, count) in &*self.printed.lock().unwrap_or_else(PoisonError::into_inner) {
            if !all.keys().any(|logged| logged.to_string() == call.to_string()) {
                all.insert(call.clone(), *count);
            }
        }
        all
    }
}

impl Drop for Firewall {
    fn drop(&mut self) {
        // What cannot be removed harms nobody.
        let _ = std::fs::remove_file(&self.log);
    }
}

/// Starts the thread that starts the processes. A restriction holds for one thread, so the rest of ackdrop stays free.
fn start_launcher(ports: BlockedPorts) -> io::Result<Result<mpsc::Sender<Launch>, String>> {
    let (launcher, launches) = mpsc::channel::<Launch>();
    let (sender, restricted) = mpsc::channel();
    std::thread::Builder::new().name("firewall".to_owned()).spawn(move || {
        drop(sender.send(restrict_thread(&ports)));
        for (mut command, runtime, started) in launches {
            let _context = runtime.enter();
            drop(started.send(command.spawn()));
        }
    })?;
    Ok(restricted.recv().map_err(io::Error::other)?.map(|()| launcher))
}
