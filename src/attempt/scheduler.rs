//! The scheduler. It runs scheduled work of the providers when that is due: because time passed, or because a test advanced the clock.
//!
//! It does not poll. It sleeps until the next work is due or the schedule changes. Each run is an attempt in the ledger, because its
//! effects are counted like any others, but no client waits for its answer.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;

use super::{HttpMock, Operation, Pipeline};
use crate::ledger::{Arrival, Fate, Outcome, Peer};
use crate::store::{AttemptDecision, AttemptHandle, Scope, Tx};

/// The operation under which the ledger counts scheduled work. No client can call it, so no rule can match it.
pub const SCHEDULE: &str = "schedule.run";
/// The longest sleep. It is limited because the machine's clock may be changed meanwhile.
const MAX_SLEEP: Duration = Duration::from_secs(3600);
/// The pause after a run in which no handler took the due work.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long [`Pipeline::wait_for_due_work`] waits at most.
const DUE_WORK_TIMEOUT: Duration = Duration::from_secs(30);

/// The part of a provider that does scheduled work.
pub trait ScheduledProvider: Send + Sync {
    /// Returns the operation under which scheduled work is counted.
    fn scheduled(&self) -> &'static Operation;

    /// Returns whether any work is due.
    fn has_due(&self, tx: &Tx<'_>) -> bool;

    /// Runs due work, the earliest first, and removes it from the schedule. It may leave some for the next call, which follows at once.
    /// May run more than once.
    fn run_due(&self, tx: &mut Tx<'_>);
}

/// A handler of due work.
pub trait WakeHandler: Send + Sync {
    /// Does the due work of a scope, and returns whether there was any.
    fn wake<'w>(&'w self, pipeline: &'w Pipeline, scope: &'w Scope) -> BoxFuture<'w, bool>;
}

/// The handlers of due work. [`run`](Self::run) is the scheduler's task.
#[derive(Default)]
pub struct Scheduler(Vec<Box<dyn WakeHandler>>);

impl std::fmt::Debug for Scheduler {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Clockwork").field(&self.0.len()).finish()
    }
}

impl Scheduler {
    /// Adds a provider, if it has scheduled work.
    #[must_use]
    pub fn with_provider(self, provider: &Arc<dyn HttpMock>) -> Self {
        match provider.schedule() {
            Some(_) => self.and_handler(ProviderSchedule(Arc::clone(provider))),
            None => self,
        }
    }

    /// Adds another handler.
    #[must_use]
    pub fn and_handler(mut self, handler: impl WakeHandler + 'static) -> Self {
        self.0.push(Box::new(handler));
        self
    }

    /// Runs due work, one scope at a time, until the suite stops.
    pub async fn run(self, pipeline: Pipeline) {
        let mut changes = pipeline.store.due_changes();
        loop {
            changes.mark_unchanged();
            let next_due = pipeline.store.first_due(None);
            let pause = match next_due {
                None => None,
                Some((at, scope)) => match Duration::try_from(at - pipeline.store.now(None)) {
                    Ok(remaining) if !remaining.is_zero() => Some(remaining.min(MAX_SLEEP)),
                    _ if self.wake(&pipeline, &scope).await => Some(Duration::ZERO),
                    _ => Some(RETRY_PAUSE),
                },
            };
            let pause = async {
                match pause {
                    Some(Duration::ZERO) => tokio::task::yield_now().await,
                    Some(pause) => tokio::time::sleep(pause).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = pipeline.stop.cancelled() => return,
                _ = changes.changed() => {}
                () = pause => {}
            }
        }
    }

    async fn wake(&self, pipeline: &Pipeline, scope: &Scope) -> bool {
        let mut had_work = false;
        for handler in &self.0 {
            had_work |= handler.wake(pipeline, scope).await;
        }
        had_work
    }
}

impl Pipeline {
    /// Waits until all work that is due now has run, in one scope or in all. Gives up after half a minute or when the suite stops.
    pub async fn wait_for_due_work(&self, scope: Option<&Scope>) {
        let mut changes = self.store.due_changes();
        let now = self.store.now(None);
        let all_done = async {
            loop {
                changes.mark_unchanged();
                match self.store.first_due(scope) {
                    Some((at, _)) if at <= now => {}
                    _ => return,
                }
                if changes.changed().await.is_err() {
                    return;
                }
            }
        };
        tokio::select! {
            () = all_done => {}
            () = self.stop.cancelled() => {}
            () = tokio::time::sleep(DUE_WORK_TIMEOUT) => {}
        }
    }
}

/// The schedule of one provider.
struct ProviderSchedule(Arc<dyn HttpMock>);

impl WakeHandler for ProviderSchedule {
    fn wake<'w>(&'w self, pipeline: &'w Pipeline, scope: &'w Scope) -> BoxFuture<'w, bool> {
        async move {
            let Some(schedule) = self.0.schedule() else {
                return false;
            };
            let info = self.0.info();
            let operation = schedule.scheduled().name;
            let arrival = Arrival {
                provider: info.name,
                class: info.class,
                operation,
                line: operation.into(),
                peer: Peer::NO_CLIENT,
            };
            let begun = pipeline.store.begin_if(scope, arrival, |tx| schedule.has_due(tx));
            match begun {
                Some(handle) => run_due(schedule, handle).await,
                None => return false,
            }
            true
        }
        .boxed()
    }
}

/// Runs the due work as one attempt. A reset removes the schedule, so after one there is nothing left to run.
async fn run_due(schedule: &dyn ScheduledProvider, mut handle: AttemptHandle) {
    handle.set_fallback(Outcome::Failed);
    let run = handle.transact(
        |tx| {
            schedule.run_due(tx);
            tx.has_effects()
        },
        |accepted, _| {
            let outcome = if *accepted { Outcome::Accepted } else { Outcome::Read };
            let correlations = Vec::new();
            (Some(AttemptDecision { outcome, correlations }), ())
        },
    );
    if run.await.is_ok() {
        handle.finish(Fate::Answered);
    }
}
