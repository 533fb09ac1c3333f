//! What writes and what does not: PostgreSQL itself is asked, by whether the transaction has been given a number.

use tokio_postgres::SimpleQueryMessage;

use super::server::{PLAIN, Table, connect, relay};
use crate::support::{App, with};

/// Statements of one transaction each. Those of a line that ends in `!` are said to write, so that a case cannot pass by doing nothing.
const TRANSACTIONS: &[&str] = &[
    "EXPLAIN DELETE FROM T",
    "EXPLAIN VERBOSE DELETE FROM T",
    "EXPLAIN ANALYZE DELETE FROM T!",
    "EXPLAIN ANALYSE VERBOSE DELETE FROM T!",
    "EXPLAIN (FORMAT JSON, ANALYZE FALSE) DELETE FROM T",
    "EXPLAIN (ANALYZE off) DELETE FROM T",
    "EXPLAIN (ANALYZE 0, COSTS 1) DELETE FROM T",
    "EXPLAIN (ANALYZE 'off') DELETE FROM T",
    "EXPLAIN (ANALYZE \"Off\") DELETE FROM T",
    "EXPLAIN (ANALYZE, ANALYZE false) DELETE FROM T",
    "EXPLAIN (COSTS on) DELETE FROM T",
    "EXPLAIN (ANALYZE) DELETE FROM T!",
    "EXPLAIN (ANALYZE 1) DELETE FROM T!",
    "EXPLAIN (ANALYZE 'on') DELETE FROM T!",
    "EXPLAIN (COSTS off, \"analyze\" true, FORMAT JSON) DELETE FROM T!",
    "EXPLAIN (ANALYZE off, ANALYSE) DELETE FROM T!",
    "EXPLAIN (SELECT 1)",
    "EXPLAIN ANALYZE (SELECT 1 AS insert)",
    "EXPLAIN DELETE FROM T WHERE word = 'analyze' /* analyze */",
    "EXPLAIN ANALYZE WITH d AS (DELETE FROM T RETURNING id) SELECT * FROM d!",
    "EXPLAIN ANALYZE DECLARE c CURSOR FOR SELECT id FROM T",
    "EXPLAIN CREATE TABLE T_made AS SELECT 1 AS n",
    "EXPLAIN ANALYZE CREATE TABLE T_made AS SELECT 1 AS n!",
    "EXPLAIN SELECT 1 AS n INTO T_made",
    "EXPLAIN ANALYZE SELECT 1 AS n INTO T_made!",
    "SELECT 1 AS n INTO T_made!",
    "CREATE TABLE T_made AS SELECT 1 AS n!",
    "SELECT 1 AS into",
    "SELECT 1 AS \"into\", 'into', $$ into $$, $a$ into $a$ /* into */ -- into",
    "SELECT x.into, (x).into FROM (SELECT 1 AS into) x",
    "SELECT 1 AS delete, 2 AS insert, 3 update",
    "SELECT * FROM json_to_record('{}') AS (update int, delete int)",
    "SELECT * FROM json_to_record('{}') AS x (insert int)",
    "WITH update AS (SELECT 1), delete (insert) AS (SELECT 2) SELECT * FROM update, delete",
    "WITH d AS (SELECT * FROM json_to_record('{}') AS (delete int)) SELECT 1 AS into FROM d",
    "WITH d AS MATERIALIZED (DELETE FROM T RETURNING id) SELECT id AS into FROM d!",
    "PREPARE p AS DELETE FROM T",
    "PREPARE delete AS SELECT 1; EXECUTE delete",
    "PREPARE p AS DELETE FROM T; EXECUTE p!",
    "PREPARE p AS DELETE FROM T; EXPLAIN EXECUTE p",
    "PREPARE p AS DELETE FROM T; EXPLAIN (ANALYZE false) EXECUTE p",
    "PREPARE p AS DELETE FROM T; EXPLAIN ANALYZE EXECUTE p!",
    "PREPARE p AS WITH d AS (DELETE FROM T RETURNING id) SELECT * FROM d; EXPLAIN ANALYZE EXECUTE p!",
    "PREPARE p (int) AS SELECT $1 AS into; EXPLAIN ANALYZE EXECUTE p (1)",
    "PREPARE p AS SELECT 1 AS n; EXPLAIN ANALYZE CREATE TABLE T_made AS EXECUTE p!",
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn what_postgresql_takes_for_a_write_is_counted_and_nothing_else() {
    let table = Table::new().await;
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let client = connect(app.pg(), "").await;
            let mut wrong = Vec::new();
            for transaction in TRANSACTIONS {
                let clean = format!(
                    "DROP TABLE IF EXISTS {0}_made; TRUNCATE {0}; INSERT INTO {0} VALUES (1, 'a')",
                    table.name
                );
                table.direct.batch_execute(&clean).await.unwrap();
                let effects = || app.of_kind("row") + app.of_kind("write");
                let before = effects();
                let statements = transaction
                    .trim_end_matches('!')
                    .replace("T_made", &format!("{}_made", table.name));
                client.batch_execute("BEGIN").await.unwrap();
                for statement in table.sql(&statements).split("; ") {
                    let done = client.simple_query(statement).await;
                    assert!(done.is_ok(), "{statement}: {done:?}");
                }
                let asked = client
                    .simple_query("SELECT pg_current_xact_id_if_assigned()")
                    .await
                    .unwrap();
                let row = asked.iter().find_map(|message| match message {
                    SimpleQueryMessage::Row(row) => Some(row),
                    _ => None,
                });
                let wrote = row.unwrap().get(0).is_some();
                client.batch_execute("COMMIT").await.unwrap();
                client.batch_execute("DEALLOCATE ALL").await.unwrap();
                assert_eq!(wrote, transaction.ends_with('!'), "PostgreSQL: {transaction}");
                if (effects() > before) != wrote {
                    wrong.push(transaction);
                }
            }
            assert!(wrong.is_empty(), "counted otherwise than PostgreSQL has it: {wrong:#?}");
        },
    )
    .await;
}
