//! The test harness: a suite on free ports, clients that send raw bytes, and the invariants that are checked after every test.

mod app;
mod conn;
mod http;
mod programs;
mod smtp;

pub(crate) use app::{App, with, within};
pub(crate) use conn::{Conn, End, Leave};
pub(crate) use http::{Answer, Call, gzip};
pub(crate) use programs::{is_installed, signal};
pub(crate) use smtp::{MailTransport, Mailer, mail_text, reply_codes, starttls};
