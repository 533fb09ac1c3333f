//! Decoders that fail where others drop what they do not understand.
//!
//! A lenient decoder skips an escape that is not finished, so `amount=9` and `amount=5` would look the same.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use memchr::{memchr, memchr_iter, memmem};

use super::charset;
use super::header::raw_values;
use super::parts::Part;

/// Base64 with or without padding, in which no bit is left over.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Returns the content of a part without its transfer encoding, or as it was sent if that is broken.
pub(crate) fn content<'m>(part: &Part<'m>) -> Cow<'m, [u8]> {
    let decoded = match part.encoding.as_str() {
        "base64" => base64(part.body),
        "quoted-printable" => quoted_printable(part.body),
        _ => None,
    };
    decoded.map_or(Cow::Borrowed(part.body), Cow::Owned)
}

/// Returns the file name or the field name of a part. If decoding it may have lost something, returns the header fields that contain it.
pub(crate) fn name<'p>(part: &Part<'_>, decoded: Option<&'p str>) -> Cow<'p, [u8]> {
    let Some(decoded) = decoded else {
        return Cow::Borrowed(b"");
    };
    // RFC 2231 marks a value with escapes by a star.
    let has_escapes = memmem::find(&part.fields, b"*=").is_some();
    let is_complete = |at: usize| part.fields.get(at + 1..at + 3).and_then(hex).is_some();
    let is_intact = !decoded.contains(char::REPLACEMENT_CHARACTER)
        && (!has_escapes || memchr_iter(b'%', &part.fields).all(is_complete))
        && words(&part.fields).is_some();
    if is_intact {
        return Cow::Borrowed(decoded.as_bytes());
    }
    let fields = ["content-type", "content-disposition"].map(|name| raw_values(&part.fields, name).next());
    Cow::Owned(fields.map(Option::unwrap_or_default).join(&b'\n'))
}

/// Decodes the encoded words in a header's value (RFC 2047). Returns `None` if one is broken, or if the result is not text.
pub(crate) fn words(value: &[u8]) -> Option<String> {
    let mut text = String::with_capacity(value.len());
    // Some clients split a character over two words. These are the bytes that wait for the next one.
    let mut pending = Vec::new();
    let (mut rest, mut follows_word) = (value, false);
    while let Some(begin) = memmem::find_iter(rest, b"=?").find(|at| begins_word(&rest[at + 2..])) {
        let between = &rest[..begin];
        if !follows_word || !between.trim_ascii().is_empty() {
            if !pending.is_empty() {
                return None;
            }
            text.push_str(str::from_utf8(between).ok()?);
        }
        let mut fields = rest[begin + 2..].splitn(3, |byte| *byte == b'?');
        let (name, encoding, after) = (fields.next()?, fields.next()?, fields.next()?);
        let (encoded, after) = after.split_at(memmem::find(after, b"?=")?);
        let bytes = match encoding {
            b"b" | b"B" => base64(encoded)?,
            _ => {
                let spaced = encoded.iter().map(|byte| if *byte == b'_' { b' ' } else { *byte });
                quoted_printable(&spaced.collect::<Vec<_>>())?
            }
        };
        pending.extend(bytes);
        // A language may follow the charset: `utf-8*en`.
        let name = str::from_utf8(name).ok()?.split('*').next()?;
        if let Some(decoded) = charset::to_utf8(name, &pending) {
            text.push_str(&decoded);
            pending.clear();
        }
        (rest, follows_word) = (&after[2..], true);
    }
    text.push_str(str::from_utf8(rest).ok()?);
    pending.is_empty().then_some(text)
}

/// Returns whether a charset and an encoding follow a `=?`. Without them it is plain text, as in `2+2=?`.
fn begins_word(after: &[u8]) -> bool {
    let name = after
        .iter()
        .take_while(|byte| byte.is_ascii_graphic() && **byte != b'?');
    matches!(after[name.count()..], [b'?', b'b' | b'B' | b'q' | b'Q', b'?', ..])
}

fn base64(text: &[u8]) -> Option<Vec<u8>> {
    let mut letters = text.to_vec();
    letters.retain(|byte| !byte.is_ascii_whitespace());
    BASE64.decode(letters).ok()
}

fn quoted_printable(text: &[u8]) -> Option<Vec<u8>> {
    let (mut decoded, mut rest) = (Vec::with_capacity(text.len()), text);
    while let Some(at) = memchr(b'=', rest) {
        decoded.extend_from_slice(&rest[..at]);
        rest = &rest[at + 1..];
        if let Some(byte) = rest.get(..2).and_then(hex) {
            decoded.push(byte);
            rest = &rest[2..];
            continue;
        }
        let blanks = rest.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        // A soft line break. The last one may have lost its line end to the boundary after it.
        rest = match &rest[blanks..] {
            [b'\r', b'\n', after @ ..] | [b'\n', after @ ..] | after @ [] => after,
            _ => return None,
        };
    }
    decoded.extend_from_slice(rest);
    Some(decoded)
}

/// Reads two hexadecimal digits.
fn hex(digits: &[u8]) -> Option<u8> {
    let digit = |index: usize| char::from(digits[index]).to_digit(16);
    u8::try_from(digit(0)? * 16 + digit(1)?).ok()
}

#[cfg(test)]
mod tests {
    use super::words;

    #[test]
    fn encoded_words_are_joined_even_in_the_middle_of_a_character() {
        for (value, text) in [
            ("plain", Some("plain")),
            ("2+2=? =?utf-8?q?=C3=BC?=", Some("2+2=? ü")),
            ("a =?utf-8?q?b_c?= d", Some("a b c d")),
            ("=?utf-8?q?Gr=C3?= =?UTF-8?B?vMOfZQ?=", Some("Grüße")),
            ("=?iso-8859-1*de?q?=FC?=\t=?utf-8?q?=C3=BC?=", Some("üü")),
            (
                "=?iso-2022-jp?B?GyRCTk4bKEI=?= =?iso-2022-jp?B?GyRCPH0bKEI=?=",
                Some("領収"),
            ),
            ("=?utf-8?q?=C3?= x =?utf-8?q?=BC?=", None),
            ("=?utf-8?q?amount=9?=", None),
            ("=?x-unknown?q?=A3?=", None),
        ] {
            assert_eq!(words(value.as_bytes()).as_deref(), text, "{value}");
        }
    }
}
