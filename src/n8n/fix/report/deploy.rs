//! What the owner must know before deploying a repair. Each report begins with it.

use std::time::Duration;

use super::RepairReport;
use crate::drill::findings::capitalized;
use crate::drill::wording::{and, distinct, in_quotes};
use crate::n8n::fix::repair::UsedId;

pub(super) const TITLE: &str = "Before you deploy";
pub(super) const ERROR_WORKFLOW: &str = "Set an error workflow in n8n. Without one, nobody is told of a job in review.";

impl RepairReport {
    pub(super) fn before_deploying(&self) -> Vec<String> {
        if !self.is_accepted() {
            return self.skipped_scenarios().into_iter().collect();
        }
        let reviews = self.reviews().into_iter();
        let reviews = reviews.map(|text| format!("Now needs a person: {}", text.replacen("The ", "the ", 1)));
        let times = self
            .after
            .as_ref()
            .and_then(|(_, differences)| differences.response_times);
        ids(self.used_ids())
            .into_iter()
            .chain(reviews)
            .chain(times.map(response_time))
            .chain(self.repair.needs_error_workflow.then(|| ERROR_WORKFLOW.to_owned()))
            .chain(self.skipped_scenarios())
            .collect()
    }

    pub(super) fn used_ids(&self) -> &[UsedId] {
        self.repair.claims.as_ref().map_or(&[], |claims| &claims.ids)
    }

    /// Names what now goes to a person.
    pub(super) fn reviews(&self) -> Vec<String> {
        let proof = self.after.iter().filter(|_| self.is_accepted());
        let reviews = proof.flat_map(|(_, differences)| &differences.reviews);
        let review = |(call, scenarios): (&String, &Vec<String>)| {
            let scenarios = distinct(scenarios.clone()).join(", ");
            format!("{}, if its outcome is unknown ({scenarios}).", capitalized(call))
        };
        reviews.map(review).collect()
    }

    fn skipped_scenarios(&self) -> Option<String> {
        (!self.skipped.is_empty()).then(|| format!("Skipped, and so not proven: {} (--skip).", self.skipped.join(", ")))
    }
}

/// Says for each id which writes use it, and what it means for a repeat.
fn ids(all: &[UsedId]) -> Vec<String> {
    let sentence = |id: &UsedId| {
        let writes = all.iter().filter(|other| other.id == id.id);
        let writes: Vec<_> = writes.map(|other| in_quotes(&other.node)).collect();
        let meaning = match (id.is_of_record, id.has_period) {
            (_, true) => "A record that is still due in the next period is written again, even if it is in review.",
            (true, false) => "A record that becomes due again with the same id and values is skipped.",
            (false, false) => "A repeat is skipped, and fails if it has other values.",
        };
        format!("The id for {} is {}. {meaning}", and(&writes), id.id)
    };
    distinct(all.iter().map(sentence))
}

fn response_time([before, after]: [Duration; 2]) -> String {
    let [added, before, after] = [after.saturating_sub(before), before, after].map(|time| time.as_secs_f64());
    format!(
        "The response time grows by {added:.1} s: a run took {before:.1} s on this machine, and now takes {after:.1} s."
    )
}
