//! Decides when the second fault of a run comes.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;

use super::injector::ReadOutage;
use crate::drill::observed::{CallOrigin, Request, Run};
use crate::drill::plan::Recovery;
use crate::drill::scenario::Injection;

#[derive(Debug)]
pub(super) struct SecondFault {
    pub(super) fault: Injection,
    pub(super) recovery: Recovery,
    /// The reads that fail in the current try, by the index of their target.
    outages: BTreeMap<usize, ReadOutage>,
    /// The targets that have had their fault.
    spent: Vec<usize>,
    /// When the pause before the retry began.
    paused: Option<Instant>,
}

impl SecondFault {
    pub(super) fn new(fault: Injection, recovery: Recovery) -> Self {
        Self {
            fault,
            recovery,
            outages: BTreeMap::new(),
            spent: Vec::new(),
            paused: None,
        }
    }

    /// Returns the origin of a held request if it meets the fault. Each target does so in one try of the job.
    pub(super) fn hits(&mut self, request: &Request, run: &Run) -> Option<&CallOrigin> {
        let follows_first_fault = run.fired && run.touched.first().is_none_or(|first| *first < request.id);
        let target = self.recovery.target_of(request, &run.id)?;
        if !follows_first_fault || self.spent.contains(&target) {
            return None;
        }
        let is_hit = match self.fault {
            Injection::FailRead => request.outcome.is_none() && self.outages.entry(target).or_default().fails_again(),
            _ => request.wrote(),
        };
        if is_hit && self.fault != Injection::FailRead {
            self.spent.push(target);
        }
        is_hit.then(|| &self.recovery.targets[target].origin)
    }

    /// Lets the reads that have failed succeed from now on, so that the next try gets as far as the next read.
    pub(super) fn end_outages(&mut self) {
        self.spent.extend(std::mem::take(&mut self.outages).into_keys());
    }

    /// Returns whether the run is in the middle of the pause before its retry. That is true only once.
    pub(super) fn is_time_to_kill<'r>(&mut self, run: &Run, requests: impl Iterator<Item = &'r Arc<Request>>) -> bool {
        let Some((pause, failed)) = self.recovery.pause.zip(run.failed.first()) else {
            return false;
        };
        let later: Vec<_> = requests.filter(|request| request.id > *failed).collect();
        let is_in_pause = later.len() == pause.after_requests && later.iter().all(|request| request.is_closed());
        let is_due = is_in_pause && self.paused.get_or_insert_with(Instant::now).elapsed() >= pause.length / 2;
        if is_due || run.try_number(u64::MAX) > run.try_number(*failed) {
            self.recovery.pause = None;
        }
        is_due && run.try_number(u64::MAX) == run.try_number(*failed)
    }
}
