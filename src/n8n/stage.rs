//! The state in which a run starts: the active copies of its workflows, its Data Tables and its seeded mocks.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use http::Method;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::N8nError;
use super::bundle::Bundle;
use super::claims::TABLE_PREFIX;
use super::copy::{Target, Variant, copy, primer};
use super::flow::{list, text};
use super::process::N8n;
use super::seeds::{Subject, Table, objects, tables};
use super::source::WorkflowSource;
use super::store::{keeps_history, uses_server, uses_static_data};
use super::values::with_run;
use crate::client::{ModelSession, SuiteClient};

/// How long an activated webhook may take until it listens.
const ACTIVATION: Duration = Duration::from_secs(30);

/// The active copies of a bundle's members.
#[derive(Clone, Debug, Default)]
pub(super) struct Copies {
    pub(super) key: String,
    pub(super) ids: Vec<String>,
}

/// Why copies are not active.
#[derive(Debug)]
pub(super) enum StageError {
    /// n8n does not accept the member at this position.
    Rejected(usize, String),
    Other(N8nError),
}

impl From<N8nError> for StageError {
    fn from(error: N8nError) -> Self {
        Self::Other(error)
    }
}

impl From<StageError> for N8nError {
    fn from(error: StageError) -> Self {
        match error {
            StageError::Rejected(_, why) => Self::N8n(why),
            StageError::Other(error) => error,
        }
    }
}

#[derive(Debug)]
pub(super) struct Stage {
    n8n: Arc<N8n>,
    suite: SuiteClient,
    /// Whether nobody else uses the suite, so that it can be reset and seeded.
    has_own_suite: bool,
    own_objects: Value,
    model_tools: Vec<String>,
    /// The session for the runs outside a drill, in which the model must make up the same arguments.
    model: Option<ModelSession>,
    /// The path of the project's Data Tables, once one is needed.
    tables_path: Option<String>,
    /// The tables that the drill has created, each with its id and columns.
    tables: BTreeMap<String, (String, Value)>,
    copies: Vec<(Variant, Copies)>,
}

impl Stage {
    pub(super) fn new(n8n: Arc<N8n>, suite: SuiteClient, source: &WorkflowSource) -> Self {
        Self {
            n8n,
            suite,
            has_own_suite: source.has_own_suite,
            own_objects: source.own_objects.clone(),
            model_tools: source.model_tools.clone(),
            model: None,
            tables_path: None,
            tables: BTreeMap::new(),
            copies: Vec::new(),
        }
    }

    /// Sets everything up for the run with these digits, and returns the copies to start.
    pub(super) async fn set(&mut self, bundle: &Bundle, variant: &Variant, digits: &str) -> Result<Copies, StageError> {
        if self.model.is_none() {
            let session = ModelSession::open(&self.suite, self.has_own_suite, false, &self.model_tools).await;
            self.model = Some(session.map_err(N8nError::from)?);
        }
        self.begin(digits).await?;
        let subjects = bundle.subjects();
        // The owner's database keeps the jobs of earlier runs, and without their claims a sweeper would do them again.
        let keeps_claims = bundle.nodes().any(uses_server);
        self.fill_tables(&tables(&subjects), keeps_claims, digits).await?;
        // Static data and the history of Remove Duplicates belong to a workflow, so a new copy has none.
        if bundle.nodes().any(|node| uses_static_data(node) || keeps_history(node)) {
            self.clear().await?;
        }
        if !self.copies.iter().any(|(known, _)| known == variant) {
            let copies = self.activate(bundle, variant).await?;
            self.copies.push((variant.clone(), copies));
        }
        if self.has_own_suite {
            self.suite
                .call(Method::POST, "/_reset", None)
                .await
                .map_err(N8nError::from)?;
            self.seed(&subjects, digits).await?;
        }
        let found = self.copies.iter().find(|(known, _)| known == variant);
        Ok(found.map(|(_, copies)| copies.clone()).unwrap_or_default())
    }

    /// Adds what the event of another run should find to the run that is under way.
    pub(super) async fn add_samples(&self, bundle: &Bundle, digits: &str) -> Result<(), N8nError> {
        self.begin(digits).await?;
        let subjects = bundle.subjects();
        for (name, table) in tables(&subjects) {
            if let Some((path, (id, _))) = self.tables_path.as_ref().zip(self.tables.get(&name)) {
                self.insert_rows(&format!("{path}/{id}"), &table.rows(), digits).await?;
            }
        }
        self.seed(&subjects, digits).await
    }

    async fn begin(&self, digits: &str) -> Result<(), N8nError> {
        self.n8n.control.begin(digits);
        if let Some(model) = &self.model {
            model.add_run(digits, false).await?;
        }
        Ok(())
    }

    async fn seed(&self, subjects: &[Subject], digits: &str) -> Result<(), N8nError> {
        let seeds = objects(subjects)
            .into_iter()
            .filter(|seed| !seed.is_in(&self.own_objects))
            .map(|seed| (seed.path(digits), with_run(&seed.fields, digits)));
        for (path, fields) in seeds {
            // If a mock rejects a seed, its node finds nothing and is reported as replaced.
            self.suite.ask(Method::PUT, &path, Some(&fields)).await?;
        }
        Ok(())
    }

    async fn insert_rows(&self, table: &str, rows: &[Value], digits: &str) -> Result<(), N8nError> {
        if !rows.is_empty() {
            let rows = json!({"data": with_run(&json!(rows), digits)});
            self.n8n.api.post(&format!("{table}/insert"), &rows).await?;
        }
        Ok(())
    }

    /// Deactivates all copies in n8n, also those of earlier drills.
    pub(super) async fn clear(&mut self) -> Result<(), N8nError> {
        self.copies.clear();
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

    async fn activate(&self, bundle: &Bundle, variant: &Variant) -> Result<Copies, StageError> {
        let key = format!("{:016x}", fastrand::u64(..));
        let tables = self
            .tables
            .iter()
            .map(|(name, (id, _))| (name.clone(), id.clone()))
            .collect();
        let body = |at: usize, ids: &[String]| {
            copy(
                bundle,
                at,
                variant,
                &Target {
                    control: &self.n8n.control,
                    key: &key,
                    ids,
                    tables: &tables,
                },
            )
        };
        let rejected = |at: usize| move |error: N8nError| StageError::Rejected(at, error.to_string());
        let mut saved = Vec::new();
        for (at, member) in bundle.members.iter().enumerate() {
            let primer = primer(member, at, &key).filter(|_| *variant == Variant::Aligned);
            let first = primer.clone().unwrap_or_else(|| body(at, &[]));
            let created = self
                .n8n
                .api
                .call(Method::POST, "/rest/workflows", Some(&first))
                .await
                .map_err(rejected(at))?;
            if primer.is_some() {
                let path = Target::primer_path(&key, at);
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
            let is_started = bundle.entries.iter().any(|entry| entry.member == at);
            if is_started || !self.is_first_generation() {
                self.publish(&workflow).await.map_err(rejected(at))?;
            }
        }
        let copies = Copies { key, ids };
        self.wait_for_all(bundle, &copies).await?;
        Ok(copies)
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
    pub(super) async fn wait_for_all(&self, bundle: &Bundle, copies: &Copies) -> Result<(), N8nError> {
        for entry in 0..bundle.entries.len() {
            self.wait_for(&Target::path(&copies.key, entry)).await?;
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

    /// Leaves exactly these tables, with their first rows. One that the workflow creates is left to it.
    async fn fill_tables(
        &mut self,
        wanted: &BTreeMap<String, Table>,
        keeps_claims: bool,
        digits: &str,
    ) -> Result<(), N8nError> {
        if wanted.is_empty() {
            return Ok(());
        }
        let api = &self.n8n.api;
        let path = match &self.tables_path {
            Some(path) => path.clone(),
            None => format!(
                "/rest/projects/{}/data-tables",
                text(&api.call(Method::GET, "/rest/projects/personal", None).await?["id"])
            ),
        };
        self.tables_path = Some(path.clone());
        self.tables
            .retain(|name, (_, columns)| wanted.get(name).is_some_and(|table| table.columns() == *columns));
        let filter =
            json!({"type": "and", "filters": [{"columnName": "id", "condition": "gt", "value": 0}]}).to_string();
        let filter = utf8_percent_encode(&filter, NON_ALPHANUMERIC);
        let existing = api.call(Method::GET, &format!("{path}?take=250"), None).await?;
        let mut ids = BTreeMap::new();
        for (name, id) in list(&existing["data"]).map(|table| (text(&table["name"]), text(&table["id"]))) {
            if keeps_claims && name.starts_with(TABLE_PREFIX) && wanted.contains_key(&name) {
                continue;
            }
            // One that the workflow has created stays, as in production.
            let is_own = !self.copies.is_empty() && wanted.get(&name).is_some_and(|table| table.is_own);
            if is_own || self.tables.contains_key(&name) {
                api.call(Method::DELETE, &format!("{path}/{id}/rows?filter={filter}"), None)
                    .await?;
                ids.insert(name, id);
            } else {
                api.call(Method::DELETE, &format!("{path}/{id}"), None).await?;
            }
        }
        for (name, table) in wanted {
            let rows = table.rows();
            if !ids.contains_key(name) && (!table.is_own || !rows.is_empty()) {
                let created = api
                    .call(
                        Method::POST,
                        &path,
                        Some(&json!({"name": name, "columns": table.columns()})),
                    )
                    .await?;
                ids.insert(name.clone(), text(&created["id"]));
                self.tables
                    .insert(name.clone(), (text(&created["id"]), table.columns()));
                self.copies.clear();
            }
            if let Some(id) = ids.get(name) {
                self.insert_rows(&format!("{path}/{id}"), &rows, digits).await?;
            }
        }
        Ok(())
    }
}
