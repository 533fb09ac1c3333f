//! Verdicts on a subscription's triggers, with a handler that is written down here.

use std::time::Duration;

use serde_json::{Value, json};

use super::data::{DAY, NOW, QUIET, Tables};
use super::{outcome, run};
use crate::drill::findings::accept::mark_accepted;
use crate::drill::observed::{DataChange, JobTrigger, Run, Stage, TriggerKind};
use crate::drill::outcome::DrillOutcome;
use crate::drill::plan::batches;
use crate::drill::report;
use crate::drill::scenario::{History, Order, ScenarioName, Step};
use crate::drill::verdict::Baseline;
use crate::drill::verdict::data::DataBaseline;

pub(super) const PAID: &str = "invoice.paid";
pub(super) const COMPLETED: &str = "checkout.session.completed";
const UPDATED: &str = "customer.subscription.updated";
pub(super) const DELETED: &str = "customer.subscription.deleted";
const RETURN: &str = "/thanks";
const STAGES: [(&str, &[&str]); 4] = [
    ("the buyer pays", &[PAID, COMPLETED, RETURN]),
    ("it changes", &[UPDATED]),
    ("it renews", &[UPDATED, PAID]),
    ("it ends", &[DELETED]),
];

/// A trigger as its handler sees it.
pub(super) struct Arrival<'a> {
    pub(super) name: &'a str,
    pub(super) user: &'a str,
    pub(super) event_id: String,
    pub(super) object_id: String,
    /// The stage that the trigger belongs to, and the one in which it arrives.
    pub(super) stage: usize,
    current_stage: usize,
    /// The subjects of the emails that the handler sends.
    pub(super) emails: Vec<String>,
}

pub(super) type Handler<'h> = &'h dyn Fn(&mut Tables, &mut Arrival<'_>);

fn play(handler: Handler<'_>, tables: &mut Tables, number: u64, history: History) -> Run {
    let mut run = run(number).with_history(history);
    (run.tries, run.data.clocks) = (Vec::new(), vec![NOW]);
    tables.insert(
        "users",
        json!({"id": run.id, "credits": 0, "status": "none", "until": NOW - DAY, "settings": {"plan": "free"}}),
    );
    for (stage, (story, names)) in STAGES.into_iter().enumerate() {
        let kind = |name| {
            if name == RETURN {
                TriggerKind::Return
            } else {
                TriggerKind::Event
            }
        };
        run.triggers
            .extend(names.iter().map(|name| JobTrigger::new(stage, kind(*name), name, "")));
        run.stages.push(Stage {
            story: story.to_owned(),
            is_last: stage == 3,
            clock: None,
        });
        for batch in batches(&run) {
            let (index, user) = (batch.triggers[0], run.id.clone());
            let trigger = run.triggers[index].clone();
            let mut arrival = Arrival {
                name: &trigger.name,
                user: &user,
                event_id: format!("evt_{user}x{index:05}"),
                object_id: format!(
                    "{}_{user}x{:05}",
                    if trigger.name == PAID { "in" } else { "cs" },
                    trigger.stage
                ),
                stage: trigger.stage,
                current_stage: stage,
                emails: Vec::new(),
            };
            run = run.starts(batch.reason);
            let try_index = run.tries.len() - 1;
            (run.tries[try_index].stage, run.tries[try_index].trigger) = (stage, Some(index));
            let changes = tables.changed(|tables| handler(tables, &mut arrival));
            let at = Duration::from_millis(200) * u32::try_from(try_index).unwrap();
            run.data.changes.push(DataChange {
                try_index,
                at,
                tables: changes,
            });
            run = arrival
                .emails
                .iter()
                .fold(run, |run, subject| run.mails("buyer@example.com", subject));
        }
    }
    run
}

pub(super) fn drill(handler: Handler<'_>) -> DrillOutcome {
    let tables = &mut Tables::default();
    let plain: Vec<_> = (1..5)
        .map(|number| play(handler, tables, number, History::default()))
        .collect();
    let mut data = DataBaseline::new(&plain[0], QUIET, tables.0.keys().cloned().collect(), Vec::new(), &[]);
    plain[1..].iter().for_each(|run| data.add_plain_run(run));
    for trigger in data.suspected_triggers() {
        let steps = vec![Step::Arrange(Order::Without(trigger)), Step::deliver(0)];
        data.add_run_without(trigger, &play(handler, tables, 5, History { steps }));
    }
    let mut baseline = Baseline::new(plain[0].clone(), &plain[1], &[]);
    baseline.data = Some(data);
    let scenarios = [
        "reversed",
        "old-event-again",
        "old-event-late",
        "renewal-late",
        "return-again",
        "no-return",
    ]
    .into_iter()
    .zip(6..);
    let runs = scenarios.map(|(name, number)| {
        (
            name,
            play(handler, tables, number, name.parse::<ScenarioName>().unwrap().history()),
        )
    });
    let mut drill = outcome(baseline, runs.collect());
    mark_accepted(&mut drill);
    drill
}

/// Checks the verdict, and the scenarios of the first finding.
#[track_caller]
pub(super) fn expect(handler: Handler<'_>, verdict: &str, scenarios: &[&str]) -> Value {
    let report = report::json(&drill(handler));
    let found = report["findings"][0]["scenarios"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    assert!(report["verdict"] == verdict && found == scenarios, "{report:#}");
    report
}

/// Inserts a key into a table of claims, and returns whether it is new.
pub(super) fn claim(tables: &mut Tables, key: &str) -> bool {
    let is_new = !tables
        .0
        .get("claims")
        .is_some_and(|rows| rows.iter().any(|row| row["key"] == key));
    if is_new {
        tables.insert("claims", json!({"key": key}));
    }
    is_new
}

pub(super) fn is_new_payment_event(tables: &mut Tables, one: &Arrival<'_>) -> bool {
    [PAID, COMPLETED].contains(&one.name) && claim(tables, &one.event_id)
}

#[test]
fn an_old_event_must_not_bring_back_a_cancelled_plan() {
    let status = |stage: usize| if stage == 3 { "canceled" } else { "active" };
    let copies: Handler<'_> = &|tables, one| {
        if [UPDATED, DELETED].contains(&one.name) && claim(tables, &one.event_id) {
            tables.last("users")["status"] = status(one.stage).into();
        }
    };
    let report = expect(copies, "diverged", &["old-event-late", "renewal-late"]);
    assert_eq!(
        report["findings"][0]["names"],
        json!(["db/users/status:old-event+diverged"])
    );
    let fetches: Handler<'_> = &|tables, one| {
        if [UPDATED, DELETED].contains(&one.name) {
            tables.last("users")["status"] = status(one.current_stage).into();
        }
    };
    expect(fetches, "safe", &[]);
}

#[test]
fn a_table_that_the_cancellation_empties_is_still_compared_afterwards() {
    let handler: Handler<'_> = &|tables, one| {
        let seats = tables.0.entry("seats".to_owned()).or_default();
        if [UPDATED, DELETED].contains(&one.name) {
            seats.retain(|row| row["user"] != one.user);
            seats.extend((one.name == UPDATED).then(|| json!({"user": one.user})));
        }
    };
    expect(
        handler,
        "diverged",
        &["old-event-again", "old-event-late", "renewal-late"],
    );
}

#[test]
fn work_that_only_the_return_page_does_is_lost_and_the_order_must_not_matter() {
    let on_return: Handler<'_> = &|tables, one| {
        if one.name == RETURN {
            tables.last("users")["status"] = "<b>paid</b>".into();
        }
    };
    expect(on_return, "lost", &["no-return"]);
    let last_wins: Handler<'_> = &|tables, one| {
        if one.stage == 0 && is_new_payment_event(tables, one) {
            tables.last("users")["status"] = if one.name == PAID { "<b>pending</b>" } else { "active" }.into();
        }
    };
    expect(last_wins, "diverged", &["reversed"]);
    let page = report::html(&drill(last_wins));
    assert!(
        page.contains("&lt;b&gt;pending") && !page.contains("<b>pending"),
        "{page}"
    );
}

#[test]
fn a_late_renewal_may_grant_its_credits_but_not_bring_back_the_plan() {
    for (sets_status, verdict, scenarios) in [(true, "diverged", &["renewal-late"][..]), (false, "safe", &[])] {
        let handler: Handler<'_> = &|tables, one| {
            if one.name == PAID && claim(tables, &one.object_id) {
                tables.add("users", "credits", 100);
                if sets_status || one.current_stage < 3 {
                    tables.last("users")["status"] = "active".into();
                }
            } else if one.name == DELETED {
                tables.last("users")["credits"] = 0.into();
                tables.last("users")["status"] = "canceled".into();
            }
        };
        expect(handler, verdict, scenarios);
    }
}

#[test]
fn the_return_page_must_not_bring_back_a_cancelled_plan() {
    for (asks_provider, verdict, scenarios) in [(false, "diverged", &["return-again"][..]), (true, "safe", &[])] {
        let handler: Handler<'_> = &|tables, one| {
            let has_ended = one.current_stage == 3 && (asks_provider || one.name != RETURN);
            tables.last("users")["status"] = if has_ended { "canceled" } else { "active" }.into();
        };
        expect(handler, verdict, scenarios);
    }
}

#[test]
fn a_plan_in_json_must_not_come_back_even_if_the_cancellation_restores_its_first_value() {
    let handler: Handler<'_> = &|tables, one| {
        let plan = if one.name == DELETED { "free" } else { "pro" };
        if [RETURN, DELETED].contains(&one.name) {
            tables.last("users")["settings"] = json!({"plan": plan});
        }
    };
    let report = expect(handler, "diverged", &["return-again"]);
    assert!(report.to_string().contains("users.settings.plan"), "{report:#}");
}
