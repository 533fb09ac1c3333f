//! The findings about the application's own data. False alarms are their main risk, so each begins with its evidence.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Finding;
use super::advice::{Advice, flag};
use super::history::history;
use crate::drill::acceptance::{Occurrence, slug};
use crate::drill::assumption::Assumed;
use crate::drill::observed::{STATE_TABLE, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{Injection, ScenarioName};
use crate::drill::verdict::data::{DataDoubt, Difference, Field, Measure, Total};
use crate::drill::verdict::{Loss, ScenarioResult, Verdict};
use crate::drill::wording::{and, counted, distinct, shortened, time_span};
use crate::ledger::secrets;
use crate::ledger::summary::Category;
use crate::terminal::printable;

/// The most columns that one finding describes.
const MAX_DESCRIBED: usize = 3;
/// The most columns of the terminal that a value takes.
const MAX_VALUE: usize = 40;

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
    let title = match first.verdict {
        Verdict::Duplicate => format!("One {} can change {fields} more than once", outcome.event),
        Verdict::Diverged => format!("A repeated {} changes the result in {fields}", outcome.event),
        _ => format!("The change to {fields} can be lost unnoticed"),
    };
    let why = format!(
        "Without a fault, {usual}. When {}, {found}.",
        outcome.story(example.name)
    );
    let mut scenarios: Vec<_> = cases.iter().map(|(result, _)| result.name).collect();
    scenarios.dedup();
    let mut steps = history(outcome, example, None);
    steps.push(format!("In the end, {found}."));
    let flags = differences.iter().map(|one| assume(&one.field));
    Finding {
        verdict,
        category: Category::Record,
        calls: Vec::new(),
        advice: Advice {
            assume: Some(distinct(flags).join(" ")),
            ..Advice::new(title, why, fix(outcome, &cases))
        },
        history: steps,
        scenarios,
        repeat: None,
        occurrences: cases.iter().filter_map(|(_, one)| one.occurrence.clone()).collect(),
        differences,
    }
}

fn fix(outcome: &DrillOutcome, cases: &[Case<'_>]) -> String {
    let (job, (example, first)) = (outcome.job_name(), cases[0]);
    let is_race = cases.iter().all(|(result, _)| result.run.history.is_concurrent());
    match first.verdict {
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
    let story = match scenario == ScenarioName::redelivered() {
        true => format!("the {} arrives again", outcome.event),
        false => outcome.story(scenario),
    };
    Some(format!("When {story}, {}.", first.summary()))
}

impl Difference {
    /// Says what the baseline does to its field, and what this run has done: `rises by 60`, `rises by 120`.
    pub(crate) fn changes(&self) -> [String; 2] {
        [(&self.baseline, &self.found), (&self.found, &self.baseline)].map(|(own, other)| {
            let parts: Vec<_> = self
                .parts(own, other)
                .into_iter()
                .map(|(verb, amount)| format!("{verb} {amount}"))
                .collect();
            if parts.is_empty() {
                "does not change".to_owned()
            } else {
                parts.join(" and ")
            }
        })
    }

    /// Says both at once: `users.credits rises by 120, not 60`.
    pub(crate) fn summary(&self) -> String {
        let ([usual, found], field) = (self.changes(), name(&self.field));
        match (
            &self.parts(&self.found, &self.baseline)[..],
            &self.parts(&self.baseline, &self.found)[..],
        ) {
            ([(verb, _)], [(same, amount)]) if verb == same => format!("{field} {found}, not {amount}"),
            _ => format!("{field} {found}, but without a fault it {usual}"),
        }
    }

    /// Returns the verbs and amounts of a change. Of values, it has only those that the other change lacks.
    fn parts(&self, own: &Total, other: &Total) -> Vec<(&'static str, String)> {
        let verbs = match self.measure {
            Measure::Value => {
                let values: Vec<_> = own
                    .values_beyond(other)
                    .map(|value| self.shown(value, own.values[value], other))
                    .collect();
                return Vec::from_iter((!values.is_empty()).then(|| ("becomes", and(&values))));
            }
            Measure::Count => ["gains", "loses"],
            Measure::Number | Measure::Shift => ["rises by", "falls by"],
            Measure::Time => ["moves forward by", "moves back by"],
        };
        let moves = verbs
            .into_iter()
            .zip([own.rise, own.fall])
            .filter(|(_, amount)| *amount > 0.0);
        moves.map(|(verb, amount)| (verb, self.amount(amount))).collect()
    }

    fn amount(&self, amount: f64) -> String {
        match self.measure {
            Measure::Count if self.field.column.is_empty() => counted(amount as usize, "row"),
            Measure::Count => counted(amount as usize, "item"),
            Measure::Time => {
                let unit = if amount < 2.0 * 86_400.0 { 3600.0 } else { 86_400.0 };
                time_span(Duration::from_secs_f64((amount / unit).round() * unit))
            }
            // Twelve digits, so that no rounding error of a float shows.
            _ => format!("{amount:.11e}").parse().unwrap_or(amount).to_string(),
        }
    }

    /// Writes a value. Of a long one, it keeps the part in which it begins to differ from the values of another change.
    fn shown(&self, value: &str, count: usize, other: &Total) -> String {
        let column = self.field.column.rsplit('.').next().unwrap_or_default();
        let cleaned = |value: &str| printable(&secrets::clean_header(column, value)).to_string();
        let text = cleaned(value);
        let in_common = |other: &String| {
            text.chars()
                .zip(cleaned(other).chars())
                .take_while(|(a, b)| a == b)
                .count()
        };
        let text = match other.values.keys().map(in_common).max() {
            Some(common) if common > MAX_VALUE * 3 / 4 => ['…']
                .into_iter()
                .chain(text.chars().skip(common - MAX_VALUE / 4))
                .collect(),
            _ => text,
        };
        let shown = match value {
            "NULL" => "empty".to_owned(),
            "{now}" => "the current time".to_owned(),
            _ => format!("\"{}\"", shortened(&text, MAX_VALUE)),
        };
        if count > 1 {
            format!("{shown} ({count} times)")
        } else {
            shown
        }
    }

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
            () if history.is_concurrent() || history.redelivers_while_held() => "concurrent-run",
            () if run.has_fault(Injection::FailRead) && !run.has_try(TryReason::AfterError) => "failed-read",
            () if !run.faults.is_empty() && run.tries.len() == 1 => "retry",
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
