//! Runs the sweeper after a job, and lands a late commit once the sweeper has looked for it.

use tokio::time::sleep_until;

use super::{Execution, Interruption};
use crate::drill::error::DrillError;
use crate::drill::observed::{EndKind, TryReason};
use crate::drill::verdict::{Doubt, judge};

impl Execution<'_> {
    /// Lets everything run that takes up unfinished work by itself.
    pub(super) async fn sweep_and_tick(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        self.sweep().await?;
        self.land_late_commit().await?;
        if options.traits().ticks && !options.spec.once {
            self.settle(false).await?;
            self.start_later(TryReason::NextTick, 0).await?;
            self.settle(false).await?;
        }
        Ok(())
    }

    /// Runs the sweeper twice, if there is one. A late commit lands as soon as a sweep has looked for it.
    async fn sweep(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        let has_own = options.traits().has_sweepers;
        if options.sweep.is_none() && !has_own {
            return Ok(());
        }
        for is_last in [false, true] {
            if has_own {
                self.settle(false).await?;
            }
            if is_last {
                self.wait_for_retry_delay().await;
            }
            let follows_failure = !self.run.failed().is_empty();
            let before = self.session.recorder.lock().last_id();
            self.start_later(TryReason::Sweep, 0).await?;
            self.settle(false).await?;
            let end = self.run.tries.iter().rfind(|one| one.reason == TryReason::Sweep);
            if let Some(end) = end
                .and_then(|sweep| sweep.end.as_ref())
                .filter(|end| end.kind == EndKind::NotStarted)
            {
                let text = format!("the sweeper did not start: {}", end.text);
                return Err(Interruption::Error(DrillError::Workflow(text)));
            }
            self.faults.end_outages();
            if follows_failure && self.run.requests.last().is_some_and(|last| last.id > before) {
                self.land_late_commit().await?;
            }
        }
        Ok(())
    }

    /// Gives a failed job the quiet time to become due. If calls show their run, the sweeps of later runs take it up without this wait,
    /// unless those come after a reset or at a later time on the clock.
    async fn wait_for_retry_delay(&mut self) {
        let is_last_chance = self.session.resets() || self.session.options.delay_before(TryReason::Sweep).is_some();
        let is_needed = self.pace.is_patient || !self.baseline.is_marked || is_last_chance;
        if is_needed && judge(self.baseline, &self.run).doubt == Some(Doubt::JobNotRetried) {
            let due = self.session.recorder.lock().last_event(self.index) + self.pace.quiet;
            self.session.options.stop.run_until_cancelled(sleep_until(due)).await;
        }
    }

    pub(super) async fn land_late_commit(&mut self) -> Result<(), Interruption> {
        if self.faults.release_all("answer").await? {
            self.session.recorder.lock().touch(self.index);
            self.settle(false).await?;
        }
        Ok(())
    }
}
