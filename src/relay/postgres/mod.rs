//! The PostgreSQL relay: one transaction is one attempt, accepted when the server has made its writes visible.
//!
//! In reading order: `scanner`, `statement`, `explain`, `word` and `password` (parsing SQL, without its secrets), `frames` (protocol
//! messages), `parameters` and `value` (hashes of bound values), `transaction` (what a transaction has written, and when that counts),
//! `changes` (its summary), `expected` and `follower` (the state of the protocol; pure), `refusal` (what replaces a refused statement),
//! then `startup`, `upstream` and `login` (the start of a connection), `open_transaction` (the attempt), `held_answer` (the part of
//! a response that is held back), `rules` (where rules apply), `connection` (the sockets around all that) and `ending` (how a connection
//! and its attempts end).

mod changes;
mod connection;
mod ending;
mod expected;
mod explain;
mod follower;
mod frames;
mod held_answer;
mod login;
mod open_transaction;
mod parameters;
mod password;
mod refusal;
mod rules;
mod scanner;
mod startup;
mod statement;
#[cfg(test)]
mod tests;
mod transaction;
mod upstream;
mod value;
mod word;

use std::sync::Arc;

use super::Relay;
use super::upstream::operation;
use crate::attempt::{Operation, OperationKind};
use crate::ledger::Peer;
use crate::net::socket::Socket;

/// The operations, named after the first statement of the transaction other than BEGIN.
pub(super) static OPERATIONS: &[Operation] = &[
    operation("select", OperationKind::Read, &["row", "write"]),
    operation("insert", OperationKind::Write, &["row", "write"]),
    operation("update", OperationKind::Write, &["row", "write"]),
    operation("delete", OperationKind::Write, &["row", "write"]),
    operation("commit", OperationKind::Write, &["row", "write"]),
    operation("other", OperationKind::Write, &["row", "write"]),
];

/// The reason why a connection cannot be followed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct UntrackedReason {
    why: String,
}

impl UntrackedReason {
    fn new(why: impl Into<String>) -> Self {
        Self { why: why.into() }
    }
}

pub(super) use startup::refuse;

/// Feeds the bytes of a client (true) and its server (false) to a follower, until the connection cannot be followed any more. For fuzzing.
pub(crate) fn follow<'b>(turns: impl IntoIterator<Item = (bool, &'b [u8])>) {
    use follower::{ClientEvent, ProtocolFollower};

    let (mut follower, mut unread_client_bytes) = (ProtocolFollower::new(true), Vec::new());
    for (is_client, bytes) in turns {
        let mut input = bytes;
        if is_client {
            unread_client_bytes.extend_from_slice(bytes);
        } else {
            loop {
                match follower.server(&mut input) {
                    Ok(None) => break,
                    Ok(Some(_)) => {}
                    Err(_blind) => return,
                }
            }
        }
        let mut input = &unread_client_bytes[..];
        loop {
            match follower.client(&mut input) {
                Ok(None) => break,
                Ok(Some(ClientEvent::Ask(_))) => drop(follower.allow()),
                Ok(Some(_)) => {}
                Err(_blind) => return,
            }
        }
        let read_count = unread_client_bytes.len() - input.len();
        unread_client_bytes.drain(..read_count);
    }
}

/// Serves one client until its connection ends.
pub(super) async fn serve(relay: Arc<Relay>, socket: Socket, peer: Peer) {
    startup::serve(relay, socket, peer).await;
}
