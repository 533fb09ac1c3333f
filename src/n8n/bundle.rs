//! The workflows that run together in one drill: that of the trigger, its sweepers, its sub-workflows and its error workflows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};

use super::change::{Change, ChangeKind};
use super::claims::{is_added_by_fix, is_claim_node, is_claims_sweeper};
use super::event::item;
use super::flow::{Flow, list, name, short_kind, text};
use super::insight::quoted;
use super::mending::Pins;
use super::node_type::NodeTypes;
use super::plan::{Case, Library, Origin, Place};
use super::seeds::{Samples, Subject};
use super::server_credentials::ServerCredentials;
use super::store::Guards;

/// One workflow of a bundle, cut to the nodes that can run.
#[derive(Clone, Debug)]
pub(super) struct Member {
    /// Its position among the given workflows.
    pub(super) workflow: usize,
    pub(super) flow: Flow,
    /// The names of its other nodes. Expressions may ask whether they ran.
    pub(super) idle: Vec<String>,
    /// The member that each node calls.
    pub(super) calls: BTreeMap<String, usize>,
    pub(super) error_handler: Option<usize>,
    /// The nodes that write to a mock, themselves or through a sub-workflow.
    pub(super) writes: Vec<String>,
    /// The requests that looked like writes and only read.
    pub(super) queries: Vec<String>,
    /// The writes that the event should reach.
    pub(super) aims: Vec<String>,
    /// The items of the nodes that are replaced.
    pub(super) pins: Pins,
    /// The items of the nodes that write, and then cannot read the response.
    pub(super) completed: Pins,
    pub(super) samples: Samples,
    pub(super) changes: Vec<Change>,
}

/// A trigger that the drill starts.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) member: usize,
    pub(super) node: String,
    /// Its item or items, with `{run}`.
    pub(super) event: Value,
}

#[derive(Clone, Debug)]
pub(super) struct Bundle {
    /// The first has the trigger.
    pub(super) members: Vec<Member>,
    /// The trigger, and then the sweepers.
    pub(super) entries: Vec<Entry>,
    pub(super) origin: Origin,
    pub(super) types: Arc<NodeTypes>,
    pub(super) credentials: ServerCredentials,
    /// The node that lists the work and the one that should mark it, if the next tick does the same work again without any fault.
    pub(super) idle_mark: Option<(String, String)>,
}

impl Bundle {
    /// Fails if the user's headers have no place, or if it is unclear which credential a node gets.
    pub(super) fn new(library: &Library, case: &Case) -> Result<Self, String> {
        let started: Vec<Place> = [(case.workflow, case.trigger.clone())]
            .into_iter()
            .chain(case.sweepers.clone())
            .collect();
        let live = live_nodes(library, &started);
        let position = |workflow: usize| live.iter().position(|(known, _)| *known == workflow);
        let members = live
            .iter()
            .map(|(workflow, nodes)| Member::new(library, case, *workflow, nodes, &position));
        let trigger = library.flow(case.workflow).node(&case.trigger).unwrap_or(&Value::Null);
        let mut bundle = Self {
            members: members.collect(),
            entries: Vec::new(),
            origin: library.origin(trigger),
            types: Arc::clone(&library.types),
            credentials: ServerCredentials::default(),
            idle_mark: None,
        };
        bundle.pass_on_readings();
        let source = &library.given[case.workflow].source;
        bundle.choose_credentials(library, &source.credentials)?;
        for (at, (workflow, node)) in started.into_iter().enumerate() {
            let given = if at == 0 {
                source.event.as_ref().filter(|_| case.takes_event)
            } else {
                library.sweep_event.as_ref()
            };
            let member = position(workflow).unwrap_or_default();
            let event = bundle.members[member].event(&node, given);
            bundle.entries.push(Entry { member, node, event });
        }
        match bundle.entries[0].event["headers"]
            .as_object_mut()
            .filter(|_| short_kind(trigger) == "webhook")
        {
            Some(headers) => headers.extend(
                source
                    .headers
                    .iter()
                    .map(|(name, value)| (name.to_ascii_lowercase(), json!(value))),
            ),
            None if source.headers.is_empty()
                || library.given[case.workflow].has_webhook()
                || library.given.len() > 1 => {}
            None => return Err(format!("-H is for a Webhook node, but \"{}\" starts it", case.trigger)),
        }
        bundle.seed_lists();
        Ok(bundle)
    }

    /// Chooses the user's credentials for the nodes that reach a real server. A trigger does not, because the copy replaces it.
    fn choose_credentials(&mut self, library: &Library, given: &[Value]) -> Result<(), String> {
        for (at, Member { flow, .. }) in self.members.iter().enumerate() {
            let runs = |node: &&Value| node["disabled"] != true && !self.types.is_trigger(node);
            for node in flow.nodes.iter().filter(runs) {
                let located = |problem: String| match at {
                    0 => format!("{} {problem}", quoted(name(node))),
                    _ => format!(
                        "{} of the workflow {} {problem}",
                        quoted(name(node)),
                        quoted(&flow.name)
                    ),
                };
                for kind in library.servers_of(node) {
                    self.credentials.add(given, at, node, &kind).map_err(located)?;
                }
            }
        }
        Ok(())
    }

    /// Lets each node that calls a sub-workflow ask for what that one reads.
    fn pass_on_readings(&mut self) {
        for at in (0..self.members.len()).rev() {
            for (caller, callee) in self.members[at].calls.clone() {
                if self.members[at].flow.node(&caller).is_some_and(is_added_by_fix) {
                    continue;
                }
                let callee = &self.members[callee];
                let trigger = callee
                    .flow
                    .nodes
                    .iter()
                    .find(|node| short_kind(node) == "executeWorkflowTrigger");
                let read = trigger.map(|trigger| callee.event(name(trigger), None));
                self.members[at].flow.passed_on.extend(read.map(|read| (caller, read)));
            }
        }
    }

    /// Gives a poller its item, and rows to each node that lists the work of a schedule or of a person.
    fn seed_lists(&mut self) {
        let (
            Entry {
                node: trigger, event, ..
            },
            member,
        ) = (&self.entries[0], &mut self.members[0]);
        let guards = Guards {
            flow: &member.flow,
            types: &self.types,
        };
        let is_aim = |node: &str| member.aims.iter().any(|aim| aim == node);
        let behind = member.flow.without_errors_from(trigger);
        match self.origin {
            Origin::Poller => member
                .samples
                .let_poll(member.flow.node(trigger).unwrap_or(&Value::Null), event),
            Origin::Clock | Origin::Person => {
                let mut lists: Vec<_> = member
                    .flow
                    .nodes
                    .iter()
                    .filter(|node| behind.contains(name(node)) && Samples::lists(guards, node))
                    .collect();
                lists.retain(|node| !guards.is_log(name(node)) && member.flow.from(name(node)).into_iter().any(is_aim));
                // A later list may name what is done already, so only the first gets rows now.
                for node in lists
                    .iter()
                    .filter(|node| !lists.iter().any(|other| member.flow.leads(name(other), name(node))))
                {
                    member.samples.let_find(guards, name(node), &is_aim);
                }
            }
            Origin::Sender | Origin::Caller => {}
        }
    }

    /// Takes a node for a read once its sub-workflow has turned out to write nothing.
    pub(super) fn drop_idle_calls(&mut self) {
        let has_write = |callee: &Member| {
            let mut triggers = callee
                .flow
                .nodes
                .iter()
                .filter(|node| short_kind(node) == "executeWorkflowTrigger");
            triggers.any(|trigger| {
                callee
                    .writes
                    .iter()
                    .any(|write| callee.flow.leads(name(trigger), write))
            })
        };
        let writing: Vec<bool> = self.members.iter().map(has_write).collect();
        for Member {
            calls, writes, aims, ..
        } in &mut self.members
        {
            writes.retain(|write| calls.get(write).is_none_or(|callee| writing[*callee]));
            aims.retain(|aim| writes.contains(aim));
        }
    }

    pub(super) fn trigger(&self) -> &Value {
        self.members[0].flow.node(&self.entries[0].node).unwrap_or(&Value::Null)
    }

    /// Iterates over the nodes of all members that are not replaced.
    pub(super) fn nodes(&self) -> impl Iterator<Item = &Value> {
        self.members.iter().flat_map(|member| {
            let nodes = member.flow.nodes.iter();
            nodes.filter(|node| node["disabled"] != true && !member.pins.contains_key(name(node)))
        })
    }

    pub(super) fn guards(&self, member: usize) -> Guards<'_> {
        Guards {
            flow: &self.members[member].flow,
            types: &self.types,
        }
    }

    pub(super) fn subjects(&self) -> Vec<Subject> {
        self.members
            .iter()
            .flat_map(|member| member.samples.subjects(&member.flow))
            .collect()
    }

    /// Returns whether anything starts the job a second time without a person.
    pub(super) fn runs_again(&self) -> bool {
        let has_handler = self.members.iter().any(|member| member.error_handler.is_some());
        matches!(self.origin, Origin::Sender | Origin::Clock) || self.own_sweepers().next().is_some() || has_handler
    }

    /// Iterates over the sweepers that the owner has built. That of the claims never writes.
    pub(super) fn own_sweepers(&self) -> impl Iterator<Item = &Entry> {
        self.entries[1..]
            .iter()
            .filter(|entry| !is_claims_sweeper(&self.members[entry.member].flow, &entry.node))
    }

    /// Returns whether the sender gets the response only when the workflow says so, and thus learns of a failure.
    pub(super) fn reports_errors(&self) -> bool {
        let mode = self.trigger()["parameters"]["responseMode"].as_str();
        short_kind(self.trigger()) == "webhook" && matches!(mode, Some("lastNode" | "responseNode"))
    }
}

/// Returns the workflows that can run because of these triggers, each with its nodes that can.
fn live_nodes(library: &Library, started: &[Place]) -> Vec<(usize, BTreeSet<String>)> {
    let mut live: Vec<(usize, BTreeSet<String>)> = Vec::new();
    let mut next: Vec<Place> = started.iter().rev().cloned().collect();
    while let Some((workflow, trigger)) = next.pop() {
        for (at, node) in library.behind(workflow, &trigger) {
            let known = live.iter().position(|(known, _)| *known == at).unwrap_or_else(|| {
                live.push((at, BTreeSet::new()));
                next.extend(library.error_handler(at));
                live.len() - 1
            });
            live[known].1.insert(name(node).to_owned());
        }
    }
    live
}

impl Member {
    fn new(
        library: &Library,
        case: &Case,
        workflow: usize,
        live: &BTreeSet<String>,
        position: &dyn Fn(usize) -> Option<usize>,
    ) -> Self {
        let (mut flow, mut changes) = library.flows[workflow].clone();
        let idle = flow
            .names()
            .filter(|name| !live.contains(*name))
            .map(str::to_owned)
            .collect();
        flow.retain(live);
        changes.retain(|change| live.contains(&change.node));
        let (mut calls, mut writes) = (BTreeMap::new(), Vec::new());
        for node in &flow.nodes {
            let callee = library.callee(workflow, node);
            let called = callee
                .iter()
                .flat_map(|((at, trigger), _)| library.behind(*at, trigger));
            if !is_claim_node(node) && (library.writes(node) || { called }.any(|(_, node)| library.writes(node))) {
                writes.push(name(node).to_owned());
            }
            if let Some(((callee, _), is_assumed)) = callee {
                calls.extend(position(callee).map(|member| (name(node).to_owned(), member)));
                changes.extend(is_assumed.then(|| Change::new(name(node), ChangeKind::CallsItself)));
            }
            let asks = node["parameters"]["operation"] == "sendAndWait" && node["disabled"] != true;
            changes.extend(asks.then(|| Change::new(name(node), ChangeKind::Approved)));
        }
        let error_handler = library
            .error_handler(workflow)
            .and_then(|(handler, _)| position(handler));
        let named = text(&flow.original["settings"]["errorWorkflow"]);
        if error_handler.is_none() && !named.is_empty() {
            changes.push(Change::new(&flow.name, ChangeKind::WithoutErrorWorkflow(named)));
        }
        let is_aim = |write: &&String| {
            let callee = library
                .flow(workflow)
                .node(write)
                .and_then(|node| library.callee(workflow, node));
            let mut called = callee
                .iter()
                .flat_map(|((at, trigger), _)| library.behind(*at, trigger));
            case.reach.is_empty()
                || case.reach.contains(write)
                || called.any(|(_, node)| case.reach.iter().any(|wanted| wanted == name(node)))
        };
        Self {
            workflow,
            aims: writes.iter().filter(is_aim).cloned().collect(),
            flow,
            idle,
            calls,
            error_handler,
            writes,
            queries: Vec::new(),
            pins: Pins::new(),
            completed: Pins::new(),
            samples: Samples::default(),
            changes,
        }
    }

    pub(super) fn is_aim(&self, node: &str) -> bool {
        self.aims.iter().any(|aim| aim == node)
    }

    /// Returns the item of a trigger. What the user gives is the body of a webhook, and the whole item of any other trigger.
    fn event(&self, trigger: &str, given: Option<&Value>) -> Value {
        let is_webhook = self
            .flow
            .node(trigger)
            .is_some_and(|node| short_kind(node) == "webhook");
        match given {
            Some(body) if is_webhook => json!({"headers": {}, "params": {}, "query": {}, "body": body}),
            Some(event) => event.clone(),
            None => item(&self.flow, trigger, &|node| self.is_aim(node)),
        }
    }

    /// Returns the names under which its nodes expect a file in an item.
    pub(super) fn file_names(&self) -> BTreeSet<String> {
        let fields = self.flow.nodes.iter().filter_map(|node| node["parameters"].as_object());
        let nested = self
            .flow
            .nodes
            .iter()
            .flat_map(|node| list(&node["parameters"]["bodyParameters"]["parameters"]))
            .filter_map(Value::as_object);
        let named = fields.chain(nested).flatten().filter(|(name, _)| {
            ["binaryPropertyName", "inputDataFieldName", "dataPropertyName"].contains(&name.as_str())
        });
        let named = named.map(|(_, value)| text(value)).filter(|name| !name.contains("{{"));
        named
            .chain(["data", "data0", "attachment_0", "file"].map(str::to_owned))
            .collect()
    }
}
