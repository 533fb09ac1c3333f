//! The temporary n8n: its installation, process and API, and the executions of one run.

mod api;
mod control;
mod credentials;
mod deployment;
pub(crate) mod install;
pub(crate) mod process;
mod setup_runs;
mod watch;

pub(crate) use self::deployment::Deployment;
pub(crate) use self::process::N8n;
pub(crate) use self::setup_runs::SetupRuns;
pub(crate) use self::watch::{Delivered, Watch};
