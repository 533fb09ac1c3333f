//! Keeps rules working that were written when the short form had neither quotes nor comments, and `;` ended every value.

use super::parse::{FIELDS, FIELDS_WITH_ALTERNATIVE};
use super::syntax::{self, Field};

/// Splits a line of a rule file into its rule and its comment.
///
/// A `#` within a free text, such as a subject, begins no comment if more fields follow it.
pub(super) fn split_comment(line: &str) -> (&str, &str) {
    let mut start = syntax::comment_start(line, 0);
    while holds_field(&line[start..]) {
        let next = syntax::comment_start(line, start + 1);
        let last = syntax::split(&line[..start])
            .ok()
            .and_then(|mut rule| rule.fields.pop());
        let is_in_text = last.is_some_and(|last| is_free_text(last.name)) && !line[..start].trim_end().ends_with(';');
        if !is_in_text || !syntax::split(&line[..next]).is_ok_and(|rule| are_valid(&rule.fields)) {
            break;
        }
        start = next;
    }
    line.split_at(start)
}

/// Returns whether a text has `; FIELD=` in it.
pub(super) fn holds_field(text: &str) -> bool {
    let mut names = text.split(';').skip(1).filter_map(|part| part.split_once('='));
    names.any(|(name, _)| FIELDS.contains(&name.trim()))
}

/// Returns the fields of a line in the former syntax that differ from today's. A line that was invalid then has none.
pub(super) fn other_fields<'t>(line: &'t str, today: &[Field<'_>]) -> Vec<Field<'t>> {
    let field = |part: &'t str| {
        let (name, value) = part.split_once('=')?;
        Some(Field {
            name: name.trim(),
            value: value.trim().to_owned(),
            is_quoted: false,
        })
    };
    let parts = line.split(';').skip(1).filter(|part| !part.trim().is_empty());
    let all: Option<Vec<_>> = parts.map(field).collect();
    let mut fields = all.filter(|all| are_valid(all)).unwrap_or_default();
    fields.retain(|own| {
        !today
            .iter()
            .any(|other| (own.name, &own.value) == (other.name, &other.value))
    });
    // Quotes or a comment made any other field invalid, or kept it from matching.
    if fields.iter().any(|field| !is_free_text(field.name)) {
        fields.clear();
    }
    fields
}

fn is_free_text(field: &str) -> bool {
    field == "body" || FIELDS_WITH_ALTERNATIVE.contains(&field)
}

/// Returns whether each field is known, and is given once.
fn are_valid(fields: &[Field<'_>]) -> bool {
    let is_first = |at: usize| fields[..at].iter().all(|earlier| earlier.name != fields[at].name);
    (0..fields.len()).all(|at| FIELDS.contains(&fields[at].name) && is_first(at))
}
