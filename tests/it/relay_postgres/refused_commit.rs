//! A refused COMMIT leaves the session as one that fails in the server does.

use serde_json::json;

use super::server::{PLAIN, Table, message, relay};
use crate::support::{App, Conn, with};

/// Makes the messages that run a statement in the extended protocol.
fn extended(sql: &str) -> Vec<u8> {
    let parse = message(b'P', &format!("\0{sql}\0\0\0"));
    [parse, message(b'B', "\0\0\0\0\0\0\0\0"), message(b'E', "\0\0\0\0\0")].concat()
}

fn simple(sql: &str) -> Vec<u8> {
    message(b'Q', &format!("{sql}\0"))
}

/// Returns the types of the server's messages up to `ReadyForQuery`, followed by the state of the transaction.
async fn exchange(conn: &mut Conn, bytes: &[u8]) -> String {
    conn.send(bytes).await;
    let messages = conn.up_to(b'Z').await;
    let types = messages.iter().map(|(tag, _)| *tag);
    types
        .chain([messages[messages.len() - 1].1[0]])
        .map(char::from)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_refused_commit_ends_the_transaction_as_a_failed_one_does() {
    let table = Table::new().await;
    let deferred = table.sql("ALTER TABLE T ADD UNIQUE (word) DEFERRABLE INITIALLY DEFERRED");
    table.direct.batch_execute(&deferred).await.unwrap();
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut conn = app.raw_pg().await;
            conn.up_to(b'Z').await;
            let (sync, late) = (message(b'S', ""), table.sql("INSERT INTO T VALUES (9)"));
            let commits = [
                simple("COMMIT"),
                simple("COMMIT AND CHAIN"),
                simple(&format!("COMMIT; {late}")),
                [extended("COMMIT"), sync.clone()].concat(),
                [extended("COMMIT AND CHAIN"), message(b'H', ""), sync.clone()].concat(),
                [extended("SELECT 1"), extended("COMMIT"), extended(&late), sync].concat(),
            ];
            for commit in &commits {
                let violation = table.sql("BEGIN; INSERT INTO T VALUES (1, 'a'), (2, 'a')");
                exchange(&mut conn, &simple(&violation)).await;
                let real = exchange(&mut conn, commit).await;
                assert!(real.ends_with("EZI"), "{real}");

                app.fault(json!({"provider": "pg", "sql": "commit*", "mode": "refuse", "on": 1}))
                    .await;
                exchange(&mut conn, &simple(&table.sql("BEGIN; INSERT INTO T VALUES (1)"))).await;
                assert_eq!(exchange(&mut conn, commit).await, real);
                assert_eq!(exchange(&mut conn, &simple("SELECT 1")).await, "TDCZI");
            }
            let counts = app.counts("pg").await;
            assert_eq!((counts.refused, counts.accepted, table.rows().await), (12, 0, 0));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn of_several_statements_the_refused_one_decides_whether_the_transaction_ends() {
    let table = Table::new().await;
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut conn = app.raw_pg().await;
            conn.up_to(b'Z').await;
            for (refused, expected) in [("commit", "EZI"), ("insert", "EZE")] {
                app.fault(json!({"provider": "pg", "operation": refused, "mode": "refuse", "on": 1}))
                    .await;
                exchange(&mut conn, &simple("BEGIN")).await;
                let both = simple(&table.sql("INSERT INTO T VALUES (1); COMMIT"));
                assert_eq!(exchange(&mut conn, &both).await, expected);
            }
            exchange(&mut conn, &simple("ROLLBACK")).await;
            assert_eq!((app.counts("pg").await.refused, table.rows().await), (2, 0));
        },
    )
    .await;
}
