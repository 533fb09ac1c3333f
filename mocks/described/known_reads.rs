//! The reads that some clients make before a write, and after which they give up if the catch-all responds with `{}`.

use http::Method;

use crate::attempt::HttpRequest;
use crate::faults::WildcardPattern;
use crate::ledger::Reply;

/// A part of the host, a pattern for the path in which `*` is any text, and the response.
const JSON_READS: [(&str, &str, &str); 5] = [
    // Jira and Baserow run under any name.
    ("", "*/rest/api/*/issuetype", "[]"),
    ("", "*/api/database/fields/table/*", "[]"),
    (".pipedrive.com", "*Fields", r#"{"success":true,"data":[]}"#),
    (".medium.com", "/v1/me", r#"{"data":{"id":"1"}}"#),
    (
        "api.github.com",
        "/repos/*/contents/*",
        r#"{"sha":"e69de29bb2d1d6434b8b29ae775ad8c2e48c5391"}"#,
    ),
];
/// What S3 says about a bucket in its default region.
const BUCKET_LOCATION: &str =
    r#"<?xml version="1.0" encoding="UTF-8"?><LocationConstraint xmlns="http://s3.amazonaws.com/doc/2006-03-01/"/>"#;

/// Returns the least that the client of such a read needs.
pub(super) fn reply(request: &HttpRequest) -> Option<Reply> {
    if request.method != Method::GET {
        return None;
    }
    let is_signed = request
        .header_str("authorization")
        .is_some_and(|value| value.starts_with("AWS4-"));
    if is_signed && matches!(request.query.as_str(), "location" | "location=") {
        return Some(Reply::new(200, BUCKET_LOCATION).header("content-type", "application/xml"));
    }
    let (.., body) = JSON_READS.iter().find(|(host, path, _)| {
        request.base_url.contains(host) && WildcardPattern::new(*path).matches(&request.path)
    })?;
    Some(Reply::new(200, *body).header("content-type", "application/json"))
}
