//! The table of settings, and the code that writes a setting's values into the configuration.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use super::addresses::UsedAddresses;
use super::value::{boolean, count, duration, mechanism, size};
use super::{
    AllowedHost, AllowedOrigin, AuthMechanism, Config, ConfigProblem, HiddenText, ListenAddress, LogFormat, RawValue,
    SeedFile, StripeWebhook,
};
use crate::attempt::{ProviderSetting, ProviderSettingKind};
use crate::mocks;
use crate::mocks::BrowserUrl;
use crate::relay::RelaySpec;

/// The description of one setting; flag, variable, file key, default and help follow from it.
#[derive(Debug)]
pub struct Setting {
    /// The key in the file, such as `smtp_auth`; `--smtp-auth` and `ACKDROP_SMTP_AUTH` follow from it.
    pub name: &'static str,
    /// The heading in `--help`.
    pub group: &'static str,
    /// The placeholder for the value in `--help`.
    pub value_name: &'static str,
    /// The default value; empty if there is none.
    pub default: &'static str,
    /// The sentence in `--help`, written for newcomers.
    pub help: &'static str,
    pub(super) kind: SettingKind,
}

type SettingField<T> = fn(&mut Config) -> &mut T;

/// The type of a setting's values, with the field of [`Config`] that gets them.
#[derive(Debug)]
pub(super) enum SettingKind {
    Listeners(SettingField<Vec<ListenAddress>>),
    Faults(SettingField<Vec<RawValue>>),
    Relays(SettingField<Vec<RelaySpec>>),
    Mechanisms(SettingField<Arc<[AuthMechanism]>>),
    HostNames(SettingField<Vec<String>>),
    Webhooks(SettingField<Vec<StripeWebhook>>),
    ProxyHosts(SettingField<Vec<AllowedHost>>),
    Origins(SettingField<Vec<AllowedOrigin>>),
    BrowserUrl(SettingField<BrowserUrl>),
    Path(SettingField<Option<PathBuf>>),
    Paths(SettingField<Vec<PathBuf>>),
    Seed(SettingField<Option<SeedFile>>),
    Secret(SettingField<Option<HiddenText>>),
    Log(SettingField<LogFormat>),
    Switch(SettingField<bool>),
    Count {
        least: u64,
        field: SettingField<u64>,
    },
    Size {
        least: u64,
        field: SettingField<u64>,
    },
    /// A duration above zero.
    Time(SettingField<Duration>),
    /// A duration that may be zero.
    Delay(SettingField<Duration>),
    /// A setting that a provider declares.
    Provider(&'static ProviderSetting),
}

/// All settings, in the order of `--help`: the suite's own, then those that the providers declare.
pub static SETTINGS: LazyLock<Vec<Setting>> = LazyLock::new(|| {
    let declared = mocks::settings().into_iter().map(|setting| {
        let (value_name, default) = match setting.kind {
            ProviderSettingKind::Switch => ("BOOL", "false"),
            ProviderSettingKind::Time => ("TIME", "0s"),
        };
        row(
            setting.name,
            PROVIDERS,
            value_name,
            default,
            setting.help,
            SettingKind::Provider(setting),
        )
    });
    own_settings().into_iter().chain(declared).collect()
});

#[rustfmt::skip]
fn own_settings() -> Vec<Setting> { vec![
    row("http", LISTENERS, "ADDR", "127.0.0.1:8080", "Listen for HTTP: the mocks, the web UI, and the admin API under /_… Repeatable; `off` turns it off, port 0 takes a free one", SettingKind::Listeners(|c| &mut c.http)),
    row("https", LISTENERS, "ADDR", "127.0.0.1:8443", "Listen for HTTPS: the same, with a certificate for any name from ackdrop's own CA", SettingKind::Listeners(|c| &mut c.https)),
    row("smtp", LISTENERS, "ADDR", "127.0.0.1:1025", "Listen for SMTP: a sink that accepts every email", SettingKind::Listeners(|c| &mut c.smtp)),
    row("smtps", LISTENERS, "ADDR", "127.0.0.1:1465", "Listen for SMTP inside TLS", SettingKind::Listeners(|c| &mut c.smtps)),
    row("relay", LISTENERS, "RELAY", "", "Relay to a real provider, counted and with faults: name=LISTEN,UPSTREAM[;option=value]…, as in pay=127.0.0.1:9000,https://api.example.com. Repeatable", SettingKind::Relays(|c| &mut c.relays)),
    row("upstream_ca", LISTENERS, "FILE", "", "Let relays trust the certificates of this PEM file too, beside the public authorities", SettingKind::Path(|c| &mut c.upstream_ca)),
    row("allow_host", GENERAL, "HOST", "", "Let clients of the forward proxy through to this host (a name, an address, or *.example.com); any other host that is not mocked is rejected. Repeatable", SettingKind::ProxyHosts(|c| &mut c.allow_host)),
    row("tunnel_delay", GENERAL, "TIME", "50ms", "Pause so long before the TLS handshake in a tunnel of the forward proxy, as a distant host would; Node drops a connection whose server replies at once", SettingKind::Delay(|c| &mut c.tunnel_delay)),
    row("allow_origin", GENERAL, "ORIGIN", "", "Let pages of this origin (such as http://web:3000, or * for all) call the mocks from a browser, besides those on localhost; the admin API stays closed to them. Repeatable", SettingKind::Origins(|c| &mut c.allow_origin)),
    row("browser_url", GENERAL, "URL", "", "Begin the links for a browser, such as a Checkout Session's, with this address. Set it if a browser reaches ackdrop under another name or port than the application does, as with Docker", SettingKind::BrowserUrl(|c| &mut c.browser_url)),
    row("provider", GENERAL, "FILE", "", "Mock the provider that this TOML file describes, at its hosts and under /NAME/… Repeatable", SettingKind::Paths(|c| &mut c.provider)),
    row("stand_in", GENERAL, "BOOL", "false", "Turn on the catch-all mock for all other hosts of the forward proxy: respond with {} and status 200, and count each write under the host's name, such as api-example-com", SettingKind::Switch(|c| &mut c.mocks.stand_in)),
    row("fault", GENERAL, "RULE", "", "Add a fault rule, as JSON or as 'drop-after-commit; how=reset; on=1'. Repeatable; the rules of the file, the flags and the environment all apply, in this order", SettingKind::Faults(|c| &mut c.faults)),
    row("seed", GENERAL, "FILE", "", "Let every scope begin with the objects of this TOML or JSON file, such as a customer cus_123; a reset restores them", SettingKind::Seed(|c| &mut c.seed)),
    row("config", GENERAL, "FILE", "", "Read settings from this TOML file; its keys are these flags' names with _ for -", SettingKind::Path(|c| &mut c.config)),
    row("ca", GENERAL, "DIR", "", "Keep the certificate authority in this folder, as ca.pem and ca.key; without it a new one is made at each start", SettingKind::Path(|c| &mut c.ca)),
    row("log", GENERAL, "FORM", "text", "Log to standard error as text, json or off", SettingKind::Log(|c| &mut c.log)),
    row("smtp_auth", PROVIDERS, "LIST", "plain,login", "Offer these logins, any password is right: plain, login, cram-md5, xoauth2; `off` offers none", SettingKind::Mechanisms(|c| &mut c.smtp_settings.mechanisms)),
    row("smtp_starttls", PROVIDERS, "BOOL", "false", "Offer STARTTLS on the SMTP listener", SettingKind::Switch(|c| &mut c.smtp_settings.starttls)),
    row("stripe_webhook", PROVIDERS, "URL", "", "Deliver Stripe's events here, in every scope: URL[;secret=whsec_…][;events=charge.succeeded,…][;api_version=2026-05-27.dahlia]. Repeatable; without a secret, one is generated and printed", SettingKind::Webhooks(|c| &mut c.stripe_webhook)),
    row("admin_token", ADMIN, "TOKEN", "", "Ask for this token, as `Authorization: Bearer …`, on every admin call", SettingKind::Secret(|c| &mut c.admin_token)),
    row("admin_host", ADMIN, "HOST", "", "Serve the whole admin API under this host name too, besides IPs, localhost and local names; counts are served under any name. Repeatable", SettingKind::HostNames(|c| &mut c.admin_host)),
    row("deliver_host", ADMIN, "HOST", "", "Let deliveries go to this host too, by name or address, besides loopback and private addresses. Repeatable", SettingKind::HostNames(|c| &mut c.deliver_host)),
    row("memory", LIMITS, "SIZE", "", "Stay below this much memory: when it is nearly full, the oldest objects, expired keys, emails and attempts are evicted, counts never. By default half of the machine's memory, or three quarters of the container's", SettingKind::Size { least: 64 << 20, field: |c| &mut c.limits.memory }),
    row("journal_entries", LIMITS, "COUNT", "100000", "Keep this many attempts in the journal; the counts stay exact", SettingKind::Count { least: 0, field: |c| &mut c.limits.journal_entries }),
    row("body_memory", LIMITS, "SIZE", "256MiB", "Keep this much of what came in and went out: bodies, headers, emails, deliveries; the oldest are evicted first, counts never", SettingKind::Size { least: 0, field: |c| &mut c.limits.body_memory }),
    row("arriving_memory", LIMITS, "SIZE", "256MiB", "Hold this much of bodies that are still arriving; past it 503 or 452", SettingKind::Size { least: 1, field: |c| &mut c.limits.arriving_memory }),
    row("http_body", LIMITS, "SIZE", "10MiB", "Accept HTTP bodies up to this size; past it 413", SettingKind::Size { least: 1, field: |c| &mut c.limits.http_body }),
    row("mail_size", LIMITS, "SIZE", "50MiB", "Accept emails up to this size; past it 552", SettingKind::Size { least: 1, field: |c| &mut c.limits.mail_size }),
    row("connections", LIMITS, "COUNT", "10000", "Keep this many connections open at once; past it 503 or 421, and the admin API alone is served", SettingKind::Count { least: 1, field: |c| &mut c.limits.connections }),
    row("idle_timeout", LIMITS, "TIME", "5m", "Close a connection that is silent for so long", SettingKind::Time(|c| &mut c.limits.idle_timeout)),
    row("hang_cap", LIMITS, "TIME", "30m", "End a hang or a hold after so long", SettingKind::Time(|c| &mut c.limits.hang_cap)),
] }

const LISTENERS: &str = "Listeners";
const GENERAL: &str = "General";
const PROVIDERS: &str = "Providers";
const ADMIN: &str = "Admin";
const LIMITS: &str = "Limits";

fn row(
    name: &'static str,
    group: &'static str,
    value_name: &'static str,
    default: &'static str,
    help: &'static str,
    kind: SettingKind,
) -> Setting {
    Setting {
        name,
        group,
        value_name,
        default,
        help,
        kind,
    }
}

impl Setting {
    /// Returns whether the setting can have several values.
    #[must_use]
    pub fn many(&self) -> bool {
        matches!(
            self.kind,
            SettingKind::Listeners(_)
                | SettingKind::Faults(_)
                | SettingKind::Relays(_)
                | SettingKind::Mechanisms(_)
                | SettingKind::HostNames(_)
                | SettingKind::ProxyHosts(_)
                | SettingKind::Origins(_)
                | SettingKind::Paths(_)
                | SettingKind::Webhooks(_)
        )
    }

    /// Returns whether `a,b` means two values. Other settings have commas inside a value.
    #[must_use]
    pub(super) fn splits_at_commas(&self) -> bool {
        matches!(
            self.kind,
            SettingKind::Listeners(_)
                | SettingKind::HostNames(_)
                | SettingKind::ProxyHosts(_)
                | SettingKind::Origins(_)
        )
    }

    /// Returns whether the flag without a value means `true`.
    #[must_use]
    pub fn is_switch(&self) -> bool {
        match self.kind {
            SettingKind::Switch(_) => true,
            SettingKind::Provider(setting) => setting.kind == ProviderSettingKind::Switch,
            _ => false,
        }
    }

    /// Returns whether the values of all sources apply together. For other settings only the source that wins applies.
    pub(super) fn merges_sources(&self) -> bool {
        matches!(self.kind, SettingKind::Faults(_))
    }
}

impl SettingKind {
    /// Writes the values into their field of `config`, or adds what is wrong with them to `problems`.
    pub(super) fn apply(
        &self,
        config: &mut Config,
        values: &[RawValue],
        taken: &mut UsedAddresses,
        problems: &mut Vec<ConfigProblem>,
    ) {
        match self {
            Self::Listeners(field) => {
                for (listen, source) in each(values, problems, ListenAddress::parse) {
                    match taken.claim(listen, source) {
                        Ok(()) => field(config).push(listen),
                        Err(problem) => problems.push(problem),
                    }
                }
            }
            Self::Relays(field) => {
                for (spec, source) in each(values, problems, |text| {
                    RelaySpec::parse(text).map_err(|e| e.to_string())
                }) {
                    let named = field(config).iter().any(|other| other.name == spec.name);
                    let twice = named.then(|| {
                        ConfigProblem::new(source.clone(), format!("there is a relay `{}` already", spec.name))
                    });
                    match twice.map_or_else(|| taken.claim(spec.listen, source), Err) {
                        Ok(()) => field(config).push(spec),
                        Err(problem) => problems.push(problem),
                    }
                }
            }
            Self::Faults(field) => {
                field(config).extend_from_slice(values);
                // An invalid rule is reported when the suite starts.
                let warning = |value: &RawValue| {
                    let warning = crate::faults::read_text(&value.text).ok()?.warning?;
                    Some(format!("{}: {warning}", value.source))
                };
                config.warnings.extend(values.iter().filter_map(warning));
            }
            Self::Mechanisms(field) => {
                let names = split_lists(values);
                let mut chosen = Vec::new();
                for (mechanism, _) in each(&names, problems, mechanism) {
                    if !chosen.contains(&mechanism) {
                        chosen.push(mechanism);
                    }
                }
                *field(config) = chosen.into();
            }
            Self::HostNames(field) => {
                let named = each(values, problems, host_name);
                field(config).extend(named.into_iter().map(|(name, _)| name));
            }
            Self::Webhooks(field) => {
                for ((webhook, version), _) in each(values, problems, StripeWebhook::parse_with_api_version) {
                    let position = field(config).len();
                    config
                        .stripe_api_versions
                        .extend(version.map(|version| (position, version)));
                    field(config).push(webhook);
                }
            }
            Self::ProxyHosts(field) => {
                let allowed = each(values, problems, str::parse);
                field(config).extend(allowed.into_iter().map(|(host, _)| host));
            }
            Self::Origins(field) => {
                let allowed = each(values, problems, str::parse);
                field(config).extend(allowed.into_iter().map(|(origin, _)| origin));
            }
            Self::Paths(field) => {
                let paths = each(values, problems, |text| not_empty(text).map(PathBuf::from));
                field(config).extend(paths.into_iter().map(|(path, _)| path));
            }
            Self::Path(field) => one(values, problems, field(config), |text| {
                not_empty(text).map(|text| Some(PathBuf::from(text)))
            }),
            Self::Seed(field) => {
                let mut read = None;
                one(values, problems, &mut read, |text| {
                    SeedFile::read(not_empty(text)?).map(Some)
                });
                if let Some((seed, warnings)) = read {
                    *field(config) = Some(seed);
                    config.warnings.extend(warnings);
                }
            }
            Self::Secret(field) => one(values, problems, field(config), |text| {
                not_empty(text).map(|text| Some(HiddenText::new(text.to_owned())))
            }),
            Self::BrowserUrl(field) => one(values, problems, field(config), BrowserUrl::parse),
            Self::Log(field) => one(values, problems, field(config), LogFormat::parse),
            Self::Switch(field) => one(values, problems, field(config), boolean),
            Self::Count { least, field } => {
                one(values, problems, field(config), |text| at_least(*least, count(text)?));
            }
            Self::Size { least, field } => {
                one(values, problems, field(config), |text| at_least(*least, size(text)?));
            }
            Self::Provider(setting) => {
                let declared = &mut config.mocks.declared;
                match setting.kind {
                    ProviderSettingKind::Switch => one(values, problems, declared.switch_mut(setting.name), boolean),
                    ProviderSettingKind::Time => one(values, problems, declared.time_mut(setting.name), |text| {
                        Ok(duration(text)?.try_into().unwrap_or(time::Duration::MAX))
                    }),
                }
            }
            Self::Delay(field) => one(values, problems, field(config), duration),
            Self::Time(field) => one(values, problems, field(config), |text| match duration(text)? {
                Duration::ZERO => Err("must be longer than nothing".to_owned()),
                time => Ok(time),
            }),
        }
    }
}

/// Reads the values of a list. A single `off` is the empty list.
fn each<'a, T>(
    values: &'a [RawValue],
    problems: &mut Vec<ConfigProblem>,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Vec<(T, &'a super::SettingSource)> {
    let mut read = Vec::new();
    for value in values {
        let result = match (value.text.as_str(), values.len()) {
            ("off", 1) => continue,
            ("off", _) => Err("`off` stands beside other values; give it alone".to_owned()),
            (text, _) => parse(text),
        };
        match result {
            Ok(good) => read.push((good, &value.source)),
            Err(message) => problems.push(ConfigProblem::new(value.source.clone(), message)),
        }
    }
    read
}

fn one<T>(
    values: &[RawValue],
    problems: &mut Vec<ConfigProblem>,
    field: &mut T,
    parse: impl Fn(&str) -> Result<T, String>,
) {
    match values {
        [] => {}
        [value] => match parse(&value.text) {
            Ok(good) => *field = good,
            Err(message) => problems.push(ConfigProblem::new(value.source.clone(), message)),
        },
        [_, second, ..] => {
            problems.push(ConfigProblem::new(
                second.source.clone(),
                "takes one value, not several",
            ));
        }
    }
}

fn split_lists(values: &[RawValue]) -> Vec<RawValue> {
    let names = |value: &RawValue| {
        let source = value.source.clone();
        let texts: Vec<String> = value.text.split(',').map(|name| name.trim().to_owned()).collect();
        texts.into_iter().map(move |text| RawValue {
            text,
            source: source.clone(),
        })
    };
    values.iter().flat_map(names).collect()
}

fn not_empty(text: &str) -> Result<&str, String> {
    if text.is_empty() {
        Err("must not be empty".to_owned())
    } else {
        Ok(text)
    }
}

fn host_name(text: &str) -> Result<String, String> {
    let fits = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    if text.is_empty() || !text.chars().all(fits) {
        return Err(format!("`{text}` is no host name; write it without scheme and port"));
    }
    Ok(text.to_ascii_lowercase())
}

fn at_least(least: u64, number: u64) -> Result<u64, String> {
    if number < least {
        Err(format!("must be at least {least}"))
    } else {
        Ok(number)
    }
}
