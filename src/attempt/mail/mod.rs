//! A complete mail, as providers get it, and the hashes by which duplicates are found.

pub mod compose;
pub mod inbox;

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::RequestFacts;
use crate::fingerprint::email;
use crate::ledger::summary::{EmailDetails, Transport};
use crate::ledger::{Correlation, Hash, RequestDetails, escape_non_utf8, secrets};
pub use crate::mime::{header, parts};

/// The longest Message-ID, in bytes: one line (RFC 5322, section 2.1.1).
const LONGEST_MESSAGE_ID: usize = 998;
/// The number of bytes of a subject that are kept to show and to match it.
const LONGEST_SUBJECT: usize = 4 << 10;
/// The number of bytes of an email that are read for the text in its summary.
const SUMMARY_SOURCE: usize = 64 << 10;
/// The number of bytes of that text that are kept.
const SUMMARY_TEXT: usize = 2_000;
/// The size in bytes from which a mail is hashed on a blocking thread, so that no other client waits.
const LARGE_MAIL: usize = 256 << 10;

/// The SMTP envelope of a mail.
#[derive(Clone, Debug, Default)]
pub struct Envelope {
    /// The name that the client gave in HELO or EHLO.
    pub helo: String,
    /// The authenticated user.
    pub user: Option<String>,
    /// The reverse-path; empty for the null sender.
    pub sender: String,
    /// The accepted recipients.
    pub recipients: Vec<String>,
    /// The MAIL and RCPT lines as sent, because parsing addresses loses details.
    pub lines: Vec<String>,
}

impl Envelope {
    /// Returns the memory that the envelope takes, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        let lists = self.recipients.iter().chain(&self.lines).chain(&self.user);
        let lists: usize = lists.map(|text| text.len() + size_of::<String>()).sum();
        self.helo.len() + self.sender.len() + lists
    }
}

/// A complete mail: the envelope, and the content after dot-unstuffing.
#[derive(Clone, Debug)]
pub struct Mail {
    /// The envelope.
    pub envelope: Envelope,
    content: Bytes,
    /// The length of the header, with the empty line that ends it.
    header_length: usize,
    subject: Option<String>,
    /// The hash of the content, by which duplicates are found. Computed once.
    fingerprint: OnceLock<Hash>,
}

impl Mail {
    /// Makes a mail from its envelope and its content.
    #[must_use]
    pub fn new(envelope: Envelope, content: impl Into<Bytes>) -> Self {
        let content = content.into();
        let header_length = header::length(&content);
        Self {
            envelope,
            subject: header::subject(&content[..header_length]).map(cut),
            header_length,
            content,
            fingerprint: OnceLock::new(),
        }
    }

    /// Returns the content.
    #[must_use]
    pub fn content(&self) -> &Bytes {
        &self.content
    }

    /// Returns the header with its final empty line, and the body.
    #[must_use]
    pub fn parts(&self) -> (&[u8], &[u8]) {
        self.content.split_at(self.header_length)
    }

    /// Computes the fingerprint of a large mail now, on a blocking thread. That of a small mail is computed when it is first needed.
    pub async fn hash_if_large(self) -> Self {
        if self.content.len() < LARGE_MAIL {
            return self;
        }
        let mail = self.clone();
        let fingerprint = tokio::task::spawn_blocking(move || mail.fingerprint());
        if let Ok(fingerprint) = fingerprint.await {
            let _ = self.fingerprint.set(fingerprint);
        }
        self
    }

    /// Returns the hash of what the email says, without its recipients.
    pub(crate) fn fingerprint(&self) -> Hash {
        *self.fingerprint.get_or_init(|| email::content(&self.content))
    }

    /// Returns what a summary shows of the email.
    pub(crate) fn details(&self) -> EmailDetails {
        let source = &self.content[..self.content.len().min(SUMMARY_SOURCE)];
        // The parser belongs to another library. If it panics, the summary has no text.
        let text = std::panic::catch_unwind(|| {
            let parsed = mail_parser::MessageParser::default().parse(source)?;
            Some(parsed.body_text(0)?.trim().replace("\r\n", "\n"))
        });
        let mut recipients: Vec<String> = self.envelope.recipients.iter().map(|one| email::address(one)).collect();
        recipients.sort_unstable();
        recipients.dedup();
        if recipients.is_empty() {
            recipients.push(String::new());
        }
        EmailDetails {
            recipients,
            subject: secrets::clean(self.subject.as_deref().unwrap_or_default()).into_owned(),
            text: secrets::clean_start(text.ok().flatten().unwrap_or_default().as_bytes(), SUMMARY_TEXT),
            content: self.fingerprint(),
        }
    }

    /// Returns the details of the SMTP transaction that brought the email.
    pub(crate) fn smtp_details(&self) -> RequestDetails {
        RequestDetails {
            service: Some("SMTP".to_owned()),
            transport: Transport::Smtp,
            emails: vec![self.details()],
            ..RequestDetails::default()
        }
    }

    fn raw_message_id(&self) -> Option<Cow<'_, [u8]>> {
        let mut value = header::raw_values(self.parts().0, "message-id").next()?;
        let trimmed = header::without_brackets(&value);
        if trimmed.len() < value.len() {
            value = Cow::Owned(trimmed.to_vec());
        }
        (!value.is_empty()).then_some(value)
    }

    /// Returns the first Message-ID, without its angle brackets.
    #[must_use]
    pub fn message_id(&self) -> Option<Arc<str>> {
        let value = self.raw_message_id()?;
        let text = escape_non_utf8(&value);
        Some(text[..text.floor_char_boundary(LONGEST_MESSAGE_ID)].into())
    }

    /// Returns the hashes by which duplicates at a provider are found, for each recipient. The Message-ID repeats only when a mail server
    /// retries; the content also repeats when the program sends the mail again.
    #[must_use]
    pub fn correlations(&self, provider: &str) -> Vec<Correlation> {
        let values = [provider.as_bytes(), &self.fingerprint()];
        let mut correlations = self.message_id_correlations(provider);
        correlations.extend(email::by_recipient("content", &values, &self.envelope.recipients));
        correlations
    }

    /// Returns the hashes of the Message-ID, one for each recipient; none without a Message-ID.
    pub(crate) fn message_id_correlations(&self, provider: &str) -> Vec<Correlation> {
        self.raw_message_id().map_or_else(Vec::new, |id| {
            email::by_recipient("message-id", &[provider.as_bytes(), &id], &self.envelope.recipients).collect()
        })
    }
}

/// Cuts an overlong subject, and marks it as cut.
fn cut(mut subject: String) -> String {
    if subject.len() > LONGEST_SUBJECT {
        subject.truncate(subject.floor_char_boundary(LONGEST_SUBJECT));
        subject.push_str("… (cut)");
        subject.shrink_to_fit();
    }
    subject
}

impl RequestFacts for Mail {
    const IS_MAIL: bool = true;

    fn header(&self, name: &str) -> Vec<String> {
        header::values(self.parts().0, name)
    }

    fn recordable(&self) -> (Bytes, Bytes) {
        (self.content.slice(..self.header_length), self.content.clone())
    }

    fn sender(&self) -> Option<&str> {
        Some(&self.envelope.sender)
    }

    fn recipients(&self) -> &[String] {
        &self.envelope.recipients
    }

    fn subject(&self) -> Option<&str> {
        self.subject.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mail(content: &str) -> Mail {
        Mail::new(Envelope::default(), content.as_bytes().to_vec())
    }

    #[test]
    fn the_first_message_id_names_the_mail() {
        for (header, id) in [
            ("Message-ID: <a@b>\r\n", Some("a@b")),
            ("message-id:<a@b>\r\nMessage-Id: <c@d>\r\n", Some("a@b")),
            ("Message-ID:\r\n <a@b>\r\n", Some("a@b")),
            ("Message-ID: <>\r\n", None),
            ("Subject: x\r\n", None),
        ] {
            assert_eq!(mail(header).message_id().as_deref(), id, "{header}");
        }
        let long = format!("Message-ID: <{}>\r\n", "ü".repeat(4_000));
        assert_eq!(mail(&long).message_id().unwrap().len(), LONGEST_MESSAGE_ID);
    }

    #[test]
    fn bytes_that_no_text_can_show_still_tell_two_mails_apart() {
        let hashes = |content: &[u8]| {
            let known = Mail::new(Envelope::default(), content.to_vec()).correlations("smtp");
            known.iter().map(|correlation| correlation.hash).collect::<Vec<_>>()
        };
        for (one, other) in [
            (&b"X: y\n\nRefund \xA3100"[..], &b"X: y\n\nRefund \xA5100"[..]),
            (b"X: y\n\nRefund =A3100", b"X: y\n\nRefund =A5100"),
            (b"Subject: \xA3100\n\nx", b"Subject: \xA5100\n\nx"),
            (
                b"Subject: =?x-unknown?q?=A3?=\n\nx",
                b"Subject: =?x-unknown?q?=A5?=\n\nx",
            ),
            (b"Message-ID: <\xE8@x>\n\nx", b"Message-ID: <\xE9@x>\n\nx"),
            (
                b"Content-Type: text/plain; name=\xE8\n\nx",
                b"Content-Type: text/plain; name=\xE9\n\nx",
            ),
            (
                b"Content-Type: text/plain; charset=windows-1251\n\n\xE9",
                b"Content-Type: text/plain; charset=iso-8859-1\n\n\xE9",
            ),
            // Escapes that are not finished.
            (
                b"Content-Transfer-Encoding: quoted-printable\n\namount=9",
                b"Content-Transfer-Encoding: quoted-printable\n\namount=5",
            ),
            (
                b"Content-Transfer-Encoding: base64\n\nQUJDR",
                b"Content-Transfer-Encoding: base64\n\nQUJDS",
            ),
            (
                b"Content-Transfer-Encoding: base64\n\nQR==",
                b"Content-Transfer-Encoding: base64\n\nQS==",
            ),
            (
                b"Subject: =?utf-8?q?amount=9?=\n\nx",
                b"Subject: =?utf-8?q?amount=5?=\n\nx",
            ),
            (b"Subject: =?utf-8?b?QUJDR?=\n\nx", b"Subject: =?utf-8?b?QUJDS?=\n\nx"),
            (
                b"Content-Disposition: attachment; filename*=utf-8''a%4\n\nx",
                b"Content-Disposition: attachment; filename*=utf-8''a%5\n\nx",
            ),
        ] {
            assert_ne!(hashes(one)[0], hashes(other)[0], "{}", one.escape_ascii());
        }
        let quoted_printable = b"Content-Transfer-Encoding: quoted-printable\n\nRefund =A3100";
        let base64 = b"Content-Transfer-Encoding: base64\n\nUmVmdW5kIKMxMDA=";
        assert_eq!(hashes(quoted_printable), hashes(base64));
    }

    #[test]
    fn an_endless_subject_is_cut_and_says_so() {
        let long = mail(&format!("Subject: {}\r\n\r\n", "x".repeat(100_000)));
        let subject = long.subject().unwrap();
        assert!(subject.len() < 2 * LONGEST_SUBJECT, "{}", subject.len());
        assert!(subject.ends_with("… (cut)"));
    }

    #[test]
    fn the_content_is_what_a_mail_says_and_not_how_it_was_packed() {
        let text = |boundary: &str, encoding: &str, body: &str| {
            format!(
                "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\nMessage-ID: <{boundary}@x>\r\nDate: {boundary}\r\nContent-Type: multipart/mixed; boundary={boundary}\r\n\r\n\
                 --{boundary}\r\nContent-Type: text/plain\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{body}\r\n\
                 --{boundary}\r\nContent-Type: application/pdf; name=a.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\nQUJD\r\n--{boundary}--\r\n"
            )
        };
        let hash_of = |text: &str, recipients: &[&str]| {
            let recipients = recipients.iter().map(ToString::to_string).collect();
            let envelope = Envelope {
                recipients,
                ..Envelope::default()
            };
            crate::fingerprint::of_attempt(&Mail::new(envelope, text.as_bytes().to_vec()).correlations("smtp"))
        };
        let first = text("b1", "7bit", "hello");
        let one = hash_of(&first, &["a", "b"]);
        assert_eq!(one, hash_of(&text("b2", "quoted-printable", "h=65llo"), &["b", "a"]));
        assert_ne!(one, hash_of(&text("b1", "7bit", "hallo"), &["a", "b"]));
        assert_ne!(one, hash_of(&first, &["a"]));
        assert_ne!(one, hash_of(&first.replace("Gr=", "gr="), &["a", "b"]));
        assert_eq!(mail(&first).subject(), Some("Grüße"));
    }
}
