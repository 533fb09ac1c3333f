//! The admin API under `/_`, one file for each resource, and Mailpit's API over the same inbox. Fault rules never apply to it, and its calls are not counted.

mod about;
mod access;
mod clock;
mod deliver;
mod drill_spec;
mod drills;
mod events;
mod expect;
mod faults;
mod holds;
mod hooks;
mod mail;
mod mailpit;
mod metrics;
mod model_sessions;
mod objects;
mod openapi;
mod proxy_ports;
mod query;
mod relays;
mod reset;
mod routes;
mod schemas;
mod search_lag;
mod seed;
mod stats;
mod stripe;

use std::any::Any;
use std::sync::{Arc, OnceLock};

use axum::extract::DefaultBodyLimit;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use bytes::Bytes;
use http::StatusCode;
use serde::Serialize;
use serde_json::{Value, json};
use tower_http::catch_panic::CatchPanicLayer;

use crate::attempt::{Pipeline, ProviderInfo, SCHEDULE};
use crate::deliver::HttpSender;
use crate::faults::{KnownProvider, ProviderCatalog};
use crate::ledger::UnmatchedRequests;
use crate::mocks::Mocks;
use crate::mocks::described::StandIns;
use crate::net::Capacity;
use crate::page;
use crate::relay::RelayRegistry;
use crate::store::Scope;

pub use access::AccessPolicy;
pub use deliver::DELIVERIES;
pub use drills::DrillRegistry;
pub use expect::sources;
pub(crate) use mailpit::is_mailpit_path;
pub use objects::SeedableObjects;
pub(crate) use proxy_ports::{PlainListener, ProxyPortOpener};
pub use reset::reset_state;
pub use seed::initial_state;
pub use stats::{StatsReport, stats};

crate::renamed! {
    type Stats = StatsReport;
}

/// The largest allowed body of an admin call, in bytes.
pub const MAX_BODY_BYTES: u64 = 10 << 20;

/// The state that the handlers of the admin API share.
#[derive(Clone, Debug)]
pub struct AdminContext {
    /// The pipeline that all attempts go through.
    pub pipeline: Pipeline,
    /// The mocks.
    pub mocks: Mocks,
    /// The relays.
    pub relays: RelayRegistry,
    /// The objects that a caller can create under an id of its choice.
    pub objects: SeedableObjects,
    /// The sender of webhooks and deliveries.
    pub http_sender: HttpSender,
    /// The drills that the API started.
    pub drills: DrillRegistry,
    /// Requests that matched no provider.
    pub unmatched_requests: UnmatchedRequests,
    /// The limit on open connections.
    pub capacity: Capacity,
    /// The certificate of the suite's CA, in PEM.
    pub ca: Arc<str>,
    /// The rules for who may call the admin API.
    pub guard: AccessPolicy,
    /// The addresses of the suite, by listener. Empty until all listeners are bound.
    pub addresses: Arc<OnceLock<Value>>,
}

impl AdminContext {
    /// Lists all providers, mocks first. A stopped relay stays in the list, with its counts.
    #[must_use]
    pub fn providers(&self) -> Vec<&'static ProviderInfo> {
        let mocks = self.mocks.info().into_iter().chain([&DELIVERIES]);
        mocks.chain(self.relays.info()).collect()
    }

    /// Lists the providers and operations that fault rules may name.
    #[must_use]
    pub fn catalog(&self) -> ProviderCatalog {
        catalog(&self.mocks, &self.relays)
    }
}

/// Lists the providers and operations of these mocks and relays, which fault rules may name.
#[must_use]
pub fn catalog(mocks: &Mocks, relays: &RelayRegistry) -> ProviderCatalog {
    let known = |info: &ProviderInfo| KnownProvider {
        name: info.name.to_owned(),
        protocol: info.protocol,
        operations: names(info, |name| name != SCHEDULE),
        internal_operations: names(info, |name| name == SCHEDULE),
        fixed_scope: None,
    };
    let providers = mocks.info().into_iter().chain([&DELIVERIES]).map(known);
    let catalog = ProviderCatalog::new(providers.chain(relays.known()).collect());
    match mocks.stand_ins {
        Some(_) => catalog.with_stand_in(known(&StandIns::ANY)),
        None => catalog,
    }
}

fn names(info: &ProviderInfo, wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let names = info.operations.iter().map(|operation| operation.name);
    names.filter(|name| wanted(name)).map(str::to_owned).collect()
}

/// The scope that a request's path or header names. The server puts it into the request's extensions.
#[derive(Clone, Debug)]
pub struct RequestScope(pub Option<Scope>);

#[cfg(test)]
impl AdminContext {
    /// Makes a context around a store. Everything else is empty.
    fn over(store: crate::store::Store) -> Self {
        use crate::deliver::AllowedHosts;

        let pipeline = Pipeline {
            store,
            rules: crate::faults::Rules::new(),
            holds: crate::attempt::HoldRegistry::default(),
            stop: tokio_util::sync::CancellationToken::new(),
            tasks: tokio_util::task::TaskTracker::new(),
            hang_cap: std::time::Duration::from_secs(1),
        };
        let context = crate::net::ServerContext {
            pipeline: pipeline.clone().into(),
            arriving: crate::attempt::ByteBudget::new(0),
            limits: crate::net::ConnectionLimits::default(),
            authority: crate::net::tls::CertificateAuthority::open(None).expect("a CA in memory"),
            capacity: Capacity::new(1),
            scope_prefixes: Arc::default(),
        };
        let roots = crate::relay::UpstreamTls::open(None).expect("public authorities");
        let ledger = pipeline.store.ledger().clone();
        Self {
            pipeline,
            mocks: Mocks::new(&ledger, &crate::mocks::MockSettings::default()),
            relays: RelayRegistry::new(context, roots, Box::new(|_| false)),
            objects: SeedableObjects::default(),
            http_sender: HttpSender::new(AllowedHosts::default(), []).expect("no certificate is wrong"),
            drills: DrillRegistry::default(),
            unmatched_requests: UnmatchedRequests::default(),
            capacity: Capacity::new(1),
            ca: "".into(),
            guard: AccessPolicy::default(),
            addresses: Arc::default(),
        }
    }
}

/// Returns the router of the admin API.
pub fn router(admin: AdminContext) -> Router {
    let guarded = axum::middleware::from_fn_with_state(admin.guard.clone(), access::guard);
    let described = routes::routes().into_iter().fold(Router::new(), |router, route| {
        router.route(route.path, route.handler.layer(Extension(route.query)))
    });
    let router = described
        .route("/", get(about::index))
        .route("/favicon.ico", get(page::icon))
        .route("/_page/{file}", get(page::file))
        .route(
            "/_hooks/",
            get(hooks::get_list).layer(Extension(routes::HOOKS_PARAMETERS)),
        )
        .merge(mailpit::router())
        .fallback(about::unknown)
        // The server has already read the whole body, within its own limit.
        .layer(DefaultBodyLimit::disable())
        .layer(guarded)
        .layer(CatchPanicLayer::custom(|_: Box<dyn Any + Send>| {
            panicked().into_response()
        }))
        .with_state(admin);
    // A layer of the router itself would not see which methods a path takes.
    Router::new()
        .fallback_service(router)
        .layer(axum::middleware::from_fn(about::name_methods))
}

/// An error response of the admin API: `{"error": {"message": …}}`, with a list of `problems` where there are several.
#[derive(Debug)]
pub struct AdminError {
    status: StatusCode,
    message: String,
    problems: Option<Value>,
}

/// Makes an error response.
#[must_use]
pub fn error(status: StatusCode, message: impl Into<String>) -> AdminError {
    AdminError {
        status,
        message: message.into(),
        problems: None,
    }
}

impl AdminError {
    fn bad(message: impl Into<String>) -> Self {
        error(StatusCode::BAD_REQUEST, message)
    }

    /// Renders the response body.
    #[must_use]
    pub fn body(&self) -> Bytes {
        let mut error = json!({"message": self.message});
        if let Some(problems) = &self.problems {
            error["problems"] = problems.clone();
        }
        format!("{}\n", json!({"error": error})).into()
    }
}

impl IntoResponse for AdminError {
    fn into_response(self) -> Response {
        (self.status, [("content-type", "application/json")], self.body()).into_response()
    }
}

/// Returns the error of a call that panicked.
fn panicked() -> AdminError {
    let message = "this call met a bug of ackdrop, which wrote the details to its standard error";
    error(StatusCode::INTERNAL_SERVER_ERROR, message)
}

/// Runs slow work in a thread of its own, because it would block the async runtime.
async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, AdminError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| panicked())
}

/// Makes a response from a value, as indented JSON.
fn answer<T: Serialize>(status: StatusCode, value: &T) -> Response {
    let text = serde_json::to_string_pretty(value).unwrap_or_default() + "\n";
    (status, [("content-type", "application/json")], text).into_response()
}

#[cfg(test)]
mod tests {
    use axum::body::{Body, to_bytes};
    use http::Request;
    use tower::ServiceExt as _;

    use super::*;
    use crate::ledger::{JournalLimits, Ledger};
    use crate::relay::RelaySpec;
    use crate::store::Store;

    #[tokio::test]
    async fn a_call_that_panics_gets_a_json_error() {
        let admin = AdminContext::over(Store::new(Ledger::new(JournalLimits::default())));
        // Addresses that are no object stand for a bug: the relay's address cannot be added to them.
        admin.addresses.set(json!("no object")).expect("not set yet");
        let relay = RelaySpec::parse("pay=127.0.0.1:0,http://127.0.0.1:9").expect("a relay");
        admin.relays.start(relay).await.expect("a free port");
        let request = Request::get("/_addresses").header("host", "localhost");
        let request = request.body(Body::empty()).expect("a request");
        let response = router(admin).oneshot(request).await.expect("infallible");
        assert_eq!(response.status(), StatusCode::INTERNAL_SERVER_ERROR);
        assert_eq!(response.headers()["content-type"], "application/json");
        let body = to_bytes(response.into_body(), usize::MAX).await.expect("a body");
        assert_eq!(body, panicked().body());
    }
}
