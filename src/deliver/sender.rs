//! Resolves a target, checks its addresses and opens the connection.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::StatusCode;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Barrier;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;

use super::meter::ByteStream;
use super::{AllowedHosts, DEFAULT_TIMEOUT, DeliveryTarget, OpenConnection, OutgoingRequest, SendError, SendErrorKind};

/// The client that sends webhooks and deliveries, to allowed hosts only.
#[derive(Clone)]
pub struct HttpSender {
    allowed: AllowedHosts,
    tls: TlsConnector,
    timeout: Duration,
    stop: CancellationToken,
}

impl std::fmt::Debug for HttpSender {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Courier")
            .field("allowed", &self.allowed)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

/// The error for a trusted certificate that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("a certificate to trust cannot be read: {0}")]
pub struct CertificateError(String);

/// A target with its resolved addresses, all of them allowed.
#[derive(Clone, Debug)]
pub struct ResolvedTarget {
    target: DeliveryTarget,
    addresses: Arc<[SocketAddr]>,
}

impl HttpSender {
    /// Makes a sender that trusts the public CAs and these certificates. Each text is PEM with one or more certificates.
    ///
    /// # Errors
    ///
    /// Fails if a certificate cannot be read.
    pub fn new<'a>(allowed: AllowedHosts, pem: impl IntoIterator<Item = &'a str>) -> Result<Self, CertificateError> {
        let mut roots = RootCertStore {
            roots: webpki_roots::TLS_SERVER_ROOTS.to_vec(),
        };
        for pem in pem {
            for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
                let certificate = certificate.map_err(|error| CertificateError(error.to_string()))?;
                roots
                    .add(certificate)
                    .map_err(|error| CertificateError(error.to_string()))?;
            }
        }
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|error| CertificateError(error.to_string()))?;
        let mut config = config.with_root_certificates(roots).with_no_client_auth();
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        // With session resumption, the copies of one delivery would differ.
        config.resumption = rustls::client::Resumption::disabled();
        Ok(Self {
            allowed,
            tls: TlsConnector::from(Arc::new(config)),
            timeout: DEFAULT_TIMEOUT,
            stop: CancellationToken::new(),
        })
    }

    /// Sets the time limit of one request. It applies to connecting, and again from sending to the end of the answer.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Applies the rules for hosts that this client has named. `None` means that the operator named them.
    #[must_use]
    pub fn named_by(mut self, client: Option<IpAddr>) -> Self {
        self.allowed = self.allowed.named_by(client);
        self
    }

    /// Cancels running requests when this token is cancelled.
    #[must_use]
    pub fn until(mut self, stop: CancellationToken) -> Self {
        self.stop = stop;
        self
    }

    pub(super) fn stop(&self) -> &CancellationToken {
        &self.stop
    }

    /// Returns the time limit of one request.
    #[must_use]
    pub fn request_timeout(&self) -> Duration {
        self.timeout
    }

    /// Resolves the host of a target and checks every address. Opens no connection.
    ///
    /// # Errors
    ///
    /// Fails if the host has no address, or one that is not allowed.
    pub async fn resolve(&self, target: &DeliveryTarget) -> Result<ResolvedTarget, SendError> {
        let host = target.host();
        let resolved = timeout(self.timeout, lookup_host((host, target.port()))).await;
        let addresses: Arc<[SocketAddr]> = match resolved {
            Err(_) => return Err(self.timeout_error("resolve the name")),
            Ok(Err(error)) => return Err(SendError::new(SendErrorKind::Unresolved, format!("{host}: {error}"))),
            Ok(Ok(addresses)) => addresses.collect(),
        };
        for address in addresses.iter() {
            if let Some(reason) = self.allowed.refuses(host, address.ip()) {
                return Err(SendError::new(SendErrorKind::Forbidden, reason));
            }
        }
        if addresses.is_empty() {
            return Err(SendError::new(
                SendErrorKind::Unresolved,
                format!("{host} has no address"),
            ));
        }
        let target = target.clone();
        Ok(ResolvedTarget { target, addresses })
    }

    /// Opens a connection, including TLS, and sends no request yet.
    ///
    /// # Errors
    ///
    /// Fails if no address accepts the connection in time.
    pub async fn open(&self, resolved: &ResolvedTarget) -> Result<OpenConnection, SendError> {
        match timeout(self.timeout, self.connect(resolved)).await {
            Err(_) => Err(self.timeout_error("connect")),
            Ok(opened) => opened,
        }
    }

    /// Sends a request that no ledger counts, and returns the status and the first bytes of the answer.
    ///
    /// # Errors
    ///
    /// Fails if the target is not allowed, cannot be reached, or ends its answer early.
    pub async fn request(
        &self,
        target: &DeliveryTarget,
        http_request: &OutgoingRequest,
    ) -> Result<(StatusCode, Bytes), SendError> {
        let (status, _, body) = self.request_with(target, http_request, None).await?;
        Ok((status, body))
    }

    /// Does the same, and also returns the headers. It releases the last byte of the body at a barrier if there is one.
    pub(crate) async fn request_with(
        &self,
        target: &DeliveryTarget,
        http_request: &OutgoingRequest,
        barrier: Option<Arc<Barrier>>,
    ) -> Result<(StatusCode, http::HeaderMap, Bytes), SendError> {
        let opened = self.open(&self.resolve(target).await?).await?;
        let answer = async {
            let head = opened.send_with(http_request, barrier).await?;
            let (status, headers, mut body) = (head.status, head.headers.clone(), BytesMut::new());
            match head.rest(&mut body).await {
                Err(error) if error.what != SendErrorKind::TooLarge => Err(error),
                _ => Ok((status, headers, body.freeze())),
            }
        };
        match timeout(self.timeout, answer).await {
            Err(_) => Err(self.timeout_error("respond")),
            Ok(answer) => answer,
        }
    }

    async fn connect(&self, resolved: &ResolvedTarget) -> Result<OpenConnection, SendError> {
        let mut send_error = SendError::new(SendErrorKind::Unresolved, "no address");
        for address in resolved.addresses.iter() {
            match TcpStream::connect(address).await {
                Ok(stream) => return self.secure(resolved, *address, stream).await,
                Err(error) => send_error = SendError::from_connect(&error),
            }
        }
        Err(send_error)
    }

    async fn secure(
        &self,
        resolved: &ResolvedTarget,
        address: SocketAddr,
        stream: TcpStream,
    ) -> Result<OpenConnection, SendError> {
        // Otherwise the last packet of a request can wait for an acknowledgement, and the copies are not sent at the same moment.
        stream
            .set_nodelay(true)
            .map_err(|error| SendError::from_connect(&error))?;
        let stream: Box<dyn ByteStream> = if resolved.target.is_secure() {
            let name = ServerName::try_from(resolved.target.host().to_owned());
            let name = name
                .map_err(|_| SendError::new(SendErrorKind::Tls, "the host is no name that a certificate can have"))?;
            let secured = self.tls.connect(name, stream).await;
            Box::new(secured.map_err(|error| SendError::from_tls(&error))?)
        } else {
            Box::new(stream)
        };
        OpenConnection::new(resolved.target.clone(), address, stream).await
    }

    pub(super) fn timeout_error(&self, step: &str) -> SendError {
        let limit = self.timeout.as_millis();
        SendError::new(SendErrorKind::Timeout, format!("took more than {limit}ms to {step}"))
    }
}
