//! The limits that the manual states, each reached and then crossed. Limits of one feature are also tested with that feature.

use std::time::Duration;

use ackdrop::relay::RelaySpec;
use serde_json::{Value, json};
use wiremock::ResponseTemplate;

use crate::relay::support::{spec, upstream};
use crate::support::{Answer, App, Call, with, with_defaults, within};

/// Makes calls one after the other on one connection.
async fn call_all(app: &App, calls: impl IntoIterator<Item = Call>) -> Vec<Answer> {
    let (mut conn, mut answers) = (app.connect().await, Vec::new());
    for call in calls {
        conn.send(&call.bytes()).await;
        answers.push(conn.answer().await);
    }
    answers
}

fn length(list: &Value) -> usize {
    list.as_array().unwrap().len()
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_have_a_usual_and_a_largest_page() {
    with_defaults(async |app: &App| {
        call_all(app, (0..101).map(|n| Call::order(&n.to_string()))).await;
        assert_eq!(length(&app.admin(Call::get("/_events")).await["events"]), 100);
        assert_eq!(length(&app.admin(Call::get("/orders")).await["data"]), 10);
        assert_eq!(length(&app.admin(Call::get("/orders?limit=100")).await["data"]), 100);
        assert_eq!(app.call(Call::get("/orders?limit=101")).await.status, 400);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_journal_shows_at_most_64_kib_of_a_body() {
    with_defaults(async |app: &App| {
        app.call(Call::post("/hooks/a").body("x".repeat(65_537))).await;
        for query in ["", "?body_bytes=65536"] {
            let shown = app.admin(Call::get(&format!("/_events{query}"))).await.to_string();
            assert!(
                shown.contains(&"x".repeat(65_536)) && !shown.contains(&"x".repeat(65_537)),
                "{query}"
            );
        }
        assert_eq!(app.call(Call::get("/_events?body_bytes=65537")).await.status, 400);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recorded_bodies_have_a_sixteenth_of_the_memory() {
    with(
        |b| b.memory(1_600_000),
        async |app: &App| {
            call_all(app, (0..3).map(|_| Call::post("/hooks/a").body("x".repeat(40_000)))).await;
            let listed = app.admin(Call::get("/_hooks/a")).await;
            let is_evicted = |n: usize| listed["deliveries"][n]["body_let_go"] == true;
            assert_eq!([0, 1, 2].map(is_evicted), [true, false, false]);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_hundred_rejected_hosts_are_named() {
    with_defaults(async |app: &App| {
        call_all(app, (0..102).map(|n| Call::get(&format!("http://h{n}.test/")))).await;
        let hosts = app.suite.stats().refused_hosts;
        assert_eq!((hosts.len(), hosts["others"]), (101, 2));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_catch_all_takes_a_thousand_hosts() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            let hosts = (0..=1_000).chain([0]);
            let answers = call_all(app, hosts.map(|n| Call::get(&format!("http://h{n}.test/")))).await;
            assert_eq!([999, 1_000, 1_001].map(|n| answers[n].status), [200, 403, 200]);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scope_hides_a_thousand_objects() {
    with_defaults(async |app: &App| {
        let customer = app.admin(Call::stripe("/v1/customers", "name=Ann")).await;
        let hide_and_search = async |ids: Vec<Value>| {
            app.admin(Call::post("/_search_lag").json(&json!({"ids": ids, "lag": "1m"})))
                .await;
            let search = Call::get("/v1/customers/search?query=name%3A%27Ann%27");
            length(&app.admin(search.header("authorization", "Bearer sk_test_1")).await["data"])
        };
        let others = (1..1_000).map(|n| json!(format!("cus_{n}")));
        assert_eq!(
            hide_and_search([customer["id"].clone()].into_iter().chain(others).collect()).await,
            0
        );
        assert_eq!(hide_and_search(vec![json!("cus_1000")]).await, 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bodies_beyond_the_limits_of_decoding_are_compared_by_their_bytes() {
    // Each writes the same content in two ways.
    let json = |depth: usize, way: &str| {
        (
            "application/json".to_owned(),
            "[".repeat(depth) + &" ".repeat(way.len()) + &"]".repeat(depth),
        )
    };
    let form = |fields: usize, way: &str| {
        (
            "application/x-www-form-urlencoded".to_owned(),
            format!("{way}=1{}", "&b".repeat(fields - 1)),
        )
    };
    let parts = |count: usize, way: &str| {
        (
            format!("multipart/mixed; boundary=\"{way}\""),
            format!("--{way}\r\n\r\nx\r\n").repeat(count) + &format!("--{way}--"),
        )
    };
    type Write<'a> = &'a dyn Fn(usize, &str) -> (String, String);
    let cases: [(Write<'_>, usize); 3] = [(&json, 128), (&form, 100_000), (&parts, 10_000)];
    with_defaults(async |app: &App| {
        for (write, limit) in cases {
            for (size, duplicates) in [(limit, 1), (limit + 1, 0)] {
                let before = app.now("webhook").duplicates;
                for (content_type, body) in ["a", "%61"].map(|way| write(size, way)) {
                    app.admin(Call::post("/hooks/a").header("content-type", &content_type).body(body))
                        .await;
                }
                assert_eq!(app.now("webhook").duplicates - before, duplicates, "{size}");
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_of_more_than_a_thousand_emails_is_compared_as_one_request() {
    with_defaults(async |app: &App| {
        for (size, duplicates) in [(1_001, 0), (1_000, 1)] {
            let email = |n| json!({"from": "a@x", "to": format!("{n}@x"), "subject": format!("{size}"), "text": "t"});
            app.admin(Call::post("/resend/emails/batch").json(&(0..size).map(email).collect()))
                .await;
            app.admin(Call::post("/resend/emails").json(&email(0))).await;
            assert_eq!(app.now("resend").duplicates, duplicates, "{size}");
        }
        assert_eq!(app.effects("email"), 2_003);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_needs_arriving_memory_to_decode_more_than_a_mib() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.arriving(1_000).relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            for (size, duplicates) in [(1 << 20, 0), ((1 << 20) - 10, 1)] {
                for space in ["", " "] {
                    let body = format!("[{space}\"{}\"]", "x".repeat(size));
                    assert_eq!(app.through("api", Call::post("/a").body(body)).await.status, 200);
                }
                app.settled().await;
                assert_eq!(app.now("api").duplicates, duplicates, "{size}");
            }
        },
    )
    .await;
}

#[test]
fn the_name_of_a_relay_has_64_characters() {
    let parse = |length| RelaySpec::parse(&format!("{}=127.0.0.1:0,http://127.0.0.1:9", "a".repeat(length)));
    assert!(parse(64).is_ok() && parse(65).is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_email_is_shown_with_256_kib_of_headers_and_a_mib_of_text() {
    with_defaults(async |app: &App| {
        let padding = format!("X-Padding: {}\r\n", "x".repeat(1_011)).repeat(256);
        let text = format!("{}\r\n", "y".repeat(1_022)).repeat(1_025);
        app.post(
            "a@b.test",
            &format!("To: a@b.test\r\n{padding}Cc: late@b.test\r\n\r\n{text}"),
        )
        .await;
        let id = app.mails("").await[0]["id"].clone();
        let shown = app.admin(Call::get(&format!("/_mail/{}", id.as_str().unwrap()))).await;
        assert_eq!((length(&shown["to"]), length(&shown["cc"])), (1, 0));
        assert_eq!(shown["text"].as_str().unwrap().matches('y').count(), 1_024 * 1_022);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unwanted_body_is_read_up_to_256_kib_and_for_half_a_second() {
    with_defaults(async |app: &App| {
        for (declared, sent, closes) in [(256 << 10, 256 << 10, false), ((256 << 10) + 1, 0, true), (2, 1, true)] {
            let mut conn = app.connect().await;
            conn.send(&Call::post("/nowhere").body(vec![b'x'; declared]).head())
                .await;
            conn.send(&vec![b'x'; sent]).await;
            assert_eq!(
                conn.answer().await.header("connection") == Some("close"),
                closes,
                "{declared}"
            );
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_twenty_drills_are_kept() {
    with_defaults(async |app: &App| {
        let host = app.http().to_string();
        let drill = json!({"url": format!("http://{host}/hooks/a")});
        for n in 1..=21 {
            let start = Call::post("/_drills").json(&drill);
            // Only one runs at a time, and the one before needs a moment to stop.
            let started = async {
                while app.call(start.clone()).await.status != 202 {
                    tokio::time::sleep(Duration::from_millis(2)).await;
                }
            };
            within("the start of a drill", started).await;
            app.admin(Call::new("DELETE", &format!("/_drills/d{n}"))).await;
        }
        assert_eq!(length(&app.admin(Call::get("/_drills")).await["drills"]), 20);
        assert_eq!(app.call(Call::get("/_drills/d1")).await.status, 404);
    })
    .await;
}
