//! The writes of one transaction, as far as the protocol shows them, and when they count.
//!
//! Writes are provisional until a boundary. The tag `COMMIT` accepts them, the tag `ROLLBACK` discards them, and `ReadyForQuery` with
//! status `I` accepts them unless there was an error before. A `CommandComplete` alone accepts nothing, because its writes are not visible
//! yet.

use std::collections::BTreeSet;

use super::changes::WrittenRows;
use super::statement::{Statement, StatementKind};

/// The maximum number of savepoints that are remembered.
const MAX_SAVEPOINTS: usize = 10_000;

/// The writes of one transaction, which count if it commits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TransactionWrites {
    /// The number of rows in the command tags; none if no tag reported rows.
    pub(super) rows: Option<u64>,
    /// The number of writes for which the protocol reports no row count.
    pub(super) uncounted: u64,
    /// Portals whose statement has written and whose rows were not all fetched: their number is not known until then.
    pub(super) paused: BTreeSet<Box<str>>,
    pub(super) by_statement: WrittenRows,
}

impl TransactionWrites {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// How a transaction ended on the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TransactionOutcome {
    /// The transaction committed.
    Committed(TransactionWrites),
    /// It failed with this SQLSTATE.
    Failed { code: Box<str>, only_read: bool },
    /// It was rolled back after it had written something.
    RolledBack,
    /// It waits for COMMIT PREPARED, which any session may send.
    Prepared,
}

/// The state of the current transaction; reused for all transactions of a connection.
#[derive(Debug, Default)]
pub(super) struct TransactionFollower {
    /// Whether an attempt is open.
    open: bool,
    writes: TransactionWrites,
    failed: Option<Box<str>>,
    rolled_back: bool,
    only_read: bool,
    savepoints: Vec<(Box<str>, TransactionWrites)>,
    forgot_savepoints: bool,
}

impl TransactionFollower {
    pub(super) fn is_open(&self) -> bool {
        self.open
    }

    /// Records a statement that is about to be sent; returns whether an attempt begins with it.
    pub(super) fn asks(&mut self, statement: Option<&Statement>) -> bool {
        let begins = !std::mem::replace(&mut self.open, true);
        if begins {
            self.only_read = true;
        }
        self.only_read &= statement.is_some_and(Statement::only_reads);
        begins
    }

    /// Handles the tag of a completed statement. `copied_in` tells whether the protocol showed rows being copied to the server.
    pub(super) fn complete(
        &mut self,
        tag: &str,
        statement: Option<&Statement>,
        copied_in: Option<bool>,
    ) -> Option<TransactionOutcome> {
        let row_count = tag.rsplit(' ').next().and_then(|n| n.parse::<u64>().ok());
        let writes_uncounted = statement.is_some_and(|s| s.writes_uncounted);
        let kind = statement.map(|s| s.kind);
        let word = first_word(tag);
        let is_write = matches!(word, "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "CALL" | "DO");
        if is_write || writes_uncounted || kind == Some(StatementKind::CopyFrom) {
            self.writes.by_statement.add(statement, row_count);
        }
        match word {
            "INSERT" | "UPDATE" | "DELETE" | "MERGE" => {
                self.add(row_count);
                self.uncounted(writes_uncounted);
            }
            "COPY" if copied_in.unwrap_or(kind == Some(StatementKind::CopyFrom)) => self.add(row_count),
            "COMMIT" if tag == "COMMIT PREPARED" => self.uncounted(true),
            "COMMIT" => return self.end(),
            "ROLLBACK" if tag == "ROLLBACK PREPARED" => {}
            "ROLLBACK" if kind == Some(StatementKind::RollbackTo) => self.roll_back_to(statement),
            "ROLLBACK" => {
                self.rolled_back = !self.writes.is_empty();
                self.writes = TransactionWrites::default();
                return self.end();
            }
            "SAVEPOINT" => self.save(statement),
            "RELEASE" => self.release(statement),
            "PREPARE" if tag == "PREPARE TRANSACTION" => {
                let open = std::mem::take(&mut *self).open;
                return open.then_some(TransactionOutcome::Prepared);
            }
            "COPY" | "EXPLAIN" | "SELECT" => self.uncounted(writes_uncounted),
            word => self.uncounted(writes(word, tag)),
        }
        None
    }

    /// Records a suspended portal: its statement was carried out, and this many of its rows were returned.
    pub(super) fn pause(&mut self, portal: &str, statement: &Statement, rows: u64) {
        if statement.counts_rows() {
            self.add(Some(rows));
        }
        if statement.may_pause() {
            self.writes.by_statement.add(Some(statement), Some(rows));
            self.writes.paused.insert(portal.into());
        }
    }

    /// Records that a portal continues to its end, which reports the remaining rows. Returns whether it was suspended and still exists on
    /// the server.
    pub(super) fn resume(&mut self, portal: &str) -> bool {
        self.writes.paused.remove(portal) && self.failed.is_none()
    }

    /// Lists the suspended portals.
    pub(super) fn paused(&self) -> Vec<Box<str>> {
        self.writes.paused.iter().cloned().collect()
    }

    /// Records that the unnamed portal was closed. If it was suspended, its remaining rows count as one write.
    pub(super) fn forget_unnamed(&mut self) {
        let was_suspended = self.writes.paused.remove("");
        self.uncounted(was_suspended);
    }

    /// Records an error.
    pub(super) fn fail(&mut self, code: &str) {
        self.failed = Some(code.into());
    }

    /// Handles `ReadyForQuery` outside a transaction block: an open transaction has ended now.
    pub(super) fn idle(&mut self) -> Option<TransactionOutcome> {
        self.end()
    }

    fn end(&mut self) -> Option<TransactionOutcome> {
        let mut ended = std::mem::take(self);
        if !ended.open {
            return None;
        }
        ended.writes.uncounted += std::mem::take(&mut ended.writes.paused).len() as u64;
        Some(match ended.failed {
            Some(code) => TransactionOutcome::Failed {
                code,
                only_read: ended.only_read,
            },
            None if ended.rolled_back => TransactionOutcome::RolledBack,
            None => TransactionOutcome::Committed(ended.writes),
        })
    }

    fn add(&mut self, rows: Option<u64>) {
        let sum = self.writes.rows.get_or_insert(0);
        *sum = sum.saturating_add(rows.unwrap_or(0));
    }

    fn uncounted(&mut self, writes: bool) {
        self.writes.uncounted += u64::from(writes);
    }

    fn save(&mut self, statement: Option<&Statement>) {
        let name = statement.and_then(|s| s.name.clone());
        if self.savepoints.len() < MAX_SAVEPOINTS {
            self.savepoints.push((name.unwrap_or_default(), self.writes.clone()));
        } else {
            self.forgot_savepoints = true;
        }
    }

    fn release(&mut self, statement: Option<&Statement>) {
        if let Some(at) = self.savepoint(statement) {
            self.savepoints.truncate(at);
        }
    }

    fn roll_back_to(&mut self, statement: Option<&Statement>) {
        if let Some(at) = self.savepoint(statement) {
            // The savepoint itself remains.
            self.savepoints.truncate(at + 1);
            self.writes = self.savepoints[at].1.clone();
            self.forget_unnamed();
            self.failed = None;
        }
    }

    fn savepoint(&self, statement: Option<&Statement>) -> Option<usize> {
        let name = statement?.name.as_deref().unwrap_or_default();
        self.savepoints.iter().rposition(|(own, _)| **own == *name)
    }

    /// Returns none if the transaction has not failed; else whether it only read.
    pub(super) fn failed(&self) -> Option<bool> {
        self.failed.as_ref().filter(|_| self.open).map(|_| self.only_read)
    }

    /// Returns whether the counts are wrong, because there were more savepoints than are remembered.
    pub(super) fn lost_count(&self) -> bool {
        self.forgot_savepoints
    }
}

fn first_word(tag: &str) -> &str {
    tag.split(' ').next().unwrap_or_default()
}

/// Returns whether a statement with this tag changes what others can see. A statement that may change nothing, such as CALL or DO, counts
/// as a change.
fn writes(word: &str, tag: &str) -> bool {
    const READS: [&str; 25] = [
        "ANALYZE",
        "BEGIN",
        "CHECKPOINT",
        "CLOSE",
        "CLUSTER",
        "DEALLOCATE",
        "DECLARE",
        "DISCARD",
        "EMPTY",
        "EXECUTE",
        "FETCH",
        "LISTEN",
        "LOAD",
        "LOCK",
        "MOVE",
        "PREPARE",
        "REINDEX",
        "RESET",
        "SET",
        "SHOW",
        "START",
        "UNLISTEN",
        "VACUUM",
        "VALUES",
        "TABLE",
    ];
    !READS.contains(&word) && !tag.is_empty()
}
