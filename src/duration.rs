//! Durations as users write them: `250ms`, `2s`, `5m`, `1h`, `7d`.

use std::time::Duration;

/// The longest allowed duration: a year.
const LONGEST: Duration = Duration::from_secs(365 * 24 * 3600);

/// Valid durations, for error texts.
pub const EXAMPLES: [&str; 4] = ["250ms", "2s", "5m", "1h"];

/// Parses a duration.
///
/// # Errors
///
/// Fails with the reason why the text is not a valid duration.
pub fn parse(text: &str) -> Result<Duration, &'static str> {
    let unit_start = text.find(|c: char| !c.is_ascii_digit());
    let (number, unit) = unit_start.map_or((text, ""), |at| text.split_at(at));
    let unit_millis: u64 = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return Err("is not a duration: a whole number and a unit"),
    };
    if number.is_empty() {
        return Err("is not a duration: a whole number and a unit");
    }
    let duration = number
        .parse::<u64>()
        .ok()
        .and_then(|number| number.checked_mul(unit_millis))
        .map(Duration::from_millis);
    match duration {
        Some(duration) if duration <= LONGEST => Ok(duration),
        _ => Err("is longer than a year"),
    }
}

/// Parses the value of a setting. The error repeats it, and gives examples.
pub(crate) fn parse_setting(text: &str) -> Result<Duration, String> {
    parse(text.trim()).map_err(|why| format!("`{text}` {why}, like {}", EXAMPLES.join(", ")))
}

/// Writes a duration as [`parse`] reads it, in days or hours if it is a whole number of those.
pub(crate) fn text(time: Duration) -> String {
    match (time.as_secs() / 3600, time.as_millis() % 3_600_000) {
        (hours @ 1.., 0) if hours % 24 == 0 => format!("{}d", hours / 24),
        (hours @ 1.., 0) => format!("{hours}h"),
        _ if time.subsec_millis() == 0 => format!("{}s", time.as_secs()),
        _ => format!("{}ms", time.as_millis()),
    }
}

/// A duration, or an optional one, as text for serde.
pub(crate) mod as_text {
    use std::time::Duration;

    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    pub(crate) fn serialize<T: Copy + Into<Option<Duration>>, S: Serializer>(
        time: &T,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        (*time).into().map(super::text).serialize(to)
    }

    pub(crate) fn deserialize<'d, T: From<Duration>, D: Deserializer<'d>>(from: D) -> Result<T, D::Error> {
        let time = super::parse_setting(&String::deserialize(from)?);
        time.map(T::from).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_read() {
        let millis = |text| parse(text).map(|length| length.as_millis());
        assert_eq!(millis("250ms"), Ok(250));
        assert_eq!(millis("2s"), Ok(2_000));
        assert_eq!(millis("5m"), Ok(300_000));
        assert_eq!(millis("1h"), Ok(3_600_000));
        assert_eq!(millis("7d"), Ok(604_800_000));
        assert_eq!(millis("8760h"), Ok(31_536_000_000));
    }

    #[test]
    fn anything_else_is_refused() {
        for text in [
            "",
            "2",
            "s",
            "-2s",
            "1.5s",
            "2 s",
            "2S",
            "2w",
            "8761h",
            "99999999999999999999h",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
