//! The report of a repair as one page. What its owner must know comes first, and the evidence is folded.

use std::fmt::Write as _;

use super::picture::picture;
use super::{CREATE_TABLE, ProofPart, RepairReport, deploy};
use crate::drill::outcome::today;
use crate::drill::report::html::{caveat, document};
use crate::drill::report::text::mark;
use crate::drill::report::{escaped, set};

impl RepairReport {
    pub(crate) fn html(&self) -> String {
        let (_, verdict, sentence) = self.summary();
        let style = include_str!("repair.css");
        let mut page = format!(
            "<style>\n{style}</style>\n<main class=\"repair\" data-verdict=\"{}\">\n<h1>{sentence}</h1>\n",
            verdict.name()
        );
        page += &caveat(set::unwatched_database(self.last()).as_deref());
        let (failed, held): (Vec<_>, Vec<_>) = self.proof().into_iter().partition(|part| !part.against.is_empty());
        page += &section("Not repaired", &self.repair.declined);
        page += &section(
            "What the proof found",
            &failed.iter().map(statement).collect::<Vec<_>>(),
        );
        page += &section(deploy::TITLE, &self.before_deploying());
        if self.is_accepted() {
            page += &picture("Before", &self.original, &self.original);
            page += &picture("After", &self.repair.workflow, &self.original);
        }
        let remaining = self.remaining().into_iter();
        let remaining: Vec<_> = remaining
            .map(|[title, why, fix]| format!("{title}. {why} {fix}"))
            .collect();
        let reviews = Vec::from_iter(self.review_steps());
        let columns = [
            section(if self.is_accepted() { "Changes" } else { "Tried" }, &self.changes()),
            section("Cost", &self.cost().map(|cost| cost.sentences).unwrap_or_default()),
            section("When a job is in review", &reviews),
        ];
        let _ = writeln!(page, "<div class=\"columns\">\n{}</div>", columns.concat());
        if let Some(sql) = self.create_table() {
            let _ = writeln!(
                page,
                "<p class=\"remark\">{CREATE_TABLE}<br><code>{}</code></p>",
                escaped(&sql)
            );
        }
        page += &section("What remains", &remaining);
        page += &folded(
            "What the proof has shown",
            &list(&held.iter().map(statement).collect::<Vec<_>>()),
        );
        page += &folded("Notes and limits", &list(&self.all_notes()));
        page += "</main>\n";
        let after = self.after.iter().map(|(after, _)| ("After", after));
        for (label, drills) in [("Before", &self.before)].into_iter().chain(after) {
            for (number, (subject, outcome)) in (1..).zip(drills.drills()) {
                let title = format!("{label}: {}", subject.title());
                let drill = set::section(&format!("{label}{number}"), &title, outcome);
                page += &folded(&format!("{} {title}", mark(outcome.verdict()).0), &drill);
            }
        }
        document(sentence, &today(), &page)
    }
}

fn statement(part: &ProofPart) -> String {
    match &part.against[..] {
        [] => format!("{} {}", mark(part.mark).0, part.statement),
        against => format!("{} {}", mark(part.mark).0, against.join(" ")),
    }
}

/// Returns a list of texts, or nothing if there are none.
fn list(texts: &[String]) -> String {
    let items: String = texts
        .iter()
        .flat_map(|text| ["<li>", &escaped(text), "</li>\n"].map(str::to_owned))
        .collect();
    if items.is_empty() {
        items
    } else {
        format!("<ul class=\"plain\">\n{items}</ul>\n")
    }
}

fn section(title: &str, texts: &[String]) -> String {
    match list(texts) {
        list if list.is_empty() => list,
        list => format!("<section>\n<h2>{title}</h2>\n{list}</section>\n"),
    }
}

fn folded(title: &str, content: &str) -> String {
    match content {
        "" => String::new(),
        _ => format!(
            "<details class=\"folded\">\n<summary>{}</summary>\n{content}</details>\n",
            escaped(title)
        ),
    }
}
