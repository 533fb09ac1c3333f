//! ackdrop: provider test doubles that commit, count every side effect, and lose the response exactly where a test says so.
//!
//! [`Suite`] runs the server inside your process. The module [`suite`] has its builder and the types that both need.
//!
//! The other modules are internals. They stay public, because released items are never removed, but only
//! `RUSTDOCFLAGS='--cfg internal_docs' cargo doc` shows them. `docs/architecture.md` explains each of them. Read it before you change the code.

// `#[doc(hidden)]` without a condition would turn off `missing_docs`, and cargo-semver-checks would take it for a removal.
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod admin;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod attempt;
mod blocking;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod cli;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod client;
mod compression;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod config;
mod database;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod deliver;
mod deprecated;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod drill;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod duration;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod expect;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod faults;
mod fingerprint;
mod firewall;
#[doc(hidden)]
pub mod fuzzing;
mod html;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod idempotency;
mod input;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod ledger;
mod mime;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod n8n;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod net;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod page;
#[doc(hidden)]
pub mod program;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod relay;
mod replace;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod server;
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod store;
pub mod suite;
mod terminal;
mod text;

use deprecated::renamed;
pub use suite::Suite;

#[path = "../mocks/mod.rs"]
#[cfg_attr(all(doc, not(internal_docs)), doc(hidden))]
pub mod mocks;
