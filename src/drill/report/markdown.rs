//! A summary in Markdown, for a pull request or the page of a CI job.

use std::fmt::Write as _;

use super::remarks::remarks;
use super::set::{line, summary, unwatched_database};
use super::summary::{accept_flags, acceptances, runtime};
use super::table::{cell_text, table};
use super::text::mark;
use crate::drill::findings::{Advice, findings};
use crate::drill::outcome::DrillOutcome;
use crate::drill::set::DrillSet;
use crate::terminal::{printable, printable_lines};

/// The size in bytes from which further drills get no details. A comment on GitHub has at most 65,536 characters.
const BUDGET: usize = 55_000;

pub(crate) fn markdown(set: &DrillSet) -> String {
    let mut out = format!("## {} {}\n", mark(set.verdict()).0, plain(&summary(set)));
    out.extend(unwatched_database(set).map(|line| format!("{}\n", plain(&line))));
    if set.drills().len() > 1 {
        out += "\n| | Workflow | Result |\n| --- | --- | --- |\n";
        for (subject, outcome) in set.drills() {
            let _ = writeln!(
                out,
                "| {} | {} | {} |",
                mark(outcome.verdict()).0,
                plain(&subject.title()),
                plain(&line(subject, outcome))
            );
        }
    }
    for (subject, outcome) in set.drills() {
        let details = details(outcome);
        if out.len() + details.len() > BUDGET {
            out += "\nThe full report has the details of the other drills.\n";
            break;
        }
        match subject.title() {
            _ if details.is_empty() => {}
            title if title.is_empty() => out += &format!("\n{details}"),
            title => out += &format!("\n### {}\n\n{details}", plain(&title)),
        }
    }
    if !set.skipped.is_empty() {
        out += "\n### Skipped\n\n";
    }
    for (subject, why) in &set.skipped {
        let _ = writeln!(out, "- {}: {}", plain(&subject.title()), plain(why));
    }
    out
}

/// Returns what the terminal shows below the headline: the table, the findings and the remarks.
fn details(outcome: &DrillOutcome) -> String {
    let mut out = table_rows(outcome);
    for finding in findings(outcome) {
        let Advice {
            title,
            why,
            fix,
            assume,
        } = &finding.advice;
        let _ = writeln!(
            out,
            "- {} **{}.** {} {}",
            mark(finding.verdict).0,
            plain(title),
            plain(why),
            plain(fix)
        );
        for line in acceptances(outcome, &finding) {
            let _ = writeln!(out, "  **{}**", plain(&line));
        }
        if let Some(flags) = accept_flags(outcome, &finding) {
            let _ = writeln!(out, "  Accept it with `{flags}`.");
        }
        if let Some(flag) = assume {
            out += &code("If it is harmless:", flag);
        }
        // The whole command would put the event's data into a pull request.
        let example = finding.scenarios[0];
        if outcome.has_run() && !outcome.needs_whole_drill(example) {
            let _ = writeln!(out, "  Repeat it with `{}`.", outcome.only_flags(example));
        }
    }
    for (label, text) in remarks(outcome) {
        let _ = writeln!(out, "- **{label}:** {}", plain(&text));
    }
    if let Some((sentence, changes)) = runtime(outcome) {
        let _ = writeln!(out, "- {}", plain(&sentence));
        for change in changes {
            let _ = writeln!(out, "  - {}", plain(&change.text));
        }
    }
    out
}

fn table_rows(outcome: &DrillOutcome) -> String {
    let table = table(outcome);
    if table.rows.is_empty() || table.columns.is_empty() {
        return String::new();
    }
    let rule = " --- |".repeat(table.columns.len() + 2);
    let mut out = format!("| | Call | {} |\n|{rule}\n", table.columns.join(" | "));
    for row in &table.rows {
        let cells: Vec<_> = row.cells.iter().map(|cell| plain(&cell_text(cell.as_ref()))).collect();
        let _ = writeln!(out, "| {} | {} | {} |", row.number, plain(&row.name), cells.join(" | "));
    }
    match table.legend().as_str() {
        "" => out + "\n",
        legend => format!("{out}\n{}\n\n", plain(&legend.replace("   ", "; "))),
    }
}

/// Writes a command as a code block inside a list item. The fence is longer than any in the command.
fn code(label: &str, command: &str) -> String {
    let longest = command.split(|c| c != '`').map(str::len).max().unwrap_or_default();
    let fence = "`".repeat(longest.max(2) + 1);
    let lines = printable_lines(command).replace('\n', "\n  ");
    format!("\n  {label}\n\n  {fence}sh\n  {lines}\n  {fence}\n\n")
}

/// Escapes a text, so that it makes no link, image, table cell or mention.
fn plain(text: &str) -> String {
    let mut escaped = String::new();
    for c in printable(&text.replace('\n', " "))
        .replace("://", ":\u{2060}//")
        .chars()
    {
        if "\\`*_[]<>|#&~$!".contains(c) {
            escaped.push('\\');
        }
        // GitHub links an address that begins with `www.` by itself.
        if c == '.'
            && escaped
                .as_bytes()
                .last_chunk::<3>()
                .is_some_and(|end| end.eq_ignore_ascii_case(b"www"))
        {
            escaped.push('\u{2060}');
        }
        escaped.push(c);
        if c == '@' {
            escaped.push('\u{2060}');
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use pulldown_cmark::{Event, Options, Parser};

    use super::{code, plain};

    #[test]
    fn a_users_text_stays_text() {
        let text = "a | b ![x](y) <img src=x> **c** `d` &amp; ~~e~~ # f\\";
        let escaped = plain(text);
        let inner: Vec<_> = Parser::new_ext(&escaped, Options::all())
            .filter(|event| !matches!(event, Event::Start(_) | Event::End(_)))
            .collect();
        let shown: String = inner
            .iter()
            .map(|event| {
                if let Event::Text(text) = event {
                    text.as_ref()
                } else {
                    "?"
                }
            })
            .collect();
        assert_eq!(shown, text);
        assert_eq!(plain("@team\nhttp://a"), "@\u{2060}team http:\u{2060}//a");
        assert_eq!(plain("WWW.example.com"), "WWW\u{2060}.example.com");
    }

    #[test]
    fn a_command_cannot_leave_its_block() {
        let command = "sh -c 'a\n```\n# b <img src=x>'";
        let item = format!("- finding\n{}", code("Repeat:", command));
        let texts = Parser::new(&item).filter_map(|event| match event {
            Event::Text(text) => Some(text.into_string()),
            _ => None,
        });
        assert_eq!(texts.collect::<String>(), format!("findingRepeat:{command}\n"));
    }
}
