//! The channel from an attempt to the connection that waits for the answer.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use http_body_util::combinators::BoxBody;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use crate::faults::LossKind;
use crate::ledger::{Fate, Ledger, Reply};
use crate::store::AttemptHandle;

/// What the connection must do with the answer. Each attempt sends one.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "almost every attempt is answered, and a box would cost it an allocation"
)]
pub enum ResponseAction {
    /// Send this answer.
    Answer(TrackedResponse),
    /// Send nothing and end the connection.
    Lose {
        /// How to end it. Never a truncation, because that sends something.
        how: LossKind,
        /// Ends a hang. Cancelled when the attempt's world is reset.
        world_reset: CancellationToken,
    },
}

/// An answer that is being sent. It reports to the ledger what happened to it; if it is dropped, the answer counts as lost.
#[derive(Debug)]
pub struct TrackedResponse {
    /// The answer. For a streamed one, the part that was recorded at once.
    pub reply: Reply,
    /// The answer of a relay that is streamed to the client.
    pub streamed: Option<Box<StreamedResponse>>,
    /// The number of plaintext bytes after which the answer is cut off. If the answer is not longer, all of it is sent before the end.
    pub cut: Option<u64>,
    /// The fate if all of the answer is sent: answered, or withheld if it is not the provider's own answer.
    pub fate_if_sent: Fate,
    /// The number of body bytes after which an HTTP response stalls. The connection then hangs.
    pub(crate) stalls_after: Option<u64>,
    handle: AttemptHandle,
}

impl TrackedResponse {
    /// Makes an answer that reports to an attempt.
    #[must_use]
    pub fn new(reply: Reply, cut: Option<u64>, fate_if_sent: Fate, handle: AttemptHandle) -> Self {
        Self {
            reply,
            streamed: None,
            cut,
            fate_if_sent,
            stalls_after: None,
            handle,
        }
    }

    /// Makes an HTTP response that stalls in its body. It is cut off wherever that part of the body ends, and is never complete.
    pub(super) fn stalling(reply: Reply, body_bytes: u64, handle: AttemptHandle) -> Self {
        Self {
            stalls_after: Some(body_bytes),
            ..Self::new(reply, Some(u64::MAX), Fate::Withheld, handle)
        }
    }

    /// Returns the token that ends the hang of a response that stalls.
    pub(crate) fn hang(&self) -> Option<CancellationToken> {
        self.stalls_after.map(|_| self.handle.world_reset().clone())
    }

    /// Returns the ledger and the attempt's id, for notes after the attempt has ended.
    #[must_use]
    pub fn record(&self) -> (Ledger, u64) {
        (self.handle.ledger().clone(), self.handle.id())
    }

    /// Returns whether the answer is an event stream, which ends when the client has read enough.
    #[must_use]
    pub fn is_event_stream(&self) -> bool {
        let mut headers = self.reply.all_headers();
        headers.any(|(name, value)| {
            let kind = value.split(';').next().unwrap_or_default().trim();
            name.eq_ignore_ascii_case("content-type") && kind.eq_ignore_ascii_case("text/event-stream")
        })
    }

    /// Notes that the first byte is being sent.
    pub fn begin(&self) {
        self.handle.answer_started();
    }

    /// Notes that sending waits for a slow client.
    pub fn stall(&self) {
        self.handle.flush_notes();
        self.handle.ledger().answer_paused(self.handle.id());
    }

    /// Notes that a part was sent, and that the rest may take long.
    pub fn part_sent(&self) {
        self.handle.flush_notes();
    }

    /// Notes that sending continues.
    pub fn go_on(&self) {
        self.handle.ledger().answer_resumed(self.handle.id());
    }

    /// Ends the attempt: all of the answer was handed to the kernel.
    pub fn sent_whole(self, bytes: u64) {
        let fate = self.fate_if_sent;
        self.finish(fate, bytes);
    }

    /// Ends the attempt: the answer was cut off where a rule demanded it.
    pub fn sent_cut(self, bytes: u64) {
        self.finish(Fate::Withheld, bytes);
    }

    fn finish(mut self, fate: Fate, bytes: u64) {
        self.handle.finish_sent(fate, bytes);
    }
}

/// The body of a streamed answer.
pub type StreamBody = BoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

/// An answer that a relay streams to its client.
#[derive(Debug)]
pub struct StreamedResponse {
    /// The head, adapted for the client.
    pub head: http::response::Parts,
    /// The body. When it is dropped, the relay reads the rest from the upstream.
    pub body: StreamBody,
    /// How long a fault waits for the end of the body.
    pub patience: Duration,
}

impl StreamedResponse {
    /// Reads and discards the rest of the body. Some answers never end; after a time limit the relay reads what is left.
    pub async fn drain(mut self) {
        let drained = async {
            while let Some(Ok(_)) = self.body.frame().await {
                // Yields now and then: a body that always has more data must not block a thread.
                tokio::task::consume_budget().await;
            }
        };
        drop(tokio::time::timeout(self.patience, drained).await);
    }
}

/// The attempt's end of the channel to its connection.
#[derive(Debug)]
pub struct Responder {
    to: oneshot::Sender<ResponseAction>,
    gone: CancellationToken,
    paused: CancellationToken,
}

impl Responder {
    /// Makes a channel. The connection cancels `gone` when its client disconnects before the first byte of the answer.
    #[must_use]
    pub fn new(gone: CancellationToken) -> (Self, oneshot::Receiver<ResponseAction>) {
        let (to, from) = oneshot::channel();
        let paused = CancellationToken::new();
        (Self { to, gone, paused }, from)
    }

    /// Returns the token that is cancelled when the client disconnects.
    #[must_use]
    pub fn gone(&self) -> &CancellationToken {
        &self.gone
    }

    /// Returns the token that is cancelled when a rule makes the attempt wait.
    #[must_use]
    pub fn paused(&self) -> &CancellationToken {
        &self.paused
    }

    /// Sends an answer. If the connection has ended, the answer is lost.
    pub fn answer(self, outgoing: TrackedResponse) {
        drop(self.to.send(ResponseAction::Answer(outgoing)));
    }

    /// Ends the connection without an answer. The fate is withheld if the client was still connected, otherwise lost.
    pub fn lose(self, how: LossKind, mut handle: AttemptHandle) {
        let is_connected = !self.gone.is_cancelled() && !self.to.is_closed();
        handle.finish(if is_connected { Fate::Withheld } else { Fate::Lost });
        let world_reset = handle.world_reset().clone();
        drop(self.to.send(ResponseAction::Lose { how, world_reset }));
    }
}
