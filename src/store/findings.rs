//! What a provider finds out about an attempt only while it handles it, beside the effects.

use crate::ledger::summary::{EmailDetails, ModelTurn};
use crate::ledger::{Correlation, Effect};

/// What a transaction has to say about its attempt.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    /// The parts of the request that the mock does not understand.
    pub(crate) unmodelled: Vec<String>,
    /// Other remarks for the journal.
    pub(crate) notes: Vec<String>,
    /// The effects that the request would have had, if things were not that way already.
    pub(crate) unchanged: Vec<Effect>,
    /// The ids of what no longer counts because of the request's effects.
    pub(crate) cancels: Vec<String>,
    /// The emails that were sent from what the provider had stored, such as a draft.
    pub(crate) emails: Vec<EmailDetails>,
    /// The hashes that find duplicates of these emails.
    pub(crate) correlations: Vec<Correlation>,
    pub(crate) model_turn: Option<ModelTurn>,
}

impl Findings {
    /// Forgets all that describes a result, and keeps what describes the request.
    pub(super) fn discard_results(&mut self) {
        *self = Self {
            unmodelled: std::mem::take(&mut self.unmodelled),
            ..Self::default()
        };
    }
}
