//! The findings of a drill by node, for a repair.

use std::collections::BTreeSet;
use std::time::Duration;

use time::OffsetDateTime;

use super::repair::{Findings, ProviderKey, RepeatedWrite, Repetition};
use crate::drill::findings::{Cause, cause};
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::{Doubt, Duplicate, Loss, ScenarioResult};
use crate::n8n::drill::{Site, WorkflowAnalysis};
use crate::n8n::model::Graph;

impl Findings {
    /// Adds what the drills of one round have found.
    pub(crate) fn add<'d>(&mut self, drills: impl IntoIterator<Item = (&'d WorkflowAnalysis, &'d DrillOutcome)>) {
        let (mut repeated, mut silent) = (Vec::new(), BTreeSet::new());
        for (analysis, outcome) in drills {
            repeated.extend(analysis.repeated_writes(outcome));
            silent.extend(analysis.silent_failures(outcome));
        }
        let again = repeated
            .iter()
            .filter(|one| self.repeated.iter().any(|known| known.site == one.site));
        self.needs_claim.extend(again.map(|one| one.site.node.clone()));
        self.repeated.extend(repeated);
        // Lost work alone is no reason to change a workflow.
        if !self.repeated.is_empty() {
            self.silent.extend(silent);
        }
    }
}

impl WorkflowAnalysis {
    /// Returns whether `ackdrop fix` may be able to repair anything that a drill has found.
    pub(crate) fn has_repair(&self, outcome: &DrillOutcome) -> bool {
        let repeated = self.repeated_writes(outcome);
        repeated.iter().any(|one| one.obstacle().is_none())
    }

    /// Returns the repeats, each once. A claim holds whatever a guard or the real service would do, so those that are only a doubt are
    /// among them.
    fn repeated_writes(&self, outcome: &DrillOutcome) -> Vec<RepeatedWrite> {
        let mut all = Vec::new();
        for result in &outcome.results {
            let repeats = result
                .repeats()
                .filter_map(|duplicate| self.repeated_write(outcome, result, duplicate));
            for one in repeats.chain(self.recalculated_write(outcome, result)) {
                if !all.contains(&one) {
                    all.push(one);
                }
            }
        }
        all
    }

    /// Returns the nodes after whose failure work is lost and nobody is told. A tool is none of them, because its model decides what follows.
    fn silent_failures(&self, outcome: &DrillOutcome) -> BTreeSet<String> {
        let silent = outcome
            .results
            .iter()
            .filter(|result| result.judgement.loss == Some(Loss::Silent));
        let calls = silent.filter_map(|result| result.name.faulted_call());
        let calls = calls.filter(|call| !is_of_tool(outcome, *call));
        calls
            .filter_map(|call| Some(self.site_of(outcome, call)?.node))
            .collect()
    }

    /// Returns where a call is made. The baseline shows that best, because no other execution runs beside it.
    fn site_of(&self, outcome: &DrillOutcome, call: usize) -> Option<Site> {
        self.site_at(outcome.baseline.calls[call].request.arrived?)
    }

    /// Returns an update, such as that of a counter, which a second execution has calculated anew.
    fn recalculated_write(&self, outcome: &DrillOutcome, result: &ScenarioResult) -> Option<RepeatedWrite> {
        let Some(Doubt::Recalculated(call)) = result.judgement.doubt else {
            return None;
        };
        Some(RepeatedWrite {
            site: self.site_of(outcome, call)?,
            how: Repetition::SecondRun,
            key: None,
            is_payment: false,
            decline_field: None,
            mergers: self.mergers(),
            splitters: self.splitters(),
        })
    }

    fn repeated_write(
        &self,
        outcome: &DrillOutcome,
        result: &ScenarioResult,
        duplicate: &Duplicate,
    ) -> Option<RepeatedWrite> {
        let (call, run) = (duplicate.call?, &result.run);
        let (first, repeat) = (&duplicate.first.request, &duplicate.repeat.request);
        let (site, times) = (self.site_of(outcome, call)?, (first.arrived?, repeat.arrived?));
        let is_same_try = run.try_number(first.id) == run.try_number(repeat.id) && result.name.call.is_some();
        let cause = cause(outcome, result, duplicate);
        let how = match cause {
            Cause::InBaseline | Cause::Fallback | Cause::LaterWork => return None,
            _ if is_same_try && is_of_tool(outcome, call) => match self.tool_called_again(times.0, times.1) {
                Some(tool) => Repetition::Tool(tool),
                None => Repetition::Retry(self.retrying_node(times.0, times.1)?.own_name()?),
            },
            Cause::Sweeper if let Some(other) = self.site_at(times.1).filter(|other| *other != site) => {
                Repetition::Sweeper(other)
            }
            _ if is_same_try => self.repetition_in_execution(&site, times)?,
            _ => Repetition::SecondRun,
        };
        let summary = &repeat.summary;
        let key = summary.key_header.clone().map(|header| ProviderKey {
            header,
            life: Duration::from_secs(summary.key_life.unwrap_or_default()),
        });
        Some(RepeatedWrite {
            site,
            how,
            key: key.filter(|_| duplicate.repeat.enforces_key && cause != Cause::ExpiredKey),
            is_payment: duplicate.repeat.class == "payment",
            decline_field: summary.decline_field.clone(),
            mergers: self.mergers(),
            splitters: self.splitters(),
        })
    }

    fn repetition_in_execution(
        &self,
        site: &Site,
        (first, repeat): (OffsetDateTime, OffsetDateTime),
    ) -> Option<Repetition> {
        if let Some(node) = self.retrying_node(first, repeat) {
            return node.own_name().map(Repetition::Retry);
        }
        let (graph, other) = (&self.bundle.copies[0].graph, self.site_at(repeat)?);
        if !follows_error(graph, &site.node, &other.node) {
            return None;
        }
        Some(if other.node == site.node {
            Repetition::Loop
        } else {
            Repetition::Resend(other.node)
        })
    }
}

/// Returns whether a node can get the item with which another has failed. Loop Over Items goes on with the next item.
fn follows_error(graph: &Graph, failed: &str, node: &str) -> bool {
    let outputs = graph.outputs(failed).into_iter();
    let mut next: Vec<_> = outputs
        .skip(graph.error_output(failed).unwrap_or_default())
        .flatten()
        .collect();
    let mut seen = BTreeSet::new();
    while let Some(name) = next.pop() {
        if !graph.get(name).is("splitInBatches") && seen.insert(name) {
            next.extend(graph.outputs(name).concat());
        }
    }
    graph.get(failed).continues_on_error() && seen.contains(node)
}

fn is_of_tool(outcome: &DrillOutcome, call: usize) -> bool {
    outcome.names[call].nodes.iter().any(|node| node.is_tool)
}
