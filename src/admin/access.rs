//! Access control of the admin API. Pages of other sites cannot change anything, and DNS rebinding reads nothing but counts.
//! If a token is set, every call needs it, except health checks and the CA certificate.
//!
//! A browser on the developer's machine also reaches loopback addresses. Its headers `Sec-Fetch-Site`, `Origin` and `Host` tell a page
//! of another site from the suite's own.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use http::header::{AUTHORIZATION, HOST, HeaderName, ORIGIN, WWW_AUTHENTICATE};
use http::{HeaderMap, Method, StatusCode};
use sha2::{Digest as _, Sha256};

use super::{AdminError, error};
use crate::deliver::{LOCAL_NAMES, is_local_name};
use crate::net::http::scope::user_and_password;

/// Paths that need no token and are served under any host name. Health checks have no token, and a CA certificate is no secret.
const PUBLIC_PATHS: [&str; 7] = [
    "/",
    "/favicon.ico",
    "/_health",
    "/_ready",
    "/_ca.pem",
    "/livez",
    "/readyz",
];

/// Paths that can be read under any host name, such as a Kubernetes Service's. They show no email and no body.
const ANY_HOST_PATHS: [&str; 7] = [
    "/_stats",
    "/metrics",
    "/_scopes",
    "/_clock",
    "/_providers",
    "/_addresses",
    "/_openapi.json",
];

/// The files of the page. They are the same for everybody; what the page shows comes from calls that need the token.
const PAGE_FILES: &str = "/_page/";

/// The header that the page sends with each call. Browsers send `Sec-Fetch-Site` only to localhost and over HTTPS.
const OWN_PAGE: &str = "x-ackdrop-page";

/// Paths that make the suite send requests. If other machines can reach the suite, these paths need a token.
const SENDING_PATHS: [&str; 4] = [
    "/_deliver",
    "/_drills",
    "/_relays",
    "/_objects/stripe/webhook_endpoints",
];

/// The path below `/_drills` that sends nothing: it gives a drill in a terminal the number of its next run.
const NEXT_RUN_PATH: &str = "/_drills/runs";

/// The rules for who may call the admin API.
#[derive(Clone, Default)]
pub struct AccessPolicy {
    token: Option<[u8; 32]>,
    hosts: Arc<[String]>,
    /// Whether other machines can reach the suite.
    exposed: bool,
}

impl AccessPolicy {
    /// Makes a policy that requires this token, if there is one, and also accepts these host names.
    #[must_use]
    pub fn new(token: Option<&str>, hosts: &[String]) -> Self {
        Self {
            token: token.map(hash),
            hosts: hosts.iter().map(|host| host.to_ascii_lowercase()).collect(),
            exposed: false,
        }
    }

    /// Sets whether other machines can reach the suite.
    #[must_use]
    pub fn exposed(mut self, exposed: bool) -> Self {
        self.exposed = exposed;
        self
    }

    /// Returns whether anybody can call: other machines reach the suite, and no token is required.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.exposed && self.token.is_none()
    }

    fn check(&self, method: &Method, path: &str, headers: &HeaderMap) -> Result<(), AdminError> {
        let changes = !matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS);
        if !is_public(path) {
            self.check_token(headers)?;
        }
        if changes || !is_read_under_any_host(path) {
            self.check_host(headers)?;
        }
        if changes {
            if is_sending_path(path) && self.is_open() {
                let message = format!(
                    "`{path}` makes ackdrop send requests, and other machines can reach it: start ackdrop with --admin-token (ACKDROP_ADMIN_TOKEN), and send it as `Authorization: Bearer TOKEN`"
                );
                return Err(error(StatusCode::UNAUTHORIZED, message));
            }
            self.check_site(headers)?;
        }
        Ok(())
    }

    fn check_token(&self, headers: &HeaderMap) -> Result<(), AdminError> {
        let Some(expected) = self.token else {
            return Ok(());
        };
        let given = text(headers, AUTHORIZATION).and_then(|value| value.split_once(' '));
        let given = given.map(|(scheme, token)| match scheme.to_ascii_lowercase().as_str() {
            "bearer" => Some(token.trim().to_owned()),
            // Clients of Mailpit can only send a user and a password.
            "basic" => user_and_password(token).map(|(_, password)| password),
            _ => None,
        });
        match given {
            // Comparing hashes reveals nothing about the token through its duration.
            Some(Some(token)) if hash(&token) == expected => Ok(()),
            Some(_) => Err(error(StatusCode::UNAUTHORIZED, "this is not ackdrop's admin token")),
            None => {
                let message = "ackdrop was started with --admin-token: send it as `Authorization: Bearer TOKEN`";
                Err(error(StatusCode::UNAUTHORIZED, message))
            }
        }
    }

    /// Returns whether a request came under a host name that no foreign page can have.
    pub(super) fn is_own_host(&self, headers: &HeaderMap) -> bool {
        self.check_host(headers).is_ok()
    }

    fn check_host(&self, headers: &HeaderMap) -> Result<(), AdminError> {
        let host = text(headers, HOST).unwrap_or_default();
        let name = name_of(host);
        if self.is_own_name(&name) {
            return Ok(());
        }
        let message = format!(
            "this part of the admin API is not served under the host name `{name}`: call by IP, localhost, a name without dots or one that ends in .{}, or start ackdrop with --admin-host {name}",
            LOCAL_NAMES.join(", .")
        );
        Err(error(StatusCode::MISDIRECTED_REQUEST, message))
    }

    /// Returns whether a host name is one that no foreign page can have.
    fn is_own_name(&self, name: &str) -> bool {
        name.parse::<IpAddr>().is_ok()
            || (!name.is_empty() && is_local_name(name))
            || self.hosts.iter().any(|host| host == name)
    }

    fn check_site(&self, headers: &HeaderMap) -> Result<(), AdminError> {
        let site = text(headers, HeaderName::from_static("sec-fetch-site"));
        if let Some(site) = site.filter(|site| !matches!(*site, "same-origin" | "none")) {
            let message = format!("changes are not taken from a page of another site (Sec-Fetch-Site: {site})");
            return Err(error(StatusCode::FORBIDDEN, message));
        }
        let Some(origin) = text(headers, ORIGIN) else {
            return Ok(());
        };
        let authority = origin.split_once("://").map(|(_, authority)| authority);
        let host = text(headers, HOST).unwrap_or_default();
        if authority.is_some_and(|authority| authority.eq_ignore_ascii_case(host)) {
            return Ok(());
        }
        // A reverse proxy may have replaced `Host`. The page is still our own if the browser says so, or if it sent a header that a page of
        // another origin can send only after a preflight, which is never granted. Its name is then checked in place of `Host`.
        let is_own_page = site == Some("same-origin") || headers.contains_key(OWN_PAGE);
        let message = match authority.map(name_of).filter(|_| is_own_page) {
            Some(name) if self.is_own_name(&name) => return Ok(()),
            Some(name) => format!(
                "changes are not taken from a page of `{origin}`: if that is your reverse proxy, start ackdrop with --admin-host {name}"
            ),
            None => format!("changes are not taken from a page of `{origin}`, which is not this host, `{host}`"),
        };
        Err(error(StatusCode::FORBIDDEN, message))
    }
}

impl std::fmt::Debug for AccessPolicy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Guard")
            .field("exposed", &self.exposed)
            .field("has_token", &self.token.is_some())
            .field("hosts", &self.hosts)
            .finish()
    }
}

/// Passes an allowed call on, and refuses any other with its reason.
pub(super) async fn guard(State(policy): State<AccessPolicy>, request: Request, next: Next) -> Response {
    match policy.check(request.method(), request.uri().path(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(error) => {
            let mut response = error.into_response();
            if response.status() == StatusCode::UNAUTHORIZED {
                response
                    .headers_mut()
                    .insert(WWW_AUTHENTICATE, http::HeaderValue::from_static("Bearer"));
            }
            response
        }
    }
}

/// Returns whether a path needs no token and is served under any host name.
pub(super) fn is_public(path: &str) -> bool {
    PUBLIC_PATHS.contains(&path) || path.starts_with(PAGE_FILES)
}

fn is_read_under_any_host(path: &str) -> bool {
    is_public(path) || ANY_HOST_PATHS.contains(&path)
}

/// Returns whether a path makes the suite send requests. Percent-encoded forms and paths below it count too.
fn is_sending_path(path: &str) -> bool {
    if path == NEXT_RUN_PATH {
        return false;
    }
    let path = percent_encoding::percent_decode_str(path).decode_utf8_lossy();
    let below = |root: &str| {
        path.strip_prefix(root)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    SENDING_PATHS.into_iter().any(below)
}

/// Returns a header's value. A value that is not text becomes `?`, which no check accepts.
fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name).map(|value| value.to_str().unwrap_or("?"))
}

/// Returns a host in lower case, without port and brackets.
fn name_of(host: &str) -> String {
    let name = match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => host.rsplit_once(':').map_or(host, |(name, _)| name),
    };
    name.trim_end_matches('.').to_ascii_lowercase()
}

fn hash(text: &str) -> [u8; 32] {
    Sha256::digest(text).into()
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderName, Method, StatusCode};

    use super::AccessPolicy;

    fn status(
        guard: &AccessPolicy,
        method: &Method,
        path: &str,
        headers: &[(&'static str, &str)],
    ) -> Option<StatusCode> {
        let headers: HeaderMap = headers
            .iter()
            .map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap()))
            .collect();
        guard.check(method, path, &headers).err().map(|error| error.status)
    }

    #[test]
    fn calls_are_taken_under_names_that_no_foreign_page_can_have() {
        let guard = AccessPolicy::new(None, &["mock.example.com".to_owned()]);
        let by_host = |host| status(&guard, &Method::POST, "/_reset", &[("host", host)]);
        for host in [
            "127.0.0.1:8080",
            "[::1]:8080",
            "10.1.2.3",
            "localhost",
            "localhost:1",
            "ackdrop:8080",
            "ackdrop.internal",
            "a.local:1",
            "ackdrop.test",
            "LOCALHOST",
            "MOCK.example.com:8080",
            "app.localhost",
        ] {
            assert_eq!(by_host(host), None, "{host}");
        }
        for host in [
            "evil.example",
            "example.com:8080",
            "127.0.0.1.evil.example",
            "evil.test.example",
            "",
            "1.2.3",
        ] {
            assert_eq!(by_host(host), Some(StatusCode::MISDIRECTED_REQUEST), "{host}");
        }
        let read = |path| status(&guard, &Method::GET, path, &[("host", "evil.example")]);
        assert_eq!(
            (read("/_mail"), read("/_health")),
            (Some(StatusCode::MISDIRECTED_REQUEST), None)
        );
    }

    #[test]
    fn changes_are_not_taken_from_a_page_of_another_site() {
        let guard = AccessPolicy::default();
        let with = |name, value| {
            status(
                &guard,
                &Method::DELETE,
                "/_faults",
                &[("host", "localhost:8080"), (name, value)],
            )
        };
        for (name, value) in [
            ("sec-fetch-site", "same-origin"),
            ("sec-fetch-site", "none"),
            ("origin", "http://localhost:8080"),
        ] {
            assert_eq!(with(name, value), None, "{name}: {value}");
        }
        for (name, value) in [
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-site", "same-site"),
            ("origin", "http://localhost:3000"),
            ("origin", "null"),
            ("origin", "https://evil.example"),
        ] {
            assert_eq!(with(name, value), Some(StatusCode::FORBIDDEN), "{name}: {value}");
        }
    }

    #[test]
    fn behind_a_proxy_that_replaces_the_host_only_the_own_page_changes_something() {
        let guard = AccessPolicy::new(None, &["mock.example.com".to_owned()]);
        for proof in [
            ("sec-fetch-site", "same-origin"),
            ("x-ackdrop-page", "1"),
            ("accept", "*/*"),
        ] {
            for (origin, is_own_name) in [
                ("http://localhost:8000", true),
                ("http://devbox", true),
                ("https://mock.example.com", true),
                ("http://rebound.example.com", false),
                ("null", false),
            ] {
                let headers = [("host", "127.0.0.1:8080"), ("origin", origin), proof];
                let is_taken = status(&guard, &Method::POST, "/_reset", &headers).is_none();
                assert_eq!(is_taken, is_own_name && proof.0 != "accept", "{origin} {proof:?}");
            }
        }
    }

    #[test]
    fn the_token_guards_all_but_what_health_checks_need() {
        let guard = AccessPolicy::new(Some("t0k"), &[]);
        let get = |path, token| {
            status(
                &guard,
                &Method::GET,
                path,
                &[("host", "localhost"), ("authorization", token)],
            )
        };
        assert_eq!(
            (get("/_stats", "Bearer t0k"), get("/_stats", "bearer t0k")),
            (None, None)
        );
        assert_eq!(get("/_stats", "Basic YW5uOnQwaw=="), None, "ann:t0k");
        for wrong in ["Bearer t0", "Basic t0k", "Basic dDBrOmFubg==", "t0k", ""] {
            assert_eq!(get("/_stats", wrong), Some(StatusCode::UNAUTHORIZED), "{wrong}");
        }
        assert_eq!(
            status(&guard, &Method::GET, "/_stats", &[]),
            Some(StatusCode::UNAUTHORIZED)
        );
        for open in ["/_health", "/_ready", "/_ca.pem"] {
            assert_eq!(status(&guard, &Method::GET, open, &[]), None);
        }
        assert!(!format!("{guard:?}").contains("t0k"));
    }
}
