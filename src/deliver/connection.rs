//! A connection that is opened first and then used for one request.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use http::header::CONTENT_LENGTH;
use http::{HeaderMap, StatusCode};
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::sync::Barrier;
use tokio::time::{sleep, timeout};

use super::meter::{ByteStream, MeterTimes, MeteredStream, StreamMeter};
use super::{DeliveryTarget, MAX_ANSWER_BYTES, OutgoingRequest, SendError, SendErrorKind};

/// The time limit for closing a connection cleanly. Nobody waits for the result.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);

/// The time that a receiver gets to read a request up to its last byte.
const READ_TIME: Duration = Duration::from_millis(20);
/// How long a last byte waits for the other request, which may have failed.
const PARTNER_LIMIT: Duration = Duration::from_secs(2);

type RequestBody = BoxBody<Bytes, Infallible>;

/// An open connection that has not sent its request yet. Dropping it closes the connection.
pub struct OpenConnection {
    target: DeliveryTarget,
    address: SocketAddr,
    meter: StreamMeter,
    sender: http1::SendRequest<RequestBody>,
    driver: PolledConnection,
}

/// The hyper connection. It has no task of its own: whoever waits for it also polls it. Otherwise that task would have to be woken first,
/// and copies that are released at the same moment would be sent up to half a millisecond apart.
struct PolledConnection(Option<Pin<Box<HyperConnection>>>);

type HyperConnection = http1::Connection<TokioIo<MeteredStream>, RequestBody>;

impl std::fmt::Debug for OpenConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Opened")
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

/// The head of an answer. Its body may not have arrived yet.
pub struct ResponseHead {
    /// The status.
    pub status: StatusCode,
    /// The headers.
    pub headers: HeaderMap,
    body: Incoming,
    sender: http1::SendRequest<RequestBody>,
    driver: PolledConnection,
}

impl std::fmt::Debug for ResponseHead {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Head")
            .field("status", &self.status)
            .finish_non_exhaustive()
    }
}

impl PolledConnection {
    /// Waits for `work`, and keeps the connection running meanwhile.
    async fn drive<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        if let Some(connection) = &mut self.0 {
            tokio::select! {
                biased;
                done = &mut work => return done,
                // The connection has ended. If that was an error, `work` returns it.
                _ = connection => {}
            }
            self.0 = None;
        }
        work.await
    }

    /// Closes the connection cleanly, if that is possible at once.
    async fn end(self) {
        if let Some(connection) = self.0 {
            drop(timeout(CLOSE_TIMEOUT, connection).await);
        }
    }
}

impl OpenConnection {
    pub(super) async fn new(
        target: DeliveryTarget,
        address: SocketAddr,
        stream: Box<dyn ByteStream>,
    ) -> Result<Self, SendError> {
        let meter = StreamMeter::default();
        let metered = MeteredStream {
            stream,
            meter: meter.clone(),
        };
        let handshake = http1::Builder::new()
            .max_buf_size(MAX_ANSWER_BYTES)
            .handshake(TokioIo::new(metered))
            .await;
        let (sender, connection) = handshake.map_err(|error| SendError::from_hyper(&error))?;
        let driver = PolledConnection(Some(Box::pin(connection)));
        Ok(Self {
            target,
            address,
            meter,
            sender,
            driver,
        })
    }

    /// Returns the address of the receiver.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Waits for `release`, and meanwhile notices if the receiver closes the connection.
    pub async fn wait<T>(&mut self, release: impl Future<Output = T>) -> T {
        self.driver.drive(release).await
    }

    pub(super) fn meter(&self) -> StreamMeter {
        self.meter.clone()
    }

    /// Sends a request and reads the head of its answer.
    pub(super) async fn send(self, http_request: &OutgoingRequest) -> Result<ResponseHead, SendError> {
        self.send_with(http_request, None).await
    }

    /// Does the same. With a barrier, the body's last byte waits for those of other requests, so that the receiver begins all at once.
    pub(super) async fn send_with(
        mut self,
        http_request: &OutgoingRequest,
        barrier: Option<Arc<Barrier>>,
    ) -> Result<ResponseHead, SendError> {
        let request = http_request.request(&self.target);
        let request = request.map_err(|error| SendError::new(SendErrorKind::Protocol, error.to_string()))?;
        let mut request = request.map(RequestBody::new);
        match barrier {
            Some(barrier) if http_request.body.is_empty() => drop(timeout(PARTNER_LIMIT, barrier.wait()).await),
            Some(barrier) => {
                request
                    .headers_mut()
                    .insert(CONTENT_LENGTH, http_request.body.len().into());
                *request.body_mut() = with_last_byte_held(http_request.body.clone(), barrier);
            }
            None => {}
        }
        let answer = self.driver.drive(self.sender.send_request(request)).await;
        let answer = answer.map_err(|error| SendError::from_hyper(&error))?;
        let (head, body) = answer.into_parts();
        Ok(ResponseHead {
            status: head.status,
            headers: head.headers,
            body,
            sender: self.sender,
            driver: self.driver,
        })
    }
}

fn with_last_byte_held(mut body: Bytes, barrier: Arc<Barrier>) -> RequestBody {
    let last = body.split_off(body.len() - 1);
    let last = stream::once(async move {
        sleep(READ_TIME).await;
        drop(timeout(PARTNER_LIMIT, barrier.wait()).await);
        last
    });
    let parts = stream::iter([body]).chain(last);
    RequestBody::new(StreamBody::new(parts.map(|part| Ok(Frame::data(part)))))
}

impl ResponseHead {
    /// Reads the body of the answer into a buffer, up to the size limit.
    pub(super) async fn rest(mut self, buffer: &mut BytesMut) -> Result<(), SendError> {
        while let Some(frame) = self.driver.drive(self.body.frame()).await {
            let frame = frame.map_err(|error| SendError::from_hyper(&error))?;
            let Some(data) = frame.data_ref() else { continue };
            let room = MAX_ANSWER_BYTES - buffer.len();
            buffer.extend_from_slice(&data[..data.len().min(room)]);
            if data.len() > room {
                let message = format!("the response has more than {MAX_ANSWER_BYTES} bytes; the rest was not read");
                return Err(SendError::new(SendErrorKind::TooLarge, message));
            }
        }
        drop(self.sender);
        self.driver.end().await;
        Ok(())
    }
}

impl MeterTimes {
    /// Returns whether any byte of the request was sent.
    pub(super) fn anything_sent(&self) -> bool {
        self.written > 0
    }
}
