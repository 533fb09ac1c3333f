//! Tunnels after a CONNECT: copied bytes for an allowed host, or TLS and HTTP that the suite or a relay serves.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::Instant;

use super::HostAndPort;
use crate::ledger::Peer;
use crate::net::accept::{HANDSHAKE_TIMEOUT, HTTP_1_ALPN, Handshake, handshake_within};
use crate::net::socket::Socket;
use crate::net::stream::ClientStream;
use crate::net::tls;
use crate::relay::{HttpRelay, ProxyClient};
use crate::server::SuiteContext;
use crate::server::http::{self, TunnelRoute};

const ESTABLISHED: &[u8] = b"HTTP/1.1 200 Connection established\r\n\r\n";
/// How many bytes are copied at once.
const BUFFER: usize = 16 << 10;

/// The server of the requests inside a tunnel.
#[derive(Debug)]
pub(crate) enum TunnelHandler {
    /// A mock of this suite.
    Mocked(TunnelRoute),
    /// A relay.
    Relayed(Arc<HttpRelay>, ProxyClient),
}

/// Serves a tunnel to a mocked or relayed host, with or without TLS, as the client begins it.
///
/// The future is boxed, since it would otherwise contain itself: a tunnel is served like a connection.
pub(crate) fn intercept(
    shared: Arc<SuiteContext>,
    stream: ClientStream,
    peer: Peer,
    target: HostAndPort,
    handler: TunnelHandler,
) -> Pin<Box<dyn Future<Output = ()> + Send>> {
    Box::pin(serve(shared, stream, peer, target, handler))
}

async fn serve(
    shared: Arc<SuiteContext>,
    stream: ClientStream,
    peer: Peer,
    target: HostAndPort,
    handler: TunnelHandler,
) {
    let time_limit = shared.limits.idle.min(HANDSHAKE_TIMEOUT);
    let begun = tokio::select! {
        () = shared.pipeline.stop.cancelled() => return,
        begun = tokio::time::timeout(time_limit, begin(stream)) => begun,
    };
    let (first, stream) = match begun {
        Ok(Ok(begun)) => begun,
        // The client sent nothing in time or has left, so there is nothing to answer.
        Ok(Err(_)) | Err(_) => return,
    };
    let stream = match first {
        None => return stream.close(&shared.pipeline.stop).await,
        Some(tls::FIRST_BYTE) => {
            tokio::select! {
                () = shared.pipeline.stop.cancelled() => return,
                () = wait_before_handshake(shared.mocks.tunnel_delay) => {}
            }
            let config = shared.authority.server_config_for(HTTP_1_ALPN, &target.host);
            let place = Handshake::Tunnel(target.to_string());
            match handshake_within(config, stream, time_limit, place, &shared.context).await {
                Some(stream) => stream,
                None => return,
            }
        }
        Some(_) => stream,
    };
    match handler {
        TunnelHandler::Mocked(tunnel) => http::serve_in(shared, stream, peer, Some(tunnel)).await,
        TunnelHandler::Relayed(relay, proxy_client) => relay.serve_through(stream, peer, proxy_client).await,
    }
}

/// Holds back a client's first TLS message, as the way to a real host would.
///
/// Node 24.24 destroys a socket that has unread bytes when a request is assigned to it, and proxy agents send their first message just
/// before that. The client gives no sign once it has made the check, so only time can keep the reply behind it.
async fn wait_before_handshake(delay: Duration) {
    if !delay.is_zero() {
        tokio::time::sleep(delay).await;
    }
}

/// Confirms the tunnel to the client, and waits for the first byte inside it.
async fn begin(mut stream: ClientStream) -> io::Result<(Option<u8>, ClientStream)> {
    say_established(&mut stream).await?;
    let mut first = [0];
    match stream.read(&mut first).await? {
        0 => Ok((None, stream)),
        _ => Ok((Some(first[0]), stream.with_read_ahead(first.to_vec().into()))),
    }
}

async fn say_established(stream: &mut ClientStream) -> io::Result<()> {
    stream.write_all(ESTABLISHED).await?;
    stream.flush().await
}

/// Copies bytes in both directions until both have ended, or until no byte has moved for the idle time.
async fn carry(
    stream: &mut ClientStream,
    upstream: &mut Socket,
    idle: Duration,
    tunnel_delay: Duration,
) -> io::Result<()> {
    let last_activity = Mutex::new(Instant::now());
    let (from_client, to_client) = tokio::io::split(stream);
    let (from_upstream, to_upstream) = tokio::io::split(upstream);
    let idle_timeout = async {
        loop {
            let end = *lock(&last_activity) + idle;
            if end <= Instant::now() {
                return;
            }
            tokio::time::sleep_until(end).await;
        }
    };
    let both = async {
        tokio::try_join!(
            carry_one_way(from_client, to_upstream, &last_activity, tunnel_delay),
            carry_one_way(from_upstream, to_client, &last_activity, Duration::ZERO)
        )
    };
    tokio::select! {
        carried = both => carried.map(|_| ()),
        () = idle_timeout => Err(io::Error::new(io::ErrorKind::TimedOut, format!("nothing was sent for {idle:?}"))),
    }
}

async fn carry_one_way(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    last_activity: &Mutex<Instant>,
    mut handshake_delay: Duration,
) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER];
    loop {
        let read = from.read(&mut buffer).await?;
        *lock(last_activity) = Instant::now();
        if read == 0 {
            return to.shutdown().await;
        }
        let delay = std::mem::take(&mut handshake_delay);
        if buffer[0] == tls::FIRST_BYTE {
            wait_before_handshake(delay).await;
        }
        let mut remaining = &buffer[..read];
        while !remaining.is_empty() {
            let written = to.write(remaining).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            remaining = &remaining[written..];
            *lock(last_activity) = Instant::now();
        }
        to.flush().await?;
    }
}

fn lock(last_activity: &Mutex<Instant>) -> MutexGuard<'_, Instant> {
    last_activity.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Connects a client with an allowed host, and copies bytes in both directions until both have ended or no byte has moved for the idle
/// time. Either side may end its half first.
pub(crate) async fn pass_through(
    shared: &SuiteContext,
    mut stream: ClientStream,
    upstream: TcpStream,
    target: &HostAndPort,
) {
    let mut upstream = Socket::new(upstream);
    let carried = async {
        tokio::time::timeout(shared.limits.idle, say_established(&mut stream)).await??;
        carry(
            &mut stream,
            &mut upstream,
            shared.limits.idle,
            shared.mocks.tunnel_delay,
        )
        .await
    };
    let carried = tokio::select! {
        () = shared.pipeline.stop.cancelled() => return,
        carried = carried => carried,
    };
    if let Err(error) = carried {
        tracing::info!("the tunnel to {target} broke off: {error}");
        // One side was reset or cut off: reset both, so that the other side does not see an orderly end.
        upstream.reset_on_drop();
        stream.reset();
    }
}
