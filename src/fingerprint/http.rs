//! The fingerprint of an HTTP request: method, path, query and decoded body. Headers only say how to decode the body.

use std::borrow::Cow;
use std::collections::BTreeMap;

use http::header::CONTENT_TYPE;
use http::{HeaderMap, Method};
use percent_encoding::percent_decode_str;
use serde_json::value::RawValue;

use super::json::{self, Numbers};
use super::{FieldPath, form, hash, parts};
use crate::compression::Compression;
use crate::ledger::Hash;
use crate::mime::charset;
use crate::mime::parts::Parts;

/// Hashes where a request goes. The provider is a part of it, because all providers of a scope are compared.
pub(crate) fn target(provider: &str, method: &Method, path: &str, query: &str) -> Hash {
    // Repeated slashes count as one.
    let segments = path
        .split('/')
        .filter(|one| !one.is_empty())
        .chain(path.ends_with('/').then_some(""));
    let segments: Vec<Cow<'_, [u8]>> = segments.map(|one| percent_decode_str(one).into()).collect();
    let query = self::query(query, &[]);
    let head = [provider.as_bytes(), method.as_str().as_bytes(), &query];
    hash(head.into_iter().chain(segments.iter().map(AsRef::as_ref)))
}

/// Hashes a query without the omitted fields.
pub(crate) fn query(query: &str, omitted: &[FieldPath]) -> Hash {
    if query.is_empty() && omitted.is_empty() {
        return Hash::default();
    }
    form::urlencoded(query.as_bytes(), "", &slices(omitted)).unwrap_or_else(|| hash([query.as_bytes()]))
}

/// Hashes a request, from the hashes of its [`target`] and its body.
pub(crate) fn request(target: Hash, body: Hash) -> Hash {
    hash([&target[..], &body])
}

/// A request's body after decompression, with its `Content-Type`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Body<'b> {
    pub(crate) content_type: &'b str,
    pub(crate) bytes: &'b [u8],
}

impl<'b> Body<'b> {
    /// Makes the body of a request with these headers.
    pub(crate) fn new(headers: &'b HeaderMap, bytes: &'b [u8]) -> Self {
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        Self {
            content_type: content_type.unwrap_or_default(),
            bytes,
        }
    }

    /// Hashes the content.
    pub(crate) fn hash(self) -> Hash {
        self.hash_without(&[])
    }

    /// Hashes the content of a body that is still as it was sent. If it does not decompress to at most `limit` bytes, hashes its bytes.
    pub(crate) fn hash_compressed(self, compression: Option<&Compression>, limit: u64) -> Hash {
        match compression.map(|compression| compression.decompress(self.bytes, limit)) {
            None => self.hash(),
            Some(Ok(bytes)) => Body { bytes: &bytes, ..self }.hash(),
            Some(Err(_)) => hash([self.bytes]),
        }
    }

    /// Hashes the content without these fields of its JSON or its form.
    pub(crate) fn hash_without(self, omitted: &[FieldPath]) -> Hash {
        self.decode(&slices(omitted)).unwrap_or_else(|| hash([self.bytes]))
    }

    /// Returns the elements of the JSON array at a path, each with all its digits. Returns `None` if there is no such array.
    pub(crate) fn elements(self, path: &[String]) -> Option<Vec<Self>> {
        let mut value: &RawValue = serde_json::from_slice(self.bytes).ok()?;
        for name in path {
            let members: BTreeMap<String, &RawValue> = serde_json::from_str(value.get()).ok()?;
            value = members.get(name)?;
        }
        let elements: Vec<&RawValue> = serde_json::from_str(value.get()).ok()?;
        let body = |element: &'b RawValue| Self {
            content_type: "application/json",
            bytes: element.get().as_bytes(),
        };
        Some(elements.into_iter().map(body).collect())
    }

    /// Hashes the decoded content. Returns `None` if it has no form that can be decoded exactly.
    fn decode(self, omitted: &[&[String]]) -> Option<Hash> {
        let (media_type, parameters) = self.content_type.split_once(';').unwrap_or((self.content_type, ""));
        let media_type = media_type.trim().to_ascii_lowercase();
        if media_type.starts_with("multipart/") {
            let parts: Result<Vec<_>, _> = Parts::of_body(self.content_type, self.bytes)?.collect();
            return Some(match media_type.as_str() {
                "multipart/form-data" => form::multipart(&parts.ok()?, omitted),
                _ => parts::all(&parts.ok()?, parts::Message::Http),
            });
        }
        let is_json = parts::is_json(&media_type);
        let is_form = media_type == "application/x-www-form-urlencoded";
        let is_text = media_type.is_empty() || media_type.starts_with("text/") || media_type.ends_with("xml");
        if !is_json && !is_form && !is_text {
            return None;
        }
        let charset_name = charset_name(parameters);
        let text = charset::to_utf8(charset_name, self.bytes);
        let text = text.as_deref().map_or(self.bytes, str::as_bytes);
        // `curl -d` and urllib call every body a form, and `fetch` calls every string plain text.
        let json = (is_json || json::is_document(text)).then(|| json::hash(text, Numbers::ByValue, omitted));
        let is_form = is_form && text.contains(&b'=') && !text.starts_with(b"<") && !text.starts_with(b"{");
        json.flatten()
            .or_else(|| is_form.then(|| form::urlencoded(self.bytes, charset_name, omitted))?)
            .or_else(|| Some(hash([text])))
    }
}

/// Returns the charset in the parameters of a `Content-Type`; empty if there is none.
fn charset_name(parameters: &str) -> &str {
    let mut parameters = parameters.split(';').filter_map(|parameter| parameter.split_once('='));
    let found = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"));
    found.map_or("", |(_, value)| value.trim().trim_matches('"'))
}

fn slices(paths: &[FieldPath]) -> Vec<&[String]> {
    paths.iter().map(Vec::as_slice).collect()
}
