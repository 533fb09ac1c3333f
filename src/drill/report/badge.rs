//! The result as a badge for a page or a shop.

use unicode_width::UnicodeWidthStr as _;

use super::summary::{runtime, sentence, too_often};
use super::{escaped, limits};
use crate::drill::findings::accept::accepted_names;
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::Verdict;
use crate::drill::wording::{and, shortened};

/// The height of a badge, and about how wide one character is in it.
const HEIGHT: u32 = 20;
const CHARACTER: f32 = 6.6;
/// The most columns of its text.
const MAX_TEXT: usize = 56;
const RED: &str = "#b3261e";
const AMBER: &str = "#8a5a00";
const GREY: &str = "#6b6b6b";
const GREEN: &str = "#2e7d32";

/// Draws what was found, in a few words.
pub(crate) fn badge(outcome: &DrillOutcome) -> String {
    with_accepted(outcome, accepted_names(outcome).len())
}

/// Does the same for the worst drill of a set that has so many accepted duplicates.
pub(super) fn with_accepted(outcome: &DrillOutcome, accepted: usize) -> String {
    let new = too_often(outcome, |one| !one.is_accepted);
    let is_changed = runtime(outcome).is_some_and(|(_, changes)| changes.iter().any(|change| change.may_be_guard));
    let (text, color) = match outcome.verdict() {
        Verdict::Duplicate if new.is_empty() => ("written twice".to_owned(), RED),
        Verdict::Duplicate => (shortened(&and(&new), MAX_TEXT), RED),
        Verdict::Diverged => ("data can diverge".to_owned(), RED),
        Verdict::Inconclusive => ("inconclusive".to_owned(), GREY),
        Verdict::Lost => (
            "work can be lost".to_owned(),
            if outcome.fails_on_lost { RED } else { AMBER },
        ),
        _ if !outcome.is_whole => ("not everything was tried".to_owned(), GREY),
        Verdict::Accepted => ("no new duplicate".to_owned(), if is_changed { GREY } else { AMBER }),
        _ if is_changed => ("nothing twice, in a changed workflow".to_owned(), GREY),
        Verdict::Review | Verdict::Safe => ("nothing happens twice".to_owned(), GREEN),
    };
    let text = match accepted {
        0 => text,
        count => format!("{text}, {count} accepted"),
    };
    let version = outcome
        .target
        .runtime
        .as_ref()
        .map(|runtime| format!(" {} {}.", runtime.name, runtime.version));
    let title = format!("{}{} {}", sentence(outcome), version.unwrap_or_default(), outcome.date);
    let title = match outcome.verdict() {
        Verdict::Accepted | Verdict::Review | Verdict::Safe => {
            format!("{title}. {}", limits::as_lines(outcome).replace('\n', " "))
        }
        _ => title,
    };
    let width = |text: &str| {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "a short text"
        )]
        let width = (text.width() as f32 * CHARACTER) as u32 + 14;
        width
    };
    let (left, right) = (width("ackdrop"), width(&text));
    let whole = left + right;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{whole}\" height=\"{HEIGHT}\" role=\"img\" aria-label=\"{title}\"><title>{title}</title>\
         <clipPath id=\"r\"><rect width=\"{whole}\" height=\"{HEIGHT}\" rx=\"3\"/></clipPath>\
         <g clip-path=\"url(#r)\"><path fill=\"#333\" d=\"M0 0h{left}v{HEIGHT}H0z\"/><path fill=\"{color}\" d=\"M{left} 0h{right}v{HEIGHT}H{left}z\"/></g>\
         <g fill=\"#fff\" font-family=\"Verdana,DejaVu Sans,sans-serif\" font-size=\"11\" text-anchor=\"middle\">\
         <text x=\"{}\" y=\"14\">ackdrop</text><text x=\"{}\" y=\"14\">{}</text></g></svg>\n",
        left / 2,
        left + right / 2,
        escaped(&text),
        title = escaped(&title),
    )
}
