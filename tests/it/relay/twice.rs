//! One key twice, in every mode: before an upstream that enforces keys there is one effect, before one that does not there are two.

use ackdrop::Suite;
use ackdrop::store::Scope;
use serde_json::json;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use wiremock::ResponseTemplate;

use super::support::{Raw, read_head, spec, upstream};
use crate::support::{App, Call, with};

/// The modes; and how many of the first calls never reach the upstream.
const MODES: [(&str, u64); 9] = [
    ("pass", 0),
    ("fail-before-forward", 1),
    ("forward-then-drop-response", 0),
    ("error-after-commit", 0),
    ("hold-before-commit", 0),
    ("hold-after-commit", 0),
    ("delay; at=before; delay=20ms", 0),
    ("delay; at=after; delay=20ms", 0),
    ("refuse", 1),
];

/// Calls until two have reached the upstream, the first of all with a fault.
async fn twice(app: &App, scope: &str, call: &Call, mode: &str, kept_back: u64) {
    for n in 0..2 + kept_back {
        let call = call.clone().header("x-ackdrop-scope", scope);
        let mut conn = app.to("pay").await;
        let call = if n == 0 { call.fault(mode) } else { call };
        conn.send(&call.bytes()).await;
        if n == 0 && mode.starts_with("hold") {
            let id = app.until_held(1).await.remove(0);
            app.release(&id, json!({})).await;
        }
        conn.try_answer().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_enforcing_upstream_does_it_once() {
    let stripe = Suite::builder().start().await.unwrap();
    let url = format!("http://{}", stripe.addresses().http().unwrap());
    with(
        |b| b.relay(spec("pay", &url, ";class=enforced")),
        async |app: &App| {
            for (n, (mode, kept_back)) in MODES.into_iter().enumerate() {
                let scope = format!("s{n}");
                twice(app, &scope, &Call::charge().key(&scope), mode, kept_back).await;
                let counts = app.of(&scope);
                assert_eq!((counts.accepted, counts.replayed), (1, 1), "{mode}");
                assert_eq!(
                    (counts.failed + counts.refused, counts.duplicates),
                    (kept_back, 0),
                    "{mode}"
                );
                assert_eq!(stripe.stats().effects["charge"], n as u64 + 1, "{mode}");
                assert_eq!(app.effects("request"), n as u64 + 1, "{mode}");
            }
            let before = stripe.stats().effects.clone();
            let look = Call::get("/v1/charges").header("authorization", "Bearer sk_test_123");
            let answer = app.through("pay", look.header("x-ackdrop-scope", "sweeper")).await;
            assert_eq!(answer.status, 200);
            let sweeper = app.of("sweeper");
            assert_eq!((sweeper.received, sweeper.read, sweeper.accepted), (1, 1, 0));
            assert_eq!(stripe.stats().effects, before);
            assert_eq!(
                stripe.stats_of(&Scope::default()).total.received,
                19,
                "no scope of ours went along"
            );
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_advisory_upstream_does_it_twice_and_the_relay_says_so() {
    let hooks = Suite::builder().start().await.unwrap();
    let url = format!("http://{}/hooks", hooks.addresses().http().unwrap());
    with(
        |b| b.relay(spec("pay", &url, "")),
        async |app: &App| {
            for (n, (mode, kept_back)) in MODES.into_iter().enumerate() {
                let scope = format!("s{n}");
                let call = Call::post("/orders").json(&json!({"n": n}));
                // One by its key, the next by what it says.
                let call = if n % 2 == 0 { call.key(&scope) } else { call };
                twice(app, &scope, &call, mode, kept_back).await;
                let counts = app.of(&scope);
                assert_eq!(
                    (counts.accepted, counts.replayed, counts.duplicates),
                    (2, 0, 1),
                    "{mode}"
                );
                assert_eq!(hooks.stats().effects["delivery"], 2 * (n as u64 + 1), "{mode}");
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_tells_a_duplicate_though_the_upstream_answers_before_it_is_complete() {
    let raw = Raw::start(|mut stream| async move {
        let reads_on = read_head(&mut stream).await.contains("/reads-on");
        let answer = b"HTTP/1.1 201 Created\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
        stream.write_all(answer).await.unwrap();
        if reads_on {
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
    })
    .await;
    with(
        |b| b.relay(spec("pay", &raw.url(), "")),
        async |app: &App| {
            let same = vec![b'x'; 1 << 20];
            let other = [&same[1..], b"y"].concat();
            for (path, before) in [("/reads-on", 0), ("/closes", 1)] {
                for (body, duplicates) in [(&same, 0), (&other, 0), (&same, 1)] {
                    let call = Call::post(path).body(body.clone()).bytes();
                    let (now, later) = call.split_at(call.len() - 10);
                    let mut conn = app.to("pay").await;
                    conn.send(now).await;
                    // The answer does not wait for the rest.
                    assert_eq!(conn.answer().await.status, 201);
                    assert_eq!(app.now("pay").duplicates, before, "{path}");
                    conn.send(later).await;
                    let correlated = |app: &App| app.entries().iter().all(|entry| !entry.correlations.is_empty());
                    app.until("the whole body", correlated).await;
                    assert_eq!(app.now("pay").duplicates, before + duplicates, "{path}");
                }
            }
            // A client that is never asked for its body sends none.
            let mut conn = app.to("pay").await;
            let asks = Call::post("/closes").body("x").header("expect", "100-continue");
            conn.send(&asks.head()).await;
            assert_eq!(conn.answer().await.status, 201);
            app.settled().await;
            assert_eq!(app.now("pay").duplicates, 2);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_names_one_thing_at_each_path_and_a_blank_one_names_nothing() {
    let hooks = Suite::builder().start().await.unwrap();
    let url = format!("http://{}/hooks", hooks.addresses().http().unwrap());
    with(
        |b| b.relay(spec("pay", &url, "")),
        async |app: &App| {
            let call = |path: &str, key: &str, body: &str| Call::post(path).key(key).body(body);
            for (call, duplicates) in [
                (call("/charges", "order-17", "a"), 0),
                (call("/receipts", "order-17", "a"), 0),
                (call("/charges", "", "b"), 0),
                (call("/charges", "", "c"), 0),
                (call("/charges", "", "c"), 1),
                (call("/charges", "order-17", "d"), 2),
            ] {
                assert_eq!(app.through("pay", call).await.status, 200);
                assert_eq!(app.counts("pay").await.duplicates, duplicates);
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn retries_that_a_barrier_lets_go_race_for_the_upstreams_key() {
    let stripe = Suite::builder().start().await.unwrap();
    let url = format!("http://{}", stripe.addresses().http().unwrap());
    with(
        |b| b.relay(spec("pay", &url, ";class=enforced")),
        async |app: &App| {
            let call = Call::charge().key("k").fault("hold-before-commit; barrier=5");
            let mut conns = Vec::new();
            for n in 0..5 {
                app.until_held(n).await;
                assert_eq!(stripe.stats().total.received, 0, "nobody goes before all are there");
                let mut conn = app.to("pay").await;
                conn.send(&call.bytes()).await;
                conns.push(conn);
            }
            for mut conn in conns {
                let answer = conn.answer().await;
                assert!([200, 409].contains(&answer.status), "{answer:?}");
            }
            let counts = app.counts("pay").await;
            assert_eq!((counts.accepted, counts.replayed + counts.refused), (1, 4));
            assert_eq!((app.effects("request"), stripe.stats().effects["charge"]), (1, 1));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_is_what_carries_the_header_that_was_named_and_no_error_or_look_up() {
    let answer = |status: &str, header: &str| {
        format!("HTTP/1.1 {status}\r\n{header}: true\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")
    };
    let usual = Raw::saying(answer("200 OK", "idempotent-replayed")).await;
    let own = Raw::saying(answer("200 OK", "x-seen-before")).await;
    let error = Raw::saying(answer("409 Conflict", "x-seen-before")).await;
    with(
        |b| {
            b.relay(spec("usual", &usual.url(), ""))
                .relay(spec("own", &own.url(), ";replayed=X-Seen-Before"))
                .relay(spec("other", &usual.url(), ";replayed=X-Seen-Before"))
                .relay(spec("unnamed", &own.url(), ""))
                .relay(spec("error", &error.url(), ";replayed=X-Seen-Before"))
        },
        async |app: &App| {
            for (relay, expected) in [
                ("usual", (0, 1, 0)),
                ("own", (0, 1, 0)),
                ("other", (1, 0, 0)),
                ("unnamed", (1, 0, 0)),
                ("error", (0, 0, 1)),
            ] {
                app.through(relay, Call::post("/").body("x")).await;
                app.through(relay, Call::get("/")).await;
                let counts = app.counts(relay).await;
                assert_eq!((counts.accepted, counts.replayed, counts.refused), expected, "{relay}");
                assert_eq!(counts.read, 1, "{relay}");
            }
            assert_eq!(app.effects("request"), 2);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_are_no_text_are_told_apart() {
    let upstream = upstream(ResponseTemplate::new(201)).await;
    with(
        |b| b.relay(spec("pay", &upstream.uri(), "")),
        async |app: &App| {
            for (key, duplicates) in [(0xE8, 0), (0xE9, 0), (0xE9, 1)] {
                let head = b"POST /x HTTP/1.1\r\nhost: x\r\ncontent-length: 0\r\nidempotency-key: ";
                let mut conn = app.to("pay").await;
                conn.send(&[&head[..], &[key], b"\r\n\r\n"].concat()).await;
                assert_eq!(conn.answer().await.status, 201);
                app.settled().await;
                assert_eq!(app.counts("pay").await.duplicates, duplicates, "{key:x}");
            }
        },
    )
    .await;
}
