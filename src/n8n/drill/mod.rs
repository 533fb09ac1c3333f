//! Drills workflow files.
//!
//! `series` drills each trigger, and the further `branches` that its event did not take. A `workflow` is one trigger that is ready to
//! run, and `target` offers it to the drill. Its `analysis` knows the executions so far, from which come `attribution`, `doubts` and
//! `advice`.

mod advice;
mod analysis;
mod attribution;
mod branches;
mod commands;
mod doubts;
mod series;
mod target;
pub(crate) mod workflow;

#[cfg(test)]
pub(crate) use self::analysis::History;
pub(crate) use self::analysis::{CREDENTIAL_REMARK, WorkflowAnalysis};
pub(crate) use self::attribution::Site;
pub(crate) use self::commands::SharedArguments;
pub(crate) use self::series::{DrilledTrigger, Series, SeriesResult, subject};
pub(crate) use self::target::{WorkflowTarget, runtime_of};
pub(crate) use self::workflow::{Delivery, DeliveryEnd, EventPair, Response, Workflow};
