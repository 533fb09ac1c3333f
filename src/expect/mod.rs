//! Expectations about counts: `stripe.charge == 1`, `duplicates == 0`, `faults all fired`.
//!
//! In reading order: `grammar` (parses the text), `names` (resolves names, and suggests similar ones), `problem` (errors with their
//! position), `subject` (what is counted), `snapshot` (all counts at one moment), `wait` (waits until all expectations hold, then watches
//! for late changes), `evidence` (finds the relevant attempts), `report` (the result).

mod evidence;
mod grammar;
mod names;
mod problem;
mod report;
mod snapshot;
mod subject;
#[cfg(test)]
mod tests;
mod wait;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::attempt::ProviderInfo;
use crate::faults::Rules;
use crate::ledger::UnmatchedRequests;
use crate::store::{Scope, Store};

pub use grammar::Operator;
use names::CountNames;
pub use problem::ExpectationProblem;
pub use report::{AttemptList, AttemptSummary, Difference, ExpectReport, ExpectationResult, WaitEnd};
pub use subject::{Subject, Tally};

crate::renamed! {
    type Options = ExpectOptions;
    type Verdict = ExpectReport;
    use Error = ExpectError;
    type Problem = ExpectationProblem;
    use Ended = WaitEnd;
    type Judged = ExpectationResult;
    type Attempt = AttemptSummary;
    type Attempts = AttemptList;
}

/// The maximum number of expectations per call.
pub const MAX_EXPECTATIONS: usize = 100;
/// The maximum of `timeout` and of `watch`.
pub const LONGEST: Duration = Duration::from_secs(600);
/// The default timeout.
pub const TIMEOUT: Duration = Duration::from_secs(10);
/// The default time without changes before a count is final.
pub const SETTLE: Duration = Duration::from_millis(500);

/// One expectation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expectation {
    /// `NAME OPERATOR NUMBER`.
    Count {
        /// The subject that is counted.
        subject: Subject,
        /// The comparison.
        operator: Operator,
        /// The number to compare with.
        number: u64,
    },
    /// `faults all fired`: there is at least one rule, and every rule has fired.
    AllFaultsFired,
}

/// The scope and the times of an expectation call.
#[derive(Clone, Debug)]
pub struct ExpectOptions {
    /// The scope whose counts are checked. `None` for the sum of all scopes.
    pub scope: Option<Scope>,
    /// The maximum time until all expectations hold and the counts are settled.
    pub timeout: Duration,
    /// The time without changes after which the counts are settled. By default half a second, or the timeout if that is shorter.
    pub settle: Option<Duration>,
    /// The time to watch for late changes afterwards.
    pub watch: Duration,
}

impl Default for ExpectOptions {
    fn default() -> Self {
        Self {
            scope: None,
            timeout: TIMEOUT,
            settle: None,
            watch: Duration::ZERO,
        }
    }
}

/// The sources of the counts. Clones share them.
#[derive(Clone, Debug)]
pub struct CountSources {
    /// The state of all scopes.
    pub store: Store,
    /// The fault rules.
    pub rules: Rules,
    /// Requests that match no provider.
    pub unmatched_requests: UnmatchedRequests,
    /// The providers, which define the valid names.
    pub providers: Arc<[&'static ProviderInfo]>,
    /// Cancelled when the suite stops.
    pub stop: CancellationToken,
}

/// The reason why an expectation call has no result.
#[derive(Debug, thiserror::Error)]
pub enum ExpectError {
    /// Invalid expectations, each with the position of its problem.
    #[error("{}", lines(.0))]
    Problems(Vec<ExpectationProblem>),
    /// The number of expectations or a time is outside the limits.
    #[error("{0}")]
    Limits(String),
    /// The suite is shutting down.
    #[error("the server is stopping, so the expectation is undecided")]
    Stopping,
}

/// Waits until all expectations hold, no attempt is in flight and the counts are settled. Then watches for late changes. Returns the result
/// with the relevant attempts.
///
/// A held attempt is open, and so is one whose client has not read the answer: the call waits for both. An attempt whose answer is withheld
/// has ended, even if the connection hangs. The call does not wait for open attempts if an expectation needs them (`stripe.open == 1`).
///
/// # Errors
///
/// Fails if an expectation is invalid, a limit is exceeded, or the suite is shutting down.
pub async fn expect(
    sources: &CountSources,
    texts: &[impl AsRef<str>],
    options: &ExpectOptions,
) -> Result<ExpectReport, ExpectError> {
    let expectations = read(texts, &sources.providers)?;
    let settle = check(options)?;
    wait::Wait {
        sources,
        options,
        settle,
        expectations: &expectations,
    }
    .run()
    .await
}

/// Parses expectations. All problems are reported together.
///
/// # Errors
///
/// Fails if there are no expectations, too many, or invalid ones.
pub fn read(texts: &[impl AsRef<str>], providers: &[&'static ProviderInfo]) -> Result<Vec<Expectation>, ExpectError> {
    if texts.is_empty() {
        let text = "nothing is expected; an expectation looks like `stripe.charge == 1`";
        return Err(ExpectError::Limits(text.into()));
    }
    if texts.len() > MAX_EXPECTATIONS {
        let text = format!("{} expectations are more than {MAX_EXPECTATIONS}", texts.len());
        return Err(ExpectError::Limits(text));
    }
    let names = CountNames::new(providers);
    let mut expectations = Vec::with_capacity(texts.len());
    let mut problems = Vec::new();
    for (index, text) in texts.iter().map(AsRef::as_ref).enumerate() {
        match names.read(text) {
            Ok(expectation) => expectations.push(expectation),
            Err(error) => problems.push(ExpectationProblem::new(index, text, error)),
        }
    }
    if problems.is_empty() {
        Ok(expectations)
    } else {
        Err(ExpectError::Problems(problems))
    }
}

/// Checks the times. Returns the time without changes after which the counts are settled.
fn check(options: &ExpectOptions) -> Result<Duration, ExpectError> {
    for (name, duration) in [("timeout", options.timeout), ("watch", options.watch)] {
        if duration > LONGEST {
            return Err(ExpectError::Limits(format!("`{name}` is longer than 10m")));
        }
    }
    match options.settle {
        None => Ok(SETTLE.min(options.timeout)),
        Some(settle) if settle <= options.timeout => Ok(settle),
        Some(_) => {
            let text = "`settle` is longer than `timeout`, so that nothing could ever hold";
            Err(ExpectError::Limits(text.into()))
        }
    }
}

fn lines(problems: &[ExpectationProblem]) -> String {
    let lines: Vec<String> = problems.iter().map(ToString::to_string).collect();
    lines.join("\n")
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count {
                subject,
                operator,
                number,
            } => write!(f, "{subject} {operator} {number}"),
            Self::AllFaultsFired => f.write_str("faults all fired"),
        }
    }
}
