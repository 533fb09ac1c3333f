//! What the statements of a committed transaction did, for its summary.
//!
//! `tokens` reads the text of a statement, `write` finds its clauses, and `repetition` tells what a repeat of each assignment does.

mod repetition;
#[cfg(test)]
mod tests;
mod tokens;
mod write;

use std::collections::{BTreeMap, BTreeSet};

use self::repetition::Repetition;
use self::tokens::{Token, split, values};
use self::write::{Query, Verb, Write, cut};
use super::statement::{Statement, StatementKind};
use super::value::{SqlValue, digest};
use crate::faults::comparable_sql;
use crate::fingerprint::hash;
use crate::ledger::summary::{Action, Change, ColumnValue, WrittenNumbers, counts_tries};

/// The most statements of one transaction that are remembered.
const MAX_STATEMENTS: usize = 100;

/// The writing statements of a transaction, each with the number of rows in its tag.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct WrittenRows(Vec<(Statement, Option<u64>)>);

impl std::fmt::Debug for WrittenRows {
    /// Leaves out the SQL, which may hold secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WrittenRows").finish_non_exhaustive()
    }
}

impl WrittenRows {
    pub(super) fn add(&mut self, statement: Option<&Statement>, rows: Option<u64>) {
        let may_have_written = |statement: &&Statement| rows != Some(0) || statement.writes_uncounted;
        if let Some(statement) = statement.filter(may_have_written)
            && self.0.len() < MAX_STATEMENTS
        {
            self.0.push((statement.clone(), rows));
        }
    }

    pub(super) fn changes(&self) -> Vec<Change> {
        let changes = self.0.iter().flat_map(|(statement, rows)| changes(statement, *rows));
        changes.collect()
    }
}

fn changes(statement: &Statement, rows: Option<u64>) -> Vec<Change> {
    let text = &*statement.text;
    let parsed = read(statement).and_then(|tokens| of_query(&Query::new(&tokens), rows));
    let found = parsed.unwrap_or_else(|| of_unparsed(statement, rows).into_iter().collect());
    // The values of parameters and of a COPY are not recorded.
    let shows_values = !text.contains("$1") && statement.kind != StatementKind::CopyFrom;
    let with_sql = |change| Change {
        content: shows_values.then(|| format!("{:032x}", u128::from_be_bytes(hash([text.as_bytes()])))),
        fields: Some([("sql".to_owned(), crate::ledger::secrets::clean(text).into_owned())].into()),
        ..change
    };
    found.into_iter().map(with_sql).collect()
}

/// Reads the SQL that the server ran. For an EXECUTE, that is the prepared statement with the arguments filled in.
fn read(statement: &Statement) -> Option<Vec<Token>> {
    if statement.is_cut {
        return None;
    }
    let read = |text, parameters: &[Token]| tokens::read(text, parameters, statement.backslash_escapes);
    let bound: Vec<_> = statement.parameters.iter().copied().map(Token::Value).collect();
    let tokens = read(&statement.text, &bound)?;
    let Some(prepared) = &statement.prepared_text else {
        return Some(tokens);
    };
    let arguments = split(tokens.last()?.inner(), ",").map(|argument| match argument {
        [value] => value.clone(),
        _ => Token::Parentheses(argument.to_vec()),
    });
    let tokens = read(prepared, &arguments.collect::<Vec<_>>())?;
    Some(match tokens.first()?.is("prepare") {
        true => cut(&tokens, &["as"]).1.to_vec(),
        false => tokens,
    })
}

/// Returns the changes of a statement's main part and of its CTEs; none if no part is an INSERT, UPDATE, DELETE or MERGE.
fn of_query(query: &Query<'_>, rows: Option<u64>) -> Option<Vec<Change>> {
    let main = Write::new(query.main, &query.ctes);
    let is_main_counted = main.is_some();
    let mut writes: Vec<_> = main.map(|write| (write, rows)).into_iter().collect();
    for (at, (name, body)) in query.ctes.iter().enumerate() {
        let rows = rows.filter(|_| query.counts_rows_of(name));
        // A claim or a removal beside a counted write does nothing new when it is repeated.
        let matters = |write: &Write<'_>| !(is_main_counted && matches!(write.verb, Verb::InsertIfNew | Verb::Delete));
        let write = Write::new(body, &query.ctes[..at]).filter(matters);
        writes.extend(write.map(|write| (write, rows)));
    }
    let written = writes.iter().filter(|(_, rows)| *rows != Some(0));
    (!writes.is_empty()).then(|| written.map(|(write, rows)| of_write(write, *rows)).collect())
}

fn of_write(write: &Write<'_>, rows: Option<u64>) -> Change {
    let repetitions: Vec<_> = (write.assignments.iter())
        .map(|(column, expression)| (*column, repetition::of(write, column, expression)))
        .collect();
    let any = |wanted| {
        repetitions
            .iter()
            .any(|(column, own)| *own == wanted && !counts_tries(column))
    };
    let given = given_values(write);
    let is_unseen = given.values().flatten().any(|value| *value == SqlValue::Unseen);
    let (action, kind) = match (write.verb, rows) {
        (Verb::Update, Some(_)) if any(Repetition::Adds) => (Action::Created, "increment"),
        (Verb::Update, _) if !any(Repetition::Adds) && !any(Repetition::Unknown) && !is_unseen => {
            (Action::Changed, "row_update")
        }
        (Verb::Update, _) | (_, None) => (Action::Unknown, "write"),
        (Verb::Delete, Some(_)) => (Action::Deleted, "row"),
        (Verb::Insert | Verb::InsertIfNew, Some(_)) => (Action::Created, "row"),
    };
    let mut columns: BTreeMap<_, _> = (given.iter())
        .filter_map(|(column, values)| Some(((*column).to_owned(), column_value(values)?)))
        .collect();
    let added = repetitions.iter().filter(|(_, own)| *own >= Repetition::Adds);
    columns.extend(added.map(|(column, _)| ((*column).to_owned(), ColumnValue::Added)));
    Change {
        action,
        kind: kind.to_owned(),
        count: rows.unwrap_or(1),
        target: write.table.join("."),
        numbers: (!columns.is_empty()).then(|| WrittenNumbers {
            rows: hex(rows_hash(write)),
            columns,
        }),
        ..Change::default()
    }
}

/// Returns the literals and parameters from which each column gets its value.
fn given_values<'t>(write: &Write<'t>) -> BTreeMap<&'t str, Vec<SqlValue>> {
    let columns = match write.verb {
        Verb::Update => &write.assignments,
        _ => &write.inserted,
    };
    let mut given = BTreeMap::<_, Vec<_>>::new();
    for (column, expression) in columns {
        let inputs = match write.verb {
            Verb::Update => repetition::inputs(write, expression),
            _ => vec![*expression],
        };
        for input in inputs {
            given.entry(*column).or_default().extend(signed_values(input));
        }
    }
    given
}

/// Lists the values of an expression. The sign of a negative literal is a token of its own, and becomes part of the number here.
fn signed_values(expression: &[Token]) -> Vec<SqlValue> {
    let tokens = tokens::flattened(expression);
    let value = |(at, token): (usize, &&Token)| match token {
        Token::Value(SqlValue::Number(hash)) if at > 0 && tokens[at - 1].is("-") => Some(SqlValue::Number(!hash)),
        Token::Value(value) => Some(*value),
        _ => None,
    };
    tokens.iter().enumerate().filter_map(value).collect()
}

fn column_value(values: &[SqlValue]) -> Option<ColumnValue> {
    let is_number = |value: &&SqlValue| matches!(value, SqlValue::Number(_) | SqlValue::Object(_));
    let numbers: Vec<_> = values.iter().filter(is_number).collect();
    match values {
        [SqlValue::Null] => Some(ColumnValue::Cleared),
        _ => (!numbers.is_empty()).then(|| ColumnValue::Hash(hex(digest(numbers)))),
    }
}

/// Hashes the values that select the rows. A condition on a column that the statement sets, such as a version, names no row.
fn rows_hash(write: &Write<'_>) -> u64 {
    let keys = write.keys.iter().filter(|key| !repetition::reads_assigned(write, key));
    let values = keys
        .flat_map(|key| values(key))
        .filter(|value| *value != SqlValue::Time);
    digest(values.map(digest).collect::<BTreeSet<_>>())
}

fn hex(hash: u64) -> String {
    format!("{hash:016x}")
}

/// Describes a statement that is too long to read, or whose writes its text does not show, such as a CALL.
fn of_unparsed(statement: &Statement, rows: Option<u64>) -> Option<Change> {
    let sql = comparable_sql(&statement.text);
    let words: Vec<&str> = sql
        .split(|c| " (),;".contains(c))
        .filter(|word| !word.is_empty())
        .collect();
    let after = |keywords: &[&str]| {
        let found = words.windows(2).find(|pair| keywords.contains(&pair[0]));
        found.map(|pair| pair[1].replace('"', ""))
    };
    let is_counted = statement.counts_rows() || statement.kind == StatementKind::CopyFrom;
    let (action, kind, table) = match statement.kind {
        // Changes of the schema are no work of a job.
        _ if !is_counted && !["with", "call", "do", "select"].contains(words.first()?) => return None,
        _ if is_counted && rows == Some(0) => return None,
        StatementKind::Delete => (Action::Deleted, "row", after(&["from"])),
        StatementKind::Insert | StatementKind::CopyFrom if !statement.updates_on_conflict => {
            (Action::Created, "row", after(&["into", "copy"]))
        }
        _ => (Action::Unknown, "write", after(&["into", "update", "call"])),
    };
    Some(Change {
        action,
        kind: kind.to_owned(),
        count: rows.filter(|_| is_counted).unwrap_or(1),
        target: table.unwrap_or_else(|| words[..words.len().min(2)].join(" ")),
        ..Change::default()
    })
}
