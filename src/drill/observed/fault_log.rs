//! What became of the faults of a run.

use std::sync::Arc;

use super::{Request, Run};
use crate::drill::scenario::{Fault, Injection, Place};
use crate::ledger::Outcome;

/// A fault of a history, and the requests that it has met.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct FaultLog {
    #[cfg_attr(test, serde(skip))]
    pub(crate) fault: Fault,
    pub(crate) state: FaultState,
    /// The requests that it held up or made fail. For a kill in a pause, that is the call whose retry was awaited.
    pub(crate) touched: Vec<u64>,
    pub(crate) failed: Vec<u64>,
    /// The last request before the client learned of the last of these failures.
    pub(crate) failed_after: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum FaultState {
    /// It has met no request whose client was still there.
    NotFired,
    Fired,
    /// The client waited for the whole hold, and so never timed out.
    ClientWaited,
    /// The client gave up before the event came again.
    ClientLeft,
    /// The held call was still open after the kill.
    SurvivedKill,
    /// The late commit landed by its time limit, before a sweeper had looked for it.
    LandedEarly,
}

impl FaultLog {
    pub(crate) fn new(fault: Fault) -> Self {
        Self {
            fault,
            state: FaultState::NotFired,
            touched: Vec::new(),
            failed: Vec::new(),
            failed_after: 0,
        }
    }
}

impl Run {
    /// Returns whether it has begun, and each fault at a call or a read has fired.
    pub(crate) fn has_fired(&self) -> bool {
        let mut unfired = self.faults.iter().filter(|log| log.state == FaultState::NotFired);
        (!self.tries.is_empty() || self.has_several_triggers())
            && unfired.all(|log| matches!(log.fault.place, Place::EveryCall | Place::AnyRead | Place::Recovery))
    }

    pub(crate) fn has_fault(&self, kind: Injection) -> bool {
        self.faults.iter().any(|log| log.fault.kind == kind)
    }

    pub(crate) fn has_fault_state(&self, state: FaultState) -> bool {
        self.faults.iter().any(|log| log.state == state)
    }

    /// Returns the requests that the drill held up or made fail, in their order.
    pub(crate) fn touched(&self) -> Vec<u64> {
        sorted(self.faults.iter().flat_map(|log| &log.touched))
    }

    /// Returns the requests that the drill made fail, in their order.
    pub(crate) fn failed(&self) -> Vec<u64> {
        sorted(self.faults.iter().flat_map(|log| &log.failed))
    }

    /// Returns the requests that met a fault on the way to recovery.
    pub(crate) fn touched_in_recovery(&self) -> Vec<u64> {
        let logs = self.faults.iter().filter(|log| log.fault.place == Place::Recovery);
        sorted(logs.flat_map(|log| &log.touched))
    }

    /// Returns the last request before the client learned of the last failure.
    pub(crate) fn failed_after(&self) -> u64 {
        self.faults.iter().map(|log| log.failed_after).max().unwrap_or_default()
    }

    /// Returns the call of the baseline that failed last, and the fault that made it fail.
    pub(crate) fn failed_call(&self) -> Option<(usize, Fault)> {
        let failures = self.faults.iter().filter_map(|log| match log.fault.place {
            Place::Call(call) => Some((log.failed.last()?, call, log.fault)),
            _ => None,
        });
        let (_, call, fault) = failures.max_by_key(|(request, ..)| *request)?;
        Some((call, fault))
    }

    /// Returns the requests that the drill made fail, and the replays of a decline.
    pub(crate) fn failures(&self) -> Vec<u64> {
        let failed = self.failed();
        let with_outcome = |outcome| self.requests.iter().filter(move |one| one.outcome == Some(outcome));
        let declines = with_outcome(Outcome::Refused).filter(|request| failed.contains(&request.id));
        let declines: Vec<_> = declines.map(key_and_status).collect();
        let replays = with_outcome(Outcome::Replayed).filter(|request| declines.contains(&key_and_status(request)));
        failed.into_iter().chain(replays.map(|replay| replay.id)).collect()
    }
}

fn sorted<'r>(requests: impl Iterator<Item = &'r u64>) -> Vec<u64> {
    let mut requests: Vec<_> = requests.copied().collect();
    requests.sort_unstable();
    requests
}

fn key_and_status(request: &Arc<Request>) -> (Option<&str>, Option<u16>) {
    // PayPal replays the 201 of a declined card with 200.
    let status = request.status.map(|status| if status == 201 { 200 } else { status });
    (request.summary.key.as_deref(), status)
}
