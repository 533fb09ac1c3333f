//! The configuration, read from flags, environment and file, and validated.
//!
//! All settings are in one table, [`SETTINGS`]. A new setting needs a row there and a field of [`Config`] that gets its value. The settings
//! of a provider are declared in its own description. Flag, variable, file key, default and help follow from that.

mod addresses;
mod build;
mod machine;
mod problem;
mod raw_values;
mod repeated_keys;
mod seed;
mod settings;
mod source;
#[cfg(test)]
mod tests;
mod value;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

pub use self::problem::{ConfigProblem, ConfigProblems};
pub use self::raw_values::environment;
pub use self::seed::SeedFile;
pub use self::settings::{SETTINGS, Setting};
pub use self::source::{SettingOrigin, SettingSource};
pub use self::value::{LogFormat, duration, size};
pub use crate::mocks::MockSettings;
pub use crate::suite::ListenAddress;
pub use crate::suite::{AllowedHost, AllowedOrigin};
pub use crate::suite::{AuthMechanism, SmtpSettings, StripeWebhook};

crate::renamed! {
    type Listen = ListenAddress;
    type AllowHost = AllowedHost;
    use Mechanism = AuthMechanism;
}

/// The validated configuration.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// HTTP listeners; none when turned off.
    pub http: Vec<ListenAddress>,
    /// HTTPS listeners; none when turned off.
    pub https: Vec<ListenAddress>,
    /// SMTP listeners; none when turned off.
    pub smtp: Vec<ListenAddress>,
    /// SMTPS listeners; none when turned off.
    pub smtps: Vec<ListenAddress>,
    /// The relays that start with the suite.
    pub relays: Vec<crate::relay::RelaySpec>,
    /// A PEM file with further certificate authorities that relays trust.
    pub upstream_ca: Option<PathBuf>,
    /// The fault rules as written: first those of the file, then of flags, then of the environment.
    pub faults: Vec<RawValue>,
    /// The objects that every scope starts with.
    pub seed: Option<SeedFile>,
    /// What the user should know about the files that were read.
    pub(crate) warnings: Vec<String>,
    /// The folder that keeps the certificate authority; without one it is kept in memory.
    pub ca: Option<PathBuf>,
    /// The configuration file.
    pub config: Option<PathBuf>,
    /// The format of the log.
    pub log: LogFormat,
    /// What the SMTP listeners offer.
    pub smtp_settings: SmtpSettings,
    /// Host names that the admin API accepts besides the safe ones.
    pub admin_host: Vec<String>,
    /// Hosts that deliveries may go to, besides loopback and private addresses.
    pub deliver_host: Vec<String>,
    /// Real hosts that clients can reach through the forward proxy.
    pub allow_host: Vec<AllowedHost>,
    /// The pause before the TLS handshake in a tunnel of the forward proxy.
    pub tunnel_delay: Duration,
    /// Origins whose pages may call the mocks from a browser, besides those on loopback.
    pub allow_origin: Vec<AllowedOrigin>,
    /// The address at which a browser reaches the server.
    pub(crate) browser_url: crate::mocks::BrowserUrl,
    /// The files that describe further providers.
    pub provider: Vec<PathBuf>,
    /// The settings of the providers.
    pub mocks: MockSettings,
    /// The token that the admin API requires; without one it is open.
    pub admin_token: Option<HiddenText>,
    /// Endpoints that get Stripe's events from the start.
    pub stripe_webhook: Vec<StripeWebhook>,
    /// The API versions of those endpoints, by their position.
    pub(crate) stripe_api_versions: BTreeMap<usize, String>,
    /// The limits on memory, sizes, connections and times.
    pub limits: ResourceLimits,
}

/// Limits on memory, sizes, connections and times. Sizes are in bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResourceLimits {
    /// The memory of the whole process. The other limits on memory are never above their share of it.
    pub memory: u64,
    /// The largest number of journal entries.
    pub journal_entries: u64,
    /// The memory for recorded bodies, mails and deliveries included.
    pub body_memory: u64,
    /// The memory for bodies that are still arriving.
    pub arriving_memory: u64,
    /// The largest HTTP request body.
    pub http_body: u64,
    /// The largest mail.
    pub mail_size: u64,
    /// The largest number of open connections.
    pub connections: u64,
    /// The time after which a silent connection is closed.
    pub idle_timeout: Duration,
    /// The longest time that a hang or a hold lasts.
    pub hang_cap: Duration,
}

/// A value as the user wrote it, with its source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawValue {
    /// The text of the value.
    pub text: String,
    /// The place where the user wrote the value.
    pub source: SettingSource,
}

/// A secret text, which debug output does not show.
#[derive(Clone, PartialEq, Eq)]
pub struct HiddenText(String);

/// The settings as given, by source. Tests pass their own maps; only [`environment`] reads the variables of the process.
#[derive(Clone, Debug, Default)]
pub struct RawSettings {
    /// The values given by flags, by the setting's name.
    pub flags: BTreeMap<&'static str, Vec<String>>,
    /// All variables whose names begin with `ACKDROP_`.
    pub env: BTreeMap<String, String>,
    /// The configuration file: its path as the user gave it, and its text.
    pub file: Option<(PathBuf, String)>,
}

impl Config {
    /// Reads the configuration file, if a flag or a variable names one, and validates the settings of all sources.
    ///
    /// # Errors
    ///
    /// Fails with all problems, each with its source.
    pub fn load(
        flags: BTreeMap<&'static str, Vec<String>>,
        env: BTreeMap<String, String>,
    ) -> Result<Self, ConfigProblems> {
        let mut raw = RawSettings { flags, env, file: None };
        let file_problem = raw_values::read_file(&mut raw).err();
        let mut problems = Vec::from_iter(file_problem);
        match Self::build(&raw, &mut problems) {
            config if problems.is_empty() => Ok(config),
            _ => Err(ConfigProblems::new(problems)),
        }
    }

    /// Validates the raw settings.
    ///
    /// # Errors
    ///
    /// Fails with all problems, each with its source.
    pub fn validate(raw: &RawSettings) -> Result<Self, ConfigProblems> {
        let mut problems = Vec::new();
        match Self::build(raw, &mut problems) {
            config if problems.is_empty() => Ok(config),
            _ => Err(ConfigProblems::new(problems)),
        }
    }

    fn build(raw: &RawSettings, problems: &mut Vec<ConfigProblem>) -> Self {
        let mut config = Self::blank();
        let mut taken = addresses::UsedAddresses::default();
        let given = raw_values::collect(raw, problems);
        for setting in SETTINGS.iter() {
            let values = given.of(setting);
            setting.kind.apply(&mut config, &values, &mut taken, problems);
        }
        if config.listens_nowhere() && problems.is_empty() {
            problems.push(ConfigProblem::new(
                SettingSource::flag("http"),
                "every listener is off: leave at least one of http, https, smtp and smtps on",
            ));
        }
        config
    }

    fn listens_nowhere(&self) -> bool {
        [&self.http, &self.https, &self.smtp, &self.smtps]
            .iter()
            .all(|listeners| listeners.is_empty())
    }

    /// Returns an empty configuration, before the defaults of the table are applied.
    fn blank() -> Self {
        Self {
            http: Vec::new(),
            https: Vec::new(),
            smtp: Vec::new(),
            smtps: Vec::new(),
            relays: Vec::new(),
            upstream_ca: None,
            faults: Vec::new(),
            seed: None,
            warnings: Vec::new(),
            ca: None,
            config: None,
            log: LogFormat::Text,
            smtp_settings: SmtpSettings::default(),
            admin_host: Vec::new(),
            deliver_host: Vec::new(),
            allow_host: Vec::new(),
            tunnel_delay: Duration::ZERO,
            allow_origin: Vec::new(),
            browser_url: crate::mocks::BrowserUrl::default(),
            provider: Vec::new(),
            mocks: MockSettings::default(),
            admin_token: None,
            stripe_webhook: Vec::new(),
            stripe_api_versions: BTreeMap::new(),
            limits: ResourceLimits {
                memory: machine::usual_memory(),
                journal_entries: 0,
                body_memory: 0,
                arriving_memory: 0,
                http_body: 0,
                mail_size: 0,
                connections: 0,
                idle_timeout: Duration::ZERO,
                hang_cap: Duration::ZERO,
            },
        }
    }
}

impl Default for Config {
    /// Returns the configuration with the defaults of [`SETTINGS`].
    fn default() -> Self {
        Self::validate(&RawSettings::default()).expect("the table's own defaults are valid")
    }
}

impl HiddenText {
    /// Wraps a secret text.
    #[must_use]
    pub fn new(text: String) -> Self {
        Self(text)
    }

    /// Returns the secret text.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for HiddenText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}
