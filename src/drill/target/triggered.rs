//! An event that a mock makes for each run, together with the objects that the event is about.

use std::collections::HashMap;

use http::Method;
use serde_json::Value;
use tokio::sync::Mutex;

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
    by_run: Mutex<HashMap<String, String>>,
}

impl TriggeredEvent {
    pub(crate) fn new(client: SuiteClient, path: &'static str, fields: &Value, flag: String) -> Self {
        Self {
            client,
            path,
            fields: fields.to_string(),
            flag,
            by_run: Mutex::default(),
        }
    }

    /// Returns the event of a run. Each delivery of that run gets the same one.
    pub(super) async fn body(&self, run_id: &str) -> Result<String, String> {
        let mut by_run = self.by_run.lock().await;
        if let Some(known) = by_run.get(run_id) {
            return Ok(known.clone());
        }
        let fields = serde_json::from_str(&self.fields.replace("{run}", run_id));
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
