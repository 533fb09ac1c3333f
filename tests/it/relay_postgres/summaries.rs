//! What the summary of a transaction shows of its bound values.

use std::time::{Duration, UNIX_EPOCH};

use super::server::{PLAIN, Table, connect, relay};
use crate::support::{App, Call, with};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn binary_numbers_are_hashed_and_texts_and_times_are_left_out() {
    let table = Table::new().await;
    let columns = table.sql("ALTER TABLE T ADD credits int, ADD seen timestamptz; INSERT INTO T VALUES (1)");
    table.direct.batch_execute(&columns).await.unwrap();
    with(
        |b| b.relay(relay(PLAIN, "")),
        async |app: &App| {
            let mut stream = app.connect().await;
            stream.send(&Call::get("/_events/stream?summary=true").bytes()).await;
            stream.answer_head().await;
            let client = connect(app.pg(), "").await;
            let update = table.sql("UPDATE T SET credits = $1, word = $2, seen = $3 WHERE id = $4");
            for (credits, word, second) in [(7_654_321, "paid", 1), (7_654_322, "done", 2)] {
                let seen = UNIX_EPOCH + Duration::from_secs(second);
                client.execute(&update, &[&credits, &word, &seen, &1]).await.unwrap();
            }
            let literal = table.sql("UPDATE T SET credits = 7654321 WHERE id = 1");
            client.batch_execute(&literal).await.unwrap();

            let events = app.admin(Call::get("/_events?summary=true")).await;
            let numbers = |at: usize| &events["events"][at]["summary"]["changes"][0]["numbers"];
            assert!(numbers(0)["columns"]["credits"].is_string(), "{events}");
            assert_eq!(numbers(0), numbers(2));
            assert_ne!(numbers(0)["columns"], numbers(1)["columns"]);
            assert!(!events.to_string().contains("7654322"));
        },
    )
    .await;
}
