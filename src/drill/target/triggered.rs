//! An event that a mock makes for each run, together with the objects that the event is about.

use std::collections::HashMap;
use std::sync::OnceLock;

use http::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::{Job, Syntax};
use crate::client::SuiteClient;
use crate::drill::wording::distinct;

/// The call of the admin API that makes the event, and the events so far.
#[derive(Debug)]
pub(crate) struct TriggeredEvent {
    client: SuiteClient,
    path: &'static str,
    /// The body of that call, as JSON in which `{run}` is still to be replaced.
    fields: String,
    /// The flag that asks for this event, to repeat the drill.
    pub(super) flag: String,
    /// The types of the events that the mock has made beside it.
    other_types: OnceLock<Vec<String>>,
    by_run: Mutex<HashMap<String, String>>,
}

impl TriggeredEvent {
    pub(crate) fn new(client: SuiteClient, path: &'static str, fields: &Value, flag: String) -> Self {
        Self {
            client,
            path,
            fields: fields.to_string(),
            flag,
            other_types: OnceLock::new(),
            by_run: Mutex::default(),
        }
    }

    pub(super) fn other_types(&self) -> &[String] {
        self.other_types.get().map_or(&[], Vec::as_slice)
    }

    /// Returns a second Event with the content of a job's.
    pub(super) async fn second(&self, job: &Job) -> Result<String, String> {
        second_event(&self.client, &self.body(job).await?).await
    }

    /// Returns the event of a run. Each delivery of that run gets the same one.
    pub(super) async fn body(&self, job: &Job) -> Result<String, String> {
        let run_id = &job.id;
        let mut by_run = self.by_run.lock().await;
        if let Some(known) = by_run.get(run_id) {
            return Ok(known.clone());
        }
        let fields = serde_json::from_str(&job.fill(&self.fields, Syntax::Json)?);
        let mut fields: Value = fields.map_err(|error| error.to_string())?;
        fields["run"] = run_id.parse::<u64>().ok().into();
        fields["deliver"] = false.into();
        let result = self.client.json(Method::POST, self.path, Some(&fields)).await;
        let (_, result) = result.map_err(|error| error.to_string())?;
        let types = result["events"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|event| &event["type"]);
        let others = types
            .filter(|kind| **kind != result["event"]["type"])
            .filter_map(Value::as_str);
        self.other_types.get_or_init(|| distinct(others.map(str::to_owned)));
        let body = format!("{:#}", result["event"]);
        by_run.insert(run_id.to_owned(), body.clone());
        Ok(body)
    }
}

/// Lets the mock store a second Event with the content of this one, so that a handler can look it up, and returns it.
pub(super) async fn second_event(client: &SuiteClient, body: &str) -> Result<String, String> {
    let mut event: Value = serde_json::from_str(body).map_err(|error| error.to_string())?;
    let path = format!("/_stripe/events/{}/copy", event["id"].as_str().unwrap_or_default());
    let (_, mut copy) = client
        .json(Method::POST, &path, None)
        .await
        .map_err(|error| error.to_string())?;
    event["id"] = copy["id"].take();
    Ok(format!("{event:#}"))
}

/// Turns an event into one that no payment handler acts on.
pub(super) fn unrelated_event(mut event: Value, job: &Job) -> Value {
    let product = json!({"id": format!("prod_Unrelated{}", job.id), "object": "product", "name": "Unrelated", "active": false, "metadata": {}});
    event["id"] = format!("evt_Unrelated{}", job.id).into();
    (event["type"], event["data"]) = ("product.created".into(), json!({"object": product}));
    event
}
