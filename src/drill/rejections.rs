//! The calls that the server had no mock for.

use http::Method;
use serde_json::Value;

use super::error::DrillError;
use super::options::DrillOptions;
use crate::client::ClientError;

/// The hosts and paths that the server has rejected so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Rejections(Value);

impl Rejections {
    pub(super) async fn read(options: &DrillOptions) -> Result<Self, ClientError> {
        Ok(Self(options.client.json(Method::GET, "/_stats", None).await?.1))
    }

    /// Adds what a server counted between two resets.
    pub(super) fn add(&mut self, more: &Self) {
        let sum = |one: &Value, other: &Value| {
            Value::from(one.as_u64().unwrap_or_default() + other.as_u64().unwrap_or_default())
        };
        for (host, count) in more.0["refused_hosts"].as_object().into_iter().flatten() {
            self.0["refused_hosts"][host] = sum(&self.0["refused_hosts"][host], count);
        }
        if more.0["unmatched"].as_u64() > Some(0) {
            self.0["unmatched"] = sum(&self.0["unmatched"], &more.0["unmatched"]);
            self.0["unmatched_last"] = more.0["unmatched_last"].clone();
        }
    }

    /// Returns the hosts that were rejected since then, without those that only get telemetry.
    pub(super) fn hosts_since(&self, before: &Self) -> Vec<String> {
        let count = |stats: &Self, host: &str| stats.0["refused_hosts"][host].as_u64();
        let hosts = self.0["refused_hosts"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(host, _)| host);
        let hosts = hosts.filter(|host| count(self, host) > count(before, host));
        let names = hosts.map(|host| host.trim_end_matches(":443").trim_end_matches(":80").to_owned());
        names.filter(|host| !crate::n8n::is_own_host(host)).collect()
    }

    /// Returns the last unknown path, if one was asked for at least so often since then.
    pub(super) fn path_since(&self, before: &Self, times: u64) -> Option<String> {
        let count = |stats: &Self| stats.0["unmatched"].as_u64().unwrap_or_default();
        let last = self.0["unmatched_last"].as_array()?.last()?.as_str()?;
        (count(self) >= count(before) + times).then(|| last.to_owned())
    }

    /// Adds to an error what was rejected since then.
    pub(super) fn explain(&self, before: &Self, mut error: DrillError) -> DrillError {
        let hosts = self.hosts_since(before);
        if !hosts.is_empty() {
            error = error.with_line(&format!(
                "It called hosts that ackdrop does not mock: {}.",
                hosts.join(", ")
            ));
        }
        match self.path_since(before, 1) {
            Some(path) => error.with_line(&format!("It called a path that ackdrop does not know: {path}.")),
            None => error,
        }
    }
}
