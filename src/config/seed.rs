//! The file with the objects that every scope starts with. The providers validate the objects.

use std::path::PathBuf;

use serde_json::Value;

use super::repeated_keys;
use crate::input;

/// The largest size of a seed file, in MiB.
const LARGEST_MIB: u64 = 16;

/// The path and the content of a seed file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedFile {
    /// The file's path, as the user gave it.
    pub path: PathBuf,
    /// The objects in the file.
    pub objects: Value,
}

impl SeedFile {
    /// Reads a seed, and returns it with the warnings for the user.
    pub(crate) fn read(name: &str) -> Result<(Self, Vec<String>), String> {
        let path = PathBuf::from(name);
        let text = input::read_file(&path, LARGEST_MIB).map_err(|error| error.to_string())?;
        let is_named = |form: &str| {
            path.extension()
                .is_some_and(|extension| extension.eq_ignore_ascii_case(form))
        };
        let parsed = if is_named("json") || (!is_named("toml") && text.trim_start().starts_with('{')) {
            repeated_keys::parse_merging(&text).map_err(|error| error.to_string())
        } else {
            // TOML forbids repeated keys, and its parser names them.
            let objects = toml::from_str(&text).map_err(|error| error.to_string().replace('\n', " "));
            objects.map(|objects| (objects, Vec::new()))
        };
        let in_file = |message: String| format!("{}: {message}", input::name(&path));
        let (objects, warnings) = parsed.map_err(in_file)?;
        let warnings = warnings.into_iter().map(in_file).collect();
        Ok((Self { path, objects }, warnings))
    }
}
