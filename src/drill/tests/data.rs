//! Verdicts on changes that are written down here, so that no database is needed.

use std::collections::BTreeMap;
use std::time::Duration;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use crate::database::{Row, TableChange, without_common};
use crate::drill::findings::accept::mark_accepted;
use crate::drill::observed::{DataChange, Run, STATE_TABLE, TryReason};
use crate::drill::outcome::DrillOutcome;
use crate::drill::report;
use crate::drill::tests::{outcome, run};
use crate::drill::verdict::Baseline;
use crate::drill::verdict::data::DataBaseline;

pub(super) const NOW: i64 = 1_800_000_000;
pub(super) const DAY: i64 = 86_400;
pub(super) const QUIET: Duration = Duration::from_secs(6);

/// The rows of each table. A column `id` is the primary key.
#[derive(Clone, Debug, Default)]
pub(super) struct Tables(pub(super) BTreeMap<String, Vec<Value>>);

/// What a handler knows: the job's number, the number of the delivery from 0, and a number that is new in each job.
#[derive(Clone, Copy, Debug)]
struct Event<'e> {
    run: &'e str,
    delivery: usize,
    serial: i64,
}

impl Tables {
    pub(super) fn insert(&mut self, table: &str, row: Value) {
        self.0.entry(table.to_owned()).or_default().push(row);
    }

    /// Returns the latest row, which is the job's own.
    pub(super) fn last(&mut self, table: &str) -> &mut Value {
        self.0.get_mut(table).unwrap().last_mut().unwrap()
    }

    pub(super) fn add(&mut self, table: &str, column: &str, amount: i64) {
        let value = &mut self.last(table)[column];
        *value = (value.as_i64().unwrap_or_default() + amount).into();
    }

    /// Does something, and returns what a snapshot would show of it.
    pub(super) fn changed(&mut self, work: impl FnOnce(&mut Self)) -> Vec<TableChange> {
        let mut before = self.clone();
        work(self);
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let row = |row: &Value| -> Row {
            let values = row.as_object().unwrap().iter().filter(|(_, value)| !value.is_null());
            values.map(|(name, value)| (name.clone(), text(value))).collect()
        };
        let changes = self.0.iter().map(|(table, rows)| {
            let old = before.0.remove(table).unwrap_or_default();
            let (removed, added) = without_common(old.iter().map(row).collect(), rows.iter().map(row).collect());
            let keys = Vec::from_iter(rows.iter().any(|row| row.get("id").is_some()).then(|| "id".to_owned()));
            TableChange {
                table: table.clone(),
                primary_key: keys.clone(),
                keys,
                removed,
                added,
            }
        });
        changes.filter(|change| change.added != change.removed).collect()
    }
}

type Handler<'h> = &'h dyn Fn(&mut Tables, Event<'_>);

/// An application. Each job has a row of its own in `users`.
#[derive(Clone, Copy)]
struct App<'a> {
    handler: Handler<'a>,
    /// What it does five times a second.
    background: &'a dyn Fn(&mut Tables),
    watch: &'a [&'a str],
    assume: &'a [&'a str],
    /// Whether it gets an event that no job is about, with an empty number.
    has_unrelated_event: bool,
}

fn app(handler: Handler<'_>) -> App<'_> {
    App {
        handler,
        background: &|_| {},
        watch: &[],
        assume: &[],
        has_unrelated_event: false,
    }
}

impl App<'_> {
    fn job(&self, tables: &mut Tables, number: u64, deliveries: &[TryReason]) -> Run {
        let mut run = run(number);
        run.data.clocks = vec![NOW];
        tables.insert(
            "users",
            json!({"id": run.id, "credits": 10, "plan": "free", "updated_at": NOW - 1}),
        );
        let change = |try_index, tick: u32, tables| DataChange {
            try_index,
            at: Duration::from_millis(200) * (tick + 1),
            tables,
        };
        for tick in (0..6).filter(|_| number == 1) {
            run.data.idle.push(change(0, tick, tables.changed(self.background)));
        }
        for (delivery, reason) in [TryReason::First].iter().chain(deliveries).enumerate() {
            if delivery > 0 {
                run = run.starts(*reason);
            }
            let event = Event {
                run: &run.id,
                delivery,
                serial: i64::try_from(number).unwrap(),
            };
            let changes = tables.changed(|tables| {
                (self.background)(tables);
                (self.handler)(tables, event);
            });
            run.data
                .changes
                .push(change(delivery, delivery.try_into().unwrap(), changes));
        }
        run
    }

    /// Returns the outcome of a drill with one scenario, in which the handler runs twice.
    fn drill(&self, scenario: &str) -> DrillOutcome {
        let tables = &mut Tables::default();
        let first = self.job(tables, 1, &[]);
        let assumptions: Vec<_> = self.assume.iter().map(|one| one.parse().unwrap()).collect();
        let named = self.watch.iter().map(|name| (*name).to_owned()).collect();
        let mut data = DataBaseline::new(&first, QUIET, tables.0.keys().cloned().collect(), named, &assumptions);
        data.has_setup = true;
        if self.has_unrelated_event {
            let changes = tables.changed(|tables| {
                (self.handler)(
                    tables,
                    Event {
                        run: "",
                        delivery: 0,
                        serial: 0,
                    },
                )
            });
            data.note_unrelated_event(changes, &["evt_Unrelated".to_owned()], &first);
        }
        for number in 2..5 {
            data.add_plain_run(&self.job(tables, number, &[]));
        }
        let mut baseline = Baseline::new(first.clone(), &first, &[]);
        baseline.data = Some(data);
        let again = if scenario == "twins" {
            TryReason::First
        } else {
            TryReason::AfterSuccess
        };
        let mut drill = outcome(baseline, vec![(scenario, self.job(tables, 5, &[again]))]);
        mark_accepted(&mut drill);
        drill
    }

    fn report(&self) -> Value {
        report::json(&self.drill("redelivered-later"))
    }

    #[track_caller]
    fn is(&self, verdict: &str, part: &str) {
        let report = self.report();
        assert_eq!(report["verdict"], verdict, "{report:#}");
        assert!(
            report.to_string().replace("\\\"", "'").contains(part),
            "{part} is not in {report:#}"
        );
    }
}

fn grant(tables: &mut Tables, _: Event<'_>) {
    tables.add("users", "credits", 60);
}

fn grant_once(tables: &mut Tables, event: Event<'_>) {
    if event.delivery == 0 && !event.run.is_empty() {
        grant(tables, event);
    }
}

#[test]
fn a_number_that_goes_further_is_a_duplicate_with_its_evidence_and_its_names() {
    let report = app(&grant).report();
    assert_eq!(
        report["sentence"],
        "When the order arrives again, users.credits rises by 120, not 60."
    );
    let finding = &report["findings"][0];
    assert_eq!(
        finding["differences"],
        json!([{"name": "users.credits", "table": "users", "column": "credits", "verdict": "duplicate", "baseline_change": "rises by 60", "run_change": "rises by 120"}])
    );
    assert_eq!(finding["accept"], json!(["db/users/credits:repeated-event"]));
    assert_eq!(finding["assume"], "--assume repeatable=users.credits");
    app(&grant_once).is("safe", r#""caveat":null"#);
    App {
        assume: &["repeatable=users.credits"],
        ..app(&grant)
    }
    .is("inconclusive", "Nothing in the data");
}

#[test]
fn an_accepted_difference_passes_up_to_its_limit() {
    let thrice = |tables: &mut Tables, event: Event<'_>| tables.add("users", "credits", 60 << event.delivery);
    for (handler, passes) in [(&grant as Handler<'_>, true), (&thrice, false)] {
        let mut drill = app(handler).drill("twins");
        drill
            .accepted
            .insert("db/users/credits:concurrent-run,max=2".parse().unwrap(), String::new());
        mark_accepted(&mut drill);
        assert_eq!(drill.decision().name == "accepted", passes);
    }
}

#[test]
fn rows_lists_dates_and_falling_numbers_count_too() {
    let row = |tables: &mut Tables, event: Event<'_>| {
        let id = event.serial * 10 + i64::try_from(event.delivery).unwrap();
        tables.insert("licences", json!({"id": id, "user": event.run, "seats": 5}));
    };
    app(&row).is("duplicate", "licences gains 2 rows, not 1 row.");
    let list = |tables: &mut Tables, event: Event<'_>| {
        let items = vec![json!({"sku": "tea", "at": NOW}); event.delivery + 1];
        tables.last("users")["cart"] = json!({"items": items, "token": event.serial.to_string() + "x"});
    };
    app(&list).is("duplicate", "users.cart.items gains 2 items, not 1 item.");
    let term = |tables: &mut Tables, _: Event<'_>| {
        let until = tables.last("users")["until"].as_i64().unwrap_or_default().max(NOW);
        tables.last("users")["until"] = (until + 30 * DAY).into();
    };
    app(&term).is("duplicate", "users.until moves forward by 60 days, not 30 days.");
    let transfer = |tables: &mut Tables, _: Event<'_>| {
        tables.add("users", "credits", -5);
        tables.0.get_mut("users").unwrap().rotate_right(1);
        tables.add("users", "credits", 5);
        tables.0.get_mut("users").unwrap().rotate_left(1);
    };
    app(&transfer).is("duplicate", "rises by 10 and falls by 10");
}

#[test]
fn a_balance_that_looks_like_a_time_is_still_compared() {
    let large = |tables: &mut Tables, _: Event<'_>| {
        if !tables.0.contains_key("pool") {
            tables.insert("pool", json!({"id": 1, "tokens": 2_000_000_000}));
        }
        tables.add("pool", "tokens", -500);
    };
    app(&large).is("duplicate", "pool.tokens falls by 1000, not 500.");
}

#[test]
fn stamps_new_ids_and_rebuilt_rows_are_harmless() {
    let noisy = |tables: &mut Tables, event: Event<'_>| {
        let delivery = i64::try_from(event.delivery).unwrap();
        let user = tables.last("users");
        (user["updated_at"], user["until"]) = ((NOW + 2 * delivery).into(), (NOW + 30 * DAY + 2 * delivery).into());
        (user["payment"], user["trace"]) = (
            format!("pi_3MtwBwLkdIwHu7i{}", event.serial).into(),
            format!("t{}-{delivery}", event.serial).into(),
        );
        user["seen_again_at"] = (delivery > 0).then_some(NOW).into();
        user["extra"] = if delivery > 0 {
            json!({"a": 1, "again": true})
        } else {
            json!({"a": 1})
        };
        tables
            .0
            .entry("features".to_owned())
            .or_default()
            .retain(|row| row["user"] != event.run);
        tables.insert(
            "features",
            json!({"id": event.serial * 10 + delivery, "user": event.run, "limit": 5}),
        );
    };
    app(&noisy).is("safe", "users.trace (different in each job)");
}

#[test]
fn another_end_state_has_diverged_and_after_a_fault_only_missing_work_is_lost() {
    let toggles = |tables: &mut Tables, event: Event<'_>| {
        tables.last("users")["plan"] = ["pro", "canceled"][event.delivery].into()
    };
    app(&toggles).is("diverged", "users.plan becomes 'canceled', not 'pro'.");
    assert_eq!(app(&toggles).drill("twins").decision().name, "diverged");
    let after_fault = |handler: Handler<'_>| app(handler).drill("r1:read-fails").decision().name;
    assert_eq!(after_fault(&toggles), "lost");
    let notes_error = |tables: &mut Tables, event: Event<'_>| {
        grant_once(tables, event);
        if event.delivery > 0 {
            tables.last("users")["error"] = "503".into();
            tables.insert("failures", json!({"user": event.run}));
        }
    };
    assert_eq!(after_fault(&notes_error), "safe");
    assert_eq!(after_fault(&grant), "duplicate");
}

#[test]
fn a_number_that_differs_from_job_to_job_still_shows_its_repeat() {
    let by_job = |tables: &mut Tables, event: Event<'_>| {
        tables.last("users")["plan"] = "pro".into();
        tables.add("users", "credits", event.serial * 7);
    };
    app(&by_job).is("duplicate", "rises by 70, not 35");
    let random = |tables: &mut Tables, event: Event<'_>| {
        by_job(
            tables,
            Event {
                serial: event.serial + i64::from(event.delivery > 0),
                ..event
            },
        )
    };
    app(&random).is("inconclusive", "users.credits moves again");
    let once = |tables: &mut Tables, event: Event<'_>| {
        by_job(
            tables,
            Event {
                serial: event.serial * i64::from(event.delivery == 0),
                ..event
            },
        )
    };
    app(&once).is("safe", "A duplicate in users.credits would not be seen");
    App {
        watch: &["users.credits"],
        ..app(&once)
    }
    .is("inconclusive", "The data varies");
}

#[test]
fn only_a_table_that_records_an_unrelated_event_is_a_log() {
    let logs = |tables: &mut Tables, event: Event<'_>| {
        let id = if event.run.is_empty() { "Unrelated" } else { event.run };
        tables.insert("arrivals", json!({"event": format!("evt_{id}")}));
        grant_once(tables, event);
    };
    let with_event = App {
        has_unrelated_event: true,
        ..app(&logs)
    };
    with_event.is("safe", "arrivals (a log of all events)");
    app(&logs).is("duplicate", "--assume repeatable=arrivals");
    App {
        watch: &["arrivals"],
        ..with_event
    }
    .is("duplicate", "arrivals gains 2 rows");
    App {
        watch: &["users.credits"],
        ..app(&logs)
    }
    .is("safe", r#""compared":["users.credits"]"#);
}

#[test]
fn a_log_of_requests_is_ignored_and_an_amount_in_a_log_is_pointed_out() {
    let with_event = |handler| App {
        has_unrelated_event: true,
        ..app(handler)
    };
    let logs_request = |tables: &mut Tables, event: Event<'_>| {
        tables.insert("requests", json!({"path": "/webhook", "status": 200}));
        grant_once(tables, event);
    };
    with_event(&logs_request).is("safe", r#""caveat":null"#);
    let sells_for_any_event =
        |tables: &mut Tables, event: Event<'_>| tables.insert("licences", json!({"user": event.run}));
    with_event(&sells_for_any_event).is("duplicate", "licences gains 2 rows");
    let ledger = |tables: &mut Tables, event: Event<'_>| {
        let (id, credits) = if event.run.is_empty() {
            ("Unrelated", 0)
        } else {
            (event.run, 60)
        };
        tables.insert("ledger", json!({"event": format!("evt_{id}"), "credits": credits}));
        grant_once(tables, event);
    };
    with_event(&ledger).is("safe", "A duplicate in ledger.credits would not be seen");
}

#[test]
fn a_table_that_only_a_repeat_writes_to_counts_if_it_gets_an_amount() {
    for (amount, verdict, part) in [
        (900, "diverged", "repeats.amount rises by 900"),
        (1, "safe", "repeats (changed only"),
    ] {
        let handler = |tables: &mut Tables, event: Event<'_>| {
            if event.delivery > 0 {
                tables.insert("repeats", json!({"user": event.run, "amount": amount}));
            }
            grant_once(tables, event);
        };
        app(&handler).is(verdict, part);
    }
}

#[test]
fn a_short_term_and_values_under_random_keys_add_up() {
    let hours = |tables: &mut Tables, _: Event<'_>| {
        let until = tables.last("users")["until"].as_i64().unwrap_or(NOW);
        tables.last("users")["until"] = (until + 3600).into();
    };
    app(&hours).is("duplicate", "users.until moves forward by 2 hours");
    let by_id = |tables: &mut Tables, event: Event<'_>| {
        let id = format!("5f0c1e9a-77b2-4c1d-9e3f-{:06}{:06}", event.serial, event.delivery);
        tables.last("users")["licences"][id] = json!({"seats": 5});
    };
    app(&by_id).is("duplicate", "users.licences.*.seats rises by 10, not 5");
}

#[test]
fn an_event_that_is_only_recorded_proves_nothing() {
    for (names_user, verdict) in [(false, "inconclusive"), (true, "safe")] {
        let record = |tables: &mut Tables, event: Event<'_>| {
            if event.delivery == 0 {
                let id = format!("evt_1NG8Du2eZvKYlo2C{}", event.serial);
                tables.insert("seen", json!({"event": id, "user": names_user.then_some(event.run)}));
            }
        };
        app(&record).is(verdict, "seen.event");
    }
}

#[test]
fn a_local_stamp_is_harmless_and_a_large_number_is_no_time() {
    let stamp = |tables: &mut Tables, event: Event<'_>| {
        tables.last("users")["seen_at"] = (event.delivery > 0).then_some(NOW + 9 * 3600 + 2).into();
        grant_once(tables, event);
    };
    app(&stamp).is("safe", "users.credits");
    let quota = |tables: &mut Tables, _: Event<'_>| tables.add("users", "credits", NOW);
    app(&quota).is("duplicate", "rises by 3600000000, not 1800000000");
}

#[test]
fn long_values_are_shown_where_they_differ() {
    let note = |tables: &mut Tables, event: Event<'_>| {
        tables.last("users")["note"] = ("Thank you. ".repeat(9) + ["first", "again"][event.delivery]).into();
    };
    app(&note).is("diverged", "becomes '…hank you. again', not '…hank you. first'");
}

#[test]
fn the_record_of_an_event_may_count_attempts_only_after_a_fault() {
    let claim = |tables: &mut Tables, event: Event<'_>| {
        if event.delivery == 0 {
            tables.insert("events", json!({"id": format!("evt_{}", event.run), "attempts": 0}));
        }
        tables.add("events", "attempts", 1);
        grant_once(tables, event);
    };
    app(&claim).is("duplicate", "--assume repeatable=events.attempts");
    assert_eq!(app(&claim).drill("r1:read-fails").decision().name, "safe");
}

#[test]
fn runs_that_add_different_numbers_of_rows_prove_nothing() {
    let uneven = |tables: &mut Tables, event: Event<'_>| {
        grant_once(tables, event);
        (0..event.serial % 2).for_each(|_| tables.insert("prizes", json!({"user": event.run})));
    };
    app(&uneven).is("inconclusive", "--assume repeatable=prizes");
}

#[test]
fn the_output_of_a_command_is_judged_like_a_named_column() {
    let state = |value: fn(Event<'_>) -> Value| {
        move |tables: &mut Tables, event: Event<'_>| {
            if event.delivery == 0 {
                tables.insert(STATE_TABLE, json!({"": "0"}));
            }
            tables.last(STATE_TABLE)[""] = value(event);
        }
    };
    app(&state(|event| json!(60 * (event.delivery + 1)))).is("duplicate", "state rises by 120, not 60");
    app(&state(|event| json!({"a": 1, "b": event.serial}))).is("inconclusive", "change state.b differently");
    app(&state(|event| json!({format!("user:{}", event.run): 60}))).is("safe", "state.user:{run}");
}

#[test]
fn background_work_is_ignored_unless_the_job_changes_the_same_data() {
    let heartbeat = |tables: &mut Tables| match tables.0.contains_key("workers") {
        true => tables.add("workers", "beats", 1),
        false => tables.insert("workers", json!({"id": 1, "beats": 1})),
    };
    let beating = |tables: &mut Tables| {
        heartbeat(tables);
        tables.insert("metrics", json!({"name": "up", "value": 1}));
    };
    App {
        background: &beating,
        ..app(&grant_once)
    }
    .is("safe", "metrics, workers (also changed while idle)");
    App {
        background: &beating,
        ..app(&grant)
    }
    .is("duplicate", "users.credits");
    let entry = |tables: &mut Tables, event: Event<'_>| {
        grant_once(tables, event);
        tables.insert("metrics", json!({"name": "sale", "value": 60}));
    };
    App {
        background: &beating,
        ..app(&entry)
    }
    .is("inconclusive", "Something changes metrics");
}

fn identifier() -> impl Strategy<Value = String> {
    prop_oneof![
        "[a-h]{3,8}",
        Just("version".to_owned()),
        Just("attempts".to_owned()),
        Just("logs".to_owned())
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, cases: 200, ..ProptestConfig::default() })]

    /// The truth is whether the handler has a guard, whatever it calls things and whatever noise it makes.
    #[test]
    fn the_verdict_follows_the_guard_and_no_name(
        table in identifier(), column in identifier(), amount in prop_oneof![-100_000..0_i64, 1..100_000_i64],
        shape in 0..4, is_guarded: bool, is_noisy: bool, is_race: bool,
    ) {
        let handler = |tables: &mut Tables, event: Event<'_>| {
            if is_noisy {
                tables.last("users")["updated_at"] = (NOW + i64::try_from(event.delivery).unwrap()).into();
                tables.last("users")["trace"] = format!("x{}-{}", event.serial, event.delivery).into();
            }
            let total = amount * i64::try_from(event.delivery + 1).unwrap();
            match shape {
                _ if is_guarded && event.delivery > 0 => {}
                0 => tables.add("users", &column, amount),
                1 => tables.insert(&table, json!({"id": event.serial * 2 + total / amount, &column: amount})),
                2 => tables.last("users")[&column] = json!({&table: {"sum": total, "by": event.run}}),
                _ if tables.0.contains_key(&table) => tables.add(&table, &column, amount),
                _ => tables.insert(&table, json!({&column: 7})),
            }
        };
        let drill = app(&handler).drill(if is_race { "twins" } else { "redelivered-later" });
        prop_assert_eq!(drill.verdict().name(), if is_guarded { "safe" } else { "duplicate" });
    }

    #[test]
    fn a_column_that_the_job_changes_and_that_also_changes_while_idle_never_gives_a_plain_pass(
        amount in -200..200_i64, drift in prop_oneof![-50..0_i64, 1..50_i64], is_own_row: bool, is_guarded: bool, is_named: bool,
    ) {
        prop_assume!(amount != 0 && amount != -drift);
        let background = |tables: &mut Tables| {
            let users = tables.0.get_mut("users").unwrap();
            if users[0]["id"] != "house" {
                users.insert(0, json!({"id": "house", "credits": 0}));
                return;
            }
            let user = if is_own_row { users.last_mut() } else { users.first_mut() }.unwrap();
            user["credits"] = (user["credits"].as_i64().unwrap() + drift).into();
        };
        let handler = |tables: &mut Tables, event: Event<'_>| {
            tables.last("users")["plan"] = "pro".into();
            if event.delivery == 0 || !is_guarded {
                tables.add("users", "credits", amount);
            }
        };
        let watch: &[&str] = if is_named { &["users.credits"] } else { &[] };
        let report = App { background: &background, watch, ..app(&handler) }.report();
        let is_qualified = report["caveat"].as_str().is_some_and(|line| line.contains("users"));
        prop_assert!(report["verdict"] == "inconclusive" || is_qualified, "{:#}", report);
        // Only a move that is like the background's own, in the same row, can go unnoticed.
        if is_named || !is_own_row || amount.abs() > 10 * drift.abs() {
            prop_assert_eq!(&report["verdict"], "inconclusive");
        }
    }
}
