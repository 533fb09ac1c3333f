//! What people call an effect.

use crate::drill::observed::{NodeRole, Request};
use crate::drill::verdict::Effect;
use crate::drill::wording::shortened;
use crate::ledger::summary::{Category, Transport};
use crate::terminal::printable;

/// The most columns of a user's text in a name.
const MAX_NAME: usize = 36;

/// What people call a call, by its provider and its effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallName {
    /// The service: `Stripe`, `Email`.
    pub service: String,
    /// What it does there: `charge`, or the subject of an email in quotes.
    pub what: String,
    /// What is done to an order by it: `charged`.
    pub done: String,
    /// The nodes of an n8n workflow that may have made it.
    pub nodes: Vec<NodeRole>,
}

impl CallName {
    /// Names an effect of the run with this number.
    pub(crate) fn of_effect(effect: &Effect, run: &str) -> Self {
        let (change, summary) = (&effect.change, &effect.request.summary);
        let shown = |text: &str| {
            shortened(
                &printable(&if run.is_empty() {
                    text.to_owned()
                } else {
                    text.replace(run, "…")
                }),
                MAX_NAME,
            )
        };
        let (mut service, kind) = (shown(&summary.service), change.kind.replace('_', " "));
        let (what, done) = match change.kind.as_str() {
            "email" => {
                "Email".clone_into(&mut service);
                let subject = shown(change.title.as_deref().unwrap_or_default());
                let subject = subject.trim_end_matches(|c: char| "…#:".contains(c) || c.is_whitespace());
                let what = if subject.is_empty() {
                    format!("to {}", shown(&change.target))
                } else {
                    format!("\"{subject}\"")
                };
                (what, "emailed".to_owned())
            }
            "delivery" => (
                shown(&change.target),
                format!("sent to the webhook \"{}\"", shown(&change.target)),
            ),
            _ if effect.class == "payment" => (kind, "charged".to_owned()),
            "invoiceitem" => ("invoice item".to_owned(), "billed".to_owned()),
            "refund" => (kind, "refunded".to_owned()),
            "payout_reversal" | "transfer_reversal" => (kind, "reversed".to_owned()),
            "payout" | "transfer" => (kind, "paid out".to_owned()),
            _ if summary.transport == Transport::Sql => (
                format!("{kind} in {}", shown(&change.target)),
                format!("written to {}", shown(&change.target)),
            ),
            _ if !summary.modelled => {
                let (method, place) = summary.endpoint.split_once(' ').unwrap_or_default();
                let path = place.find('/').map_or("/", |slash| &place[slash..]);
                (shown(&format!("{method} {path}")), format!("sent to {service}"))
            }
            _ if change.category == Category::Cost => (kind, format!("billed by {service}")),
            _ if change.category == Category::Message => (kind, format!("sent to {service}")),
            _ => (kind.clone(), format!("written to {service} ({kind})")),
        };
        Self {
            service,
            what,
            done,
            nodes: Vec::new(),
        }
    }

    /// Returns it without a host that only a sample has named.
    pub(crate) fn without_samples(mut self, hosts: &[&str]) -> Self {
        if hosts.contains(&self.service.as_str()) {
            (self.service, self.done) = ("HTTP".to_owned(), "sent to a computed URL".to_owned());
        }
        self
    }

    /// Names a read of the run with this number.
    pub(crate) fn of_read(read: &Request, run: &str) -> Self {
        let (method, place) = read.summary.endpoint.split_once(' ').unwrap_or_default();
        let path = place.find('/').map_or("/", |slash| &place[slash..]).replace(run, "…");
        Self {
            service: shortened(&printable(&read.summary.service), MAX_NAME),
            what: format!(
                "read ({})",
                shortened(&printable(&format!("{method} {path}")), MAX_NAME)
            ),
            done: String::new(),
            nodes: Vec::new(),
        }
    }

    /// Returns service and call in one: `Stripe charge`, `Email "Receipt"`; behind the node, if it is known.
    #[must_use]
    pub fn title(&self) -> String {
        let title = format!("{} {}", self.service, self.what);
        match self.node() {
            Some(node) => format!("{}: {title}", shortened(&printable(&node), MAX_NAME)),
            None => title,
        }
    }

    /// Returns it as a part of a sentence: `the Stripe charge`.
    pub(crate) fn phrase(&self) -> String {
        match self.service.as_str() {
            "Email" => format!("the email {}", self.what),
            "Webhook" => format!("the webhook \"{}\"", self.what),
            service => format!("the {service} {}", self.what),
        }
    }

    /// Returns the name of the node that made the call, or of all that may have made it.
    #[must_use]
    pub fn node(&self) -> Option<String> {
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        (!names.is_empty()).then(|| names.join(" or "))
    }

    /// Returns the two texts at the beginning of its row in a table.
    #[must_use]
    pub fn row(&self) -> (String, String) {
        match self.node() {
            Some(node) => (node, format!("{} {}", self.service, self.what)),
            None => (self.service.clone(), self.what.clone()),
        }
    }
}
