//! The names under which an earlier release counted a request. Rules and assertions may still use them.
//!
//! An attempt is counted once, under today's names. Its former name only says which other names select it too.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::{Counts, Outcome};

/// The names that an earlier release gave a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct FormerName {
    pub(crate) provider: &'static str,
    pub(crate) operation: &'static str,
    /// The one effect that each such request had, also if it is a read today. None if it had today's effects.
    pub(crate) effect: Option<&'static str>,
}

impl FormerName {
    /// Returns the outcome under the former name.
    pub(crate) fn outcome(&self, today: Outcome) -> Outcome {
        match today {
            Outcome::Read if self.effect.is_some() => Outcome::Accepted,
            _ => today,
        }
    }

    /// Returns the counts under the former name.
    pub(crate) fn counts(&self, today: Counts) -> Counts {
        match self.effect {
            Some(_) => Counts {
                accepted: today.accepted + today.read,
                read: 0,
                ..today
            },
            None => today,
        }
    }

    /// Returns whether a provider and an operation, of which either may be left open, are this name.
    pub(crate) fn is(&self, provider: Option<&str>, operation: Option<&str>) -> bool {
        provider.is_none_or(|name| name == self.provider) && operation.is_none_or(|name| name == self.operation)
    }
}

/// The attempts of one operation that have the same former name. They are a part of that operation's counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RenamedCounts {
    pub(crate) provider: &'static str,
    pub(crate) operation: &'static str,
    pub(crate) former: FormerName,
    pub(crate) counts: Counts,
    pub(crate) effects: BTreeMap<Cow<'static, str>, u64>,
}
