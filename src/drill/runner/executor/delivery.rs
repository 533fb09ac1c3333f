//! Starts the workflow for a job, for the first time or again.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use http::Method;
use tokio::sync::Barrier;
use tokio::time::{Instant, sleep};

use super::{Execution, Interruption};
use crate::client::ClientError;
use crate::drill::observed::{Try, TryReason};
use crate::drill::runner::clock;
use crate::drill::runner::session::Session;
use crate::drill::scenario::{Place, Trigger, When};
use crate::drill::target::Started;
use crate::drill::verdict::data::has_changed_data;
use crate::drill::verdict::{Verdict, judge};

/// Returns the number of a new event. The server counts them, so that drills that run at the same time never share one.
pub(super) async fn next_event(session: &Session<'_>, is_baseline: bool) -> Result<String, ClientError> {
    let (_, next) = session.options.client.json(Method::POST, "/_drills/runs", None).await?;
    let id = next["run"].to_string();
    session
        .model
        .add_run(&id, is_baseline, session.tool_arguments())
        .await?;
    Ok(id)
}

impl<'s> Execution<'s> {
    pub(super) async fn deliver(&mut self, job: usize, trigger: Trigger) -> Result<(), Interruption> {
        let is_repeat = self.running.is_empty() && self.run.tries.iter().any(|one| one.job == job);
        let reason = match trigger {
            Trigger::Event if self.run.has_several_triggers() => return self.deliver_stage().await,
            Trigger::SecondEvent if self.run.has_several_triggers() => return self.send_second_events().await,
            Trigger::SecondEvent => TryReason::SecondEvent,
            Trigger::ManualRetry => TryReason::ManualRetry,
            Trigger::Event if is_repeat => TryReason::AfterSuccess,
            Trigger::Event => TryReason::First,
        };
        self.start_and_settle(reason, job).await
    }

    /// Sends the event of a job again, if the condition holds.
    pub(super) async fn redeliver(&mut self, job: usize, when: When) -> Result<(), Interruption> {
        let latest = self.run.tries.iter().rfind(|one| one.job == job);
        let has_met_fault = self.run.failed().last() > latest.map(|latest| &latest.after);
        let pause_after_success = match when {
            When::WhileHeld => {
                self.faults.redelivered_jobs.push(job);
                return Ok(());
            }
            _ if self.run.has_several_triggers() => return self.redeliver_stage(when).await,
            When::AfterFault { .. } if !has_met_fault => return Ok(()),
            When::AfterFault { even_after_success } => even_after_success.then_some(Duration::ZERO),
            When::Always(pause) => Some(pause),
            When::AfterError => None,
        };
        // An execution can also fail after its sender got a response. The sender does not learn of that.
        let error = self.run.final_error_at(job, None);
        if error.is_some_and(|end| end.status.is_none_or(|status| status >= 400)) {
            if self.session.options.redelivers() {
                self.start_and_settle(TryReason::AfterError, job).await?;
            }
        } else if let Some(pause) = pause_after_success.filter(|_| self.is_worth_repeating()) {
            self.session.options.stop.run_until_cancelled(sleep(pause)).await;
            self.start_and_settle(TryReason::AfterSuccess, job).await?;
        }
        Ok(())
    }

    /// Returns whether an event that comes again after a success can show something new.
    pub(super) fn is_worth_repeating(&self) -> bool {
        let places: Vec<_> = self.run.history.faults().map(|fault| fault.place).collect();
        // After a failed read, a success that has done nothing would only be made up for.
        let has_done_nothing = places.iter().any(|place| matches!(place, Place::Read(_)))
            && self.run.writes() == 0
            && !has_changed_data(&self.run);
        // A duplicate that the fault has caused must not be blamed on the redelivery.
        let may_be_decided = places.iter().any(|place| *place != Place::Recovery) && !self.session.options.may_accept;
        !has_done_nothing && (!may_be_decided || judge(self.baseline, &self.run).verdict() != Verdict::Duplicate)
    }

    async fn start_and_settle(&mut self, reason: TryReason, job: usize) -> Result<(), Interruption> {
        let last_kill = self.run.killed_after;
        self.start_later(reason, job).await?;
        self.settle(false).await?;
        self.wait_for_killed_worker(last_kill).await
    }

    pub(super) async fn wait_for_killed_worker(&mut self, last_kill: Option<u64>) -> Result<(), Interruption> {
        if self.run.killed_after != last_kill && self.session.options.worker.is_some() && !self.baseline.is_async {
            self.wait_for_worker().await?;
        }
        Ok(())
    }

    /// Starts the workflow or its sweeper, after the time that passes before such a start.
    pub(super) async fn start_later(&mut self, reason: TryReason, job: usize) -> Result<(), Interruption> {
        let delay = self.let_time_pass(reason).await?;
        self.start(reason, job).delay = delay;
        Ok(())
    }

    /// Advances the clock of the mocks by the time that passes before a start, and returns that time.
    pub(super) async fn let_time_pass(&mut self, reason: TryReason) -> Result<Option<Duration>, Interruption> {
        let options = self.session.options;
        let delay = options.delay_before(reason).filter(|_| self.pace.may_advance_clock);
        if let Some(delay) = delay {
            // No request is under way for that long.
            if delay >= options.spec.timeout {
                self.land_late_commit().await?;
            }
            clock::advance(&options.client, &self.run, delay).await?;
        }
        Ok(delay)
    }

    /// Sends an event again while a call is held. Of several triggers, that is the one which makes the call in the baseline.
    pub(super) fn start_while_held(&mut self, job: usize) {
        let latest = self.run.tries.iter().rev().find_map(|one| one.trigger);
        match self.faulted_trigger().or(latest) {
            Some(index) if self.run.has_several_triggers() => self.start_trigger(TryReason::WhileHeld, index, None),
            _ => self.start(TryReason::WhileHeld, job),
        };
    }

    pub(super) fn start(&mut self, reason: TryReason, job: usize) -> &mut Try {
        let options = self.session.options;
        let sweeper = options.sweep.as_ref().filter(|_| reason == TryReason::Sweep);
        let started = sweeper.unwrap_or(&options.target).start(&self.job(job), reason);
        self.follow(started, reason, job)
    }

    pub(super) fn start_trigger(&mut self, reason: TryReason, index: usize, barrier: Option<Arc<Barrier>>) -> &mut Try {
        let trigger = &self.run.triggers[index];
        let started = self.target_of(trigger).send(&self.job(0), trigger, reason, barrier);
        self.boundary = None;
        let started = self.follow(started, reason, 0);
        started.trigger = Some(index);
        started
    }

    /// Adds a try to the run, and follows it to its end.
    pub(super) fn follow(
        &mut self,
        Started { end, processes }: Started<'s>,
        reason: TryReason,
        job: usize,
    ) -> &mut Try {
        let options = self.session.options;
        let (index, after) = (self.run.tries.len(), self.session.recorder.lock().last_id());
        let is_second_sweep = reason == TryReason::Sweep && self.run.has_try(reason) && options.traits().is_hosted();
        if is_second_sweep || reason == TryReason::NextTick {
            self.run.recurs_after.get_or_insert(after);
        }
        self.run.tries.push(Try {
            reason,
            after,
            job,
            stage: self.run.last_stage(),
            began: Some(Instant::now().into_std()),
            ..Try::default()
        });
        self.running.push(end.map(move |end| (index, end)).boxed());
        self.trees.extend(processes);
        let holds = if self.run.history.waits() {
            self.pace.hold_limit * 2
        } else {
            Duration::ZERO
        };
        self.deadline = Instant::now() + options.spec.timeout + holds;
        &mut self.run.tries[index]
    }
}
