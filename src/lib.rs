//! ackdrop: provider test doubles that commit, count every side effect, and lose the response exactly where a test says so.
//!
//! `docs/architecture.md` explains the names in this code, the steps of an attempt, and the invariants. Read it first.
//!
//! Start at [`Suite`], which `serve`, `demo` and every test use. Then read [`attempt`]: every request goes through its pipeline.
//! This is the map, in reading order. A module may import only from modules further down; a test checks that:
//!
//! - [`cli`]: the commands and their output.
//! - [`config`]: flags, environment variables and the configuration file, read into one validated value.
//! - [`suite`]: the builder, the running suite, its addresses, its shutdown.
//! - [`server`]: the suite's HTTP and SMTP listeners, and the choice of the provider that gets a request.
//! - [`admin`]: the admin API under `/_`, one file per resource.
//! - [`page`]: the page at `/`, which uses the admin API alone.
//! - [`n8n`]: drills and repairs n8n workflow files, in a temporary n8n.
//! - [`drill`]: runs a workflow again and again, and loses one answer at a time.
//! - [`expect`]: expectations over counts: their grammar, the wait until they hold, the evidence.
//! - [`mocks`]: the providers. They know nothing of each other, of faults, of sockets or of counts.
//! - [`relay`]: the same faults and counts in front of real services.
//! - [`net`]: client connections: accept, TLS, HTTP/1.1, SMTP, and connections that end exactly as a fault demands.
//! - [`attempt`]: the pipeline: identify, ask the rules, reserve the key, commit, ask the rules again, answer.
//! - [`deliver`]: outgoing requests: allowed addresses, signatures, and the attempts in the ledger.
//! - [`faults`]: fault rules: parsing, matching, decisions. No I/O, one lock.
//! - [`idempotency`]: the reservation and the record of a key.
//! - `fingerprint`: the hashes by which duplicates are found.
//! - `mime`: headers, parts and charsets of emails and multipart bodies.
//! - [`store`]: all state, and `transact`, which changes it for an attempt.
//! - [`ledger`]: outcomes, fates, counts, the journal, the removal of secrets.
//! - [`client`]: a client for the admin API.
//! - `firewall`: keeps started processes from connecting to web and mail ports.
//! - `input`: the one reader of users' files and standard input.
//! - `replace`: the one writer of users' files.
//! - `blocking`: slow work and long waits for locks, beside the runtime's other tasks.
//! - `terminal`: users' text made safe to print.
//! - `text`: the words of a name, and UUIDs.
//! - `compression`: compressed HTTP bodies.
//! - [`duration`]: durations as users write them.

pub mod admin;
pub mod attempt;
mod blocking;
pub mod cli;
pub mod client;
mod compression;
pub mod config;
pub mod deliver;
mod deprecated;
pub mod drill;
pub mod duration;
pub mod expect;
pub mod faults;
mod fingerprint;
mod firewall;
#[doc(hidden)]
pub mod fuzzing;
pub mod idempotency;
mod input;
pub mod ledger;
mod mime;
pub mod n8n;
pub mod net;
pub mod page;
pub mod relay;
mod replace;
pub mod server;
pub mod store;
pub mod suite;
mod terminal;
mod text;

use deprecated::renamed;
pub use suite::Suite;

#[path = "../mocks/mod.rs"]
pub mod mocks;
