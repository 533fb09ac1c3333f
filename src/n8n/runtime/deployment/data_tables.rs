//! The Data Tables with which a run starts.

use std::collections::BTreeMap;

use http::Method;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::Deployment;
use crate::n8n::N8nError;
use crate::n8n::model::{TABLE_PREFIX, list, text};
use crate::n8n::prepare::{Table, with_run};

impl Deployment {
    pub(super) async fn insert_rows(&self, table: &str, rows: &[Value], run_id: &str) -> Result<(), N8nError> {
        if !rows.is_empty() {
            let rows = json!({"data": with_run(&json!(rows), run_id)});
            self.n8n.api.post(&format!("{table}/insert"), &rows).await?;
        }
        Ok(())
    }

    pub(super) async fn delete_rows(&self, table: &str) -> Result<(), N8nError> {
        let all = json!({"type": "and", "filters": [{"columnName": "id", "condition": "gt", "value": 0}]}).to_string();
        let path = format!("{table}/rows?filter={}", utf8_percent_encode(&all, NON_ALPHANUMERIC));
        self.n8n.api.call(Method::DELETE, &path, None).await.map(drop)
    }

    /// Leaves exactly these tables, with their first rows. One that the workflow creates is left to it.
    pub(super) async fn fill_tables(
        &mut self,
        wanted: &BTreeMap<String, Table>,
        keeps_claims: bool,
        run_id: &str,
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
        let existing = api.call(Method::GET, &format!("{path}?take=250"), None).await?;
        let mut ids = BTreeMap::new();
        for (name, id) in list(&existing["data"]).map(|table| (text(&table["name"]), text(&table["id"]))) {
            if keeps_claims && name.starts_with(TABLE_PREFIX) && wanted.contains_key(&name) {
                continue;
            }
            // One that the workflow has created stays, as in production.
            let is_own = !self.active.is_empty() && wanted.get(&name).is_some_and(|table| table.is_own);
            // The drill of another workflow may have replaced it with one of the same name.
            if self.tables.get(&name).is_some_and(|(known, _)| *known != id) {
                self.tables.remove(&name);
            }
            if is_own || self.tables.contains_key(&name) {
                self.delete_rows(&format!("{path}/{id}")).await?;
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
                self.active.clear();
            }
            if let Some(id) = ids.get(name) {
                self.insert_rows(&format!("{path}/{id}"), &rows, run_id).await?;
            }
        }
        Ok(())
    }
}
