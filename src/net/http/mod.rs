//! HTTP/1.1 connections of clients: the requests of each, one after the other, and its exact ending.

mod answer;
pub(crate) mod body;
pub(crate) mod cors;
mod head_timer;
pub(crate) mod hop;
mod request_body;
pub(crate) mod scope;
mod stall;
mod tunnel;

use std::fmt;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http::header::{self, HeaderValue};
use http::{Request, Response, StatusCode};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::accept::log_unexpected_tls;
use super::ending::Ending;
use super::measured::{MeasuredStream, ResponseMeter};
use super::socket::{Socket, WeakSocket};
use super::stream::ClientStream;
use super::tls;
use super::{ConnectionLimits, ServerContext};
use crate::attempt::{ResponseAction, RunningAttempt};
use crate::faults::LossKind;
use crate::ledger::{Ledger, Peer};

use head_timer::HeadTimer;
use request_body::UnreadBody;

pub(crate) use answer::{ResponseResult, answer, own, parse_fault_headers};
pub(crate) use request_body::RequestBody;

/// How long a response that is being sent may go on when the suite stops.
const STOP_GRACE: Duration = Duration::from_millis(300);
/// hyper's own limit for the number of headers. It parses more slowly once a limit is set, even this one.
const HYPER_MAX_HEADERS: usize = 100;

/// The error that ends a connection without a response, in the way that [`HttpConnection::end`] or [`HttpConnection::hand_over`] has set.
#[derive(Debug, thiserror::Error)]
#[error("the connection ends here")]
pub(crate) struct ConnectionEnded;

/// The state that the requests of one connection share.
#[derive(Debug)]
pub(crate) struct HttpConnection {
    pub(crate) peer: Peer,
    /// Whether the connection uses TLS.
    pub(crate) secure: bool,
    /// The listener's address, as the client sees it.
    pub(crate) local: Option<SocketAddr>,
    response_meter: ResponseMeter,
    /// Cancelled when the client leaves before the first byte of a response is sent.
    pub(crate) gone: CancellationToken,
    socket: WeakSocket,
    /// Whether the client has left, even if a response was being sent at that time.
    left: AtomicBool,
    next: Mutex<Option<AfterRequests>>,
}

/// The function that gets a connection after its last HTTP request.
type ConnectionTakeover = Box<dyn FnOnce(ClientStream) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send>;

/// What happens to a connection after its last HTTP request.
enum AfterRequests {
    /// The connection ends.
    End(Ending),
    /// The connection becomes a tunnel. The last request got no response yet.
    Tunnel(ConnectionTakeover),
    /// The connection switches to another protocol, with the server that agreed to it. The ledger records the bytes of both directions.
    Upgrade(OnUpgrade, (Ledger, u64)),
}

impl fmt::Debug for AfterRequests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::End(_) => "End",
            Self::Tunnel(_) => "Become",
            Self::Upgrade(..) => "Upgrade",
        })
    }
}

impl HttpConnection {
    fn new(peer: Peer, stream: &ClientStream, socket: &Socket) -> Self {
        Self {
            peer,
            secure: matches!(stream, ClientStream::Tls(_)),
            local: socket.local_addr().ok(),
            response_meter: ResponseMeter::default(),
            gone: CancellationToken::new(),
            socket: socket.downgrade(),
            left: AtomicBool::new(false),
            next: Mutex::default(),
        }
    }

    /// Records that another request arrived. If the client left during an earlier response, the client is gone for this request.
    pub(crate) fn arrived(&self) {
        if self.left.load(Ordering::Relaxed) {
            self.gone.cancel();
        }
    }

    /// Records that the client has left. It counts as gone, unless a response is being sent.
    pub(crate) fn left(&self) {
        self.left.store(true, Ordering::Relaxed);
        self.response_meter.client_left();
        if !self.response_meter.is_answering() {
            self.gone.cancel();
        }
    }

    /// Sets how the connection ends, and returns the error that ends it.
    pub(crate) fn end(&self, ending: Ending) -> ConnectionEnded {
        *self.next() = Some(AfterRequests::End(ending));
        ConnectionEnded
    }

    /// Passes the connection to `to`, with the bytes that were read ahead, and returns the error that ends its HTTP part.
    pub(crate) fn hand_over<F>(&self, to: impl FnOnce(ClientStream) -> F + Send + 'static) -> ConnectionEnded
    where
        F: Future<Output = ()> + Send + 'static,
    {
        *self.next() = Some(AfterRequests::Tunnel(Box::new(move |stream| Box::pin(to(stream)))));
        ConnectionEnded
    }

    /// Runs an attempt until its response. If the client is gone, the wait ends once the request is `read` and a rule has `paused` it.
    ///
    /// A response to a client that is gone is lost. Later requests that have already arrived are still carried out, unless a rule ends the
    /// connection.
    pub(crate) async fn wait(
        &self,
        attempt: RunningAttempt,
        action: oneshot::Receiver<ResponseAction>,
        read: impl Future<Output = ()>,
        paused: &CancellationToken,
    ) -> ResponseResult {
        let client_left = async {
            read.await;
            paused.cancelled().await;
            self.gone.cancelled().await;
        };
        let mut pending = PendingAction {
            connection: self,
            action,
        };
        let action = tokio::select! {
            biased;
            // First, because most attempts need no more than this one poll.
            action = async { attempt.await; (&mut pending.action).await } => action,
            () = client_left => return Err(self.end(Ending::Gone)),
        };
        if let Ok(ResponseAction::Lose { how, world_reset }) = action {
            // The ledger says how the connection ends, so it ends like that, although the client may have left since.
            return Err(self.end(Ending::Fault(how, world_reset)));
        }
        if paused.is_cancelled() {
            // The client may have left during the pause and not be noticed yet: nothing follows then.
            if self.socket.has_left() {
                self.left();
            }
            if self.gone.is_cancelled() {
                return Err(self.end(Ending::Gone));
            }
        }
        let gone = self.gone.is_cancelled() || self.response_meter.is_discarding();
        match action {
            Ok(ResponseAction::Answer(outgoing)) if gone && outgoing.cut.is_none() => {
                self.response_meter.discard();
                Ok(own(()))
            }
            Ok(ResponseAction::Answer(_)) if gone => Err(self.end(Ending::Gone)),
            Ok(ResponseAction::Answer(outgoing)) => Ok(answer(self, outgoing)),
            Ok(ResponseAction::Lose { .. }) | Err(_) => Err(self.end(Ending::Close)),
        }
    }

    /// Completes the headers of a response: `Connection: close` if no other request can follow, and never `Strict-Transport-Security`.
    async fn finish(
        &self,
        mut response: Response<body::ResponseBody>,
        rest: UnreadBody,
    ) -> Response<body::ResponseBody> {
        self.response_meter.set_finite(response.body().is_finite());
        let is_upgrade = response.status() == StatusCode::SWITCHING_PROTOCOLS;
        let headers = response.headers_mut();
        // A browser that trusts the suite's CA would refuse every `http://localhost` for as long as this header says.
        headers.remove(header::STRICT_TRANSPORT_SECURITY);
        if !is_upgrade && !rest.discard().await {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }

    fn next(&self) -> MutexGuard<'_, Option<AfterRequests>> {
        self.next.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The wait for what an attempt does with its connection. hyper drops it when a client stops sending: a loss that was decided in that
/// moment still ends the connection as the ledger says.
struct PendingAction<'a> {
    connection: &'a HttpConnection,
    action: oneshot::Receiver<ResponseAction>,
}

impl Drop for PendingAction<'_> {
    fn drop(&mut self) {
        if let Ok(ResponseAction::Lose { how, world_reset }) = self.action.try_recv() {
            self.connection.end(Ending::Fault(how, world_reset));
        }
    }
}

/// Serves one connection until it ends or `stop` is cancelled. Each request is answered by `respond`.
pub(crate) async fn serve<F>(
    context: &ServerContext,
    stop: &CancellationToken,
    stream: ClientStream,
    peer: Peer,
    respond: impl Fn(Arc<HttpConnection>, Request<RequestBody>) -> F + Sync,
) where
    F: Future<Output = ResponseResult> + Send,
{
    // A token of its own: every poll locks it, and the listener's is shared by all threads.
    let stop = &stop.child_token();
    let socket = stream.socket();
    let connection = Arc::new(HttpConnection::new(peer, &stream, &socket));
    let driver = ConnectionDriver {
        limits: &context.limits,
        hang_cap: context.pipeline.hang_cap,
        stop,
        connection: &connection,
    };
    let DrivenConnection {
        stream,
        read,
        all_flushed,
    } = driver.drive(stream, &socket, respond).await;
    // `stream` must be the last handle to the socket, or an RST would be delayed.
    drop(socket);
    connection.response_meter.abandon();
    connection.gone.cancel();
    let next = connection.next().take();
    let ending = match next {
        Some(AfterRequests::End(ending)) => ending,
        Some(AfterRequests::Tunnel(serve)) if all_flushed => return serve(stream.with_read_ahead(read)).await,
        // An earlier response was not sent completely, so nothing can follow it.
        Some(AfterRequests::Tunnel(_)) => Ending::Close,
        _ if connection.response_meter.is_cut() => match connection.response_meter.hang() {
            Some(world_reset) => Ending::Fault(LossKind::Hang, world_reset),
            None => return stream.cut(stop).await,
        },
        Some(AfterRequests::Upgrade(upgrade, (ledger, id))) => {
            let (up, down) = tunnel::join(stream, read, upgrade, stop).await;
            ledger.update(id, |entry| {
                entry.note_relayed(|relayed, now| {
                    (relayed.up, relayed.down) = (relayed.up + up, relayed.down + down);
                    relayed.last_byte = Some(now);
                });
            });
            return;
        }
        None => {
            if !connection.secure && read.first() == Some(&tls::FIRST_BYTE) {
                log_unexpected_tls(&stream.socket());
            }
            Ending::Close
        }
    };
    ending.apply(stream, stop, context.pipeline.hang_cap).await;
}

/// A connection that hyper has finished with.
struct DrivenConnection {
    stream: ClientStream,
    /// The bytes that hyper has read and not used.
    read: Bytes,
    /// Whether all written bytes were flushed.
    all_flushed: bool,
}

/// The driver of one connection.
struct ConnectionDriver<'a> {
    limits: &'a ConnectionLimits,
    /// How long a response that nobody reads may go on.
    hang_cap: Duration,
    stop: &'a CancellationToken,
    connection: &'a Arc<HttpConnection>,
}

impl ConnectionDriver<'_> {
    /// Lets hyper serve the connection until its end, until the client reads nothing for the idle time, or until the suite stops.
    async fn drive<F>(
        &self,
        stream: ClientStream,
        socket: &Socket,
        respond: impl Fn(Arc<HttpConnection>, Request<RequestBody>) -> F + Sync,
    ) -> DrivenConnection
    where
        F: Future<Output = ResponseResult> + Send,
    {
        let Self {
            limits,
            hang_cap,
            stop,
            connection,
        } = *self;
        let service = service_fn(|request| {
            let (request, rest) = RequestBody::of(request, limits.idle);
            let respond = &respond;
            // Called inside the block, which would otherwise hold its large future twice.
            Box::pin(async move {
                let response = respond(Arc::clone(connection), request).await?;
                Ok::<_, ConnectionEnded>(connection.finish(response, rest).await)
            })
        });
        let mut builder = http1::Builder::new();
        if limits.headers != HYPER_MAX_HEADERS {
            builder.max_headers(limits.headers);
        }
        let mut hyper = builder
            .timer(HeadTimer::new())
            .header_read_timeout(limits.idle)
            .max_buf_size(limits.head_size)
            .half_close(false)
            .pipeline_flush(false)
            .serve_connection(
                TokioIo::new(MeasuredStream::new(stream, connection.response_meter.clone())),
                service,
            );
        tokio::select! {
            // hyper comes first, so that requests that have arrived are read before the client's leaving is noticed.
            biased;
            _ = poll_fn(|cx| hyper.poll_without_shutdown(cx)) => {}
            () = watch(connection, socket, hang_cap) => {}
            () = stalled(&connection.response_meter, limits.idle) => {}
            () = stop.cancelled() => {
                std::pin::Pin::new(&mut hyper).graceful_shutdown();
                let rest = poll_fn(|cx| hyper.poll_without_shutdown(cx));
                drop(tokio::time::timeout(STOP_GRACE, rest).await);
            }
        }
        let parts = hyper.into_parts();
        let measured = parts.io.into_inner();
        DrivenConnection {
            all_flushed: !measured.is_unflushed(),
            stream: measured.stream,
            read: parts.read_buf,
        }
    }
}

/// Records when the client leaves. This uses a separate handle to the socket, since hyper notices nothing while pipelined bytes wait.
/// Returns when responses have been thrown away for `hang_cap`.
async fn watch(connection: &HttpConnection, socket: &Socket, hang_cap: Duration) {
    socket.left().await;
    connection.left();
    loop {
        tokio::time::sleep(hang_cap).await;
        if connection.response_meter.is_discarding() {
            return;
        }
    }
}

/// Returns when a client has read nothing of its response for the idle time.
async fn stalled(response_meter: &ResponseMeter, idle: Duration) {
    let mut before = response_meter.progress();
    loop {
        tokio::time::sleep(idle).await;
        let now = response_meter.progress();
        if now.0 && now == before {
            return;
        }
        before = now;
    }
}
