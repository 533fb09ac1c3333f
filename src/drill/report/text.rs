//! The report for a terminal: the sentence first, then the table, then the reasons.

use std::fmt::Write as _;

use super::{Cell, Fault, Report};

const WIDTH: usize = 96;

/// Renders a report as text. `color` paints what happened too often.
#[must_use]
pub fn text(report: &Report, color: bool) -> String {
    let failed = report.failed() > 0;
    let paint = |text: &str, code: &str| {
        if color {
            format!("\u{1b}[{code}m{text}\u{1b}[0m")
        } else {
            text.to_owned()
        }
    };
    let mark = match failed {
        true => paint("✗", "1;31"),
        false if report.all_met() => paint("✓", "32"),
        false => paint("?", "33"),
    };
    let mut out = format!("{mark} {}\n\n", paint(&report.sentence(), "1"));
    table(report, color, &mut out);
    if let Some(cell) = report.cell(None, Fault::Twins) {
        let counts = (0..report.names.len()).map(|call| {
            let count = cell.counts[call];
            format!("{} {count}{}", report.done(call), if count > 1 { " ✗" } else { "" })
        });
        let _ = writeln!(
            out,
            "\nThe same event twice at one moment: {}{}",
            counts.collect::<Vec<_>>().join(", "),
            if cell.unsteady { " ~" } else { "" }
        );
    }
    let reasons = report.reasons();
    if !reasons.is_empty() {
        out.push('\n');
    }
    for (call, reason) in &reasons {
        let text = format!("{} {}", reason.why, reason.change);
        let _ = writeln!(out, "{:<3}{}", call + 1, wrapped(&text, WIDTH - 3, "   "));
    }
    for (sign, text) in notes(report) {
        let _ = write!(out, "\n{sign}  {}\n", wrapped(&text, WIDTH - 3, "   "));
    }
    if let Some(n8n) = &report.n8n {
        let _ = write!(out, "\n{}\n", n8n.sentence());
        for change in &n8n.changes {
            let mark = if change.may_be_guard() { "!" } else { "-" };
            let _ = writeln!(out, "{mark}  {}", wrapped(&change.to_string(), WIDTH - 3, "   "));
        }
    }
    if !report.not_tried.is_empty() {
        let names: Vec<String> = report.not_tried.iter().map(ToString::to_string).collect();
        let _ = write!(out, "\nStopped early. Not tried: {}\n", names.join(", "));
    }
    if let Some(cell) = report
        .cells
        .iter()
        .find(|cell| cell.failed() && cell.name.call.is_some())
    {
        let _ = write!(out, "\nRepeat one:  {}\n", report.repeat(cell.name));
    }
    out
}

/// Returns what the signs in the cells mean, for those that occur.
fn notes(report: &Report) -> Vec<(&'static str, String)> {
    let any = |is: fn(&Cell) -> bool| report.cells.iter().any(is);
    let mut notes = Vec::new();
    if any(|cell| cell.name.call.is_some() && cell.count() == 0) {
        notes.push((
            "?",
            "Never happened, and nothing tried again. That is right if a person looks at it: does anybody notice?"
                .to_owned(),
        ));
    }
    if any(|cell| cell.name.call.is_some() && cell.rest_missing()) {
        notes.push((
            "rest missing",
            "The workflow stopped there, and its later calls never happened.".to_owned(),
        ));
    }
    if any(|cell| cell.unsteady) {
        notes.push(("~", "Not the same in two runs: the larger count is shown.".to_owned()));
    }
    if any(|cell| !cell.met) {
        notes.push((
            "-",
            "The workflow did not make this call in that run, so nothing was lost and nothing is proven.".to_owned(),
        ));
    }
    if report.others > 0 {
        let text = "Others used this ackdrop at the same time. What they did to other numbers or in other scopes was left out.";
        notes.push(("+", text.to_owned()));
    }
    notes
}

fn table(report: &Report, color: bool, out: &mut String) {
    let faults = report.columns();
    if faults.is_empty() {
        return;
    }
    let short = |text: String| text.chars().take(32).collect::<String>();
    let rows = report.names.iter().map(|name| name.row());
    let rows: Vec<(String, String)> = rows.map(|(first, second)| (short(first), short(second))).collect();
    let longest =
        |of: fn(&(String, String)) -> &String| rows.iter().map(|row| of(row).chars().count()).max().unwrap_or(0);
    let (services, whats) = (longest(|row| &row.0), longest(|row| &row.1));
    let head = 3 + services + 2 + whats + 3;
    let columns: Vec<Vec<String>> = faults
        .iter()
        .map(|fault| {
            (0..report.names.len())
                .map(|call| {
                    report
                        .cell(Some(call), *fault)
                        .map_or_else(String::new, |cell| shown(report, cell))
                })
                .collect()
        })
        .collect();
    let width = |column: usize| {
        let cells = columns[column].iter().map(|cell| cell.chars().count() + 1);
        cells
            .chain(faults[column].title().map(|line| line.chars().count()))
            .max()
            .unwrap_or(0)
            + 3
    };
    for line in 0..2 {
        let normal = if line == 0 { "normal" } else { "" };
        let mut text = format!("{:head$}{normal:<9}", "");
        for (column, fault) in faults.iter().enumerate() {
            let _ = write!(text, "{:<1$}", fault.title()[line], width(column));
        }
        let _ = writeln!(out, "{}", text.trim_end());
    }
    for (call, (service, what)) in rows.iter().enumerate() {
        let mut text = format!("{:<3}{:<services$}  {what:<whats$}   {:<9}", call + 1, service, "  1");
        for (column, cells) in columns.iter().enumerate() {
            let cell = format!("{:<1$}", format!(" {}", cells[call]), width(column));
            text += &if color && cell.contains('✗') {
                format!("\u{1b}[1;31m{cell}\u{1b}[0m")
            } else {
                cell
            };
        }
        let _ = writeln!(out, "{}", text.trim_end());
    }
}

/// Returns the text of a cell: `2 ✗`, `1, charged 2 ✗`, `0 ?`.
fn shown(report: &Report, cell: &Cell) -> String {
    let own = cell.name.call;
    let others = cell.doubled().filter(|call| Some(*call) != own);
    let others = others.map(|call| format!(", {} {}", report.done(call), cell.counts[call]));
    let mut text = format!("{}{}", cell.count(), others.collect::<String>());
    if cell.failed() {
        text += " ✗";
    } else if cell.count() == 0 {
        text += " ?";
    }
    if cell.rest_missing() {
        text += ", rest missing";
    }
    if cell.unsteady {
        text += " ~";
    }
    if !cell.met {
        text += " -";
    }
    text
}

/// Breaks a text into lines.
fn wrapped(text: &str, width: usize, indent: &str) -> String {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().expect("there is a first line");
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.to_owned());
        } else {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
    }
    lines.join(&format!("\n{indent}"))
}

#[cfg(test)]
mod tests {
    use super::wrapped;

    #[test]
    fn long_texts_are_broken_between_words() {
        assert_eq!(wrapped("one two three", 7, "  "), "one two\n  three");
    }
}
