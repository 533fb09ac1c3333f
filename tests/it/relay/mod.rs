//! Relays: the same faults and the same ledger before providers that are no mocks.

mod cut;
mod endless;
mod event_stream;
mod hostile;
mod http;
mod http2;
mod mailin;
mod modes;
mod names;
mod order;
mod patience;
mod protocol;
mod register;
mod reuse;
mod smtp;
pub(crate) mod support;
mod trouble;
mod twice;
mod unasked;
mod unread;
mod whims;
