//! The drill's fault rules on the server. Runs that need the same rule share it, because removing a rule releases all that it holds.

use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::client::{ClientError, SuiteClient};

/// The installed rules, each with its id and the number of runs that use it.
#[derive(Debug, Default)]
pub(crate) struct InstalledRules(Mutex<Vec<(Value, String, usize)>>);

impl InstalledRules {
    /// Installs a rule unless it is there, and returns its id. It expires by itself, in case the drill is killed.
    pub(crate) async fn acquire(
        &self,
        client: &SuiteClient,
        rule: Value,
        life: Duration,
    ) -> Result<String, ClientError> {
        let mut rules = self.0.lock().await;
        if let Some((_, id, users)) = rules.iter_mut().find(|(known, ..)| *known == rule) {
            *users += 1;
            return Ok(id.clone());
        }
        let mut expiring = rule.clone();
        expiring["expires_in"] = format!("{}s", life.as_secs().max(1)).into();
        let (_, added) = client.json(Method::POST, "/_faults", Some(&json!([expiring]))).await?;
        let id = added["faults"][0]["id"].as_str().unwrap_or_default().to_owned();
        rules.push((rule, id.clone(), 1));
        Ok(id)
    }

    /// Removes a rule when its last user is done.
    pub(crate) async fn release(&self, client: &SuiteClient, id: &str) -> Result<(), ClientError> {
        let mut rules = self.0.lock().await;
        let Some(at) = rules.iter().position(|(_, known, _)| known == id) else {
            return Ok(());
        };
        rules[at].2 -= 1;
        if rules[at].2 == 0 {
            rules.remove(at);
            client.ask(Method::DELETE, &format!("/_faults/{id}"), None).await?;
        }
        Ok(())
    }
}
