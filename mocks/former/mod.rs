//! What release d63206b did with a request: the names that it counted it under, and whether it mocked the host at all.
//!
//! `table` has that release's hosts and routes, and never changes. So a new route, host or mock needs no line here.
//!
//! Rules, assertions and the filters of `/_events` select a request by its present and its former names. `/_stats`,
//! `/metrics`, the journal and drills show only the present ones, so nothing is counted twice. Examples, as provider,
//! operation and effect:
//!
//! - Slack's `chat.postEphemeral` was `slack`, `others`, `request`.
//! - A new HubSpot deal was `hubspot`, `post`, `request`.
//! - An insert at `abc.supabase.co` was, with `--stand-in`, `abc-supabase-co`, `post` and one `request` for all its
//!   rows.
//!
//! A name that both releases have selects the requests of both. A read by POST that counted as a write keeps its former
//! effect for assertions, so Gemini's `countTokens` adds to `completion`. An order at `paypal` that is paid at once
//! adds to `order`. A request that the mock now rejects is `refused` under both names.

mod pattern;
mod table;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, PoisonError};

use foldhash::{HashMap, HashSet};
use http::Method;

use crate::attempt::{HttpMock, METHOD_OPERATIONS, Operation, OperationKind, method_operation};
use crate::ledger::FormerName;
use table::{RELEASED, ReleasedMock};

/// The most hosts that get a former name: as many as the catch-all served. Their names are kept for good.
const MAX_HOSTS: usize = 1_000;

/// The former names of the mocks' requests.
#[derive(Debug)]
pub(crate) struct FormerNames {
    /// All HTTP mocks by name, except those of the catch-all.
    mocks: HashMap<&'static str, MockHistory>,
    has_catch_all: bool,
    host_names: Mutex<HashSet<&'static str>>,
}

/// How a mock differs from the one in the release.
#[derive(Clone, Copy, Debug)]
enum MockHistory {
    /// It has no former names: it is a user's own, or it never counted a request that it had no route for.
    Unchanged,
    /// It may have more routes and hosts now.
    Extended(&'static ReleasedMock),
    /// The release did not have it.
    Added(&'static [&'static str]),
}

/// A request to a mock, as far as its head tells.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RoutedRequest<'r> {
    pub(crate) provider: &'static str,
    pub(crate) operation: &'static Operation,
    /// The mocked host, in lower case. None if the mock was reached by its path.
    pub(crate) host: Option<&'r str>,
    pub(crate) method: &'r Method,
    pub(crate) path: &'r str,
}

impl FormerNames {
    /// Takes the HTTP mocks, of which the first `user_files` are the user's own.
    pub(super) fn new(mocks: &[Arc<dyn HttpMock>], user_files: usize, has_catch_all: bool) -> Self {
        let history = |(index, mock): (usize, &Arc<dyn HttpMock>)| {
            let info = mock.routing_info();
            let history = match RELEASED.iter().find(|released| released.name == info.name) {
                _ if index < user_files || table::UNCHANGED.contains(&info.name) => MockHistory::Unchanged,
                Some(released) => MockHistory::Extended(released),
                None => MockHistory::Added(info.hosts),
            };
            (info.name, history)
        };
        Self {
            mocks: mocks.iter().enumerate().map(history).collect(),
            has_catch_all,
            host_names: Mutex::default(),
        }
    }

    /// Returns whether some requests to this provider have a former name.
    pub(crate) fn may_exist_for(&self, provider: &str) -> bool {
        !matches!(self.mocks.get(provider), Some(MockHistory::Unchanged))
    }

    /// Returns the names that the release gave a request, if it counted the request and did so under other names.
    pub(crate) fn find(&self, request: &RoutedRequest<'_>) -> Option<FormerName> {
        let later_host = request.host.filter(|host| self.is_added_later(request.provider, host));
        let former = match (self.mocks.get(request.provider), later_host) {
            (_, Some(host)) => without_route(self.catch_all_name(request.provider, host)?, request),
            (Some(MockHistory::Extended(released)), None) => {
                by_route(released, request).unwrap_or_else(|| without_route(released.name, request))
            }
            (Some(MockHistory::Unchanged | MockHistory::Added(_)), None) => return None,
            // The catch-all.
            (None, None) => without_route(request.provider, request),
        };
        let is_same = former.is(Some(request.provider), Some(request.operation.name)) && former.effect.is_none();
        (!is_same).then_some(former)
    }

    /// Returns whether this provider is built in, and the release did not mock this host of it.
    pub(crate) fn is_added_later(&self, provider: &str, host: &str) -> bool {
        match self.mocks.get(provider) {
            Some(MockHistory::Added(_)) => true,
            Some(MockHistory::Extended(released)) => !released.hosts.iter().any(|own| pattern::is_host(own, host)),
            Some(MockHistory::Unchanged) | None => false,
        }
    }

    /// Returns whether `*.DOMAIN` stands for the hosts of one service, and not for many that happen to include a mocked one.
    pub(crate) fn is_one_service(&self, provider: &str, domain: &str) -> bool {
        let is_own_wildcard = |host: &&str| host.strip_prefix("*.") == Some(domain);
        if matches!(self.mocks.get(provider), Some(MockHistory::Added(hosts)) if hosts.iter().any(is_own_wildcard)) {
            return true;
        }
        let mut released_hosts = RELEASED.iter().flat_map(|released| released.hosts);
        domain.contains('.') && !released_hosts.any(|host| pattern::is_below(host, domain))
    }

    /// Returns whether a provider has a host below a domain that the release did not mock.
    pub(crate) fn has_later_host_below(&self, mock: &dyn HttpMock, domain: &str) -> bool {
        let info = mock.routing_info();
        let mut hosts = info.hosts.iter();
        hosts.any(|host| pattern::is_below(host, domain) && self.is_added_later(info.name, host))
    }

    /// Returns the name that the catch-all gave a host. Without the catch-all, the release rejected the host.
    fn catch_all_name(&self, provider: &str, host: &str) -> Option<&'static str> {
        if !self.has_catch_all {
            return None;
        }
        let mut name = host.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        while name != provider && self.mocks.contains_key(name.as_str()) {
            name.push_str("-host");
        }
        let mut names = self.host_names.lock().unwrap_or_else(PoisonError::into_inner);
        if !names.contains(name.as_str()) && names.len() < MAX_HOSTS {
            names.insert(name.clone().leak());
        }
        names.get(name.as_str()).copied()
    }
}

fn by_route(released: &ReleasedMock, request: &RoutedRequest<'_>) -> Option<FormerName> {
    let path = request.path.strip_suffix('/').unwrap_or(request.path);
    let route = released.routes.iter().find(|route| {
        (route.method == "ANY" || route.method == request.method.as_str()) && pattern::is_path(route.path, path)
    })?;
    Some(FormerName {
        provider: released.name,
        operation: route.operation,
        effect: route.effect,
    })
}

/// Returns the names of a request that had no route: its method, and for a write the effect `request`.
fn without_route(provider: &'static str, request: &RoutedRequest<'_>) -> FormerName {
    let operation = method_operation(request.method);
    // One that still has no route is counted as it was, and a request for an OAuth token was always a read.
    let is_for_token = request.operation.kind == OperationKind::Read && request.path.ends_with("/token");
    let keeps_effects = METHOD_OPERATIONS.contains(request.operation) || is_for_token;
    FormerName {
        provider,
        operation: operation.name,
        effect: operation.effects.first().copied().filter(|_| !keeps_effects),
    }
}
