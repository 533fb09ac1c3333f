//! A response that stalls: its head and the first bytes of its body, then silence on an open connection.

use std::time::Duration;

use ackdrop::ledger::Entry;
use ackdrop::store::Scope;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::relay::support::{Raw, read_head, spec};
use crate::support::{App, Call, Conn, End, with, with_defaults};

const MOMENT: Duration = Duration::from_millis(50);
const CHUNKED: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\nconnection: close\r\n\r\n5\r\nhello\r\n";

fn stall(bytes: usize) -> String {
    format!("drop-after-commit; how=hang; bytes={bytes}")
}

/// Checks that a connection is silent, that its response counts as withheld, and that it ends without a byte when its client leaves.
async fn hangs(app: &App, provider: &str, withheld: u64, mut conn: Conn) {
    app.until("the stall", |app| app.now(provider).withheld == withheld)
        .await;
    assert!(conn.is_silent(MOMENT).await);
    conn.half_close().await;
    assert_eq!(conn.rest().await.0, b"");
    let counts = app.counts(provider).await;
    assert_eq!((counts.withheld, counts.lost, counts.open), (withheld, 0, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mock_sends_its_head_and_so_many_bytes_but_never_the_last() {
    with_defaults(async |app: &App| {
        let charge = Call::charge().key("k");
        let whole = app.call(charge.clone()).await.body;
        let all = whole.len();
        let mut withheld = 0;
        for bytes in [0, 1, 20, all - 1, all, all + 5000] {
            for mut conn in app.connect_both().await {
                // The request behind it is never served.
                let calls = [charge.clone().fault(&stall(bytes)).bytes(), Call::charge().bytes()];
                conn.send(&calls.concat()).await;
                let head = conn.answer_head().await;
                assert_eq!(head.header("content-length"), Some(&*all.to_string()));
                let sent = bytes.min(all - 1);
                assert_eq!(conn.read_exact(sent).await, whole[..sent]);
                withheld += 1;
                hangs(app, "stripe", withheld, conn).await;
            }
        }
        let counts = app.counts("stripe").await;
        assert_eq!((counts.accepted, counts.replayed, counts.answered), (1, 12, 1));
        let fired = app.entries().pop().unwrap().fired.remove(0);
        assert_eq!((fired.mode, fired.how), ("drop-after-commit", Some("hang")));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_that_is_larger_than_the_buffers_arrives_whole() {
    with_defaults(async |app: &App| {
        let large = json!({"reference": "large", "text": "x".repeat(5 << 20)});
        assert_eq!(app.call(Call::post("/orders").json(&large)).await.status, 201);
        app.fault(json!({"mode": "drop-after-commit", "how": "hang", "bytes": 4 << 20, "outcome": "read"}))
            .await;
        for (mut conn, withheld) in app.connect_both().await.into_iter().zip(1..) {
            conn.send(&Call::get("/orders/large").bytes()).await;
            assert_eq!(conn.answer_head().await.status, 200);
            conn.read_exact(4 << 20).await;
            hangs(app, "orders", withheld, conn).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_without_a_body_hangs_before_its_head() {
    let raw = Raw::saying("HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").await;
    with(
        |b| b.relay(spec("pay", &raw.url(), "")),
        async |app: &App| {
            app.admin(Call::new("PUT", "/_hooks/quiet").json(&json!({"status": 204})))
                .await;
            assert_eq!(app.call(Call::order("a")).await.status, 201);
            app.fault(json!({"mode": "drop-after-commit", "how": "hang", "bytes": 5, "outcome": "read"}))
                .await;
            for (provider, mut conn, call) in [
                ("webhook", app.connect().await, Call::post("/hooks/quiet")),
                ("orders", app.connect().await, Call::new("HEAD", "/orders/a")),
                ("pay", app.to("pay").await, Call::post("/")),
            ] {
                conn.send(&call.fault(&stall(5)).bytes()).await;
                hangs(app, provider, 1, conn).await;
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_stalls_a_body_of_any_framing_and_records_all_of_it() {
    let sized = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello".to_owned();
    let until_close = "HTTP/1.1 200 OK\r\n\r\nhello".to_owned();
    let chunked = format!("{CHUNKED}0\r\n\r\n");
    for (response, bytes, expected) in [
        (&sized, 2, "he"),
        (&sized, 100, "hell"),
        (&chunked, 0, ""),
        (&chunked, 2, "2\r\nhe\r\n"),
        (&chunked, 100, "5\r\nhello\r\n"),
        (&until_close, 100, "5\r\nhello\r\n"),
    ] {
        let raw = Raw::saying(response.clone()).await;
        with(
            |b| b.relay(spec("pay", &raw.url(), "")),
            async |app: &App| {
                let mut conn = app.to("pay").await;
                conn.send(&Call::post("/").fault(&stall(bytes)).bytes()).await;
                assert_eq!(conn.answer_head().await.status, 200);
                assert_eq!(conn.read_exact(expected.len()).await, expected.as_bytes());
                let is_recorded = |entry: Entry| entry.answer.unwrap().content.bytes() == Some("hello".into());
                app.until("the record", |app| app.entries().into_iter().all(is_recorded))
                    .await;
                hangs(app, "pay", 1, conn).await;
                assert_eq!(app.effects("request"), 1);
            },
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_stalls_without_waiting_for_its_end() {
    let raw = Raw::start(|mut stream| async move {
        read_head(&mut stream).await;
        stream.write_all(CHUNKED.as_bytes()).await.unwrap();
        tokio::time::sleep(MOMENT).await;
        stream.write_all(b"5\r\nworld\r\n").await.unwrap();
        let _ = stream.read_to_end(&mut Vec::new()).await;
    })
    .await;
    with(
        |b| b.relay(spec("pay", &raw.url(), "")),
        async |app: &App| {
            let mut conn = app.to("pay").await;
            conn.send(&Call::post("/").fault(&stall(7)).bytes()).await;
            assert_eq!(conn.answer_head().await.status, 200);
            let expected = b"5\r\nhello\r\n2\r\nwo\r\n";
            assert_eq!(conn.read_exact(expected.len()).await, expected);
            hangs(app, "pay", 1, conn).await;
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stall_reaches_through_the_forward_proxy() {
    with_defaults(async |app: &App| {
        let mut tunnel = app.connect().await;
        tunnel.send(&Call::new("CONNECT", "api.stripe.com:443").bytes()).await;
        assert_eq!(tunnel.answer_head().await.status, 200);
        let tunnel = tunnel.secure(app.suite.ca_pem(), "api.stripe.com").await;
        let absolute = Call::stripe("http://api.stripe.com/v1/customers", "name=a");
        for (withheld, mut conn, call) in [(1, tunnel, Call::charge()), (2, app.connect().await, absolute)] {
            conn.send(&call.fault(&stall(1)).bytes()).await;
            assert_eq!(conn.answer_head().await.status, 200);
            assert_eq!(conn.read_exact(1).await, b"{");
            hangs(app, "stripe", withheld, conn).await;
        }
    })
    .await;
}

/// Returns a connection that has got all of a stalled response.
async fn stalled(mut conn: Conn) -> Conn {
    conn.send(&Call::charge().fault(&stall(1)).bytes()).await;
    assert_eq!(conn.answer_head().await.status, 200);
    assert_eq!(conn.read_exact(1).await, b"{");
    conn
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stall_ends_at_the_cap_by_a_reset_and_with_the_server() {
    with(
        |b| b.hang_cap(Duration::from_millis(200)),
        async |app: &App| {
            let mut conn = stalled(app.connect().await).await;
            assert_eq!(conn.rest().await, (vec![], End::Orderly));
        },
    )
    .await;
    let mut open = None;
    with_defaults(async |app: &App| {
        for (conn, end) in app.connect_both().await.into_iter().zip([End::Orderly, End::Truncated]) {
            let mut conn = stalled(conn).await;
            assert!(conn.is_silent(MOMENT).await);
            app.suite.reset(Some(&Scope::default()));
            assert_eq!(conn.rest().await, (vec![], end));
        }
        open = Some(stalled(app.connect().await).await);
    })
    .await;
    assert_eq!(open.unwrap().rest().await, (vec![], End::Orderly));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_for_any_provider_stalls_no_email() {
    with_defaults(async |app: &App| {
        app.fault(json!({"mode": "drop-after-commit", "how": "hang", "bytes": 1, "on": 1}))
            .await;
        let reply = app.post("b@example.com", "Subject: a\r\n\r\nb\r\n").await;
        assert!(reply.starts_with("250"), "{reply}");
        let mut conn = app.connect().await;
        conn.send(&Call::charge().bytes()).await;
        assert_eq!(conn.answer_head().await.status, 200);
        assert_eq!(conn.read_exact(1).await, b"{");
        hangs(app, "stripe", 1, conn).await;
    })
    .await;
}
