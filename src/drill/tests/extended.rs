//! The verdicts on other events, failed reads, refusals, second faults, later work and reworded messages.

use std::sync::Arc;
use std::time::Duration;

use super::replay::options_for;
use super::{baseline, expect, outcome, run};
use crate::drill::observed::{EndKind, Request, Run, TriggerEnd, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::plan::second_faults;
use crate::drill::report;
use crate::drill::target::CommandTarget;
use crate::drill::verdict::{Baseline, ScenarioResult};
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Category, Change, Summary};

const OTHER: &str = "319999999";

impl Run {
    pub(super) fn change_last(mut self, change: impl FnOnce(&mut Request)) -> Self {
        change(Arc::make_mut(self.requests.last_mut().unwrap()));
        self
    }

    /// Sends a request to a provider `shop`. It creates a thing of a kind, or reads if the kind is empty.
    pub(super) fn calls(mut self, endpoint: &str, kind: &str, fields: &[(&str, &str)]) -> Self {
        let id = self.last_id() + 1;
        let is_money = matches!(kind, "charge" | "invoiceitem");
        let change = Change {
            category: if is_money { Category::Money } else { Category::Record },
            kind: kind.to_owned(),
            id: format!("{kind}_{id:012}"),
            count: 1,
            title: is_money.then(|| "500".to_owned()),
            content: Some(format!("{fields:?}")),
            ..Change::default()
        };
        let field = |(name, value): &(&str, &str)| ((*name).to_owned(), value.replace("{run}", &self.id));
        let summary = Summary {
            service: "Shop".to_owned(),
            endpoint: endpoint.to_owned(),
            modelled: true,
            fields: fields.iter().map(field).collect(),
            changes: if kind.is_empty() { Vec::new() } else { vec![change] },
            ..Summary::default()
        };
        self.requests.push(Arc::new(Request {
            id,
            provider: "shop".to_owned(),
            operation: format!("{kind}.call"),
            outcome: Some(if kind.is_empty() {
                Outcome::Read
            } else {
                Outcome::Accepted
            }),
            summary,
            ..Request::default()
        }));
        self
    }

    pub(super) fn charges(self) -> Self {
        self.calls("POST shop/charges", "charge", &[("order", "{run}")])
    }

    pub(super) fn looks_up(mut self, response: &str) -> Self {
        self.responses.insert(self.last_id() + 1, response.to_owned());
        self.calls("GET shop/customers", "", &[("email", "ann@example.com")])
    }

    pub(super) fn fails(self, outcome: Outcome) -> Self {
        self.without_effect(outcome).loses_response()
    }

    pub(super) fn exits_with_error(mut self) -> Self {
        self.tries.last_mut().unwrap().end = Some(TriggerEnd::new(EndKind::Error, "exit code 1"));
        self
    }

    fn starts_other(self) -> Self {
        let mut run = self.starts(TryReason::First);
        run.more_ids.push(OTHER.to_owned());
        run.tries.last_mut().unwrap().job = 1;
        run
    }

    fn sends_other_receipt(self) -> Self {
        self.mails("buyer@example.com", &format!("Receipt {OTHER}"))
    }

    /// Makes the latest request arrive and end so many milliseconds into the run.
    fn at(self, millis: u64) -> Self {
        let time = Some(time::OffsetDateTime::UNIX_EPOCH + Duration::from_millis(millis));
        self.change_last(|request| (request.arrived, request.ended) = (time, time))
    }

    pub(super) fn with_key(self, key: &str) -> Self {
        let key = Some(key.replace("{run}", &self.id));
        self.change_last(|request| (request.summary.key, request.summary.key_life) = (key, Some(86_400)))
    }
}

pub(super) fn one(job: fn(Run) -> Run, name: &str, run: Run) -> DrillOutcome {
    outcome(baseline(job), vec![(name, run)])
}

#[test]
fn each_of_two_events_must_end_as_the_baseline_does() {
    let both = || run(3).starts_other().sends_receipt();
    let judged = |run| one(Run::sends_receipt, "two-events", run);
    expect(&judged(both().sends_other_receipt()), "safe", &[]);
    let story = "1. Two different orders arrive at once. 2. The email";
    let repeated = both().sends_other_receipt().sends_other_receipt();
    expect(&judged(repeated), "duplicate", &["A race between events", story]);
    expect(&judged(both()), "lost", &["may be too coarse"]);
    let digest = both().mails("buyer@example.com", &format!("Receipt {{run}} {OTHER}"));
    expect(
        &judged(digest),
        "inconclusive",
        &["about both events", "--skip two-events"],
    );
}

#[test]
fn the_calls_of_an_event_in_between_are_no_repeats_even_without_a_number() {
    let again = || {
        run(3)
            .sends_thanks()
            .starts_other()
            .sends_thanks()
            .starts(TryReason::AfterSuccess)
    };
    expect(&one(Run::sends_thanks, "redelivered-last", again()), "safe", &[]);
    let forgotten = one(Run::sends_thanks, "redelivered-last", again().sends_thanks());
    expect(&forgotten, "duplicate", &["not among the latest"]);
}

#[test]
fn what_a_failed_read_finds_in_the_baseline_must_not_be_created() {
    let failed = || run(3).looks_up("").fails(Outcome::Failed);
    let creates = || {
        failed()
            .calls("POST shop/customers", "customer", &[("email", "ann@example.com")])
            .charges()
    };
    let finds: fn(Run) -> Run = |run| run.looks_up(r#"[{"email": "ann@example.com"}]"#).charges();
    expect(
        &one(finds, "r1:read-fails", creates()),
        "duplicate",
        &["A failed read repeats", "exists already"],
    );
    expect(
        &one(|run| run.looks_up("[]").charges(), "r1:read-fails", creates()),
        "safe",
        &[],
    );
    let logs = failed().calls(
        "POST shop/log",
        "entry",
        &[("to", "ann@example.com"), ("text", "no response")],
    );
    expect(&one(finds, "r1:read-fails", logs.charges()), "safe", &[]);
}

#[test]
fn after_a_refusal_the_call_and_those_after_it_may_be_missing() {
    let job: fn(Run) -> Run = |run| run.charges().sends_receipt();
    let stops = || run(3).charges().fails(Outcome::Refused);
    expect(&one(job, "1:declined", stops()), "safe", &[]);
    expect(&one(job, "1:rate-limited", stops()), "lost", &[]);
}

#[test]
fn what_is_declined_or_cancelled_does_not_count() {
    let intent = |run: Run| run.calls("POST shop/intents", "payment_intent", &[("order", "{run}")]);
    let job: fn(Run) -> Run = |run| {
        run.calls("POST shop/intents", "payment_intent", &[("order", "{run}")])
            .charges()
    };
    let declined = intent(run(3)).charges().fails(Outcome::Refused).change_last(|request| {
        request.summary.endpoint = format!("POST shop/intents/payment_intent_{:012}/confirm", 301);
        (request.summary.can_decline, request.status) = (true, Some(402));
    });
    let with_success_status = declined.clone().change_last(|request| {
        request.summary.decline_field = Some(vec!["status".to_owned(), "DECLINED".to_owned()]);
        request.status = Some(201);
    });
    for declined in [declined, with_success_status] {
        expect(&one(job, "2:declined", intent(declined).charges()), "safe", &[]);
    }

    let voids = |cancels: Vec<String>| {
        let first = run(3)
            .charges()
            .loses_response()
            .calls("POST shop/void", "invoice_void", &[]);
        let voided = first.change_last(|request| {
            request.summary.changes[0].action = Action::Deleted;
            request.summary.cancels = cancels;
        });
        one(Run::charges, "1:no-answer", voided.charges())
    };
    expect(&voids(vec![format!("charge_{:012}", 301)]), "safe", &[]);
    expect(&voids(Vec::new()), "duplicate", &[]);
}

#[test]
fn later_work_is_a_duplicate_only_beyond_that_of_the_baseline() {
    let collected = run(9).charges().requests;
    for (in_baseline, verdict) in [(Vec::new(), "duplicate"), (collected.clone(), "safe")] {
        let left_open = Run {
            later: collected.clone(),
            ..run(3).charges().loses_response()
        };
        let mut outcome = one(Run::charges, "1:no-answer", left_open);
        outcome.later_in_baseline = Some(in_baseline);
        outcome.conclude();
        let report = expect(&outcome, verdict, &[]);
        assert_eq!(
            report["cells"][0]["verdict"], "safe",
            "the scenario keeps its own verdict"
        );
        if verdict == "duplicate" {
            expect(
                &outcome,
                verdict,
                &["3. Four days pass.", "--only 1:no-answer --only days-pass"],
            );
        }
    }
}

#[test]
fn second_faults_are_planned_where_a_run_has_recovered_in_a_new_way() {
    let baseline = baseline(Run::charges);
    let target = CommandTarget::new(vec!["job".to_owned()], std::collections::BTreeMap::new(), None);
    let options = options_for(Arc::new(target));
    let planned = |runs: Vec<(&str, Run)>| {
        let result = |(name, run): (&str, Run)| ScenarioResult::of(&baseline, name, run);
        let results: Vec<_> = runs.into_iter().map(result).collect();
        let planned = second_faults(&options, &baseline, &results).into_iter();
        planned.map(|(name, _)| name.to_string()).collect::<Vec<_>>()
    };
    let lost = |number| run(number).charges().loses_response().at(0);
    let replay = |millis| lost(3).charges().without_effect(Outcome::Replayed).at(millis);
    assert!(planned(vec![("1:no-answer", replay(20))]).is_empty());
    assert_eq!(
        planned(vec![("1:no-answer", replay(900))]),
        ["1:no-answer+killed-in-pause"]
    );
    let runs = vec![
        ("1:no-answer", lost(3).looks_up("[]")),
        ("1:error-500", lost(4).looks_up("[]")),
        ("1:hang", lost(5).mails("ops@example.com", "Look at {run}")),
    ];
    assert_eq!(planned(runs), ["1:no-answer+lookup-fails", "1:hang+recovery-no-answer"]);
}

#[test]
fn one_key_on_two_different_requests_is_lost_work() {
    let second = |part: &'static str| {
        move |run: Run| {
            let pay = |run: Run, part| {
                run.calls("POST shop/charges", "charge", &[("part", part)])
                    .with_key("{run}")
            };
            pay(pay(run, "flight"), part).without_effect(Outcome::Replayed)
        }
    };
    for (part, verdict) in [("hotel", "lost"), ("flight", "safe")] {
        let baseline = Baseline::new(second(part)(run(1)), &second(part)(run(2)), &[]);
        expect(&outcome(baseline, vec![("twins", second(part)(run(3)))]), verdict, &[]);
    }
}

#[test]
fn two_payments_that_nothing_tells_apart_get_a_warning() {
    for (description, has_warning) in [("Bill {run}", true), ("Tip {run}", false)] {
        let job = |run: Run| {
            let pay = |run: Run, source, text| {
                run.calls(
                    "POST shop/charges",
                    "charge",
                    &[("source", source), ("description", text)],
                )
            };
            pay(pay(run, "card", "Bill {run}"), "wallet", description)
        };
        let report = expect(
            &outcome(
                Baseline::new(job(run(1)), &job(run(2)), &[]),
                vec![("twins", job(run(3)))],
            ),
            "safe",
            &[],
        );
        assert_eq!(report["warnings"].is_array(), has_warning, "{report:#}");
    }
}

#[test]
fn other_content_to_the_failed_recipient_needs_a_declaration() {
    let job = |run: Run| run.mails("team@example.com", "Bitte Bestellung {run} einpacken");
    let judged = |text: &str, declared: &[&str]| {
        let declared: Vec<_> = declared.iter().map(|text| text.parse().unwrap()).collect();
        let baseline = Baseline::new(job(run(1)), &job(run(2)), &declared);
        let again = job(run(3)).loses_response().mails("team@example.com", text);
        outcome(baseline, vec![("1:no-answer", again)])
    };
    expect(
        &judged("Error: bitte Bestellung {run} einpacken", &[]),
        "duplicate",
        &[],
    );
    let other = "Versand von {run} ungewiss";
    expect(
        &judged(other, &[]),
        "inconclusive",
        &["--assume 'alert=MAIL team@example.com'"],
    );
    expect(&judged(other, &["alert=MAIL team@*"]), "safe", &[]);
    expect(&judged(other, &["retry=MAIL team@*"]), "duplicate", &[]);
}

#[test]
fn other_content_to_another_recipient_of_the_baseline_is_an_assumed_alert() {
    let job: fn(Run) -> Run = |run| run.charges().mails("team@example.com", "Pack order {run}");
    let failed = run(3)
        .charges()
        .loses_response()
        .exits_with_error()
        .starts(TryReason::AfterError);
    let alerts = failed.mails("team@example.com", "Zahlung {run} ungewiss");
    expect(
        &one(job, "1:no-answer", alerts),
        "safe",
        &["team@example.com is an alert and no repeat"],
    );
}

#[test]
fn a_notice_that_resembles_the_usual_message_is_no_repeat_of_it() {
    let job: fn(Run) -> Run = |run| run.charges().mails("buyer@example.com", "Order {run} is paid");
    let declined = run(3)
        .charges()
        .fails(Outcome::Refused)
        .mails("buyer@example.com", "Order {run} is not paid");
    let paid = job(declined.starts(TryReason::AfterSuccess));
    expect(
        &one(job, "1:declined", paid),
        "inconclusive",
        &["A retry and an alert cannot be told apart"],
    );
    let failed = job(run(3).charges().fails(Outcome::Failed)).starts(TryReason::AfterError);
    let quotes = failed.mails(
        "buyer@example.com",
        "Somebody must check by hand whether order {run} is paid",
    );
    expect(
        &one(job, "1:never-arrived", quotes),
        "safe",
        &["is an alert and no repeat"],
    );
}

#[test]
fn an_email_on_the_way_to_recovery_may_repeat_only_as_an_alert() {
    let job: fn(Run) -> Run = |run| run.charges().sends_receipt();
    for (to, verdict, part) in [
        ("buyer@example.com", "duplicate", "is sent again"),
        ("ops@example.com", "safe", "an alert that may go out twice"),
    ] {
        let lost = run(3)
            .charges()
            .fails(Outcome::Failed)
            .exits_with_error()
            .mails(to, "Please pay {run}")
            .next_fault()
            .loses_response();
        let again = lost.mails(to, "Please pay {run}");
        expect(&one(job, "1:never-arrived+recovery-no-answer", again), verdict, &[part]);
    }
}

#[test]
fn a_pass_names_the_life_of_its_keys_and_the_unwatched_database_in_every_format() {
    let job: fn(Run) -> Run = |run| run.charges().with_key("{run}");
    let mut outcome = one(job, "1:no-answer", job(run(3)).loses_response());
    outcome.is_whole = true;
    let mut set = crate::drill::set::DrillSet::default();
    set.add(crate::drill::set::Subject::default(), outcome.clone());
    for text in [
        report::text(&outcome, false),
        report::json(&outcome).to_string(),
        report::html(&outcome),
        report::markdown(&set),
        report::badge(&outcome),
        report::limits::as_lines(&outcome),
    ] {
        assert!(text.contains("every retry comes within Shop's 24 hours"), "{text}");
        assert!(text.contains("No database was watched"), "{text}");
    }
    outcome.has_delayed_retries = true;
    assert!(report::limits::assumptions(&outcome).is_empty());
}
