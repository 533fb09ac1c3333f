//! The fingerprint of MIME parts, in an email or in a multipart HTTP body.
//!
//! Boundaries, transfer encodings, Content-IDs and the order of files make no difference. In an email, charsets and line ends make none.

use std::borrow::Cow;

use foldhash::HashMap;
use memchr::{memchr_iter, memmem};
use percent_encoding::percent_decode;

use super::json::{self, Numbers};
use super::{email, hash};
use crate::ledger::Hash;
use crate::mime::parts::Part;
use crate::mime::{charset, strict};

/// What the parts belong to.
#[derive(Clone, Copy, Debug)]
pub(super) enum Message {
    /// An HTTP body, whose bytes arrive as they were written.
    Http,
    /// An email, in which so many more levels of attached emails are decoded. Sending it may change the line ends of its text.
    Email { depth_left: usize },
}

/// The hashes of the parts that have a Content-ID, by that id.
pub(super) type ContentIds<'p> = HashMap<&'p [u8], Hash>;

/// Hashes the parts of one message.
pub(super) fn all(parts: &[Part<'_>], message: Message) -> Hash {
    let no_ids = ContentIds::default();
    let ids = parts
        .iter()
        .filter_map(|part| Some((part.content_id.as_ref()?.as_bytes(), one(part, message, &no_ids))));
    let ids: ContentIds<'_> = ids.collect();
    let (mut texts, mut files) = (Vec::new(), Vec::new());
    // A signature contains the time of signing, so each try has another.
    for part in parts.iter().filter(|part| !part.is_signature) {
        let is_file = part.is_attached || part.name.is_some() || (part.content_id.is_some() && !is_text(part));
        if is_file {
            files.push(one(part, message, &ids));
        } else {
            texts.push((&part.media_type, one(part, message, &ids)));
        }
    }
    // Stable: the pieces of one text keep their order, and its plain and HTML forms may come in any.
    texts.sort_by_key(|(media_type, _)| *media_type);
    files.sort_unstable();
    let texts = texts.iter().map(|(_, hash)| hash);
    hash(texts.chain(&files).map(Hash::as_slice))
}

fn one(part: &Part<'_>, message: Message, ids: &ContentIds<'_>) -> Hash {
    // Symfony names an inline image after its Content-ID.
    let name = part
        .name
        .as_deref()
        .filter(|_| part.is_attached || part.name != part.content_id);
    let is_body = name.is_none() && !part.is_attached;
    let mut content = strict::content(part);
    let is_email_text = is_text(part) && matches!(message, Message::Email { .. });
    if is_email_text {
        content = with_unix_line_ends(decoded_text(part, content));
    }
    if is_text(part) || is_body {
        content = resolve_references(content, ids);
    }
    let mut content = &content[..];
    // SMTP adds a line end to a text without one, unless the text is encoded.
    while let ([rest @ .., b'\n'], true) = (content, is_body && is_email_text) {
        content = rest;
    }
    let decoded = match (part.media_type.as_str(), message) {
        (
            "message/rfc822",
            Message::Email {
                depth_left: depth @ 1..,
            },
        ) => Some(email::attached(content, depth - 1)),
        (media_type, _) if is_body && is_json(media_type) => json::hash(content, Numbers::ByValue, &[]),
        _ => None,
    };
    let content = decoded.unwrap_or_else(|| hash([content]));
    hash([part.media_type.as_bytes(), &strict::name(part, name), &content])
}

fn is_text(part: &Part<'_>) -> bool {
    part.media_type.starts_with("text/")
}

/// Returns whether a media type is JSON, or lines of JSON.
pub(super) fn is_json(media_type: &str) -> bool {
    media_type.contains("json")
}

/// Returns the content of a text part in UTF-8. If it cannot be converted, returns its bytes behind the name of its charset.
pub(super) fn decoded_text<'m>(part: &Part<'_>, content: Cow<'m, [u8]>) -> Cow<'m, [u8]> {
    let name = part.charset.as_deref().unwrap_or_default();
    match charset::to_utf8(name, &content) {
        Some(Cow::Borrowed(text)) if text.len() == content.len() => content,
        Some(text) => text.into_owned().into_bytes().into(),
        None if content.is_ascii() => content,
        None => {
            let name = charset::find(name).map_or(name, |known| known.name());
            // No UTF-8 has the byte 0xFF.
            [b"\xff", name.as_bytes(), b"\xff", &content].concat().into()
        }
    }
}

fn with_unix_line_ends(text: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    let (mut unix, mut copied) = (Vec::new(), 0);
    for at in memchr_iter(b'\r', &text).filter(|at| text.get(at + 1) == Some(&b'\n')) {
        unix.reserve(text.len() - copied);
        unix.extend_from_slice(&text[copied..at]);
        copied = at + 1;
    }
    if copied == 0 {
        return text;
    }
    unix.extend_from_slice(&text[copied..]);
    unix.into()
}

/// Replaces the id in each `cid:` URL (RFC 2392) by the hash of the part that it names. So two images that change places make a
/// difference, and their ids do not.
pub(super) fn resolve_references<'m>(text: Cow<'m, [u8]>, ids: &ContentIds<'_>) -> Cow<'m, [u8]> {
    if ids.is_empty() {
        return text;
    }
    let (mut resolved, mut copied, mut scanned) = (Vec::with_capacity(text.len()), 0, 0);
    for colon in memmem::find_iter(&text, b":").filter(|colon| *colon >= 3) {
        if colon < scanned || !text[colon - 3..colon].eq_ignore_ascii_case(b"cid") {
            continue;
        }
        let is_in_id = |byte: &&u8| !byte.is_ascii_whitespace() && !b"\"'<>()[],;\\".contains(byte);
        scanned = colon + 1 + text[colon + 1..].iter().take_while(is_in_id).count();
        let id = &text[colon + 1..scanned];
        if let Some(hash) = ids.get(id).or_else(|| ids.get(&*Cow::from(percent_decode(id)))) {
            resolved.extend_from_slice(&text[copied..=colon]);
            resolved.extend(format!("{:032x}", u128::from_le_bytes(*hash)).bytes());
            copied = scanned;
        }
    }
    resolved.extend_from_slice(&text[copied..]);
    resolved.into()
}
