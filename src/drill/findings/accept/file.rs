//! The accept file: on each line a finding's name, and behind it the reason why it is accepted.

use super::entries_for;
use crate::drill::acceptance::{AcceptEntry, AcceptedEntries, NOT_REVIEWED};
use crate::drill::findings::Finding;
use crate::drill::wording::shortened;
use crate::input;
use crate::terminal::printable;

const HEADER: &str = "# Duplicates that do not fail `ackdrop drill --accept-file`. Each line has a finding's name, and then the reason.\n";

/// Returns the entries with their reasons.
///
/// # Errors
///
/// Names the first line that lacks a valid name or a reason.
pub(crate) fn parse(text: &str) -> Result<AcceptedEntries, String> {
    let mut reasons = AcceptedEntries::new();
    for (number, line) in input::lines(text) {
        let (name, reason) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let shown = || shortened(&printable(name), 80);
        let entry: AcceptEntry = name
            .parse()
            .map_err(|why| format!("line {number}: `{}` is no name: {why}", shown()))?;
        let reason = reason.trim_start().trim_start_matches('#').trim();
        if reason.is_empty() {
            return Err(format!(
                "line {number}: {} has no reason; write after the name why this duplicate is accepted",
                shown()
            ));
        }
        reasons.entry(entry).or_insert_with(|| reason.to_owned());
    }
    Ok(reasons)
}

/// Returns a valid file's text with lines for what it does not cover of these findings, and the number of those lines.
pub(crate) fn extended(text: &str, findings: &[Finding]) -> (String, usize) {
    let known = parse(text).unwrap_or_default();
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut text = match text {
        "" => HEADER.to_owned(),
        _ if text.ends_with(['\n', '\r']) => text.to_owned(),
        _ => format!("{text}{newline}"),
    };
    let mut occurrences: Vec<_> = findings
        .iter()
        .flat_map(|finding| finding.occurrences.clone())
        .collect();
    occurrences.retain(|occurrence| !known.keys().any(|entry| entry.covers(occurrence)));
    let entries = entries_for(&occurrences);
    for entry in &entries {
        let has_entry = |finding: &&Finding| finding.occurrences.iter().any(|one| entry.covers(one));
        let title = findings
            .iter()
            .find(has_entry)
            .map(|finding| printable(&finding.advice.title));
        text += &format!("{entry}  {NOT_REVIEWED}: {}.{newline}", title.unwrap_or_default());
    }
    (text, entries.len())
}
