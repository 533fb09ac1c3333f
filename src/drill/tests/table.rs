//! The table and the last lines of a report.

use super::{baseline, outcome, run};
use crate::drill::observed::{FaultState, Run, TryReason};
use crate::drill::report;
use crate::ledger::Outcome;

fn job(run: Run) -> Run {
    run.charges().sends_receipt()
}

#[test]
fn cells_say_in_words_what_happened_and_the_legend_explains_their_signs() {
    let handed_over = run(3).charges().fails(Outcome::Failed).exits_with_error();
    let rerun = job(job(run(4)).loses_response().starts(TryReason::AfterError));
    let drill = outcome(
        baseline(job),
        vec![("1:never-arrived", handed_over), ("2:no-answer", rerun)],
    );
    let text = report::text(&drill, false);
    let lines: Vec<_> = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect();
    assert_eq!(lines[3], "1 Shop charge never* twice ✗ [2]", "{text}");
    assert_eq!(
        lines[5], "* a person takes over [2] the failure was in call 2",
        "{text}"
    );
    let cell = &report::json(&drill)["table"]["rows"][0]["cells"][0];
    assert_eq!(
        [&cell["words"], &cell["detail"], &cell["mark"]],
        ["never", "a person takes over", "review"]
    );

    let plain = outcome(baseline(job), vec![("twins", job(run(3)))]);
    let text = report::text(&plain, false);
    assert_eq!(
        text.lines().nth(6),
        Some(""),
        "a table without signs has no legend: {text}"
    );
}

#[test]
fn each_gap_has_a_line_and_the_counts_add_up() {
    let outwaited = job(run(4)).with_fault_state(FaultState::ClientWaited);
    let mut drill = outcome(baseline(job), vec![("twins", job(run(3))), ("1:hang", outwaited)]);
    drill.planned = drill.results.iter().map(|result| result.name).collect();
    drill.omit("killed", "needs --worker-kill");
    let text = report::text(&drill, false);
    let gaps: Vec<_> = text.lines().filter(|line| line.starts_with("Not tried:")).collect();
    assert!(
        matches!(gaps[..], [timeout, kill] if timeout.contains("--hold-limit") && kill.contains("--worker-kill")),
        "{text}"
    );
    assert!(
        text.contains("1 scenario on 2 calls (2 planned, 1 not tried)"),
        "{text}"
    );
}
