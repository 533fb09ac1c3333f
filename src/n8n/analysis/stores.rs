//! Where a workflow keeps state: which node reads or writes which table, sheet or service.

use std::collections::BTreeSet;

use crate::n8n::model::{Node, NodeTypes, Query};

/// What a node does with its stores.
#[derive(Clone, Debug, Default)]
pub(crate) struct Access {
    stores: BTreeSet<String>,
    pub(crate) reads: bool,
    pub(crate) writes: bool,
}

impl Access {
    fn of(store: String, reads: bool, writes: bool) -> Self {
        Self {
            stores: [store].into(),
            reads,
            writes,
        }
    }

    pub(crate) fn has_store(&self) -> bool {
        !self.stores.is_empty()
    }

    pub(crate) fn shares(&self, other: &Self) -> bool {
        !self.stores.is_disjoint(&other.stores)
    }
}

pub(crate) fn uses_static_data(node: &Node) -> bool {
    node.mentions("getWorkflowStaticData")
}

/// Returns whether a node is a Remove Duplicates that remembers earlier executions.
pub(crate) fn keeps_history(node: &Node) -> bool {
    node.is("removeDuplicates") && node.parameters()["operation"] == "removeItemsSeenInPreviousExecutions"
}

/// Returns whether a node talks to a server that the owner runs.
pub(crate) fn uses_server(node: &Node) -> bool {
    node.row().server
}

/// Returns whether ackdrop sees nothing of a node's work on its store, and so cannot hold it.
pub(crate) fn uses_unmocked_store(node: &Node) -> bool {
    !node.is_disabled() && (keeps_history(node) || uses_server(node) || node.service() == "dataTable")
}

pub(crate) fn access(types: &NodeTypes, node: &Node) -> Access {
    if node.is_disabled() || types.is_trigger(node) {
        return Access::default();
    }
    if keeps_history(node) {
        return Access::of(node.name().to_owned(), true, true);
    }
    if uses_static_data(node) {
        return Access::of("static data".to_owned(), true, true);
    }
    let (row, service, operation) = (node.row(), node.service(), types.operation(node));
    let only_reads = types.reads(node) || operation.is_check();
    match row.store.as_deref() {
        Some(_) if service == "dataTable" && types.text(node, "resource") == "table" => Access::default(),
        Some(parameters @ [_, ..]) => {
            let names: Vec<_> = parameters.iter().map(|parameter| node.text(parameter)).collect();
            let reads = row
                .blind_writes
                .as_ref()
                .map_or(only_reads, |blind| !blind.contains(&operation.name));
            Access::of(format!("{service} {}", names.join(" ")), reads, !only_reads)
        }
        _ if row.server && operation.name == "executeQuery" => {
            let query = Query::of(node);
            Access {
                stores: query.tables().iter().map(|table| format!("sql {table}")).collect(),
                reads: query.depends_on_rows(),
                writes: query.writes(),
            }
        }
        _ if row.server => Access::of(format!("sql {}", node.text("table").to_lowercase()), true, !only_reads),
        _ if row.request => {
            let url = types.text(node, "url");
            let address = url.split_once("://").map_or(url.as_str(), |(_, rest)| rest);
            let host = address.split(['/', '?']).next().unwrap_or_default();
            Access::of(format!("http {host}"), !types.writes(node), types.writes(node))
        }
        _ if node.is_ai() || types.credentials(node).is_empty() => Access::default(),
        // Fetching one page or message by its id says nothing about what else the service has.
        Some([]) => Access::of(service.to_owned(), only_reads && operation.name != "get", !only_reads),
        None => {
            let store = format!("{service} {}", types.text(node, "resource"));
            Access::of(store, only_reads && operation.name != "download", types.writes(node))
        }
    }
}
