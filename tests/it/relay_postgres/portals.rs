//! Clients that ask for so many rows and no more, and clients that flush where nothing is owed.

use serde_json::json;

use super::server::{PLAIN, Table, connect, message, relay};
use crate::support::{App, with};

const TEN: &str = "INSERT INTO T SELECT generate_series(1, 10) RETURNING id";

/// Makes Parse and Bind of a statement in a portal.
fn bind(portal: &str, sql: &str) -> Vec<u8> {
    let parse = message(b'P', &format!("\0{sql}\0\0\0"));
    let bind = message(b'B', &format!("{portal}\0\0\0\0\0\0\0\0"));
    [parse, bind].concat()
}

fn execute(portal: &str, most: char) -> Vec<u8> {
    message(b'E', &format!("{portal}\0\0\0\0{most}"))
}

fn tags(messages: &[(u8, Vec<u8>)]) -> String {
    messages.iter().map(|(tag, _)| char::from(*tag)).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn all_rows_count_though_the_client_asks_for_some() {
    let table = Table::new().await;
    let ten = bind("", &table.sql(TEN));
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut conn = app.raw_pg().await;
            conn.up_to(b'Z').await;
            let sync = message(b'S', "");
            // As asyncpg's fetchrow does: one row, and the others stay with the server.
            for (most, told) in [
                ('\u{1}', "12DsZ"),
                ('\u{a}', "12DDDDDDDDDDsZ"),
                ('\u{b}', "12DDDDDDDDDDCZ"),
            ] {
                table.direct.batch_execute(&table.sql("TRUNCATE T")).await.unwrap();
                conn.send(&[ten.clone(), execute("", most), sync.clone()].concat())
                    .await;
                assert_eq!(tags(&conn.up_to(b'Z').await), told);
                assert_eq!(table.rows().await, 10);
            }
            // A portal that nobody closes ends with its transaction.
            table.direct.batch_execute(&table.sql("TRUNCATE T")).await.unwrap();
            let begin = [bind("", "BEGIN"), execute("", '\u{0}')].concat();
            let commit = [bind("", "COMMIT"), execute("", '\u{0}')].concat();
            let open = [bind("p", &table.sql(TEN)), execute("p", '\u{3}')].concat();
            conn.send(&[begin, open, sync.clone(), commit, sync.clone()].concat())
                .await;
            assert_eq!(tags(&conn.up_to(b'Z').await), "12C12DDDsZ");
            assert_eq!(tags(&conn.up_to(b'Z').await), "12CZ");
            // Cut by a Flush of the client's own, and gone on with.
            table.direct.batch_execute(&table.sql("TRUNCATE T")).await.unwrap();
            let flush = message(b'H', "");
            conn.send(&[ten.clone(), execute("", '\u{4}'), flush].concat()).await;
            assert_eq!(tags(&conn.up_to(b's').await), "12DDDDs");
            conn.send(&[execute("", '\u{0}'), sync].concat()).await;
            assert_eq!(tags(&conn.up_to(b'Z').await), "DDDDDDCZ");
            assert_eq!(app.rows_by_attempt(), vec![Some(10); 5]);
            assert_eq!((app.of_kind("write"), app.counts("pg").await.accepted), (0, 5));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn no_row_of_a_portal_leaves_before_the_verdict() {
    let table = Table::new().await;
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            app.fault(json!({"provider": "pg", "mode": "drop-after-commit"})).await;
            let mut conn = app.raw_pg().await;
            conn.up_to(b'Z').await;
            let asked = [bind("", &table.sql(TEN)), execute("", '\u{1}'), message(b'S', "")].concat();
            conn.send(&asked).await;
            assert!(conn.rest().await.0.is_empty());
            assert_eq!((table.rows().await, app.of_kind("row")), (10, 10));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_cursor_over_what_is_written_counts_all_of_it_however_much_is_fetched() {
    let table = Table::new().await;
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut client = connect(app.pg(), "").await;
            for (most, to_the_end) in [(3, true), (10, true), (3, false)] {
                table.direct.batch_execute(&table.sql("TRUNCATE T")).await.unwrap();
                let transaction = client.transaction().await.unwrap();
                let portal = transaction.bind(&table.sql(TEN), &[]).await.unwrap();
                while !transaction.query_portal(&portal, most).await.unwrap().is_empty() && to_the_end {}
                // Closes it.
                drop(portal);
                transaction.commit().await.unwrap();
                assert_eq!(table.rows().await, 10);
            }
            assert_eq!(app.rows_by_attempt(), vec![Some(10); 3]);
            assert_eq!(app.of_kind("write"), 0);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn a_flush_where_nothing_is_owed_holds_nobody_up() {
    let table = Table::new().await;
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut conn = app.raw_pg().await;
            conn.up_to(b'Z').await;
            let run = |sql: &str| [bind("", &table.sql(sql)), execute("", '\u{0}')].concat();
            let (flush, sync) = (message(b'H', ""), message(b'S', ""));
            let asked = [
                run("COMMIT"),
                flush.clone(),
                run("INSERT INTO T VALUES (1)"),
                flush.clone(),
                flush,
                sync,
            ];
            conn.send(&asked.concat()).await;
            let told = tags(&conn.up_to(b'Z').await);
            assert_eq!(told.replace('N', ""), "12C12CZ");
            assert_eq!((table.rows().await, app.of_kind("row")), (1, 1));
        },
    )
    .await;
}
