//! Shows how far a drill is: a bar on a terminal, and a line for each scenario anywhere else.

use std::io::{self, IsTerminal as _, Write};

use crate::drill::{DrillOutcome, DrillStep, Verdict, counted, report};

/// The width of the bar, in columns.
const BAR: usize = 30;

#[derive(Debug)]
pub(super) struct ProgressDisplay {
    is_terminal: bool,
    outcome: DrillOutcome,
}

impl ProgressDisplay {
    pub(super) fn new() -> Self {
        Self {
            is_terminal: io::stderr().is_terminal(),
            outcome: DrillOutcome::default(),
        }
    }

    pub(super) fn show(&mut self, step: DrillStep, err: &mut dyn Write) -> io::Result<()> {
        self.clear(err)?;
        let last = match step {
            DrillStep::Baseline => return writeln!(err, "Running it without faults, to see what it does…"),
            DrillStep::BaselineGrew => {
                return writeln!(
                    err,
                    "The run without faults has made further calls, so the drill begins again and waits longer."
                );
            }
            DrillStep::Planned { outcome, estimate } => {
                self.outcome = *outcome;
                let (calls, _, pending) = self.outcome.progress();
                let (calls, runs, seconds) = (
                    counted(calls, "call"),
                    counted(pending, "scenario"),
                    estimate.as_secs().max(1),
                );
                writeln!(
                    err,
                    "It makes {calls}. Now {runs}, with one thing going wrong in each: about {seconds} s. Ctrl+C ends it early."
                )?;
                String::new()
            }
            DrillStep::Done(result) => {
                // A later call can still count for this run, so only a duplicate is final.
                let note = match report::note(&self.outcome, &result) {
                    note if result.verdict() == Verdict::Duplicate => note,
                    note if note.is_empty() => "no duplicate so far".to_owned(),
                    note => format!("so far: {note}"),
                };
                let line = format!("{:<20} {note}", result.name.to_string());
                let name = result.name.to_string();
                self.outcome.add(*result);
                if self.is_terminal { name } else { line }
            }
            DrillStep::Confirming(name) => format!("{name} again, alone…"),
        };
        if self.is_terminal {
            let (_, done, pending) = self.outcome.progress();
            let filled = BAR * done / (done + pending).max(1);
            write!(
                err,
                "{}{} {done}/{} {last}",
                "█".repeat(filled),
                "░".repeat(BAR - filled),
                done + pending
            )?;
        } else if !last.is_empty() {
            writeln!(err, "  {last}")?;
        }
        err.flush()
    }

    /// Removes the bar.
    pub(super) fn clear(&self, err: &mut dyn Write) -> io::Result<()> {
        if self.is_terminal {
            write!(err, "\r\u{1b}[K")
        } else {
            Ok(())
        }
    }
}
