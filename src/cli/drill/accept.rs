//! The files in which a drill accepts known duplicates.

use std::path::{Path, PathBuf};

use super::arguments::Drill;
use super::output::{check_folder, write};
use crate::cli::{CommandError, Console};
use crate::drill::acceptance::AcceptedEntries;
use crate::drill::findings::accept::file;
use crate::drill::findings::findings;
use crate::drill::set::DrillSet;
use crate::drill::wording::counted;
use crate::input;

/// The largest accept file, in MiB.
const LARGEST_MIB: u64 = 16;

impl Drill {
    pub(super) fn accept_files(&self) -> impl Iterator<Item = &Path> {
        let files = self.spec.accept_file.iter().chain(&self.spec.write_accept_file);
        files.map(AsRef::as_ref)
    }

    /// Returns the accepted names with their reasons. Also checks the file to write, so that no drill is run in vain.
    pub(super) fn read_accepted(&self) -> Result<AcceptedEntries, CommandError> {
        if self.accept_files().any(|path| path == Path::new(input::STDIN)) {
            return Err(CommandError::Usage("an accept file must be a file, not `-`".to_owned()));
        }
        self.text_to_extend()?;
        let mut reasons: AcceptedEntries = self
            .spec
            .accept
            .iter()
            .map(|name| (name.clone(), String::new()))
            .collect();
        // One command may both read the file and create it.
        let is_to_be_created = |path: &PathBuf| Some(path) == self.spec.write_accept_file.as_ref() && !path.exists();
        if let Some(path) = self.spec.accept_file.as_ref().filter(|path| !is_to_be_created(path)) {
            reasons.extend(parse(path, &input::read_file(path, LARGEST_MIB)?)?);
        }
        Ok(reasons)
    }

    /// Adds the duplicates to the file of `--write-accept-file`. Its lines and comments stay.
    pub(super) fn write_accepted(&self, set: &DrillSet, console: &mut Console<'_>) -> Result<(), CommandError> {
        let Some(path) = &self.spec.write_accept_file else {
            return Ok(());
        };
        let all: Vec<_> = set.drills().iter().flat_map(|(_, outcome)| findings(outcome)).collect();
        let (text, added) = file::extended(&self.text_to_extend()?, &all);
        if added > 0 || !path.exists() {
            write(path, &text)?;
        }
        let advice = match added {
            0 => "",
            _ => " Write your reason after each one that you accept, remove the others, and drill with --accept-file.",
        };
        let added = counted(added, "name");
        console.say(&format!("Added {added} to {}.{advice}", path.display()));
        Ok(())
    }

    fn text_to_extend(&self) -> Result<String, CommandError> {
        match &self.spec.write_accept_file {
            Some(path) if path.is_file() || path.is_dir() => {
                let text = input::read_file(path, LARGEST_MIB)?;
                parse(path, &text).and(Ok(text))
            }
            Some(path) => check_folder(path).and(Ok(String::new())),
            None => Ok(String::new()),
        }
    }
}

fn parse(path: &Path, text: &str) -> Result<AcceptedEntries, CommandError> {
    file::parse(text).map_err(|why| CommandError::Usage(format!("{}, {why}", input::name(path))))
}
