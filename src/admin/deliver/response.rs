//! The response to a `POST /_deliver` call: status, times and error of every copy, and a summary.

use std::collections::BTreeMap;
use std::time::Duration;

use http::StatusCode;
use serde_json::{Value, json};

use crate::attempt::{CopyResult, DeliveryBatch};
use crate::deliver::{DeliveryReport, DeliveryTimes, SendError};
use crate::ledger::{Fate, Outcome, secrets};

/// How many bytes of a receiver's response body are shown. The journal has all that was read.
const SHOWN: usize = 1 << 10;

pub(super) fn show(batch: &DeliveryBatch, sent: &[CopyResult]) -> Value {
    let target = batch.deliveries.first().map(|delivery| delivery.target().to_string());
    let copies: Vec<Value> = sent.iter().map(|sent| copy(batch, sent)).collect();
    json!({
        "url": target.map(|url| secrets::clean(&url).into_owned()),
        "copies": copies,
        "summary": summary(sent),
    })
}

fn copy(batch: &DeliveryBatch, sent: &CopyResult) -> Value {
    let key = batch.deliveries[sent.event].key().map(secrets::clean);
    match &sent.result {
        Ok(report) => json!({
            "event": sent.event,
            "key": key,
            "attempt": report.attempt,
            "status": visible_status(report).map(|status| status.as_u16()),
            "outcome": report.outcome,
            "fate": report.fate,
            "error": report.send_error.as_ref().map(send_error).or_else(|| withheld(report)),
            "body": visible_status(report).map(|_| body(report)),
            "times": times(&report.times),
        }),
        Err(reason) => {
            json!({"event": sent.event, "key": key, "attempt": null, "status": null, "error": send_error(reason)})
        }
    }
}

fn summary(sent: &[CopyResult]) -> Value {
    let reports = || sent.iter().filter_map(|sent| sent.result.as_ref().ok());
    let count = |outcome: Outcome| reports().filter(|report| report.outcome == outcome).count();
    let mut statuses: BTreeMap<String, usize> = BTreeMap::new();
    for status in reports().filter_map(visible_status) {
        *statuses.entry(status.as_u16().to_string()).or_default() += 1;
    }
    let released = || reports().filter_map(|report| report.times.released);
    let within = released().max().zip(released().min()).map(|(last, first)| last - first);
    json!({
        "copies": sent.len(),
        "accepted": count(Outcome::Accepted),
        "refused": count(Outcome::Refused),
        "unknown": count(Outcome::Unknown),
        "failed": count(Outcome::Failed),
        "not_sent": sent.iter().filter(|sent| sent.result.is_err()).count(),
        "statuses": statuses,
        "released_within": milliseconds(within),
    })
}

/// Returns the status, unless a fault rule withheld the receiver's answer.
fn visible_status(report: &DeliveryReport) -> Option<StatusCode> {
    report.status.filter(|_| report.fate != Fate::Withheld)
}

/// Returns an error object if a fault rule withheld the request or the answer.
fn withheld(report: &DeliveryReport) -> Option<Value> {
    let what = match report.outcome {
        _ if report.fate != Fate::Withheld => return None,
        Outcome::Failed => "a fault rule withheld the request, and nothing was sent",
        _ => "a fault rule withheld the receiver's response",
    };
    Some(json!({"what": "withheld", "reason": what}))
}

fn send_error(send_error: &SendError) -> Value {
    json!({"what": send_error.what, "reason": secrets::clean(&send_error.reason)})
}

fn body(report: &DeliveryReport) -> String {
    secrets::clean_start(&report.body, SHOWN)
}

/// Renders times in milliseconds since the call began to deliver.
fn times(times: &DeliveryTimes) -> Value {
    json!({
        "connected": milliseconds(times.connected),
        "released": milliseconds(times.released),
        "sent": milliseconds(times.sent),
        "first_byte": milliseconds(times.first_byte),
        "done": milliseconds(times.done),
    })
}

fn milliseconds(time: Option<Duration>) -> Value {
    time.map_or(Value::Null, |time| (time.as_micros() as f64 / 1_000.0).into())
}
