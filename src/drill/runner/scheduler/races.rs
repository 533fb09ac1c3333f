//! Runs a race again, because one round may miss its duplicate.

use super::{DATA_RACES, Scheduler};
use crate::drill::error::DrillError;
use crate::drill::observed::FaultState;
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::{History, Redelivery, ScenarioName, Step};
use crate::drill::verdict::{ScenarioResult, Verdict};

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
        let mut inconclusive = None;
        for (is_reversed, first_read) in orders.into_iter().flatten() {
            for read in first_read..=MAX_OVERTAKEN_READS {
                let history = history.clone().overtaking_at(read, is_reversed);
                let round = self.race(outcome, name, history).await?;
                let Some(round) = round.filter(|round| round.run.has_fault_state(FaultState::Fired)) else {
                    break;
                };
                if round.verdict() == Verdict::Inconclusive {
                    inconclusive.get_or_insert(round);
                }
            }
        }
        // Each round tests a different read, so one inconclusive round rules out a pass. A duplicate in any round still wins.
        let is_pass = outcome.result(name).map(ScenarioResult::verdict) > Some(Verdict::Inconclusive);
        if let Some(round) = inconclusive.filter(|_| is_pass) {
            self.record(outcome, round);
        }
        Ok(())
    }

    /// Plays one more round unless the race is decided, and returns it. Its result counts if it has more failures.
    async fn race(
        &mut self,
        outcome: &mut DrillOutcome,
        name: ScenarioName,
        history: History,
    ) -> Result<Option<ScenarioResult>, DrillError> {
        // An accepted duplicate of one call must not end the search for that of another.
        let open = outcome.result(name).filter(|race| {
            let is_acceptable = race.verdict().is_failure() && outcome.may_accept;
            (race.verdict() > Verdict::Inconclusive || is_acceptable) && !self.is_aborted
        });
        let Some(known) = open.map(|race| race.judgement.failures()) else {
            return Ok(None);
        };
        let Some(again) = self.play_alone(outcome, name, history).await? else {
            return Ok(None);
        };
        if again.judgement.failures() > known {
            self.record(outcome, again.clone());
        }
        Ok(Some(again))
    }
}
