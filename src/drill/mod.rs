//! `ackdrop drill`: runs the user's workflow again and again, with one failure each time, and judges what exists at the end.
//!
//! It uses only the admin API, and knows providers only by the summaries of their requests. Every run has a number of its own in place
//! of `{run}`, so nothing is reset between runs, except for a workflow file. A test checks that the files import each other without a cycle.
//!
//! - What was observed: `request`, `trigger_end` and `run`. What to try: `scenario`, `assumption`, `options`, `plan` and `by_node` (for n8n).
//! - The verdict, in pure functions: `signature` (how alike two things are), `state` (what exists after a run), `neighbours` (other
//!   clients' calls), `baseline`, `compare`, `doubt`, `failed_job` (whether a retry may still come), `recalculation` (an update that adds),
//!   `unmodelled` (what a mock did not understand), `model` (what an agent's model did), `verdict`, `scenario_result` and `baseline_verdict`.
//!   Across runs: `reruns` and `closing`.
//! - Its words: `names`, `call_names`, `repeat` (commands to paste), `network` (blocked calls), `outcome`, `cause`, `advice`, `doubt_advice`,
//!   `findings`, `set` (several drills) and `report`.
//! - One run: `process`, `trigger`, `worker`, `recorder` (follows the server), `rules`, `rejections`, `session`, `injector` (which call gets the
//!   fault), `faulting` (applies it) and `executor`.
//! - All runs: `preparation` (the baseline), `omissions` (what need not run) and `scheduler`.
//! - For `ackdrop fix`: `repeats` (what to repair) and `proof`.
//! - `deprecated` has the Rust items of earlier releases.

mod advice;
mod assumption;
mod baseline;
mod baseline_verdict;
mod by_node;
mod call_names;
mod cause;
mod closing;
mod compare;
mod deprecated;
mod doubt;
mod doubt_advice;
mod error;
mod executor;
mod failed_job;
mod faulting;
mod findings;
mod injector;
mod model;
mod names;
mod neighbours;
mod network;
mod omissions;
mod options;
mod outcome;
mod plan;
mod preparation;
mod process;
mod proof;
mod recalculation;
mod recorder;
mod rejections;
mod repeat;
mod repeats;
pub(crate) mod report;
mod request;
mod reruns;
mod rules;
mod run;
mod scenario;
mod scenario_result;
mod scheduler;
mod session;
mod set;
mod signature;
mod state;
#[cfg(test)]
mod tests;
mod trigger;
mod trigger_end;
mod unmodelled;
mod verdict;
mod worker;

pub(crate) use self::assumption::Assumption;
#[expect(deprecated, reason = "released items stay")]
pub use self::deprecated::{
    Attempt, Call, Calls, Cell, CellName, Drill, Fault, Progress, Report, badge, html, json, text,
};
pub use self::error::DrillError;
pub(crate) use self::names::counted;
pub(crate) use self::network::{blocked_note, warning as network_warning};
pub(crate) use self::options::{DrillOptions, HOLD_LIMIT, JOBS};
pub use self::options::{QUIET, TIMEOUT, flags};
pub(crate) use self::outcome::DrillOutcome;
pub use self::outcome::UsedN8n;
pub(crate) use self::proof::{Differences, DrilledTrigger};
pub use self::repeat::quoted;
pub(crate) use self::repeat::{header_argument, quoted_without_secrets};
pub(crate) use self::repeats::{repeated_writes, silent_failures};
pub(crate) use self::scenario::{ScenarioName, scenario_list};
pub(crate) use self::scheduler::{DrillStep, run};
pub(crate) use self::set::{DrillSet, Subject};
pub use self::trigger::Trigger;
pub use self::trigger_end::{EndKind, TriggerEnd};
pub(crate) use self::verdict::Verdict;
pub use self::worker::WorkerCommands;
