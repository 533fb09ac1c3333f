//! A value of the application's data, without what differs from job to job anyway.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::drill::observed::{JobTrigger, Stage, TriggerKind};

/// A time that is this close to a clock is "now".
pub(super) const HOUR: f64 = 3600.0;
const DAY: f64 = 24.0 * HOUR;
/// A number that is this close to the clock, in seconds, milliseconds, microseconds or nanoseconds, is a time.
const TEN_YEARS: f64 = 3650.0 * DAY;
/// A shorter value of the setup occurs in other texts by chance.
const MIN_SETUP_VALUE: usize = 6;
pub(super) const RUN: &str = "{run}";
pub(super) const SETUP: &str = "{setup}";
/// What is left of any id after its prefix.
pub(super) const ID: &str = "_…";
/// What the id of an event begins with.
pub(super) const EVENT: &str = "evt_";
/// Stands for the type of any event of a checkout. Like an id, it only says which event has come.
const EVENT_TYPE: &str = "evt_type";

/// What the values of one run are compared with.
#[derive(Clone, Copy, Debug)]
pub(super) struct Context<'r> {
    pub(super) run: &'r str,
    pub(super) setup_values: &'r [String],
    pub(super) clocks: &'r [i64],
    /// The stages so far, which may have a clock of their own.
    pub(super) stages: &'r [Stage],
    pub(super) triggers: &'r [JobTrigger],
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value {
    Number(f64),
    /// With its Unix seconds, and whether it has no time of day.
    Time(f64, bool),
    Text(String),
}

impl Context<'_> {
    /// Reads a value. A key only tells rows apart, so it is no number.
    pub(super) fn value(&self, text: &str, is_key: bool) -> Value {
        match number(text) {
            _ if text == self.run => Value::Text(RUN.to_owned()),
            Some(_) if is_key => Value::Text("{key}".to_owned()),
            Some(number) => {
                let mut units = [1.0, 1e3, 1e6, 1e9].into_iter().map(|unit| number / unit);
                let seconds = units.find(|seconds| (seconds - self.start()).abs() < TEN_YEARS);
                seconds.map_or(Value::Number(number), |seconds| Value::Time(seconds, false))
            }
            None => time(text).unwrap_or_else(|| Value::Text(self.normalised(text))),
        }
    }

    /// Returns a text with placeholders for the job's number, the values of its setup, the types of its events and the ids of Stripe's objects.
    pub(super) fn normalised(&self, text: &str) -> String {
        let values = self.setup_values.iter();
        let values = values.filter(|value| *value == text || value.len() >= MIN_SETUP_VALUE);
        let text = values.fold(text.to_owned(), |text, value| text.replace(value.as_str(), SETUP));
        let events = self
            .triggers
            .iter()
            .filter(|trigger| trigger.kind == TriggerKind::Event);
        let event = events
            .filter(|event| text.contains('.') && text.contains(&event.name))
            .max_by_key(|event| event.name.len());
        let text = event.map_or_else(|| text.clone(), |event| text.replace(&event.name, EVENT_TYPE));
        let words = text.split_inclusive(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let text: String = words.map(without_id).collect();
        match self.run {
            "" => text,
            run => text.replace(run, RUN),
        }
    }

    pub(super) fn start(&self) -> f64 {
        self.clocks.first().copied().unwrap_or_default() as f64
    }

    /// Returns whether a time is within so many seconds of a clock.
    pub(super) fn is_near_now(&self, seconds: f64, limit: f64) -> bool {
        let mut clocks = self
            .clocks
            .iter()
            .copied()
            .chain(self.stages.iter().filter_map(|stage| stage.clock));
        clocks.any(|clock| (seconds - clock as f64).abs() < limit)
    }

    pub(super) fn is_now(&self, seconds: f64, is_date: bool) -> bool {
        match is_date {
            true => self.is_near_now(seconds + DAY / 2.0, DAY / 2.0 + HOUR),
            false => self.is_near_now(seconds, HOUR),
        }
    }
}

/// Shortens an id such as `pi_3MtwBwLkdIwHu7ix` or `cs_test_a1B2…` to its prefix. The word may end with a separator.
fn without_id(word: &str) -> String {
    let (id, separator) = word.split_at(word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()).len());
    let is_random =
        |rest: &str| rest.len() >= 14 && rest.contains(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase());
    match id.rsplit_once('_') {
        Some((prefix, rest)) if is_random(rest) => format!("{prefix}{ID}{separator}"),
        _ => word.to_owned(),
    }
}

pub(super) fn number(text: &str) -> Option<f64> {
    // A hash such as `12345e6789` is no number, and databases write the exponent of a float with its sign.
    let is_plain =
        !text.contains(char::is_alphabetic) || text.contains("e-") || text.contains("e+") || text.contains('.');
    text.parse().ok().filter(|number: &f64| is_plain && number.is_finite())
}

/// Returns how far a number has moved. Whole numbers are exact, also where a float is not.
pub(super) fn distance(old: &str, new: &str) -> Option<f64> {
    let places = |text: &str| text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    let scale = places(old).max(places(new));
    let scaled = |text: &str| {
        format!("{}{}", text.replace('.', ""), "0".repeat(scale - places(text)))
            .parse::<i128>()
            .ok()
    };
    let exact = || Some(scaled(new)?.checked_sub(scaled(old)?)? as f64 / 10_f64.powi(scale.try_into().ok()?));
    exact().or_else(|| Some(number(new)? - number(old)?))
}

/// Reads a date or a time as databases write them. One without a zone is in UTC.
fn time(text: &str) -> Option<Value> {
    let (date, rest) = text
        .split_at_checked(10)
        .filter(|(date, _)| date.as_bytes()[4] == b'-')?;
    let rest = rest
        .trim_start_matches(['T', ' '])
        .trim_end_matches("UTC")
        .trim_end_matches('Z');
    let (clock, zone) = rest.split_at(rest.find(['+', '-']).unwrap_or(rest.len()));
    let clock = match clock.trim_end() {
        "" => "00:00:00".to_owned(),
        minutes if minutes.len() == 5 => format!("{minutes}:00"),
        clock => clock.to_owned(),
    };
    let zone = match zone.replace(':', "").split_at_checked(3) {
        Some((hours, minutes)) => format!("{hours}:{minutes:0<2}"),
        None => "Z".to_owned(),
    };
    let time = OffsetDateTime::parse(&format!("{date}T{clock}{zone}"), &Rfc3339).ok()?;
    Some(Value::Time(time.unix_timestamp() as f64, rest.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000;

    fn value(text: &str) -> Value {
        let context = Context {
            run: "315000001",
            setup_values: &["ann@example.com".to_owned()],
            clocks: &[NOW],
            stages: &[],
            triggers: &[],
        };
        context.value(text, false)
    }

    #[test]
    fn times_are_read_in_the_forms_that_databases_and_drivers_write() {
        let forms = "2027-01-15T08:00:00Z,2027-01-15 08:00:00+00,2027-01-15 09:30:00.25 +01:30,2027-01-15T03:00-0500,\
                     2027-01-15 08:00:00 UTC,1800000000,1800000000000,1800000000000000";
        for text in forms.split(',') {
            assert_eq!(value(text), Value::Time(NOW as f64, false), "{text}");
        }
        assert!(matches!(value("2027-01-15"), Value::Time(_, true)));
        assert!(matches!(value("2027-01-15 or so"), Value::Text(_)));
    }

    #[test]
    fn texts_lose_what_is_new_in_each_job() {
        let text = "u315000001, ann@example.com: cs_test_a1B2c3D4e5F6g7H8 is past_due_notification.";
        assert_eq!(
            value(text),
            Value::Text("u{run}, {setup}: cs_test_… is past_due_notification.".to_owned())
        );
        assert_eq!(value("315000001"), Value::Text(RUN.to_owned()));
        assert!(matches!(value("12345e6"), Value::Text(_)) && matches!(value("NaN"), Value::Text(_)));
    }

    #[test]
    fn a_small_move_of_a_large_number_is_exact() {
        assert_eq!(distance("90071992547409930000", "90071992547409930060"), Some(60.0));
        assert_eq!(distance("-0.5", "1000000000000.25"), Some(1_000_000_000_000.75));
        assert_eq!(distance("1e+21", "3e+21"), Some(2e21));
    }
}
