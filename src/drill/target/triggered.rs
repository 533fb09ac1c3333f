//! An event that a mock makes for each run, together with the objects that the event is about.

use std::collections::HashMap;

use http::Method;
use serde_json::Value;
use tokio::sync::Mutex;

use super::{Job, Syntax};
use crate::client::SuiteClient;

/// The call of the admin API that makes the event, and the events so far.
#[derive(Debug)]
pub(crate) struct TriggeredEvent {
    client: SuiteClient,
    path: &'static str,
    /// The body of that call, as JSON in which `{run}` is still to be replaced.
    fields: String,
    /// The flag that asks for this event, to repeat the drill.
    pub(super) flag: String,
    /// What turns an event into one that no job is about, with `{run}` in its id.
    unrelated: Value,
    by_run: Mutex<HashMap<String, String>>,
}

impl TriggeredEvent {
    pub(crate) fn new(client: SuiteClient, path: &'static str, fields: &Value, flag: String, unrelated: Value) -> Self {
        Self {
            client,
            path,
            fields: fields.to_string(),
            flag,
            unrelated,
            by_run: Mutex::default(),
        }
    }

    /// Returns an event that is like that of a job, and about something else.
    pub(super) async fn unrelated(&self, job: &Job) -> Option<Value> {
        let mut event: Value = serde_json::from_str(&self.body(job).await.ok()?).ok()?;
        let fields = job.fill(&self.unrelated.to_string(), Syntax::Json).ok()?;
        let fields: serde_json::Map<_, _> = serde_json::from_str(&fields).ok()?;
        event.as_object_mut()?.extend(fields);
        Some(event)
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
        let body = format!("{:#}", result["event"]);
        by_run.insert(run_id.to_owned(), body.clone());
        Ok(body)
    }
}
