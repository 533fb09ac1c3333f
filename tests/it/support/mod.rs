//! The test harness: a suite on free ports, clients that send raw bytes, and the invariants that are checked after every test.

mod app;
mod conn;
mod http;
mod programs;
mod smtp;

pub(crate) use app::{App, with, with_defaults, within};
pub(crate) use conn::{Conn, End, Leave};
pub(crate) use http::{Answer, Call, gzip};
pub(crate) use programs::{is_installed, signal, skip};
pub(crate) use smtp::{MailTransport, Mailer, mail_text, reply_codes, starttls};

/// Returns a text as editors and shells save it: UTF-8 with a byte order mark, and UTF-16 of either order, with and without one.
pub(crate) fn encodings(text: &str) -> [Vec<u8>; 4] {
    let marked = format!("\u{feff}{text}");
    [
        marked.clone().into_bytes(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ]
}
