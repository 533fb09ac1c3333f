//! The suite's own certificate authority (CA), which issues a certificate for any name that a client asks for.

mod bounded;
mod issue;
mod pair;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::{fmt, io};

use rustls::crypto::{CryptoProvider, ring};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use self::bounded::BoundedMap;
use self::issue::{CertificateIssuer, CertificateSubject};

crate::renamed! {
    type Authority = CertificateAuthority;
}

/// How many certificates, and how many server configurations, are cached. Beyond that the oldest is dropped.
const CACHE_SIZE: usize = 1_000;

/// The certificate authority. Clients that trust its one certificate accept the suite under any name.
pub struct CertificateAuthority {
    pem: String,
    provider: Arc<CryptoProvider>,
    certificates: Arc<CertificateCache>,
    configs: Mutex<BoundedMap<TlsProtocols, Arc<rustls::ServerConfig>>>,
}

/// The key of a cached server configuration: the protocols offered by ALPN, and the names of the certificate.
type TlsProtocols = (Vec<Vec<u8>>, CertificateNames);

/// The rule that chooses the certificate of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum CertificateNames {
    /// A certificate for the name that the client asks for, or else for the address at which the connection arrived.
    Asked(IpAddr),
    /// A certificate for this subject, whatever name the client asks for.
    Only(CertificateSubject),
}

/// An error of the certificate authority.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The folder or one of its files cannot be read or written.
    #[error("cannot use {}: {source}", path.display())]
    File {
        /// The file or folder.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// One of the two files exists and the other does not.
    #[error("{} is there, but {} is not: put it back, or remove the first to have a new CA made", present.display(), missing.display())]
    Half {
        /// The file that was found.
        present: PathBuf,
        /// The missing file.
        missing: PathBuf,
    },
    /// A file has invalid content.
    #[error("{}: {reason}; mend it, or remove both ca.pem and ca.key to have a new CA made", path.display())]
    Broken {
        /// The invalid file.
        path: PathBuf,
        /// The problem with its content.
        reason: String,
    },
    /// A certificate or key could not be generated.
    #[error("cannot make a certificate: {0}")]
    Make(#[from] rcgen::Error),
}

impl CertificateAuthority {
    /// Opens the CA in `dir`, kept as `ca.pem` and `ca.key`, and creates it if there is none. Without a folder, the CA exists in memory
    /// only.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be used, or if its files are not a complete and matching CA. Existing files are never replaced.
    pub fn open(dir: Option<&Path>) -> Result<Arc<Self>, TlsError> {
        let pair = match dir {
            Some(dir) => pair::CaKeyPair::open(dir)?,
            None => pair::CaKeyPair::make()?,
        };
        let provider = Arc::new(ring::default_provider());
        let pem = pair.certificate_pem.clone();
        Ok(Arc::new(Self {
            pem,
            certificates: Arc::new(CertificateCache {
                issuer: CertificateIssuer::new(pair, &provider)?,
                issued: Mutex::new(BoundedMap::new(CACHE_SIZE)),
            }),
            provider,
            configs: Mutex::new(BoundedMap::new(CACHE_SIZE)),
        }))
    }

    /// Returns the CA's certificate as PEM, for clients to trust.
    #[must_use]
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Returns the TLS configuration for a connection that arrived at `local`. A client that asks for no name gets a certificate for that
    /// address.
    ///
    /// The configuration for one address and one list of protocols is created once, so that TLS sessions can be resumed.
    ///
    /// # Panics
    ///
    /// Panics if ring stopped supporting TLS 1.2 and 1.3.
    #[must_use]
    pub fn server_config(&self, alpn: &[&[u8]], local: IpAddr) -> Arc<rustls::ServerConfig> {
        // A dual-stack listener reports IPv4 addresses as ::ffff:a.b.c.d, but clients compare with a.b.c.d.
        let local = local.to_canonical();
        self.config(alpn, CertificateNames::Asked(local))
    }

    /// Returns the TLS configuration for a connection inside a tunnel to `host`. The certificate is for that host, whatever name the client
    /// asks for.
    ///
    /// # Panics
    ///
    /// Panics if ring stopped supporting TLS 1.2 and 1.3.
    #[must_use]
    pub fn server_config_for(&self, alpn: &[&[u8]], host: &str) -> Arc<rustls::ServerConfig> {
        let subject = host
            .parse()
            .map_or_else(|_| CertificateSubject::name(host), CertificateSubject::Address);
        self.config(alpn, CertificateNames::Only(subject))
    }

    fn config(&self, alpn: &[&[u8]], names: CertificateNames) -> Arc<rustls::ServerConfig> {
        let alpn: Vec<Vec<u8>> = alpn.iter().map(|protocol| protocol.to_vec()).collect();
        let mut configs = self.configs.lock().unwrap_or_else(PoisonError::into_inner);
        let make = |(alpn, names): &TlsProtocols| {
            let resolver = CertificateResolver {
                names: names.clone(),
                certificates: Arc::clone(&self.certificates),
            };
            let mut config = rustls::ServerConfig::builder_with_provider(Arc::clone(&self.provider))
                .with_safe_default_protocol_versions()
                .expect("ring supports TLS 1.2 and 1.3")
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(resolver));
            config.alpn_protocols.clone_from(alpn);
            if alpn.is_empty() {
                // A mail client may have sent everything and left by the end of its handshake. Writing a session ticket would then fail the
                // handshake.
                config.send_tls13_tickets = 0;
            }
            Arc::new(config)
        };
        configs.get_or_insert((alpn, names), make)
    }
}

impl fmt::Debug for CertificateAuthority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").finish_non_exhaustive()
    }
}

/// The first byte of every TLS connection: the type of a handshake record.
pub(crate) const FIRST_BYTE: u8 = 0x16;

/// The certificates issued so far, so that each name is signed once and not once per connection.
struct CertificateCache {
    issuer: CertificateIssuer,
    issued: Mutex<BoundedMap<CertificateSubject, Arc<CertifiedKey>>>,
}

impl CertificateCache {
    fn certificate(&self, subject: CertificateSubject) -> Result<Arc<CertifiedKey>, TlsError> {
        let mut issued = self.issued.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = issued.get(&subject) {
            return Ok(known);
        }
        let certificate = Arc::new(self.issuer.issue(&subject)?);
        issued.insert(subject, Arc::clone(&certificate));
        Ok(certificate)
    }
}

/// The certificate choice of one server configuration, called by rustls in each handshake.
struct CertificateResolver {
    names: CertificateNames,
    certificates: Arc<CertificateCache>,
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let subject = match &self.names {
            CertificateNames::Asked(local) => hello
                .server_name()
                .map_or(CertificateSubject::Address(*local), CertificateSubject::name),
            CertificateNames::Only(subject) => subject.clone(),
        };
        match self.certificates.certificate(subject) {
            Ok(certificate) => Some(certificate),
            Err(error) => {
                tracing::warn!(%error, "a handshake ends without a certificate");
                None
            }
        }
    }
}

impl fmt::Debug for CertificateResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resolver")
            .field("whom", &self.names)
            .finish_non_exhaustive()
    }
}
