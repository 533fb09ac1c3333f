//! What reads bytes from outside and has no public name, for `tests/generated/fuzz`. No part of the library's interface.

use std::sync::LazyLock;

use http::{HeaderName, HeaderValue, Request};

use crate::ledger::{JournalLimits, Ledger};
use crate::mocks::stripe::form;
use crate::mocks::{MockSettings, Mocks};
use crate::net::http::parse_fault_headers;
use crate::net::smtp::command;
use crate::net::smtp::content::ContentReceiver;
use crate::net::smtp::lines::{InputLine, LineReader, MAX_COMMAND_LINE};
use crate::relay::postgres;
use crate::server::http::route::Router;

/// Reads SMTP commands.
pub fn smtp_commands(mut input: &[u8]) {
    let mut lines = LineReader::default();
    while let Some(line) = lines.next(&mut input, MAX_COMMAND_LINE) {
        if let InputLine::Whole(line) = line {
            let _ = command::read(&line);
        }
    }
}

/// Reads the contents of mails: after DATA, or in a chunk of BDAT.
pub fn smtp_content(mut input: &[u8]) {
    while let [first, ..] = input {
        let chunk = u64::from(*first) * 16;
        let mut receiver = if chunk % 32 == 0 {
            ContentReceiver::chunk(chunk)
        } else {
            ContentReceiver::data()
        };
        let (before, mut content) = (input.len(), Vec::new());
        receiver.ingest(&mut input, &mut content);
        assert!(content.len() <= before - input.len(), "no byte is made up");
        if input.len() == before {
            input = &input[1..];
        }
    }
}

/// Reads the head of an HTTP request as the listeners do once hyper has taken it apart: whose it is, its scope, the rules in it.
pub fn http_head(input: &[u8]) {
    static MOCKS: LazyLock<Mocks> =
        LazyLock::new(|| Mocks::new(&Ledger::new(JournalLimits::default()), &MockSettings::default()));
    let mut lines = input.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
    let mut first = lines.next().unwrap_or_default().split(|byte| *byte == b' ');
    let (method, uri) = (first.next().unwrap_or_default(), first.next().unwrap_or_default());
    let mut request = Request::builder().method(method).uri(uri);
    for line in lines {
        let colon = line.iter().position(|byte| *byte == b':').unwrap_or(line.len());
        let name = HeaderName::from_bytes(&line[..colon]);
        let value = HeaderValue::from_bytes(line.get(colon + 1..).unwrap_or_default().trim_ascii());
        if let (Ok(name), Ok(value)) = (name, value) {
            request = request.header(name, value);
        }
    }
    if let Ok(request) = request.body(()) {
        let (head, ()) = request.into_parts();
        let router = Router {
            mocks: &MOCKS,
            scope_prefixes: &["sk_test_~"],
        };
        let _ = (
            router.route(&head, None),
            router.proxy_scope(&head),
            parse_fault_headers(&head),
        );
        let _ = crate::ledger::secrets::clean_head(&head.headers);
    }
}

/// Reads a form as the Stripe-like API does.
pub fn form(input: &[u8]) {
    if let Ok(fields) = form::decode([input]) {
        let _ = fields.canonical(None);
    }
}

/// Reads an n8n workflow file.
pub fn workflow(input: &[u8]) {
    crate::n8n::prepare::fuzz::fuzz(input);
}

/// Follows a PostgreSQL connection. Each turn begins with whose it is (odd: the client's) and its length in two bytes.
pub fn postgres(mut input: &[u8]) {
    let turns = std::iter::from_fn(|| {
        let [whose, high, low, rest @ ..] = input else {
            return None;
        };
        let length = usize::from(u16::from_be_bytes([*high, *low])).min(rest.len());
        let (turn, behind) = rest.split_at(length);
        input = behind;
        Some((whose % 2 == 1, turn))
    });
    postgres::follow(turns);
}
