//! One scenario, as it was run and judged.

use std::sync::Arc;

use super::baseline::Baseline;
use super::doubt::Doubt;
use super::{Duplicate, Judgement, Loss, Verdict, judge};
use crate::drill::observed::{FaultState, Run, TryReason};
use crate::drill::scenario::ScenarioName;

/// A run of a scenario, its verdict, and what other runs add to that.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioResult {
    pub(crate) name: ScenarioName,
    pub(crate) run: Run,
    pub(crate) judgement: Judgement,
    /// Whether it was run again, alone.
    pub(crate) is_confirmed: bool,
    /// Whether another run of the scenario had another verdict.
    pub(crate) is_unsteady: bool,
    /// Whether its duplicate appeared beside other events, and not in the run alone.
    pub(crate) is_race: bool,
    /// How two runs differed, if that leaves the scenario inconclusive.
    pub(crate) disagreement: Option<String>,
    /// What later events no longer did after it.
    pub(crate) blockage: Option<Blockage>,
    /// The scenario whose run it continues, if it is about what a provider did later.
    pub(crate) continues: Option<ScenarioName>,
    pub(crate) cache: Option<Arc<CachedJudgement>>,
}

/// A judgement with all that it follows from. A drill looks at each run many times, and few of them have changed by then.
#[derive(Debug)]
pub(crate) struct CachedJudgement {
    /// The number of the baseline's run, and how many runs its data is from.
    baseline: (String, usize),
    run: Run,
    judgement: Judgement,
}

/// A call that later events no longer make, as behind a lock that a killed process has left.
#[derive(Clone, Debug)]
pub(crate) struct Blockage {
    pub(crate) call: usize,
    /// The scenarios that may have caused it instead.
    pub(crate) other_suspects: Vec<ScenarioName>,
}

impl ScenarioResult {
    pub(crate) fn new(baseline: &Baseline, name: ScenarioName, run: Run) -> Self {
        let mut result = Self::judged(name, Judgement::default(), run);
        result.judge_run(baseline);
        result
    }

    pub(crate) fn judged(name: ScenarioName, judgement: Judgement, run: Run) -> Self {
        Self {
            name,
            run,
            judgement,
            is_confirmed: false,
            is_unsteady: false,
            is_race: false,
            disagreement: None,
            blockage: None,
            continues: None,
            cache: None,
        }
    }

    /// Returns the worse of two runs of one scenario that disagree.
    pub(crate) fn unsteady(baseline: &Baseline, one: Self, other: Self) -> Self {
        let mut worse = if other.verdict() < one.verdict() { other } else { one };
        (worse.is_confirmed, worse.is_unsteady) = (true, true);
        let text = format!(
            "Two runs of {} ended differently: work was lost in one of them.",
            worse.name
        );
        worse.disagreement = Some(text);
        worse.judge_again(baseline);
        worse
    }

    /// Judges the run as it stands now.
    pub(crate) fn judge_again(&mut self, baseline: &Baseline) {
        if self.name.scenario.lets_days_pass() {
            return;
        }
        self.judge_run(baseline);
        if let Some(blockage) = &self.blockage {
            self.judgement.loss = Some(Loss::LaterEvents(blockage.call));
        } else if self.disagreement.is_some() && self.verdict() > Verdict::Inconclusive {
            self.judgement.doubt = self.disagreement.clone().map(Doubt::Varies);
        }
    }

    /// Sets the judgement to what the run shows by itself.
    fn judge_run(&mut self, baseline: &Baseline) {
        let version = (
            baseline.run.id.clone(),
            baseline.data.as_ref().map_or(0, |data| data.plain_runs()),
        );
        self.cache
            .take_if(|cache| cache.baseline != version || cache.run != self.run);
        let cache = self.cache.get_or_insert_with(|| {
            Arc::new(CachedJudgement {
                baseline: version,
                run: self.run.clone(),
                judgement: judge(baseline, &self.run),
            })
        });
        self.judgement = cache.judgement.clone();
    }

    pub(crate) fn verdict(&self) -> Verdict {
        self.judgement.verdict()
    }

    /// Returns whether it is an extended scenario whose fault met no call.
    pub(crate) fn is_unfired_extended(&self) -> bool {
        self.name.is_extended() && self.judgement.doubt == Some(Doubt::NotFired)
    }

    /// Returns whether its run took one stretch of time, and so can be the cause of what follows that.
    pub(crate) fn has_own_time(&self) -> bool {
        !(self.name.scenario.has_event_between() || self.name.scenario.lets_days_pass())
    }

    /// Iterates over what exists too often, including the repeats that are only a doubt.
    pub(crate) fn repeats(&self) -> impl Iterator<Item = &Duplicate> {
        let judgement = &self.judgement;
        judgement.duplicates.iter().chain(&judgement.possible_duplicates)
    }

    /// Returns whether both calls of a duplicate are certain to belong to this run's event.
    pub(crate) fn owns(&self, duplicate: &Duplicate) -> bool {
        self.run.owns(&duplicate.first.request) && self.run.owns(&duplicate.repeat.request)
    }

    /// Returns why a run that found nothing does not count as a try of its scenario.
    pub(crate) fn untried(&self) -> Option<FaultState> {
        let mut states = self.run.faults.iter().map(|log| log.state);
        match self.run.history.redelivers_while_held() {
            _ if self.verdict() <= Verdict::Accepted => None,
            true => (!self.run.has_try(TryReason::WhileHeld)).then_some(FaultState::ClientLeft),
            false => states.find(|state| !matches!(state, FaultState::NotFired | FaultState::Fired)),
        }
    }
}
