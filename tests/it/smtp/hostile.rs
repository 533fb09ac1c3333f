//! Mails that nobody writes: each is taken and counted, whatever can be shown of it.

use serde_json::json;

use crate::support::{App, Call, with_defaults};

#[tokio::test(flavor = "multi_thread")]
async fn parts_in_parts_without_end_are_taken_and_counted() {
    with_defaults(async |app: &App| {
        let forwarded = "Content-Type: message/rfc822\r\n\r\n".repeat(19_000);
        let nested = "Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n".repeat(19_000);
        for (mail, left_out) in [(forwarded, false), (nested, true)] {
            assert!(app.post("a@b.test", &mail).await.starts_with("250"));
            let newest = app.mails("").await.remove(0);
            let shown = app
                .admin(Call::get(&format!("/_mail/{}", newest["id"].as_str().unwrap())))
                .await;
            assert_eq!(shown["size"], json!(mail.len()));
            assert_eq!(shown["left_out"].is_string(), left_out, "{}", shown["left_out"]);
        }
        assert_eq!(app.counts("smtp").await.accepted, 2);
    })
    .await;
}
