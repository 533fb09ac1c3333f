//! The story of a job with several triggers: what arrived when, and what the application did about it.

use std::ops::Range;

use super::advice::capitalized;
use super::data::name;
use super::data_wording::shown_value;
use crate::drill::observed::{Run, TriggerKind, Try, TryReason};
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::data::{Difference, Edit, Measure, edits_of_tries};
use crate::drill::verdict::{Duplicate, ScenarioResult, state};
use crate::drill::wording::{and, counted, distinct, shortened};

/// The most steps of a story. A longer one loses its middle.
const MAX_STEPS: usize = 12;

/// One try, or several that began at once, and what followed.
#[derive(Debug)]
pub(crate) struct Moment<'r> {
    run: &'r Run,
    pub(crate) tries: &'r [Try],
    /// The ids that its requests can have.
    requests: Range<u64>,
    pub(crate) edits: Vec<Edit>,
}

/// What a story is about.
#[derive(Clone, Copy, Debug)]
pub(super) enum Focus<'f> {
    Calls(&'f Duplicate),
    Data(&'f [&'f Difference]),
    Everything,
}

pub(crate) fn moments(run: &Run) -> Vec<Moment<'_>> {
    let starts: Vec<_> = (0..run.tries.len())
        .filter(|at| !run.tries[*at].is_simultaneous)
        .collect();
    let ends = starts.iter().skip(1).copied().chain([run.tries.len()]);
    let moment = |(start, end): (usize, usize)| Moment {
        run,
        tries: &run.tries[start..end],
        requests: run.tries[start].after + 1..run.tries.get(end).map_or(u64::MAX, |next| next.after + 1),
        edits: edits_of_tries(run, start..end),
    };
    starts.iter().copied().zip(ends).map(moment).collect()
}

impl Moment<'_> {
    pub(crate) fn stage(&self) -> usize {
        self.tries[0].stage
    }

    pub(crate) fn has_request(&self, id: u64) -> bool {
        self.requests.contains(&id)
    }

    /// Returns whether it has different triggers, and not one twice.
    pub(crate) fn has_different_triggers(&self) -> bool {
        self.tries.iter().any(|one| one.trigger != self.tries[0].trigger)
    }

    /// Says how its trigger differs from a first delivery in its own stage: `again`, `late`.
    pub(crate) fn manner(&self) -> &'static str {
        let first = &self.tries[0];
        let is_old = first
            .trigger
            .is_some_and(|index| self.run.triggers[index].stage < first.stage);
        match first.reason {
            TryReason::First if self.has_different_triggers() => "at once",
            TryReason::First if self.tries.len() > 1 => "twice at once",
            TryReason::First if is_old => "only now",
            TryReason::AfterError => "again after its error",
            TryReason::AfterSuccess => "again",
            TryReason::WhileHeld => "again meanwhile",
            TryReason::SecondEvent => "again with a new id",
            TryReason::First | TryReason::Sweep | TryReason::NextTick | TryReason::ManualRetry => "",
        }
    }

    /// Says what sets it off: `the event invoice.paid arrives again`.
    pub(crate) fn cause(&self) -> String {
        let first = &self.tries[0];
        if let Some(index) = first
            .trigger
            .filter(|_| self.has_different_triggers() && self.run.history.has_overtaking())
        {
            let (waiting, others) = (
                self.run.triggers[index].phrase(),
                counted(self.tries.len() - 1, "other trigger"),
            );
            return format!("{waiting} waits for a read, and is overtaken by {others}");
        }
        let what = match (first.trigger.map(|index| &self.run.triggers[index]), first.reason) {
            _ if self.has_different_triggers() => format!("{} arrive", counted(self.tries.len(), "trigger")),
            (Some(trigger), _) if trigger.kind == TriggerKind::Return => format!("the buyer opens {}", trigger.name),
            (Some(trigger), _) => format!("{} arrives", trigger.phrase()),
            (None, TryReason::ManualRetry) => "a person presses Retry".to_owned(),
            (None, TryReason::NextTick) => "the schedule fires again".to_owned(),
            (None, _) => "the sweeper runs".to_owned(),
        };
        format!("{what} {}", self.manner()).trim_end().to_owned()
    }

    /// Returns the names of its calls that took effect, each with the id of its request.
    pub(crate) fn calls(&self) -> Vec<(u64, CallName)> {
        let own = self.run.requests.iter().filter(|request| self.has_request(request.id));
        let main_effects = own.filter_map(|request| {
            let effects = state::effects(std::slice::from_ref(request), &self.run.id, &[]);
            effects.into_iter().min_by_key(|effect| effect.change.category)
        });
        main_effects
            .map(|effect| (effect.request.id, CallName::of_effect(&effect, &self.run.id)))
            .collect()
    }

    /// Describes the fault of a scenario if it came here.
    pub(crate) fn fault(&self, outcome: &DrillOutcome, name: ScenarioName) -> Option<String> {
        let is_here = name.has_number() && self.run.touched().first().is_some_and(|id| self.has_request(*id));
        is_here.then(|| outcome.story(name))
    }

    pub(crate) fn error(&self) -> Option<String> {
        let error = self.tries.iter().find_map(Try::error)?;
        Some(error.status.map_or_else(
            || shortened(error.summary().split(':').next().unwrap_or_default(), 60),
            |status| status.to_string(),
        ))
    }
}

/// Returns whether an edit is to the field that differs.
pub(crate) fn is_about(edit: &Edit, difference: &Difference) -> bool {
    edit.field == difference.field && (edit.measure == Measure::Count) == (difference.measure == Measure::Count)
}

/// Says what a field holds after an edit: `users.credits becomes 70`.
pub(crate) fn described(edit: &Edit) -> String {
    let field = name(&edit.field);
    if edit.measure != Measure::Count {
        return format!(
            "{field} becomes {}",
            shown_value(&edit.field, &edit.result, edit.measure == Measure::Value)
        );
    }
    let verb = if edit.amount > 0.0 { "gains" } else { "loses" };
    let unit = if edit.field.column.is_empty() { "row" } else { "item" };
    format!("{field} {verb} {}", counted(edit.amount.abs() as usize, unit))
}

/// Returns the steps that lead to a finding, each with what it has changed.
pub(super) fn story(outcome: &DrillOutcome, result: &ScenarioResult, focus: Focus<'_>) -> Vec<String> {
    let (run, mut steps) = (&result.run, Vec::new());
    let last_stage = match focus {
        Focus::Calls(duplicate) => run.stage_of(duplicate.repeat.request.id),
        Focus::Data(differences) => differences.iter().map(|one| one.stage).max().unwrap_or_default(),
        Focus::Everything => run.last_stage(),
    };
    let moments = moments(run);
    for (index, stage) in run.stages.iter().enumerate().take(last_stage + 1) {
        let own = moments.iter().filter(|moment| moment.stage() == index);
        let told: Vec<_> = own.filter_map(|moment| step(outcome, result, moment, focus)).collect();
        let is_delayed = run.history.delayed_stage() == Some(index);
        let is_told = !told.is_empty()
            || is_delayed
            || index == 0
            || (index == last_stage && !matches!(focus, Focus::Everything));
        if is_told && !stage.story.is_empty() {
            steps.push(stage.story.clone() + if is_delayed { ", and its events are delayed" } else { "" });
        }
        steps.extend(told);
        steps.extend((index == 0 && run.history.leaves_out_trigger()).then(|| outcome.story(result.name)));
    }
    if steps.len() > MAX_STEPS {
        let middle = MAX_STEPS / 3..steps.len() - MAX_STEPS / 2;
        steps.splice(
            middle.clone(),
            [format!("{} follow", counted(middle.len(), "further step"))],
        );
    }
    steps.iter().map(|text| format!("{}.", capitalized(text))).collect()
}

/// Tells one moment, unless it has nothing to do with the finding.
fn step(outcome: &DrillOutcome, result: &ScenarioResult, moment: &Moment<'_>, focus: Focus<'_>) -> Option<String> {
    let mut parts = Vec::from_iter(moment.fault(outcome, result.name));
    match focus {
        Focus::Calls(duplicate) => {
            let [first, repeat] =
                [&duplicate.first, &duplicate.repeat].map(|effect| moment.has_request(effect.request.id));
            let how = match (first, repeat) {
                (true, true) => Some("is sent twice"),
                (true, false) => Some("goes through"),
                (false, true) => Some("is sent again"),
                (false, false) => None,
            };
            let phrase = outcome.name_of(result, duplicate).phrase();
            parts.extend(how.map(|how| format!("{phrase} {how}")));
        }
        Focus::Data(differences) => {
            let edits = moment
                .edits
                .iter()
                .filter(|edit| differences.iter().any(|one| is_about(edit, one)));
            parts.extend(distinct(edits.map(described)));
        }
        Focus::Everything => parts.extend(
            moment
                .calls()
                .iter()
                .map(|(_, call)| format!("{} goes through", call.phrase())),
        ),
    }
    parts.extend(moment.error().map(|error| format!("the application fails ({error})")));
    match &parts[..] {
        [] => (moment.tries[0].reason == TryReason::AfterError)
            .then(|| format!("{}, and the missing work is still not done", moment.cause())),
        parts => Some(format!("{}: {}", moment.cause(), and(parts))),
    }
}
