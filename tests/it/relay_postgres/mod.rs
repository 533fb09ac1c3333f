//! The PostgreSQL relay, before a real server: what the ledger counts is what the database has.
//!
//! Plain `cargo test` ignores these tests. `tests/run` includes them where PostgreSQL is installed, and so does `cargo test -- --include-ignored`.

mod boundaries;
mod cut;
mod faults;
mod large;
mod logins;
mod lost;
mod oracle;
mod portals;
mod refused_commit;
mod server;
mod statements;
mod summaries;
mod unseen;
