//! The accept file: on each line a finding's name, and behind it the reason why it is accepted.

use std::collections::BTreeMap;

use super::name::parse_name;
use crate::drill::findings::Finding;
use crate::drill::wording::shortened;
use crate::input;
use crate::terminal::printable;

const HEADER: &str = "# Duplicates that do not fail `ackdrop drill --accept-file`. Each line has a finding's name, and then the reason.\n";

/// Returns the reasons by name.
///
/// # Errors
///
/// Names the first line that lacks a valid name or a reason.
pub(crate) fn parse(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut reasons = BTreeMap::new();
    for (number, line) in input::lines(text) {
        let (name, reason) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let shown = || shortened(&printable(name), 80);
        let name = parse_name(name).map_err(|why| format!("line {number}: `{}` is no name: {why}", shown()))?;
        let reason = reason.trim_start().trim_start_matches('#').trim();
        if reason.is_empty() {
            return Err(format!(
                "line {number}: {} has no reason; write after the name why this duplicate is accepted",
                shown()
            ));
        }
        reasons.entry(name).or_insert_with(|| reason.to_owned());
    }
    Ok(reasons)
}

/// Returns a valid file's text with a line for each name of these findings that it lacks, and the number of those lines.
pub(crate) fn extended(text: &str, findings: &[Finding]) -> (String, usize) {
    let mut known = parse(text).unwrap_or_default();
    let before = known.len();
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut text = match text {
        "" => HEADER.to_owned(),
        _ if text.ends_with(['\n', '\r']) => text.to_owned(),
        _ => format!("{text}{newline}"),
    };
    for finding in findings {
        for name in &finding.names {
            if known.insert(name.clone(), String::new()).is_none() {
                let title = printable(&finding.advice.title);
                text.extend([name, "  Not reviewed yet: ", &title, ".", newline]);
            }
        }
    }
    (text, known.len() - before)
}
