//! TLS to a database server, with the modes that libpq has.

use std::path::PathBuf;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tls {
    pub(super) mode: TlsMode,
    /// The file with the certificates to trust, in place of the public authorities.
    pub(super) authority: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TlsMode {
    Off,
    /// Encrypts if the server can, and accepts any certificate.
    Prefer,
    /// Always encrypts, and accepts any certificate.
    Require,
    VerifyAuthority,
    VerifyHost,
}

impl Tls {
    /// Returns the certificates of the authority's file, if the mode needs them.
    pub(super) fn authorities(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let Some(file) = self
            .authority
            .as_ref()
            .filter(|_| self.mode >= TlsMode::VerifyAuthority)
        else {
            return Ok(Vec::new());
        };
        match CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>) {
            Ok(all) if all.is_empty() => Err(format!("{} has no PEM certificate", file.display())),
            all => all.map_err(|error| format!("cannot read {}: {error}", file.display())),
        }
    }

    pub(super) fn client_config(&self) -> Result<ClientConfig, String> {
        let (mut roots, own) = (RootCertStore::empty(), self.authorities()?);
        if own.is_empty() {
            roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
        }
        roots.add_parsable_certificates(own);
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let strict = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build();
        let verifier = Verifier(strict.map_err(|error| error.to_string())?, self.mode);
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|error| error.to_string())?.dangerous();
        Ok(config
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth())
    }
}

/// Checks as much of a certificate as the mode asks for.
#[derive(Debug)]
struct Verifier(Arc<WebPkiServerVerifier>, TlsMode);

impl Verifier {
    /// Without a trusted certificate, a signature proves nothing. Many self-signed ones have a version that rustls cannot read.
    fn signature(&self, checked: Result<HandshakeSignatureValid, Error>) -> Result<HandshakeSignatureValid, Error> {
        match self.1 {
            TlsMode::VerifyAuthority | TlsMode::VerifyHost => checked,
            _ => Ok(HandshakeSignatureValid::assertion()),
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        use CertificateError::{NotValidForName, NotValidForNameContext};
        match (self.1, self.0.verify_server_cert(certificate, chain, host, ocsp, now)) {
            (
                TlsMode::VerifyAuthority,
                Err(Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. })),
            )
            | (TlsMode::Off | TlsMode::Prefer | TlsMode::Require, _) => Ok(ServerCertVerified::assertion()),
            (_, checked) => checked,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signature(self.0.verify_tls12_signature(message, certificate, signed))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signature(self.0.verify_tls13_signature(message, certificate, signed))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
