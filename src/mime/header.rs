//! The header of a mail (RFC 5322, section 2.2). The parser accepts any input, however broken.

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

use mail_parser::MessageParser;
use memchr::{memchr, memchr_iter};

use crate::ledger::escape_non_utf8;

/// The number of header bytes that are read. Mail servers refuse longer headers (Postfix: 100 KB).
pub const MAX_HEADER_BYTES: usize = 256 << 10;

/// Returns the length of the header: up to and including the first empty line, or all.
#[must_use]
pub fn length(content: &[u8]) -> usize {
    let begins = std::iter::once(0).chain(memchr_iter(b'\n', content).map(|end| end + 1));
    for begin in begins {
        match &content[begin..] {
            [b'\n', ..] => return begin + 1,
            [b'\r', b'\n', ..] => return begin + 2,
            _ => {}
        }
    }
    content.len()
}

/// Iterates over the names and the raw values of a header. Values may still span several lines.
fn folded(header: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut rest = &header[..header.len().min(MAX_HEADER_BYTES)];
    std::iter::from_fn(move || {
        while !rest.is_empty() {
            let continues = |end: &usize| matches!(rest.get(end + 1), Some(b' ' | b'\t'));
            let end = memchr_iter(b'\n', rest).find(|end| !continues(end));
            let (field, after) = rest.split_at(end.map_or(rest.len(), |end| end + 1));
            rest = after;
            let colon = memchr(b':', field).filter(|_| !field.starts_with(b" ") && !field.starts_with(b"\t"));
            if let Some(colon) = colon {
                return Some((field[..colon].trim_ascii_end(), &field[colon + 1..]));
            }
        }
        None
    })
}

/// Joins the lines of a value into one.
fn unfolded(value: &[u8]) -> Cow<'_, [u8]> {
    let value = value.trim_ascii();
    if memchr(b'\n', value).is_none() {
        return Cow::Borrowed(value);
    }
    let lines: Vec<&[u8]> = value.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).collect();
    Cow::Owned(lines.join(&b' '))
}

/// Iterates over the names and values of a header, each value on one line.
pub fn fields(header: &[u8]) -> impl Iterator<Item = (String, String)> + '_ {
    folded(header).map(|(name, value)| {
        (
            escape_non_utf8(name).into_owned(),
            escape_non_utf8(&unfolded(value)).into_owned(),
        )
    })
}

/// Iterates over the values of a field as bytes, without decoding.
pub(crate) fn raw_values<'h>(header: &'h [u8], name: &'h str) -> impl Iterator<Item = Cow<'h, [u8]>> {
    let named = folded(header).filter(move |(field_name, _)| field_name.eq_ignore_ascii_case(name.as_bytes()));
    named.map(|(_, value)| unfolded(value))
}

/// Returns a value without its angle brackets, if it has any.
pub(crate) fn without_brackets(value: &[u8]) -> &[u8] {
    let mut value = value.trim_ascii();
    while let [b'<' | b'>', rest @ ..] | [rest @ .., b'<' | b'>'] = value {
        value = rest;
    }
    value.trim_ascii()
}

/// Returns all values of a field.
#[must_use]
pub fn values(header: &[u8], name: &str) -> Vec<String> {
    let text = |value: Cow<'_, [u8]>| escape_non_utf8(&value).into_owned();
    raw_values(header, name).map(text).collect()
}

/// Returns the decoded subject.
#[must_use]
pub fn subject(header: &[u8]) -> Option<String> {
    let value = raw_values(header, "subject").next()?;
    Some(decoded(&escape_non_utf8(&value)))
}

/// Decodes the encoded words in a header's value (RFC 2047).
#[must_use]
pub fn decoded(value: &str) -> String {
    if !value.contains("=?") {
        return value.to_owned();
    }
    if let Some(text) = super::strict::words(value.as_bytes()) {
        return text;
    }
    let header = format!("Subject: {value}\r\n\r\n");
    let parse = || {
        let message = MessageParser::default().parse_headers(header.as_bytes())?;
        message.subject().map(ToOwned::to_owned)
    };
    let decoded = catch_unwind(AssertUnwindSafe(parse));
    decoded.ok().flatten().unwrap_or_else(|| value.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_folded_or_not_and_end_at_the_empty_line() {
        let mail = b"Subject: one\r\n two\r\nX-A: 1\r\nx-a:2\r\n\r\nX-A: 3\r\n";
        let header = &mail[..length(mail)];
        assert_eq!(values(header, "subject"), ["one two"]);
        assert_eq!(values(header, "X-A"), ["1", "2"]);
        assert_eq!(length(b""), 0);
        assert_eq!(length(b"\r\nbody"), 2);
        assert_eq!(length(b"no end"), 6);
        assert_eq!(length(b"a: b\n\nbody"), 6);
        assert_eq!(values(b" folded\nno field\nX-A:\n 1\n\t2", "x-a"), ["1 2"]);
    }
}
