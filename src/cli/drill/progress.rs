//! Shows how far a drill is: a bar on a terminal, and a line for each scenario anywhere else.

use std::io::{self, IsTerminal as _, Write};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio_util::sync::CancellationToken;

use crate::cli::serve::Signals;
use crate::cli::{CommandError, Console};
use crate::drill::outcome::DrillOutcome;
use crate::drill::report;
use crate::drill::runner::DrillStep;
use crate::drill::wording::counted;
use crate::terminal::printable;

/// The width of the bar, in columns.
const BAR: usize = 30;

/// Shows the steps of the drills, and stops them at a signal.
pub(super) struct Progress {
    pub(super) steps: UnboundedSender<DrillStep>,
    pub(super) stop: CancellationToken,
    received: UnboundedReceiver<DrillStep>,
    is_terminal: bool,
    outcome: DrillOutcome,
}

impl Progress {
    pub(super) fn new() -> Result<Self, CommandError> {
        let (steps, received) = unbounded_channel();
        let (mut signals, stop) = (Signals::new()?, CancellationToken::new());
        let at_signal = stop.clone();
        // A task of its own sees the signal however busy the drill is.
        tokio::spawn(async move {
            signals.next().await;
            at_signal.cancel();
        });
        Ok(Self {
            steps,
            stop,
            received,
            is_terminal: io::stderr().is_terminal(),
            outcome: DrillOutcome::default(),
        })
    }

    /// Does some work that a signal may end at any point.
    pub(super) async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        self.stop.run_until_cancelled(work).await
    }

    /// Runs drills to their end, and shows their steps if standard error is open. A signal cancels `stop`.
    pub(super) async fn follow<T>(&mut self, drills: impl Future<Output = T>, console: &mut Console<'_>) -> T {
        let mut drills = std::pin::pin!(drills);
        let result = loop {
            tokio::select! {
                biased;
                Some(step) = self.received.recv() => drop(self.show(step, console.err)),
                result = &mut drills => break result,
            }
        };
        while let Ok(step) = self.received.try_recv() {
            drop(self.show(step, console.err));
        }
        drop(self.clear(console.err));
        result
    }

    fn show(&mut self, step: DrillStep, err: &mut dyn Write) -> io::Result<()> {
        self.clear(err)?;
        let last = match step {
            DrillStep::Note(line) => return writeln!(err, "{}", printable(&line)),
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
                    match (&self.outcome.baseline.data, calls) {
                        (None, _) => format!("makes {}", counted(calls, "call")),
                        (Some(_), 0) => "changes your data".to_owned(),
                        (Some(_), _) => format!("makes {}, and your data is watched", counted(calls, "call")),
                    },
                    counted(pending, "scenario"),
                    estimate.as_secs().max(1),
                );
                writeln!(
                    err,
                    "It {calls}. Now {runs}, with something going wrong in each: about {seconds} s. Their results may add more. Ctrl+C ends it early."
                )?;
                String::new()
            }
            DrillStep::Done(result) => {
                // A later call can still count for this run, so only a duplicate is final.
                let note = match report::note(&self.outcome, &result) {
                    note if result.verdict().is_failure() => note,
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
    fn clear(&self, err: &mut dyn Write) -> io::Result<()> {
        if self.is_terminal {
            write!(err, "\r\u{1b}[K")
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{Console, DrillStep, Progress};

    #[tokio::test]
    async fn a_signal_stops_a_drill_that_is_too_busy_to_look_for_it() {
        let progress = Progress::new().unwrap();
        rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::TERM).unwrap();
        let stopped = tokio::time::timeout(std::time::Duration::from_secs(120), progress.stop.cancelled());
        stopped.await.expect("the signal is seen without a call of `follow`");
    }

    #[tokio::test]
    async fn a_note_is_shown_even_if_the_drills_end_right_after_it() {
        let (mut progress, mut err) = (Progress::new().unwrap(), Vec::new());
        let mut console = Console {
            out: &mut std::io::sink(),
            err: &mut err,
            input: &mut std::io::empty(),
            env: &BTreeMap::new(),
            color: false,
        };
        let steps = progress.steps.clone();
        let drills = async { drop(steps.send(DrillStep::Note("[2/2] b.json".to_owned()))) };
        progress.follow(drills, &mut console).await;
        assert!(String::from_utf8(err).unwrap().contains("[2/2] b.json\n"));
    }
}
