//! The scope that a request names: by path prefix, header or credential.

use base64::Engine as _;
use http::header::HeaderName;
use http::request;

use crate::store::{InvalidScope, Scope};

/// Splits the scope's prefix `/~name` off a path.
pub(crate) fn split_prefix(path: &str) -> (Option<&str>, &str) {
    let Some(rest) = path.strip_prefix("/~") else {
        return (None, path);
    };
    match rest.find('/') {
        Some(slash) => (Some(&rest[..slash]), &rest[slash..]),
        None => (Some(rest), "/"),
    }
}

/// Reads the scope in `X-Ackdrop-Scope`.
pub(crate) fn header_scope(head: &request::Parts) -> Option<Result<Scope, InvalidScope>> {
    static SCOPE: HeaderName = HeaderName::from_static("x-ackdrop-scope");
    let value = head.headers.get(&SCOPE)?;
    Some(Scope::parse(&String::from_utf8_lossy(value.as_bytes())))
}

/// Reads the scope in a credential: `~alice`, or the same after one of the `prefixes` (`sk_test_~`), as a Bearer token or as the user name of
/// Basic.
pub(crate) fn credential_scope(
    head: &request::Parts,
    header: HeaderName,
    prefixes: &[&str],
) -> Option<Result<Scope, InvalidScope>> {
    let value = head.headers.get(header)?.to_str().ok()?;
    let (scheme, credential) = value.split_once(' ')?;
    let user = if scheme.eq_ignore_ascii_case("basic") {
        user_and_password(credential)?.0
    } else {
        credential.trim().to_owned()
    };
    let mut prefixes = prefixes.iter().chain(&["~"]);
    let name = prefixes.find_map(|prefix| user.strip_prefix(prefix))?;
    Some(Scope::parse(name))
}

/// Decodes the user and the password of Basic.
pub(crate) fn user_and_password(credential: &str) -> Option<(String, String)> {
    let decoded = base64::engine::general_purpose::STANDARD
        .decode(credential.trim())
        .ok()?;
    let text = String::from_utf8(decoded).ok()?;
    let (user, password) = text.split_once(':').unwrap_or((&text, ""));
    Some((user.to_owned(), password.to_owned()))
}
