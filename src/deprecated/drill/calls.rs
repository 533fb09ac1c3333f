//! The baseline as earlier releases showed it.

use std::sync::Arc;

use serde_json::Value;

use super::attempt::Attempt;
use super::cell::Fault;
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner::rules::call_rule;
use crate::drill::scenario::{Place, SCENARIOS, ScenarioName};
use crate::drill::verdict::{Baseline, Neighbours, RUN, judge, without_run};

/// A call of the baseline.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Call {
    /// The attempt of the first run.
    pub attempt: Attempt,
    /// Its path or subject with `{run}` in place of the run's digits, if that is the same in every run.
    pub place: Option<String>,
}

/// The calls of the baseline, in their order.
#[derive(Clone, Debug, Default)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Calls {
    /// The calls.
    pub all: Vec<Call>,
    /// The baseline, in terms of attempts.
    baseline: Arc<Baseline>,
    neighbours: Neighbours,
    /// The drill that found them, if one did.
    pub(super) outcome: Option<Arc<DrillOutcome>>,
}

impl Calls {
    /// Finds the calls from two runs without faults and their digits.
    #[must_use]
    pub fn new((first, digits): (&[Attempt], &str), (second, others): (&[Attempt], &str)) -> Self {
        let place = |attempt: &Attempt, digits: &str| {
            let path = attempt
                .line
                .split([' ', '?'])
                .nth(1)
                .filter(|path| path.starts_with('/'));
            attempt
                .subject
                .as_deref()
                .or(path)
                .map(|place| without_run(place, digits))
        };
        let call = |attempt: &Attempt| {
            let own = place(attempt, digits);
            let is_steady = second
                .iter()
                .any(|other| other.is_like(attempt) && place(other, others) == own);
            Call {
                attempt: attempt.clone(),
                place: own.filter(|_| is_steady),
            }
        };
        let (run, again) = (Attempt::run(first, digits), Attempt::run(second, others));
        Self {
            all: first.iter().filter(|attempt| attempt.happened()).map(call).collect(),
            neighbours: Neighbours::remove_from([&mut run.clone(), &mut again.clone()]),
            baseline: Arc::new(Baseline::new(run, &again, &[])),
            outcome: None,
        }
    }

    pub(super) fn of(outcome: DrillOutcome) -> Self {
        let attempts: Vec<_> = outcome
            .baseline
            .calls
            .iter()
            .map(|call| Attempt::of(&call.request))
            .collect();
        let run = (&attempts[..], outcome.baseline.run.id.as_str());
        let calls = Self::new(run, run);
        Self {
            outcome: Some(Arc::new(outcome)),
            ..calls
        }
    }

    pub(super) fn baseline(&self) -> &Arc<Baseline> {
        &self.baseline
    }

    /// Returns whether an attempt is this call, or repeats it.
    #[must_use]
    pub fn is(&self, call: usize, attempt: &Attempt) -> bool {
        let nearest = self
            .baseline
            .nearest(&attempt.to_request(), &self.run_id(std::slice::from_ref(attempt)));
        nearest.contains(&self.baseline.calls[call].position)
    }

    /// Returns whether a call without the digits of any run was made by somebody else, who uses the suite at the same time.
    #[must_use]
    pub fn is_others(&self, attempt: &Attempt) -> bool {
        let request = attempt.to_request();
        self.neighbours.sent(&request) || self.neighbours.names_other(&request)
    }

    /// Returns whether each call shows its run.
    #[must_use]
    pub fn name_run(&self) -> bool {
        self.baseline.is_marked
    }

    /// Returns the rule that hits this call in a run with these digits.
    #[must_use]
    pub fn rule(&self, call: usize, fault: Fault, (normal, _): (&[Attempt], &str), run: &str) -> Value {
        let Call { attempt, place } = &self.all[call];
        let mut rule = call_rule(&self.baseline, call, fault.mode(), run);
        let mut on = normal
            .iter()
            .filter(|other| other.is_like(attempt) && other.happened() && other.id <= attempt.id)
            .count();
        if let Some(place) = place {
            rule[if attempt.subject.is_some() { "subject" } else { "path" }] = place.replace(RUN, run).into();
            on = self.all[..=call]
                .iter()
                .filter(|other| other.attempt.is_like(attempt) && other.place.as_ref() == Some(place))
                .count();
        }
        rule["on"] = on.max(1).into();
        if fault == Fault::Twins {
            rule["delay"] = if call == 0 { "2s" } else { "500ms" }.into();
        }
        rule
    }

    /// Counts how often each call happened. Repeats that could belong to several calls count for `tested`, which met a fault.
    #[must_use]
    pub fn count(&self, run: &[Attempt], tested: Option<usize>) -> Vec<usize> {
        let name = ScenarioName {
            call: tested,
            ..ScenarioName::of(&SCENARIOS[0])
        };
        let mut run = Attempt::run(run, &self.run_id(run)).with_history(name.history());
        run.faults[0].failed.push(0);
        run.faults[0].fault.place = tested.map_or(Place::EveryCall, Place::Call);
        judge(&self.baseline, &run).counts
    }

    /// Returns the digits of a run: the number that stands where the baseline has its own.
    pub(super) fn run_id(&self, run: &[Attempt]) -> String {
        let numbers = |attempt: &Attempt| -> Vec<String> {
            let numbers = attempt.content.split(|c: char| !c.is_ascii_digit());
            numbers.filter(|number| !number.is_empty()).map(str::to_owned).collect()
        };
        let found = self.all.iter().find_map(|call| {
            let at = numbers(&call.attempt)
                .iter()
                .position(|number| *number == self.baseline.run.id)?;
            numbers(run.iter().find(|other| other.is_like(&call.attempt))?)
                .into_iter()
                .nth(at)
        });
        found.unwrap_or_default()
    }
}
