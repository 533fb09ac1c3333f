//! The words for a change to the application's data.

use std::time::Duration;

use super::data::name;
use crate::drill::verdict::data::{Difference, Field, Measure, Total};
use crate::drill::wording::{and, counted, shortened, time_span};
use crate::ledger::secrets;
use crate::terminal::printable;

/// The most columns of the terminal that a value takes.
const MAX_VALUE: usize = 40;

/// Writes a value of a field for a sentence, without a secret. A text stands in quotes.
pub(super) fn shown_value(field: &Field, value: &str, is_text: bool) -> String {
    in_words(value, &cleaned(field, value), is_text)
}

fn cleaned(field: &Field, value: &str) -> String {
    let column = field.column.rsplit('.').next().unwrap_or_default();
    printable(&secrets::clean_header(column, value)).to_string()
}

fn in_words(value: &str, text: &str, is_text: bool) -> String {
    match value {
        "NULL" => "empty".to_owned(),
        "{now}" => "the current time".to_owned(),
        _ if is_text => format!("\"{}\"", shortened(text, MAX_VALUE)),
        _ => shortened(text, MAX_VALUE),
    }
}

impl Difference {
    /// Says what the baseline does to its field, and what this run has done: `rises by 60`, `rises by 120`.
    pub(crate) fn changes(&self) -> [String; 2] {
        [(&self.baseline, &self.found), (&self.found, &self.baseline)].map(|(own, other)| {
            let parts: Vec<_> = self
                .parts(own, other)
                .into_iter()
                .map(|(verb, amount)| format!("{verb} {amount}"))
                .collect();
            match (parts.is_empty(), self.stage) {
                (false, _) => parts.join(" and "),
                (true, 0) => "does not change".to_owned(),
                // A later stage may have taken a change back.
                (true, _) => "ends as it began".to_owned(),
            }
        })
    }

    /// Says both at once: `users.credits rises by 120, not 60`.
    pub(crate) fn summary(&self) -> String {
        let ([usual, found], field) = (self.changes(), name(&self.field));
        match (
            &self.parts(&self.found, &self.baseline)[..],
            &self.parts(&self.baseline, &self.found)[..],
        ) {
            ([(verb, _)], [(same, amount)]) if verb == same => format!("{field} {found}, not {amount}"),
            _ => format!("{field} {found}, but without a fault it {usual}"),
        }
    }

    /// Returns the verbs and amounts of a change. Of values, it has only those that the other change lacks.
    fn parts(&self, own: &Total, other: &Total) -> Vec<(&'static str, String)> {
        let verbs = match self.measure {
            Measure::Value => {
                let values: Vec<_> = own
                    .values_beyond(other)
                    .map(|value| self.shown(value, own.values[value], other))
                    .collect();
                return Vec::from_iter((!values.is_empty()).then(|| ("becomes", and(&values))));
            }
            Measure::Count => ["gains", "loses"],
            Measure::Number | Measure::Shift => ["rises by", "falls by"],
            Measure::Time => ["moves forward by", "moves back by"],
        };
        let moves = verbs
            .into_iter()
            .zip([own.rise, own.fall])
            .filter(|(_, amount)| *amount > 0.0);
        moves.map(|(verb, amount)| (verb, self.amount(amount))).collect()
    }

    fn amount(&self, amount: f64) -> String {
        match self.measure {
            Measure::Count if self.field.column.is_empty() => counted(amount as usize, "row"),
            Measure::Count => counted(amount as usize, "item"),
            Measure::Time => {
                let unit = if amount < 2.0 * 86_400.0 { 3600.0 } else { 86_400.0 };
                time_span(Duration::from_secs_f64((amount / unit).round() * unit))
            }
            // Twelve digits, so that no rounding error of a float shows.
            _ => format!("{amount:.11e}").parse().unwrap_or(amount).to_string(),
        }
    }

    /// Writes a value. Of a long one, it keeps the part in which it begins to differ from the values of another change.
    fn shown(&self, value: &str, count: usize, other: &Total) -> String {
        let cleaned = |value: &str| cleaned(&self.field, value);
        let text = cleaned(value);
        let in_common = |other: &String| {
            text.chars()
                .zip(cleaned(other).chars())
                .take_while(|(a, b)| a == b)
                .count()
        };
        let text = match other.values.keys().map(in_common).max() {
            Some(common) if common > MAX_VALUE * 3 / 4 => ['…']
                .into_iter()
                .chain(text.chars().skip(common - MAX_VALUE / 4))
                .collect(),
            _ => text,
        };
        let shown = in_words(value, &text, true);
        if count > 1 {
            format!("{shown} ({count} times)")
        } else {
            shown
        }
    }
}
