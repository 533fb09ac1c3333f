//! Reading whole request bodies, and the body of every response.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use http::{HeaderMap, StatusCode};
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;

use super::request_body::RequestBody;
use super::stall::StallingBody;
use crate::attempt::{ByteBudget, OverBudget, StreamBody};
use crate::compression::{Compression, DecompressError};
use crate::net::measured::ResponseMeter;
use crate::store::NoWorkingMemory;

/// The reason why a request's body could not be read completely, or cannot be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IncompleteBody {
    /// It is larger than the limit.
    TooLarge,
    /// It is larger than the limit after decompression.
    TooLargeDecompressed,
    /// It cannot be decompressed with the coding of this name.
    InvalidCompression(&'static str),
    /// The memory budget for arriving bodies is used up.
    OverBudget(OverBudget),
    /// There is no memory to parse it.
    NoWorkingMemory(NoWorkingMemory),
    /// It arrived too slowly.
    Idle,
    /// Its framing is invalid.
    Malformed,
    /// The client left.
    Cut,
}

impl IncompleteBody {
    /// Tells invalid framing from a client that left before the end of the body.
    pub(super) fn of(error: &hyper::Error) -> Self {
        match cause(error).map(io::Error::kind) {
            Some(io::ErrorKind::InvalidInput | io::ErrorKind::InvalidData) => Self::Malformed,
            _ => Self::Cut,
        }
    }

    /// Returns the HTTP status for this reason.
    pub(crate) fn status(self) -> StatusCode {
        match self {
            Self::TooLarge
            | Self::TooLargeDecompressed
            | Self::OverBudget(OverBudget::Memory(_))
            | Self::NoWorkingMemory(NoWorkingMemory::TooLarge { .. }) => StatusCode::PAYLOAD_TOO_LARGE,
            Self::OverBudget(_) | Self::NoWorkingMemory(_) => StatusCode::SERVICE_UNAVAILABLE,
            Self::Idle => StatusCode::REQUEST_TIMEOUT,
            Self::Malformed | Self::Cut | Self::InvalidCompression(_) => StatusCode::BAD_REQUEST,
        }
    }

    /// Returns the error text for this reason.
    pub(crate) fn text(self, limit: u64) -> String {
        match self {
            Self::TooLarge => format!("the body is larger than {limit} bytes; --http-body SIZE lets larger ones in"),
            Self::TooLargeDecompressed => format!("after decompression, {}", Self::TooLarge.text(limit)),
            Self::InvalidCompression(coding) => format!(
                "the body is not valid {coding}, which its Content-Encoding or Transfer-Encoding names; compress it so, or leave the header out"
            ),
            Self::OverBudget(why) => why.to_string(),
            Self::NoWorkingMemory(why) => why.to_string(),
            Self::Idle => "the body came too slowly".to_owned(),
            Self::Malformed => "the framing of the body is broken".to_owned(),
            Self::Cut => "the body broke off".to_owned(),
        }
    }
}

/// A complete request body.
#[derive(Debug)]
pub(crate) struct WholeBody {
    /// The bytes after decompression.
    pub(crate) content: Bytes,
    /// The bytes as they were sent, if they were compressed.
    pub(crate) compressed: Option<Bytes>,
}

/// Reads a whole body and decompresses it as its headers say, both within the size limit and the memory budget.
///
/// # Errors
///
/// Fails for each reason in [`IncompleteBody`]; the bytes read so far are dropped.
pub(crate) async fn read(
    mut body: RequestBody,
    headers: &HeaderMap,
    limit: u64,
    budget: &ByteBudget,
) -> Result<WholeBody, IncompleteBody> {
    let declared = body.size_hint().lower();
    if declared > limit {
        return Err(IncompleteBody::TooLarge);
    }
    let over_budget = |length: u64| IncompleteBody::OverBudget(budget.refusal(length.max(declared)));
    let mut share = budget.share();
    let mut whole = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(|error| error.broken())?.into_data() else {
            continue;
        };
        let length = (whole.len() + data.len()) as u64;
        if length > limit {
            return Err(IncompleteBody::TooLarge);
        }
        if !share.take(data.len() as u64) {
            return Err(over_budget(length));
        }
        // Growing step by step leaves twice the size behind. Not at once, because a client may declare what it never sends.
        if length >= declared / 8 && declared <= budget.size() {
            whole.reserve(usize::try_from(declared).unwrap_or(0).saturating_sub(whole.len()));
        }
        whole.extend_from_slice(&data);
    }
    let Some(compression) = Compression::of(headers) else {
        return Ok(WholeBody {
            content: whole.freeze(),
            compressed: None,
        });
    };
    let content = compression.decompress(&whole, limit.min(budget.size()));
    let content = content.map_err(|error| match error {
        DecompressError::TooLarge if budget.size() < limit => over_budget(limit),
        DecompressError::TooLarge => IncompleteBody::TooLargeDecompressed,
        DecompressError::Invalid(coding) => IncompleteBody::InvalidCompression(coding),
    })?;
    if !share.take(content.len().saturating_sub(whole.len()) as u64) {
        return Err(over_budget(content.len() as u64));
    }
    Ok(WholeBody {
        content: content.into(),
        compressed: Some(whole.freeze()),
    })
}

/// Returns the connection's error that caused an error of a body, if there is one.
pub(super) fn cause(error: &hyper::Error) -> Option<&io::Error> {
    std::error::Error::source(error)?.downcast_ref()
}

/// The body of a response.
#[derive(Debug)]
pub(crate) enum ResponseBody {
    /// From a mock; its sending is measured.
    Measured {
        /// The bytes; none once they were handed to hyper.
        bytes: Option<Bytes>,
        /// The measurement of the response.
        response_meter: ResponseMeter,
    },
    /// From the upstream of a relay, streamed; its sending is measured.
    Relayed {
        /// The rest of the body.
        body: StreamBody,
        /// The measurement of the response.
        response_meter: ResponseMeter,
        /// The error that broke the body off, held back for one poll.
        delayed_error: Option<axum::Error>,
    },
    /// One of the two above, of which a fault lets only the first bytes pass.
    Stalling(Box<StallingBody>),
    /// From the suite itself.
    Suite(axum::body::Body),
    /// From an allowed host, to which the forward proxy sent the request.
    Forwarded(Incoming),
}

impl ResponseBody {
    /// Returns whether the body comes to an end even if nobody reads it. The suite's own event streams do not.
    pub(super) fn is_finite(&self) -> bool {
        match self {
            Self::Measured { .. } | Self::Relayed { .. } | Self::Forwarded(_) => true,
            Self::Stalling(_) => false,
            Self::Suite(body) => body.size_hint().exact().is_some(),
        }
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        match self.get_mut() {
            Self::Suite(body) => Pin::new(body).poll_frame(cx),
            Self::Stalling(body) => Pin::new(&mut **body).poll_frame(cx),
            Self::Forwarded(body) => Pin::new(body).poll_frame(cx).map_err(axum::Error::new),
            Self::Relayed {
                body,
                response_meter,
                delayed_error,
            } => {
                if let Some(error) = delayed_error.take() {
                    return Poll::Ready(Some(Err(error)));
                }
                let frame = ready!(Pin::new(body).poll_frame(cx));
                let is_last = match &frame {
                    None => true,
                    Some(frame) => frame.as_ref().is_ok_and(Frame::is_trailers),
                };
                if is_last {
                    response_meter.body_over();
                }
                match frame {
                    // When a body fails, hyper drops what it has not written yet, even the head. While this waits, hyper writes it.
                    Some(Err(error)) => {
                        *delayed_error = Some(axum::Error::new(error));
                        cx.waker().wake_by_ref();
                        Poll::Pending
                    }
                    frame => Poll::Ready(frame.map(|frame| frame.map_err(axum::Error::new))),
                }
            }
            Self::Measured { bytes, response_meter } => match bytes.take() {
                Some(bytes) => Poll::Ready(Some(Ok(Frame::data(bytes)))),
                None => {
                    response_meter.body_over();
                    Poll::Ready(None)
                }
            },
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Suite(body) => body.is_end_stream(),
            Self::Stalling(body) => body.is_end_stream(),
            Self::Forwarded(body) => body.is_end_stream(),
            Self::Relayed {
                body, delayed_error, ..
            } => delayed_error.is_none() && body.is_end_stream(),
            Self::Measured { bytes, .. } => bytes.is_none(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Suite(body) => body.size_hint(),
            Self::Stalling(body) => body.size_hint(),
            Self::Forwarded(body) => body.size_hint(),
            Self::Relayed { body, .. } => body.size_hint(),
            Self::Measured { bytes, .. } => SizeHint::with_exact(bytes.as_ref().map_or(0, |b| b.len() as u64)),
        }
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        // hyper never polls the body of a 204 or of a response to HEAD: such a body ends when it is dropped.
        let is_over = self.is_end_stream();
        match self {
            Self::Measured { response_meter, .. } => response_meter.body_over(),
            Self::Relayed { response_meter, .. } if is_over => response_meter.body_over(),
            Self::Relayed { .. } | Self::Stalling(_) | Self::Suite(_) | Self::Forwarded(_) => {}
        }
    }
}
