//! The protocol state of one connection. The follower reads the bytes of both sides, split anywhere, and returns what to forward, count and
//! release, and when to ask the rules.
//!
//! It has no socket and never waits. Its memory is bounded: it keeps no rows or copied data, only hashes of parameters, and only the
//! beginning of each statement's text.

mod of_client;
mod of_server;

use std::collections::VecDeque;

use super::UntrackedReason;
use super::expected::{ExpectedMessage, PreparedNames};
use super::frames::{FrameReader, MessageFrame, PostgresMessage, message};
use super::held_answer::AnswerPart;
use super::refusal;
use super::scanner::StatementScanner;
use super::statement::Statement;
use super::transaction::{TransactionFollower, TransactionOutcome};

/// The maximum number of statements in one message.
const MAX_STATEMENTS_PER_MESSAGE: usize = 100_000;
/// The maximum number of unanswered messages. A client that never asks for answers cannot be followed for ever.
const MAX_UNANSWERED_MESSAGES: usize = 100_000;

/// An event from the client's bytes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ClientEvent {
    /// Forward these bytes.
    Forward(Vec<u8>),
    /// Forward these bytes: more of a message that is too long to be read as a whole. These statements came with them.
    Rest(Vec<u8>, Vec<Statement>),
    /// Forward these bytes, and release the held response: the server has sent everything that it will.
    Flush(Vec<u8>),
    /// Ask the rules about these statements; then call [`ProtocolFollower::allow`] or [`ProtocolFollower::refuse`].
    Ask(StatementRequest),
    /// The client ends the session: forward these bytes; no more will come.
    Leave(Vec<u8>),
}

/// Statements that the rules must allow before they are forwarded.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct StatementRequest {
    /// Whether an attempt begins with them.
    pub(super) begins: bool,
    /// The statements that have arrived so far.
    pub(super) statements: Vec<Statement>,
}

/// An event from the server's bytes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ServerEvent {
    /// These bytes belong to the response that is being held back.
    Answer(Vec<u8>, AnswerPart),
    /// An attempt has begun with this statement, which came in the same message as the transaction before it.
    Began(Statement),
    /// The transaction has ended on the server; its response is not complete yet.
    Decided(TransactionOutcome),
    /// The server has rejected the replacement for a refused statement; the client must get the fault's error instead.
    Refused,
    /// Release the held response: it is complete, or the server waits for the client.
    Release,
    /// The session's application name has changed.
    Application(String),
}

/// The state of the protocol on one connection.
#[derive(Debug)]
pub(super) struct ProtocolFollower {
    client: FrameReader,
    server: FrameReader,
    sent: VecDeque<ExpectedMessage>,
    open_gates: usize,
    names: PreparedNames,
    transaction: TransactionFollower,
    /// Whether the client is copying rows to the server (COPY FROM).
    copying_in: bool,
    /// Set if the current statement copies rows: true to the server, false to the client.
    copied_in: Option<bool>,
    /// How many rows the current statement has returned.
    rows: u64,
    /// Whether the server skips all messages until Sync, because of an error.
    skipping: bool,
    login: bool,
    hides_binding: bool,
    /// Whether the client has asked for nothing since the last complete response, so that the server's next messages answer nothing.
    nothing_asked: bool,
    backslash_escapes: bool,
    /// A client message that waits for its turn, or for the rules' decision.
    pending: Option<PendingMessage>,
    /// The scanner for the text of a message that has not arrived completely.
    scanning: Option<ScanState>,
    /// Whether the rest of a refused message is being discarded.
    discarding: bool,
    events: VecDeque<ServerEvent>,
    /// Events to return once the rest of the current server message has arrived.
    deferred_events: Vec<ServerEvent>,
    /// The role of the server's last message; none if the client does not get it.
    part: Option<AnswerPart>,
}

#[derive(Debug)]
struct PendingMessage {
    message: PostgresMessage,
    asked: Option<ExpectedMessage>,
}

#[derive(Debug)]
struct ScanState {
    scanner: StatementScanner,
    /// Whether the text belongs to a Parse message, which has only one statement.
    parse: bool,
}

impl ProtocolFollower {
    /// Creates a follower for a connection whose startup message was sent. If the client has no TLS and the server has, the client must not
    /// see offers of logins with channel binding: libpq takes such an offer for an attack.
    pub(super) fn new(hides_binding: bool) -> Self {
        Self {
            hides_binding,
            client: FrameReader::new(kept_client_bytes),
            server: FrameReader::new(kept_server_bytes),
            sent: [ExpectedMessage::Login].into(),
            open_gates: 0,
            names: PreparedNames::default(),
            transaction: TransactionFollower::default(),
            copying_in: false,
            copied_in: None,
            rows: 0,
            skipping: false,
            login: true,
            nothing_asked: true,
            backslash_escapes: false,
            pending: None,
            scanning: None,
            discarding: false,
            events: VecDeque::new(),
            deferred_events: Vec::new(),
            part: None,
        }
    }

    /// Returns whether the client's next bytes may be read; if not, the server has to answer first.
    pub(super) fn accepts_client_bytes(&self) -> bool {
        let blocked = match &self.pending {
            Some(PendingMessage { asked: Some(_), .. }) => true,
            Some(_) => self.login,
            None => false,
        };
        !blocked && (self.open_gates == 0 || self.copying_in || self.client.is_in_message())
    }

    /// Returns whether the server has to complete a response, and needs nothing more from the client for it.
    pub(super) fn awaits_server(&self) -> bool {
        self.open_gates > 0 && !self.copying_in && !self.client.is_in_message()
    }

    /// Returns whether the client has sent an incomplete message.
    pub(super) fn is_cut_off(&self) -> bool {
        !self.login && self.client.is_cut_off()
    }

    /// Returns whether the server still has to answer a statement.
    pub(super) fn has_unanswered_statement(&self) -> bool {
        self.sent.iter().any(|e| {
            matches!(
                e,
                ExpectedMessage::Query(_)
                    | ExpectedMessage::Execute(..)
                    | ExpectedMessage::Function
                    | ExpectedMessage::Sync
            )
        })
    }

    /// Returns none if the open transaction has not failed; else whether it only read.
    pub(super) fn failed(&self) -> Option<bool> {
        self.transaction.failed()
    }

    /// Returns the bytes that were read and not passed on: the client's and the server's.
    pub(super) fn take_unforwarded(&mut self) -> (Vec<u8>, Vec<u8>) {
        let pending = self.pending.take().map(|p| p.message.bytes);
        let mut client = pending.unwrap_or_default();
        client.extend(self.client.take_unforwarded());
        let mut server = Vec::new();
        for event in self.events.drain(..) {
            if let ServerEvent::Answer(bytes, _) = event {
                server.extend(bytes);
            }
        }
        server.extend(self.server.take_unforwarded());
        (client, server)
    }

    /// Reads bytes of the client; returns none if it needs more, or the server has to answer first.
    pub(super) fn client(&mut self, input: &mut &[u8]) -> Result<Option<ClientEvent>, UntrackedReason> {
        loop {
            if !self.accepts_client_bytes() {
                return Ok(None);
            }
            if let Some(PendingMessage { message, .. }) = self.pending.take() {
                return self.follow_client(message).map(Some);
            }
            match self.client.next(input)? {
                None => return Ok(None),
                Some(MessageFrame::Message(message)) if self.login && !matches!(message.tag(), b'p' | b'X') => {
                    self.pending = Some(PendingMessage { message, asked: None });
                }
                Some(MessageFrame::Message(message)) => return self.follow_client(message).map(Some),
                Some(MessageFrame::Rest(bytes, last)) => {
                    let scanned = self.scan(bytes, last);
                    let statements = scanned.inspect_err(|_| self.put_back(bytes.to_vec()))?;
                    if self.discarding {
                        self.discarding = !last;
                        continue;
                    }
                    return Ok(Some(ClientEvent::Rest(bytes.to_vec(), statements)));
                }
            }
        }
    }

    fn follow_client(&mut self, message: PostgresMessage) -> Result<ClientEvent, UntrackedReason> {
        let bytes = message.bytes.clone();
        self.client_message(message).inspect_err(|_| self.put_back(bytes))
    }

    /// Keeps bytes that cannot be followed, for `take_unforwarded`.
    fn put_back(&mut self, bytes: Vec<u8>) {
        let message = PostgresMessage { bytes, whole: false };
        self.pending = Some(PendingMessage { message, asked: None });
    }

    /// Returns the bytes to send for the statements that the rules have allowed.
    pub(super) fn allow(&mut self) -> Vec<u8> {
        let Some(PendingMessage { message, asked }) = self.pending.take() else {
            return Vec::new();
        };
        // The server sends its answer only when it is asked to. A Flush makes it answer before anything else follows.
        let added = match &asked {
            Some(ExpectedMessage::Execute(_, Some(s))) if s.ends_transaction() => Some(ExpectedMessage::Flush),
            Some(ExpectedMessage::Execute(_, Some(s))) if s.may_pause() && has_row_limit(&message) => {
                Some(ExpectedMessage::Pause)
            }
            _ => None,
        };
        let mut bytes = Vec::new();
        if let Some(ExpectedMessage::Flush) = added {
            // The portals end with the transaction, so their remaining rows are counted first.
            for portal in self.transaction.paused() {
                bytes.extend(self.fetch_remaining_rows(&portal));
            }
        }
        if let Some(expected) = asked {
            self.expect(expected);
        }
        bytes.extend(message.bytes);
        if let Some(added) = added {
            bytes.extend(empty_message(b'H'));
            self.expect(added);
        }
        bytes
    }

    /// Discards the refused statements; returns the bytes of a replacement that fails as they would, or as their COMMIT would.
    pub(super) fn refuse(&mut self, is_commit: bool) -> Vec<u8> {
        let Some(PendingMessage { message, .. }) = self.pending.take() else {
            return Vec::new();
        };
        let simple_query = message.tag() != b'E';
        self.discarding = !message.whole;
        self.scanning = None;
        self.expect(ExpectedMessage::Refusal(simple_query));
        if simple_query {
            refusal::simple(is_commit)
        } else {
            refusal::extended(is_commit)
        }
    }

    /// Reads bytes of the server; returns none if it needs more.
    pub(super) fn server(&mut self, input: &mut &[u8]) -> Result<Option<ServerEvent>, UntrackedReason> {
        loop {
            if let Some(event) = self.events.pop_front() {
                return Ok(Some(event));
            }
            match self.server.next(input)? {
                None => return Ok(None),
                Some(MessageFrame::Message(message)) => {
                    let (whole, bytes) = (message.whole, message.bytes.clone());
                    if let Err(reason) = self.server_message(message) {
                        self.events = [ServerEvent::Answer(bytes, AnswerPart::End)].into();
                        return Err(reason);
                    }
                    if !whole {
                        let last_answer = self
                            .events
                            .iter()
                            .rposition(|event| matches!(event, ServerEvent::Answer(..)));
                        self.deferred_events
                            .extend(self.events.drain(last_answer.map_or(0, |at| at + 1)..));
                    }
                }
                Some(MessageFrame::Rest(bytes, last)) => {
                    if let Some(part) = self.part {
                        self.events.push_back(ServerEvent::Answer(bytes.to_vec(), part));
                    }
                    if last {
                        self.events.extend(self.deferred_events.drain(..));
                    }
                }
            }
        }
    }
}

/// Returns whether an Execute limits the number of rows.
fn has_row_limit(execute: &PostgresMessage) -> bool {
    !execute.body().ends_with(&[0; 4])
}

fn truncated_message() -> UntrackedReason {
    UntrackedReason::new("a message ends in the middle")
}

fn empty_message(tag: u8) -> Vec<u8> {
    message(tag, &[])
}

fn kept_client_bytes(tag: u8) -> usize {
    match tag {
        b'Q' | b'P' | b'B' => 64 << 10,
        b'D' | b'C' | b'E' => 4 << 10,
        _ => 0,
    }
}

fn kept_server_bytes(tag: u8) -> usize {
    match tag {
        b'C' => 256,
        b't' => 64 << 10,
        b'E' | b'S' | b'R' => 4 << 10,
        b'Z' => 1,
        _ => 0,
    }
}
