//! Sets up the jobs of a run, and follows what the run does to the application's data.

use std::time::Duration;

use http::Method;
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};

use super::{Execution, Interruption, SHORT_QUIET, worker_failure};
use crate::drill::error::DrillError;
use crate::drill::observed::DataChange;
use crate::drill::scenario::Order;
use crate::drill::target::Job;
use crate::drill::verdict::data::DataBaseline;

/// How long the drill's first run watches the idle application.
const IDLE: Duration = Duration::from_millis(1200);
/// The shortest time between two snapshots while the data may still change.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(200);

/// The snapshots of one run.
#[derive(Debug)]
pub(super) struct Watch {
    first: Instant,
    /// When the next one is due. The application gets at least as much time as a snapshot takes.
    next: Instant,
    /// The number of tries that had ended at the last one, and when that was first so.
    tries: (usize, Duration),
    is_quiet: bool,
}

impl Execution<'_> {
    /// Runs the setup of each job, outside faults and counts. The drill's first run then shows what the idle application does.
    pub(super) async fn prepare(&mut self) -> Result<(), Interruption> {
        let (session, is_new) = (self.session, self.run.tries.is_empty());
        let has_setup = is_new && session.options.spec.setup.is_some();
        let is_first = is_new && !self.baseline.is_known() && (has_setup || session.watcher.is_some());
        if has_setup || is_first {
            session.recorder.set_aside(Some(self.index)).await?;
        }
        for id in self
            .run
            .ids()
            .filter(|_| has_setup)
            .map(str::to_owned)
            .collect::<Vec<_>>()
        {
            session.set_up(&id).await?;
        }
        let Job {
            values,
            session: checkout,
            ..
        } = session.job(&self.run.id);
        // The session's id must stay an id, like those of the payment's other objects.
        let is_plain = |value: &String| {
            !value.is_empty() && (checkout.as_ref() != Some(value) || !session.options.spec.stripe_checkout)
        };
        self.run.data.setup_values = values.unwrap_or_default().into_values().filter(is_plain).collect();
        if is_first {
            self.watch_idle().await?;
        } else if has_setup {
            self.pause(session.setup_lag()).await?;
        }
        if has_setup || is_first {
            session.recorder.count_again().await?;
        }
        self.begin_watch().await
    }

    async fn watch_idle(&mut self) -> Result<(), Interruption> {
        self.begin_watch().await?;
        let (begun, length) = (Instant::now(), IDLE.min(self.pace.quiet * 2));
        while begun.elapsed() < length {
            self.pause(SNAPSHOT_PAUSE.min(length / 4)).await?;
            self.session.worker.check().map_err(worker_failure)?;
            self.take_snapshot().await?;
        }
        self.run.data.idle = std::mem::take(&mut self.run.data.changes);
        // A setup may leave its calls to a queue, as for a welcome email.
        let last_call = self.session.recorder.lock().last_set_aside;
        let lag = last_call.and_then(|last| last.checked_duration_since(begun));
        self.session
            .set_setup_lag(lag.map_or(Duration::ZERO, |lag| lag * 2 + SHORT_QUIET));
        Ok(())
    }

    async fn pause(&mut self, time: Duration) -> Result<(), DrillError> {
        let slept = self.session.options.stop.run_until_cancelled(sleep(time)).await;
        slept.ok_or(DrillError::Stopped)
    }

    /// Takes the snapshot with which the next one is compared.
    async fn begin_watch(&mut self) -> Result<(), Interruption> {
        let Some(watcher) = &self.session.watcher else {
            return Ok(());
        };
        watcher
            .lock()
            .await
            .read(self.session.options, &self.job(0), false)
            .await?;
        let now = Instant::now();
        let earlier = self.run.data.changes.last().map(|last| last.at).unwrap_or_default();
        let (first, tries) = (now.checked_sub(earlier).unwrap_or(now), (self.run.tries.len(), earlier));
        self.watch = Some(Watch {
            first,
            next: now,
            tries,
            is_quiet: false,
        });
        self.note_clocks().await
    }

    pub(super) fn job(&self, job: usize) -> Job {
        self.session.job(self.run.job_id(job))
    }

    async fn note_clocks(&mut self) -> Result<(), Interruption> {
        let (_, clock) = self.session.options.client.json(Method::GET, "/_clock", None).await?;
        let clocks = [OffsetDateTime::now_utc().unix_timestamp()].into_iter();
        self.run
            .data
            .clocks
            .extend(clocks.chain(clock["unix"].as_f64().map(|unix| unix as i64)));
        Ok(())
    }

    async fn take_snapshot(&mut self) -> Result<(), Interruption> {
        let (job, begun) = (self.job(0), Instant::now());
        let (Some(watcher), Some(watch)) = (&self.session.watcher, &mut self.watch) else {
            return Ok(());
        };
        let tables = watcher.lock().await.read(self.session.options, &job, true).await?;
        let (at, tries) = (watch.first.elapsed(), self.run.tries.len());
        watch.next = Instant::now() + begun.elapsed().max(SNAPSHOT_PAUSE.min(self.pace.quiet / 4));
        let is_new_try = watch.tries.0 != tries;
        if is_new_try {
            watch.tries = (tries, at);
        }
        let try_index = tries.saturating_sub(1);
        self.run.data.changes.push(DataChange { try_index, at, tables });
        if is_new_try && self.run.tries[try_index].delay.is_some() {
            self.note_clocks().await?;
        }
        Ok(())
    }

    /// Returns whether the data may change after the trigger has ended.
    fn may_write_late(&self, is_last: bool) -> bool {
        // After a cancellation, the return page may run code that the baseline has not shown.
        let is_second_return = is_last && self.run.history.order() == Some(Order::ReturnAgain);
        let is_late = self.baseline.data.as_ref().is_none_or(|data| data.is_late);
        is_late || is_second_return || self.baseline.is_async
    }

    /// Returns whether the data has stopped changing, now that the tries have ended. It takes a snapshot when one is due.
    pub(super) async fn is_data_quiet(&mut self, is_last: bool) -> Result<bool, Interruption> {
        let has_time = self.fixed_pause != Some(Duration::ZERO);
        let Some(watch) = self.watch.as_ref().filter(|_| has_time && self.may_write_late(is_last)) else {
            return Ok(true);
        };
        if watch.tries.0 == self.run.tries.len() && Instant::now() < watch.next {
            return Ok(watch.is_quiet);
        }
        self.take_snapshot().await?;
        let (unknown, quiet) = (DataBaseline::default(), self.pace.quiet);
        let data = self.baseline.data.as_ref().unwrap_or(&unknown);
        // The next step can follow soon once the job's work is there. Only another job's work would then count for this one.
        let is_done = data.plain_runs() > 0 && self.run.more_ids.is_empty() && data.is_complete(&self.run);
        let wait = if is_done && !is_last {
            (SHORT_QUIET * 2).min(quiet)
        } else {
            quiet
        };
        let wait = self.fixed_pause.unwrap_or(wait);
        let last_work = data.last_work(&self.run, quiet).unwrap_or_default();
        let Some(watch) = &mut self.watch else { return Ok(true) };
        watch.is_quiet = watch.first.elapsed() >= last_work.max(watch.tries.1) + wait;
        Ok(watch.is_quiet)
    }

    /// Takes a snapshot when a step has ended, unless nothing can have changed since the last one.
    pub(super) async fn end_step(&mut self) -> Result<(), Interruption> {
        let last_event = self.session.recorder.lock().last_event(self.index);
        let Some(watch) = &mut self.watch else { return Ok(()) };
        watch.is_quiet = false;
        let last = self.run.data.changes.last().map(|last| watch.first + last.at);
        let has_waited = self.pace.is_patient || self.fixed_pause.is_some();
        if watch.tries.0 != self.run.tries.len() || last < Some(last_event) || has_waited {
            self.take_snapshot().await?;
        }
        Ok(())
    }
}
