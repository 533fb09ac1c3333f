//! A workflow that runs by itself and gets its event as a request.

use std::collections::HashMap;
use std::future::ready;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, Method, StatusCode};
use serde_json::Value;
use tokio::sync::Barrier;

use super::job::SESSION;
use super::traits::{TargetKind, TargetTraits};
use super::triggered::unrelated_event;
use super::{Job, RunSetup, Started, Syntax, Target, TargetSummary, TriggeredEvent};
use crate::deliver::{
    DeliveryTarget, HttpSender, OutgoingRequest, SendError, SendErrorKind, SignatureScheme, SigningSecret,
};
use crate::drill::error::DrillError;
use crate::drill::observed::{EndKind, JobTrigger, TriggerEnd, TryReason};
use crate::drill::shell::{header_argument, quoted_without_secrets};
use crate::drill::wording::shortened;
use crate::ledger::secrets;
use crate::terminal::printable;

/// The request that delivers an event. Each `{run}` in it becomes the number of the run.
#[derive(Debug)]
pub(crate) struct EventRequest {
    pub(crate) method: Method,
    pub(crate) url: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
    pub(crate) sign: Option<SigningSecret>,
}

#[derive(Debug)]
pub(crate) struct UrlTarget {
    request: EventRequest,
    sender: HttpSender,
    traits: TargetTraits,
    /// What makes the body, if the request's own only has the fields for that.
    triggered: Option<Arc<TriggeredEvent>>,
    /// Whether its requests have the cookies that the setup has printed.
    sends_cookies: bool,
    /// For each job whose event is to arrive twice at once, the barrier for the last bytes of both.
    barriers: Mutex<HashMap<String, Arc<Barrier>>>,
}

impl UrlTarget {
    pub(crate) fn new(request: EventRequest, sender: HttpSender) -> Self {
        let mut event = vec![request.body.as_str()];
        event.extend(request.headers.iter().map(|(_, value)| value.as_str()));
        event.push(&request.url);
        let mut traits = TargetTraits::new(TargetKind::Url, request.arguments(), &event);
        let target = DeliveryTarget::parse(&without_placeholders(&request.url));
        let path = request
            .url
            .splitn(4, '/')
            .nth(3)
            .and_then(|rest| rest.split('?').next());
        let path = shortened(&printable(&secrets::clean(path.unwrap_or_default())), 40);
        traits.name = format!("{} /{path}", request.method);
        traits.address = target.ok().map(|target| (target.host().to_owned(), target.port()));
        traits.likely_field = request.likely_field();
        traits.hint_if_rejected = Some(match request.sign {
            Some(_) => {
                "If it has rejected the signature, check that --sign has the scheme and the secret that it uses."
            }
            None => {
                "The event was not signed. If the handler checks signatures, add --sign stripe:SECRET or --sign standard:SECRET."
            }
        });
        traits.sweeper_flags = vec![("sweep", format!("{} {}", request.method, request.url))];
        if !request.body.is_empty() {
            traits.sweeper_flags.push(("sweep-data", request.body.clone()));
        }
        Self {
            request,
            sender,
            traits,
            triggered: None,
            sends_cookies: false,
            barriers: Mutex::default(),
        }
    }

    /// Lets a mock make the body for each run.
    pub(crate) fn with_triggered_event(mut self, event: Arc<TriggeredEvent>) -> Self {
        self.traits.arguments = format!("{} {}", self.traits.arguments, event.flag);
        (self.traits.names_run, self.traits.has_mock_events) = (true, true);
        // A field of its metadata says whom it is about, and not what arrives.
        "event".clone_into(&mut self.traits.event_name);
        let fields: Value = serde_json::from_str(&self.request.body.replace("{run}", "0")).unwrap_or_default();
        let customer = fields["customer"].as_str();
        self.traits.shares_customer = customer.is_some_and(|id| self.request.body.contains(&format!("\"{id}\"")));
        self.triggered = Some(event);
        self
    }

    /// Lets it make its requests as the buyer.
    pub(crate) fn with_cookies(self) -> Self {
        Self {
            sends_cookies: true,
            ..self
        }
    }

    pub(super) fn sender(&self) -> &HttpSender {
        &self.sender
    }

    async fn deliver_event(&self, job: Job, reason: TryReason, barrier: Option<Arc<Barrier>>) -> TriggerEnd {
        let is_json = self.request.body.trim_start().starts_with(['{', '[']);
        let body = match &self.triggered {
            Some(event) if reason == TryReason::SecondEvent => event.second(&job).await,
            Some(event) => event.body(&job).await,
            None => job.fill(&self.request.body, if is_json { Syntax::Json } else { Syntax::Url }),
        };
        self.deliver(&job, body, barrier).await
    }

    /// Sends its request with a body, if that could be made.
    pub(super) async fn deliver(
        &self,
        job: &Job,
        body: Result<String, String>,
        barrier: Option<Arc<Barrier>>,
    ) -> TriggerEnd {
        let prepared = body.and_then(|body| {
            let (target, mut request) = self.request.for_job(job, &body)?;
            if let Some(cookies) = job
                .cookies
                .header()
                .filter(|_| self.sends_cookies && request.header_str("cookie").is_none())
            {
                request.header("cookie", &cookies).map_err(|error| error.to_string())?;
            }
            Ok((target, request))
        });
        match prepared {
            Ok((target, request)) => end_of(self.sender.request_with(&target, &request, barrier).await),
            Err(why) => TriggerEnd::new(EndKind::NotStarted, why),
        }
    }

    /// Sends an event that no job is about, and returns its id and its type. The handler may reject it; what counts is whether it records it.
    pub(super) async fn deliver_as_unrelated(&self, job: &Job, event: Value) -> Option<[String; 2]> {
        self.deliver(job, Ok(format!("{event:#}")), None).await;
        Some([event["id"].as_str()?.to_owned(), event["type"].as_str()?.to_owned()])
    }
}

impl Target for UrlTarget {
    fn traits(&self) -> &TargetTraits {
        &self.traits
    }

    fn start(&self, job: &Job, reason: TryReason) -> Started<'_> {
        let barriers = self.barriers.lock().unwrap_or_else(PoisonError::into_inner);
        let barrier = barriers.get(&job.id).filter(|_| reason == TryReason::First).cloned();
        Started::without_processes(self.deliver_event(job.clone(), reason, barrier))
    }

    fn send(&self, job: &Job, _: &JobTrigger, reason: TryReason, barrier: Option<Arc<Barrier>>) -> Started<'_> {
        Started::without_processes(self.deliver_event(job.clone(), reason, barrier))
    }

    fn begin<'t>(&'t self, run_id: &'t str, setup: RunSetup) -> BoxFuture<'t, Result<(), DrillError>> {
        if matches!(setup, RunSetup::Twice) {
            let mut barriers = self.barriers.lock().unwrap_or_else(PoisonError::into_inner);
            barriers.insert(run_id.to_owned(), Arc::new(Barrier::new(2)));
        }
        ready(Ok(())).boxed()
    }

    fn deliver_unrelated<'t>(&'t self, job: &'t Job) -> BoxFuture<'t, Option<[String; 2]>> {
        let delivery = async move {
            let event = serde_json::from_str(&self.triggered.as_ref()?.body(job).await.ok()?).ok()?;
            self.deliver_as_unrelated(job, unrelated_event(event, job)).await
        };
        delivery.boxed()
    }

    fn summary(&self) -> TargetSummary {
        let others = self.triggered.iter().flat_map(|event| event.other_types());
        let why = "Stripe sends these events too; --stripe-checkout drills all events of a payment";
        TargetSummary {
            omitted: others.map(|kind| (kind.clone(), why.to_owned())).collect(),
            ..TargetSummary::default()
        }
    }
}

/// Returns a URL with some value for each placeholder, to check its form.
pub(crate) fn without_placeholders(url: &str) -> String {
    let mut parts = url.split("{setup.");
    let start = parts.next().unwrap_or_default().to_owned();
    let url = parts.fold(start, |url, part| {
        url + "1" + part.split_once('}').map_or(part, |(_, rest)| rest)
    });
    url.replace("{run}", "1").replace(SESSION, "1")
}

impl EventRequest {
    fn for_job(&self, job: &Job, body: &str) -> Result<(DeliveryTarget, OutgoingRequest), String> {
        let mut request = OutgoingRequest::post(body.to_owned());
        request.method = self.method.clone();
        for (name, value) in &self.headers {
            let value = job.fill(value, Syntax::Plain)?;
            request.header(name, &value).map_err(|error| error.to_string())?;
        }
        if let Some(secret) = &self.sign {
            // A redelivered event keeps its id, and gets a new timestamp.
            let id = request.header_str("webhook-id");
            let id = id.map_or_else(|| format!("msg_{}", job.id), str::to_owned);
            let now = time::OffsetDateTime::now_utc().unix_timestamp();
            for (name, value) in secret.headers(&id, now, &request.body) {
                request.headers.remove(name);
                // This cannot fail: the id was a valid header before, and the rest is digits and letters.
                drop(request.header(name, &value));
            }
        }
        if body.trim_start().starts_with(['{', '[']) {
            request.default_header(CONTENT_TYPE, "application/json");
        } else if !body.is_empty() {
            request.default_header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        }
        let target = DeliveryTarget::parse(&job.fill(&self.url, Syntax::Url)?);
        Ok((target.map_err(|error| format!("the URL {error}"))?, request))
    }

    fn likely_field(&self) -> Option<String> {
        const WORDS: [&str; 5] = ["order", "id", "key", "number", "reference"];
        let body: Value = serde_json::from_str(&self.body).ok()?;
        let is_likely = |name: &&String| WORDS.iter().any(|word| name.to_ascii_lowercase().contains(word));
        body.as_object()?.keys().find(is_likely).cloned()
    }

    fn arguments(&self) -> String {
        let mut words = Vec::new();
        match self.sign.as_ref().map(SigningSecret::scheme) {
            Some(SignatureScheme::Stripe) => words.push("--sign \"stripe:${SIGNING_SECRET:?}\"".to_owned()),
            Some(SignatureScheme::Standard) => words.push("--sign \"standard:${SIGNING_SECRET:?}\"".to_owned()),
            None => {}
        }
        words.push(quoted_without_secrets(&self.url));
        if self.method != Method::POST {
            words.push(format!("-X {}", self.method));
        }
        words.extend(self.headers.iter().map(|(name, value)| header_argument(name, value)));
        if !self.body.is_empty() {
            words.push(format!("-d {}", quoted_without_secrets(&self.body)));
        }
        words.join(" ")
    }
}

/// Describes how a request has ended.
pub(super) fn end_of(response: Result<(StatusCode, HeaderMap, Bytes), SendError>) -> TriggerEnd {
    match response {
        Ok((status, _, body)) => {
            let text = String::from_utf8_lossy(&body);
            let text = format!(
                "{} {}",
                status.as_u16(),
                text.chars().take(200).collect::<String>().trim()
            );
            let kind = match status.as_u16() {
                500.. => EndKind::Error,
                400.. => EndKind::NotStarted,
                _ => EndKind::Success,
            };
            TriggerEnd {
                status: Some(status.as_u16()),
                ..TriggerEnd::new(kind, text.trim())
            }
        }
        Err(error) => {
            let not_started = matches!(
                error.what,
                SendErrorKind::Forbidden
                    | SendErrorKind::Unresolved
                    | SendErrorKind::Refused
                    | SendErrorKind::Unreachable
                    | SendErrorKind::Tls
            );
            let kind = if not_started {
                EndKind::NotStarted
            } else {
                EndKind::Error
            };
            let text = match error.what {
                SendErrorKind::Refused | SendErrorKind::Unreachable | SendErrorKind::Unresolved => {
                    format!("nothing responds at its URL ({})", error.reason)
                }
                _ => error.to_string(),
            };
            TriggerEnd::new(kind, text)
        }
    }
}
