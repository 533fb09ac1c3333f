//! One attempt: from the first statement of a transaction to the end of the response that reports its end.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;

use super::statement::{Statement, StatementKind};
use super::transaction::{TransactionOutcome, TransactionWrites};
use crate::attempt::fault;
use crate::faults::{FaultDecision, FaultPoint, InjectedResponse, MatchFacts, MatchedRules, Rules, comparable_sql};
use crate::ledger::summary::{Change, Transport};
use crate::ledger::{Arrival, Outcome, Peer, RelayRecord, RequestDetails};
use crate::relay::Relay;
use crate::store::{AttemptDecision, AttemptHandle, NoRoom, Scope, Stale, Tx};

/// The maximum length of SQL in the journal's request body.
const MAX_JOURNAL_SQL: usize = 64 << 10;
/// The maximum length of SQL that the rules after the commit know; repeated statements count once.
const MAX_RULE_SQL: usize = 1 << 20;
/// The maximum length of SQL in the journal's summary line, in characters.
const MAX_SUMMARY_CHARS: usize = 200;

/// An open attempt.
#[derive(Debug)]
pub(super) struct OpenTransaction {
    pub(super) handle: AttemptHandle,
    provider: &'static str,
    /// The error for the client, once the server has rejected the replacement for a refused statement.
    pub(super) refusal: Option<InjectedResponse>,
    /// Set when the transaction has ended: tells what to do with its response.
    pub(super) answer_decision: Option<AnswerDecision>,
    operation: &'static str,
    operations: Vec<String>,
    /// The statements for the rules after the commit, in normalised form and as they came.
    sql: Vec<String>,
    known: HashSet<Arc<str>>,
    known_bytes: usize,
    text: String,
    matched_rules: MatchedRules,
    refused: bool,
}

/// What to do with a held response.
#[derive(Debug)]
pub(super) enum AnswerDecision {
    /// Apply the rules' decision, if there is one.
    ByRules(Option<FaultDecision>),
    /// Drop it: the scope was reset meanwhile.
    Stale,
}

impl OpenTransaction {
    /// Begins an attempt.
    pub(super) fn begin(relay: &Relay, scope: &Scope, peer: Peer, statements: &[Statement]) -> Result<Self, NoRoom> {
        let first = statements.iter().find(|s| !s.only_begins()).or(statements.first());
        let line: String = first.map_or("", |s| &*s.text).chars().take(MAX_SUMMARY_CHARS).collect();
        let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
        let operation = first.map_or("other", Statement::operation);
        Self::begin_as(relay, scope, peer, operation, line)
    }

    /// Begins an attempt without a known statement; `line` gives the reason.
    pub(super) fn begin_unseen(relay: &Relay, scope: &Scope, peer: Peer, line: &str) -> Result<Self, NoRoom> {
        Self::begin_as(relay, scope, peer, "other", line.to_owned())
    }

    fn begin_as(
        relay: &Relay,
        scope: &Scope,
        peer: Peer,
        operation: &'static str,
        line: String,
    ) -> Result<Self, NoRoom> {
        let arrival = Arrival {
            provider: relay.info.name,
            class: relay.info.class,
            operation,
            line,
            peer,
        };
        let handle = relay.context.pipeline.store.begin(scope, arrival)?;
        handle.note(|entry| entry.relayed = Some(Box::new(RelayRecord::default())));
        Ok(Self {
            handle,
            provider: relay.info.name,
            refusal: None,
            answer_decision: None,
            operation,
            operations: Vec::new(),
            sql: Vec::new(),
            known: HashSet::new(),
            known_bytes: 0,
            text: String::new(),
            matched_rules: MatchedRules::default(),
            refused: false,
        })
    }

    /// Adds statements to the journal, and for the rules after the commit.
    pub(super) fn take(&mut self, statements: &[Statement]) {
        let written = self.text.len();
        for statement in statements {
            let operation = statement.operation();
            if !self.operations.iter().any(|known| known == operation) {
                self.operations.push(operation.to_owned());
            }
            self.know(&statement.text);
            if self.text.len() < MAX_JOURNAL_SQL {
                if !self.text.is_empty() {
                    self.text.push_str(";\n");
                }
                self.text.push_str(&statement.text);
            }
        }
        if self.text.len() > written {
            let text = Bytes::copy_from_slice(self.text.as_bytes());
            let details = self.handle.ledger().details(|| details(Vec::new()));
            let kept = self.handle.ledger().keep(Bytes::new(), text).with_details(details);
            self.handle.note(|entry| entry.request = Some(kept));
        }
    }

    /// Adds a statement for the rules after the commit.
    fn know(&mut self, text: &Arc<str>) {
        if self.known_bytes > MAX_RULE_SQL || !self.known.insert(Arc::clone(text)) {
            return;
        }
        self.known_bytes += text.len();
        self.sql.push(comparable_sql(text));
        if self.known_bytes > MAX_RULE_SQL {
            let note = format!(
                "more than {MAX_RULE_SQL} bytes of SQL: rules after the commit know only the statements before"
            );
            self.handle.note(|entry| entry.notes.push(note));
        }
    }

    /// Asks the rules about statements before they are forwarded.
    pub(super) fn ask_before(
        &mut self,
        rules: &Rules,
        statements: &[Statement],
    ) -> Result<Option<FaultDecision>, Stale> {
        let operations: Vec<String> = statements.iter().map(|s| s.operation().to_owned()).collect();
        let sql: Vec<String> = statements.iter().map(|s| comparable_sql(&s.text)).collect();
        let Self {
            handle,
            matched_rules,
            operation,
            provider,
            ..
        } = self;
        let scope = handle.scope().name();
        let facts = MatchFacts {
            operation: Some(operation),
            operations: &operations,
            sql: &sql,
            scope: Some(&scope),
            ..MatchFacts::new(provider)
        };
        fault::ask(handle, |_| {
            rules.ask_again(FaultPoint::Before, &facts, &[], matched_rules)
        })
    }

    /// Returns whether the first of these statements that a rule selects is a COMMIT, or follows one.
    pub(super) fn reaches_commit(&self, rules: &Rules, rule: &str, statements: &[Statement]) -> bool {
        let scope = self.handle.scope().name();
        let is_selected = |statement: &Statement| {
            let facts = MatchFacts {
                operation: Some(statement.operation()),
                sql: &[comparable_sql(&statement.text)],
                scope: Some(&scope),
                ..MatchFacts::new(self.provider)
            };
            rules.selects(rule, &facts)
        };
        let commit = statements
            .iter()
            .position(|statement| statement.kind == StatementKind::Commit);
        commit.is_some_and(|commit| !statements[..commit].iter().any(is_selected))
    }

    /// Counts the result of the transaction, and asks the rules about it in the same step.
    pub(super) async fn decide(&mut self, rules: &Rules, decided: TransactionOutcome) {
        let outcome = self.outcome(&decided);
        if let Some(note) = note(&decided, self.refused) {
            self.handle.note(|entry| entry.notes.push(note));
        }
        let writes = match decided {
            TransactionOutcome::Committed(writes) => writes,
            _ => TransactionWrites::default(),
        };
        if let Some(details) = self.handle.ledger().details(|| details(writes.by_statement.changes())) {
            let described = |request: crate::ledger::StoredBody| request.with_details(Some(details));
            self.handle
                .note(|entry| entry.request = entry.request.take().map(described));
        }
        let id = self.handle.id().to_string();
        let (operation, operations, sql) = (self.operation, &self.operations, &self.sql);
        let scope = self.handle.scope().name();
        let provider = self.provider;
        let ask = || {
            let facts = MatchFacts {
                operation: Some(operation),
                operations,
                sql,
                scope: Some(&scope),
                outcome: Some(outcome),
                ..MatchFacts::new(provider)
            };
            rules.ask(FaultPoint::After, &facts, &[])
        };
        let correlations = Vec::new();
        let counting = fault::commit(
            &mut self.handle,
            |tx| count(tx, &writes, &id),
            |()| Some(AttemptDecision { outcome, correlations }),
            |()| (outcome != Outcome::Incomplete).then(ask).flatten(),
        );
        self.answer_decision = Some(match counting.await {
            Ok(((), fault)) => AnswerDecision::ByRules(fault),
            Err(Stale) => AnswerDecision::Stale,
        });
    }

    fn outcome(&self, decided: &TransactionOutcome) -> Outcome {
        match decided {
            TransactionOutcome::Committed(writes) if writes.is_empty() => Outcome::Read,
            TransactionOutcome::Committed(_) => Outcome::Accepted,
            TransactionOutcome::Failed { only_read: true, .. } if !self.refused => Outcome::Read,
            TransactionOutcome::Failed { .. } => Outcome::Refused,
            TransactionOutcome::RolledBack => Outcome::Incomplete,
            TransactionOutcome::Prepared => Outcome::Unknown,
        }
    }

    /// Records that a fault refuses the statement.
    pub(super) fn refuse(&mut self, answer: InjectedResponse) {
        self.refusal = Some(answer);
        self.refused = true;
    }
}

fn details(changes: Vec<Change>) -> RequestDetails {
    RequestDetails {
        service: Some("PostgreSQL".to_owned()),
        transport: Transport::Sql,
        changes: Some(changes),
        ..RequestDetails::default()
    }
}

fn count(tx: &mut Tx<'_>, writes: &TransactionWrites, id: &str) {
    if let Some(rows) = writes.rows {
        tx.effects("row", id, rows);
    }
    if writes.uncounted > 0 {
        tx.effects("write", id, writes.uncounted);
    }
}

fn note(decided: &TransactionOutcome, refused: bool) -> Option<String> {
    match decided {
        TransactionOutcome::Failed { .. } if refused => None,
        TransactionOutcome::Failed { code, .. } => Some(format!("the server said no: SQLSTATE {code}")),
        TransactionOutcome::RolledBack => Some("rolled back with all that it had written".to_owned()),
        TransactionOutcome::Prepared => {
            Some("prepared for a commit in two phases, which may come from anybody".to_owned())
        }
        TransactionOutcome::Committed(_) => None,
    }
}
