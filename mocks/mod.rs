//! The providers. Each one describes itself, identifies its requests and handles them. No provider knows another; the model
//! providers share `scripted`.

mod anthropic;
mod browser_url;
pub mod described;
mod former;
mod gemini;
pub mod google;
mod hosts;
pub mod mailpit;
pub mod openai;
pub mod orders;
mod scripted;
pub mod smtp;
pub mod stripe;
pub mod webhook;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::attempt::{HttpMock, Outbox as _, Provider as _, ProviderInfo, ProviderSetting, ProviderSettings};
use crate::client::ToolArguments;
use crate::deliver::AllowedHosts;
use crate::ledger::{JournalLimits, Ledger};
use crate::net::http::cors::AllowedOrigins;
pub(crate) use browser_url::BrowserUrl;
use described::{DescribedProvider, Description, StandIns};
use former::FormerNames;
pub(crate) use former::RoutedRequest;
use hosts::HostIndex;
use scripted::AnyHostModels;

/// The settings of the providers.
#[derive(Clone, Debug, Default)]
pub struct MockSettings {
    /// The settings that the providers declare.
    pub declared: ProviderSettings,
    /// The hosts to which Stripe's webhooks may be sent.
    pub webhook_hosts: AllowedHosts,
    /// The descriptions in the user's provider files.
    pub files: Vec<Arc<Description>>,
    /// Whether hosts that no provider plays get a stand-in.
    pub stand_in: bool,
}

impl MockSettings {
    /// Returns the arguments that the scripted model makes up outside a drill.
    pub(crate) fn tool_arguments(&self) -> ToolArguments {
        match self.declared.switch(scripted::OPTIONAL_ARGUMENTS.name) {
            true => ToolArguments::All,
            false => ToolArguments::Required,
        }
    }
}

/// Lists the settings that the providers declare.
#[must_use]
pub fn settings() -> Vec<&'static ProviderSetting> {
    let ledger = Ledger::new(JournalLimits::default());
    let providers = code_providers(&ledger, &MockSettings::default());
    providers.iter().flat_map(|mock| mock.info().settings).collect()
}

/// Creates the HTTP providers that are code. A new one needs one line here.
fn code_providers(ledger: &Ledger, settings: &MockSettings) -> Vec<Arc<dyn HttpMock>> {
    vec![
        Arc::new(stripe::Stripe::new(&settings.declared, settings.webhook_hosts.clone())),
        Arc::new(orders::OrderApi::new(&settings.declared)),
        Arc::new(webhook::WebhookTarget::new(ledger.clone())),
        Arc::new(google::Google::new(ledger.clone())),
        Arc::new(openai::OpenAi),
        Arc::new(mailpit::SendApi::new(ledger.clone())),
    ]
}

/// Creates the providers that a user's file of the same name replaces.
fn replaceable_providers(ledger: &Ledger) -> impl Iterator<Item = Arc<dyn HttpMock>> {
    let files = DescribedProvider::all_built_in(ledger).map(|mock| Arc::new(mock) as Arc<dyn HttpMock>);
    let code: [Arc<dyn HttpMock>; 2] = [Arc::new(anthropic::Anthropic), Arc::new(gemini::Gemini)];
    files.chain(code)
}

/// All providers. Clones share them.
#[derive(Clone, Debug)]
pub struct Mocks {
    /// The HTTP providers.
    pub http: Arc<[Arc<dyn HttpMock>]>,
    /// The hosts that they play, each with the index of its provider.
    hosts: Arc<HostIndex>,
    /// Whether a relay has taken the name of the HTTP provider with this index, which then serves nothing.
    replaced: Arc<[AtomicBool]>,
    /// What an earlier release called their requests, and which of their hosts it did not mock.
    pub(crate) former_names: Arc<FormerNames>,
    /// The stand-ins for all other hosts, if they are wanted.
    pub stand_ins: Option<StandIns>,
    /// The scripted model at those hosts.
    any_host_models: AnyHostModels,
    /// The mail sink.
    pub smtp: Arc<smtp::MailSink>,
    /// The Stripe provider, for what the admin API asks of it.
    pub(crate) stripe: Arc<stripe::Stripe>,
    /// The sender of Stripe's webhooks.
    pub stripe_webhooks: Arc<stripe::StripeWebhooks>,
    /// The origins whose pages may call them from a browser.
    pub(crate) origins: AllowedOrigins,
    /// Where their links lead a browser.
    pub(crate) browser_url: BrowserUrl,
    /// How far away their hosts seem to a client of the proxy: the pause before the TLS handshake in a tunnel.
    pub(crate) tunnel_delay: Duration,
}

impl Mocks {
    /// Creates all providers.
    #[must_use]
    pub fn new(ledger: &Ledger, settings: &MockSettings) -> Self {
        let mock_of = |description: &Arc<Description>| {
            Arc::new(DescribedProvider::new(Arc::clone(description), ledger.clone())) as Arc<dyn HttpMock>
        };
        // The user's own file for a service takes the place of the one that is built in.
        let is_replaced =
            |one: &Arc<dyn HttpMock>| settings.files.iter().any(|file| file.name() == one.routing_info().name);
        let http = settings
            .files
            .iter()
            .map(mock_of)
            .chain(code_providers(ledger, settings));
        let http: Vec<_> = http
            .chain(replaceable_providers(ledger).filter(|one| !is_replaced(one)))
            .collect();
        Self {
            hosts: Arc::new(HostIndex::new(http.iter().map(|mock| mock.routing_info().hosts))),
            replaced: http.iter().map(|_| AtomicBool::new(false)).collect(),
            former_names: Arc::new(FormerNames::new(&http, settings.files.len(), settings.stand_in)),
            http: http.into(),
            stand_ins: settings.stand_in.then(|| StandIns::new(ledger.clone())),
            any_host_models: AnyHostModels::default(),
            smtp: Arc::new(smtp::MailSink::new(ledger.clone())),
            stripe: Arc::new(stripe::Stripe::new(&settings.declared, settings.webhook_hosts.clone())),
            stripe_webhooks: Arc::default(),
            origins: AllowedOrigins::default(),
            browser_url: BrowserUrl::default(),
            tunnel_delay: Duration::ZERO,
        }
    }

    /// Turns off the HTTP provider of this name, because a relay has taken the name.
    pub(crate) fn replace(&self, name: &str) {
        if let Some(index) = self.http.iter().position(|mock| mock.routing_info().name == name) {
            self.replaced[index].store(true, Ordering::Relaxed);
        }
    }

    /// Returns whether a relay has taken this provider's name.
    pub(crate) fn is_replaced(&self, mock: &Arc<dyn HttpMock>) -> bool {
        let mut all = self.http.iter().zip(self.replaced.iter());
        all.any(|(own, replaced)| replaced.load(Ordering::Relaxed) && Arc::ptr_eq(own, mock))
    }

    /// Iterates over the HTTP providers that no relay has replaced.
    pub(crate) fn active(&self) -> impl Iterator<Item = &Arc<dyn HttpMock>> {
        let all = self.http.iter().zip(self.replaced.iter());
        all.filter_map(|(mock, replaced)| (!replaced.load(Ordering::Relaxed)).then_some(mock))
    }

    /// Returns the description of each provider. Stand-ins are among them as soon as a client has named their host.
    #[must_use]
    pub fn info(&self) -> Vec<&'static ProviderInfo> {
        self.list(<dyn HttpMock>::info)
    }

    /// Returns the [routing part](HttpMock::routing_info) of the same descriptions.
    pub(crate) fn routing_info(&self) -> Vec<&'static ProviderInfo> {
        self.list(<dyn HttpMock>::routing_info)
    }

    fn list(&self, info: fn(&dyn HttpMock) -> &'static ProviderInfo) -> Vec<&'static ProviderInfo> {
        let http = self.active().map(|mock| info(&**mock));
        let stand_ins = self.stand_ins.iter().flat_map(StandIns::info);
        let stand_ins = stand_ins.map(|info| self.any_host_models.info(info));
        http.chain([self.smtp.info(), self.stripe_webhooks.info()])
            .chain(stand_ins)
            .collect()
    }

    /// Lists the names that no provider file may have: those of the providers that no file replaces, and the first words of their paths.
    #[must_use]
    pub fn code_names(&self) -> Vec<String> {
        let ledger = Ledger::new(JournalLimits::default());
        let replaceable: Vec<_> = replaceable_providers(&ledger)
            .map(|one| one.routing_info().name)
            .collect();
        let code = self
            .routing_info()
            .into_iter()
            .filter(|info| !replaceable.contains(&info.name));
        let names = |info: &'static ProviderInfo| {
            let paths = info.paths.iter().filter_map(|path| path.split('/').nth(1));
            paths.chain([info.name]).map(str::to_owned)
        };
        code.flat_map(names).collect()
    }

    /// Lists the paths below which the suite's own listeners serve providers.
    #[must_use]
    pub fn paths(&self) -> Vec<String> {
        let paths = |info: &'static ProviderInfo| match info.paths {
            [] => vec![format!("/{}", info.name)],
            paths => paths.iter().map(|path| (*path).to_owned()).collect(),
        };
        self.active().flat_map(|mock| paths(mock.routing_info())).collect()
    }

    /// Finds the provider that plays a host.
    #[must_use]
    pub fn by_host(&self, host: &str) -> Option<&Arc<dyn HttpMock>> {
        let is_active = |index: usize| !self.replaced[index].load(Ordering::Relaxed);
        Some(&self.http[self.hosts.first(host, is_active)?])
    }

    /// Returns the stand-in for a host that no provider plays; none if stand-ins are not wanted or not for this host. Its name differs from
    /// those of all other providers, relays included.
    #[must_use]
    pub fn stand_in(&self, host: &str, is_relay: impl Fn(&str) -> bool) -> Option<Arc<dyn HttpMock>> {
        let own = [self.smtp.info(), self.stripe_webhooks.info()];
        let own = self.http.iter().map(|mock| mock.routing_info()).chain(own);
        let is_taken = |name: &str| is_relay(name) || own.clone().any(|info| info.name == name);
        let catch_all = self.stand_ins.as_ref()?.by_host(host, is_taken)?;
        Some(self.any_host_models.add_to(catch_all))
    }

    /// Finds the provider that the suite's own listeners serve at a path. Returns it with the beginning of the path that the provider does
    /// not see: `/NAME`, or nothing if it has paths of its own.
    #[must_use]
    pub fn by_path<'p>(&self, path: &'p str) -> Option<(&Arc<dyn HttpMock>, &'p str)> {
        self.active().find_map(|mock| match mock.routing_info() {
            info if info.paths.is_empty() => {
                let end = info.name.len() + 1;
                let is_named =
                    path.get(1..end) == Some(info.name) && matches!(path.as_bytes().get(end), None | Some(b'/'));
                is_named.then(|| (mock, &path[..end]))
            }
            info => info.paths.iter().any(|root| is_below(path, root)).then_some((mock, "")),
        })
    }
}

fn is_below(path: &str, root: &str) -> bool {
    path.strip_prefix(root)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_file_replaces_the_model_provider_of_its_name() {
        let ledger = Ledger::new(JournalLimits::default());
        let taken = Mocks::new(&ledger, &MockSettings::default()).code_names();
        for (name, host) in [
            ("anthropic", "api.anthropic.com"),
            ("gemini", "generativelanguage.googleapis.com"),
        ] {
            assert!(!taken.contains(&name.to_owned()));
            let file = Description::parse(&format!("name = \"{name}\"\nhosts = [\"llm.example.com\"]")).unwrap();
            let settings = MockSettings {
                files: vec![Arc::new(file)],
                ..MockSettings::default()
            };
            let mocks = Mocks::new(&ledger, &settings);
            assert_eq!(mocks.info().iter().filter(|info| info.name == name).count(), 1);
            assert_eq!(mocks.by_host("llm.example.com").unwrap().info().name, name);
            assert!(mocks.by_host(host).is_none());
        }
    }
}
