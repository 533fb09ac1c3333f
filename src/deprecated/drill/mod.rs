//! The Rust items of earlier releases, as adapters to the one engine. They can name only the six scenarios of those releases.
#![expect(deprecated, reason = "the deprecated items use each other")]

mod attempt;
mod calls;
mod cell;
mod rendering;
mod trigger;

use std::time::Duration;

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio_util::sync::CancellationToken;

pub use self::attempt::Attempt;
pub use self::calls::{Call, Calls};
pub use self::cell::{Cell, CellName, Fault};
pub use self::rendering::{Report, badge, html, json, text};
pub use self::trigger::{Trigger, UsedN8n};
use crate::client::SuiteClient;
use crate::drill::error::DrillError;
use crate::drill::options::DrillOptions;
use crate::drill::runner;
use crate::drill::runner::DrillStep;
use crate::drill::scenario::{Injection, SCENARIOS, ScenarioName};
use crate::drill::spec::DrillSpec;
use crate::drill::target::WorkerCommands;

/// A drill and its settings.
#[derive(Clone, Debug)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Drill {
    /// The suite that the workflow calls.
    pub client: SuiteClient,
    /// What starts the workflow.
    pub trigger: Trigger,
    /// How long nothing must come until a run counts as over.
    pub quiet: Duration,
    /// The time limit of a run.
    pub timeout: Duration,
    /// Whether the event comes only once, even if the workflow reports an error.
    pub once: bool,
    /// What finishes jobs that were left unfinished. It runs twice after each job.
    pub sweep: Option<Trigger>,
    /// The commands that kill and start the worker, to see what it does after a crash.
    pub worker: Option<WorkerCommands>,
    /// The cells to run, or none for all.
    pub only: Vec<CellName>,
    /// The flags that name the suite and the scope, to repeat a cell.
    pub flags: String,
    /// Ends the drill early when cancelled.
    pub stop: CancellationToken,
}

/// A step of a drill.
#[derive(Clone, Debug)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub enum Progress {
    /// The two normal runs begin.
    Normal,
    /// The normal runs are over, or all other runs begin again because a late call came.
    Planned {
        /// The report, in which no cell was tried yet.
        report: Box<Report>,
        /// About how long the runs take.
        estimate: Duration,
    },
    /// A cell is done.
    Done(Box<Cell>),
}

impl Drill {
    /// Runs the baseline, and the scenarios that [`Fault`] can name.
    ///
    /// # Errors
    ///
    /// Fails if the suite or the workflow cannot be used. A drill that is stopped later returns what it has.
    pub async fn run(&self, progress: &UnboundedSender<Progress>) -> Result<Report, DrillError> {
        let (sender, mut steps) = unbounded_channel();
        let run = async {
            let result = runner::run(&self.options(), &sender).await;
            drop(sender);
            result
        };
        let forward = async {
            let mut runs = 0..;
            while let Some(step) = steps.recv().await {
                let step = match step {
                    DrillStep::Baseline => Some(Progress::Normal),
                    DrillStep::Planned { outcome, estimate } => {
                        let report = Box::new(Report::of(*outcome, self));
                        Some(Progress::Planned { report, estimate })
                    }
                    // A confirmation repeats a cell that was reported.
                    DrillStep::Done(result) if !result.is_confirmed => {
                        Cell::of(runs.next().unwrap_or_default(), &result).map(|cell| Progress::Done(Box::new(cell)))
                    }
                    DrillStep::Done(_) | DrillStep::Confirming(_) | DrillStep::BaselineGrew | DrillStep::Note(_) => {
                        None
                    }
                };
                // Whoever reads the progress may have left.
                drop(step.map(|step| progress.send(step)));
            }
        };
        let (outcome, ()) = tokio::join!(run, forward);
        Ok(Report::of(outcome?, self))
    }

    fn options(&self) -> DrillOptions {
        let is_new = |name: &ScenarioName| {
            let is_known = Fault::OF_CALLS
                .iter()
                .chain([&Fault::Twins])
                .any(|fault| fault.name() == name.scenario.name);
            !is_known || (name.scenario.fault == Injection::Kill && self.worker.is_none())
        };
        let all = SCENARIOS.iter().map(ScenarioName::of);
        let spec = DrillSpec {
            quiet: self.quiet,
            timeout: self.timeout,
            once: self.once,
            worker_kill: self.worker.as_ref().map(|worker| worker.kill.clone()),
            worker_start: self.worker.as_ref().and_then(|worker| worker.start.clone()),
            only: self.only.iter().map(|name| name.scenario()).collect(),
            skip: all.filter(is_new).collect(),
            ..DrillSpec::usual()
        };
        DrillOptions {
            sweep: self.sweep.as_ref().map(Trigger::standalone),
            flags: self.flags.clone(),
            ..DrillOptions::new(spec, self.client.clone(), self.trigger.target(), self.stop.clone())
        }
    }
}
