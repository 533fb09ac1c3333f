//! How much of a request's body has arrived, its hashes, and its record in the journal.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::comparison::ContentComparison;
use super::recorded_part::RecordedPart;
use crate::ledger::{Correlation, Entry, Ledger};
use crate::net::http::body::IncompleteBody;
use crate::store::AttemptHandle;

/// The part of a body that has arrived; shared by the upload and everyone who waits for its result.
#[derive(Debug)]
pub(super) struct UploadProgress {
    ledger: Ledger,
    id: u64,
    head: Bytes,
    state: Mutex<UploadState>,
    /// Cancelled when the upstream asks for the body (100 Continue).
    pub(super) wanted: CancellationToken,
    /// Cancelled when the response head has arrived.
    pub(super) answered: CancellationToken,
    /// Cancelled when the response is complete: whatever was not sent by then is not wanted.
    pub(super) response_ended: CancellationToken,
    /// Cancelled when the client leaves in the middle of the body.
    pub(super) left: CancellationToken,
}

#[derive(Debug)]
pub(super) struct UploadState {
    bytes: u64,
    hash: Sha256,
    /// None for a request whose content is not compared, and once the body is complete.
    comparison: Option<ContentComparison>,
    /// The correlations of the content, from the end of the body until they are taken.
    correlations: Option<Vec<Correlation>>,
    /// Gets them, if the request was counted before.
    awaits_correlations: Option<oneshot::Sender<Vec<Correlation>>>,
    part: RecordedPart,
    pub(super) whole: bool,
    pub(super) broken: Option<IncompleteBody>,
    last: Instant,
    /// Whether the relay waits for more data from the client.
    pub(super) waiting_for_client: bool,
}

impl UploadState {
    fn add_to_hashes(&mut self, data: &[u8]) {
        self.hash.update(data);
        if let Some(comparison) = &mut self.comparison {
            comparison.push(data);
        }
    }
}

impl UploadProgress {
    pub(super) fn new(handle: &AttemptHandle, head: Bytes, comparison: Option<ContentComparison>) -> Arc<Self> {
        Arc::new(Self {
            ledger: handle.ledger().clone(),
            id: handle.id(),
            head,
            state: Mutex::new(UploadState {
                bytes: 0,
                hash: Sha256::new(),
                comparison,
                correlations: None,
                awaits_correlations: None,
                part: RecordedPart::default(),
                whole: false,
                broken: None,
                last: Instant::now(),
                waiting_for_client: false,
            }),
            wanted: CancellationToken::new(),
            answered: CancellationToken::new(),
            response_ended: CancellationToken::new(),
            left: CancellationToken::new(),
        })
    }

    /// Takes the correlations of the content, if the body is complete.
    pub(super) fn correlations(&self) -> Option<Vec<Correlation>> {
        self.lock().correlations.take()
    }

    /// Waits for the correlations of the content. Fails if the body never becomes complete.
    pub(super) fn later_correlations(&self) -> oneshot::Receiver<Vec<Correlation>> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.lock();
        match state.correlations.take() {
            Some(correlations) => _ = sender.send(correlations),
            None => state.awaits_correlations = Some(sender),
        }
        receiver
    }

    /// Records that all of the body was seen, and computes the correlations of its content.
    pub(super) fn complete_comparison(&self) {
        // Under the lock, so that a response that arrives meanwhile waits, and is counted with them.
        let mut state = self.lock();
        let Some(comparison) = state.comparison.take() else {
            return;
        };
        let correlations = comparison.finish(&state.hash.clone().finalize().into());
        match state.awaits_correlations.take() {
            Some(sender) => _ = sender.send(correlations),
            None => state.correlations = Some(correlations),
        }
    }

    /// Adds data to the hashes that is not forwarded.
    pub(super) fn discard(&self, data: &Bytes) {
        self.lock().add_to_hashes(data);
    }

    /// Returns why the body is incomplete.
    pub(super) fn broken(&self) -> Option<IncompleteBody> {
        self.lock().broken
    }

    /// Returns the time from which the upstream has to send something; none while the relay waits for the client.
    pub(super) fn upstream_silent_since(&self) -> Option<Instant> {
        let state = self.lock();
        (!state.waiting_for_client).then_some(state.last)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, UploadState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn take(&self, data: &Bytes) {
        let mut state = self.lock();
        state.bytes += data.len() as u64;
        state.add_to_hashes(data);
        state.part.push(data);
        state.last = Instant::now();
        state.waiting_for_client = false;
    }

    /// Records that the client has left. The watcher of its connection may notice only later.
    pub(super) fn client_left(&self) {
        self.left.cancel();
        self.ledger.update(self.id, Entry::record_disconnect);
    }

    pub(super) fn end(&self, broken: Option<IncompleteBody>) {
        let mut state = self.lock();
        if state.whole || state.broken.is_some() {
            return;
        }
        state.whole = broken.is_none();
        state.broken = broken;
        state.last = Instant::now();
        state.waiting_for_client = false;
        drop(state);
        if broken.is_none() {
            self.complete_comparison();
        }
        self.note();
    }

    /// Writes the part that has arrived to the journal.
    pub(super) fn note(&self) {
        let mut state = self.lock();
        let (bytes, whole) = (state.bytes, state.whole);
        let recorded_part = std::mem::take(&mut state.part);
        let hash: [u8; 32] = state.hash.clone().finalize().into();
        drop(state);
        let recorded = self
            .ledger
            .keep_part(self.head.clone(), recorded_part.without_secrets(), bytes, hash);
        self.ledger.update(self.id, |entry| {
            entry.request = Some(recorded);
            entry.note_relayed(|relayed, now| {
                relayed.up = bytes;
                relayed.request_end = whole.then_some(now);
            });
        });
    }
}
