//! What the extended scenarios add to a drill: the providers' later work, and what could not be decided. Pure functions.

use std::sync::Arc;

use super::DrillOutcome;
use crate::drill::observed::{Request, Run};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Doubt, Duplicate, Effect, Judgement, ScenarioResult, Verdict, state};

impl DrillOutcome {
    /// Judges the runs once the days have passed. The result shows the first run for which a provider has collected too much.
    pub(super) fn judge_later_work(&mut self) {
        let Some(later) = &self.later_in_baseline else {
            return;
        };
        let (name, baseline) = (ScenarioName::days_pass(), &self.baseline.run);
        // Payments that the provider later also makes for the baseline are no duplicates.
        let allowed = self.payments(&baseline.requests, baseline).len() + self.payments(later, baseline).len();
        let mut results = self.results.iter().filter(|result| result.run.other_id.is_none());
        let worst = results.find_map(|result| self.collected_again(name, result, allowed));
        self.add(worst.unwrap_or_else(|| ScenarioResult::judged(name, self.once(), baseline.clone())));
    }

    fn collected_again(&self, name: ScenarioName, source: &ScenarioResult, allowed: usize) -> Option<ScenarioResult> {
        let run = &source.run;
        let [own, later] = [&run.requests, &run.later].map(|requests| self.payments(requests, run));
        let total = own.len() + later.len();
        if later.is_empty() || total <= allowed.max(1) || own.len() > allowed {
            return None;
        }
        let call = (0..self.names.len()).rfind(|call| self.baseline.main_effect(*call).class == "payment");
        let (mut judgement, count) = (self.once(), total - allowed.max(1) + 1);
        if let Some(call) = call {
            judgement.counts[call] = count;
        }
        let first = own.last().unwrap_or(&later[0]);
        judgement
            .duplicates
            .push(Duplicate::new(call, first, later.last()?, count));
        Some(ScenarioResult {
            continues: Some(source.name),
            is_confirmed: true,
            ..ScenarioResult::judged(name, judgement, run.clone())
        })
    }

    fn payments(&self, requests: &[Arc<Request>], run: &Run) -> Vec<Effect> {
        let mut effects = state::effects(requests, &run.id, &self.baseline.assumptions);
        effects
            .retain(|effect| effect.class == "payment" && effect.adds_up() && effect.matters() && !effect.is_removed);
        effects
    }

    fn once(&self) -> Judgement {
        Judgement {
            counts: vec![1; self.names.len()],
            ..Judgement::default()
        }
    }

    /// Takes out of the verdict each extended scenario that proved nothing.
    pub(super) fn set_aside_undecided(&mut self) {
        let is_undecided =
            |result: &mut ScenarioResult| result.name.is_extended() && result.verdict() == Verdict::Inconclusive;
        for result in self.results.extract_if(.., is_undecided) {
            // Its second fault was planned for a read of another run, or for a pause that only a busy machine had caused.
            let has_no_place = result.run.fired && result.judgement.doubt == Some(Doubt::NotFired);
            if !(has_no_place && result.name.second.is_some() && self.is_whole) {
                self.undecided.push(result);
            }
        }
    }

    /// Lists as not tried the extended scenarios that have not run.
    pub(crate) fn give_up_extended(&mut self, why: &str) {
        let left: Vec<_> = self.pending.extract_if(.., |name| name.is_extended()).collect();
        for name in left {
            self.omit(name.last().name, why);
        }
    }

    /// Returns whether an extended scenario ran before a closing run.
    pub(super) fn follows_extended(&self, closing: &ScenarioResult) -> bool {
        let mut extended = self
            .results
            .iter()
            .chain(&self.undecided)
            .filter(|result| result.name.is_extended());
        extended.any(|result| result.has_own_time() && result.run.began < closing.run.began)
    }
}
