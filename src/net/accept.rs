//! Listeners: bind one address or both loopbacks, and serve each connection in its own task.

use std::future::Future;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::ServerContext;
use super::capacity::OverLimit;
use super::listen::ListenAddress;
use super::socket::Socket;
use super::stream::ClientStream;
use crate::ledger::Peer;

/// The ALPN list of HTTPS: HTTP/1.1 only. A connection carries one response at a time, so a fault never hits another request.
pub(crate) const HTTP_1_ALPN: &[&[u8]] = &[b"http/1.1"];
/// The time limit of a TLS handshake.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(20);

/// The error of a listener whose address could not be bound.
#[derive(Debug)]
pub struct AddressInUse {
    /// The address.
    pub addr: SocketAddr,
    /// The system's error.
    pub source: io::Error,
}

/// A listener that is bound, but does not accept connections yet.
#[derive(Debug)]
pub struct BoundListener {
    /// The bound address, with the port that the system chose if 0 was asked for.
    pub addr: SocketAddr,
    sockets: Vec<TcpListener>,
}

impl BoundListener {
    /// Binds an address.
    ///
    /// # Errors
    ///
    /// Fails if the address is in use, or does not belong to this machine.
    pub async fn bind(listen: ListenAddress) -> Result<Self, AddressInUse> {
        let mut tries = 0;
        loop {
            let (addr, first) = bind_address(listen.addr, listen.all_interfaces).await?;
            let mut sockets = vec![first];
            if let Some(second) = listen.second(addr.port()) {
                match TcpListener::bind(second).await {
                    Ok(socket) => sockets.push(socket),
                    // The caller wants any free port, and this one is free on one loopback only: try another.
                    Err(e) if e.kind() == io::ErrorKind::AddrInUse && listen.addr.port() == 0 && tries < 16 => {
                        tries += 1;
                        continue;
                    }
                    Err(source) if source.kind() == io::ErrorKind::AddrInUse => {
                        return Err(AddressInUse { addr: second, source });
                    }
                    Err(_) => {} // The machine has no ::1.
                }
            }
            return Ok(Self { addr, sockets });
        }
    }

    /// Binds any free port of one interface, without waiting.
    pub(crate) fn bind_free_port(interface: IpAddr) -> io::Result<Self> {
        let socket = std::net::TcpListener::bind((interface, 0))?;
        socket.set_nonblocking(true)?;
        Ok(Self {
            addr: socket.local_addr()?,
            sockets: vec![TcpListener::from_std(socket)?],
        })
    }

    /// Accepts connections until the listener is stopped, and runs `connect` for each in its own task. A connection beyond the limit comes
    /// with an [`OverLimit`].
    pub(crate) fn serve<F: Future<Output = ()> + Send + 'static>(
        self,
        listener: &ListenerContext,
        connect: impl Fn(Socket, Peer, Option<Arc<OverLimit>>) -> F + Clone + Send + 'static,
    ) {
        for socket in self.sockets {
            let accepting = listener.clone().accept(socket, connect.clone());
            let accepting = listener.accept_tasks.track_future(accepting);
            listener.context.pipeline.tasks.spawn(accepting);
        }
    }
}

/// Binds one address. Where there is no IPv6, "all interfaces" means those of IPv4.
async fn bind_address(addr: SocketAddr, all_interfaces: bool) -> Result<(SocketAddr, TcpListener), AddressInUse> {
    let in_use = |source| AddressInUse { addr, source };
    let socket = match TcpListener::bind(addr).await {
        Err(e) if all_interfaces && e.kind() != io::ErrorKind::AddrInUse => {
            TcpListener::bind(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), addr.port())).await
        }
        bound => bound,
    };
    let socket = socket.map_err(in_use)?;
    let addr = socket.local_addr().map_err(in_use)?;
    Ok((addr, socket))
}

/// The context of one listener.
#[derive(Clone, Debug)]
pub(crate) struct ListenerContext {
    /// The state that all connections share.
    pub(crate) context: ServerContext,
    /// The listener's name in the log.
    pub(crate) name: Arc<str>,
    /// Cancelled when the listener is to accept no more connections.
    pub(crate) stop: CancellationToken,
    /// The accepting tasks. When they have ended, the address is free again.
    pub(crate) accept_tasks: TaskTracker,
}

impl ListenerContext {
    async fn accept<F: Future<Output = ()> + Send + 'static>(
        self,
        listener: TcpListener,
        connect: impl Fn(Socket, Peer, Option<Arc<OverLimit>>) -> F + Send,
    ) {
        let Self {
            context, name, stop, ..
        } = self;
        loop {
            let accepted = tokio::select! {
                () = stop.cancelled() => return,
                accepted = context.capacity.accept(&listener, &name) => accepted,
            };
            let Some((stream, address, permit)) = accepted else {
                continue;
            };
            let peer = Peer {
                address,
                connection: context.pipeline.store.ledger().next_connection(),
            };
            // Its own allocation: the task would have room for it twice, and most connections only wait.
            let connection = Box::pin(connect(Socket::new(stream), peer, permit.as_ref().err().cloned()));
            context.pipeline.tasks.spawn(async move {
                connection.await;
                drop(permit);
            });
        }
    }
}

/// Does the TLS handshake as the server, with a certificate for any name that the client asks for. Returns none if the handshake fails.
pub(crate) async fn handshake(alpn: &[&[u8]], stream: ClientStream, context: &ServerContext) -> Option<ClientStream> {
    let local = stream.socket().local_addr().ok()?;
    let config = context.authority.server_config(alpn, local.ip());
    handshake_within(config, stream, HANDSHAKE_TIMEOUT, Handshake::Direct(local), context).await
}

/// Where a client wants TLS.
pub(crate) enum Handshake {
    /// At a listener with this address.
    Direct(SocketAddr),
    /// In a tunnel to this host and port, in which it has sent its first byte.
    Tunnel(String),
}

/// Returns the reason of a failed handshake. The most common one has an obscure name.
fn explained(error: &io::Error) -> String {
    let reason = error.get_ref().and_then(|reason| reason.downcast_ref());
    match reason {
        Some(rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType)) => {
            "the client spoke without TLS to a port that wants TLS".to_owned()
        }
        _ => error.to_string(),
    }
}

/// Does the TLS handshake as the server, with this configuration and time limit. Returns none if the handshake fails.
pub(crate) async fn handshake_within(
    config: Arc<rustls::ServerConfig>,
    stream: ClientStream,
    time_limit: Duration,
    place: Handshake,
    context: &ServerContext,
) -> Option<ClientStream> {
    let acceptor = TlsAcceptor::from(config);
    let result = tokio::select! {
        () = context.pipeline.stop.cancelled() => return None,
        result = tokio::time::timeout(time_limit, acceptor.accept(stream.for_handshake())) => result,
    };
    let (reason, has_left) = match result {
        Ok(Ok(mut tls)) => {
            tls.get_mut().0.end_handshake();
            return Some(ClientStream::Tls(Box::new(tls)));
        }
        Ok(Err(error)) => (explained(&error), error.kind() != io::ErrorKind::InvalidData),
        Err(_) => (
            "the client said nothing, as a mail client without TLS does".to_owned(),
            false,
        ),
    };
    tracing::info!("a TLS handshake failed: {reason}");
    match place {
        // A health check connects and leaves.
        Handshake::Direct(_) if has_left => {}
        Handshake::Direct(address) => context.capacity.failed_handshakes().count(&address.to_string()),
        Handshake::Tunnel(address) => context.capacity.failed_handshakes().count(&address),
    }
    None
}

/// Logs that a client began TLS on a port without it.
pub(crate) fn log_unexpected_tls(socket: &Socket) {
    if let Ok(local) = socket.local_addr() {
        tracing::info!("a client spoke TLS to {local}, which is a port without TLS");
    }
}
