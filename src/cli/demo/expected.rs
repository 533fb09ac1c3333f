//! The expected results. The demo runs these cells, and fails on any other result.

use super::cell::DemoMode::{DropAfterCommit, FailBeforeCommit, Pass};
use super::cell::DemoProvider::{Orders, Smtp, Stripe, Webhook};
use super::cell::{DemoCell, DemoCounts, DemoMode, DemoProvider, DemoRow};
use super::worker::JobState::{Done, Review};
use super::worker::Worker::{Careful, Naive};
use super::worker::{JobState, Worker};

/// The expected result of a cell.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExpectedCell {
    pub(super) cell: DemoCell,
    pub(super) counted: DemoCounts,
    pub(super) state: JobState,
}

/// The expected results: provider, mode and worker; then attempts, effects and the state of the job.
///
/// The attempts are compared too: where one effect is expected anyway, only they show that the first answer was really lost.
pub(super) const EXPECTED: [ExpectedCell; 24] = [
    expect(Stripe, Pass, Naive, 1, 1, Done),
    expect(Orders, Pass, Naive, 1, 1, Done),
    expect(Smtp, Pass, Naive, 1, 1, Done),
    expect(Webhook, Pass, Naive, 1, 1, Done),
    expect(Stripe, Pass, Careful, 1, 1, Done),
    expect(Orders, Pass, Careful, 1, 1, Done),
    expect(Smtp, Pass, Careful, 1, 1, Done),
    expect(Webhook, Pass, Careful, 1, 1, Done),
    expect(Stripe, FailBeforeCommit, Naive, 2, 1, Done),
    expect(Orders, FailBeforeCommit, Naive, 2, 1, Done),
    expect(Smtp, FailBeforeCommit, Naive, 2, 1, Done),
    expect(Webhook, FailBeforeCommit, Naive, 2, 1, Done),
    expect(Stripe, FailBeforeCommit, Careful, 2, 1, Done),
    expect(Orders, FailBeforeCommit, Careful, 2, 1, Done),
    expect(Smtp, FailBeforeCommit, Careful, 1, 0, Review),
    expect(Webhook, FailBeforeCommit, Careful, 1, 0, Review),
    expect(Stripe, DropAfterCommit, Naive, 2, 1, Done),
    expect(Orders, DropAfterCommit, Naive, 2, 1, Done),
    expect(Smtp, DropAfterCommit, Naive, 2, 2, Done),
    expect(Webhook, DropAfterCommit, Naive, 2, 2, Done),
    expect(Stripe, DropAfterCommit, Careful, 2, 1, Done),
    expect(Orders, DropAfterCommit, Careful, 2, 1, Done),
    expect(Smtp, DropAfterCommit, Careful, 1, 1, Review),
    expect(Webhook, DropAfterCommit, Careful, 1, 1, Review),
];

const fn expect(
    provider: DemoProvider,
    mode: DemoMode,
    worker: Worker,
    attempts: u64,
    effects: u64,
    state: JobState,
) -> ExpectedCell {
    let cell = DemoCell { provider, mode, worker };
    let counted = DemoCounts { attempts, effects };
    ExpectedCell { cell, counted, state }
}

impl ExpectedCell {
    pub(super) fn matches_row(&self, row: &DemoRow) -> bool {
        (row.cell, row.counted, row.report.belief.state()) == (self.cell, self.counted, self.state)
    }
}

/// Returns one sentence for each cell whose result is not the expected one.
pub(super) fn differences(expected: &[ExpectedCell], rows: &[DemoRow]) -> Vec<String> {
    let difference = |expected: &ExpectedCell| {
        let ExpectedCell { cell, counted, state } = expected;
        let name = format!("{} {} {}", cell.provider.name(), cell.mode.name(), cell.worker.name());
        let wanted = result_text(*counted, *state);
        let Some(row) = rows.iter().find(|row| row.cell == *cell) else {
            return Some(format!("{name}: expected {wanted}; it did not run"));
        };
        if expected.matches_row(row) {
            return None;
        }
        let got = result_text(row.counted, row.report.belief.state());
        let heard = row
            .report
            .heard
            .as_ref()
            .map(|heard| format!("; the worker last heard: {heard}"));
        Some(format!(
            "{name}: expected {wanted}; counted {got}{}",
            heard.unwrap_or_default()
        ))
    };
    expected.iter().filter_map(difference).collect()
}

fn result_text(counted: DemoCounts, state: JobState) -> String {
    let plural = |n: u64, what: &str| format!("{n} {what}{}", if n == 1 { "" } else { "s" });
    let (attempts, effects) = (plural(counted.attempts, "attempt"), plural(counted.effects, "effect"));
    format!("{attempts}, {effects}, {}", state.name())
}

/// Returns the rows of a run in which every result is the expected one.
#[cfg(test)]
pub(super) fn rows_as_expected() -> Vec<DemoRow> {
    use super::worker::{Belief, WorkerReport};
    let row = |expected: &ExpectedCell| DemoRow {
        cell: expected.cell,
        counted: expected.counted,
        report: WorkerReport {
            belief: match expected.state {
                Done => Belief::Once,
                Review => Belief::Unsure,
            },
            heard: None,
        },
    };
    EXPECTED.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::{Done, EXPECTED, Naive, Review};
    use crate::cli::demo::cell::DemoMode;
    use crate::ledger::Class;

    #[test]
    fn every_cell_is_there_once() {
        let scopes: std::collections::BTreeSet<String> = EXPECTED.iter().map(|e| e.cell.scope()).collect();
        assert_eq!(scopes.len(), 4 * DemoMode::ALL.len() * 2);
    }

    #[test]
    fn the_list_says_what_the_demo_is_there_to_show() {
        for expected in EXPECTED {
            let (cell, effects) = (expected.cell, expected.counted.effects);
            let (advisory, naive) = (cell.provider.class() == Class::KeyAdvisory, cell.worker == Naive);
            let doubled = advisory && naive && cell.mode == DemoMode::DropAfterCommit;
            let unsure = advisory && !naive && cell.mode != DemoMode::Pass;
            assert_eq!(effects == 2, doubled, "{cell:?}");
            assert_eq!(expected.state, if unsure { Review } else { Done }, "{cell:?}");
        }
    }
}
