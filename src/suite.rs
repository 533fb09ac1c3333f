//! A running suite, its builder, its addresses and its shutdown. `serve`, `demo` and every test use this module.

mod addresses;
mod builder;
mod provider_files;
mod relay_names;
mod stripe_webhook;

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use crate::admin::{self, AdminContext};
use crate::deliver::CertificateError;
use crate::expect;
use crate::faults::{self, ProviderCatalog};
use crate::net::tls::TlsError;
use crate::relay;
use crate::server::PortInUse;

pub use addresses::Addresses;
pub use builder::Builder;
pub use stripe_webhook::StripeWebhook;

pub use crate::admin::StatsReport;
pub use crate::attempt::{HoldRegistry, ProviderSettings};
pub use crate::expect::{ExpectError, ExpectOptions, ExpectReport, ExpectationResult};
pub use crate::faults::RuleSource;
pub use crate::ledger::{Counts, Entry, Fate, JournalLimits, Ledger, Outcome, ProviderCounts};
pub use crate::mocks::MockSettings;
pub use crate::net::{AllowedOrigin, ConnectionLimits, ListenAddress};
pub use crate::relay::{RelayRegistry, RelaySpec};
pub use crate::server::smtp::{AuthMechanism, SmtpSettings};
pub use crate::server::{AllowedHost, DirectConnector, HostConnector, ListenerKind};
pub use crate::store::{NoRoom, Scope};

crate::renamed! {
    use Kind = ListenerKind;
    type Listen = ListenAddress;
    type Limits = ConnectionLimits;
    type Offer = SmtpSettings;
    use Mechanism = AuthMechanism;
    type AllowHost = AllowedHost;
    use Connect = HostConnector;
    use Direct = DirectConnector;
}

/// How long a stop waits for running tasks.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A running suite inside this process. It stops when dropped.
///
/// ```
/// use ackdrop::Suite;
/// use tokio::io::{AsyncReadExt, AsyncWriteExt};
///
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let suite = Suite::builder().start().await?;
/// suite.add_fault(r#"{"mode": "drop-after-commit", "provider": "orders", "on": 1}"#)?;
///
/// let order = r#"{"reference": "order-17"}"#;
/// let request = format!("POST /orders HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n{order}", order.len());
/// let mut client = tokio::net::TcpStream::connect(suite.addresses().http().unwrap()).await?;
/// client.write_all(request.as_bytes()).await?;
/// let mut answer = Vec::new();
/// client.read_to_end(&mut answer).await?;
///
/// assert!(answer.is_empty(), "the answer was lost");
/// assert_eq!(suite.stats().effects["order"], 1, "and the order exists");
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Suite {
    admin: AdminContext,
    addresses: Addresses,
    stripe_webhooks: Vec<StripeWebhook>,
}

/// Why a suite cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Addresses are not available.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Listen(Vec<PortInUse>),
    /// The CA cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The certificates that outgoing requests should trust cannot be used.
    #[error(transparent)]
    Trusted(#[from] CertificateError),
    /// Fault rules in the settings are wrong. Each problem names its place.
    #[error("the fault rules are wrong\n{}", .0.join("\n"))]
    Faults(Vec<String>),
    /// Provider files are wrong. Each problem names its file and line.
    #[error("the provider files are wrong\n{}", .0.join("\n"))]
    Providers(Vec<String>),
    /// The seed is wrong. Each problem names its place.
    #[error("the seed is wrong\n{}", .0.join("\n"))]
    Seed(Vec<String>),
    /// A host that clients of the proxy may reach is played by a provider of the suite.
    #[error(
        "`{host}` cannot be allowed: the provider `{provider}` mocks it, so the real host is never reached; use a relay to reach it"
    )]
    PlayedHost {
        /// The host.
        host: String,
        /// The name of the provider.
        provider: &'static str,
    },
    /// A relay cannot start.
    #[error(transparent)]
    Relay(#[from] relay::RelayStartError),
    /// The file with further certificate authorities for relays cannot be used.
    #[error(transparent)]
    Roots(#[from] relay::UpstreamTlsError),
}

/// Why a rule was not added.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct FaultError(String);

impl Suite {
    /// Returns a builder with the default settings.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Returns the addresses at which the suite listens.
    #[must_use]
    pub fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// Lists the webhook endpoints that every scope has from the start, each with its secret.
    #[must_use]
    pub fn stripe_webhooks(&self) -> &[StripeWebhook] {
        &self.stripe_webhooks
    }

    /// Returns the registry of relays, which lists, starts and stops them.
    #[must_use]
    pub fn relays(&self) -> &RelayRegistry {
        &self.admin.relays
    }

    /// Returns the counts of all scopes together.
    #[must_use]
    pub fn stats(&self) -> StatsReport {
        admin::stats(&self.admin, None)
    }

    /// Returns the counts of one scope.
    #[must_use]
    pub fn stats_of(&self, scope: &Scope) -> StatsReport {
        admin::stats(&self.admin, Some(scope))
    }

    /// Adds one or more fault rules, in JSON or in the short form, and returns their ids.
    ///
    /// # Errors
    ///
    /// Fails with all problems; then no rule was added.
    pub fn add_fault(&self, text: &str) -> Result<Vec<Arc<str>>, FaultError> {
        if let Some(warning) = faults::read_text(text).ok().and_then(|read| read.warning) {
            tracing::warn!("{warning}");
        }
        let specs = read_rules(text, &self.admin.catalog()).map_err(|lines| FaultError(lines.join("; ")))?;
        let rules = self.admin.pipeline.rules.install(specs, faults::RuleSource::Api);
        let rules = rules.map_err(|problems| FaultError(lines(&problems).join("; ")))?;
        Ok(rules.into_iter().map(|view| view.id.into()).collect())
    }

    /// Waits until the expectations hold and no attempt is in flight, watches for late effects, and returns a report.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let suite = ackdrop::Suite::builder().start().await?;
    /// let report = suite.expect(&["stripe.charge <= 1", "duplicates == 0"], &Default::default()).await?;
    /// assert!(report.holds, "{report}");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// Fails if an expectation cannot be read, a limit is exceeded, or the suite stops.
    pub async fn expect(
        &self,
        texts: &[impl AsRef<str>],
        options: &ExpectOptions,
    ) -> Result<ExpectReport, ExpectError> {
        expect::expect(&admin::sources(&self.admin, texts), texts, options).await
    }

    /// Resets one scope, or all.
    pub fn reset(&self, scope: Option<&Scope>) {
        admin::reset_state(&self.admin, scope);
    }

    /// Advances the clock of one scope, or of all. Keys expire and scheduled work becomes due by this clock.
    /// [`wait_for_due_work`](Self::wait_for_due_work) waits until that work is done.
    ///
    /// # Errors
    ///
    /// Fails if a new scope is needed and there are too many.
    pub fn advance(&self, scope: Option<&Scope>, by: Duration) -> Result<(), NoRoom> {
        let by = time::Duration::try_from(by).unwrap_or(time::Duration::MAX);
        self.admin.pipeline.store.advance(scope, by)
    }

    /// Waits until all work that is due now is done, in one scope or in all.
    pub async fn wait_for_due_work(&self, scope: Option<&Scope>) {
        self.admin.pipeline.wait_for_due_work(scope).await;
    }

    /// Returns the registry of holds, which lists and releases them.
    #[must_use]
    pub fn holds(&self) -> &HoldRegistry {
        &self.admin.pipeline.holds
    }

    /// Returns the ledger, to read journal entries and to wait for changes.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        self.admin.pipeline.store.ledger()
    }

    /// Returns the certificate of the suite's CA, in PEM.
    #[must_use]
    pub fn ca_pem(&self) -> &str {
        &self.admin.ca
    }

    /// Stops the suite: accepts no more connections, ends holds and hangs, and waits a moment for all tasks. Returns whether all tasks
    /// ended.
    pub async fn stop(self) -> bool {
        let pipeline = &self.admin.pipeline;
        pipeline.stop.cancel();
        pipeline.tasks.close();
        tokio::time::timeout(STOP_TIMEOUT, pipeline.tasks.wait()).await.is_ok()
    }
}

impl Drop for Suite {
    fn drop(&mut self) {
        self.admin.pipeline.stop.cancel();
    }
}

fn read_rules(text: &str, catalog: &ProviderCatalog) -> Result<Vec<faults::RuleSpec>, Vec<String>> {
    let rules = faults::read_rules(text).map_err(|line| vec![line])?;
    faults::parse_value(&Value::Array(rules), catalog).map_err(|problems| lines(&problems))
}

fn lines(problems: &[faults::RuleProblem]) -> Vec<String> {
    problems.iter().map(ToString::to_string).collect()
}
