//! `GET /_stats`: the counts.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use http::{HeaderMap, StatusCode};
use serde::{Serialize, Serializer};

use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::faults::RuleTotals;
use crate::ledger::{Counts, ProviderCounts, rfc3339};
use crate::store::{MemoryUse, Scope};

/// All counts, of one scope or of all.
#[derive(Clone, Debug, Serialize)]
pub struct StatsReport {
    /// The sum of the counts over all providers.
    pub total: Counts,
    /// The number of effects over all providers, by kind.
    pub effects: BTreeMap<Cow<'static, str>, u64>,
    /// The counts by provider. JSON has those that received something first.
    #[serde(serialize_with = "used_first")]
    pub providers: BTreeMap<Arc<str>, ProviderCounts>,
    /// The number of resets plus one.
    pub generation: u64,
    /// The time since which it counts, in RFC 3339.
    pub since: Option<String>,
    /// The number of active fault rules, and how often they fired.
    pub faults: RuleTotals,
    /// The number of requests that matched no provider.
    pub unmatched: u64,
    /// The last requests that matched no provider, oldest first.
    pub unmatched_last: Vec<String>,
    /// How often the proxy refused a host, by host and port.
    pub refused_hosts: BTreeMap<String, u64>,
    /// Connections refused because too many were open, by listener, over all scopes.
    pub refused_connections: BTreeMap<Arc<str>, u64>,
    /// Attempts refused because there were too many scopes, by the scope that they named.
    pub refused_scopes: BTreeMap<String, u64>,
    /// What the journal has deleted to stay within its limits. This changes no other count.
    pub journal_trimmed: TrimmedEntries,
    /// The memory for objects and keys, over all scopes.
    pub memory: MemoryUse,
}

/// The body of `GET /_stats`. [`StatsReport`] is released with public fields, so it can get no further one.
#[derive(Serialize)]
struct StatsResponse {
    #[serde(flatten)]
    stats: StatsReport,
    /// How often a TLS handshake failed, by the address that the client wanted to reach, over all scopes.
    failed_handshakes: BTreeMap<String, u64>,
}

/// The data that the journal has deleted to stay within its limits.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct TrimmedEntries {
    /// The number of deleted entries.
    pub entries: u64,
    /// The number of deleted bodies.
    pub bodies: u64,
    /// The number of deleted headers and envelopes of mails and deliveries.
    pub headers: u64,
}

fn used_first<S: Serializer>(providers: &BTreeMap<Arc<str>, ProviderCounts>, serializer: S) -> Result<S::Ok, S::Error> {
    let mut providers: Vec<_> = providers.iter().collect();
    providers.sort_by_key(|(_, provider)| provider.counts.received == 0);
    serializer.collect_map(providers)
}

/// Returns the counts of one scope, or of all. For an unknown scope they are all zero.
#[must_use]
pub fn stats(admin: &AdminContext, scope: Option<&Scope>) -> StatsReport {
    let store = &admin.pipeline.store;
    let snapshot = scope.map_or_else(|| store.total(), |scope| store.snapshot(scope));
    let mut providers = snapshot.providers;
    for info in admin.providers() {
        providers
            .entry(info.name.into())
            .or_insert_with(|| ProviderCounts::new(info.class));
    }
    let mut total = Counts::default();
    let mut effects: BTreeMap<Cow<'static, str>, u64> = BTreeMap::new();
    for summary in providers.values() {
        total.add(&summary.counts);
        for (kind, n) in &summary.effects {
            *effects.entry(kind.clone()).or_default() += n;
        }
    }
    let name = scope.map(Scope::as_str);
    let (entries, bodies, headers) = store.ledger().trimmed();
    StatsReport {
        generation: snapshot.generation,
        since: rfc3339(Some(snapshot.since)),
        providers,
        total,
        effects,
        faults: admin.pipeline.rules.totals(name),
        unmatched: admin.unmatched_requests.count(name),
        unmatched_last: admin.unmatched_requests.last(name),
        refused_hosts: admin.unmatched_requests.refused_hosts(name),
        refused_connections: admin.capacity.refused(),
        refused_scopes: store.refused_scopes(scope),
        journal_trimmed: TrimmedEntries {
            entries,
            bodies,
            headers,
        },
        memory: store.memory(),
    }
}

pub(super) async fn get(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    headers: HeaderMap,
) -> Result<Response, AdminError> {
    admin.pipeline.store.ledger().wait_for_pending_answers().await;
    let mut stats = stats(&admin, params.scope()?.as_ref());
    if !admin.guard.is_own_host(&headers) {
        // A path or a query may hold a message or a secret.
        stats
            .unmatched_last
            .fill("(hidden under this host name; see --admin-host)".to_owned());
    }
    let failed_handshakes = admin.capacity.failed_handshakes().all().clone();
    Ok(super::answer(
        StatusCode::OK,
        &StatsResponse {
            stats,
            failed_handshakes,
        },
    ))
}
