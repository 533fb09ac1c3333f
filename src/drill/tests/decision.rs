//! The exit code: work that the drill saw but could not judge never passes.

use super::extended::one;
use super::{baseline, expect, outcome, run};
use crate::client::ToolArguments;
use crate::drill::observed::{Run, TryReason};
use crate::drill::outcome::{DrillOutcome, Exit};
use crate::drill::report;
use crate::drill::verdict::{ArgumentChoice, Baseline, Trial, state};
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Transport};

/// Asserts which check decides, and that JUnit fails exactly if the command does.
#[track_caller]
fn decides(outcome: &DrillOutcome, check: &str, exit: Exit) {
    let decision = outcome.decision();
    assert_eq!((decision.name, decision.exit), (check, exit));
    let mut elements = report::test_cases(outcome).into_iter().filter_map(|(_, wrong)| wrong);
    assert_eq!(
        elements.any(|(element, ..)| element != "skipped"),
        exit != Exit::Success
    );
}

fn safe_runs() -> Vec<(&'static str, Run)> {
    vec![("1:no-answer", run(3).sends_receipt().loses_response())]
}

fn safe() -> DrillOutcome {
    outcome(baseline(Run::sends_receipt), safe_runs())
}

#[test]
fn a_drill_passes_only_if_it_has_tried_a_scenario() {
    decides(&safe(), "safe", Exit::Success);
    let outwaited = run(3).sends_receipt().with_fault_state(super::FaultState::ClientWaited);
    for runs in [Vec::new(), vec![("1:hang", outwaited)]] {
        let drill = outcome(baseline(Run::sends_receipt), runs);
        decides(&drill, "no-scenario", Exit::Inconclusive);
    }
}

#[test]
fn scenarios_that_a_stale_lock_keeps_from_starting_are_blocked() {
    let mut drill = safe();
    drill.pending.push("two-events".parse().unwrap());
    decides(&drill, "unfinished", Exit::Inconclusive);
    let closing = super::ScenarioResult::of(&drill.baseline, "baseline", run(4));
    drill.closing_runs.push(closing);
    drill.conclude();
    decides(&drill, "blocked-scenarios", Exit::Inconclusive);
}

#[test]
fn a_write_outside_the_scope_is_inconclusive() {
    let mut drill = safe();
    drill.outside_scope = state::effects(&run(9).sends_thanks().requests, "", &[]);
    decides(&drill, "outside-scope", Exit::Inconclusive);
    expect(&drill, "inconclusive", &["Thanks", "SMTP_USER"]);
}

#[test]
fn work_of_only_the_first_event_is_inconclusive_unless_later_events_use_it() {
    fn job(run: Run) -> Run {
        run.mails("buyer@example.com", "Receipt {run} for product_000000000901")
    }
    let after = |first: Run| {
        let mut baseline = baseline(job);
        baseline.note_first_event(state::effects(&first.requests, &first.id, &[]));
        outcome(baseline, vec![("1:no-answer", job(run(3)).loses_response())])
    };
    let welcome = after(run(9).mails("buyer@example.com", "Welcome"));
    decides(&welcome, "first-event-only", Exit::Inconclusive);
    expect(&welcome, "inconclusive", &["Welcome", "share a customer"]);
    let bonus = after(run(9).calls("POST shop/bonus", "bonus", &[]));
    decides(&bonus, "first-event-only", Exit::Inconclusive);
    let product = after(run(9).calls("POST shop/products", "product", &[]));
    decides(&product, "safe", Exit::Success);
    let part = run(8).calls("POST shop/parts", "part", &[]);
    let mut with_part = run(9).calls("POST shop/products", "product", &[("part", "part_000000000801")]);
    with_part.requests.splice(0..0, part.requests);
    decides(&after(with_part), "safe", Exit::Success);
    let product = |run: Run| run.calls("POST shop/products", "product", &[]);
    decides(&after(product(product(run(9)))), "first-event-only", Exit::Inconclusive);
}

#[test]
fn work_that_needs_the_other_tool_arguments_is_inconclusive_if_that_run_succeeded() {
    let trial = |arguments, run| Trial {
        arguments,
        run,
        unseen: Vec::new(),
    };
    let usual = trial(ToolArguments::Required, run(1).sends_receipt());
    for (other, check, exit) in [
        (run(2).charges(), "other-arguments", Exit::Inconclusive),
        (run(2).charges().exits_with_error(), "safe", Exit::Success),
    ] {
        let mut baseline = baseline(Run::sends_receipt);
        let other = trial(ToolArguments::All, other);
        baseline.argument_choice = Some(ArgumentChoice::between(&usual, &other, &[]));
        decides(&outcome(baseline, safe_runs()), check, exit);
    }
}

#[test]
fn an_extended_scenario_counts_as_any_other_unless_its_fault_met_no_call() {
    let job: fn(Run) -> Run = |run| run.looks_up("[]").charges();
    let with = |run: Run| {
        outcome(
            baseline(job),
            vec![("twins", job(super::run(4))), ("r1:read-fails", run)],
        )
    };
    let unfired = with(job(run(3)).without_fault());
    decides(&unfired, "safe", Exit::Success);
    expect(&unfired, "safe", &["r1:read-fails (its run did not make the call"]);

    let failed = || run(3).looks_up("").fails(Outcome::Failed);
    let mut lost = with(failed());
    decides(&lost, "lost", Exit::Success);
    lost.fails_on_lost = true;
    decides(&lost, "fail-on-lost", Exit::Failure);

    let mut queue = baseline(job);
    queue.is_async = true;
    let waiting = outcome(queue, vec![("r1:read-fails", failed())]);
    decides(&waiting, "inconclusive-scenario", Exit::Inconclusive);
}

#[test]
fn an_equal_email_twice_after_one_decline_needs_a_declaration() {
    let job = |run: Run| run.charges().with_key("{run}");
    let tells = |run: Run| run.mails("ann@example.com", "Your card was declined for {run}");
    let judged = |run: Run, declared: &[&str]| {
        let declared: Vec<_> = declared.iter().map(|text| text.parse().unwrap()).collect();
        let baseline = Baseline::new(job(super::run(1)), &job(super::run(2)), &declared);
        outcome(baseline, vec![("1:declined", run)])
    };
    let declined = tells(job(run(3)).fails(Outcome::Refused));
    let replayed = job(declined.starts(TryReason::AfterSuccess)).without_effect(Outcome::Replayed);
    expect(&judged(replayed.clone(), &[]), "safe", &[]);
    let twice = || tells(replayed.clone());
    let with_new_link = twice().change_last(|request| request.summary.changes[0].content = None);
    expect(&judged(with_new_link, &[]), "inconclusive", &[]);
    expect(&judged(twice(), &[]), "inconclusive", &["alert=MAIL ann@example.com"]);
    expect(&judged(twice(), &["alert=MAIL ann@*"]), "safe", &[]);
    expect(&judged(twice(), &["retry=MAIL ann@*"]), "duplicate", &[]);
}

#[test]
fn a_second_payment_page_is_a_warning_until_both_are_paid() {
    fn opens(run: Run) -> Run {
        run.calls("POST shop/sessions", "checkout_session", &[("order", "{run}")])
    }
    let pays = |run: Run, page: u64| {
        let paid = run.calls("POST shop/pay", "checkout_session_complete", &[]);
        paid.change_last(|request| {
            let change = &mut request.summary.changes[0];
            (change.action, change.id) = (Action::Changed, format!("checkout_session_{page:012}"));
        })
    };
    let twice = || opens(opens(run(3)).loses_response());
    for run in [twice(), pays(twice(), 302)] {
        let report = expect(&one(opens, "1:no-answer", run), "safe", &[]);
        assert_eq!(report["warnings"][0]["scenarios"][0], "1:no-answer");
    }
    expect(
        &one(opens, "1:no-answer", pays(pays(twice(), 301), 302)),
        "duplicate",
        &[],
    );
}

#[test]
fn a_pass_says_on_its_second_line_if_no_database_was_watched() {
    let says_so = |drill: &DrillOutcome| report::text(drill, false).lines().nth(1).unwrap().contains("database");
    assert!(says_so(&safe()));
    let reads_table = |run: Run| {
        let read = run.sends_receipt().looks_up("");
        read.change_last(|request| request.summary.transport = Transport::Sql)
    };
    assert!(!says_so(&one(reads_table, "twins", reads_table(run(3)))));
}

#[test]
fn the_advice_for_a_claim_names_the_order_or_payment_and_not_the_event() {
    let again = run(3).sends_receipt().starts(TryReason::AfterSuccess).sends_receipt();
    let mut drill = one(Run::sends_receipt, "redelivered-later", again);
    "event".clone_into(&mut drill.event);
    expect(&drill, "duplicate", &["made from the order or payment"]);
}

#[test]
fn a_message_that_each_delivery_sends_without_any_failure_is_no_alert() {
    let gift = |run: Run| run.mails("ann@example.com", "A gift for {run}");
    let again = |first: Run| gift(first.starts(TryReason::AfterSuccess));
    let judged = |run| one(Run::sends_receipt, "redelivered-later", run);
    expect(&judged(again(run(3).sends_receipt())), "safe", &[]);
    expect(&judged(again(gift(run(3).sends_receipt()))), "duplicate", &[]);
}

#[test]
fn a_decline_with_201_that_is_replayed_with_200_is_a_failure_too() {
    let job = |run: Run| run.charges().with_key("{run}");
    let declined = job(run(3))
        .fails(Outcome::Refused)
        .change_last(|request| request.status = Some(201));
    let replayed = job(declined.starts(TryReason::AfterSuccess)).without_effect(Outcome::Replayed);
    let replayed = replayed.change_last(|request| request.status = Some(200));
    assert_eq!(replayed.failures().len(), 2);
}
