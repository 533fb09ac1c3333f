//! Puts mails that somebody else sent into the user's inbox, and drafts and labels that the user made.

use serde_json::{Map, Value};
use time::format_description::well_known::Rfc2822;

use super::super::ME;
use super::super::resource::{Resource, TEMPLATE};
use super::super::seed::{check_names, text};
use super::drafts::{self, Draft};
use super::labels::{self, LABELS};
use super::{Message, OutgoingMail};
use crate::attempt::mail::compose::MailFields;
use crate::attempt::mail::inbox::IncomingMail;
use crate::attempt::{InvalidField, Mail, PutResult};
use crate::ledger::Ledger;
use crate::store::Tx;

pub(in super::super) const FIELDS: [&str; 5] = ["from", "to", "subject", "text", "html"];
pub(in super::super) const LABEL_FIELDS: [&str; 1] = ["name"];

/// Writes a mail. `from` and `to` stand in for the fields of these names.
fn compose(fields: &Map<String, Value>, from: &str, to: Option<&str>) -> Result<Mail, Vec<InvalidField>> {
    check_names("", fields, &FIELDS)?;
    let mail = MailFields {
        from: vec![text(fields, "from")?.unwrap_or_else(|| from.to_owned())],
        to: text(fields, "to")?
            .or_else(|| to.map(str::to_owned))
            .into_iter()
            .collect(),
        subject: text(fields, "subject")?,
        text: text(fields, "text")?,
        html: text(fields, "html")?,
        ..MailFields::default()
    };
    Ok(mail.compose())
}

pub(in super::super) fn put(
    tx: &mut Tx<'_>,
    ledger: &Ledger,
    id: &str,
    fields: &Map<String, Value>,
) -> Result<PutResult, Vec<InvalidField>> {
    let mut fields = fields.clone();
    let labels = fields.shift_remove("labelIds").map(|given| {
        let why = "must be a list of the ids of labels, such as [\"INBOX\", \"UNREAD\"]";
        serde_json::from_value::<Vec<String>>(given.clone())
            .map_err(|_| vec![InvalidField::new("labelIds", &given, why)])
    });
    let labels = labels.transpose()?;
    let mail = compose(&fields, "sender@example.com", Some(ME))?;
    let mut head = format!("Date: {}\r\n", tx.now().format(&Rfc2822).unwrap_or_default());
    // Each mail that is made from the template gets a Message-ID of its own.
    if id != TEMPLATE {
        head += &format!("Message-ID: <{id}@example.com>\r\n");
    }
    let content = [head.as_bytes(), &mail.content()[..]].concat();
    let incoming = IncomingMail::new(&Mail::new(mail.envelope, content), ledger);
    let mut message = Message::new(tx, ME, &incoming, Some(id), "UNREAD");
    message.id = id.into();
    message.labels.push("INBOX".to_owned());
    if let Some(labels) = labels {
        message.labels = labels;
    }
    Ok(PutResult {
        new: tx.get::<Message>(id).is_none(),
        shown: tx.put(message).json(false),
    })
}

pub(in super::super) fn put_draft(
    tx: &mut Tx<'_>,
    ledger: &Ledger,
    id: &str,
    fields: &Map<String, Value>,
) -> Result<PutResult, Vec<InvalidField>> {
    let mail = compose(fields, ME, None)?;
    let incoming = IncomingMail::new(&mail, ledger);
    Ok(PutResult {
        new: tx.get::<Draft>(id).is_none(),
        shown: drafts::store(tx, ME, id, &OutgoingMail { mail, incoming }, None),
    })
}

pub(in super::super) fn put_label(
    tx: &mut Tx<'_>,
    id: &str,
    fields: &Map<String, Value>,
) -> Result<PutResult, Vec<InvalidField>> {
    check_names("", fields, &LABEL_FIELDS)?;
    text(fields, "name")?;
    Ok(PutResult {
        new: Resource::find(tx, LABELS, id).is_none(),
        shown: tx.put(labels::new(id, fields.clone())).json(),
    })
}
