//! Whether two triggers of one payment do the same work, without any fault.

use serde_json::{Value, json};

use super::checkout::{Arrival, COMPLETED, DELETED, Handler, PAID, claim, drill, expect, is_new_payment_event};
use super::data::{DAY, NOW};
use crate::drill::report;
use crate::drill::scenario::ScenarioName;

#[test]
fn two_events_that_each_grant_are_a_duplicate_even_if_the_cancellation_wipes_it() {
    let report = expect(
        &|tables, one| {
            if is_new_payment_event(tables, one) {
                tables.add("users", "credits", 100);
            } else if one.name == DELETED {
                tables.last("users")["credits"] = 0.into();
            }
        },
        "duplicate",
        &["baseline"],
    );
    let (finding, steps) = (&report["findings"][0], report["findings"][0]["history"].to_string());
    assert_eq!(finding["names"], json!(["db/users/credits:no-fault"]));
    let places = [PAID, "becomes 100", COMPLETED, "becomes 200"].map(|part| steps.find(part).unwrap());
    assert!(places.is_sorted(), "{steps}");
}

#[test]
fn two_events_that_each_extend_a_date_are_a_duplicate() {
    let extend: Handler<'_> = &|tables, one| {
        if is_new_payment_event(tables, one) {
            let until = tables.last("users")["until"].as_i64().unwrap().max(NOW);
            tables.last("users")["until"] = (until + 30 * DAY).into();
        }
    };
    expect(extend, "duplicate", &["baseline"]);
}

#[test]
fn a_renewals_grant_and_a_total_that_is_set_in_two_steps_are_no_duplicates() {
    let grant: Handler<'_> = &|tables, one| {
        if one.name == PAID && claim(tables, &one.object_id) {
            tables.add("users", "credits", 100);
        }
    };
    expect(grant, "safe", &[]);
    let raise: Handler<'_> = &|tables, one| {
        let level = [(PAID, 50), (COMPLETED, 100)]
            .iter()
            .find(|(name, _)| *name == one.name)
            .map_or(0, |(_, level)| *level);
        let credits = &mut tables.last("users")["credits"];
        *credits = credits.as_i64().unwrap().max(level).into();
    };
    expect(raise, "safe", &[]);
}

#[test]
fn two_rows_for_one_payment_are_a_duplicate_unless_they_only_record_what_was_handled() {
    type NewRow = fn(&Arrival<'_>) -> Value;
    let rows: [(NewRow, &str); 9] = [
        (
            |one| json!({"event": one.event_id, "payload": {"user": one.user, "types": ["card"]}}),
            "safe",
        ),
        (
            |one| json!({"user": one.user, "amount": 900, "source": one.name, "event": one.event_id}),
            "duplicate",
        ),
        (
            |one| json!({"user": one.user, "transaction": one.object_id}),
            "duplicate",
        ),
        (
            |one| json!({"user": one.user, "at": NOW + i64::from(one.name == PAID)}),
            "duplicate",
        ),
        (|one| json!({"user": one.user, "event": one.event_id}), "safe"),
        (|one| json!({"user": one.user, "type": one.name}), "safe"),
        (|one| json!({"object": one.object_id, "at": NOW}), "safe"),
        (
            |one| json!({"user": one.user, "amount": if one.name == PAID { 900 } else { 50 }}),
            "safe",
        ),
        (
            |one| json!({"user": one.user, "letter": if one.name == PAID { "receipt" } else { "welcome" }}),
            "safe",
        ),
    ];
    for (index, (row, verdict)) in rows.into_iter().enumerate() {
        let report = report::json(&drill(&|tables, one| {
            if is_new_payment_event(tables, one) {
                tables.insert("rows", row(one));
            }
        }));
        assert_eq!(report["verdict"], verdict, "row {index}: {report:#}");
    }
}

#[test]
fn one_receipt_from_two_events_is_a_duplicate_but_not_a_welcome_or_a_renewals_receipt() {
    type Subject = fn(&Arrival<'_>) -> String;
    let subjects: [(Subject, bool); 3] = [
        (|one| format!("Receipt {}", one.user), true),
        (|one| format!("Receipt for {}", one.object_id), true),
        (
            |one| format!("{} {}", if one.name == PAID { "Receipt" } else { "Welcome" }, one.user),
            false,
        ),
    ];
    for (index, (subject, is_duplicate)) in subjects.into_iter().enumerate() {
        let drill = drill(&|tables, one| {
            if is_new_payment_event(tables, one) {
                one.emails.push(subject(one));
            }
        });
        assert_eq!(
            drill.verdict().is_failure(),
            is_duplicate,
            "subject {index}: {:#}",
            report::json(&drill)
        );
    }
}

#[test]
fn one_amount_with_two_descriptions_is_inconclusive_and_two_amounts_get_a_warning() {
    let ledger: Handler<'_> = &|tables, one| {
        if is_new_payment_event(tables, one) {
            let reason = if one.name == PAID {
                "Monthly credits"
            } else {
                "Subscription started"
            };
            tables.insert("ledger", json!({"user": one.user, "amount": 100, "reason": reason}));
        }
    };
    let report = expect(ledger, "inconclusive", &["baseline"]);
    assert_eq!(report["findings"][0]["assume"], "--assume repeatable=ledger");
    let bonus: Handler<'_> = &|tables, one| {
        if is_new_payment_event(tables, one) {
            tables.add("users", "credits", if one.name == PAID { 100 } else { 120 });
        }
    };
    let report = expect(bonus, "safe", &[]);
    assert!(
        report["caveat"]
            .as_str()
            .is_some_and(|line| line.contains("users.credits")),
        "{report:#}"
    );
    let warning = &report["warnings"][0]["text"];
    assert!(
        warning
            .as_str()
            .is_some_and(|text| text.contains("users.credits") && text.contains(COMPLETED)),
        "{warning}"
    );
}

#[test]
fn a_purchase_may_keep_the_id_of_whichever_object_comes_first() {
    let handler: Handler<'_> = &|tables, one| {
        if [PAID, COMPLETED].contains(&one.name) && claim(tables, &format!("{} {}", one.user, one.stage)) {
            tables.insert("purchases", json!({"user": one.user, "reference": one.object_id}));
        }
    };
    expect(handler, "safe", &[]);
}

#[test]
fn a_state_that_two_events_advance_step_by_step_is_no_duplicate() {
    let drill = drill(&|tables, one| {
        let state = &mut tables.last("users")["credits"];
        match (one.name, state.as_i64()) {
            (PAID, Some(0)) => *state = 1.into(),
            (COMPLETED, Some(1)) => *state = 2.into(),
            _ => {}
        }
    });
    assert!(
        drill.result(ScenarioName::BASELINE).is_none(),
        "{:#}",
        report::json(&drill)
    );
}

#[test]
fn two_rows_about_one_subscription_are_inconclusive_unless_a_column_tells_them_apart() {
    for (prefix, other_column, verdict) in [
        ("sub", "plan", "inconclusive"),
        ("sub", "letter", "safe"),
        ("cus", "plan", "safe"),
    ] {
        let drill = drill(&|tables, one| {
            if one.stage == 0 && [PAID, COMPLETED].contains(&one.name) {
                let (column, text) = if one.name == PAID {
                    ("letter", "receipt")
                } else {
                    (other_column, "welcome")
                };
                if claim(tables, &one.event_id) {
                    tables.insert(
                        "rows",
                        json!({"id": format!("row_{}", &one.event_id[4..]), "object": format!("{prefix}_{}x00000", one.user), column: text}),
                    );
                }
            }
        });
        let report = report::json(&drill);
        assert_eq!(report["verdict"], verdict, "{prefix}, {other_column}: {report:#}");
    }
}
