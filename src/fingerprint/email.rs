//! The fingerprint of an email. Emails are judged by recipient: one is a duplicate if any of its recipients already has it.

use std::borrow::Cow;

use memchr::memmem;
use serde_json::Value;

use super::hash;
use super::parts::{self, ContentIds};
use crate::ledger::{Correlation, Hash};
use crate::mime::parts::Parts;
use crate::mime::{header, strict};

/// The highest number of Content-IDs in a request to an email API that are left out. Each costs a pass over the body.
const MAX_CONTENT_IDS: usize = 100;

/// Hashes what an email says: its `From`, its subject and its parts. No other header is compared.
///
/// An email without a header, or with an endless one, is hashed as a whole. If its parts cannot be separated, all bytes after the header
/// are hashed.
pub(crate) fn content(email: &[u8]) -> Hash {
    let (head, body) = email.split_at(header::length(email));
    if head.len() > header::MAX_HEADER_BYTES || header::fields(head).next().is_none() {
        return hash([email]);
    }
    let parts: Result<Vec<_>, _> = Parts::of(email).collect();
    let parts = parts.map_or_else(|_| hash([body]), |parts| parts::all(&parts));
    let from = text(head, "from", |from| {
        address(&from.replace(['<', '>', '"'], " ").replace('\\', ""))
    });
    hash([&from[..], &text(head, "subject", |subject| subject), &parts])
}

/// Returns one correlation for each recipient of an email that is known by these values. They are in the same order for the same
/// recipients, and an address that is named twice counts once.
pub(crate) fn by_recipient<'r>(
    by: &'static str,
    values: &[&[u8]],
    recipients: impl IntoIterator<Item = &'r String>,
) -> impl Iterator<Item = Correlation> {
    let email = hash([by.as_bytes()].into_iter().chain(values.iter().copied()));
    let mut recipients: Vec<String> = recipients.into_iter().map(|one| address(one)).collect();
    recipients.sort_unstable();
    recipients.dedup();
    if recipients.is_empty() {
        recipients.push(String::new());
    }
    recipients.into_iter().map(move |recipient| Correlation {
        by,
        hash: hash([&email[..], recipient.as_bytes()]),
    })
}

/// Returns the JSON of a request to an email API, with each attachment's Content-ID replaced by a hash of its other fields. `parsed` is
/// the same JSON as a value.
pub(crate) fn without_content_ids<'b>(json: &'b [u8], parsed: &Value) -> Cow<'b, [u8]> {
    let mut ids = ContentIds::default();
    collect_content_ids(parsed, &mut ids);
    let mut json = parts::resolve_references(json.into(), &ids);
    for (id, hash) in ids {
        let (quoted, reference) = ([b"\"", id, b"\""].concat(), parts::reference(&hash));
        let (mut replaced, mut copied) = (Vec::with_capacity(json.len()), 0);
        for at in memmem::find_iter(&json, &quoted) {
            replaced.extend_from_slice(&json[copied..=at]);
            replaced.extend_from_slice(reference.as_bytes());
            copied = at + quoted.len() - 1;
        }
        replaced.extend_from_slice(&json[copied..]);
        json = replaced.into();
    }
    json
}

/// Finds the fields `content_id`, `contentId` and `ContentID`.
fn collect_content_ids<'v>(value: &'v Value, ids: &mut ContentIds<'v>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_content_ids(item, ids)),
        Value::Object(members) => {
            let is_id = |name: &str| {
                ["content_id", "contentid"]
                    .iter()
                    .any(|id| name.eq_ignore_ascii_case(id))
            };
            let found = members.iter().find(|(name, _)| is_id(name));
            let Some(sent) = found.and_then(|(_, id)| id.as_str()) else {
                return members.values().for_each(|member| collect_content_ids(member, ids));
            };
            let id = sent.strip_prefix("cid:").unwrap_or(sent);
            let others = members.values().filter_map(Value::as_str).filter(|text| *text != sent);
            let mut others: Vec<_> = others.map(str::as_bytes).collect();
            others.sort_unstable();
            if !id.is_empty() && ids.len() < MAX_CONTENT_IDS {
                ids.insert(id.as_bytes(), hash(others));
            }
        }
        _ => {}
    }
}

/// Returns a header's value as `normalize` writes its decoded text, with single spaces: folding a long line may change whitespace. A value
/// that cannot be decoded is returned as it was sent.
fn text(head: &[u8], name: &str, normalize: impl Fn(String) -> String) -> Vec<u8> {
    let raw = header::raw_values(head, name).next().unwrap_or_default();
    let decoded = strict::words(&raw).map(|text| normalize(text).into_bytes());
    let words = decoded.as_deref().unwrap_or(&raw).split(u8::is_ascii_whitespace);
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(&b' ')
}

/// Returns an address with its domain in lower case. The part before the `@` keeps its case (RFC 5321, section 2.4).
fn address(address: &str) -> String {
    let (local, domain) = address.split_at(address.rfind('@').unwrap_or(address.len()));
    local.to_owned() + &domain.to_lowercase()
}
