//! The small parts of the report's sentences.

use std::time::Duration;

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// Returns how often, in words: `twice`, `three times`.
pub(crate) fn times(count: usize) -> String {
    match count {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        3 => "three times".to_owned(),
        _ => format!("{count} times"),
    }
}

/// Joins texts as in `a, b and c`. Of more than four, only the first three are named.
pub(crate) fn and(texts: &[String]) -> String {
    match texts {
        [] => String::new(),
        [one] => one.clone(),
        _ if texts.len() > 4 => format!("{} and {} more", texts[..3].join(", "), texts.len() - 3),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// Returns a number with its noun: `1 call`, `2 calls`.
pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns a time in its largest whole unit: `24 hours`, `7 days`.
pub(crate) fn time_span(time: Duration) -> String {
    let seconds = usize::try_from(time.as_secs()).unwrap_or(usize::MAX);
    let units = [(86_400, "day"), (3600, "hour"), (60, "minute")];
    let is_whole =
        |(size, _): &(usize, &str)| seconds % size == 0 && (seconds > *size || (seconds == *size && *size < 86_400));
    let (size, unit) = units.into_iter().find(is_whole).unwrap_or((1, "second"));
    counted(seconds / size, unit)
}

/// Collects texts in their order, each once.
pub(crate) fn distinct(texts: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut distinct = Vec::new();
    for text in texts {
        if !distinct.contains(&text) {
            distinct.push(text);
        }
    }
    distinct
}

/// Cuts a text to so many columns.
pub(crate) fn shortened(text: &str, columns: usize) -> String {
    if text.width() <= columns {
        return text.to_owned();
    }
    let mut used = 1;
    let fits = |c: &char| {
        used += c.width().unwrap_or_default();
        used <= columns
    };
    text.chars().take_while(fits).chain(['…']).collect()
}

/// Writes a user's name for something, such as a node, for a sentence.
pub(crate) fn in_quotes(name: &str) -> String {
    format!("\"{}\"", crate::terminal::printable(name))
}
