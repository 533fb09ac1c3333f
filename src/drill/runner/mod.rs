//! Runs a drill against a server.
//!
//! `scheduler` runs the baseline (`preparation`, `argument_trials`) and all scenarios. `executor` plays one history, in which an `injector`
//! chooses the requests for each fault and `faulting` applies it. They share a `session`, whose `recorder` follows the server
//! and whose `watcher` reads the application's data.

mod argument_trials;
mod clock;
mod executor;
mod failing_baseline;
mod faulting;
mod injector;
mod no_write;
mod other_scopes;
mod playback;
pub(crate) mod preparation;
mod record;
mod recorder;
mod rejections;
pub(crate) mod rules;
mod scheduler;
mod session;
#[cfg(test)]
pub(crate) mod testing;
mod trigger_checks;
mod watcher;

pub(crate) use self::injector::OTHER_KEY_TRIES;
pub(crate) use self::scheduler::{DATA_RACES, DrillStep, run, run_to_outcome};
