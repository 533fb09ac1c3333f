//! A drill's session with the scripted model of a server.

use std::sync::Mutex;

use http::Method;
use hyper::body::Incoming;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ClientError, SuiteClient};

/// How the scripted model acts in the runs of a session. This is the body of `PUT /_model_sessions/{id}`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ModelSettings {
    /// Whether it calls a tool once more after the tool met a fault.
    pub(crate) retry: bool,
    /// The tools that it calls, in this order. Empty for all that are offered.
    pub(crate) tools: Vec<String>,
    /// Whether only the drilled program calls, so that a prompt without a run's number belongs to the newest run.
    pub(crate) exclusive: bool,
}

/// The arguments of a tool that the scripted model makes up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ToolArguments {
    #[default]
    Required,
    All,
}

impl ToolArguments {
    pub(crate) const NAMES: [&str; 2] = [Self::Required.name(), Self::All.name()];

    /// Returns its name in flags and in JSON.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Required => "required",
            Self::All => "all",
        }
    }

    pub(crate) fn other(self) -> Self {
        match self {
            Self::Required => Self::All,
            Self::All => Self::Required,
        }
    }
}

impl std::str::FromStr for ToolArguments {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = [Self::Required, Self::All].into_iter().find(|one| one.name() == text);
        found.ok_or_else(|| format!("must be {}", Self::NAMES.join(" or ")))
    }
}

/// An open session. The server forgets it when this is dropped or the process dies, because its connection then closes.
#[derive(Debug)]
pub(crate) struct ModelSession {
    client: SuiteClient,
    path: String,
    /// Whether the model follows the session also in prompts without a run's number.
    pub(crate) is_exclusive: bool,
    /// In a mutex only so that tasks can share the session.
    _connection: Mutex<Incoming>,
}

impl ModelSession {
    /// Opens a session. `is_private` says that nobody else can call the server. A scope of its own has the same effect.
    pub(crate) async fn open(
        client: &SuiteClient,
        is_private: bool,
        retry: bool,
        tools: &[String],
    ) -> Result<Self, ClientError> {
        let has_own_scope = client.scope.as_deref().is_some_and(|scope| scope != "default");
        let settings = ModelSettings {
            retry,
            tools: tools.to_vec(),
            exclusive: is_private || has_own_scope,
        };
        let path = format!("/_model_sessions/{:016x}", fastrand::u64(..));
        let connection = client.stream_with(Method::PUT, &path, Some(&json!(settings))).await?;
        Ok(Self {
            client: client.clone(),
            path,
            is_exclusive: settings.exclusive,
            _connection: Mutex::new(connection),
        })
    }

    /// Adds a run. In a baseline run, the model learns what each tool returns when nothing fails.
    /// Without `arguments`, the server's setting decides which ones the model makes up.
    pub(crate) async fn add_run(
        &self,
        run: &str,
        is_baseline: bool,
        arguments: Option<ToolArguments>,
    ) -> Result<(), ClientError> {
        let mut body = json!({"run": run, "baseline": is_baseline});
        // An older server rejects the field.
        if let Some(arguments) = arguments {
            body["arguments"] = json!(arguments);
        }
        self.update(body).await
    }

    /// Says that a call of a run is about to get a fault.
    pub(crate) async fn add_fault(&self, run: &str, attempt: u64) -> Result<(), ClientError> {
        self.update(json!({"run": run, "fault": attempt})).await
    }

    async fn update(&self, run: Value) -> Result<(), ClientError> {
        let path = format!("{}/runs", self.path);
        self.client.call(Method::POST, &path, Some(&run)).await.map(drop)
    }
}
