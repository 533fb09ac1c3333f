//! Records what a real drill observes, so that `replay` can judge it again without starting anything. `tests/drill/replay/README.md` has the format.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::drill::observed::{Request, Run};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::ScenarioResult;

thread_local! {
    /// One object for each drill, while this thread records.
    static DRILLS: RefCell<Option<Vec<Value>>> = const { RefCell::new(None) };
}

/// The runs of one drill.
#[derive(Deserialize)]
pub(crate) struct RecordedRuns {
    /// The two runs from which the baseline was made.
    pub(super) baseline: [Run; 2],
    pub(super) scenarios: RecordedScenarios,
}

#[derive(Serialize, Deserialize)]
pub(super) struct RecordedScenarios {
    pub(super) is_async: bool,
    pub(super) shares_state: bool,
    pub(super) quiet: Option<Duration>,
    pub(super) results: Vec<RecordedResult>,
    pub(super) superseded: Vec<RecordedResult>,
    pub(super) closing_runs: Vec<RecordedResult>,
    pub(super) warnings: Vec<RecordedResult>,
    pub(super) later_in_baseline: Option<Vec<Arc<Request>>>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct RecordedResult {
    pub(super) scenario: String,
    pub(super) run: Run,
    /// The microseconds from the start of the baseline to the start and the end of the run.
    pub(super) began: Option<u64>,
    pub(super) ended: Option<u64>,
    pub(super) is_confirmed: bool,
    pub(super) is_unsteady: bool,
    pub(super) disagreement: Option<String>,
}

/// Returns what the drills observe that run on this thread during some work.
pub(crate) async fn record<T>(work: impl Future<Output = T>) -> (T, Vec<Value>) {
    DRILLS.set(Some(Vec::new()));
    let result = work.await;
    (result, DRILLS.take().unwrap())
}

/// Sets a field of the current drill. `case` begins a new drill, and `setup_run` adds to a list.
pub(crate) fn note(field: &str, value: &impl Serialize) {
    DRILLS.with_borrow_mut(|drills| {
        let Some(drills) = drills else { return };
        if field == "case" || drills.is_empty() {
            drills.push(json!({"setup_runs": []}));
        }
        let drill = drills.last_mut().unwrap();
        if field == "setup_run" {
            drill["setup_runs"].as_array_mut().unwrap().push(json!(value));
        } else {
            drill[field] = json!(value);
        }
    });
}

pub(crate) fn note_baseline(first: &Run, second: &Run) {
    note("baseline", &[first, second]);
}

pub(crate) fn note_scenarios(outcome: &DrillOutcome) {
    let start = outcome.baseline.run.began;
    let micros = |time: Option<Instant>| time?.duration_since(start?).as_micros().try_into().ok();
    let recorded = |result: &ScenarioResult| RecordedResult {
        scenario: result.name.to_string(),
        run: result.run.clone(),
        began: micros(result.run.began),
        ended: micros(result.run.ended),
        is_confirmed: result.is_confirmed,
        is_unsteady: result.is_unsteady,
        disagreement: result.disagreement.clone(),
    };
    let results = outcome
        .results
        .iter()
        .filter(|result| result.name != ScenarioName::BASELINE);
    let scenarios = RecordedScenarios {
        is_async: outcome.baseline.is_async,
        shares_state: outcome.shares_state,
        quiet: outcome.quiet,
        later_in_baseline: outcome.later_in_baseline.clone(),
        results: results.map(recorded).collect(),
        superseded: outcome.superseded.iter().map(recorded).collect(),
        closing_runs: outcome.closing_runs.iter().map(recorded).collect(),
        warnings: outcome.warnings.iter().map(recorded).collect(),
    };
    note("scenarios", &scenarios);
}
