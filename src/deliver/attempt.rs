//! One attempt to send a delivery, as the ledger records it.
//!
//! The receiver is the provider here. A 2xx status means `accepted`, any other status `refused`. Without an answer the outcome is `unknown`
//! if any byte was sent, because the receiver may have committed, and `failed` if none was. The fate is a separate fact: the answer came
//! whole, or it was lost.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use http::{HeaderMap, StatusCode};
use tokio::time::{Instant as Deadline, timeout_at};

use super::{HttpSender, MAX_ANSWER_BYTES, OpenConnection, ResolvedTarget, SendError, SendErrorKind, WebhookDelivery};
use crate::ledger::{Arrival, Class, Fate, Outcome, Peer, RecordedResponse, secrets};
use crate::store::{AttemptDecision, AttemptHandle, NoRoom, Scope, Store, Tx};

/// One attempt to send a delivery. Dropping it ends the attempt in the ledger, with an outcome and a fate.
#[derive(Debug)]
pub struct DeliveryAttempt {
    handle: AttemptHandle,
    began: Instant,
    connected: Option<Instant>,
    observer: Option<Arc<dyn DeliveryObserver>>,
    /// Whether a fault rule withheld the request, or its answer from the sender.
    withheld: bool,
}

/// An observer that is called when the outcome of an attempt is committed.
pub trait DeliveryObserver: std::fmt::Debug + Send + Sync {
    /// Returns whether the receiver's answer is withheld from the sender. Called once, right before the outcome `accepted` is committed.
    /// The attempt counts as accepted either way.
    fn keeps_back(&self, handle: &AttemptHandle) -> bool;

    /// Changes state in the transaction that commits the outcome. May run more than once. With `withheld`, the sender does not learn the
    /// outcome.
    fn settle(&self, tx: &mut Tx<'_>, outcome: Outcome, withheld: bool);
}

/// The result of one attempt.
#[derive(Clone, Debug)]
pub struct DeliveryReport {
    /// The id of the attempt in the journal.
    pub attempt: u64,
    /// The outcome: what the receiver did.
    pub outcome: Outcome,
    /// The fate of the receiver's answer.
    pub fate: Fate,
    /// The status, if an answer came.
    pub status: Option<StatusCode>,
    /// The headers of the answer.
    pub headers: HeaderMap,
    /// The body of the answer, as far as it was read.
    pub body: Bytes,
    /// The reason why there is no complete answer.
    pub send_error: Option<SendError>,
    /// The times of the attempt's steps.
    pub times: DeliveryTimes,
}

/// The times of one attempt's steps, each measured from the start of the whole batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "each field is the moment it is named after")]
pub struct DeliveryTimes {
    pub connected: Option<Duration>,
    pub released: Option<Duration>,
    pub sent: Option<Duration>,
    pub first_byte: Option<Duration>,
    pub done: Option<Duration>,
}

impl DeliveryReport {
    /// Returns whether the receiver accepted, even if its answer is incomplete.
    #[must_use]
    pub fn accepted(&self) -> bool {
        self.outcome == Outcome::Accepted
    }
}

impl DeliveryAttempt {
    /// Records a new attempt in the ledger. This comes before any other step. Its times are measured from `began`.
    ///
    /// # Errors
    ///
    /// Fails if there are too many scopes.
    pub fn begin(store: &Store, scope: &Scope, delivery: &WebhookDelivery, began: Instant) -> Result<Self, NoRoom> {
        let handle = store.begin(scope, arrival(store, delivery))?;
        Ok(Self::of(handle, delivery, began))
    }

    /// Records a new attempt in the ledger if `wanted` returns true, in the same transaction.
    pub fn begin_if(
        store: &Store,
        scope: &Scope,
        delivery: &WebhookDelivery,
        began: Instant,
        wanted: impl FnOnce(&mut Tx<'_>) -> bool,
    ) -> Option<Self> {
        let handle = store.begin_if(scope, arrival(store, delivery), wanted)?;
        Some(Self::of(handle, delivery, began))
    }

    fn of(mut handle: AttemptHandle, delivery: &WebhookDelivery, began: Instant) -> Self {
        handle.set_fallback(Outcome::Failed);
        let (key, recorded) = (delivery.key.clone(), delivery.recorded.clone());
        handle.note(|entry| {
            entry.key = key;
            entry.request = Some(recorded);
        });
        Self {
            handle,
            began,
            connected: None,
            observer: None,
            withheld: false,
        }
    }

    /// Sets the observer of the outcome.
    #[must_use]
    pub fn observed_by(mut self, observer: Arc<dyn DeliveryObserver>) -> Self {
        self.observer = Some(observer);
        self
    }

    /// Returns the attempt's handle in the store.
    pub fn handle(&mut self) -> &mut AttemptHandle {
        &mut self.handle
    }

    /// Connects, waits until `release` completes, sends the request and reads the answer. If it cannot connect, it waits all the same.
    pub async fn send(
        mut self,
        http_sender: &HttpSender,
        resolving: impl Future<Output = Result<ResolvedTarget, SendError>>,
        release: impl Future<Output = ()>,
        delivery: &WebhookDelivery,
    ) -> DeliveryReport {
        let opened = match self.run_until_stopped(http_sender, resolving).await {
            Ok(resolved) => self.open(http_sender, &resolved).await,
            Err(send_error) => Err(send_error),
        };
        match opened {
            Ok(mut opened) => {
                opened.wait(release).await;
                self.send_and_read(http_sender, opened, delivery).await
            }
            Err(send_error) => {
                self.conclude(Outcome::Failed, delivery).await;
                let response = ReceivedResponse {
                    send_error: Some(send_error),
                    ..ReceivedResponse::default()
                };
                let report = self.end(response, Outcome::Failed);
                release.await;
                report
            }
        }
    }

    /// Opens the connection. Fails if no address accepts it, or if the suite stops or the scope is reset first.
    pub(super) async fn open(
        &mut self,
        http_sender: &HttpSender,
        resolved: &ResolvedTarget,
    ) -> Result<OpenConnection, SendError> {
        let opened = self.run_until_stopped(http_sender, http_sender.open(resolved)).await?;
        self.connected = Some(Instant::now());
        let address = opened.address();
        self.handle.note(|entry| entry.arrival.peer.address = address);
        Ok(opened)
    }

    /// Ends an attempt that sends nothing because a fault rule withholds the request.
    pub async fn end_withheld(mut self, delivery: &WebhookDelivery) -> DeliveryReport {
        self.withheld = true;
        self.conclude(Outcome::Failed, delivery).await;
        self.end(ReceivedResponse::default(), Outcome::Failed)
    }

    /// Sends the request and reads the answer.
    pub(super) async fn send_and_read(
        mut self,
        http_sender: &HttpSender,
        opened: OpenConnection,
        delivery: &WebhookDelivery,
    ) -> DeliveryReport {
        // From here on some bytes may have been sent, whatever ends the attempt.
        self.handle.set_fallback(Outcome::Unknown);
        let released = Instant::now();
        let deadline = Deadline::now() + http_sender.request_timeout();
        let meter = opened.meter();
        let mut response = ReceivedResponse::default();
        let answer = http_sender.in_time(deadline, opened.send(&delivery.http_request));
        let outcome = match self.run_until_stopped(http_sender, answer).await {
            Ok(head) => {
                let outcome = match head.status.is_success() {
                    true => Outcome::Accepted,
                    false => Outcome::Refused,
                };
                self.conclude(outcome, delivery).await;
                (response.status, response.headers) = (Some(head.status), head.headers.clone());
                let mut read = BytesMut::new();
                let rest = http_sender.in_time(deadline, head.rest(&mut read));
                response.send_error = self.run_until_stopped(http_sender, rest).await.err();
                response.body = read.freeze();
                outcome
            }
            Err(send_error) => {
                response.send_error = Some(send_error);
                let sent = meter.times().anything_sent();
                let outcome = if sent { Outcome::Unknown } else { Outcome::Failed };
                self.conclude(outcome, delivery).await;
                outcome
            }
        };
        let times = meter.times();
        let since = |moment: Instant| moment.saturating_duration_since(self.began);
        response.times = DeliveryTimes {
            connected: None,
            released: Some(since(released)),
            sent: times.sent.map(since),
            first_byte: times.first_byte.map(since),
            done: Some(self.began.elapsed()),
        };
        self.end(response, outcome)
    }

    /// Commits the outcome. The head of the answer is enough for it: the receiver has then committed or refused.
    async fn conclude(&mut self, outcome: Outcome, delivery: &WebhookDelivery) {
        let accepted = outcome == Outcome::Accepted;
        let observer = self.observer.take();
        if let Some(observer) = observer.as_ref().filter(|_| accepted) {
            self.withheld = observer.keeps_back(&self.handle);
        }
        let (withheld, effect) = (self.withheld, delivery.source.effect);
        let correlations = if accepted {
            vec![delivery.correlation]
        } else {
            Vec::new()
        };
        let decision = AttemptDecision { outcome, correlations };
        let decided = self.handle.transact(
            |tx| {
                if accepted {
                    let id = delivery.key.clone().unwrap_or_else(|| tx.new_id("dlv_"));
                    tx.effect(effect, &id);
                }
                if let Some(observer) = &observer {
                    observer.settle(tx, outcome, withheld);
                }
            },
            |(), _| (Some(decision), ()),
        );
        // This fails if the scope was reset first. Then nothing changes there, and only the report has the outcome.
        let _ = decided.await;
    }

    fn end(mut self, mut response: ReceivedResponse, outcome: Outcome) -> DeliveryReport {
        let fate = match response.send_error {
            _ if self.withheld => Fate::Withheld,
            None => Fate::Answered,
            Some(_) => Fate::Lost,
        };
        let answer = response.status.map(|status| self.record(status, &response));
        let note = response.send_error.as_ref().map(ToString::to_string);
        let size = response.body.len() as u64;
        self.handle.note(|entry| {
            entry.answer = answer;
            entry.sent = size;
            entry.notes.extend(note.map(|note| secrets::clean(&note).into_owned()));
        });
        self.handle.finish(fate);
        response.times.connected = self.connected.map(|at| at.saturating_duration_since(self.began));
        DeliveryReport {
            attempt: self.handle.id(),
            outcome,
            fate,
            status: response.status,
            headers: response.headers,
            body: response.body,
            send_error: response.send_error,
            times: response.times,
        }
    }

    fn record(&self, status: StatusCode, response: &ReceivedResponse) -> RecordedResponse {
        // Reading stops at the limit, which may be in the middle of a secret.
        let max_bytes = match response.send_error.as_ref().map(|error| error.what) {
            Some(SendErrorKind::TooLarge) => MAX_ANSWER_BYTES - secrets::LOOKAHEAD,
            _ => MAX_ANSWER_BYTES,
        };
        let body = Bytes::from(secrets::clean_first_bytes(&response.body, max_bytes).into_owned());
        RecordedResponse {
            status: status.as_u16(),
            headers: secrets::clean_head(&response.headers),
            content: self.handle.ledger().keep_answer(body),
        }
    }

    /// Runs `work` until it is done. Fails with [`SendError::stopped`] if the suite stops or the scope is reset first.
    async fn run_until_stopped<T>(
        &self,
        http_sender: &HttpSender,
        work: impl Future<Output = Result<T, SendError>>,
    ) -> Result<T, SendError> {
        tokio::select! {
            biased;
            () = self.handle.world_reset().cancelled() => Err(SendError::stopped()),
            () = http_sender.stop().cancelled() => Err(SendError::stopped()),
            done = work => done,
        }
    }
}

impl HttpSender {
    async fn in_time<T>(
        &self,
        deadline: Deadline,
        work: impl Future<Output = Result<T, SendError>>,
    ) -> Result<T, SendError> {
        let done = timeout_at(deadline, work).await;
        done.unwrap_or_else(|_| Err(self.timeout_error("respond")))
    }
}

fn arrival(store: &Store, delivery: &WebhookDelivery) -> Arrival {
    Arrival {
        provider: delivery.source.provider,
        class: Class::KeyAdvisory,
        operation: delivery.source.operation,
        line: delivery.line.clone(),
        peer: Peer {
            // The real address is known only after connecting.
            address: ([0, 0, 0, 0], delivery.target.port()).into(),
            connection: store.ledger().next_connection(),
        },
    }
}

/// The answer of a receiver, as far as it was read.
#[derive(Debug, Default)]
struct ReceivedResponse {
    status: Option<StatusCode>,
    headers: HeaderMap,
    body: Bytes,
    send_error: Option<SendError>,
    times: DeliveryTimes,
}
