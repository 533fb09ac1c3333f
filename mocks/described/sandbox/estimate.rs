//! Estimates, before a call, what it will take. Any call that is not named here takes a small multiple of its arguments at most.

use minijinja::value::ValueKind;
use minijinja::{Error, Value};

use super::budget;
use super::size::{self, CONTAINER, ELEMENT};
use crate::mocks::described::value::members;

/// How much larger a text becomes when it is split into words or addresses.
const WORDS_FACTOR: usize = 8;
/// The width by which `indent` and `pprint` indent unless told otherwise.
const DEFAULT_INDENT: usize = 4;

/// Checks that the filter or function of this name can be called with these arguments. Returns about how many comparisons it makes.
pub(super) fn check_call(name: &str, arguments: &[Value]) -> Result<usize, Error> {
    let Some((input, rest)) = arguments.split_first() else {
        return Ok(0);
    };
    let comparisons = comparisons(name, input, rest)?;
    budget::check_comparisons(comparisons)?;
    budget::check_room(bytes(name, input, rest)?)?;
    Ok(comparisons)
}

/// Estimates the bytes of `left * right`.
pub(super) fn product(left: &Value, right: &Value) -> Result<usize, Error> {
    let (repeated, count) = if is_repeatable(left) {
        (left, right)
    } else {
        (right, left)
    };
    let once = match repeated.as_str() {
        Some(text) => text.len(),
        // Even an empty list is gone through each time.
        None if size::is_list(repeated) => size::of(repeated)?.bytes.saturating_sub(CONTAINER).max(1),
        None => 0,
    };
    Ok(once.saturating_mul(count.as_usize().unwrap_or(0)))
}

/// Estimates the bytes that the values of a JSON text take beyond the text itself.
pub(super) fn json_structure(text: &str) -> usize {
    let elements = memchr::memchr2_iter(b',', b':', text.as_bytes()).count();
    let containers = memchr::memchr2_iter(b'[', b'{', text.as_bytes()).count();
    // The parser's own values exist for a moment beside the final ones.
    3 * (elements * ELEMENT + containers * CONTAINER)
}

fn is_repeatable(value: &Value) -> bool {
    value.kind() == ValueKind::String || size::is_list(value)
}

/// Estimates the work of the calls that compare each part of their input with each part of an argument.
fn comparisons(name: &str, input: &Value, rest: &[Value]) -> Result<usize, Error> {
    let parts = match name {
        "select" | "reject" | "selectattr" | "rejectattr" | "trim" => input.len().unwrap_or(0),
        "sort" | "groupby" | "unique" => input.len().unwrap_or(0),
        "matches_search" => size::of(input)?.bytes,
        _ => return Ok(0),
    };
    Ok(parts.saturating_mul(total_bytes(rest)? / ELEMENT))
}

fn bytes(name: &str, input: &Value, rest: &[Value]) -> Result<usize, Error> {
    let first_argument = rest.first().cloned().unwrap_or_default();
    Ok(match name {
        "list" | "sort" | "unique" | "groupby" | "map" | "select" | "reject" | "selectattr" | "rejectattr" => {
            as_list(input)
        }
        "chain" | "zip" => {
            let elements = |list: &Value| list.len().unwrap_or(0).saturating_mul(ELEMENT);
            rest.iter().map(elements).fold(elements(input), usize::saturating_add)
        }
        "batch" | "slice" => as_list(input).saturating_add(largest_number(&[first_argument]).saturating_mul(CONTAINER)),
        "split" => match (input.as_str(), first_argument.as_str()) {
            (Some(text), Some(separator)) => text.matches(separator).count() * ELEMENT,
            (text, _) => text.unwrap_or_default().split_whitespace().count() * ELEMENT,
        },
        "lines" => input.as_str().unwrap_or_default().lines().count() * ELEMENT,
        "join" => {
            let separators = input.len().unwrap_or(0).saturating_mul(text_bytes(&first_argument)?);
            separators.saturating_add(as_list(input))
        }
        "replace" => {
            let replacement = text_bytes(&rest.get(1).cloned().unwrap_or_default())?;
            let occurrences = match (input.as_str(), first_argument.as_str()) {
                (Some(_), Some(searched)) if replacement <= searched.len() => 0,
                (Some(text), Some(searched)) => text.matches(searched).count(),
                _ => text_bytes(input)?,
            };
            occurrences.saturating_mul(replacement)
        }
        "indent" => {
            let lines = input.as_str().map_or(1, |text| text.split('\n').count());
            lines.saturating_mul(largest_number(rest).max(DEFAULT_INDENT))
        }
        "tojson" if !rest.is_empty() => indented(input, largest_number(rest))?,
        "pprint" | "debug" => indented(&[std::slice::from_ref(input), rest].concat().into(), DEFAULT_INDENT)?,
        "format" => formatted(input.as_str().unwrap_or_default(), total_bytes(rest)?),
        "fromjson" => json_structure(input.as_str().unwrap_or_default()),
        "addresses" | "matches_search" => size::of(input)?.bytes.saturating_mul(WORDS_FACTOR),
        _ => 0,
    })
}

/// Returns the bytes that a string takes as a list of its characters. A list is that large already.
fn as_list(value: &Value) -> usize {
    value.as_str().map_or(0, |text| text.len() * ELEMENT)
}

fn text_bytes(value: &Value) -> Result<usize, Error> {
    match value.as_str() {
        Some(text) => Ok(text.len()),
        None if value.is_undefined() => Ok(0),
        None => size::of(value).map(|size| size.bytes),
    }
}

fn total_bytes(values: &[Value]) -> Result<usize, Error> {
    let add = |sum: usize, value| Ok(sum.saturating_add(size::of(value)?.bytes));
    values.iter().try_fold(0, add)
}

/// Returns the largest number among arguments, whether they are given by position or by name.
fn largest_number(arguments: &[Value]) -> usize {
    let keywords = arguments.iter().filter(|argument| argument.is_kwargs());
    let all = (keywords.flat_map(members).map(|(_, value)| value)).chain(arguments.iter().cloned());
    all.filter_map(|value| value.as_usize()).max().unwrap_or(0)
}

/// Estimates a value that is written with one element on each line.
fn indented(value: &Value, width: usize) -> Result<usize, Error> {
    let size = size::of(value)?;
    let spaces = (size.bytes / ELEMENT).saturating_mul(size.depth.max(1));
    Ok(spaces.saturating_mul(width).saturating_add(size.bytes))
}

/// Estimates the result of a format such as `%-20s` or `%(name).2f`.
fn formatted(format: &str, argument_bytes: usize) -> usize {
    let of_field = |field: &str| {
        // A field with a name can repeat an argument.
        let (specification, repeated) = match field.strip_prefix('(') {
            Some(named) => (named.split_once(')').map_or("", |(_, rest)| rest), argument_bytes),
            None => (field, 0),
        };
        let before_type = specification.split(char::is_alphabetic).next().unwrap_or_default();
        let widths = before_type.split(|character: char| !character.is_ascii_digit());
        let widths = widths.filter_map(|digits| digits.parse().ok());
        widths.fold(repeated, usize::saturating_add)
    };
    let fields = format.split('%').skip(1);
    fields.map(of_field).fold(argument_bytes, usize::saturating_add)
}
