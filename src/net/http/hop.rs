//! The header fields that are removed from a forwarded message: hop-by-hop fields, and those meant for the suite.

use http::header::{self, HeaderMap, HeaderName};

/// The hop-by-hop fields, which are removed whether or not `Connection` names them (RFC 9110, section 7.6.1).
static HOP_BY_HOP: [HeaderName; 8] = [
    header::CONNECTION,
    HeaderName::from_static("keep-alive"),
    HeaderName::from_static("proxy-connection"),
    header::PROXY_AUTHENTICATE,
    header::PROXY_AUTHORIZATION,
    header::TE,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
];
/// The prefix of the header fields meant for the suite.
const SUITE_PREFIX: &str = "x-ackdrop-";

/// Removes the hop-by-hop fields.
pub(crate) fn strip(headers: &mut HeaderMap) {
    let named = tokens(headers, &header::CONNECTION).filter_map(|token| token.parse().ok());
    let usual = headers.keys().filter(|name| HOP_BY_HOP.contains(name)).cloned();
    let names: Vec<HeaderName> = named.chain(usual).collect();
    for name in names {
        headers.remove(name);
    }
}

/// Removes the hop-by-hop fields of a request, and those meant for the suite.
pub(crate) fn strip_request(headers: &mut HeaderMap) {
    strip(headers);
    let ours = headers.keys().filter(|name| name.as_str().starts_with(SUITE_PREFIX));
    let ours: Vec<HeaderName> = ours.cloned().collect();
    for name in ours {
        headers.remove(name);
    }
}

/// Lists the comma-separated values of a header field.
pub(crate) fn tokens<'h>(headers: &'h HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'h str> {
    let values = headers.get_all(name).into_iter();
    values
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .map(str::trim)
}
