//! The state in which a run starts: the active copies of its workflows, its Data Tables and its seeded mocks.

mod data_tables;

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::process::N8n;
use crate::client::{ModelSession, SuiteClient};
use crate::n8n::N8nError;
use crate::n8n::analysis::{keeps_history, uses_server, uses_static_data};
use crate::n8n::model::{WorkflowSource, text};
use crate::n8n::prepare::{
    Bundle, Links, NodeRows, Variant, deployed, objects, primer, primer_path, tables, trigger_path, with_run,
};

/// How long an activated webhook may take until it listens.
const ACTIVATION: Duration = Duration::from_secs(30);

/// The working copies of a bundle, as they are active in n8n.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveCopies {
    pub(crate) key: String,
    pub(crate) ids: Vec<String>,
}

/// Why copies are not active.
#[derive(Debug)]
pub(crate) enum DeployError {
    /// n8n does not accept the working copy at this position.
    Rejected(usize, String),
    Other(N8nError),
}

impl From<N8nError> for DeployError {
    fn from(error: N8nError) -> Self {
        Self::Other(error)
    }
}

impl From<DeployError> for N8nError {
    fn from(error: DeployError) -> Self {
        match error {
            DeployError::Rejected(_, why) => Self::N8n(why),
            DeployError::Other(error) => error,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Deployment {
    n8n: Arc<N8n>,
    server: SuiteClient,
    /// Whether nobody else uses the server, so that it can be reset and seeded.
    has_own_server: bool,
    own_objects: Value,
    model_tools: Vec<String>,
    /// The session for the runs outside a drill, in which the model must make up the same arguments.
    model: Option<ModelSession>,
    /// The path of the project's Data Tables, once one is needed.
    tables_path: Option<String>,
    /// The tables that the drill has created, each with its id and columns.
    tables: BTreeMap<String, (String, Value)>,
    active: Vec<(Variant, ActiveCopies)>,
}

impl Deployment {
    pub(crate) fn new(n8n: Arc<N8n>, server: SuiteClient, source: &WorkflowSource) -> Self {
        Self {
            n8n,
            server,
            has_own_server: source.has_own_suite,
            own_objects: source.own_objects.clone(),
            model_tools: source.model_tools.clone(),
            model: None,
            tables_path: None,
            tables: BTreeMap::new(),
            active: Vec::new(),
        }
    }

    /// Sets everything up for the run with this number, and returns the copies to start.
    pub(crate) async fn set_up(
        &mut self,
        bundle: &Bundle,
        variant: &Variant,
        run_id: &str,
    ) -> Result<ActiveCopies, DeployError> {
        if self.model.is_none() {
            let session = ModelSession::open(&self.server, self.has_own_server, false, &self.model_tools).await;
            self.model = Some(session.map_err(N8nError::from)?);
        }
        self.begin(run_id).await?;
        let node_rows = bundle.node_rows();
        // The owner's database keeps the jobs of earlier runs, and without their claims a sweeper would do them again.
        let keeps_claims = bundle.nodes().any(uses_server);
        self.fill_tables(&tables(&node_rows), keeps_claims, run_id).await?;
        // Static data and the history of Remove Duplicates belong to a workflow, so a new copy has none.
        if bundle.nodes().any(|node| uses_static_data(node) || keeps_history(node)) {
            self.clear().await?;
        }
        if !self.active.iter().any(|(known, _)| known == variant) {
            let active = self.activate(bundle, variant).await?;
            self.active.push((variant.clone(), active));
        }
        if self.has_own_server {
            self.server
                .call(Method::POST, "/_reset", None)
                .await
                .map_err(N8nError::from)?;
            self.seed(&node_rows, run_id).await?;
        }
        let found = self.active.iter().find(|(known, _)| known == variant);
        Ok(found.map(|(_, active)| active.clone()).unwrap_or_default())
    }

    /// Adds what the event of another run should find to the run that is under way.
    pub(crate) async fn add_samples(&self, bundle: &Bundle, run_id: &str) -> Result<(), N8nError> {
        self.begin(run_id).await?;
        let node_rows = bundle.node_rows();
        for (name, table) in tables(&node_rows) {
            if let Some((path, (id, _))) = self.tables_path.as_ref().zip(self.tables.get(&name)) {
                self.insert_rows(&format!("{path}/{id}"), &table.rows(), run_id).await?;
            }
        }
        self.seed(&node_rows, run_id).await
    }

    /// Stores these rows in the run that is under way. They replace those of a sheet or a Data Table, and records with the same ids.
    pub(crate) async fn replace_rows(&self, node_rows: &[NodeRows], run_id: &str) -> Result<(), N8nError> {
        for (name, table) in tables(node_rows) {
            let rows = table.rows();
            if let Some((path, (id, _))) = self.tables_path.as_ref().zip(self.tables.get(&name))
                && !rows.is_empty()
            {
                let table = format!("{path}/{id}");
                self.delete_rows(&table).await?;
                self.insert_rows(&table, &rows, run_id).await?;
            }
        }
        self.seed(node_rows, run_id).await
    }

    async fn begin(&self, run_id: &str) -> Result<(), N8nError> {
        self.n8n.control.begin(run_id);
        if let Some(model) = &self.model {
            model.add_run(run_id, false, None).await?;
        }
        Ok(())
    }

    async fn seed(&self, node_rows: &[NodeRows], run_id: &str) -> Result<(), N8nError> {
        let seeds = objects(node_rows)
            .into_iter()
            .filter(|seed| !seed.is_in(&self.own_objects))
            .map(|seed| (seed.path(run_id), with_run(&seed.fields, run_id)));
        for (path, fields) in seeds {
            // If a mock rejects a seed, its node finds nothing and is reported as replaced.
            self.server.ask(Method::PUT, &path, Some(&fields)).await?;
        }
        Ok(())
    }

    /// Deactivates all copies in n8n, also those of earlier drills.
    pub(crate) async fn clear(&mut self) -> Result<(), N8nError> {
        self.active.clear();
        let active = std::mem::take(&mut *self.n8n.active.lock().unwrap_or_else(PoisonError::into_inner));
        for id in active {
            self.n8n
                .api
                .status(
                    Method::POST,
                    &format!("/rest/workflows/{id}/deactivate"),
                    Some(&json!({})),
                )
                .await?;
        }
        Ok(())
    }

    async fn activate(&self, bundle: &Bundle, variant: &Variant) -> Result<ActiveCopies, DeployError> {
        let key = format!("{:016x}", fastrand::u64(..));
        let tables = self
            .tables
            .iter()
            .map(|(name, (id, _))| (name.clone(), id.clone()))
            .collect();
        let body = |at: usize, ids: &[String]| {
            let links = Links {
                control: self.n8n.control.urls,
                key: &key,
                ids,
                tables: &tables,
            };
            deployed(bundle, at, variant, &links)
        };
        let rejected = |at: usize| move |error: N8nError| DeployError::Rejected(at, error.to_string());
        let mut saved = Vec::new();
        for (at, copy) in bundle.copies.iter().enumerate() {
            let primer = primer(copy, at, &key).filter(|_| *variant == Variant::Aligned);
            let first = primer.clone().unwrap_or_else(|| body(at, &[]));
            let created = self
                .n8n
                .api
                .call(Method::POST, "/rest/workflows", Some(&first))
                .await
                .map_err(rejected(at))?;
            if primer.is_some() {
                let path = primer_path(&key, at);
                self.publish(&created).await?;
                self.wait_for(&path).await?;
                self.n8n
                    .api
                    .status(Method::POST, &format!("/webhook/{path}"), Some(&json!({})))
                    .await?;
            }
            saved.push((created, first));
        }
        let ids: Vec<String> = saved.iter().map(|(created, _)| text(&created["id"])).collect();
        for (at, (mut workflow, first)) in saved.into_iter().enumerate().rev() {
            let mut whole = body(at, &ids);
            if whole != first {
                whole["versionId"] = workflow["versionId"].clone();
                let path = format!("/rest/workflows/{}", ids[at]);
                workflow = self
                    .n8n
                    .api
                    .call(Method::PATCH, &path, Some(&whole))
                    .await
                    .map_err(rejected(at))?;
            }
            let is_started = bundle.triggers.iter().any(|started| started.copy == at);
            if is_started || !self.is_first_generation() {
                self.publish(&workflow).await.map_err(rejected(at))?;
            }
        }
        let active = ActiveCopies { key, ids };
        self.wait_for_all(bundle, &active).await?;
        Ok(active)
    }

    /// Returns whether this is an n8n 1, which activates by an update, and runs a called workflow without that.
    fn is_first_generation(&self) -> bool {
        self.n8n.version.starts_with("1.")
    }

    async fn publish(&self, workflow: &Value) -> Result<(), N8nError> {
        let (id, version) = (text(&workflow["id"]), &workflow["versionId"]);
        let (method, path, body) = match self.is_first_generation() {
            true => (
                Method::PATCH,
                format!("/rest/workflows/{id}"),
                json!({"active": true, "versionId": version}),
            ),
            false => (
                Method::POST,
                format!("/rest/workflows/{id}/activate"),
                json!({"versionId": version}),
            ),
        };
        self.n8n.api.call(method, &path, Some(&body)).await?;
        self.n8n.active.lock().unwrap_or_else(PoisonError::into_inner).push(id);
        Ok(())
    }

    /// Waits until the webhooks of these copies listen.
    pub(crate) async fn wait_for_all(&self, bundle: &Bundle, active: &ActiveCopies) -> Result<(), N8nError> {
        for trigger in 0..bundle.triggers.len() {
            self.wait_for(&trigger_path(&active.key, trigger)).await?;
        }
        Ok(())
    }

    async fn wait_for(&self, path: &str) -> Result<(), N8nError> {
        let limit = Instant::now() + ACTIVATION;
        while !self.n8n.api.listens(path).await {
            if Instant::now() > limit {
                return Err(N8nError::N8n(
                    "n8n has activated the workflow, but does not start it".to_owned(),
                ));
            }
            sleep(Duration::from_millis(25)).await;
        }
        Ok(())
    }
}
