//! Starts the workflow: for its event, for another one, and again.

use std::time::Duration;

use futures_util::FutureExt as _;
use http::Method;
use tokio::time::{Instant, sleep};

use super::{Execution, Interruption};
use crate::client::ClientError;
use crate::drill::observed::{Try, TryReason};
use crate::drill::runner::clock;
use crate::drill::runner::session::Session;
use crate::drill::scenario::{Delivery, Injection, Redelivery, ScenarioName};
use crate::drill::target::Started;
use crate::drill::verdict::judge;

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

impl Execution<'_> {
    pub(super) async fn deliver(&mut self, delivery: Delivery) -> Result<(), Interruption> {
        self.start(TryReason::First, false);
        if matches!(delivery, Delivery::Twice | Delivery::WithOther) {
            self.start(TryReason::First, delivery == Delivery::WithOther);
        }
        self.settle(false).await?;
        if self.run.killed_after.is_some() && self.session.options.worker.is_some() && !self.baseline.is_async {
            self.wait_for_worker().await?;
        }
        Ok(())
    }

    pub(super) async fn deliver_other(&mut self) -> Result<(), Interruption> {
        self.start(TryReason::First, true);
        self.settle(false).await
    }

    /// Sends the event again if its sender has seen an error, or if the step says so.
    pub(super) async fn redeliver(&mut self, step: Redelivery) -> Result<(), Interruption> {
        let options = self.session.options;
        let reason = match step {
            Redelivery::ManualRetry => Some(TryReason::ManualRetry),
            Redelivery::Always(_) if options.only_warns(self.name) => Some(TryReason::AfterSuccess),
            _ if options.only_warns(self.name) => None,
            _ => self.redelivery_reason(step),
        };
        let has_other_failed = self.name.scenario.has_two_events() && self.has_failed(true) && options.redelivers();
        if let (Redelivery::Always(pause), Some(TryReason::AfterSuccess)) = (step, reason)
            && options.traits().may_read_clock
            && !options.only_warns(self.name)
            && self.name.second.is_none()
        {
            options.stop.run_until_cancelled(sleep(pause)).await;
        }
        if let Some(reason) = reason {
            self.start_later(reason).await?;
            self.settle(false).await?;
        }
        if has_other_failed {
            self.start(TryReason::AfterError, true);
            self.settle(false).await?;
        }
        Ok(())
    }

    /// Returns why the event comes again at this step, if it does.
    fn redelivery_reason(&self, step: Redelivery) -> Option<TryReason> {
        let (options, scenario) = (self.session.options, self.name.scenario);
        let follows_success = match step {
            Redelivery::AfterFault if self.run.failed.last() <= self.run.tries.last().map(|latest| &latest.after) => {
                return None;
            }
            Redelivery::AfterFault => matches!(scenario.redelivery, Redelivery::Always(_)),
            _ => matches!(step, Redelivery::Always(_)),
        };
        if self.has_failed(false) {
            return options.redelivers().then_some(TryReason::AfterError);
        }
        // After a failed read, a success that has done nothing would only be made up for.
        let has_done_nothing = scenario.fault == Injection::FailRead && self.run.writes() == 0;
        let is_skipped = scenario.is_extended && options.skips(ScenarioName::redelivered());
        let has_duplicate = || !judge(self.baseline, self.name, &self.run).duplicates.is_empty();
        let is_decided = || scenario.fault != Injection::None && !options.may_accept && has_duplicate();
        let comes_again = follows_success && !options.once && options.traits().can_come_twice;
        (comes_again && !is_skipped && !has_done_nothing && !is_decided()).then_some(TryReason::AfterSuccess)
    }

    /// Returns whether the sender of an event has seen an error. An execution can also fail after its sender got a response.
    fn has_failed(&self, is_other: bool) -> bool {
        let error = self.run.final_error_of(is_other);
        error.is_some_and(|end| end.status.is_none_or(|status| status >= 400))
    }

    /// Starts the workflow or its sweeper, after the time that passes before such a start.
    pub(super) async fn start_later(&mut self, reason: TryReason) -> Result<(), Interruption> {
        let options = self.session.options;
        let delay = options.delay_before(reason).filter(|_| self.pace.may_advance_clock);
        if let Some(delay) = delay {
            // No request is under way for that long.
            if delay >= options.timeout {
                self.land_late_commit().await?;
            }
            clock::advance(&options.client, &self.run, delay).await?;
        }
        self.start(reason, false);
        if let Some(started) = self.run.tries.last_mut() {
            started.delay = delay;
        }
        Ok(())
    }

    pub(super) fn start(&mut self, reason: TryReason, is_other: bool) {
        let options = self.session.options;
        let sweeper = options.sweep.as_ref().filter(|_| reason == TryReason::Sweep);
        let id = self.run.other_id.as_ref().filter(|_| is_other).unwrap_or(&self.run.id);
        let Started { end, processes } = sweeper.unwrap_or(&options.target).start(id, reason);
        let (index, after) = (self.run.tries.len(), self.session.recorder.lock().last_id());
        let is_second_sweep = reason == TryReason::Sweep && self.run.has_try(reason) && options.traits().is_hosted();
        if is_second_sweep || reason == TryReason::NextTick {
            self.run.recurs_after.get_or_insert(after);
        }
        self.run.tries.push(Try {
            reason,
            after,
            is_other,
            ..Try::default()
        });
        self.running.push(end.map(move |end| (index, end)).boxed());
        self.trees.extend(processes);
        let holds = if self.name.scenario.waits() {
            self.pace.hold_limit * 2
        } else {
            Duration::ZERO
        };
        self.deadline = Instant::now() + options.timeout + holds;
    }
}
