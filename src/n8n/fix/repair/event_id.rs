//! The id by which a repair knows an event again. A wrong one swallows real events, so only a clear one is chosen unasked.

use super::canvas::{name, service};
use super::expressions::{literal, reference};
use super::given_id::{GivenId, UNSTABLE};
use crate::drill::wording::{and, distinct, in_quotes};
use crate::n8n::analysis::{ABSENT, Guards, access, is_fork, uses_server};
use crate::n8n::model::{FieldReference, Node, Step, TriggerKind, field_references, list, text};
use crate::n8n::prepare::{conditions, is_id_word, read_paths, required_fields};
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
}

/// Why there is no id.
#[derive(Clone, Debug)]
pub(crate) struct UnclearId {
    pub(crate) trigger: String,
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
            let path = printable(accessor(&read.path).trim_start_matches('.'));
            read.node
                .map_or_else(|| path.clone(), |node| format!("{path} of {}", in_quotes(&node)))
        };
        let one = |id: &EventId| {
            let fields = distinct(field_references(&id.expression.as_str().into()).into_iter().map(field));
            if fields.is_empty() {
                printable(&id.expression)
            } else {
                and(&fields)
            }
        };
        self.all.iter().map(one).collect::<Vec<_>>().join(" or ")
    }

    pub(super) fn are_per_item(&self) -> bool {
        self.all.iter().all(|id| id.is_per_item)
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
pub(super) fn find(
    guards: Guards<'_>,
    (trigger, trigger_kind): (&str, TriggerKind),
    write: &str,
    given: Option<&GivenId>,
) -> Result<EventId, UnclearId> {
    let has_no_event = has_no_event(guards, (trigger, trigger_kind));
    let is_per_item = has_no_event || trigger_kind == TriggerKind::Poller;
    let source = if is_per_item {
        list_of_events(guards, (trigger, trigger_kind), write)
    } else {
        Some(trigger)
    };
    // Rows that nothing marks as done for good may be meant for further ticks.
    let is_once = !has_no_event || source.is_some_and(|list| guards.reads_state(list) && !may_come_again(guards, list));
    // `first()` needs no pairing of items, which many scripts break.
    let item = |source: &str| reference(source) + if is_per_item { ".item" } else { ".first()" };
    let unclear = |candidates| UnclearId {
        trigger: trigger.to_owned(),
        item: item(source.unwrap_or(trigger)),
        candidates,
    };
    let id = |source: &str, given: &GivenId| EventId {
        trigger: trigger.to_owned(),
        source: source.to_owned(),
        expression: given.at(&item(source)),
        is_per_item,
    };
    let Some(node) = source.and_then(|source| guards.graph.node(source)) else {
        if let Some(given) = given.filter(|given| !given.0.contains("$json")) {
            return Ok(id(trigger, given));
        }
        let of_node = |node: &str| {
            let paths = read_paths(guards.graph, node)
                .into_iter()
                .filter(|path| names_something(path));
            paths
                .map(|path| format!("{}.json{}", item(node), accessor(&path)))
                .collect::<Vec<_>>()
        };
        return Err(unclear(
            guards.graph.upstream(write).into_iter().flat_map(of_node).collect(),
        ));
    };
    if let Some(own) = given.cloned().or_else(|| usual(guards, node).filter(|_| is_once)) {
        return Ok(id(name(node), &own));
    }
    let paths = read_paths(guards.graph, name(node));
    let script = |path: &Vec<Step>| format!("$json{}", accessor(path));
    let clear: Vec<_> = paths.iter().filter(|path| names_event(path)).collect();
    // Behind a schedule, a status is the mark.
    let tells_apart = |path: &Vec<Step>| {
        let words: Vec<_> = path_words(path).collect();
        let has = |known: &[&str], words: &[String]| words.iter().any(|word| known.contains(&word.as_str()));
        (names_something(path) && !has(&PARTY_WORDS, &words)) || (!has_no_event && has(&KIND_WORDS, &last_words(path)))
    };
    let is_whole = |id: &Vec<Step>| {
        last_words(id)[0] == "idempotency" || !paths.iter().any(|path| path != id && tells_apart(path))
    };
    match clear[..] {
        // The rows of one order may come in different ticks.
        [only] if is_once && is_whole(only) && has_no_event && service(node) == "googleSheets" => Ok(id(
            name(node),
            &GivenId(format!("{} + ' in row ' + $json.row_number", script(only))),
        )),
        [only] if is_once && is_whole(only) => Ok(id(name(node), &GivenId(script(only)))),
        _ => {
            let mut candidates: Vec<_> = paths.iter().filter(|path| names_something(path)).collect();
            if candidates.is_empty() {
                let is_unstable =
                    |script: &str| UNSTABLE.iter().chain(&["row_number"]).any(|word| script.contains(word));
                candidates = paths.iter().filter(|path| !is_unstable(&script(path))).collect();
            }
            candidates.sort_by_key(|path| !names_event(path));
            Err(unclear(candidates.into_iter().map(script).collect()))
        }
    }
}

/// Returns the id that a service gives to each of its events or records, or the column by which the workflow marks a row.
fn usual(guards: Guards<'_>, node: &Node) -> Option<GivenId> {
    if let Some(script) = &node.row().event_id {
        return Some(GivenId(script.clone()));
    }
    let updates = guards.graph.nodes_named(guards.writers(node.name()));
    let columns = updates.flat_map(|update| {
        let filters = list(&update.parameters()["filters"]["conditions"]).map(|one| text(&one["keyName"]));
        list(&update.parameters()["columns"]["matchingColumns"])
            .map(text)
            .chain(filters)
    });
    // The number of a row is another row's once one above it is deleted.
    let path = columns
        .filter(|column| column != "row_number")
        .map(|column| vec![Step::Field(column)])
        .find(|path| names_event(path))?;
    Some(GivenId(format!("$json{}", accessor(&path))))
}

/// Returns whether a marked row may be due again, because its mark is computed, such as a date or a count, and is not just tested for empty.
fn may_come_again(guards: Guards<'_>, reader: &str) -> bool {
    let graph = guards.graph;
    let Some(own) = graph.node(reader) else { return false };
    let filters = graph
        .reachable_from(reader)
        .into_iter()
        .filter_map(|node| graph.node(node));
    let filters = filters.filter(|node| name(node) == reader || is_fork(node) || service(node) == "code");
    let filters: String = filters
        .map(|node| node.parameters().to_string().to_lowercase())
        .collect();
    let mut wanted = conditions(own);
    wanted.extend(
        required_fields(graph, reader, &|_| true)
            .as_object()
            .cloned()
            .unwrap_or_default(),
    );
    let columns = |update: &Node| {
        let parameters = update.parameters();
        let keys: Vec<_> = list(&parameters["columns"]["matchingColumns"]).map(text).collect();
        let mapped = parameters["columns"]["value"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(column, value)| (column.clone(), value.to_string()));
        let listed =
            list(&parameters["fieldsUi"]["fieldValues"]).chain(list(&parameters["propertiesUi"]["propertyValues"]));
        let listed = listed.map(|field| (text(&field["fieldId"]) + &text(&field["key"]), field.to_string()));
        mapped
            .chain(listed)
            .filter(|(column, _)| !keys.contains(column) && column != "id")
            .collect::<Vec<_>>()
    };
    let updates = guards.writers(name(own)).filter_map(|writer| graph.node(writer));
    updates.flat_map(columns).any(|(column, value)| {
        let is_tested = filters.contains(&column.split('|').next().unwrap_or_default().to_lowercase());
        let wants_empty = wanted
            .get(&column)
            .is_some_and(|value| value.is_null() || value == "" || value == ABSENT);
        value.contains("{{") && is_tested && !wants_empty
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

/// Writes a path as JavaScript.
fn accessor(path: &[Step]) -> String {
    let step = |step: &Step| match step {
        Step::Field(name)
            if name.starts_with(char::is_alphabetic) && name.chars().all(|c| c.is_alphanumeric() || c == '_') =>
        {
            format!(".{name}")
        }
        Step::Field(name) => format!("[{}]", literal(name)),
        Step::Element => "[0]".to_owned(),
    };
    path.iter().map(step).collect()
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
