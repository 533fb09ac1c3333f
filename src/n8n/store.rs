//! Where a workflow keeps state: which node reads or writes which table, sheet or service, and which nodes may therefore be a guard.

use std::collections::BTreeSet;

use serde_json::Value;

use super::claims::{is_added_by_fix, is_claim_node};
use super::flow::{Flow, continues, kind, list, name, service, short_kind, text};
use super::fork::is_fork;
use super::lineage::passes;
use super::node_type::NodeTypes;
use super::reading::readings;
use super::vendors::may_share_vendor;

/// The store of `$getWorkflowStaticData`.
const STATIC_DATA: &str = "static data";
/// The nodes for servers that the owner runs.
const SERVERS: [&str; 9] = [
    "postgres",
    "mySql",
    "microsoftSql",
    "oracleDatabase",
    "redis",
    "mongoDb",
    "crateDb",
    "timescaleDb",
    "questDb",
];

/// What a node does with its stores.
#[derive(Clone, Debug, Default)]
pub(super) struct Access {
    stores: BTreeSet<String>,
    pub(super) reads: bool,
    pub(super) writes: bool,
}

impl Access {
    pub(super) fn shares(&self, other: &Self) -> bool {
        !self.stores.is_disjoint(&other.stores)
    }
}

pub(super) fn uses_static_data(node: &Value) -> bool {
    node["parameters"].to_string().contains("getWorkflowStaticData")
}

/// Returns whether a node is a Remove Duplicates that remembers earlier executions.
pub(super) fn keeps_history(node: &Value) -> bool {
    short_kind(node) == "removeDuplicates" && node["parameters"]["operation"] == "removeItemsSeenInPreviousExecutions"
}

pub(super) fn uses_server(node: &Value) -> bool {
    SERVERS.contains(&service(node))
}

/// Returns whether ackdrop sees nothing of a node's work on its store, and so cannot hold it.
pub(super) fn is_unseen(node: &Value) -> bool {
    node["disabled"] != true && (keeps_history(node) || uses_server(node) || service(node) == "dataTable")
}

/// Returns whether a fork decides by something else than items and the time.
pub(super) fn is_unexplained(node: &Value) -> bool {
    let all = node["parameters"].to_string();
    let known = ["json", "$now", "$today", "Date", "$runIndex", "$input", "$binary"];
    matches!(short_kind(node), "if" | "switch" | "filter") && !known.iter().any(|word| all.contains(word))
}

/// Returns the query of a database node in lower case, without its comments.
pub(super) fn sql(node: &Value) -> String {
    let query = node["parameters"]["query"].as_str().unwrap_or_default().to_lowercase();
    let lines = query.lines().map(|line| line.split("--").next().unwrap_or_default());
    lines.collect::<Vec<_>>().join(" ")
}

pub(super) fn access(types: &NodeTypes, node: &Value) -> Access {
    let parameter = |name: &str| types.text(node, name);
    let one = |store: String, reads: bool, writes: bool| Access {
        stores: [store].into(),
        reads,
        writes,
    };
    let operation = parameter("operation");
    let reads = types.reads(node) || operation.starts_with("row");
    let named = |names: &[&str]| {
        let parts: Vec<_> = names.iter().map(|name| text(&node["parameters"][name])).collect();
        one(format!("{} {}", service(node), parts.join(" ")), reads, !reads)
    };
    match service(node) {
        _ if node["disabled"] == true || types.is_trigger(node) => Access::default(),
        _ if keeps_history(node) => one(name(node).to_owned(), true, true),
        _ if uses_static_data(node) => one(STATIC_DATA.to_owned(), true, true),
        "googleSheets" => named(&["documentId", "sheetName"]),
        "airtable" => named(&["base", "application", "table"]),
        "supabase" | "baserow" => named(&["tableId"]),
        "dataTable" if parameter("resource") == "table" => Access::default(),
        // An update returns the rows that it changed, which makes it a claim.
        "dataTable" => Access {
            reads: operation != "insert",
            ..named(&["dataTableId"])
        },
        "redis" | "mongoDb" => Access {
            reads: operation != "set" && operation != "delete",
            ..named(&["collection"])
        },
        _ if uses_server(node) && operation == "executeQuery" => query_access(&sql(node)),
        _ if uses_server(node) => one(
            format!("sql {}", text(&node["parameters"]["table"]).to_lowercase()),
            true,
            !reads,
        ),
        "httpRequest" | "toolHttpRequest" => {
            let url = parameter("url");
            let host = url
                .split_once("://")
                .map_or(url.as_str(), |(_, rest)| rest)
                .split(['/', '?'])
                .next();
            one(
                format!("http {}", host.unwrap_or_default()),
                !types.writes(node),
                types.writes(node),
            )
        }
        _ if kind(node).contains("langchain") || types.credentials(node).is_empty() => Access::default(),
        // A page belongs to a database, and a thread consists of messages.
        "notion" | "gmail" | "microsoftOutlook" => one(service(node).to_owned(), reads && operation != "get", !reads),
        other => one(
            format!("{other} {}", parameter("resource")),
            reads && operation != "download",
            types.writes(node),
        ),
    }
}

fn query_access(query: &str) -> Access {
    let words: Vec<&str> = query
        .split(|c: char| c.is_whitespace() || "(),;=".contains(c))
        .filter(|word| !word.is_empty())
        .collect();
    let is_alias = |name: &str| {
        words
            .windows(3)
            .any(|all| all[0] != "from" && all[0] != "join" && all[0] != "update" && all[1] == name && all[2] == "as")
    };
    let tables = words
        .windows(2)
        .filter(|pair| ["from", "into", "update", "join"].contains(&pair[0]));
    let tables = tables
        .map(|pair| pair[1])
        .filter(|table| !is_alias(table) && !["set", "skip"].contains(table));
    let has = |wanted: &[&str]| words.iter().any(|word| wanted.contains(word));
    Access {
        stores: tables
            .map(|table| {
                format!(
                    "sql {}",
                    table.rsplit('.').next().unwrap_or(table).trim_matches(['"', '`'])
                )
            })
            .collect(),
        reads: has(&["select", "returning", "insert"]),
        writes: has(&["insert", "update", "delete", "merge"]),
    }
}

/// Answers questions about the guards of one workflow.
#[derive(Clone, Copy)]
pub(super) struct Guards<'g> {
    pub(super) flow: &'g Flow,
    pub(super) types: &'g NodeTypes,
}

impl<'g> Guards<'g> {
    fn access(self, node: &str) -> Access {
        self.flow
            .node(node)
            .map(|node| access(self.types, node))
            .unwrap_or_default()
    }

    /// Iterates over the other nodes that write what a node reads.
    pub(super) fn writers(self, reader: &'g str) -> impl Iterator<Item = &'g str> {
        let read = self.access(reader);
        self.flow.names().filter(move |other| {
            let written = self.access(other);
            *other != reader && read.reads && written.writes && written.shares(&read)
        })
    }

    /// Returns whether a node asks a service about something that the same run has begun there, such as the state of a job.
    fn follows_up(self, node: &'g str) -> bool {
        let is_earlier = |writer: &str| self.flow.leads(writer, node) && !self.flow.leads(node, writer);
        !self.flow.node(node).is_some_and(is_unseen) && self.writers(node).any(is_earlier)
    }

    /// Returns whether what a node gives can depend on an earlier run.
    pub(super) fn reads_state(self, node: &'g str) -> bool {
        let own = self.access(node);
        own.reads && (own.writes || (self.writers(node).next().is_some() && !self.follows_up(node)))
    }

    /// Returns the nodes from whose results a node calculates: those that call or remember something, and triggers.
    pub(super) fn sources(self, node: &'g str) -> BTreeSet<&'g str> {
        let (mut seen, mut found, mut next) = (BTreeSet::from([node]), BTreeSet::new(), vec![node]);
        while let Some(reader) = next.pop() {
            let own = self.flow.node(reader).filter(|node| !is_claim_node(node));
            let parameters = own.map_or(&Value::Null, |node| &node["parameters"]);
            let all = parameters.to_string();
            let is_named = |other: &&str| {
                ["'", "\\\""].iter().any(|quote| {
                    ["$(", "$node[", "$items("]
                        .iter()
                        .any(|start| all.contains(&format!("{start}{quote}{other}{quote}")))
                })
            };
            let named: Vec<_> = self.flow.names().filter(is_named).collect();
            let makes_items =
                self.flow.node(reader).is_some_and(|node| short_kind(node) == "set") && !passes(self.flow, reader);
            let reads_input = (reader != node && !makes_items)
                || named.is_empty()
                || all.contains("$input")
                || all.contains("$json")
                || readings(parameters).iter().any(|one| one.node.is_none());
            let before = self.flow.before(reader).into_iter().filter(|_| reads_input);
            for source in named.into_iter().chain(before).filter(|source| seen.insert(source)) {
                let Some(found_node) = self.flow.node(source) else {
                    continue;
                };
                let is_origin = !self.access(source).stores.is_empty()
                    || self.types.is_trigger(found_node)
                    || kind(found_node).contains("langchain")
                    || (short_kind(found_node) == "executeWorkflow" && !is_claim_node(found_node));
                if is_origin {
                    found.insert(source);
                } else {
                    next.push(source);
                }
            }
        }
        found
    }

    /// Returns the first fork that decides by a node's result.
    pub(super) fn fork_on(self, node: &'g str) -> Option<&'g str> {
        let forks = self.flow.nodes.iter().filter(|fork| is_fork(fork)).map(name);
        { forks }.find(|fork| self.sources(fork).contains(node))
    }

    /// Returns whether the workflow may write to the service that a node reads. If it does not, a second run finds there what the first did.
    fn may_be_written(self, reader: &str) -> bool {
        let Some(own) = self.flow.node(reader).filter(|node| !is_unseen(node)) else {
            return true;
        };
        let may_write = |node: &&Value| {
            let is_opaque = matches!(short_kind(node), "executeWorkflow" | "toolWorkflow")
                || node["parameters"].to_string().contains("helpers.");
            is_opaque || !self.types.knows(node) || access(self.types, node).writes
        };
        let mut writers = list(&self.flow.original["nodes"])
            .filter(|node| short_kind(node) != "stickyNote" && !is_added_by_fix(node))
            .filter(may_write);
        writers.any(|node| may_share_vendor(own, node))
    }

    /// Returns whether the real node might have stopped a second run that its replacement lets pass.
    pub(super) fn may_guard(self, replaced: &'g str) -> bool {
        let Some(node) = self.flow.node(replaced) else {
            return false;
        };
        let is_lookup =
            |source: &'g str| self.access(source).reads && !self.follows_up(source) && self.may_be_written(source);
        let is_call = |source: &str| {
            self.flow
                .node(source)
                .is_some_and(|node| short_kind(node) == "executeWorkflow")
        };
        if self.reads_state(replaced) || is_call(replaced) || !self.types.knows(node) {
            return true;
        }
        if !self.access(replaced).stores.is_empty() || kind(node).contains("langchain") {
            return is_lookup(replaced) && self.fork_on(replaced).is_some();
        }
        let sources = self.sources(replaced);
        let decides = is_fork(node) || self.fork_follows(replaced);
        let may_have_failed =
            |source: &str| self.access(source).writes && self.flow.node(source).is_some_and(continues);
        is_unexplained(node)
            || sources.into_iter().any(|source| {
                self.reads_state(source)
                    || (decides && (is_lookup(source) || is_call(source) || may_have_failed(source)))
            })
    }

    /// Returns whether a fork, a script or a comparison decides by a node's result.
    pub(super) fn is_tested(self, node: &'g str) -> bool {
        let mut next = self
            .flow
            .outputs(node)
            .into_iter()
            .flatten()
            .filter_map(|next| self.flow.node(next));
        self.fork_on(node).is_some()
            || next.any(|next| matches!(short_kind(next), "code" | "merge" | "compareDatasets"))
    }

    fn fork_follows(self, node: &str) -> bool {
        let next = self.flow.outputs(node).into_iter().flatten();
        next.filter_map(|next| self.flow.node(next)).any(is_fork)
    }

    /// Returns the columns that the workflow updates in the store that a node reads, such as `status`. They are empty in a new row.
    pub(super) fn marks(self, reader: &'g str) -> Vec<String> {
        let updates = self.writers(reader).filter_map(|writer| self.flow.node(writer));
        let updates = updates.filter(|node| self.types.text(node, "operation").to_lowercase().contains("up"));
        let of_update = |node: &'g Value| {
            let columns = &node["parameters"]["columns"];
            let set = columns["value"].as_object().into_iter().flatten();
            // A column that gets its own value back is no mark.
            let is_mark = move |(column, value): &(&String, &Value)| {
                let is_copied = text(value).contains("{{") && text(value).contains(column.as_str());
                !is_copied && *column != "id" && !list(&columns["matchingColumns"]).any(|key| key == *column)
            };
            let fields = list(&node["parameters"]["fieldsUi"]["fieldValues"]).map(|field| text(&field["fieldId"]));
            set.filter(is_mark).map(|(column, _)| column.clone()).chain(fields)
        };
        updates.flat_map(of_update).collect()
    }

    /// Returns whether the workflow leaves out the items of a node that it has marked, moved or deleted.
    pub(super) fn skips_marked(self, reader: &'g str) -> bool {
        let nodes = self
            .flow
            .from(reader)
            .into_iter()
            .filter_map(|node| self.flow.node(node));
        let filters = nodes.filter(|node| name(node) == reader || is_fork(node) || short_kind(node) == "code");
        let filters: String = filters.map(|node| node["parameters"].to_string()).collect();
        let marks = self.marks(reader);
        let is_listed = self
            .flow
            .node(reader)
            .is_some_and(|node| matches!(service(node), "gmail" | "microsoftOutlook"));
        let removes = |node: &Value| {
            ["delete", "mark", "move", "addLabels", "removeLabels"]
                .iter()
                .any(|verb| self.types.text(node, "operation").starts_with(verb))
        };
        let is_filtered = !is_listed || filters.contains("unread") || filters.contains("label");
        marks.iter().any(|mark| filters.contains(mark))
            || (is_filtered
                && self
                    .writers(reader)
                    .filter_map(|writer| self.flow.node(writer))
                    .any(removes))
    }

    /// Iterates over the nodes that add to the store that a node reads.
    fn adders(self, reader: &'g str) -> impl Iterator<Item = &'g str> {
        let adds = move |node: &Value| {
            matches!(
                self.types.text(node, "operation").as_str(),
                "append" | "create" | "insert" | "upload" | "createFromText"
            )
        };
        self.writers(reader)
            .filter(move |writer| self.flow.node(writer).is_some_and(adds))
    }

    /// Returns whether the workflow adds to the store that a node reads. Then finding nothing there is the normal case.
    pub(super) fn is_log(self, reader: &'g str) -> bool {
        self.adders(reader).next().is_some()
    }

    /// Returns whether a node lists the work of a trigger: nothing adds to its store, or only other triggers do, and the work is marked.
    pub(super) fn lists_work(self, trigger: &str, reader: &'g str) -> bool {
        let is_queue =
            || self.skips_marked(reader) && !self.adders(reader).any(|adder| self.flow.leads(trigger, adder));
        self.flow.leads(trigger, reader) && (!self.is_log(reader) || is_queue())
    }
}
