//! The functions and filters that templates and expressions have beside Jinja's own.

use std::collections::{BTreeMap, HashSet};

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, Value};
use sha2::Digest as _;

use super::value::{elements, members, number, seconds, text, time_at, time_in};
use super::{formats, mail, query};
use crate::ledger::rfc3339;

/// Adds all of them to an environment.
pub(super) fn add_to(environment: &mut Environment<'static>) {
    environment.add_function("letters", |count: usize| random(count, fastrand::alphanumeric));
    environment.add_function("digits", |count: usize| random(count, || fastrand::digit(10)));
    environment.add_function("hex", |count: usize| random(count, || fastrand::digit(16)));
    environment.add_function("uuid", uuid);
    macro_rules! add_both {
        ($($name:literal => $function:expr,)*) => {$(
            environment.add_function($name, $function);
            environment.add_filter($name, $function);
        )*};
    }
    add_both! {
        "merge" => merge,
        "pick" => |object: &Value, names: &Value| select(object, names, true),
        "omit" => |object: &Value, names: &Value| select(object, names, false),
        "as_list" => |value: &Value| Value::from(elements(value)),
        "fromjson" => from_json,
        "timestamp" => timestamp,
        "rfc3339" => |value: &Value| rfc3339(number(value).and_then(time_at)),
        "addresses" => mail::bare_addresses,
        "texts" => texts,
        "has_words" => has_words,
        "md5" => |value: &Value| hex(&md5::Md5::digest(text(value))),
        "sha256" => |value: &Value| hex(&sha2::Sha256::digest(text(value))),
        "is_uuid" => is_uuid,
        "matches_search" => query::matches_search,
        "parse_email" => formats::parse_email,
        "attributes_md5" => formats::attributes_md5,
    }
    environment.add_test("words_in", |wanted: &Value, whole: &Value| has_words(whole, wanted));
}

/// Returns an object with the fields of both. Those of the second win.
pub(super) fn merge(base: &Value, top: &Value) -> Value {
    let all: BTreeMap<_, _> = members(base).into_iter().chain(members(top)).collect();
    all.into()
}

fn select(object: &Value, names: &Value, is_wanted: bool) -> Value {
    let names: HashSet<_> = elements(names).iter().map(text).collect();
    let kept = members(object)
        .into_iter()
        .filter(|(name, _)| names.contains(name) == is_wanted);
    kept.collect::<BTreeMap<_, _>>().into()
}

fn from_json(value: &Value) -> Value {
    let parsed = value
        .as_str()
        .and_then(|text| serde_json::from_str::<serde_json::Value>(text).ok());
    parsed.map_or_else(|| value.clone(), Value::from_serialize)
}

fn timestamp(value: &Value) -> Result<Value, Error> {
    match number(value).or_else(|| time_in(value).map(seconds)) {
        Some(seconds) => Ok(seconds.into()),
        None if text(value).is_empty() => Ok(Value::UNDEFINED),
        None => Err(Error::new(ErrorKind::InvalidOperation, "the value is not a time")),
    }
}

fn texts(value: &Value) -> String {
    let inner = match value.kind() {
        ValueKind::Map => members(value).into_iter().map(|(_, inner)| inner).collect(),
        ValueKind::Seq | ValueKind::Iterable => elements(value),
        _ => return value.as_str().unwrap_or_default().to_owned(),
    };
    let all: Vec<_> = inner.iter().map(texts).filter(|text| !text.is_empty()).collect();
    all.join(" ")
}

fn has_words(whole: &Value, wanted: &Value) -> bool {
    let wanted = spaced_words(wanted);
    !wanted.trim().is_empty() && spaced_words(whole).contains(&wanted)
}

/// Returns the words of a value in lower case, with one space around each. Searching these takes linear time.
fn spaced_words(value: &Value) -> String {
    let text = text(value);
    let words = text
        .split(|c: char| !c.is_alphanumeric())
        .filter(|word| !word.is_empty());
    words.fold(" ".to_owned(), |all, word| all + &word.to_lowercase() + " ")
}

fn is_uuid(value: &Value) -> bool {
    value.as_str().is_some_and(crate::text::is_uuid)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns random characters. The first is no zero, so that digits can be a number.
fn random(count: usize, next: impl Fn() -> char) -> String {
    let mut all = std::iter::repeat_with(next).skip_while(|c| *c == '0');
    let mut text = all.by_ref().take(count.min(1_000)).collect();
    crate::store::add_digit(&mut text, 0);
    text
}

fn uuid() -> String {
    let bits = fastrand::u128(..) & !(0xf << 76) & !(0b11 << 62) | (4 << 76) | (0b10 << 62);
    let hex = format!("{bits:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}
