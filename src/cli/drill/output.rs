//! The reports and the exit code of `ackdrop drill`.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use clap::{Args as _, FromArgMatches as _};

use super::arguments::{Drill, Drilled};
use crate::cli::assert::junit::{self, Case};
use crate::cli::{CommandError, CommandOutcome, Console};
use crate::drill::outcome::{DrillOutcome, Exit};
use crate::drill::report;
use crate::drill::set::{DrillSet, Subject};
use crate::input;
use crate::ledger::secrets;
use crate::terminal::printable_lines;

type Render = fn(&DrillSet) -> String;

/// The flags that name a report's file.
const REPORT_FLAGS: [&str; 4] = ["--html", "--badge", "--junit", "--markdown"];

impl Drill {
    /// Writes all reports and decides the exit code. Every drill ends here, also one that could not run.
    pub(super) fn conclude(
        &self,
        result: Result<DrillSet, CommandError>,
        console: &mut Console<'_>,
    ) -> Result<CommandOutcome, CommandError> {
        let set = result.unwrap_or_else(|error| failed(&error.to_string()));
        let written = self.write_reports(&set, |_| true);
        let error = match set.drills() {
            [(_, only)] => only.error(),
            _ => None,
        };
        match self.print(&set, error.is_some(), console) {
            // A reader that has seen enough, as `head` does, changes no verdict.
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => return Err(error.into()),
            _ => {}
        }
        if let Some(text) = error {
            return Err(CommandError::Usage(text.to_owned()));
        }
        self.write_accepted(&set, console).and(written)?;
        if let Some(file) = &self.html {
            console.say(&format!("Report:  {}", file.display()));
        }
        match set.exit() {
            Exit::Failure => Ok(CommandOutcome::Failure),
            Exit::Inconclusive => Err(CommandError::Usage("the drill is inconclusive".to_owned())),
            Exit::Success => Ok(CommandOutcome::Success),
        }
    }

    /// Concludes a drill whose arguments were rejected. Only the flags for reports are read from them.
    pub(in crate::cli) fn conclude_rejected(arguments: &[OsString], error: &str, console: &mut Console<'_>) {
        let own = arguments.split(|argument| argument == "--").next().unwrap_or_default();
        let mut kept = vec![OsString::from("drill")];
        for (at, argument) in own.iter().enumerate() {
            let name = argument.to_string_lossy();
            let value = own
                .get(at + 1)
                .filter(|value| !value.to_string_lossy().starts_with('-'));
            match (name.split_once('='), value) {
                (Some((flag, _)), _) if REPORT_FLAGS.contains(&flag) => kept.push(argument.clone()),
                (None, Some(value)) if REPORT_FLAGS.contains(&&*name) => kept.extend([argument.clone(), value.clone()]),
                _ if name == "--json" => kept.push(argument.clone()),
                _ => {}
            }
        }
        let command = Self::augment_args(clap::Command::new("drill")).args_override_self(true);
        if let Ok(drill) = command
            .try_get_matches_from(kept)
            .and_then(|matches| Self::from_arg_matches(&matches))
        {
            // The caller prints the error.
            drop(drill.conclude(Err(CommandError::Usage(error.to_owned())), console));
        }
    }

    /// Replaces the reports of an earlier drill by ones that give this reason for having no result.
    ///
    /// # Errors
    ///
    /// Fails if a report has no place, so that no drill is run in vain.
    pub(super) fn replace_old_reports(&self, reason: &str) -> Result<(), CommandError> {
        // A pipe or a device would get two reports.
        let is_old_report = |file: &Path| file.is_file() && !file.starts_with("/dev") && !file.starts_with("/proc");
        self.write_reports(&failed(reason), is_old_report)
    }

    /// Writes the wanted files. If one fails, the others are still written.
    fn write_reports(&self, set: &DrillSet, is_wanted: fn(&Path) -> bool) -> Result<(), CommandError> {
        let reports: [(_, Render); 4] = [
            (&self.html, report::set::html),
            (&self.badge, report::set::badge),
            (&self.junit, junit),
            (&self.markdown, report::markdown),
        ];
        let mut result = Ok(());
        for (file, render) in reports {
            let Some(file) = file else { continue };
            let mut written = check_folder(file).and_then(|()| self.check_is_no_input(file));
            if written.is_ok() && is_wanted(file) {
                written = write(file, &render(set));
            }
            result = result.and(written);
        }
        result
    }

    /// Fails if a report would replace the user's own work, as in `--html workflow.json` with a forgotten file name. No report is JSON.
    fn check_is_no_input(&self, file: &Path) -> Result<(), CommandError> {
        if !file.is_file() || file.starts_with("/dev") {
            return Ok(());
        }
        let mut start = Vec::new();
        drop(File::open(file).and_then(|opened| opened.take(64).read_to_end(&mut start)));
        let is_json = matches!(start.iter().find(|byte| byte.is_ascii_graphic()), Some(b'{' | b'['));
        let mut inputs = self
            .spec
            .seed
            .iter()
            .map(Path::new)
            .chain(self.spec.provider.iter().map(AsRef::as_ref))
            .chain(self.spec.config.iter().map(Path::new))
            .chain(self.accept_files());
        let resolved = file.canonicalize().ok();
        if is_json || inputs.any(|input| input.canonicalize().ok() == resolved) {
            let name = input::name(file);
            return Err(CommandError::Usage(format!(
                "{name} is no earlier report, so it is not replaced; name another file"
            )));
        }
        Ok(())
    }

    fn print(&self, set: &DrillSet, has_error: bool, console: &mut Console<'_>) -> io::Result<()> {
        let is_of_files = matches!(self.drilled(), Ok(Drilled::File(_)));
        match set.drills() {
            [(_, only)] if self.target.json && !is_of_files => writeln!(console.out, "{}", report::json(only))?,
            _ if self.target.json => writeln!(console.out, "{}", report::set::json(set))?,
            _ if has_error => {}
            _ => write!(console.out, "{}", report::set::text(set, console.color))?,
        }
        console.out.flush()
    }
}

/// Returns the result of a drill that could not run.
fn failed(reason: &str) -> DrillSet {
    let mut set = DrillSet::default();
    set.add(
        Subject::default(),
        DrillOutcome::of_failure(&printable_lines(&secrets::clean(reason))),
    );
    set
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
            report::limits::as_lines(outcome),
        )
    });
    let skipped = set.skipped.iter().map(|(subject, why)| Case {
        name: subject.title(),
        wrong: Some(("skipped", why.clone(), why.clone())),
    });
    let skipped =
        (!is_alone && !set.skipped.is_empty()).then(|| ("skipped".to_owned(), skipped.collect(), String::new()));
    let suites: Vec<(String, Vec<Case>, String)> = drilled.chain(skipped).collect();
    junit::render_all(
        &suites
            .iter()
            .map(|(name, cases, limits)| (name.as_str(), &cases[..], limits.as_str()))
            .collect::<Vec<_>>(),
        "0",
    )
}

pub(super) fn check_folder(file: &Path) -> Result<(), CommandError> {
    crate::replace::check_folder(file).map_err(|error| cannot_write(file, &error))
}

pub(super) fn write(file: &Path, text: &str) -> Result<(), CommandError> {
    crate::replace::file(file, text.as_bytes()).map_err(|error| cannot_write(file, &error))
}

fn cannot_write(file: &Path, error: &io::Error) -> CommandError {
    CommandError::Usage(format!("cannot write {}: {error}", file.display()))
}
