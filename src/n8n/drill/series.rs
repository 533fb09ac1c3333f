//! Drills each trigger and branch of a set of workflow files in one n8n.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::sync::mpsc::UnboundedSender;
use tokio_util::sync::CancellationToken;

use super::branches::BranchSearch;
use super::commands::SharedArguments;
use super::doubts::UnreachedWrite;
use super::target::WorkflowTarget;
use super::workflow::{ONLY_READS, Workflow};
use crate::client::SuiteClient;
use crate::drill::findings::accept::name::workflow_prefix;
use crate::drill::options::DrillOptions;
use crate::drill::outcome::{DrillOutcome, blocked_note};
use crate::drill::runner::{DrillStep, run_to_outcome};
use crate::drill::scenario::ScenarioName;
use crate::drill::set::{DrillSet, Subject};
use crate::drill::target::Target;
use crate::drill::verdict::{Doubt, Verdict};
use crate::drill::wording::in_quotes;
use crate::firewall::Firewall;
use crate::ledger::secrets;
use crate::n8n::N8nError;
use crate::n8n::analysis::{Case, NoCase, WorkflowSet};
use crate::n8n::model::GivenWorkflow;
use crate::n8n::runtime::N8n;
use crate::terminal::printable_lines;

const NOT_TRIED: &str = "the drill was stopped before this workflow was done";

/// What the drills of one command share.
pub(crate) struct Series<'s> {
    pub(crate) n8n: Arc<N8n>,
    pub(crate) server: SuiteClient,
    pub(crate) firewall: Option<Arc<Firewall>>,
    /// Returns the settings for the drill of a target, with the same `stop`.
    pub(crate) options: &'s dyn Fn(Arc<dyn Target>) -> DrillOptions,
    pub(crate) steps: UnboundedSender<DrillStep>,
    pub(crate) stop: CancellationToken,
    pub(crate) arguments: SharedArguments,
    /// The only trigger to drill.
    pub(crate) trigger: Option<String>,
    /// The node that every event should reach.
    pub(crate) reach: Option<String>,
    /// Whether the user has named no scenarios, so that further branches are worth their time.
    pub(crate) is_whole: bool,
    /// For a repair, which must know the duplicates of all branches: the drills of the original so far. Each is made again, with the
    /// same inputs.
    pub(crate) for_repair: Option<Vec<DrilledTrigger>>,
}

#[derive(Default)]
pub(crate) struct SeriesResult {
    pub(crate) set: DrillSet,
    /// For a repair, the triggers and branches that could be drilled.
    pub(crate) triggers: Vec<DrilledTrigger>,
    /// The further branches that could not be drilled, each with the reason.
    pub(crate) failed_branches: Vec<(Subject, String)>,
}

/// A trigger that was drilled, and can run again.
#[derive(Clone, Debug)]
pub(crate) struct DrilledTrigger {
    pub(crate) subject: Subject,
    pub(crate) workflow: Arc<Workflow>,
    pub(crate) outcome: DrillOutcome,
}

/// Names a workflow, or one of its drills, for the report.
pub(crate) fn subject(given: &GivenWorkflow, case: Option<&Case>) -> Subject {
    Subject {
        file: given.shown().to_owned(),
        workflow: given.name().to_owned(),
        trigger: case.map(|case| case.trigger.clone()),
        reach: case.and_then(|case| case.reach.clone()),
    }
}

impl Series<'_> {
    /// Drills the workflows at these positions. `is_chosen` says that the user has asked for just these.
    pub(crate) async fn run(
        &self,
        workflows: &WorkflowSet,
        selected: &[usize],
        is_chosen: bool,
    ) -> Result<SeriesResult, N8nError> {
        let mut pass = Pass {
            series: self,
            workflows,
            result: SeriesResult::default(),
        };
        for (number, at) in (1..).zip(selected) {
            if selected.len() > 1 && !self.stop.is_cancelled() {
                let title = subject(&workflows.given[*at], None).title();
                self.say(format!("[{number}/{}] {title}", selected.len()));
            }
            pass.drill_workflow(*at, is_chosen).await?;
        }
        let set = &mut pass.result.set;
        if is_chosen
            && set.drills().is_empty()
            && let Some((subject, why)) = set.skipped.last().cloned()
        {
            add_failure(set, subject, &why);
        }
        Ok(pass.result)
    }

    /// Runs these scenarios on a trigger that was drilled before.
    pub(crate) async fn play(
        &self,
        workflow: &Arc<Workflow>,
        only: Vec<ScenarioName>,
    ) -> Result<DrillOutcome, N8nError> {
        workflow.deploy_again().await?;
        let target = WorkflowTarget::new(Arc::clone(workflow), &workflow.event(), String::new());
        let mut options = (self.options)(Arc::new(target));
        options.spec.only = only;
        let outcome = run_to_outcome(&options, &self.steps).await;
        drop(workflow.end().await);
        Ok(outcome)
    }

    pub(crate) fn say(&self, line: String) {
        // Whoever reads the progress may have left.
        drop(self.steps.send(DrillStep::Note(line)));
    }
}

fn add_failure(set: &mut DrillSet, subject: Subject, why: &str) {
    let outcome = DrillOutcome::of_failure(&format!("{}: {why}", subject.file));
    set.add(subject, outcome);
}

/// The drills of one set of workflows, while they run.
struct Pass<'s> {
    series: &'s Series<'s>,
    workflows: &'s WorkflowSet,
    result: SeriesResult,
}

impl Pass<'_> {
    async fn drill_workflow(&mut self, at: usize, is_chosen: bool) -> Result<(), N8nError> {
        let given = &self.workflows.given[at];
        let cases = match self.workflows.cases(at, is_chosen) {
            Ok(cases) => cases,
            Err(NoCase::Skipped(why)) if !is_chosen => {
                self.result.set.skipped.push((subject(given, None), why));
                return Ok(());
            }
            Err(NoCase::Skipped(why) | NoCase::Unusable(why)) => {
                add_failure(&mut self.result.set, subject(given, None), &why);
                return Ok(());
            }
        };
        let mut wanted = cases.clone();
        wanted.retain(|case| {
            self.series
                .trigger
                .as_ref()
                .is_none_or(|trigger| *trigger == case.trigger)
        });
        if is_chosen && wanted.is_empty() {
            let names: Vec<_> = cases.iter().map(|case| in_quotes(&case.trigger)).collect();
            return Err(N8nError::File(format!(
                "{}: --trigger must be one of {}",
                given.shown(),
                names.join(", ")
            )));
        }
        let mut has_swept = false;
        for mut case in wanted {
            if case.may_be_sweeper && has_swept {
                self.skip(&case, "it ran after each job of another trigger");
            } else {
                case.reach.clone_from(&self.series.reach);
                has_swept |= self.drill_trigger(&case, cases.len() > 1).await;
            }
        }
        Ok(())
    }

    /// Drills a trigger, and while nothing happens twice, the branches that its event did not take. Returns whether a sweeper wrote.
    async fn drill_trigger(&mut self, case: &Case, has_others: bool) -> bool {
        let Series { for_repair, stop, .. } = self.series;
        let Some((mut outcome, unreached)) = self.drill_case(case, has_others).await else {
            self.skip(case, ONLY_READS);
            return false;
        };
        let given = &self.workflows.given[case.workflow];
        let required = for_repair
            .iter()
            .flatten()
            .map(|drilled| &drilled.subject)
            .filter(|one| one.trigger.as_ref() == Some(&case.trigger));
        let mut search = BranchSearch::new(required.filter_map(|one| one.reach.clone()).collect(), unreached);
        let searches = self.series.is_whole && case.reach.is_none() && given.source.event.is_none();
        let mut last_verdict = outcome.verdict();
        while searches
            && (for_repair.is_some() || last_verdict != Verdict::Duplicate)
            && !stop.is_cancelled()
            && let Some(write) = search.next_write()
        {
            let branch = Case {
                reach: Some(write),
                ..case.clone()
            };
            let Some((other, unreached)) = self.drill_case(&branch, has_others).await else {
                continue;
            };
            last_verdict = other.verdict();
            // A branch that only a replaced guard leads to is left out, because no event may take it. A repair skips all that are unproven.
            let mut doubts = other
                .results
                .iter()
                .filter_map(|result| result.judgement.doubt.as_ref());
            let may_be_unreachable = doubts.any(|doubt| matches!(doubt, Doubt::Replaced(_) | Doubt::Error(_)));
            if last_verdict != Verdict::Inconclusive || !(may_be_unreachable || for_repair.is_some()) {
                search.note_unreached(&unreached);
                self.result.set.add(self.subject(&branch), other);
            } else if let Some(error) = other.error() {
                self.result
                    .failed_branches
                    .push((self.subject(&branch), error.to_owned()));
            }
        }
        if stop.is_cancelled() && search.has_begun() {
            self.result
                .set
                .add(subject(given, None), DrillOutcome::of_failure(NOT_TRIED));
        }
        search.conclude(&mut outcome, searches);
        let has_swept = outcome.has_swept();
        self.result.set.add(self.subject(case), outcome);
        has_swept
    }

    /// Runs one drill. Returns `None` if the trigger turns out to write nothing.
    async fn drill_case(&mut self, case: &Case, has_others: bool) -> Option<(DrillOutcome, Vec<UnreachedWrite>)> {
        let (series, workflows) = (self.series, self.workflows);
        if (has_others || case.reach.is_some()) && !series.stop.is_cancelled() {
            series.say(self.subject(case).title());
        }
        #[cfg(test)]
        crate::drill::tests::recording::note("case", &(case.workflow, &case.trigger, &case.reach));
        let workflow = match self.prepare(case).await {
            Ok(workflow) => Arc::new(workflow?),
            Err(why) => {
                return Some((
                    DrillOutcome::of_failure(&printable_lines(&secrets::clean(&why))),
                    Vec::new(),
                ));
            }
        };
        for change in &workflow.changes {
            series.say(format!("  {change}"));
        }
        let analysis = &workflow.analysis;
        let arguments = series.arguments.of_drill(workflows, &analysis.bundle, case, has_others);
        let mut options = (series.options)(Arc::new(WorkflowTarget::new(
            Arc::clone(&workflow),
            &workflow.event(),
            arguments,
        )));
        options.drilled_nodes = series.for_repair.is_some().then(|| self.drilled_nodes(&case.trigger));
        let given = &workflows.given[case.workflow];
        options.name_prefix = workflow_prefix(given.shown(), given.name());
        let mut outcome = run_to_outcome(&options, &series.steps).await;
        #[cfg(test)]
        crate::drill::tests::recording::note("history", &*analysis.history());
        // If n8n has failed, the next workflow starts it again.
        drop(workflow.end().await);
        if outcome.error().is_some() {
            return Some((outcome, Vec::new()));
        }
        if series.for_repair.is_some() {
            let drilled = DrilledTrigger {
                subject: self.subject(case),
                workflow: Arc::clone(&workflow),
                outcome: outcome.clone(),
            };
            self.result.triggers.push(drilled);
        } else if analysis.has_repair(&outcome) {
            outcome.fix_command = series
                .arguments
                .fix_command(workflows, &analysis.bundle)
                .unwrap_or_default();
        }
        Some((outcome, analysis.unreached()))
    }

    async fn prepare(&self, case: &Case) -> Result<Option<Workflow>, String> {
        let Series {
            n8n,
            server,
            firewall,
            stop,
            ..
        } = self.series;
        if let Some(firewall) = firewall {
            firewall.forget_blocked();
        }
        let mut originals = self.series.for_repair.iter().flatten();
        let original = originals.find(|drilled| drilled.subject.is_same_branch(&self.subject(case)));
        let original = original.map(|drilled| &drilled.workflow.analysis.bundle);
        let prepared = Workflow::prepare_case(Arc::clone(n8n), self.workflows, case, server.clone(), original);
        let prepared = stop.run_until_cancelled(prepared).await.ok_or(NOT_TRIED)?;
        prepared.map_err(|error| {
            match firewall
                .as_ref()
                .and_then(|firewall| blocked_note(firewall.blocked().keys()))
            {
                Some(note) => format!("{error}\n{note}"),
                None => error.to_string(),
            }
        })
    }

    /// Returns the nodes that earlier drills of a trigger have put through all scenarios.
    fn drilled_nodes(&self, trigger: &str) -> BTreeSet<String> {
        let earlier = self
            .result
            .triggers
            .iter()
            .filter(|DrilledTrigger { subject, outcome, .. }| {
                subject.trigger.as_deref() == Some(trigger)
                    && (subject.reach.is_none() || outcome.verdict() != Verdict::Inconclusive)
            });
        earlier.flat_map(|drilled| drilled.outcome.nodes()).collect()
    }

    fn subject(&self, case: &Case) -> Subject {
        subject(&self.workflows.given[case.workflow], Some(case))
    }

    fn skip(&mut self, case: &Case, why: &str) {
        self.result.set.skipped.push((self.subject(case), why.to_owned()));
    }
}
