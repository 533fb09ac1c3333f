//! What a workflow expects to find in the mocks and in its Data Tables.
//!
//! `rows` decides which rows, emails and records a node should find. The other files turn those into objects of one service.

mod google;
mod records;
mod rows;
mod sheets;
mod tables;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value};

pub(crate) use self::rows::{Samples, conditions, lookup_expressions};
pub(crate) use self::tables::{Table, table_name, tables};
use super::values::with_run;
use crate::n8n::model::Node;

/// The fields of a row, an email or a record, as its node gives them.
type Row = Map<String, Value>;

/// A node with the values of its expressions, as far as they are known, and what it should find.
#[derive(Clone, Debug)]
pub(crate) struct NodeRows {
    pub(super) node: Node,
    pub(super) rows: Vec<Row>,
}

/// An object to put into a mock.
#[derive(Debug, PartialEq)]
pub(crate) struct Seed {
    provider: &'static str,
    resource: &'static str,
    id: String,
    pub(crate) fields: Value,
}

impl Seed {
    fn new(provider: &'static str, resource: &'static str, id: impl Into<String>, fields: Value) -> Self {
        Self {
            provider,
            resource,
            id: id.into(),
            fields,
        }
    }

    /// Returns whether a seed file has an object of this id.
    pub(crate) fn is_in(&self, file: &Value) -> bool {
        !file[self.provider][self.resource][&self.id].is_null()
    }

    /// Returns its path in the admin API, in the run with this number.
    pub(crate) fn path(&self, run_id: &str) -> String {
        let id = with_run(&self.id.as_str().into(), run_id);
        let id = utf8_percent_encode(id.as_str().unwrap_or_default(), NON_ALPHANUMERIC);
        format!("/_objects/{}/{}/{id}", self.provider, self.resource)
    }
}

/// Returns the objects for all these nodes.
pub(crate) fn objects(all: &[NodeRows]) -> Vec<Seed> {
    // Spreadsheets come behind files, because they also say what kind of file they are.
    let parts = [
        google::named(all),
        google::found(all),
        sheets::spreadsheets(all),
        records::records(all),
    ];
    let mut seeds = Vec::new();
    for seed in parts.into_iter().flatten() {
        if !seeds.contains(&seed) {
            seeds.push(seed);
        }
    }
    seeds
}
