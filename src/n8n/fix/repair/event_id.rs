//! The id by which a repair knows an event again. A wrong one swallows real events, so only a clear one is chosen unasked.

use serde_json::Value;

use super::canvas::{name, service};
use super::expressions::{accessor, literal, reference};
use super::given_id::{GivenId, UNSTABLE};
use super::lists::Way;
use crate::drill::wording::{and, distinct, in_quotes};
use crate::n8n::analysis::{Guards, access, is_fork, paths_in, uses_server};
use crate::n8n::model::{FieldReference, Graph, Node, Step, TriggerKind, field_references, list, text};
use crate::n8n::prepare::{is_id_word, read_paths};
use crate::terminal::printable;
use crate::text::name_words;

/// Entities whose ID is unique per event. A customer, a chat or a product is in many events.
const EVENT_WORDS: [&str; 15] = [
    "event",
    "order",
    "invoice",
    "idempotency",
    "delivery",
    "request",
    "message",
    "payment",
    "transaction",
    "submission",
    "booking",
    "charge",
    "receipt",
    "reference",
    "update",
];
/// The fields that tell several events about one thing apart.
const KIND_WORDS: [&str; 8] = ["status", "state", "type", "event", "action", "topic", "kind", "stage"];
/// Whose id may stand beside that of an event without telling several events apart.
const PARTY_WORDS: [&str; 11] = [
    "customer", "user", "chat", "channel", "account", "client", "sender", "contact", "team", "phone", "api",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EventId {
    pub(super) trigger: String,
    /// The node whose item has it.
    pub(super) source: String,
    pub(super) expression: String,
    /// Whether one execution handles several events, such as the rows of a sheet.
    pub(super) is_per_item: bool,
    /// The node that makes several items of one event or row.
    pub(super) splitter: Option<String>,
    /// Whether the write may get several items at once.
    pub(super) is_list: bool,
}

/// What lacks an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unnamed {
    Event,
    /// A record that this node reads, and that something outside the file may make due again.
    Row(String),
    /// An item of the list that this node gives.
    Item(String),
}

/// Why there is no id.
#[derive(Clone, Debug)]
pub(crate) struct UnclearId {
    pub(crate) trigger: String,
    pub(crate) unnamed: Unnamed,
    /// The JavaScript for the item that `$json` stands for.
    item: String,
    /// Values for `--id`.
    pub(crate) candidates: Vec<String>,
}

impl UnclearId {
    /// Lets each candidate name its node, so that it can stand beside the `--id` of another trigger.
    pub(super) fn with_names(mut self) -> Self {
        if self.candidates.is_empty() {
            self.candidates.push("$json.FIELD".to_owned());
        }
        for candidate in &mut self.candidates {
            *candidate = GivenId(std::mem::take(candidate)).at(&self.item);
        }
        self
    }
}

/// The ids at one write, one for each trigger.
#[derive(Clone, Debug)]
pub(super) struct EventIds {
    pub(super) all: Vec<EventId>,
    /// Whether several triggers lead to the write.
    pub(super) is_shared: bool,
}

impl EventIds {
    /// Returns the JavaScript for the id. It gives `false` behind a trigger that has none.
    pub(super) fn expression(&self) -> String {
        if let ([only], false) = (&self.all[..], self.is_shared) {
            return only.expression.clone();
        }
        let cases = self
            .all
            .iter()
            .map(|id| format!("{}.isExecuted ? {}", reference(&id.trigger), id.expression));
        cases.chain(["false".to_owned()]).collect::<Vec<_>>().join(" : ")
    }

    /// Returns the JavaScript for the name of the id's node, if there are several. "Placed" and "Cancelled" may both have the id of one order.
    pub(super) fn scope(&self) -> Option<String> {
        let cases = self
            .all
            .iter()
            .map(|id| format!("{}.isExecuted ? {} : ", reference(&id.trigger), literal(&id.source)));
        self.all
            .iter()
            .any(|id| id.source != self.all[0].source)
            .then(|| cases.collect::<String>() + "''")
    }

    /// Names the fields of the ids for a person: `body.order of "Order"`.
    pub(super) fn description(&self) -> String {
        let field = |read: FieldReference| {
            let path = printable(accessor(&read.path, false).trim_start_matches('.'));
            read.node
                .map_or_else(|| path.clone(), |node| format!("{path} of {}", in_quotes(&node)))
        };
        let one = |id: &EventId| {
            let fields = distinct(field_references(&id.expression.as_str().into()).into_iter().map(field));
            let periods = GivenId(id.expression.clone()).periods();
            match [fields, periods].concat() {
                parts if parts.is_empty() => printable(&id.expression),
                parts => and(&parts),
            }
        };
        self.all.iter().map(one).collect::<Vec<_>>().join(" or ")
    }

    pub(super) fn are_per_item(&self) -> bool {
        self.all.iter().all(|id| id.is_per_item)
    }

    pub(super) fn is_list(&self) -> bool {
        self.all.iter().any(|id| id.is_list)
    }

    /// Returns whether each item is a job of its own, which need not wait for the others.
    pub(super) fn are_rows(&self) -> bool {
        self.all.iter().all(|id| id.is_per_item && id.splitter.is_none())
    }

    /// Returns whether the items of the write may come from different items of a node.
    pub(super) fn has_several(&self, graph: &Graph, node: &str) -> bool {
        let first_list = |id: &EventId| id.is_per_item.then(|| id.source.clone()).or(id.splitter.clone());
        let mut lists = self.all.iter().filter_map(first_list);
        lists.any(|list| graph.reachable_from(&list).contains(node))
    }
}

fn has_no_event(guards: Guards<'_>, (trigger, trigger_kind): (&str, TriggerKind)) -> bool {
    trigger_kind == TriggerKind::Schedule
        || guards
            .graph
            .node(trigger)
            .is_some_and(|node| service(node) == "manualTrigger")
}

/// Returns the node whose items are the events at a write, if one execution handles several.
pub(super) fn list_of_events<'g>(
    guards: Guards<'g>,
    (trigger, trigger_kind): (&'g str, TriggerKind),
    write: &str,
) -> Option<&'g str> {
    match has_no_event(guards, (trigger, trigger_kind)) {
        true => work_list(guards, trigger, write),
        false => Some(trigger).filter(|_| trigger_kind == TriggerKind::Poller),
    }
}

/// Finds the id of the events of a trigger at a write.
pub(super) fn find(way: Way<'_>, trigger_kind: TriggerKind, given: Option<&GivenId>) -> Result<EventId, UnclearId> {
    let Way { guards, trigger, .. } = way;
    let has_no_event = has_no_event(guards, (trigger, trigger_kind));
    let is_per_item = has_no_event || trigger_kind == TriggerKind::Poller;
    let source = if is_per_item { way.rows } else { Some(trigger) };
    // `first()` needs no pairing of items, which many scripts break.
    let item = |source: &str| reference(source) + if is_per_item { ".item" } else { ".first()" };
    let unclear = |unnamed, candidates| UnclearId {
        trigger: trigger.to_owned(),
        unnamed,
        item: item(source.unwrap_or(trigger)),
        candidates,
    };
    let splitter = way.splitter(given);
    let id = |source: &str, given: &GivenId| EventId {
        trigger: trigger.to_owned(),
        source: source.to_owned(),
        expression: given.at(&item(source)),
        is_per_item,
        splitter: splitter.map(str::to_owned),
        is_list: way.is_list(splitter),
    };
    let node = source.and_then(|source| guards.graph.node(source));
    if let Some(list) = splitter.filter(|list| !given.is_some_and(|id| id.reads_item_of(guards.graph, list))) {
        let of_event = node.and_then(|node| candidates(guards, node).into_iter().next());
        let start = of_event.map_or_else(String::new, |script| format!("{{{{ {script} }}}}-"));
        let own = candidates(guards, guards.graph.get(list)).into_iter();
        let own = own.map(|script| format!("{start}{{{{ {} }}}}", GivenId(script).at(&(reference(list) + ".item"))));
        return Err(unclear(Unnamed::Item(list.to_owned()), own.collect()));
    }
    let Some(node) = node else {
        if let Some(given) = given.filter(|given| !given.0.contains("$json")) {
            return Ok(id(trigger, given));
        }
        let of_node = |node: &str| {
            let paths = varying_paths(guards.graph, node).into_iter();
            let paths = paths.filter(|path| names_something(path));
            let scripts = paths.map(|path| GivenId(script(&path)).at(&item(node)));
            scripts.collect::<Vec<_>>()
        };
        let upstream = guards.graph.upstream(way.write).into_iter();
        return Err(unclear(Unnamed::Event, upstream.flat_map(of_node).collect()));
    };
    let of_service = node.row().event_id.clone().filter(|_| !has_no_event).map(GivenId);
    match given.cloned().or(of_service) {
        Some(own) => Ok(id(name(node), &own)),
        // Only the owner knows whether a record can be due a second time.
        None if is_per_item => Err(unclear(Unnamed::Row(name(node).to_owned()), candidates(guards, node))),
        None => match only_clear(guards.graph, name(node)) {
            Some(own) => Ok(id(name(node), &own)),
            None => Err(unclear(Unnamed::Event, candidates(guards, node))),
        },
    }
}

fn script(path: &[Step]) -> String {
    format!("$json{}", accessor(path, false))
}

/// Returns the one field that names an event, if no other field tells several events about one thing apart.
fn only_clear(graph: &Graph, trigger: &str) -> Option<GivenId> {
    let paths = read_paths(graph, trigger);
    let tells_apart = |path: &Vec<Step>| {
        (names_something(path) && !path_words(path).any(|word| PARTY_WORDS.contains(&word.as_str()))) || is_kind(path)
    };
    let mut clear = paths.iter().filter(|path| names_event(path));
    let only = clear.next().filter(|_| clear.next().is_none())?;
    let is_whole = last_words(only)[0] == "idempotency" || !paths.iter().any(|path| path != only && tells_apart(path));
    (is_whole && !is_fixed(graph, trigger, only)).then(|| GivenId(script(only)))
}

fn is_kind(path: &[Step]) -> bool {
    last_words(path).iter().any(|word| KIND_WORDS.contains(&word.as_str()))
}

/// Returns what may identify the items of a node, the likeliest first.
fn candidates(guards: Guards<'_>, node: &Node) -> Vec<String> {
    let paths = varying_paths(guards.graph, name(node));
    let mut found: Vec<_> = paths.iter().filter(|path| names_something(path)).cloned().collect();
    found.sort_by_key(|path| !names_event(path));
    // The workflow finds a row again by these columns.
    let keys = guards
        .graph
        .nodes_named(guards.writers(node.name()))
        .flat_map(|update| {
            let filters = list(&update.parameters()["filters"]["conditions"]).map(|one| text(&one["keyName"]));
            let columns = list(&update.parameters()["columns"]["matchingColumns"]).map(text);
            columns.chain(filters).map(|column| vec![Step::Field(column)])
        });
    found.splice(..0, keys.filter(|key| paths.contains(key)));
    // A Data Table gives the id of a deleted row to a later one.
    let mut writers = guards.graph.nodes_named(guards.writers(node.name()));
    let reuses_ids = node.is("dataTable") && writers.any(|writer| guards.types.operation(writer).deletes());
    found.retain(|path| !reuses_ids || script(path) != "$json.id");
    let of_service = node.row().event_id.clone().filter(|_| !reuses_ids);
    if found.is_empty() && of_service.is_none() {
        found = paths;
    }
    distinct(of_service.into_iter().chain(found.iter().map(|path| script(path))))
}

/// Returns the fields that the workflow reads of a node, without those that are alike in many items or differ in a repeat.
fn varying_paths(graph: &Graph, node: &str) -> Vec<Vec<Step>> {
    let mut paths = read_paths(graph, node);
    paths.retain(|path| {
        // The number of a row is another row's once one above it is deleted.
        let is_unstable = UNSTABLE
            .iter()
            .chain(&["row_number"])
            .any(|word| script(path).contains(word));
        !is_unstable && (names_something(path) || !is_kind(path)) && !is_fixed(graph, node, path)
    });
    paths
}

/// Returns whether a fork tests that a field of a node's item equals a fixed text.
fn is_fixed(graph: &Graph, node: &str, path: &[Step]) -> bool {
    fn compared<'v>(value: &'v Value, found: &mut Vec<&'v Value>) {
        let (left, right, operation) = match value.get("leftValue") {
            Some(left) => (left, text(&value["rightValue"]), text(&value["operator"]["operation"])),
            None => (&value["value1"], text(&value["value2"]), text(&value["operation"])),
        };
        let is_equality = matches!(operation.as_str(), "" | "equal" | "equals");
        found.extend((is_equality && !right.is_empty() && !right.contains("{{")).then_some(left));
        let parts = value.as_object().into_iter().flat_map(|all| all.values());
        parts.chain(list(value)).for_each(|part| compared(part, found));
    }
    graph.nodes.iter().filter(|fork| is_fork(fork)).any(|fork| {
        let mut found = Vec::new();
        compared(fork.parameters(), &mut found);
        let mut reads = found.into_iter().flat_map(field_references);
        reads.any(|read| paths_in(graph, fork.name(), &read, node).iter().any(|own| own == path))
    })
}

/// Returns the node that lists a schedule's work: the nearest before the write whose items the workflow marks, else the first that lists.
fn work_list<'g>(guards: Guards<'g>, trigger: &str, write: &str) -> Option<&'g str> {
    let lists = |node: &&str| {
        guards.graph.node(node).is_some_and(|json| {
            let own = access(guards.types, json);
            let is_list = guards.types.operation(json).is_list() || uses_server(json) || service(json) == "dataTable";
            is_list && own.reads && guards.lists_work(trigger, node)
        })
    };
    let all: Vec<_> = guards.graph.upstream(write).into_iter().filter(lists).collect();
    all.iter()
        .copied()
        .find(|node| guards.reads_state(node))
        .or(all.last().copied())
}

fn last_words(path: &[Step]) -> Vec<String> {
    match path.last() {
        Some(Step::Field(name)) => name_words(name),
        _ => Vec::new(),
    }
}

/// Returns whether a field is the id of anything.
fn names_something(path: &[Step]) -> bool {
    let words = last_words(path);
    words.last().is_some_and(|word| is_id_word(word)) && words != ["row", "number"] && !path.contains(&Step::Element)
}

/// Returns whether a field is the id of something that one event has for itself: `order`, `invoice_id`, `payment.id`, or a bare `id`.
fn names_event(path: &[Step]) -> bool {
    let mut all: Vec<_> = path_words(path).collect();
    let ending = all.pop_if(|word| !EVENT_WORDS.contains(&word.as_str()));
    names_something(path)
        && match (all.last().map(String::as_str), ending.as_deref()) {
            // A bare number may be a phone's, and a key a secret.
            (None, ending) => matches!(ending, Some("id" | "uuid")),
            (Some(word), Some("key")) => word == "idempotency",
            (Some(word), _) => EVENT_WORDS.contains(&word),
        }
}

/// Iterates over the words of a path, without those of the parts that every event has.
fn path_words(path: &[Step]) -> impl Iterator<Item = String> {
    path.iter().flat_map(|step| match step {
        Step::Field(name) if !["body", "query", "headers", "fields"].contains(&name.as_str()) => name_words(name),
        _ => Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::{Step, names_event};

    #[test]
    fn only_a_field_that_one_event_has_for_itself_is_clear() {
        let is_clear = |path: &str| {
            names_event(
                &path
                    .split('.')
                    .map(|name| Step::Field(name.to_owned()))
                    .collect::<Vec<_>>(),
            )
        };
        for path in [
            "body.order",
            "body.id",
            "body.orderId",
            "body.payment.id",
            "headers.idempotency-key",
            "Invoice Number",
        ] {
            assert!(is_clear(path), "{path}");
        }
        for path in [
            "body.customer.id",
            "body.user_id",
            "body.chat.id",
            "body.message",
            "body.phone_number",
            "row_number",
            "body.api_key",
            "body.number",
            "query.key",
            "headers.x-webhook-key",
            "body.webhook_id",
        ] {
            assert!(!is_clear(path), "{path}");
        }
    }
}
