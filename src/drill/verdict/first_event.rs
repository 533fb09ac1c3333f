//! What only the first event did. No scenario can repeat it, so the drill cannot judge it.

use super::baseline::Baseline;
use super::state::Effect;
use crate::ledger::summary::Category;

impl Baseline {
    /// Takes the effects of earlier runs that the runs of this baseline lacked.
    pub(crate) fn note_first_event(&mut self, mut effects: Vec<Effect>) {
        effects.retain(|effect| self.expected.iter().all(|expected| !expected.effect.equals(effect)));
        (self.set_up_by_first, self.only_at_first) = effects.into_iter().partition(|effect| self.uses(effect));
    }

    /// Returns whether an effect is a record, such as a product, that the baseline names or finds.
    fn uses(&self, effect: &Effect) -> bool {
        let id = &effect.change.id;
        let is_named = self.run.requests.iter().any(|request| request.mentions(id));
        let is_found = self.run.responses.values().any(|response| response.contains(id));
        effect.change.category == Category::Record && !id.is_empty() && (is_named || is_found)
    }
}
