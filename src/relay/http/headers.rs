//! The headers that are passed on: all but those of a single connection and those meant for ackdrop.

use http::{HeaderMap, HeaderValue, header};

use super::super::Upstream;
use crate::net::http::hop::{strip, strip_request, tokens};

/// Removes request headers that the upstream must not see. A requested upgrade and the wish for trailers are set again for the relay's own
/// connection.
pub(super) fn request(headers: &mut HeaderMap) {
    let upgrade = requested_upgrade(headers);
    let trailers = tokens(headers, &header::TE).any(|token| token.eq_ignore_ascii_case("trailers"));
    strip_request(headers);
    headers.remove(header::HOST);
    if trailers {
        headers.insert(header::TE, HeaderValue::from_static("trailers"));
    }
    if let Some(upgrade) = upgrade {
        headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        headers.insert(header::UPGRADE, upgrade);
    }
}

/// Removes response headers that the client must not see, and keeps the agreement to an upgrade. A redirect to the upstream itself is
/// changed to lead through the relay, or the next request would not be counted; `base` is the prefix that the client writes before the
/// path.
pub(super) fn response(head: &mut http::response::Parts, upstream: &Upstream, base: &str) {
    let upgrade = (head.status == http::StatusCode::SWITCHING_PROTOCOLS)
        .then(|| head.headers.get(header::UPGRADE).cloned())
        .flatten();
    strip(&mut head.headers);
    if let Some(upgrade) = upgrade {
        head.headers
            .insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        head.headers.insert(header::UPGRADE, upgrade);
    }
    let location = head.headers.get(header::LOCATION);
    let relayed_location =
        location.and_then(|to| format!("{base}{}", within(to.to_str().ok()?, upstream)?).parse().ok());
    if let Some(relayed_location) = relayed_location {
        head.headers.insert(header::LOCATION, relayed_location);
    }
    head.version = http::Version::HTTP_11;
}

/// What ends the body of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyEnd {
    /// There is no body.
    Head,
    /// Its length, its last chunk, or the end of its stream.
    Framing,
    /// The end of the connection.
    Close,
}

impl BodyEnd {
    pub(super) fn of(method: &http::Method, head: &http::response::Parts) -> Self {
        let framed = [header::CONTENT_LENGTH, header::TRANSFER_ENCODING];
        if method == http::Method::HEAD || matches!(head.status.as_u16(), 204 | 304) {
            Self::Head
        } else if head.version == http::Version::HTTP_2 || framed.iter().any(|name| head.headers.contains_key(name)) {
            Self::Framing
        } else {
            Self::Close
        }
    }
}

/// Returns the part of a URL behind the upstream's base path; none if it leads elsewhere. The URL may be absolute or only a path.
fn within<'u>(url: &'u str, upstream: &Upstream) -> Option<&'u str> {
    let relative = url.strip_prefix(&upstream.to_string());
    // Two slashes would name another host.
    relative
        .or_else(|| url.strip_prefix(upstream.path.as_str()))
        .filter(|path| path.starts_with('/') && !path.starts_with("//"))
}

/// Returns the protocol that a request wants to upgrade to. HTTP/2 (`h2c`) is ignored: Java's client asks every server for it, and the
/// requests after such an upgrade would not be counted.
pub(super) fn requested_upgrade(headers: &HeaderMap) -> Option<HeaderValue> {
    let has_upgrade = tokens(headers, &header::CONNECTION).any(|token| token.eq_ignore_ascii_case("upgrade"));
    let wanted = headers.get(header::UPGRADE).filter(|_| has_upgrade);
    wanted
        .filter(|name| !name.as_bytes().eq_ignore_ascii_case(b"h2c"))
        .cloned()
}

#[cfg(test)]
mod tests {
    use http::HeaderName;

    use super::*;

    fn headers(pairs: &[(&str, &str)]) -> HeaderMap {
        let pair = |(name, value): &(&str, &str)| (name.parse::<HeaderName>().unwrap(), value.parse().unwrap());
        pairs.iter().map(pair).collect()
    }

    fn names(headers: &HeaderMap) -> Vec<&str> {
        let mut names: Vec<&str> = headers.keys().map(HeaderName::as_str).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn connection_and_ackdrop_headers_are_not_passed_on() {
        let mut sent = headers(&[
            ("host", "a"),
            ("connection", "close, X-Mine"),
            ("x-mine", "1"),
            ("keep-alive", "timeout=5"),
            ("proxy-connection", "keep-alive"),
            ("proxy-authorization", "Basic eA=="),
            ("transfer-encoding", "chunked"),
            ("upgrade", "websocket"),
            ("te", "gzip"),
            ("x-ackdrop-fault", "pass"),
            ("x-ackdrop-scope", "alice"),
            ("trailer", "x-sum"),
            ("accept", "*/*"),
            ("authorization", "Bearer x"),
        ]);
        request(&mut sent);
        assert_eq!(names(&sent), ["accept", "authorization", "trailer"]);
    }

    #[test]
    fn upgrade_and_trailers_are_requested_again() {
        let mut sent = headers(&[
            ("connection", "keep-alive, Upgrade, TE"),
            ("upgrade", "websocket"),
            ("te", "trailers"),
        ]);
        request(&mut sent);
        assert_eq!(names(&sent), ["connection", "te", "upgrade"]);
        assert_eq!(sent["connection"], "upgrade");
    }

    #[test]
    fn a_redirect_to_the_upstream_leads_through_the_relay() {
        let upstream = Upstream::parse("http://api.test:81/base/").unwrap();
        for (from, to) in [
            ("http://api.test:81/base/next?a=1", "/next?a=1"),
            ("http://api.test:81/based", "http://api.test:81/based"),
            ("http://api.test:811/base/next", "http://api.test:811/base/next"),
            ("https://api.test/base/next", "https://api.test/base/next"),
            (
                "http://api.test:81/base//evil.test",
                "http://api.test:81/base//evil.test",
            ),
            ("/base/next", "/next"),
            ("next", "next"),
        ] {
            let answer = http::Response::builder().header("location", from).body(()).unwrap();
            let mut head = answer.into_parts().0;
            response(&mut head, &upstream, "");
            assert_eq!(head.headers["location"], to);
        }
    }

    #[test]
    fn an_upgrade_to_http_2_is_not_asked_for() {
        let mut sent = headers(&[
            ("connection", "Upgrade, HTTP2-Settings"),
            ("upgrade", "h2c"),
            ("http2-settings", "AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA"),
        ]);
        request(&mut sent);
        assert_eq!(names(&sent), [""; 0]);
    }
}
