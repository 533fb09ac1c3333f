//! The server's messages: which responses are complete, which statements failed, and what the client may receive.

use std::sync::Arc;

use super::super::UntrackedReason;
use super::super::expected::{ExpectedMessage, PreparedNames};
use super::super::frames::{PostgresMessage, message, text};
use super::super::held_answer::AnswerPart;
use super::super::parameters;
use super::{ProtocolFollower, ServerEvent, truncated_message};

impl ProtocolFollower {
    pub(super) fn server_message(&mut self, message: PostgresMessage) -> Result<(), UntrackedReason> {
        let tag = message.tag();
        if self.login {
            return self.login_message(tag, message);
        }
        if let (Some(ExpectedMessage::Rest(..)), b'D' | b'C') = (self.sent.front(), tag) {
            return self.unfetched_rows(&message);
        }
        if let (Some(ExpectedMessage::Refusal(_)), b'1' | b'2' | b'3' | b'C') = (self.sent.front(), tag) {
            // These answer the ROLLBACK that stands for a refused COMMIT.
            self.part = None;
            return Ok(());
        }
        if matches!(tag, b'T' | b'D' | b'C' | b'E' | b'G' | b'H' | b'I') {
            self.begin_next_attempt();
        }
        let body = message.body().to_vec();
        match tag {
            // These belong to no statement, and may come at any time.
            b'N' | b'A' => {}
            b'S' => self.parameter(&body),
            b'D' => self.rows += 1,
            b'd' | b'V' => {}
            b't' => {
                if let Some(ExpectedMessage::Describe(Some(name))) = self.sent.front() {
                    self.names.describe(name, parameters::types(&body));
                }
            }
            b'T' | b'n' => {
                if let Some(ExpectedMessage::Describe(_)) = self.sent.front() {
                    self.pop();
                }
            }
            b'c' => {}
            b'1' => match self.pop() {
                Some(ExpectedMessage::Parse(name, statement)) => self.names.prepare(name, statement),
                _ => return Err(self.out_of_turn(tag)),
            },
            b'2' => match self.pop() {
                Some(ExpectedMessage::Bind(name, statement)) => self.names.bind(name, statement),
                _ => return Err(self.out_of_turn(tag)),
            },
            b'3' => match self.pop() {
                Some(ExpectedMessage::Close(kind, name)) => self.names.close(kind, &name),
                _ => return Err(self.out_of_turn(tag)),
            },
            b's' => match self.pop() {
                Some(ExpectedMessage::Execute(portal, statement)) => {
                    let rows = std::mem::take(&mut self.rows);
                    if let Some(statement) = statement {
                        self.transaction.pause(&portal, &statement, rows);
                    }
                }
                _ => return Err(self.out_of_turn(tag)),
            },
            b'I' => match self.sent.front() {
                Some(ExpectedMessage::Execute(..)) => _ = self.pop(),
                Some(ExpectedMessage::Query(_)) => {}
                _ => return Err(self.out_of_turn(tag)),
            },
            b'C' => return self.completed(message),
            b'E' => return self.error(message),
            b'G' => {
                self.copying_in = true;
                self.copied_in = Some(true);
                // The server ignores these messages during the copy.
                while self.sent.len() > 1 {
                    let last = self.sent.pop_back();
                    self.open_gates -= usize::from(last.is_some_and(|e| e.is_gate()));
                }
                self.answer(message);
                self.events.push_back(ServerEvent::Release);
                return Ok(());
            }
            b'H' => self.copied_in = Some(false),
            b'Z' => return self.ready(message),
            b'W' => {
                return Err(UntrackedReason::new(
                    "the connection turned to COPY in both directions, as replication does",
                ));
            }
            _ => return Err(self.unknown("server", tag)),
        }
        if self.names.are_too_many() {
            let why = format!(
                "there are more than {} prepared statements or portals",
                PreparedNames::MAX_NAMES
            );
            return Err(UntrackedReason::new(why));
        }
        self.answer(message);
        self.finish_flushes();
        if self.sent.is_empty() && self.nothing_asked {
            self.events.push_back(ServerEvent::Release);
        }
        Ok(())
    }

    pub(super) fn login_message(&mut self, tag: u8, mut message: PostgresMessage) -> Result<(), UntrackedReason> {
        match tag {
            b'R' if self.hides_binding && message.whole => message = without_binding(message),
            b'R' | b'K' | b'N' | b'A' | b'E' | b'v' => {}
            b'S' => {
                let body = message.body().to_vec();
                self.parameter(&body);
            }
            b'Z' => {
                self.pop();
                self.login = false;
            }
            _ => return Err(self.unknown("server, before it was ready,", tag)),
        }
        self.answer(message);
        self.events.push_back(ServerEvent::Release);
        Ok(())
    }

    /// Begins the attempt of a statement that came in the same message as the transaction before it, which has ended.
    pub(super) fn begin_next_attempt(&mut self) {
        let Some(ExpectedMessage::Query(statements)) = self.sent.front() else {
            return;
        };
        let Some(statement) = statements.front().filter(|s| !s.only_begins()) else {
            return;
        };
        if self.transaction.is_open() {
            return;
        }
        self.transaction.asks(Some(statement));
        let statement = statement.clone();
        // The previous transaction's response is complete now.
        self.events.push_back(ServerEvent::Release);
        self.events.push_back(ServerEvent::Began(statement));
    }

    /// Handles the rows that the client did not fetch: they are discarded, and the final tag tells their number.
    pub(super) fn unfetched_rows(&mut self, message: &PostgresMessage) -> Result<(), UntrackedReason> {
        self.part = None;
        if message.tag() == b'C'
            && let Some(ExpectedMessage::Rest(statement)) = self.pop()
        {
            let tag = text(&mut message.body()).ok_or_else(truncated_message)?;
            let tag = String::from_utf8_lossy(tag);
            self.transaction.complete(&tag, statement.as_deref(), None);
        }
        Ok(())
    }

    pub(super) fn completed(&mut self, message: PostgresMessage) -> Result<(), UntrackedReason> {
        let mut body = message.body();
        let tag = text(&mut body).ok_or_else(truncated_message)?;
        let tag = String::from_utf8_lossy(tag).into_owned();
        let statement = match self.sent.front_mut() {
            Some(ExpectedMessage::Query(statements)) => match statements.pop_front() {
                // The statement that it runs may have been prepared in the same message.
                Some(statement) => Some(Arc::new(self.resolve_execute(&statement))),
                None => {
                    return Err(UntrackedReason::new(format!(
                        "the server completed a statement ({tag}) that nobody sent"
                    )));
                }
            },
            Some(ExpectedMessage::Execute(portal, statement)) => {
                self.transaction.resume(portal);
                let statement = statement.take();
                self.pop();
                statement
            }
            _ => return Err(self.out_of_turn(b'C')),
        };
        let copied_in = self.copied_in.take();
        self.rows = 0;
        let decided = self.transaction.complete(&tag, statement.as_deref(), copied_in);
        if self.transaction.lost_count() {
            return Err(UntrackedReason::new("there are too many savepoints"));
        }
        self.names.complete(&tag, statement.as_ref());
        self.answer(message);
        self.events.extend(decided.map(ServerEvent::Decided));
        self.finish_flushes();
        Ok(())
    }

    pub(super) fn error(&mut self, message: PostgresMessage) -> Result<(), UntrackedReason> {
        let mut fields = message.body();
        let mut code = String::new();
        while let Some((field, rest)) = fields.split_first().filter(|(field, _)| **field != 0) {
            fields = rest;
            let Some(value) = text(&mut fields) else { break };
            if *field == b'C' {
                code = String::from_utf8_lossy(value).into_owned();
            }
        }
        self.copying_in = false;
        self.copied_in = None;
        self.rows = 0;
        let refused = match self.sent.front_mut() {
            None => false,
            Some(ExpectedMessage::Query(statements)) => {
                statements.clear();
                false
            }
            Some(ExpectedMessage::Refusal(_)) => true,
            Some(_) => false,
        };
        if self.transaction.is_open() {
            self.transaction.fail(&code);
        }
        if self.sent.front().is_some_and(ExpectedMessage::is_extended) {
            while self.sent.front().is_some_and(|e| !matches!(e, ExpectedMessage::Sync)) {
                self.pop();
            }
            self.skipping = self.sent.is_empty();
        }
        if refused && message.whole {
            self.events.push_back(ServerEvent::Refused);
        } else {
            self.answer(message);
        }
        if self.open_gates == 0 {
            self.events.push_back(ServerEvent::Release);
            self.nothing_asked = true;
        }
        Ok(())
    }

    pub(super) fn ready(&mut self, message: PostgresMessage) -> Result<(), UntrackedReason> {
        match self.pop() {
            Some(
                ExpectedMessage::Query(_)
                | ExpectedMessage::Function
                | ExpectedMessage::Sync
                | ExpectedMessage::Refusal(true),
            ) => {}
            _ => return Err(self.out_of_turn(b'Z')),
        }
        let status = message.body().first().copied();
        self.answer(message);
        match status {
            Some(b'I') => {
                self.names.end_transaction();
                self.events.extend(self.transaction.idle().map(ServerEvent::Decided));
            }
            Some(b'T' | b'E') => {}
            _ => return Err(UntrackedReason::new("the server is ready in no state that is known")),
        }
        self.events.push_back(ServerEvent::Release);
        self.nothing_asked = self.sent.is_empty();
        self.finish_flushes();
        Ok(())
    }

    /// Removes each Flush that is next in the queue, since everything before it was answered, and releases the response.
    pub(super) fn finish_flushes(&mut self) {
        while let Some(ExpectedMessage::Flush | ExpectedMessage::Pause) = self.sent.front() {
            if let Some(ExpectedMessage::Flush) = self.pop() {
                self.events.push_back(ServerEvent::Release);
                self.nothing_asked = self.sent.is_empty();
            }
        }
    }

    pub(super) fn parameter(&mut self, mut body: &[u8]) {
        let (Some(name), Some(value)) = (text(&mut body), text(&mut body)) else {
            return;
        };
        match name {
            b"standard_conforming_strings" => self.backslash_escapes = value == b"off",
            b"application_name" => {
                let name = String::from_utf8_lossy(value).into_owned();
                self.events.push_back(ServerEvent::Application(name));
            }
            _ => {}
        }
    }

    pub(super) fn answer(&mut self, message: PostgresMessage) {
        let part = AnswerPart::of(message.tag());
        self.part = Some(part);
        self.events.push_back(ServerEvent::Answer(message.bytes, part));
    }

    pub(super) fn pop(&mut self) -> Option<ExpectedMessage> {
        let popped = self.sent.pop_front()?;
        self.open_gates -= usize::from(popped.is_gate());
        Some(popped)
    }

    pub(super) fn out_of_turn(&self, tag: u8) -> UntrackedReason {
        let expected_answer = self.sent.front().map_or("nothing", |e| match e {
            ExpectedMessage::Login => "the login",
            ExpectedMessage::Query(_) => "a query",
            ExpectedMessage::Sync => "Sync",
            _ => "another message",
        });
        UntrackedReason::new(format!(
            "the server's message of type {:?} came where the response to {expected_answer} was due",
            char::from(tag)
        ))
    }
}

/// Removes the mechanisms that need channel binding from a login offer.
fn without_binding(offer: PostgresMessage) -> PostgresMessage {
    let Some(mut mechanisms) = offer.body().strip_prefix(&[0, 0, 0, 10]) else {
        return offer;
    };
    let mut body = vec![0, 0, 0, 10];
    while let Some(name) = text(&mut mechanisms).filter(|name| !name.is_empty()) {
        if !name.ends_with(b"-PLUS") {
            body.extend_from_slice(name);
            body.push(0);
        }
    }
    body.push(0);
    PostgresMessage {
        bytes: message(b'R', &body),
        whole: true,
    }
}
