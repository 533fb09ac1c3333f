//! Chooses the smallest repair for each write.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;

use super::assembly::Assembly;
use super::canvas::{Canvas, name, typed};
use super::claim::{Claim, HOLD_MINUTES, Jobs};
use super::dependence::stale_result;
use super::event_id::{self, EventId, EventIds};
use super::given_id::GivenIds;
use super::in_place::{self, KEY_OF_CLAIM, KEY_OF_EXECUTION};
use super::lists::Way;
use super::response::still_waits;
use super::table_name::TableName;
use super::tools::MovedTool;
use super::values;
use super::{Findings, ProviderKey, Repair, RepairError, RepairOptions, RepeatedWrite, Repetition, Site, UnclearId};
use crate::drill::wording::{in_quotes, time_span};
use crate::n8n::analysis::{Guards, WorkflowSet, access, is_fork};
use crate::n8n::model::{Node, TriggerKind, is_claim_node, is_route, longest_interval};
use crate::terminal::printable;

struct Planner<'p> {
    workflows: &'p WorkflowSet,
    workflow: usize,
    guards: Guards<'p>,
    repeated: &'p [RepeatedWrite],
    given: GivenIds<'p>,
    plan: Assembly,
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
        let guards = Guards {
            graph,
            types: &self.types,
        };
        let is_unclear = |one: &RepeatedWrite| {
            let (way, trigger_kind) = self.way(guards, &one.site, &one.splitters);
            event_id::find(way, trigger_kind, None).is_err()
        };
        let given = GivenIds::new(graph, repeated, &options.ids, &is_unclear)?;
        for Site { trigger, node, .. } in repeated.iter().map(|one| &one.site) {
            let has_period = given.get(trigger, node).is_some_and(|id| !id.periods().is_empty());
            if has_period && self.trigger_kind(graph.get(trigger)) != TriggerKind::Schedule {
                return Err(RepairError::PeriodWithoutSchedule(trigger.clone()));
            }
        }
        let mut planner = Planner {
            workflows: self,
            workflow,
            guards,
            repeated,
            given,
            plan: Assembly {
                canvas: Canvas {
                    json: (*graph.original).clone(),
                },
                table: options.table.clone().unwrap_or_else(|| TableName::of(graph)),
                ..Assembly::default()
            },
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
        if options.reviews_failures {
            silent.iter().for_each(|node| planner.review_failures(node));
        }
        planner.plan.finish(graph, options)
    }

    fn way<'g>(&self, guards: Guards<'g>, site: &'g Site, splitters: &'g BTreeSet<String>) -> (Way<'g>, TriggerKind) {
        let trigger_kind = self.trigger_kind(guards.graph.get(&site.trigger));
        let way = Way {
            guards,
            trigger: &site.trigger,
            write: &site.node,
            rows: event_id::list_of_events(guards, (&site.trigger, trigger_kind), &site.node),
            splitters,
        };
        (way, trigger_kind)
    }
}

/// Asks for all missing ids at once, because each try costs a drill.
fn asking_for(mut unclear: Vec<UnclearId>, has_others: bool) -> RepairError {
    let mut asked = Vec::new();
    unclear.retain(|one| {
        let question = (one.trigger.clone(), one.unnamed.clone());
        let is_new = !asked.contains(&question);
        asked.push(question);
        is_new
    });
    if has_others || unclear.iter().any(|one| one.trigger != unclear[0].trigger) {
        unclear = unclear.into_iter().map(UnclearId::with_names).collect();
    }
    RepairError::UnclearIds(unclear)
}

impl Planner<'_> {
    /// Chooses the repair for all duplicates of one write.
    fn repair(&mut self, all: &[&RepeatedWrite], needs_claim: bool) -> Result<(), Vec<UnclearId>> {
        let Site { node, write, .. } = &all[0].site;
        if let Some(why) = all.iter().find_map(|one| one.obstacle()) {
            self.plan.decline(node, &why);
            return Ok(());
        }
        let (ids, merger) = (self.ids(all.iter().map(|one| (&one.site, *one))), self.merger(all));
        let has_sweeper = all.iter().any(|one| matches!(one.how, Repetition::Sweeper(_)));
        let runs_again = has_sweeper || all.iter().any(|one| one.how == Repetition::SecondRun);
        let is_own = write.as_ref() == Some(node) && !has_sweeper;
        let may_upsert = is_own && !needs_claim && merger.is_none();
        if ids.as_ref().is_ok_and(|ids| may_upsert && self.upsert(node, ids)) {
            return Ok(());
        }
        for one in all {
            if let Repetition::Tool(tool) = &one.how {
                self.claim_calls(tool);
            }
        }
        let obstacle = merger.map(|merger| {
            format!(
                "{} makes one item of several rows, and a claim on one row would swallow the others. \
                 Write each row by itself, or mark the rows first",
                in_quotes(merger)
            )
        });
        let obstacle = obstacle.or_else(|| stale_result(self.guards, self.repeated, node));
        let ids = match (
            ids,
            obstacle.or_else(|| all.iter().find_map(|one| self.list_obstacle(one))),
        ) {
            (_, Some(why)) if runs_again => {
                self.plan.decline(node, &why);
                return Ok(());
            }
            (Ok(ids), None) if runs_again || needs_claim => Ok(Some(ids)),
            (Err(unclear), None) if runs_again => Err(unclear),
            _ => Ok(None),
        };
        let needs_id = !matches!(ids, Ok(None));
        let key = all.iter().find_map(|one| one.key.as_ref());
        let key = key.filter(|key| is_own && self.add_key(node, key, needs_id));
        if key.is_none() && !self.turn_off_retries(all, needs_id) {
            return Ok(());
        }
        if let Some(ids) = ids? {
            self.claim(all, node, ids, key);
        }
        for one in all {
            if let Repetition::Sweeper(sweeper) = &one.how {
                let ids = self.ids([(sweeper, *one)].into_iter());
                let ids = ids.map_err(|unclear| Vec::from_iter(unclear.into_iter().map(UnclearId::with_names)))?;
                self.turn_off_retry(&sweeper.node);
                self.claim(all, &sweeper.node, ids, None);
            }
        }
        Ok(())
    }

    fn list_obstacle(&self, one: &RepeatedWrite) -> Option<String> {
        let (way, _) = self.workflows.way(self.guards, &one.site, &one.splitters);
        way.obstacle(way.splitter(self.given.get(way.trigger, way.write)))
    }

    /// Turns Retry On Fail off where it repeats a write, or would do so behind its claim. Returns false and declines the repair if a
    /// refused write would then never be made.
    fn turn_off_retries(&mut self, all: &[&RepeatedWrite], gets_claim: bool) -> bool {
        let (graph, write) = (self.guards.graph, all[0].site.node.as_str());
        let mut nodes = BTreeSet::new();
        for one in all {
            if let Repetition::Retry(node) = &one.how {
                nodes.insert(node.as_str());
            }
        }
        nodes.extend((gets_claim && graph.get(write).retries()).then_some(write));
        let is_only_retry = |node: &&str| !all.iter().all(|one| self.comes_again(one, graph.get(node)));
        if let Some(node) = nodes.iter().copied().find(is_only_retry) {
            let why = format!(
                "only Retry On Fail of {} makes up for a refusal such as a 429, and it also repeats a write whose response is lost. \
                 If a failed execution is better for you than a duplicate, turn it off and run this command again",
                in_quotes(node)
            );
            self.plan.decline(write, &why);
            return false;
        }
        nodes.into_iter().for_each(|node| self.turn_off_retry(node));
        true
    }

    /// Returns whether a job is started again after a node has failed: by its sender, or by a schedule that finds it unfinished.
    fn comes_again(&self, RepeatedWrite { site, .. }: &RepeatedWrite, node: &Node) -> bool {
        let (graph, trigger) = (self.guards.graph, self.guards.graph.get(&site.trigger));
        match self.workflows.trigger_kind(trigger) {
            kind @ TriggerKind::Schedule => event_id::list_of_events(self.guards, (&site.trigger, kind), &site.node)
                .is_some_and(|list| self.guards.reads_state(list)),
            _ => still_waits(graph, trigger, &site.node) && !node.continues_on_error(),
        }
    }

    fn turn_off_retry(&mut self, name: &str) {
        if self.plan.canvas.node(name)["retryOnFail"] == true {
            self.plan.canvas.edit(name, |node| node["retryOnFail"] = json!(false));
            let text = "has Retry On Fail off, so a refused write waits until its event comes again";
            self.plan.step(name, "no-retry", text.to_owned());
        }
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
            let given = self.given.get(&site.trigger, &site.node);
            given.is_none_or(|id| id.is_of_one_row(has_rows)).then_some(merger)
        })
    }

    /// Finds the ids at these sites, each with the repeat that it belongs to.
    fn ids<'s>(&self, sites: impl Iterator<Item = (&'s Site, &'s RepeatedWrite)>) -> Result<EventIds, Vec<UnclearId>> {
        let mut unclear = Vec::new();
        let (graph, mut all, mut is_shared) = (self.guards.graph, Vec::<EventId>::new(), false);
        for (site @ Site { trigger, node, .. }, one) in sites {
            let (way, trigger_kind) = self.workflows.way(self.guards, site, &one.splitters);
            let id = event_id::find(way, trigger_kind, self.given.get(trigger, node));
            match id {
                Ok(id) if all.iter().any(|known| known.trigger == id.trigger) => {}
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

    /// Lets a write send a key, if it can. A key alone holds only for the retries of one execution: any later repeat may come after the
    /// key's life, or be a new attempt after a decline.
    fn add_key(&mut self, write: &str, ProviderKey { header, .. }: &ProviderKey, has_claim: bool) -> bool {
        let (source, what) = match has_claim {
            true => (KEY_OF_CLAIM, "changes only after a refusal, so a retry is safe"),
            false => (KEY_OF_EXECUTION, "is the same for all tries of Retry On Fail"),
        };
        let prefix = format!("{}/{write}/", self.plan.table.tag());
        let Some(keyed) = in_place::with_key(self.plan.canvas.node(write), header, &prefix, source) else {
            return false;
        };
        self.plan.canvas.edit(write, |node| *node = keyed);
        self.plan
            .step(write, "key", format!("sends a key in the header {header} that {what}"));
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
        let own = access(types, &typed(self.plan.canvas.node(write)));
        let is_rival =
            |node: &Node| name(node) != write && access(types, node).writes && access(types, node).shares(&own);
        let upsert = in_place::as_upsert(graph, self.plan.canvas.node(write), id, may_race);
        let Some((upsert, column)) = upsert.filter(|_| !graph.nodes.iter().any(is_rival)) else {
            return false;
        };
        self.plan.canvas.edit(write, |node| *node = upsert);
        self.plan.step(
            write,
            "upsert",
            format!(
                "updates the row with the same \"{}\", and adds one only if there is none",
                printable(&column)
            ),
        );
        true
    }

    fn has_claim(&self, write: &str) -> bool {
        let graph = self.guards.graph;
        let mut before = graph.before(write).into_iter().filter_map(|node| graph.node(node));
        before.any(is_route) || self.plan.claims.iter().any(|claim| claim.write == write)
    }

    /// Lets a node's failure go to review. It may be repeated, so its claim stops no other execution and needs no id.
    fn review_failures(&mut self, write: &str) {
        // Record follows only one output, and a later drill may name a node that a repair has added.
        let node = self.guards.graph.node(write);
        if node.is_none_or(|node| is_fork(node) || is_claim_node(node)) || self.has_claim(write) {
            return;
        }
        let text = "has a claim for each execution, so that a failure no longer loses work unnoticed";
        self.plan.step(write, "claim", text.to_owned());
        self.plan.claims.push(Claim::new(write, write, Jobs::Executions));
    }

    /// Gives a claim to a node that makes this repeated write.
    fn claim(&mut self, all: &[&RepeatedWrite], node: &str, ids: EventIds, key: Option<&ProviderKey>) {
        if self.has_claim(node) {
            return;
        }
        let interval = |id: &EventId| longest_interval(self.guards.graph.get(&id.trigger));
        let gap = ids.all.iter().filter_map(interval).max().unwrap_or(Duration::ZERO);
        let safe_retries = key.map(|key| key.life / 2).filter(|time| gap < *time);
        let mut text = format!("has a claim, so it runs once for each {}", ids.description());
        if let Some(time) = safe_retries {
            text += &format!(", and tries an unknown outcome again only within {}", time_span(time));
        }
        self.plan.step(node, "claim", text);
        let checked = values::checked(self.guards, node, &ids);
        self.plan.claims.push(Claim {
            safe_retries,
            decline_field: all.iter().find_map(|one| one.decline_field.clone()),
            ..Claim::new(node, &all[0].site.node, Jobs::Events(ids, checked))
        });
    }

    fn claim_calls(&mut self, tool: &str) {
        if self.plan.tools.iter().any(|moved| moved.tool == tool) {
            return;
        }
        match MovedTool::new(self.workflows, self.workflow, tool) {
            Ok(moved) => {
                let span = match moved.is_served {
                    true => format!("for {HOLD_MINUTES} minutes, and for the same values until it is reviewed"),
                    false => "for the rest of that execution".to_owned(),
                };
                let text = format!("makes its write behind a claim, and after an unknown outcome takes no call {span}");
                self.plan.step(tool, "claim", text);
                // The claims of earlier writes change what it reads of them.
                self.plan.canvas.edit(tool, |node| node.clone_from(&moved.caller));
                self.plan.tools.push(moved);
            }
            Err(why) => self.plan.decline(tool, why),
        }
    }
}
