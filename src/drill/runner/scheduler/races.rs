//! Runs a race again, because one round may miss its duplicate.

use super::{DATA_RACES, Scheduler};
use crate::drill::error::DrillError;
use crate::drill::observed::FaultState;
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{History, Redelivery, ScenarioName, Step};
use crate::drill::verdict::Verdict;

/// How often a race inside one node is repeated. One round in a hundred has no duplicate.
const MORE_RACES: usize = 3;
/// The most reads of one order at which a trigger is overtaken.
const MAX_OVERTAKEN_READS: usize = 6;

impl Scheduler<'_> {
    pub(super) async fn race_again(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        let options = self.session.options;
        let rounds = match options.traits().races_inside_node {
            _ if outcome.baseline.data.is_some() => DATA_RACES - 1,
            true => MORE_RACES,
            false => 0,
        };
        let names = outcome.results.iter().map(|result| result.name);
        for name in Vec::from_iter(names.filter(|name| name.scenario.redelivery == Redelivery::Concurrent)) {
            let mut history = options.history(name);
            if history.has_overtaking() {
                self.overtake_each_read(outcome, name, &history).await?;
                continue;
            }
            // The first round has raced the calls. Holding them again would only make a handler wait at its own lock.
            if options.has_several_triggers() && outcome.baseline.data.is_some() {
                history.steps.retain(|step| !matches!(step, Step::Fault(_)));
            }
            for _ in 0..rounds {
                self.race(outcome, name, history.clone()).await?;
            }
        }
        Ok(())
    }

    /// Holds one read after the other, in both orders of the triggers. Only the trigger that comes first gets as far as its write.
    async fn overtake_each_read(
        &mut self,
        outcome: &mut DrillOutcome,
        name: ScenarioName,
        history: &History,
    ) -> Result<(), DrillError> {
        let has_read = outcome
            .result(name)
            .is_some_and(|first| first.run.has_fault_state(FaultState::Fired));
        let orders = [has_read.then_some((false, 2)), Some((true, 1))];
        for (is_reversed, first_read) in orders.into_iter().flatten() {
            for read in first_read..=MAX_OVERTAKEN_READS {
                if !self
                    .race(outcome, name, history.clone().overtaking_at(read, is_reversed))
                    .await?
                {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Plays one more round unless the race is decided, and keeps a worse result. Returns whether a request was held in it.
    async fn race(
        &mut self,
        outcome: &mut DrillOutcome,
        name: ScenarioName,
        history: History,
    ) -> Result<bool, DrillError> {
        // An accepted duplicate of one call must not end the search for that of another.
        let open = outcome.result(name).filter(|race| {
            let is_acceptable = race.verdict().is_failure() && outcome.may_accept;
            (race.verdict() > Verdict::Inconclusive || is_acceptable) && !self.is_aborted
        });
        let Some(known) = open.map(|race| race.judgement.failures()) else {
            return Ok(false);
        };
        let Some(again) = self.play_alone(outcome, name, history).await? else {
            return Ok(false);
        };
        let has_fired = again.run.has_fault_state(FaultState::Fired);
        if again.judgement.failures() > known {
            self.record(outcome, again);
        }
        Ok(has_fired)
    }
}
