//! The drills of several workflows, or of several triggers, as one result.

use super::findings::accept::{accepted_names, found_names, mark_accepted};
use super::findings::findings;
use super::outcome::{DrillOutcome, Exit};
use super::verdict::Verdict;
use super::wording::distinct;
use crate::terminal::printable;

/// What was drilled.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subject {
    pub(crate) file: String,
    pub(crate) workflow: String,
    pub(crate) trigger: Option<String>,
    /// The node that the event was chosen to reach, if it was not the branch with most writes.
    pub(crate) reach: Option<String>,
}

impl Subject {
    pub(crate) fn is_same_branch(&self, other: &Self) -> bool {
        (&self.trigger, &self.reach) == (&other.trigger, &other.reach)
    }

    /// Returns it in one line: `orders.json: Send receipts (Webhook)`.
    pub(crate) fn title(&self) -> String {
        let mut title = self.file.clone();
        if !self.workflow.is_empty() {
            title = format!("{title}: {}", self.workflow);
        }
        printable(&match (&self.trigger, &self.reach) {
            (Some(trigger), Some(node)) => format!("{title} ({trigger} → {node})"),
            (Some(trigger), None) => format!("{title} ({trigger})"),
            (None, _) => title,
        })
    }
}

/// All drills of one command.
#[derive(Debug, Default)]
pub(crate) struct DrillSet {
    /// The worst first.
    drills: Vec<(Subject, DrillOutcome)>,
    /// What needs no drill of its own, each with the reason.
    pub(crate) skipped: Vec<(Subject, String)>,
}

impl DrillSet {
    /// Adds a drill by its harm: duplicates of money, of messages and of records, then what is unproven, lost and safe.
    pub(crate) fn add(&mut self, subject: Subject, mut outcome: DrillOutcome) {
        // A doubt that was added after the drill has had all runs judged again.
        mark_accepted(&mut outcome);
        self.drills.push((subject, outcome));
        self.sort();
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.drills.extend(other.drills);
        self.skipped.extend(other.skipped);
        self.sort();
    }

    fn sort(&mut self) {
        self.drills.sort_by_cached_key(|(_, outcome)| {
            let worst = findings(outcome).first().map(|finding| finding.category);
            let failed = outcome.results.iter().filter(|result| result.verdict().is_failure());
            (outcome.verdict(), worst, std::cmp::Reverse(failed.count()))
        });
    }

    pub(crate) fn drills(&self) -> &[(Subject, DrillOutcome)] {
        &self.drills
    }

    pub(crate) fn verdict(&self) -> Verdict {
        self.drills.first().map_or(Verdict::Safe, |(_, worst)| worst.verdict())
    }

    /// Returns the accepted names that any drill has found.
    pub(crate) fn accepted_names(&self) -> Vec<String> {
        distinct(self.drills.iter().flat_map(|(_, outcome)| accepted_names(outcome)))
    }

    /// Lets the first drill report those of these accepted names that no drill has found.
    pub(crate) fn note_unmatched(&mut self, accepted: impl Iterator<Item = String>) {
        let found: Vec<_> = self
            .drills
            .iter()
            .flat_map(|(_, outcome)| found_names(outcome))
            .collect();
        if let Some((_, first)) = self.drills.first_mut() {
            first.unmatched = distinct(accepted.filter(|name| !found.contains(name)));
        }
    }

    /// Returns how the command exits.
    pub(crate) fn exit(&self) -> Exit {
        let exits = self.drills.iter().map(|(_, outcome)| outcome.decision().exit);
        exits.min().unwrap_or(Exit::Success)
    }
}
