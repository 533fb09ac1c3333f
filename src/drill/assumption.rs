//! What the user declares about calls whose behaviour ackdrop cannot know.

use std::fmt;
use std::str::FromStr;

use crate::faults::WildcardPattern;

/// A declaration such as `idempotent=POST api.shop.example/orders/*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Assumption {
    pub(crate) kind: Assumed,
    /// The endpoints that it is about, with `*` as a wildcard.
    pub(crate) pattern: String,
}

/// What is declared about a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Assumed {
    ReadOnly,
    Idempotent,
    KeyEnforced,
    /// It is meant to repeat, as a log entry is.
    Repeatable,
    /// No queue runs the job again after the call has failed.
    NotRetried,
    /// A message there with other content than the baseline's tells a person of a problem.
    Alert,
    /// Such a message is the baseline's message again, in other words.
    Retry,
}

const KINDS: [(&str, Assumed); 7] = [
    ("read-only", Assumed::ReadOnly),
    ("idempotent", Assumed::Idempotent),
    ("key-enforced", Assumed::KeyEnforced),
    ("repeatable", Assumed::Repeatable),
    ("not-retried", Assumed::NotRetried),
    ("alert", Assumed::Alert),
    ("retry", Assumed::Retry),
];

impl Assumption {
    /// Returns whether it is about an endpoint. The pattern may leave out the method.
    pub(crate) fn covers(&self, endpoint: &str) -> bool {
        let pattern = WildcardPattern::new(self.pattern.replace("{run}", "*"));
        pattern.matches(endpoint) || endpoint.split_once(' ').is_some_and(|(_, rest)| pattern.matches(rest))
    }
}

/// Returns whether one of the assumptions declares this about an endpoint.
pub(crate) fn is_assumed(assumptions: &[Assumption], kind: Assumed, endpoint: &str) -> bool {
    assumptions.iter().any(|one| one.kind == kind && one.covers(endpoint))
}

/// Returns whether the user has declared that it does not matter what the calls to an endpoint do.
pub(crate) fn is_excused(assumptions: &[Assumption], endpoint: &str) -> bool {
    let kinds = [Assumed::ReadOnly, Assumed::Idempotent, Assumed::Repeatable];
    kinds.into_iter().any(|kind| is_assumed(assumptions, kind, endpoint))
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = KINDS.iter().find(|(_, kind)| *kind == self.kind);
        write!(f, "{}={}", name.map_or("", |(name, _)| name), self.pattern)
    }
}

impl FromStr for Assumption {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = || {
            let (name, pattern) = text.split_once('=')?;
            let (_, kind) = KINDS.into_iter().find(|(known, _)| *known == name.trim())?;
            let pattern = pattern.trim().replace("https://", "").replace("http://", "");
            (!pattern.is_empty()).then_some(Self { kind, pattern })
        };
        read().ok_or_else(|| {
            let kinds = KINDS.map(|(name, _)| name).join(", ");
            format!("write KIND=CALL, as in 'idempotent=POST api.shop.example/orders/*'; the kinds are {kinds}")
        })
    }
}
