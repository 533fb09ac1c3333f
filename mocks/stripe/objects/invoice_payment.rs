//! Payments of invoices, and the secret with which a client confirms them.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{LinkTarget, PaymentIntent, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::store::Tx;

/// The link between an invoice and the payment intent that pays it.
#[derive(Clone, Debug)]
pub(crate) struct InvoicePayment {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) invoice: Arc<str>,
    pub(crate) intent: Arc<str>,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) canceled_at: Option<i64>,
    pub(crate) paid_at: Option<i64>,
}

impl InvoicePayment {
    pub(crate) fn status(&self) -> &'static str {
        match (self.paid_at, self.canceled_at) {
            (Some(_), _) => "paid",
            (None, Some(_)) => "canceled",
            (None, None) => "open",
        }
    }
}

impl ResourceType for InvoicePayment {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("invoice", LinkTarget::One(ResourceKind::Invoice)),
        ("payment.payment_intent", LinkTarget::One(ResourceKind::PaymentIntent)),
        ("payment", LinkTarget::Included),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "invoice" => Some(Arc::clone(&self.invoice)),
            _ => Some(Arc::clone(&self.intent)),
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            amount_paid: self.paid_at.map(|_| self.amount),
            amount_requested: self.amount,
            created: self.created,
            currency: self.currency,
            invoice: shown.link_to("invoice", &self.invoice),
            is_default: true,
            livemode: false,
            payment: hash!(Payment {
                payment_intent: shown.link_to("payment.payment_intent", &self.intent),
                r#type: "payment_intent",
            }),
            status: self.status(),
            status_transitions: hash!(Transitions {
                canceled_at: self.canceled_at,
                paid_at: self.paid_at,
            }),
        })
    }
}

/// The `confirmation_secret` of an invoice: the client secret of its payment intent. Only shown when expanded.
#[derive(Clone, Debug)]
pub(crate) struct Secret {
    intent: Arc<PaymentIntent>,
}

impl ResourceIdentity for Secret {
    const WORD: &'static str = "confirmation secret";
    const OBJECT: &'static str = "";

    fn find(tx: &Tx<'_>, id: &str) -> Option<Arc<Self>> {
        Some(Arc::new(Self { intent: tx.get(id)? }))
    }

    fn id(&self) -> &str {
        &self.intent.id
    }
}

impl ResourceType for Secret {
    fn show<'s>(&'s self, _: &'s RenderedObject) -> impl Serialize + 's {
        hash!(ShownSecret {
            client_secret: self.intent.client_secret(),
            r#type: "payment_intent",
        })
    }
}
