//! Whether a repair does harm. It is judged beside its original: without a fault (`fault_free`), with `two_events`, and in the same
//! `scenarios`, by the rules of `harm`.

mod fault_free;
mod harm;
mod scenarios;
#[cfg(test)]
mod tests;
mod two_events;

use std::collections::BTreeMap;

use serde_json::Value;

pub(crate) use self::harm::{Harm, Rule};
use crate::n8n::N8nError;
use crate::n8n::drill::{Series, SeriesResult};

/// How a repaired workflow differs from its original.
#[derive(Debug, Default)]
pub(crate) struct Differences {
    /// In a run without faults.
    pub(crate) fault_free: Vec<String>,
    /// With two different events.
    pub(crate) two_events: Vec<String>,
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
            if found.is_empty() {
                differences.add_scenarios(series, old, new).await?;
            }
            differences.fault_free.extend(found);
            differences.add_two_events(&series.server, old, new).await?;
        }
        Ok(differences)
    }

    pub(crate) fn note_unproven(&mut self, original: &Value, repaired: &Value, after: &SeriesResult) {
        let changes = after.triggers.iter().flat_map(|drilled| &drilled.workflow.changes);
        self.unproven = fault_free::unproven(original, repaired, changes);
    }

    pub(crate) fn has_harm(&self) -> bool {
        !(self.fault_free.is_empty() && self.two_events.is_empty() && self.harms.is_empty())
    }
}
