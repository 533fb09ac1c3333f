//! The six scenarios of earlier releases, and their results.

use std::fmt;
use std::str::FromStr;

use super::attempt::Attempt;
use crate::drill::observed::{EndKind, FaultState, Run, TriggerEnd, Try, TryReason};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{ScenarioResult, Verdict};

/// What goes wrong in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub enum Fault {
    /// The request is lost on its way.
    NeverArrived,
    /// The provider does it, and the connection closes without an answer.
    NoAnswer,
    /// The provider does it, and the client gets an error.
    ErrorAnswer,
    /// The provider does it, and the worker is killed before the answer.
    Killed,
    /// The worker is killed after the answer, before its next call.
    KilledAfter,
    /// Nothing is lost, but the event comes twice at the same moment.
    Twins,
}

impl Fault {
    /// The faults that hit one call, in the order of the columns.
    pub const OF_CALLS: [Self; 5] = [
        Self::NeverArrived,
        Self::NoAnswer,
        Self::ErrorAnswer,
        Self::Killed,
        Self::KilledAfter,
    ];
    /// Those in which the worker is killed.
    pub const OF_WORKERS: [Self; 2] = [Self::Killed, Self::KilledAfter];

    /// Returns the name that users write.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::NeverArrived => "never-arrived",
            Self::NoAnswer => "no-answer",
            Self::ErrorAnswer => "error-answer",
            Self::Killed => "killed",
            Self::KilledAfter => "killed-after",
            Self::Twins => "twins",
        }
    }

    /// Returns the mode of the fault rule.
    #[must_use]
    pub fn mode(self) -> &'static str {
        match self {
            Self::NeverArrived => "fail-before-commit",
            Self::NoAnswer => "drop-after-commit",
            Self::ErrorAnswer => "error-after-commit",
            Self::Killed => "hold-after-commit",
            Self::KilledAfter => "hold-before-commit",
            Self::Twins => "delay",
        }
    }

    /// Returns the two lines at the head of its column.
    #[must_use]
    pub fn title(self) -> [&'static str; 2] {
        match self {
            Self::NeverArrived => ["request", "never arrived"],
            Self::NoAnswer => ["done, but", "no answer"],
            Self::ErrorAnswer => ["done, but", "an error came"],
            Self::Killed => ["done, but", "worker killed"],
            Self::KilledAfter => ["answered, then", "worker killed"],
            Self::Twins => ["the same event", "twice at once"],
        }
    }
}

/// The name of a cell: `2:no-answer`, or `twins`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct CellName {
    /// The number of the call, from 0. Twins hit none.
    pub call: Option<usize>,
    /// The fault.
    pub fault: Fault,
}

impl CellName {
    pub(super) fn scenario(self) -> ScenarioName {
        let scenario: ScenarioName = self.fault.name().parse().expect("released scenarios stay");
        ScenarioName {
            call: self.call,
            ..scenario
        }
    }

    /// Returns the name of a scenario, if earlier releases had it.
    pub(super) fn of(name: ScenarioName) -> Option<Self> {
        name.to_string().parse().ok()
    }
}

impl fmt::Display for CellName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.call {
            Some(call) => write!(f, "{}:{}", call + 1, self.fault.name()),
            None => f.write_str(self.fault.name()),
        }
    }
}

impl FromStr for CellName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == Fault::Twins.name() {
            return Ok(Self {
                call: None,
                fault: Fault::Twins,
            });
        }
        let read = || {
            let (call, fault) = text.split_once(':')?;
            let call = call.parse::<usize>().ok()?.checked_sub(1)?;
            let fault = Fault::OF_CALLS.into_iter().find(|known| known.name() == fault)?;
            Some(Self {
                call: Some(call),
                fault,
            })
        };
        let names = Fault::OF_CALLS.map(Fault::name).join(", ");
        read().ok_or_else(|| {
            format!("write the number of a call and a fault, as in 2:no-answer, or twins; faults are {names}")
        })
    }
}

/// The result of a cell.
#[derive(Clone, Debug)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Cell {
    /// Its name.
    pub name: CellName,
    /// The number of its run.
    pub run: usize,
    /// How often each call happened.
    pub counts: Vec<usize>,
    /// What the workflow said at the end of its first try.
    pub end: TriggerEnd,
    /// The id of the last call before the event came again, if it did.
    pub came_again_after: Option<u64>,
    /// The id of the last call before the sweeper ran, if there is one.
    pub swept_after: Option<u64>,
    /// Whether a second run counted differently.
    pub unsteady: bool,
    /// Whether the fault met its call.
    pub met: bool,
    /// The calls in their order.
    pub timeline: Vec<Attempt>,
}

impl Cell {
    pub(super) fn of(number: usize, result: &ScenarioResult) -> Option<Self> {
        let (run, judgement) = (&result.run, &result.judgement);
        let after = |reason| run.tries.iter().find(|one| one.reason == reason).map(|one| one.after);
        // `failed` reads the counts, and a harmless repeat is no failure.
        let is_duplicate = |call| {
            judgement
                .duplicates
                .iter()
                .any(|duplicate| duplicate.call == Some(call))
        };
        let counts = judgement.counts.iter().enumerate();
        Some(Self {
            name: CellName::of(result.name)?,
            run: number,
            counts: counts
                .map(|(call, count)| if is_duplicate(call) { *count } else { 1.min(*count) })
                .collect(),
            end: run
                .first_end()
                .cloned()
                .unwrap_or_else(|| TriggerEnd::new(EndKind::Error, "it did not end")),
            came_again_after: after(TryReason::AfterError),
            swept_after: after(TryReason::Sweep),
            unsteady: result.is_unsteady,
            met: result.verdict() != Verdict::Inconclusive,
            timeline: run.requests.iter().map(|request| Attempt::of(request)).collect(),
        })
    }

    /// Rebuilds the run of a cell that a caller has made.
    pub(super) fn to_run(&self) -> Run {
        let tries = [
            (TryReason::First, Some(0)),
            (TryReason::AfterError, self.came_again_after),
            (TryReason::Sweep, self.swept_after),
        ];
        let tries = tries.into_iter().filter_map(|(reason, after)| {
            let end = (reason == TryReason::First).then(|| self.end.clone());
            Some(Try {
                reason,
                after: after?,
                end,
                ..Try::default()
            })
        });
        let hit = self.timeline.iter().filter(|attempt| !attempt.rules.is_empty());
        let failed: Vec<_> = hit.map(|attempt| attempt.id).collect();
        let mut run = Attempt::run(&self.timeline, "").with_history(self.name.scenario().history());
        run.tries = tries.collect();
        if let Some(log) = run.faults.first_mut().filter(|_| self.met) {
            (log.state, log.touched, log.failed) = (FaultState::Fired, failed.clone(), failed);
        }
        run
    }

    /// Returns how often the cell's own call happened.
    #[must_use]
    pub fn count(&self) -> usize {
        self.name.call.map_or(0, |call| self.counts[call])
    }

    /// Returns the calls that happened too often.
    pub fn doubled(&self) -> impl Iterator<Item = usize> + '_ {
        self.counts
            .iter()
            .enumerate()
            .filter(|(_, count)| **count > 1)
            .map(|(call, _)| call)
    }

    /// Returns whether something happened too often.
    #[must_use]
    pub fn failed(&self) -> bool {
        self.doubled().next().is_some()
    }

    /// Returns whether later calls of the normal run are missing.
    #[must_use]
    pub fn rest_missing(&self) -> bool {
        let own = self.name.call.unwrap_or(0);
        self.counts.iter().skip(own + 1).any(|count| *count == 0)
    }

    /// Returns whether everything happened exactly as in the normal run.
    #[must_use]
    pub fn is_normal(&self) -> bool {
        self.counts.iter().all(|count| *count == 1)
    }
}
