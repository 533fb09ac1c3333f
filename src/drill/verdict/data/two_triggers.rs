//! Finds a change that two triggers of one stage each make, without any fault. Two ways to one effect are a duplicate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::change::{Edit, Field, Measure, NOW};
use super::totals::{Total, Totals, totals};
use super::value::{EVENT, ID, RUN, SETUP};
use super::{DataBaseline, Difference, Ignored, edits_of_tries};
use crate::drill::observed::{Run, TriggerKind};

/// How the ids begin that name one purchase: its session, intent, charge, invoice and subscription. A customer or a price has many.
const PAYMENT_OBJECTS: [&str; 5] = ["cs_", "pi_", "ch_", "in_", "sub_"];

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

/// A field that two deliveries each add to.
struct Repeat {
    stage: usize,
    triggers: [usize; 2],
    key: (Field, Measure),
    likeness: Likeness,
    once: Total,
    in_stage: Total,
}

/// How alike two changes are, the most alike first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Same,
    /// Rows with the same amount and other texts, or rows about one object of the payment that only fill other columns.
    SameSubject,
    /// Other amounts, or other rows about the same buyer.
    SamePlace,
}

/// The steady values of a new row, by column.
type RowValues<'e> = BTreeSet<(&'e str, &'e str, u64)>;

impl DataBaseline {
    /// Takes a run that shows what each trigger does, for a job whose plain runs do not.
    pub(crate) fn set_stepwise_run(&mut self, run: &Run) {
        self.triggers = TriggerRuns::of(run);
    }

    pub(crate) fn stepwise_run(&self) -> Option<&Run> {
        self.triggers.stepwise.as_deref()
    }

    /// Returns the triggers that move a number as a later one does. A run without each shows whether both moves count.
    pub(crate) fn suspected_triggers(&self) -> BTreeSet<usize> {
        let moves = self
            .repeats(Likeness::Same)
            .filter(|repeat| repeat.key.1 != Measure::Count && !self.causes_others(repeat.triggers[0]));
        moves.map(|repeat| repeat.triggers[0]).collect()
    }

    /// Returns whether a trigger has made the mock send the others, so that no run can be without it.
    fn causes_others(&self, trigger: usize) -> bool {
        (self.stepwise_run())
            .is_some_and(|run| run.has_trigger(TriggerKind::Event) && run.triggers[trigger].kind == TriggerKind::Main)
    }

    /// Returns whether a number may be a state that goes up by one with the job and again with its webhook. No run can show that.
    fn may_be_state(&self, repeat: &Repeat) -> bool {
        let is_step = repeat.key.1 == Measure::Number && repeat.once.rise <= 1.0 && repeat.once.fall == 0.0;
        is_step && self.causes_others(repeat.triggers[0])
    }

    pub(crate) fn add_run_without(&mut self, trigger: usize, run: &Run) {
        if let Some(stage) = run.triggers.get(trigger).map(|left_out| left_out.stage) {
            self.triggers.without.insert(trigger, stage_totals(run, stage));
        }
    }

    /// Returns the fields to which two triggers each make the same change.
    pub(crate) fn changed_by_two_triggers(&self) -> Vec<Difference> {
        let mut differences: Vec<Difference> = Vec::new();
        for repeat in self.repeats(Likeness::Same) {
            let (field, measure) = &repeat.key;
            // The second trigger may set what the first has begun, as when it copies a total.
            let without = (self.triggers.without.get(&repeat.triggers[0])).and_then(|totals| totals.get(&repeat.key));
            let adds_up = *measure == Measure::Count
                || !without.is_some_and(|without| without.equals(&repeat.in_stage, *measure));
            // A state that is stored as a number goes up in steps of one, and each step needs the one before.
            let has_waited = without.is_none() && self.triggers.without.contains_key(&repeat.triggers[0]);
            let is_state = *measure == Measure::Number && has_waited && repeat.once.rise + repeat.once.fall <= 1.0;
            if adds_up
                && !is_state
                && !self.may_be_state(&repeat)
                && differences.iter().all(|known| known.field != *field)
            {
                differences.push(Difference {
                    stage: repeat.stage,
                    triggers: self.phrases(repeat.triggers),
                    ..Difference::new(field, *measure, repeat.once, repeat.in_stage)
                });
            }
        }
        differences
    }

    pub(super) fn recorded_twice(&self) -> Option<Field> {
        self.repeats(Likeness::SameSubject).next().map(|repeat| repeat.key.0)
    }

    /// Returns the fields to which two triggers each add, each with those triggers. That may be one grant in two forms.
    pub(crate) fn shared_by_two_triggers(&self) -> BTreeMap<Field, [String; 2]> {
        let (mut shared, reported) = (BTreeMap::new(), self.changed_by_two_triggers());
        let steps = self.repeats(Likeness::Same).filter(|repeat| self.may_be_state(repeat));
        let all = self.repeats(Likeness::SamePlace).chain(steps);
        for repeat in all.filter(|repeat| reported.iter().all(|one| one.field != repeat.key.0)) {
            if let Some(phrases) = self.phrases(repeat.triggers) {
                shared.entry(repeat.key.0).or_insert(phrases);
            }
        }
        shared
    }

    fn phrases(&self, triggers: [usize; 2]) -> Option<[String; 2]> {
        let run = self.triggers.stepwise.as_ref()?;
        Some(triggers.map(|index| run.triggers[index].phrase()))
    }

    fn repeats(&self, wanted: Likeness) -> impl Iterator<Item = Repeat> {
        let stages = self
            .triggers
            .stepwise
            .iter()
            .flat_map(|run| self.stages().enumerate().map(move |stage| (run, stage)));
        let all = stages.flat_map(|(run, (stage, baseline))| baseline.repeats_in_stage(run, stage));
        all.filter(move |repeat| repeat.likeness == wanted)
    }

    fn repeats_in_stage(&self, run: &Run, stage: usize) -> Vec<Repeat> {
        let (deliveries, totals_of_stage, mut repeats) =
            (self.deliveries(run, stage), stage_totals(run, stage), Vec::new());
        for (at, first) in deliveries.iter().enumerate() {
            for (key, once) in totals(&first.edits) {
                let in_stage = totals_of_stage.get(&key).cloned().unwrap_or_default();
                // Another trigger may have taken the first change back.
                let later = deliveries[at + 1..]
                    .iter()
                    .filter(|_| in_stage.excess(&once, key.1).is_some());
                for second in later {
                    let likeness = match key.1 {
                        Measure::Count => self.likeness_of_rows([first, second], &key.0),
                        _ => self.likeness_of_moves(&key, &once, second),
                    };
                    repeats.extend(likeness.map(|likeness| Repeat {
                        stage,
                        triggers: [first.trigger, second.trigger],
                        key: key.clone(),
                        likeness,
                        once: once.clone(),
                        in_stage: in_stage.clone(),
                    }));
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

    /// Compares the move of a number or a date with what a second delivery does to it, in a row that exists already.
    fn likeness_of_moves(
        &self,
        key @ (field, measure): &(Field, Measure),
        once: &Total,
        second: &Delivery,
    ) -> Option<Likeness> {
        let in_place: Vec<_> = (second.edits.iter())
            .filter(|edit| !edit.is_new && edit.field == *field)
            .cloned()
            .collect();
        let again = totals(&in_place)
            .remove(key)
            .filter(|_| matches!(measure, Measure::Number | Measure::Time))?;
        let is_grant = once.rise > 1.0 && again.rise > 1.0 && self.ignores(field, *measure).is_none();
        match again.equals(once, *measure) {
            true => Some(Likeness::Same),
            false => (is_grant && *measure == Measure::Number).then_some(Likeness::SamePlace),
        }
    }

    /// Compares the rows that two deliveries add to a table, or the items that they add to a list of an existing row.
    fn likeness_of_rows(&self, deliveries: [&Delivery; 2], whole: &Field) -> Option<Likeness> {
        let [own, others] = deliveries.map(|delivery| {
            let mut counts =
                (delivery.edits.iter()).filter(|edit| edit.field == *whole && edit.measure == Measure::Count);
            let has_grown = counts.any(|edit| !edit.is_new && edit.amount > 0.0);
            if has_grown {
                self.new_rows(delivery, whole)
            } else {
                Vec::new()
            }
        });
        own.iter()
            .flat_map(|row| others.iter().filter_map(|other| likeness(row, other)))
            .min()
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

/// Compares two new rows. One payment has several ids, so those tell rows apart only if nothing else says what a row is about.
fn likeness(one: &[&Edit], other: &[&Edit]) -> Option<Likeness> {
    let [amounts, other_amounts] =
        [one, other].map(|row| values(&Vec::from_iter(row.iter().copied().filter(|edit| edit.is_amount()))));
    let [own, theirs] = [one, other].map(values);
    // A copy of an event names the buyer too, but only inside its JSON.
    let mut common = own
        .intersection(&theirs)
        .filter(|(column, ..)| !column.contains('.') || column.contains("[]"));
    let names_buyer =
        common.any(|(_, value, _)| [ID, RUN, SETUP].iter().any(|mark| value.contains(mark)) && !value.contains(EVENT));
    // A record of a handled event is what a guard looks like.
    let is_guard = amounts.is_empty() && one.iter().chain(other).any(|edit| edit.value.contains(EVENT));
    let may_differ =
        |value: &str| (!amounts.is_empty() || names_buyer) && (value.contains(ID) || value.contains(EVENT));
    match own.symmetric_difference(&theirs).all(|(_, value, _)| may_differ(value)) {
        true if !is_guard => Some(Likeness::Same),
        false if !amounts.is_empty() && amounts == other_amounts => Some(Likeness::SameSubject),
        false if !is_guard && are_parts_of_one_record(one, other) => Some(Likeness::SameSubject),
        _ => (names_buyer || !amounts.is_empty()).then_some(Likeness::SamePlace),
    }
}

/// Returns whether two rows have the id of one object of the payment, and no column that says what tells them apart.
fn are_parts_of_one_record(one: &[&Edit], other: &[&Edit]) -> bool {
    let pairs = one.iter().flat_map(|own| other.iter().map(move |theirs| (own, theirs)));
    let mut in_both = pairs.filter(|(own, theirs)| own.field == theirs.field);
    let is_object =
        |edit: &Edit| edit.value.ends_with(ID) && PAYMENT_OBJECTS.iter().any(|prefix| edit.value.starts_with(prefix));
    in_both
        .clone()
        .any(|(own, theirs)| is_object(own) && own.result == theirs.result)
        && in_both.all(|(own, theirs)| values(&[own]) == values(&[theirs]))
}

fn values<'e>(row: &[&'e Edit]) -> RowValues<'e> {
    row.iter()
        .map(|edit| (edit.field.column.as_str(), edit.value.as_str(), edit.amount.to_bits()))
        .collect()
}
