//! Mails in the form in which Mailpit shows them.

use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::{Rfc2822, Rfc3339};

use super::mailbox::MailboxMail;
use crate::attempt::mail::header;
use crate::ledger::rfc3339;
use crate::mocks::smtp::{MailAddress, MailAttachment, ParsedMail, text_of_html};

/// The longest snippet, in bytes.
const SNIPPET: usize = 200;
/// What a mail or its files may load or run in a browser: only the images that came with it.
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data:; base-uri 'none'; form-action 'none'";

/// Shows a mail in a list.
pub(super) fn summary(mail: &MailboxMail) -> Value {
    let parsed = mail.parsed();
    let mut value = common(mail, &people(mail, &parsed));
    value["Read"] = mail.marks.read.into();
    value["Created"] = rfc3339(Some(mail.mail.accepted)).into();
    value["Attachments"] = parsed
        .attachments
        .iter()
        .filter(|file| is_attachment(file))
        .count()
        .into();
    value["Snippet"] = snippet(&parsed).into();
    value
}

/// Shows one mail with its texts.
pub(super) fn detail(mail: &MailboxMail, parsed: &ParsedMail) -> Value {
    let mut value = common(mail, &people(mail, parsed));
    let sender = Some(&mail.head.envelope.sender).filter(|sender| !sender.is_empty());
    value["ReturnPath"] = sender.map_or_else(|| value["From"]["Address"].clone(), |sender| json!(sender));
    let date = parsed
        .date
        .as_ref()
        .and_then(|date| OffsetDateTime::parse(date, &Rfc2822).ok());
    let date = date.and_then(|date| date.format(&Rfc3339).ok());
    value["Date"] = date.or_else(|| rfc3339(Some(mail.mail.accepted))).into();
    let field = |name| {
        header::values(&mail.head.header, name)
            .into_iter()
            .next()
            .unwrap_or_default()
    };
    let unsubscribe = field("list-unsubscribe");
    let links = unsubscribe
        .split('<')
        .skip(1)
        .filter_map(|link| Some(link.split_once('>')?.0));
    value["ListUnsubscribe"] = json!({
        "Links": links.collect::<Vec<_>>(),
        "Header": unsubscribe,
        "Errors": "",
        "HeaderPost": field("list-unsubscribe-post"),
    });
    value["Text"] = parsed.text.as_deref().unwrap_or_default().into();
    value["HTML"] = parsed.html.as_deref().unwrap_or_default().into();
    let files = |attached| -> Value {
        let files = parsed.attachments.iter().enumerate();
        let files = files.filter(|(_, file)| is_attachment(file) == attached);
        let show = |(number, file): (usize, &MailAttachment)| {
            json!({
                "PartID": number.to_string(),
                "FileName": file_name(file),
                "ContentType": file.media_type,
                "ContentID": file.content_id.as_deref().unwrap_or_default(),
                "Size": file.size,
                "Checksums": {"SHA256": file.sha256},
            })
        };
        files.map(show).collect()
    };
    value["Inline"] = files(false);
    value["Attachments"] = files(true);
    value
}

/// Returns the HTML of a mail as a page. Its own images come from the API.
pub(super) fn page(mail: &MailboxMail, mut html: String, files: &[MailAttachment]) -> Response {
    for (number, file) in files.iter().enumerate() {
        if let Some(id) = file.content_id.as_ref().filter(|id| !id.is_empty()) {
            // Relative, so that the browser stays in the scope that its path names.
            let link = format!("../api/v1/message/{}/part/{number}", mail.mail.id);
            html = html.replace(&format!("cid:{id}"), &link);
        }
    }
    let headers = [
        ("content-type", "text/html; charset=utf-8"),
        ("content-security-policy", POLICY),
    ];
    (headers, html).into_response()
}

/// Returns a file of a mail. It is what its sender says, except for scripts, which no page of the suite shall run.
pub(super) fn file(file: &MailAttachment, bytes: Vec<u8>) -> Response {
    let is_script = file.media_type.contains("script") || file.media_type.contains(char::is_control);
    let media_type = if is_script {
        "application/octet-stream"
    } else {
        &file.media_type
    };
    let name = percent_encoding::utf8_percent_encode(file_name(file), percent_encoding::NON_ALPHANUMERIC);
    let headers = [
        ("content-type", media_type.to_owned()),
        ("content-disposition", format!("inline; filename*=UTF-8''{name}")),
        ("content-security-policy", POLICY.to_owned()),
    ];
    (headers, bytes).into_response()
}

/// Returns the name of a header field as Go writes it: `Message-Id`.
pub(super) fn canonical(name: &str) -> String {
    let words = name.split('-').map(|word| {
        let (first, rest) = word.split_at(word.chars().next().map_or(0, char::len_utf8));
        first.to_ascii_uppercase() + &rest.to_ascii_lowercase()
    });
    words.collect::<Vec<_>>().join("-")
}

/// Returns whether a part is an attachment for Mailpit. The others are `Inline`.
pub(in crate::admin) fn is_attachment(file: &MailAttachment) -> bool {
    file.is_attached || file.media_type == "application/octet-stream"
}

fn file_name(file: &MailAttachment) -> &str {
    file.name.as_ref().or(file.content_id.as_ref()).map_or("", |name| name)
}

impl MailboxMail {
    /// Parses the mail, or only its header if the rest was let go.
    pub(super) fn parsed(&self) -> ParsedMail {
        match self.content() {
            Ok(content) => ParsedMail::read(&content),
            Err(_) => ParsedMail {
                text: None,
                attachments: Vec::new(),
                ..ParsedMail::read(&self.head.header)
            },
        }
    }

    /// Returns whom the header and the envelope name, without a look at the rest of the mail.
    pub(super) fn people(&self) -> Value {
        people(self, &ParsedMail::read(&self.head.header))
    }
}

/// Returns whom a mail names. `Bcc` has the recipients whom the header does not show.
fn people(mail: &MailboxMail, parsed: &ParsedMail) -> Value {
    let show = |one: &MailAddress| json!({"Name": one.name, "Address": one.address});
    let all = |people: &[MailAddress]| people.iter().map(show).collect::<Value>();
    let is_shown = |recipient: &str| {
        let mut shown = parsed.to.iter().chain(&parsed.cc);
        shown.any(|one| one.address.eq_ignore_ascii_case(recipient))
    };
    let hidden = mail
        .head
        .envelope
        .recipients
        .iter()
        .filter(|recipient| !is_shown(recipient));
    json!({
        "From": parsed.from.first().map_or_else(|| json!({"Name": "", "Address": ""}), show),
        "To": all(&parsed.to),
        "Cc": all(&parsed.cc),
        "Bcc": hidden.map(|address| json!({"Name": "", "Address": address})).collect::<Value>(),
        "ReplyTo": all(&parsed.reply_to),
    })
}

fn common(mail: &MailboxMail, people: &Value) -> Value {
    json!({
        "ID": mail.mail.id,
        "MessageID": mail.mail.message_id.as_deref().unwrap_or_default(),
        "From": people["From"],
        "To": people["To"],
        "Cc": people["Cc"],
        "Bcc": people["Bcc"],
        "ReplyTo": people["ReplyTo"],
        "Subject": mail.head.subject.as_deref().unwrap_or_default(),
        "Username": mail.head.envelope.user.as_deref().unwrap_or_default(),
        "Tags": mail.tags(),
        "Size": mail.mail.body.size(),
    })
}

/// Returns the beginning of what a reader sees.
pub(in crate::admin) fn snippet(parsed: &ParsedMail) -> String {
    let text = parsed
        .html
        .as_deref()
        .and_then(text_of_html)
        .or_else(|| parsed.text.clone());
    let text = text.unwrap_or_default();
    let mut text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.len() > SNIPPET {
        text.truncate(text.floor_char_boundary(SNIPPET));
        text.push_str("...");
    }
    text
}
