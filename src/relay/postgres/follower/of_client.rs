//! The client's messages: which ones pass, which ones need the rules, and what the server will answer.

use std::collections::VecDeque;
use std::sync::Arc;

use super::super::UntrackedReason;
use super::super::expected::ExpectedMessage;
use super::super::frames::{PostgresMessage, message, text};
use super::super::parameters;
use super::super::scanner::StatementScanner;
use super::super::statement::{Statement, StatementKind};
use super::{
    ClientEvent, MAX_STATEMENTS_PER_MESSAGE, MAX_UNANSWERED_MESSAGES, PendingMessage, ProtocolFollower, ScanState,
    StatementRequest, truncated_message,
};
use crate::ledger::escape_non_utf8;

impl ProtocolFollower {
    pub(super) fn client_message(&mut self, message: PostgresMessage) -> Result<ClientEvent, UntrackedReason> {
        let tag = message.tag();
        if self.copying_in {
            return self.copied(tag, message);
        }
        let mut before = Vec::new();
        match tag {
            b'X' => return Ok(ClientEvent::Leave(message.bytes)),
            // A password, or rows of a COPY that ended with an error, which the server ignores.
            b'p' | b'd' | b'c' | b'f' => {}
            b'S' => {
                self.skipping = false;
                // Nobody can continue the unnamed portal after a Sync.
                before = self.fetch_remaining_rows("");
                self.expect(ExpectedMessage::Sync);
            }
            b'Q' | b'P' | b'B' | b'D' | b'C' | b'E' | b'F' | b'H' if self.skipping => {}
            b'Q' => return self.query(message),
            b'E' => return self.execute(message),
            b'P' => self.parse(&message)?,
            b'B' => {
                let mut body = message.body();
                let (portal, statement) = (name(&mut body)?, name(&mut body)?);
                let statement = self.names.statement(&statement, &self.sent);
                let statement = statement.map(|statement| with_values(statement, body));
                before = self.fetch_remaining_rows(&portal);
                self.expect(ExpectedMessage::Bind(portal, statement));
            }
            b'D' => {
                let statement = message.body().strip_prefix(b"S");
                self.expect(ExpectedMessage::Describe(
                    statement.and_then(|mut rest| name(&mut rest).ok()),
                ));
            }
            b'C' => {
                let (kind, mut rest) = message.body().split_first().ok_or_else(truncated_message)?;
                let (kind, closed) = (*kind, name(&mut rest)?);
                if kind == b'P' {
                    before = self.fetch_remaining_rows(&closed);
                }
                self.expect(ExpectedMessage::Close(kind, closed));
            }
            b'F' => return Ok(self.ask(message, ExpectedMessage::Function, Vec::new())),
            b'H' if self.sent.is_empty() => return Ok(ClientEvent::Flush(message.bytes)),
            b'H' => self.expect(ExpectedMessage::Flush),
            _ => return Err(self.unknown("client", tag)),
        }
        if self.sent.len() > MAX_UNANSWERED_MESSAGES {
            return Err(UntrackedReason::new(format!(
                "more than {MAX_UNANSWERED_MESSAGES} messages wait for responses that the client has not asked for"
            )));
        }
        before.extend(message.bytes);
        Ok(ClientEvent::Forward(before))
    }

    /// Handles a message during COPY FROM, when the server ignores Flush and Sync.
    pub(super) fn copied(&mut self, tag: u8, message: PostgresMessage) -> Result<ClientEvent, UntrackedReason> {
        match tag {
            b'd' | b'H' | b'S' => {}
            b'c' | b'f' => self.copying_in = false,
            b'X' => return Ok(ClientEvent::Leave(message.bytes)),
            _ => return Err(self.unknown("client, in the middle of a COPY,", tag)),
        }
        Ok(ClientEvent::Forward(message.bytes))
    }

    /// Asks the server for the rows that the client did not fetch from a portal, if its statement has written them. Only this tells their
    /// number.
    pub(super) fn fetch_remaining_rows(&mut self, portal: &str) -> Vec<u8> {
        if !self.transaction.resume(portal) {
            return Vec::new();
        }
        let statement = self.names.portal(portal, &self.sent);
        self.expect(ExpectedMessage::Rest(statement));
        message(b'E', &[portal.as_bytes(), &[0; 5]].concat())
    }

    pub(super) fn query(&mut self, message: PostgresMessage) -> Result<ClientEvent, UntrackedReason> {
        // A simple query replaces the unnamed portal.
        self.transaction.forget_unnamed();
        let mut scanner = StatementScanner::new(self.backslash_escapes);
        let mut statements = VecDeque::new();
        let text = message.body().split(|byte| *byte == 0).next().unwrap_or_default();
        scanner.feed(text, |statement| statements.push_back(statement));
        if message.whole {
            statements.extend(scanner.finish());
        } else {
            let known_statements: Vec<Statement> = statements
                .iter()
                .cloned()
                .chain(scanner.unfinished_statement())
                .collect();
            self.scanning = Some(ScanState { scanner, parse: false });
            return Ok(self.ask_or_pass(message, &statements, &known_statements));
        }
        let known_statements: Vec<Statement> = statements.iter().cloned().collect();
        self.check_count(statements.len())?;
        Ok(self.ask_or_pass(message, &statements, &known_statements))
    }

    pub(super) fn ask_or_pass(
        &mut self,
        message: PostgresMessage,
        statements: &VecDeque<Statement>,
        known_statements: &[Statement],
    ) -> ClientEvent {
        let known_statements: Vec<Statement> = known_statements.iter().map(|s| self.resolve_execute(s)).collect();
        let statements = statements.iter().map(|s| self.resolve_execute(s)).collect();
        let expected = ExpectedMessage::Query(statements);
        if known_statements.iter().all(Statement::only_begins) {
            self.expect(expected);
            return ClientEvent::Forward(message.bytes);
        }
        self.ask(message, expected, known_statements)
    }

    pub(super) fn execute(&mut self, message: PostgresMessage) -> Result<ClientEvent, UntrackedReason> {
        let mut body = message.body();
        let portal = name(&mut body)?;
        let statement = self.names.portal(&portal, &self.sent);
        let statement = statement.map(|s| match s.kind {
            StatementKind::Execute | StatementKind::ExplainExecute => Arc::new(self.resolve_execute(&s)),
            _ => s,
        });
        if statement.as_ref().is_some_and(|s| s.only_begins()) {
            self.expect(ExpectedMessage::Execute(portal, statement));
            return Ok(ClientEvent::Forward(message.bytes));
        }
        let known_statements = statement.iter().map(|s| (**s).clone()).collect();
        Ok(self.ask(message, ExpectedMessage::Execute(portal, statement), known_statements))
    }

    pub(super) fn ask(
        &mut self,
        message: PostgresMessage,
        expected: ExpectedMessage,
        statements: Vec<Statement>,
    ) -> ClientEvent {
        let was_open = self.transaction.is_open();
        if statements.is_empty() {
            self.transaction.asks(None);
        }
        for statement in statements.iter().filter(|s| !s.only_begins()) {
            self.transaction.asks(Some(statement));
        }
        self.pending = Some(PendingMessage {
            message,
            asked: Some(expected),
        });
        ClientEvent::Ask(StatementRequest {
            begins: !was_open,
            statements,
        })
    }

    /// Returns the prepared statement that an EXECUTE runs; other statements are returned unchanged.
    pub(super) fn resolve_execute(&self, statement: &Statement) -> Statement {
        let prepared = match (statement.kind, statement.name.as_deref()) {
            (StatementKind::Execute | StatementKind::ExplainExecute, Some(name)) => {
                self.names.statement(name, &self.sent)
            }
            _ => None,
        };
        prepared.map_or_else(|| statement.clone(), |prepared| prepared.executed(statement))
    }

    pub(super) fn parse(&mut self, message: &PostgresMessage) -> Result<(), UntrackedReason> {
        let mut body = message.body();
        let name = name(&mut body)?;
        let mut scanner = StatementScanner::new(self.backslash_escapes);
        let end = body.iter().position(|byte| *byte == 0);
        let mut first = None;
        scanner.feed(&body[..end.unwrap_or(body.len())], |statement| {
            _ = first.get_or_insert(statement)
        });
        let statement = match (first, end) {
            (Some(first), _) => Some(first),
            (None, Some(_)) => scanner.finish(),
            (None, None) => {
                let unfinished_statement = scanner.unfinished_statement();
                self.scanning = Some(ScanState { scanner, parse: true });
                unfinished_statement
            }
        };
        let statement = Statement {
            parameter_types: end.map(|end| parameters::types(&body[end + 1..])).unwrap_or_default(),
            ..statement.unwrap_or_default()
        };
        self.expect(ExpectedMessage::Parse(name, Arc::new(statement)));
        Ok(())
    }

    /// Reads more of a text that arrives in several pieces; returns the statements of a simple query that ended in this piece.
    pub(super) fn scan(&mut self, bytes: &[u8], last: bool) -> Result<Vec<Statement>, UntrackedReason> {
        let Some(ScanState { scanner, parse }) = &mut self.scanning else {
            return Ok(Vec::new());
        };
        let end = bytes.iter().position(|byte| *byte == 0);
        let mut more = Vec::new();
        scanner.feed(&bytes[..end.unwrap_or(bytes.len())], |statement| more.push(statement));
        let parse = *parse;
        if end.is_some() || last {
            let scanner = self.scanning.take().map(|s| s.scanner);
            more.extend(scanner.and_then(StatementScanner::finish));
        }
        if parse {
            if let (Some(ExpectedMessage::Parse(_, statement)), Some(whole)) =
                (self.sent.back_mut(), more.into_iter().next())
            {
                *statement = Arc::new(whole);
            }
            return Ok(Vec::new());
        }
        let more: Vec<Statement> = more.iter().map(|s| self.resolve_execute(s)).collect();
        for statement in more.iter().filter(|s| !s.only_begins()) {
            if self.transaction.is_open() {
                self.transaction.asks(Some(statement));
            }
        }
        if let Some(ExpectedMessage::Query(statements)) = self.sent.back_mut() {
            statements.extend(more.iter().cloned());
            let count = statements.len();
            self.check_count(count)?;
        }
        Ok(more)
    }

    #[expect(clippy::unused_self, reason = "stands with the other checks of a message")]
    pub(super) fn check_count(&self, statements: usize) -> Result<(), UntrackedReason> {
        if statements > MAX_STATEMENTS_PER_MESSAGE {
            return Err(UntrackedReason::new(format!(
                "more than {MAX_STATEMENTS_PER_MESSAGE} statements came in one message"
            )));
        }
        Ok(())
    }

    pub(super) fn expect(&mut self, expected: ExpectedMessage) {
        self.open_gates += usize::from(expected.is_gate());
        self.nothing_asked = false;
        self.sent.push_back(expected);
    }

    #[expect(clippy::unused_self, reason = "stands with the other checks of a message")]
    pub(super) fn unknown(&self, whose: &str, tag: u8) -> UntrackedReason {
        UntrackedReason::new(format!(
            "a message of the {whose} has the unexpected type {:?}",
            char::from(tag)
        ))
    }
}

/// Gives a statement that writes the values of its Bind.
fn with_values(mut statement: Arc<Statement>, bind: &[u8]) -> Arc<Statement> {
    if statement.counts_rows() || statement.writes_uncounted {
        Arc::make_mut(&mut statement).parameters = parameters::values(bind, &statement.parameter_types);
    }
    statement
}

fn name(body: &mut &[u8]) -> Result<Box<str>, UntrackedReason> {
    let name = text(body).ok_or_else(|| UntrackedReason::new("a name in a message is too long, or has no end"))?;
    Ok(escape_non_utf8(name).into())
}
