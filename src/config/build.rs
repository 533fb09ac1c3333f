//! The suite's builder, made from the validated settings.

use super::{Config, HiddenText, SettingOrigin};
use crate::faults::RuleSource;
use crate::ledger;
use crate::suite::{self, Builder, ListenerKind, Suite};

impl Config {
    /// Returns a builder for a suite with this configuration.
    pub fn builder(&self) -> Builder {
        let limits = &self.limits;
        let size = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
        let mut builder = Suite::builder()
            .limits(suite::ConnectionLimits {
                connections: size(limits.connections).min(tokio::sync::Semaphore::MAX_PERMITS),
                http_body: limits.http_body,
                mail: limits.mail_size,
                idle: limits.idle_timeout,
                ..suite::ConnectionLimits::default()
            })
            .ledger(ledger::JournalLimits {
                entries: size(limits.journal_entries),
                bodies: limits.body_memory,
            })
            .arriving(limits.arriving_memory)
            .memory(limits.memory)
            .hang_cap(limits.hang_cap)
            .tunnel_delay(self.tunnel_delay)
            .browser_url(self.browser_url.clone())
            .mocks(self.mocks.clone())
            .admin(self.admin_token.as_ref().map(HiddenText::reveal), &self.admin_host)
            .deliver_hosts(&self.deliver_host)
            .smtp(self.smtp_settings.clone());
        let listeners = [
            (ListenerKind::Http, &self.http),
            (ListenerKind::Https, &self.https),
            (ListenerKind::Smtp, &self.smtp),
            (ListenerKind::Smtps, &self.smtps),
        ];
        for (kind, listen) in listeners
            .into_iter()
            .flat_map(|(kind, all)| all.iter().map(move |one| (kind, *one)))
        {
            builder = builder.listen(kind, listen);
        }
        for host in &self.allow_host {
            builder = builder.allow_host(host.clone());
        }
        for origin in &self.allow_origin {
            builder = builder.allow_origin(origin.clone());
        }
        for file in &self.provider {
            builder = builder.provider_file(file);
        }
        for spec in &self.relays {
            builder = builder.relay(spec.clone());
        }
        if let Some(file) = &self.upstream_ca {
            builder = builder.upstream_ca(file);
        }
        for given in &self.faults {
            let source = match given.source.origin {
                SettingOrigin::File => RuleSource::File,
                SettingOrigin::Environment => RuleSource::Env,
                SettingOrigin::Flag | SettingOrigin::Default => RuleSource::Flag,
            };
            builder = builder.fault(source, given.source.to_string(), &given.text);
        }
        for (position, webhook) in self.stripe_webhook.iter().enumerate() {
            builder = match self.stripe_api_versions.get(&position) {
                Some(version) => builder.stripe_webhook_with_api_version(webhook.clone(), version),
                None => builder.stripe_webhook(webhook.clone()),
            };
        }
        if let Some(seed) = &self.seed {
            builder = builder.seed(seed.path.display().to_string(), seed.objects.clone());
        }
        match &self.ca {
            Some(dir) => builder.ca(dir),
            None => builder,
        }
    }
}
