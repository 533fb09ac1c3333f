//! Removes secrets from everything that is recorded, before it is stored.
//!
//! These are replaced: the API keys of well-known services (`sk_…`, `ghp_…`, `xoxb-…`), JSON web tokens, PEM private keys, card numbers
//! (13 to 19 digits that pass the Luhn check, grouped or not, also percent-encoded), passwords in URLs, the values of headers that carry
//! credentials, and the values of secret fields (`password`, `access_token`, `cvc`) in JSON, XML, forms, query strings and plain lines.
//! Each becomes a mark: `[secret:` and eight hex digits of a hash. Equal secrets have equal marks as long as the process runs.
//!
//! A text is not parsed as one format, because formats stand in one another: JSON in a form, XML in JSON. Instead each delimiter is looked
//! at, with the name before it.
//!
//! Every byte of every body passes through this module. So each position is read a bounded number of times, and a test checks that.

mod card;
mod field;
mod markup;
mod name;
mod url;

use std::borrow::Cow;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::sync::LazyLock;

use sha2::{Digest, Sha256};

/// Headers whose value is a credential, in addition to those that [`name::is_secret`] recognizes by name.
const HEADERS: [&str; 5] = [
    "authorization",
    "proxy-authorization",
    "cookie",
    "set-cookie",
    "stripe-signature",
];
/// How the API keys of well-known services begin, and how many letters, digits, `_` and `-` must follow at least.
#[rustfmt::skip]
const KEYS: [(&str, usize); 24] = [
    // Stripe
    ("sk_test_", 1), ("sk_live_", 1), ("rk_test_", 1), ("rk_live_", 1), ("whsec_", 1), ("ek_test_", 1), ("ek_live_", 1),
    // GitHub and GitLab
    ("ghp_", 20), ("gho_", 20), ("ghu_", 20), ("ghs_", 20), ("ghr_", 20), ("github_pat_", 20), ("glpat-", 20),
    // Slack
    ("xoxb-", 10), ("xoxp-", 10), ("xoxa-", 10), ("xoxe-", 10), ("xoxs-", 10), ("xapp-", 10),
    // AWS, Google, and OpenAI
    ("AKIA", 16), ("ASIA", 16), ("AIza", 30), ("sk-", 20),
];
/// The pairs of bytes at which [`secret_at`] can find something: each possible first byte has a bit, and so have the bytes that may follow it.
static BEGINNINGS: ([u32; 256], [u32; 256]) = {
    // Any byte may follow these. Card numbers begin with the digits.
    let (delimiters, any) = (b":=%<23456", 1);
    let others = ["eyJ", "-----BEGIN"];
    let (mut first, mut second) = ([0; 256], [any; 256]);
    let mut i = 0;
    while i < delimiters.len() {
        first[delimiters[i] as usize] = any;
        i += 1;
    }
    i = 0;
    while i < KEYS.len() + others.len() {
        let prefix = if i < KEYS.len() {
            KEYS[i].0
        } else {
            others[i - KEYS.len()]
        };
        first[prefix.as_bytes()[0] as usize] |= 2 << i;
        second[prefix.as_bytes()[1] as usize] |= 2 << i;
        i += 1;
    }
    (first, second)
};
/// The beginning of every mark.
const MARK: &str = "[secret:";

/// A random salt. Without it, anybody could find a card's security code by hashing all thousand values.
static SALT: LazyLock<[u8; 16]> = LazyLock::new(|| {
    // The standard library takes its random keys from the operating system.
    let random = || RandomState::new().hash_one(0).to_le_bytes();
    let mut salt = [0; 16];
    salt[..8].copy_from_slice(&random());
    salt[8..].copy_from_slice(&random());
    salt
});

/// Returns the mark that replaces a secret.
#[must_use]
pub fn mark(secret: &[u8]) -> String {
    let hash = Sha256::new().chain_update(*SALT).chain_update(secret).finalize();
    let number = u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]);
    format!("{MARK}{number:08x}]")
}

/// Returns the value of a header without secrets.
#[must_use]
pub fn clean_header<'a>(name: &str, value: &'a str) -> Cow<'a, str> {
    let is_token = name.len() > 6 && name.as_bytes()[name.len() - 6..].eq_ignore_ascii_case(b"-token");
    if !is_token && !HEADERS.iter().any(|h| name.eq_ignore_ascii_case(h)) && !name::is_secret(name.as_bytes()) {
        return clean(value);
    }
    let (scheme, secret) = value.split_at(field::scheme(value.as_bytes()));
    if secret.is_empty() || secret.starts_with(MARK) {
        return Cow::Borrowed(value);
    }
    Cow::Owned(format!("{scheme}{}", mark(secret.as_bytes())))
}

/// Returns the headers without secrets, one per line.
#[must_use]
pub fn clean_head(headers: &http::HeaderMap) -> String {
    let sizes = headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + 3);
    let mut head = String::with_capacity(sizes.sum());
    for (name, value) in headers {
        let value = String::from_utf8_lossy(value.as_bytes());
        for text in [name.as_str(), ": ", &clean_header(name.as_str(), &value), "\n"] {
            head.push_str(text);
        }
    }
    head
}

/// Returns a text without secrets. Borrows the text if it has none.
#[must_use]
pub fn clean(text: &str) -> Cow<'_, str> {
    clean_until(text, text.len())
}

/// How far behind a cut a secret may end. Its first part alone may not look like one.
pub(crate) const LOOKAHEAD: usize = 4_096;

/// Returns the first `max_bytes` as a text without secrets. A secret that the cut would divide is replaced as a whole.
pub(crate) fn clean_start(bytes: &[u8], max_bytes: usize) -> String {
    if max_bytes == 0 {
        return String::new();
    }
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(max_bytes.saturating_add(LOOKAHEAD))]);
    // A character that the cut divides is a replacement character here, and not in `text`.
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(max_bytes)]);
    let divided = if text.starts_with(&*start) {
        0
    } else {
        char::REPLACEMENT_CHARACTER.len_utf8()
    };
    clean_until(&text, start.len() - divided).into_owned()
}

/// Returns a text up to `end`, without the secrets that begin before it.
fn clean_until(text: &str, end: usize) -> Cow<'_, str> {
    let mut out: Option<String> = None;
    let mut copied = 0;
    for range in ranges(text).take_while(|range| range.start < end) {
        let out = out.get_or_insert_with(|| String::with_capacity(text.len()));
        out.push_str(&text[copied..range.start]);
        copied = range.end;
        out.push_str(&mark(text[range].as_bytes()));
    }
    match out {
        None => Cow::Borrowed(&text[..end]),
        Some(mut out) => {
            out.push_str(&text[copied.min(end)..end]);
            Cow::Owned(out)
        }
    }
}

/// Returns where the secrets of a text are, in order.
pub(crate) fn ranges(text: &str) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let is_form = field::is_form(bytes);
    let mut at = 0;
    std::iter::from_fn(move || {
        loop {
            at += bytes[at..].array_windows().position(may_begin_secret)?;
            if let Some((start, end)) = secret_at(bytes, at, is_form) {
                at = end;
                return Some(start..end);
            }
            at += 1;
        }
    })
}

/// Returns bytes without secrets. Invalid UTF-8 stays as it is, and each valid piece is searched by itself.
#[must_use]
pub fn clean_bytes(bytes: &[u8]) -> Cow<'_, [u8]> {
    clean_first_bytes(bytes, bytes.len())
}

/// Returns the first `max_bytes` as [`clean_bytes`] does. A secret that the cut would divide is replaced as a whole.
pub(crate) fn clean_first_bytes(bytes: &[u8], max_bytes: usize) -> Cow<'_, [u8]> {
    let clean_piece = |text, room| match clean_until(text, text.floor_char_boundary(room)) {
        Cow::Borrowed(clean) => Cow::Borrowed(clean.as_bytes()),
        Cow::Owned(clean) => Cow::Owned(clean.into_bytes()),
    };
    if let Ok(text) = std::str::from_utf8(bytes) {
        return clean_piece(text, max_bytes);
    }
    let mut room = max_bytes.min(bytes.len());
    let mut out = Vec::with_capacity(room);
    for chunk in bytes.utf8_chunks() {
        out.extend_from_slice(&clean_piece(chunk.valid(), room));
        room = room.saturating_sub(chunk.valid().len());
        out.extend(chunk.invalid().iter().take(room));
        room = room.saturating_sub(chunk.invalid().len());
    }
    Cow::Owned(out)
}

/// Returns whether two bytes are worth a closer look. Few are.
fn may_begin_secret([first, second]: &[u8; 2]) -> bool {
    BEGINNINGS.0[usize::from(*first)] & BEGINNINGS.1[usize::from(*second)] != 0
}

/// Finds a secret that starts at `at`, or after the delimiter at `at`. Returns its range, whose ends are always character boundaries.
fn secret_at(bytes: &[u8], at: usize, is_form: bool) -> Option<(usize, usize)> {
    match bytes[at] {
        b'e' if bytes[at..].starts_with(b"ey") => web_token_at(bytes, at),
        b'0'..=b'9' => card::find(bytes, at),
        b':' => url::password(bytes, at)
            .or_else(|| bot_token_at(bytes, at))
            .or_else(|| field::value(bytes, at, 1, is_form)),
        b'=' => field::value(bytes, at, 1, is_form),
        b'%' if starts_with_ignore_case(&bytes[at..], b"%3d") => field::value(bytes, at, 3, is_form),
        b'%' => url::password(bytes, at).or_else(|| card::find(bytes, at)),
        b'-' => private_key_at(bytes, at),
        b'<' => markup::element(bytes, at),
        _ => key_at(bytes, at),
    }
}

fn key_at(bytes: &[u8], at: usize) -> Option<(usize, usize)> {
    if !begins_word(bytes, at) {
        return None;
    }
    let (prefix, least) = KEYS
        .iter()
        .find(|(prefix, _)| bytes[at..].starts_with(prefix.as_bytes()))?;
    let length = length_while(&bytes[at + prefix.len()..], |b| {
        b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-')
    });
    (length >= *least).then_some((at, at + prefix.len() + length))
}

/// Finds the secret half of a Telegram bot's token, which stands in the path of each request: `/bot123456789:AA…/sendMessage`.
fn bot_token_at(bytes: &[u8], at: usize) -> Option<(usize, usize)> {
    let is_numbered = at >= 8 && bytes[at - 8..at].iter().all(u8::is_ascii_digit);
    let start = at + 1;
    if !is_numbered || !bytes[start..].starts_with(b"AA") {
        return None;
    }
    let length = length_while(&bytes[start..], |b| {
        b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-')
    });
    (length >= 30).then_some((start, start + length))
}

/// Finds a JSON web token: base64 parts that are separated by dots. The first part is a JSON object.
fn web_token_at(bytes: &[u8], at: usize) -> Option<(usize, usize)> {
    let is_part = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    // Look only at the beginning of a sequence of such characters, so that each sequence is read once.
    let begins_sequence = begins_word(bytes, at)
        && !at
            .checked_sub(1)
            .is_some_and(|before| matches!(bytes[before], b'-' | b'_' | b'.'));
    if !begins_sequence || !bytes[at..].starts_with(b"eyJ") {
        return None;
    }
    let mut token = &bytes[at..at + length_while(&bytes[at..], is_part)];
    while let Some(shorter) = token.strip_suffix(b".") {
        token = shorter;
    }
    let parts = token.split(|b| *b == b'.').filter(|part| part.len() >= 8).count();
    (parts >= 2).then_some((at, at + token.len()))
}

/// Finds the content of a PEM private key, between its first and its last line. The last line may be missing.
fn private_key_at(bytes: &[u8], at: usize) -> Option<(usize, usize)> {
    /// Enough bytes for the longest title, `ENCRYPTED PRIVATE KEY`.
    const LONGEST: usize = 64;
    let rest = bytes[at..].strip_prefix(b"-----BEGIN")?;
    let line = &rest[..rest.len().min(LONGEST)];
    let title_end = find(line, b"-----")?;
    if !line[..title_end].ends_with(b"KEY") || find(&line[..title_end], b"PRIVATE").is_none() {
        return None;
    }
    let start = at + b"-----BEGIN".len() + title_end + b"-----".len();
    let length = find(&bytes[start..], b"-----").unwrap_or(bytes.len() - start);
    let is_marked = bytes[start..].starts_with(MARK.as_bytes());
    (length > 0 && !is_marked).then_some((start, start + length))
}

/// Returns whether no word continues at `at`. An escape before it (`%20`, `\n`, `\u0020`) is not a part of the word.
fn begins_word(bytes: &[u8], at: usize) -> bool {
    let before = &bytes[..at];
    let hex = |bytes: &[u8]| bytes.iter().all(u8::is_ascii_hexdigit);
    match before {
        [] => true,
        // Inside an escape.
        [.., b'%'] => false,
        [.., b'%', one] if one.is_ascii_hexdigit() => false,
        [.., b'%', one, two] if hex(&[*one, *two]) => true,
        [.., b'\\', b'b' | b'f' | b'n' | b'r' | b't'] => true,
        [.., b'\\', b'u', one, two, three, four] if hex(&[*one, *two, *three, *four]) => true,
        [.., last] => !last.is_ascii_alphanumeric(),
    }
}

/// Returns whether the bytes start with a prefix, ignoring ASCII case.
fn starts_with_ignore_case(bytes: &[u8], prefix: &[u8]) -> bool {
    bytes
        .get(..prefix.len())
        .is_some_and(|bytes| bytes.eq_ignore_ascii_case(prefix))
}

fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|bytes| bytes == wanted)
}

fn length_while(bytes: &[u8], accepts: impl Fn(u8) -> bool) -> usize {
    bytes.iter().position(|b| !accepts(*b)).unwrap_or(bytes.len())
}

#[cfg(test)]
mod tests;
