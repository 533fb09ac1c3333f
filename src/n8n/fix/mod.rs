//! `ackdrop fix`. `rounds` drills a workflow, hands its `findings` to `repair`, and drills the result. `proof` compares the two.

mod findings;
mod proof;
mod repair;
mod report;
mod rounds;

#[cfg(test)]
pub(crate) use self::repair::{Findings, ProviderKey, RepeatedWrite, Repetition};
pub(crate) use self::repair::{
    GivenId, RepairError, RepairOptions, Store, SweepInterval, TableName, UnclearId, Unnamed,
};
pub(crate) use self::report::{RepairReport, RepairResult};
pub(crate) use self::rounds::{FixError, FixJob};
