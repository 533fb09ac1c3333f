//! Runs a drill against a server.
//!
//! `scheduler` runs the baseline (`preparation`) and all scenarios. `executor` performs one run, in which `injector` chooses the call
//! that gets the fault and `faulting` applies it. They share a `session`, whose `recorder` follows the server.

mod executor;
mod faulting;
pub(crate) mod injector;
pub(crate) mod preparation;
mod recorder;
mod rejections;
mod rules;
mod scheduler;
mod session;

pub(crate) use self::injector::OTHER_KEY_TRIES;
pub(crate) use self::scheduler::{DrillStep, run, run_to_outcome};
