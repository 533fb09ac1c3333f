//! What all runs of a drill share.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::body::Incoming;

use super::argument_trials::ArgumentTrials;
use super::recorder::Recorder;
use super::rejections::Rejections;
use super::rules::InstalledRules;
use super::watcher::Watcher;
use crate::client::{ClientError, ModelSession, ToolArguments};
use crate::drill::error::DrillError;
use crate::drill::observed::Run;
use crate::drill::options::DrillOptions;
use crate::drill::target::worker::{is_listening, wait_until_closed};
use crate::drill::target::{Job, ProcessTree, StartedWorker};

/// A drill that is under way.
#[derive(Debug)]
pub(crate) struct Session<'o> {
    pub(crate) options: &'o DrillOptions,
    pub(crate) recorder: Recorder,
    pub(crate) model: ModelSession,
    pub(crate) rules: InstalledRules,
    pub(crate) worker: StartedWorker,
    /// None if the application's data is not watched.
    pub(super) watcher: Option<tokio::sync::Mutex<Watcher>>,
    /// The jobs that have had their setup, by number.
    jobs: Mutex<HashMap<String, Job>>,
    /// How long the calls that a setup causes go on after its end.
    setup_lag: Mutex<Duration>,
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
    /// How long nothing must come between two triggers of a job. A pause shows which of them has done what.
    pub(crate) trigger_pause: Duration,
    /// False for a run within another run.
    pub(crate) may_advance_clock: bool,
}

impl Pace {
    pub(crate) fn of(options: &DrillOptions) -> Self {
        Self {
            quiet: options.spec.quiet,
            is_patient: false,
            hold_limit: options.spec.hold_limit,
            trigger_pause: Duration::ZERO,
            may_advance_clock: true,
        }
    }
}

impl<'o> Session<'o> {
    /// Begins a drill. The returned stream must be passed to the recorder.
    pub(crate) async fn open(options: &'o DrillOptions) -> Result<(Self, Incoming), DrillError> {
        let (client, spec) = (&options.client, &options.spec);
        let watcher = match spec.watches_data() {
            true => Some(Watcher::open(options).await?.into()),
            false => None,
        };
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
            watcher,
            jobs: Mutex::default(),
            setup_lag: Mutex::default(),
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

    /// Starts the application of `--app` for the first time. What it does meanwhile belongs to no job.
    pub(super) async fn start_app(&self) -> Result<(), DrillError> {
        let options = self.options;
        if options.spec.app.is_none() {
            return Ok(());
        }
        // That other process would get the events, and may reach real services.
        if let Some(address @ (host, port)) = &options.traits().address
            && is_listening(address).await
        {
            let text = format!(
                "something listens at {host}:{port} already. Stop it, so that --app can start the application there"
            );
            return Err(DrillError::Workflow(text));
        }
        let started = options.stop.run_until_cancelled(self.start_worker()).await;
        let started = started.ok_or(DrillError::Stopped)?;
        started.map_err(|why| DrillError::Workflow(format!("the application did not start. {why}")))
    }

    /// Ends what is left of an earlier start, and starts the application or the worker.
    pub(super) async fn start_worker(&self) -> Result<(), String> {
        let options = self.options;
        let worker = options.worker.as_ref().and_then(|worker| worker.start.as_ref());
        let app = options.spec.app.as_ref().map(|command| ("--app", command));
        self.worker.kill().await;
        if let Some(address) = options.traits().address.as_ref().filter(|_| app.is_some()) {
            wait_until_closed(address).await;
        }
        if let Some((flag, command)) = app.or(worker.map(|command| ("--worker-start", command))) {
            self.worker
                .start(flag, command, &options.worker_env, options.firewall.as_ref())?;
        }
        match options
            .traits()
            .address
            .as_ref()
            .filter(|_| app.is_some() || self.watcher.is_some())
        {
            Some(address) => self.worker.wait_for_port(address, options.spec.timeout).await,
            None => Ok(()),
        }
    }

    /// Runs the command of `--setup` for a job.
    pub(super) async fn set_up(&self, id: &str) -> Result<(), DrillError> {
        if let Some(command) = &self.options.spec.setup {
            let output = self.options.output_of("--setup", command, &Job::new(id)).await?;
            lock(&self.jobs).insert(id.to_owned(), Job::new(id).with_setup(&output));
        }
        Ok(())
    }

    pub(super) fn job(&self, id: &str) -> Job {
        lock(&self.jobs).get(id).cloned().unwrap_or_else(|| Job::new(id))
    }

    pub(super) fn setup_lag(&self) -> Duration {
        *lock(&self.setup_lag)
    }

    pub(super) fn set_setup_lag(&self, lag: Duration) {
        *lock(&self.setup_lag) = lag;
    }

    /// Remembers a run without a fault if it has failed, and forgets an earlier one.
    pub(crate) fn note_baseline(&self, run: &Run) {
        let has_failed = run.failure.is_none() && run.final_error().is_some() && !run.has_several_triggers();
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
        !(self.options.is_self_contained() || (self.options.traits().is_hosted() && !self.options.has_worker()))
            || leftovers.iter().any(ProcessTree::is_running)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
