//! Routing of HTTP requests: the owner and the scope, found from the head alone.

use std::sync::Arc;

use http::header::{AUTHORIZATION, HOST, PROXY_AUTHORIZATION};
use http::request;

use super::proxy_port;
use crate::admin::is_mailpit_path;
use crate::attempt::{HttpMock, Operation};
use crate::faults::merge_slashes;
use crate::ledger::FormerName;
use crate::mocks::{Mocks, RoutedRequest};
use crate::net::http::scope::{credential_scope, header_scope, split_prefix};
use crate::store::{InvalidScope, Scope};

/// The part of the suite that serves a request.
#[derive(Clone, Debug)]
pub(crate) enum RouteOwner {
    /// The admin API and the page: `/`, `/_…`, `/metrics`, `/favicon.ico`, and Mailpit's paths.
    Suite,
    /// A provider.
    Mock(Arc<dyn HttpMock>),
    /// No part: the request is answered with 404.
    Nobody,
}

/// The route of a request.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The part of the suite that serves it.
    pub(crate) owner: RouteOwner,
    /// The scope that the request names, if any.
    pub(crate) scope: Option<Scope>,
    /// The path that the owner sees, without the scope's prefix, the provider's name and repeated slashes.
    pub(crate) path: String,
    /// The beginning of the paths under which the client stays with this provider and in this scope: `/~alice/NAME`, or nothing.
    pub(crate) base_path: String,
    /// Whether the client called a mocked host, such as `api.stripe.com`, instead of ackdrop's own address.
    pub(crate) is_intercepted: bool,
}

/// The route of all requests inside a tunnel through the proxy.
#[derive(Clone, Debug)]
pub(crate) struct TunnelRoute {
    /// The provider that serves them.
    pub(crate) mock: Arc<dyn HttpMock>,
    /// The scope that the CONNECT request named, if any.
    pub(crate) scope: Option<Scope>,
}

/// The routing table: the providers, and the credentials that name a scope.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Router<'m> {
    pub(crate) mocks: &'m Mocks,
    pub(crate) scope_prefixes: &'m [&'static str],
}

impl<'m> Router<'m> {
    /// Routes a request by its head, and by the tunnel through which it came.
    ///
    /// # Errors
    ///
    /// Fails if the request names an invalid scope.
    pub(crate) fn route(self, head: &request::Parts, tunnel: Option<&TunnelRoute>) -> Result<Route, InvalidScope> {
        let full_path = &*merge_slashes(head.uri.path());
        let credential = || credential_scope(head, AUTHORIZATION, self.scope_prefixes);
        let fixed = match tunnel {
            Some(tunnel) => Some((Arc::clone(&tunnel.mock), tunnel.scope.clone())),
            None => self.host_owner(head).map(|mock| (Arc::clone(mock), None)),
        };
        if let Some((mock, scope)) = fixed {
            return Ok(Route {
                // A tunnel may be older than the relay that took its provider's name.
                owner: match self.mocks.is_replaced(&mock) {
                    true => RouteOwner::Nobody,
                    false => RouteOwner::Mock(mock),
                },
                scope: header_scope(head)
                    .or_else(credential)
                    .transpose()?
                    .or(scope)
                    .or_else(|| port_scope(head)),
                path: if full_path.is_empty() { "/" } else { full_path }.to_owned(),
                base_path: String::new(),
                is_intercepted: true,
            });
        }
        let (prefix, path) = split_prefix(full_path);
        let prefix = prefix.map(Scope::parse);
        let scope = header_scope(head).or(prefix).or_else(credential).transpose()?;
        let scope = scope.or_else(|| port_scope(head));
        let is_admin = matches!(path, "/" | "/metrics" | "/favicon.ico") || path.starts_with("/_");
        let (owner, base_path) = match self.mocks.by_path(path) {
            _ if is_admin => (RouteOwner::Suite, ""),
            Some((mock, base_path)) => (RouteOwner::Mock(Arc::clone(mock)), base_path),
            None if is_mailpit_path(path) => (RouteOwner::Suite, ""),
            None => (RouteOwner::Nobody, ""),
        };
        let own_path = &path[base_path.len()..];
        let named = scope.as_ref().filter(|scope| **scope != Scope::default());
        let scope_path = named.map_or(String::new(), |scope| format!("/~{scope}"));
        Ok(Route {
            owner,
            scope,
            path: if own_path.is_empty() { "/" } else { own_path }.to_owned(),
            base_path: scope_path + base_path,
            is_intercepted: false,
        })
    }

    /// Returns the provider that the `Host` header names. So a client can also reach a mocked host by DNS, without the proxy.
    fn host_owner(self, head: &request::Parts) -> Option<&'m Arc<dyn HttpMock>> {
        self.mocks.by_host(host_name(head)?)
    }

    /// Returns the names that an earlier release gave a request to a mock, if they differ from today's.
    pub(crate) fn former_name(
        self,
        provider: &'static str,
        operation: &'static Operation,
        head: &request::Parts,
        route: &Route,
    ) -> Option<FormerName> {
        let former_names = &self.mocks.former_names;
        if !former_names.may_exist_for(provider) {
            return None;
        }
        let host = host_name(head).filter(|_| route.base_path.is_empty());
        let host = host.map(|host| host.trim_end_matches('.').to_ascii_lowercase());
        former_names.find(&RoutedRequest {
            provider,
            operation,
            host: host.as_deref(),
            method: &head.method,
            path: &route.path,
        })
    }

    /// Returns the scope that a request to the proxy names, by header or else as the proxy's user name. It also applies inside a tunnel.
    pub(crate) fn proxy_scope(self, head: &request::Parts) -> Result<Option<Scope>, InvalidScope> {
        let credential = || credential_scope(head, PROXY_AUTHORIZATION, self.scope_prefixes);
        let named = header_scope(head).or_else(credential).transpose()?;
        Ok(named.or_else(|| port_scope(head)))
    }
}

/// Returns the `Host` header without its port.
fn host_name(head: &request::Parts) -> Option<&str> {
    let host = head.headers.get(HOST)?.to_str().ok()?;
    Some(host.rsplit_once(':').map_or(host, |(name, _)| name))
}

/// Returns the scope of the port that a request came to, if the port has one.
fn port_scope(head: &request::Parts) -> Option<Scope> {
    proxy_port(head).map(|port| port.scope.clone())
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;
    use crate::ledger::{JournalLimits, Ledger};
    use crate::mocks::MockSettings;

    static MOCKS: LazyLock<Mocks> = LazyLock::new(|| {
        let ledger = Ledger::new(JournalLimits::default());
        Mocks::new(&ledger, &MockSettings::default())
    });

    fn router() -> Router<'static> {
        Router {
            mocks: &MOCKS,
            scope_prefixes: &["sk_test_~"],
        }
    }

    fn routed(path: &str, headers: &[(&str, &str)]) -> Result<Route, InvalidScope> {
        let mut request = http::Request::builder().uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        router().route(&request.body(()).unwrap().into_parts().0, None)
    }

    fn name(owner: &RouteOwner) -> &'static str {
        match owner {
            RouteOwner::Suite => "suite",
            RouteOwner::Mock(mock) => mock.info().name,
            RouteOwner::Nobody => "nobody",
        }
    }

    fn went(path: &str, headers: &[(&str, &str)]) -> (&'static str, Option<String>, String) {
        let route = routed(path, headers).unwrap();
        (name(&route.owner), route.scope.map(|s| s.to_string()), route.path)
    }

    #[test]
    fn paths_have_owners() {
        for (path, owner) in [
            ("/", "suite"),
            ("/_stats", "suite"),
            ("/metrics", "suite"),
            ("/favicon.ico", "suite"),
            ("/v1/charges", "stripe"),
            ("/v1", "stripe"),
            ("/orders", "orders"),
            ("/orders/17", "orders"),
            ("/ordersx", "nobody"),
            ("/hooks/a/b", "webhook"),
            ("/v11/charges", "nobody"),
            ("/api/v1/messages", "suite"),
            ("/api/v1/send", "mailpit"),
            ("/view/latest.html", "suite"),
            ("/api/v2/messages", "nobody"),
            ("/api/v1/charges", "nobody"),
            ("/api/v1/messages/17", "nobody"),
            ("/view/orders/17", "nobody"),
        ] {
            assert_eq!(went(path, &[]), (owner, None, path.to_owned()));
        }
    }

    #[test]
    fn a_scope_comes_by_header_then_prefix_then_credential() {
        let alice = Some("alice".to_owned());
        let bearer = ("authorization", "Bearer sk_test_~carol");
        let basic = ("authorization", "Basic c2tfdGVzdF9+YWxpY2U6");
        assert_eq!(went("/~alice/_stats", &[]), ("suite", alice.clone(), "/_stats".into()));
        assert_eq!(went("/~alice", &[]), ("suite", alice.clone(), "/".into()));
        assert_eq!(went("/v1/a", &[basic]), ("stripe", alice.clone(), "/v1/a".into()));
        assert_eq!(went("/~alice/v1/a", &[bearer]).1, alice);
        assert_eq!(went("/~bob/v1/a", &[("x-ackdrop-scope", "alice"), bearer]).1, alice);
        assert_eq!(went("/v1/a", &[("authorization", "Bearer sk_test_51abc")]).1, None);
        for (path, headers) in [
            ("/~a%20b/v1/a", vec![]),
            ("/~/v1/a", vec![]),
            ("/v1/a", vec![("x-ackdrop-scope", "")]),
            ("/v1/a", vec![("authorization", "Bearer sk_test_~")]),
        ] {
            assert!(routed(path, &headers).is_err(), "{path}");
        }
    }

    #[test]
    fn links_stay_with_the_provider_and_in_the_scope() {
        let headers = [("x-ackdrop-scope", "alice")];
        assert_eq!(routed("/slack/x", &headers).unwrap().base_path, "/~alice/slack");
        assert_eq!(routed("/v1/charges", &[]).unwrap().base_path, "");
    }

    #[test]
    fn an_intercepted_host_is_all_its_providers() {
        for host in ["api.stripe.com", "API.stripe.com:443"] {
            assert_eq!(went("/_stats", &[("host", host)]), ("stripe", None, "/_stats".into()));
            assert_eq!(went("/~a/x", &[("host", host)]), ("stripe", None, "/~a/x".into()));
            // So a link must not begin with the scope there.
            let headers = [("host", host), ("x-ackdrop-scope", "alice")];
            assert_eq!(routed("/x", &headers).unwrap().base_path, "");
        }
    }

    #[test]
    fn all_in_a_tunnel_is_its_owners_and_scopes_are_named_inside_before_outside() {
        let request = |headers: &[(&str, &str)]| {
            let mut request = http::Request::get("/~a/_stats").header("host", "example.test");
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            request.body(()).unwrap().into_parts().0
        };
        let outside = request(&[("proxy-authorization", "Basic fmFsaWNlOg==")]);
        let tunnel = TunnelRoute {
            mock: Arc::clone(MOCKS.by_host("api.stripe.com").unwrap()),
            scope: router().proxy_scope(&outside).unwrap(),
        };
        let inside = |headers: &[(&str, &str)]| {
            let route = router().route(&request(headers), Some(&tunnel)).unwrap();
            assert_eq!((name(&route.owner), &*route.path), ("stripe", "/~a/_stats"));
            route.scope.unwrap().to_string()
        };
        assert_eq!(inside(&[]), "alice");
        assert_eq!(inside(&[("authorization", "Bearer sk_test_~carol")]), "carol");
        assert_eq!(
            inside(&[("x-ackdrop-scope", "bob"), ("authorization", "Bearer sk_test_~carol")]),
            "bob"
        );
    }
}
