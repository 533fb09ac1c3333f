//! The deliveries of a trigger's events: the wait for their results in the journal, and their table.

use std::collections::BTreeMap;
use std::time::Duration;

use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::cli::table::aligned;
use crate::client::{ClientError, SuiteClient};
use crate::terminal::printable;

/// The pause between two looks at the journal.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const WAITING: &str = "waiting";

/// An event of the trigger, with the deliveries that have begun.
#[derive(Debug, Deserialize)]
pub(super) struct SentEvent {
    id: String,
    r#type: String,
    endpoints: usize,
    /// The deliveries by their ids in the journal.
    #[serde(skip)]
    begun: BTreeMap<u64, Delivery>,
    /// The revision up to which the journal was read.
    #[serde(skip)]
    revision: u64,
}

/// One delivery of an event to an endpoint.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Delivery {
    event: String,
    event_type: String,
    /// None before the delivery has begun, as is its URL.
    attempt: Option<u64>,
    url: Option<String>,
    result: String,
    status: Option<u64>,
    text: String,
}

/// Waits until each copy of each event has had its first try, or the time is up.
pub(super) async fn wait_for_results(
    client: &SuiteClient,
    events: &mut [SentEvent],
    copies: usize,
    limit: Duration,
) -> Result<(), ClientError> {
    let begun = Instant::now();
    loop {
        for event in events.iter_mut().filter(|event| event.is_waiting(copies)) {
            event.read_journal(client).await?;
        }
        if begun.elapsed() >= limit || !events.iter().any(|event| event.is_waiting(copies)) {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl SentEvent {
    /// Lists the deliveries, with those that are still to begin.
    pub(super) fn deliveries(&self, copies: usize) -> Vec<Delivery> {
        let mut all: Vec<_> = self.begun.values().cloned().collect();
        all.resize(all.len().max(self.endpoints * copies), self.queued());
        all
    }

    pub(super) fn is_waiting(&self, copies: usize) -> bool {
        self.begun.len() < self.endpoints * copies || self.begun.values().any(|one| one.result == WAITING)
    }

    fn queued(&self) -> Delivery {
        Delivery {
            event: self.id.clone(),
            event_type: self.r#type.clone(),
            attempt: None,
            url: None,
            result: WAITING.to_owned(),
            status: None,
            text: "waiting for its turn".to_owned(),
        }
    }

    async fn read_journal(&mut self, client: &SuiteClient) -> Result<(), ClientError> {
        loop {
            let (id, since) = (&self.id, self.revision);
            let path = format!("/_events?provider=stripe-webhooks&key={id}&since={since}&body_bytes=0");
            let (_, page) = client.json(Method::GET, &path, None).await?;
            for entry in page["events"].as_array().into_iter().flatten() {
                self.note(entry);
            }
            self.revision = page["next"].as_u64().unwrap_or(since);
            if page["has_more"] != true {
                return Ok(());
            }
        }
    }

    fn note(&mut self, entry: &Value) {
        let Some(attempt) = entry["id"].as_u64() else { return };
        let field = |name: &str| entry["delivery"][name].as_str().map(str::to_owned);
        let delivery = Delivery {
            attempt: Some(attempt),
            url: field("url"),
            result: field("result").unwrap_or_default(),
            status: entry["answer"]["status"].as_u64(),
            text: field("text").unwrap_or_default(),
            ..self.queued()
        };
        self.begun.insert(attempt, delivery);
    }
}

/// Renders a row for each delivery. Copies with the same result share one.
pub(super) fn table(events: &[SentEvent], copies: usize) -> String {
    let mut rows = vec![["event", "id", "endpoint", "result"].map(str::to_owned).to_vec()];
    for event in events {
        let mut results: Vec<((Option<String>, String), usize)> = Vec::new();
        for Delivery { url, text, .. } in event.deliveries(copies) {
            let result = (url, text);
            match results.iter_mut().find(|(known, _)| *known == result) {
                Some((_, count)) => *count += 1,
                None => results.push((result, 1)),
            }
        }
        if results.is_empty() {
            results.push(((None, "no endpoint gets it".to_owned()), 1));
        }
        for ((url, text), count) in results {
            let text = if count > 1 {
                format!("{text} ({count} times)")
            } else {
                text
            };
            let cells = [&event.r#type, &event.id, url.as_deref().unwrap_or("-"), &text];
            rows.push(cells.iter().map(|cell| printable(cell).to_string()).collect());
        }
    }
    aligned(&rows, &[0, 1, 2, 3])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{SentEvent, table};

    #[test]
    fn copies_share_a_row_and_what_has_not_begun_is_waiting() {
        let event = |id, endpoints| json!({"id": id, "type": "invoice.paid", "endpoints": endpoints});
        let mut events: Vec<SentEvent> = serde_json::from_value(json!([event("evt_1", 1), event("evt_2", 0)])).unwrap();
        for (id, result, text) in [(1, "waiting", ""), (1, "failed", "a\u{1b}"), (2, "failed", "a\u{1b}")] {
            events[0].note(&json!({"id": id, "delivery": {"url": "http://shop/", "result": result, "text": text}}));
        }
        assert!(events[0].is_waiting(3) && !events[0].is_waiting(2) && !events[1].is_waiting(3));
        let table = table(&events, 3);
        let rows: Vec<_> = table.lines().skip(1).collect();
        assert!(rows[0].ends_with("(2 times)") && !table.contains('\u{1b}'), "{table}");
        assert!(rows[1].ends_with("waiting for its turn"), "{table}");
        assert!(rows[2].ends_with("no endpoint gets it"), "{table}");
    }
}
