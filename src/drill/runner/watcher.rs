//! Takes snapshots of the application's data: its database, and the output of `--state`.

use http::Method;
use serde_json::Value;

use crate::database::{Database, Row, TableChange};
use crate::drill::error::DrillError;
use crate::drill::observed::STATE_TABLE;
use crate::drill::options::DrillOptions;
use crate::drill::target::Job;
use crate::drill::wording::shortened;
use crate::ledger::secrets;

#[derive(Debug)]
pub(super) struct Watcher {
    database: Option<Database>,
    /// What the command of `--state` printed last.
    state: Option<Row>,
}

impl Watcher {
    /// Reads nothing yet.
    pub(super) async fn open(options: &DrillOptions) -> Result<Self, DrillError> {
        let url = options.spec.database_url().map_err(DrillError::Workflow)?;
        if let Some(server) = url.as_ref().and_then(|url| url.server()) {
            refuse_relay(options, &server.host, server.port).await?;
        }
        let database = url.map(|url| Database::new(url, options.spec.watch.clone()));
        Ok(Self { database, state: None })
    }

    /// Returns the names of the tables that are read, and the values of `--watch` as the database spells them.
    pub(super) fn tables(&self) -> (Vec<String>, Vec<String>) {
        let tables = self.database.iter().flat_map(Database::tables).cloned();
        let state = self.state.as_ref().map(|_| STATE_TABLE.to_owned());
        let named = self.database.as_ref().map(|database| database.named.clone());
        (tables.chain(state).collect(), named.unwrap_or_default())
    }

    /// Takes a snapshot, and if wanted returns how it differs from the last one.
    pub(super) async fn read(
        &mut self,
        options: &DrillOptions,
        job: &Job,
        wants_changes: bool,
    ) -> Result<Vec<TableChange>, DrillError> {
        let mut changes = Vec::new();
        if let Some(database) = &mut self.database {
            let read = tokio::time::timeout(options.spec.timeout, Box::pin(database.read(wants_changes)));
            let read = options
                .stop
                .run_until_cancelled(read)
                .await
                .ok_or(DrillError::Stopped)?;
            let read =
                read.unwrap_or_else(|_| Err("a snapshot took longer than --timeout; limit it with --watch".to_owned()));
            changes = read.map_err(|why| DrillError::Workflow(format!("--database: {why}")))?;
        }
        if let Some(command) = &options.spec.state {
            let state = state_row(&options.output_of("--state", command, job).await?)?;
            let earlier = self.state.replace(state.clone()).unwrap_or_default();
            changes.extend((wants_changes && earlier != state).then(|| TableChange {
                table: STATE_TABLE.to_owned(),
                removed: vec![earlier],
                added: vec![state],
                ..TableChange::default()
            }));
        }
        Ok(changes)
    }
}

/// Reads the output of `--state`. No output is no value, as a store prints it for a missing key.
fn state_row(output: &str) -> Result<Row, DrillError> {
    let text = output.trim_start_matches('\u{feff}').trim();
    match serde_json::from_str(text) {
        _ if text.is_empty() => Ok(Row::new()),
        Ok(Value::Null) => Ok(Row::new()),
        Ok(Value::String(text)) => Ok([(String::new(), text)].into()),
        Ok(_) => Ok([(String::new(), text.to_owned())].into()),
        Err(error) => Err(DrillError::Workflow(format!(
            "--state must print JSON or a number, but printed `{}`: {error}",
            shortened(&secrets::clean(text).replace('\n', " "), 60)
        ))),
    }
}

/// Fails for the address of a relay. The drill's own reads would meet its faults there, and count as the application's.
async fn refuse_relay(options: &DrillOptions, host: &str, port: u16) -> Result<(), DrillError> {
    let (_, list) = options.client.json(Method::GET, "/_relays", None).await?;
    let is_server =
        matches!(host, "" | "localhost" | "127.0.0.1" | "::1") || options.client.url.contains(&format!("//{host}:"));
    let mut relays = list["relays"].as_array().into_iter().flatten();
    let relay = relays.find(|relay| {
        relay["address"]
            .as_str()
            .is_some_and(|own| own.ends_with(&format!(":{port}")))
    });
    match relay.filter(|_| is_server) {
        Some(relay) => Err(DrillError::Workflow(format!(
            "--database has the address of the relay {}. Give it that of the database behind, {}",
            relay["name"], relay["upstream"]
        ))),
        None => Ok(()),
    }
}
