//! The stream between hyper and a client, which measures how much of each response was sent, and when it was complete.
//!
//! hyper drops a body long before its bytes are sent, and TLS keeps ciphertext back until it is flushed. So a response counts as sent
//! with the first flush that succeeds after its body's end, and as lost if the stream fails or is dropped before that.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::CancellationToken;

use super::stream::ClientStream;
use crate::attempt::TrackedResponse;

/// The client's stream, as hyper reads and writes it.
#[derive(Debug)]
pub(crate) struct MeasuredStream {
    /// The client's stream.
    pub(crate) stream: ClientStream,
    response_meter: ResponseMeter,
    /// Whether the end of the client's bytes was already held back for one poll.
    end_seen: bool,
    /// Whether bytes were written since the last flush.
    unflushed: bool,
}

/// The measurement of the response that is being sent; clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResponseMeter(Arc<Mutex<MeterState>>);

#[derive(Debug, Default)]
struct MeterState {
    outgoing: Option<TrackedResponse>,
    sent: u64,
    /// Plaintext bytes sent over the whole life of the connection. It grows as long as a slow client reads.
    total: u64,
    body_over: bool,
    /// Whether the first byte of the response was about to be sent.
    begun: bool,
    /// Whether the response waits for the client to read.
    stalled: bool,
    cut: bool,
    /// If the connection is to hang after the cut, the token that ends the hang.
    hang: Option<CancellationToken>,
    /// Whether the body comes to an end even if nobody reads it.
    is_finite: bool,
    /// Whether written bytes are thrown away, because the client has left.
    discarding: bool,
}

/// The error that ends a connection after a response that a fault cut off.
#[derive(Debug, thiserror::Error)]
#[error("cut off")]
struct ResponseCutOff;

impl ResponseMeter {
    /// Starts to measure a response.
    pub(crate) fn begin(&self, outgoing: TrackedResponse) {
        let mut measured = self.lock();
        measured.is_finite = false;
        measured.hang = outgoing.hang();
        measured.outgoing = Some(outgoing);
        measured.sent = 0;
        measured.body_over = false;
        measured.begun = false;
        measured.stalled = false;
    }

    /// Marks the end of the response's body; the next flush completes the response.
    pub(crate) fn body_over(&self) {
        self.lock().body_over = true;
    }

    /// Lets no further byte of the response pass.
    pub(crate) fn cut_here(&self) {
        if let Some(outgoing) = &mut self.lock().outgoing {
            outgoing.cut = Some(0);
        }
    }

    /// Gives up a response that was not sent completely: it counts as lost.
    pub(crate) fn abandon(&self) {
        let outgoing = self.lock().outgoing.take();
        drop(outgoing);
    }

    /// Sets whether the body comes to an end even if nobody reads it.
    pub(crate) fn set_finite(&self, is_finite: bool) {
        self.lock().is_finite = is_finite;
    }

    /// Throws away all bytes that are written from now on.
    pub(crate) fn discard(&self) {
        self.lock().discarding = true;
    }

    /// Returns whether written bytes are thrown away.
    #[must_use]
    pub(crate) fn is_discarding(&self) -> bool {
        self.lock().discarding
    }

    /// Records that the client has left. An event stream has no end of its own: a client that had got everything sent so far was answered.
    pub(crate) fn client_left(&self) {
        let mut measured = self.lock();
        let has_all = measured.sent > 0 && !measured.stalled;
        let is_answered =
            |outgoing: &mut TrackedResponse| has_all && outgoing.cut.is_none() && outgoing.is_event_stream();
        let (outgoing, sent) = (measured.outgoing.take_if(is_answered), measured.sent);
        drop(measured);
        if let Some(outgoing) = outgoing {
            outgoing.sent_whole(sent);
        }
    }

    /// Returns whether a response was begun and is not complete.
    #[must_use]
    pub(crate) fn is_answering(&self) -> bool {
        let measured = self.lock();
        measured.outgoing.is_some() && measured.sent > 0
    }

    /// Returns whether a response waits for the client to read, and how many bytes the connection has sent in all.
    #[must_use]
    pub(crate) fn progress(&self) -> (bool, u64) {
        let measured = self.lock();
        (measured.outgoing.is_some() && measured.stalled, measured.total)
    }

    /// Returns whether the connection was cut off on purpose.
    #[must_use]
    pub(crate) fn is_cut(&self) -> bool {
        self.lock().cut
    }

    /// Returns the token that ends the hang, if the connection is to hang after it was cut off.
    #[must_use]
    pub(crate) fn hang(&self) -> Option<CancellationToken> {
        self.lock().hang.clone()
    }

    fn lock(&self) -> MutexGuard<'_, MeterState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns how many of `wanted` bytes may be sent before a fault cuts the response off.
    fn allowance(&self, wanted: usize) -> usize {
        let measured = self.lock();
        let cut = measured.outgoing.as_ref().and_then(|o| o.cut);
        let remaining = cut.map_or(u64::MAX, |cut| cut.saturating_sub(measured.sent));
        usize::try_from(remaining).map_or(wanted, |remaining| remaining.min(wanted))
    }

    /// Records that bytes are about to be written. This comes before the write, since the client may read them before the write returns.
    /// Returns whether the bytes had to wait for the client.
    fn before_write(&self) -> bool {
        let mut measured = self.lock();
        let Some(outgoing) = &measured.outgoing else {
            return false;
        };
        if !measured.begun {
            outgoing.begin();
        } else if measured.stalled {
            outgoing.go_on();
        }
        measured.begun = true;
        std::mem::take(&mut measured.stalled)
    }

    /// Records that a write failed. Requests that have already arrived are still carried out: the rest of the response is thrown away, and
    /// the connection goes on to its next request. Nothing follows a response that never ends, or that a fault was to cut off.
    ///
    /// # Errors
    ///
    /// Fails with the same error if the connection ends here.
    fn failed(&self, error: io::Error, waited: bool) -> io::Result<()> {
        self.lock().stalled |= waited;
        self.client_left();
        let mut measured = self.lock();
        let is_cut = measured
            .outgoing
            .as_ref()
            .is_some_and(|outgoing| outgoing.cut.is_some());
        let goes_on = measured.is_finite && !is_cut;
        if !goes_on {
            return Err(error);
        }
        measured.discarding = true;
        let lost = measured.outgoing.take();
        drop(measured);
        drop(lost);
        Ok(())
    }

    /// Records a write or flush that has to wait for the client: the client cannot have read the whole response yet.
    fn record_wait<T>(&self, result: Poll<T>) -> Poll<T> {
        if result.is_pending() {
            let mut measured = self.lock();
            if let Some(outgoing) = measured
                .outgoing
                .as_ref()
                .filter(|_| measured.begun && !measured.stalled)
            {
                outgoing.stall();
                measured.stalled = true;
            }
        }
        result
    }

    fn wrote(&self, bytes: usize) {
        let mut measured = self.lock();
        measured.total += bytes as u64;
        if measured.outgoing.is_some() {
            measured.sent += bytes as u64;
        }
    }

    /// Records a successful flush, which completes the response if its body has ended. Fails if a fault ends the connection here.
    fn flushed(&self) -> io::Result<()> {
        let mut measured = self.lock();
        if !measured.body_over {
            if let Some(outgoing) = measured.outgoing.as_ref().filter(|_| measured.begun) {
                outgoing.part_sent();
            }
            return Ok(());
        }
        let Some(outgoing) = measured.outgoing.take() else {
            return Ok(());
        };
        measured.cut = outgoing.cut.is_some();
        let (cut, sent) = (measured.cut, measured.sent);
        drop(measured);
        outgoing.sent_whole(sent);
        if cut {
            Err(io::Error::other(ResponseCutOff))
        } else {
            Ok(())
        }
    }

    /// Ends the response where a fault cuts it off, after the last byte that may be sent.
    fn cut_off(&self) -> io::Error {
        let mut measured = self.lock();
        measured.cut = true;
        let (outgoing, sent) = (measured.outgoing.take(), measured.sent);
        drop(measured);
        if let Some(outgoing) = outgoing {
            outgoing.sent_cut(sent);
        }
        io::Error::other(ResponseCutOff)
    }
}

impl MeasuredStream {
    /// Wraps a stream to measure it.
    #[must_use]
    pub(crate) fn new(stream: ClientStream, response_meter: ResponseMeter) -> Self {
        Self {
            stream,
            response_meter,
            end_seen: false,
            unflushed: false,
        }
    }

    /// Returns whether written bytes still wait for a flush.
    #[must_use]
    pub(crate) fn is_unflushed(&self) -> bool {
        self.unflushed
    }
}

impl AsyncRead for MeasuredStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buf));
        let is_end = read.is_err() || buf.filled().len() == before;
        if is_end && !std::mem::replace(&mut self.end_seen, true) {
            // hyper looks for the end of the stream right after reading a request, and if it finds the end, it drops that request
            // unserved. But a whole request counts, however soon its client leaves: so the end is reported one poll later.
            self.response_meter.client_left();
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for MeasuredStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.response_meter.is_discarding() {
            return Poll::Ready(Ok(bytes.len()));
        }
        let allowed = self.response_meter.allowance(bytes.len());
        if allowed == 0 && !bytes.is_empty() {
            ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
            return Poll::Ready(Err(self.response_meter.cut_off()));
        }
        let waited = self.response_meter.before_write();
        self.unflushed = true;
        let result = Pin::new(&mut self.stream).poll_write(cx, &bytes[..allowed]);
        let n = match ready!(self.response_meter.record_wait(result)) {
            Ok(n) => n,
            Err(error) => return Poll::Ready(self.response_meter.failed(error, waited).map(|()| bytes.len())),
        };
        self.response_meter.wrote(n);
        Poll::Ready(Ok(n))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let wanted = bufs.iter().map(|buf| buf.len()).sum();
        if self.response_meter.is_discarding() {
            return Poll::Ready(Ok(wanted));
        }
        if self.response_meter.allowance(wanted) < wanted {
            let first = bufs.iter().find(|buf| !buf.is_empty()).map_or(&[][..], |buf| buf);
            return self.poll_write(cx, first);
        }
        let waited = self.response_meter.before_write();
        self.unflushed = true;
        let result = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        let n = match ready!(self.response_meter.record_wait(result)) {
            Ok(n) => n,
            Err(error) => return Poll::Ready(self.response_meter.failed(error, waited).map(|()| wanted)),
        };
        self.response_meter.wrote(n);
        Poll::Ready(Ok(n))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.response_meter.is_discarding() {
            return Poll::Ready(Ok(()));
        }
        let result = Pin::new(&mut self.stream).poll_flush(cx);
        if let Err(error) = ready!(self.response_meter.record_wait(result)) {
            return Poll::Ready(self.response_meter.failed(error, false));
        }
        self.unflushed = false;
        Poll::Ready(self.response_meter.flushed())
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
