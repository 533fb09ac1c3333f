//! What the extended scenarios add to a drill: the providers' later work, and the faults that met no call. Pure functions.

use std::sync::Arc;

use super::DrillOutcome;
use crate::drill::observed::{Request, Run};
use crate::drill::scenario::{LATER_WORK, ScenarioName, Step};
use crate::drill::verdict::{Duplicate, Effect, Judgement, ScenarioResult, state};

impl DrillOutcome {
    /// Judges the runs once the days have passed. The result shows the first run for which a provider has collected too much.
    pub(super) fn judge_later_work(&mut self) {
        let Some(later) = &self.later_in_baseline else {
            return;
        };
        let (name, baseline) = (ScenarioName::days_pass(), &self.baseline.run);
        // Payments that the provider later also makes for the baseline are no duplicates.
        let allowed = self.payments(&baseline.requests, baseline).len() + self.payments(later, baseline).len();
        let mut results = self.results.iter().filter(|result| result.run.more_ids.is_empty());
        let worst = results.find_map(|result| self.collected_again(name, result, allowed));
        let mut result = worst.unwrap_or_else(|| ScenarioResult::judged(name, self.once(), baseline.clone()));
        result.run.history.steps.push(Step::Advance(LATER_WORK));
        self.add(result);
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

    /// Takes out of the verdict each extended scenario whose fault met no call: this workflow cannot have it.
    pub(super) fn set_aside_unfired(&mut self) {
        let is_unfired =
            |result: &mut ScenarioResult| result.is_unfired_extended() && result.repeats().next().is_none();
        for result in self.results.extract_if(.., is_unfired) {
            // Its second fault was planned for a read of another run, or for a pause that only a busy machine had caused.
            let was_misplanned = result.run.has_fired() && result.name.second.is_some() && self.is_whole;
            if !was_misplanned {
                self.unfired.push(result);
            }
        }
    }
}
