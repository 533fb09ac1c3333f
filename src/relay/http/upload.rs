//! A request's body on its way to the upstream: measured, hashed and streamed.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::request;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use tokio::runtime::Handle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::progress::UploadProgress;
use crate::attempt::Pipeline;
use crate::net::http::RequestBody;
use crate::net::http::body::IncompleteBody;

/// How long a client that sent `Expect: 100-continue` waits for the upstream's decision.
const CONTINUE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a client may pause while it sends the rest of a body that the upstream no longer reads.
const MAX_CLIENT_PAUSE: Duration = Duration::from_secs(1);

/// The error for a body that broke off.
#[derive(Debug, thiserror::Error)]
#[error("the request broke off")]
pub(super) struct UploadError;

/// The body that is sent to the upstream.
#[derive(Debug)]
pub(super) struct RequestUpload {
    /// None once the rest was handed to a task.
    incoming: Option<RequestBody>,
    /// The task that reads what the upstream does not; none before the body is forwarded.
    rest: Option<BodyDiscarder>,
    /// Data that was read ahead for the rules.
    ahead: Option<Bytes>,
    /// Trailers that were read ahead.
    trailers: Option<Frame<Bytes>>,
    continue_signal: Option<ContinueSignal>,
    upload_progress: Arc<UploadProgress>,
    /// Signals, when it is dropped, that no more of the body will be read.
    read: Option<DropGuard>,
}

/// A reader that discards the rest of a body, within a time limit.
#[derive(Debug)]
struct BodyDiscarder(Arc<Pipeline>);

/// A future that waits until the upstream asks for the body, for a client that sent `Expect: 100-continue`. It returns false if the body is
/// not wanted.
struct ContinueSignal(Pin<Box<dyn Future<Output = bool> + Send + Sync>>);

impl std::fmt::Debug for ContinueSignal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Leave")
    }
}

impl RequestUpload {
    pub(super) fn new(
        incoming: RequestBody,
        head: &request::Parts,
        upload_progress: Arc<UploadProgress>,
        read: &CancellationToken,
    ) -> Self {
        let mut upload = Self {
            continue_signal: expects_continue(head).then(|| ContinueSignal::new(&upload_progress)),
            incoming: Some(incoming),
            rest: None,
            ahead: None,
            trailers: None,
            upload_progress,
            read: Some(read.clone().drop_guard()),
        };
        upload.check_for_end();
        upload
    }

    /// Prepares the body for sending. From now on the client can send all of it, even if the upstream stops reading: many clients read no
    /// response before they have sent everything.
    pub(super) fn forwarded(mut self, pipeline: &Arc<Pipeline>) -> Self {
        self.rest = Some(BodyDiscarder(Arc::clone(pipeline)));
        self
    }

    /// Reads a body of at most `limit` bytes ahead and returns it, or none if it is larger. All of it is forwarded in either case.
    ///
    /// # Errors
    ///
    /// Fails if the body breaks off.
    pub(super) async fn read_ahead(&mut self, limit: usize) -> Result<Option<Bytes>, IncompleteBody> {
        // A rule that matches the body needs it, whether the upstream wants it or not.
        self.continue_signal = None;
        let mut body_start = BytesMut::new();
        while body_start.len() <= limit && !self.upload_progress.lock().whole {
            match self.frame().await {
                None => break,
                Some(Err(UploadError)) => return Err(self.upload_progress.broken().unwrap_or(IncompleteBody::Cut)),
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => body_start.extend_from_slice(&data),
                    Err(trailers) => self.trailers = Some(trailers),
                },
            }
        }
        let body_start = body_start.freeze();
        self.ahead = (!body_start.is_empty()).then(|| body_start.clone());
        Ok((body_start.len() <= limit).then_some(body_start))
    }

    /// Marks the body as complete, if that is known without reading further.
    fn check_for_end(&mut self) {
        if self.incoming.as_ref().is_none_or(RequestBody::is_end_stream) {
            self.end(None);
        }
    }

    fn end(&mut self, broken: Option<IncompleteBody>) {
        self.upload_progress.end(broken);
        self.read = None;
    }

    fn poll_continue(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), UploadError>> {
        if let Some(continue_signal) = &mut self.continue_signal {
            let wanted = ready!(continue_signal.0.as_mut().poll(cx));
            self.continue_signal = None;
            if !wanted {
                self.read = None;
                self.rest = None;
                return Poll::Ready(Err(UploadError));
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl ContinueSignal {
    fn new(upload_progress: &Arc<UploadProgress>) -> Self {
        let upload_progress = Arc::clone(upload_progress);
        Self(Box::pin(async move {
            let upstream_timeout = async {
                tokio::time::sleep(CONTINUE_TIMEOUT).await;
                if upload_progress.answered.is_cancelled() {
                    std::future::pending().await
                }
            };
            tokio::select! {
                () = upload_progress.wanted.cancelled() => true,
                () = upload_progress.response_ended.cancelled() => false,
                () = upstream_timeout => true,
            }
        }))
    }
}

impl Body for RequestUpload {
    type Data = Bytes;
    type Error = UploadError;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, UploadError>>> {
        let this = self.get_mut();
        if let Err(broken) = ready!(this.poll_continue(cx)) {
            return Poll::Ready(Some(Err(broken)));
        }
        if let Some(ahead) = this.ahead.take() {
            return Poll::Ready(Some(Ok(Frame::data(ahead))));
        }
        if let Some(trailers) = this.trailers.take() {
            return Poll::Ready(Some(Ok(trailers)));
        }
        let Some(incoming) = &mut this.incoming else {
            return Poll::Ready(None);
        };
        match Pin::new(incoming).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => {
                if let Some(data) = frame.data_ref() {
                    this.upload_progress.take(data);
                }
                this.check_for_end();
                Poll::Ready(Some(Ok(frame)))
            }
            Poll::Ready(Some(Err(error))) => {
                let broken = error.broken();
                if broken == IncompleteBody::Cut && error.is_of_client() {
                    this.upload_progress.client_left();
                }
                this.end(Some(broken));
                Poll::Ready(Some(Err(UploadError)))
            }
            // A complete body: hyper reports one that was cut off as an error, whichever side closed the connection.
            Poll::Ready(None) => {
                this.end(None);
                Poll::Ready(None)
            }
            Poll::Pending => {
                this.upload_progress.lock().waiting_for_client = true;
                Poll::Pending
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        let ended = self.incoming.as_ref().is_none_or(RequestBody::is_end_stream);
        self.ahead.is_none() && self.trailers.is_none() && ended
    }

    fn size_hint(&self) -> SizeHint {
        let ahead = self.ahead.as_ref().map_or(0, |ahead| ahead.len() as u64);
        let hint = self.incoming.as_ref().map(Body::size_hint).unwrap_or_default();
        match hint.exact() {
            Some(left) => SizeHint::with_exact(ahead + left),
            None => SizeHint::new(),
        }
    }
}

impl Drop for RequestUpload {
    fn drop(&mut self) {
        let state = self.upload_progress.lock();
        let incomplete = !state.whole && state.broken.is_none();
        drop(state);
        if !incomplete {
            return;
        }
        self.upload_progress.note();
        // A client that still waits for 100 Continue sends no body.
        let rest = self.rest.take().filter(|_| self.continue_signal.is_none());
        if let (Some(rest), Some(incoming), Ok(_)) = (rest, self.incoming.take(), Handle::try_current()) {
            rest.0
                .tasks
                .clone()
                .spawn(rest.read(incoming, Arc::clone(&self.upload_progress)));
        }
    }
}

impl BodyDiscarder {
    /// Reads the body until it ends or its client sends no more. Its hash still reveals whether it repeats an earlier one.
    async fn read(self, mut incoming: RequestBody, upload_progress: Arc<UploadProgress>) {
        let read = async {
            while !incoming.is_end_stream() {
                match tokio::time::timeout(MAX_CLIENT_PAUSE, incoming.frame()).await {
                    Ok(Some(Ok(frame))) => {
                        if let Some(data) = frame.data_ref() {
                            upload_progress.discard(data);
                        }
                    }
                    Ok(None) => break,
                    _ => return,
                }
                tokio::task::consume_budget().await;
            }
            upload_progress.complete_comparison();
        };
        tokio::select! {
            () = self.0.stop.cancelled() => {}
            () = tokio::time::sleep(self.0.hang_cap) => {}
            () = read => {}
        }
    }
}

fn expects_continue(head: &request::Parts) -> bool {
    let expect = head.headers.get(http::header::EXPECT);
    expect.is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"100-continue"))
}
