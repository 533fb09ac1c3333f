//! Journal entries. Each describes one attempt.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use serde::Serialize;
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

use super::{Content, Correlation, Effect, Evictable, Fate, FormerName, Outcome, StoredBody};

/// The client and connection of an attempt.
#[derive(Clone, Copy, Debug)]
pub struct Peer {
    /// The client's address.
    pub address: SocketAddr,
    /// The connection's number, counted from 1 across all listeners.
    pub connection: u64,
}

impl Peer {
    /// The placeholder for attempts without a client, which the suite starts by itself.
    pub const NO_CLIENT: Self = Self {
        address: SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::UNSPECIFIED), 0),
        connection: 0,
    };

    /// Returns the address and the connection's number, or `None` for both if there is no client.
    fn shown(self) -> (Option<String>, Option<u64>) {
        let has_client = self.connection != 0;
        (
            has_client.then(|| self.address.to_string()),
            has_client.then_some(self.connection),
        )
    }
}

/// The facts about an attempt that are known on arrival.
#[derive(Clone, Debug)]
pub struct Arrival {
    /// The provider's name.
    pub provider: &'static str,
    /// The provider's class.
    pub class: super::Class,
    /// The operation.
    pub operation: &'static str,
    /// Method and path as rules see them, or the MAIL line on SMTP. Without secrets.
    pub line: String,
    /// The client and connection.
    pub peer: Peer,
}

/// A rule that fired, with its effect.
#[derive(Clone, Debug, Serialize)]
pub struct FiredRule {
    /// The rule's id, or `header`, `mail-header`, `recipient` for a rule that arrived in the request.
    pub rule: Arc<str>,
    /// The mode.
    pub mode: &'static str,
    /// The way in which the client lost the answer: `reset`, `truncate`, …
    #[serde(skip_serializing_if = "Option::is_none")]
    pub how: Option<&'static str>,
}

/// A recorded answer.
#[derive(Clone, Debug)]
pub struct RecordedResponse {
    /// The HTTP status or SMTP reply code.
    pub status: u16,
    /// The headers, one per line, without secrets.
    pub headers: String,
    /// The content.
    pub content: RecordedContent,
}

/// The recorded body of an answer.
#[derive(Clone, Debug)]
pub enum RecordedContent {
    /// Bytes, which may be evicted when the memory budget is used up.
    Body(Evictable<Bytes>),
    /// A few bytes, or a version of an object that is rendered on demand. Neither is evicted.
    Content(Content),
}

/// Byte counts and times of an attempt through a relay.
#[derive(Clone, Debug, Default)]
pub struct RelayRecord {
    /// The number of bytes sent to the upstream. For HTTP, only bytes of bodies.
    pub up: u64,
    /// The number of bytes received from the upstream, counted in the same way.
    pub down: u64,
    /// The time of the last byte of the request.
    pub request_end: Option<OffsetDateTime>,
    /// The time of the first byte of the upstream's answer.
    pub first_byte: Option<OffsetDateTime>,
    /// The time of the last byte of the upstream's answer.
    pub last_byte: Option<OffsetDateTime>,
    /// The time at which the last fault fired.
    pub fault: Option<OffsetDateTime>,
    /// The time at which the client disconnected without an answer.
    pub client_left: Option<OffsetDateTime>,
}

/// The number of text bytes in an entry that do not count against the limit for long texts.
const USUAL_TEXT_BYTES: usize = 1 << 10;

/// The largest number of bytes that an entry shows of a body, and of headers. The mail or the delivery has them whole.
pub const MAX_SHOWN_BYTES: usize = 64 << 10;

/// How a note begins that names a part of the request that the mock does not understand.
const UNMODELLED: &str = "not modelled: ";
/// What such a note names if that part is the method and path.
pub(crate) const UNKNOWN_ROUTE: &str = "the route";
/// The most characters of a provider's note.
const MAX_NOTE_CHARS: usize = 200;

/// The journal entry of one attempt.
#[derive(Clone, Debug)]
#[expect(
    missing_docs,
    reason = "the fields are those of GET /_events, described in /_openapi.json"
)]
pub struct Entry {
    pub id: u64,
    pub revision: u64,
    pub generation: u64,
    pub scope: Arc<str>,
    pub arrival: Arrival,
    pub key: Option<Arc<str>>,
    pub correlations: Vec<Correlation>,
    pub duplicate: Option<&'static str>,
    pub outcome: Option<Outcome>,
    pub fate: Option<Fate>,
    pub effects: Vec<Effect>,
    pub fired: Vec<FiredRule>,
    pub notes: Vec<String>,
    pub arrived: OffsetDateTime,
    pub committed: Option<OffsetDateTime>,
    pub answering: Option<OffsetDateTime>,
    pub ended: Option<OffsetDateTime>,
    pub sent: u64,
    pub request: Option<StoredBody>,
    pub answer: Option<RecordedResponse>,
    pub relayed: Option<Box<RelayRecord>>,
}

/// Facts about an attempt that reach its entry together with the next change. Each change of its own costs a lock, and wakes everybody who
/// watches the journal.
#[derive(Debug, Default)]
pub struct LateFacts {
    /// The key and the request.
    pub request: Option<(Option<Arc<str>>, StoredBody)>,
    /// The time of the first byte of an upstream's answer.
    pub first_byte: Option<OffsetDateTime>,
    /// The answer.
    pub answer: Option<RecordedResponse>,
    /// The time at which the first byte of the answer was about to be sent.
    pub answering: Option<OffsetDateTime>,
}

impl LateFacts {
    /// Returns whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.request.is_none() && self.first_byte.is_none() && self.answer.is_none() && self.answering.is_none()
    }

    /// Enters the facts.
    pub fn enter(self, entry: &mut Entry) {
        if let Some((key, request)) = self.request {
            entry.key = key;
            entry.request = Some(request);
        }
        if let Some(relayed) = &mut entry.relayed {
            relayed.first_byte = self.first_byte.or(relayed.first_byte);
        }
        entry.answer = self.answer.or_else(|| entry.answer.take());
        entry.answering = self.answering.or(entry.answering);
    }
}

impl Entry {
    /// Returns whether the attempt has both its outcome and its fate.
    #[must_use]
    pub fn closed(&self) -> bool {
        self.outcome.is_some() && self.fate.is_some()
    }

    /// Returns the names that an earlier release gave the request. The entry has them once the request is recorded.
    pub(crate) fn former_name(&self) -> Option<&FormerName> {
        self.request.as_ref()?.former_name()
    }

    /// Makes a provider's note, which may quote the request, fit for the journal.
    pub(crate) fn clean_note(note: &str) -> String {
        let clean = super::secrets::clean(note);
        match clean.char_indices().nth(MAX_NOTE_CHARS) {
            Some((end, _)) => format!("{}…", &clean[..end]),
            None => clean.into_owned(),
        }
    }

    /// Returns the note for a part of a request that its mock does not understand.
    pub(crate) fn unmodelled_note(what: &str) -> String {
        format!("{UNMODELLED}{}", Self::clean_note(what))
    }

    /// Iterates over the parts of the request that its mock does not understand.
    pub(crate) fn unmodelled(&self) -> impl Iterator<Item = &str> {
        self.notes.iter().filter_map(|note| note.strip_prefix(UNMODELLED))
    }

    /// Returns the number of text bytes above [`USUAL_TEXT_BYTES`]: line, key, notes, headers of the answer, and the hashes of an
    /// email with many recipients.
    pub(super) fn excess_text_bytes(&self) -> u64 {
        let key = self.key.as_ref().map_or(0, |key| key.len());
        let notes: usize = self.notes.iter().map(String::len).sum();
        let answer = self.answer.as_ref().map_or(0, |answer| answer.headers.len());
        let hashes = size_of_val(&self.correlations[..]);
        (self.arrival.line.len() + key + notes + answer + hashes).saturating_sub(USUAL_TEXT_BYTES) as u64
    }

    /// Updates the relay record, if the attempt goes through a relay.
    pub fn note_relayed(&mut self, update: impl FnOnce(&mut RelayRecord, OffsetDateTime)) {
        if let Some(relayed) = &mut self.relayed {
            update(relayed, OffsetDateTime::now_utc());
        }
    }

    /// Records the time at which the client disconnected, if the attempt goes through a relay. Only the first call counts.
    pub fn record_disconnect(&mut self) {
        self.note_relayed(|relayed, now| _ = relayed.client_left.get_or_insert(now));
    }

    /// Returns the line that `--log text` prints:
    /// `stripe charges.create key=order-17 accepted withheld(reset) fault=f1`.
    #[must_use]
    pub fn log_line(&self) -> String {
        let mut line = String::with_capacity(128);
        let mut add = |texts: &[&str]| texts.iter().for_each(|text| line.push_str(text));
        if &*self.scope != "default" {
            add(&["~", &self.scope, " "]);
        }
        add(&[self.arrival.provider, " ", self.arrival.operation]);
        if let Some(key) = &self.key {
            add(&[" key=", &one_word(&super::secrets::clean(key))]);
        }
        add(&[" ", self.outcome.map_or("in_flight", Outcome::as_str)]);
        add(&[" ", self.fate.map_or("open", Fate::as_str)]);
        let how = self.fired.iter().rev().find_map(|f| f.how);
        if let (Some(Fate::Withheld), Some(how)) = (self.fate, how) {
            add(&["(", how, ")"]);
        }
        for fired in &self.fired {
            add(&[" fault=", &fired.rule]);
        }
        if let Some(by) = self.duplicate {
            add(&[" duplicate=", by]);
        }
        for what in self.unmodelled() {
            add(&[" unmodelled=", &one_word(what)]);
        }
        line
    }

    /// Returns the JSON that `GET /_events` shows, with at most `max_bytes` of each body and of each block of headers.
    #[must_use]
    pub fn render(&self, max_bytes: usize) -> serde_json::Value {
        let shown = |content: &[u8]| super::secrets::clean_start(content, max_bytes);
        let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
        let correlations: serde_json::Map<_, _> = self
            .correlations
            .chunk_by(|one, other| one.by == other.by)
            .map(|values| (values[0].by.to_owned(), hex(&values[0].hash).into()))
            .collect();
        let (client, connection) = self.arrival.peer.shown();
        let mut rendered = serde_json::json!({
            "id": self.id,
            "revision": self.revision,
            "generation": self.generation,
            "scope": self.scope,
            "provider": self.arrival.provider,
            "operation": self.arrival.operation,
            "line": self.arrival.line,
            "key": self.key.as_deref().map(super::secrets::clean),
            "correlation": correlations,
            "duplicate": self.duplicate,
            "outcome": self.outcome,
            "fate": self.fate,
            "effects": self.effects,
            "fault": self.fired.last(),
            "faults": self.fired,
            "notes": self.notes,
            "unmodelled": self.unmodelled().collect::<Vec<_>>(),
            "arrived": rfc3339(Some(self.arrived)),
            "committed": rfc3339(self.committed),
            "answering": rfc3339(self.answering),
            "ended": rfc3339(self.ended),
            "bytes": {"received": self.request.as_ref().map_or(0, StoredBody::size), "sent": self.sent},
            "client": client,
            "connection": connection,
            "request": self.request.as_ref().map(|body| serde_json::json!({
                "headers": shown(&body.head()),
                "headers_cut": body.head().len() > max_bytes,
                "size": body.size(),
                "sha256": hex(&body.hash()),
                "body": body.content().map(|c| shown(&c)),
                "body_cut": body.size() > max_bytes as u64,
            })),
            "answer": self.answer.as_ref().map(|answer| serde_json::json!({
                "status": answer.status,
                "headers": shown(answer.headers.as_bytes()),
                "headers_cut": answer.headers.len() > max_bytes,
                "body": answer.content.bytes().map(|c| shown(&c)),
            })),
        });
        if let Some(relayed) = &self.relayed {
            rendered["relay"] = relayed.render();
        }
        rendered
    }
}

impl RelayRecord {
    fn render(&self) -> serde_json::Value {
        serde_json::json!({
            "bytes": {"up": self.up, "down": self.down},
            "request_end": rfc3339(self.request_end),
            "first_byte": rfc3339(self.first_byte),
            "last_byte": rfc3339(self.last_byte),
            "fault": rfc3339(self.fault),
            "client_left": rfc3339(self.client_left),
        })
    }
}

/// Quotes a text that is not a single word. So no text from a client can look like a log line of its own.
fn one_word(text: &str) -> std::borrow::Cow<'_, str> {
    if text.chars().any(|c| c.is_whitespace() || c.is_control() || c == '"') {
        format!("{text:?}").into()
    } else {
        text.into()
    }
}

impl RecordedContent {
    /// Returns the bytes, unless they were evicted.
    #[must_use]
    pub fn bytes(&self) -> Option<Bytes> {
        match self {
            Self::Body(body) => body.get().as_deref().cloned(),
            Self::Content(content) => Some(content.bytes()),
        }
    }
}

/// Formats a time as RFC 3339 in UTC, always with microseconds, so that the texts sort like the times.
#[must_use]
pub fn rfc3339(time: Option<OffsetDateTime>) -> Option<String> {
    const FORMAT: &[BorrowedFormatItem<'_>] =
        format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
    time?.to_offset(time::UtcOffset::UTC).format(FORMAT).ok()
}
