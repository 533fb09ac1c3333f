//! Chooses the smallest repair for each write.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use twox_hash::XxHash3_128;

use super::canvas::Canvas;
use super::canvas::{name, service, typed};
use super::claim::{Claim, HOLD_MINUTES, Jobs};
use super::event_id::{self, EventId, EventIds};
use super::expressions::literal;
use super::given_id::{self, GivenId};
use super::tools::{self, MovedTool};
use super::{
    Findings, Repair, RepairError, RepairOptions, RepairStep, RepeatedWrite, Repetition, Site, UnclearId, in_place,
    logic, retries,
};
use crate::n8n::analysis::{Guards, WorkflowSet, access, is_fork};
use crate::n8n::model::{Node, TABLE_PREFIX, TriggerKind, is_claim_node, is_route, uses_claims};
use crate::terminal::printable;

struct Planner<'p> {
    workflows: &'p WorkflowSet,
    workflow: usize,
    guards: Guards<'p>,
    options: &'p RepairOptions,
    /// The id that the user has given for each trigger.
    given: BTreeMap<&'p str, &'p GivenId>,
    canvas: Canvas,
    /// What sets its keys and its table apart from those of other workflows.
    tag: String,
    claims: Vec<Claim>,
    tools: Vec<MovedTool>,
    steps: Vec<RepairStep>,
    notes: Vec<String>,
}

impl WorkflowSet {
    pub(crate) fn repair(
        &self,
        workflow: usize,
        Findings {
            repeated,
            needs_claim,
            silent,
        }: &Findings,
        options: &RepairOptions,
    ) -> Result<Repair, RepairError> {
        let graph = self.graph(workflow);
        let identity = json!([
            graph.name,
            graph.id,
            graph
                .nodes
                .iter()
                .map(|node| [&node["name"], &node["id"]])
                .collect::<Vec<_>>()
        ]);
        let guards = Guards {
            graph,
            types: &self.types,
        };
        let mut planner = Planner {
            workflows: self,
            workflow,
            guards,
            options,
            given: given_id::by_trigger(self, guards, repeated, &options.ids)?,
            canvas: Canvas {
                json: (*graph.original).clone(),
            },
            tag: format!("{:032x}", XxHash3_128::oneshot(identity.to_string().as_bytes()))[..10].to_owned(),
            claims: Vec::new(),
            tools: Vec::new(),
            steps: Vec::new(),
            notes: Vec::new(),
        };
        let (mut seen, mut unclear) = (Vec::new(), Vec::new());
        for one in repeated {
            let place = (&one.site.node, &one.site.write);
            if !seen.contains(&place) {
                seen.push(place);
                let own: Vec<_> = repeated
                    .iter()
                    .filter(|other| (&other.site.node, &other.site.write) == place)
                    .collect();
                let result = planner.repair(&own, needs_claim.contains(&one.site.node));
                unclear.extend(result.err().unwrap_or_default());
            }
        }
        if !unclear.is_empty() {
            return Err(asking_for(unclear, !options.ids.is_empty()));
        }
        silent.iter().for_each(|node| planner.review_failures(node));
        planner.finish()
    }
}

/// Asks for all missing ids at once, because each try costs a drill.
fn asking_for(mut unclear: Vec<UnclearId>, has_others: bool) -> RepairError {
    let mut triggers = BTreeSet::new();
    unclear.retain(|one| triggers.insert(one.trigger.clone()));
    if has_others || unclear.len() > 1 {
        unclear = unclear.into_iter().map(UnclearId::with_names).collect();
    }
    RepairError::UnclearIds(unclear)
}

impl Planner<'_> {
    fn step(&mut self, node: &str, kind: &'static str, text: String) {
        self.steps.push(RepairStep {
            node: node.to_owned(),
            kind,
            text,
        });
    }

    /// Chooses the repair for all duplicates of one write.
    fn repair(&mut self, all: &[&RepeatedWrite], needs_claim: bool) -> Result<(), Vec<UnclearId>> {
        let Site { node, write, .. } = &all[0].site;
        let (ids, merger) = (self.ids(all.iter().map(|one| &one.site)), self.merger(all));
        let has = |is: &dyn Fn(&Repetition) -> bool| all.iter().any(|one| is(&one.how));
        let has_other = has(&|how| matches!(how, Repetition::Sweeper(_) | Repetition::Resend(_)));
        let is_own = write.as_ref() == Some(node) && !needs_claim && !has_other && merger.is_none();
        if let Some(ids) = ids.as_ref().ok().filter(|_| is_own)
            && (self.add_key(node, all[0].key_header.as_deref(), ids) || self.upsert(node, ids))
        {
            return Ok(());
        }
        let mut has_resend = false;
        for one in all {
            if let Repetition::Tool(tool) = &one.how {
                self.claim_calls(tool);
            }
            let text = match (&one.how, write) {
                (Repetition::Retry(retrying), _) => {
                    retries::turn_off(&mut self.canvas, retrying).map(|text| (retrying, text))
                }
                (Repetition::Loop, Some(write)) => {
                    retries::cut_loop(&mut self.canvas, self.guards, write).map(|text| (write, text))
                }
                // Only its claim tells a person about an item that is not sent again.
                (Repetition::Resend(other), Some(write)) if !has_resend && merger.is_none() => {
                    let text = retries::check_before_resend(&mut self.canvas, write, other);
                    has_resend = text.is_some();
                    text.map(|text| (write, text))
                }
                _ => None,
            };
            text.into_iter()
                .for_each(|(node, text)| self.step(node, "no-retry", text));
        }
        let runs_again = has_resend || has(&|how| matches!(how, Repetition::SecondRun | Repetition::Sweeper(_)));
        match (ids, merger) {
            (_, Some(merger)) if runs_again => self.notes.push(format!(
                "\"{}\" gets no claim, because \"{}\" makes one item of several rows, and a claim on one row would swallow the others. \
                 Write each row by itself, or mark the rows first.",
                printable(node),
                printable(merger)
            )),
            (Ok(ids), None) if runs_again || needs_claim => self.claim(node, node, ids, has_resend),
            (Err(unclear), None) if runs_again => return Err(unclear),
            _ => {}
        }
        for one in all {
            if let Repetition::Sweeper(sweeper) = &one.how {
                let ids = self.ids([sweeper].into_iter());
                ids.into_iter()
                    .for_each(|ids| self.claim(&sweeper.node, node, ids, false));
            }
        }
        Ok(())
    }

    /// Returns the node that makes one item of the several events which an execution brings to a write, unless the user's id is for them all.
    fn merger<'r>(&self, all: &[&'r RepeatedWrite]) -> Option<&'r str> {
        let graph = self.guards.graph;
        all.iter().find_map(|RepeatedWrite { site, mergers, .. }| {
            let trigger_kind = self.workflows.trigger_kind(graph.node(&site.trigger)?);
            let source = event_id::list_of_events(self.guards, (&site.trigger, trigger_kind), &site.node)?;
            let (before, behind) = (graph.upstream(&site.node), graph.reachable_from(source));
            let is_between =
                |node: &&str| *node != source && behind.contains(node) && (*node == site.node || before.contains(node));
            let merger = mergers.iter().map(String::as_str).find(is_between)?;
            let has_rows =
                |node: &str| node == source || (behind.contains(node) && !graph.reachable_from(merger).contains(node));
            let given = self.given.get(site.trigger.as_str());
            given.is_none_or(|id| id.is_of_one_row(has_rows)).then_some(merger)
        })
    }

    fn ids<'s>(&self, sites: impl Iterator<Item = &'s Site>) -> Result<EventIds, Vec<UnclearId>> {
        let mut unclear = Vec::new();
        let (graph, mut all, mut is_shared) = (self.guards.graph, Vec::<EventId>::new(), false);
        for Site { trigger, node, .. } in sites {
            let trigger_kind = self.workflows.trigger_kind(graph.get(trigger));
            let id = event_id::find(
                self.guards,
                (trigger, trigger_kind),
                node,
                self.given.get(trigger.as_str()).copied(),
            );
            match id {
                Ok(id) if all.contains(&id) => {}
                Ok(id) => all.push(id),
                Err(why) => unclear.push(why),
            }
            let is_other = |other: &Node| {
                self.guards.types.is_trigger(other) && name(other) != trigger && graph.reaches(name(other), node)
            };
            is_shared |= graph.nodes.iter().any(is_other);
        }
        unclear.is_empty().then_some(EventIds { all, is_shared }).ok_or(unclear)
    }

    /// Returns whether one event may reach a node as several items.
    fn may_fan_out(&self, ids: &EventIds, write: &str) -> bool {
        let graph = self.guards.graph;
        let between = graph
            .upstream(write)
            .into_iter()
            .filter(|node| ids.all.iter().any(|id| graph.reaches(&id.source, node)));
        between
            .filter_map(|node| graph.node(node))
            .any(|node| node.row().splits_items || access(self.guards.types, node).reads)
    }

    fn add_key(&mut self, write: &str, header: Option<&str>, ids: &EventIds) -> bool {
        // The position of a row's items changes as other rows are done.
        let place = match ids.are_per_item() {
            true if self.may_fan_out(ids, write) => return false,
            true => "",
            false => " + `:${$runIndex}:${$itemIndex}`",
        };
        let place = ids
            .scope()
            .map_or_else(String::new, |scope| format!(" + ':' + encodeURIComponent({scope})"))
            + place;
        let node: String = write.chars().filter(char::is_ascii_alphanumeric).take(30).collect();
        let number = self
            .guards
            .graph
            .names()
            .position(|own| own == write)
            .unwrap_or_default();
        // An event without its id gets no key, and not that of all such events.
        let key = format!(
            "[{}].filter(id => id && !String(id).includes('undefined')).map(id => {} + encodeURIComponent(id){place})[0]",
            ids.expression(),
            literal(&format!("{}:{node}{number}:", self.tag)),
        );
        let own = self.canvas.node(write);
        let Some((header, keyed)) = header.and_then(|header| Some((header, in_place::with_key(own, header, &key)?)))
        else {
            return false;
        };
        let kind = if own["type"] == keyed["type"] {
            ""
        } else {
            "is an HTTP Request with the same credential, and "
        };
        self.canvas.edit(write, |node| *node = keyed);
        self.step(
            write,
            "key",
            format!("{kind}sends an {header} made from {}", shown(ids)),
        );
        true
    }

    fn upsert(&mut self, write: &str, ids: &EventIds) -> bool {
        let ([id], false) = (&ids.all[..], ids.is_shared || self.may_fan_out(ids, write)) else {
            return false;
        };
        let may_race = self
            .guards
            .graph
            .node(&id.trigger)
            .is_some_and(|node| self.workflows.trigger_kind(node) == TriggerKind::Sender);
        let (graph, types) = (self.guards.graph, self.guards.types);
        // It would overwrite the row that another node adds for the same id.
        let own = access(types, &typed(self.canvas.node(write)));
        let is_rival =
            |node: &Node| name(node) != write && access(types, node).writes && access(types, node).shares(&own);
        let upsert = in_place::as_upsert(graph, self.canvas.node(write), id, may_race);
        let Some((upsert, column)) = upsert.filter(|_| !graph.nodes.iter().any(is_rival)) else {
            return false;
        };
        self.canvas.edit(write, |node| *node = upsert);
        self.step(
            write,
            "upsert",
            format!("is an upsert that matches the column \"{}\"", printable(&column)),
        );
        true
    }

    fn has_claim(&self, write: &str) -> bool {
        let graph = self.guards.graph;
        let mut before = graph.before(write).into_iter().filter_map(|node| graph.node(node));
        before.any(is_route) || self.claims.iter().any(|claim| claim.write == write)
    }

    /// Lets a node's failure go to review. It may be repeated, so its claim stops no other execution and needs no id.
    fn review_failures(&mut self, write: &str) {
        // Record follows only one output, and a later drill may name a node that a repair has added.
        let node = self.guards.graph.node(write);
        if node.is_none_or(|node| is_fork(node) || is_claim_node(node)) || self.has_claim(write) {
            return;
        }
        let text = "has a claim for each execution, so that a failure goes to review. Its work was lost unnoticed";
        self.step(write, "claim", text.to_owned());
        self.claims.push(Claim {
            write: write.to_owned(),
            job: write.to_owned(),
            jobs: Jobs::Executions,
            has_resend: false,
        });
    }

    fn claim(&mut self, write: &str, job: &str, ids: EventIds, has_resend: bool) {
        if self.has_claim(write) {
            return;
        }
        if let Some(text) = retries::turn_off(&mut self.canvas, write) {
            self.step(write, "no-retry", text);
        }
        self.step(
            write,
            "claim",
            format!(
                "runs only after a claim on {}. An unknown outcome goes to review",
                shown(&ids)
            ),
        );
        self.claims.push(Claim {
            write: write.to_owned(),
            job: job.to_owned(),
            jobs: Jobs::Events(ids),
            has_resend,
        });
    }

    fn claim_calls(&mut self, tool: &str) {
        if self.tools.iter().any(|moved| moved.tool == tool) {
            return;
        }
        match MovedTool::new(self.workflows, self.workflow, tool) {
            Ok(moved) => {
                let span = match moved.is_served {
                    true => format!("for {HOLD_MINUTES} minutes, and for the same values until it is reviewed"),
                    false => "for the rest of that execution".to_owned(),
                };
                let text = format!(
                    "calls this workflow, which makes its write after a claim. An unknown outcome goes to review, and stops the tool {span}"
                );
                if let Some(text) = retries::turn_off(&mut self.canvas, tool) {
                    self.step(tool, "no-retry", text);
                }
                self.step(tool, "claim", text);
                // The claims of earlier writes change what it reads of them.
                self.canvas.edit(tool, |node| node.clone_from(&moved.caller));
                self.tools.push(moved);
            }
            Err(why) => {
                let note = format!("\"{}\" gets no claim, because {why}.", printable(tool));
                self.notes.extend((!self.notes.contains(&note)).then_some(note));
            }
        }
    }

    fn finish(mut self) -> Result<Repair, RepairError> {
        if !(self.claims.is_empty() && self.tools.is_empty()) {
            let (settings, id) = (&self.canvas.json["settings"], &self.guards.graph.id);
            let is_listed = settings["callerIds"]
                .as_str()
                .is_some_and(|ids| ids.split(',').any(|one| one.trim() == id));
            if settings["callerPolicy"] == "none" || (settings["callerPolicy"] == "workflowsFromAList" && !is_listed) {
                return Err(RepairError::NoSelfCalls);
            }
            if settings["binaryMode"] == "combined" {
                return Err(RepairError::CombinedBinaryMode);
            }
            self.claims.iter().for_each(|claim| claim.add_to(&mut self.canvas));
            if !self.canvas.nodes().any(|node| uses_claims(&typed(node))) {
                logic::add(
                    &mut self.canvas,
                    &self.options.store,
                    &format!("{TABLE_PREFIX}{}", self.tag),
                );
            }
            tools::add(&mut self.canvas, &self.tools);
        }
        let has_handler = self.canvas.json["settings"]["errorWorkflow"]
            .as_str()
            .is_some_and(|id| !id.is_empty())
            || self.canvas.nodes().any(|node| service(node) == "errorTrigger");
        let needs_handler = !has_handler && self.steps.iter().any(|step| matches!(step.kind, "claim" | "no-retry"));
        let note =
            "A job that needs review fails an execution. Set an error workflow in n8n, so that a person is told.";
        Ok(Repair {
            workflow: self.canvas.json,
            steps: self.steps,
            notes: self
                .notes
                .into_iter()
                .chain(needs_handler.then(|| note.to_owned()))
                .collect(),
        })
    }
}

fn shown(ids: &EventIds) -> String {
    ids.all
        .iter()
        .map(|id| printable(given_id::without_check(&id.expression)))
        .collect::<Vec<_>>()
        .join(" or ")
}
