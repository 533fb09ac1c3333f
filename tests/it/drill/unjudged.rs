//! Work that a drill sees before or beside its scenarios: in a baseline that fails or only reads, and in another scope.

use serde_json::json;

use super::command::{drill, report};
use super::{post, workflow};
use crate::support::{App, is_installed, with};

/// Sends an email without a login, which therefore lands in the scope `default`.
const EMAIL: &str = r#"email() { printf 'Subject: %s\n\nThanks.\n' "$1" | curl -s "smtp://$SMTP_HOST:$SMTP_PORT" --noproxy '*' --mail-from a@example.com --mail-rcpt b@example.com -T -; }
"#;

#[tokio::test]
async fn a_baseline_that_acts_and_then_fails_is_delivered_again() {
    if !is_installed("curl") {
        return;
    }
    let found = report(&[], &[], r#"slack C1 "Order $0"; exit 1"#).await;
    assert_eq!(found["verdict"], "duplicate", "{found:#}");
    assert_eq!(found["cells"][0]["counts"], json!([2]), "{found:#}");

    let guarded = report(&[], &[], r#"once && slack C1 "Order $0"; exit 1"#).await;
    let error = guarded["error"].as_str().unwrap();
    assert!(error.contains("the Slack message took effect"), "{error}");
    let never_again = report(&[], &["--once"], r#"slack C1 "Order $0"; exit 1"#).await;
    assert_eq!(never_again["verdict"], "inconclusive", "{never_again:#}");
    // The mock's gap may be the only reason for this failure.
    let misled = report(&[], &[], r#"slack C1 "Order $0"; call "$A/no/such/path""#).await;
    assert_eq!(misled["verdict"], "inconclusive", "{misled:#}");
}

#[tokio::test]
async fn a_job_that_only_reads_is_told_what_was_seen() {
    if !is_installed("curl") {
        return;
    }
    let found = report(&[], &[], r#"call "$A/v1/customers""#).await;
    let error = found["error"].as_str().unwrap();
    assert!(
        error.contains("GET stripe/v1/customers") && error.contains("database"),
        "{error}"
    );
    assert!(!error.contains("HTTPS_PROXY"), "{error}");
}

#[tokio::test]
async fn a_second_unpaid_checkout_session_is_a_warning() {
    if !is_installed("curl") {
        return;
    }
    let item = "line_items[0][quantity]=1&line_items[0][price_data][currency]=usd&line_items[0][price_data][unit_amount]=900&line_items[0][price_data][product_data][name]=Mug";
    let script = format!(
        r#"call "$A/v1/checkout/sessions" -d "mode=payment&success_url=https://example.com&client_reference_id=$0&{item}""#
    );
    let found = report(&["no-answer"], &[], &script).await;
    assert_eq!(found["verdict"], "safe", "{found:#}");
    assert_eq!(found["warnings"][0]["scenarios"], json!(["1:no-answer"]), "{found:#}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_email_outside_the_scope_is_inconclusive_with_or_without_the_runs_number() {
    if !is_installed("curl") {
        return;
    }
    let script = |subject: &str| format!(r#"{EMAIL}charge -H "Idempotency-Key: $0" && email "{subject}""#);
    let own = report(&["no-answer"], &["--scope", "ci"], &script("Receipt")).await;
    assert_eq!(own["decided_by"], "outside-scope", "{own:#}");
    with(
        |b| b,
        async |app: &App| {
            let url = format!("http://{}", app.http());
            let flags = ["--scope", "ci", "--url", &url, "--quiet", "300ms"];
            for subject in ["Receipt $0", "Receipt"] {
                let shared = report(&["no-answer"], &flags, &script(subject)).await;
                assert_eq!(shared["decided_by"], "outside-scope", "{subject}: {shared:#}");
            }
            let in_recovery = format!(r#"{EMAIL}charge -H "Idempotency-Key: $0" || {{ email Sorry; email Sorry; }}"#);
            let rare = report(&["no-answer", "redelivered-later", "twins"], &flags, &in_recovery).await;
            assert_eq!(rare["decided_by"], "outside-scope", "{rare:#}");
            let only_email = drill(&flags, &format!("{EMAIL}email Receipt-$0")).await.output;
            let error = String::from_utf8_lossy(&only_email.stderr);
            assert!(error.contains("Outside the drill's scope"), "{error}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_rejects_an_unsigned_event_gets_a_hint_unless_it_has_acted() {
    with(
        |b| b,
        async |app: &App| {
            let rejects = workflow(async |_| 400).await;
            let found = super::drill(app, rejects, &json!({"quiet": "100ms"})).await;
            assert!(found["error"].as_str().unwrap().contains("--sign"), "{found:#}");
            let suite = app.http();
            let acts = workflow(move |event: String| async move {
                post(suite, "paid", &event).await;
                400
            });
            let found = super::drill(app, acts.await, &json!({"quiet": "100ms"})).await;
            assert_eq!(found["result"]["verdict"], "duplicate", "{found:#}");
        },
    )
    .await;
}
