//! A client that leaves inside a message: the server is not kept, nothing of the message is carried out, and the attempt is counted.

use super::server::{PLAIN, Table, message, relay, startup};
use crate::support::{App, Conn, Leave, with, within};

/// Makes a message that says it is so long.
fn saying(tag: u8, length: u32, body: &str) -> Vec<u8> {
    [&[tag], &length.to_be_bytes()[..], body.as_bytes()].concat()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn who_leaves_inside_a_message_leaves_no_connection_behind() {
    let table = Table::new().await;
    let short = message(b'Q', &table.sql("INSERT INTO T VALUES (1)\0"));
    // Longer than is looked at before it goes on; the comment takes whatever would be put in for what is missing.
    let long = table.sql(&format!("INSERT INTO T VALUES (1) -- {}\0", "x".repeat(100_000)));
    let long = message(b'Q', &long);
    let cases = [
        ("a short statement", short[..20].to_vec()),
        ("a head", short[..3].to_vec()),
        ("a long statement", long[..90_000].to_vec()),
        ("a long statement, but for its end", long[..long.len() - 2].to_vec()),
        (
            "a Parse",
            message(b'P', &table.sql("\0INSERT INTO T VALUES (1)\0\0\0"))[..15].to_vec(),
        ),
        ("a Sync that says it is long", saying(b'S', 100, "")),
        ("a Flush that says it is long", saying(b'H', 100, "x")),
        ("a call of a function", saying(b'F', 100, "x")),
        ("a message too short for its own length", saying(b'Q', 3, "")),
        ("a message too long for the server", saying(b'Q', u32::MAX, "SELECT 1")),
        ("a message of no known type", saying(b'y', 100, "what is this")),
        ("a Bind without an end", saying(b'B', 7, "xxx")),
    ];
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            for (n, (what, bytes)) in cases.into_iter().enumerate() {
                let mut conn = Conn::plain(app.pg()).await;
                let name = format!("{}_{n}", table.name);
                conn.send(&startup(&format!(
                    "user\0postgres\0database\0postgres\0application_name\0{name}\0"
                )))
                .await;
                conn.up_to(b'Z').await;
                conn.send(&bytes).await;
                conn.leave(Leave::Fin).await;
                let sql = format!("SELECT 1 FROM pg_stat_activity WHERE application_name = '{name}'");
                let left = async { while !table.direct.query(&sql, &[]).await.unwrap().is_empty() {} };
                within(&format!("the end of the server's connection after {what}"), left).await;
                let counts = app.counts("pg").await;
                assert_eq!(counts.received, n as u64 + 1, "{what}");
                assert_eq!(counts.incomplete + counts.unknown, counts.received, "{what}");
            }
            assert_eq!((table.rows().await, app.of_kind("row")), (0, 0));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_startup_packet_that_is_cut_off_or_impossible_reaches_nobody() {
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let whole = startup("user\0postgres\0");
            for bytes in [&whole[..2], &whole[..6], &whole[..12], &[0, 0, 0, 7], &[0xff; 8]] {
                let mut conn = Conn::plain(app.pg()).await;
                conn.send(bytes).await;
                conn.half_close().await;
                assert!(conn.rest().await.0.is_empty());
            }
            assert_eq!(app.counts("pg").await.received, 0);
        },
    )
    .await;
}
