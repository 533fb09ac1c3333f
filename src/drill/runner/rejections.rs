//! The calls that never reached a mock: their host or path is unknown, or their TLS handshake failed.

use std::collections::BTreeMap;

use http::Method;
use serde::Deserialize;

use crate::client::ClientError;
use crate::drill::error::DrillError;
use crate::drill::findings::HANDSHAKE_FIX;
use crate::drill::options::DrillOptions;

/// The hosts that n8n calls by itself, for telemetry and news. A workflow behind a URL may run in an n8n, too.
const TELEMETRY_HOSTS: &str = ".n8n.io";

/// What the server has turned away, as `/_stats` counts it.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Rejections {
    refused_hosts: BTreeMap<String, u64>,
    failed_handshakes: BTreeMap<String, u64>,
    unmatched: u64,
    unmatched_last: Vec<String>,
}

impl Rejections {
    pub(crate) async fn read(options: &DrillOptions) -> Result<Self, ClientError> {
        let (_, stats) = options.client.json(Method::GET, "/_stats", None).await?;
        Ok(Self::deserialize(stats).unwrap_or_default())
    }

    /// Adds what a server counted between two resets.
    pub(crate) fn add(&mut self, more: &Self) {
        self.combine(more, u64::saturating_add);
        self.unmatched_last.extend(more.unmatched_last.last().cloned());
    }

    /// Returns what was counted after an earlier reading.
    pub(crate) fn since(mut self, before: &Self) -> Self {
        self.combine(before, u64::saturating_sub);
        self
    }

    fn combine(&mut self, other: &Self, operation: fn(u64, u64) -> u64) {
        self.unmatched = operation(self.unmatched, other.unmatched);
        for (own, others) in [
            (&mut self.refused_hosts, &other.refused_hosts),
            (&mut self.failed_handshakes, &other.failed_handshakes),
        ] {
            for (address, count) in others {
                let own = own.entry(address.clone()).or_default();
                *own = operation(*own, *count);
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.hosts().is_empty() && self.failed_handshakes(1).is_empty() && self.unmatched == 0
    }

    /// Returns the hosts that were rejected.
    pub(crate) fn hosts(&self) -> Vec<String> {
        addresses(&self.refused_hosts, 1)
    }

    /// Returns the addresses for which at least so many handshakes failed.
    pub(crate) fn failed_handshakes(&self, times: u64) -> Vec<String> {
        addresses(&self.failed_handshakes, times)
    }

    /// Returns the last unknown path, if at least so many were asked for.
    pub(crate) fn path(&self, times: u64) -> Option<String> {
        self.unmatched_last.last().filter(|_| self.unmatched >= times).cloned()
    }

    /// Adds all of it to an error.
    pub(crate) fn explain(&self, mut error: DrillError) -> DrillError {
        let (hosts, handshakes) = (self.hosts().join(", "), self.failed_handshakes(1).join(", "));
        if !handshakes.is_empty() {
            error = error.with_line(&format!(
                "Its TLS handshake with ackdrop failed, for {handshakes}. {HANDSHAKE_FIX}"
            ));
        }
        if !hosts.is_empty() {
            error = error.with_line(&format!("It called hosts that ackdrop does not mock: {hosts}."));
        }
        match self.path(1) {
            Some(path) => error.with_line(&format!("It called a path that ackdrop does not know: {path}.")),
            None => error,
        }
    }
}

/// Returns the addresses with at least this count, without a usual port, and without those that only get telemetry.
fn addresses(counts: &BTreeMap<String, u64>, times: u64) -> Vec<String> {
    let frequent = counts.iter().filter(|(_, count)| **count >= times);
    let names = frequent.map(|(host, _)| host.trim_end_matches(":443").trim_end_matches(":80").to_owned());
    names.filter(|host| !host.ends_with(TELEMETRY_HOSTS)).collect()
}
