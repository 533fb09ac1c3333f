//! When the memory is full, what is finished leaves, the oldest first. Counts, living keys and money stay exact.

use serde_json::json;

use crate::support::{App, Call, Conn, mail_text, with, with_defaults};

/// Charges an amount under a key, and returns the status and the body.
async fn charge(conn: &mut Conn, key: &str, form: &str) -> (u16, String) {
    let call = Call::stripe("/v1/charges", &format!("currency=usd&source=tok_visa&{form}"));
    conn.send(&call.key(key).bytes()).await;
    let answer = conn.answer().await;
    (answer.status, answer.text())
}

fn stripe(method: &str, path: &str) -> Call {
    Call::new(method, path).header("authorization", "Bearer sk_test_1")
}

async fn next_day(app: &App) {
    app.admin(Call::post("/_clock").json(&json!({"advance": "25h"}))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_charges_leave_and_counts_keys_and_money_stay() {
    const DAY: u64 = 250;
    let build = |b: ackdrop::suite::Builder| {
        let seed = json!({"stripe": {"charges": {"ch_seeded": {"amount": 5000, "currency": "usd"}}}});
        b.memory(2 << 20).seed("test", seed)
    };
    with(build, async |app: &App| {
        let mut conn = app.connect().await;
        let (_, authorised) = charge(&mut conn, "authorised", "amount=700&capture=false").await;
        let authorised: serde_json::Value = serde_json::from_str(&authorised).unwrap();
        let (mut first, mut last) = (String::new(), Vec::new());
        for day in 0..5 {
            last.clear();
            for n in 0..DAY {
                // The charges of the last day repeat those of the first.
                let (key, form) = (format!("{day}-{n}"), format!("amount={}", 1000 + day % 4 * DAY + n));
                let (status, body) = charge(&mut conn, &key, &form).await;
                assert_eq!(status, 200, "{body}");
                if first.is_empty() {
                    first.clone_from(&body);
                }
                last.push((key, form, body));
            }
            if day < 4 {
                next_day(app).await;
            }
        }
        for (key, form, body) in last {
            assert_eq!(
                charge(&mut conn, &key, &form).await,
                (200, body),
                "a living key is never forgotten"
            );
        }
        let first: serde_json::Value = serde_json::from_str(&first).unwrap();
        let path = |charge: &serde_json::Value| format!("/v1/charges/{}", charge["id"].as_str().unwrap());
        assert_eq!(
            app.call(stripe("GET", &path(&first))).await.status,
            404,
            "the oldest has left"
        );
        assert_eq!(app.call(stripe("GET", "/v1/charges/ch_seeded")).await.status, 200);
        let captured = app
            .call(stripe("POST", &format!("{}/capture", path(&authorised))))
            .await;
        assert_eq!(captured.status, 200, "what is not finished stays: {}", captured.text());

        let stats = app.admin(Call::get("/_stats")).await;
        assert_eq!(stats["effects"], json!({"charge": 5 * DAY + 1, "charge_capture": 1}));
        let counts = &stats["providers"]["stripe"];
        assert_eq!((&counts["replayed"], &counts["duplicates"]), (&json!(DAY), &json!(DAY)));
        let memory = &stats["memory"];
        assert!(memory["evicted"].as_u64() > Some(DAY), "{memory}");
        assert!(memory["used"].as_u64() <= memory["limit"].as_u64(), "{memory}");
        assert_eq!((&memory["limit"], &memory["refused"]), (&json!(1 << 20), &json!(0)));
        let amounts = (0..5).flat_map(|day| (0..DAY).map(move |n| 1000 + day % 4 * DAY + n));
        let balance = app.call(stripe("GET", "/v1/balance")).await.json();
        let sum = |part: &str| balance[part][0]["amount"].as_u64().unwrap();
        assert_eq!(sum("available") + sum("pending"), amounts.sum::<u64>() + 700 + 5000);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn when_living_keys_fill_the_memory_new_attempts_are_refused_until_they_expire() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let mut conn = app.connect().await;
            let mut charged = 0;
            let refusal = loop {
                match charge(&mut conn, &format!("a{charged}"), "amount=100").await {
                    (200, _) => charged += 1,
                    refusal => break refusal,
                }
                assert!(charged < 5_000, "the limit does nothing");
            };
            assert_eq!(refusal.0, 503);
            assert!(refusal.1.contains("--memory"), "{}", refusal.1);
            let mut mailer = app.mailer().await;
            mailer.expect("MAIL FROM:<a@b.test>", "452").await;
            let stats = app.admin(Call::get("/_stats")).await;
            assert_eq!(
                (&stats["effects"]["charge"], &stats["memory"]["refused"]),
                (&json!(charged), &json!(2))
            );
            next_day(app).await;
            let (status, body) = charge(&mut conn, "b", "amount=100").await;
            assert_eq!(status, 200, "expired keys made room: {body}");
            assert_eq!(app.effects("charge"), charged + 1);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_with_a_live_key_gets_its_saved_response_while_the_memory_is_full() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let email = json!({"from": "a@x", "to": "b@x", "subject": "s", "text": "t"});
            let calls = [
                Call::charge().key("k"),
                Call::charge().key("k").in_scope("alice"),
                Call::order("r").key("k"),
                Call::post("/resend/emails").json(&email).key("k"),
            ];
            let mut saved = Vec::new();
            for call in &calls {
                saved.push(app.call(call.clone()).await);
            }
            let (mut conn, mut charged) = (app.connect().await, 0);
            while charge(&mut conn, &format!("a{charged}"), "amount=100").await.0 == 200 {
                charged += 1;
                assert!(charged < 5_000, "the limit does nothing");
            }
            for (call, saved) in calls.into_iter().zip(saved) {
                let again = app.call(call).await;
                assert_eq!((again.status, again.text()), (saved.status, saved.text()));
            }
            assert_eq!(
                charge(&mut conn, "a0", "amount=101").await.0,
                400,
                "another request under the key"
            );
            for new in [
                Call::charge(),
                Call::charge().key("new"),
                Call::charge().key("k").in_scope("bob"),
            ] {
                assert_eq!(app.call(new).await.status, 503);
            }
            let stats = app.suite.stats();
            assert_eq!(
                (stats.total.replayed, stats.effects["charge"], stats.memory.refused),
                (4, charged + 2, 4)
            );
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_and_a_webhook_that_have_left_are_still_known_as_the_first() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let repeated = mail_text("first", "x");
            app.post("a@b.test", &repeated).await;
            app.post("a@b.test", &repeated).await;
            let mut conn = app.connect().await;
            let mut deliver = async |n: usize| {
                conn.send(&Call::post("/hooks/a").json(&json!({"n": n})).bytes()).await;
                assert_eq!(conn.answer().await.status, 200);
            };
            for n in 0..3_000 {
                deliver(n).await;
            }
            deliver(0).await;
            assert_eq!(app.mails("").await.len(), 0, "both have left");
            app.post("a@b.test", &repeated).await;
            assert_eq!(app.mails("?message-id=first").await.len(), 1);
            let stats = app.admin(Call::get("/_stats")).await;
            let of = |name: &str, what: &str| stats["providers"][name][what].as_u64().unwrap();
            assert_eq!((of("smtp", "accepted"), of("smtp", "duplicates")), (3, 2));
            assert_eq!((of("webhook", "accepted"), of("webhook", "duplicates")), (3_001, 1));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_lives_a_month_keeps_no_expired_key_from_leaving() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let meter = "display_name=API&event_name=api&default_aggregation[formula]=sum";
            app.call(Call::stripe("/v1/billing/meters", meter)).await;
            let customer = app.call(Call::stripe("/v1/customers", "")).await.json();
            let usage = json!({"event_name": "api", "payload": {"stripe_customer_id": customer["id"], "value": "5"}});
            let report = async || {
                let call = stripe("POST", "/v2/billing/meter_events").header("stripe-version", "2026-10-28.endive");
                let answer = app.call(call.json(&usage).key("month")).await;
                assert_eq!(answer.status, 200, "{}", answer.text());
                answer.text()
            };
            let first = report().await;
            let mut conn = app.connect().await;
            for day in 0..6 {
                for n in 0..150 {
                    let (status, body) = charge(&mut conn, &format!("{day}-{n}"), "amount=100").await;
                    assert_eq!(status, 200, "day {day}: {body}");
                }
                next_day(app).await;
            }
            assert_eq!(report().await, first);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_that_is_used_again_lives_again() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let mut conn = app.connect().await;
            let fill = async |conn: &mut Conn| {
                for _ in 0..1_500 {
                    conn.send(&Call::post("/hooks/a").json(&json!({})).bytes()).await;
                    assert_eq!(conn.answer().await.status, 200);
                }
            };
            charge(&mut conn, "a", "amount=100").await;
            // The key's turn to leave comes while it lives.
            fill(&mut conn).await;
            // Any attempt makes room first, and this one adds nothing. So the key is still there when it is used again.
            app.call(stripe("GET", "/v1/balance")).await;
            next_day(app).await;
            let second = charge(&mut conn, "a", "amount=100").await;
            fill(&mut conn).await;
            assert_eq!(charge(&mut conn, "a", "amount=100").await, second);
            assert_eq!(app.effects("charge"), 2);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_texts_of_charges_count_against_the_limit() {
    with(
        |b| b.memory(1 << 20),
        async |app: &App| {
            let mut form = "amount=100&currency=usd&source=tok_visa".to_owned();
            form.extend((0..40).map(|n| format!("&metadata[{n}]={}", "x".repeat(500))));
            for _ in 0..100 {
                assert_eq!(app.call(Call::stripe("/v1/charges", &form)).await.status, 200);
            }
            let kept = app.call(stripe("GET", "/v1/charges?limit=100")).await.json();
            let kept = kept["data"].as_array().unwrap().len();
            assert!(kept * form.len() < 1 << 19, "{kept} charges of 20 KB");
            assert_eq!(app.effects("charge"), 100);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_provider_keeps_of_a_request_counts_as_used() {
    with_defaults(async |app: &App| {
        let text = "x".repeat(20_000);
        let metadata: String = (0..40).map(|n| format!("metadata[{n}]={}&", &text[..500])).collect();
        let customer = app.call(Call::stripe("/v1/customers", &metadata)).await.json();
        let customer = format!("/v1/customers/{}", customer["id"].as_str().unwrap());
        let post = |path| Call::post(path).header("authorization", "Bearer a");
        let append = "/google/v4/spreadsheets/a/values/Sheet1:append?valueInputOption=RAW";
        let used = async || {
            app.admin(Call::get("/_stats")).await["memory"]["used"]
                .as_u64()
                .unwrap()
        };
        for (what, call) in [
            ("the event of a small change", Call::stripe(&customer, "metadata[n]=1")),
            (
                "an order",
                Call::post("/orders").json(&json!({"reference": "a", "note": text})),
            ),
            ("a row", post(append).json(&json!({"values": [[text]]}))),
            ("a file", post("/google/drive/v3/files").json(&json!({"name": text}))),
            (
                "a response",
                post("/openai/v1/responses").json(&json!({"model": "a", "input": "a", "instructions": text})),
            ),
        ] {
            let before = used().await;
            let answer = app.call(call).await;
            assert!(used().await >= before + 20_000, "{what}: {:.300}", answer.text());
        }
    })
    .await;
}
