//! Verdicts on repeated updates.

use std::sync::Arc;

use super::super::observed::{Request, Run, TryReason};
use super::super::verdict::Baseline;
use super::{baseline, expect, outcome, run};
use crate::ledger::summary::{Action, Change, ColumnValue, Summary, Transport, WrittenNumbers};
use crate::ledger::{Fate, Outcome};

impl Run {
    /// Commits an update of a column of `users`.
    fn sets(mut self, column: &str, row: &str, value: &str) -> Self {
        let value = match value {
            "NULL" => ColumnValue::Cleared,
            "+1" => ColumnValue::Added,
            _ => ColumnValue::Hash(value.to_owned()),
        };
        let sql = [("sql".to_owned(), format!("UPDATE users SET {column} = $1"))];
        let change = Change {
            action: Action::Changed,
            kind: "row_update".to_owned(),
            count: 1,
            target: "users".to_owned(),
            fields: Some(sql.clone().into()),
            numbers: Some(WrittenNumbers {
                rows: row.to_owned(),
                columns: [(column.to_owned(), value)].into(),
            }),
            ..Change::default()
        };
        self.requests.push(Arc::new(Request {
            id: self.last_id() + 1,
            provider: "pg".to_owned(),
            outcome: Some(Outcome::Accepted),
            fate: Some(Fate::Answered),
            summary: Summary {
                transport: Transport::Sql,
                endpoint: "SQL users".to_owned(),
                modelled: true,
                changes: vec![change],
                fields: sql.into(),
                ..Summary::default()
            },
            ..Request::default()
        }));
        self
    }

    /// Plays updates such as `a=70`, which writes 70 to the row `a`. `|` delivers the event again.
    fn plays(self, column: &str, steps: &str) -> Self {
        steps.split(' ').fold(self, |run, step| match step.split_once('=') {
            Some((row, value)) => run.sets(column, row, value),
            None => run.starts(TryReason::AfterSuccess),
        })
    }
}

#[track_caller]
fn expect_of(column: &str, [usual, steps]: [&str; 2], verdict: &str, parts: &[&str]) -> String {
    let baseline = Baseline::new(run(1).plays(column, usual), &run(2).plays(column, usual), &[]);
    let runs = vec![("redelivered-later", run(3).plays(column, steps))];
    expect(&outcome(baseline, runs), verdict, parts).to_string()
}

#[test]
fn a_repeat_that_writes_another_number_is_inconclusive() {
    for steps in [
        ["a=70", "a=130 | a=190"],
        ["a=10", "a=10 | a=20"],
        ["a=10", "a=20 | a=10"],
        ["a=10 b=10", "a=10 b=10 | a=20 b=10"],
        ["a=10", "a=10 | b=20"],
    ] {
        expect_of(
            "entries",
            steps,
            "inconclusive",
            &["users.entries", "repeatable=SQL users"],
        );
    }
}

#[test]
fn the_same_numbers_and_a_claim_that_is_set_again_are_safe() {
    for steps in [
        ["a=70", "a=130 | a=130"],
        ["a=5 b=5", "a=6 b=7 | a=6 b=7"],
        ["a=1 a=2", "a=1 a=0 | a=1 a=2"],
        ["a=1 a=2", "a=1 a=3 | a=4 a=2"],
        ["a=1", "a=1 a=0 | a=1 a=0"],
        ["a=1", "a=1 a=0 |"],
        ["a=501", "a=502 a=NULL | a=503"],
    ] {
        assert!(!expect_of("state", steps, "safe", &[]).contains("with each try"));
    }
}

#[test]
fn a_counter_of_tries_is_assumed_to_grow() {
    for steps in [["a=1", "a=1 | a=2"], ["a=+1", "a=+1 | a=+1"]] {
        expect_of(
            "attempts",
            steps,
            "safe",
            &["meant to grow with each try: users.attempts"],
        );
    }
    expect_of("paid_attempts", ["a=1", "a=1 | a=2"], "inconclusive", &[]);
}

#[test]
fn a_declared_table_may_get_another_number() {
    let mut baseline = baseline(|run| run.plays("seen", "a=1"));
    baseline.assumptions.push("repeatable=SQL users".parse().unwrap());
    let runs = vec![("redelivered-later", run(3).plays("seen", "a=1 | a=2"))];
    expect(&outcome(baseline, runs), "safe", &[]);
}

#[test]
fn a_field_of_a_service_counts_tries_only_by_its_whole_name() {
    let patches = |run: Run, name: &str, value: &str| {
        let mut run = run.sets("", "", "");
        let summary = &mut Arc::make_mut(run.requests.last_mut().unwrap()).summary;
        (summary.transport, summary.fields) = (Transport::Http, [(name.to_owned(), value.to_owned())].into());
        (summary.changes[0].numbers, summary.changes[0].fields) = (None, None);
        run
    };
    for (name, verdict, part) in [
        (
            "fields.retryCount",
            "safe",
            "meant to grow with each try: fields.retryCount",
        ),
        ("fields.paid_attempts", "inconclusive", "may count twice"),
    ] {
        let baseline = Baseline::new(patches(run(1), name, "1"), &patches(run(2), name, "1"), &[]);
        let again = patches(patches(run(3), name, "1").starts(TryReason::AfterSuccess), name, "2");
        expect(&outcome(baseline, vec![("redelivered-later", again)]), verdict, &[part]);
    }
}
