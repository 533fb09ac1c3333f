//! Client connections, for mocks and relays alike: accept, TLS, HTTP/1.1, SMTP, connection limits, and exact endings.

pub mod accept;
pub(crate) mod capacity;
pub(crate) mod ending;
pub(crate) mod http;
mod listen;
pub(crate) mod measured;
pub(crate) mod smtp;
pub(crate) mod socket;
pub(crate) mod stream;
pub mod tls;

use std::sync::Arc;
use std::time::Duration;

use crate::attempt::{ByteBudget, Pipeline};
use tls::CertificateAuthority;

pub use capacity::Capacity;
pub use http::cors::AllowedOrigin;
pub use listen::ListenAddress;

crate::renamed! {
    type Listen = ListenAddress;
    type Limits = ConnectionLimits;
}

/// Limits on what clients may send and keep open.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// The highest number of open connections, over all listeners. A few more are accepted, to be refused or to call the admin API.
    pub connections: usize,
    /// The largest body of an HTTP request, in bytes.
    pub http_body: u64,
    /// The highest number of header fields of an HTTP request.
    pub headers: usize,
    /// The largest head of an HTTP request, in bytes.
    pub head_size: usize,
    /// The largest mail, in bytes.
    pub mail: u64,
    /// How long the suite waits for a client that sends or reads nothing.
    pub idle: Duration,
}

impl Default for ConnectionLimits {
    fn default() -> Self {
        Self {
            connections: 10_000,
            http_body: 10 << 20,
            headers: 100,
            head_size: 64 << 10,
            mail: 50 << 20,
            idle: Duration::from_secs(300),
        }
    }
}

/// The state that all connections share, those of mocks and of relays; clones share it.
#[derive(Clone, Debug)]
pub struct ServerContext {
    /// The pipeline that every attempt runs through.
    pub pipeline: Arc<Pipeline>,
    /// The memory budget for bodies that are arriving.
    pub arriving: ByteBudget,
    /// The limits for each client.
    pub limits: ConnectionLimits,
    /// The certificate authority that signs for every host.
    pub authority: Arc<CertificateAuthority>,
    /// The number of connections that may be open.
    pub capacity: Capacity,
    /// What credentials of any provider have before the name of a scope.
    pub scope_prefixes: Arc<[&'static str]>,
}
