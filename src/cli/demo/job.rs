//! A job: something that one provider must do exactly once, requested through an ordinary client.

use std::net::SocketAddr;
use std::time::Duration;

use super::cell::DemoProvider;
use super::http::DemoRequest;
use super::mailer::DemoMail;
use crate::store::Scope;
use crate::suite::Addresses;

/// The client's timeout for one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// A job, with the addresses and the scope that it uses.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) provider: DemoProvider,
    scope: String,
    http: Option<SocketAddr>,
    smtp: Option<SocketAddr>,
}

/// All that a client learns from an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cli) enum AttemptResult {
    /// The provider confirmed the job.
    Accepted,
    /// The provider refused the job, with this answer.
    Refused(String),
    /// The provider did not answer, for this reason. The job may be done or not.
    NoAnswer(String),
}

impl Job {
    pub(super) fn new(provider: DemoProvider, scope: &Scope, addresses: &Addresses) -> Self {
        Self {
            provider,
            scope: scope.to_string(),
            http: addresses.http(),
            smtp: addresses.smtp(),
        }
    }

    /// Tries the job once, on a connection of its own.
    ///
    /// The job's key is the same in every attempt. What a client generates for each request, such as a mail's Message-ID, is new.
    pub(super) async fn attempt(&self) -> AttemptResult {
        let attempt = async {
            match (self.provider, self.http, self.smtp) {
                (DemoProvider::Smtp, _, Some(addr)) => self.mail().send(addr).await,
                (DemoProvider::Smtp, _, None) | (_, None, _) => {
                    AttemptResult::NoAnswer("the server has no listener for this mock".to_owned())
                }
                (_, Some(addr), _) => self.post().send(addr).await,
            }
        };
        let silence = |_| AttemptResult::NoAnswer(format!("no response within {} s", ATTEMPT_TIMEOUT.as_secs()));
        tokio::time::timeout(ATTEMPT_TIMEOUT, attempt)
            .await
            .unwrap_or_else(silence)
    }

    /// Returns the job as a request. The scope is in the API key or in the base URL, where an unchanged client can put it.
    fn post(&self) -> DemoRequest {
        let scope = &self.scope;
        let (path, content_type, body) = match self.provider {
            DemoProvider::Stripe => (
                "/v1/charges".to_owned(),
                "application/x-www-form-urlencoded",
                "amount=2000&currency=usd&source=tok_visa",
            ),
            DemoProvider::Orders => (
                format!("/~{scope}/orders"),
                "application/json",
                r#"{"reference": "order-17", "amount": 2000}"#,
            ),
            DemoProvider::Webhook | DemoProvider::Smtp => (
                format!("/~{scope}/hooks/shipping"),
                "application/json",
                r#"{"type": "order.paid", "order": "order-17"}"#,
            ),
        };
        let name = match self.provider {
            DemoProvider::Webhook | DemoProvider::Smtp => ("webhook-id", "msg_order-17".to_owned()),
            DemoProvider::Stripe | DemoProvider::Orders => ("idempotency-key", "order-17".to_owned()),
        };
        let mut headers = vec![("content-type", content_type.to_owned()), name];
        if self.provider == DemoProvider::Stripe {
            headers.push(("authorization", format!("Bearer sk_test_~{scope}")));
        }
        DemoRequest {
            path,
            headers,
            body: body.to_owned(),
        }
    }

    fn mail(&self) -> DemoMail {
        DemoMail {
            login: format!("~{}", self.scope),
            sender: "shop@example.com",
            recipient: "customer@example.com".to_owned(),
            subject: "Receipt for order-17".to_owned(),
            text: "Thank you. We have charged 20.00 USD.",
        }
    }
}
