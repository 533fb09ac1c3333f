//! The report of `ackdrop fix`: what was changed, the three parts of the proof, and the drills before and after.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::proof::Differences;
use super::repair::RepairStep;
use crate::drill::findings::findings;
use crate::drill::outcome::today;
use crate::drill::report::html::document;
use crate::drill::report::text::{headline, mark, wrapped};
use crate::drill::report::{escaped, limits, set};
use crate::drill::set::DrillSet;
use crate::drill::verdict::Verdict;
use crate::drill::wording::{and, distinct};
use crate::n8n::drill::CREDENTIAL_REMARK;
use crate::terminal::printable;

/// The result of `ackdrop fix`.
#[derive(Debug)]
pub(crate) struct RepairReport {
    pub(crate) before: DrillSet,
    /// None if nothing was changed.
    pub(crate) after: Option<(DrillSet, Differences)>,
    pub(crate) steps: Vec<RepairStep>,
    /// Where the repaired workflow is, if it was written.
    pub(crate) output: Option<String>,
    /// What the owner should know or do.
    pub(crate) notes: Vec<String>,
}

/// How far a repair got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RepairResult {
    /// There was no duplicate.
    Unchanged,
    Repaired,
    /// It does the same work, and something remains.
    Partial,
    /// It would not do the same work.
    Rejected,
    NoRepair,
    /// The first drill proved nothing.
    Inconclusive,
}

impl RepairReport {
    pub(crate) fn result(&self) -> RepairResult {
        match (&self.after, self.before.verdict()) {
            (None, Verdict::Duplicate) => RepairResult::NoRepair,
            (None, Verdict::Inconclusive) => RepairResult::Inconclusive,
            (None, _) => RepairResult::Unchanged,
            (Some((_, differences)), _)
                if !(differences.fault_free.is_empty() && differences.two_events.is_empty()) =>
            {
                RepairResult::Rejected
            }
            (Some((after, _)), _) if after.verdict() >= Verdict::Review => RepairResult::Repaired,
            (Some(_), _) => RepairResult::Partial,
        }
    }

    /// Returns the name of the result, the verdict whose mark it has, and its sentence.
    fn summary(&self) -> (&'static str, Verdict, &'static str) {
        match self.result() {
            RepairResult::Unchanged => (
                "unchanged",
                self.before.verdict(),
                "Nothing happens twice, so the workflow is left as it is.",
            ),
            RepairResult::Repaired if !self.unreached().is_empty() => (
                "repaired",
                Verdict::Safe,
                "Repaired as far as events came: some writes were not reached.",
            ),
            RepairResult::Repaired => (
                "repaired",
                Verdict::Safe,
                "Repaired: nothing happens twice, and the work is the same.",
            ),
            RepairResult::Partial => (
                "partial",
                self.last().verdict(),
                "Partly repaired: the work is the same, but something remains.",
            ),
            RepairResult::Rejected => (
                "rejected",
                Verdict::Duplicate,
                "Not repaired: the repair would change what the workflow does.",
            ),
            RepairResult::NoRepair => ("no-repair", Verdict::Duplicate, "Not repaired: a person must decide."),
            RepairResult::Inconclusive => (
                "inconclusive",
                Verdict::Inconclusive,
                "Not repaired: the drill is inconclusive.",
            ),
        }
    }

    /// Returns the drills of the workflow that the user ends up with.
    fn last(&self) -> &DrillSet {
        self.after
            .as_ref()
            .filter(|_| self.result() != RepairResult::Rejected)
            .map_or(&self.before, |(after, _)| after)
    }

    /// Returns each part of the proof with its name in JSON, and what speaks against it.
    fn proof(&self) -> Vec<(&'static str, &'static str, Vec<String>)> {
        let Some((after, differences)) = &self.after else {
            return Vec::new();
        };
        let unsafe_drills = after
            .drills()
            .iter()
            .filter(|(_, outcome)| outcome.verdict() < Verdict::Review);
        vec![
            (
                "safe",
                "The drill of the repaired workflow is safe.",
                unsafe_drills
                    .map(|(subject, outcome)| set::line(subject, outcome))
                    .collect(),
            ),
            (
                "same_effects",
                "Without faults, it has the same effects and the same response.",
                differences.fault_free.clone(),
            ),
            (
                "different_events",
                "Two different events both get through.",
                differences.two_events.clone(),
            ),
        ]
    }

    /// Returns the findings that are left, each with its reason and advice.
    fn remaining(&self) -> Vec<[String; 3]> {
        let all = self.last().drills().iter().flat_map(|(_, outcome)| findings(outcome));
        all.filter(|finding| finding.verdict < Verdict::Review)
            .map(|finding| [finding.advice.title, finding.advice.why, finding.advice.fix])
            .collect()
    }

    /// Returns the writes that no event has reached, in quotes.
    fn unreached(&self) -> Vec<String> {
        distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| outcome.unreached.clone()),
        )
    }

    /// Returns the notes, the writes that were not reached, the substituted credentials, and what the last drills have assumed and left out.
    fn all_notes(&self) -> Vec<String> {
        let assumed = distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| limits::assumptions(outcome)),
        );
        let untried = distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| limits::omissions(outcome)),
        );
        let unreached = Some(self.unreached()).filter(|writes| !writes.is_empty()).map(|writes| {
            format!(
                "Not reached, so neither drilled nor repaired: {}. To repair one, run the command on its result again, with an event that leads there (-d, or pinned data).",
                and(&writes)
            )
        });
        let drills = self.before.drills().iter().chain(self.last().drills());
        let remarks = drills.flat_map(|(_, outcome)| &outcome.target_summary.remarks);
        let substitutions = distinct(
            remarks
                .filter(|(label, _)| *label == CREDENTIAL_REMARK)
                .map(|(_, text)| text.clone()),
        );
        unreached
            .into_iter()
            .chain(self.notes.iter().cloned())
            .chain(substitutions.iter().map(|text| format!("{CREDENTIAL_REMARK}: {text}")))
            .chain(assumed.iter().map(|text| format!("Assumed: {text}")))
            .chain((!untried.is_empty()).then(|| format!("Not tried: {}", untried.join("; "))))
            .collect()
    }

    fn changes(&self) -> impl Iterator<Item = String> {
        self.steps
            .iter()
            .map(|step| format!("\"{}\" {}.", printable(&step.node), step.text))
    }

    pub(crate) fn text(&self, color: bool) -> String {
        let (_, verdict, sentence) = self.summary();
        let mut out = headline(verdict, sentence, color);
        let mut section = |title: &str, lines: Vec<String>| {
            let lines: String = lines
                .iter()
                .flat_map(|line| ["  ".to_owned(), wrapped(line, 4), "\n".to_owned()])
                .collect();
            if !lines.is_empty() {
                let _ = write!(out, "\n{title}\n{lines}");
            }
        };
        section("Before", vec![set::summary(&self.before)]);
        section(
            if self.output.is_some() { "Changes" } else { "Tried" },
            self.changes().collect(),
        );
        let part = |(_, claim, against): (_, &str, Vec<String>)| {
            let sign = mark(if against.is_empty() {
                Verdict::Safe
            } else {
                Verdict::Duplicate
            })
            .0;
            [format!("{sign} {claim}")]
                .into_iter()
                .chain(against.into_iter().map(|text| format!("- {text}")))
        };
        section("Proof", self.proof().into_iter().flat_map(part).collect());
        section(
            "What remains",
            self.remaining()
                .iter()
                .map(|[title, why, fix]| format!("{title}. {why} {fix}"))
                .collect(),
        );
        section("Note", self.all_notes());
        self.output
            .iter()
            .fold(out, |out, file| format!("{out}\nWritten to {}\n", printable(file)))
    }

    pub(crate) fn json(&self) -> Value {
        let (result, _, sentence) = self.summary();
        let changes = self
            .steps
            .iter()
            .zip(self.changes())
            .map(|(step, text)| json!({"node": step.node, "repair": step.kind, "text": text}));
        let proof = self
            .proof()
            .into_iter()
            .map(|(name, _, against)| (name, json!({"holds": against.is_empty(), "against": against})));
        let remaining = self
            .remaining()
            .into_iter()
            .map(|[title, why, fix]| json!({"title": title, "why": why, "fix": fix}));
        json!({
            "result": result, "sentence": sentence, "output": self.output, "changes": changes.collect::<Value>(),
            "proof": proof.collect::<Value>(), "remaining": remaining.collect::<Value>(), "notes": self.all_notes(),
            "before": set::json(&self.before), "after": self.after.as_ref().map(|(after, _)| set::json(after)),
        })
    }

    pub(crate) fn html(&self) -> String {
        let (_, verdict, sentence) = self.summary();
        let mut page = format!("<main data-verdict=\"{}\">\n<h1>{sentence}</h1>\n", verdict.name());
        let mut section = |title: &str, items: Vec<(String, String)>| {
            let item = |(head, text): &(String, String)| {
                ["<li><strong>", &escaped(head), "</strong>", &escaped(text), "</li>\n"].concat()
            };
            if !items.is_empty() {
                let _ = write!(
                    page,
                    "<h2 class=\"part\">{title}</h2>\n<ul class=\"workflows\">\n{}</ul>\n",
                    items.iter().map(item).collect::<String>()
                );
            }
        };
        let part = |(_, claim, against): (_, &str, Vec<String>)| {
            (
                format!(
                    "{} {claim}",
                    mark(if against.is_empty() {
                        Verdict::Safe
                    } else {
                        Verdict::Duplicate
                    })
                    .0
                ),
                against.join(" "),
            )
        };
        section("Proof", self.proof().into_iter().map(part).collect());
        section(
            "Changes",
            self.steps
                .iter()
                .map(|step| (step.node.clone(), format!("It {}.", step.text)))
                .collect(),
        );
        section(
            "What remains",
            self.remaining()
                .into_iter()
                .map(|[title, why, fix]| (title, format!("{why} {fix}")))
                .collect(),
        );
        for note in &self.all_notes() {
            let _ = writeln!(page, "<p class=\"remark\"><b>Note:</b> {}</p>", escaped(note));
        }
        let mut reports = String::new();
        for (label, drills) in [("Before", &self.before)]
            .into_iter()
            .chain(self.after.iter().map(|(after, _)| ("After", after)))
        {
            for (number, (subject, outcome)) in (1..).zip(drills.drills()) {
                reports += &set::section(
                    &format!("{label}{number}"),
                    &format!("{label}: {}", subject.title()),
                    outcome,
                );
            }
        }
        page = format!("{page}</main>\n<div class=\"open\">\n{reports}</div>\n");
        document(sentence, &today(), &page)
    }
}
