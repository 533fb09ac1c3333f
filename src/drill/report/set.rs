//! The reports of a set of drills. A set of one looks like that drill's own report.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::escaped;
use super::html::{caveat, document, main, style};
use super::json::{has_duplicate, verdict_name};
use super::limits;
use super::summary::{sentence, unreviewed};
use super::text::{headline, mark, wrapped};
use crate::drill::findings::accept::unreviewed_entries;
use crate::drill::outcome::{DrillOutcome, today};
use crate::drill::set::{DrillSet, Subject};
use crate::drill::verdict::Verdict;
use crate::drill::wording::{and, distinct};

/// Returns the sentence that says it all.
pub(crate) fn summary(set: &DrillSet) -> String {
    let count = |verdict: Verdict| {
        set.drills()
            .iter()
            .filter(|(_, outcome)| style(outcome.verdict()) == style(verdict))
            .count()
    };
    let parts = [
        (Verdict::Duplicate, "with a duplicate"),
        (Verdict::Diverged, "with diverged data"),
        (Verdict::Inconclusive, "inconclusive"),
        (Verdict::Lost, "with lost work"),
        (Verdict::Accepted, "with only accepted duplicates"),
        (Verdict::Safe, "safe"),
    ];
    let parts: Vec<_> = parts
        .into_iter()
        .filter(|(verdict, _)| count(*verdict) > 0)
        .map(|(verdict, words)| format!("{} {words}", count(verdict)))
        .collect();
    match set.drills() {
        [] => "Nothing to drill.".to_owned(),
        [(_, only)] => sentence(only),
        all => {
            let entries = distinct(all.iter().flat_map(|(_, outcome)| unreviewed_entries(outcome)));
            format!("{} drills: {}.{}", all.len(), and(&parts), unreviewed(entries.len()))
        }
    }
}

/// Returns the line that stands below the headline of a set that passes, if a drill could not see a database.
pub(crate) fn unwatched_database(set: &DrillSet) -> Option<String> {
    let mut lines = set
        .drills()
        .iter()
        .filter_map(|(_, outcome)| limits::unwatched_database(outcome));
    lines.next().filter(|_| set.verdict() >= Verdict::Lost)
}

/// Returns the sentence of one drill in a list, which names the cause if it could not run.
pub(crate) fn line(subject: &Subject, outcome: &DrillOutcome) -> String {
    match outcome.error().and_then(|error| error.lines().next()) {
        Some(error) => format!(
            "Could not run: {}",
            error.strip_prefix(&format!("{}: ", subject.file)).unwrap_or(error)
        ),
        None => sentence(outcome),
    }
}

pub(crate) fn text(set: &DrillSet, color: bool) -> String {
    let mut out = String::new();
    match set.drills() {
        [(_, only)] => out = super::text(only, color),
        all => {
            // The list stands last, where a terminal and the end of a CI log show it.
            for (subject, outcome) in all.iter().rev() {
                let _ = writeln!(
                    out,
                    "── {}\n{}",
                    wrapped(&subject.title(), 3),
                    super::text(outcome, color)
                );
            }
            out += &headline(set.verdict(), &summary(set), color);
            out.extend(unwatched_database(set).map(|line| format!("  {line}\n")));
            for (subject, outcome) in all {
                let _ = writeln!(
                    out,
                    "  {} {}\n    {}",
                    mark(outcome.verdict()).0,
                    wrapped(&subject.title(), 4),
                    wrapped(&line(subject, outcome), 4)
                );
            }
        }
    }
    for (subject, why) in &set.skipped {
        let _ = writeln!(out, "{}", wrapped(&format!("Skipped: {}: {why}", subject.title()), 2));
    }
    out
}

/// Renders the worst drill, so that a program finds the fields of one report, and all of them under `workflows`.
pub(crate) fn json(set: &DrillSet) -> Value {
    let named = |subject: &Subject, mut shown: Value| {
        for (name, value) in [
            ("file", json!(subject.file)),
            ("workflow", json!(subject.workflow)),
            ("trigger", json!(subject.trigger)),
            ("reach", json!(subject.reach)),
        ] {
            shown[name] = value;
        }
        shown
    };
    let empty = DrillOutcome {
        date: today(),
        ..DrillOutcome::default()
    };
    let mut shown = super::json(set.drills().first().map_or(&empty, |(_, worst)| worst));
    let accepted = set.accepted_names();
    shown["verdict"] = verdict_name(set.verdict(), has_duplicate(&accepted)).into();
    shown["accepted"] = accepted.into();
    shown["sentence"] = summary(set).into();
    shown["workflows"] = set
        .drills()
        .iter()
        .map(|(subject, outcome)| named(subject, super::json(outcome)))
        .collect();
    shown["skipped"] = set
        .skipped
        .iter()
        .map(|(subject, why)| named(subject, json!({"reason": why})))
        .collect();
    shown
}

pub(crate) fn html(set: &DrillSet) -> String {
    if let [(_, only)] = set.drills() {
        return super::html(only);
    }
    let title = summary(set);
    let mut page = format!(
        "<main data-verdict=\"{}\">\n<h1>{}</h1>\n{}<ul class=\"workflows\">\n",
        style(set.verdict()),
        escaped(&title),
        caveat(unwatched_database(set).as_deref())
    );
    let mut reports = String::new();
    for (number, (subject, outcome)) in (1..).zip(set.drills()) {
        let (name, sign) = (escaped(&subject.title()), mark(outcome.verdict()).0);
        let _ = writeln!(
            page,
            "<li><a href=\"#w{number}\"><strong>{sign} {name}</strong></a>{}</li>",
            escaped(&line(subject, outcome))
        );
        reports += &section(&format!("w{number}"), &subject.title(), outcome);
    }
    page += "</ul>\n";
    for (subject, why) in &set.skipped {
        let _ = writeln!(
            page,
            "<p class=\"remark\"><b>Skipped:</b> {}: {}</p>",
            escaped(&subject.title()),
            escaped(why)
        );
    }
    document(&title, &today(), &format!("{page}</main>\n{reports}"))
}

/// Returns the report of one drill as a part of a page.
pub(crate) fn section(id: &str, title: &str, outcome: &DrillOutcome) -> String {
    // Users' text has no quotation marks left, so these are the report's own links.
    let own = main(outcome)
        .replace(" href=\"#", &format!(" href=\"#{id}-"))
        .replace(" id=\"", &format!(" id=\"{id}-"));
    let own = own.replacen("<h1>", &format!("<h2 class=\"name\">{}</h2>\n<h1>", escaped(title)), 1);
    format!("<div class=\"workflow\" id=\"{id}\">\n{own}</div>\n")
}

/// Draws the worst drill. A set without any proves nothing.
pub(crate) fn badge(set: &DrillSet) -> String {
    let empty = DrillOutcome::default();
    let worst = set.drills().first().map_or(&empty, |(_, worst)| worst);
    super::badge::with_accepted(worst, set.accepted_names().len())
}
