//! Lists and returns events, and sends them again.

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::objects::{Event, ObjectVersion, ResourceKind, WebhookEndpoint};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::webhooks::delivery;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/events", "events.list", ResourceKind::Event, &[],
        &["created{}#", "delivery_success?", "ending_before$", "limit#", "starting_after$", "type$", "types[]"], list).listing(),
    row(Get, "/v1/events/{id}", "events.retrieve", ResourceKind::Event, &[], &[], retrieve),
    row(Post, "/v1/events/{id}/retry", "events.retry", ResourceKind::Event, &["event_retry"], &["for_stripecli?", "webhook_endpoint$"], retry),
];

/// The largest number of types in a request.
const MOST_TYPES: usize = 20;

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Event(
        context.find_by_path(ResourceKind::Event, "id")?,
    )))
}

/// The call behind `stripe events resend`, which the SDKs lack.
fn retry(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let event = context.find_by_path::<Event>(ResourceKind::Event, "id")?;
    let endpoint = context.params.text("webhook_endpoint")?;
    if delivery::resend(context.tx, &event.id, endpoint) == Some(0) {
        if let Some(id) = endpoint.filter(|id| context.tx.get::<WebhookEndpoint>(id).is_none()) {
            return Err(missing(ResourceKind::WebhookEndpoint, id, "webhook_endpoint"));
        }
        let which = if endpoint.is_some() {
            "This webhook endpoint is disabled, or is not"
        } else {
            "No webhook endpoint is"
        };
        let message = format!("{which} enabled for events of the type {}.", event.kind);
        return Err(StripeError::invalid(message).param("webhook_endpoint"));
    }
    context.tx.effect("event_retry", &event.id);
    Ok(OperationResult::One(ObjectVersion::Event(event)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let kind = context.params.text("type")?;
    let kinds = context.params.list("types")?;
    let delivered = context.params.boolean("delivery_success")?;
    if kind.is_some() && !kinds.is_empty() {
        return Err(StripeError::invalid(
            "You may only specify one of these parameters: type, types.",
        ));
    }
    if kinds.len() > MOST_TYPES {
        let message = format!("Invalid array: at most {MOST_TYPES} types may be asked for at once");
        return Err(StripeError::invalid(message).param("types"));
    }
    let keep = |event: &Event| {
        created.holds(event.created)
            && kind.is_none_or(|kind| matches(kind, event.kind))
            && (kinds.is_empty() || kinds.iter().any(|kind| matches(kind, event.kind)))
            && delivered.is_none_or(|delivered| delivered == (event.pending == 0))
    };
    page(context, ResourceKind::Event, keep, ObjectVersion::Event)
}

/// Returns whether a type matches a filter: a type, or a group such as `charge.*`.
fn matches(wanted: &str, kind: &str) -> bool {
    match wanted.strip_suffix('*') {
        Some(group) => kind.starts_with(group),
        None => kind == wanted,
    }
}
