//! Information about the suite: providers, scopes, addresses, health and its CA.

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use http::{HeaderMap, StatusCode, Uri, header};
use serde_json::json;

use super::query::AdminQuery;
use super::routes::routes;
use super::{AdminContext, AdminError};
use crate::page;

pub(super) async fn providers(State(admin): State<AdminContext>, _: AdminQuery) -> Result<Response, AdminError> {
    Ok(super::answer(StatusCode::OK, &json!({"providers": admin.providers()})))
}

pub(super) async fn scopes(State(admin): State<AdminContext>, _: AdminQuery) -> Result<Response, AdminError> {
    let store = &admin.pipeline.store;
    let scopes = store.scopes().into_iter().map(|scope| {
        let snapshot = store.snapshot(&scope);
        let received: u64 = snapshot.providers.values().map(|p| p.counts.received).sum();
        json!({"scope": scope, "generation": snapshot.generation, "received": received})
    });
    Ok(super::answer(
        StatusCode::OK,
        &json!({"scopes": scopes.collect::<Vec<_>>()}),
    ))
}

pub(super) async fn addresses(State(admin): State<AdminContext>) -> Response {
    let mut addresses = admin.addresses.get().cloned().unwrap_or(json!({}));
    let relays = admin.relays.list();
    if !relays.is_empty() {
        addresses["relays"] = relays
            .iter()
            .map(|relay| (relay.spec.name.to_string(), json!(relay.addr)))
            .collect();
    }
    super::answer(StatusCode::OK, &addresses)
}

pub(super) async fn health() -> Response {
    super::answer(
        StatusCode::OK,
        &json!({"status": "ok", "version": env!("CARGO_PKG_VERSION")}),
    )
}

/// Answers 200 from the moment that every listener is bound until the suite stops.
pub(super) async fn ready(State(admin): State<AdminContext>) -> Response {
    if admin.addresses.get().is_some() && !admin.pipeline.stop.is_cancelled() {
        return super::answer(StatusCode::OK, &json!({"ready": true}));
    }
    super::answer(StatusCode::SERVICE_UNAVAILABLE, &json!({"ready": false}))
}

pub(super) async fn ca(State(admin): State<AdminContext>) -> Response {
    ([("content-type", "application/x-pem-file")], admin.ca.to_string()).into_response()
}

/// Returns the page to browsers, and a text to everybody else.
pub(super) async fn index(headers: HeaderMap) -> Response {
    let accepted = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    if accepted.is_some_and(|accept| accept.contains("text/html")) {
        return page::index();
    }
    let text = concat!(
        "ackdrop ",
        env!("CARGO_PKG_VERSION"),
        "\n\nGET  /_stats       what really happened\nGET  /metrics      the same for Prometheus\nGET  /_events      every attempt\nPOST /_faults      lose a response: {\"mode\": \"drop-after-commit\"}\n",
        "POST /_expect      wait until counts are as expected: {\"expect\": \"stripe.charge == 1\"}\nPOST /_deliver     send an event in copies of one moment: {\"url\": \"http://127.0.0.1:3000/hook\", \"copies\": 2}\nPOST /_drills      run a workflow again and again, and lose one response each time: {\"url\": \"http://127.0.0.1:3000/hook\"}\nGET  /_providers   operations and effects\nGET  /_mail        emails\nGET  /_hooks       deliveries\nPUT  /_objects/stripe/customers/cus_123   an object under an id of your choice\nPOST /_reset       begin anew\nGET  /_openapi.json   all calls, in OpenAPI 3.1\n"
    );
    (
        [("content-type", "text/plain; charset=utf-8"), ("vary", "accept")],
        text,
    )
        .into_response()
}

pub(super) async fn unknown(uri: Uri) -> AdminError {
    let mut paths: Vec<_> = routes().iter().map(|route| route.path).collect();
    paths.retain(|path| !path.contains('{'));
    paths.dedup();
    let text = format!(
        "`{}` is not a path of the admin API; its paths are {}",
        uri.path(),
        paths.join(", ")
    );
    super::error(StatusCode::NOT_FOUND, text)
}

/// Says in the answer to a wrong method which ones the path takes. Only the router knows them.
pub(super) async fn name_methods(request: Request, next: Next) -> Response {
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let response = next.run(request).await;
    let allowed = response.headers().get(header::ALLOW).cloned();
    let (StatusCode::METHOD_NOT_ALLOWED, Some(allowed)) = (response.status(), allowed) else {
        return response;
    };
    let methods = allowed.to_str().unwrap_or_default().replace(',', ", ");
    let text = format!("{method} is nothing that `{}` takes; use {methods}", uri.path());
    let error = super::error(StatusCode::METHOD_NOT_ALLOWED, text);
    ([(header::ALLOW, allowed)], error).into_response()
}
