//! The demo's output: a table for people, or JSON for machines.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::cell::{DemoCell, DemoMode, DemoRow};
use super::expected::ExpectedCell;
use super::worker::JobState::Review;
use super::worker::Worker;
use crate::cli::table::TerminalStyle;

const INTRODUCTION: &str = "\
Two workers run each job over real sockets. Only a job's first attempt meets
the fault. The mock counts the attempts and the effects.
";

const MEANING: &str = "\
The naive worker always retries, and believes that each job happened once.
After a lost response, that is true only if the provider enforces the key:
stripe and orders had one effect, but smtp and webhook had two.

The careful worker never causes a duplicate. If the provider does not enforce
the key, this worker does not retry, and marks the job for review. Such a job
may have no effect or one: a client cannot tell a failure before the commit
from a response that was lost after the commit.
";

const PROVIDER_WIDTH: usize = 9;
const HEADINGS: [&str; 4] = ["sent", "effects", "believes", "state"];
const GAP: &str = "    ";

/// Returns the rows as a JSON array, one row per line.
pub(super) fn json(expected: &[ExpectedCell], rows: &[DemoRow]) -> String {
    let line = |row: &DemoRow| {
        let as_expected = expected.iter().any(|expected| expected.matches_row(row));
        format!("  {}", object(row, as_expected))
    };
    let lines: Vec<String> = rows.iter().map(line).collect();
    format!("[\n{}\n]\n", lines.join(",\n"))
}

fn object(row: &DemoRow, as_expected: bool) -> Value {
    let DemoCell { provider, mode, worker } = row.cell;
    json!({
        "provider": provider.name(), "class": provider.class(), "mode": mode.name(), "worker": worker.name(),
        "attempts": row.counted.attempts, "effect": provider.effect(), "effects": row.counted.effects,
        "believes": row.report.belief.name(), "state": row.report.belief.state().name(),
        "as_expected": as_expected,
    })
}

/// Returns the table, and below it what it means, or what differs from the expected result.
pub(super) fn text(rows: &[DemoRow], differences: &[String], color: bool) -> String {
    let style = TerminalStyle { color };
    let mut text = format!("{INTRODUCTION}\n{}", head(style));
    for mode in DemoMode::ALL {
        let _ = writeln!(text, "\n{}  {}", style.bold(mode.name()), style.dim(mode.meaning()));
        for naive in rows
            .iter()
            .filter(|row| row.cell.mode == mode && row.cell.worker == Worker::Naive)
        {
            let careful = DemoCell {
                worker: Worker::Careful,
                ..naive.cell
            };
            let careful = rows.iter().find(|row| row.cell == careful);
            let sides =
                [Some(naive), careful].map(|row| row.map_or_else(String::new, |row| worker_columns(row, style)));
            let provider = format!("  {:<PROVIDER_WIDTH$}", naive.cell.provider.name());
            let _ = writeln!(text, "{provider}{}", sides.join(GAP).trim_end());
        }
    }
    text.push('\n');
    if differences.is_empty() {
        text.push_str(MEANING);
    } else {
        let _ = writeln!(text, "{}", style.red("These results are not the expected ones:"));
        for difference in differences {
            let _ = writeln!(text, "  {difference}");
        }
    }
    text
}

fn head(style: TerminalStyle) -> String {
    let [sent, effects, believes, state] = HEADINGS;
    let columns = format!("{sent}  {effects}  {believes}  {state:<6}");
    let workers = ["naive worker", "careful worker"].map(|worker| format!("{worker:<width$}", width = columns.len()));
    let indent = " ".repeat(2 + PROVIDER_WIDTH);
    let above = workers.join(GAP);
    let below = [columns.as_str(); 2].join(GAP);
    format!(
        "{indent}{}\n{indent}{}\n",
        style.bold(above.trim_end()),
        style.dim(below.trim_end())
    )
}

/// Returns one worker's half of a line. More than one effect, and a job in review, are highlighted.
fn worker_columns(row: &DemoRow, style: TerminalStyle) -> String {
    let [sent, effects, believes, _] = HEADINGS.map(str::len);
    let (belief, state) = (row.report.belief, row.report.belief.state());
    let made = format!("{:>effects$}", row.counted.effects);
    let made = match row.counted.effects {
        0 | 1 => made,
        _ => style.red(&made),
    };
    let ends = format!("{:<6}", state.name());
    let ends = if state == Review { style.yellow(&ends) } else { ends };
    format!(
        "{:>sent$}  {made}  {:<believes$}  {ends}",
        row.counted.attempts,
        belief.name()
    )
}

#[cfg(test)]
mod tests {
    use super::text;
    use crate::cli::demo::expected::rows_as_expected;

    fn unpainted(text: &str) -> String {
        let mut parts = text.split('\u{1b}');
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |plain, part| plain + part.split_once('m').unwrap().1)
    }

    #[test]
    fn a_terminal_of_80_columns_shows_every_line_whole() {
        let plain = text(&rows_as_expected(), &[], false);
        for line in plain.lines() {
            assert!(line.chars().count() <= 80, "{line}");
            assert_eq!(line, line.trim_end());
        }
        assert!(!plain.contains('\u{1b}'));
    }

    #[test]
    fn colors_change_no_word_and_no_column() {
        let rows = rows_as_expected();
        let (plain, painted) = (text(&rows, &[], false), text(&rows, &[], true));
        let trimmed = |text: &str| text.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>();
        assert_eq!(trimmed(&unpainted(&painted)), trimmed(&plain));
        assert_eq!(painted.matches("\u{1b}[1;31m").count(), 2, "two doubles stand out");
        assert_eq!(
            painted.matches("\u{1b}[33m").count(),
            4,
            "four jobs in review stand out"
        );
    }
}
