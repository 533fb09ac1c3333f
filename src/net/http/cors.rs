//! Cross-origin requests of browsers to the mocks (CORS). The admin API never allows any.

use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;

use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_REQUEST_HEADERS,
    ACCESS_CONTROL_REQUEST_METHOD, ORIGIN, VARY,
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Uri, request};

/// An origin whose pages may call the mocks from a browser: `https://shop.example.com`, `http://web:3000`, or `*` for all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedOrigin(String);

impl FromStr for AllowedOrigin {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if matches!(text, "*" | "null") {
            return Ok(Self(text.to_owned()));
        }
        let origin = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
        let is_origin = origin.parse::<Uri>().is_ok_and(|uri| {
            let (scheme, host) = (uri.scheme_str().unwrap_or_default(), uri.host().unwrap_or_default());
            let port = uri.port_u16().map(|port| format!(":{port}")).unwrap_or_default();
            !host.is_empty() && !host.contains('*') && origin == format!("{scheme}://{host}{port}")
        });
        if !is_origin {
            return Err(format!(
                "`{text}` is no origin; write scheme, host and port without a path, as in http://web:3000, or * for all"
            ));
        }
        // A browser leaves out the default port.
        let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
        Ok(Self(origin.strip_suffix(default_port).unwrap_or(&origin).to_owned()))
    }
}

/// The origins whose pages may call the mocks, besides those on loopback.
#[derive(Clone, Debug, Default)]
pub(crate) struct AllowedOrigins(Arc<[AllowedOrigin]>);

impl AllowedOrigins {
    pub(crate) fn new(origins: &[AllowedOrigin]) -> Self {
        Self(origins.into())
    }

    /// Returns the `Origin` of a request, if it has one that is allowed.
    pub(crate) fn of(&self, head: &request::Parts) -> Option<HeaderValue> {
        let value = head.headers.get(ORIGIN)?;
        let origin = value.to_str().ok()?;
        let is_listed = |allowed: &AllowedOrigin| allowed.0 == "*" || allowed.0.eq_ignore_ascii_case(origin);
        (is_loopback(origin) || self.0.iter().any(is_listed)).then(|| value.clone())
    }
}

/// Returns whether a request is a browser asking for permission, and not a call of its page.
pub(crate) fn is_preflight(head: &request::Parts) -> bool {
    head.method == Method::OPTIONS
        && head.headers.contains_key(ORIGIN)
        && head.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD)
}

/// Returns the headers that grant all that a preflight asks for.
pub(crate) fn grant(preflight: &HeaderMap, origin: HeaderValue) -> HeaderMap {
    let mut granted = HeaderMap::new();
    allow(&mut granted, origin);
    for (asked, allowed) in [
        (ACCESS_CONTROL_REQUEST_METHOD, ACCESS_CONTROL_ALLOW_METHODS),
        (ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_ALLOW_HEADERS),
        (
            HeaderName::from_static("access-control-request-private-network"),
            HeaderName::from_static("access-control-allow-private-network"),
        ),
    ] {
        for value in preflight.get_all(asked) {
            granted.append(&allowed, value.clone());
        }
    }
    granted
}

/// Lets a page of this origin read a response with all its headers, unless the response names one origin itself.
pub(crate) fn allow(response: &mut HeaderMap, origin: HeaderValue) {
    if response.get(ACCESS_CONTROL_ALLOW_ORIGIN).is_some_and(|own| own != "*") {
        return;
    }
    // A `*` would not cover a request with credentials.
    let names: Vec<&str> = response.keys().map(HeaderName::as_str).collect();
    if let (false, Ok(names)) = (names.is_empty(), HeaderValue::try_from(names.join(", "))) {
        response.insert(ACCESS_CONTROL_EXPOSE_HEADERS, names);
    }
    response.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    response.insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
    response.append(VARY, HeaderValue::from_static("origin"));
}

fn is_loopback(origin: &str) -> bool {
    let uri = origin.parse::<Uri>().ok().filter(|uri| uri.scheme().is_some());
    let host = uri.as_ref().and_then(Uri::host).unwrap_or_default();
    let host = host.trim_matches(['[', ']']).to_ascii_lowercase();
    host == "localhost"
        || host.ends_with(".localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::AllowedOrigin;

    #[test]
    fn an_origin_is_read_as_a_browser_writes_it() {
        for (text, origin) in [
            ("http://web:3000", "http://web:3000"),
            ("HTTPS://Shop.example.com:443/", "https://shop.example.com"),
            ("http://[fd00::1]:80", "http://[fd00::1]"),
            ("http://web:8080", "http://web:8080"),
            ("*", "*"),
        ] {
            assert_eq!(text.parse(), Ok(AllowedOrigin(origin.to_owned())));
        }
        for wrong in [
            "",
            "web",
            "web:3000",
            "http://web/app",
            "http://a@web",
            "http://*.test",
            "http://web:x",
        ] {
            let error = wrong.parse::<AllowedOrigin>().unwrap_err();
            assert!(error.contains("http://web:3000"), "{wrong}: {error}");
        }
    }
}
