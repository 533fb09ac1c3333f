//! `delivery` of a journal entry: what ackdrop sent to an application, and what came of it. Commands and the web UI show its words.

use serde::{Deserialize, Serialize};

use crate::deliver::SendErrorKind;
use crate::ledger::{Entry, Fate, Outcome};

/// The providers whose attempts ackdrop sends. The application is the one that responds.
const SENDERS: [&str; 2] = ["stripe-webhooks", "deliveries"];

/// A delivery, as its sender sees it.
#[derive(Debug, Serialize)]
pub(super) struct DeliverySummary {
    /// The `type` in the body, if that is a JSON object and still kept.
    pub(super) event_type: Option<String>,
    url: String,
    result: DeliveryResult,
    /// The result in words, with the status or the cause.
    pub(super) text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum DeliveryResult {
    /// The application responded with 2xx.
    Accepted,
    /// It responded with another status.
    Rejected,
    /// The request could not be sent, or got no response.
    Failed,
    /// A rule kept the request from being sent.
    Dropped,
    Waiting,
}

#[derive(Deserialize)]
struct TypedEvent {
    r#type: String,
}

impl DeliverySummary {
    /// Returns the summary of an attempt, if it is a delivery.
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        if !SENDERS.contains(&entry.arrival.provider) {
            return None;
        }
        let body = entry.request.as_ref().and_then(|request| request.content());
        let event = body.and_then(|body| serde_json::from_slice::<TypedEvent>(&body).ok());
        let line = &entry.arrival.line;
        let (result, text) = result(entry);
        Some(Self {
            event_type: event.map(|event| Entry::clean_note(&event.r#type)),
            url: line.split_once(' ').map_or(&**line, |(_, url)| url).to_owned(),
            result,
            text,
        })
    }
}

fn result(entry: &Entry) -> (DeliveryResult, String) {
    use DeliveryResult::{Accepted, Dropped, Failed, Rejected, Waiting};
    let rule = entry.fired.last().map(|fired| format!("rule {}", fired.rule));
    let status = entry.answer.as_ref().map(|answer| answer.status);
    match (entry.fate, status, rule) {
        (None, _, None) => (Waiting, "waiting for the response".to_owned()),
        (None, _, Some(rule)) => (Waiting, format!("waiting, {rule} fired")),
        (Some(Fate::Withheld), None, Some(rule)) => (Dropped, format!("dropped by {rule}")),
        (Some(Fate::Withheld), Some(status), Some(rule)) => (
            Accepted,
            format!("accepted with {status}, but {rule} lost the response"),
        ),
        (_, Some(status @ 200..300), _) => (Accepted, format!("accepted with {status}")),
        (_, Some(status), _) => (Rejected, format!("rejected with {status}")),
        (_, None, _) => (Failed, failure(entry)),
    }
}

/// Says why a delivery got no response. Its last note is the sender's error: a kind, a colon and the reason.
fn failure(entry: &Entry) -> String {
    let what = match entry.outcome {
        Some(Outcome::Unknown) => "no response",
        _ => "not sent",
    };
    match entry.notes.last().and_then(|note| note.split_once(": ")) {
        Some((kind, _)) if kind == SendErrorKind::Refused.as_str() => "connection refused".to_owned(),
        Some((_, reason)) => format!("{what}: {reason}"),
        None => what.to_owned(),
    }
}
