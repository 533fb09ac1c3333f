//! The report of earlier releases, and its forms.

use std::sync::Arc;

use serde_json::Value;

use super::Drill;
use super::calls::Calls;
use super::cell::{Cell, CellName, Fault};
use super::trigger::UsedN8n;
use crate::drill::findings::{Finding, findings};
use crate::drill::observed::Run;
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::report;
use crate::drill::report::summary;
use crate::drill::verdict::{ScenarioResult, Verdict};
use crate::n8n::drill::runtime_of;

/// The result of a drill.
#[derive(Clone, Debug)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Report {
    /// What people call one event, such as `order`.
    pub event: String,
    /// The calls of the normal run.
    pub calls: Calls,
    /// The names of the calls.
    pub names: Vec<CallName>,
    /// Whether all cells are wanted, and not only some.
    pub is_whole: bool,
    /// The cells that were run.
    pub cells: Vec<Cell>,
    /// The cells that were not run, because the drill was stopped.
    pub not_tried: Vec<CellName>,
    /// The arguments that name the suite and the workflow, to repeat a cell.
    pub target: String,
    /// The number of calls that were left out because others made them.
    pub others: usize,
    /// The day of the drill.
    pub date: String,
    /// The n8n that ran the workflow, if the drill started one.
    pub n8n: Option<UsedN8n>,
}

/// Why a call happened too often, and what to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason {
    /// What happened.
    pub why: String,
    /// What to change.
    pub change: String,
}

impl Report {
    pub(super) fn of(outcome: DrillOutcome, drill: &Drill) -> Self {
        Self {
            event: outcome.event.clone(),
            names: outcome.names.clone(),
            is_whole: drill.only.is_empty(),
            cells: outcome
                .results
                .iter()
                .enumerate()
                .filter_map(|(run, result)| Cell::of(run, result))
                .collect(),
            not_tried: outcome.pending.iter().filter_map(|name| CellName::of(*name)).collect(),
            target: outcome.arguments.clone(),
            others: outcome.others,
            date: outcome.date.clone(),
            n8n: drill.trigger.used_n8n(),
            calls: Calls::of(outcome),
        }
    }

    /// Returns the outcome that the fields stand for. A cell that no drill has judged is judged by its timeline.
    fn outcome(&self) -> DrillOutcome {
        let mut outcome = self.calls.outcome.as_deref().cloned().unwrap_or_else(|| DrillOutcome {
            baseline: Arc::clone(self.calls.baseline()),
            ..DrillOutcome::default()
        });
        let is_kept = |result: &ScenarioResult| {
            CellName::of(result.name).is_none_or(|name| self.cell(name.call, name.fault).is_some())
        };
        outcome.results.retain(is_kept);
        for cell in &self.cells {
            if outcome.result(cell.name.scenario()).is_none() {
                outcome.add(self.judge(cell));
            }
        }
        outcome.target.runtime = self.n8n.as_ref().map(|n8n| runtime_of(&n8n.version, &n8n.changes));
        DrillOutcome {
            event: self.event.clone(),
            names: self.names.clone(),
            is_whole: self.is_whole,
            pending: self.not_tried.iter().map(|name| name.scenario()).collect(),
            arguments: self.target.clone(),
            others: self.others,
            date: self.date.clone(),
            ..outcome
        }
    }

    fn judge(&self, cell: &Cell) -> ScenarioResult {
        let run = Run {
            id: self.calls.run_id(&cell.timeline),
            ..cell.to_run()
        };
        ScenarioResult::new(self.calls.baseline(), cell.name.scenario(), run)
    }

    /// Returns the number of cells in which something happened too often.
    #[must_use]
    pub fn failed(&self) -> usize {
        self.cells.iter().filter(|cell| cell.failed()).count()
    }

    /// Returns whether every fault met its call. Otherwise nothing is proven about these cells.
    #[must_use]
    pub fn all_met(&self) -> bool {
        self.not_tried.is_empty() && self.cells.iter().all(|cell| cell.met)
    }

    /// Returns the faults that some call met, in the order of the columns.
    #[must_use]
    pub fn columns(&self) -> Vec<Fault> {
        let is_there = |fault: &Fault| self.cells.iter().any(|cell| cell.name.fault == *fault);
        Fault::OF_CALLS.into_iter().filter(is_there).collect()
    }

    /// Returns a cell, if it was run.
    #[must_use]
    pub fn cell(&self, call: Option<usize>, fault: Fault) -> Option<&Cell> {
        self.cells.iter().find(|cell| cell.name == CellName { call, fault })
    }

    /// Returns what is done by a call, with its number if another call does the same: `charged`, `call 2 mailed`.
    #[must_use]
    pub fn done(&self, call: usize) -> String {
        let done = &self.names[call].done;
        if self.names.iter().filter(|name| name.done == *done).count() > 1 {
            format!("call {} {done}", call + 1)
        } else {
            done.clone()
        }
    }

    /// Returns the command that repeats a cell.
    #[must_use]
    pub fn repeat(&self, name: CellName) -> String {
        format!("ackdrop drill --only {name} {}", self.target)
    }

    /// Returns what can happen too often to one event: `charged twice`, `emailed three times`.
    #[must_use]
    pub fn too_often(&self) -> Vec<String> {
        summary::too_often(&self.outcome(), |_| true)
    }

    /// Returns the sentence that says it all.
    #[must_use]
    pub fn sentence(&self) -> String {
        summary::sentence(&self.outcome())
    }

    /// Returns what the number in a cell means, in a few words.
    #[must_use]
    pub fn note(&self, cell: &Cell) -> String {
        let outcome = self.outcome();
        let result = outcome
            .result(cell.name.scenario())
            .cloned()
            .unwrap_or_else(|| self.judge(cell));
        summary::note(&outcome, &result)
    }

    /// Returns the reason for each call that happened too often, by the number of the call.
    #[must_use]
    pub fn reasons(&self) -> Vec<(usize, Reason)> {
        let findings = findings(&self.outcome());
        let of_call = |call: usize| Some((call, reason(&findings, |finding| finding.calls.contains(&call))?));
        (0..self.names.len()).filter_map(of_call).collect()
    }

    /// Returns why a cell failed.
    #[must_use]
    pub fn reason_of(&self, cell: &Cell) -> Option<Reason> {
        reason(&findings(&self.outcome()), |finding| {
            finding.scenarios.contains(&cell.name.scenario())
        })
    }
}

fn reason(findings: &[Finding], is_wanted: impl Fn(&Finding) -> bool) -> Option<Reason> {
    let found = findings
        .iter()
        .find(|finding| finding.verdict == Verdict::Duplicate && is_wanted(finding))?;
    Some(Reason {
        why: found.advice.why.clone(),
        change: found.advice.fix.clone(),
    })
}

/// Renders a report as text.
#[must_use]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub fn text(report: &Report, color: bool) -> String {
    report::text(&report.outcome(), color)
}

/// Renders a report as HTML.
#[must_use]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub fn html(report: &Report) -> String {
    report::html(&report.outcome())
}

/// Renders a report for machines.
#[must_use]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub fn json(report: &Report) -> Value {
    report::json(&report.outcome())
}

/// Draws what was found, in a few words.
#[must_use]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub fn badge(report: &Report) -> String {
    report::badge(&report.outcome())
}
