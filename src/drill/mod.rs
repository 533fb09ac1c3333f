//! `ackdrop drill`: runs the user's workflow again and again, with other failures each time, and judges what exists at the end.
//!
//! It uses only the admin API, and knows providers only by the summaries of their requests. Every run has a number of its own in place
//! of `{run}`, so nothing is reset between runs unless the target asks for it. A test checks that the stages import each other
//! without a cycle.
//!
//! - `target`: what is drilled, behind one trait. `spec`, `assumption` and `acceptance`: the user's settings. `options` adds the server.
//! - `scenario` and `plan`: what can go wrong, and what this drill tries.
//! - `runner`: runs the baseline and the scenarios. `observed`: the plain data that it collects.
//! - `verdict`: judges one run, in pure functions. `outcome`: all runs of a drill. `set`: several drills.
//! - `findings`: groups the results by cause, with advice. `report`: renders them. `wording` and `shell` write their parts.

pub(crate) mod acceptance;
pub(crate) mod assumption;
pub(crate) mod error;
pub(crate) mod findings;
pub(crate) mod observed;
pub(crate) mod options;
pub(crate) mod outcome;
pub(crate) mod plan;
pub(crate) mod report;
pub(crate) mod runner;
pub(crate) mod scenario;
pub(crate) mod set;
pub(crate) mod shell;
pub(crate) mod spec;
pub(crate) mod target;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod verdict;
pub(crate) mod wording;

pub use self::error::DrillError;
pub use self::observed::trigger_end::{EndKind, TriggerEnd};
pub use self::options::flags;
pub use self::shell::quoted;
pub use self::spec::{QUIET, TIMEOUT};
pub use self::target::worker::WorkerCommands;
#[expect(deprecated, reason = "released items stay")]
pub use crate::deprecated::drill::{
    Attempt, Call, Calls, Cell, CellName, Drill, Fault, Progress, Report, Trigger, UsedN8n, badge, html, json, text,
};
