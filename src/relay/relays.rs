//! The registry of relays: starts, lists and stops them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::http::HttpRelay;
use super::spec::{InvalidRelay, RelaySpec};
use super::tls::UpstreamTls;
use super::upstream::UpstreamScheme;
use super::{http, postgres, smtp, tcp};
use crate::attempt::ProviderInfo;
use crate::faults::KnownProvider;
use crate::ledger::Peer;
use crate::net::ServerContext;
use crate::net::accept::{AddressInUse, BoundListener, HTTP_1_ALPN, ListenerContext};
use crate::net::capacity::OverLimit;
use crate::net::socket::Socket;
use crate::net::stream::ClientStream;
use crate::store::Scope;

/// The maximum number of relays that run at once.
pub const MAX_RELAYS: usize = 100;
/// The maximum number of relay names, stopped relays included. A name is kept as long as its counts, and counts are never deleted.
const MAX_RELAY_NAMES: usize = 1_000;

/// One relay.
#[derive(Debug)]
pub struct Relay {
    /// The settings that the user wrote.
    pub spec: RelaySpec,
    /// The name, class and operations, as rules and counts use them.
    pub info: &'static ProviderInfo,
    /// The address that it listens on, with the real port.
    pub addr: SocketAddr,
    /// The state that all connections share.
    pub context: ServerContext,
    /// The TLS settings for the upstream.
    pub upstream_tls: UpstreamTls,
    /// Cancelled when the relay or the suite stops.
    pub stop: CancellationToken,
    /// The tasks that accept connections.
    accept_tasks: TaskTracker,
}

/// All relays of a suite; clones share them.
#[derive(Clone)]
pub struct RelayRegistry(Arc<Shared>);

impl std::fmt::Debug for RelayRegistry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("RelayRegistry").field(&self.0.registry).finish()
    }
}

struct Shared {
    context: ServerContext,
    upstream_tls: UpstreamTls,
    mock_names: Box<dyn MockNames>,
    registry: Mutex<RegistryState>,
}

/// A function that tells whether a mock has a name.
pub type IsMock = Box<dyn Fn(&str) -> bool + Send + Sync>;

/// The names of the mocks. A relay and a mock never share one, because counts are kept by name.
pub(crate) trait MockNames: Send + Sync {
    /// Checks that a relay may have this name, or says why not.
    fn check(&self, name: &str) -> Result<(), String>;

    /// Gives a name that passed the check to a relay.
    fn give_up(&self, _name: &str) {}
}

impl MockNames for IsMock {
    fn check(&self, name: &str) -> Result<(), String> {
        match self(name) {
            true => Err(format!("`{name}` is a mock's name; call the relay otherwise")),
            false => Ok(()),
        }
    }
}

#[derive(Debug, Default)]
struct RegistryState {
    running: BTreeMap<Arc<str>, Arc<Relay>>,
    /// The servers of the running HTTP relays.
    http_relays: BTreeMap<Arc<str>, Arc<HttpRelay>>,
    /// Every relay that was ever started, stopped ones included.
    known: BTreeMap<Arc<str>, RememberedRelay>,
}

/// The permanent data of a relay, kept after it was stopped.
#[derive(Clone, Debug)]
struct RememberedRelay {
    info: &'static ProviderInfo,
    scheme: UpstreamScheme,
    scope: Option<Scope>,
}

/// An error that kept a relay from starting.
#[derive(Debug, thiserror::Error)]
pub enum RelayStartError {
    /// The settings are invalid.
    #[error(transparent)]
    InvalidSettings(#[from] InvalidRelay),
    /// The relay conflicts with the others, or there are too many.
    #[error("{0}")]
    Refused(String),
    /// The relay could not listen on its address.
    #[error("the relay `{name}` cannot take {addr}: {source}; port 0 takes any free one", addr = taken.addr, source = taken.source)]
    AddressTaken {
        /// The relay's name.
        name: Arc<str>,
        /// The address, and the reason.
        taken: AddressInUse,
    },
}

/// A relay that listens and can have rules, but does not serve yet.
#[derive(Debug)]
pub struct BoundRelay {
    /// The relay.
    pub relay: Arc<Relay>,
    listener: BoundListener,
    /// The server for an HTTP relay; none for other protocols.
    http_relay: Option<Arc<HttpRelay>>,
}

impl RelayRegistry {
    /// Creates an empty registry; no relay may have a name for which `is_mock` returns true.
    #[must_use]
    pub fn new(context: ServerContext, upstream_tls: UpstreamTls, is_mock: IsMock) -> Self {
        Self::beside(context, upstream_tls, is_mock)
    }

    /// Creates an empty registry beside these mocks.
    pub(crate) fn beside(context: ServerContext, upstream_tls: UpstreamTls, mocks: impl MockNames + 'static) -> Self {
        Self(Arc::new(Shared {
            context,
            upstream_tls,
            mock_names: Box::new(mocks),
            registry: Mutex::default(),
        }))
    }

    /// Starts a relay.
    ///
    /// # Errors
    ///
    /// Fails if there are too many, its name is another's, or its address is taken.
    pub async fn start(&self, spec: RelaySpec) -> Result<Arc<Relay>, RelayStartError> {
        let bound = self.bind(spec).await?;
        let relay = Arc::clone(&bound.relay);
        bound.serve();
        Ok(relay)
    }

    /// Listens on a relay's address and registers its name, so that rules can be set for it before its first client connects.
    ///
    /// # Errors
    ///
    /// Fails if there are too many, its name is another's, or its address is taken.
    pub async fn bind(&self, spec: RelaySpec) -> Result<BoundRelay, RelayStartError> {
        self.check(&self.lock(), &spec).map_err(RelayStartError::Refused)?;
        let listener = BoundListener::bind(spec.listen).await;
        let listener = listener.map_err(|taken| RelayStartError::AddressTaken {
            name: Arc::clone(&spec.name),
            taken,
        })?;
        let mut registry = self.lock();
        // Checked again: another relay may have been started meanwhile.
        self.check(&registry, &spec).map_err(RelayStartError::Refused)?;
        self.0.mock_names.give_up(&spec.name);
        let previous = registry.known.get(&spec.name);
        let info = previous.map_or_else(|| info(&spec), |previous| previous.info);
        let relay = Arc::new(Relay {
            info,
            addr: listener.addr,
            context: self.0.context.clone(),
            upstream_tls: self.0.upstream_tls.clone(),
            stop: self.0.context.pipeline.stop.child_token(),
            accept_tasks: TaskTracker::new(),
            spec,
        });
        let previous = RememberedRelay {
            info,
            scheme: relay.spec.upstream.scheme,
            scope: relay.spec.scope.clone(),
        };
        registry.known.insert(Arc::clone(&relay.spec.name), previous);
        let name = Arc::clone(&relay.spec.name);
        let http_relay = relay.spec.upstream.scheme.is_http();
        let http_relay = http_relay.then(|| Arc::new(HttpRelay::new(Arc::clone(&relay))));
        registry.http_relays.extend(
            http_relay
                .iter()
                .map(|http_relay| (Arc::clone(&name), Arc::clone(http_relay))),
        );
        registry.running.insert(name, Arc::clone(&relay));
        drop(registry);
        Ok(BoundRelay {
            relay,
            listener,
            http_relay,
        })
    }

    /// Lists the running relays by name.
    #[must_use]
    pub fn list(&self) -> Vec<Arc<Relay>> {
        self.lock().running.values().cloned().collect()
    }

    /// Returns a running relay.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<Arc<Relay>> {
        self.lock().running.get(name).cloned()
    }

    /// Returns the running HTTP relay whose upstream is this host. A relay with exactly this port wins. Otherwise ports 80 and 443, which
    /// URLs leave out, count as the same port. If several relays match, the first by name wins.
    pub(crate) fn http_relay_for(&self, host: &str, port: u16) -> Option<Arc<HttpRelay>> {
        const LEFT_OUT: [u16; 2] = [80, 443];
        let registry = self.lock();
        let for_host = || {
            registry
                .http_relays
                .values()
                .filter(|http_relay| http_relay.has_upstream_host(host))
        };
        let exact = for_host().find(|http_relay| http_relay.port() == port);
        let with_default_port =
            || for_host().find(|http_relay| LEFT_OUT.contains(&port) && LEFT_OUT.contains(&http_relay.port()));
        exact.or_else(with_default_port).cloned()
    }

    /// Stops a relay and returns it, or none if no relay of that name runs. Running attempts continue to their end, and the counts stay.
    /// The relay's address is free when this returns.
    pub async fn stop(&self, name: &str) -> Option<Arc<Relay>> {
        let relay = {
            let mut registry = self.lock();
            registry.http_relays.remove(name);
            registry.running.remove(name)?
        };
        relay.stop.cancel();
        relay.accept_tasks.close();
        relay.accept_tasks.wait().await;
        Some(relay)
    }

    /// Lists the name, class and operations of every relay that was ever started.
    #[must_use]
    pub fn info(&self) -> Vec<&'static ProviderInfo> {
        self.lock().known.values().map(|known_relay| known_relay.info).collect()
    }

    /// Lists the relays that rules may name.
    #[must_use]
    pub fn known(&self) -> Vec<KnownProvider> {
        let registry = self.lock();
        let known = registry.known.values().map(|known_relay| KnownProvider {
            name: known_relay.info.name.to_owned(),
            protocol: known_relay.info.protocol,
            operations: known_relay.info.operations.iter().map(|o| o.name.to_owned()).collect(),
            internal_operations: Vec::new(),
            fixed_scope: known_relay.scope.as_ref().map(ToString::to_string),
        });
        known.collect()
    }

    fn check(&self, registry: &RegistryState, spec: &RelaySpec) -> Result<(), String> {
        let name = &spec.name;
        self.0.mock_names.check(name)?;
        if registry.running.contains_key(name) {
            return Err(format!(
                "a relay `{name}` runs already; stop it first, or call this one otherwise"
            ));
        }
        if registry.running.len() >= MAX_RELAYS {
            return Err(format!("{MAX_RELAYS} relays run already, and no more are started"));
        }
        match registry.known.get(name) {
            Some(previous)
                if previous.info.class != spec.class
                    || previous.scheme.operations() != spec.upstream.scheme.operations() =>
            {
                Err(format!(
                    "there was a relay `{name}` of another class or protocol, and its counts are kept under that name; call this one otherwise"
                ))
            }
            None if registry.known.len() >= MAX_RELAY_NAMES => Err(format!(
                "relays have had {MAX_RELAY_NAMES} names already; take one of them"
            )),
            _ => Ok(()),
        }
    }

    fn lock(&self) -> MutexGuard<'_, RegistryState> {
        self.0.registry.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl BoundRelay {
    /// Serves clients until the relay or the suite stops, each connection in its own task.
    pub fn serve(self) {
        let Self {
            relay,
            listener,
            http_relay,
        } = self;
        let listener_context = ListenerContext {
            context: relay.context.clone(),
            name: relay.listener_name(),
            stop: relay.stop.clone(),
            accept_tasks: relay.accept_tasks.clone(),
        };
        let connect = move |socket, peer, over: Option<Arc<OverLimit>>| {
            let (relay, http_relay) = (Arc::clone(&relay), http_relay.clone());
            async move {
                if let Some(over) = over {
                    return relay.turn_away(socket, peer, &over).await;
                }
                match (http_relay, relay.spec.upstream.scheme) {
                    (Some(http_relay), _) => http::serve(http_relay, socket, peer).await,
                    (None, UpstreamScheme::Smtp | UpstreamScheme::Smtps) => smtp::serve(relay, socket, peer).await,
                    (None, UpstreamScheme::Postgres) => postgres::serve(relay, socket, peer).await,
                    (None, _) => tcp::serve(relay, socket, peer).await,
                }
            }
        };
        listener.serve(&listener_context, connect);
    }
}

impl Relay {
    /// Tells a client beyond the connection limit that there is no room, if the protocol can say so.
    async fn turn_away(&self, socket: Socket, peer: Peer, over: &Arc<OverLimit>) {
        match self.spec.upstream.scheme {
            UpstreamScheme::Http | UpstreamScheme::Https => {
                let alpn = self.spec.tls.then_some(HTTP_1_ALPN);
                let Some(stream) = over.secure(alpn, socket, &self.context).await else {
                    return;
                };
                let respond = |_, _| std::future::ready(over.http());
                over.serve_http(&self.context, &self.stop, (stream, peer), respond)
                    .await;
            }
            UpstreamScheme::Smtp | UpstreamScheme::Smtps => over.smtp(ClientStream::Plain(socket), &self.stop).await,
            UpstreamScheme::Postgres => postgres::refuse(self, socket, over).await,
            UpstreamScheme::Tcp => drop(over.count()),
        }
    }

    /// Returns the name of the relay's listener in the log, and in the counts of refused connections.
    pub(super) fn listener_name(&self) -> Arc<str> {
        format!("relay {}", self.spec.name).into()
    }

    /// Returns the URL that clients connect to.
    #[must_use]
    pub fn url(&self) -> String {
        match self.spec.upstream.scheme {
            UpstreamScheme::Http | UpstreamScheme::Https if self.spec.tls => format!("https://{}", self.addr),
            UpstreamScheme::Http | UpstreamScheme::Https => format!("http://{}", self.addr),
            UpstreamScheme::Smtp | UpstreamScheme::Smtps => format!("smtp://{}", self.addr),
            UpstreamScheme::Postgres => format!("postgres://{}", self.addr),
            UpstreamScheme::Tcp => format!("tcp://{}", self.addr),
        }
    }

    /// Renders the relay for `GET /_relays`.
    #[must_use]
    pub fn render(&self) -> Value {
        let RelaySpec {
            name,
            upstream,
            class,
            scope,
            ..
        } = &self.spec;
        json!({
            "name": name,
            "address": self.addr.to_string(),
            "upstream": upstream.to_string(),
            "class": class,
            "scope": scope,
            "operations": self.info.operations,
        })
    }
}

/// Creates the permanent description of a new relay. The memory is leaked on purpose: counts keep it for good, and the number of names is
/// limited.
fn info(spec: &RelaySpec) -> &'static ProviderInfo {
    Box::leak(Box::new(ProviderInfo {
        name: Box::leak(spec.name.to_string().into_boxed_str()),
        class: spec.class,
        operations: spec.upstream.scheme.operations(),
        protocol: spec.upstream.scheme.protocol(),
        ..ProviderInfo::DEFAULT
    }))
}
