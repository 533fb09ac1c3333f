//! Drills a workflow, repairs it and drills the result, until a round changes nothing.

use serde_json::Value;

use super::proof::Differences;
use super::repair::{Findings, Repair, RepairError, RepairOptions};
use super::report::RepairReport;
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::Verdict;
use crate::n8n::N8nError;
use crate::n8n::analysis::WorkflowSet;
use crate::n8n::drill::{DrilledTrigger, Series, SeriesResult, WorkflowAnalysis};
use crate::n8n::model::GivenWorkflow;

/// How often a workflow is repaired and drilled. One repair may uncover the next duplicate.
const MAX_ROUNDS: usize = 3;

/// Why a repair has no report.
#[derive(Debug)]
pub(crate) enum FixError {
    Stopped,
    Repair(RepairError),
    N8n(N8nError),
}

/// One workflow to repair.
pub(crate) struct FixJob<'j> {
    /// It, and the workflows that run with it.
    pub(crate) given: Vec<GivenWorkflow>,
    /// Its position among those.
    pub(crate) at: usize,
    pub(crate) options: RepairOptions,
    /// The changed workflow that is judged in the place of a repair.
    pub(crate) compared: Option<Value>,
    /// The name of the repaired file.
    pub(crate) output: &'j str,
}

impl FixJob<'_> {
    /// Returns the report, and the repaired workflow if anything was changed.
    pub(crate) async fn run(&self, mut series: Series<'_>) -> Result<(RepairReport, Option<Value>), FixError> {
        let original = series.n8n.workflows(self.given.clone());
        series.for_repair = Some(Vec::new());
        let before = self.drill(&series, &original).await?;
        series.for_repair = Some(before.triggers.clone());
        let (repair, after) = match &self.compared {
            Some(workflow) if !before.triggers.is_empty() => {
                let repair = Repair {
                    workflow: workflow.clone(),
                    ..Repair::default()
                };
                (repair, Some(self.drill_changed(&series, &before, workflow).await?))
            }
            _ => self.repair(&series, &original, &before).await?,
        };
        let (graph, mut proof) = (original.graph(self.at), None);
        if let Some(after) = after {
            series.say("Comparing it with the original…".to_owned());
            let compared = Differences::between(&series, &before, &after);
            let compared = series.stop.run_until_cancelled(compared).await;
            let compared = compared.filter(|_| !series.stop.is_cancelled());
            let mut differences = compared.ok_or(FixError::Stopped)?.map_err(FixError::N8n)?;
            differences.note_unproven(&graph.original, &repair.workflow, &after);
            proof = Some((after.set, differences));
        }
        let workflow = proof.as_ref().map(|_| repair.workflow.clone());
        let report = RepairReport {
            original: (*graph.original).clone(),
            before: before.set,
            after: proof,
            repair,
            skipped: Vec::new(),
            output: None,
        };
        Ok((report, workflow))
    }

    /// Returns the last repair, and its drills if it has changed anything.
    async fn repair(
        &self,
        series: &Series<'_>,
        original: &WorkflowSet,
        before: &SeriesResult,
    ) -> Result<(Repair, Option<SeriesResult>), FixError> {
        let mut findings = Findings::default();
        if before.set.verdict() == Verdict::Duplicate {
            findings.add(analysed(before));
        }
        let (mut last, mut drills) = (Repair::default(), None);
        for _ in 0..MAX_ROUNDS {
            let repair = original.repair(self.at, &findings, &self.options);
            let repair = repair.map_err(FixError::Repair)?;
            if repair.steps.is_empty() {
                return Ok((repair, None));
            } else if repair.workflow == last.workflow {
                return Ok((repair, drills));
            }
            let after = self.drill_changed(series, before, &repair.workflow).await?;
            findings.add(analysed(&after));
            (last, drills) = (repair, Some(after));
        }
        Ok((last, drills))
    }

    async fn drill_changed(
        &self,
        series: &Series<'_>,
        before: &SeriesResult,
        workflow: &Value,
    ) -> Result<SeriesResult, FixError> {
        series.say("Drilling the repaired workflow…".to_owned());
        let mut given = self.given.clone();
        given[self.at].replace(self.output, workflow);
        let mut after = self.drill(series, &series.n8n.workflows(given)).await?;
        keep_unproven_branches(before, &mut after);
        Ok(after)
    }

    async fn drill(&self, series: &Series<'_>, workflows: &WorkflowSet) -> Result<SeriesResult, FixError> {
        let result = series.run(workflows, &[self.at], true).await.map_err(FixError::N8n)?;
        if series.stop.is_cancelled() {
            Err(FixError::Stopped)
        } else {
            Ok(result)
        }
    }
}

fn analysed(result: &SeriesResult) -> impl Iterator<Item = (&WorkflowAnalysis, &DrillOutcome)> {
    result
        .triggers
        .iter()
        .map(|drilled| (&*drilled.workflow.analysis, &drilled.outcome))
}

/// A drill leaves an inconclusive branch out, because no event may take it. One that had a duplicate before must count.
fn keep_unproven_branches(before: &SeriesResult, after: &mut SeriesResult) {
    for DrilledTrigger { subject, outcome, .. } in &after.triggers {
        let mut earlier = before
            .set
            .drills()
            .iter()
            .filter(|(other, _)| other.is_same_branch(subject));
        let had_duplicate = earlier.any(|(_, outcome)| outcome.verdict() == Verdict::Duplicate);
        if had_duplicate
            && !after
                .set
                .drills()
                .iter()
                .any(|(other, _)| other.is_same_branch(subject))
        {
            after.set.add(subject.clone(), outcome.clone());
        }
    }
}
