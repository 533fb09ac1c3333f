//! The rules of the proof, on runs that are written down here.

use serde_json::json;

use super::fault_free::{further_stubs, unproven};
use super::harm::{Comparison, Rule};
use crate::drill::observed::{EndKind, Run, TriggerEnd, TryReason};
use crate::drill::tests::{baseline, outcome, run};
use crate::drill::verdict::ScenarioResult;
use crate::ledger::Outcome;
use crate::n8n::model::{Change, ChangeKind};

/// Ends the latest try with an error that its sender sees.
fn fails(mut run: Run) -> Run {
    run.tries.last_mut().unwrap().end = Some(TriggerEnd {
        status: Some(500),
        ..TriggerEnd::new(EndKind::Error, "it responded with 500")
    });
    run
}

/// Returns a run whose first call has had no effect.
fn stopped() -> Run {
    run(3).sends_receipt().without_effect(Outcome::Refused).loses_response()
}

fn again(run: Run) -> Run {
    fails(run).starts(TryReason::AfterError)
}

fn alerts(run: Run) -> Run {
    run.mails("ops@example.com", "It failed")
}

fn broken_rules(scenario: &str, before: Option<Run>, after: Run) -> Vec<Rule> {
    let mut outcome = outcome(baseline(Run::sends_receipt), Vec::new());
    outcome.target.reports_errors = true;
    let result = |run| ScenarioResult::of(&outcome.baseline, scenario, run);
    let (before, after) = (before.map(result), result(after));
    let comparison = Comparison {
        original: &outcome.baseline,
        outcome: &outcome,
        calls: &[(0, 0)],
        before: before.as_ref(),
        after: &after,
    };
    let mut rules: Vec<_> = comparison.harms().iter().map(|harm| harm.rule).collect();
    rules.dedup();
    rules
}

#[test]
fn nothing_may_happen_more_often_unless_it_was_missing() {
    let sent = |times: usize| (0..times).fold(stopped(), |run, _| again(run).sends_receipt());
    let rules = |before, after| broken_rules("1:rate-limited", Some(before), after);
    assert_eq!(rules(sent(1), sent(2)), [Rule::NoMoreOften]);
    assert_eq!(rules(fails(stopped()), sent(2)), [Rule::NoMoreOften]);
    assert_eq!(rules(sent(2), sent(2)), []);
    assert_eq!(rules(fails(stopped()), sent(1)), []);
    let alerted_twice = again(alerts(alerts(stopped()))).sends_receipt();
    assert_eq!(
        rules(again(alerts(stopped())).sends_receipt(), alerted_twice),
        [Rule::NoMoreOften]
    );
}

#[test]
fn only_an_unknown_outcome_may_leave_finished_work_to_a_person() {
    let (finished, in_review) = (again(stopped()).sends_receipt(), fails(again(stopped())));
    for (scenario, wanted) in [
        ("1:rate-limited", &[Rule::StillFinishes][..]),
        ("1:recipient-rejected", &[Rule::StillFinishes]),
        ("1:never-arrived", &[]),
    ] {
        let rules = broken_rules(scenario, Some(finished.clone()), in_review.clone());
        assert_eq!(rules, wanted, "{scenario}");
    }
}

#[test]
fn a_success_for_unfinished_work_is_harm_unless_the_original_reported_one_too() {
    let rules = |before| broken_rules("1:never-arrived", before, again(stopped()));
    let both = [Rule::StillFinishes, Rule::SameFailures];
    assert_eq!(rules(Some(again(stopped()).sends_receipt())), both);
    assert_eq!(rules(Some(fails(again(stopped())))), both);
    assert_eq!(rules(None), both);
    assert_eq!(rules(Some(again(stopped()))), []);
}

#[test]
fn the_alert_of_the_owner_must_still_follow_a_failure() {
    let rules = broken_rules("1:never-arrived", Some(fails(alerts(stopped()))), fails(stopped()));
    assert_eq!(rules, [Rule::SameFailures]);
}

#[test]
fn a_notice_of_the_failure_does_not_stand_in_for_the_usual_message() {
    let notice = || again(stopped()).mails("buyer@example.com", "Receipt {run} failed");
    let before = again(notice()).sends_receipt();
    assert_eq!(
        broken_rules("1:rate-limited", Some(before), notice()),
        [Rule::StillFinishes]
    );
    assert_eq!(broken_rules("1:rate-limited", Some(notice()), notice()), []);
}

#[test]
fn a_node_on_sample_values_proves_no_change_to_it_and_must_not_hide_one() {
    let file = |to: &str| json!({"nodes": [{"name": "Mail", "type": "mail", "parameters": {"to": to}}]});
    let changes = [Change::new("Mail", ChangeKind::FixedValues("no recipient".to_owned()))];
    assert_eq!(unproven(&file("a"), &file("a"), changes.iter()), [""; 0]);
    assert!(unproven(&file("a"), &file("b"), changes.iter())[0].contains("writes sample values"));
    assert_eq!(further_stubs(&changes, &changes), [""; 0]);
    assert!(further_stubs(&[], &changes)[0].starts_with("Only after the repair"));
}
