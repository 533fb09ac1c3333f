//! The verdict on commands whose true behaviour is known.

use serde_json::json;

use super::command::report;
use crate::support::is_installed;

/// Checks the verdict of each script under one scenario.
async fn expect(scenario: &str, cases: &[(&str, &str)]) {
    for (script, verdict) in cases.iter().filter(|_| is_installed("curl")) {
        let found = report(&[scenario], &[], script).await;
        assert_eq!(found["verdict"], *verdict, "{script}\n{found:#}");
    }
}

#[tokio::test]
async fn a_fault_fires_under_the_base_url_of_a_provider() {
    let scripts = [
        r#"twice slack C1 "Order $0""#,
        r#"twice json "$A/resend/emails" '{"from": "a@example.com", "to": "b@example.com", "subject": "Order '$0'", "text": "x"}'"#,
        r#"twice json "$A/telegram/bot1:abc/sendMessage" '{"chat_id": 1, "text": "Order '$0'"}'"#,
        r#"twice json "$A/google/calendar/v3/calendars/primary/events" '{"summary": "Order '$0'", "start": {"date": "2030-01-01"}, "end": {"date": "2030-01-02"}}'"#,
    ];
    expect("1:no-answer", &scripts.map(|script| (script, "duplicate"))).await;
}

#[tokio::test]
async fn a_repeated_model_call_is_a_cost() {
    if !is_installed("curl") {
        return;
    }
    let script = r#"twice json "$A/openai/v1/chat/completions" '{"model": "m", "messages": [{"role": "user", "content": "'$0'"}]}'"#;
    let found = report(&["1:no-answer"], &[], &format!("{script} && charge")).await;
    assert_eq!(
        (&found["verdict"], &found["cells"][0]["counts"]),
        (&json!("safe"), &json!([2, 1])),
        "{found:#}"
    );
    assert_eq!(found["remarks"][0]["label"], "Cost", "{found:#}");
}

#[tokio::test]
async fn a_fresh_uuid_is_a_new_key_whatever_its_letters() {
    if !is_installed("curl") {
        return;
    }
    // The runs without faults get only groups that begin with a digit.
    let script = r#"
        pay() {
            echo >> "$STATE/calls"; n=$(wc -l < "$STATE/calls"); group=1234; [ $n -le 2 ] || group=a234
            key=0f8fad5b-$group-469f-8165-$(printf %012d $n)
            json https://connect.squareup.com/v2/payments '{"source_id": "c", "idempotency_key": "'$key'", "reference_id": "'$0'", "amount_money": {"amount": 5, "currency": "USD"}}'
        }
        twice pay"#;
    let found = report(&["1:no-answer"], &[], script).await;
    assert_eq!(found["cells"][0]["counts"], json!([2]), "{found:#}");
    assert!(
        found["findings"][0]["fix"]
            .as_str()
            .unwrap()
            .contains("the field idempotency_key"),
        "{found:#}"
    );
}

#[tokio::test]
async fn advice_names_the_providers_own_key_and_no_n8n() {
    let resend = r#"twice json https://api.resend.com/emails '{"from": "a@example.com", "to": "b@example.com", "subject": "'$0'", "text": "x"}'"#;
    let paypal = r#"twice json https://api-m.paypal.com/v2/checkout/orders '{"intent": "CAPTURE", "purchase_units": [{"reference_id": "'$0'"}]}'"#;
    let keyed_hook = r#"twice json "$A/hooks/paid" '{"order": "'$0'"}' -H "webhook-id: paid-$0""#;
    let cases = [
        (resend, "the Idempotency-Key header"),
        (paypal, "the Paypal-Request-Id header"),
        (keyed_hook, "Let the receiver skip"),
    ];
    for (script, wanted) in cases.into_iter().filter(|_| is_installed("curl")) {
        let found = report(&["1:no-answer"], &[], script).await;
        let fix = found["findings"][0]["fix"]
            .as_str()
            .unwrap_or_else(|| panic!("{found:#}"));
        assert!(
            fix.contains(wanted) && !fix.contains("n8n") && !fix.contains("webhook-id"),
            "{fix}"
        );
    }
}

#[tokio::test]
async fn an_update_that_is_repeated_leaves_one_state() {
    let sheet = r#"twice json "$A/google/v4/spreadsheets/s$0/values/A2:B2?valueInputOption=RAW" '{"values": [["'$0'", "paid"]]}' -X PUT"#;
    let read = r#"
        id=$(curl -sf "$A/google/gmail/v1/users/me/messages" -H 'Authorization: Bearer x' | tr -d ' \n' | sed 's/.*"id":"\([^"]*\)".*/\1/')
        twice json "$A/google/gmail/v1/users/me/messages/$id/modify" '{"removeLabelIds": ["UNREAD"]}'"#;
    let seed = r#"json "$A/_objects/google/messages/m1" '{"from": "a@example.com", "subject": "Hello"}' -X PUT"#;
    let cases = [
        (sheet, "safe"),
        (&format!("{seed}{read}"), "safe"),
        (
            r#"twice json http://api.shop.example/things/$0 '{"a": 1}' -X PUT"#,
            "safe",
        ),
        (
            r#"put() { json http://api.shop.example/things/$(od -An -N8 -tx8 /dev/urandom | tr -d ' ') '{"a": '$0'}' -X PUT; }; twice put"#,
            "duplicate",
        ),
    ];
    expect("1:no-answer", &cases).await;
}

#[tokio::test]
async fn an_alert_goes_to_somebody_whom_the_failed_call_did_not_address() {
    let paid = r#"once || exit 0; slack orders "Order $0 is paid" ||"#;
    let [other, same, silent] = [
        r#"slack ops "Look at $0""#,
        r#"slack orders "Payment for $0 received""#,
        "true",
    ]
    .map(|rest| format!("{paid} {rest}"));
    expect("1:no-answer", &[(&other, "safe"), (&same, "inconclusive")]).await;
    expect(
        "1:never-arrived",
        &[(&other, "safe"), (&silent, "lost"), (&format!("{paid} exit 1"), "lost")],
    )
    .await;
    let shared_channel = r#"if charge -H "Idempotency-Key: $0"; then once && slack ops "Order $0 is paid"; exit 0; fi; slack ops "Order $0 is stuck"; exit 1"#;
    expect("1:no-answer", &[(shared_channel, "safe")]).await;
}

#[tokio::test]
async fn only_a_declaration_settles_a_key_at_an_unknown_host() {
    if !is_installed("curl") {
        return;
    }
    let script = r#"twice json http://api.shop.example/orders/$0/pay '{"a": 1}' -H "Idempotency-Key: $0""#;
    let found = report(&["1:no-answer"], &[], script).await;
    assert_eq!(found["verdict"], "inconclusive");
    assert_eq!(
        found["findings"][0]["assume"],
        "--assume 'key-enforced=POST api.shop.example/orders/*/pay'"
    );
    let declared = ["--assume", "key-enforced=POST api.shop.example/orders/*/pay"];
    assert_eq!(report(&["1:no-answer"], &declared, script).await["verdict"], "safe");
    let keyless = r#"json http://api.shop.example/orders '{"try": "first", "id": '$0'}' || json http://api.shop.example/orders '{"retry": '$0'}'"#;
    assert_eq!(
        report(&["1:no-answer"], &declared, keyless).await["verdict"],
        "duplicate"
    );
    let repeatable = ["--assume", "repeatable=api.shop.example/orders"];
    assert_eq!(report(&["1:no-answer"], &repeatable, keyless).await["verdict"], "safe");
}

#[tokio::test]
async fn each_scenario_finds_what_the_others_miss() {
    if !is_installed("curl") {
        return;
    }
    let status = r#"status() { curl -s -o /dev/null -w '%{http_code}' "$A/hooks/paid" -d "order=$0"; }"#;
    let listed = r#"listed() { curl -sf "$A/v1/charges?limit=100" -u sk_test_1: | grep -q $0; }"#;
    let found = r#"found() { curl -sfG "$A/v1/charges/search" --data-urlencode "query=metadata['o']:'$0'" -u sk_test_1: | grep -q '"ch_'; }"#;
    let cases = [
        (
            "1:error-503",
            format!("{status}; once || exit 0; [ $(status) != 503 ] || status"),
        ),
        (
            "1:outage",
            r#"once || exit 0; twice charge -H "Idempotency-Key: a$$" || charge -H "Idempotency-Key: b$$""#.to_owned(),
        ),
        (
            "1:hang",
            "once || exit 0; charge -m 1; [ $? != 28 ] || charge".to_owned(),
        ),
        ("1:late-commit", format!("{listed}; listed || charge -m 1")),
        (
            "1:search-lag",
            format!(r#"{found}; found || charge -d "metadata[o]=$0""#),
        ),
        ("1:killed", r#"[ -e "$STATE/$0" ] || { charge; once; }"#.to_owned()),
        (
            "1:lease",
            r#"once || [ -e "$STATE/$0/done" ] || { sleep 0.5; [ ! -e "$STATE/$0/done" ]; } || exit 0
            [ -e "$STATE/$0/done" ] || { charge; touch "$STATE/$0/done"; }"#
                .to_owned(),
        ),
        (
            "redelivered-later",
            r#"once || exit 0; charge; rmdir "$STATE/$0""#.to_owned(),
        ),
    ];
    let checks = cases.iter().map(async |(scenario, script)| {
        let found = report(&["1:no-answer", scenario], &[], script).await;
        let verdicts: Vec<_> = found["cells"]
            .as_array()
            .unwrap()
            .iter()
            .map(|cell| &cell["verdict"])
            .collect();
        assert_eq!(verdicts, ["safe", "duplicate"], "{scenario}: {found:#}");
    });
    futures_util::future::join_all(checks).await;
}

#[tokio::test]
async fn equal_effects_without_a_fault_need_stable_keys_of_their_own() {
    let cases = [
        ("charge; charge", "duplicate"),
        (
            r#"charge -H "Idempotency-Key: a$$"; charge -H "Idempotency-Key: b$$""#,
            "duplicate",
        ),
        (
            r#"charge -H "Idempotency-Key: a$0"; charge -H "Idempotency-Key: b$0""#,
            "safe",
        ),
    ];
    expect("baseline", &cases).await;
}

#[tokio::test]
async fn a_retry_by_a_detached_child_is_waited_for() {
    expect(
        "1:no-answer",
        &[(
            "once || exit 0; charge || (sleep 1; charge) > /dev/null 2>&1 &",
            "duplicate",
        )],
    )
    .await;
}

#[tokio::test]
async fn runs_that_share_state_are_judged_alone() {
    if !is_installed("curl") {
        return;
    }
    let script =
        r#"mkdir "$STATE/lock" || exit 0; sleep 0.3; twice charge -H "Idempotency-Key: $0"; rmdir "$STATE/lock""#;
    let found = report(&["no-answer", "error-answer", "error-500"], &[], script).await;
    assert_eq!(found["verdict"], "safe", "{found:#}");
    assert!(found["remarks"].to_string().contains("share state"), "{found:#}");
}

#[tokio::test]
async fn once_and_skip_leave_scenarios_out_and_say_so() {
    if !is_installed("curl") {
        return;
    }
    let found = report(&[], &["--once", "--skip", "twins", "--hold-limit", "100ms"], "charge").await;
    assert_eq!(found["verdict"], "safe", "{found:#}");
    let omitted = found["omitted"].to_string();
    for name in ["twins (left out by --skip)", "killed", "redelivered-later", "lease"] {
        assert!(omitted.contains(name), "{omitted}");
    }
}

#[tokio::test]
async fn other_words_are_a_retry_or_an_alert_by_their_content_and_their_place_in_the_run() {
    let row = r#"row() { json "$A/google/v4/spreadsheets/s$0/values/A1:append?valueInputOption=RAW" '{"values": [["'$0'", "'"$1"'"]]}'; }"#;
    let keyed = r#"charge -H "Idempotency-Key: $0""#;
    let retried_row = format!("{row}; row paid || row 'paid after an error'");
    let respelled = r#"slack '#orders' "Order $0" || slack orders "Order $0""#;
    let other_number = r#"sms() { json http://sms.example/send '{"to": "'$1'", "text": "Order '$0'"}'; }; sms 555-0100 || sms +15550100"#;
    expect(
        "1:no-answer",
        &[
            (&retried_row, "duplicate"),
            (respelled, "duplicate"),
            (other_number, "duplicate"),
        ],
    )
    .await;
    let logged = format!("{row}; row received; {keyed} || row 'payment timed out'");
    let extended = format!(r#"slack ops "Order $0"; {keyed} || slack ops "Order $0 needs attention""#);
    expect("2:no-answer", &[(&logged, "safe"), (&extended, "safe")]).await;
    let swallowed =
        format!(r#"id=$({keyed} && echo made); slack ops "Order $0 is paid, and its charge is ${{id:-None}}""#);
    expect("1:never-arrived", &[(&swallowed, "lost")]).await;
}

#[tokio::test]
async fn what_only_a_failure_causes_must_not_repeat_either() {
    let keyed = r#"charge -H "Idempotency-Key: $0""#;
    let credit = r#"json http://bank.example/credits '{"order": '$0'}'"#;
    let twice = format!("{keyed} || {{ {credit}; {credit}; }}");
    let second_host = r#"ship() { json http://$1.ship.example/shipments '{"order": '$0'}'; }; ship eu || ship us"#;
    let balance =
        r#"n=0; add() { n=$((n + 500)); json http://bank.example/accounts/$0 '{"balance": '$n'}' -X PUT; }; twice add"#;
    expect(
        "1:no-answer",
        &[
            (&twice, "duplicate"),
            (second_host, "inconclusive"),
            (balance, "inconclusive"),
        ],
    )
    .await;
}

#[tokio::test]
async fn a_payment_through_a_second_provider_takes_the_failed_ones_place() {
    let script = r#"
        stripe() { call "$A/v1/charges" -d "amount=$1&currency=usd&source=tok_visa&description=$0" -H "Idempotency-Key: $0-$1"; }
        stripe 500
        json "$A/square/v2/payments" '{"source_id": "c", "idempotency_key": "'$0'", "amount_money": {"amount": 700}}' || stripe 700"#;
    expect("2:rate-limited", &[(script, "safe")]).await;
    expect("2:no-answer", &[(script, "duplicate")]).await;
}

#[tokio::test]
async fn a_repeat_that_comes_after_its_command_has_ended_is_counted() {
    if !is_installed("curl") || !is_installed("setsid") {
        return;
    }
    let outbox = r#"
        for left in "$STATE"/outbox.*; do [ ! -e "$left" ] || { slack C1 "Order ${left##*.}" && rm "$left"; }; done
        slack C1 "Order $0" || touch "$STATE/outbox.$0""#;
    let detached = r#"
        call "$A/hooks/paid" -d "order=$0" ||
            { setsid env -i sh -c 'sleep 1; curl -s "$1/hooks/paid" -d "order=$2"' sh "$A" "$0" >/dev/null 2>&1 & }"#;
    for script in [outbox, detached] {
        let found = report(&["1:no-answer"], &[], script).await;
        assert_eq!(found["verdict"], "duplicate", "{script}: {found:#}");
    }
}
