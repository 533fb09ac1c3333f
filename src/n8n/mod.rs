//! Drills and repairs n8n workflow files, in a temporary n8n whose every call goes to ackdrop.
//!
//! [`find`] finds or installs n8n, [`N8n`] is one that runs, and [`Workflow`] is one trigger that is ready for a drill.
//! Each folder uses only those above it:
//!
//! - `model`: workflow files, their nodes and connections, and what is known about each node type.
//! - `analysis`: the triggers, sweepers and guards of a workflow. Pure functions.
//! - `prepare`: the working copy, with the samples, seeds and stubs that let it reach its writes. Pure functions.
//! - `runtime`: the n8n process, its API, and the executions of a run.
//! - `drill`: a workflow as a target of the drill, and the search through its triggers and branches.
//! - `fix`: the repairs, and their proof.

pub(crate) mod analysis;
pub(crate) mod drill;
pub(crate) mod fix;
pub(crate) mod model;
pub(crate) mod prepare;
pub(crate) mod runtime;
#[cfg(test)]
pub(crate) mod tests;

pub use self::drill::workflow::{RunEnd, Workflow};
pub use self::model::change::Change;
pub use self::model::source::WorkflowSource;
pub use self::runtime::install::{Program, USUAL_VERSION, find};
pub use self::runtime::process::N8n;
pub use crate::drill::observed::origin::NodeRole;

/// Why a workflow file cannot be run.
#[derive(Debug, thiserror::Error)]
pub enum N8nError {
    /// There is no n8n, and none could be installed.
    #[error("{0}")]
    Install(String),
    /// n8n does not start, or refuses a call.
    #[error("{0}")]
    N8n(String),
    /// The file is no workflow, or lacks something that only its owner has.
    #[error("{0}")]
    File(String),
    /// The suite cannot be used.
    #[error(transparent)]
    Suite(#[from] crate::client::ClientError),
}
