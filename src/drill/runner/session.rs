//! What all runs of a drill share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::body::Incoming;

use super::argument_trials::ArgumentTrials;
use super::recorder::Recorder;
use super::rejections::Rejections;
use super::rules::InstalledRules;
use crate::client::{ClientError, ModelSession, ToolArguments};
use crate::drill::observed::Run;
use crate::drill::options::DrillOptions;
use crate::drill::target::{ProcessTree, StartedWorker};

/// A drill that is under way.
#[derive(Debug)]
pub(crate) struct Session<'o> {
    pub(crate) options: &'o DrillOptions,
    pub(crate) recorder: Recorder,
    pub(crate) model: ModelSession,
    pub(crate) rules: InstalledRules,
    pub(crate) worker: StartedWorker,
    /// The revision of the server's journal when the drill began.
    pub(crate) first_revision: u64,
    /// The latest run without a fault, if it ended with an error.
    failed_baseline: Mutex<Option<Run>>,
    argument_trials: Mutex<ArgumentTrials>,
    /// What the server has rejected before the drill, or in a run that does not count.
    disregarded_rejections: Mutex<Rejections>,
    /// What the server has rejected in all runs, if it is reset before each.
    summed_rejections: Mutex<Rejections>,
    /// The processes that commands left behind. Other runs may use them, so they end with the drill.
    leftovers: Mutex<Vec<ProcessTree>>,
}

/// How long a run waits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// How long nothing must come while something is still expected.
    pub(crate) quiet: Duration,
    /// Whether the run also waits that long at its end when nothing is expected.
    pub(crate) is_patient: bool,
    pub(crate) hold_limit: Duration,
    /// False for a run within another run.
    pub(crate) may_advance_clock: bool,
}

impl Pace {
    pub(crate) fn of(options: &DrillOptions) -> Self {
        Self {
            quiet: options.spec.quiet,
            is_patient: false,
            hold_limit: options.spec.hold_limit,
            may_advance_clock: true,
        }
    }
}

impl<'o> Session<'o> {
    /// Begins a drill. The returned stream must be passed to the recorder.
    pub(crate) async fn open(options: &'o DrillOptions) -> Result<(Self, Incoming), ClientError> {
        let (client, spec) = (&options.client, &options.spec);
        let earlier_rejections = Rejections::read(options).await?;
        let (recorder, stream) = Recorder::open(client, !options.is_private).await?;
        let model = ModelSession::open(client, options.is_private, !spec.no_model_retry, &spec.model_tool).await?;
        let first_revision = recorder.lock().revision();
        let session = Self {
            first_revision,
            failed_baseline: Mutex::default(),
            options,
            recorder,
            model,
            rules: InstalledRules::default(),
            worker: StartedWorker::default(),
            argument_trials: Mutex::default(),
            disregarded_rejections: Mutex::new(if options.traits().resets {
                Rejections::default()
            } else {
                earlier_rejections
            }),
            summed_rejections: Mutex::default(),
            leftovers: Mutex::default(),
        };
        Ok((session, stream))
    }

    /// Remembers a run without a fault if it has failed, and forgets an earlier one.
    pub(crate) fn note_baseline(&self, run: &Run) {
        let has_failed = run.failure.is_none() && run.final_error().is_some();
        *self.failed_baseline.lock().unwrap_or_else(PoisonError::into_inner) = has_failed.then(|| run.clone());
    }

    pub(crate) fn take_failed_baseline(&self) -> Option<Run> {
        self.failed_baseline
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
    }

    pub(crate) fn keep_until_end(&self, trees: impl IntoIterator<Item = ProcessTree>) {
        lock(&self.leftovers).extend(trees);
    }

    /// Keeps what the server has rejected in a run, if the next run resets it.
    pub(crate) async fn keep_rejections(&self) -> Result<(), ClientError> {
        if self.resets() {
            let rejected = Rejections::read(self.options).await?;
            lock(&self.summed_rejections).add(&rejected);
        }
        Ok(())
    }

    /// Returns what the server has rejected during the drill.
    pub(crate) async fn rejections(&self) -> Result<Rejections, ClientError> {
        let all = match self.resets() {
            true => lock(&self.summed_rejections).clone(),
            false => Rejections::read(self.options).await?,
        };
        Ok(all.since(&lock(&self.disregarded_rejections)))
    }

    /// Leaves out what the server has rejected in a run that does not count.
    pub(super) fn disregard(&self, rejections: &Rejections) {
        lock(&self.disregarded_rejections).add(rejections);
    }

    pub(super) fn argument_trials(&self) -> MutexGuard<'_, ArgumentTrials> {
        lock(&self.argument_trials)
    }

    /// Returns the arguments that the model makes up in a new run, or none for the server's setting.
    pub(super) fn tool_arguments(&self) -> Option<ToolArguments> {
        self.options.spec.model_arguments.or(self.argument_trials().current)
    }

    /// Returns whether each run begins with a reset of the server.
    pub(crate) fn resets(&self) -> bool {
        self.options.traits().resets
    }

    /// Returns whether anything can call between two runs.
    pub(crate) fn may_call_late(&self) -> bool {
        let leftovers = lock(&self.leftovers);
        !(self.options.is_self_contained() || (self.options.traits().is_hosted() && self.options.worker.is_none()))
            || leftovers.iter().any(ProcessTree::is_running)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
