//! What n8n's catalog does not say about a node type. To teach the drill a type, add its row to `nodes.toml`.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use serde::Deserialize;

static TABLE: LazyLock<NodeTable> =
    LazyLock::new(|| toml::from_str(include_str!("nodes.toml")).expect("the built-in node table is valid"));

#[derive(Deserialize)]
struct NodeTable {
    hosted_vendors: Vec<Vec<String>>,
    nodes: HashMap<String, NodeRow>,
}

/// The facts about one node type. Operations are named as in the node's parameter `operation`.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct NodeRow {
    /// What starts it, if it is a trigger. Any other trigger of the catalog polls, or has a sender.
    pub(crate) trigger: Option<TriggerKind>,
    /// What it decides by, if it only chooses where items go.
    pub(crate) fork: Option<ForkKind>,
    /// Whether its items leave it as they came.
    pub(crate) passes_items: bool,
    /// Whether it may make one item of several.
    pub(crate) merges_items: bool,
    /// Whether it may make several items of one.
    pub(crate) splits_items: bool,
    /// Whether it reads of its input only what its expressions name.
    pub(crate) reads_by_expression: bool,
    /// Whether it runs the owner's code.
    pub(crate) script: bool,
    /// Whether it sends a request to the URL in its parameters.
    pub(crate) request: bool,
    pub(crate) calls_workflow: bool,
    /// Whether it may call any service, so that its type does not name the vendor.
    pub(crate) any_vendor: bool,
    /// Whether it changes nothing at a service, although it may have a credential.
    pub(crate) never_writes: bool,
    /// Whether it calls its service even without a credential.
    pub(crate) needs_no_credential: bool,
    /// The operations that only read, besides those whose name says so.
    pub(crate) reads: Vec<String>,
    /// The operations that write, although their name says otherwise.
    pub(crate) writes: Vec<String>,
    /// The operations that change what exists, besides those whose name says so.
    pub(crate) updates: Vec<String>,
    /// The operations that list records, besides the usual ones.
    pub(crate) lists: Vec<String>,
    /// The operations that look into the store, and pass the item on or drop it.
    pub(crate) checks: Vec<String>,
    /// Whether it talks to a server that the owner runs, which has no mock.
    pub(crate) server: bool,
    /// The parameters that name its table or sheet. With an empty list, the whole service is one store.
    pub(crate) store: Option<Vec<String>>,
    /// The only operations whose result says nothing about the store. With this, even a write can be a claim.
    pub(crate) blind_writes: Option<Vec<String>>,
    /// Whether it sends or reads email.
    pub(crate) email: bool,
    /// Whether the drill can seed what it should find.
    pub(crate) seeded: bool,
    /// The JavaScript for the id that its service gives to each event or record.
    pub(crate) event_id: Option<String>,
    /// The JSON of the item that it always gives. It may have `{run}`, `{now}` and `{timestamp}` in it.
    pub(crate) sample: Option<String>,
    /// The fields of that item which repeat a parameter, each with the JSON pointer to it.
    pub(crate) sample_parameters: BTreeMap<String, String>,
    /// The JSON pointer to a list in its parameters, and the key in each element that names a field of its item.
    pub(crate) sample_fields: Option<(String, String)>,
    /// An id of the form that its service accepts.
    pub(crate) sample_id: Option<String>,
}

/// What starts a trigger, which decides what follows a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TriggerKind {
    /// A sender that may deliver an event more than once.
    Sender,
    /// A clock, whose next tick comes in any case.
    Schedule,
    /// n8n asks a service, and gives each item once.
    Poller,
    Person,
    /// Another execution, which calls a sub-workflow or has failed.
    Caller,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ForkKind {
    Conditions,
    Model,
}

/// Returns the row of a type, by its name without package and `Tool`. A type without one has an empty row.
pub(crate) fn row(service: &str) -> &'static NodeRow {
    static EMPTY: LazyLock<NodeRow> = LazyLock::new(NodeRow::default);
    #[cfg(test)]
    if let Some(row) = crate::n8n::tests::added_row(service) {
        return row;
    }
    TABLE.nodes.get(service).unwrap_or(&EMPTY)
}

/// Returns the vendor with fixed hosts to which the name of a node type or a host belongs. The name must be in lower case.
pub(crate) fn hosted_vendor(name: &str) -> Option<&'static str> {
    let mut vendors = TABLE.hosted_vendors.iter();
    let words = vendors.find(|words| words.iter().any(|word| name.contains(word)))?;
    words.first().map(String::as_str)
}
