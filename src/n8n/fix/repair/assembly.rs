//! Puts the claims that were chosen into the workflow, with the nodes that they share.

use super::canvas::{Canvas, service};
use super::claim::{Claim, Jobs};
use super::read_fields::read_fields;
use super::table_name::TableName;
use super::tables::ClaimTable;
use super::tools::{self, MovedTool};
use super::{AddedClaims, GivenId, Repair, RepairError, RepairOptions, RepairStep, UsedId, groups, logic, response};
use crate::drill::wording::{and, in_quotes};
use crate::n8n::model::{Graph, Node, longest_interval, uses_claims};

/// For how many days a finished job is remembered at least, after its event last came.
const KEPT_DAYS: u64 = 30;

/// A repair while it is being chosen.
#[derive(Debug, Default)]
pub(super) struct Assembly {
    pub(super) canvas: Canvas,
    pub(super) table: TableName,
    pub(super) claims: Vec<Claim>,
    pub(super) tools: Vec<MovedTool>,
    pub(super) steps: Vec<RepairStep>,
    pub(super) declined: Vec<String>,
}

impl Assembly {
    pub(super) fn step(&mut self, node: &str, kind: &'static str, text: String) {
        self.steps.push(RepairStep {
            node: node.to_owned(),
            kind,
            text,
        });
    }

    pub(super) fn decline(&mut self, node: &str, why: &str) {
        let text = format!("{} is not repaired, because {why}.", in_quotes(node));
        if !self.declined.contains(&text) {
            self.declined.push(text);
        }
    }

    pub(super) fn finish(mut self, original: &Graph, options: &RepairOptions) -> Result<Repair, RepairError> {
        let (mut notes, mut claims) = (Vec::new(), None);
        let needs_table = !(self.claims.is_empty() && self.tools.is_empty());
        if logic::is_outdated(original) {
            notes.push(
                "An earlier version of ackdrop has repaired this file. Its claims can skip work without an error, and it gets no further \
                 ones. Repair the original again."
                    .to_owned(),
            );
            if needs_table {
                return Ok(Repair {
                    notes,
                    ..Repair::default()
                });
            }
        }
        if needs_table {
            check_settings(original)?;
            claims = Some(self.add_claims(original, options));
            for group in groups::remove_invalid(&mut self.canvas) {
                let group = in_quotes(&group);
                notes.push(format!(
                    "The group {group} is dissolved, because n8n does not allow it with the new nodes."
                ));
            }
        }
        let has_handler =
            !original.error_workflow().is_empty() || self.canvas.nodes().any(|node| service(node) == "errorTrigger");
        let can_wait = self.steps.iter().any(|step| matches!(step.kind, "claim" | "no-retry"));
        Ok(Repair {
            needs_error_workflow: can_wait && !has_handler,
            other_changes: self.other_changes(original),
            workflow: self.canvas.json,
            steps: self.steps,
            declined: self.declined,
            notes,
            claims,
        })
    }

    /// Says how the owner's nodes differ, beyond what their steps say.
    fn other_changes(&self, original: &Graph) -> Vec<String> {
        let repaired = Graph::new("", &self.canvas.json);
        let is_replaced = |node: &Node| {
            let is_moved = self.tools.iter().any(|moved| moved.tool == node.name());
            is_moved
                || self
                    .steps
                    .iter()
                    .any(|step| step.node == node.name() && matches!(step.kind, "key" | "upsert"))
        };
        let (mut going_on, mut reading, mut texts) = (Vec::new(), Vec::new(), Vec::new());
        for old in Graph::new("", &original.original).nodes {
            let (new, name) = (repaired.get(old.name()), in_quotes(old.name()));
            if new.continues_on_error() && !old.continues_on_error() {
                going_on.push(name.clone());
            }
            if new.parameters()["responseMode"] != old.parameters()["responseMode"] {
                texts.push(format!(
                    "{name} responds with the same item through a node, which can also give a 503."
                ));
            } else if new.parameters() != old.parameters() && !is_replaced(&old) {
                reading.push(name);
            }
        }
        if !going_on.is_empty() {
            texts.push(format!(
                "An error of {} is first recorded, and then fails the execution. After a refusal, n8n's Retry button writes again.",
                going_on.join(" or ")
            ));
        }
        if !reading.is_empty() {
            texts.push(format!(
                "Expressions in {} are rewritten to read the same items behind a claim.",
                and(&reading)
            ));
        }
        texts
    }

    fn add_claims(&mut self, original: &Graph, options: &RepairOptions) -> AddedClaims {
        let mut claims = std::mem::take(&mut self.claims);
        for claim in claims.iter().filter(|claim| claim.ids().is_some()) {
            response::respond_by_node(&mut self.canvas, &claim.write);
        }
        let graph = Graph::new("", &self.canvas.json);
        let named = options.ids.iter().flat_map(GivenId::nodes);
        // Two nodes with one job get each other's results, and an id may read a result.
        let shared = claims.iter().filter(|one| one.job != one.write);
        let whole: Vec<_> = shared.map(|one| one.job.clone()).chain(named).collect();
        for claim in &mut claims {
            claim.kept = read_fields(&graph, &claim.write).filter(|_| !whole.contains(&claim.job));
            claim.add_to(&mut self.canvas);
        }
        // A row that is not marked comes again with the next tick, and its claim must still be there.
        let longest = original.nodes.iter().filter_map(longest_interval).max();
        let table = ClaimTable {
            store: options.store.clone(),
            name: self.table.clone(),
            kept_days: KEPT_DAYS.max(3 * longest.unwrap_or_default().as_secs() / 86_400),
        };
        let is_new = !original.nodes.iter().any(uses_claims);
        if is_new {
            logic::add(&mut self.canvas, &table, options.sweep_interval);
        }
        tools::add(&mut self.canvas, &self.tools);
        AddedClaims {
            logic: is_new.then_some((table, options.sweep_interval.length)),
            ids: claims.iter().filter_map(|claim| used_id(original, claim)).collect(),
            stored: claims.into_iter().map(|claim| (claim.write, claim.kept)).collect(),
        }
    }
}

fn used_id(graph: &Graph, claim: &Claim) -> Option<UsedId> {
    let Jobs::Events(ids, checked) = &claim.jobs else {
        return None;
    };
    let is_event = |source: &Node| source.row().event_id.is_some() && graph.before(source.name()).is_empty();
    Some(UsedId {
        node: claim.write.clone(),
        id: ids.description(),
        expression: ids.expression(),
        checked: checked.values.keys().cloned().collect(),
        is_of_record: ids
            .all
            .iter()
            .any(|id| id.is_per_item && !is_event(graph.get(&id.source))),
        has_period: !GivenId(ids.expression()).periods().is_empty(),
        is_list: ids.is_list(),
    })
}

fn check_settings(graph: &Graph) -> Result<(), RepairError> {
    let settings = &graph.original["settings"];
    let is_listed = settings["callerIds"]
        .as_str()
        .is_some_and(|ids| ids.split(',').any(|one| one.trim() == graph.id));
    if settings["callerPolicy"] == "none" || (settings["callerPolicy"] == "workflowsFromAList" && !is_listed) {
        return Err(RepairError::NoSelfCalls);
    }
    if settings["binaryMode"] == "combined" {
        return Err(RepairError::CombinedBinaryMode);
    }
    Ok(())
}
