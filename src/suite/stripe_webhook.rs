//! A Stripe webhook endpoint that every scope has from the start.

use serde_json::{Value, json};

use crate::deliver::{DeliveryTarget, SignatureScheme, SigningSecret};

/// A Stripe webhook endpoint in the settings: `URL[;secret=whsec_…][;events=charge.succeeded,charge.failed]`.
#[derive(Clone, PartialEq, Eq)]
pub struct StripeWebhook {
    /// The URL that gets the events.
    pub url: String,
    /// The signing secret; if none is given, the suite makes one.
    pub secret: Option<String>,
    /// The event types to deliver; empty for all.
    pub events: Vec<String>,
}

impl std::fmt::Debug for StripeWebhook {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StripeWebhook")
            .field("url", &self.url)
            .field("events", &self.events)
            .finish_non_exhaustive()
    }
}

impl StripeWebhook {
    /// Parses an endpoint as written in a flag.
    ///
    /// # Errors
    ///
    /// Returns the problem. The start of the suite checks whether the host is allowed and the events are known.
    pub fn parse(text: &str) -> Result<Self, String> {
        match Self::parse_with_api_version(text)? {
            (webhook, None) => Ok(webhook),
            _ => Err("give `api_version` to the builder's `stripe_webhook_with_api_version`".to_owned()),
        }
    }

    /// Also reads `api_version`. That is no field, because programs write this type with all its fields.
    pub(crate) fn parse_with_api_version(text: &str) -> Result<(Self, Option<String>), String> {
        let mut api_version = None;
        let mut parts = text.split(';').map(str::trim);
        let url = parts.next().unwrap_or_default();
        DeliveryTarget::parse(url).map_err(|why| format!("`{url}` {why}"))?;
        let mut webhook = Self {
            url: url.to_owned(),
            secret: None,
            events: Vec::new(),
        };
        for part in parts.filter(|part| !part.is_empty()) {
            match part.split_once('=') {
                Some(("secret", secret)) if webhook.secret.is_none() => {
                    SigningSecret::parse(SignatureScheme::Stripe, secret)
                        .map_err(|allowed| format!("the secret must be {allowed}"))?;
                    webhook.secret = Some(secret.to_owned());
                }
                Some(("events", events)) if webhook.events.is_empty() => {
                    webhook.events = events.split(',').map(|event| event.trim().to_owned()).collect();
                }
                Some(("api_version", version)) if api_version.is_none() => api_version = Some(version.to_owned()),
                Some((name @ ("secret" | "events" | "api_version"), _)) => {
                    return Err(format!("`{name}` is given twice"));
                }
                Some((name, _)) => return Err(format!("`{name}` is none of secret, events, api_version")),
                None => return Err("is not of the form URL;secret=whsec_…;events=charge.succeeded,…".to_owned()),
            }
        }
        Ok((webhook, api_version))
    }

    /// Adds a random secret if there is none.
    pub(super) fn with_secret(mut self) -> Self {
        let letters = || {
            std::iter::repeat_with(fastrand::alphanumeric)
                .take(32)
                .collect::<String>()
        };
        self.secret.get_or_insert_with(|| format!("whsec_{}", letters()));
        self
    }

    /// Returns the fields of the endpoint's Stripe object.
    pub(super) fn fields(&self, api_version: Option<&String>) -> Value {
        let mut fields = json!({"url": self.url, "secret": self.secret});
        if !self.events.is_empty() {
            fields["enabled_events"] = json!(self.events);
        }
        if let Some(version) = api_version {
            fields["api_version"] = json!(version);
        }
        fields
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_read_whole_or_refused_with_its_reason() {
        let read = StripeWebhook::parse(
            "http://localhost:3000/hook; secret=whsec_abc; events=charge.succeeded, charge.failed",
        );
        let expected = StripeWebhook {
            url: "http://localhost:3000/hook".to_owned(),
            secret: Some("whsec_abc".to_owned()),
            events: vec!["charge.succeeded".to_owned(), "charge.failed".to_owned()],
        };
        assert_eq!(read, Ok(expected.clone()));
        assert!(!format!("{expected:?}").contains("whsec_abc"));
        for (text, words) in [
            ("", "is no URL"),
            ("localhost", "must begin with http://"),
            ("http://a;secret=", "must be 1 to 256"),
            ("http://a;secret=x;secret=y", "`secret` is given twice"),
            ("http://a;key=x", "`key` is none of secret, events"),
            ("http://a;x", "is not of the form"),
        ] {
            let why = StripeWebhook::parse(text).unwrap_err();
            assert!(why.contains(words), "{text}: {why}");
        }
    }
}
