//! The extended scenarios, each on a flawed command and on its safe twin.

use serde_json::Value;

use super::command::{drill, report};
use crate::support::{App, Call, is_installed, with};

/// Drills a script with `$FLAW` set and empty. Only the first must have a duplicate; returns its report.
async fn only_with_flaw(only: &[&str], flags: &[&str], script: &str) -> Value {
    let [flawed, safe] = ["yes", ""].map(|flaw| format!("FLAW={flaw}\n{script}"));
    let (flawed, safe) = tokio::join!(report(only, flags, &flawed), report(only, flags, &safe));
    assert_eq!(flawed["verdict"], "duplicate", "{flawed:#}");
    assert_eq!(safe["verdict"], "safe", "{safe:#}");
    let cells = safe["cells"].as_array().unwrap();
    assert!(cells.iter().any(|cell| cell["tried"] == true), "{safe:#}");
    flawed
}

#[track_caller]
fn assert_finding(report: &Value, scenario: &str, parts: &[&str]) {
    let findings = report["findings"].as_array().unwrap();
    let finding = findings.iter().find(|finding| finding["scenarios"][0] == scenario);
    let text = finding.unwrap_or_else(|| panic!("{report:#}")).to_string();
    assert!(parts.iter().all(|part| text.contains(part)), "{text}");
}

#[tokio::test]
async fn two_events_meet_in_an_outbox_also_with_one_job() {
    let script = r#"
        once && touch "$STATE/row.$0.a" "$STATE/row.$0.b"
        for row in "$STATE"/row.*; do
            [ "$row" != "$STATE/row.*" ] || break
            rm "$row" 2>/dev/null || [ "$FLAW" ] || continue
            slack "C${row##*.}" "Order ${row##*/row.}"
        done"#;
    if is_installed("curl") {
        let found = only_with_flaw(&["two-events"], &["--jobs", "1"], script).await;
        assert_finding(&found, "two-events", &["A race between events"]);
    }
}

#[tokio::test]
async fn the_first_event_comes_again_after_all_others() {
    let script = r#"
        if [ "$FLAW" ]; then [ "$(cat "$STATE/last")" != $0 ]; else once; fi || exit 0
        echo $0 > "$STATE/last"; slack C1 "Order $0""#;
    for flags in [&[][..], &["--redeliver-after", "1h"]]
        .into_iter()
        .filter(|_| is_installed("curl"))
    {
        let found = only_with_flaw(&["redelivered-last"], flags, script).await;
        assert_finding(&found, "redelivered-last", &["arrives again after other events"]);
    }
}

#[tokio::test]
async fn a_failed_read_must_not_be_taken_for_an_empty_result() {
    let script = r#"
        list() { curl -sf "$A/v1/customers?email=ann@example.com" -u sk_test_1:; }
        found=$(list || list) || [ "$FLAW" ] || exit 1
        case $found in *cus_*) ;; *) call "$A/v1/customers" -d email=ann@example.com ;; esac
        charge -H "Idempotency-Key: $0""#;
    if is_installed("curl") {
        let found = only_with_flaw(&["read-fails"], &[], script).await;
        assert_finding(&found, "r1:read-fails", &["gets a 503", "exists already"]);
        assert_eq!(found["calls"].as_array().unwrap().len(), 1, "a read is no call");
    }
}

#[tokio::test]
async fn a_paid_job_must_not_be_marked_as_failed_because_a_read_fails() {
    let script = r#"
        once || exit 0; charge
        call "$A/v1/charges?transfer_group=$0" || [ -z "$FLAW" ] || rmdir "$STATE/$0""#;
    if is_installed("curl") {
        let found = only_with_flaw(&["read-fails"], &[], script).await;
        assert_finding(&found, "r1:read-fails", &["gets a 503"]);
    }
}

/// Only the default drill plans second faults by itself. These flags leave out its slow scenarios.
const QUICK: [&str; 4] = ["--skip=hang", "--skip=lease", "--skip=late-commit", "--skip=twins"];

#[tokio::test]
async fn a_look_up_fails_after_a_lost_response_and_on_a_repeated_delivery() {
    let script = r#"
        found=$(once || curl -sf "$A/v1/charges?limit=100" -u sk_test_1:) || [ "$FLAW" ] || exit 1
        case $found in *$0*) ;; *) charge ;; esac"#;
    if is_installed("curl") {
        let found = only_with_flaw(&[], &QUICK, script).await;
        let parts = [
            "A failed read repeats",
            "3. The job fails",
            "redelivered-later+lookup-fails",
        ];
        assert_finding(&found, "1:no-answer+lookup-fails", &parts);
    }
}

#[tokio::test]
async fn a_call_that_only_a_failure_causes_loses_its_response() {
    let script = r#"
        once || exit 1
        key=; [ "$FLAW" ] || key=$0
        slack C1 "Order $0" || { twice call "$A/v1/coupons" -d "percent_off=5&name=$0" -H "Idempotency-Key: $key"; exit 1; }"#;
    if is_installed("curl") {
        let found = only_with_flaw(&["1:no-answer+recovery-no-answer"], &[], script).await;
        assert_finding(&found, "1:no-answer+recovery-no-answer", &["coupon is lost"]);
    }
}

#[tokio::test]
async fn a_command_is_killed_in_the_pause_before_its_retry() {
    let script = r#"
        [ -s "$STATE/$0" ] || echo $$ > "$STATE/$0"
        key=$(cat "$STATE/$0")
        charge -H "Idempotency-Key: $key" && exit
        [ -z "$FLAW" ] || rm "$STATE/$0"
        sleep 2; echo $key > "$STATE/$0"; charge -H "Idempotency-Key: $key""#;
    if is_installed("curl") {
        let found = only_with_flaw(&["1:no-answer+killed-in-pause"], &[], script).await;
        assert_finding(
            &found,
            "1:no-answer+killed-in-pause",
            &["killed in the pause", "new idempotency key"],
        );
    }
}

#[tokio::test]
async fn each_payment_provider_declines_in_its_own_form() {
    let square =
        r#""$A/square/v2/payments" -d '{"source_id": "c", "idempotency_key": "'$0'", "amount_money": {"amount": 5}}'"#;
    let adyen = r#""$A/adyen/v71/payments" -d '{"amount": {"value": 5}, "merchantAccount": "m", "paymentMethod": {"type": "scheme"}, "reference": "'$0'"}'"#;
    let paypal = r#""$A/paypal/v2/checkout/orders" -H "PayPal-Request-Id: $0" -d '{"intent": "CAPTURE", "payment_source": {"card": {"name": "a"}}, "purchase_units": [{"custom_id": "'$0'"}]}'"#;
    let wallet = paypal.replace(r#""card": {"name""#, r#""paypal": {"vault_id""#);
    let stripe = r#""$A/v1/charges" -d "amount=99&currency=usd&source=tok_visa&description=$0""#;
    let cases = [
        (square, "json", "GENERIC_DECLINE"),
        (adyen, "json", "Refused"),
        (paypal, "json", r#"'"DECLINED"'"#),
        (&wallet, "json", "INSTRUMENT_DECLINED"),
        (stripe, "x-www-form-urlencoded", "card_declined"),
    ];
    for (payment, kind, sign) in cases.into_iter().filter(|_| is_installed("curl")) {
        let script = format!(
            r#"once || exit 0; slack C1 "Order $0"
            curl -s -H 'Authorization: Bearer sk_test_1' -H 'Content-Type: application/{kind}' {payment} | grep -q {sign} || exit 0
            [ -z "$FLAW" ] || rmdir "$STATE/$0""#
        );
        let found = only_with_flaw(&["declined"], &[], &script).await;
        assert_finding(&found, "2:declined", &["is declined"]);
    }
}

#[tokio::test]
async fn one_of_several_recipients_is_rejected() {
    let script = r#"
        mail() {
            printf "Subject: Order $0\n\nThanks\n" | curl -sv "smtp://$SMTP_HOST:$SMTP_PORT" --mail-from s@example.com \
                --mail-rcpt-allowfails $(printf -- '--mail-rcpt %s@example.com ' "$@") -T - 2>&1 | grep -q '^< [45]50' && return 1
            return 0
        }
        once || exit 0
        mail a b || if [ "$FLAW" ]; then mail a b; else mail b; fi"#;
    if is_installed("curl") {
        let found = only_with_flaw(&["recipient-rejected", "recipient-deferred"], &[], script).await;
        assert_finding(
            &found,
            "1:recipient-rejected",
            &["1:recipient-deferred", "only to the recipients"],
        );
    }
}

#[tokio::test]
async fn a_key_expires_if_the_event_comes_again_later_than_its_life() {
    let script = r#"charge -H "Idempotency-Key: $0""#;
    let cases = [("23h", "safe"), ("7d", "duplicate")];
    for (delay, verdict) in cases.into_iter().filter(|_| is_installed("curl")) {
        let scenarios = ["no-answer", "error-500", "redelivered-last"];
        let found = report(&scenarios, &["--redeliver-after", delay], script).await;
        assert_eq!(found["verdict"], verdict, "{found:#}");
        assert_eq!(found["assumed"], serde_json::json!([]));
        if verdict == "duplicate" {
            assert_finding(
                &found,
                "1:no-answer",
                &["key has expired", "7 days later", "--redeliver-after 7d"],
            );
        }
    }
}

/// Bills by invoice, and after a decline makes another.
const INVOICES: &str = r#"
    post() { path=$1; shift; curl -sf "$A/v1/$path" -u sk_test_1: -X POST "$@"; }
    id() { grep -m1 '"id"' | cut -d'"' -f4; }
    once || exit 0
    customer=$(post customers -d "source=tok_visa&description=$0" | id)
    bill() {
        post invoiceitems -d "customer=$customer&amount=900&currency=usd"
        invoice=$(post invoices -d "customer=$customer&pending_invoice_items_behavior=include&auto_advance=true" | id)
        post invoices/$invoice/pay
    }
    bill || { [ "$FLAW" ] || post invoices/$invoice/void; bill; }"#;

#[tokio::test]
async fn an_open_invoice_is_collected_days_later_and_a_voided_one_does_not_count() {
    if is_installed("curl") {
        let found = only_with_flaw(&["declined", "days-pass"], &[], INVOICES).await;
        assert_finding(
            &found,
            "days-pass",
            &["Four days pass", "--only 4:declined --only days-pass"],
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_clock_of_another_server_moves_only_with_a_flag() {
    if !is_installed("curl") {
        return;
    }
    with(
        |builder| builder,
        async |app: &App| {
            let (url, script) = (format!("http://{}", app.http()), r#"charge -H "Idempotency-Key: $0""#);
            let days_ahead = async || {
                let now = app.admin(Call::get("/_clock?scope=default")).await["unix"]
                    .as_i64()
                    .unwrap();
                (now - time::OffsetDateTime::now_utc().unix_timestamp() + 60) / 86_400
            };
            let flags = [&QUICK[..], &["--url", &url, "--quiet", "200ms"]].concat();
            let left_alone = report(&[], &flags, script).await;
            assert!(
                left_alone["omitted"]
                    .to_string()
                    .contains("days-pass (needs --advance-clock"),
                "{left_alone:#}"
            );
            assert_eq!(days_ahead().await, 0);
            report(&["days-pass"], &[&flags[..], &["--advance-clock"]].concat(), script).await;
            assert_eq!(days_ahead().await, 4);
        },
    )
    .await;
}

#[tokio::test]
async fn a_pass_says_in_junit_what_it_did_not_try() {
    if is_installed("curl") {
        let flags = ["--only", "no-answer", "--junit", "drill.xml"];
        let xml = drill(&flags, r#"charge -H "Idempotency-Key: $0""#)
            .await
            .file("drill.xml");
        assert!(
            xml.contains("Assumed: every retry") && xml.contains("Not tried: all other"),
            "{xml}"
        );
    }
}

#[tokio::test]
async fn a_second_event_that_does_less_has_two_possible_causes() {
    if is_installed("curl") {
        let script = r#"charge; mkdir "$STATE/today" 2>/dev/null || exit 0; slack C1 "Voucher $0""#;
        let error = report(&["no-answer"], &[], script).await["error"].to_string();
        assert!(
            error.contains("A missing {run}") && error.contains("too coarse"),
            "{error}"
        );
    }
}
