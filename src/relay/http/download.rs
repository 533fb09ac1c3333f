//! A response's body on its way from the upstream: measured, its beginning recorded, and read to its end whatever the client does.

use std::error::Error as _;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;

use super::headers::BodyEnd;
use super::progress::UploadProgress;
use super::recorded_part::RecordedPart;
use super::silence::SilenceTimer;
use crate::attempt::Pipeline;
use crate::ledger::Ledger;

/// An error that ended a response early.
#[derive(Debug, thiserror::Error)]
pub(super) enum DownloadError {
    #[error("the upstream broke off: {0}")]
    Upstream(#[from] hyper::Error),
    #[error("the upstream was silent for too long")]
    Silent,
    #[error("the upstream had not said all when nobody had listened for {0:?}")]
    Endless(Duration),
}

/// The body of a response. If it is dropped early, a task reads the rest.
#[derive(Debug)]
pub(super) struct ResponseDownload {
    /// None once the body has ended, or its rest was handed to a task.
    download_state: Option<Box<DownloadState>>,
    pipeline: Arc<Pipeline>,
}

#[derive(Debug)]
struct DownloadState {
    incoming: Incoming,
    body_end: BodyEnd,
    bytes: u64,
    part: RecordedPart,
    silence: SilenceTimer,
    ledger: Ledger,
    id: u64,
    upload_progress: Arc<UploadProgress>,
}

impl ResponseDownload {
    pub(super) fn new(
        (incoming, body_end): (Incoming, BodyEnd),
        upload_progress: Arc<UploadProgress>,
        (ledger, id): (Ledger, u64),
        idle: Duration,
        pipeline: Arc<Pipeline>,
    ) -> Self {
        let mut download = Self {
            download_state: Some(Box::new(DownloadState {
                incoming,
                body_end,
                bytes: 0,
                part: RecordedPart::default(),
                silence: SilenceTimer::new(idle),
                ledger,
                id,
                upload_progress,
            })),
            pipeline,
        };
        download.check_for_end();
        download
    }

    fn check_for_end(&mut self) {
        if self
            .download_state
            .as_ref()
            .is_some_and(|download_state| download_state.incoming.is_end_stream())
        {
            self.end(None);
        }
    }

    fn end(&mut self, note: Option<String>) {
        if let Some(download_state) = self.download_state.take() {
            download_state.end(note);
        }
    }
}

impl DownloadState {
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, DownloadError>>> {
        match Pin::new(&mut self.incoming).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => {
                if let Some(data) = frame.data_ref() {
                    self.bytes += data.len() as u64;
                    self.part.push(data);
                }
                self.silence.broken();
                Poll::Ready(Some(Ok(frame)))
            }
            // The connection of an upstream that closes before it has read the request ends like this.
            Poll::Ready(Some(Err(error))) if self.body_end == BodyEnd::Close && is_reset(&error) => Poll::Ready(None),
            Poll::Ready(Some(Err(error))) => Poll::Ready(Some(Err(error.into()))),
            Poll::Ready(None) => Poll::Ready(None),
            Poll::Pending => {
                ready!(self.silence.poll(cx));
                Poll::Ready(Some(Err(DownloadError::Silent)))
            }
        }
    }

    /// Reads and discards the rest of the body.
    async fn drain(mut self, pipeline: Arc<Pipeline>) {
        let (cap, stop) = (pipeline.hang_cap, &pipeline.stop);
        let drained = async {
            loop {
                match std::future::poll_fn(|cx| self.poll_frame(cx)).await {
                    Some(Ok(_)) => tokio::task::consume_budget().await,
                    Some(Err(broken)) => return Some(broken.to_string()),
                    None => return None,
                }
            }
        };
        let note = tokio::select! {
            () = stop.cancelled() => Some("the server stopped before the upstream's response ended".to_owned()),
            () = tokio::time::sleep(cap) => Some(DownloadError::Endless(cap).to_string()),
            note = drained => note,
        };
        self.end(note);
    }

    fn end(self, note: Option<String>) {
        let Self {
            bytes,
            part,
            ledger,
            id,
            upload_progress,
            ..
        } = self;
        upload_progress.response_ended.cancel();
        let body = ledger.keep_answer(part.without_secrets());
        ledger.update(id, |entry| {
            if let Some(answer) = &mut entry.answer {
                answer.content = body;
            }
            entry.note_relayed(|relayed, now| {
                relayed.down = bytes;
                relayed.last_byte = Some(now);
            });
            entry.notes.extend(note);
        });
    }
}

impl Body for ResponseDownload {
    type Data = Bytes;
    type Error = DownloadError;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, DownloadError>>> {
        let this = self.get_mut();
        let Some(download_state) = &mut this.download_state else {
            return Poll::Ready(None);
        };
        let frame = ready!(download_state.poll_frame(cx));
        match &frame {
            None => this.end(None),
            Some(Err(broken)) => this.end(Some(broken.to_string())),
            // Trailers are always last.
            Some(Ok(frame)) if frame.is_trailers() => this.end(None),
            Some(Ok(_)) => this.check_for_end(),
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        // HTTP/2 may end a stream some time after its last byte. The client has everything by then, and the rest is drained.
        self.download_state.as_ref().is_none_or(|download_state| {
            download_state.body_end == BodyEnd::Head || download_state.incoming.size_hint().exact() == Some(0)
        })
    }

    fn size_hint(&self) -> SizeHint {
        let download_state = self.download_state.as_ref();
        download_state.map_or_else(
            || SizeHint::with_exact(0),
            |download_state| download_state.incoming.size_hint(),
        )
    }
}

impl Drop for ResponseDownload {
    fn drop(&mut self) {
        let Some(download_state) = self.download_state.take() else {
            return;
        };
        match tokio::runtime::Handle::try_current() {
            Ok(_) => drop(
                self.pipeline
                    .tasks
                    .spawn(download_state.drain(Arc::clone(&self.pipeline))),
            ),
            Err(_) => download_state.end(None),
        }
    }
}

fn is_reset(error: &hyper::Error) -> bool {
    let cause = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
    cause.is_some_and(|cause| cause.kind() == io::ErrorKind::ConnectionReset)
}

/// Boxes a body for a streamed response.
pub(super) fn stream_body(download: ResponseDownload) -> crate::attempt::StreamBody {
    download.map_err(Into::into).boxed()
}
