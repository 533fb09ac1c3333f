//! One connection: its sockets, the follower of its protocol, and the response that is held back.
//!
//! The server's responses are held back until they are complete, so that a fault at the commit can still withhold every byte. The beginning
//! of a response that is too large leaves earlier, and the ledger notes that. A client that leaves cancels nothing: whatever the server was
//! sent is followed to its end.

use std::collections::VecDeque;
use std::sync::Arc;

use tokio::io::AsyncWriteExt as _;
use tokio_util::sync::CancellationToken;

use super::UntrackedReason;
use super::ending::AnsweredAttempt;
use super::follower::{ClientEvent, ProtocolFollower, ServerEvent};
use super::held_answer::{AnswerPart, HeldAnswer, MAX_HELD_BYTES};
use super::login::ServerLogin;
use super::open_transaction::OpenTransaction;
use crate::ledger::{Outcome, Peer};
use crate::net::ending::Ending;
use crate::net::stream::ClientStream;
use crate::relay::pipe::{BUFFER_LIMIT, PipeEvent, ReadSides, TwoWayPipe, WriteBuffer};
use crate::relay::{Relay, SslMode};
use crate::store::{AttemptHandle, Scope};

/// A connection with both client and server.
#[derive(Debug)]
pub(super) struct PostgresConnection {
    pub(super) relay: Arc<Relay>,
    pub(super) peer: Peer,
    pub(super) scope: Scope,
    pub(super) follower: ProtocolFollower,
    pub(super) pipe: TwoWayPipe,
    /// The incomplete response, and whether a part of it was already sent to the client.
    pub(super) held: HeldAnswer,
    pub(super) partly_sent: bool,
    pub(super) open_transaction: Option<OpenTransaction>,
    /// Attempts whose response is being sent to the client.
    pub(super) answered_attempts: VecDeque<AnsweredAttempt>,
    /// Whether the client has left. Then it gets no more bytes.
    pub(super) client_gone: bool,
    pub(super) client_ended: bool,
    pub(super) server_ended: bool,
    pub(super) end_sent_to_server: bool,
    /// Set once the connection cannot be followed any more; contains the attempt that stands for the rest of it.
    pub(super) unfollowed: Option<Option<AttemptHandle>>,
}

impl PostgresConnection {
    /// Creates a connection whose startup message was already sent. A replication connection is relayed without being followed.
    pub(super) fn new(
        relay: Arc<Relay>,
        client: ClientStream,
        peer: Peer,
        scope: Scope,
        opened: ServerLogin,
        replicates: bool,
    ) -> Self {
        let mut to_client = WriteBuffer::default();
        to_client.push(&opened.first_bytes);
        let hides_binding = matches!(client, ClientStream::Plain(_)) && relay.spec.upstream.sslmode != SslMode::Disable;
        let mut connection = Self {
            relay,
            peer,
            scope,
            follower: ProtocolFollower::new(hides_binding),
            pipe: TwoWayPipe {
                client: Some(client),
                server: opened.server,
                from_client: Vec::new(),
                from_server: Vec::new(),
                to_client,
                to_server: WriteBuffer::default(),
            },
            held: HeldAnswer::default(),
            partly_sent: false,
            open_transaction: None,
            answered_attempts: VecDeque::new(),
            client_gone: false,
            client_ended: false,
            server_ended: false,
            end_sent_to_server: false,
            unfollowed: None,
        };
        if replicates {
            connection.stop_following(&UntrackedReason::new("it is for replication"));
        }
        connection
    }

    /// Relays until the connection ends.
    pub(super) async fn run(mut self) {
        let stop = self.relay.context.pipeline.stop.clone();
        let by_shutdown = loop {
            // The server's remaining bytes may show that more transactions have ended.
            while let Err(ending) = self.follow().await {
                self.end_client(ending);
            }
            if stop.is_cancelled() {
                break true;
            }
            if self.is_over() {
                break false;
            }
            if self.unfollowed.is_some()
                && self.client_ended
                && !self.end_sent_to_server
                && self.pipe.to_server.is_idle()
            {
                self.end_sent_to_server = true;
                let _ = self.pipe.server.shutdown().await;
            }
            self.step(&stop).await;
        };
        self.conclude(by_shutdown).await;
    }

    /// Passes all received bytes to the follower, and handles its events.
    async fn follow(&mut self) -> Result<(), Ending> {
        loop {
            self.follow_server().await?;
            if self.pipe.to_server.pending() > BUFFER_LIMIT || !self.follow_client().await? {
                return Ok(());
            }
        }
    }

    async fn follow_server(&mut self) -> Result<(), Ending> {
        let bytes = std::mem::take(&mut self.pipe.from_server);
        if !bytes.is_empty() {
            self.note_answer(bytes.len());
        }
        let mut input = &bytes[..];
        while self.unfollowed.is_none() {
            match self.follower.server(&mut input) {
                Ok(None) => return Ok(()),
                Ok(Some(event)) => {
                    let result = self.server_said(event).await;
                    if result.is_err() {
                        self.pipe.from_server = input.to_vec();
                        return result;
                    }
                }
                Err(reason) => self.stop_following(&reason),
            }
        }
        self.send_to_client(input);
        Ok(())
    }

    async fn server_said(&mut self, event: ServerEvent) -> Result<(), Ending> {
        match event {
            ServerEvent::Answer(bytes, part) => self.hold(&bytes, part).await?,
            ServerEvent::Refused => {
                let refusal = self
                    .open_transaction
                    .as_mut()
                    .and_then(|open_transaction| open_transaction.refusal.take());
                let bytes = super::rules::refusal(&refusal.unwrap_or_default());
                self.hold(&bytes, AnswerPart::End).await?;
            }
            ServerEvent::Began(statement) => {
                let open_transaction =
                    OpenTransaction::begin(&self.relay, &self.scope, self.peer, std::slice::from_ref(&statement));
                if let Ok(mut open_transaction) = open_transaction {
                    open_transaction.handle.set_fallback(Outcome::Unknown);
                    open_transaction.take(&[statement]);
                    let note = "came in one message with the transaction before it, so that no rule was asked before the commit";
                    open_transaction.handle.note(|entry| entry.notes.push(note.to_owned()));
                    self.open_transaction = Some(open_transaction);
                    self.note_answer(0);
                }
            }
            ServerEvent::Decided(decided) => {
                if let Some(open_transaction) = &mut self.open_transaction {
                    open_transaction
                        .decide(&self.relay.context.pipeline.rules, decided)
                        .await;
                }
            }
            ServerEvent::Release => self.release().await?,
            ServerEvent::Application(name) => self.change_scope(&name),
        }
        Ok(())
    }

    /// Handles the client's bytes; returns whether the server's bytes have to be handled again.
    async fn follow_client(&mut self) -> Result<bool, Ending> {
        let bytes = std::mem::take(&mut self.pipe.from_client);
        let mut input = &bytes[..];
        while self.unfollowed.is_none() {
            match self.follower.client(&mut input) {
                Ok(None) => {
                    self.pipe.from_client = input.to_vec();
                    return Ok(false);
                }
                Ok(Some(ClientEvent::Forward(bytes))) => self.forward_bytes(&bytes),
                Ok(Some(ClientEvent::Flush(bytes))) => {
                    self.forward_bytes(&bytes);
                    self.release().await?;
                }
                Ok(Some(ClientEvent::Rest(bytes, statements))) => {
                    if let Some(open_transaction) = &mut self.open_transaction {
                        open_transaction.take(&statements);
                    }
                    self.forward_bytes(&bytes);
                }
                Ok(Some(ClientEvent::Leave(bytes))) => {
                    self.forward_bytes(&bytes);
                    self.client_ended = true;
                    self.end_sent_to_server = true;
                    return Ok(false);
                }
                Ok(Some(ClientEvent::Ask(ask))) => self.ask(&ask).await?,
                Err(reason) => {
                    self.pipe.from_client = input.to_vec();
                    self.stop_following(&reason);
                    return Ok(true);
                }
            }
        }
        self.forward_bytes(input);
        Ok(false)
    }

    /// Holds back the server's bytes until their response is complete, as far as there is room.
    async fn hold(&mut self, bytes: &[u8], part: AnswerPart) -> Result<(), Ending> {
        self.held.push(bytes, part);
        if !self.held.is_too_large() {
            return Ok(());
        }
        if self
            .open_transaction
            .as_ref()
            .is_some_and(|open_transaction| open_transaction.answer_decision.is_some())
        {
            // The rules have already decided about this response, and the bytes that still come belong to no statement.
            return self.release().await;
        }
        if let Some(open_transaction) = self.open_transaction.as_ref().filter(|_| !self.partly_sent) {
            let note = format!(
                "the response is longer than {MAX_HELD_BYTES} bytes: its beginning was sent before the commit was seen"
            );
            open_transaction.handle.note(|entry| entry.notes.push(note));
        }
        self.partly_sent = true;
        let sendable = self.held.take_sendable();
        self.send_to_client(&sendable);
        Ok(())
    }

    /// Adds received response bytes to the attempt's journal entry, whether the client gets them or not.
    fn note_answer(&self, bytes: usize) {
        if let Some(open_transaction) = &self.open_transaction {
            open_transaction.handle.note(|entry| {
                entry.note_relayed(|relayed, now| {
                    relayed.down += bytes as u64;
                    relayed.first_byte.get_or_insert(now);
                    relayed.last_byte = Some(now);
                });
            });
        }
    }

    pub(super) fn send_to_client(&mut self, bytes: &[u8]) {
        if !self.client_gone {
            self.pipe.to_client.push(bytes);
        }
    }

    pub(super) fn forward_bytes(&mut self, bytes: &[u8]) {
        if let Some(open_transaction) = &self.open_transaction {
            open_transaction.handle.note(|entry| {
                entry.note_relayed(|relayed, now| {
                    relayed.up += bytes.len() as u64;
                    relayed.request_end = Some(now);
                });
            });
        }
        self.pipe.to_server.push(bytes);
    }

    /// Switches to the scope in the session's new application name, between two transactions.
    fn change_scope(&mut self, application: &str) {
        let scope_in_name = application.strip_prefix('~').and_then(|name| Scope::parse(name).ok());
        if let Some(scope) = scope_in_name {
            self.scope = scope;
        }
    }

    /// Reads and writes once, and updates the state of both sides.
    async fn step(&mut self, stop: &CancellationToken) {
        let client_readable = !self.client_ended && self.pipe.to_server.pending() < BUFFER_LIMIT;
        let reading = ReadSides {
            client: client_readable
                && self.pipe.from_client.is_empty()
                && (self.unfollowed.is_some() || self.follower.accepts_client_bytes()),
            server: !self.server_ended && self.pipe.to_client.pending() < BUFFER_LIMIT,
        };
        let unread_client = (!reading.client && !self.client_gone)
            .then(|| self.pipe.client.as_ref().map(ClientStream::socket))
            .flatten();
        let left = async {
            match unread_client {
                Some(socket) => socket.left().await,
                None => std::future::pending().await,
            }
        };
        let idle = self.relay.context.limits.idle;
        let server_timeout = self.patience();
        let (owes_client, owed) = (self.pipe.to_client.pending() > 0, server_timeout.is_some());
        let event = tokio::select! {
            biased;
            () = stop.cancelled() => return,
            event = self.pipe.step(reading) => event,
            () = left => PipeEvent::ClientBroke,
            () = tokio::time::sleep(idle), if owes_client => PipeEvent::ClientBroke,
            () = tokio::time::sleep(server_timeout.unwrap_or_default()), if owed => PipeEvent::ServerEnded,
        };
        match event {
            PipeEvent::Progress => {}
            PipeEvent::ClientEnded => self.client_ended = true,
            PipeEvent::ClientBroke => {
                // If the client left while it was not being read, the statements that it had already sent are still carried out.
                self.client_ended |= reading.client;
                self.lose_client();
            }
            PipeEvent::ServerEnded => self.server_ended = true,
            PipeEvent::ServerBroke => self.pipe.to_server.clear(),
        }
        self.finish_sent_attempts();
    }

    /// Writes everything that waits to be sent to the client.
    pub(super) async fn flush(&mut self) {
        let reading = ReadSides {
            client: false,
            server: false,
        };
        let patience = self.relay.context.limits.idle;
        while !self.client_gone && !self.pipe.to_client.is_idle() {
            let event = tokio::time::timeout(patience, self.pipe.step(reading)).await;
            match event {
                Ok(PipeEvent::Progress) => {}
                Ok(PipeEvent::ServerBroke) => self.pipe.to_server.clear(),
                _ => self.lose_client(),
            }
        }
        self.finish_sent_attempts();
    }

    /// Returns a future that completes when the client has left.
    pub(super) fn client_left(&self) -> impl Future<Output = ()> + use<> {
        let client = self.pipe.client.as_ref().filter(|_| !self.client_gone);
        let socket = client.map(ClientStream::socket);
        async move {
            if let Some(socket) = socket {
                socket.left().await;
            }
        }
    }

    /// Stops following the protocol: from now on all bytes pass unchanged, and no rule applies.
    fn stop_following(&mut self, reason: &UntrackedReason) {
        let (client, server) = self.follower.take_unforwarded();
        let rest = std::mem::take(&mut self.pipe.from_client);
        self.forward_bytes(&client);
        self.forward_bytes(&rest);
        let held = self.held.take();
        self.send_to_client(&held);
        self.send_to_client(&server);
        let unseen_attempt =
            || OpenTransaction::begin_unseen(&self.relay, &self.scope, self.peer, "(cannot be followed)").ok();
        let open_transaction = self.open_transaction.take().or_else(unseen_attempt);
        let handle = open_transaction.map(|open_transaction| {
            let mut handle = open_transaction.handle;
            let note = format!(
                "this connection cannot be followed any more, and no rule meets it: {}",
                reason.why
            );
            handle.note(|entry| entry.notes.push(note));
            handle.decide(Outcome::Unknown);
            handle
        });
        let rules = &self.relay.context.pipeline.rules;
        rules.mark_unapplied(self.relay.info.name, self.scope.as_str(), &reason.why);
        tracing::warn!(
            "relay {}: cannot follow connection {}: {}",
            self.relay.spec.name,
            self.peer.connection,
            reason.why
        );
        self.unfollowed = Some(handle);
    }

    fn is_over(&self) -> bool {
        if self.server_ended {
            return true;
        }
        let unsent = self.pipe.to_server.pending() > 0;
        let response_due = match self.unfollowed {
            Some(_) => !self.client_gone,
            None => self.follower.awaits_server(),
        };
        self.client_ended && !unsent && !response_due
    }
}
