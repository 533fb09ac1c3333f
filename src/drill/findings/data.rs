//! The findings about the application's own data. False alarms are their main risk, so each begins with its evidence.

use std::collections::BTreeMap;

use super::Finding;
use super::advice::{Advice, flag};
use super::history::{history, numbered};
use super::story::{Focus, story};
use super::trigger_advice;
use crate::drill::acceptance::{Occurrence, slug};
use crate::drill::assumption::Assumed;
use crate::drill::observed::{STATE_TABLE, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{Injection, Order, ScenarioName};
use crate::drill::verdict::data::{DataBaseline, DataDoubt, Difference, Field, Measure};
use crate::drill::verdict::{Loss, ScenarioResult, Verdict};
use crate::drill::wording::{and, distinct, shortened};
use crate::ledger::secrets;
use crate::ledger::summary::Category;
use crate::terminal::printable;

/// The most columns that one finding describes.
const MAX_DESCRIBED: usize = 3;

type Case<'o> = (&'o ScenarioResult, &'o Difference);

/// Returns one finding for each table and verdict.
pub(crate) fn findings(outcome: &DrillOutcome) -> Vec<Finding> {
    let mut groups: BTreeMap<_, Vec<Case<'_>>> = BTreeMap::new();
    for result in &outcome.results {
        let is_lost = result.verdict() == Verdict::Lost && result.judgement.loss == Some(Loss::Data);
        for one in &result.judgement.data.differences {
            let verdict = if one.is_accepted {
                Verdict::Accepted
            } else {
                one.verdict
            };
            if verdict != Verdict::Lost || is_lost {
                groups
                    .entry((verdict, one.verdict, &one.field.table))
                    .or_default()
                    .push((result, one));
            }
        }
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    // A number that is wrong says more than a row too many.
    groups
        .sort_by_key(|((verdict, ..), cases)| (*verdict, cases.iter().all(|(_, one)| one.measure != Measure::Number)));
    Vec::from_iter(
        groups
            .into_iter()
            .map(|((verdict, ..), cases)| finding(outcome, verdict, cases)),
    )
}

fn finding(outcome: &DrillOutcome, verdict: Verdict, mut cases: Vec<Case<'_>>) -> Finding {
    // The best example has no fault, and happens every time.
    cases.sort_by_key(|(result, _)| {
        let (name, is_race) = (result.name, result.run.history.is_concurrent());
        (name.has_number(), name.is_extended(), is_race, name.scenario.rank())
    });
    let (example, first) = cases[0];
    // In the baseline, the mock's webhooks arrive at once. Only the run that sends them one by one can tell the story.
    let stepwise = (outcome.baseline.data.as_ref().and_then(DataBaseline::stepwise_run))
        .filter(|_| first.triggers.is_some() && !example.run.has_several_triggers())
        .map(|run| ScenarioResult {
            run: run.clone(),
            ..example.clone()
        });
    let example = stepwise.as_ref().unwrap_or(example);
    let mut differences: Vec<Difference> = Vec::new();
    for (_, one) in &cases {
        if differences.iter().all(|known| known.field != one.field) {
            differences.push((*one).clone());
        }
    }
    let of_example = cases
        .iter()
        .filter(|(result, _)| result.name == example.name)
        .take(MAX_DESCRIBED);
    let [usual, found] = [0, 1].map(|side| {
        let changes = of_example
            .clone()
            .map(|(_, one)| format!("{} {}", name(&one.field), one.changes()[side]));
        and(&changes.collect::<Vec<_>>())
    });
    let fields = and(&Vec::from_iter(differences.iter().map(|one| name(&one.field))));
    let order = example.run.history.order();
    let title = match first.verdict {
        _ if first.triggers.is_some() => format!("Two triggers of one {} each change {fields}", outcome.event),
        Verdict::Diverged | Verdict::Duplicate if order == Some(Order::ReturnAgain) => {
            format!("The buyer's return changes {fields} after the cancellation")
        }
        Verdict::Diverged if example.run.history.has_old_events() => {
            format!("An old event changes {fields} after the cancellation")
        }
        Verdict::Diverged if order.is_some() => format!("The result in {fields} depends on the order of the triggers"),
        Verdict::Diverged if example.run.has_several_triggers() => {
            format!("A repeated trigger changes the result in {fields}")
        }
        Verdict::Duplicate => format!("One {} can change {fields} more than once", outcome.event),
        Verdict::Diverged => format!("A repeated {} changes the result in {fields}", outcome.event),
        _ => format!("The change to {fields} can be lost unnoticed"),
    };
    let mut why = match &first.triggers {
        Some([one, other]) => format!("With {one} alone, {usual}. With {other} too, {found}."),
        None => format!(
            "Without a fault, {usual}. When {}, {found}.",
            outcome.story(example.name)
        ),
    };
    let mut steps = match example.run.has_several_triggers() {
        true => story(
            outcome,
            example,
            Focus::Data(&Vec::from_iter(of_example.map(|(_, one)| *one))),
        ),
        false => history(outcome, example, None),
    };
    if example.run.has_several_triggers() || example.name.scenario.repeats_webhooks() {
        why = format!("{why}\n{}", numbered(&example.run, &steps));
    }
    let mut scenarios: Vec<_> = cases.iter().map(|(result, _)| result.name).collect();
    scenarios.dedup();
    steps.push(format!("In the end, {found}."));
    let flags = differences.iter().map(|one| assume(&one.field));
    Finding {
        verdict,
        category: Category::Record,
        calls: Vec::new(),
        advice: Advice {
            assume: Some(distinct(flags).join(" ")),
            ..Advice::new(title, why, fix(outcome, example, &cases))
        },
        history: steps,
        scenarios,
        repeat: None,
        occurrences: cases.iter().filter_map(|(_, one)| one.occurrence.clone()).collect(),
        differences,
    }
}

fn fix(outcome: &DrillOutcome, example: &ScenarioResult, cases: &[Case<'_>]) -> String {
    let (job, (_, first)) = (outcome.job_name(), cases[0]);
    let is_race = cases.iter().all(|(result, _)| result.run.history.is_concurrent());
    match first.verdict {
        _ if let Some(fix) = trigger_advice::for_data(outcome, example, first.verdict) => fix,
        Verdict::Lost => format!(
            "Record the {job} as done only in the transaction that makes this change, after all calls that can fail."
        ),
        Verdict::Diverged if !is_race => format!(
            "Write a value that follows from the {job} alone, or skip the write if the {job} is recorded as done."
        ),
        _ if is_race => format!(
            "A check before the write does not stop a second delivery at the same time. Insert the id of the {job} under a unique key in the same transaction, and skip the write if that fails."
        ),
        _ if cases.iter().all(|(result, _)| result.run.history.restarts()) => format!(
            "A restart wipes what the application remembers. Insert the id of the {job} under a unique key in the same transaction, and skip the write if it is there already."
        ),
        _ if example.name.has_number() => format!(
            "The guard does not hold after a failure. Make this change and record the {job} under a unique key in one transaction."
        ),
        _ => format!(
            "Insert the id of the {job} under a unique key in the same transaction, and skip the write if it is there already."
        ),
    }
}

fn assume(field: &Field) -> String {
    flag(Assumed::Repeatable, field.to_string())
}

/// Writes a field's name for a sentence.
pub(crate) fn name(field: &Field) -> String {
    shortened(&printable(&secrets::clean(&field.to_string())), 80)
}

/// Returns the headline for a finding: `When the event arrives again, users.credits rises by 120, not 60.`
pub(crate) fn headline(outcome: &DrillOutcome, finding: &Finding) -> Option<String> {
    let (first, scenario) = (finding.differences.first()?, finding.scenarios[0]);
    if first.triggers.is_some() {
        return Some(format!(
            "Even without a fault, {} for one {}.",
            first.summary().replace(", not ", " instead of "),
            outcome.event
        ));
    }
    Some(format!(
        "When {}, {}.",
        outcome.story(scenario).trim_end_matches(" after a success"),
        first.summary()
    ))
}

impl Difference {
    /// Describes it for `--accept`, by a name that stays the same from drill to drill: `db/users/credits:repeated-event`.
    pub(super) fn occurrence_in(&self, outcome: &DrillOutcome, result: &ScenarioResult) -> Occurrence {
        let (run, history) = (&result.run, &result.run.history);
        let is_state = self.field.table == STATE_TABLE;
        let place = if is_state {
            ["state", ""]
        } else {
            ["db", &self.field.table]
        };
        let parts = place.into_iter().chain([self.field.column.as_str()]).map(slug);
        let parts: Vec<_> = parts.filter(|part| !part.is_empty()).collect();
        let cause = match () {
            () if self.triggers.is_some() => "no-fault",
            () if history.has_old_events() => "old-event",
            () if history.order().is_some() && !history.is_concurrent() => "other-order",
            () if history.is_concurrent() || history.redelivers_while_held() => "concurrent-run",
            () if run.has_fault(Injection::FailRead) && !run.has_try(TryReason::AfterError) => "failed-read",
            () if !run.faults.is_empty() && run.tries.iter().all(|one| one.reason == TryReason::First) => "retry",
            () if !run.faults.is_empty() => "job-retry",
            () if (history.jobs() > 1 || history.restarts()) && !repeats_at_once(outcome, &self.field) => {
                "short-memory"
            }
            () => "repeated-event",
        };
        let kind = if self.verdict == Verdict::Diverged {
            "+diverged"
        } else {
            ""
        };
        let excess = self.found.excess(&self.baseline, self.measure).unwrap_or_default();
        Occurrence {
            name: format!("{}{}:{cause}{kind}", outcome.name_prefix, parts.join("/")),
            count: (excess.round() as usize).max(2),
            amount: None,
            is_other_payment: false,
        }
    }
}

fn repeats_at_once(outcome: &DrillOutcome, field: &Field) -> bool {
    let redelivered = outcome.result(ScenarioName::redelivered());
    redelivered.is_some_and(|result| result.judgement.data.failures().any(|one| one.field == *field))
}

pub(super) fn for_doubt(outcome: &DrillOutcome, doubt: &DataDoubt) -> Advice {
    let exact = "Print what this job alone changes with --state, such as the balance of its own user.";
    let (field, advice) = match doubt {
        DataDoubt::NothingToCompare => {
            let why = format!(
                "Without a fault, the {} changes nothing that is watched, or only a record of events and what is ignored.",
                outcome.event
            );
            let fix = "Check that the event matches a user or an order (--setup), and that the drill watches what the application writes to.";
            return Advice::new("Nothing in the data can be compared", why, fix);
        }
        DataDoubt::Varies(field) => {
            let why = format!(
                "Runs without a fault change {} differently, so nothing shows what one job should do.",
                name(field)
            );
            (
                field,
                Advice::new("The data varies", why, format!("Make each job do the same. {exact}")),
            )
        }
        DataDoubt::AlsoIdle(field) => {
            let why = format!(
                "Something changes {} while the application is idle, and a duplicate could hide in that.",
                name(field)
            );
            (
                field,
                Advice::new(
                    "Background work changes the same data",
                    why,
                    format!("Stop that work for the drill. {exact}"),
                ),
            )
        }
        DataDoubt::RecordedTwice(field) => {
            let why = format!(
                "Without a fault, two triggers of one {} each add a row to {} for the same amount or the same payment. The rows are not equal, so only you know whether both are meant.",
                outcome.event,
                name(field)
            );
            let fix = format!(
                "If both record the same thing, give the table a unique key made from the {}.",
                outcome.job_name()
            );
            (field, Advice::new("One payment may be recorded twice", why, fix))
        }
        DataDoubt::MovesAgain(field) => {
            let why = format!(
                "When the {} arrives again, {} moves again. No two jobs move it equally, so that may be a duplicate.",
                outcome.event,
                name(field)
            );
            (
                field,
                Advice::new(
                    "A number may count twice",
                    why,
                    "If it is a grant, skip the write when the payment is recorded as done.",
                ),
            )
        }
    };
    Advice {
        assume: Some(assume(field)),
        ..advice
    }
}
