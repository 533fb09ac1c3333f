//! Waits until a run has nothing more to do, and applies its fault meanwhile.

use std::time::Duration;

use futures_util::StreamExt as _;
use tokio::time::{Instant, sleep};

use super::{CAREFUL_QUIET, Execution, Interruption, POLL, SHORT_QUIET};
use crate::client::ClientError;
use crate::drill::error::DrillError;
use crate::drill::observed::{Note, RunFailure, TriggerEnd};
use crate::drill::runner::faulting::Demand;
use crate::drill::runner::session::{Pace, Session};
use crate::drill::target::ProcessTree;
use crate::drill::verdict::{Doubt, judge};
use crate::ledger::summary::Transport;

impl Execution<'_> {
    /// Applies the fault and waits until every try and every call has ended, and nothing has come for a while.
    pub(super) async fn settle(&mut self, is_last: bool) -> Result<(), Interruption> {
        let Session { options, recorder, .. } = self.session;
        let mut changed = recorder.subscribe();
        loop {
            match self.faults.step(&mut self.run, self.running.len()).await? {
                Some(Demand::Kill { fault, held }) => self.kill(fault, held).await?,
                Some(Demand::Redeliver { job }) => self.start_while_held(job),
                Some(Demand::Overtake) => self.overtake(),
                None => {}
            }
            self.check_worker().await?;
            if self.running.is_empty() && self.is_data_quiet(is_last).await? && self.is_settled(is_last).await? {
                recorder.catch_up().await?;
                if self.is_settled(is_last).await? {
                    return self.end_step().await;
                }
            }
            if Instant::now() >= self.deadline {
                return Err(Interruption::Failure(RunFailure::Timeout(options.spec.timeout)));
            }
            // Once the tries have ended, each look costs a scan of the processes.
            let follows_events = !self.running.is_empty() || self.trees.is_empty();
            tokio::select! {
                biased;
                () = options.stop.cancelled() => return Err(Interruption::Error(DrillError::Stopped)),
                Some((index, end)) = self.running.next() => self.note_end(index, end).await?,
                _ = changed.changed(), if follows_events => {}
                () = sleep(POLL) => {}
            }
        }
    }

    pub(super) async fn note_end(&mut self, index: usize, end: TriggerEnd) -> Result<(), ClientError> {
        let took = self.begun.elapsed();
        if let Some(began) = self.run.tries[index].began {
            self.run.longest_try = self.run.longest_try.max(began.elapsed());
        }
        self.session.recorder.catch_up().await?;
        let mut record = self.session.recorder.lock();
        if index == 0 {
            (self.run.ended_after, self.run.took) = (record.last_id(), took);
        }
        if self.run.has_several_triggers() && self.run.tries[index].trigger.is_some() {
            self.run.ended_after = record.last_id();
        }
        record.touch(self.index);
        let text = self.session.options.spec.without_password(&end.text);
        self.run.tries[index].end = Some(TriggerEnd { text, ..end });
        self.run.tries[index].ended_after = Some(record.last_id());
        Ok(())
    }

    /// Returns whether nothing more is expected, now that the tries have ended.
    async fn is_settled(&mut self, is_last: bool) -> Result<bool, Interruption> {
        let is_hosted = self.session.options.traits().is_hosted();
        if is_hosted {
            let Some(notes) = self.session.options.target.idle().await? else {
                return Ok(false);
            };
            self.notes = notes;
            self.session.recorder.catch_up().await?;
        }
        let had_processes = !self.trees.is_empty();
        self.trees.retain(ProcessTree::is_running);
        let has_processes = !self.trees.is_empty();
        if had_processes && !has_processes {
            self.session.recorder.catch_up().await?;
        }
        let is_delivering = self.follow_webhooks().await?;
        let record = self.session.recorder.lock();
        // A transaction may stay open as long as its connection.
        let is_open = record.requests(self.index).any(|request| {
            let is_idle = request.summary.transport == Transport::Sql && !record.is_held(request.id);
            !(request.is_closed() || is_idle || self.faults.is_parked(request.id))
        });
        if self.boundary.is_none() && !has_processes {
            self.boundary = Some(record.last_id());
            self.run
                .notes
                .extend((is_open && !is_hosted).then_some(Note::OutlivedTrigger));
        }
        let (own_event, any_event) = (record.last_event(self.index), record.last_activity());
        record.fill(&mut self.run);
        drop(record);
        // Processes that ended in the baseline may sleep before a retry here.
        let is_known = self.baseline.is_known();
        if is_open || is_delivering || (has_processes && is_known && !self.baseline.run.has(Note::LeftProcesses)) {
            return Ok(false);
        }
        let wait = match self.known_wait {
            _ if self.session.options.is_self_contained() && !has_processes => Duration::ZERO,
            _ if is_hosted && !self.session.may_call_late() && !has_processes => Duration::ZERO,
            Some((at, was_last, wait)) if (at, was_last) == (own_event, is_last) => wait,
            _ => self
                .fixed_pause
                .unwrap_or_else(|| self.quiet_time(is_last, has_processes)),
        };
        self.known_wait = Some((own_event, is_last, wait));
        // Behind a queue, a job may wait for a worker that another run keeps busy.
        let may_be_queued = self.baseline.is_async && wait == self.pace.quiet && Instant::now() + wait < self.deadline;
        let since = if may_be_queued && self.run.was_parallel() {
            any_event
        } else {
            own_event
        };
        Ok(since.elapsed() >= wait)
    }

    /// Returns how long nothing must come.
    fn quiet_time(&self, is_last: bool, has_processes: bool) -> Duration {
        let (baseline, Pace { quiet, is_patient, .. }) = (self.baseline, self.pace);
        if self.run.first_end().is_some_and(TriggerEnd::is_unreachable) && self.run.requests.is_empty() {
            return Duration::ZERO;
        }
        if !baseline.is_known() {
            let seems_done = self.session.options.traits().is_command() && self.run.writes() > 0 && !has_processes;
            return if seems_done && !is_patient {
                CAREFUL_QUIET.min(quiet)
            } else {
                quiet
            };
        }
        let can_mix_up_calls = !baseline.is_marked && !baseline.run.requests.is_empty();
        let short = if can_mix_up_calls { CAREFUL_QUIET } else { SHORT_QUIET }.min(quiet);
        if !(baseline.is_async || has_processes || (is_patient && is_last)) {
            return short;
        }
        let judgement = judge(baseline, &self.run);
        let is_expected = matches!(judgement.doubt, Some(Doubt::JobNotRetried | Doubt::NotFired))
            || !judgement.missing.is_empty()
            || self.faults.is_in_outage();
        let is_decided = !judgement.duplicates.is_empty() && !self.session.options.may_accept;
        let is_done = is_decided && !is_expected && baseline.is_marked;
        let may_call_late = is_expected || (is_patient && is_last) || (baseline.is_async && !baseline.is_marked);
        if may_call_late && !is_done { quiet } else { short }
    }
}
