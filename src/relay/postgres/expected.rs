//! The messages that the server still has to answer, in the order in which they were sent.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use super::statement::Statement;

/// A message that the server will answer.
#[derive(Debug)]
pub(super) enum ExpectedMessage {
    /// The login, up to the first `ReadyForQuery`.
    Login,
    Parse(Box<str>, Arc<Statement>),
    Bind(Box<str>, Option<Arc<Statement>>),
    /// With the name of the prepared statement, unless it is for a portal.
    Describe(Option<Box<str>>),
    /// For a statement (`S`) or a portal (`P`).
    Close(u8, Box<str>),
    /// For a portal.
    Execute(Box<str>, Option<Arc<Statement>>),
    /// A simple query, with its statements that are not answered yet.
    Query(VecDeque<Statement>),
    Function,
    Sync,
    /// The client's own Flush, or one that the relay added to learn of a commit in time.
    Flush,
    /// A Flush that the relay added to learn whether a portal is suspended; it releases nothing to the client.
    Pause,
    /// An Execute that the relay added to count the rows that the client did not fetch; the client gets none of them.
    Rest(Option<Arc<Statement>>),
    /// The replacement for a statement that a fault refuses; true if it was sent as a simple query.
    Refusal(bool),
}

impl ExpectedMessage {
    /// Returns whether the relay sends nothing more until this message is answered.
    ///
    /// This way the relay knows for each statement whether it begins a transaction. The server answers in order in any case.
    pub(super) fn is_gate(&self) -> bool {
        use ExpectedMessage::{Flush, Function, Pause, Query, Refusal, Sync};
        matches!(self, Query(_) | Function | Sync | Flush | Pause | Refusal(_))
    }

    /// Returns whether the message belongs to the extended protocol, where the server skips everything after an error until Sync.
    pub(super) fn is_extended(&self) -> bool {
        use ExpectedMessage::{Function, Login, Query, Refusal, Sync};
        !matches!(self, Login | Query(_) | Function | Sync | Refusal(true))
    }
}

/// The prepared statements and portals of a session, by name.
#[derive(Debug, Default)]
pub(super) struct PreparedNames {
    statements: HashMap<Box<str>, Arc<Statement>>,
    portals: HashMap<Box<str>, Option<Arc<Statement>>>,
}

impl PreparedNames {
    /// The maximum number of names of each kind.
    pub(super) const MAX_NAMES: usize = 10_000;

    /// Returns whether there are more names than that.
    pub(super) fn are_too_many(&self) -> bool {
        self.statements.len() > Self::MAX_NAMES || self.portals.len() > Self::MAX_NAMES
    }

    pub(super) fn prepare(&mut self, name: Box<str>, statement: Arc<Statement>) {
        self.statements.insert(name, statement);
    }

    /// Records the types that the server has found for the parameters of a prepared statement.
    pub(super) fn describe(&mut self, name: &str, types: Arc<[u32]>) {
        if let Some(statement) = self.statements.get_mut(name) {
            Arc::make_mut(statement).parameter_types = types;
        }
    }

    pub(super) fn bind(&mut self, name: Box<str>, statement: Option<Arc<Statement>>) {
        self.portals.insert(name, statement);
    }

    pub(super) fn close(&mut self, kind: u8, name: &str) {
        if kind == b'S' {
            self.statements.remove(name);
        } else {
            self.portals.remove(name);
        }
    }

    /// Updates the names after a completed PREPARE, DEALLOCATE or DISCARD.
    pub(super) fn complete(&mut self, tag: &str, statement: Option<&Arc<Statement>>) {
        let name = statement.and_then(|s| s.name.as_deref());
        match (tag, statement, name) {
            ("PREPARE", Some(statement), Some(name)) => self.prepare(name.into(), Arc::clone(statement)),
            ("DEALLOCATE", _, Some(name)) => self.close(b'S', name),
            ("DEALLOCATE ALL" | "DISCARD ALL", ..) => self.statements.clear(),
            _ => {}
        }
    }

    /// Removes all portals, which end with their transaction.
    pub(super) fn end_transaction(&mut self) {
        self.portals.clear();
    }

    /// Returns a prepared statement by name, even if its Parse is not answered yet.
    pub(super) fn statement(&self, name: &str, sent: &VecDeque<ExpectedMessage>) -> Option<Arc<Statement>> {
        let sent = sent.iter().rev().find_map(|expected| match expected {
            ExpectedMessage::Parse(own, statement) if **own == *name => Some(statement),
            _ => None,
        });
        sent.or_else(|| self.statements.get(name)).map(Arc::clone)
    }

    /// Returns the statement of a portal, even if its Bind is not answered yet.
    pub(super) fn portal(&self, name: &str, sent: &VecDeque<ExpectedMessage>) -> Option<Arc<Statement>> {
        let sent = sent.iter().rev().find_map(|expected| match expected {
            ExpectedMessage::Bind(own, statement) if **own == *name => Some(statement),
            _ => None,
        });
        sent.or_else(|| self.portals.get(name)).cloned().flatten()
    }
}
