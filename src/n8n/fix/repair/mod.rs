//! Patches the owner's workflow so that the writes which a drill saw twice happen once. Nothing here runs n8n.
//!
//! `planner` chooses the repair for each write, and `assembly` puts them into the file. `dependence` and `lists` say where a claim would
//! do harm. `event_id` finds what names an event among its `id_fields`, unless there is a `given_id`. `in_place` adds a key or an
//! upsert.
//!
//! `claim` puts nodes beside a write and collapses them into `groups`. Their `calls` check the write's `values` and store its
//! `read_fields`, and the webhook gets its `response`. `logic` adds what they share: the `scripts`, and the nodes of `tables` for one
//! `table_name`. `tools` moves the write of a model's tool to where it can have a claim, after `old_http_tool` has translated n8n's first
//! kind. All edit the file through `canvas`, `parameters` and `expressions`.

mod assembly;
mod calls;
mod canvas;
mod claim;
mod dependence;
mod event_id;
mod expressions;
mod given_id;
mod groups;
mod id_fields;
mod in_place;
mod lists;
mod logic;
mod old_http_tool;
mod parameters;
mod planner;
mod read_fields;
mod response;
mod scripts;
mod table_name;
mod tables;
#[cfg(test)]
mod tests;
mod tools;
mod values;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

pub(crate) use self::event_id::{UnclearId, Unnamed};
pub(crate) use self::given_id::GivenId;
pub(crate) use self::logic::SweepInterval;
pub(crate) use self::table_name::TableName;
pub(crate) use self::tables::{ClaimTable, Store};
use crate::n8n::drill::Site;

/// What the drills of a workflow have found so far.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    pub(crate) repeated: Vec<RepeatedWrite>,
    /// The nodes that get a claim, because a smaller repair was not enough.
    pub(crate) needs_claim: BTreeSet<String>,
    /// The nodes after whose failure work is lost and nobody is told.
    pub(crate) silent: BTreeSet<String>,
}

/// A write that a drill saw twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RepeatedWrite {
    pub(crate) site: Site,
    pub(crate) how: Repetition,
    pub(crate) key: Option<ProviderKey>,
    pub(crate) is_payment: bool,
    /// The path and the values by which a response without an error says that its payment was declined.
    pub(crate) decline_field: Option<Vec<String>>,
    /// The nodes that made one item of several.
    pub(crate) mergers: BTreeSet<String>,
    /// The nodes that gave more items than they got.
    pub(crate) splitters: BTreeSet<String>,
}

/// The idempotency key that a provider enforces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProviderKey {
    pub(crate) header: String,
    /// How long the provider keeps it.
    pub(crate) life: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Repetition {
    /// By Retry On Fail of this node.
    Retry(String),
    /// The workflow leads back to the write after an error.
    Loop,
    /// This other node sends the same after an error.
    Resend(String),
    /// A model calls this tool again after its error.
    Tool(String),
    /// Another execution makes the call again.
    SecondRun,
    /// A sweeper makes the call again, with a node of its own.
    Sweeper(Site),
}

/// What the user has chosen.
#[derive(Debug)]
pub(crate) struct RepairOptions {
    pub(crate) ids: Vec<GivenId>,
    pub(crate) store: Store,
    /// The table of an earlier repair.
    pub(crate) table: Option<TableName>,
    pub(crate) sweep_interval: SweepInterval,
    /// Whether a node whose failure loses work unnoticed gets a claim, too.
    pub(crate) reviews_failures: bool,
}

#[cfg(test)]
impl Default for RepairOptions {
    fn default() -> Self {
        Self {
            ids: Vec::new(),
            store: Store::DataTable,
            table: None,
            sweep_interval: SweepInterval::new(Duration::from_hours(24)).unwrap(),
            reviews_failures: false,
        }
    }
}

/// A patched workflow.
#[derive(Debug, Default)]
pub(crate) struct Repair {
    pub(crate) workflow: Value,
    pub(crate) steps: Vec<RepairStep>,
    /// What these steps change in the owner's nodes besides.
    pub(crate) other_changes: Vec<String>,
    /// Why a duplicate gets no repair, and what its owner can do.
    pub(crate) declined: Vec<String>,
    /// What the owner must do besides.
    pub(crate) notes: Vec<String>,
    /// Whether a job can fail or go to review, and the workflow has no error workflow to tell anybody.
    pub(crate) needs_error_workflow: bool,
    pub(crate) claims: Option<AddedClaims>,
}

/// What the claims of a repair need.
#[derive(Debug)]
pub(crate) struct AddedClaims {
    /// Their table and the time between its sweeps, unless the workflow had claims before.
    pub(crate) logic: Option<(ClaimTable, Duration)>,
    /// Each claimed write, with the fields of its result that are stored, or `None` for all.
    pub(crate) stored: Vec<(String, Option<BTreeSet<String>>)>,
    pub(crate) ids: Vec<UsedId>,
}

/// What a claim takes for one job.
#[derive(Debug, serde::Serialize)]
pub(crate) struct UsedId {
    pub(crate) node: String,
    /// Its fields, for a person.
    pub(crate) id: String,
    pub(crate) expression: String,
    /// The names of the values that must be the same when that id comes again.
    pub(crate) checked: Vec<String>,
    /// Whether it is the id of a stored record, and not of an event.
    #[serde(skip)]
    pub(crate) is_of_record: bool,
    /// Whether it changes with the date.
    #[serde(skip)]
    pub(crate) has_period: bool,
    /// Whether the write takes a list, one item at a time.
    pub(crate) is_list: bool,
}

/// What was done about one node.
#[derive(Clone, Debug)]
pub(crate) struct RepairStep {
    pub(crate) node: String,
    /// `key`, `upsert`, `claim` or `no-retry`.
    pub(crate) kind: &'static str,
    pub(crate) text: String,
}

/// Why a workflow cannot be patched.
#[derive(Debug)]
pub(crate) enum RepairError {
    /// All triggers that lack an id.
    UnclearIds(Vec<UnclearId>),
    /// An id names no node, and could be meant for any of these triggers, given as expressions.
    AmbiguousId(Vec<String>),
    /// The id for this trigger has the current date in it, although a sender may deliver its event on another day.
    PeriodWithoutSchedule(String),
    /// Its settings do not let it call itself.
    NoSelfCalls,
    /// In this mode, expressions get items without `json` and `pairedItem`, which a claim reads.
    CombinedBinaryMode,
}
