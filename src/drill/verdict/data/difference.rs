//! One difference between a run's data and the baseline's, and what it means.

use super::change::{Field, Measure, NOW, STAMP_SECONDS};
use super::value::{HOUR, ID};
use super::{DataBaseline, Total};
use crate::drill::acceptance::Occurrence;
use crate::drill::observed::{Run, TryReason};
use crate::drill::scenario::{Injection, Order};
use crate::drill::verdict::Verdict;

/// A field that a run has changed otherwise than the baseline does.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Difference {
    pub(crate) field: Field,
    pub(crate) measure: Measure,
    pub(crate) baseline: Total,
    pub(crate) found: Total,
    /// The stage at whose end it is there.
    pub(crate) stage: usize,
    /// The two triggers that each make the change, if no scenario is needed for that.
    pub(crate) triggers: Option<[String; 2]>,
    /// A duplicate, diverged or lost.
    pub(crate) verdict: Verdict,
    /// What the user would have to accept. It is filled in when the drill has ended.
    pub(crate) occurrence: Option<Occurrence>,
    pub(crate) is_accepted: bool,
}

/// Returns whether a time that is so many seconds from now may be now, as the local time of some zone.
fn is_zone_offset(seconds: f64) -> bool {
    let quarter = HOUR / 4.0;
    seconds < 14.0 * HOUR + STAMP_SECONDS && (seconds - (seconds / quarter).round() * quarter).abs() < STAMP_SECONDS
}

impl Difference {
    pub(super) fn new(field: &Field, measure: Measure, baseline: Total, found: Total) -> Self {
        let (field, verdict) = (field.clone(), Verdict::Duplicate);
        Self {
            field,
            measure,
            baseline,
            found,
            stage: 0,
            triggers: None,
            verdict,
            occurrence: None,
            is_accepted: false,
        }
    }

    /// Returns whether it is about a text, a flag or whether rows exist, and not about an amount or a date.
    pub(super) fn is_about_state(&self) -> bool {
        let is_flag = |total: &Total| total.rise + total.fall <= 1.0;
        match self.measure {
            Measure::Value => true,
            Measure::Count => self.found.rise > self.baseline.rise && self.baseline.rise == 0.0,
            Measure::Number => is_flag(&self.baseline) && is_flag(&self.found),
            Measure::Time | Measure::Shift => false,
        }
    }

    fn differs_only_in_ids(&self) -> bool {
        let sides = [(&self.baseline, &self.found), (&self.found, &self.baseline)];
        sides.into_iter().all(|(own, other)| {
            let values: Vec<_> = own.values_beyond(other).collect();
            !values.is_empty() && values.iter().all(|value| value.contains(ID))
        })
    }

    /// Returns it with its verdict, unless it is no difference or a harmless one.
    pub(super) fn judged(mut self, baseline: &DataBaseline, run: &Run) -> Option<Self> {
        let (usual, measure) = (&self.baseline, self.measure);
        // A stamp of the time that only this run has set says when, and not what.
        if self.found.values.get(NOW) > usual.values.get(NOW) {
            self.found.values.remove(NOW);
            self.found
                .values
                .extend(usual.values.get(NOW).map(|count| (NOW.to_owned(), *count)));
        }
        let is_unknown = *usual == Total::default();
        let is_in_json = self.field.column.contains(['.', '[']) && !baseline.is_named(&self.field);
        let is_taken_back = run.last_stage() > 0 && baseline.changes_field(&self.field);
        let faults = || run.faults.iter().map(|log| log.fault.kind);
        let is_refused = faults().any(Injection::is_refusal);
        let has_failed = faults().any(|kind| kind != Injection::Align) || run.history.leaves_out_trigger();
        let order = run.history.order();
        let has_other_events = run.has_try(TryReason::SecondEvent) || run.history.changes_order();
        let is_marker = baseline.is_marker(&self.field.table) && !baseline.is_named(&self.field);
        let verdict = match self.found.excess(usual, measure) {
            _ if self.found.equals(usual, measure) => return None,
            // Which events are recorded depends on which come, and when.
            _ if is_marker && has_other_events => return None,
            // One payment has several ids, and the trigger that comes first chooses which is kept.
            _ if order.is_some() && self.differs_only_in_ids() => return None,
            // After a decline or a rejected recipient, it is right to record a second try.
            Some(_) if is_refused && measure == Measure::Count => return None,
            // After a fault, the record of an event may count the attempts. Any other repeat shows whether such a number adds up.
            Some(_) if has_failed && is_marker && measure == Measure::Number => return None,
            Some(_) => Verdict::Duplicate,
            // It is right to give up then, too.
            None if is_refused => return None,
            // After a fault, a job may rightly note an error or another state. Only missing work is wrong.
            None if has_failed => self.found.lacks_part_of(usual, measure).then_some(Verdict::Lost)?,
            // A record of an event may say that the event came again.
            None if is_marker => return None,
            // So may a further key in JSON. A time that moves by minutes is mostly a deadline that was set again.
            None if is_unknown && measure == Measure::Shift => return None,
            None if is_unknown && measure == Measure::Time && is_zone_offset(self.found.rise + self.found.fall) => {
                return None;
            }
            None if is_unknown && is_in_json && !is_taken_back => return None,
            // In another order, a stored copy may be that of another object, with other keys.
            None if (order == Some(Order::Reversed) || run.history.overlaps_triggers())
                && self.found == Total::default()
                && is_in_json =>
            {
                return None;
            }
            None => Verdict::Diverged,
        };
        Some(Self { verdict, ..self })
    }
}
