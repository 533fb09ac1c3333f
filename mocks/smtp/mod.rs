//! The smtp provider: a sink that accepts every mail, duplicates too. See `docs/services.md`.
//!
//! It stores even a mail that cannot be parsed, and reads addresses as loosely as real servers do. HTTP requests are
//! rejected, so that a web page cannot send mail. A session is idle while it gets no reply and sends less than another
//! KiB.

mod parsed;
mod reply;

use crate::attempt::mail::inbox::IncomingMail;
use crate::attempt::{Identification, InjectedRefusal, Mail, Operation, OperationKind, Provider, ProviderInfo};
use crate::faults::Protocol;
use crate::ledger::{Class, Ledger, Reply, RequestDetails};
use crate::store::Tx;

pub use parsed::{MailAddress, MailAttachment, ParsedMail, read_attachment, text_of_html};
pub use reply::refusal;

static ABOUT: ProviderInfo = ProviderInfo {
    name: "smtp",
    class: Class::KeyAdvisory,
    operations: &[Operation {
        name: "messages.send",
        kind: OperationKind::Write,
        effects: &["message", "recipient"],
    }],
    protocol: Protocol::Smtp,
    ..ProviderInfo::DEFAULT
};

/// The mail sink.
#[derive(Debug)]
pub struct MailSink {
    ledger: Ledger,
}

impl MailSink {
    /// Creates a sink that stores mails within the ledger's budget.
    #[must_use]
    pub fn new(ledger: Ledger) -> Self {
        Self { ledger }
    }
}

impl Provider for MailSink {
    type Request = Mail;
    type Call = IncomingMail;

    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn identify(&self, mail: &Mail) -> Identification<IncomingMail> {
        let incoming = IncomingMail::new(mail, &self.ledger);
        Identification {
            name: mail.message_id(),
            correlations: mail.correlations(ABOUT.name),
            recorded: Some(incoming.body.clone()),
            ..Identification::plain(incoming)
        }
    }

    fn describe(&self, mail: &Mail, _: &IncomingMail) -> RequestDetails {
        mail.smtp_details()
    }

    fn handle(&self, tx: &mut Tx<'_>, mail: &Mail, incoming: &IncomingMail) -> Reply {
        let id = incoming.store(tx);
        tx.effect("message", &id);
        tx.effects("recipient", &id, mail.envelope.recipients.len() as u64);
        Reply::new(250, format!("2.0.0 Ok: queued as {id}"))
    }

    fn refuse(&self, _: &Mail, _: &IncomingMail, asked: &InjectedRefusal) -> Reply {
        refusal(asked)
    }

    fn gateway(&self, asked: &InjectedRefusal) -> Reply {
        refusal(asked)
    }
}

#[cfg(test)]
mod tests;
