//! The rows of a database at its last read.
//!
//! A table's rows are spread over buckets by their checksums. The database sums each bucket, and sends only the rows of those whose sum has
//! changed. So a further read costs the database one or two scans, and ackdrop next to nothing.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use serde_json::Value;
use tokio::time::timeout;

use super::selection::select;
use super::{
    CONNECT_LIMIT, Column, Connection, DatabaseUrl, Row, TableChange, mysql, postgres, sqlite, without_common,
};

const BUCKETS: u32 = 1024;
/// The most rows of all tables together.
const MAX_ROWS: usize = 2_000_000;
/// The most text in these rows.
const MAX_BYTES: usize = 1 << 30;
const USE_WATCH: &str = "Name the tables or columns that the job writes with --watch, or query them with --state";

pub(crate) struct Database {
    url: DatabaseUrl,
    /// The values of `--watch`. After a read they are as the database spells them.
    pub(crate) named: Vec<String>,
    connection: Option<Box<dyn Connection>>,
    tables: BTreeMap<String, Table>,
    pub(super) max_rows: usize,
}

#[derive(Default)]
struct Table {
    columns: Vec<Column>,
    buckets: HashMap<i64, Bucket>,
}

#[derive(Default)]
struct Bucket {
    /// The number of its rows, their length and the sum of their checksums.
    summary: Box<str>,
    /// Each row as a JSON array.
    lines: Vec<Box<str>>,
}

impl Database {
    /// Connects only at the first read, because the application may first have to create the database.
    pub(crate) fn new(url: DatabaseUrl, named: Vec<String>) -> Self {
        Self {
            url,
            named,
            connection: None,
            tables: BTreeMap::new(),
            max_rows: MAX_ROWS,
        }
    }

    /// Iterates over the names of the tables that were read last.
    pub(crate) fn tables(&self) -> impl Iterator<Item = &String> {
        self.tables.keys()
    }

    /// Takes a snapshot, and returns how it differs from the last one. If that is not wanted, it saves the work and returns nothing.
    pub(crate) async fn read(&mut self, wants_changes: bool) -> Result<Vec<TableChange>, String> {
        let read = async {
            let mut connection = self.begin().await?;
            let changes = self.read_tables(&mut *connection, wants_changes).await?;
            connection.execute("ROLLBACK").await?;
            // A file may be replaced between two reads.
            self.connection = self.url.server().map(|_| connection);
            Ok(changes)
        };
        let changes = read.await;
        changes.map_err(|why: String| format!("cannot read {}: {}", self.url, self.url.without_password(&why)))
    }

    /// Begins a transaction. A kept connection may have been closed, as when the setup creates the database anew.
    async fn begin(&mut self) -> Result<Box<dyn Connection>, String> {
        if let Some(mut kept) = self.connection.take()
            && kept.execute(kept.dialect().begin).await.is_ok()
        {
            return Ok(kept);
        }
        let connect = async {
            match &self.url {
                DatabaseUrl::Postgres(server) => postgres::connect(server).await,
                DatabaseUrl::MySql(server) => mysql::connect(server).await,
                DatabaseUrl::Sqlite(paths) => sqlite::connect(paths),
            }
        };
        let connection = timeout(CONNECT_LIMIT, connect).await;
        let mut connection = connection.map_err(|_| format!("no response within {} s", CONNECT_LIMIT.as_secs()))??;
        connection.execute(connection.dialect().begin).await?;
        Ok(connection)
    }

    async fn read_tables(
        &mut self,
        connection: &mut dyn Connection,
        wants_changes: bool,
    ) -> Result<Vec<TableChange>, String> {
        let selected;
        (selected, self.named) = select(self.catalog(connection).await?, &self.named)?;
        if self.tables.is_empty() {
            if self.named.is_empty() {
                connection
                    .check_sees_all()
                    .await
                    .map_err(|why| format!("{why}. {USE_WATCH}"))?;
            }
            self.check_rows(connection, &selected).await?;
        }
        let (mut changes, mut room) = (Vec::new(), MAX_BYTES);
        let dropped = self.tables.extract_if(.., |name, _| !selected.contains_key(name));
        let dropped: Vec<_> = dropped.collect();
        changes.extend(dropped.into_iter().map(|(name, table)| table.removed(name)));
        for (name, columns) in selected {
            let table = self.tables.entry(name.clone()).or_default();
            let change = table.update(connection, columns, &mut room, wants_changes).await;
            changes.push(change.map_err(|why| format!("table {name}: {why}. {USE_WATCH}"))?);
        }
        changes.retain(|change| wants_changes && !(change.added.is_empty() && change.removed.is_empty()));
        Ok(changes)
    }

    async fn catalog(&mut self, connection: &mut dyn Connection) -> Result<Vec<Column>, String> {
        let schema = self.url.server().and_then(|server| server.schema.as_deref());
        let schema = postgres_protocol::escape::escape_literal(schema.unwrap_or_default());
        let rows = connection
            .query(&connection.dialect().catalog.replace("{schema}", &schema))
            .await?;
        let columns = rows.iter().map(|(_, column)| serde_json::from_str(column));
        columns
            .collect::<Result<_, _>>()
            .map_err(|error| format!("its list of columns cannot be read: {error}"))
    }

    /// Fails for too many rows, without reading them or counting them all.
    async fn check_rows(
        &mut self,
        connection: &mut dyn Connection,
        tables: &BTreeMap<String, Vec<Column>>,
    ) -> Result<(), String> {
        let mut left = self.max_rows;
        for (name, columns) in tables {
            let query = format!(
                "SELECT count(*), '' FROM (SELECT 1 FROM {} LIMIT {}) t",
                columns[0].source,
                left + 1
            );
            let rows = connection
                .query(&query)
                .await
                .map_err(|why| format!("table {name}: {why}. {USE_WATCH}"))?;
            let count = rows.first().and_then(|(count, _)| usize::try_from(*count).ok());
            let too_many = format!(
                "with table {name}, it has more than {} rows. {USE_WATCH}",
                self.max_rows
            );
            left = left.checked_sub(count.unwrap_or_default()).ok_or(too_many)?;
        }
        Ok(())
    }
}

impl Table {
    /// Reads the buckets that have changed. `room` is the number of bytes that all further tables may have.
    async fn update(
        &mut self,
        connection: &mut dyn Connection,
        columns: Vec<Column>,
        room: &mut usize,
        wants_changes: bool,
    ) -> Result<TableChange, String> {
        let (checksum, no_merge) = (connection.dialect().checksum, connection.dialect().no_merge);
        let values: Vec<_> = columns.iter().map(|column| column.value.as_str()).collect();
        let (start, end) = connection
            .dialect()
            .lines
            .split_once("{values}")
            .expect("each dialect has it");
        let lines = format!(
            "{start}{}{}",
            values.join(", "),
            end.replace("{source}", &columns[0].source)
        );
        let query = format!(
            "SELECT hash % {BUCKETS}, concat(sum(size), ' ', count(*), ' ', sum(hash))
             FROM (SELECT {checksum} AS hash, length(line) AS size FROM ({lines} {no_merge}) l {no_merge}) h GROUP BY 1"
        );
        let mut summaries: HashMap<_, _> = connection.query(&query).await?.into_iter().collect();
        let bytes = summaries
            .values()
            .filter_map(|summary| summary.split(' ').next()?.parse::<usize>().ok());
        let too_large = format!("with it, the rows have more than {} MiB", MAX_BYTES >> 20);
        *room = room.checked_sub(bytes.sum()).ok_or(too_large)?;

        let is_same_table = self.columns == columns;
        let outdated = (self.buckets)
            .extract_if(|number, bucket| !is_same_table || summaries.get(number) != Some(&bucket.summary));
        let removed: Vec<_> = outdated.flat_map(|(_, bucket)| bucket.lines).collect();
        summaries.retain(|number, _| !self.buckets.contains_key(number));
        let mut added = Vec::new();
        if !summaries.is_empty() {
            let numbers: Vec<_> = summaries.keys().map(i64::to_string).collect();
            let bucket = format!("({checksum}) % {BUCKETS}");
            let query = format!(
                "SELECT {bucket}, line FROM ({lines} {no_merge}) l WHERE {bucket} IN ({})",
                numbers.join(", ")
            );
            for (number, line) in connection.query(&query).await? {
                added.extend(wants_changes.then(|| line.clone()));
                self.buckets.entry(number).or_default().lines.push(line);
            }
            for (number, summary) in summaries {
                self.buckets.entry(number).or_default().summary = summary;
            }
        }
        let earlier = std::mem::replace(&mut self.columns, columns);
        let (removed, added) = match wants_changes {
            true => without_common(removed, added),
            false => (Vec::new(), Vec::new()),
        };
        Ok(TableChange {
            table: self.columns[0].table.clone(),
            primary_key: self.names(|key| key == "primary"),
            keys: self.names(|key| !key.is_empty()),
            removed: rows(&earlier, removed),
            added: rows(&self.columns, added),
        })
    }

    fn removed(self, table: String) -> TableChange {
        let lines = self.buckets.into_values().flat_map(|bucket| bucket.lines);
        TableChange {
            table,
            removed: rows(&self.columns, lines.collect()),
            ..TableChange::default()
        }
    }

    fn names(&self, is_wanted_key: fn(&str) -> bool) -> Vec<String> {
        let keys = self.columns.iter().filter(|column| is_wanted_key(&column.key));
        keys.map(|column| column.name.clone()).collect()
    }
}

/// Reads rows. A database may have nested a column's JSON, which is text again here.
fn rows(columns: &[Column], mut lines: Vec<Box<str>>) -> Vec<Row> {
    lines.sort_unstable();
    let rows = lines.iter().map(|line| {
        let values: Vec<Value> = serde_json::from_str(line).unwrap_or_default();
        let values = columns.iter().zip(values).filter(|(_, value)| !value.is_null());
        let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        values
            .map(|(column, value)| (column.name.clone(), text(value)))
            .collect()
    });
    rows.collect()
}

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Database").field(&self.url).finish_non_exhaustive()
    }
}
