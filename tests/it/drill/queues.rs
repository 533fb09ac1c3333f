//! Workflows that are started by a request: behind a queue, signed, or beside another drill.

use std::time::Duration;

use ackdrop::deliver::{SignatureScheme, SigningSecret};
use serde_json::json;
use tokio::process::Command;

use super::{drill, post, workflow};
use crate::mock_server::MockServer;
use crate::support::{App, Call, with};

#[tokio::test(flavor = "multi_thread")]
async fn a_fast_worker_behind_a_slow_response_is_still_a_queue() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                tokio::spawn(async move { post(suite, "paid", &event).await });
                tokio::time::sleep(Duration::from_millis(200)).await;
                200
            });
            let shop = shop.await;
            let only = json!({"only": ["no-answer"], "quiet": "300ms"});
            let found = &drill(app, shop, &only).await["result"];
            assert_eq!(found["verdict"], "inconclusive", "{found:#}");
            assert!(
                found["findings"][0]["fix"].as_str().unwrap().contains("retry delay"),
                "{found:#}"
            );
            let declared =
                json!({"only": ["no-answer"], "quiet": "300ms", "assume": ["not-retried=POST webhook/hooks/paid"]});
            assert_eq!(drill(app, shop, &declared).await["result"]["verdict"], "safe");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_delivery_of_a_signed_event_has_a_valid_signature_and_the_same_id() {
    let receiver = MockServer::start().await;
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
            let verifier = SigningSecret::parse(SignatureScheme::Standard, secret).unwrap();
            let respond = move |request: &wiremock::Request| {
                let header = |name: &str| request.headers.get(name).map_or("", |value| value.to_str().unwrap());
                let signed = verifier.headers(
                    header("webhook-id"),
                    header("webhook-timestamp").parse().unwrap_or(0),
                    &request.body,
                );
                let is_valid = signed.iter().all(|(name, value)| header(name) == value);
                let mut socket = std::net::TcpStream::connect(suite).unwrap();
                std::io::Write::write_all(&mut socket, &Call::charge().key(header("webhook-id")).bytes()).unwrap();
                let is_answered = std::io::Read::read(&mut socket, &mut [0; 1 << 16]).is_ok_and(|read| read > 0);
                wiremock::ResponseTemplate::new(if is_valid && is_answered { 200 } else { 400 })
            };
            wiremock::Mock::given(wiremock::matchers::any())
                .respond_with(respond)
                .mount(&receiver)
                .await;
            let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
            command.args([
                "drill",
                "--url",
                &format!("http://{suite}"),
                &receiver.uri(),
                "-d",
                r#"{"order": "{run}"}"#,
            ]);
            command.args([
                "--quiet",
                "100ms",
                "--only",
                "no-answer",
                "--json",
                "--sign",
                &format!("standard:{secret}"),
            ]);
            let output = command.kill_on_drop(true).output().await.unwrap();
            let text = String::from_utf8_lossy(&output.stdout);
            assert!(
                output.status.success() && text.contains(r#""review":false"#),
                "{output:?}"
            );
            assert!(text.contains("${SIGNING_SECRET:?}") && !text.contains(secret), "{text}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_drills_on_one_server_each_get_their_own_faults() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop =
                workflow(move |event: String| async move { if post(suite, "paid", &event).await { 200 } else { 500 } })
                    .await;
            let drill = async || {
                let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
                command.args([
                    "drill",
                    "--url",
                    &format!("http://{suite}"),
                    &format!("http://{shop}/"),
                    "-d",
                    r#"{"order": "{run}"}"#,
                ]);
                command.args([
                    "--quiet",
                    "300ms",
                    "--only",
                    "no-answer",
                    "--only",
                    "never-arrived",
                    "--json",
                ]);
                let output = command.kill_on_drop(true).output().await.unwrap();
                super::counts(&json!({"result": serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()}))
            };
            let expected = json!({"1:never-arrived": [1], "1:no-answer": [2]});
            assert_eq!(tokio::join!(drill(), drill()), (expected.clone(), expected));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_retries_after_its_alert_is_seen_within_the_quiet_time() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            for (retries, verdict) in [(true, "duplicate"), (false, "safe")] {
                let shop = workflow(move |event: String| async move {
                    tokio::spawn(async move {
                        tokio::time::sleep(Duration::from_millis(50)).await;
                        if !post(suite, "paid", &event).await && post(suite, "alerts", &event).await && retries {
                            tokio::time::sleep(Duration::from_millis(400)).await;
                            post(suite, "paid", &event).await;
                        }
                    });
                    200
                });
                let found = drill(app, shop.await, &json!({"only": ["no-answer"]})).await;
                assert_eq!(found["result"]["verdict"], verdict, "{found:#}");
                let is_assumed = found["result"]["assumed"].to_string().contains("not retried later");
                assert_eq!(is_assumed, !retries, "{found:#}");
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_under_a_fresh_number_is_not_taken_for_another_client() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                let _ = post(suite, "paid", &event).await || post(suite, "paid", r#"{"order":"4711"}"#).await;
                200
            });
            let found = drill(app, shop.await, &json!({"only": ["no-answer"]})).await;
            assert_eq!(found["result"]["verdict"], "duplicate", "{found:#}");
        },
    )
    .await;
}
