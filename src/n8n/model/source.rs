//! A workflow file as the user has given it, with its event and its credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use super::file;
use super::graph::Graph;
use crate::input;
use crate::n8n::N8nError;

/// What stands for `{run}` where JSON needs a number.
pub(crate) const RUN_NUMBER: &str = "730194726";
/// How the names of n8n's own settings begin.
const N8N_SETTINGS: [&str; 10] = [
    "N8N_",
    "DB_",
    "NODE",
    "EXECUTIONS_",
    "WEBHOOK_",
    "GENERIC_",
    "QUEUE_",
    "CREDENTIALS_",
    "PATH",
    "HOME",
];

/// The host of the URLs that are made up for `$env`.
pub(crate) const VARIABLE_HOST: &str = "env.example.com";

/// A value that the user gives for `$env`.
#[derive(Clone, Debug)]
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) value: String,
}

impl std::str::FromStr for Variable {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        match text.split_once('=').filter(|(name, _)| is_name(name)) {
            None => Err("write NAME=VALUE, with letters, digits and _ in the name"),
            Some((name, _)) if is_setting(name) => {
                Err("that variable sets up n8n or its connections; name one that only the workflow reads")
            }
            Some((name, value)) => Ok(Self {
                name: name.to_owned(),
                value: value.to_owned(),
            }),
        }
    }
}

/// Returns whether n8n itself reads a variable. Another value could keep it from starting, or lead its calls past ackdrop.
fn is_setting(name: &str) -> bool {
    N8N_SETTINGS.iter().any(|start| name.starts_with(start)) || name.to_ascii_uppercase().ends_with("_PROXY")
}

/// A workflow file and what its owner says about it.
#[derive(Clone, Debug)]
pub struct WorkflowSource {
    /// What messages call the file.
    pub(crate) name: String,
    pub(crate) graph: Graph,
    /// The headers of the event, for a webhook.
    pub(crate) headers: Vec<(String, String)>,
    /// The objects of the user's seed file, which no sample replaces.
    pub(crate) own_objects: Value,
    /// The tools that the scripted model calls, or none for all.
    pub(crate) model_tools: Vec<String>,
    /// The event for its trigger, as JSON with `{run}`. Without one, it is made from what the workflow reads.
    pub event: Option<Value>,
    /// The owner's credentials, as `n8n export:credentials --decrypted` writes them.
    pub credentials: Vec<Value>,
    /// Whether the workflow may be changed so that it reaches its writes.
    pub mends: bool,
    /// The time limit of a run.
    pub timeout: Duration,
    /// Whether nobody else uses the server, so that what the workflow expects to find can be put there.
    pub has_own_suite: bool,
}

impl WorkflowSource {
    /// Reads a workflow file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or is no workflow.
    pub fn read(file: &Path) -> Result<Self, N8nError> {
        let text = input::read_file(file, input::LARGEST_MIB).map_err(|error| N8nError::File(error.to_string()))?;
        let name = input::name(file);
        let graph = file::read(&text).map_err(|why| N8nError::File(format!("{name}: {why}")))?;
        Ok(Self::new(name, graph))
    }

    pub(crate) fn new(name: String, graph: Graph) -> Self {
        Self {
            graph,
            name,
            headers: Vec::new(),
            own_objects: Value::Null,
            model_tools: Vec::new(),
            event: None,
            credentials: Vec::new(),
            mends: true,
            timeout: Duration::from_secs(120),
            has_own_suite: false,
        }
    }

    /// Returns the variables that n8n must have for this workflow. What the owner's credentials name is taken from the environment, and what
    /// only the workflow names is made up.
    #[must_use]
    pub fn variables(&self) -> BTreeMap<String, String> {
        let mut variables = BTreeMap::new();
        for name in variable_names(&json!(self.graph.nodes)) {
            if !is_setting(&name) {
                let is_url = ["URL", "HOST", "BASE", "ENDPOINT"]
                    .iter()
                    .any(|word| name.contains(word));
                let value = is_url.then(|| format!("https://{VARIABLE_HOST}"));
                variables.insert(name, value.unwrap_or_else(|| "fake".to_owned()));
            }
        }
        for name in variable_names(&json!(self.credentials)) {
            if let Ok(value) = std::env::var(&name) {
                variables.insert(name, value);
            }
        }
        variables
    }
}

/// Returns the names that expressions read from `$env`.
fn variable_names(value: &Value) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for rest in value.to_string().split("$env").skip(1) {
        let rest = rest.trim_start_matches(['.', '[', '"', '\'', '\\']).chars();
        names.insert(rest.take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect());
    }
    names.remove("");
    names
}

/// Reads an event. `{run}` may also stand outside of quotes, as a number or a part of one.
pub(crate) fn parse_event(json: &str) -> Result<Value, N8nError> {
    let event = serde_json::from_str(json).or_else(|_| serde_json::from_str(&json.replace("{run}", RUN_NUMBER)));
    event.map_err(|error| N8nError::File(format!("the event of a workflow file must be JSON: {error}")))
}
