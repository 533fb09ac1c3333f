//! Accepted duplicates: their names, what they must not hide, and how each report shows them.

use serde_json::{Value, json};

use super::replay::options_for;
use super::{baseline, outcome, run};
use crate::drill::acceptance::AcceptEntry;
use crate::drill::findings::accept::file;
use crate::drill::findings::accept::name::workflow_prefix;
use crate::drill::findings::findings;
use crate::drill::observed::{Run, TryReason};
use crate::drill::outcome::{DrillOutcome, Exit};
use crate::drill::report;
use crate::drill::set::{DrillSet, Subject};
use crate::drill::target::TargetKind;
use crate::drill::verdict::{Baseline, Doubt, Verdict};
use crate::ledger::Outcome;

const RETRY: &str = "email-receipt:retry";

fn retried(number: u64) -> (&'static str, Run) {
    let run = run(number).sends_receipt().loses_response().sends_receipt();
    ("1:no-answer", run)
}

fn accepting(names: &[&str], outcomes: impl IntoIterator<Item = DrillOutcome>) -> DrillSet {
    let mut set = DrillSet::default();
    let entries = || names.iter().map(|name| name.parse::<AcceptEntry>().unwrap());
    for mut outcome in outcomes {
        outcome.accepted = entries().map(|entry| (entry, "A <rare> copy".to_owned())).collect();
        outcome.is_whole = true;
        set.add(Subject::default(), outcome);
    }
    set.note_unmatched(entries().map(|entry| entry.name));
    set
}

fn receipts(runs: Vec<(&str, Run)>) -> DrillOutcome {
    outcome(baseline(Run::sends_receipt), runs)
}

/// Returns the names of the findings that fail the drill.
fn new_names(set: &DrillSet) -> Vec<String> {
    let all = set.drills().iter().flat_map(|(_, outcome)| findings(outcome));
    let new = all.filter(|finding| finding.verdict == Verdict::Duplicate);
    let names: Vec<_> = new.flat_map(|finding| finding.names()).collect();
    assert!(
        names.iter().all(|name| name.parse::<AcceptEntry>().is_ok()),
        "{names:?}"
    );
    assert_eq!(set.exit() == Exit::Failure, !names.is_empty());
    names
}

#[test]
fn an_accepted_duplicate_passes_and_stays_visible_in_every_format() {
    let set = accepting(&[RETRY], [receipts(vec![retried(3)])]);
    assert_eq!((set.verdict(), set.exit()), (Verdict::Accepted, Exit::Success));
    let json = report::set::json(&set);
    assert_eq!(json["verdict"], "duplicate");
    assert_eq!(json["verdict_without_accepted"], "safe");
    assert_eq!(json["accepted"], json!([RETRY]));
    assert_eq!(json["findings"][0]["accepted"], true);
    for (report, reason) in [
        (report::set::text(&set, false), "A <rare> copy"),
        (report::set::html(&set), "A &lt;rare&gt; copy"),
        (report::markdown(&set), "A \\<rare\\> copy"),
    ] {
        assert!(report.contains(&format!("Accepted as {RETRY}: {reason}")), "{report}");
        assert!(
            report.contains("can be emailed twice") && !report.contains(['✓', '✗']),
            "{report}"
        );
    }
    assert!(report::set::badge(&set).contains(">no new duplicate, 1 accepted<"));
    let cases = report::test_cases(&set.drills()[0].1);
    let (element, summary, _) = cases[0].1.clone().unwrap();
    assert_eq!((element, summary.as_str()), ("skipped", "emailed twice (accepted)"));
}

#[test]
fn a_finding_says_how_to_accept_it_and_an_email_names_both_choices() {
    let set = accepting(&[], [receipts(vec![retried(3)])]);
    let text = report::set::text(&set, false);
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains(&format!("To accept it: --accept {RETRY} ")), "{text}");
    assert!(
        text.contains("hand it to a person, or accept a rare second copy"),
        "{text}"
    );
    assert_eq!(report::set::json(&set)["accepted"], json!([]));
}

#[test]
fn an_accepted_duplicate_stays_in_the_table_although_its_fault_did_not_happen_as_described() {
    let (name, mut run) = retried(3);
    run.faults[0].state = crate::drill::observed::FaultState::ClientWaited;
    let json = report::set::json(&accepting(&[RETRY], [receipts(vec![(name, run)])]));
    assert_eq!(json["table"]["rows"][0]["cells"][0]["mark"], "○", "{json:#}");
}

#[test]
fn a_second_cause_at_the_same_email_fails() {
    let again = run(4).sends_receipt().starts(TryReason::AfterSuccess).sends_receipt();
    let rerun = run(5).sends_receipt().loses_response();
    let rerun = rerun.starts(TryReason::AfterError).sends_receipt();
    let drill = || {
        receipts(vec![
            retried(3),
            ("redelivered-later", again.clone()),
            ("1:error-answer", rerun.clone()),
        ])
    };
    let causes = ["email-receipt:job-retry", "email-receipt:repeated-event"];
    assert_eq!(new_names(&accepting(&[RETRY], [drill()])), causes);
    assert_eq!(new_names(&accepting(&[RETRY, causes[0]], [drill()])), [causes[1]]);
}

#[test]
fn copies_of_two_reruns_are_no_retry_of_the_call() {
    let failed = run(3).sends_receipt().without_effect(Outcome::Failed).loses_response();
    let second = failed.starts(TryReason::AfterError).sends_receipt().loses_response();
    let third = second.starts(TryReason::AfterError).sends_receipt();
    let set = accepting(&[], [receipts(vec![("1:never-arrived", third)])]);
    assert_eq!(new_names(&set), ["email-receipt:job-retry"]);
}

#[test]
fn a_third_copy_with_another_cause_fails_and_is_the_example() {
    let (name, run) = retried(3);
    let run = run.loses_response().starts(TryReason::AfterError).sends_receipt();
    let set = accepting(&[RETRY], [receipts(vec![(name, run)])]);
    assert_eq!(new_names(&set), ["email-receipt:job-retry"]);
    assert!(report::set::text(&set, false).contains("A second run repeats"));
    assert!(set.drills()[0].1.unmatched.is_empty());
}

#[test]
fn another_call_in_the_same_finding_fails() {
    let job = |run: Run| run.sends_receipt().mails("ops@example.com", "New order {run}");
    let twice = job(job(run(3)).starts(TryReason::AfterSuccess));
    let drill = outcome(baseline(job), vec![("redelivered-later", twice)]);
    let set = accepting(&["email-receipt:repeated-event"], [drill]);
    assert_eq!(new_names(&set), ["email-new-order:repeated-event"]);
}

#[test]
fn a_call_that_is_added_with_the_same_subject_has_a_name_of_its_own() {
    let job = |run: Run| run.sends_receipt().mails("books@example.com", "Receipt {run}");
    let twice = job(run(3)).loses_response().mails("books@example.com", "Receipt {run}");
    let set = accepting(&[RETRY], [outcome(baseline(job), vec![("2:no-answer", twice)])]);
    assert_eq!(new_names(&set), ["email-receipt-to-books-example-com:retry"]);
}

#[test]
fn a_name_has_no_number_of_a_call_and_nothing_that_changes_between_drills() {
    const SUBJECT: &str = "Ihre Bestätigung #{run} vom 2026-12-30 $(x)";
    let job = |run: Run| run.sends_receipt().mails("b@example.com", SUBJECT);
    let twice = job(run(3)).loses_response().mails("b@example.com", SUBJECT);
    let set = accepting(&[], [outcome(baseline(job), vec![("2:no-answer", twice)])]);
    assert_eq!(new_names(&set), ["email-ihre-bestätigung-vom-x:retry"]);
    let job = |run: Run| run.mails("b@example.com", "订单{run}的收据 [secret:abcdefab]");
    let twice = job(job(run(3)).loses_response());
    let set = accepting(&[], [outcome(baseline(job), vec![("1:no-answer", twice)])]);
    assert_eq!(new_names(&set), ["email-订单-的收据:retry"]);
    assert_eq!(workflow_prefix("flows/order.json", "Order"), "order/");
    assert_eq!(workflow_prefix("all.json", "Send receipts"), "all/send-receipts/");
}

#[test]
fn each_repeated_recovery_step_is_a_duplicate_of_its_own() {
    let mut run = run(3).sends_receipt().loses_response();
    for subject in ["Voucher", "Apology"].repeat(3) {
        run = run.mails("friend@example.com", subject);
    }
    let set = accepting(
        &["extra-email-voucher:other-failure"],
        [receipts(vec![("1:no-answer", run)])],
    );
    assert_eq!(new_names(&set), ["extra-email-apology:other-failure"]);
}

#[test]
fn an_accepted_duplicate_hides_no_doubt_and_no_loss() {
    let mut stopped = receipts(vec![retried(3)]);
    stopped.add_doubt(Doubt::Stopped);
    let set = accepting(&[RETRY], [stopped]);
    assert_eq!(set.verdict(), Verdict::Inconclusive);
    let json = report::set::json(&set);
    assert_eq!(json["verdict"], "duplicate");
    assert_eq!(json["verdict_without_accepted"], "inconclusive");

    let job = |run: Run| run.sends_receipt().mails("ops@example.com", "New order {run}");
    let mut loses = outcome(baseline(job), vec![retried(3)]);
    loses.fails_on_lost = true;
    let set = accepting(&[RETRY], [loses]);
    assert_eq!((set.verdict(), set.exit()), (Verdict::Lost, Exit::Failure));
    let verdicts: Vec<_> = findings(&set.drills()[0].1).iter().map(|one| one.verdict).collect();
    assert_eq!(verdicts, [Verdict::Lost, Verdict::Accepted]);
}

#[test]
fn a_rerun_that_shows_only_the_accepted_duplicate_does_not_replace_another() {
    let notice = |run: Run| run.mails("ops@example.com", "New order {run}");
    let both = notice(notice(retried(3).1)).beside_others();
    let runs = vec![("1:no-answer", both), ("1:no-answer", notice(retried(4).1))];
    let job = |run: Run| run.sends_receipt().mails("ops@example.com", "New order {run}");
    let names = new_names(&accepting(&[RETRY], [outcome(baseline(job), runs)]));
    assert!(names.contains(&"email-new-order:race".to_owned()), "{names:?}");
}

#[test]
fn second_faults_follow_a_duplicate_that_may_be_accepted() {
    let alerts = retried(3).1.mails("ops@example.com", "The mailer was down");
    let drill = receipts(vec![("1:no-answer", alerts)]);
    let target = crate::drill::target::CommandTarget::new(vec!["job".to_owned()], [].into(), None);
    let mut options = options_for(std::sync::Arc::new(target));
    let planned = |options| crate::drill::plan::second_faults(options, &drill.baseline, &drill.results).len();
    let without = options.clone();
    options.may_accept = true;
    assert!(planned(&options) > planned(&without));
}

#[test]
fn a_name_that_no_drill_of_the_command_found_is_reported_and_does_not_fail() {
    let drills = [
        receipts(vec![("twins", run(3).sends_receipt())]),
        receipts(vec![retried(3)]),
    ];
    let set = accepting(&[RETRY, "stripe-charge:no-key"], drills);
    assert_eq!(set.exit(), Exit::Success);
    let json = report::set::json(&set);
    assert_eq!(json["accepted_not_found"], json!(["stripe-charge:no-key"]));
    assert_eq!(json["workflows"][1]["accepted_not_found"], Value::Array(Vec::new()));
    let text = report::set::text(&set, false);
    assert!(text.contains("Accepted, but not found: stripe-charge:no-key"), "{text}");
    assert!(text.contains("1 with only accepted duplicates and 1 safe"), "{text}");
}

#[test]
fn a_written_file_keeps_its_lines_and_accepts_what_was_found() {
    let set = accepting(&[], [receipts(vec![retried(3)])]);
    let found = findings(&set.drills()[0].1);
    let old = "# Ours\r\nstripe-charge:no-key\t# A test shop";
    let (text, added) = file::extended(old, &found);
    assert!(added == 1 && text.starts_with(old) && text.ends_with(".\r\n"), "{text}");
    let reasons = file::parse(&text).unwrap();
    assert_eq!(reasons[&"stripe-charge:no-key".parse().unwrap()], "A test shop");
    assert!(reasons[&format!("{RETRY},max=2").parse().unwrap()].starts_with("Not reviewed yet"));
    assert_eq!(file::extended(&text, &found), (text, 0));
}

#[test]
fn a_bad_line_is_named_with_what_is_allowed() {
    let error = |text| file::parse(text).unwrap_err();
    assert!(error("\nemail-receipt:retry #").starts_with("line 2: email-receipt:retry has no reason"));
    for text in [
        "2:no-answer Why",
        "email-receipt Why",
        "*:retry Why",
        ":retry Why",
        "{\"a\": 1}",
    ] {
        let error = error(text);
        assert!(
            error.starts_with("line 1: ") && error.contains("retry, job-retry"),
            "{error}"
        );
    }
}

/// Returns a drill whose baseline pays the first of these amounts, and that pays all of them when the first response is lost.
fn payments(amounts: &[&str]) -> DrillOutcome {
    let pays = |run: Run, amount: &str| {
        let title = Some(amount.to_owned());
        run.charges()
            .change_last(|request| request.summary.changes[0].title = title)
    };
    let baseline = Baseline::new(pays(run(1), amounts[0]), &pays(run(2), amounts[0]), &[]);
    let lost = pays(run(3), amounts[0]).loses_response();
    let retried = amounts[1..].iter().fold(lost, |run, amount| pays(run, amount));
    outcome(baseline, vec![("1:no-answer", retried)])
}

/// Returns the entries that `--write-accept-file` adds to a file for a drill.
fn written_entries(file: &str, drill: DrillOutcome) -> Vec<String> {
    let (text, _) = file::extended(file, &findings(&accepting(&[], [drill]).drills()[0].1));
    let lines = text[file.len()..].lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| line.split(' ').next().unwrap().to_owned()).collect()
}

#[test]
fn a_written_entry_covers_neither_more_copies_nor_another_payment() {
    const ENTRY: &str = "shop-charge:retry,max=2,amount=50";
    assert_eq!(written_entries("", payments(&["50", "50"])), [ENTRY]);
    let exit = |amounts: &[&str]| accepting(&[ENTRY], [payments(amounts)]).exit();
    assert_eq!(exit(&["50", "50"]), Exit::Success);
    for amounts in [&["50", "50", "50"][..], &["999", "999"], &["50", "999"]] {
        assert_eq!(exit(amounts), Exit::Failure, "{amounts:?}");
    }
    let more = || payments(&["50", "50", "50"]);
    let text = report::set::text(&accepting(&[ENTRY], [more()]), false);
    assert!(text.contains(&format!("beyond the accepted {ENTRY}")), "{text}");
    assert!(!text.contains("not found"), "{text}");
    let file = format!("{ENTRY} Why\n");
    assert_eq!(written_entries(&file, more()), ["shop-charge:retry,max=3,amount=50"]);
}

#[test]
fn a_name_without_limits_accepts_any_number_of_copies_but_no_other_payment() {
    let exit = |entries: &[&str], amounts: &[&str]| accepting(entries, [payments(amounts)]).exit();
    assert_eq!(exit(&["shop-charge:retry"], &["50"; 10]), Exit::Success);
    let with_fee = ["50", "50", "999"];
    assert_eq!(exit(&["shop-charge:retry"], &with_fee), Exit::Failure);
    assert_eq!(
        exit(&["shop-charge:retry", "shop-charge:retry,amount=999"], &with_fee),
        Exit::Success
    );
}

#[test]
fn the_headline_counts_the_entries_that_nobody_has_reviewed() {
    let headline = |file: &str| {
        let mut drill = receipts(vec![retried(3)]);
        drill.accepted = file::parse(file).unwrap();
        let mut set = DrillSet::default();
        set.add(Subject::default(), drill);
        assert_eq!(set.exit(), Exit::Success);
        report::set::summary(&set)
    };
    assert!(headline(&format!("{RETRY}  Not reviewed yet: twice.")).contains("1 accepted entry is marked"));
    assert!(!headline(&format!("{RETRY}  Rare.")).contains("reviewed"));
}

#[test]
fn a_duplicate_that_may_be_accepted_leaves_no_scenario_out() {
    for may_accept in [false, true] {
        let killed = ("1:killed", retried(4).1);
        let mut drill = receipts(vec![retried(3), killed]);
        (drill.target.kind, drill.is_whole, drill.may_accept) = (TargetKind::Hosted, true, may_accept);
        for name in ["redelivered-last", "1:killed-before"] {
            assert_eq!(drill.skip(name.parse().unwrap(), None), !may_accept, "{name}");
        }
    }
}

#[test]
fn the_limits_of_an_entry_are_checked() {
    let entry: AcceptEntry = "a:retry,amount=9.50,max=3".parse().unwrap();
    assert_eq!(entry.to_string(), "a:retry,max=3,amount=9.50");
    for limits in ["", "max=1", "max=x", "max=2,max=3", "amount=", "amount=$5", "min=2"] {
        let error = format!("a:retry,{limits}").parse::<AcceptEntry>().unwrap_err();
        assert!(error.contains("max=COUNT"), "{limits}: {error}");
    }
}

#[test]
fn a_price_that_differs_between_events_is_no_other_payment() {
    let pays = |run: Run, amount: &str, currency: &str| {
        let title = Some(amount.to_owned());
        run.calls(
            "POST shop/charges",
            "charge",
            &[("order", "{run}"), ("currency", currency)],
        )
        .change_last(|request| request.summary.changes[0].title = title)
    };
    let drill = |amount: &str, second_currency: &str| {
        let baseline = Baseline::new(pays(run(1), "500", "usd"), &pays(run(2), "500", "usd"), &[]);
        let lost = pays(run(3), amount, "usd").loses_response();
        outcome(baseline, vec![("1:no-answer", pays(lost, amount, second_currency))])
    };
    let exit = |entry: &str, drill| accepting(&[entry], [drill]).exit();
    assert_eq!(exit("shop-charge:retry", drill("900", "usd")), Exit::Success);
    assert_eq!(
        written_entries("", drill("900", "usd")),
        ["shop-charge:retry,max=2,amount=varies"]
    );
    assert_eq!(
        written_entries("", drill("500", "usd")),
        ["shop-charge:retry,max=2,amount=500usd"]
    );
    assert_eq!(exit("shop-charge:retry,amount=500", drill("500", "usd")), Exit::Success);
    for entry in ["shop-charge:retry", "shop-charge:retry,amount=500usd"] {
        assert_eq!(exit(entry, drill("500", "gbp")), Exit::Failure, "{entry}");
    }
}
