//! Sends the triggers of a job that has several, one stage at a time.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Barrier;
use tokio::time::sleep;

use super::{CAREFUL_QUIET, Execution, Interruption, SHORT_QUIET};
use crate::drill::observed::{JobTrigger, TriggerKind, Try, TryReason};
use crate::drill::plan::{Batch, batches};
use crate::drill::scenario::{Place, When};
use crate::drill::target::{Target, TargetKind};

/// How often a trigger that has failed is sent again.
pub(super) const RETRIES: usize = 2;

impl<'s> Execution<'s> {
    pub(super) async fn begin_stage(&mut self) -> Result<(), Interruption> {
        let (options, index) = (self.session.options, self.run.stages.len());
        let (stage, triggers) = options.target.begin_stage(&self.job(0), index).await?;
        self.run.triggers.extend(triggers);
        for (at, also) in options.also.iter().enumerate().filter(|_| index == 0) {
            self.run
                .triggers
                .push(JobTrigger::new(0, TriggerKind::Also(at), &also.traits().name, ""));
        }
        self.run.stages.push(stage);
        Ok(())
    }

    /// Returns whether a further stage follows. The drill's first run ends early if it has failed.
    pub(super) fn has_next_stage(&self) -> bool {
        let is_hopeless = !self.baseline.is_known() && self.run.final_error().is_some();
        self.run.stages.last().is_some_and(|stage| !stage.is_last) && !is_hopeless
    }

    pub(super) fn target_of(&self, trigger: &JobTrigger) -> &'s dyn Target {
        let options = self.session.options;
        match trigger.kind {
            TriggerKind::Also(index) => &*options.also[index],
            _ => &*options.target,
        }
    }

    pub(super) async fn deliver_stage(&mut self) -> Result<(), Interruption> {
        self.send_all(batches(&self.run)).await?;
        self.retry_failed_triggers().await
    }

    /// Sends the triggers of this stage again, if the condition holds. Those that have failed have had their retries already.
    pub(super) async fn redeliver_stage(&mut self, when: When) -> Result<(), Interruption> {
        let When::Always(pause) = when else {
            return self.retry_failed_triggers().await;
        };
        let has_fault = (self.run.history.faults()).any(|fault| fault.place != Place::Recovery);
        let failed: Vec<_> = (self.run.failed().into_iter())
            .map(|request| self.run.trigger_of(request))
            .collect();
        // After a fault, only the trigger that has met it can show something new.
        let triggers =
            self.delivered(|one| !has_fault || (failed.contains(&one.trigger) && self.retries_of(one.trigger) == 0));
        if triggers.is_empty() || !self.is_worth_repeating() {
            return Ok(());
        }
        if self.run.last_stage() == 0 {
            self.session.options.stop.run_until_cancelled(sleep(pause)).await;
        }
        self.send_each(triggers, TryReason::AfterSuccess).await
    }

    pub(super) async fn send_second_events(&mut self) -> Result<(), Interruption> {
        let is_event = |index: usize| matches!(self.run.triggers[index].kind, TriggerKind::Event | TriggerKind::Main);
        let events = self.delivered(|one| one.trigger.is_some_and(is_event));
        self.send_each(events, TryReason::SecondEvent).await
    }

    /// Retries each trigger that has failed, after the others of its stage. No buyer tries a page again.
    async fn retry_failed_triggers(&mut self) -> Result<(), Interruption> {
        while self.session.options.redelivers() {
            let failed = self.delivered(|one| {
                let is_retried = |index: usize| self.run.triggers[index].kind != TriggerKind::Return;
                let error = self.run.final_error_at(0, one.trigger);
                one.trigger.is_some_and(is_retried)
                    && error.is_some_and(|end| end.status.is_none_or(|status| status >= 400))
                    && self.retries_of(one.trigger) < RETRIES
            });
            if failed.is_empty() {
                break;
            }
            self.send_each(failed, TryReason::AfterError).await?;
        }
        Ok(())
    }

    pub(super) fn retries_of(&self, trigger: Option<usize>) -> usize {
        let own = self.run.tries.iter().filter(|one| one.trigger == trigger);
        own.filter(|one| one.reason == TryReason::AfterError).count()
    }

    /// Returns the triggers of the wanted tries of this stage, each once.
    fn delivered(&self, is_wanted: impl Fn(&Try) -> bool) -> Vec<usize> {
        let mut triggers = Vec::new();
        let tries = self
            .run
            .tries
            .iter()
            .filter(|one| one.stage == self.run.last_stage() && is_wanted(one));
        for index in tries.filter_map(|one| one.trigger) {
            if !triggers.contains(&index) && self.run.triggers[index].kind != TriggerKind::Webhook {
                triggers.push(index);
            }
        }
        triggers
    }

    async fn send_each(&mut self, triggers: Vec<usize>, reason: TryReason) -> Result<(), Interruption> {
        let batch = |index| Batch {
            triggers: vec![index],
            reason,
        };
        self.send_all(triggers.into_iter().map(batch).collect()).await
    }

    /// Sends one batch after the other, and then waits for the work that they have left.
    async fn send_all(&mut self, batches: Vec<Batch>) -> Result<(), Interruption> {
        let Some(reason) = batches.first().map(|first| first.reason) else {
            return Ok(());
        };
        let mut delay = self.let_time_pass(reason).await?;
        self.unsent = batches.into();
        while let Some(Batch { triggers, reason }) = self.unsent.pop_front() {
            let last_kill = self.run.killed_after;
            let is_request =
                |index: &&usize| self.target_of(&self.run.triggers[**index]).traits().kind == TargetKind::Url;
            let requests = triggers.iter().filter(is_request).count();
            // Behind a queue, the job of this trigger meets the fault later. The next trigger must not get in between.
            let awaits_fault =
                self.baseline.is_async && self.faulted_trigger().is_some_and(|index| triggers == [index]);
            let barrier = (requests > 1).then(|| Arc::new(Barrier::new(requests)));
            for (place, index) in triggers.into_iter().enumerate() {
                let started = self.start_trigger(reason, index, barrier.clone());
                (started.is_simultaneous, started.delay) = (place > 0, delay.take());
            }
            self.settle_after((!awaits_fault).then_some(self.pace.trigger_pause))
                .await?;
            self.wait_for_killed_worker(last_kill).await?;
            // A queue's job may still be in the middle of its retries.
            if !self.baseline.is_async || awaits_fault {
                self.faults.end_outages();
            }
        }
        self.settle_after(self.pause_after_stage()).await
    }

    /// Sends all triggers that remain, while the latest one waits.
    pub(super) fn overtake(&mut self) {
        for Batch { triggers, reason } in std::mem::take(&mut self.unsent) {
            for index in triggers {
                self.start_trigger(reason, index, None).is_simultaneous = true;
            }
        }
    }

    /// Returns the trigger whose call or read is to meet a fault, as the baseline shows it.
    pub(super) fn faulted_trigger(&self) -> Option<usize> {
        let request = self.run.history.faults().find_map(|fault| match fault.place {
            Place::Call(call) => Some(&self.baseline.calls[call].request),
            Place::Read(read) => Some(&self.baseline.reads[read].request),
            Place::EveryCall | Place::AnyRead | Place::Recovery => None,
        });
        self.baseline
            .run
            .trigger_of(request?.id)
            .filter(|index| *index < self.run.triggers.len())
    }

    /// Returns how long nothing must come at the end of a stage. None if that depends on the work that is still expected.
    fn pause_after_stage(&self) -> Option<Duration> {
        let is_late = self.baseline.data.as_ref().is_some_and(|data| data.is_late);
        match self.baseline.is_known() {
            true => (!self.baseline.is_async && !is_late).then_some(SHORT_QUIET),
            // The end of the run shows late work too, so only the first stage has to wait for it.
            false => (self.run.last_stage() > 0).then_some(CAREFUL_QUIET),
        }
    }

    pub(super) async fn settle_after(&mut self, pause: Option<Duration>) -> Result<(), Interruption> {
        (self.fixed_pause, self.known_wait) = (pause.map(|pause| pause.min(self.pace.quiet)), None);
        let settled = self.settle(false).await;
        (self.fixed_pause, self.known_wait) = (None, None);
        settled
    }
}
