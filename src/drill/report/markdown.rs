//! A summary in Markdown, for a pull request or the page of a CI job.

use std::fmt::Write as _;

use super::set::{line, summary};
use super::summary::remarks;
use super::text::mark;
use crate::drill::findings::findings;
use crate::drill::set::DrillSet;
use crate::terminal::printable;

/// The size in bytes from which further drills get no details. A comment on GitHub has at most 65,536 characters.
const BUDGET: usize = 55_000;

pub(crate) fn markdown(set: &DrillSet) -> String {
    let mut out = format!("## {} {}\n", mark(set.verdict()).0, plain(&summary(set)));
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
        let found = findings(outcome).into_iter().map(|finding| {
            let advice = &finding.advice;
            format!(
                "- {} **{}.** {} {}\n",
                mark(finding.verdict).0,
                plain(&advice.title),
                plain(&advice.why),
                plain(&advice.fix)
            )
        });
        let notes = remarks(outcome)
            .into_iter()
            .filter(|(label, _)| ["Warning", "Sweeper"].contains(label));
        let details: String = found
            .chain(notes.map(|(label, text)| format!("- {label}: {}\n", plain(&text))))
            .collect();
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

    use super::plain;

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
    }
}
