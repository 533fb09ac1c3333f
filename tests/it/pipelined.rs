//! Requests in one write, and a client that leaves behind them: what has arrived whole is carried out.

use wiremock::ResponseTemplate;

use crate::relay::support::{spec, upstream};
use crate::support::{App, Call, Conn, Leave, with, with_defaults};

/// How often each way of leaving is tried: what is lost now and then must show.
const ROUNDS: u64 = 8;

/// Writes three requests at once.
async fn send_three(conn: &mut Conn, path: &str) {
    let calls = [
        Call::post(path).body("one"),
        Call::new("HEAD", path),
        Call::post(path).body(vec![b'x'; 3000]),
    ];
    let bytes: Vec<u8> = calls.iter().flat_map(Call::bytes).collect();
    conn.send(&bytes).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_are_carried_out_though_their_client_leaves() {
    with_defaults(async |app: &App| {
        let mut sent = 0;
        for _ in 0..ROUNDS {
            for leave in Leave::BOTH {
                for mut conn in app.connect_both_to("localhost").await {
                    send_three(&mut conn, "/hooks/t").await;
                    conn.leave(leave).await;
                    sent += 1;
                }
            }
        }
        app.until("all of them", |app| app.now("webhook").received == 3 * sent)
            .await;
        app.settled().await;
        let counts = app.counts("webhook").await;
        assert_eq!((counts.accepted, counts.read), (2 * sent, sent));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_half_closing_client_reads_exactly_the_answers_that_are_counted() {
    with_defaults(async |app: &App| {
        let (mut sent, mut read) = (0, 0);
        for _ in 0..ROUNDS {
            for mut conn in app.connect_both_to("localhost").await {
                send_three(&mut conn, "/hooks/t").await;
                conn.half_close().await;
                let answers = conn.rest().await.0;
                read += String::from_utf8_lossy(&answers).matches("HTTP/1.1 200").count() as u64;
                sent += 1;
            }
        }
        app.settled().await;
        let counts = app.counts("webhook").await;
        assert_eq!((counts.accepted, counts.read), (2 * sent, sent));
        assert_eq!((counts.answered, counts.lost), (read, 3 * sent - read));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_forwards_all_of_them() {
    let server = upstream(ResponseTemplate::new(201).set_body_string("made")).await;
    with(
        |b| b.relay(spec("pay", &server.uri(), "")),
        async |app: &App| {
            for _ in 0..ROUNDS {
                let mut conn = app.to("pay").await;
                send_three(&mut conn, "/things").await;
                conn.leave(Leave::Fin).await;
            }
            app.until("all of them", |app| app.now("pay").received == 3 * ROUNDS)
                .await;
            app.settled().await;
            let counts = app.counts("pay").await;
            assert_eq!((counts.accepted, counts.read), (2 * ROUNDS, ROUNDS));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_begun_behind_an_answer_that_a_rule_withholds() {
    with_defaults(async |app: &App| {
        for fault in ["drop-after-commit", "drop-after-commit; how=truncate; bytes=20"] {
            for leave in Leave::BOTH {
                let mut conn = app.connect().await;
                let mut bytes = Call::post("/hooks/first").fault(fault).bytes();
                bytes.extend(Call::post("/hooks/behind").bytes());
                conn.send(&bytes).await;
                conn.leave(leave).await;
            }
        }
        app.until("the first of each", |app| app.now("webhook").received >= 4)
            .await;
        app.settled().await;
        assert_eq!(app.counts("webhook").await.received, 4);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_inside_tls_counts_though_a_reset_follows_at_once() {
    const TIMES: u64 = 60;
    with_defaults(async |app: &App| {
        let https = app.suite.addresses().https().unwrap();
        for _ in 0..TIMES {
            let mut conn = Conn::tls(https, app.suite.ca_pem(), "localhost").await;
            conn.send(&Call::post("/hooks/t").body("x").bytes()).await;
            conn.leave(Leave::Rst).await;
        }
        app.until("all of them", |app| app.now("webhook").received == TIMES)
            .await;
        app.settled().await;
        assert_eq!(app.counts("webhook").await.accepted, TIMES);
    })
    .await;
}
