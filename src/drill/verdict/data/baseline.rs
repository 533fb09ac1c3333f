//! What a job does to the data when nothing fails, and what cannot be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::change::{Edit, Field, Measure, edits};
use super::idle::Idle;
use super::totals::{Total, Totals, totals};
use super::two_triggers::TriggerRuns;
use super::value::{EVENT, ID};
use super::{context, edits_by_stage, job_edits};
use crate::database::{Row, TableChange};
use crate::drill::assumption::{Assumed, Assumption};
use crate::drill::observed::{DataChange, Run, STATE_TABLE};

/// Why a table or a column is not compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ignored {
    /// The user has declared it repeatable.
    Assumed,
    /// It records events that the job has nothing to do with.
    Log,
    Idle,
    /// It differs between runs without a fault, as an id does.
    Varies,
}

/// Why the data cannot show that a job is done once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DataDoubt {
    NothingToCompare,
    /// Runs without a fault differ in a field that must be compared.
    Varies(Field),
    /// The job changes this field, and so does something else.
    AlsoIdle(Field),
    /// A redelivery moves this number again, by another amount. No two jobs move it equally either.
    MovesAgain(Field),
    /// Two triggers each add a row to this table, with the same amount or about the same object. The rows are not equal.
    RecordedTwice(Field),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct DataBaseline {
    /// The tables that are read.
    pub(crate) tables: Vec<String>,
    /// The values of `--watch`.
    named: Vec<String>,
    /// The fields that the user has declared repeatable.
    repeatable: Vec<String>,
    pub(super) idle: Idle,
    logs: BTreeSet<Field>,
    /// What the event that is about nothing of the job's has changed.
    unrelated: Totals,
    /// Whether the job goes on writing after its trigger has ended.
    pub(crate) is_late: bool,
    pub(crate) has_setup: bool,
    /// How a node was replaced that may keep the job from running twice.
    pub(crate) replaced_guard: Option<String>,
    pub(super) plain: Vec<PlainRun>,
    /// The same for the end of each stage but the last, if the job has several. A cancellation wipes what came before.
    earlier: Vec<Self>,
    pub(super) triggers: TriggerRuns,
}

#[derive(Clone, Debug)]
pub(super) struct PlainRun {
    edits: Vec<Edit>,
    pub(super) totals: Totals,
    seconds: f64,
}

impl DataBaseline {
    /// Begins with the drill's first run, which shows what changes by itself. The first job may do more than any later one.
    pub(crate) fn new(
        first: &Run,
        quiet: Duration,
        tables: Vec<String>,
        named: Vec<String>,
        assumptions: &[Assumption],
    ) -> Self {
        let repeatable = assumptions.iter().filter(|one| one.kind == Assumed::Repeatable);
        let idle = Idle::of(first, quiet);
        let changes = &first.data.changes;
        // One of several triggers may leave work behind, and a later one do its own at once.
        let considered = if first.has_several_triggers() { usize::MAX } else { 1 };
        let is_late = (idle.work(first, quiet).take(considered))
            .any(|at| at > 0 && changes[at - 1].try_index == changes[at].try_index);
        let repeatable = repeatable.map(|one| one.pattern.clone()).collect();
        Self {
            tables,
            named,
            repeatable,
            idle,
            is_late,
            ..Self::default()
        }
    }

    /// Notes what has recorded an event that is about nothing of the job's. `marks` are its id and its type.
    pub(crate) fn note_unrelated_event(&mut self, tables: Vec<TableChange>, marks: &[String], run: &Run) {
        let change = &DataChange {
            tables,
            ..DataChange::default()
        };
        let is_marked = |row: &Row| row.values().any(|value| marks.iter().any(|mark| value.contains(mark)));
        self.unrelated = totals(&edits([change], context(run)));
        // A log of requests may name no event. Then the job's rows do not say either whom or what they are about.
        let of_job: Vec<_> = edits_by_stage(run).collect();
        let is_anonymous = |table: &TableChange| {
            let mut own = of_job.iter().filter(|edit| edit.field.table == table.table);
            table.added.len() > table.removed.len()
                && own.all(|edit| {
                    (edit.is_new || edit.measure == Measure::Count) && !edit.is_in_own_row && !edit.value.contains(ID)
                })
        };
        let is_log = |table: &&TableChange| table.added.iter().any(is_marked) || is_anonymous(table);
        for table in change.tables.iter().filter(is_log) {
            if table.added.len() > table.removed.len() {
                self.logs.insert(Field::rows(&table.table));
            } else {
                let edits = edits([change], context(run)).into_iter().map(|edit| edit.field);
                self.logs.extend(edits.filter(|field| field.table == table.table));
            }
        }
    }

    pub(crate) fn add_plain_run(&mut self, run: &Run) {
        if self.plain.is_empty() {
            self.earlier = vec![self.clone(); run.last_stage()];
            self.triggers = TriggerRuns::of(run);
        }
        for (stage, baseline) in self.earlier.iter_mut().enumerate() {
            baseline.add_end_of(&run.until_stage(stage));
        }
        self.add_end_of(run);
    }

    /// Iterates over the baselines for the end of each stage. The last one is this one.
    pub(super) fn stages(&self) -> impl Iterator<Item = &Self> {
        self.earlier.iter().chain([self])
    }

    pub(super) fn stage(&self, stage: usize) -> &Self {
        self.earlier.get(stage).unwrap_or(self)
    }

    fn add_end_of(&mut self, run: &Run) {
        let (edits, end) = (job_edits(run), run.data.changes.last());
        let seconds = end.map_or(0.0, |end| end.at.as_secs_f64());
        self.plain.push(PlainRun {
            totals: totals(&edits),
            edits,
            seconds,
        });
    }

    pub(crate) fn plain_runs(&self) -> usize {
        self.plain.len()
    }

    /// Returns when the data last changed in a run, other than by itself.
    pub(crate) fn last_work(&self, run: &Run, quiet: Duration) -> Option<Duration> {
        self.idle.work(run, quiet).next().map(|at| run.data.changes[at].at)
    }

    /// Returns whether a run has made all changes of the baseline, up to its latest stage.
    pub(crate) fn is_complete(&self, run: &Run) -> bool {
        let (found, none, stage) = (totals(&job_edits(run)), Total::default(), self.stage(run.last_stage()));
        let mut expected = stage.plain.first().into_iter().flat_map(|plain| &plain.totals);
        expected.all(|(key @ (field, measure), usual)| {
            stage.ignores(field, *measure).is_some() || !found.get(key).unwrap_or(&none).lacks_part_of(usual, *measure)
        })
    }

    /// Returns whether a run has made none of the changes that are compared.
    pub(crate) fn is_missed_by(&self, run: &Run) -> bool {
        let compared = self.compared();
        !compared.is_empty() && edits_by_stage(run).all(|edit| !compared.contains(&edit.field))
    }

    /// Returns whether the user has named a field's column, and not only its table.
    fn is_named_column(&self, field: &Field) -> bool {
        let mut columns = self.named.iter().filter(|name| **name != field.table);
        field.table == STATE_TABLE || columns.any(|name| field.is_named_by(name))
    }

    pub(super) fn is_named(&self, field: &Field) -> bool {
        field.table == STATE_TABLE || self.named.iter().any(|name| field.is_named_by(name))
    }

    /// Returns whether a field is among those that the user has chosen. A table's primary key is read in any case.
    pub(super) fn is_watched(&self, field: &Field) -> bool {
        self.named.is_empty() || self.is_named(field)
    }

    /// Returns whether the user has left a whole table to the snapshots.
    pub(crate) fn watches_table(&self, table: &str) -> bool {
        self.tables
            .iter()
            .any(|own| own.eq_ignore_ascii_case(table) && self.is_watched(&Field::rows(own)))
    }

    /// Returns why a measure of a field is not compared, and the field or table that this reason is about.
    pub(super) fn ignores(&self, field: &Field, measure: Measure) -> Option<(Field, Ignored)> {
        if self.repeatable.iter().any(|name| field.is_named_by(name)) {
            let is_whole = self
                .repeatable
                .iter()
                .any(|name| Field::rows(&field.table).is_named_by(name));
            return Some((
                if is_whole {
                    Field::rows(&field.table)
                } else {
                    field.clone()
                },
                Ignored::Assumed,
            ));
        }
        let log = self
            .logs
            .iter()
            .find(|log| field.is_within(log) && !self.is_named(field));
        (log.map(|log| (log.clone(), Ignored::Log)))
            .or_else(|| Some((self.idle.covering(field)?.clone(), Ignored::Idle)))
            .or_else(|| self.varies(field, measure).then(|| (field.clone(), Ignored::Varies)))
    }

    fn totals_of(&self, field: &Field, measure: Measure) -> Vec<Total> {
        let key = (field.clone(), measure);
        Vec::from_iter(
            self.plain
                .iter()
                .map(|run| run.totals.get(&key).cloned().unwrap_or_default()),
        )
    }

    pub(super) fn is_changed_by_last_stage(&self, field: &Field, measure: Measure) -> bool {
        (self.earlier.last())
            .is_some_and(|before| before.totals_of(field, measure).first() != self.totals_of(field, measure).first())
    }

    fn varies(&self, field: &Field, measure: Measure) -> bool {
        let all = self.totals_of(field, measure);
        all.iter().any(|total| !total.equals(&all[0], measure))
    }

    /// Iterates over what any run without a fault has changed by the end of a stage, each with the baseline of that stage.
    fn changed(&self) -> impl Iterator<Item = (&Self, &Field, Measure)> {
        self.stages().flat_map(|stage| {
            let all: BTreeSet<_> = stage.plain.iter().flat_map(|run| run.totals.keys()).collect();
            let watched = all.into_iter().filter(|(field, _)| stage.is_watched(field));
            watched.map(move |(field, measure)| (stage, field, *measure))
        })
    }

    /// Returns whether the runs without a fault change a table.
    pub(super) fn touches(&self, table: &str) -> bool {
        let mut runs = self.stages().flat_map(|stage| &stage.plain);
        runs.any(|run| run.totals.keys().any(|(field, _)| field.table == table))
    }

    /// Returns whether the runs without a fault change a field, even if a later stage takes that back.
    pub(super) fn changes_field(&self, field: &Field) -> bool {
        let mut runs = self.stages().flat_map(|stage| &stage.plain);
        runs.any(|run| run.totals.keys().any(|(changed, _)| changed == field))
    }

    /// Returns the fields that the job changes and that are compared.
    pub(crate) fn compared(&self) -> BTreeSet<&Field> {
        let compared = self
            .changed()
            .filter(|(stage, field, measure)| stage.ignores(field, *measure).is_none());
        compared.map(|(_, field, _)| field).collect()
    }

    /// Returns the fields that change in runs without a fault and are not compared.
    pub(crate) fn ignored(&self) -> BTreeMap<Field, Ignored> {
        let ignored = self
            .changed()
            .filter_map(|(stage, field, measure)| stage.ignores(field, measure));
        ignored.collect()
    }

    /// Returns the ignored fields in which a duplicate could hide: those that change by themselves, numbers that each job
    /// moves, and amounts in a log, which may be a ledger.
    pub(crate) fn blind_spots(&self) -> BTreeSet<Field> {
        let spots = self
            .changed()
            .filter_map(|(stage, field, measure)| match stage.ignores(field, measure)? {
                (field, Ignored::Idle) => Some(field),
                (field, Ignored::Varies) => stage.is_moved_in_place(&field, measure).then_some(field),
                (_, Ignored::Log) => stage.is_amount_of_job(field, measure).then(|| field.clone()),
                (_, Ignored::Assumed) => None,
            });
        spots.collect()
    }

    /// Returns whether each job writes one same amount to a field, and the unrelated event does not.
    fn is_amount_of_job(&self, field: &Field, measure: Measure) -> bool {
        let mut edits = self.plain.iter().flat_map(|run| &run.edits);
        edits.any(|edit| (&edit.field, edit.measure) == (field, measure) && edit.is_amount())
            && !self.varies(field, measure)
            && self.unrelated.get(&(field.clone(), measure)) != self.totals_of(field, measure).first()
    }

    fn is_moved_in_place(&self, field: &Field, measure: Measure) -> bool {
        let mut edits = self.plain.iter().flat_map(|run| &run.edits);
        measure != Measure::Value && edits.any(|edit| (&edit.field, edit.measure) == (field, measure) && !edit.is_new)
    }

    /// Returns whether a table only remembers events: its new rows have an event's id, and no amount.
    pub(super) fn is_marker(&self, table: &str) -> bool {
        let edits = self.plain.iter().flat_map(|run| &run.edits);
        let new: Vec<_> = edits.filter(|edit| edit.is_new && edit.field.table == table).collect();
        let is_amount = |edit: &&Edit| edit.is_amount() && !self.varies(&edit.field, edit.measure);
        new.iter().any(|edit| edit.value.contains(EVENT)) && !new.iter().any(is_amount)
    }

    /// Returns the first reason why the data proves nothing. A job that has calls need not change any, unless the user has named it.
    pub(crate) fn doubt(&self, has_calls: bool) -> Option<DataDoubt> {
        let unclear = self
            .changed()
            .find_map(|(stage, field, measure)| match stage.ignores(field, measure)? {
                (whole, Ignored::Idle) if self.is_named(field) || stage.is_also_changed_by_job(field, measure) => {
                    Some(DataDoubt::AlsoIdle(whole))
                }
                (_, Ignored::Varies)
                    if self.is_named_column(field)
                        || measure == Measure::Count
                        || stage.has_outlier(field, measure) =>
                {
                    Some(DataDoubt::Varies(field.clone()))
                }
                _ => None,
            });
        let is_expected = !has_calls || !self.named.is_empty() || self.tables.iter().any(|table| table == STATE_TABLE);
        let is_idle = self.compared().is_empty() || (self.has_setup && self.only_records_event());
        let unclear = unclear.or_else(|| self.recorded_twice().map(DataDoubt::RecordedTwice));
        unclear.or((is_expected && is_idle).then_some(DataDoubt::NothingToCompare))
    }

    /// Returns whether all that is compared is a record of the event, in rows without a value of the job's. Then the event may match nobody.
    pub(crate) fn only_records_event(&self) -> bool {
        let compared = self.compared();
        let mut edits = self.plain.iter().flat_map(|run| &run.edits);
        !compared.is_empty()
            && compared
                .iter()
                .all(|field| self.is_marker(&field.table) && !self.is_named(field))
            && !edits.any(|edit| edit.is_in_own_row && compared.iter().any(|field| field.table == edit.field.table))
    }

    /// Returns whether every run without a fault has made one same edit that is unlike those of the idle application.
    fn is_also_changed_by_job(&self, field: &Field, measure: Measure) -> bool {
        let unexplained = self.plain.iter().map(|run| {
            let own = run
                .edits
                .iter()
                .filter(|edit| (&edit.field, edit.measure) == (field, measure));
            // A number of a new row that is not steady is an id or the like.
            let steady = |edit: &Edit| (edit.value.clone(), edit.is_new.then_some(edit.amount.to_bits()));
            BTreeSet::from_iter(own.filter(|edit| !self.idle.explains(edit, run.seconds)).map(steady))
        });
        unexplained
            .reduce(|all, own| &all & &own)
            .is_some_and(|common| !common.is_empty())
    }

    /// Returns whether most runs agree on an amount, and another has none or twice as much: its work has come too late for it.
    fn has_outlier(&self, field: &Field, measure: Measure) -> bool {
        let amounts: Vec<_> = self
            .totals_of(field, measure)
            .iter()
            .map(|total| total.rise + total.fall)
            .collect();
        amounts.iter().any(|usual| {
            let with = |factor: f64| {
                amounts
                    .iter()
                    .filter(|own| measure.is_near(**own, usual * factor))
                    .count()
            };
            *usual > 1.0 && with(1.0) * 2 > amounts.len() && with(0.0) + with(1.0) + with(2.0) == amounts.len()
        })
    }
}
