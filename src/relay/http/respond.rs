//! One request: begins an attempt from its head, runs it through the pipeline, and sends the response.

use std::sync::{Arc, OnceLock};

use http::{Method, Request, StatusCode, request};
use tokio_util::sync::CancellationToken;

use super::super::leaving::run_pipeline;
use super::comparison::ContentComparison;
use super::forward::RequestForwarder;
use super::progress::UploadProgress;
use super::upload::RequestUpload;
use super::{HttpRelay, ProxyClient, own_responses};
use crate::attempt::memory_estimate;
use crate::attempt::{AttemptFacts, CompleteRequest, HttpRequest, Responder, RunningAttempt, method_operation};
use crate::compression::{Compression, DecompressError};
use crate::fingerprint::http::Body;
use crate::ledger::{Arrival, RelayRecord, escape_non_utf8, secrets};
use crate::net::ending::Ending;
use crate::net::http::body::IncompleteBody;
use crate::net::http::scope::{credential_scope, header_scope, split_prefix};
use crate::net::http::{HttpConnection, RequestBody, ResponseResult, own, parse_fault_headers};
use crate::store::{AttemptHandle, InvalidScope, Scope, WorkingMemory};

/// The maximum number of body bytes that are read ahead for rules that match the body.
const READ_AHEAD_LIMIT: usize = 1 << 20;

/// Answers one request, or ends the connection.
pub(super) async fn respond(
    http_relay: &Arc<HttpRelay>,
    connection: &HttpConnection,
    request: Request<RequestBody>,
    proxy_client: Option<&ProxyClient>,
) -> ResponseResult {
    connection.arrived();
    let (head, incoming) = request.into_parts();
    let reject = |status, why: &str| Ok(own(own_responses::no(&http_relay.relay, status, why)));
    if head.method == Method::CONNECT {
        return reject(
            StatusCode::METHOD_NOT_ALLOWED,
            "send CONNECT to ackdrop's HTTP listener, not to a relay",
        );
    }
    let (scope, path) = match scope_and_path(http_relay, &head, proxy_client) {
        Ok(scope_and_path) => scope_and_path,
        Err(invalid) => return reject(StatusCode::BAD_REQUEST, &invalid.to_string()),
    };
    let request_rules = match parse_fault_headers(&head) {
        Ok(faults) => faults,
        Err(problem) => return reject(StatusCode::BAD_REQUEST, &problem),
    };
    let operation = method_operation(&head.method);
    let query = head.uri.query().unwrap_or_default().to_owned();
    let handle = match http_relay
        .relay
        .context
        .pipeline
        .store
        .begin(&scope, arrival(http_relay, connection, &head, operation.name))
    {
        Ok(handle) => handle,
        Err(error) => return reject(StatusCode::SERVICE_UNAVAILABLE, &error.to_string()),
    };
    // `/~alice`, if the client wrote it.
    let full_path = head.uri.path();
    let base_url = full_path.strip_suffix(path.as_str()).unwrap_or(full_path).to_owned();
    let request = HttpRequest {
        operation,
        method: head.method.clone(),
        path,
        query,
        base_url,
        client: connection.peer.address.ip(),
        headers: head.headers.clone(),
        body: bytes::Bytes::new(),
    };
    let whole = CompleteRequest {
        request,
        operation,
        request_rules,
    };
    attempt(http_relay, connection, handle, whole, head, incoming).await
}

/// Runs a request in the attempt pipeline.
async fn attempt(
    http_relay: &Arc<HttpRelay>,
    connection: &HttpConnection,
    handle: AttemptHandle,
    mut whole: CompleteRequest<HttpRequest>,
    head: request::Parts,
    incoming: RequestBody,
) -> ResponseResult {
    let context = &http_relay.relay.context;
    let read = CancellationToken::new();
    let recorded_head = bytes::Bytes::from(secrets::clean_head(&head.headers));
    let recorded = handle.ledger().keep(recorded_head.clone(), bytes::Bytes::new());
    let name = name(http_relay, &head);
    handle.note(|entry| {
        entry.key.clone_from(&name);
        entry.request = Some(recorded);
        entry.relayed = Some(Box::new(RelayRecord::default()));
    });
    let comparison = name.is_none().then(|| {
        let (relay, path) = (http_relay.relay.info.name, &whole.request.path);
        ContentComparison::new(relay, &head, path, context.limits.http_body, &context.arriving)
    });
    let upload_progress = UploadProgress::new(&handle, recorded_head, comparison);
    let mut upload = RequestUpload::new(incoming, &head, Arc::clone(&upload_progress), &read);
    let mut memory = WorkingMemory::default();
    if context.pipeline.rules.need_bodies(http_relay.relay.info.name) {
        let body = upload.read_ahead(READ_AHEAD_LIMIT).await;
        let reserve = |body: bytes::Bytes| {
            let needed = memory_estimate::for_rules_on(Body::new(&head.headers, &body));
            let reserved = memory.reserve(&context.pipeline.store, needed);
            reserved.map(|()| body).map_err(|why| why.to_string())
        };
        match body.map(|body| decompressed(&head, body).and_then(reserve)) {
            Ok(Ok(body)) => whole.request.body = body,
            Ok(Err(why)) => handle.note(|entry| entry.notes.push(format!("{why}: no rule has looked into it"))),
            Err(IncompleteBody::Cut) => return Err(connection.end(Ending::Gone)),
            Err(broken) => return Err(turn_away(connection, handle, broken)),
        }
    }
    let asked = AttemptFacts {
        info: http_relay.relay.info,
        content: crate::fingerprint::hash([head.method.as_str().as_bytes(), head.uri.to_string().as_bytes()]),
        scope: handle.scope().name(),
        kind: whole.operation.kind,
        whole,
        name,
        parsed_body: OnceLock::new(),
    };
    let (responder, response_action) = Responder::new(connection.gone.clone());
    let (client_left, paused) = (upload_progress.left.clone(), responder.paused().clone());
    let forwarder = RequestForwarder::new(Arc::clone(http_relay), asked, head, upload, upload_progress);
    let run = run_pipeline(context.pipeline.clone(), forwarder, handle, responder);
    let attempt = RunningAttempt::new(run, &context.pipeline.tasks).holding(memory);
    let client_left = async {
        client_left.cancelled().await;
        connection.left();
        std::future::pending().await
    };
    tokio::select! {
        // Checked first: a client that left in the middle of its request gets no response.
        biased;
        never = client_left => never,
        answer = connection.wait(attempt, response_action, read.cancelled(), &paused) => answer,
    }
}

/// Returns the body that was read ahead as rules see it, or why they cannot. The upstream gets it as it was sent.
fn decompressed(head: &request::Parts, body: Option<bytes::Bytes>) -> Result<bytes::Bytes, String> {
    let body = body
        .ok_or(DecompressError::TooLarge)
        .and_then(|body| match Compression::of(&head.headers) {
            Some(compression) => compression.decompress(&body, READ_AHEAD_LIMIT as u64).map(Into::into),
            None => Ok(body),
        });
    body.map_err(|error| match error {
        DecompressError::TooLarge => "the body is larger than 1 MiB".to_owned(),
        DecompressError::Invalid(coding) => format!("the body is not valid {coding}"),
    })
}

/// Ends an attempt whose body broke off while it was read ahead.
fn turn_away(
    connection: &HttpConnection,
    mut handle: AttemptHandle,
    broken: IncompleteBody,
) -> crate::net::http::ConnectionEnded {
    let text = broken.text(READ_AHEAD_LIMIT as u64);
    handle.note(|entry| entry.notes.push(text));
    handle.decide(crate::ledger::Outcome::Incomplete);
    connection.end(Ending::Close)
}

fn arrival(
    http_relay: &HttpRelay,
    connection: &HttpConnection,
    head: &request::Parts,
    operation: &'static str,
) -> Arrival {
    let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
    Arrival {
        provider: http_relay.relay.info.name,
        class: http_relay.relay.info.class,
        operation,
        line: secrets::clean(&[head.method.as_str(), " ", path].concat()).into_owned(),
        peer: connection.peer,
    }
}

/// Returns the scope and the path without the scope's prefix. The scope is the one in the request, else the one given to the forward proxy,
/// else the relay's own. Clients of the proxy do not know the relay and write no prefix, so their whole path is the upstream's.
fn scope_and_path(
    http_relay: &HttpRelay,
    head: &request::Parts,
    proxy_client: Option<&ProxyClient>,
) -> Result<(Scope, String), InvalidScope> {
    let (prefix, path) = match proxy_client {
        None => split_prefix(head.uri.path()),
        Some(_) => (None, head.uri.path()),
    };
    let scope = header_scope(head)
        .or_else(|| prefix.map(Scope::parse))
        .or_else(|| {
            credential_scope(
                head,
                http::header::AUTHORIZATION,
                &http_relay.relay.context.scope_prefixes,
            )
        })
        .transpose()?;
    let scope = scope
        .or_else(|| proxy_client?.scope.clone())
        .or_else(|| http_relay.relay.spec.scope.clone());
    Ok((scope.unwrap_or_default(), path.to_owned()))
}

/// Returns the caller's key for the operation; a blank one counts as none.
fn name(http_relay: &HttpRelay, head: &request::Parts) -> Option<Arc<str>> {
    let value = head.headers.get(&http_relay.relay.spec.key)?;
    let name = escape_non_utf8(value.as_bytes());
    (!name.trim().is_empty()).then(|| name.into())
}
