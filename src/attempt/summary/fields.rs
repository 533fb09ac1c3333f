//! An HTTP request as the journal recorded it, decoded into fields.

use bytes::Bytes;
use http::Method;

use super::json_fields;
use crate::fingerprint::http::{self as fingerprint, Body};
use crate::ledger::summary::Fields;
use crate::ledger::{Entry, Hash, StoredBody, secrets};
use crate::mime::parts::Parts;

/// The most fields that a summary shows of one request.
pub(super) const MAX_FIELDS: usize = 200;
/// The most bytes that it shows of one value.
pub(super) const MAX_VALUE: usize = 2_000;
/// The size in bytes above which a body is not decoded.
const MAX_BODY: usize = 1 << 20;

/// A recorded HTTP request, without its secrets.
#[derive(Debug, Default)]
pub(super) struct RecordedRequest {
    pub(super) method: String,
    pub(super) host: Option<String>,
    pub(super) path: String,
    /// The headers, with names in lower case.
    pub(super) headers: Vec<(String, String)>,
    /// The values of query and body.
    pub(super) fields: Fields,
    query: String,
    body: Bytes,
    sha256: [u8; 32],
}

impl RecordedRequest {
    /// Returns whether the line of an entry is a method and a path.
    pub(super) fn is_http(line: &str) -> bool {
        line.split_once(' ').is_some_and(|(_, path)| path.starts_with('/'))
    }

    /// Decodes the request of an entry. `path` is the one that its provider saw, if that is known.
    pub(super) fn of(entry: &Entry, path: Option<&str>) -> Self {
        let (method, target) = entry.arrival.line.split_once(' ').unwrap_or_default();
        let (full_path, query) = target.split_once('?').unwrap_or((target, ""));
        let head = entry.request.as_ref().map(StoredBody::head).unwrap_or_default();
        let head = String::from_utf8_lossy(&head);
        let headers = head.lines().filter_map(|line| line.split_once(':'));
        let headers = headers.map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()));
        let mut request = Self {
            method: method.to_owned(),
            path: path.unwrap_or_else(|| without_scope(full_path)).to_owned(),
            headers: headers.collect(),
            query: query.to_owned(),
            body: entry.request.as_ref().and_then(StoredBody::content).unwrap_or_default(),
            sha256: entry.request.as_ref().map(StoredBody::hash).unwrap_or_default(),
            ..Self::default()
        };
        let host = request
            .header("host")
            .map(|host| host.trim_end_matches(":443").trim_end_matches(":80"));
        request.host = host.map(str::to_owned);
        let mut fields = Fields::new();
        add_form(&mut fields, query.as_bytes());
        add_body(
            &mut fields,
            request.header("content-type").unwrap_or_default(),
            &request.body,
        );
        request.fields = fields;
        request
    }

    fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(own, _)| own == name);
        found.map(|(_, value)| value.as_str())
    }

    /// Returns the hash of its content. A body that the journal does not have whole is known by its bytes.
    pub(super) fn fingerprint(&self, provider: &str) -> Hash {
        let method = Method::from_bytes(self.method.as_bytes()).unwrap_or_default();
        let body = match self.body.len() {
            1..=0xffff => Body {
                content_type: self.header("content-type").unwrap_or_default(),
                bytes: &self.body,
            }
            .hash(),
            _ => crate::fingerprint::hash([&self.sha256[..]]),
        };
        fingerprint::request(fingerprint::target(provider, &method, &self.path, &self.query), body)
    }
}

fn without_scope(path: &str) -> &str {
    let rest = path
        .strip_prefix("/~")
        .and_then(|rest| rest.find('/').map(|slash| &rest[slash..]));
    rest.unwrap_or(path)
}

fn add_body(fields: &mut Fields, content_type: &str, body: &[u8]) {
    if body.is_empty() {
        return;
    }
    let is_small = body.len() <= MAX_BODY;
    if let Some(with_json) = is_small.then(|| json_fields::add_to(fields.clone(), body)).flatten() {
        *fields = with_json;
    } else if is_small && content_type.starts_with("application/x-www-form-urlencoded") && body.contains(&b'=') {
        add_form(fields, body);
    } else if let Some(parts) = Parts::of_body(content_type, body) {
        for part in parts.map_while(Result::ok).take(MAX_FIELDS) {
            let name = part.field.clone().unwrap_or_else(|| "part".to_owned());
            let text = || String::from_utf8_lossy(&part.content()).into_owned();
            add(fields, &name, &part.name.clone().unwrap_or_else(text));
        }
    } else {
        add(
            fields,
            "raw",
            &String::from_utf8_lossy(&body[..body.len().min(MAX_VALUE)]),
        );
    }
}

fn add_form(fields: &mut Fields, form: &[u8]) {
    for (name, value) in form_urlencoded::parse(form).take(MAX_FIELDS) {
        add(fields, &name, &value);
    }
}

/// Adds a value. The values of a repeated name are joined.
pub(super) fn add(fields: &mut Fields, name: &str, value: &str) {
    if fields.len() < MAX_FIELDS {
        let known = fields
            .entry(name[..name.floor_char_boundary(MAX_VALUE)].to_owned())
            .or_default();
        let room = MAX_VALUE.saturating_sub(known.len());
        if !known.is_empty() && room > 0 {
            known.push_str(", ");
        }
        known.push_str(&secrets::clean_start(value.as_bytes(), value.floor_char_boundary(room)));
    }
}
