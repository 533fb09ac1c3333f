//! A throwaway n8n: its own port, folder and database, and no way out but through ackdrop.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::Method;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};

use super::api::Api;
use super::control::Control;
use super::install::Program;
use crate::firewall::Firewall;
use crate::n8n::N8nError;
use crate::n8n::analysis::WorkflowSet;
use crate::n8n::model::{Catalog, GivenWorkflow};

/// How long n8n may take to start.
const START: Duration = Duration::from_secs(180);

/// Runs a program in a process group that ends when this process does, however that happens: then the pipe to `read` closes.
const GUARD: &str = r#"
exec 3<&0 </dev/null
folder=$1; shift
(trap '' TERM; read -r _ <&3; kill -TERM 0; sleep 2; rm -rf "$folder"; kill -KILL 0) &
exec "$@" 3<&-
"#;

/// What the lab tells its n8n, too: above all to report nothing to anybody.
const SETTINGS: &str = include_str!("../../../docker/n8n/n8n.env");

/// A running n8n. It ends when it is dropped.
#[derive(Debug)]
pub struct N8n {
    pub(crate) api: Api,
    /// The version, as n8n names it.
    pub version: String,
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) program: Program,
    pub(crate) control: Control,
    pub(crate) catalog: Catalog,
    /// The credentials that were made, by their type and the owner's data.
    pub(crate) credentials: tokio::sync::Mutex<BTreeMap<String, Value>>,
    /// The ids of the active workflows.
    pub(crate) active: Mutex<Vec<String>>,
    /// What the workflows read of the environment.
    own: BTreeMap<String, String>,
    firewall: Option<Arc<Firewall>>,
    folder: PathBuf,
    /// The ports of n8n and of its task broker.
    ports: (u16, u16),
    process: Mutex<Option<(Child, Pid)>>,
    kills: AtomicUsize,
    /// The id of the last execution of the runs that are over.
    last_execution: AtomicU64,
}

impl N8n {
    /// Starts n8n. `variables` are those of `ackdrop env`, and `own` what the workflow reads of the environment.
    ///
    /// # Errors
    ///
    /// Fails if n8n does not start.
    pub async fn start(
        program: Program,
        variables: BTreeMap<String, String>,
        own: BTreeMap<String, String>,
    ) -> Result<Self, N8nError> {
        Self::start_behind(None, program, variables, own).await
    }

    /// Starts n8n behind a firewall, if there is one.
    pub(crate) async fn start_behind(
        firewall: Option<Arc<Firewall>>,
        program: Program,
        variables: BTreeMap<String, String>,
        own: BTreeMap<String, String>,
    ) -> Result<Self, N8nError> {
        let control = Control::start().await.map_err(|error| failed(&error))?;
        let folder = std::env::temp_dir().join(format!("ackdrop-n8n.{:016x}", fastrand::u64(..)));
        std::fs::create_dir_all(&folder).map_err(|error| failed(&error))?;
        let ports = (free_port(), free_port());
        let mut n8n = Self {
            api: Api::new(format!("http://127.0.0.1:{}", ports.0)),
            version: String::new(),
            variables,
            program,
            control,
            catalog: Catalog::default(),
            credentials: tokio::sync::Mutex::default(),
            active: Mutex::default(),
            own,
            firewall,
            folder,
            ports,
            process: Mutex::default(),
            kills: AtomicUsize::default(),
            last_execution: AtomicU64::default(),
        };
        n8n.revive().await?;
        n8n.api.log_in().await?;
        let settings = n8n.api.call(Method::GET, "/rest/settings", None).await?;
        settings["versionCli"]
            .as_str()
            .unwrap_or("of an unknown version")
            .clone_into(&mut n8n.version);
        n8n.catalog = n8n.api.catalog().await?;
        Ok(n8n)
    }

    /// Kills n8n and its task runner at once, as a crash does.
    pub(crate) fn kill(&self) {
        self.kills.fetch_add(1, Ordering::SeqCst);
        // The id stays that of the group while its guard runs, also after n8n has ended.
        if let Some((_, group)) = self.process().take() {
            // An error means that all of them have ended.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }

    /// Returns a number that changes with each kill.
    pub(crate) fn kills(&self) -> usize {
        self.kills.load(Ordering::SeqCst)
    }

    pub(crate) fn last_execution(&self) -> u64 {
        self.last_execution.load(Ordering::Relaxed)
    }

    pub(crate) fn note_execution(&self, id: u64) {
        self.last_execution.fetch_max(id, Ordering::Relaxed);
    }

    /// Makes these workflows ready for this n8n.
    pub(crate) fn workflows(&self, given: Vec<GivenWorkflow>) -> WorkflowSet {
        WorkflowSet::new(given, &self.catalog, &self.version)
    }

    /// Starts n8n with its database as it is, unless it runs.
    pub(crate) async fn revive(&self) -> Result<(), N8nError> {
        if self.is_running() {
            return Ok(());
        }
        self.kill();
        // With this file, n8n pauses for ten seconds.
        let _ = std::fs::remove_file(self.folder.join(".n8n/crash.journal"));
        // From these, n8n would report the executions of earlier crashes once more, and start their error workflows.
        let files = std::fs::read_dir(self.folder.join(".n8n"))
            .into_iter()
            .flatten()
            .flatten();
        for log in files.filter(|file| file.file_name().to_string_lossy().starts_with("n8nEventLog-")) {
            let _ = std::fs::remove_file(log.path());
        }
        let child = self.spawn().map_err(|error| failed(&error))?;
        let group = child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
        *self.process() = group.map(|group| (child, group));
        self.wait().await
    }

    fn process(&self) -> MutexGuard<'_, Option<(Child, Pid)>> {
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_running(&self) -> bool {
        (self.process().as_mut()).is_some_and(|(child, _)| matches!(child.try_wait(), Ok(None)))
    }

    fn spawn(&self) -> std::io::Result<Child> {
        let Self {
            program,
            variables,
            folder,
            ports: (port, broker),
            ..
        } = self;
        let log = std::fs::File::create(folder.join("log"))?;
        let home = folder.display().to_string();
        let path = std::env::join_paths(
            std::iter::once(program.folder.clone())
                .chain(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())),
        );
        let mut command = Command::new("sh");
        command
            .args(["-c", GUARD, "sh", &home])
            .arg(program.folder.join("n8n"))
            .arg("start");
        // Nothing of this machine's environment is given to a stranger's workflow.
        command
            .env_clear()
            .envs(&self.own)
            .env("PATH", path.map_err(std::io::Error::other)?);
        let settings = SETTINGS.lines().filter_map(|line| line.split_once('='));
        command.envs(settings.filter(|(name, _)| name.starts_with("N8N_") && !name.contains("INSTANCE_OWNER")));
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "NODE_EXTRA_CA_CERTS", "ACKDROP_URL"] {
            command.env(name, variables.get(name).map_or("", String::as_str));
        }
        // The hook names blocked calls. The user's own options follow it, and are left out.
        let options = variables
            .get("NODE_OPTIONS")
            .and_then(|options| options.split_inclusive("/node.cjs\"").next());
        let options = options.filter(|hook| hook.ends_with("/node.cjs\"")).unwrap_or_default();
        let loopback = folder.join("loopback.cjs");
        std::fs::write(&loopback, include_str!("loopback.cjs"))?;
        command.env(
            "NODE_OPTIONS",
            format!("{options} --require {}", Value::from(loopback.to_string_lossy())),
        );
        command.envs([
            ("HOME", home.as_str()),
            ("N8N_USER_FOLDER", &home),
            ("N8N_RESTRICT_FILE_ACCESS_TO", &home),
            ("N8N_LISTEN_ADDRESS", "127.0.0.1"),
            ("N8N_HOST", "127.0.0.1"),
            ("N8N_PORT", &port.to_string()),
            ("N8N_RUNNERS_BROKER_PORT", &broker.to_string()),
            // Only n8n's own two ports and the drill's are called directly. All else on this machine is refused by ackdrop.
            (
                "NO_PROXY",
                &format!(
                    "127.0.0.1:{port},127.0.0.1:{broker},127.0.0.1:{}",
                    self.control.urls.port
                ),
            ),
            ("NODE_USE_ENV_PROXY", "1"),
            ("NODE_FUNCTION_ALLOW_BUILTIN", "crypto,util,url,querystring,path,buffer"),
            (
                "NODES_EXCLUDE",
                r#"["n8n-nodes-base.executeCommand", "n8n-nodes-base.localFileTrigger"]"#,
            ),
            ("N8N_LOG_LEVEL", "warn"),
            // These make activating and executing faster, and change no result.
            ("N8N_USE_WORKFLOW_PUBLICATION_SERVICE", "false"),
            ("N8N_EXPRESSION_ENGINE_COMPILE_CACHE", "true"),
            ("N8N_EXPRESSION_ENGINE_LAZY_ACQUIRE", "true"),
        ]);
        command.current_dir(folder).process_group(0).stdin(Stdio::piped());
        command.stderr(log.try_clone()?).stdout(log);
        match &self.firewall {
            Some(firewall) => firewall.spawn(command),
            None => command.spawn(),
        }
    }

    async fn wait(&self) -> Result<(), N8nError> {
        let limit = Instant::now() + START;
        while !self.api.is_ready().await {
            if !self.is_running() || Instant::now() > limit {
                let log = std::fs::read_to_string(self.folder.join("log")).unwrap_or_default();
                let last: Vec<&str> = log.trim().lines().rev().take(5).collect();
                let last = last.into_iter().rev().collect::<Vec<_>>().join("\n");
                return Err(N8nError::N8n(format!("n8n did not start:\n{last}")));
            }
            sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }
}

impl Drop for N8n {
    fn drop(&mut self) {
        self.kill();
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

fn failed(why: &dyn std::fmt::Display) -> N8nError {
    N8nError::N8n(format!("n8n did not start: {why}"))
}

/// Finds a port below those that the system gives to clients: one of them could be taken before n8n has come up.
fn free_port() -> u16 {
    loop {
        let port = fastrand::u16(20_000..32_000);
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}
