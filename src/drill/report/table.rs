//! The table of a report: how often each call took effect at worst, under each kind of failure.

use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{BASELINE, SCENARIOS, Scenario, ScenarioName};
use crate::drill::verdict::{ScenarioResult, Verdict};
use crate::drill::wording::distinct;

#[derive(Debug)]
pub(super) struct Table {
    pub(super) columns: Vec<String>,
    pub(super) rows: Vec<Row>,
}

/// A call, or many like calls.
#[derive(Debug)]
pub(super) struct Row {
    /// The number of the call, or of the first and the last: `2`, `1–100`.
    pub(super) number: String,
    pub(super) name: String,
    /// None where nothing was run.
    pub(super) cells: Vec<Option<TableCell>>,
}

#[derive(Debug)]
pub(super) struct TableCell {
    pub(super) count: usize,
    pub(super) verdict: Verdict,
    /// The scenario with this result.
    pub(super) scenario: ScenarioName,
}

impl TableCell {
    /// Returns the count with its word: `2 ✗`.
    pub(super) fn text(&self) -> String {
        format!("{} {}", self.count, self.mark()).trim_end().to_owned()
    }

    /// Returns the word beside the count.
    pub(super) fn mark(&self) -> &'static str {
        match self.verdict {
            Verdict::Duplicate => "✗",
            Verdict::Inconclusive => "?",
            Verdict::Lost => "lost",
            Verdict::Accepted => "○",
            Verdict::Review => "review",
            Verdict::Safe => "",
        }
    }
}

/// The column for all that only extended scenarios show, where there is little room.
const OTHER: &str = "other";

pub(super) fn table(outcome: &DrillOutcome) -> Table {
    table_by(outcome, |scenario| scenario.column)
}

/// Returns the table with one column in place of those that only extended scenarios have.
pub(super) fn narrow_table(outcome: &DrillOutcome) -> Table {
    table_by(outcome, |scenario| {
        let is_basic = |other: &Scenario| !other.is_extended && other.column == scenario.column;
        if !scenario.is_extended || SCENARIOS.iter().any(is_basic) {
            scenario.column
        } else {
            OTHER
        }
    })
}

fn table_by(outcome: &DrillOutcome, column_of: fn(&Scenario) -> &'static str) -> Table {
    let names = || {
        outcome
            .results
            .iter()
            .filter(|result| result.untried().is_none())
            .map(|result| result.name)
            .chain(outcome.pending.iter().copied())
    };
    let all = [BASELINE.column].into_iter().chain(SCENARIOS.iter().map(column_of));
    let used = all.filter(|column| names().any(|name| column_of(name.last()) == *column));
    let columns = distinct(used.map(str::to_owned));
    let baseline = &outcome.baseline;
    let row = |call: usize| {
        let group: Vec<_> = baseline.group(baseline.calls[call].group).collect();
        let (calls, number, name) = match group[..] {
            [first, _, _, .., last] if call == first => (
                &group[..],
                format!("{}–{}", first + 1, last + 1),
                format!("{} ×{}", outcome.names[call].title(), group.len()),
            ),
            [_, _, _, _, ..] => return None,
            _ => (&[call][..], (call + 1).to_string(), outcome.names[call].title()),
        };
        let worst = |column: &String| {
            let results = outcome
                .results
                .iter()
                .filter(|result| column_of(result.name.last()) == column && result.untried().is_none());
            let cells = results.flat_map(|result| calls.iter().filter_map(|call| cell(result, *call)));
            cells.min_by_key(|cell| (cell.verdict, usize::MAX - cell.count.max(1), cell.count))
        };
        Some(Row {
            number,
            name,
            cells: columns.iter().map(worst).collect(),
        })
    };
    Table {
        rows: (0..outcome.names.len()).filter_map(row).collect(),
        columns,
    }
}

/// Returns what a scenario says about a call; none if it is about another call, and left this one as it was.
fn cell(result: &ScenarioResult, call: usize) -> Option<TableCell> {
    let judgement = &result.judgement;
    let count = judgement.counts[call];
    let is_own = result.name.call.is_none_or(|own| own == call);
    let is_doubted = judgement
        .doubt
        .as_ref()
        .is_some_and(|doubt| doubt.call().map_or(is_own, |own| own == call));
    let is_missing = judgement.missing.contains(&call);
    let duplicate = judgement.duplicates.iter().find(|one| one.call == Some(call));
    let verdict = match () {
        () if duplicate.is_some_and(|one| !one.is_accepted) => Verdict::Duplicate,
        () if duplicate.is_some() && result.verdict() != Verdict::Inconclusive => Verdict::Accepted,
        () if is_doubted => Verdict::Inconclusive,
        () if judgement.loss.is_some()
            && (is_missing || (is_own && judgement.missing.is_empty()))
            && judgement.doubt.is_none() =>
        {
            Verdict::Lost
        }
        () if duplicate.is_some() => Verdict::Accepted,
        () if judgement.is_reported && (is_missing || is_own) && result.verdict() == Verdict::Review => Verdict::Review,
        () if is_own || count > 1 => Verdict::Safe,
        () => return None,
    };
    Some(TableCell {
        count,
        verdict,
        scenario: result.name,
    })
}
