//! Runs n8n workflow files in a throwaway n8n whose every call goes to the suite.
//!
//! [`install`](find) finds or installs n8n, [`N8n`] is one that runs, and [`Workflow`] is one trigger that is ready for a drill.
//!
//! - The files: `file`, `files`, `source` and `flow`.
//! - What a file says: `node_type`, `reading` (the fields that expressions read), `lineage` (whose they are), `fork`, `payments`, `values` and `event` (sample items),
//!   `store` (guards), `plan` (triggers) and `sweepers`.
//! - What runs: `bundle` (the workflows of one drill), `credentials` and `server_credentials` (the user's own),
//!   `seeds`, `copy` (their JSON) and `stage` (the state before a run).
//! - Reaching the writes: `rehearsal`, with `mending` before a run, and `obstacles`, `dead_ends` and `replacing` after one.
//!   `parameters` has the values that they fill in. Each [`Change`] is reported.
//! - n8n itself: `install`, `process`, `api`, `control`, `watch` (the executions of a run) and `execution`.
//! - For the report: `insight`, `attribution` (the node of a call), `doubts` and `advice`.
//! - For `ackdrop fix`: `repair` patches a file, and `claims` recognises the nodes that it has added.

mod advice;
mod api;
mod attribution;
mod bundle;
mod change;
mod claims;
mod control;
mod copy;
mod credentials;
mod dead_ends;
mod doubts;
mod event;
mod execution;
mod file;
mod files;
mod flow;
mod fork;
mod insight;
mod install;
mod lineage;
mod mending;
mod node_type;
mod obstacles;
mod parameters;
mod payments;
mod plan;
mod process;
mod reading;
mod rehearsal;
mod repair;
mod replacing;
mod seeds;
mod server_credentials;
mod source;
mod stage;
mod store;
mod sweepers;
mod values;
mod vendors;
mod watch;
mod workflow;

pub(crate) use self::advice::Repeat;
pub use self::change::Change;
pub(crate) use self::copy::Variant;
pub(crate) use self::file::Unreadable;
pub(crate) use self::files::{GivenWorkflow, Shard, choose, variables};
pub(crate) use self::insight::Insight;
pub use self::install::{Program, USUAL_VERSION, find};
pub(crate) use self::plan::{Case, Library, NoCase};
pub use self::process::N8n;
pub(crate) use self::repair::{
    Findings, GivenId, Repair, RepairError, RepairOptions, RepairStep, RepeatedWrite, Repetition, Site, Store,
    UnclearId,
};
pub use self::source::WorkflowSource;
pub(crate) use self::source::{fuzz, parse_event};
pub use self::workflow::{NodeRole, RunEnd, Workflow};
pub(crate) use self::workflow::{ONLY_READS, Response, Start};

/// Returns whether n8n calls a host by itself, for telemetry and news.
pub(crate) fn is_own_host(host: &str) -> bool {
    host.ends_with(".n8n.io")
}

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
