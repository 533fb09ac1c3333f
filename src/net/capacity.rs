//! The limit on open connections. A client beyond the limit is not left hanging: it gets the reason, or the admin API.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::os::unix::net::UnixDatagram;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::FutureExt as _;
use http::{HeaderValue, Request, StatusCode, header};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::ServerContext;
use super::accept::handshake;
use super::http::{HttpConnection, RequestBody, ResponseResult, own};
use super::smtp::reply::SmtpReply;
use super::socket::Socket;
use super::stream::ClientStream;
use crate::ledger::{NameCounts, Peer};

/// How many connections are handled at once after the descriptors have run out.
const SPARE_DESCRIPTORS: usize = 32;
/// How long a connection beyond the limit may take for each step, and how long it waits for a spare descriptor.
pub(crate) const OVER_LIMIT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a client beyond the limit may send nothing before it is refused, if its protocol lets the client speak first.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_millis(250);

/// The number of connections that may be open, and the counts of those that were never served; clones share it.
#[derive(Clone, Debug)]
pub struct Capacity(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    limit: usize,
    permits: Arc<Semaphore>,
    spare_permits: Arc<Semaphore>,
    /// An open descriptor for each free permit of `spare_permits`. One is closed when a connection needs a descriptor and none is left.
    spare_descriptors: Mutex<Vec<UnixDatagram>>,
    refused: Mutex<BTreeMap<Arc<str>, u64>>,
    failed_handshakes: Mutex<NameCounts>,
}

/// The resource that has run out.
#[derive(Clone, Copy, Debug)]
enum Exhausted {
    Connections(usize),
    Descriptors,
}

impl fmt::Display for Exhausted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connections(limit) => write!(
                f,
                "{limit} connections are open, as many as --connections allows: close some, let go what hangs (POST /_reset), or raise it"
            ),
            Self::Descriptors => f.write_str(
                "no file descriptor is left for another connection: close some, let go what hangs (POST /_reset), or raise `ulimit -n`",
            ),
        }
    }
}

/// An accepted connection, with its permit or, beyond the limit, with an [`OverLimit`].
pub(super) type Accepted = (TcpStream, SocketAddr, Result<OwnedSemaphorePermit, Arc<OverLimit>>);

impl Capacity {
    /// Allows so many open connections.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        let capacity = Self(Arc::new(Shared {
            limit,
            permits: Arc::new(Semaphore::new(limit)),
            spare_permits: Arc::new(Semaphore::new(SPARE_DESCRIPTORS)),
            spare_descriptors: Mutex::default(),
            refused: Mutex::default(),
            failed_handshakes: Mutex::default(),
        }));
        capacity.refill(SPARE_DESCRIPTORS);
        capacity
    }

    /// Returns how many connections are open.
    #[must_use]
    pub fn open(&self) -> u64 {
        (self.0.limit - self.0.permits.available_permits()) as u64
    }

    /// Returns how many connections each listener has refused.
    #[must_use]
    pub fn refused(&self) -> BTreeMap<Arc<str>, u64> {
        self.counts().clone()
    }

    /// Locks the counts of failed TLS handshakes, by the address that the client wanted to reach.
    pub(crate) fn failed_handshakes(&self) -> MutexGuard<'_, NameCounts> {
        self.0.failed_handshakes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Clears the counts of refused connections and failed handshakes.
    pub fn reset(&self) {
        self.counts().clear();
        self.failed_handshakes().forget(None);
    }

    /// Waits for the next connection of a listener. Returns none if accepting it failed.
    pub(super) async fn accept(&self, listener: &TcpListener, name: &Arc<str>) -> Option<Accepted> {
        let over_limit = |exhausted, spare_permit| {
            Arc::new(OverLimit {
                capacity: self.clone(),
                listener: Arc::clone(name),
                exhausted,
                spare_permit,
            })
        };
        match listener.accept().await {
            Ok((stream, address)) => {
                // Beyond the limit nobody waits here: a silent client would keep the admin API from those behind it.
                let permit = Arc::clone(&self.0.permits).try_acquire_owned();
                let permit = permit.map_err(|_| over_limit(Exhausted::Connections(self.0.limit), None));
                return Some((stream, address, permit));
            }
            Err(error) if is_out_of_descriptors(&error) => {}
            Err(error) => {
                tracing::warn!("{name} cannot accept: {error}");
                tokio::time::sleep(Duration::from_millis(50)).await;
                return None;
            }
        }
        let spare_permit = Arc::clone(&self.0.spare_permits).acquire_owned();
        let Ok(Ok(spare_permit)) = timeout(OVER_LIMIT_TIMEOUT, spare_permit).await else {
            self.refuse(name, Exhausted::Descriptors);
            return None;
        };
        drop(self.spare_descriptors().pop());
        let over_limit = over_limit(Exhausted::Descriptors, Some(spare_permit));
        // Without a free descriptor, accept fails even if no client is waiting: so this second accept may find none.
        match listener.accept().now_or_never().and_then(Result::ok) {
            Some((stream, address)) => Some((stream, address, Err(over_limit))),
            None => {
                drop(over_limit);
                tokio::time::sleep(Duration::from_millis(10)).await;
                None
            }
        }
    }

    /// Counts a connection of a listener as refused because it needs a second descriptor and none is left. Returns the reason for its client.
    pub(crate) fn refuse_without_descriptor(&self, listener: &Arc<str>) -> String {
        self.refuse(listener, Exhausted::Descriptors);
        Exhausted::Descriptors.to_string()
    }

    /// Counts a refused connection, and logs the first of each listener.
    fn refuse(&self, listener: &Arc<str>, exhausted: Exhausted) {
        let mut counts = self.counts();
        let count = counts.entry(Arc::clone(listener)).or_default();
        *count += 1;
        let is_first = *count == 1;
        drop(counts);
        if is_first {
            tracing::warn!("{listener} refuses connections: {exhausted}; `refused_connections` in /_stats counts them");
        }
    }

    /// Opens spare descriptors until there are `wanted`, or as many as the system gives.
    fn refill(&self, wanted: usize) {
        let mut spare_descriptors = self.spare_descriptors();
        while spare_descriptors.len() < wanted {
            match UnixDatagram::unbound() {
                Ok(spare) => spare_descriptors.push(spare),
                Err(_) => return,
            }
        }
    }

    fn spare_descriptors(&self) -> MutexGuard<'_, Vec<UnixDatagram>> {
        self.0.spare_descriptors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn counts(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, u64>> {
        self.0.refused.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A connection beyond the limit, which is only refused or given the admin API.
#[derive(Debug)]
pub(crate) struct OverLimit {
    capacity: Capacity,
    listener: Arc<str>,
    exhausted: Exhausted,
    /// Held if the connection uses a spare descriptor.
    spare_permit: Option<OwnedSemaphorePermit>,
}

impl OverLimit {
    /// Counts the connection as refused, and returns the reason for its client.
    pub(crate) fn count(&self) -> String {
        self.capacity.refuse(&self.listener, self.exhausted);
        self.exhausted.to_string()
    }

    /// Does the TLS handshake, if `alpn` is given. Returns none if it fails, or if the client does not begin it.
    pub(crate) async fn secure(
        &self,
        alpn: Option<&[&[u8]]>,
        socket: Socket,
        context: &ServerContext,
    ) -> Option<ClientStream> {
        let stream = ClientStream::Plain(socket);
        let Some(alpn) = alpn else { return Some(stream) };
        let secured = async {
            timeout(FIRST_BYTE_TIMEOUT, stream.socket().first_byte()).await?.ok();
            timeout(OVER_LIMIT_TIMEOUT, handshake(alpn, stream, context)).await
        };
        let secured = secured.await;
        if secured.is_err() {
            self.count();
        }
        secured.ok().flatten()
    }

    /// Serves one HTTP request with `respond`, and ends the connection.
    pub(crate) async fn serve_http<F>(
        &self,
        context: &ServerContext,
        stop: &CancellationToken,
        (stream, peer): (ClientStream, Peer),
        respond: impl Fn(Arc<HttpConnection>, Request<RequestBody>) -> F + Sync,
    ) where
        F: Future<Output = ResponseResult> + Send,
    {
        if let ClientStream::Plain(socket) = &stream
            && timeout(FIRST_BYTE_TIMEOUT, socket.first_byte()).await.is_err()
        {
            let body = self.http_body();
            let length = body.len();
            let answer = format!(
                "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
            );
            return send_and_close(stream, answer.as_bytes(), stop).await;
        }
        let mut context = context.clone();
        context.limits.idle = context.limits.idle.min(OVER_LIMIT_TIMEOUT);
        let has_requested = AtomicBool::new(false);
        let respond = |connection, request| {
            has_requested.store(true, Ordering::Relaxed);
            let answer = respond(connection, request);
            async move {
                let mut answer = answer.await?;
                let close = HeaderValue::from_static("close");
                answer.headers_mut().insert(header::CONNECTION, close);
                Ok(answer)
            }
        };
        let count_silent = async {
            tokio::time::sleep(context.limits.idle).await;
            if !has_requested.load(Ordering::Relaxed) {
                self.count();
            }
            std::future::pending::<Infallible>().await
        };
        tokio::select! {
            // Count the connection before closing it, so that a client that sees the close finds it in the counts.
            biased;
            never = count_silent => match never {},
            () = super::http::serve(&context, stop, stream, peer, respond) => {}
        }
    }

    /// Answers an HTTP request with 503 and the reason.
    pub(crate) fn http(&self) -> ResponseResult {
        let head = [(header::CONTENT_TYPE, "application/json")];
        Ok(own((StatusCode::SERVICE_UNAVAILABLE, head, self.http_body())))
    }

    /// Counts the connection as refused, and returns the reason as the body of a response.
    fn http_body(&self) -> String {
        format!("{}\n", json!({"error": {"message": self.count()}}))
    }

    /// Greets an SMTP client with 421 and the reason, and ends the connection.
    pub(crate) async fn smtp(&self, stream: ClientStream, stop: &CancellationToken) {
        let smtp_reply = SmtpReply::new(421, format!("4.3.2 {}", self.count()));
        send_and_close(stream, &smtp_reply.bytes(), stop).await;
    }
}

/// Sends the last bytes of a connection, and ends it.
async fn send_and_close(mut stream: ClientStream, bytes: &[u8], stop: &CancellationToken) {
    if stream.write_all(bytes).await.is_ok() && stream.flush().await.is_ok() {
        stream.close(stop).await;
    }
}

impl Drop for OverLimit {
    fn drop(&mut self) {
        // This connection's own permit, if it has one, is released just after this.
        let released = usize::from(self.spare_permit.is_some());
        self.capacity
            .refill(self.capacity.0.spare_permits.available_permits() + released);
    }
}

/// Returns whether the process (EMFILE) or the system (ENFILE) is out of descriptors. The numbers are the same on Linux, macOS and the
/// BSDs.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(23 | 24))
}
