//! What the server gets in place of a refused statement, so that it ends up in the state that a real failure leaves.
//!
//! A failed statement aborts its transaction, which stays open until the client rolls it back. A failed COMMIT ends the transaction, and
//! begins no other even with AND CHAIN. So its replacement is a ROLLBACK before the failure.

use super::frames::message;

/// A statement that every server rejects. It has no syntax error, which would also stop a ROLLBACK in the same query.
const FAILURE: &str = r#"SELECT "ackdrop keeps this statement back""#;
/// The name of the relay's own statement and portal. The unnamed ones belong to the client.
const NAME: &str = "ackdrop refusal";

/// Returns the replacement for a simple query.
pub(super) fn simple(is_commit: bool) -> Vec<u8> {
    let rollback = if is_commit { "ROLLBACK; " } else { "" };
    message(b'Q', format!("{rollback}{FAILURE}\0").as_bytes())
}

/// Returns the replacement for an Execute. After it, the server skips everything up to the client's Sync.
pub(super) fn extended(is_commit: bool) -> Vec<u8> {
    let parse = |sql| message(b'P', format!("{NAME}\0{sql}\0\0\0").as_bytes());
    if !is_commit {
        return parse(FAILURE);
    }
    let bind = message(b'B', format!("{NAME}\0{NAME}\0\0\0\0\0\0\0").as_bytes());
    let execute = message(b'E', format!("{NAME}\0\0\0\0\0").as_bytes());
    let close = message(b'C', format!("S{NAME}\0").as_bytes());
    [parse("ROLLBACK"), bind, execute, close, parse(FAILURE)].concat()
}
