//! The forward proxy on the HTTP listeners.
//!
//! [`ForwardProxy::host_handling`] decides how a host is handled. Requests to a relay's upstream go through the relay, and the suite answers for
//! the hosts that it mocks, both inside the client's TLS if it uses any. Allowed hosts are connected. Any other host is refused without a
//! DNS look-up.

mod bypass;
mod connector;
mod forward;
mod hosts;
mod target;
mod tunnel;

use std::net::SocketAddr;
use std::sync::Arc;

pub use connector::{DirectConnector, HostConnector};
pub(crate) use forward::{forward, unreachable_host};
pub use hosts::AllowedHost;
pub(crate) use target::HostAndPort;
pub(crate) use tunnel::{TunnelHandler, intercept, pass_through};

use crate::attempt::HttpMock;
use crate::mocks::Mocks;
use crate::relay::{HttpRelay, RelayRegistry};

/// The settings of the forward proxy.
#[derive(Clone, Debug)]
pub struct ForwardProxy {
    /// The hosts that clients may reach.
    pub allowed: Arc<[AllowedHost]>,
    /// The connector that reaches them.
    pub connector: Arc<dyn HostConnector>,
    /// The mocks, which serve requests to the hosts that they play.
    pub mocks: Mocks,
    /// The relays, which serve requests to the hosts of their upstreams.
    pub relays: RelayRegistry,
}

/// The way in which the proxy handles a host.
#[derive(Clone, Debug)]
pub(crate) enum HostHandling {
    /// Through the relay whose upstream it is.
    Relayed(Arc<HttpRelay>),
    /// By a mock of this suite.
    Mocked(Arc<dyn HttpMock>),
    /// By a connection to the host itself, which is allowed.
    Allowed,
    /// As a request to the listener itself, whose address it is.
    Own,
    /// Not at all: the host is not allowed.
    Refused,
}

impl ForwardProxy {
    fn stand_in(&self, host: &str) -> Option<Arc<dyn HttpMock>> {
        let is_relay = |name: &str| self.relays.info().iter().any(|info| info.name == name);
        self.mocks.stand_in(host, is_relay)
    }

    /// Decides how a host is handled, without a DNS look-up. A relay comes before a mock, since a user has set it up for this host, and a
    /// stand-in comes last. `local` is the address of the listener.
    pub(crate) fn host_handling(&self, target: &HostAndPort, local: Option<SocketAddr>) -> HostHandling {
        if let Some(relay) = self.relays.http_relay_for(&target.host, target.port) {
            return HostHandling::Relayed(relay);
        }
        match self.mocks.by_host(&target.host) {
            Some(mock) if self.bypasses(&**mock, &target.host) => HostHandling::Allowed,
            Some(mock) => HostHandling::Mocked(Arc::clone(mock)),
            None if self.allowed.iter().any(|allowed| allowed.allows(&target.host)) => HostHandling::Allowed,
            None if local.is_some_and(|local| target.is(local)) => HostHandling::Own,
            None => self
                .stand_in(&target.host)
                .map_or(HostHandling::Refused, HostHandling::Mocked),
        }
    }
}
