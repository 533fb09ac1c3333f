//! What only the first event did. No scenario can repeat it, so the drill cannot judge it.

use std::sync::Arc;

use super::baseline::Baseline;
use super::state::Effect;
use crate::drill::observed::Request;
use crate::ledger::Outcome;
use crate::ledger::summary::Category;

impl Baseline {
    /// Takes the effects of earlier runs that the runs of this baseline lacked.
    pub(crate) fn note_first_event(&mut self, mut effects: Vec<Effect>) {
        effects.retain(|effect| self.expected.iter().all(|expected| !expected.effect.equals(effect)));
        let mut set_up: Vec<Effect> = Vec::new();
        // Backwards, because a record is also used if a later one names it, as a price names its product.
        for effect in effects.iter().rev() {
            let is_single = effects.iter().filter(|other| other.equals(effect)).count() <= 1;
            let users = set_up.iter().map(|later| &later.request);
            if effect.change.category == Category::Record && is_single && self.uses(effect, users) {
                set_up.insert(0, effect.clone());
            } else {
                self.only_at_first.insert(0, effect.clone());
            }
        }
        self.set_up_by_first = set_up;
    }

    /// Returns whether a record is named by the baseline or by one of these requests, is found by a read, or is replayed under its key.
    fn uses<'b>(&'b self, record: &Effect, others: impl Iterator<Item = &'b Arc<Request>>) -> bool {
        let id = &record.change.id;
        let is_named = self
            .run
            .requests
            .iter()
            .chain(others)
            .any(|request| request.mentions(id));
        let is_found = self.run.responses.values().any(|response| response.contains(id));
        let mut requests = self.run.requests.iter();
        let is_replayed = requests.any(|request| {
            request.outcome == Some(Outcome::Replayed) && request.summary.key.as_deref() == record.key()
        });
        is_replayed || (!id.is_empty() && (is_named || is_found))
    }
}
