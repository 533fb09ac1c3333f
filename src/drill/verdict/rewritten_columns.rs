//! Columns of a database that got more numbers in a run than in the baseline. The relay shows only their hashes.

use std::collections::{BTreeMap, BTreeSet};

use super::baseline::Baseline;
use crate::drill::assumption::is_excused;
use crate::drill::observed::{Request, Run};
use crate::ledger::Outcome;
use crate::ledger::summary::{Change, ColumnValue, counts_tries};

/// A column that a repeat may have added to.
pub(crate) struct RewrittenColumn<'r> {
    pub(crate) table: &'r str,
    pub(crate) name: &'r str,
    /// The last call of the baseline that writes to it.
    pub(super) call: usize,
}

/// What one statement wrote to one column.
#[derive(Clone, Copy)]
struct ColumnWrite<'r> {
    request: &'r Request,
    change: &'r Change,
    rows: &'r str,
    value: &'r ColumnValue,
}

impl<'r> ColumnWrite<'r> {
    /// Returns what is equal for equal numbers. Each increment makes a new one.
    fn number(&self) -> (&'r ColumnValue, Option<u64>) {
        (
            self.value,
            (*self.value == ColumnValue::Added).then_some(self.request.id),
        )
    }
}

/// Lists the columns to which a repeat wrote another number.
pub(super) fn rewritten_columns<'r>(baseline: &'r Baseline, run: &'r Run) -> Vec<RewrittenColumn<'r>> {
    let in_baseline = by_column(&baseline.run);
    let rewritten = by_column(run).into_iter().filter_map(|((table, name), writes)| {
        let expected = in_baseline.get(&(table, name))?;
        // The repeat of an increment of the baseline is a duplicate, and no doubt.
        let is_counted = |write: &ColumnWrite<'_>| *write.value == ColumnValue::Added && !counts_tries(name);
        if expected.iter().any(is_counted) || is_excused(&baseline.assumptions, &format!("SQL {table}")) {
            return None;
        }
        let lasting = lasting(&writes, expected);
        let has_more = variety(&lasting)
            .into_iter()
            .zip(variety(expected))
            .all(|(own, usual)| own > usual);
        let is_repeat = |later: &ColumnWrite<'_>| {
            let mut earlier = lasting
                .iter()
                .take_while(|earlier| earlier.request.id < later.request.id);
            later.change.kind != "row" && earlier.any(|earlier| may_build_on(baseline, run, earlier, later))
        };
        let last = expected.last()?.request.id;
        let call = baseline.calls.iter().position(|call| call.request.id == last)?;
        (has_more && lasting.iter().any(is_repeat)).then_some(RewrittenColumn { table, name, call })
    });
    rewritten.collect()
}

/// Groups the writes of a run by table and column.
fn by_column(run: &Run) -> BTreeMap<(&str, &str), Vec<ColumnWrite<'_>>> {
    let mut columns = BTreeMap::<_, Vec<_>>::new();
    for request in &run.requests {
        for change in &request.summary.changes {
            let Some(numbers) = &change.numbers else { continue };
            for (name, value) in &numbers.columns {
                let write = ColumnWrite {
                    request,
                    change,
                    rows: &numbers.rows,
                    value,
                };
                columns
                    .entry((change.target.as_str(), name.as_str()))
                    .or_default()
                    .push(write);
            }
        }
    }
    columns
}

/// Leaves out the writes that were taken back, as those of a claim that is set, released and set again.
fn lasting<'r>(writes: &[ColumnWrite<'r>], expected: &[ColumnWrite<'_>]) -> Vec<ColumnWrite<'r>> {
    let is_same = |one: &ColumnWrite<'_>, other: &ColumnWrite<'_>| one.number() == other.number();
    let begins_as_expected = writes
        .first()
        .zip(expected.first())
        .is_some_and(|(own, usual)| is_same(own, usual));
    let expected_ends: Vec<_> = by_row(expected).filter_map(|mut row| row.pop()).collect();
    let mut lasting = Vec::new();
    for mut row in by_row(writes) {
        row.dedup_by_key(|write| write.number());
        let cleared = row.iter().rposition(|write| *write.value == ColumnValue::Cleared);
        let row = &row[cleared.map_or(0, |at| at + 1)..];
        match row.split_last() {
            // A sum that grows never comes back to an earlier number.
            Some((last, earlier)) if earlier.iter().any(|write| is_same(write, last)) => {}
            Some((last, _)) if begins_as_expected && expected_ends.iter().any(|end| is_same(end, last)) => {
                lasting.push(*last)
            }
            _ => lasting.extend(row),
        }
    }
    lasting.sort_by_key(|write| write.request.id);
    lasting
}

fn by_row<'r>(writes: &[ColumnWrite<'r>]) -> impl Iterator<Item = Vec<ColumnWrite<'r>>> {
    let mut rows = BTreeMap::<_, Vec<_>>::new();
    for write in writes {
        rows.entry(write.rows).or_default().push(*write);
    }
    rows.into_values()
}

/// Counts the different numbers, first over all rows and then row by row. Rows can share a number by chance, so neither count is enough.
fn variety(writes: &[ColumnWrite<'_>]) -> [usize; 2] {
    let writes = writes.iter().filter(|write| *write.value != ColumnValue::Cleared);
    let numbers: BTreeSet<_> = writes.clone().map(ColumnWrite::number).collect();
    let in_rows: BTreeSet<_> = writes.map(|write| (write.rows, write.number())).collect();
    [numbers.len(), in_rows.len()]
}

/// Returns whether a write may have been calculated from an earlier one: it has another number, and follows a read or belongs to a retry.
fn may_build_on(baseline: &Baseline, run: &Run, earlier: &ColumnWrite<'_>, later: &ColumnWrite<'_>) -> bool {
    let (first, last) = (earlier.request.id, later.request.id);
    let has_read = run.requests.iter().any(|request| {
        let selects = || {
            request
                .summary
                .fields
                .get("sql")
                .is_some_and(|sql| sql.to_ascii_lowercase().contains("select"))
        };
        (first + 1..=last).contains(&request.id) && (request.outcome == Some(Outcome::Read) || selects())
    });
    // Behind a queue, the drill does not see where a try begins.
    let is_retry = baseline.is_async || run.failed().contains(&first) || run.try_number(first) != run.try_number(last);
    earlier.number() != later.number() && (has_read || is_retry)
}
