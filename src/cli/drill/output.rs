//! The reports and the exit code of `ackdrop drill`.

use std::path::Path;

use super::arguments::Drill;
use crate::cli::assert::junit::{self, Case};
use crate::cli::{CommandError, CommandOutcome, Console};
use crate::drill::{DrillSet, Verdict, report};

type Render = fn(&DrillSet) -> String;

impl Drill {
    /// Fails before any run if a report has no place.
    pub(super) fn check_outputs(&self) -> Result<(), CommandError> {
        let mut files = [&self.html, &self.badge, &self.junit, &self.markdown]
            .into_iter()
            .flatten();
        files.try_for_each(|file| check_folder(file))
    }

    /// Writes all reports. It does so also if a drill could not run, so that no earlier report stays in their place.
    pub(super) fn conclude(
        &self,
        set: &DrillSet,
        of_files: bool,
        console: &mut Console<'_>,
    ) -> Result<CommandOutcome, CommandError> {
        let only = set
            .drills()
            .first()
            .filter(|_| set.drills().len() == 1)
            .map(|(_, outcome)| outcome);
        let error = only.and_then(|outcome| outcome.error());
        match only {
            Some(outcome) if self.target.json && !of_files => writeln!(console.out, "{}", report::json(outcome))?,
            _ if self.target.json => writeln!(console.out, "{}", report::set::json(set))?,
            _ if error.is_none() => write!(console.out, "{}", report::set::text(set, console.color))?,
            _ => {}
        }
        if let Some(file) = &self.html {
            write(file, &report::set::html(set))?;
            writeln!(console.err, "Report:  {}", file.display())?;
        }
        let others: [(_, Render); 3] = [
            (&self.badge, report::set::badge),
            (&self.junit, junit),
            (&self.markdown, report::markdown),
        ];
        for (file, render) in others {
            file.iter().try_for_each(|file| write(file, &render(set)))?;
        }
        console.out.flush()?;
        match error {
            Some(text) => Err(CommandError::Usage(text.to_owned())),
            None if set.has_failure() => Ok(CommandOutcome::Failure),
            None if set.verdict() == Verdict::Inconclusive => {
                Err(CommandError::Usage("the drill is inconclusive".to_owned()))
            }
            None => Ok(CommandOutcome::Success),
        }
    }
}

/// Renders a suite for each drill, and one for what was skipped.
fn junit(set: &DrillSet) -> String {
    let is_alone = set.drills().len() == 1;
    let drilled = set.drills().iter().map(|(subject, outcome)| {
        let cases = report::test_cases(outcome)
            .into_iter()
            .map(|(name, wrong)| Case { name, wrong });
        (
            if is_alone {
                "ackdrop drill".to_owned()
            } else {
                subject.title()
            },
            cases.collect(),
        )
    });
    let skipped = set.skipped.iter().map(|(subject, why)| Case {
        name: subject.title(),
        wrong: Some(("skipped", why.clone(), why.clone())),
    });
    let skipped = (!is_alone && !set.skipped.is_empty()).then(|| ("skipped".to_owned(), skipped.collect()));
    let suites: Vec<(String, Vec<Case>)> = drilled.chain(skipped).collect();
    junit::render_all(
        &suites
            .iter()
            .map(|(name, cases)| (name.as_str(), &cases[..]))
            .collect::<Vec<_>>(),
        "0",
    )
}

pub(super) fn check_folder(file: &Path) -> Result<(), CommandError> {
    junit::check_folder(file).map_err(|error| cannot_write(file, &error))
}

pub(super) fn write(file: &Path, text: &str) -> Result<(), CommandError> {
    junit::write(file, text).map_err(|error| cannot_write(file, &error))
}

fn cannot_write(file: &Path, error: &std::io::Error) -> CommandError {
    CommandError::Usage(format!("cannot write {}: {error}", file.display()))
}
