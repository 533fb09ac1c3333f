//! The handler of a relayed HTTP request: forwards it, then counts the result.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderValue, Request, StatusCode, Uri, header, request};
use tokio::time::Instant;

use super::client::{self, SendError, UpstreamResponse};
use super::download::{ResponseDownload, stream_body};
use super::progress::UploadProgress;
use super::upload::RequestUpload;
use super::{HttpRelay, headers, own_responses};
use crate::attempt::{
    AttemptFacts, AttemptHandler, Committed, HttpRequest, InjectedRefusal, OperationKind, StreamedResponse, fault,
};
use crate::faults::{FaultDecision, Rules};
use crate::fingerprint::{self, hash};
use crate::ledger::{Correlation, Outcome, Reply};
use crate::net::capacity::is_out_of_descriptors;
use crate::net::http::body::IncompleteBody;
use crate::store::{AttemptDecision, AttemptHandle, Stale};

/// The handler that forwards one request to the upstream.
pub(super) struct RequestForwarder {
    http_relay: Arc<HttpRelay>,
    facts: AttemptFacts<HttpRequest>,
    /// The request to send; none once it was sent.
    request: Option<(request::Parts, RequestUpload)>,
    upload_progress: Arc<UploadProgress>,
}

/// The failure of a forward: the upstream sent no response.
struct NoUpstreamResponse {
    outcome: Outcome,
    status: u16,
    why: String,
}

impl RequestForwarder {
    pub(super) fn new(
        http_relay: Arc<HttpRelay>,
        facts: AttemptFacts<HttpRequest>,
        head: request::Parts,
        upload: RequestUpload,
        upload_progress: Arc<UploadProgress>,
    ) -> Self {
        Self {
            http_relay,
            facts,
            request: Some((head, upload)),
            upload_progress,
        }
    }

    /// Forwards the request and waits for the response head. A client that leaves does not stop this: a slow provider commits although its
    /// client gave up.
    async fn forward(&mut self) -> Result<UpstreamResponse, NoUpstreamResponse> {
        let not_sent = |why: &str| NoUpstreamResponse {
            outcome: Outcome::Failed,
            status: 502,
            why: why.to_owned(),
        };
        let (head, upload) = self
            .request
            .take()
            .ok_or_else(|| not_sent("it was forwarded already"))?;
        let mut request = self.request(head, upload).map_err(|why| not_sent(&why))?;
        let is_upgrade = request.headers().contains_key(header::UPGRADE);
        let client = &self.http_relay.client;
        let stop = &self.http_relay.relay.context.pipeline.stop;
        let stopped = |outcome| NoUpstreamResponse {
            outcome,
            status: 503,
            why: "ackdrop is stopping".to_owned(),
        };
        loop {
            let connection = tokio::select! {
                biased;
                connection = client.connect(is_upgrade) => connection.map_err(|error| self.connect_failure(&*error))?,
                () = stop.cancelled() => return Err(stopped(Outcome::Failed)),
            };
            if connection.is_http_2() {
                // hyper reports no `100 Continue` of HTTP/2, so the body must not wait for one.
                self.upload_progress.wanted.cancel();
            }
            return tokio::select! {
                biased;
                answer = client.send(connection, request) => match answer {
                    Err(SendError::Unsent(unsent)) => {
                        request = *unsent;
                        continue;
                    }
                    Err(SendError::Broken(error)) => Err(self.send_failure(&error)),
                    Err(SendError::Invalid(why)) => Err(not_sent(&format!("the request cannot be forwarded: {why}"))),
                    Ok(response) => Ok(response),
                },
                () = self.silence() => Err(NoUpstreamResponse {
                    outcome: self.outcome_without_response(),
                    status: 504,
                    why: format!("the upstream has not responded for {:?}", self.upstream_timeout()),
                }),
                () = stop.cancelled() => Err(stopped(self.outcome_without_response())),
            };
        }
    }

    /// Builds the request for the upstream.
    fn request(&self, head: request::Parts, upload: RequestUpload) -> Result<Request<RequestUpload>, String> {
        let spec = &self.http_relay.relay.spec;
        let cannot = |why: &dyn std::fmt::Display| format!("the request cannot be forwarded: {why}");
        let host = head.headers.get(header::HOST).filter(|_| spec.keep_host).cloned();
        let host = match host {
            Some(host) => host,
            None => HeaderValue::try_from(spec.upstream.authority()).map_err(|why| cannot(&why))?,
        };
        let path = &self.facts.whole.request.path;
        let query = head.uri.query().map_or(String::new(), |query| format!("?{query}"));
        let uri = Uri::try_from([spec.upstream.path.as_str(), path, &query].concat()).map_err(|why| cannot(&why))?;
        let mut headers_to_send = head.headers;
        headers::request(&mut headers_to_send);
        headers_to_send.insert(header::HOST, host);
        if spec.uncompressed {
            headers_to_send.remove(http::header::ACCEPT_ENCODING);
        }
        let mut request = Request::new(upload.forwarded(&self.http_relay.relay.context.pipeline));
        *request.method_mut() = head.method;
        *request.uri_mut() = uri;
        *request.headers_mut() = headers_to_send;
        let upload_progress = Arc::clone(&self.upload_progress);
        hyper::ext::on_informational(&mut request, move |answer| {
            if answer.status() == StatusCode::CONTINUE {
                upload_progress.wanted.cancel();
            }
        });
        Ok(request)
    }

    /// Turns an error of connecting into an outcome and a status.
    fn connect_failure(&self, error: &(dyn std::error::Error + 'static)) -> NoUpstreamResponse {
        let (status, why) = if client::has_cause(error, is_out_of_descriptors) {
            let relay = &self.http_relay.relay;
            (
                503,
                relay.context.capacity.refuse_without_descriptor(&relay.listener_name()),
            )
        } else {
            let timed_out = |cause: &io::Error| cause.kind() == io::ErrorKind::TimedOut;
            let status = if client::has_cause(error, timed_out) { 504 } else { 502 };
            (status, format!("cannot connect: {}", client::why(error)))
        };
        NoUpstreamResponse {
            outcome: Outcome::Failed,
            status,
            why,
        }
    }

    /// Turns an error of sending into an outcome and a status.
    fn send_failure(&self, error: &hyper::Error) -> NoUpstreamResponse {
        NoUpstreamResponse {
            outcome: self.outcome_without_response(),
            status: match self.upload_progress.broken() {
                Some(broken) => broken.status().as_u16(),
                None => 502,
            },
            why: format!("the upstream did not respond: {}", client::why(error)),
        }
    }

    /// Returns the outcome of a request that was sent and got no response. If its body broke off, it is incomplete and not unknown.
    fn outcome_without_response(&self) -> Outcome {
        match self.upload_progress.broken() {
            Some(IncompleteBody::Cut | IncompleteBody::Idle | IncompleteBody::Malformed) => Outcome::Incomplete,
            _ => Outcome::Unknown,
        }
    }

    fn upstream_timeout(&self) -> Duration {
        let relay = &self.http_relay.relay;
        relay.spec.timeout.unwrap_or(relay.context.limits.idle)
    }

    /// Waits until the upstream has been silent for too long since it was last sent something, or since now, when it is connected.
    async fn silence(&self) {
        let (connected, upstream_timeout) = (Instant::now(), self.upstream_timeout());
        loop {
            let now = Instant::now();
            let end = self
                .upload_progress
                .upstream_silent_since()
                .unwrap_or(now)
                .max(connected)
                + upstream_timeout;
            if end <= now {
                return;
            }
            tokio::time::sleep_until(end).await;
        }
    }

    /// Returns the outcome that a response head stands for.
    fn outcome(&self, status: StatusCode, fields: &HeaderMap) -> Outcome {
        if self.facts.whole.operation.kind == OperationKind::Read {
            return Outcome::Read;
        }
        match status.as_u16() {
            400.. => Outcome::Refused,
            _ if fields.contains_key(&self.http_relay.relay.spec.replayed) => Outcome::Replayed,
            _ => Outcome::Accepted,
        }
    }

    /// Returns the hashes by which duplicates are recognised: of the key, else of the content. None without a key, if the body is not
    /// complete.
    fn correlations(&self) -> Option<Vec<Correlation>> {
        let Some(key) = &self.facts.name else {
            return self.upload_progress.correlations();
        };
        let request = &self.facts.whole.request;
        // The path is included: callers use one order reference as the key of several different requests.
        let endpoint = fingerprint::http::target(self.facts.info.name, &request.method, &request.path, "");
        let hash = hash([b"key", &endpoint[..], key.as_bytes()]);
        Some(vec![Correlation { by: "key", hash }])
    }

    /// Counts an accepted request as a duplicate as soon as its body is complete: the upstream has answered before that.
    fn correlate_later(&self, handle: &AttemptHandle) {
        let late_correlation = handle.late_correlation(self.facts.info.name, self.facts.whole.operation.name);
        let correlations = self.upload_progress.later_correlations();
        let pipeline = &self.http_relay.relay.context.pipeline;
        let stop = pipeline.stop.clone();
        pipeline.tasks.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                correlations = correlations => {
                    if let Ok(correlations) = correlations {
                        late_correlation.add_all(correlations);
                    }
                }
            }
        });
    }

    /// Builds the response that is streamed to the client.
    fn pass(&self, upstream_response: UpstreamResponse, handle: &AttemptHandle) -> Committed {
        let (mut head, incoming) = upstream_response.into_parts();
        let outcome = self.outcome(head.status, &head.headers);
        let context = &self.http_relay.relay.context;
        handle.note_late(|facts| facts.first_byte = Some(time::OffsetDateTime::now_utc()));
        self.upload_progress.answered.cancel();
        let record = (handle.ledger().clone(), handle.id());
        let body_end = headers::BodyEnd::of(&self.facts.whole.request.method, &head);
        let download = ResponseDownload::new(
            (incoming, body_end),
            Arc::clone(&self.upload_progress),
            record,
            self.upstream_timeout(),
            Arc::clone(&context.pipeline),
        );
        headers::response(
            &mut head,
            &self.http_relay.relay.spec.upstream,
            &self.facts.whole.request.base_url,
        );
        let mut reply = Reply::new(head.status.as_u16(), "");
        reply.extra = head
            .headers
            .iter()
            .map(|(name, value)| {
                (
                    name.as_str().to_owned(),
                    String::from_utf8_lossy(value.as_bytes()).into_owned(),
                )
            })
            .collect();
        Committed {
            reply,
            streamed: Some(Box::new(StreamedResponse {
                head,
                body: stream_body(download),
                patience: self.upstream_timeout(),
            })),
            outcome,
            replays_accepted: outcome == Outcome::Replayed,
        }
    }

    fn refusal_reply(&self, refusal: &InjectedRefusal, default_status: u16) -> Reply {
        let why = refusal.code.as_deref().unwrap_or("a fault rule said so");
        own_responses::reply(&self.http_relay.relay, refusal.status.unwrap_or(default_status), why)
    }
}

impl AttemptHandler for RequestForwarder {
    type Request = HttpRequest;

    fn facts(&self) -> &AttemptFacts<HttpRequest> {
        &self.facts
    }

    fn refuse(&self, refusal: &InjectedRefusal) -> Reply {
        self.refusal_reply(refusal, 400)
    }

    fn gateway(&self, facts: &InjectedRefusal) -> Reply {
        self.refusal_reply(facts, 502)
    }

    async fn commit(
        &mut self,
        handle: &mut AttemptHandle,
        rules: &Rules,
    ) -> Result<(Committed, Option<FaultDecision>), Stale> {
        handle.set_fallback(Outcome::Unknown);
        let committed = match self.forward().await {
            Ok(response) => self.pass(response, handle),
            Err(NoUpstreamResponse { outcome, status, why }) => {
                handle.note(|entry| entry.notes.push(why.clone()));
                Committed {
                    reply: own_responses::reply(&self.http_relay.relay, status, &why),
                    streamed: None,
                    outcome,
                    replays_accepted: false,
                }
            }
        };
        let (outcome, replays_accepted) = (committed.outcome, committed.replays_accepted);
        let (facts, correlations) = (&self.facts, self.correlations());
        let (is_correlated, correlations) = (correlations.is_some(), correlations.unwrap_or_default());
        let upstream_reached = !matches!(outcome, Outcome::Failed | Outcome::Incomplete);
        let ask = || facts.ask(rules, Some((outcome, replays_accepted)));
        let committing = fault::commit(
            handle,
            |tx| {
                if outcome == Outcome::Accepted {
                    let id = tx.new_id("req_");
                    tx.effect("request", &id);
                }
            },
            |()| Some(AttemptDecision { outcome, correlations }),
            |()| upstream_reached.then(ask).flatten(),
        );
        let ((), fault) = committing.await?;
        if outcome == Outcome::Accepted && !is_correlated {
            self.correlate_later(handle);
        }
        Ok((committed, fault))
    }
}
