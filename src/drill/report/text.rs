//! The report for a terminal: the verdict, the table, the findings, and what was tried.

use std::fmt::Write as _;

use unicode_width::UnicodeWidthStr as _;

use super::limits::unwatched_database;
use super::remarks::remarks;
use super::summary::{acceptances, entries_to_accept, runtime, sentence};
use super::table::{Table, cell_text, narrow_table, table};
use crate::drill::findings::findings;
use crate::drill::outcome::DrillOutcome;
use crate::drill::target::NodeChange;
use crate::drill::verdict::Verdict;
use crate::drill::wording::shortened;
use crate::terminal::printable;

const WIDTH: usize = 100;
/// The lines of one screen. A longer report has only the first name of each finding.
const HEIGHT: usize = 40;

/// Renders a report as text, with colours if wanted.
pub(crate) fn text(outcome: &DrillOutcome, color: bool) -> String {
    let whole = render(outcome, color, true);
    match whole.lines().count() {
        ..=HEIGHT => whole,
        _ => render(outcome, color, false),
    }
}

fn render(outcome: &DrillOutcome, color: bool, has_all_names: bool) -> String {
    let paint = |text: &str, code: &str| painted(text, code, color);
    let headline = |verdict: Verdict, text: &str| headline(verdict, text, color);
    let mut out = headline(outcome.verdict(), &sentence(outcome));
    out.extend(unwatched_database(outcome).map(|line| format!("  {}\n", wrapped(&line, 2))));
    let table = Some(table(outcome)).filter(|table| Layout::of(table).fits_names);
    let table = table.unwrap_or_else(|| narrow_table(outcome));
    if !table.columns.is_empty() && !table.rows.is_empty() {
        out.push('\n');
        write_table(&table, &paint, &mut out);
    }
    for finding in findings(outcome) {
        let advice = &finding.advice;
        out += &format!("\n{}", headline(finding.verdict, &advice.title));
        for line in advice.why.lines() {
            let _ = writeln!(out, "  {}", wrapped(line, 2));
        }
        if !advice.fix.is_empty() {
            let _ = writeln!(out, "  {}", wrapped(&format!("Fix: {}", advice.fix), 2));
        }
        for line in acceptances(outcome, &finding) {
            let _ = writeln!(out, "  {}", wrapped(&line, 2));
        }
        let entries = entries_to_accept(outcome, &finding);
        if let [first, more @ ..] = &entries[..] {
            let shown = match more.len() {
                more @ 1.. if !has_all_names => format!("{first} and {more} more (--write-accept-file)"),
                _ => entries.join(" \\\n    --accept "),
            };
            let _ = writeln!(out, "  To accept it: --accept {shown}");
        }
        if let Some(flag) = &advice.assume {
            let _ = writeln!(out, "  If it is harmless: {}", command(flag, 21));
        }
        if outcome.has_run() {
            let _ = writeln!(out, "  Repeat: {}", command(&outcome.repeat(finding.scenarios[0]), 10));
        }
    }
    let remarks = remarks(outcome);
    if !remarks.is_empty() {
        out.push('\n');
    }
    for (label, text) in remarks {
        let _ = writeln!(out, "{}", wrapped(&format!("{label}: {text}"), 2));
    }
    if let Some((sentence, changes)) = runtime(outcome) {
        let _ = writeln!(out, "{sentence}");
        for NodeChange { text, may_be_guard, .. } in changes {
            let _ = writeln!(out, "{} {}", if *may_be_guard { "!" } else { "-" }, wrapped(text, 2));
        }
    }
    out
}

fn painted(text: &str, code: &str, color: bool) -> String {
    if color {
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    } else {
        text.to_owned()
    }
}

pub(crate) fn headline(verdict: Verdict, text: &str, color: bool) -> String {
    let (mark, code) = mark(verdict);
    format!(
        "{} {}\n",
        painted(mark, code, color),
        painted(&wrapped(text, 2), "1", color)
    )
}

/// Returns the sign of a verdict and its colour. Only a safe drill gets a tick.
pub(crate) fn mark(verdict: Verdict) -> (&'static str, &'static str) {
    match verdict {
        Verdict::Duplicate | Verdict::Diverged => ("✗", "1;31"),
        Verdict::Inconclusive => ("?", "1;33"),
        Verdict::Lost => ("!", "1;33"),
        Verdict::Accepted => ("○", "33"),
        Verdict::Review | Verdict::Safe => ("✓", "32"),
    }
}

/// The widths of a table's columns.
struct Layout {
    numbers: usize,
    names: usize,
    widths: Vec<usize>,
    /// Whether no name is cut.
    fits_names: bool,
}

impl Layout {
    fn of(table: &Table) -> Self {
        let width = |(at, title): (usize, &String)| {
            let cells = table.rows.iter().map(|row| cell_text(row.cells[at].as_ref()).width());
            cells.chain([title.width()]).max().unwrap_or_default() + 2
        };
        let widths: Vec<_> = table.columns.iter().enumerate().map(width).collect();
        let numbers = table
            .rows
            .iter()
            .map(|row| row.number.width())
            .max()
            .unwrap_or_default()
            + 2;
        let longest = table.rows.iter().map(|row| row.name.width()).max().unwrap_or_default();
        let room = WIDTH.saturating_sub(numbers + widths.iter().sum::<usize>());
        Self {
            numbers,
            names: longest.min(room).max(8),
            widths,
            fits_names: longest.max(8) <= room,
        }
    }
}

fn write_table(table: &Table, paint: &dyn Fn(&str, &str) -> String, out: &mut String) {
    let Layout {
        numbers, names, widths, ..
    } = Layout::of(table);
    let padded = |text: &str, width: usize| format!("{text}{}", " ".repeat(width.saturating_sub(text.width())));
    let titles = table
        .columns
        .iter()
        .zip(&widths)
        .map(|(title, width)| padded(title, *width));
    let _ = writeln!(
        out,
        "{}{}",
        padded("", numbers + names + 2),
        titles.collect::<String>().trim_end()
    );
    for row in &table.rows {
        let mut line = padded(&row.number, numbers) + &padded(&shortened(&row.name, names), names + 2);
        for (cell, width) in row.cells.iter().zip(&widths) {
            let text = cell_text(cell.as_ref());
            line += &match cell.as_ref().filter(|cell| cell.verdict < Verdict::Review) {
                Some(cell) => paint(&text, mark(cell.verdict).1),
                None => text.clone(),
            };
            line += &padded("", width - text.width());
        }
        let _ = writeln!(out, "{}", line.trim_end());
    }
    let legend = table.legend();
    if !legend.is_empty() {
        let _ = writeln!(out, "{}{legend}", padded("", numbers));
    }
}

/// Breaks a text into lines that follow an indent. A word that is longer than a line is broken too.
pub(crate) fn wrapped(text: &str, indent: usize) -> String {
    let width = WIDTH - indent;
    let mut lines = vec![String::new()];
    for word in printable(&text.replace('\n', " ")).split(' ') {
        let last = lines.len() - 1;
        match lines[last].width() {
            0 => {}
            used if used + 1 + word.width() > width => lines.push(String::new()),
            _ => lines[last].push(' '),
        }
        for c in word.chars() {
            if lines.last().is_some_and(|line| format!("{line}{c}").width() > width) {
                lines.push(String::new());
            }
            lines.last_mut().expect("there is a first line").push(c);
        }
    }
    lines.join(&format!("\n{}", " ".repeat(indent)))
}

/// Breaks a command that begins at a column into lines that a shell joins again. Only a space outside of quotes can become a break.
fn command(line: &str, column: usize) -> String {
    let (mut words, mut quote, mut is_escaped) = (vec![String::new()], None, false);
    for c in line.chars() {
        match (c, quote) {
            _ if is_escaped => is_escaped = false,
            (' ', None) => {
                words.push(String::new());
                continue;
            }
            ('\\', None) => is_escaped = true,
            ('\'' | '"', None) => quote = Some(c),
            (_, Some(open)) if c == open => quote = None,
            _ => {}
        }
        // A line break within quotes is a part of the command.
        let shown = if matches!(c, '\n' | '\t') {
            c.to_string()
        } else {
            printable(&c.to_string())
        };
        words.last_mut().expect("there is a first word").push_str(&shown);
    }
    let (mut text, mut used) = (String::new(), column);
    for word in words {
        if !text.is_empty() {
            let fits = used + word.width() + 3 <= WIDTH;
            text += if fits { " " } else { " \\\n    " };
            used = if fits { used + 1 } else { 4 };
        }
        used += word.width();
        text += &word;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{command, wrapped};

    #[test]
    fn long_texts_are_broken_between_words_and_long_words_within() {
        let text = wrapped(&format!("{} two\u{1b}[2J {}", "a".repeat(96), "界".repeat(60)), 2);
        let lines: Vec<_> = text.lines().map(str::trim).collect();
        assert_eq!(
            lines,
            [
                "a".repeat(96),
                "two\\u{1b}[2J".to_owned(),
                "界".repeat(49),
                "界".repeat(11)
            ]
        );
    }

    #[test]
    fn a_command_is_broken_only_outside_of_quotes() {
        let body = format!("'{} b'\\''s c'", "a".repeat(70));
        assert_eq!(
            command(&format!("ackdrop drill -d {body}"), 10),
            format!("ackdrop drill -d \\\n    {body}")
        );
    }
}
