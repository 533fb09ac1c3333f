//! Jobs of many calls, and the machines that they keep busy.

use std::sync::Arc;

use super::{Fate, Run, ScenarioResult, baseline, run};

fn sends_tickets(run: Run) -> Run {
    (0..300).fold(run, |run, seat| {
        run.mails("buyer@example.com", &format!("Seat {seat} of {{run}}"))
    })
}

#[test]
fn each_of_many_like_calls_is_counted_for_itself() {
    let repeated = sends_tickets(run(3)).mails("buyer@example.com", "Seat 170 of {run}");
    let result = ScenarioResult::of(&baseline(sends_tickets), "twins", repeated);
    let expected: Vec<_> = (0..300).map(|seat| 1 + usize::from(seat == 170)).collect();
    assert_eq!(result.judgement.counts, expected);
}

#[test]
fn a_run_is_judged_again_only_if_it_has_changed() {
    let baseline = baseline(Run::sends_receipt);
    let mut result = ScenarioResult::of(&baseline, "twins", run(3).sends_receipt());
    let first = result.cache.clone().unwrap();
    result.judge_again(&baseline);
    assert!(Arc::ptr_eq(&first, result.cache.as_ref().unwrap()));
    result.run = result.run.clone().sends_receipt();
    result.judge_again(&baseline);
    assert_eq!(result.judgement.counts, [2]);
}

#[test]
fn a_timeout_is_unplanned_unless_the_scenario_caused_it() {
    let gives_up = |mut run: Run| {
        Arc::make_mut(run.requests.last_mut().unwrap()).fate = Some(Fate::Lost);
        run
    };
    let planned = gives_up(run(3).sends_receipt().loses_response());
    assert!(!planned.has_unplanned_timeout());
    assert!(gives_up(planned.clone().sends_receipt()).has_unplanned_timeout());
    assert!(planned.without_fault().has_unplanned_timeout());
}
