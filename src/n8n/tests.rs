//! Tests on whole workflow files that start no n8n. They use a recorded excerpt of its catalog.

mod node_table;
mod replay;
mod snapshots;

use std::path::PathBuf;
use std::sync::LazyLock;

use serde_json::Value;

pub(crate) use self::node_table::added_row;
use super::analysis::WorkflowSet;
use super::model::{Catalog, GivenWorkflow};
use crate::drill::tests::replay::{read_recording, repository};

static CATALOG: LazyLock<Catalog> = LazyLock::new(|| {
    let recorded: Value = read_recording("catalog");
    let [nodes, credentials] = ["nodes", "credentials"].map(|part| recorded[part].to_string());
    Catalog::parse(nodes.as_bytes(), credentials.as_bytes()).unwrap()
});

/// Reads files as a drill does that has its own server and the credentials of the test databases.
fn workflow_set(files: &[PathBuf], catalog: &Catalog) -> WorkflowSet {
    let credentials = std::fs::read(repository("tests/n8n/verdicts/credentials.json")).unwrap();
    let mut given = Vec::new();
    for file in files {
        let name = file.file_name().unwrap().to_str().unwrap();
        given.extend(GivenWorkflow::read(name, name, &std::fs::read_to_string(file).unwrap()).unwrap_or_default());
    }
    for GivenWorkflow { source, .. } in &mut given {
        source.credentials = serde_json::from_slice(&credentials).unwrap();
        source.has_own_suite = true;
    }
    WorkflowSet::new(given, catalog, super::USUAL_VERSION)
}

pub(crate) fn workflows_of(file: &Value) -> WorkflowSet {
    let given = GivenWorkflow::read("test.json", "test.json", &file.to_string()).unwrap_or_default();
    WorkflowSet::new(given, &CATALOG, super::USUAL_VERSION)
}

/// Stands for a text that is too long for a snapshot.
fn digest(text: &str) -> String {
    format!("{:032x}", twox_hash::XxHash3_128::oneshot(text.as_bytes()))[..12].to_owned()
}
