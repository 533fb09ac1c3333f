//! The id by which a repair knows an event again. A wrong one swallows real events, so only a clear one is chosen unasked.

use super::canvas::{name, service};
use super::expressions::{accessor, literal, reference};
use super::given_id::GivenId;
use super::id_fields::{candidates, names_something, only_clear, script, varying_paths};
use super::lists::Way;
use crate::drill::wording::{and, distinct, in_quotes};
use crate::n8n::analysis::{Guards, access, uses_server};
use crate::n8n::model::{FieldReference, Graph, TriggerKind, field_references};
use crate::terminal::printable;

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
