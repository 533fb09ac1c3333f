//! Reads a user's database, and tells which rows have changed since the last read. It never writes.
//!
//! `url` reads the address, and `tls` secures the connection. `postgres`, `mysql` and `sqlite` each have a driver and the SQL of their
//! dialect. `snapshot` keeps the rows, and `selection` limits them to what the user names.

mod mysql;
mod postgres;
mod selection;
mod snapshot;
mod sqlite;
#[cfg(test)]
mod tests;
mod tls;
mod url;

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;
use std::time::Duration;

use futures_util::future::BoxFuture;
use serde::Deserialize;

pub(crate) use self::snapshot::Database;
pub(crate) use self::url::DatabaseUrl;

/// How long a server may take to accept a connection.
const CONNECT_LIMIT: Duration = Duration::from_secs(10);

/// The values of a row by column, as text. A NULL has no entry.
pub(crate) type Row = BTreeMap<String, String>;

/// How a table differs between two snapshots. An updated row is both removed and added.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct TableChange {
    pub(crate) table: String,
    pub(crate) primary_key: Vec<String>,
    /// The columns of its primary and foreign keys.
    pub(crate) keys: Vec<String>,
    pub(crate) removed: Vec<Row>,
    pub(crate) added: Vec<Row>,
}

/// A column, as a dialect's catalog query describes it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Column {
    /// What users call its table.
    table: String,
    /// That table in SQL.
    source: String,
    name: String,
    /// The SQL for its value as text.
    value: String,
    /// `primary`, `foreign` or empty.
    key: String,
    /// `table` or `view`.
    kind: String,
}

/// The SQL that differs between databases.
#[derive(Debug)]
struct Dialect {
    /// Begins a read-only transaction with one consistent snapshot.
    begin: &'static str,
    /// Selects 0 and a [`Column`] as JSON, for each column in its order. `{schema}` is the only schema to read, or else empty.
    catalog: &'static str,
    /// Selects one column `line`: a JSON array of the values `{values}`, for each row of `{source}`.
    lines: &'static str,
    /// A checksum of `line`, which is not negative and has 32 bits.
    checksum: &'static str,
    /// Keeps the planner from merging a subquery, and so from calculating it twice.
    no_merge: &'static str,
}

/// The rows of a query, each a number and a text.
type NumberedTexts = Vec<(i64, Box<str>)>;

/// An open connection. An error is the driver's or the server's own text.
trait Connection: Send {
    fn dialect(&self) -> &'static Dialect;

    fn execute<'c>(&'c mut self, statements: &'c str) -> BoxFuture<'c, Result<(), String>>;

    /// Fails if the catalog may lack tables, because the role has no right to them.
    fn check_sees_all(&mut self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn query<'c>(&'c mut self, query: &'c str) -> BoxFuture<'c, Result<NumberedTexts, String>>;
}

/// Returns the text of an error's first cause, because a driver's own text often says only that there is one.
fn cause(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}

/// Removes from two lists what both have, as often as both have it. The rest keeps its order.
pub(crate) fn without_common<T: Eq + Hash>(old: Vec<T>, new: Vec<T>) -> (Vec<T>, Vec<T>) {
    let mut counts: HashMap<&T, [usize; 2]> = HashMap::new();
    for (side, items) in [&old, &new].into_iter().enumerate() {
        items.iter().for_each(|item| counts.entry(item).or_default()[side] += 1);
    }
    // For each item, how many copies each list has yet to lose.
    counts
        .values_mut()
        .for_each(|count| *count = [count[0].min(count[1]); 2]);
    let [keeps_old, keeps_new] = [(0, &old), (1, &new)].map(|(side, items)| {
        let keeps = items.iter().map(|item| {
            let common = &mut counts.entry(item).or_default()[side];
            std::mem::replace(common, common.saturating_sub(1)) == 0
        });
        keeps.collect::<Vec<_>>()
    });
    let kept = |items: Vec<T>, keeps: Vec<bool>| {
        items
            .into_iter()
            .zip(keeps)
            .filter(|(_, keeps)| *keeps)
            .map(|(item, _)| item)
            .collect()
    };
    (kept(old, keeps_old), kept(new, keeps_new))
}
