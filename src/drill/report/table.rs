//! The table of a report: how often each call took effect at worst, under each kind of failure.

use crate::drill::findings::data;
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{BASELINE, Needs, SCENARIOS, Scenario, ScenarioName};
use crate::drill::verdict::data::Field;
use crate::drill::verdict::{ScenarioResult, Verdict};
use crate::drill::wording::{distinct, times};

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
    /// The call that failed in it, if that is another than the row's.
    other_call: Option<usize>,
}

impl Table {
    /// Explains in one line the signs that its cells have and that do not explain themselves. Empty if there are none.
    pub(super) fn legend(&self) -> String {
        let cells = || self.rows.iter().flat_map(|row| &row.cells);
        let has = |is_wanted: fn(&TableCell) -> bool| cells().flatten().any(is_wanted);
        let other_call = cells().flatten().find_map(|cell| cell.other_call);
        let parts = [
            has(|cell| cell.verdict == Verdict::Accepted).then(|| "○ accepted".to_owned()),
            has(|cell| cell.verdict == Verdict::Review).then(|| "* a person takes over".to_owned()),
            other_call.map(|call| format!("[{0}] the failure was in call {0}", call + 1)),
            has(|cell| cell.words() == NOT_DUE).then(|| format!("{NOT_DUE}: refused, or not needed")),
            has(|cell| cell.verdict == Verdict::Safe && cell.count > 1)
                .then(|| "a repeat without ✗ is no duplicate".to_owned()),
            cells().any(Option::is_none).then(|| format!("{NOT_TRIED} not tried")),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join("   ")
    }
}

/// What a row about the application's data has in place of a call's number.
pub(super) const DATA: &str = "db";
/// The text of a cell without a result.
const NOT_TRIED: &str = "-";
/// The words for a call that rightly did not take effect.
const NOT_DUE: &str = "not due";

/// Returns a cell's words with the signs that the legend explains: `twice ✗ [2]`.
pub(super) fn cell_text(cell: Option<&TableCell>) -> String {
    let Some(cell) = cell else {
        return NOT_TRIED.to_owned();
    };
    let sign = match cell.verdict {
        Verdict::Duplicate | Verdict::Diverged => " ✗",
        Verdict::Inconclusive => " ?",
        Verdict::Lost => " !",
        Verdict::Accepted => " ○",
        Verdict::Review => "*",
        Verdict::Safe => "",
    };
    let other_call = cell.other_call.map(|call| format!(" [{}]", call + 1));
    format!("{}{sign}{}", cell.words(), other_call.unwrap_or_default())
}

impl TableCell {
    /// Says what became of the call.
    pub(super) fn words(&self) -> String {
        match (self.verdict, self.count) {
            (Verdict::Inconclusive, _) => "unclear".to_owned(),
            (Verdict::Diverged, _) | (Verdict::Accepted, 1) => "differs".to_owned(),
            (Verdict::Lost, 0) => "lost".to_owned(),
            // The call itself took effect, but the job cannot end, or later ones cannot begin.
            (Verdict::Lost, _) => "stuck".to_owned(),
            (Verdict::Safe, 0) => NOT_DUE.to_owned(),
            (_, 0..=2) => times(self.count),
            (_, count) => format!("{count} times"),
        }
    }

    /// Says in words what the signs of [`cell_text`] mean, for a page that has room for that.
    pub(super) fn detail(&self) -> String {
        let verdict = match self.verdict {
            Verdict::Duplicate => "duplicate",
            Verdict::Diverged => "diverged",
            Verdict::Accepted => "accepted",
            Verdict::Review => "a person takes over",
            Verdict::Safe if self.count > 1 => "harmless",
            Verdict::Inconclusive | Verdict::Lost | Verdict::Safe => "",
        };
        let other_call = self.other_call.map(|call| format!("when call {} fails", call + 1));
        let parts = [verdict.to_owned(), other_call.unwrap_or_default()];
        parts.join(" ").trim().to_owned()
    }

    /// Returns its `mark` in the JSON report.
    pub(super) fn mark(&self) -> &'static str {
        match self.verdict {
            Verdict::Duplicate | Verdict::Diverged => "✗",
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

/// Returns the table with one column in place of those that only extended scenarios and other orders have.
pub(super) fn narrow_table(outcome: &DrillOutcome) -> Table {
    table_by(outcome, |scenario| {
        let is_basic = |other: &Scenario| !other.is_extended && other.column == scenario.column;
        if scenario
            .needs
            .is_some_and(|needs| matches!(needs, Needs::SeveralTriggers | Needs::Stages | Needs::StagesAndReturn))
        {
            OTHER
        } else if !scenario.is_extended || SCENARIOS.iter().any(is_basic) {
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
    let mut all: Vec<_> = [BASELINE.column]
        .into_iter()
        .chain(SCENARIOS.iter().map(column_of))
        .collect();
    all.sort_by_key(|column| *column == OTHER);
    let used = all
        .into_iter()
        .filter(|column| names().any(|name| column_of(name.last()) == *column));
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
            let cells = results.flat_map(|result| calls.iter().filter_map(|call| cell(result, *call, calls)));
            cells.min_by_key(|cell| {
                (
                    cell.verdict,
                    usize::MAX - cell.count.max(1),
                    cell.count,
                    cell.other_call,
                )
            })
        };
        Some(Row {
            number,
            name,
            cells: columns.iter().map(worst).collect(),
        })
    };
    Table {
        rows: (0..outcome.names.len())
            .filter_map(row)
            .chain(data_rows(outcome, &columns, column_of))
            .collect(),
        columns,
    }
}

/// Returns what a scenario says about one of the calls of a row; none if it is about another call, and left this one as it was.
fn cell(result: &ScenarioResult, call: usize, row: &[usize]) -> Option<TableCell> {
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
        other_call: result.name.call.filter(|failed| !row.contains(failed)),
    })
}

/// Returns a row for each table that the job changes, or that differs in a scenario.
fn data_rows(outcome: &DrillOutcome, columns: &[String], column_of: fn(&Scenario) -> &'static str) -> Vec<Row> {
    let compared = outcome.baseline.data.iter().flat_map(|data| data.compared());
    let differences = outcome
        .results
        .iter()
        .flat_map(|result| &result.judgement.data.differences);
    let tables = distinct(
        compared
            .chain(differences.map(|one| &one.field))
            .map(|field| field.table.clone()),
    );
    let results = || {
        (outcome.results.iter()).filter(|one| {
            one.untried().is_none() && !one.name.scenario.has_two_events() && one.name != ScenarioName::days_pass()
        })
    };
    let rows = tables.iter().map(|table| {
        let cells = columns.iter().map(|column| {
            let own = results().filter(|result| column_of(result.name.last()) == column);
            let cells = own.map(|result| data_cell(result, table));
            // What is done twice without any fault is done twice in a scenario that ends like the baseline.
            let in_baseline = || {
                outcome
                    .result(ScenarioName::BASELINE)
                    .map(|baseline| data_cell(baseline, table))
            };
            let cells = cells.map(|cell| match in_baseline() {
                Some(usual) if cell.verdict == Verdict::Safe && usual.count > 1 => usual,
                _ => cell,
            });
            cells.min_by_key(|cell| (cell.verdict, usize::MAX - cell.count))
        });
        Row {
            number: DATA.to_owned(),
            name: data::name(&Field::rows(table)),
            cells: cells.collect(),
        }
    });
    rows.collect()
}

fn data_cell(result: &ScenarioResult, table: &str) -> TableCell {
    let mut differences = result.judgement.data.differences.iter();
    let difference = differences.find(|one| one.field.table == table);
    let excess = difference.and_then(|one| one.found.excess(&one.baseline, one.measure));
    let count = excess.map_or(1, |excess| (excess.round() as usize).max(2));
    let (verdict, count) = match difference.map(|one| (one.verdict, one.is_accepted)) {
        Some((_, true)) => (Verdict::Accepted, count),
        Some((Verdict::Lost, _)) if result.judgement.is_reported => (Verdict::Review, 0),
        Some((Verdict::Lost, _)) => (Verdict::Lost, 0),
        Some((verdict, _)) => (verdict, count),
        None if result.verdict() == Verdict::Inconclusive => (Verdict::Inconclusive, 1),
        None => (Verdict::Safe, 1),
    };
    TableCell {
        count,
        verdict,
        scenario: result.name,
        other_call: None,
    }
}
