//! Verdicts and findings on runs that are written down here, so that no process starts.

mod accept;
mod checkout;
mod data;
mod decision;
mod extended;
mod many_calls;
pub(crate) mod recording;
pub(crate) mod replay;
mod table;
mod two_triggers;
mod updates;

use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::observed::{Company, EndKind, FaultLog, FaultState, Request, Run, TriggerEnd, Try, TryReason};
use super::outcome::{DrillOutcome, call_names, tell_apart};
use super::report;
use super::scenario::{Fault, History, ScenarioName};
use super::verdict::{Baseline, ScenarioResult};
use crate::ledger::summary::{Category, Change, Fields, Summary};
use crate::ledger::{Fate, Outcome};

/// Begins a run. Runs follow each other by their number.
pub(crate) fn run(number: u64) -> Run {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let at = |seconds| Some(*START + Duration::from_secs(seconds));
    let run = Run {
        id: format!("31000000{number}"),
        faults: vec![fired()],
        began: at(number * 10),
        ended: at(number * 10 + 5),
        ended_after: number * 100,
        ..Run::default()
    };
    run.starts(TryReason::First)
}

/// The log of a fault that has fired. `ScenarioResult::of` says which one it is.
fn fired() -> FaultLog {
    FaultLog {
        state: FaultState::Fired,
        ..FaultLog::new(Fault::default())
    }
}

impl ScenarioResult {
    /// Judges a run that was written down or recorded without its history.
    pub(crate) fn of(baseline: &Baseline, name: &str, run: Run) -> Self {
        let name: ScenarioName = name.parse().unwrap();
        Self::new(baseline, name, run.with_history(name.history()))
    }
}

impl Run {
    fn last_id(&self) -> u64 {
        self.requests.last().map_or(self.ended_after, |request| request.id)
    }

    pub(crate) fn starts(mut self, reason: TryReason) -> Self {
        self.tries.push(Try {
            reason,
            after: self.last_id(),
            end: Some(TriggerEnd::new(EndKind::Success, "exit code 0")),
            ..Try::default()
        });
        self
    }

    /// Ends the latest try.
    fn ends(mut self) -> Self {
        self.tries.last_mut().unwrap().ended_after = Some(self.last_id());
        self
    }

    pub(crate) fn mails(mut self, to: &str, subject: &str) -> Self {
        let subject = subject.replace("{run}", &self.id);
        let fields: Fields = [
            ("to".to_owned(), to.to_owned()),
            ("subject".to_owned(), subject.clone()),
        ]
        .into();
        let change = Change {
            category: Category::Message,
            kind: "email".to_owned(),
            count: 1,
            target: to.to_owned(),
            content: Some(format!("{to} {subject}")),
            title: Some(subject),
            ..Change::default()
        };
        self.requests.push(Arc::new(Request {
            id: self.last_id() + 1,
            provider: "mail".to_owned(),
            operation: "send".to_owned(),
            outcome: Some(Outcome::Accepted),
            fate: Some(Fate::Answered),
            summary: Summary {
                endpoint: format!("MAIL {to}"),
                modelled: true,
                changes: vec![change],
                fields,
                ..Summary::default()
            },
            ..Request::default()
        }));
        self
    }

    pub(crate) fn sends_receipt(self) -> Self {
        self.mails("buyer@example.com", "Receipt {run}")
    }

    /// Sends an email that does not show its run.
    fn sends_thanks(self) -> Self {
        self.mails("buyer@example.com", "Thanks")
    }

    pub(crate) fn loses_response(mut self) -> Self {
        let id = self.last_id();
        let log = self.faults.last_mut().unwrap();
        log.failed_after = id;
        log.failed.push(id);
        log.touched.push(id);
        self
    }

    /// Lets the latest request end without an effect.
    pub(crate) fn without_effect(mut self, outcome: Outcome) -> Self {
        let request = Arc::make_mut(self.requests.last_mut().unwrap());
        request.outcome = Some(outcome);
        request.summary.changes.clear();
        self
    }

    fn beside_others(self) -> Self {
        Self {
            company: Company::Parallel,
            ..self
        }
    }

    fn without_fault(self) -> Self {
        self.with_fault_state(FaultState::NotFired)
    }

    fn with_fault_state(mut self, state: FaultState) -> Self {
        self.faults[0].state = state;
        self
    }

    /// Lets the next fault of the history fire.
    fn next_fault(mut self) -> Self {
        self.faults.push(fired());
        self
    }
}

pub(crate) fn baseline(job: fn(Run) -> Run) -> Baseline {
    let plain = |number| job(run(number)).with_history(History::default());
    Baseline::new(plain(1), &plain(2), &[])
}

/// Returns the outcome of these runs. A later run of a scenario replaces an earlier one, and `baseline` names a closing run.
pub(crate) fn outcome(baseline: Baseline, runs: Vec<(&str, Run)>) -> DrillOutcome {
    let mut names = call_names(&baseline);
    tell_apart(&baseline, &mut names);
    let mut outcome = DrillOutcome {
        event: "order".to_owned(),
        arguments: "-- job".to_owned(),
        baseline: Arc::new(baseline),
        names,
        ..DrillOutcome::default()
    };
    for (name, run) in runs {
        let result = ScenarioResult::of(&outcome.baseline, name, run);
        match name {
            "baseline" => outcome.closing_runs.push(result),
            _ => outcome.add(result),
        }
    }
    outcome.judge_again(|_| {});
    outcome.doubt = outcome.conclude();
    outcome.judge_again(|_| {});
    outcome
}

#[track_caller]
fn expect(outcome: &DrillOutcome, verdict: &str, parts: &[&str]) -> Value {
    let report = report::json(outcome);
    assert_eq!(report["verdict"], verdict, "{report:#}");
    for part in parts {
        assert!(report.to_string().contains(part), "{part} is not in {report:#}");
    }
    report
}

#[test]
fn a_duplicate_that_does_not_repeat_alone_is_a_race() {
    let runs = vec![
        ("1:no-answer", run(3).beside_others().sends_receipt().sends_receipt()),
        ("1:no-answer", run(4).sends_receipt()),
    ];
    let report = expect(
        &outcome(baseline(Run::sends_receipt), runs),
        "duplicate",
        &["A race between events"],
    );
    assert_eq!(report["findings"][0]["repeat"], "ackdrop drill -- job");
}

#[test]
fn a_duplicate_whose_calls_show_no_run_is_inconclusive_with_both_results() {
    let runs = vec![
        ("1:no-answer", run(3).sends_thanks().sends_thanks()),
        ("1:no-answer", run(4).sends_thanks()),
    ];
    let both = "happened twice, and in a second run alone, once";
    expect(&outcome(baseline(Run::sends_thanks), runs), "inconclusive", &[both]);
}

#[test]
fn a_late_call_of_the_run_before_is_no_duplicate() {
    let runs = vec![
        ("1:never-arrived", run(3)),
        ("1:no-answer", run(4).sends_thanks().sends_thanks()),
        ("1:never-arrived", run(5).sends_thanks()),
        ("1:no-answer", run(6).sends_thanks()),
    ];
    expect(
        &outcome(baseline(Run::sends_thanks), runs),
        "safe",
        &["A call of another run"],
    );
}

#[test]
fn a_call_that_names_two_runs_is_no_duplicate() {
    let mut first = run(3).beside_others().sends_receipt().sends_receipt();
    first.shared_requests.push(first.last_id());
    let runs = vec![("1:no-answer", first), ("1:no-answer", run(4).sends_receipt())];
    expect(
        &outcome(baseline(Run::sends_receipt), runs),
        "safe",
        &["A call of another run"],
    );
}

#[test]
fn the_last_scenario_that_got_through_is_blamed_for_the_later_events() {
    let runs = vec![
        ("1:no-answer", run(3).sends_receipt().loses_response()),
        ("1:killed", run(4).sends_receipt().loses_response()),
        ("1:hang", run(5).without_fault()),
        ("twins", run(6)),
        ("baseline", run(7).mails("ops@example.com", "The mailer is locked")),
    ];
    let omitted = "1:hang and twins (no order got through";
    let report = expect(
        &outcome(baseline(Run::sends_receipt), runs),
        "inconclusive",
        &[omitted, "kept the drill from trying 2 scenarios"],
    );
    assert_eq!(report["decided_by"], "blocked-scenarios");
    assert_eq!(report["findings"].as_array().unwrap().len(), 2);
    assert_eq!(report["findings"][1]["scenarios"], serde_json::json!(["1:killed"]));
}

#[test]
fn a_closing_run_with_a_duplicate_of_its_own_is_a_duplicate() {
    let runs = vec![
        ("1:no-answer", run(3).sends_receipt().loses_response()),
        ("baseline", run(4).sends_receipt().sends_receipt()),
    ];
    expect(
        &outcome(baseline(Run::sends_receipt), runs),
        "duplicate",
        &["After the scenarios"],
    );
}

#[test]
fn a_surplus_in_the_closing_run_must_be_work_that_was_left() {
    let closing = || ("baseline", run(4).sends_thanks().sends_thanks());
    let done = ("1:no-answer", run(3).sends_thanks().loses_response());
    expect(
        &outcome(baseline(Run::sends_thanks), vec![done, closing()]),
        "inconclusive",
        &["With the next order"],
    );
    let left = (
        "1:never-arrived",
        run(3).sends_thanks().without_effect(Outcome::Failed).loses_response(),
    );
    expect(
        &outcome(baseline(Run::sends_thanks), vec![left, closing()]),
        "lost",
        &[],
    );
}

fn sweeps(run: Run) -> Run {
    run.ends().starts(TryReason::Sweep)
}

fn with_sweeper(job: fn(Run) -> Run) -> Baseline {
    let mut baseline = baseline(job);
    (baseline.has_named_sweeper, baseline.may_delay_retries) = (true, true);
    baseline
}

#[test]
fn an_outbox_must_come_back_to_the_failed_row_itself() {
    let outbox = || with_sweeper(|run| sweeps(run).sends_receipt().mails("seller@example.com", "Sold {run}"));
    let failed = || {
        sweeps(run(3))
            .sends_receipt()
            .without_effect(Outcome::Failed)
            .loses_response()
    };
    let others_only = sweeps(failed().mails("seller@example.com", "Sold {run}"));
    let runs = vec![("1:never-arrived", others_only.clone())];
    expect(
        &outcome(outbox(), runs),
        "inconclusive",
        &["Shorten the outbox's retry delay"],
    );
    expect(
        &outcome(outbox(), vec![("1:never-arrived", others_only.sends_receipt())]),
        "safe",
        &[],
    );
}

#[test]
fn a_sweeper_that_takes_up_no_failed_job_may_do_so_later() {
    let ignored = || ("1:no-answer", sweeps(run(3).sends_receipt().loses_response()));
    let sweeper = || with_sweeper(Run::sends_receipt);
    expect(
        &outcome(sweeper(), vec![ignored()]),
        "inconclusive",
        &["no sweep takes up"],
    );
    let retried = sweeps(run(4).sends_receipt().without_effect(Outcome::Failed).loses_response()).sends_receipt();
    let runs = vec![ignored(), ("1:never-arrived", retried)];
    expect(
        &outcome(sweeper(), runs),
        "safe",
        &["its sweeper passes over is not retried"],
    );
}

#[test]
fn a_queued_job_whose_retries_are_refused_is_not_in_review() {
    let mut queue = baseline(Run::sends_receipt);
    queue.is_async = true;
    let refused = run(3)
        .sends_receipt()
        .loses_response()
        .sends_receipt()
        .without_effect(Outcome::Refused);
    let report = expect(
        &outcome(queue, vec![("1:late-commit", refused)]),
        "inconclusive",
        &["did not come back"],
    );
    assert_eq!(report["cells"][0]["review"], false);
}

#[test]
fn a_second_run_and_a_claim_are_named_only_if_they_were_seen() {
    let findings = |run: Run| {
        let outcome = outcome(baseline(Run::sends_receipt), vec![("1:lease", run)]);
        expect(&outcome, "duplicate", &[])["findings"].to_string()
    };
    let held = || run(3).sends_receipt().starts(TryReason::WhileHeld);
    let own_retry = findings(held().ends().loses_response().sends_receipt());
    assert!(
        !own_retry.contains("second run") && !own_retry.contains("The claim"),
        "{own_retry}"
    );
    let unguarded = findings(held().sends_receipt());
    assert!(
        unguarded.contains("second run") && !unguarded.contains("The claim"),
        "{unguarded}"
    );
    let expired = findings(held().ends().starts(TryReason::WhileHeld).sends_receipt());
    assert!(
        expired.contains("second run") && expired.contains("The claim ends"),
        "{expired}"
    );
}

#[test]
fn a_call_that_is_sent_again_after_another_fails_is_not_blamed_on_a_second_run() {
    let job = |run: Run| run.sends_receipt().mails("seller@example.com", "Sold {run}");
    let resent = job(job(run(3)).without_effect(Outcome::Failed).loses_response());
    let report = expect(
        &outcome(baseline(job), vec![("2:never-arrived", resent)]),
        "duplicate",
        &["can happen twice"],
    );
    assert!(!report.to_string().contains("second run"), "{report:#}");
}

#[test]
fn a_finding_explains_the_count_of_the_headline() {
    let twice = |number| {
        run(number)
            .sends_receipt()
            .loses_response()
            .starts(TryReason::AfterError)
            .sends_receipt()
    };
    let runs = vec![("1:no-answer", twice(3)), ("1:hang", twice(4).sends_receipt())];
    let parts = ["emailed three times", "In 1:hang, it happens three times"];
    expect(&outcome(baseline(Run::sends_receipt), runs), "duplicate", &parts);
}

#[test]
fn a_fault_that_did_not_happen_as_told_is_not_counted_as_tried() {
    let waited = run(4).sends_receipt().with_fault_state(FaultState::ClientWaited);
    let runs = vec![
        ("1:no-answer", run(3).sends_receipt().loses_response()),
        ("1:hang", waited),
        ("1:lease", run(5).sends_receipt().loses_response()),
    ];
    let outcome = outcome(baseline(Run::sends_receipt), runs);
    let report = expect(
        &outcome,
        "safe",
        &["in 1 scenario.", "a client timeout", "the client gave up first"],
    );
    assert_eq!(report["table"]["columns"], serde_json::json!(["no response"]));
    let skipped = report::test_cases(&outcome)
        .into_iter()
        .filter_map(|(_, element)| element);
    assert_eq!(skipped.map(|(element, ..)| element).collect::<Vec<_>>(), ["skipped"; 2]);
}

#[test]
fn a_queued_job_that_goes_on_without_its_failed_call_is_an_assumption() {
    let mut queue = baseline(|run| run.sends_receipt().mails("seller@example.com", "Sold {run}"));
    queue.is_async = true;
    let goes_on = run(3)
        .sends_receipt()
        .loses_response()
        .mails("seller@example.com", "Sold {run}");
    expect(
        &outcome(queue, vec![("1:no-answer", goes_on)]),
        "safe",
        &["passes over is not retried later"],
    );
}

#[test]
fn that_no_retry_follows_the_alert_of_a_queued_job_is_an_assumption_in_any_words() {
    for alert in [
        "Could not send {run}. Will retry.",
        "Kein Versand von {run}. Wir geben auf.",
    ] {
        let mut queue = baseline(Run::sends_receipt);
        queue.is_async = true;
        let alerts = run(3).sends_receipt().loses_response().mails("ops@example.com", alert);
        expect(
            &outcome(queue, vec![("1:no-answer", alerts)]),
            "safe",
            &["is not retried later"],
        );
    }
}

#[test]
fn an_event_has_not_come_again_after_a_success_if_its_first_delivery_did_nothing() {
    let swallowed = run(3).ends().starts(TryReason::AfterSuccess).sends_receipt();
    let runs = vec![("redelivered-later", swallowed)];
    expect(
        &outcome(baseline(Run::sends_receipt), runs),
        "inconclusive",
        &["never fired"],
    );
}

#[test]
fn a_drill_whose_only_scenario_found_no_place_does_not_pass() {
    let runs = vec![("1:no-answer+lookup-fails", run(3).sends_receipt().loses_response())];
    let outcome = outcome(baseline(Run::sends_receipt), runs);
    expect(&outcome, "inconclusive", &["No scenario was tried"]);
}

#[test]
fn a_call_on_which_the_verdict_depends_is_not_said_to_decide_nothing() {
    fn calls_unknown_route(run: Run) -> Run {
        let mut run = run.sends_receipt();
        let request = Arc::make_mut(run.requests.last_mut().unwrap());
        (request.unmodelled, request.summary.modelled) = (vec![crate::ledger::UNKNOWN_ROUTE.to_owned()], false);
        request.summary.changes[0].action = crate::ledger::summary::Action::Unknown;
        run
    }
    let says_so = |run: Run, verdict: &str| {
        let outcome = outcome(baseline(calls_unknown_route), vec![("1:no-answer", run)]);
        expect(&outcome, verdict, &[]).to_string().contains("decides nothing")
    };
    let once = calls_unknown_route(run(3)).loses_response();
    assert!(says_so(once.clone(), "safe"));
    assert!(!says_so(calls_unknown_route(once), "inconclusive"));
}
