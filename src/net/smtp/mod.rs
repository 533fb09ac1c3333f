//! The shared parts of SMTP sessions, for the mock and for relays.
//!
//! `lines`, `command`, `content` and `reply` only parse and write bytes. `client` owns a socket and sends its replies in order; `steps`
//! asks the rules during a session, and `open_mail` owns the current mail: its attempt, and what the client has sent of it (`transaction`).
//! `submit` is the other side of a session: it sends the demos' mails.
//!
//! The parser and the session loop are our own, because mailin-embedded 0.8.3 does not fit:
//!
//! - A fault must control the socket, to reset it, cut a reply short, or hang until the client disconnects. A mailin
//!   handler only returns a reply and never sees the socket.
//! - Each session blocks one thread of a fixed pool, so a few hanging sessions would stall all others.
//! - Its parser accepts neither the null sender `MAIL FROM:<>` of a bounce nor the `SIZE` and `SMTPUTF8` parameters.
//! - It compiles only with a TLS feature. Each brings in aws-lc or OpenSSL, which `.deny.toml` bans.

pub(crate) mod client;
pub(crate) mod command;
pub(crate) mod content;
pub(crate) mod lines;
pub(crate) mod open_mail;
pub(crate) mod reply;
pub(crate) mod steps;
pub(crate) mod submit;
pub(crate) mod transaction;
mod waiting;
