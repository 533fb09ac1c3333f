//! The settings of a suite, and its start.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde_json::Value;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::relay_names::RelayNames;
use super::{
    Addresses, AllowedHost, AllowedOrigin, ConnectionLimits, HostConnector, ListenAddress, ListenerKind, SmtpSettings,
    StartError, StripeWebhook, Suite, lines, provider_files, read_rules,
};
use crate::admin::{self, AccessPolicy, AdminContext, DrillRegistry, SeedableObjects};
use crate::attempt::{ByteBudget, Dispatcher, HoldRegistry, InvalidField, Pipeline, Scheduler};
use crate::deliver::{AllowedHosts, HttpSender};
use crate::faults::{self, ProviderCatalog, Rules};
use crate::ledger::{self, Ledger, UnmatchedRequests};
use crate::mocks::{BrowserUrl, MockSettings, Mocks};
use crate::net::http::cors::AllowedOrigins;
use crate::net::tls::CertificateAuthority;
use crate::net::{Capacity, ServerContext};
use crate::relay::{BoundRelay, RelayRegistry, RelaySpec, UpstreamTls};
use crate::server::{DirectConnector, ForwardProxy, ProxyPorts, SuiteContext, SuiteListener};
use crate::store::{InitialState, Scope, Store};

/// The settings of a suite; made by [`Suite::builder`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    listen: Vec<(ListenerKind, ListenAddress)>,
    faults: Vec<ConfiguredFault>,
    seed: Option<(String, Value)>,
    ca: Option<PathBuf>,
    limits: ConnectionLimits,
    ledger: ledger::JournalLimits,
    arriving: u64,
    memory: Option<u64>,
    hang_cap: Duration,
    mocks: MockSettings,
    provider_files: Vec<PathBuf>,
    smtp: SmtpSettings,
    guard: AccessPolicy,
    allowed: AllowedHosts,
    stripe_webhooks: Vec<StripeWebhook>,
    /// The API versions of those endpoints, by their position.
    stripe_api_versions: std::collections::BTreeMap<usize, String>,
    proxy_hosts: Vec<AllowedHost>,
    tunnel_delay: Duration,
    origins: Vec<AllowedOrigin>,
    browser_url: BrowserUrl,
    connector: Option<Arc<dyn HostConnector>>,
    relays: Vec<RelaySpec>,
    upstream_ca: Option<PathBuf>,
}

#[derive(Clone, Debug)]
struct ConfiguredFault {
    source: faults::RuleSource,
    place: String,
    text: String,
}

impl Default for Builder {
    fn default() -> Self {
        Self {
            listen: Vec::new(),
            faults: Vec::new(),
            seed: None,
            ca: None,
            limits: ConnectionLimits::default(),
            ledger: ledger::JournalLimits::default(),
            arriving: 256 << 20,
            memory: None,
            hang_cap: Duration::from_secs(30 * 60),
            mocks: MockSettings::default(),
            provider_files: Vec::new(),
            smtp: SmtpSettings::default(),
            guard: AccessPolicy::default(),
            allowed: AllowedHosts::default(),
            stripe_webhooks: Vec::new(),
            stripe_api_versions: [].into(),
            proxy_hosts: Vec::new(),
            tunnel_delay: Duration::from_millis(50),
            origins: Vec::new(),
            browser_url: BrowserUrl::default(),
            connector: None,
            relays: Vec::new(),
            upstream_ca: None,
        }
    }
}

impl Builder {
    /// Listens at one more address.
    pub fn listen(mut self, kind: ListenerKind, listen: ListenAddress) -> Self {
        self.listen.push((kind, listen));
        self
    }

    /// Adds a fault rule that exists from the start and again after each reset, in JSON or in the short form. `place` names its source in
    /// errors.
    pub fn fault(mut self, source: faults::RuleSource, place: impl Into<String>, text: impl Into<String>) -> Self {
        let (place, text) = (place.into(), text.into());
        self.faults.push(ConfiguredFault { source, place, text });
        self
    }

    /// Sets the objects that every scope has at the start and after each reset: `{"stripe": {"customers": {"cus_123": {}}}}`. Further
    /// objects of single scopes are under `scopes`. `place` names the source in errors.
    pub fn seed(mut self, place: impl Into<String>, objects: Value) -> Self {
        self.seed = Some((place.into(), objects));
        self
    }

    /// Stores the CA in a folder.
    pub fn ca(mut self, dir: impl Into<PathBuf>) -> Self {
        self.ca = Some(dir.into());
        self
    }

    /// Adds a relay.
    pub fn relay(mut self, spec: RelaySpec) -> Self {
        self.relays.push(spec);
        self
    }

    /// Makes relays trust the certificates in this PEM file, besides the public authorities.
    pub fn upstream_ca(mut self, file: impl Into<PathBuf>) -> Self {
        self.upstream_ca = Some(file.into());
        self
    }

    /// Limits connections and what each client may use.
    pub fn limits(mut self, limits: ConnectionLimits) -> Self {
        self.limits = limits;
        self
    }

    /// Limits what the ledger keeps.
    pub fn ledger(mut self, limits: ledger::JournalLimits) -> Self {
        self.ledger = limits;
        self
    }

    /// Limits the bytes of request bodies that may be arriving at once.
    pub fn arriving(mut self, bytes: u64) -> Self {
        self.arriving = bytes;
        self
    }

    /// Limits the memory of the suite, in bytes. When it is nearly full, the oldest objects, expired keys, mails and journal entries leave, and
    /// the counts stay exact. Half is for what the store has, a sixteenth each for the journal and for recorded bodies, and an eighth each for
    /// bodies that are still arriving and for requests that are being handled.
    pub fn memory(mut self, bytes: u64) -> Self {
        self.memory = Some(bytes);
        self
    }

    /// Limits how long a hang or a hold lasts.
    pub fn hang_cap(mut self, cap: Duration) -> Self {
        self.hang_cap = cap;
        self
    }

    /// Sets the settings of the providers.
    pub fn mocks(mut self, settings: MockSettings) -> Self {
        self.mocks = settings;
        self
    }

    /// Makes the order API reject a call without an Idempotency-Key.
    #[deprecated = "set `orders_require_key` in `MockSettings::declared`"]
    pub fn orders_require_key(mut self, required: bool) -> Self {
        *self.mocks.declared.switch_mut("orders_require_key") = required;
        self
    }

    /// Lets Stripe's search find what was written only so long after, on the scope's clock.
    #[deprecated = "set `stripe_search_lag` in `MockSettings::declared`"]
    pub fn stripe_search_lag(mut self, lag: Duration) -> Self {
        *self.mocks.declared.time_mut("stripe_search_lag") = lag.try_into().unwrap_or(time::Duration::MAX);
        self
    }

    /// Adds the provider that a TOML file describes.
    pub fn provider_file(mut self, file: impl Into<PathBuf>) -> Self {
        self.provider_files.push(file.into());
        self
    }

    /// Plays every host that no provider plays and that is not allowed either: clients of the forward proxy get `{}`, and each write is
    /// counted under the host's name.
    pub fn stand_in(mut self, wanted: bool) -> Self {
        self.mocks.stand_in = wanted;
        self
    }

    /// Sets what the SMTP listeners offer.
    pub fn smtp(mut self, settings: SmtpSettings) -> Self {
        self.smtp = settings;
        self
    }

    /// Protects the admin API with a token, if one is given, and sets the host names that it accepts besides local ones.
    pub fn admin(mut self, token: Option<&str>, hosts: &[String]) -> Self {
        self.guard = AccessPolicy::new(token, hosts);
        self
    }

    /// Allows deliveries to these hosts, by name or by address, besides loopback and private addresses.
    pub fn deliver_hosts(mut self, hosts: &[String]) -> Self {
        self.allowed = AllowedHosts::new(hosts);
        self
    }

    /// Adds a webhook endpoint that gets Stripe's events from the start, in every scope.
    pub fn stripe_webhook(mut self, webhook: StripeWebhook) -> Self {
        self.stripe_webhooks.push(webhook.with_secret());
        self
    }

    /// Does the same, and sends the endpoint's events in this API version.
    pub fn stripe_webhook_with_api_version(mut self, webhook: StripeWebhook, version: impl Into<String>) -> Self {
        self.stripe_api_versions
            .insert(self.stripe_webhooks.len(), version.into());
        self.stripe_webhook(webhook)
    }

    /// Allows clients of the forward proxy to reach this host, or all hosts below it. The proxy refuses all others that the suite does not
    /// mock. A mock is bypassed only at a host that release d63206b did not mock, and not by a wildcard for many services.
    pub fn allow_host(mut self, host: AllowedHost) -> Self {
        self.proxy_hosts.push(host);
        self
    }

    /// Sets the pause before the TLS handshake in a tunnel of the forward proxy, by default 50 ms. Node drops a connection whose server
    /// replies at once.
    pub fn tunnel_delay(mut self, delay: Duration) -> Self {
        self.tunnel_delay = delay;
        self
    }

    /// Allows pages of this origin to call the mocks from a browser, besides those on loopback.
    pub fn allow_origin(mut self, origin: AllowedOrigin) -> Self {
        self.origins.push(origin);
        self
    }

    /// Sets the address at which a browser reaches the suite.
    pub(crate) fn browser_url(mut self, url: BrowserUrl) -> Self {
        self.browser_url = url;
        self
    }

    /// Sets how the forward proxy connects to allowed hosts, in place of the system's own way.
    pub fn connector(mut self, connector: Arc<dyn HostConnector>) -> Self {
        self.connector = Some(connector);
        self
    }

    /// Starts the suite. If no listener was added, all four kinds listen on free ports of 127.0.0.1.
    ///
    /// # Errors
    ///
    /// Fails if an address is taken, the CA cannot be used, or a rule or the seed is wrong; then nothing is left running.
    pub async fn start(mut self) -> Result<Suite, StartError> {
        if self.listen.is_empty() {
            let loopback = ListenAddress {
                both_loopbacks: false,
                ..ListenAddress::ANY_LOOPBACK
            };
            self.listen = [
                ListenerKind::Http,
                ListenerKind::Https,
                ListenerKind::Smtp,
                ListenerKind::Smtps,
            ]
            .map(|kind| (kind, loopback))
            .into();
        }
        let is_exposed =
            |(kind, listen): &(ListenerKind, ListenAddress)| kind.is_http() && !listen.addr.ip().is_loopback();
        let guard = self.guard.clone().exposed(self.listen.iter().any(is_exposed));
        if let Some(memory) = self.memory {
            self.ledger = self.ledger.within(memory / 16);
        }
        let ledger = Ledger::new(self.ledger);
        self.allowed = self.allowed.open(guard.is_open());
        self.mocks.webhook_hosts = self.allowed.clone();
        self.mocks.files = provider_files::read(&self.provider_files)?;
        let mut mocks = Mocks::new(&ledger, &self.mocks);
        mocks.origins = AllowedOrigins::new(&self.origins);
        mocks.browser_url = self.browser_url.for_new_server();
        mocks.tunnel_delay = self.tunnel_delay;
        let objects = SeedableObjects::new(&mocks.http);
        let initial_state = self.initial_state(&objects)?;
        let stop = CancellationToken::new();
        let context = ServerContext {
            pipeline: Arc::new(Pipeline {
                store: Store::with_initial_state(
                    ledger,
                    initial_state,
                    self.memory.map_or(u64::MAX, |memory| memory / 2),
                ),
                rules: Rules::new(),
                holds: HoldRegistry::default(),
                stop,
                tasks: TaskTracker::new(),
                hang_cap: self.hang_cap,
            }),
            arriving: ByteBudget::within(self.arriving, self.memory),
            limits: self.limits,
            authority: CertificateAuthority::open(self.ca.as_deref())?,
            capacity: Capacity::new(self.limits.connections),
            scope_prefixes: mocks
                .routing_info()
                .iter()
                .flat_map(|info| info.scope_prefixes)
                .copied()
                .collect(),
        };
        let model_sessions = context.pipeline.store.model_sessions();
        model_sessions.set_default_arguments(self.mocks.tool_arguments());
        let http_sender = HttpSender::new(std::mem::take(&mut self.allowed), [context.authority.pem()])?
            .until(context.pipeline.stop.clone());
        let relays = RelayRegistry::beside(
            context.clone(),
            UpstreamTls::open(self.upstream_ca.as_deref())?,
            RelayNames::new(&mocks, &self.mocks, &context.pipeline.store),
        );
        let mut bound_relays = Vec::new();
        let relay_scopes: Vec<Scope> = self.relays.iter().filter_map(|spec| spec.scope.clone()).collect();
        for spec in std::mem::take(&mut self.relays) {
            bound_relays.push(relays.bind(spec).await?);
        }
        self.check_allowed_hosts(&mocks)?;
        // The catalog needs every provider file parsed.
        if !self.faults.is_empty() {
            self.arm(&context.pipeline.rules, &admin::catalog(&mocks, &relays))?;
        }
        // Scopes in the settings are exempt from the limit of scopes, so that they exist however many others a run makes.
        let store = &context.pipeline.store;
        store.exempt_from_limit(
            context
                .pipeline
                .rules
                .scopes()
                .iter()
                .flat_map(|name| Scope::parse(name)),
        );
        store.exempt_from_limit(relay_scopes);
        let proxy = ForwardProxy {
            allowed: std::mem::take(&mut self.proxy_hosts).into(),
            connector: self.connector.take().unwrap_or_else(|| Arc::new(DirectConnector)),
            mocks: mocks.clone(),
            relays: relays.clone(),
        };
        for warning in proxy.bypass_warnings() {
            tracing::warn!("{warning}");
        }
        let (mut listeners, mut taken) = (Vec::new(), Vec::new());
        for (kind, listen) in std::mem::take(&mut self.listen) {
            match SuiteListener::bind(kind, listen).await {
                Ok(listener) => listeners.push(listener),
                Err(port) => taken.push(port),
            }
        }
        if !taken.is_empty() {
            return Err(StartError::Listen(taken));
        }
        let addresses = Addresses::of(&listeners);
        if let Some((scheme, address)) = addresses.for_browsers() {
            mocks.browser_url.set_listener(scheme, address);
        }
        let admin = AdminContext {
            pipeline: Pipeline::clone(&context.pipeline),
            mocks: mocks.clone(),
            relays,
            objects,
            http_sender,
            drills: DrillRegistry::default(),
            unmatched_requests: UnmatchedRequests::default(),
            capacity: context.capacity.clone(),
            ca: context.authority.pem().into(),
            guard,
            addresses: Arc::new(OnceLock::from(serde_json::to_value(&addresses).unwrap_or_default())),
        };
        let shared = Arc::new_cyclic(|shared| SuiteContext {
            context,
            mocks,
            admin: admin::router(admin.clone()).layer(axum::Extension(ProxyPorts::opener(shared.clone()))),
            unmatched_requests: admin.unmatched_requests.clone(),
            smtp: self.smtp,
            proxy,
        });
        let scheduler = Scheduler::default();
        let scheduler = (shared.mocks.http.iter())
            .fold(scheduler, Scheduler::with_provider)
            .and_handler(Dispatcher::new(&shared.mocks.stripe_webhooks, &admin.http_sender));
        admin.pipeline.tasks.spawn(scheduler.run(admin.pipeline.clone()));
        for listener in listeners {
            listener.serve(&shared);
        }
        bound_relays.into_iter().for_each(BoundRelay::serve);
        Ok(Suite {
            admin,
            addresses,
            stripe_webhooks: self.stripe_webhooks,
        })
    }

    /// Checks that no host is both allowed and played, unless its mock was added later and is bypassed.
    fn check_allowed_hosts(&self, mocks: &Mocks) -> Result<(), StartError> {
        let hosts = self.proxy_hosts.iter().filter_map(AllowedHost::single);
        let mut played = hosts.filter_map(|host| Some((host, mocks.by_host(host)?)));
        let played = played.find(|(host, mock)| !mocks.former_names.is_added_later(mock.routing_info().name, host));
        played.map_or(Ok(()), |(host, mock)| {
            Err(StartError::PlayedHost {
                host: host.to_owned(),
                provider: mock.info().name,
            })
        })
    }

    /// Installs the configured fault rules in their order. Reports all problems together.
    fn arm(&self, rules: &Rules, catalog: &ProviderCatalog) -> Result<(), StartError> {
        let mut problems = Vec::new();
        for fault in &self.faults {
            let installed = read_rules(&fault.text, catalog)
                .and_then(|specs| rules.install(specs, fault.source).map_err(|problems| lines(&problems)));
            if let Err(lines) = installed {
                problems.extend(lines.into_iter().map(|line| format!("{}: {line}", fault.place)));
            }
        }
        if problems.is_empty() {
            Ok(())
        } else {
            Err(StartError::Faults(problems))
        }
    }

    /// Makes the initial state of all worlds: the webhook endpoints, and then the seed.
    fn initial_state(&self, objects: &SeedableObjects) -> Result<InitialState, StartError> {
        let seed = |place: &str, wrong: Vec<InvalidField>| {
            let lines = wrong.iter().map(|wrong| format!("{place}: {wrong}"));
            StartError::Seed(lines.collect())
        };
        let mut initial_state = InitialState::default();
        for (index, webhook) in self.stripe_webhooks.iter().enumerate() {
            let id = format!("we_ackdrop{}", index + 1);
            let path = ["stripe", "webhook_endpoints", id.as_str()];
            let fields = webhook.fields(self.stripe_api_versions.get(&index));
            let put = initial_state.modify(None, |tx| objects.put(tx, path, &fields));
            put.map_err(|wrong| seed("stripe_webhook", wrong))?;
        }
        match &self.seed {
            Some((place, seed_json)) => {
                admin::initial_state(initial_state, objects, seed_json).map_err(|wrong| seed(place, wrong))
            }
            None => Ok(initial_state),
        }
    }
}
