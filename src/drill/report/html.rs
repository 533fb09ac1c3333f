//! The report as one file for a browser, which needs no network and no script.

use std::fmt::Write as _;

use super::escaped;
use super::lanes::write_lanes;
use super::limits::unwatched_database;
use super::remarks::remarks;
use super::summary::{accept_flags, acceptances, note, runtime, sentence, too_often};
use super::table::{DATA, table};
use super::timeline::write_timeline;
use crate::drill::findings::{Finding, capitalized, findings};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{ScenarioResult, Verdict};

/// The size in bytes from which only the scenarios that the table or a finding names get their timeline.
const TIMELINE_BUDGET: usize = 600 << 10;

/// Renders a report as HTML.
pub(crate) fn html(outcome: &DrillOutcome) -> String {
    document(&sentence(outcome), &outcome.date, &main(outcome))
}

/// Returns a page with these `main` elements.
pub(crate) fn document(title: &str, date: &str, content: &str) -> String {
    let (title, style, version) = (escaped(title), include_str!("report.css"), env!("CARGO_PKG_VERSION"));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n<style>\n{style}</style>\n<header><b>ackdrop</b><span>{date}</span></header>\n{content}<footer>Made by ackdrop {version}, which mocks the services and counts what really reaches them.</footer>\n</html>\n"
    )
}

pub(super) fn main(outcome: &DrillOutcome) -> String {
    let headline = too_often(outcome, |one| !one.is_accepted);
    let headline = headline.into_iter().map(|text| escaped(&text));
    let headline = headline.fold(escaped(&sentence(outcome)), |headline, text| {
        headline.replace(&text, &format!("<em>{text}</em>"))
    });
    let mut page = format!(
        "<main data-verdict=\"{}\">\n<h1>{headline}</h1>\n{}",
        style(outcome.verdict()),
        caveat(unwatched_database(outcome).as_deref())
    );
    let mut linked = write_table(outcome, &mut page);
    let findings = findings(outcome);
    if !findings.is_empty() {
        page += "<ol>\n";
        findings
            .iter()
            .for_each(|finding| write_finding(outcome, finding, &mut page));
        page += "</ol>\n";
    }
    for (label, text) in remarks(outcome) {
        let _ = writeln!(page, "<p class=\"remark\"><b>{label}:</b> {}</p>", escaped(&text));
    }
    if let Some((sentence, changes)) = runtime(outcome) {
        let _ = writeln!(page, "<p class=\"remark\">{}</p>", escaped(&sentence));
        for change in changes {
            let element = if change.may_be_guard { "em" } else { "span" };
            let _ = writeln!(
                page,
                "<p class=\"remark\"><{element}>{}</{element}></p>",
                escaped(&change.text)
            );
        }
    }
    linked.splice(0..0, findings.iter().map(|finding| finding.scenarios[0]));
    write_scenarios(outcome, &linked, &mut page);
    page + "</main>\n"
}

/// Returns the paragraph that qualifies a headline, if there is a line for it.
pub(crate) fn caveat(line: Option<&str>) -> String {
    let paragraph = line.map(|line| format!("<p class=\"caveat\">{}</p>\n", escaped(line)));
    paragraph.unwrap_or_default()
}

/// Returns the name by which the style sheet knows a verdict.
pub(super) fn style(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Accepted => "accepted",
        _ => verdict.name(),
    }
}

/// Writes the table, and returns the scenarios that it links to.
fn write_table(outcome: &DrillOutcome, page: &mut String) -> Vec<ScenarioName> {
    let table = table(outcome);
    let mut linked = Vec::new();
    if table.rows.is_empty() {
        return linked;
    }
    *page += "<p class=\"why\">Each cell says how often a call or a change took effect at worst, under one kind of failure. Click one to see how.</p>\n";
    let titles: String = table
        .columns
        .iter()
        .flat_map(|title| ["<th>", title, "</th>"])
        .collect();
    let _ = writeln!(page, "<div class=\"wide\"><table>\n<tr><th></th>{titles}</tr>");
    for row in &table.rows {
        let _ = write!(
            page,
            "<tr><td><strong>{}</strong><small>{}</small></td>",
            escaped(&row.name),
            if row.number == DATA {
                "your data".to_owned()
            } else {
                format!("call {}", row.number)
            }
        );
        for cell in &row.cells {
            let Some(cell) = cell else {
                *page += "<td><span class=\"n none\"><small>not tried</small></span></td>";
                continue;
            };
            let class = match cell.verdict {
                Verdict::Duplicate | Verdict::Diverged => "n x",
                Verdict::Inconclusive | Verdict::Lost => "n q",
                Verdict::Accepted => "n a",
                Verdict::Review | Verdict::Safe => "n",
            };
            let (link, words, detail) = (anchor(cell.scenario), cell.words(), cell.detail());
            let _ = write!(
                page,
                "<td><a class=\"{class}\" href=\"#{link}\">{words}<small>{detail}</small></a></td>"
            );
            linked.push(cell.scenario);
        }
        *page += "</tr>\n";
    }
    *page += "</table></div>\n";
    linked
}

fn write_finding(outcome: &DrillOutcome, finding: &Finding, page: &mut String) {
    let advice = &finding.advice;
    let [title, mut why, fix] = [&advice.title, &advice.why, &advice.fix].map(|text| escaped(&text.replace('\n', " ")));
    if outcome.baseline.run.has_several_triggers() {
        why = advice
            .why
            .lines()
            .flat_map(|line| ["<span class=\"steps\">".to_owned(), escaped(line), "</span>".to_owned()])
            .collect();
    }
    let _ = write!(page, "<li><strong>{title}</strong>{why} <b>{fix}</b>");
    for line in acceptances(outcome, finding) {
        let _ = write!(page, "<p class=\"accepted\">{}</p>", escaped(&line));
    }
    if let Some(flags) = accept_flags(outcome, finding) {
        let _ = write!(page, "<p class=\"repeat\">To accept it: {}</p>", code(&flags));
    }
    if let Some(flag) = &advice.assume {
        let _ = write!(
            page,
            "<p class=\"repeat\">If it is harmless: <code>{}</code></p>",
            escaped(flag)
        );
    }
    if outcome.has_run() {
        let example = finding.scenarios[0];
        let lead = match outcome.result(example) {
            Some(_) => format!("<a href=\"#{}\">See how</a>, or repeat it", anchor(example)),
            None => "Repeat it".to_owned(),
        };
        let _ = write!(
            page,
            "<p class=\"repeat\">{lead}: {}</p>",
            code(&outcome.repeat(example))
        );
    }
    *page += "</li>\n";
}

/// Writes the list of all scenarios, and their timelines. That of the first linked one is visible.
fn write_scenarios(outcome: &DrillOutcome, linked: &[ScenarioName], page: &mut String) {
    if !outcome.has_run() {
        return;
    }
    let mut results: Vec<&ScenarioResult> = outcome.results.iter().collect();
    results.sort_by_key(|result| (!linked.contains(&result.name), result.verdict()));
    let (mut stories, mut told) = (String::new(), Vec::new());
    for result in results {
        if stories.len() > TIMELINE_BUDGET && !linked.contains(&result.name) {
            break;
        }
        let class = if linked.first() == Some(&result.name) {
            "story first"
        } else {
            "story"
        };
        let title = escaped(&capitalized(&outcome.story(result.name)));
        let _ = writeln!(
            stories,
            "<section class=\"{class}\" id=\"{}\">\n<h2>{title}</h2>",
            anchor(result.name)
        );
        match result.run.has_several_triggers() {
            true => write_lanes(outcome, result, &mut stories),
            false => write_timeline(outcome, result, &mut stories),
        }
        for difference in &result.judgement.data.differences {
            let _ = writeln!(
                stories,
                "<p class=\"event\">In the end, <em>{}</em>.</p>",
                escaped(&difference.summary())
            );
        }
        let _ = writeln!(
            stories,
            "<p class=\"repeat\">Repeat it: {}</p>\n</section>",
            code(&outcome.repeat(result.name))
        );
        told.push(result.name);
    }
    *page += "<details><summary>All scenarios</summary><ul>\n";
    for result in &outcome.results {
        let (name, note) = (result.name, escaped(&note(outcome, result)));
        let link = if told.contains(&name) {
            format!("<a href=\"#{}\">{name}</a>", anchor(name))
        } else {
            name.to_string()
        };
        let _ = writeln!(page, "<li>{link} {}</li>", if note.is_empty() { "once" } else { &note });
    }
    *page += "</ul></details>\n";
    *page += &stories;
}

/// Writes a command, whose line breaks are a part of it.
fn code(command: &str) -> String {
    format!(
        "<code>{}</code>",
        command.split('\n').map(escaped).collect::<Vec<_>>().join("\n")
    )
}

fn anchor(name: ScenarioName) -> String {
    name.to_string().replace([':', '+'], "-")
}
