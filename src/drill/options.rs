//! A drill that is ready to run: its specification, and the server and the target that this names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::acceptance::AcceptedEntries;
use super::error::DrillError;
use super::observed::TryReason;
use super::scenario::{History, Injection, Redelivery, ScenarioName, Step, When};
use super::shell::quoted_without_secrets;
use super::spec::{DrillSpec, flag};
use super::target::{Job, JobCommand, Target, TargetKind, TargetTraits, WorkerCommands};
use crate::client::SuiteClient;
use crate::firewall::Firewall;

/// The fields of a specification that choose the scenarios, and how many run at once.
const SELECTION: [&str; 3] = ["only", "skip", "jobs"];
/// The fields that the target and the sweeper write into a repeat command themselves, with the content of files.
const OF_TARGETS: &str = "workflow more command demo data request header sign stripe_event sweep sweep_data";

#[derive(Clone, Debug)]
pub(crate) struct DrillOptions {
    pub(crate) spec: DrillSpec,
    /// The server that the workflow calls.
    pub(crate) client: SuiteClient,
    /// Whether the drill started that server.
    pub(crate) owns_server: bool,
    /// Whether it did so on ports of its own, so that only what the drill starts can call it.
    pub(crate) is_private: bool,
    pub(crate) target: Arc<dyn Target>,
    /// The further triggers of each job.
    pub(crate) also: Vec<Arc<dyn Target>>,
    /// What finishes jobs that were left unfinished. It runs twice after each job.
    pub(crate) sweep: Option<Arc<dyn Target>>,
    pub(crate) worker: Option<WorkerCommands>,
    /// The variables that point the commands of the drill at the server.
    pub(crate) worker_env: BTreeMap<String, String>,
    /// For the drills of a repair, the nodes that an earlier branch has put through all scenarios.
    pub(crate) drilled_nodes: Option<BTreeSet<String>>,
    /// The duplicates that do not fail the drill.
    pub(crate) accepted: AcceptedEntries,
    /// Whether a duplicate may be accepted, so that no run may end early for it, and second faults follow its scenario too.
    pub(crate) may_accept: bool,
    /// What the names of the duplicates begin with.
    pub(crate) name_prefix: String,
    /// The flags that name the server and the scope, to repeat a scenario.
    pub(crate) flags: String,
    /// Starts the processes of the drill.
    pub(crate) firewall: Option<Arc<Firewall>>,
    /// Ends the drill early when cancelled.
    pub(crate) stop: CancellationToken,
}

/// Writes the flags that point the command at a server and a scope, if they are not the usual ones.
#[must_use]
pub fn flags(url: Option<&str>, scope: Option<&str>) -> String {
    let flags = [("url", url), ("scope", scope)].into_iter();
    flags
        .filter_map(|(name, value)| Some(format!("--{name} {} ", quoted_without_secrets(value?))))
        .collect()
}

impl DrillOptions {
    pub(crate) fn new(spec: DrillSpec, client: SuiteClient, target: Arc<dyn Target>, stop: CancellationToken) -> Self {
        let start = spec.worker_start.clone();
        Self {
            client,
            owns_server: false,
            is_private: false,
            target,
            also: Vec::new(),
            sweep: None,
            worker: spec.worker_kill.clone().map(|kill| WorkerCommands { kill, start }),
            worker_env: BTreeMap::new(),
            drilled_nodes: None,
            accepted: spec.accept.iter().map(|name| (name.clone(), String::new())).collect(),
            may_accept: !spec.accept.is_empty() || spec.accept_file.is_some() || spec.write_accept_file.is_some(),
            name_prefix: String::new(),
            flags: String::new(),
            firewall: None,
            stop,
            spec,
        }
    }

    pub(crate) fn traits(&self) -> &TargetTraits {
        self.target.traits()
    }

    pub(crate) fn has_several_triggers(&self) -> bool {
        self.spec.stripe_checkout || !self.also.is_empty()
    }

    /// Returns whether a scenario only leads to a warning: it takes a person's doing, or a trigger that misfires.
    pub(crate) fn only_warns(&self, name: ScenarioName) -> bool {
        let is_second_start = !name.has_number() && name != ScenarioName::BASELINE && !name.is_extended();
        (is_second_start && name.scenario.needs.is_none() && !self.traits().can_come_twice)
            || name.scenario.redelivery == Redelivery::ManualRetry
            || name.scenario.has_second_event()
    }

    /// Returns the history of a scenario, without the deliveries that this target cannot have or the user has left out.
    pub(crate) fn history(&self, name: ScenarioName) -> History {
        let is_skipped = name.scenario.is_extended && self.skips(ScenarioName::redelivered());
        let repeats_success = !self.spec.once && self.traits().can_come_twice && !is_skipped;
        let needs_pause = self.traits().may_read_clock && name.second.is_none();
        let steps = name.history().steps.into_iter().filter_map(|step| {
            let Step::Redeliver { job, when } = step else {
                return (step != Step::Sweep || !self.only_warns(name)).then_some(step);
            };
            let when = match when {
                When::Always(_) if self.only_warns(name) => return Some(Step::deliver(job)),
                _ if self.only_warns(name) => return None,
                When::Always(_) if !repeats_success => When::AfterError,
                When::Always(_) if !needs_pause => When::Always(Duration::ZERO),
                When::AfterFault { .. } if !repeats_success => When::AfterFault {
                    even_after_success: false,
                },
                when => when,
            };
            Some(Step::Redeliver { job, when })
        });
        History { steps: steps.collect() }
    }

    /// Returns whether the drill can kill a server or a worker, and start it again.
    pub(crate) fn has_worker(&self) -> bool {
        self.worker.is_some() || self.spec.app.is_some()
    }

    /// Runs a command of the user's for a job, and returns what it has printed.
    pub(crate) async fn output_of(&self, flag: &'static str, command: &str, job: &Job) -> Result<String, DrillError> {
        let command = JobCommand {
            flag,
            command: command.to_owned(),
            env: self.worker_env.clone(),
            firewall: self.firewall.clone(),
            spec: self.spec.clone(),
        };
        let output = self.stop.run_until_cancelled(command.output(job)).await;
        output.ok_or(DrillError::Stopped)?.map_err(DrillError::Workflow)
    }

    /// Returns whether one process does the work of all runs.
    pub(crate) fn has_shared_process(&self) -> bool {
        self.has_worker() || self.traits().is_hosted()
    }

    pub(crate) fn kills_worker(&self, name: ScenarioName) -> bool {
        name.has_fault(Injection::Kill) && self.has_shared_process()
    }

    pub(crate) fn skips(&self, name: ScenarioName) -> bool {
        self.spec.skip.iter().any(|skipped| skipped.skips(name))
    }

    /// Returns whether `--only` and `--skip` leave a scenario in.
    pub(crate) fn wants(&self, name: ScenarioName) -> bool {
        !self.skips(name) && (self.spec.only.is_empty() || self.spec.only.iter().any(|only| only.selects(name)))
    }

    pub(crate) fn may_advance_clock(&self) -> bool {
        self.owns_server || self.spec.advance_clock || self.spec.redeliver_after.is_some()
    }

    /// Returns the time that passes on the clock of the mocks before a start of the workflow or its sweeper.
    pub(crate) fn delay_before(&self, reason: TryReason) -> Option<Duration> {
        let interval = match reason {
            TryReason::First | TryReason::WhileHeld => return None,
            TryReason::NextTick => self.traits().tick_interval,
            TryReason::Sweep => self.traits().sweep_interval,
            TryReason::AfterError | TryReason::AfterSuccess | TryReason::ManualRetry | TryReason::SecondEvent => None,
        };
        self.spec
            .redeliver_after
            .or(interval)
            .filter(|_| self.may_advance_clock())
    }

    /// Returns whether only what the drill starts can call, so that a run is over when its processes or executions have ended.
    pub(crate) fn is_self_contained(&self) -> bool {
        self.is_private && self.traits().kind != TargetKind::Url && !self.has_worker()
    }

    /// Returns whether the sender of the event sends it again after an error.
    pub(crate) fn redelivers(&self) -> bool {
        !self.spec.once && self.traits().reports_errors
    }

    /// Returns the flags that choose the scenarios and how many run at once, each with a space after it.
    pub(crate) fn selection(&self) -> String {
        self.spec.flags(|name| SELECTION.contains(&name))
    }

    /// Returns the arguments of `ackdrop drill` that repeat a scenario as it was run. A secret becomes a variable.
    pub(crate) fn command_line(&self) -> String {
        let settings = self.spec.flags(|name| {
            let is_implied = self.spec.demo && ["quiet", "hold_limit"].contains(&name);
            let is_of_target = OF_TARGETS.split(' ').any(|own| own == name);
            !(is_implied || is_of_target || SELECTION.contains(&name) || name.contains("accept"))
        });
        let is_given = |name: &str| !self.spec.from_config.iter().any(|own| own == name);
        let sweeper = self.sweep.iter().flat_map(|sweep| &sweep.traits().sweeper_flags);
        let sweeper = sweeper.filter(|(name, _)| is_given(&name.replace('-', "_")));
        let sweeper: String = sweeper
            .map(|(name, value)| flag(name, &value.as_str().into()))
            .collect();
        let is_of_event = |name: &str| OF_TARGETS.split(' ').any(|own| own == name) && !name.starts_with("sweep");
        let target = match is_given("workflow") && is_given("command") {
            _ if self.spec.demo => "--demo",
            // A value of the file may be a secret from a variable, so it stays there.
            false if self.spec.flags(is_of_event).is_empty() && !self.traits().is_hosted() => "",
            _ => &self.traits().arguments,
        };
        format!("{}{settings}{sweeper}{target}", self.flags)
            .trim_end()
            .to_owned()
    }
}
