//! Mailpit's search. A mail must meet all terms: `to:ann` looks at one field, a bare word at the whole mail, and `!` or `-` turns a term round.

use std::sync::Arc;

use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::mailbox::{MailboxMail, Marks};
use super::message::is_attachment;
use crate::admin::AdminError;
use crate::attempt::mail::inbox::StoredMail;
use crate::mocks::smtp::text_of_html;
use crate::store::{Scope, Store};

/// The terms of a search. Without any it finds all mails.
#[derive(Default)]
pub(in crate::admin) struct Search(Vec<Term>);

struct Term {
    excludes: bool,
    matches: Condition,
}

type Condition = Box<dyn Fn(&MailboxMail) -> bool + Send>;

impl Search {
    /// Reads a search. `zone` is the time zone that the client wants for dates.
    pub(super) fn parse(text: &str, zone: Option<&str>) -> Result<Self, AdminError> {
        Self::parse_terms(text, |term| condition(term, zone))
    }

    /// Reads a search of `/_mail`. That list shows the envelope, so `to:` and `from:` look at it as well as at the header.
    pub(in crate::admin) fn parse_with_envelope(text: &str) -> Result<Self, AdminError> {
        Self::parse_terms(text, |term| {
            let in_header = condition(term, None)?;
            let (name, value) = term.split_once(':').unwrap_or(("", term));
            let value = comparable(value);
            let has = move |address: &String| comparable(address).contains(&value);
            let matches: Condition = match &*name.to_lowercase() {
                "to" => Box::new(move |mail| mail.head.envelope.recipients.iter().any(&has) || in_header(mail)),
                "from" => Box::new(move |mail| has(&mail.head.envelope.sender) || in_header(mail)),
                _ => in_header,
            };
            Ok(matches)
        })
    }

    fn parse_terms(text: &str, read: impl Fn(&str) -> Result<Condition, AdminError>) -> Result<Self, AdminError> {
        let mut quoted = false;
        let terms = text.split(|c: char| {
            quoted ^= c == '"';
            c.is_whitespace() && !quoted
        });
        let terms = terms
            .map(|term| term.replace('"', ""))
            .filter(|term| !comparable(term).is_empty());
        let terms = terms.map(|term| {
            let inner = term.strip_prefix(['-', '!']).filter(|inner| !inner.is_empty());
            Ok::<_, AdminError>(Term {
                excludes: inner.is_some(),
                matches: read(inner.unwrap_or(&term))?,
            })
        });
        Ok(Self(terms.collect::<Result<_, _>>()?))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn finds(&self, mail: &MailboxMail) -> bool {
        self.0.iter().all(|term| (term.matches)(mail) != term.excludes)
    }

    /// Returns whether a mail of a scope meets all terms, even if a client of Mailpit's API has deleted it.
    pub(in crate::admin) fn finds_stored(&self, store: &Store, scope: &Scope, mail: &Arc<StoredMail>) -> bool {
        self.is_empty() || {
            let marks = store.read(scope, |tx| tx.get::<Marks>(&mail.id));
            self.finds(&MailboxMail::new(Arc::clone(mail), marks))
        }
    }
}

fn condition(term: &str, zone: Option<&str>) -> Result<Condition, AdminError> {
    let (name, value) = term.split_once(':').unwrap_or(("", term));
    let value = comparable(value);
    let named = |field: &'static str| -> Condition {
        let value = value.clone();
        Box::new(move |mail| comparable(&words(&mail.people()[field])).contains(&value))
    };
    Ok(match &*name.to_lowercase() {
        "to" => named("To"),
        "from" => named("From"),
        "cc" => named("Cc"),
        "bcc" => named("Bcc"),
        "reply-to" => named("ReplyTo"),
        "addressed" => Box::new(move |mail| comparable(&words(&mail.people())).contains(&value)),
        "subject" => {
            Box::new(move |mail| comparable(mail.head.subject.as_deref().unwrap_or_default()).contains(&value))
        }
        "message-id" => {
            Box::new(move |mail| comparable(mail.mail.message_id.as_deref().unwrap_or_default()).contains(&value))
        }
        "tag" => Box::new(move |mail| mail.has_tag(&value)),
        "is" if value == "read" => Box::new(|mail| mail.marks.read),
        "is" if value == "unread" => Box::new(|mail| !mail.marks.read),
        "is" if value == "tagged" => Box::new(|mail| !mail.tags().is_empty()),
        "has" if matches!(&*value, "attachment" | "attachments") => {
            Box::new(|mail| mail.parsed().attachments.iter().any(is_attachment))
        }
        "has" if matches!(&*value, "inline" | "inlines") => {
            Box::new(|mail| mail.parsed().attachments.iter().any(|file| !is_attachment(file)))
        }
        "after" => {
            let time = time(&value, zone)?;
            Box::new(move |mail| mail.mail.accepted >= time)
        }
        "before" => {
            let time = time(&value, zone)?;
            Box::new(move |mail| mail.mail.accepted <= time)
        }
        "larger" | "smaller" => {
            let size = size(&value)
                .ok_or_else(|| AdminError::bad(format!("`{term}` has no size, such as 500, 20kb or 1.5mb")))?;
            let is_larger = name.eq_ignore_ascii_case("larger");
            Box::new(move |mail| mail.mail.body.size() != size && (mail.mail.body.size() > size) == is_larger)
        }
        _ => {
            let value = comparable(term);
            Box::new(move |mail| has_text(mail, &value))
        }
    })
}

/// Returns whether people, subject, text or the names of attachments contain some words. The text is parsed only if the header lacks them.
fn has_text(mail: &MailboxMail, wanted: &str) -> bool {
    let subject = mail.head.subject.as_deref().unwrap_or_default();
    let header = format!("{} {subject} {}", words(&mail.people()), mail.head.envelope.sender);
    comparable(&header).contains(wanted) || {
        let parsed = mail.parsed();
        let html = parsed.html.as_deref().and_then(text_of_html);
        let names = parsed.attachments.into_iter().filter_map(|file| file.name);
        let mut texts = parsed.text.into_iter().chain(html).chain(names);
        texts.any(|text| comparable(&text).contains(wanted))
    }
}

/// Joins all texts in a value.
fn words(value: &Value) -> String {
    let join = |values: &mut dyn Iterator<Item = &Value>| values.map(words).collect::<Vec<_>>().join(" ");
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) => join(&mut values.iter()),
        Value::Object(members) => join(&mut members.values()),
        _ => String::new(),
    }
}

/// Returns a text in lower case, with one space in place of line ends and punctuation.
fn comparable(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || "<>\",;()".contains(c));
    let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
    words.join(" ").to_lowercase()
}

/// Reads a date, with or without a time. Without an offset it is in UTC.
fn time(text: &str, zone: Option<&str>) -> Result<OffsetDateTime, AdminError> {
    let mut full = text.to_uppercase().replace('/', "-").replace(' ', "T");
    if full.len() == "2026-12-31".len() {
        full += "T00:00";
    }
    if full.len() == "2026-12-31T00:00".len() {
        full += ":00";
    }
    if full.len() == "2026-12-31T00:00:00".len() {
        if let Some(zone) = zone.filter(|zone| !zone.is_empty() && !zone.ends_with("UTC")) {
            let text = format!(
                "ackdrop does not know the time zone `{zone}`: write the offset, as in after:2026-12-31T00:00:00-05:00"
            );
            return Err(AdminError::bad(text));
        }
        full.push('Z');
    }
    OffsetDateTime::parse(&full, &Rfc3339).map_err(|_| {
        AdminError::bad(format!(
            "`{text}` is no date: write 2026-12-31, \"2026-12-31 18:00\" or 2026-12-31T18:00:00+01:00"
        ))
    })
}

/// Reads a size in bytes, such as `500`, `20kb` or `1.5m`.
fn size(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| c.is_ascii_alphabetic()).unwrap_or(text.len()));
    let unit = match unit {
        "" => 1.0,
        "k" | "kb" => 1024.0,
        "m" | "mb" => 1024.0 * 1024.0,
        _ => return None,
    };
    let number: f64 = number.trim().parse().ok().filter(|number| *number >= 0.0)?;
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a size beyond u64 finds the same mails"
    )]
    Some((number * unit) as u64)
}
