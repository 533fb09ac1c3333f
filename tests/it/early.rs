//! Answers that come before the request's body: the connection stays good for another request, or the answer says that it ends.

use std::time::Duration;

use serde_json::json;
use wiremock::ResponseTemplate;

use crate::relay::support::{spec, upstream};
use crate::support::{Answer, App, Call, Conn, with, with_defaults};

/// Returns calls that are answered from their heads alone, with the status of each.
fn refused(suite: bool) -> Vec<(Call, u16)> {
    let mut calls = vec![
        (Call::post("/v1/charges").fault("nonsense"), 400),
        (Call::post("/v1/charges").in_scope("no scope"), 400),
    ];
    if suite {
        calls.extend([
            (Call::post("/nowhere"), 404),
            (Call::post("/_nowhere"), 404),
            (Call::post("/_reset").header("origin", "http://evil.test"), 403),
            (Call::post("http://evil.test/"), 403),
        ]);
    }
    calls
}

fn says_that_it_ends(answer: &Answer) -> bool {
    answer.header("connection") == Some("close")
}

/// Sends head and body one after the other, as Python does, and then another request.
async fn goes_on(mut conn: Conn, call: Call, status: u16) {
    let call = call.body("{\"a\": 1}");
    let (head, bytes) = (call.head(), call.bytes());
    conn.send(&head).await;
    tokio::time::sleep(Duration::from_millis(20)).await;
    conn.send(&bytes[head.len()..]).await;
    let answer = conn.answer().await;
    assert_eq!(answer.status, status, "{call:?}");
    if !says_that_it_ends(&answer) {
        conn.send(&Call::new("OPTIONS", "/hooks/t").bytes()).await;
        assert!(conn.try_answer().await.is_some(), "{call:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_leaves_the_connection_good_or_says_that_it_ends() {
    let server = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.relay(spec("pay", &server.uri(), "")),
        async |app: &App| {
            for (call, status) in refused(true) {
                for conn in app.connect_both_to("localhost").await {
                    goes_on(conn, call.clone(), status).await;
                }
            }
            for (call, status) in refused(false) {
                goes_on(app.to("pay").await, call, status).await;
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_body_that_nobody_wants_is_neither_awaited_nor_asked_for() {
    with_defaults(async |app: &App| {
        for call in [
            Call::post("/nowhere").body(vec![b'x'; 4 << 20]),
            Call::post("/nowhere").header("expect", "100-continue").body("x"),
        ] {
            let mut conn = app.connect().await;
            conn.send(&call.head()).await;
            let answer = conn.answer().await;
            assert_eq!((answer.status, says_that_it_ends(&answer)), (404, true));
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_answer_locks_a_browser_out_of_plain_http() {
    const NAME: &str = "strict-transport-security";
    let server = upstream(ResponseTemplate::new(200).insert_header(NAME, "max-age=1")).await;
    with(
        |b| b.relay(spec("pay", &server.uri(), ";tls=on")),
        async |app: &App| {
            let own = json!({"headers": {NAME: "max-age=1"}});
            app.admin(Call::new("PUT", "/_hooks/t").json(&own)).await;
            let https = app.suite.addresses().https().unwrap();
            for (addr, call) in [
                (https, Call::charge()),
                (https, Call::post("/hooks/t")),
                (app.relay("pay"), Call::get("/")),
            ] {
                let mut conn = Conn::tls(addr, app.suite.ca_pem(), "localhost").await;
                conn.send(&call.bytes()).await;
                let answer = conn.answer().await;
                assert_eq!((answer.status, answer.header(NAME)), (200, None), "{call:?}");
            }
        },
    )
    .await;
}
