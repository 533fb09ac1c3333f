//! The relay's session with the upstream.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::FutureExt as _;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::super::Relay;
use super::replies::{ReplyReader, UpstreamReply};

/// The time limit for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A stream to the upstream, with or without TLS.
pub(super) trait UpstreamStream: AsyncRead + AsyncWrite + Send + Sync {}

impl<T: AsyncRead + AsyncWrite + Send + Sync> UpstreamStream for T {}

/// A session with the upstream.
pub(super) struct UpstreamSession {
    relay: Arc<Relay>,
    pub(super) stream: Pin<Box<dyn UpstreamStream>>,
    replies: ReplyReader,
    /// Bytes that were read since the last complete reply.
    pub(super) unread: Vec<u8>,
    /// How many of these bytes were already parsed as a part of the next reply.
    seen: usize,
    upstream_timeout: Duration,
    /// Whether the relay has logged in, which is allowed only once per session (RFC 4954, section 4).
    logged_in: bool,
    /// Total bytes sent and received.
    pub(super) bytes: (u64, u64),
}

impl std::fmt::Debug for UpstreamSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").finish_non_exhaustive()
    }
}

/// An error that replaces a reply of the upstream.
#[derive(Debug, thiserror::Error)]
pub(super) enum NoReply {
    #[error("cannot connect: {0}")]
    CannotConnect(io::Error),
    #[error("the upstream broke off: {0}")]
    ConnectionLost(io::Error),
    #[error("the upstream has not replied in time")]
    ReplyTimeout,
    #[error("the upstream does not speak SMTP")]
    NotSmtp,
    #[error("ackdrop is stopping")]
    Stopping,
    #[error("the upstream does not let the relay in: {code} {text}", code = .0.code, text = .0.text())]
    LoginRefused(UpstreamReply),
}

impl UpstreamSession {
    /// Connects to the upstream; the greeting still has to be read.
    pub(super) async fn open(relay: &Arc<Relay>) -> Result<Self, NoReply> {
        let upstream = &relay.spec.upstream;
        let upstream_timeout = relay.spec.timeout.unwrap_or(relay.context.limits.idle);
        let connecting = async {
            let stream = TcpStream::connect((upstream.host.as_str(), upstream.port)).await?;
            stream.set_nodelay(true)?;
            let plain: Pin<Box<dyn UpstreamStream>> = Box::pin(stream);
            match upstream.scheme.is_tls() {
                true => tls_handshake(relay, plain).await,
                false => Ok(plain),
            }
        };
        let timed_out = || io::Error::new(io::ErrorKind::TimedOut, "there was no connection in time");
        let connecting = tokio::time::timeout(upstream_timeout.min(CONNECT_TIMEOUT), connecting);
        let stop = &relay.context.pipeline.stop;
        let stream = tokio::select! {
            stream = connecting => stream.map_err(|_| timed_out()).and_then(|stream| stream).map_err(NoReply::CannotConnect)?,
            () = stop.cancelled() => return Err(NoReply::Stopping),
        };
        Ok(Self {
            relay: Arc::clone(relay),
            stream,
            replies: ReplyReader::default(),
            unread: Vec::new(),
            seen: 0,
            upstream_timeout,
            logged_in: false,
            bytes: (0, 0),
        })
    }

    /// Sends a line, including its line end, and reads the reply. Fails if the upstream had already sent something: then replies can no
    /// longer be matched to commands.
    pub(super) async fn ask(&mut self, line: &[u8]) -> Result<UpstreamReply, NoReply> {
        let sent_before = self.has_unexpected_input();
        self.send(line).await?;
        if sent_before {
            return Err(NoReply::NotSmtp);
        }
        self.read_reply().await
    }

    /// Returns whether the upstream has sent something without being asked. A 421 does not count: the upstream may close at any time.
    fn has_unexpected_input(&mut self) -> bool {
        let mut buffer = [0; 4096];
        if let Some(Ok(read)) = self.stream.read(&mut buffer).now_or_never() {
            self.bytes.1 += read as u64;
            self.unread.extend_from_slice(&buffer[..read]);
        }
        !self.unread.is_empty() && !self.unread.starts_with(b"421")
    }

    /// Sends bytes.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> Result<(), NoReply> {
        let stream = &mut self.stream;
        let sending = async {
            stream.write_all(bytes).await?;
            stream.flush().await
        };
        with_timeout(&self.relay, self.upstream_timeout, sending).await?;
        self.bytes.0 += bytes.len() as u64;
        Ok(())
    }

    /// Reads the next reply.
    pub(super) async fn read_reply(&mut self) -> Result<UpstreamReply, NoReply> {
        let mut buffer = [0; 4096];
        loop {
            let mut input = &self.unread[self.seen..];
            let reply = self.replies.next(&mut input).map_err(|_| NoReply::NotSmtp)?;
            self.seen = self.unread.len() - input.len();
            if let Some(reply) = reply {
                self.unread.drain(..std::mem::take(&mut self.seen));
                return Ok(reply);
            }
            let read = with_timeout(&self.relay, self.upstream_timeout, self.stream.read(&mut buffer)).await?;
            if read == 0 {
                return Err(NoReply::ConnectionLost(io::ErrorKind::UnexpectedEof.into()));
            }
            self.bytes.1 += read as u64;
            self.unread.extend_from_slice(&buffer[..read]);
        }
    }

    /// Starts TLS on the connection.
    pub(super) async fn secure(self) -> Result<Self, NoReply> {
        // RFC 3207, section 4.2: plaintext that follows the reply must not be read as if it came inside TLS.
        if !self.unread.is_empty() {
            return Err(NoReply::NotSmtp);
        }
        let stream = with_timeout(
            &self.relay,
            self.upstream_timeout,
            tls_handshake(&self.relay, self.stream),
        )
        .await?;
        Ok(Self { stream, ..self })
    }

    /// Logs in with the user and password of the URL, with TLS if the upstream offers it; returns the EHLO reply that is valid then.
    pub(super) async fn log_in(
        mut self,
        hello: &[u8],
        mut offer: UpstreamReply,
    ) -> Result<(Self, UpstreamReply), NoReply> {
        let relay = Arc::clone(&self.relay);
        let Some(user) = relay.spec.upstream.user.as_ref().filter(|_| !self.logged_in) else {
            return Ok((self, offer));
        };
        if offer.offers("STARTTLS") {
            positive(self.ask(b"STARTTLS\r\n").await?)?;
            self = self.secure().await?;
            offer = positive(self.ask(hello).await?)?;
        }
        let password = relay.spec.upstream.password.as_deref().unwrap_or_default();
        let login = STANDARD.encode(format!("\0{user}\0{password}"));
        positive(self.ask(format!("AUTH PLAIN {login}\r\n").as_bytes()).await?)?;
        self.logged_in = true;
        Ok((self, offer))
    }
}

fn positive(reply: UpstreamReply) -> Result<UpstreamReply, NoReply> {
    if reply.is_positive() {
        Ok(reply)
    } else {
        Err(NoReply::LoginRefused(reply))
    }
}

/// Runs an operation until the upstream's timeout, or until the suite stops.
async fn with_timeout<T>(
    relay: &Relay,
    upstream_timeout: Duration,
    operation: impl Future<Output = io::Result<T>>,
) -> Result<T, NoReply> {
    tokio::select! {
        result = tokio::time::timeout(upstream_timeout, operation) => match result {
            Ok(result) => result.map_err(NoReply::ConnectionLost),
            Err(_) => Err(NoReply::ReplyTimeout),
        },
        () = relay.context.pipeline.stop.cancelled() => Err(NoReply::Stopping),
    }
}

async fn tls_handshake(
    relay: &Relay,
    stream: Pin<Box<dyn UpstreamStream>>,
) -> io::Result<Pin<Box<dyn UpstreamStream>>> {
    let name = ServerName::try_from(relay.spec.upstream.host.clone()).map_err(io::Error::other)?;
    let tls = TlsConnector::from(relay.upstream_tls.config())
        .connect(name, stream)
        .await?;
    Ok(Box::pin(tls))
}
