//! The query parameters that select mails.
//!
//! A pattern without `*` matches any part of a value, and one with `*` the whole value. Upper and lower case are equal.

use crate::admin::AdminError;
use crate::admin::query::AdminQuery;
use crate::attempt::mail::header::{self, decoded};
use crate::attempt::mail::inbox::StoredMail;
use crate::faults::WildcardPattern;
use crate::mocks::smtp::ParsedMail;

/// The conditions on a mail. A mail must meet all of them.
#[derive(Debug, Default)]
pub(super) struct MailFilter {
    recipient: Vec<String>,
    sender: Vec<String>,
    subject: Vec<String>,
    message_id: Option<String>,
    headers: Vec<(String, String)>,
    /// Words, each of which the subject, an address or the text must contain.
    search: Vec<String>,
}

impl MailFilter {
    /// Reads a query.
    pub(super) fn read(params: &AdminQuery) -> Result<Self, AdminError> {
        let both = |one, other| {
            params
                .all(one)
                .chain(params.all(other))
                .map(str::to_lowercase)
                .collect()
        };
        let header = |text: &str| match text.split_once(':') {
            Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.trim().to_lowercase())),
            _ => Err(AdminError::bad(format!(
                "`header` is `{text}`, and must be `Name:value`"
            ))),
        };
        Ok(Self {
            recipient: both("to", "recipient"),
            sender: both("from", "sender"),
            subject: params.all("subject").map(str::to_lowercase).collect(),
            message_id: params
                .get("message-id")
                .map(|id| id.trim().trim_matches(['<', '>']).to_owned()),
            headers: params.all("header").map(header).collect::<Result<_, _>>()?,
            search: params
                .all("search")
                .flat_map(str::split_whitespace)
                .map(str::to_lowercase)
                .collect(),
        })
    }

    /// Returns the Message-ID if it is not a pattern. Such a mail is found without a scan.
    pub(super) fn exact_message_id(&self) -> Option<&str> {
        self.message_id.as_deref().filter(|id| !id.contains('*'))
    }

    /// Returns whether a mail meets all conditions.
    pub(super) fn accepts(&self, mail: &StoredMail) -> bool {
        let id = mail.message_id.as_deref().unwrap_or_default();
        let head = mail.head.get().unwrap_or_default();
        let subject = head.subject.as_deref().unwrap_or_default();
        let in_header = |(name, pattern): &(String, String)| {
            let values = header::values(&head.header, name);
            values.iter().any(|value| matches(pattern, &decoded(value)))
        };
        self.recipient
            .iter()
            .all(|p| head.envelope.recipients.iter().any(|r| matches(p, r)))
            && self.sender.iter().all(|p| matches(p, &head.envelope.sender))
            && self.subject.iter().all(|p| matches(p, subject))
            && self
                .message_id
                .as_ref()
                .is_none_or(|p| !p.contains('*') || matches(&p.to_lowercase(), id))
            && self.headers.iter().all(in_header)
            && (self.search.is_empty() || self.finds_words(mail))
    }

    /// Returns whether a mail contains all words that are searched. Its text is parsed only for words that its header lacks.
    fn finds_words(&self, mail: &StoredMail) -> bool {
        let head = mail.head.get().unwrap_or_default();
        let mut header = head.subject.as_deref().unwrap_or_default().to_owned();
        let named = ["from", "to", "cc"].map(|name| header::values(&head.header, name));
        let named = named.iter().flatten().map(|value| decoded(value));
        for text in head
            .envelope
            .recipients
            .iter()
            .chain([&head.envelope.sender])
            .cloned()
            .chain(named)
        {
            header.push('\n');
            header.push_str(&text);
        }
        let header = header.to_lowercase();
        let mut missing = self.search.iter().filter(|word| !header.contains(*word)).peekable();
        missing.peek().is_none()
            || mail.body.content().is_some_and(|content| {
                let text = ParsedMail::read(&content).text.unwrap_or_default().to_lowercase();
                missing.all(|word| text.contains(word))
            })
    }
}

/// Returns whether a value matches a pattern, which must be in lower case.
fn matches(pattern: &str, value: &str) -> bool {
    let value = value.to_lowercase();
    if pattern.contains('*') {
        WildcardPattern::new(pattern).matches(&value)
    } else {
        value.contains(pattern)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_with_a_star_is_for_the_whole_value_and_one_without_for_a_part() {
        for (pattern, value) in [
            ("", "anything"),
            ("example", "A@Example.com"),
            ("*@example.com", "a@EXAMPLE.com"),
            ("a*", "abc"),
            ("a*c", "abc"),
            ("a*b*c", "a-b-b-c"),
            ("*", ""),
            ("a**b", "ab"),
        ] {
            assert!(matches(pattern, value), "{pattern} {value}");
        }
        for (pattern, value) in [
            ("*@example.com", "a@example.com.test"),
            ("b*", "abc"),
            ("ab*ba", "aba"),
            ("a*b*c", "a-c-b"),
            ("x", "abc"),
        ] {
            assert!(!matches(pattern, value), "{pattern} {value}");
        }
    }
}
