//! Judges recorded runs again: baseline, plan, comparison, verdict and findings.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::recording::{RecordedResult, RecordedRuns};
use crate::client::SuiteClient;
use crate::drill::findings::accept::mark_accepted;
use crate::drill::findings::collect_advice;
use crate::drill::options::DrillOptions;
use crate::drill::outcome::DrillOutcome;
use crate::drill::plan::Plan;
use crate::drill::report;
use crate::drill::runner::preparation::{assumptions, complete_baseline};
use crate::drill::scenario::{SCENARIOS, ScenarioName};
use crate::drill::spec::DrillSpec;
use crate::drill::target::{CommandTarget, Target};
use crate::drill::verdict::{Baseline, ScenarioResult};

/// Returns a path in the repository.
pub(crate) fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Returns the names of the files in a folder of the repository that end in a certain way, without that ending.
pub(crate) fn names_in(folder: &str, ending: &str) -> Vec<String> {
    let files = std::fs::read_dir(repository(folder))
        .unwrap()
        .map(|file| file.unwrap().file_name());
    let mut names: Vec<_> = files
        .filter_map(|file| Some(file.to_str()?.strip_suffix(ending)?.to_owned()))
        .collect();
    names.sort();
    names
}

pub(crate) fn read_recording<T: DeserializeOwned>(name: &str) -> T {
    let file = std::fs::File::open(repository(&format!("tests/drill/replay/{name}.json.gz")));
    let file = file.unwrap_or_else(|error| panic!("{name} has no recording ({error}); run tests/drill/replay/record"));
    serde_json::from_str(&std::io::read_to_string(flate2::read::GzDecoder::new(file)).unwrap()).unwrap()
}

pub(crate) fn assert_snapshot(name: &str, text: &str) {
    let path = repository("tests/drill/replay/snapshots");
    insta::with_settings!({snapshot_path => path, prepend_module_to_snapshot => false, omit_expression => true}, {
        insta::assert_snapshot!(name, text);
    });
}

/// Returns the default settings for a drill that has a server of its own. No server is there.
pub(crate) fn options_for(target: Arc<dyn Target>) -> DrillOptions {
    let client = SuiteClient {
        url: String::new(),
        json: false,
        scope: None,
        token: None,
    };
    DrillOptions {
        is_private: true,
        owns_server: true,
        ..DrillOptions::new(DrillSpec::usual(), client, target, CancellationToken::new())
    }
}

pub(crate) fn replay(
    options: &DrillOptions,
    RecordedRuns {
        baseline: [first, second],
        scenarios,
    }: RecordedRuns,
) -> DrillOutcome {
    let provisional = Baseline::new(first.clone(), &first, &options.spec.assume);
    let mut baseline = Baseline::new(first, &second, &assumptions(options, &provisional));
    complete_baseline(options, &mut baseline);
    baseline.is_async = scenarios.is_async;
    let (plan, baseline) = (Plan::new(options, &baseline).unwrap(), Arc::new(baseline));
    let mut outcome = DrillOutcome::new(options, Arc::clone(&baseline), plan.scenarios, plan.omitted);
    let start = Instant::now();
    let judged = |mut recorded: RecordedResult| {
        recorded.run.began = recorded.began.map(|micros| start + Duration::from_micros(micros));
        recorded.run.ended = recorded.ended.map(|micros| start + Duration::from_micros(micros));
        ScenarioResult {
            is_confirmed: recorded.is_confirmed,
            is_unsteady: recorded.is_unsteady,
            disagreement: recorded.disagreement,
            ..ScenarioResult::of(&baseline, &recorded.scenario, recorded.run)
        }
    };
    for result in scenarios.results {
        outcome.add(judged(result));
    }
    outcome.later_in_baseline = scenarios.later_in_baseline;
    for name in outcome.pending.clone() {
        outcome.skip(name, None);
    }
    outcome.superseded = scenarios.superseded.into_iter().map(judged).collect();
    outcome.closing_runs = scenarios.closing_runs.into_iter().map(judged).collect();
    outcome.warnings = scenarios.warnings.into_iter().map(judged).collect();
    (outcome.shares_state, outcome.quiet) = (scenarios.shares_state, scenarios.quiet);
    outcome.judge_again(|_| {});
    let closing_doubt = outcome.conclude();
    outcome.target_summary = options.target.summary();
    outcome.doubt = outcome.target_summary.doubt.clone().or(closing_doubt);
    outcome.judge_again(|_| {});
    mark_accepted(&mut outcome);
    collect_advice(&mut outcome, &*options.target);
    outcome
}

/// Writes the parts of a JSON report that follow from the runs.
pub(crate) fn describe(report: &Value) -> String {
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut lines = format!("{}: {}\n", text(&report["verdict"]), text(&report["sentence"]));
    for call in list(&report["calls"]) {
        writeln!(
            lines,
            "call {}: {}, {}",
            call["call"],
            text(&call["name"]),
            text(&call["endpoint"])
        )
        .unwrap();
    }
    for cell in list(&report["cells"]) {
        let call = cell["call"].as_u64().map(|call| format!("{call}:")).unwrap_or_default();
        let line = format!(
            "  {call}{} {} {} {}",
            text(&cell["fault"]),
            text(&cell["verdict"]),
            cell["counts"],
            text(&cell["note"])
        );
        writeln!(lines, "{}", line.trim_end()).unwrap();
    }
    for finding in list(&report["findings"]) {
        writeln!(lines, "{} {}", text(&finding["title"]), finding["scenarios"]).unwrap();
        for part in ["why", "fix", "assume"]
            .iter()
            .filter_map(|part| finding[part].as_str())
        {
            writeln!(lines, "  {part}").unwrap();
        }
    }
    for remark in list(&report["remarks"]) {
        if !matches!(remark["label"].as_str(), Some("Network" | "Repair")) {
            writeln!(lines, "{}: {}", text(&remark["label"]), text(&remark["text"])).unwrap();
        }
    }
    for change in list(&report["n8n"]["changes"]) {
        writeln!(lines, "Changed: {}", text(&change["text"])).unwrap();
    }
    lines
}

#[test]
fn each_labelled_program_gets_its_verdict_and_its_report() {
    let mut programs = names_in("tests/drill/verdicts/programs", ".py");
    programs.retain(|name| name != "shop");
    programs.extend(["insert_retried", "guard_in_memory", "two_welcomes"].map(str::to_owned));
    programs.sort();
    let mut all = String::new();
    for name in programs {
        let [recorded] = read_recording::<[RecordedRuns; 1]>(&format!("programs/{name}"));
        let target = CommandTarget::new(vec![name.clone(), "{run}".to_owned()], BTreeMap::new(), None);
        let outcome = replay(&options_for(Arc::new(target)), recorded);
        // A program's docstring begins with its verdict.
        let paths = ["tests/drill/verdicts/programs", "tests/drill/replay"]
            .map(|folder| repository(&format!("{folder}/{name}.py")));
        let program = paths
            .iter()
            .find_map(|path| std::fs::read_to_string(path).ok())
            .unwrap();
        let label = program
            .trim_start_matches('"')
            .split(':')
            .next()
            .unwrap()
            .to_lowercase();
        assert_eq!(outcome.verdict().name(), label, "{name}");
        write!(all, "\n# {name}\n{}", describe(&report::json(&outcome))).unwrap();
    }
    assert_snapshot("program-reports", &all);
}

#[test]
fn each_scenario_has_a_recording() {
    let mut recorded = Vec::new();
    for folder in ["programs", "workflows"] {
        for name in names_in(&format!("tests/drill/replay/{folder}"), ".json.gz") {
            let recording: Value = read_recording(&format!("{folder}/{name}"));
            for drill in recording.get("drills").unwrap_or(&recording).as_array().unwrap() {
                let scenarios = &drill["scenarios"];
                let results = ["results", "warnings"]
                    .iter()
                    .filter_map(|list| scenarios[list].as_array());
                recorded.extend(
                    results
                        .flatten()
                        .map(|one| one["scenario"].as_str().unwrap().parse::<ScenarioName>().unwrap()),
                );
                // All runs share this scenario, so it has no run of its own.
                recorded.extend(scenarios["later_in_baseline"].is_array().then(ScenarioName::days_pass));
            }
        }
    }
    for scenario in SCENARIOS {
        let is_recorded = recorded.iter().any(|name: &ScenarioName| name.last() == scenario);
        assert!(
            is_recorded,
            "no recording has {}; add a program, and run tests/drill/replay/record",
            scenario.name
        );
    }
}
