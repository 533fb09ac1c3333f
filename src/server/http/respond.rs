//! Serving one HTTP request: route it, begin its attempt, read its body, run it through the pipeline, and send the response.

use std::sync::Arc;

use http::header::ORIGIN;
use http::{HeaderValue, Request, Response, StatusCode, request};
use tower::ServiceExt as _;

use super::proxy_request::{self, ProxyAction};
use super::route::{Route, RouteOwner, TunnelRoute};
use crate::admin;
use crate::attempt::{
    CompleteRequest, HttpMock, HttpRequest, OperationKind, Responder, TrackedResponse, memory_estimate,
};
use crate::idempotency;
use crate::input;
use crate::ledger::{Arrival, Fate, Outcome, Reply, secrets};
use crate::net::capacity::OverLimit;
use crate::net::ending::Ending;
use crate::net::http::body::{self, IncompleteBody, ResponseBody};
use crate::net::http::{HttpConnection, RequestBody, ResponseResult, answer, cors, own, parse_fault_headers};
use crate::server::SuiteContext;
use crate::store::{AttemptHandle, NoRoom, WorkingMemory};

/// The admin calls that last as long as their client likes. Beyond the connection limit they are refused.
const WAITING_CALLS: [&str; 2] = ["/_events/stream", "/_expect"];

/// Answers one request, or ends the connection. Requests inside a tunnel cannot use the proxy again.
pub(crate) async fn respond(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    tunnel: Option<&TunnelRoute>,
    request: Request<RequestBody>,
) -> ResponseResult {
    connection.arrived();
    let (head, incoming) = request.into_parts();
    if tunnel.is_none() && proxy_request::is_for_proxy(&head) {
        return Box::pin(respond_as_proxy(shared, connection, head, incoming)).await;
    }
    dispatch(shared, connection, tunnel, head, incoming).await
}

/// Answers a request to the forward proxy.
async fn respond_as_proxy(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    mut head: request::Parts,
    incoming: RequestBody,
) -> ResponseResult {
    match proxy_request::route_to_proxy(shared, connection, &mut head).await {
        ProxyAction::Local(tunnel) => dispatch(shared, connection, tunnel.as_ref(), head, incoming).await,
        ProxyAction::Relayed(relay, proxy_client) => {
            let request = Request::from_parts(head, incoming);
            relay.respond_through(connection, request, &proxy_client).await
        }
        ProxyAction::Forward(target) => Ok(proxy_request::forward(shared, &target, head, incoming).await),
        ProxyAction::Answered(answer) => answer,
    }
}

/// Answers one request of a client beyond the connection limit: the admin API serves it, or it is refused.
pub(crate) async fn administer_or_refuse(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    over_limit: &OverLimit,
    request: Request<RequestBody>,
) -> ResponseResult {
    let (head, incoming) = request.into_parts();
    match shared.router().route(&head, None) {
        Ok(route)
            if matches!(route.owner, RouteOwner::Suite)
                && !WAITING_CALLS.contains(&route.path.as_str())
                && !proxy_request::is_for_proxy(&head) =>
        {
            serve_admin(shared, connection, route, head, incoming).await
        }
        _ => over_limit.http(),
    }
}

/// Hands a request to the admin API or to its provider.
async fn dispatch(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    tunnel: Option<&TunnelRoute>,
    head: request::Parts,
    incoming: RequestBody,
) -> ResponseResult {
    let route = match shared.router().route(&head, tunnel) {
        Ok(route) => route,
        Err(invalid) => {
            return Ok(own(admin::error(StatusCode::BAD_REQUEST, invalid.to_string())));
        }
    };
    match &route.owner {
        // Boxed, since its future is large and would be copied with every request.
        RouteOwner::Suite => Box::pin(serve_admin(shared, connection, route, head, incoming)).await,
        RouteOwner::Mock(mock) => {
            let origin = shared.mocks.origins.of(&head);
            if cors::is_preflight(&head) && (origin.is_some() || !has_own_preflight(&**mock, &route)) {
                return Ok(respond_to_preflight(&head, origin));
            }
            let mut response = attempt(shared, connection, Arc::clone(mock), route, head, incoming).await?;
            if let Some(origin) = origin {
                cors::allow(response.headers_mut(), origin);
            }
            Ok(response)
        }
        RouteOwner::Nobody => Ok(respond_not_found(shared, &route, &head)),
    }
}

/// Returns whether a provider file has a route that answers `OPTIONS` at this path.
fn has_own_preflight(mock: &dyn HttpMock, route: &Route) -> bool {
    let operation = mock.route(&http::Method::OPTIONS, &route.path);
    operation.kind == OperationKind::Read && !matches!(operation.name, "options" | "deliveries.probe" | "unrecognized")
}

/// Answers a browser's preflight. It is no attempt, so it is not counted and uses up no fault.
fn respond_to_preflight(head: &request::Parts, allowed_origin: Option<HeaderValue>) -> Response<ResponseBody> {
    if let Some(origin) = allowed_origin {
        return own((StatusCode::NO_CONTENT, cors::grant(&head.headers, origin)));
    }
    let origin = head.headers.get(ORIGIN).map(|origin| origin.as_bytes().escape_ascii());
    let origin = origin.map(|origin| origin.to_string()).unwrap_or_default();
    let text = format!(
        "pages of `{origin:.200}` may not call the mocks, only those on localhost; to allow them, start ackdrop with --allow-origin {origin:.200}"
    );
    // A browser does not show this body.
    tracing::info!("refused a preflight: {text}");
    own(admin::error(StatusCode::FORBIDDEN, text))
}

/// Hands a request to the admin API. Such a request is no attempt, and no fault applies to it.
async fn serve_admin(
    shared: &SuiteContext,
    connection: &HttpConnection,
    route: Route,
    mut head: request::Parts,
    incoming: RequestBody,
) -> ResponseResult {
    let mut memory = WorkingMemory::default();
    let body = body::read(incoming, &head.headers, admin::MAX_BODY_BYTES, &shared.arriving).await;
    let body = body.and_then(|body| {
        let content = input::as_utf8(body.content);
        let needed = memory_estimate::admin_call(&content);
        let reserved = memory.reserve(&shared.pipeline.store, needed);
        reserved.map(|()| content).map_err(IncompleteBody::NoWorkingMemory)
    });
    let body = match body {
        Ok(body) => body,
        Err(IncompleteBody::Cut) => return Err(connection.end(Ending::Gone)),
        Err(incomplete) => {
            return Ok(own(admin::error(
                incomplete.status(),
                incomplete.text(admin::MAX_BODY_BYTES),
            )));
        }
    };
    let query = head.uri.query().map_or(String::new(), |query| format!("?{query}"));
    let Ok(uri) = format!("{}{query}", route.path).parse() else {
        return Ok(own(admin::error(StatusCode::BAD_REQUEST, "the path cannot be read")));
    };
    head.uri = uri;
    head.extensions.insert(admin::RequestScope(route.scope));
    if let Some(local) = connection.local.filter(|_| !connection.secure) {
        head.extensions.insert(admin::PlainListener(local));
    }
    let request = Request::from_parts(head, axum::body::Body::from(body));
    match shared.admin.clone().oneshot(request).await {
        Ok(response) => Ok(own(response)),
        Err(never) => match never {},
    }
}

fn respond_not_found(shared: &SuiteContext, route: &Route, head: &request::Parts) -> Response<ResponseBody> {
    let scope = route.scope.clone().unwrap_or_default();
    let line = format!("{} {}", head.method, head.uri);
    shared.unmatched_requests.note(scope.as_str(), &line);
    tracing::info!("unmatched {}", secrets::clean(&line));
    let text = format!(
        "nothing is served at `{}`; there are {}, and the admin paths, which begin with /_",
        secrets::clean(&route.path),
        shared.mocks.paths().join(", ")
    );
    own(admin::error(StatusCode::NOT_FOUND, text))
}

/// Whether a request whose head has arrived is an attempt.
enum Admission {
    /// It is one.
    Begun(AttemptHandle),
    /// The memory is full. The request becomes one only if it repeats a live key, and it takes the body to know that.
    IfKeyIsLive(Arrival),
}

/// Serves a request to a provider, from its head to the end of its response.
async fn attempt(
    shared: &Arc<SuiteContext>,
    connection: &HttpConnection,
    provider: Arc<dyn HttpMock>,
    route: Route,
    head: request::Parts,
    incoming: RequestBody,
) -> ResponseResult {
    let request_rules = match parse_fault_headers(&head) {
        Ok(faults) => faults,
        Err(problem) => return Ok(own(admin::error(StatusCode::BAD_REQUEST, problem))),
    };
    let info = provider.info();
    let operation = provider.route(&head.method, &route.path);
    let target = head.uri.path_and_query().map_or("/", |target| target.as_str());
    let line = [head.method.as_str(), " ", target].concat();
    let arrival = Arrival {
        provider: info.name,
        class: info.class,
        operation: operation.name,
        line: secrets::clean(&line).into_owned(),
        peer: connection.peer,
    };
    let former_name = shared.router().former_name(info.name, operation, &head, &route);
    let base_url = base_url(shared, &*provider, connection, &head, &route);
    let (store, scope) = (&shared.pipeline.store, route.scope.unwrap_or_default());
    let no_room = |error: NoRoom| Ok(own(admin::error(StatusCode::SERVICE_UNAVAILABLE, error.to_string())));
    let admission = match store.make_room() {
        false => Admission::IfKeyIsLive(arrival),
        true => match store.begin_anyway(&scope, arrival, former_name) {
            Ok(handle) => Admission::Begun(handle),
            Err(error) => return no_room(error),
        },
    };
    let reject = |admission, incomplete| match admission {
        Admission::Begun(handle) => turn_away(shared, connection, handle, operation.kind, incomplete),
        Admission::IfKeyIsLive(_) => no_room(store.refuse_for_memory()),
    };
    let body = match body::read(incoming, &head.headers, shared.limits.http_body, &shared.arriving).await {
        Ok(body) => body,
        Err(incomplete) => return reject(admission, incomplete),
    };
    let provider = (body.compressed.and_then(|sent| provider.with_compressed_body(&sent))).unwrap_or(provider);
    let request = HttpRequest {
        operation,
        method: head.method,
        path: route.path,
        query: head.uri.query().unwrap_or_default().to_owned(),
        base_url,
        client: connection.peer.address.ip(),
        headers: head.headers,
        body: body.content,
    };
    let memory = match memory_estimate::reserve(&shared.pipeline, &*provider, &request) {
        Ok(memory) => memory,
        Err(why) => return reject(admission, IncompleteBody::NoWorkingMemory(why)),
    };
    let is_live = |key| store.read(&scope, |tx| idempotency::is_live(tx, &key));
    let handle = match admission {
        Admission::Begun(handle) => Ok(handle),
        Admission::IfKeyIsLive(arrival) if provider.key(&request).is_some_and(is_live) => {
            store.begin_anyway(&scope, arrival, former_name)
        }
        Admission::IfKeyIsLive(_) => Err(store.refuse_for_memory()),
    };
    let handle = match handle {
        Ok(handle) => handle,
        Err(error) => return no_room(error),
    };
    let complete_request = CompleteRequest {
        request,
        operation,
        request_rules,
    };
    let (responder, action) = Responder::new(connection.gone.clone());
    let paused = responder.paused().clone();
    let attempt = provider.run(&shared.pipeline, complete_request, handle, responder);
    connection
        .wait(attempt.holding(memory), action, std::future::ready(()), &paused)
        .await
}

/// Returns the beginning of links in the response. It contains the scope, so that the client stays in it without naming it again.
fn base_url(
    shared: &SuiteContext,
    provider: &dyn HttpMock,
    connection: &HttpConnection,
    head: &request::Parts,
    route: &Route,
) -> String {
    let host = head.headers.get(http::header::HOST).and_then(|host| host.to_str().ok());
    let scheme = if connection.secure { "https" } else { "http" };
    let origin = [scheme, "://", host.unwrap_or("localhost")].concat();
    if !provider.has_browser_links() {
        return origin + &route.base_path;
    }
    let own_origin = (!route.is_intercepted).then_some(origin.as_str());
    (shared.mocks.browser_url).base(own_origin, &route.scope.clone().unwrap_or_default())
}

/// Answers a request whose body could not be read completely, or cannot be parsed. The provider never saw it, so it has no effect.
fn turn_away(
    shared: &SuiteContext,
    connection: &HttpConnection,
    mut handle: AttemptHandle,
    kind: OperationKind,
    incomplete: IncompleteBody,
) -> ResponseResult {
    if incomplete == IncompleteBody::Cut {
        return Err(connection.end(Ending::Gone));
    }
    handle.decide(match (incomplete, kind) {
        (IncompleteBody::Idle | IncompleteBody::Malformed, _) => Outcome::Incomplete,
        (_, OperationKind::Read) => Outcome::Read,
        (_, OperationKind::Write) => Outcome::Refused,
    });
    let error = admin::error(incomplete.status(), incomplete.text(shared.limits.http_body));
    let reply = Reply::new(incomplete.status().as_u16(), error.body()).header("content-type", "application/json");
    Ok(answer(
        connection,
        TrackedResponse::new(reply, None, Fate::Answered, handle),
    ))
}
