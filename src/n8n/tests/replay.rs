//! Replays the recorded drills of the labelled workflows: their setup runs, verdicts, advice and repairs.

use std::fmt::Write as _;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use super::{CATALOG, digest, workflow_set};
use crate::drill::observed::{CallOrigin, NodeAdvice, Repeat, Request, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::report;
use crate::drill::target::{Job, Started, Target, TargetSummary, TargetTraits};
use crate::drill::tests::recording::RecordedRuns;
use crate::drill::tests::replay::{assert_snapshot, describe, options_for, read_recording, replay, repository};
use crate::drill::verdict::Verdict;
use crate::n8n::USUAL_VERSION;
use crate::n8n::analysis::{Case, WorkflowSet};
use crate::n8n::drill::{History, WorkflowAnalysis, runtime_of};
use crate::n8n::fix::{Findings, RepairOptions};
use crate::n8n::prepare::{Bundle, SetupRun};

#[derive(Deserialize)]
struct Recording {
    /// The values of `--only`. With any, the verdict need not be the label.
    only: Vec<String>,
    drills: Vec<RecordedDrill>,
}

#[derive(Deserialize)]
struct RecordedDrill {
    /// The position of the workflow, its trigger, and the node to reach.
    case: (usize, String, Option<String>),
    setup_runs: Vec<SetupRun>,
    history: Option<History>,
    #[serde(flatten)]
    runs: Value,
}

/// A workflow whose executions are all over.
#[derive(Debug)]
struct RecordedWorkflow {
    analysis: WorkflowAnalysis,
    traits: TargetTraits,
}

impl Target for RecordedWorkflow {
    fn traits(&self) -> &TargetTraits {
        &self.traits
    }

    fn start(&self, _: &Job, _: TryReason) -> Started<'_> {
        unreachable!("a replay starts nothing")
    }

    fn origin(&self, request: &Request) -> CallOrigin {
        self.analysis.origin(request.arrived.unwrap())
    }

    fn advice(&self, repeat: Repeat) -> NodeAdvice {
        self.analysis.advice(repeat)
    }

    fn summary(&self) -> TargetSummary {
        self.analysis.summary()
    }
}

/// Returns the workflow after its setup and the outcome of its drill, or why there was no drill.
fn replay_drill(
    workflows: &WorkflowSet,
    only: &[String],
    drill: RecordedDrill,
) -> Result<(Arc<RecordedWorkflow>, DrillOutcome), String> {
    let (workflow, trigger, reach) = drill.case;
    let mut cases = workflows
        .cases(workflow, workflows.given.len() == 1)
        .unwrap()
        .into_iter();
    let case = Case {
        reach,
        ..cases.find(|case| case.trigger == trigger).unwrap()
    };
    let (source, mut bundle) = (&workflows.given[workflow].source, Bundle::new(workflows, &case)?);
    bundle.stub_missing_servers(workflows, source)?;
    let mut ends: Vec<_> = drill
        .setup_runs
        .into_iter()
        .map(|run| bundle.learn_from(run, source, &case))
        .collect();
    let end = ends
        .pop()
        .flatten()
        .ok_or("the setup needs more runs than were recorded")?;
    assert!(
        ends.iter().all(Option::is_none),
        "the setup of {} needs fewer runs than were recorded",
        source.name
    );
    end?;
    let runs = RecordedRuns::deserialize(drill.runs).map_err(|_| "the drill ended in its baseline")?;
    let changes: Vec<_> = bundle.changes().cloned().collect();
    let event = bundle.triggers[0]
        .event
        .to_string()
        .replace(crate::n8n::model::RUN_NUMBER, "{run}");
    let analysis = WorkflowAnalysis::new(bundle, true);
    *analysis.history() = drill.history.unwrap();
    let traits = analysis.traits(&event, String::new(), runtime_of(USUAL_VERSION, &changes));
    let target = Arc::new(RecordedWorkflow { analysis, traits });
    let mut options = options_for(target.clone());
    options.spec.only = only.iter().map(|name| name.parse().unwrap()).collect();
    let outcome = replay(&options, runs);
    Ok((target, outcome))
}

/// Replays all drills of a file, checks its label, and repairs it.
fn replay_file(name: &str, truth: &Value) -> String {
    let recording: Recording = read_recording(&format!("workflows/{}", name.trim_end_matches(".json")));
    let others = truth["with"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let files: Vec<_> = [name]
        .into_iter()
        .chain(others)
        .map(|file| repository("tests/n8n/verdicts").join(file))
        .collect();
    let workflows = workflow_set(&files, &CATALOG);
    let (mut text, mut drills) = (format!("\n# {name}\n"), Vec::new());
    for drill in recording.drills {
        writeln!(text, "## {}", drill.case.2.as_ref().unwrap_or(&drill.case.1)).unwrap();
        match replay_drill(&workflows, &recording.only, drill) {
            Ok((target, outcome)) => {
                text += &describe(&report::json(&outcome));
                drills.push((target, outcome));
            }
            Err(why) => writeln!(text, "Not drilled: {why}").unwrap(),
        }
    }
    let verdict = drills
        .iter()
        .map(|(_, outcome)| outcome.verdict())
        .min()
        .unwrap_or(Verdict::Inconclusive);
    let is_accepted = truth["accept"].as_array().unwrap().contains(&verdict.name().into());
    assert!(
        is_accepted || !recording.only.is_empty(),
        "{name} is {}: {text}",
        verdict.name()
    );
    let mut findings = Findings::default();
    findings.add(drills.iter().map(|(target, outcome)| (&target.analysis, outcome)));
    if verdict == Verdict::Duplicate && !findings.repeated.is_empty() {
        match workflows.repair(0, &findings, &RepairOptions::default()) {
            Ok(repair) => {
                for step in &repair.steps {
                    writeln!(text, "Repair: {} {}", step.node, step.text).unwrap();
                }
                for why in &repair.declined {
                    writeln!(text, "Declined: {why}").unwrap();
                }
                let fixed =
                    workflows.given[0].file_with(&std::fs::read_to_string(&files[0]).unwrap(), &repair.workflow);
                writeln!(text, "Fixed file: {}", digest(&fixed)).unwrap();
            }
            Err(error) => writeln!(text, "No repair: {error:?}").unwrap(),
        }
    }
    text
}

#[test]
fn each_labelled_workflow_gets_its_verdict_its_report_and_its_repair() {
    let truth = std::fs::read(repository("tests/n8n/verdicts/truth.json")).unwrap();
    let truth: serde_json::Map<String, Value> = serde_json::from_slice(&truth).unwrap();
    let all: String = truth.iter().map(|(name, truth)| replay_file(name, truth)).collect();
    assert_snapshot("workflow-reports", &all);
}
