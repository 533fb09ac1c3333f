//! A command of the user's that runs for a job and prints something: that of `--setup` or `--state`.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Job, Syntax, process};
use crate::drill::spec::DrillSpec;
use crate::firewall::Firewall;

#[derive(Clone, Debug)]
pub(crate) struct JobCommand {
    pub(crate) flag: &'static str,
    pub(crate) command: String,
    pub(crate) env: BTreeMap<String, String>,
    pub(crate) firewall: Option<Arc<Firewall>>,
    /// For its time limit, and the password that no error may show.
    pub(crate) spec: DrillSpec,
}

impl JobCommand {
    pub(crate) async fn output(&self, job: &Job) -> Result<String, String> {
        let failed = |why: String| {
            format!(
                "The command of {} failed: {}",
                self.flag,
                self.spec.without_password(&why)
            )
        };
        let command = job.fill(&self.command, Syntax::Shell).map_err(failed)?;
        let output = process::output(&command, &self.env, self.firewall.as_ref(), self.spec.timeout);
        output.await.map_err(failed)
    }
}
