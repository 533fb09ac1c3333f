//! A literal or a bound parameter, reduced to its kind and a hash. The value itself is not kept.

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;

use serde_json::Value as Json;

/// How far from now a number may lie to be taken for a Unix time, in seconds.
const NEAR_NOW: f64 = 400.0 * DAY;
const DAY: f64 = 86_400.0;
/// The binary timestamps from 2016 to 2126, in microseconds since 2000.
const BINARY_TIMESTAMPS: std::ops::Range<i64> = 500_000_000_000_000..4_000_000_000_000_000;

/// The ids of PostgreSQL's types, from `pg_type.dat`.
mod oid {
    pub(super) const BOOL: u32 = 16;
    pub(super) const BYTEA: u32 = 17;
    pub(super) const INT8: u32 = 20;
    pub(super) const INT2: u32 = 21;
    pub(super) const INT4: u32 = 23;
    pub(super) const FLOAT4: u32 = 700;
    pub(super) const FLOAT8: u32 = 701;
    pub(super) const DATE: u32 = 1082;
    pub(super) const TIME: u32 = 1083;
    pub(super) const TIMESTAMP: u32 = 1114;
    pub(super) const TIMESTAMPTZ: u32 = 1184;
    pub(super) const TIMETZ: u32 = 1266;
    pub(super) const UUID: u32 = 2950;
    pub(super) const JSONB: u32 = 3802;
}

/// A value in a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum SqlValue {
    Null,
    /// A date or a time. Each try may write another, so all are equal.
    Time,
    /// A number, or what may hold numbers, such as an array.
    Number(u64),
    /// A JSON object, with the hash of its numbers and of the lengths of its arrays.
    Object(u64),
    Text(u64),
    /// A parameter beyond the part of its message that is read.
    Unseen,
}

impl SqlValue {
    /// Reads a literal, or a parameter in text format.
    pub(super) fn from_text(text: &str) -> Self {
        let text = text.trim();
        if let Some(number) = text.parse::<f64>().ok().filter(|number| number.is_finite()) {
            return match text.parse::<i128>() {
                _ if is_unix_time(number) => Self::Time,
                Ok(whole) => Self::Number(digest(whole.to_string())),
                Err(_) => Self::Number(digest(number.to_string())),
            };
        }
        if text.starts_with(['{', '[']) {
            return match serde_json::from_str(text) {
                Ok(json @ Json::Object(_)) => Self::Object(numbers_in(&json).unwrap_or_default()),
                Ok(json) => Self::Number(numbers_in(&json).unwrap_or_default()),
                Err(_) => Self::Number(digest(text)),
            };
        }
        match text.as_bytes() {
            [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _]
            | [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _, b' ' | b'T', ..] => Self::Time,
            _ => Self::Text(digest(text)),
        }
    }

    /// Reads a parameter in binary format. `type_id` is 0 if neither side has named the type.
    pub(super) fn from_binary(bytes: &[u8], type_id: u32) -> Self {
        let known = match type_id {
            oid::INT2 => bytes.try_into().ok().map(|b| i16::from_be_bytes(b).to_string()),
            oid::INT4 => bytes.try_into().ok().map(|b| i32::from_be_bytes(b).to_string()),
            oid::INT8 => bytes.try_into().ok().map(|b| i64::from_be_bytes(b).to_string()),
            oid::FLOAT4 => bytes.try_into().ok().map(|b| f32::from_be_bytes(b).to_string()),
            oid::FLOAT8 => bytes.try_into().ok().map(|b| f64::from_be_bytes(b).to_string()),
            // The first byte is the version of the format.
            oid::JSONB => bytes.get(1..).map(|json| String::from_utf8_lossy(json).into_owned()),
            oid::DATE | oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ => return Self::Time,
            oid::BOOL | oid::BYTEA | oid::UUID => return Self::Text(digest(bytes)),
            _ => None,
        };
        // Texts and enums are sent as they are. Other types have zeros or other control characters.
        let is_control = |c: char| c.is_control() && !c.is_whitespace();
        let text = std::str::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains(is_control));
        let is_timestamp = |bytes| BINARY_TIMESTAMPS.contains(&i64::from_be_bytes(bytes));
        match known.as_deref().or(text) {
            Some(text) => Self::from_text(text),
            None if bytes.try_into().is_ok_and(is_timestamp) => Self::Time,
            None => Self::Number(digest(bytes)),
        }
    }

    pub(super) fn is_zero(self) -> bool {
        self == Self::from_text("0")
    }
}

/// Hashes with a key that only this process knows, because a plain hash of a small number would give the number away.
pub(super) fn digest(value: impl Hash) -> u64 {
    static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    KEY.hash_one(value)
}

/// Returns whether a number is about now, in seconds or in a smaller unit.
fn is_unix_time(number: f64) -> bool {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
    [1.0, 1e3, 1e6, 1e9]
        .iter()
        .any(|unit| (number / unit - now).abs() < NEAR_NOW)
}

/// Hashes the numbers of a JSON value and the lengths of its arrays; none if it has neither.
fn numbers_in(json: &Json) -> Option<u64> {
    let number = |text: &str| match SqlValue::from_text(text) {
        SqlValue::Number(hash) => Some(hash),
        _ => None,
    };
    match json {
        Json::Number(value) => number(&value.to_string()),
        Json::String(text) if text.parse::<f64>().is_ok() => number(text),
        Json::Array(items) => Some(digest(items.iter().map(numbers_in).collect::<Vec<_>>())),
        // The order of the members means nothing.
        Json::Object(members) => members
            .iter()
            .filter_map(|(name, value)| Some(digest((name, numbers_in(value)?))))
            .reduce(u64::wrapping_add),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{SqlValue, oid};

    #[test]
    fn a_number_is_the_same_in_every_format() {
        let seventy = SqlValue::from_text("70");
        assert!(matches!(seventy, SqlValue::Number(_)));
        assert_eq!(SqlValue::from_text("70.00"), seventy);
        assert_eq!(SqlValue::from_binary(&70_i16.to_be_bytes(), oid::INT2), seventy);
        assert_eq!(SqlValue::from_binary(&70_i64.to_be_bytes(), oid::INT8), seventy);
        assert_eq!(SqlValue::from_binary(&70_f64.to_be_bytes(), oid::FLOAT8), seventy);
        assert_ne!(SqlValue::from_text("130"), seventy);
        assert!(matches!(SqlValue::from_text("500000000"), SqlValue::Number(_)));
        assert!(matches!(SqlValue::from_binary(&[0, 0, 0, 70], 0), SqlValue::Number(_)));
        assert!(matches!(SqlValue::from_binary(b"paid", 25), SqlValue::Text(_)));
    }

    #[test]
    fn all_times_are_equal() {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap();
        for time in [
            SqlValue::from_text("2031-01-02 03:04:05.678+00"),
            SqlValue::from_text("2031-01-02"),
            SqlValue::from_text(&now.as_secs_f64().to_string()),
            SqlValue::from_text(&now.as_millis().to_string()),
            SqlValue::from_binary(&7_i64.to_be_bytes(), oid::TIMESTAMPTZ),
            SqlValue::from_binary(&852_000_000_000_000_i64.to_be_bytes(), 0),
        ] {
            assert_eq!(time, SqlValue::Time);
        }
    }

    #[test]
    fn only_the_numbers_and_lengths_of_json_count() {
        let first = SqlValue::from_text(r#"{"credits": 70, "log": ["a"], "seen": "2031-01-02T03:04:05Z"}"#);
        let same = br#" {"seen": "2031-01-02T03:04:06Z", "log": ["b"], "credits": 70}"#;
        assert_eq!(SqlValue::from_binary(same, oid::JSONB), first);
        assert_ne!(SqlValue::from_text(r#"{"credits": 130, "log": ["a"]}"#), first);
        assert_ne!(SqlValue::from_text(r#"{"credits": 70, "log": ["a", "a"]}"#), first);
    }
}
