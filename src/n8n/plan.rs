//! What is drilled of a set of workflows: the triggers that bring work, each with the sweepers that follow it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::change::Change;
use super::claims::{is_claims_sweeper, is_moved_tool, only_keeps_claims, shorten_age_limit};
use super::copy::shorten_waits;
use super::credentials::needs_server;
use super::files::GivenWorkflow;
use super::flow::{Flow, name, short_kind, text};
use super::mending::{MOCKED_MODELS, before_a_run, call_tools};
use super::node_type::{Catalog, NodeTypes};
use crate::terminal::printable;

/// What starts a trigger, which decides what follows a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A sender that may deliver an event more than once.
    Sender,
    /// A clock, whose next tick comes in any case.
    Clock,
    /// n8n asks a service, and gives each item once.
    Poller,
    Person,
    /// Another execution: it calls a sub-workflow, or fails.
    Caller,
}

/// A node of one of the workflows.
pub(super) type Place = (usize, String);

/// One trigger to drill.
#[derive(Clone, Debug)]
pub(crate) struct Case {
    pub(super) workflow: usize,
    pub(crate) trigger: String,
    pub(super) sweepers: Vec<Place>,
    /// The writes that the event should reach. With none, it takes the branch that has most.
    pub(crate) reach: Vec<String>,
    /// Whether the user's event is for this trigger.
    pub(super) takes_event: bool,
    /// Whether it also follows another trigger. If it did anything there, it is that one's sweeper and is not drilled alone.
    pub(crate) may_be_sweeper: bool,
}

/// Why a workflow has nothing to drill.
#[derive(Debug)]
pub(crate) enum NoCase {
    /// It is drilled with others, or writes nothing.
    Skipped(String),
    Unusable(String),
}

/// All given workflows, as far as they can be made ready without a run.
#[derive(Debug)]
pub(crate) struct Library {
    pub(crate) given: Vec<GivenWorkflow>,
    /// The working copies, each with what was changed in it.
    pub(super) flows: Vec<(Flow, Vec<Change>)>,
    pub(super) types: std::sync::Arc<NodeTypes>,
    /// The types of credentials that are for servers without a mock.
    servers: BTreeSet<String>,
    /// The event for a sweeper.
    pub(crate) sweep_event: Option<Value>,
}

impl Library {
    pub(super) fn new(given: Vec<GivenWorkflow>, catalog: &Catalog, version: &str) -> Self {
        let copy = |given: &GivenWorkflow| {
            let mut flow = given.source.flow.clone();
            let proxied = flow.remove_proxies().into_iter();
            let mut changes: Vec<_> = proxied
                .map(|name| Change::new(&name, super::change::ChangeKind::WithoutProxy))
                .collect();
            changes.extend(shorten_waits(&mut flow));
            changes.extend(shorten_age_limit(&mut flow));
            if given.source.mends {
                changes.extend(call_tools(&mut flow));
            }
            (flow, changes)
        };
        let mut flows: Vec<_> = given.iter().map(copy).collect();
        let types = NodeTypes::of(flows.iter().flat_map(|(flow, _)| &flow.nodes), catalog);
        for ((flow, changes), _) in flows.iter_mut().zip(&given).filter(|(_, given)| given.source.mends) {
            changes.extend(before_a_run(flow, &types, version));
        }
        let models = MOCKED_MODELS.map(|(_, kind, _)| serde_json::json!({"type": kind}));
        let names = catalog.credentials.iter().map(name);
        Self {
            servers: names
                .filter(|name| needs_server(&catalog.credentials, name))
                .map(str::to_owned)
                .collect(),
            // The changes have brought nodes of further kinds.
            types: NodeTypes::of(flows.iter().flat_map(|(flow, _)| &flow.nodes).chain(&models), catalog).into(),
            given,
            flows,
            sweep_event: None,
        }
    }

    pub(super) fn flow(&self, workflow: usize) -> &Flow {
        &self.flows[workflow].0
    }

    /// Iterates over the types of credential that a node needs for servers without a mock.
    pub(super) fn servers_of(&self, node: &Value) -> impl Iterator<Item = String> {
        let kinds = self.types.credentials(node).into_iter();
        kinds.filter(|kind| self.servers.contains(kind))
    }

    /// Returns the first of those types.
    pub(super) fn server_of(&self, node: &Value) -> Option<String> {
        self.servers_of(node).next()
    }

    /// Returns whether a node writes to a mocked service.
    pub(super) fn writes(&self, node: &Value) -> bool {
        self.types.writes(node) && self.server_of(node).is_none()
    }

    pub(super) fn origin(&self, trigger: &Value) -> Origin {
        match short_kind(trigger) {
            "scheduleTrigger" | "cron" | "interval" => Origin::Clock,
            "emailReadImap" | "localFileTrigger" => Origin::Poller,
            "manualTrigger" | "start" | "chatTrigger" | "manualChatTrigger" | "evaluationTrigger" => Origin::Person,
            "executeWorkflowTrigger" | "errorTrigger" => Origin::Caller,
            _ if self.types.polls(trigger) => Origin::Poller,
            _ => Origin::Sender,
        }
    }

    /// Returns the first trigger of a kind in a workflow.
    pub(super) fn trigger_of(&self, workflow: usize, kind: &str) -> Option<Place> {
        let found = self
            .flow(workflow)
            .nodes
            .iter()
            .find(|node| short_kind(node) == kind && node["disabled"] != true)?;
        Some((workflow, name(found).to_owned()))
    }

    /// Returns the trigger that a node calls, and whether that is only assumed because the workflow that it names was not given.
    pub(super) fn callee(&self, workflow: usize, node: &Value) -> Option<(Place, bool)> {
        let named = Some(&node["parameters"]["workflowId"]).filter(|_| calls_workflow(node))?;
        let (id, listed) = (text(named), named["cachedResultName"].as_str());
        let entry = |at: usize| self.trigger_of(at, "executeWorkflowTrigger");
        // Of several files with one id or name, the node's own comes first.
        let all = || [workflow].into_iter().chain(0..self.flows.len());
        let known = match id.contains("$workflow.id") {
            true => entry(workflow),
            false => (all()
                .filter(|at| !id.is_empty() && self.flow(*at).id == id)
                .find_map(entry))
            .or_else(|| all().filter(|at| listed == Some(&self.flow(*at).name)).find_map(entry)),
        };
        let assumed = entry(workflow).filter(|(_, trigger)| {
            let flow = self.flow(workflow);
            let would_recur = flow.leads(trigger, name(node)) && !is_moved_tool(flow, name(node));
            self.given[workflow].source.mends && !would_recur && !only_keeps_claims(flow, trigger)
        });
        known.map(|place| (place, false)).or(assumed.map(|place| (place, true)))
    }

    /// Returns the trigger that runs when a workflow fails.
    pub(super) fn error_handler(&self, workflow: usize) -> Option<Place> {
        let id = text(&self.flow(workflow).original["settings"]["errorWorkflow"]);
        let named = (0..self.flows.len()).find(|at| !id.is_empty() && self.flow(*at).id == id);
        self.trigger_of(named.unwrap_or(workflow), "errorTrigger")
    }

    /// Returns all nodes that can run because of one, also in sub-workflows.
    pub(super) fn behind(&self, workflow: usize, start: &str) -> Vec<(usize, &Value)> {
        let (mut found, mut seen, mut next) = (Vec::new(), BTreeSet::new(), vec![(workflow, start.to_owned())]);
        while let Some((at, start)) = next.pop() {
            let flow = self.flow(at);
            for node in flow.from(&start).into_iter().filter_map(|name| flow.node(name)) {
                if seen.insert((at, name(node))) {
                    found.push((at, node));
                    next.extend(self.callee(at, node).map(|(place, _)| place));
                }
            }
        }
        found
    }

    fn writes_behind(&self, (workflow, trigger): &Place) -> usize {
        self.behind(*workflow, trigger)
            .iter()
            .filter(|(_, node)| self.writes(node))
            .count()
    }

    /// Returns the triggers of a workflow that start by themselves. Authors turn off the trigger of what they publish.
    pub(super) fn own_triggers(&self, workflow: usize) -> Vec<&Value> {
        let all = || {
            self.flow(workflow)
                .nodes
                .iter()
                .filter(|node| self.types.is_trigger(node) && self.origin(node) != Origin::Caller)
        };
        let is_on = |node: &&Value| node["disabled"] != true;
        let has_work = all()
            .filter(is_on)
            .any(|node| !self.flow(workflow).outputs(name(node)).concat().is_empty());
        all().filter(|node| !has_work || is_on(node)).collect()
    }

    /// Returns whether a trigger starts nothing that another does not.
    pub(super) fn is_alias(&self, workflow: usize, trigger: &str, of: &str) -> bool {
        let flow = self.flow(workflow);
        flow.from(trigger)
            .difference(&flow.from(of))
            .all(|node| *node == trigger)
    }

    /// Returns a workflow that calls this one, or has it as its error workflow.
    fn caller_of(&self, workflow: usize) -> Option<usize> {
        let calls = |at: &usize| {
            let called = self
                .flow(*at)
                .nodes
                .iter()
                .filter_map(|node| Some(self.callee(*at, node)?.0));
            *at != workflow
                && called
                    .chain(self.error_handler(*at))
                    .any(|(callee, _)| callee == workflow)
        };
        (0..self.flows.len()).find(calls)
    }

    /// Returns what to drill of a workflow, the trigger with most writes first. `is_chosen` says that the user has asked for this one.
    pub(crate) fn cases(&self, workflow: usize, is_chosen: bool) -> Result<Vec<Case>, NoCase> {
        let (flow, given) = (self.flow(workflow), &self.given[workflow]);
        if let Some(defect) = &given.defect {
            return Err(NoCase::Unusable(defect.clone()));
        }
        if flow.original["isArchived"] == true && !is_chosen {
            return Err(NoCase::Skipped("it is archived".to_owned()));
        }
        let with = |role: &str, other: usize| {
            NoCase::Skipped(format!(
                "it runs as {role} of \"{}\"",
                printable(&self.flow(other).name)
            ))
        };
        let place = |node: &Value| (workflow, name(node).to_owned());
        let mut triggers = self.own_triggers(workflow);
        triggers.retain(|node| !is_claims_sweeper(flow, name(node)));
        // A manual trigger beside another is there for trying.
        let is_automatic = |node: &Value| short_kind(node) != "manualTrigger";
        let others = triggers.clone();
        triggers.retain(|node| {
            is_automatic(node)
                || !others
                    .iter()
                    .filter(|other| is_automatic(other))
                    .any(|other| self.is_alias(workflow, name(node), name(other)))
        });
        let follower = |node: &&Value| Some((name(node).to_owned(), self.worker_of(&place(node))?));
        let followers: Vec<_> = triggers.iter().filter_map(follower).collect();
        let is_sweeper = |(schedule, worker): &&(String, Place)| {
            let own = (workflow, schedule.clone());
            let is_sure = worker.0 != workflow || self.is_sweeper_of(&own, worker);
            is_sure && !(is_chosen && worker.0 != workflow) && !self.follows(worker, &own)
        };
        let sweepers: Vec<_> = followers.iter().filter(is_sweeper).collect();
        triggers.retain(|node| {
            !sweepers
                .iter()
                .any(|(sweeper, _)| self.is_alias(workflow, name(node), sweeper))
        });
        let count = |trigger: &Place| {
            self.writes_behind(trigger)
                + self
                    .sweepers(trigger)
                    .iter()
                    .map(|sweeper| self.writes_behind(sweeper))
                    .sum::<usize>()
        };
        if !triggers.iter().any(|node| count(&place(node)) > 0) {
            if let Some((_, worker)) = sweepers.first().filter(|(_, worker)| worker.0 != workflow) {
                return Err(with("the sweeper", worker.0));
            }
            if let Some(caller) = self.caller_of(workflow).filter(|_| !is_chosen) {
                return Err(with("a sub-workflow or error workflow", caller));
            }
            // Nobody calls it here, so the drill does.
            triggers.extend(flow.nodes.iter().filter(|node| self.origin(node) == Origin::Caller));
        }
        let first = triggers.first().map(|node| printable(name(node)));
        let is_follower = |node: &Value| {
            followers
                .iter()
                .any(|(schedule, worker)| schedule == name(node) && worker.0 == workflow && !self.is_clock(worker))
        };
        triggers.retain(|node| count(&place(node)) > 0);
        triggers.sort_by_key(|node| {
            (
                is_follower(node),
                std::cmp::Reverse(count(&place(node))),
                self.origin(node) != Origin::Sender,
            )
        });
        let case = |(at, node): (usize, &&Value)| Case {
            workflow,
            trigger: name(node).to_owned(),
            sweepers: self.sweepers(&place(node)),
            reach: Vec::new(),
            takes_event: at == 0,
            may_be_sweeper: is_follower(node),
        };
        match first {
            None => Err(NoCase::Unusable("it has no trigger, so nothing starts it".to_owned())),
            Some(first) if triggers.is_empty() => Err(self.without_writes(workflow, &first)),
            Some(_) => Ok(triggers.iter().enumerate().map(case).collect()),
        }
    }

    /// Says why a workflow has no write, which is harmless only if all of its nodes and those of its sub-workflows are known.
    fn without_writes(&self, workflow: usize, trigger: &str) -> NoCase {
        let called = self.flow(workflow).names().flat_map(|node| self.behind(workflow, node));
        let workflows: BTreeSet<_> = called.map(|(at, _)| at).chain([workflow]).collect();
        let mut originals = workflows
            .into_iter()
            .flat_map(|at| self.given[at].source.flow.nodes.iter().map(move |node| (at, node)));
        let is_opaque = |&(at, node): &(usize, &Value)| {
            let is_missing = calls_workflow(node) && self.callee(at, node).is_none();
            node["disabled"] != true
                && !self.types.is_trigger(node)
                && (!self.types.knows(node) || is_missing || self.types.writes(node) || has_script_with_request(node))
        };
        let nothing = format!("nothing behind \"{trigger}\" writes to a service");
        match originals.find(is_opaque) {
            Some((_, node)) => NoCase::Unusable(format!(
                "{nothing} that ackdrop mocks, and it cannot see what \"{}\" does",
                printable(name(node))
            )),
            None => NoCase::Skipped(format!("{nothing}, so nothing can happen twice")),
        }
    }
}

/// Returns whether a node's script may send a request by itself.
fn has_script_with_request(node: &Value) -> bool {
    const CLIENTS: [&str; 10] = [
        "httpRequest",
        "helpers.request",
        "fetch(",
        "axios",
        "require('http",
        r#"require(\"http"#,
        "node:http",
        "requests.",
        "urllib",
        "httpx",
    ];
    let parameters = node["parameters"].to_string();
    matches!(short_kind(node), "code" | "toolCode" | "function" | "functionItem")
        && CLIENTS.iter().any(|client| parameters.contains(client))
}

/// Returns whether a node calls a stored workflow.
pub(super) fn calls_workflow(node: &Value) -> bool {
    let is_stored = node["parameters"]["source"]
        .as_str()
        .is_none_or(|source| source == "database");
    matches!(short_kind(node), "executeWorkflow" | "toolWorkflow") && is_stored && node["disabled"] != true
}
