//! A request with its target, and the key and hash that identify it in the ledger.

use std::borrow::Cow;
use std::sync::Arc;

use serde::Deserialize;

use super::{DeliveryTarget, OutgoingRequest};
use crate::compression::Compression;
use crate::fingerprint::{self, hash};
use crate::ledger::{Correlation, Ledger, StoredBody, secrets};

/// The largest size in bytes to which a compressed body is decompressed, to compare it.
const MAX_DECOMPRESSED: u64 = 10 << 20;

/// The provider and operation under which the ledger counts a sent request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliverySource {
    /// The provider's name.
    pub provider: &'static str,
    /// The operation's name.
    pub operation: &'static str,
    /// The kind of effect that an accepted request has.
    pub effect: &'static str,
    /// Whether users request these deliveries, and with them the copies and their order.
    pub requested: bool,
}

/// A request with its target. It is recorded once, however often it is sent.
#[derive(Clone, Debug)]
pub struct WebhookDelivery {
    pub(super) source: DeliverySource,
    pub(super) target: DeliveryTarget,
    pub(super) http_request: OutgoingRequest,
    pub(super) line: String,
    pub(super) key: Option<Arc<str>>,
    pub(super) correlation: Correlation,
    pub(super) recorded: StoredBody,
}

/// The fields of an event that identify it.
#[derive(Deserialize)]
struct EventId<'a> {
    #[serde(borrow)]
    object: Cow<'a, str>,
    #[serde(borrow)]
    id: Cow<'a, str>,
}

impl WebhookDelivery {
    /// Makes a delivery. Its recorded body counts towards the ledger's limit on recorded bodies.
    #[must_use]
    pub fn new(
        ledger: &Ledger,
        source: DeliverySource,
        target: &DeliveryTarget,
        http_request: OutgoingRequest,
    ) -> Self {
        let (key, correlation) = correlate(source, target, &http_request);
        let line = format!("{} {target}", http_request.method);
        let body = match secrets::clean_bytes(&http_request.body) {
            Cow::Borrowed(_) => http_request.body.clone(),
            Cow::Owned(clean) => clean.into(),
        };
        let head = secrets::clean_head(&http_request.headers);
        Self {
            source,
            target: target.clone(),
            line: secrets::clean(&line).into_owned(),
            key,
            correlation,
            recorded: ledger.keep(head.into(), body),
            http_request,
        }
    }

    /// Returns the same delivery with another request, such as one with a newer signature. The recorded request stays the first one.
    #[must_use]
    pub fn with_request(&self, http_request: OutgoingRequest) -> Self {
        Self {
            http_request,
            ..self.clone()
        }
    }

    /// Returns the provider and operation under which it is counted.
    #[must_use]
    pub fn source(&self) -> DeliverySource {
        self.source
    }

    /// Returns the request.
    #[must_use]
    pub fn http_request(&self) -> &OutgoingRequest {
        &self.http_request
    }

    /// Returns the target.
    #[must_use]
    pub fn target(&self) -> &DeliveryTarget {
        &self.target
    }

    /// Returns the key of the event: its webhook-id, its Idempotency-Key, or the id in its body.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.key.as_deref()
    }
}

/// Returns the key of the event, and the hash that identifies a second delivery of it to the same receiver.
fn correlate(
    source: DeliverySource,
    target: &DeliveryTarget,
    http_request: &OutgoingRequest,
) -> (Option<Arc<str>>, Correlation) {
    let (provider, url) = (source.provider.as_bytes(), target.to_string());
    let named = |by: &'static str, value: &str| {
        let hash = hash([provider, by.as_bytes(), url.as_bytes(), value.as_bytes()]);
        (Some(value.into()), Correlation { by, hash })
    };
    for by in ["webhook-id", "idempotency-key"] {
        if let Some(value) = http_request.header_str(by) {
            return named(by, value);
        }
    }
    // Only a Stripe event has its own id in `id`. In any other body, `id` may be that of an object which occurs in several messages.
    if let Ok(event) = serde_json::from_slice::<EventId<'_>>(&http_request.body)
        && event.object == "event"
        && !event.id.is_empty()
    {
        return named("event-id", &event.id);
    }
    let by = "content";
    let (place, query) = url.split_once('?').unwrap_or((&url, ""));
    let target = fingerprint::http::target(source.provider, &http_request.method, place, query);
    let body = fingerprint::http::Body::new(&http_request.headers, &http_request.body);
    let body = body.hash_compressed(Compression::of(&http_request.headers).as_ref(), MAX_DECOMPRESSED);
    let hash = fingerprint::http::request(target, body);
    (None, Correlation { by, hash })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::JournalLimits;

    const SOURCE: DeliverySource = DeliverySource {
        provider: "deliveries",
        operation: "deliver",
        effect: "delivery",
        requested: true,
    };

    fn delivery(url: &str, headers: &[(&str, &str)], body: &'static str) -> WebhookDelivery {
        let mut http_request = OutgoingRequest::post(body);
        for (name, value) in headers {
            http_request.header(name, value).unwrap();
        }
        let ledger = Ledger::new(JournalLimits::default());
        WebhookDelivery::new(&ledger, SOURCE, &DeliveryTarget::parse(url).unwrap(), http_request)
    }

    #[test]
    fn an_event_is_known_by_its_name_and_without_one_by_its_content() {
        let event = r#"{"object": "event", "id": "evt_1", "type": "charge.succeeded"}"#;
        for (headers, body, by, key) in [
            (&[("webhook-id", "msg_1")][..], event, "webhook-id", Some("msg_1")),
            (&[("idempotency-key", "k")][..], event, "idempotency-key", Some("k")),
            (&[][..], event, "event-id", Some("evt_1")),
            (&[][..], r#"{"object": "order", "id": "17"}"#, "content", None),
            (&[][..], r#"{"id": "17"}"#, "content", None),
            (&[][..], "not json", "content", None),
        ] {
            let delivery = delivery("http://n8n/hook", headers, body);
            assert_eq!((delivery.correlation.by, delivery.key()), (by, key), "{body}");
        }
    }

    #[test]
    fn the_same_event_to_another_receiver_is_no_duplicate() {
        let hash = |url| delivery(url, &[("webhook-id", "msg_1")], "{}").correlation.hash;
        assert_eq!(hash("http://n8n/a"), hash("http://n8n:80/a"));
        assert_ne!(hash("http://n8n/a"), hash("http://n8n/b"));
    }

    #[test]
    fn what_is_recorded_has_no_secret() {
        let headers = [
            ("authorization", "Bearer sk_test_51abc"),
            ("stripe-signature", "t=1,v1=aa"),
        ];
        let delivery = delivery(
            "http://n8n/hook?key=sk_test_51abc",
            &headers,
            r#"{"password": "hunter2"}"#,
        );
        let recorded = &delivery.recorded;
        let all = format!("{} {:?} {:?}", delivery.line, recorded.head(), recorded.content());
        assert!(
            !all.contains("51abc") && !all.contains("hunter2") && !all.contains("v1=aa"),
            "{all}"
        );
        assert!(all.contains("POST http://n8n/hook"), "{all}");
    }
}
