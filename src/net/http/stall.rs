//! The body of a response that a fault stalls. It yields its first bytes and never its end, so that the client always has to wait.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};

use super::body::ResponseBody;
use crate::net::measured::ResponseMeter;

/// The first bytes of a body. The flush that follows them ends hyper's part of the connection, which then hangs.
#[derive(Debug)]
pub(crate) struct StallingBody {
    body: ResponseBody,
    /// How many more bytes pass.
    remaining: u64,
    is_empty: bool,
    response_meter: ResponseMeter,
}

impl StallingBody {
    /// Lets at most `bytes` pass, and never the last byte of a body whose length the client is told.
    pub(super) fn new(body: ResponseBody, bytes: u64, response_meter: ResponseMeter) -> Self {
        let length = body.size_hint().exact();
        Self {
            remaining: length.map_or(bytes, |length| bytes.min(length.saturating_sub(1))),
            is_empty: body.is_end_stream(),
            body,
            response_meter,
        }
    }
}

impl Body for StallingBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.remaining > 0
            && let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(cx))
            && let Ok(mut data) = frame?.into_data()
        {
            data.truncate(usize::try_from(self.remaining).unwrap_or(usize::MAX));
            self.remaining -= data.len() as u64;
            return Poll::Ready(Some(Ok(Frame::data(data))));
        }
        self.remaining = 0;
        self.response_meter.body_over();
        // No waker is needed: hyper flushes whenever a body waits.
        Poll::Pending
    }

    fn is_end_stream(&self) -> bool {
        self.is_empty
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for StallingBody {
    fn drop(&mut self) {
        // If a response has no body, hyper drops this before it writes the head. That head would be the whole response.
        self.response_meter.cut_here();
    }
}
