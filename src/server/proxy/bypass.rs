//! Allowed hosts that also have a mock.
//!
//! A program that was let through to a host keeps reaching it after a mock for that host is added. But a call must never reach a real service
//! by accident, so a wildcard that covers many services, such as `*.amazonaws.com`, bypasses no mock.

use super::{AllowedHost, ForwardProxy};
use crate::attempt::HttpMock;

impl ForwardProxy {
    /// Returns whether clients reach this host of a mock, and not the mock.
    pub(super) fn bypasses(&self, mock: &dyn HttpMock, host: &str) -> bool {
        let provider = mock.routing_info().name;
        let mut allowing = self.allowed.iter().filter(|allowed| allowed.allows(host));
        allowing.any(|allowed| self.is_explicit(allowed, provider))
            && self.mocks.former_names.is_added_later(provider, host)
    }

    /// Says which mocks the allowed hosts bypass, and which they cover but do not bypass.
    pub(crate) fn bypass_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for allowed in self.allowed.iter() {
            for provider in self.later_mocks_of(allowed) {
                warnings.push(if self.is_explicit(allowed, provider) {
                    format!(
                        "--allow-host {allowed} bypasses the mock `{provider}`: these calls reach the real service and are not counted"
                    )
                } else {
                    format!(
                        "--allow-host {allowed} is too broad to bypass the mock `{provider}`; to reach that service, allow its host by name"
                    )
                });
            }
        }
        warnings
    }

    fn is_explicit(&self, allowed: &AllowedHost, provider: &str) -> bool {
        let is_one_service = |domain| self.mocks.former_names.is_one_service(provider, domain);
        allowed.domain().is_none_or(is_one_service)
    }

    /// Lists the mocks that have an allowed host which was added to them later.
    fn later_mocks_of(&self, allowed: &AllowedHost) -> Vec<&'static str> {
        let former_names = &self.mocks.former_names;
        if let Some(domain) = allowed.domain() {
            let mocks = self.mocks.active();
            let covered = mocks.filter(|mock| former_names.has_later_host_below(&***mock, domain));
            return covered.map(|mock| mock.routing_info().name).collect();
        }
        let later_mock = allowed.single().and_then(|host| {
            let provider = self.mocks.by_host(host)?.routing_info().name;
            former_names.is_added_later(provider, host).then_some(provider)
        });
        later_mock.into_iter().collect()
    }
}
