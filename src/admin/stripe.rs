//! `/_stripe`: triggers Stripe's events and sends them again. Neither is an attempt, so only the deliveries are counted.

use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use serde_json::json;

use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::mocks::stripe::trigger::{CheckoutStep, Trigger, copy_event};
use crate::mocks::stripe::webhooks::delivery;
use crate::store::{NoRoom, Scope};

pub(super) async fn trigger(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, AdminError> {
    let unreadable = |error: serde_json::Error| {
        let example =
            r#"{"event": "invoice.paid", "customer": "cus_123", "amount": 1099, "metadata": {"order": "17"}}"#;
        AdminError::bad(format!("the trigger cannot be read: {error}; it looks like {example}"))
    };
    // A struct would also be read from a list.
    let fields: serde_json::Map<_, _> = serde_json::from_slice(&body).map_err(unreadable)?;
    let trigger: Trigger = serde_json::from_value(fields.into()).map_err(unreadable)?;
    let scope = params.scope()?.unwrap_or_default();
    let base_url = base_url(&admin, &headers, &scope);
    let (store, stripe) = (&admin.pipeline.store, &admin.mocks.stripe);
    let result = store.modify_if_room(&scope, |tx| {
        tx.set_input_size(body.len());
        stripe.trigger(tx, &trigger, &base_url)
    });
    let result = result.map_err(no_room)?;
    let result = result.map_err(|why| AdminError::bad(format!("nothing was triggered: {why}")))?;
    Ok(super::answer(StatusCode::CREATED, &result))
}

pub(super) async fn checkout(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, AdminError> {
    let unreadable = |error: serde_json::Error| {
        AdminError::bad(format!(
            r#"the body cannot be read: {error}; it looks like {{"session": "cs_test_123", "stage": "pay"}}"#
        ))
    };
    let fields: serde_json::Map<_, _> = serde_json::from_slice(&body).map_err(unreadable)?;
    let step: CheckoutStep = serde_json::from_value(fields.into()).map_err(unreadable)?;
    let scope = params.scope()?.unwrap_or_default();
    let base_url = base_url(&admin, &headers, &scope);
    let result = (admin.pipeline.store).modify_if_room(&scope, |tx| {
        tx.set_input_size(body.len());
        admin.mocks.stripe.play_checkout(tx, &step, &base_url)
    });
    let result = result.map_err(no_room)?.map_err(AdminError::bad)?;
    Ok(super::answer(StatusCode::CREATED, &result))
}

pub(super) async fn copy(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let scope = params.scope()?.unwrap_or_default();
    let copy = admin.pipeline.store.modify_if_room(&scope, |tx| copy_event(tx, &id));
    let copy = copy.map_err(no_room)?.ok_or_else(|| no_event(&scope))?;
    Ok(super::answer(StatusCode::CREATED, &json!({"id": copy})))
}

pub(super) async fn retry(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let scope = params.scope()?.unwrap_or_default();
    let endpoints = admin
        .pipeline
        .store
        .modify_if_room(&scope, |tx| delivery::resend(tx, &id, None));
    let endpoints = endpoints.map_err(no_room)?.ok_or_else(|| no_event(&scope))?;
    Ok(super::answer(
        StatusCode::OK,
        &json!({"id": id, "endpoints": endpoints}),
    ))
}

/// Returns what the links for a browser begin with.
fn base_url(admin: &AdminContext, headers: &HeaderMap, scope: &Scope) -> String {
    let host = headers.get(http::header::HOST).and_then(|host| host.to_str().ok());
    let own_origin = host.map(|host| format!("http://{host}"));
    admin.mocks.browser_url.base(own_origin.as_deref(), scope).to_string()
}

fn no_event(scope: &Scope) -> AdminError {
    super::error(StatusCode::NOT_FOUND, format!("the scope `{scope}` has no such event"))
}

fn no_room(full: NoRoom) -> AdminError {
    super::error(StatusCode::SERVICE_UNAVAILABLE, full.to_string())
}
