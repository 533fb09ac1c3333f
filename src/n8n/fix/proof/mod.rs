//! Whether a repair does harm. It is judged beside its original: without a fault (`fault_free`), with `two_events`, with a
//! `known_event`, and in the same `scenarios`, by the rules of `harm`.

mod fault_free;
mod harm;
mod journal;
mod known_event;
mod scenarios;
#[cfg(test)]
mod tests;
mod two_events;

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

pub(crate) use self::harm::{Harm, Rule};
use self::known_event::Check;
use crate::n8n::N8nError;
use crate::n8n::drill::{Series, SeriesResult};

/// How a repaired workflow differs from its original.
#[derive(Debug, Default)]
pub(crate) struct Differences {
    /// In a run without faults.
    pub(crate) fault_free: Vec<String>,
    /// With two different events.
    pub(crate) two_events: Vec<String>,
    /// When the same event comes again.
    pub(crate) same_event: Check,
    /// When a known event or row comes again with another value.
    pub(crate) changed_values: Check,
    /// When a known event comes again, and its list has new items.
    pub(crate) changed_list: Check,
    /// Which of those three checks a trigger could not have, and why. A workflow without a list needs no sentence.
    pub(crate) untried: Vec<String>,
    /// The fastest delivery of a new event to the original and to the repair, for the trigger where they differ most.
    pub(crate) response_times: Option<[Duration; 2]>,
    /// In the scenarios.
    pub(crate) harms: Vec<Harm>,
    /// The calls whose unknown outcome now goes to a person, each with the scenarios that show it.
    pub(crate) reviews: BTreeMap<String, Vec<String>>,
    /// The changed nodes that ran on sample values, each as the drill describes that.
    pub(crate) unproven: Vec<String>,
    /// The scenarios that only one of the two workflows has played.
    pub(crate) not_compared: Vec<String>,
    /// The number of scenarios in which the repaired workflow was judged.
    pub(crate) scenarios: usize,
}

impl Differences {
    /// Compares each drilled trigger and branch of the original with that of the repaired workflow.
    pub(crate) async fn between(
        series: &Series<'_>,
        before: &SeriesResult,
        after: &SeriesResult,
    ) -> Result<Self, N8nError> {
        let mut differences = Self::default();
        for old in &before.triggers {
            let mut drilled = after.triggers.iter();
            let Some(new) = drilled.find(|new| new.subject.is_same_branch(&old.subject)) else {
                let errors = after.set.drills().iter();
                let errors = errors.filter_map(|(subject, outcome)| Some((subject, outcome.error()?)));
                let mut errors = errors.chain(
                    after
                        .failed_branches
                        .iter()
                        .map(|(subject, why)| (subject, why.as_str())),
                );
                let error = errors.find(|(subject, _)| subject.is_same_branch(&old.subject));
                let why = error.map_or("", |(_, why)| why);
                let text = format!("{} no longer runs to its end. {why}", old.subject.title());
                differences.fault_free.push(text.trim_end().to_owned());
                continue;
            };
            let mut found = fault_free::differences(&old.outcome.baseline, &new.outcome.baseline);
            found.extend(fault_free::further_stubs(&old.workflow.changes, &new.workflow.changes));
            if old.workflow.reports_errors() != new.workflow.reports_errors() {
                found.push("The webhook responds at another moment.".to_owned());
            }
            // Calls that differ cannot be compared under faults.
            let is_comparable = found.is_empty();
            if is_comparable {
                differences.add_scenarios(series, old, new).await?;
            }
            differences.fault_free.extend(found);
            let paired = differences.add_two_events(&series.server, old, new).await?;
            if is_comparable {
                let single = differences.add_known_event(&series.server, old, new).await?;
                let times = [0, 1].map(|at| paired[at].min(single[at]));
                let all = differences.response_times.into_iter().chain([times]);
                differences.response_times = all.max_by_key(|[old, new]| old.abs_diff(*new));
            }
        }
        Ok(differences)
    }

    pub(crate) fn note_unproven(&mut self, original: &Value, repaired: &Value, after: &SeriesResult) {
        let changes = after.triggers.iter().flat_map(|drilled| &drilled.workflow.changes);
        self.unproven = fault_free::unproven(original, repaired, changes);
    }

    pub(crate) fn has_harm(&self) -> bool {
        let checks = [&self.same_event, &self.changed_values, &self.changed_list];
        !(self.fault_free.is_empty() && self.two_events.is_empty() && self.harms.is_empty())
            || checks.iter().any(|check| !check.against.is_empty())
    }
}
