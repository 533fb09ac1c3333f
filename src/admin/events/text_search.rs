//! `text` of `GET /_events`: finds attempts by what the web UI shows of them, such as a subject, a recipient or an amount.
//!
//! Only texts without secrets are compared, so a search cannot reveal a secret.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::percent_decode_str;

use super::delivery::DeliverySummary;
use crate::attempt::mail::header;
use crate::attempt::summarize;
use crate::ledger::summary::{Fields, Transport};
use crate::ledger::{Entry, Fate, Ledger, Outcome, StoredBody, secrets};

/// The length from which a term is looked for in the ids of effects. Ids are random, so many of them contain `17`.
const MIN_ID_TERM: usize = 6;
/// How many bytes of a rejection's body are searched.
const MAX_REJECTION: usize = 2_000;

/// Words and quoted phrases in lower case. An attempt must have all of them.
#[derive(Debug)]
pub(super) struct TextSearch(Vec<String>);

impl TextSearch {
    /// Reads a search. Punctuation around a word is ignored, so that a row of the web UI can be pasted.
    pub(super) fn parse(text: &str) -> Self {
        let mut terms = Vec::new();
        for (index, part) in text.to_lowercase().split(['"', '“', '”']).enumerate() {
            let is_quoted = index % 2 == 1;
            let words = part.split(|c: char| c.is_whitespace() && !is_quoted);
            let words =
                words.map(|word| word.trim_matches(|c: char| c.is_whitespace() || ",:·…\u{2068}\u{2069}".contains(c)));
            terms.extend(words.filter(|word| !word.is_empty()).map(str::to_owned));
        }
        Self(terms)
    }

    /// Does what [`Ledger::newest`] does, for the entries that also match the search.
    ///
    /// Decoding requests is slow, and every request to a mock needs the journal's lock. So the lock is never held while one is decoded.
    pub(super) fn newest(
        &self,
        ledger: &Ledger,
        skip: usize,
        limit: usize,
        wanted: impl Fn(&Entry) -> bool,
    ) -> (Vec<Entry>, usize, u64) {
        let revision = ledger.revision();
        let mut ids = Vec::new();
        ledger.each(|entry| ids.extend(wanted(entry).then_some(entry.id)));
        let entries = ids.into_iter().rev().filter_map(|id| ledger.entry(id));
        let (mut page, mut total) = (Vec::new(), 0);
        for entry in entries.filter(|entry| self.finds(entry)) {
            if total >= skip && page.len() < limit {
                page.push(entry);
            }
            total += 1;
        }
        (page, total, revision)
    }

    fn finds(&self, entry: &Entry) -> bool {
        let outline = outline(entry).to_lowercase();
        let is_in_id = |term: &str| {
            term.len() >= MIN_ID_TERM
                && entry
                    .effects
                    .iter()
                    .any(|effect| effect.id.to_lowercase().contains(term))
        };
        let terms = self.0.iter().map(String::as_str);
        let mut missing = terms
            .filter(|term| !outline.contains(term) && !is_in_id(term))
            .peekable();
        missing.peek().is_none() || {
            let content = content(entry).to_lowercase();
            missing.all(|term| content.contains(term))
        }
    }
}

/// Returns what is known of an attempt without decoding its request, with the words that the web UI puts beside it.
fn outline(entry: &Entry) -> String {
    let arrival = &entry.arrival;
    let decoded_line = percent_decode_str(&arrival.line).decode_utf8_lossy();
    let mut lines = vec![arrival.line.clone(), secrets::clean(&decoded_line).into_owned()];
    lines.push(format!("{} {}", arrival.provider, arrival.operation.replace('_', " ")));
    lines.extend(entry.key.iter().map(|key| format!("key {}", secrets::clean(key))));
    lines.extend(entry.effects.iter().map(|effect| match &*effect.kind {
        "recipient" => "email".to_owned(),
        kind => format!("{} {}", arrival.provider, kind.replace('_', " ")),
    }));
    lines.extend(entry.notes.iter().cloned());
    let labels = [
        (entry.duplicate.is_some(), "again"),
        (entry.outcome == Some(Outcome::Read), "read from"),
        (entry.fate == Some(Fate::Withheld), "response lost"),
        (entry.outcome == Some(Outcome::Replayed), "replayed"),
        (entry.outcome == Some(Outcome::Refused), "rejected"),
    ];
    lines.extend(
        labels
            .iter()
            .filter(|(is, _)| *is)
            .map(|(_, label)| (*label).to_owned()),
    );
    lines.join("\n")
}

/// Returns the decoded values of an attempt's request, and why the provider rejected it.
fn content(entry: &Entry) -> String {
    let summary = summarize(entry);
    let head = entry.request.as_ref().map(StoredBody::head).unwrap_or_default();
    let mut lines = vec![summary.service];
    lines.extend(catch_all_host(entry.arrival.provider, &head));
    lines.extend(summary.fields.iter().map(|(name, value)| format!("{name}: {value}")));
    lines.extend(decimal_amount(&summary.fields));
    if let Some(delivery) = DeliverySummary::of(entry) {
        let copy = if entry.duplicate.is_some() { "sent again" } else { "" };
        let event_type = delivery.event_type.unwrap_or_default();
        lines.push(format!("sent event {event_type} {} {copy}", delivery.text));
    }
    if summary.transport == Transport::Smtp {
        lines.push(email_heading(&head));
    }
    // `raw` is a field of Gmail's, or a whole body of unknown type. The journal has no type for a webhook's form.
    if let Some(raw) = summary.fields.get("raw") {
        lines.extend(base64_email(raw).map(|email| email_heading(&email[..header::length(&email)])));
        let form = form_urlencoded::parse(raw.as_bytes());
        lines.extend(form.map(|(name, value)| secrets::clean(&format!("{name}: {value}")).into_owned()));
    }
    if let (Some(Outcome::Refused), Some(response)) = (entry.outcome, &entry.answer) {
        let body = response.content.bytes().unwrap_or_default();
        let body = secrets::clean_start(&body, MAX_REJECTION);
        lines.push(format!("{} {body}", response.status));
    }
    lines.join("\n")
}

/// Returns the host of a request whose provider is named after that host, with dashes for dots.
fn catch_all_host(provider: &str, head: &[u8]) -> Option<String> {
    let address = header::values(head, "host").pop()?.to_lowercase();
    let host = address.split(':').next()?;
    (host.replace(|c: char| !c.is_ascii_alphanumeric(), "-") == provider).then(|| host.to_owned())
}

/// Decodes an email as Gmail takes it. The summary may have cut it within a group of four characters.
fn base64_email(text: &str) -> Option<Vec<u8>> {
    let text = text.trim_end_matches('=').replace('+', "-").replace('/', "_");
    let whole_groups = &text.as_bytes()[..text.len() / 4 * 4];
    let decoded = URL_SAFE_NO_PAD.decode(&text);
    decoded.or_else(|_| URL_SAFE_NO_PAD.decode(whole_groups)).ok()
}

/// Returns the subject and the people in an email's header.
fn email_heading(head: &[u8]) -> String {
    let mut lines = vec!["email".to_owned()];
    for name in ["subject", "from", "to", "cc"] {
        let line = |value: String| format!("{name} {}", secrets::clean(&header::decoded(&value)));
        lines.extend(header::values(head, name).into_iter().map(line));
    }
    lines.join("\n")
}

/// Returns an amount in cents as people write it: `10.99 usd`.
fn decimal_amount(fields: &Fields) -> Option<String> {
    let cents: u64 = fields.get("amount")?.parse().ok()?;
    Some(format!(
        "{}.{:02} {}",
        cents / 100,
        cents % 100,
        fields.get("currency")?
    ))
}
