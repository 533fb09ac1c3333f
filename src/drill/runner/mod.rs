//! Runs a drill against a server.
//!
//! `scheduler` runs the baseline (`preparation`, `argument_trials`) and all scenarios. `executor` plays one `history`, in which `injector` and
//! `second_fault` choose the requests that get a fault and `faulting` applies it. They share a `session`, whose `recorder` follows the server.

mod argument_trials;
mod clock;
mod executor;
mod failing_baseline;
mod faulting;
mod history;
pub(crate) mod injector;
mod no_write;
mod other_scopes;
pub(crate) mod preparation;
mod recorder;
mod rejections;
mod rules;
mod scheduler;
mod second_fault;
mod session;

pub(crate) use self::injector::OTHER_KEY_TRIES;
pub(crate) use self::scheduler::{DrillStep, run, run_to_outcome};
