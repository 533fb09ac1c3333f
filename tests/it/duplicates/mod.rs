//! What `duplicates` counts: the same content in any encoding, and never two different things.

mod email;
mod http;
mod random;

use serde_json::json;

use crate::support::{App, Call};

impl App {
    /// Sends an email to these recipients in one transaction.
    async fn email(&self, recipients: &[impl AsRef<str>], content: &[u8]) {
        let mut mailer = self.mailer().await;
        mailer.expect("MAIL FROM:<shop@shop.test>", "250").await;
        for recipient in recipients {
            mailer.expect(&format!("RCPT TO:<{}>", recipient.as_ref()), "250").await;
        }
        let chunk = format!("BDAT {} LAST\r\n", content.len());
        mailer.conn.send(&[chunk.as_bytes(), content].concat()).await;
        assert!(mailer.reply().await.starts_with("250"));
    }

    fn duplicates(&self) -> u64 {
        self.suite.stats().total.duplicates
    }

    async fn reset(&self) {
        self.admin(Call::post("/_reset").json(&json!({}))).await;
    }

    /// Makes two calls after a reset, and returns whether the second is a duplicate. Both must be accepted.
    async fn is_repeat(&self, relay: Option<&str>, first: &Call, second: &Call) -> bool {
        self.reset().await;
        for call in [first, second] {
            let answer = match relay {
                Some(relay) => self.through(relay, call.clone()).await,
                None => self.call(call.clone()).await,
            };
            assert!(answer.status < 300, "{}: {}", call.path, answer.text());
        }
        assert_eq!(self.suite.stats().total.accepted, 2, "{}", first.path);
        self.duplicates() == 1
    }
}

/// Makes a POST request with a body of this type.
fn post(path: &str, content_type: &str, body: impl Into<Vec<u8>>) -> Call {
    let call = Call::post(path).header("authorization", "Bearer test");
    call.header("content-type", content_type).body(body)
}

/// Joins parts, each a header and its content, into a multipart body.
fn multipart(boundary: &str, parts: &[(impl AsRef<str>, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut body = Vec::new();
    for (header, content) in parts {
        body.extend(format!("--{boundary}\r\n{}\r\n\r\n", header.as_ref()).bytes());
        body.extend(content.as_ref());
        body.extend(b"\r\n");
    }
    body.extend(format!("--{boundary}--\r\n").bytes());
    body
}
