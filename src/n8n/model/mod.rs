//! Workflow files as data.
//!
//! `file` finds the workflows in a file, and `given` and `source` keep them with the user's settings. A workflow is a `graph` of
//! `node`s. A node type is described by n8n's `catalog` and by a row of `node_table`, from which `operation` tells what a node does.
//! `expressions`, `sql` and `schedule` read a node's parameters.

mod catalog;
pub(crate) mod change;
mod claims;
mod execution;
mod expressions;
pub(crate) mod file;
mod given;
mod graph;
mod json;
mod node;
mod node_table;
mod operation;
mod schedule;
pub(crate) mod source;
mod sql;

pub(crate) use self::catalog::{Catalog, NodeTypes, Property};
pub(crate) use self::change::{Change, ChangeKind};
pub(crate) use self::claims::{
    AGE_LIMIT, AGE_LIMIT_IN_SQL, AGE_LIMIT_MINUTES, EXECUTION_ID, FIELD, MCP_SCOPE, STOP_MESSAGE, TABLE_PREFIX,
    claim_of, is_added_by_fix, is_claim, is_claim_logic, is_claim_node, is_claims_entry, is_claims_sweeper,
    is_moved_tool, is_per_execution, is_record, is_route, is_stop, is_tool_caller, only_keeps_claims,
    stops_after_error, uses_claims,
};
pub(crate) use self::execution::{ADDED, Execution, NodeRun};
pub(crate) use self::expressions::{
    FieldReference, Hint, NODE_ACCESSORS, Step, field_references, first_field, is_address, node_references, put,
    whole_references,
};
pub(crate) use self::file::Unreadable;
pub(crate) use self::given::{GivenWorkflow, Shard, choose_workflow};
pub(crate) use self::graph::Graph;
pub(crate) use self::json::{fields_of, list, locator, strings_in, text};
pub(crate) use self::node::Node;
pub(crate) use self::node_table::{ForkKind, NodeRow, TriggerKind, hosted_vendor};
pub(crate) use self::operation::asks_model;
pub(crate) use self::schedule::longest_interval;
pub(crate) use self::source::{RUN_NUMBER, VARIABLE_HOST, Variable, WorkflowSource, parse_event};
pub(crate) use self::sql::Query;
