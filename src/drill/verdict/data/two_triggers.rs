//! Finds a change that two triggers of one stage each make, without any fault. Two ways to one effect are a duplicate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::change::{Edit, Field, Measure, NOW};
use super::totals::{Total, Totals, totals};
use super::value::{EVENT, ID, RUN, SETUP};
use super::{DataBaseline, Difference, Ignored, edits_of_tries};
use crate::drill::observed::Run;

/// The runs that show what each trigger does.
#[derive(Clone, Debug, Default)]
pub(super) struct TriggerRuns {
    /// A run without a fault, in which each trigger had time for its work.
    stepwise: Option<Arc<Run>>,
    /// For a trigger, what its stage changes without it.
    without: BTreeMap<usize, Totals>,
}

impl TriggerRuns {
    pub(super) fn of(run: &Run) -> Self {
        Self {
            stepwise: run.has_several_triggers().then(|| Arc::new(run.clone())),
            without: BTreeMap::new(),
        }
    }
}

/// What one delivery of a trigger has changed.
struct Delivery {
    trigger: usize,
    edits: Vec<Edit>,
}

/// A change that two deliveries each make.
struct Repeat {
    stage: usize,
    triggers: [usize; 2],
    key: (Field, Measure),
    once: Total,
    in_stage: Total,
}

/// The steady values of a new row, by column.
type RowValues<'e> = BTreeSet<(&'e str, &'e str, u64)>;

impl DataBaseline {
    /// Returns the triggers that move a number as a later one does. A run without each shows whether both moves count.
    pub(crate) fn suspected_triggers(&self) -> BTreeSet<usize> {
        let moves = self
            .repeats()
            .into_iter()
            .filter(|repeat| repeat.key.1 != Measure::Count);
        moves.map(|repeat| repeat.triggers[0]).collect()
    }

    pub(crate) fn add_run_without(&mut self, trigger: usize, run: &Run) {
        if let Some(stage) = run.triggers.get(trigger).map(|left_out| left_out.stage) {
            self.triggers.without.insert(trigger, stage_totals(run, stage));
        }
    }

    /// Returns the fields that two triggers each change.
    pub(crate) fn changed_by_two_triggers(&self) -> Vec<Difference> {
        let mut differences: Vec<Difference> = Vec::new();
        for Repeat {
            stage,
            triggers,
            key,
            once,
            in_stage,
        } in self.repeats()
        {
            // The second trigger may set what the first has begun, as when it copies a total.
            let without = self
                .triggers
                .without
                .get(&triggers[0])
                .and_then(|totals| totals.get(&key));
            let adds_up = key.1 == Measure::Count || !without.is_some_and(|without| without.equals(&in_stage, key.1));
            if adds_up && differences.iter().all(|known| known.field != key.0) {
                let names = (self.triggers.stepwise.as_ref()).map(|run| triggers.map(|at| run.triggers[at].phrase()));
                differences.push(Difference {
                    stage,
                    triggers: names,
                    ..Difference::new(&key.0, key.1, once, in_stage)
                });
            }
        }
        differences
    }

    fn repeats(&self) -> Vec<Repeat> {
        let Some(run) = &self.triggers.stepwise else {
            return Vec::new();
        };
        let mut repeats = Vec::new();
        for (stage, baseline) in self.stages().enumerate() {
            let (deliveries, in_stage) = (baseline.deliveries(run, stage), stage_totals(run, stage));
            for (at, second) in deliveries.iter().enumerate() {
                for first in &deliveries[..at] {
                    for (key, once) in same_moves(first, second)
                        .into_iter()
                        .chain(baseline.same_rows(first, second))
                    {
                        let in_stage = in_stage.get(&key).cloned().unwrap_or_default();
                        // A trigger in between may have taken the first change back.
                        if in_stage.excess(&once, key.1).is_some_and(|factor| factor > 1.5) {
                            repeats.push(Repeat {
                                stage,
                                triggers: [first.trigger, second.trigger],
                                key,
                                once,
                                in_stage,
                            });
                        }
                    }
                }
            }
        }
        repeats
    }

    /// Returns the deliveries of a stage that have changed something which may matter.
    fn deliveries(&self, run: &Run, stage: usize) -> Vec<Delivery> {
        let tries = run.tries.iter().enumerate().filter(|(_, one)| one.stage == stage);
        let deliveries = tries.filter_map(|(index, one)| {
            let mut edits = edits_of_tries(run, index..index + 1);
            edits.retain(|edit| {
                self.is_watched(&edit.field)
                    && matches!(
                        self.ignores(&edit.field, edit.measure),
                        None | Some((_, Ignored::Varies))
                    )
            });
            Some(Delivery {
                trigger: one.trigger?,
                edits,
            })
        });
        deliveries.filter(|delivery| !delivery.edits.is_empty()).collect()
    }

    /// Returns the tables and lists to which both deliveries add the same row, each with what the first has added.
    fn same_rows(&self, first: &Delivery, second: &Delivery) -> Vec<((Field, Measure), Total)> {
        let mut counts = totals(&first.edits);
        counts.retain(|(whole, measure), total| {
            let [own, others] = [first, second].map(|delivery| self.new_rows(delivery, whole));
            *measure == Measure::Count
                && total.rise > 0.0
                && own.iter().any(|row| others.iter().any(|other| is_same_row(row, other)))
        });
        counts.into_iter().collect()
    }

    /// Returns the rows that a delivery has added to a table or a list, without their times and what differs from job to job.
    fn new_rows<'d>(&self, delivery: &'d Delivery, whole: &Field) -> Vec<Vec<&'d Edit>> {
        let mut rows: BTreeMap<usize, Vec<&Edit>> = BTreeMap::new();
        for edit in delivery
            .edits
            .iter()
            .filter(|edit| edit.is_new && edit.field.is_within(whole))
        {
            let is_time = matches!(edit.measure, Measure::Time | Measure::Shift) || edit.value == NOW;
            let is_steady = !is_time && self.ignores(&edit.field, edit.measure).is_none();
            rows.entry(edit.item).or_default().extend(is_steady.then_some(edit));
        }
        rows.into_values().collect()
    }
}

fn stage_totals(run: &Run, stage: usize) -> Totals {
    let tries = run.tries.partition_point(|one| one.stage < stage)..run.tries.partition_point(|one| one.stage <= stage);
    totals(&edits_of_tries(run, tries))
}

/// Returns the numbers and dates that both deliveries move equally, the second in a row that exists already.
fn same_moves(first: &Delivery, second: &Delivery) -> Totals {
    let in_place: Vec<_> = second.edits.iter().filter(|edit| !edit.is_new).cloned().collect();
    let (mut moves, again) = (totals(&first.edits), totals(&in_place));
    moves.retain(|key @ (_, measure), total| {
        matches!(measure, Measure::Number | Measure::Time)
            && again.get(key).is_some_and(|again| again.equals(total, *measure))
    });
    moves
}

/// Returns whether two new rows record the same thing. One payment has several ids, so those count only if nothing else says what a row is.
fn is_same_row(one: &[&Edit], other: &[&Edit]) -> bool {
    let has_amount = one.iter().any(|edit| edit.is_amount());
    let names_event = |text: &str| text.contains(EVENT);
    // A record of a handled event is what a guard looks like.
    if !has_amount && one.iter().chain(other).any(|edit| names_event(&edit.value)) {
        return false;
    }
    let [own, theirs] = [one, other].map(values);
    let names_buyer = own
        .intersection(&theirs)
        .any(|(_, value, _)| [ID, RUN, SETUP].iter().any(|mark| value.contains(mark)));
    let mut differing = own.symmetric_difference(&theirs);
    differing.all(|(_, value, _)| (has_amount || names_buyer) && (value.contains(ID) || names_event(value)))
}

fn values<'e>(row: &[&'e Edit]) -> RowValues<'e> {
    row.iter()
        .map(|edit| (edit.field.column.as_str(), edit.value.as_str(), edit.amount.to_bits()))
        .collect()
}
