//! What a run has done to the data: the rows that it has added, and each value that it has moved or set.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;
use time::OffsetDateTime;

use super::value::{Context, HOUR, RUN, SETUP, Value, distance, number};
use crate::database::{TableChange, without_common};
use crate::drill::observed::DataChange;

/// The value of a time that is now.
pub(super) const NOW: &str = "{now}";
/// The most pairs of rows that are compared to find the most equal ones. More rows are paired in their order.
const MAX_PAIRS: usize = 250_000;
/// A key of so many hexadecimal digits is a UUID or the like.
const RANDOM_KEY_LENGTH: usize = 16;
/// A time that is this close to a clock was taken from it.
pub(super) const STAMP_SECONDS: f64 = 120.0;

/// A table, or a column of it. The column goes on with the path into its JSON, as in `wallet.coins[].amount`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Field {
    pub(crate) table: String,
    pub(crate) column: String,
}

/// What is measured of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Measure {
    /// The number of rows of a table, or of items of a list.
    Count,
    Number,
    /// The seconds by which a time has moved.
    Time,
    /// The same for less than an hour. A large balance that only looks like a time moves so, too.
    Shift,
    /// Any other value, as it ends.
    Value,
}

/// One step of a change.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Edit {
    pub(crate) field: Field,
    pub(crate) measure: Measure,
    /// How far it has moved. A value that was set has 1.
    pub(crate) amount: f64,
    /// The value that was set.
    pub(super) value: String,
    /// What the field then holds, as a report shows it.
    pub(crate) result: String,
    /// Whether its row or item is new.
    pub(crate) is_new: bool,
    /// The number of that new row or item among those of its table.
    pub(super) item: usize,
    /// Whether its row has the job's number or a value of its setup.
    pub(super) is_in_own_row: bool,
}

impl Edit {
    /// Returns whether it may be money, credits or stock. A step of one may be a flag or a counter, and JSON may be a copy of the event.
    pub(super) fn is_amount(&self) -> bool {
        self.measure == Measure::Number && self.amount.abs() > 1.0 && !self.field.column.contains(['.', '['])
    }
}

/// Returns the edits that lead from before the first of some changes to after the last.
pub(super) fn edits<'c>(changes: impl IntoIterator<Item = &'c DataChange>, context: Context<'_>) -> Vec<Edit> {
    let mut tables: BTreeMap<&str, TableChange> = BTreeMap::new();
    for change in changes.into_iter().flat_map(|change| &change.tables) {
        let whole = tables.entry(&change.table).or_default();
        (whole.primary_key, whole.keys) = (change.primary_key.clone(), change.keys.clone());
        whole.removed.extend(change.removed.iter().cloned());
        whole.added.extend(change.added.iter().cloned());
    }
    let mut edits = Vec::new();
    for (table, change) in tables {
        let (removed, added) = without_common(change.removed, change.added);
        let [removed, added] = [removed, added].map(|rows| Vec::from_iter(rows.into_iter().map(Json::from_iter)));
        let mut reader = Reader {
            context,
            table,
            keys: &change.keys,
            is_in_own_row: false,
            result: String::new(),
            item: 0,
            edits: &mut edits,
        };
        reader.lists("", &removed, &added, &change.primary_key, false);
    }
    edits
}

/// Collects the edits of one table.
struct Reader<'r> {
    context: Context<'r>,
    table: &'r str,
    keys: &'r [String],
    is_in_own_row: bool,
    /// The value that is being read, and the number of the latest new row or item.
    result: String,
    item: usize,
    edits: &'r mut Vec<Edit>,
}

impl Reader<'_> {
    /// Compares the rows of the table, or the items of a list at a path. Those that both sides have are gone already.
    fn lists(&mut self, path: &str, old: &[Json], new: &[Json], primary_key: &[String], is_in_new_item: bool) {
        self.result.clear();
        self.push(
            path,
            Measure::Count,
            new.len() as f64 - old.len() as f64,
            "",
            is_in_new_item,
        );
        let items = if path.is_empty() {
            String::new()
        } else {
            format!("{path}[]")
        };
        for (partner, item) in partners(old, new, primary_key).into_iter().zip(new) {
            if path.is_empty() {
                let text = self.context.normalised(&item.to_string());
                self.is_in_own_row = text.contains(RUN) || text.contains(SETUP);
            }
            self.item += usize::from(partner.is_none() && !is_in_new_item);
            self.values(&items, partner.map(|at| &old[at]), Some(item), partner.is_none());
        }
    }

    fn values(&mut self, path: &str, old: Option<&Json>, new: Option<&Json>, is_new: bool) {
        if old == new {
            return;
        }
        let [old, new] = [old, new].map(|value| value.map(parsed).unwrap_or_default());
        match (&old, &new) {
            (_, Json::Object(_)) | (Json::Object(_), Json::Null) => {
                let names: BTreeSet<_> = [&old, &new]
                    .into_iter()
                    .filter_map(Json::as_object)
                    .flat_map(|one| one.keys())
                    .collect();
                for name in names {
                    let inner = [path, &self.name_in_path(name, path)].join(".");
                    self.values(inner.trim_matches('.'), old.get(name), new.get(name), is_new);
                }
            }
            (_, Json::Array(_)) | (Json::Array(_), Json::Null) => {
                let [old, new] = [&old, &new].map(|list| list.as_array().cloned().unwrap_or_default());
                let (old, new) = without_common(old, new);
                self.lists(if path.is_empty() { "list" } else { path }, &old, &new, &[], is_new);
            }
            _ => self.scalars(path, text(&old).as_deref(), text(&new).as_deref(), is_new),
        }
    }

    /// Returns a key of a JSON object as a part of a path. All keys that are random ids have one name, so their values add up.
    fn name_in_path(&self, name: &str, path: &str) -> String {
        let name = self.context.normalised(name);
        let is_random = name.len() >= RANDOM_KEY_LENGTH
            && name.contains(|c: char| c.is_ascii_digit())
            && name.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
        if is_random && !path.is_empty() {
            "*".to_owned()
        } else {
            name
        }
    }

    fn scalars(&mut self, path: &str, old: Option<&str>, new: Option<&str>, is_new: bool) {
        new.unwrap_or("NULL").clone_into(&mut self.result);
        let Some(new) = new else {
            return self.push(path, Measure::Value, f64::from(old.is_some()), "NULL", is_new);
        };
        let (context, is_key) = (self.context, self.keys.iter().any(|key| key == path));
        match (old.map(|old| context.value(old, is_key)), context.value(new, is_key)) {
            (Some(Value::Time(before, _)), Value::Time(after, _)) if (after - before).abs() < HOUR => {
                // A stamp such as `updated_at` is new in every delivery.
                let shift = old.and_then(|old| distance(old, new)).unwrap_or(after - before);
                let is_stamp = context.is_near_now(after, STAMP_SECONDS);
                self.push(path, Measure::Shift, if is_stamp { 0.0 } else { shift }, "", is_new);
            }
            // A number that has grown into the range of Unix times, such as a quota in bytes, is still a number.
            (Some(Value::Number(before)), Value::Time(..)) if before.abs() > 1.0 && number(new).is_some() => {
                let moved = old.and_then(|old| distance(old, new));
                self.push(path, Measure::Number, moved.unwrap_or_default(), "", is_new);
            }
            (before, Value::Time(after, is_date)) => {
                // A term that has run out is extended from now.
                let from = match before {
                    Some(Value::Time(before, is_date)) if !context.is_now(before, is_date) => {
                        before.max(context.start())
                    }
                    _ => context.start(),
                };
                let to = if context.is_now(after, is_date) {
                    context.start()
                } else {
                    after
                };
                self.result = OffsetDateTime::from_unix_timestamp(after as i64)
                    .map_or_else(|_| new.to_owned(), |time| time.date().to_string());
                self.push(path, Measure::Time, to - from, "", is_new);
                NOW.clone_into(&mut self.result);
                let is_first = !matches!(before, Some(Value::Time(..)));
                self.push(path, Measure::Value, f64::from(is_first && to == from), NOW, is_new);
            }
            (Some(Value::Time(..)), Value::Number(_)) => self.push(path, Measure::Value, 1.0, new, is_new),
            (_, Value::Number(after)) => {
                let moved = old
                    .filter(|old| number(old).is_some())
                    .and_then(|old| distance(old, new));
                self.push(path, Measure::Number, moved.unwrap_or(after), "", is_new);
            }
            (before, Value::Text(after)) => {
                let has_changed = before != Some(Value::Text(after.clone()));
                self.push(path, Measure::Value, f64::from(has_changed), &after, is_new);
            }
        }
    }

    fn push(&mut self, path: &str, measure: Measure, amount: f64, value: &str, is_new: bool) {
        if amount != 0.0 {
            let (table, column) = (self.table.to_owned(), path.to_owned());
            let (field, value, is_in_own_row) = (Field { table, column }, value.to_owned(), self.is_in_own_row);
            self.edits.push(Edit {
                field,
                measure,
                amount,
                value,
                result: self.result.clone(),
                is_new,
                item: self.item,
                is_in_own_row,
            });
        }
    }
}

/// Returns the JSON that a text holds, or else the value as it is.
fn parsed(value: &Json) -> Json {
    let text = value.as_str().filter(|text| text.trim_start().starts_with(['{', '[']));
    text.and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or_else(|| value.clone())
}

fn text(value: &Json) -> Option<String> {
    match value {
        Json::Null => None,
        Json::String(text) => (!text.is_empty()).then(|| text.clone()),
        other => Some(other.to_string()),
    }
}

/// Returns for each new row the old one that it replaces: the one with its primary key, or else that with the most equal values.
fn partners(old: &[Json], new: &[Json], primary_key: &[String]) -> Vec<Option<usize>> {
    let key = |row: &Json| Json::from_iter(primary_key.iter().map(|column| row[column].clone())).to_string();
    let mut by_key: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, row) in old.iter().enumerate().rev().filter(|_| !primary_key.is_empty()) {
        by_key.entry(key(row)).or_default().push(at);
    }
    let mut partners: Vec<_> = new.iter().map(|row| by_key.get_mut(&key(row))?.pop()).collect();
    let mut free: BTreeSet<_> = (0..old.len()).collect();
    partners.iter().flatten().for_each(|at| _ = free.remove(at));
    let single: Vec<_> = (0..new.len()).filter(|at| partners[*at].is_none()).collect();
    let mut pairs: Vec<_> = match free.len() * single.len() {
        ..=MAX_PAIRS => (free.iter())
            .flat_map(|old| single.iter().map(|new| (*old, *new)))
            .collect(),
        _ => free.iter().copied().zip(single).collect(),
    };
    pairs.sort_by_cached_key(|(own, other)| Reverse(equal_values(&old[*own], &new[*other])));
    for (own, other) in pairs {
        if partners[other].is_none() && free.remove(&own) {
            partners[other] = Some(own);
        }
    }
    partners
}

fn equal_values(one: &Json, other: &Json) -> usize {
    let values = one.as_object().into_iter().flatten();
    values.filter(|(name, value)| other.get(name) == Some(value)).count()
}
