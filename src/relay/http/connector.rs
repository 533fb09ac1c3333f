//! Opens connections to the upstream, and chooses their version of HTTP.
//!
//! Clients speak HTTP/1.1, so the relay does too wherever it can: upgrades and `100 Continue` then pass unchanged. HTTP/2 is for an upstream
//! that speaks nothing else.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use http::Uri;
use hyper_rustls::{
    DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, MaybeHttpsStream, ResolveServerName,
};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tower::Service as _;

use super::super::{Relay, Upstream};
use super::connection::Connection;

/// The time limit for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The names of the versions in ALPN.
const HTTP_1: &[u8] = b"http/1.1";
const HTTP_2: &[u8] = b"h2";

pub(super) type BoxError = Box<dyn std::error::Error + Send + Sync>;
pub(super) type Stream = MaybeHttpsStream<TokioIo<Connection>>;

/// A new connection, by the version of HTTP to speak on it.
pub(super) enum Negotiated {
    Http1(Stream),
    Http2(Stream),
}

/// What is known of an upstream that chooses HTTP/2 when it is offered both versions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Http1Support {
    #[default]
    Unknown,
    Yes,
    No,
}

/// Opens connections to one upstream, within a time limit, and with TLS if its scheme asks for it.
#[derive(Debug)]
pub(super) struct Connector {
    offers_both: HttpsConnector<UpstreamConnector>,
    offers_http_1: HttpsConnector<UpstreamConnector>,
    /// Every connection goes to the one upstream. The URI says only whether with TLS.
    uri: Uri,
    timeout: Duration,
    http_1: Mutex<Http1Support>,
}

impl Connector {
    pub(super) fn new(relay: &Relay) -> Self {
        let upstream = &relay.spec.upstream;
        let tcp = UpstreamConnector(Arc::new(upstream.clone()));
        let offering = |protocols: &[&[u8]]| {
            let mut config = rustls::ClientConfig::clone(&relay.upstream_tls.config());
            config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
            let names: Arc<dyn ResolveServerName + Send + Sync> = match ServerName::try_from(upstream.host.clone()) {
                Ok(name) => Arc::new(FixedServerNameResolver::new(name)),
                Err(_) => Arc::new(DefaultServerNameResolver::default()),
            };
            HttpsConnector::new(tcp.clone(), config, false, names)
        };
        Self {
            offers_both: offering(&[HTTP_1, HTTP_2]),
            offers_http_1: offering(&[HTTP_1]),
            uri: Uri::from_static(match upstream.scheme.is_tls() {
                true => "https://upstream",
                false => "http://upstream",
            }),
            timeout: relay.spec.timeout.unwrap_or(CONNECT_TIMEOUT).min(CONNECT_TIMEOUT),
            http_1: Mutex::default(),
        }
    }

    /// Opens a connection. With `needs_http_1`, as for an upgrade, HTTP/2 is not offered.
    pub(super) async fn connect(&self, needs_http_1: bool) -> Result<Negotiated, BoxError> {
        if needs_http_1 {
            return self.open(&self.offers_http_1).await.map(Negotiated::Http1);
        }
        let mut known = *self.http_1();
        if known == Http1Support::Yes {
            match self.open(&self.offers_http_1).await {
                Ok(stream) if chose(&stream, HTTP_1) => return Ok(Negotiated::Http1(stream)),
                Err(error) if error.downcast_ref().is_some_and(is_timeout) => return Err(error),
                // Another server may have taken the upstream's place.
                _ => known = Http1Support::Unknown,
            }
            *self.http_1() = known;
        }
        let mut stream = self.open(&self.offers_both).await?;
        if chose(&stream, HTTP_2) && known == Http1Support::Unknown {
            drop(stream);
            // A server without HTTP/1.1 either ends this handshake or chooses nothing.
            if let Ok(stream) = self.open(&self.offers_http_1).await
                && chose(&stream, HTTP_1)
            {
                *self.http_1() = Http1Support::Yes;
                return Ok(Negotiated::Http1(stream));
            }
            stream = self.open(&self.offers_both).await?;
            *self.http_1() = Http1Support::No;
        }
        Ok(match chose(&stream, HTTP_2) {
            true => Negotiated::Http2(stream),
            false => Negotiated::Http1(stream),
        })
    }

    async fn open(&self, connector: &HttpsConnector<UpstreamConnector>) -> Result<Stream, BoxError> {
        let connecting = tokio::time::timeout(self.timeout, connector.clone().call(self.uri.clone()));
        let timed_out = |_| io::Error::new(io::ErrorKind::TimedOut, "there was no connection in time");
        connecting.await.map_err(timed_out)?
    }

    fn http_1(&self) -> MutexGuard<'_, Http1Support> {
        self.http_1.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_timeout(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::TimedOut
}

/// Returns whether the upstream chose this protocol in the TLS handshake.
fn chose(stream: &Stream, protocol: &[u8]) -> bool {
    matches!(stream, MaybeHttpsStream::Https(tls) if tls.inner().get_ref().1.alpn_protocol() == Some(protocol))
}

/// A connector that always opens TCP connections to the one upstream, whatever host a request names.
#[derive(Clone, Debug)]
struct UpstreamConnector(Arc<Upstream>);

impl tower::Service<Uri> for UpstreamConnector {
    type Response = TokioIo<Connection>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let upstream = Arc::clone(&self.0);
        Box::pin(async move {
            let stream = TcpStream::connect((upstream.host.as_str(), upstream.port)).await?;
            stream.set_nodelay(true)?;
            Ok(TokioIo::new(Connection::new(stream)))
        })
    }
}
