//! The settings of a drill, for the command line and the admin API.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::acceptance::AcceptedEntries;
use super::assumption::Assumption;
use super::observed::TryReason;
use super::scenario::{Injection, Redelivery, ScenarioName};
use super::shell::{quoted_without_secrets, script_without_secrets};
use super::target::{Target, TargetKind, TargetTraits, WorkerCommands};
use crate::client::{SuiteClient, ToolArguments};
use crate::firewall::Firewall;

/// How long nothing must come until a run is over, unless the user says otherwise: above the longest wait between two tries of n8n.
pub const QUIET: Duration = Duration::from_secs(6);
/// The usual time limit of a run.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// How long a call is held at most, unless the user says otherwise.
pub(crate) const HOLD_LIMIT: Duration = Duration::from_secs(10);
/// The usual number of runs at one time. Most of them wait for a held call.
pub(crate) const JOBS: usize = 16;

/// Whether a drill may advance the clock of its server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClockAccess {
    /// The drill has started the server.
    Owned,
    /// The user allows it.
    Granted,
    Denied,
}

/// A drill and its settings.
#[derive(Clone, Debug)]
pub(crate) struct DrillOptions {
    /// The server that the workflow calls.
    pub(crate) client: SuiteClient,
    /// Whether the drill started that server on ports of its own, so that only what the drill starts can call it.
    pub(crate) is_private: bool,
    pub(crate) clock: ClockAccess,
    /// How far the clock of the mocks advances before each redelivery, rerun and sweep.
    pub(crate) redeliver_after: Option<Duration>,
    pub(crate) target: Arc<dyn Target>,
    /// How long nothing must come until a run counts as over.
    pub(crate) quiet: Duration,
    /// The time limit of a run.
    pub(crate) timeout: Duration,
    pub(crate) hold_limit: Duration,
    pub(crate) jobs: usize,
    /// Whether the event is never sent again.
    pub(crate) once: bool,
    /// Whether the scripted model calls a tool again after it met a fault.
    pub(crate) model_retry: bool,
    /// The tools that the scripted model calls, or none for all.
    pub(crate) model_tools: Vec<String>,
    /// The arguments that it gives them, or none if the drill chooses.
    pub(crate) model_arguments: Option<ToolArguments>,
    /// What finishes jobs that were left unfinished. It runs twice after each job.
    pub(crate) sweep: Option<Arc<dyn Target>>,
    pub(crate) worker: Option<WorkerCommands>,
    /// The variables that point a restarted worker at the server.
    pub(crate) worker_env: BTreeMap<String, String>,
    /// The scenarios to run, or none for all.
    pub(crate) only: Vec<ScenarioName>,
    pub(crate) skip: Vec<ScenarioName>,
    /// For the drills of a repair, the nodes that an earlier branch has put through all scenarios.
    pub(crate) drilled_nodes: Option<BTreeSet<String>>,
    pub(crate) assumptions: Vec<Assumption>,
    pub(crate) fails_on_lost: bool,
    /// The duplicates that do not fail the drill.
    pub(crate) accepted: AcceptedEntries,
    /// Whether a duplicate may be accepted, so that no run may end early for it, and second faults follow its scenario too.
    pub(crate) may_accept: bool,
    /// What the names of the duplicates begin with.
    pub(crate) name_prefix: String,
    /// The flags that name the server, its files and the scope, to repeat a scenario.
    pub(crate) flags: String,
    /// Whether the workflow is the demo's, whose flag implies its waits.
    pub(crate) is_demo: bool,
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
    /// Makes a drill with the default settings.
    pub(crate) fn new(client: SuiteClient, target: Arc<dyn Target>, stop: CancellationToken) -> Self {
        Self {
            client,
            is_private: false,
            clock: ClockAccess::Denied,
            redeliver_after: None,
            target,
            quiet: QUIET,
            timeout: TIMEOUT,
            hold_limit: HOLD_LIMIT,
            jobs: JOBS,
            once: false,
            model_retry: true,
            model_tools: Vec::new(),
            model_arguments: None,
            sweep: None,
            worker: None,
            worker_env: BTreeMap::new(),
            only: Vec::new(),
            skip: Vec::new(),
            drilled_nodes: None,
            assumptions: Vec::new(),
            fails_on_lost: false,
            accepted: BTreeMap::new(),
            may_accept: false,
            name_prefix: String::new(),
            flags: String::new(),
            is_demo: false,
            firewall: None,
            stop,
        }
    }

    pub(crate) fn traits(&self) -> &TargetTraits {
        self.target.traits()
    }

    /// Returns whether a scenario only leads to a warning: it takes a person's doing, or a trigger that misfires.
    pub(crate) fn only_warns(&self, name: ScenarioName) -> bool {
        let is_second_start = !name.has_number() && name != ScenarioName::BASELINE && !name.is_extended();
        (is_second_start && !self.traits().can_come_twice) || name.scenario.redelivery == Redelivery::ManualRetry
    }

    /// Returns whether a scenario kills a process that all runs share.
    pub(crate) fn kills_worker(&self, name: ScenarioName) -> bool {
        name.has_fault(Injection::Kill) && (self.worker.is_some() || self.traits().is_hosted())
    }

    pub(crate) fn skips(&self, name: ScenarioName) -> bool {
        self.skip.iter().any(|skipped| skipped.skips(name))
    }

    /// Returns whether `--only` and `--skip` leave a scenario in.
    pub(crate) fn wants(&self, name: ScenarioName) -> bool {
        !self.skips(name) && (self.only.is_empty() || self.only.iter().any(|only| only.selects(name)))
    }

    pub(crate) fn may_advance_clock(&self) -> bool {
        self.clock != ClockAccess::Denied || self.redeliver_after.is_some()
    }

    /// Returns the time that passes on the clock of the mocks before a start of the workflow or its sweeper.
    pub(crate) fn delay_before(&self, reason: TryReason) -> Option<Duration> {
        let interval = match reason {
            TryReason::First | TryReason::WhileHeld => return None,
            TryReason::NextTick => self.traits().tick_interval,
            TryReason::Sweep => self.traits().sweep_interval,
            TryReason::AfterError | TryReason::AfterSuccess | TryReason::ManualRetry => None,
        };
        self.redeliver_after.or(interval).filter(|_| self.may_advance_clock())
    }

    /// Returns whether only what the drill starts can call, so that a run is over when its processes or executions have ended.
    pub(crate) fn is_self_contained(&self) -> bool {
        self.is_private && self.traits().kind != TargetKind::Url && self.worker.is_none()
    }

    /// Returns whether the sender of the event sends it again after an error.
    pub(crate) fn redelivers(&self) -> bool {
        !self.once && self.traits().reports_errors
    }

    /// Returns the flags that choose the scenarios and how many run at once, each with a space after it.
    pub(crate) fn selection(&self) -> String {
        let only = self.only.iter().map(|name| format!("--only {name} "));
        let skip = self.skip.iter().map(|name| format!("--skip {name} "));
        let jobs = (self.jobs != JOBS).then(|| format!("--jobs {} ", self.jobs));
        only.chain(skip).chain(jobs).collect()
    }

    /// Returns the arguments of `ackdrop drill` that repeat a scenario as it was run. A secret becomes a variable.
    pub(crate) fn command_line(&self) -> String {
        let mut line = self.flags.clone();
        let mut add = |name: &str, value: &str| {
            let is_script = name == "sweep" || name.starts_with("worker-");
            let quote = if is_script {
                script_without_secrets
            } else {
                quoted_without_secrets
            };
            line += &format!("--{name} {} ", quote(value));
        };
        let times = [
            ("quiet", self.quiet, QUIET),
            ("timeout", self.timeout, TIMEOUT),
            ("hold-limit", self.hold_limit, HOLD_LIMIT),
        ];
        for (name, time, _) in times
            .into_iter()
            .filter(|(_, time, usual)| time != usual && !self.is_demo)
        {
            add(name, &duration_text(time));
        }
        if let Some(delay) = self.redeliver_after {
            add("redeliver-after", &long_duration_text(delay));
        }
        if self.fails_on_lost {
            add("fail-on", "lost");
        }
        for port in self.firewall.iter().flat_map(|firewall| &firewall.ports.allowed) {
            add("allow-port", &port.to_string());
        }
        for assumption in &self.assumptions {
            add("assume", &assumption.to_string());
        }
        for tool in &self.model_tools {
            add("model-tool", tool);
        }
        if let Some(arguments) = self.model_arguments {
            add("model-arguments", arguments.name());
        }
        for (name, value) in self.sweep.iter().flat_map(|sweep| &sweep.traits().sweeper_flags) {
            add(name, value);
        }
        if let Some(worker) = &self.worker {
            add("worker-kill", &worker.kill);
            if let Some(start) = &worker.start {
                add("worker-start", start);
            }
        }
        if self.clock == ClockAccess::Granted {
            line += "--advance-clock ";
        }
        if self.once {
            line += "--once ";
        }
        if !self.model_retry {
            line += "--no-model-retry ";
        }
        line + if self.is_demo {
            "--demo"
        } else {
            &self.traits().arguments
        }
    }
}

/// Writes a time as a flag takes it, in days or hours if it is a whole number of those.
fn long_duration_text(time: Duration) -> String {
    match (time.as_secs() / 3600, time.as_millis() % 3_600_000) {
        (hours @ 1.., 0) if hours % 24 == 0 => format!("{}d", hours / 24),
        (hours @ 1.., 0) => format!("{hours}h"),
        _ => duration_text(time),
    }
}

/// Writes a time as a flag takes it.
pub(crate) fn duration_text(time: Duration) -> String {
    match time.subsec_millis() {
        0 => format!("{}s", time.as_secs()),
        _ => format!("{}ms", time.as_millis()),
    }
}
