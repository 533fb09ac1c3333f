//! Responses: the common headers, and the headers that tell an original response from a replay.

use super::error::StripeError;
use super::{StripeCall, v2};
use crate::attempt::HttpRequest;
use crate::idempotency::Record;
use crate::ledger::Reply;

/// The API version of requests that name none.
pub(crate) const VERSION: &str = "2026-10-28.endive";

/// Renders an error.
pub(crate) fn failure(failure: &StripeError, call: &StripeCall) -> Reply {
    let body = match call.v2 {
        true => v2::render(failure),
        false => failure.render(&call.request_id),
    };
    let reply = Reply::new(failure.status, body);
    match failure.forbids_retry {
        true => reply.fixed_header("stripe-should-retry", "false"),
        false => reply,
    }
}

/// Returns whether a response is saved under its idempotency key. Only executed requests are: no failed validation, conflict, invalid API
/// key or rate limit. The status is the only criterion, so no 400 is saved. API v2 saves successes only, and executes failed requests
/// again.
pub(crate) fn is_kept(call: &StripeCall, status: u16) -> bool {
    match status {
        _ if call.v2 => status < 300,
        200..=299 | 402 | 404 | 424 => true,
        _ => status >= 500,
    }
}

/// Adds the headers of an executed request. If the response is saved under a key, its headers mark it as the original.
pub(crate) fn executed(reply: Reply, request: &HttpRequest, call: &StripeCall) -> Reply {
    let keyed = call.key.is_some() && !call.v2 && request.method == http::Method::POST;
    let (kept, succeeded) = (is_kept(call, reply.status), reply.status < 300);
    let mut reply = add_common_headers(reply, request, call);
    if keyed && kept {
        reply = reply.header("original-request", &*call.request_id);
    }
    if keyed && succeeded {
        reply = reply.fixed_header("stripe-should-retry", "false");
    }
    reply
}

/// Adds the headers of a response that is never saved under a key.
pub(crate) fn unsaved(reply: Reply, request: &HttpRequest, call: &StripeCall) -> Reply {
    add_common_headers(reply, request, call)
}

/// Builds the replay of a record: the original body, with a new request id. API v2 does not replay but shows the object's current state.
/// Here the objects that it creates never change, so the body is the same, and only the replay header is missing.
pub(crate) fn replayed(record: &Record, request: &HttpRequest, call: &StripeCall) -> Reply {
    let reply = add_common_headers(record.reply(), request, call);
    if call.v2 {
        return reply;
    }
    reply
        .header("original-request", &*record.reference)
        .header("idempotent-replayed", "true")
}

fn add_common_headers(mut reply: Reply, request: &HttpRequest, call: &StripeCall) -> Reply {
    reply.headers.reserve(12);
    let reply = match reply.headers.iter().any(|(name, _)| *name == "content-type") {
        true => reply,
        false => reply.fixed_header("content-type", "application/json"),
    };
    let reply = reply
        .fixed_header("cache-control", "no-cache, no-store")
        .fixed_header("access-control-allow-origin", "*")
        .fixed_header("access-control-expose-headers", EXPOSED)
        .header("request-id", &*call.request_id);
    let reply = match request.header_str("stripe-version") {
        Some(version) => reply.header("stripe-version", version),
        None => reply.fixed_header("stripe-version", VERSION),
    };
    let mut reply = reply
        .fixed_header("vary", "Origin")
        .fixed_header("x-stripe-routing-context-priority-tier", "api-testmode");
    if let Some(key) = &call.key {
        reply = reply.header("idempotency-key", &**key);
    }
    if !call.account.is_empty() {
        reply = reply.header("stripe-account", &*call.account);
    }
    reply
}

const EXPOSED: &str =
    "Request-Id, Stripe-Manage-Version, X-Stripe-External-Auth-Required, X-Stripe-Privileged-Session-Required";
