//! Stripe's webhooks. They are counted as a provider of their own, since here the application is the one that accepts requests.

pub(crate) mod delivery;
pub(crate) mod types;

use std::sync::Arc;

use time::OffsetDateTime;

use super::events;
use super::indented::pretty;
use super::objects::{Event, ObjectVersion};
use crate::attempt::{DeliveryEnd, DueDelivery, Operation, OperationKind, Outbox, ProviderInfo, SignatureKind};
use crate::deliver::{DeliverySource, DeliveryTarget, OutgoingRequest, SignatureScheme, SigningSecret};
use crate::faults::Protocol;
use crate::ledger::Class;
use crate::store::Tx;
use delivery::EventDelivery;

/// The sender of Stripe's webhooks. All its state is in the store.
#[derive(Clone, Copy, Debug, Default)]
pub struct StripeWebhooks;

const SOURCE: DeliverySource = DeliverySource {
    provider: "stripe-webhooks",
    operation: "events.deliver",
    effect: "delivery",
    requested: false,
};

static ABOUT: ProviderInfo = ProviderInfo {
    name: SOURCE.provider,
    class: Class::KeyAdvisory,
    operations: &[Operation {
        name: SOURCE.operation,
        kind: OperationKind::Write,
        effects: &["delivery"],
    }],
    protocol: Protocol::AutomaticDelivery,
    ..ProviderInfo::DEFAULT
};

/// Generates the signing secret of an endpoint.
pub(crate) fn new_secret(tx: &mut Tx<'_>) -> Arc<str> {
    // An id has 24 random letters, a secret has 32.
    let long = format!("{}{}", tx.new_id("whsec_"), tx.new_id(""));
    long[.."whsec_".len() + 32].into()
}

impl Outbox for StripeWebhooks {
    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn source(&self) -> DeliverySource {
        SOURCE
    }

    fn due(&self, tx: &mut Tx<'_>, most: usize) -> Vec<DueDelivery> {
        let due: Vec<_> = tx.due::<EventDelivery>().take(most).collect();
        let mut due_deliveries = Vec::with_capacity(due.len());
        for (_, account, delivery) in due {
            tx.enter(&account);
            match post(tx, &delivery) {
                Some(due_delivery) => due_deliveries.push(due_delivery),
                // The endpoint is gone or disabled, or the event too old to be kept.
                None => {
                    delivery.release_next(tx);
                    tx.remove::<EventDelivery>(&delivery.id);
                }
            }
        }
        due_deliveries
    }

    fn is_due(&self, tx: &mut Tx<'_>, due_delivery: &DueDelivery) -> bool {
        let now = tx.now();
        find(tx, due_delivery).is_some_and(|delivery| delivery.is_due(now))
    }

    fn take(&self, tx: &mut Tx<'_>, due_delivery: &DueDelivery, requests: u32) {
        if let Some(delivery) = find(tx, due_delivery) {
            delivery.take(tx, requests, due_delivery.body.len());
        }
    }

    fn is_taken(&self, tx: &mut Tx<'_>, due_delivery: &DueDelivery) -> bool {
        find(tx, due_delivery).is_some_and(|delivery| delivery.is_taken())
    }

    fn settle(&self, tx: &mut Tx<'_>, due_delivery: &DueDelivery, end: DeliveryEnd) {
        // If several copies are sent, the first accepted one removes the delivery. The others find nothing to update.
        let Some(delivery) = find(tx, due_delivery) else { return };
        delivery.release_next(tx);
        match end {
            DeliveryEnd::Delivered => delivery.delivered(tx),
            DeliveryEnd::Failed => delivery.failed(tx),
            DeliveryEnd::Forgotten => tx.remove::<EventDelivery>(&delivery.id),
        }
    }

    fn reached(&self, tx: &mut Tx<'_>, due_delivery: &DueDelivery) -> u64 {
        tx.enter(&due_delivery.partition);
        delivery::reached(tx, &due_delivery.receiver)
    }

    fn http_request(
        &self,
        due_delivery: &DueDelivery,
        signature: SignatureKind,
        now: OffsetDateTime,
    ) -> OutgoingRequest {
        let (secret, at) = match signature {
            SignatureKind::Right => (Arc::clone(&due_delivery.secret), now),
            SignatureKind::WrongSecret => (format!("{}_wrong", due_delivery.secret).into(), now),
            SignatureKind::Aged(age) => (Arc::clone(&due_delivery.secret), now.saturating_sub(age)),
        };
        let mut http_request = OutgoingRequest::post(due_delivery.body.clone());
        let mut header = |name: &str, value: &str| {
            http_request.header(name, value).expect("a header of ours can be sent");
        };
        header("accept", "*/*; q=0.5, application/xml");
        header("cache-control", "no-cache");
        header("content-type", "application/json; charset=utf-8");
        header("user-agent", "Stripe/1.0 (+https://stripe.com/docs/webhooks)");
        // Secrets are validated when they are set. A secret that cannot be parsed gives no signature.
        if let Ok(secret) = SigningSecret::parse(SignatureScheme::Stripe, &secret) {
            for (name, value) in secret.headers("", at.unix_timestamp(), &due_delivery.body) {
                header(name, &value);
            }
        }
        http_request
    }
}

fn find(tx: &mut Tx<'_>, due_delivery: &DueDelivery) -> Option<Arc<EventDelivery>> {
    tx.enter(&due_delivery.partition);
    tx.get::<EventDelivery>(&due_delivery.id)
}

/// Builds the request of a delivery; `None` if there is nothing left to send.
fn post(tx: &mut Tx<'_>, delivery: &EventDelivery) -> Option<DueDelivery> {
    let endpoint = delivery.endpoint(tx)?;
    let event = tx.get::<Event>(&delivery.event)?;
    let account = Arc::clone(tx.partition());
    let event_to_send = Event {
        account: delivery.connect.then(|| Arc::clone(&account)),
        ..events::in_version(tx, &event, endpoint.api_version.as_deref())
    };
    Some(DueDelivery {
        partition: account,
        id: Arc::clone(&delivery.id),
        receiver: Arc::clone(&delivery.endpoint),
        target: DeliveryTarget::parse(&endpoint.url).ok()?,
        named_by: endpoint.named_by,
        body: pretty(&ObjectVersion::Event(event_to_send.into()).plain()).into(),
        secret: Arc::clone(&endpoint.secret),
    })
}
