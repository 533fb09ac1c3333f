//! A verdict and its evidence, as data.

use super::data::DataComparison;
use super::{Doubt, Effect};
use crate::drill::acceptance::Occurrence;

/// The verdict on a run or a drill. The first that applies to any run is that of the drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Duplicate,
    /// A repeated event leaves the application's data otherwise than one delivery does.
    Diverged,
    Inconclusive,
    Lost,
    /// A duplicate that the user accepts.
    Accepted,
    /// Safe, because the job was handed to a person.
    Review,
    Safe,
}

impl Verdict {
    pub(crate) fn is_failure(self) -> bool {
        self < Self::Inconclusive
    }

    /// Returns its name in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Duplicate | Self::Accepted => "duplicate",
            Self::Diverged => "diverged",
            Self::Inconclusive => "inconclusive",
            Self::Lost => "lost",
            Self::Review | Self::Safe => "safe",
        }
    }
}

/// A verdict with its evidence.
#[derive(Clone, Debug, Default)]
pub(crate) struct Judgement {
    /// How often each call of the baseline took effect.
    pub(crate) counts: Vec<usize>,
    pub(crate) duplicates: Vec<Duplicate>,
    /// The repeats that are only a doubt: a guard might have prevented them, or the real service might not mind them.
    pub(crate) possible_duplicates: Vec<Duplicate>,
    /// The calls that left a further payment page open. Nobody has paid twice, so that is only a warning.
    pub(crate) unpaid_repeats: Vec<usize>,
    pub(crate) data: DataComparison,
    pub(crate) doubt: Option<Doubt>,
    pub(crate) loss: Option<Loss>,
    /// The calls that never took effect.
    pub(crate) missing: Vec<usize>,
    /// The effects that the baseline lacks.
    pub(crate) extras: Vec<Effect>,
    /// Whether a person was told, by an alert or a final error.
    pub(crate) is_reported: bool,
    /// Whether the verdict takes for granted that the failed call is not retried later.
    pub(crate) assumes_no_retry: bool,
}

/// Something that exists too often.
#[derive(Clone, Debug)]
pub(crate) struct Duplicate {
    /// The call of the baseline that makes it, if one does.
    pub(crate) call: Option<usize>,
    pub(crate) first: Effect,
    pub(crate) repeat: Effect,
    pub(crate) count: usize,
    /// All its copies in their order, if there are more than two.
    pub(crate) copies: Vec<Effect>,
    /// What the user would have to accept, one for each cause and payment. It is filled in when the drill has ended.
    pub(crate) occurrences: Vec<Occurrence>,
    pub(crate) is_accepted: bool,
}

impl Duplicate {
    pub(crate) fn new(call: Option<usize>, first: &Effect, repeat: &Effect, count: usize) -> Self {
        Self {
            call,
            first: first.clone(),
            repeat: repeat.clone(),
            count,
            copies: Vec::new(),
            occurrences: Vec::new(),
            is_accepted: false,
        }
    }
}

/// Why work was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// The last try reported success.
    Silent,
    /// The provider rejects every retry of this call, because its key was used with other parameters.
    KeyMismatch(usize),
    /// After this run, later events no longer made this call.
    LaterEvents(usize),
    /// Even without a fault, another request has the key of this call, and so takes no effect.
    ReusedKey(usize),
    /// The last try reported success, and a change to the application's data is missing.
    Data,
}

impl Judgement {
    /// Returns the number of its findings that fail a drill unless they are accepted.
    pub(crate) fn failures(&self) -> usize {
        self.duplicates.len() + self.data.failures().count()
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match self {
            _ if self.duplicates.iter().any(|one| !one.is_accepted) => Verdict::Duplicate,
            _ if self.data.has(Verdict::Duplicate) => Verdict::Duplicate,
            _ if self.data.has(Verdict::Diverged) => Verdict::Diverged,
            Self { doubt: Some(_), .. } => Verdict::Inconclusive,
            Self { loss: Some(_), .. } => Verdict::Lost,
            _ if self.failures() > 0 => Verdict::Accepted,
            Self { is_reported: true, .. } => Verdict::Review,
            _ => Verdict::Safe,
        }
    }
}
