//! A drill of an n8n workflow file.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::super::{CommandError, Console, env};
use super::UsedSuite;
use crate::drill::{Trigger, quoted};
use crate::n8n::{self, N8n, N8nError, Workflow, WorkflowSource};

/// The arguments for workflow files.
#[derive(Debug, clap::Args)]
pub(super) struct FileOptions {
    /// The version of n8n for a workflow file, instead of the n8n on the PATH or 2.41.1
    #[arg(long, value_name = "VERSION", requires = "workflow")]
    n8n: Option<String>,
    /// Your credentials for databases, as `n8n export:credentials --decrypted` writes them; all others are dummies
    #[arg(long, value_name = "FILE", requires = "workflow")]
    credentials: Option<PathBuf>,
    /// Run a workflow file as it is, without stubbing anything to reach its writes
    #[arg(long, requires = "workflow")]
    no_mending: bool,
}

/// Returns whether the user named a file, and not a URL.
pub(super) fn is_file(workflow: &str) -> bool {
    !workflow.contains("://") && (Path::new(workflow).is_file() || workflow.ends_with(".json"))
}

impl FileOptions {
    /// Starts n8n with the workflow.
    pub(super) async fn trigger(
        &self,
        file: &str,
        event: &str,
        timeout: Duration,
        used: &UsedSuite,
        console: &mut Console<'_>,
    ) -> Result<Trigger, CommandError> {
        let usage = |error: N8nError| CommandError::Usage(error.to_string());
        let mut source = WorkflowSource::read(Path::new(file)).map_err(usage)?;
        source.mends = !self.no_mending;
        source.timeout = timeout;
        source.has_own_suite = used.own.is_some();
        let mut arguments = quoted(file);
        if !event.is_empty() {
            let json = serde_json::from_str(event)
                .map_err(|error| CommandError::Usage(format!("the event of a workflow file must be JSON: {error}")))?;
            source.event = Some(json);
            arguments += &format!(" -d {}", quoted(event));
        }
        if let Some(file) = &self.credentials {
            source.credentials = credentials(file)?;
            arguments += &format!(" --credentials {}", quoted(&file.display().to_string()));
        }
        if let Some(version) = &self.n8n {
            arguments += &format!(" --n8n {}", quoted(version));
        }
        if self.no_mending {
            arguments += " --no-mending";
        }
        let mut say = |text: &str| {
            let _ = writeln!(console.err, "{text}");
        };
        let program = n8n::find(self.n8n.as_deref(), &env::cache(), &mut say)
            .await
            .map_err(usage)?;
        say("Starting an n8n for this drill…");
        let n8n = N8n::start(program, env::variables(&used.client).await?, source.variables())
            .await
            .map_err(usage)?;
        let workflow = Workflow::prepare(Arc::new(n8n), source, used.client.clone())
            .await
            .map_err(usage)?;
        for change in &workflow.changes {
            say(&format!("  {change}"));
        }
        Ok(Trigger::Workflow {
            event: workflow.event(),
            workflow: Arc::new(workflow),
            arguments,
        })
    }
}

fn credentials(file: &Path) -> Result<Vec<Value>, CommandError> {
    let failed = |why: String| CommandError::Usage(format!("{}: {why}", file.display()));
    let text = std::fs::read_to_string(file).map_err(|error| failed(error.to_string()))?;
    let credentials: Vec<Value> =
        serde_json::from_str(&text).map_err(|error| failed(format!("no list of credentials: {error}")))?;
    match credentials
        .iter()
        .find(|one| !one["type"].is_string() || !one["data"].is_object())
    {
        Some(wrong) => Err(failed(format!(
            "the credential {} has no `type`, or its `data` is not decrypted; export it with --decrypted",
            wrong["name"]
        ))),
        None => Ok(credentials),
    }
}
