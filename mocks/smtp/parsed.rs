//! The parsed view of a mail, computed on request.

use std::panic::{AssertUnwindSafe, catch_unwind};

use mail_parser::MessageParser;
use mail_parser::decoders::html::html_to_text;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::attempt::mail::header;
use crate::attempt::mail::parts::{Part, Parts, PartsError};
use crate::mime::charset;

/// The largest number of attachments in a list.
const MOST_ATTACHMENTS: usize = 1_000;
/// The largest number of bytes read of a text.
const LONGEST_TEXT: usize = 1 << 20;

/// A parsed mail.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct ParsedMail {
    /// The senders.
    pub from: Vec<MailAddress>,
    /// The recipients in the `To` header.
    pub to: Vec<MailAddress>,
    /// The recipients in the `Cc` header.
    pub cc: Vec<MailAddress>,
    /// The addresses for replies.
    pub reply_to: Vec<MailAddress>,
    /// The subject, decoded.
    pub subject: Option<String>,
    /// The date, as sent.
    pub date: Option<String>,
    /// The text part; converted from the HTML part if there is none.
    pub text: Option<String>,
    /// The HTML part.
    pub html: Option<String>,
    /// The attachments, at most 1,000.
    pub attachments: Vec<MailAttachment>,
    /// Why some parts are not shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_out: Option<String>,
}

/// An address in a header.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct MailAddress {
    /// The name.
    pub name: String,
    /// The address.
    pub address: String,
}

/// The description of an attachment.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct MailAttachment {
    /// The file's name.
    pub name: Option<String>,
    /// The media type.
    #[serde(rename = "type")]
    pub media_type: String,
    /// The Content-ID, by which the HTML part shows an image.
    pub content_id: Option<String>,
    /// The decoded size in bytes.
    pub size: u64,
    /// The SHA-256 of the decoded bytes.
    pub sha256: String,
    /// Whether the sender marked it as an attachment, and not as a part of the text.
    #[serde(skip)]
    pub is_attached: bool,
}

impl ParsedMail {
    /// Parses a mail. Bytes without a valid header are shown as text.
    #[must_use]
    pub fn read(raw: &[u8]) -> Self {
        let header = &raw[..header::length(raw).min(header::MAX_HEADER_BYTES)];
        if header::fields(header).next().is_none() {
            let text = &raw[..raw.len().min(LONGEST_TEXT)];
            return Self {
                text: (!raw.is_empty()).then(|| String::from_utf8_lossy(text).into_owned()),
                ..Self::default()
            };
        }
        // A panic in the third-party parser must not hide the rest of the mail.
        let parsed = catch_unwind(AssertUnwindSafe(|| Self::parse(header)));
        let mut parsed = parsed.unwrap_or_default();
        parsed.date = header::values(header, "date").into_iter().next();
        if let Err(why) = parsed.read_parts(raw) {
            parsed = Self {
                text: None,
                html: None,
                attachments: Vec::new(),
                left_out: Some(format!("{why}: none is shown; the raw mail has them")),
                ..parsed
            };
        }
        parsed
    }

    fn parse(header: &[u8]) -> Self {
        let readable = charset::with_standard_names(header);
        let Some(message) = MessageParser::default().parse_headers(&*readable) else {
            return Self::default();
        };
        Self {
            from: addresses(message.from()),
            to: addresses(message.to()),
            cc: addresses(message.cc()),
            reply_to: addresses(message.reply_to()),
            subject: header::subject(header).filter(|subject| !subject.is_empty()),
            ..Self::default()
        }
    }

    fn read_parts(&mut self, raw: &[u8]) -> Result<(), PartsError> {
        let mut attachments = 0;
        for (index, part) in Parts::of(raw).enumerate() {
            let part = part?;
            match part.media_type.as_str() {
                "text/plain" if is_text(index, &part) => {
                    self.text.get_or_insert_with(|| part.text(LONGEST_TEXT));
                }
                "text/html" if is_text(index, &part) => {
                    self.html.get_or_insert_with(|| part.text(LONGEST_TEXT));
                }
                _ => {
                    attachments += 1;
                    if attachments <= MOST_ATTACHMENTS {
                        self.attachments.push(attachment(part));
                    }
                }
            }
        }
        if attachments > MOST_ATTACHMENTS {
            self.left_out = Some(format!(
                "the mail has {attachments} attachments: the first {MOST_ATTACHMENTS} are shown"
            ));
        }
        if let (None, Some(html)) = (&self.text, &self.html) {
            self.text = text_of_html(html);
        }
        Ok(())
    }
}

/// Returns what a reader sees of HTML.
#[must_use]
pub fn text_of_html(html: &str) -> Option<String> {
    catch_unwind(|| html_to_text(html).trim().to_owned()).ok()
}

/// Returns whether a part belongs to the text of the mail, and is no attachment.
fn is_text(index: usize, part: &Part<'_>) -> bool {
    let is_text = matches!(part.media_type.as_str(), "text/plain" | "text/html");
    is_text && !part.is_attached && (index == 0 || part.name.is_none())
}

/// Returns an attachment's description and its decoded bytes. They are numbered from 0, in the order of [`ParsedMail::attachments`].
#[must_use]
pub fn read_attachment(raw: &[u8], number: usize) -> Option<(MailAttachment, Vec<u8>)> {
    let parts = Parts::of(raw).map_while(Result::ok).enumerate();
    let part = parts.filter(|(index, part)| !is_text(*index, part)).nth(number)?.1;
    let content = part.content().into_owned();
    Some((attachment(part), content))
}

fn addresses(header: Option<&mail_parser::Address<'_>>) -> Vec<MailAddress> {
    let all = header.into_iter().flat_map(|a| a.iter());
    let address = |a: &mail_parser::Addr<'_>| MailAddress {
        name: a.name().unwrap_or_default().to_owned(),
        address: a.address().unwrap_or_default().to_owned(),
    };
    all.map(address).collect()
}

fn attachment(part: Part<'_>) -> MailAttachment {
    let bytes = part.content();
    MailAttachment {
        name: part.name,
        media_type: part.media_type,
        content_id: part.content_id,
        is_attached: part.is_attached,
        size: bytes.len() as u64,
        sha256: Sha256::digest(&bytes).iter().map(|b| format!("{b:02x}")).collect(),
    }
}
