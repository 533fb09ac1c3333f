//! Requests that use the listener as a forward proxy: CONNECT, or those with an absolute URI.

use std::sync::Arc;

use http::header::{self, HeaderValue};
use http::{Method, Response, StatusCode, Uri, request};

use super::proxy_port;
use super::route::TunnelRoute;
use crate::admin;
use crate::net::http::body::ResponseBody;
use crate::net::http::{HttpConnection, RequestBody, ResponseResult, own};
use crate::relay::{HttpRelay, ProxyClient};
use crate::server::SuiteContext;
use crate::server::proxy::{self, HostAndPort, HostHandling, TunnelHandler};
use crate::store::Scope;

/// The way to serve a request to the proxy.
pub(super) enum ProxyAction {
    /// The suite serves it: for a mocked host, or, without a route, as a request to this listener itself.
    Local(Option<TunnelRoute>),
    /// A relay serves it.
    Relayed(Arc<HttpRelay>, ProxyClient),
    /// It is forwarded to an allowed host.
    Forward(HostAndPort),
    /// It is answered already.
    Answered(ResponseResult),
}

/// Returns whether a request is meant for the proxy.
pub(super) fn is_for_proxy(head: &request::Parts) -> bool {
    head.method == Method::CONNECT || head.uri.authority().is_some()
}

/// Decides how to serve a request to the proxy. CONNECT is carried out here.
pub(super) async fn route_to_proxy(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    head: &mut request::Parts,
) -> ProxyAction {
    if let Some(port) = proxy_port(head) {
        port.note_use();
    }
    match find(shared, head) {
        Err(message) => refused(StatusCode::BAD_REQUEST, message),
        Ok((target, scope)) if head.method == Method::CONNECT => connect(shared, connection, target, scope).await,
        Ok((target, scope)) => absolute(shared, connection, head, target, scope),
    }
}

/// Forwards a request to an allowed host, and returns its response.
pub(super) async fn forward(
    shared: &SuiteContext,
    target: &HostAndPort,
    head: request::Parts,
    incoming: RequestBody,
) -> Response<ResponseBody> {
    match proxy::forward(shared, target, head, incoming).await {
        Ok(response) => response.map(ResponseBody::Forwarded),
        Err((status, text)) => own(admin::error(status, text)),
    }
}

fn find(shared: &SuiteContext, head: &request::Parts) -> Result<(HostAndPort, Option<Scope>), String> {
    let target = HostAndPort::of(head)?;
    let length = head.headers.get(header::CONTENT_LENGTH);
    let has_body = length.is_some_and(|length| length != "0") || head.headers.contains_key(header::TRANSFER_ENCODING);
    if head.method == Method::CONNECT && has_body {
        return Err("a CONNECT has no body: what follows its head is inside the tunnel".to_owned());
    }
    let scope = shared
        .router()
        .proxy_scope(head)
        .map_err(|invalid| invalid.to_string())?;
    Ok((target, scope))
}

async fn connect(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    target: HostAndPort,
    scope: Option<Scope>,
) -> ProxyAction {
    let (shared, peer) = (Arc::clone(shared), connection.peer);
    let ended = match shared.proxy.host_handling(&target, connection.local) {
        HostHandling::Relayed(relay) => connection.hand_over(move |stream| {
            let handler = TunnelHandler::Relayed(relay, ProxyClient { scope });
            proxy::intercept(shared, stream, peer, target, handler)
        }),
        HostHandling::Mocked(mock) => connection.hand_over(move |stream| {
            let handler = TunnelHandler::Mocked(TunnelRoute { mock, scope });
            proxy::intercept(shared, stream, peer, target, handler)
        }),
        HostHandling::Own | HostHandling::Refused => return turn_away(&shared, &target, scope),
        HostHandling::Allowed => match shared.proxy.reach(&target).await {
            Ok(upstream) => connection.hand_over(move |stream| async move {
                proxy::pass_through(&shared, stream, upstream, &target).await;
            }),
            Err(error) => {
                let (status, text) = proxy::unreachable_host(&target, &error);
                return refused(status, text);
            }
        },
    };
    ProxyAction::Answered(Err(ended))
}

fn absolute(
    shared: &SuiteContext,
    connection: &HttpConnection,
    head: &mut request::Parts,
    target: HostAndPort,
    scope: Option<Scope>,
) -> ProxyAction {
    // A client of a scope's port knows the suite by the address of its listener.
    let listener = proxy_port(head)
        .map(|port| port.listener)
        .filter(|listener| target.is(*listener));
    let action = match shared.proxy.host_handling(&target, listener.or(connection.local)) {
        HostHandling::Relayed(relay) => ProxyAction::Relayed(relay, ProxyClient { scope }),
        HostHandling::Mocked(mock) => ProxyAction::Local(Some(TunnelRoute { mock, scope })),
        HostHandling::Allowed => return ProxyAction::Forward(target),
        // The client uses the listener as a proxy to itself: serve the request as a direct one.
        HostHandling::Own => ProxyAction::Local(None),
        HostHandling::Refused => return turn_away(shared, &target, scope),
    };
    // Turn the request into one that came without a proxy.
    let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
    head.uri = path.parse().unwrap_or(Uri::from_static("/"));
    if let Ok(host) = HeaderValue::from_str(&target.to_string()) {
        head.headers.insert(header::HOST, host);
    }
    head.headers.remove(header::PROXY_AUTHORIZATION);
    head.headers.remove("proxy-connection");
    action
}

/// Refuses a host that is not allowed, without a DNS look-up.
fn turn_away(shared: &SuiteContext, target: &HostAndPort, scope: Option<Scope>) -> ProxyAction {
    let name = target.to_string();
    shared
        .unmatched_requests
        .refuse_host(scope.unwrap_or_default().as_str(), &name);
    tracing::info!("refused {name}: the host is neither mocked nor allowed");
    let text = format!(
        "ackdrop has no mock for `{name}`, and sent nothing there; start ackdrop with --stand-in to mock every unknown \
         host, or with --allow-host {} to let these requests reach the real service",
        target.host
    );
    refused(StatusCode::FORBIDDEN, text)
}

fn refused(status: StatusCode, text: String) -> ProxyAction {
    ProxyAction::Answered(Ok(own(admin::error(status, text))))
}
