//! The report of a repair for a terminal.

use std::fmt::Write as _;

use super::{ProofPart, RepairReport, deploy};
use crate::drill::report::set;
use crate::drill::report::text::{headline, mark, wrapped};
use crate::terminal::printable;

impl RepairReport {
    pub(crate) fn text(&self, color: bool) -> String {
        let (_, verdict, sentence) = self.summary();
        let part = |part: ProofPart| {
            let against = part.against.into_iter().map(|text| format!("- {text}"));
            [format!("{} {}", mark(part.mark).0, part.statement)]
                .into_iter()
                .chain(against)
        };
        let remaining = self.remaining().into_iter();
        let remaining = remaining.map(|[title, why, fix]| format!("{title}. {why} {fix}"));
        let sections = [
            (deploy::TITLE, self.before_deploying()),
            ("The original", vec![set::summary(&self.before)]),
            (if self.is_accepted() { "Changes" } else { "Tried" }, self.changes()),
            ("Not repaired", self.repair.declined.clone()),
            ("Proof", self.proof().into_iter().flat_map(part).collect()),
            ("When a job is in review", Vec::from_iter(self.review_steps())),
            ("Cost", self.cost().map(|cost| cost.sentences).unwrap_or_default()),
            ("What remains", remaining.collect()),
            ("Note", self.all_notes()),
        ];
        let mut out = headline(verdict, sentence, color);
        out.extend(set::unwatched_database(self.last()).map(|line| format!("  {line}\n")));
        for (title, lines) in sections.into_iter().filter(|(_, lines)| !lines.is_empty()) {
            let _ = writeln!(out, "\n{title}");
            for line in lines {
                let _ = writeln!(out, "  {}", wrapped(&line, 4));
            }
        }
        if let Some(statement) = self.create_table() {
            let _ = writeln!(out, "\n{}\n{statement}", wrapped(super::CREATE_TABLE, 0));
        }
        if let Some(file) = &self.output {
            let _ = writeln!(out, "\nWritten to {}", printable(file));
        }
        out
    }
}
