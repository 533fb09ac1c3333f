//! `GET /metrics`: the counts of `/_stats` by scope, in the text format of Prometheus.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};

use super::query::AdminQuery;
use super::stats::TrimmedEntries;
use super::{AdminContext, AdminError};
use crate::ledger::{Counts, Fate, Outcome, ProviderCounts};
use crate::store::Scope;

pub(super) async fn get(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    let scope = params.scope()?;
    admin.pipeline.store.ledger().wait_for_pending_answers().await;
    let text = super::run_blocking(move || render(&admin, scope.as_ref())).await?;
    Ok(([("content-type", "text/plain; version=0.0.4; charset=utf-8")], text).into_response())
}

fn render(admin: &AdminContext, scope: Option<&Scope>) -> String {
    let stats = super::stats(admin, scope);
    let store = &admin.pipeline.store;
    // Prometheus sees the first increase of a counter only if it began at zero. So providers that were not called are there, too.
    let first = scope.cloned().unwrap_or_default();
    let not_called = stats.providers.iter().map(|(provider, counts)| {
        let key = (first.clone(), Arc::clone(provider));
        (key, ProviderCounts::new(counts.class))
    });
    let mut all: BTreeMap<(Scope, Arc<str>), ProviderCounts> = not_called.collect();
    for scope in scope.map_or_else(|| store.scopes(), |scope| vec![scope.clone()]) {
        let providers = store.snapshot(&scope).providers.into_iter();
        all.extend(providers.map(|(provider, counts)| ((scope.clone(), provider), counts)));
    }
    let all = || {
        let counts = all.iter();
        counts.map(|((scope, provider), counts)| (scope.as_str(), &**provider, counts))
    };

    let mut text = String::new();
    let about = "ackdrop_build_info The version of ackdrop.";
    metric(&mut text, about, ["version"], [([env!("CARGO_PKG_VERSION")], 1)]);
    let outcomes = all().flat_map(|(scope, provider, all)| {
        Outcome::ALL.map(|outcome| ([scope, provider, outcome.as_str()], all.counts.with_outcome(outcome)))
    });
    let about = "ackdrop_attempts_total Attempts, by what the provider did.";
    metric(&mut text, about, ["scope", "provider", "outcome"], outcomes);
    let fates = all().flat_map(|(scope, provider, all)| {
        Fate::ALL.map(|fate| ([scope, provider, fate.as_str()], all.counts.with_fate(fate)))
    });
    let about = "ackdrop_answers_total Attempts, by what happened to the response.";
    metric(&mut text, about, ["scope", "provider", "fate"], fates);
    let effects = all().flat_map(|(scope, provider, all)| {
        let effects = all.effects.iter();
        effects.map(move |(kind, n)| ([scope, provider, kind], *n))
    });
    let about = "ackdrop_effects_total Objects and changes that exist because of accepted attempts.";
    metric(&mut text, about, ["scope", "provider", "effect"], effects);
    let counts: [(&str, ReadCount); 3] = [
        (
            "ackdrop_duplicates_total Accepted attempts that repeat an earlier one.",
            |all| all.duplicates,
        ),
        ("ackdrop_attempts_in_flight Attempts that have no outcome yet.", |all| {
            all.in_flight
        }),
        ("ackdrop_answers_open Attempts whose response has no fate yet.", |all| {
            all.open
        }),
    ];
    for (about, count) in counts {
        let values = all().map(|(scope, provider, all)| ([scope, provider], count(&all.counts)));
        metric(&mut text, about, ["scope", "provider"], values);
    }

    let about = "ackdrop_refused_hosts_total Requests to hosts that the proxy refused.";
    let hosts = stats.refused_hosts.iter().map(|(host, n)| ([host.as_str()], *n));
    metric(&mut text, about, ["host"], hosts);
    let about = "ackdrop_refused_scopes_total Attempts refused because there were too many scopes.";
    let scopes = stats.refused_scopes.iter().map(|(scope, n)| ([scope.as_str()], *n));
    metric(&mut text, about, ["scope"], scopes);
    let about = "ackdrop_refused_connections_total Connections refused because too many were open.";
    let listeners = stats.refused_connections.iter().map(|(name, n)| ([&**name], *n));
    metric(&mut text, about, ["listener"], listeners);
    let TrimmedEntries {
        entries,
        bodies,
        headers,
    } = stats.journal_trimmed;
    let about = "ackdrop_journal_trimmed_total What the journal deleted to stay within its limits.";
    let parts = [(["entries"], entries), (["bodies"], bodies), (["headers"], headers)];
    metric(&mut text, about, ["part"], parts);
    let (faults, open, memory) = (stats.faults, admin.capacity.open(), stats.memory);
    for (about, value) in [
        ("ackdrop_faults_armed Fault rules that can still fire.", faults.armed),
        ("ackdrop_faults_fired_total How often fault rules fired.", faults.fired),
        (
            "ackdrop_unmatched_requests_total Requests that matched no provider.",
            stats.unmatched,
        ),
        ("ackdrop_open_connections Open connections, over all scopes.", open),
        ("ackdrop_memory_used_bytes What objects and keys take.", memory.used),
        (
            "ackdrop_memory_evicted_total Objects and expired keys that left to make room.",
            memory.evicted,
        ),
        (
            "ackdrop_memory_refused_total Attempts refused because nothing more could leave.",
            memory.refused,
        ),
    ] {
        metric(&mut text, about, [], [([], value)]);
    }
    text
}

/// Returns one of several counts.
type ReadCount = fn(&Counts) -> u64;

/// Writes a metric with all of its values. `about` is its name and what it means. A name that ends in `_total` is a counter's.
fn metric<'a, const N: usize>(
    text: &mut String,
    about: &str,
    labels: [&str; N],
    values: impl IntoIterator<Item = ([&'a str; N], u64)>,
) {
    let name = about.split(' ').next().unwrap_or_default();
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    // Writing to a text cannot fail.
    _ = writeln!(text, "# HELP {about}\n# TYPE {name} {kind}");
    for (label_values, value) in values {
        text.push_str(name);
        for (n, (label, value)) in labels.iter().zip(label_values).enumerate() {
            let value = value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
            _ = write!(text, "{}{label}=\"{value}\"", if n == 0 { '{' } else { ',' });
        }
        _ = writeln!(text, "{} {value}", if N == 0 { "" } else { "}" });
    }
}

#[cfg(test)]
mod tests {
    use super::metric;

    #[test]
    fn values_of_labels_are_escaped() {
        let mut text = String::new();
        metric(&mut text, "a A.", ["b", "c"], [(["1", "x\\\"\n"], 7)]);
        assert_eq!(text, "# HELP a A.\n# TYPE a gauge\na{b=\"1\",c=\"x\\\\\\\"\\n\"} 7\n");
    }
}
