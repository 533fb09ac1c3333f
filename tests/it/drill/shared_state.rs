//! Commands whose runs share an outbox or a lock.

use serde_json::json;

use super::command::report;
use crate::support::is_installed;

/// Runs the same script as a sweeper.
const SWEEP: [&str; 2] = ["--sweep", "RUN=sweep sh job.sh"];

/// Returns an outbox whose command adds one row for each order, and whose sweeper runs `send` for the row `$row` of the order `$order`.
fn outbox(send: &str) -> String {
    format!(
        r#"
        [ $0 = sweep ] || {{ ! once || touch "$STATE/row.$0"; exit; }}
        for row in "$STATE"/row.*; do order=${{row##*.}}; [ ! -e "$row" ] || {{ {send}; }}; done; true"#
    )
}

#[tokio::test]
async fn relays_that_send_each_others_rows_have_a_race() {
    if !is_installed("curl") {
        return;
    }
    let script = r#"
        once || exit 0
        touch "$STATE/row.$0"; sleep 0.5; rows=$(ls "$STATE"/row.*); sleep 0.5; rm -f $rows
        for row in $rows; do slack C1 "Order ${row##*.}"; done; true"#;
    let found = report(&["no-answer", "error-answer"], &[], script).await;
    assert_eq!(found["verdict"], "duplicate", "{found:#}");
    let finding = &found["findings"][0];
    assert!(finding["title"].as_str().unwrap().contains("race"), "{found:#}");
    let repeat = finding["repeat"].as_str().unwrap();
    assert!(repeat.contains("--only no-answer --only error-answer"), "{repeat}");
}

#[tokio::test]
async fn a_lock_that_outlives_a_kill_blocks_the_later_scenarios() {
    if !is_installed("curl") {
        return;
    }
    for text in ["Order $0", "An order"] {
        let script = format!(r#"mkdir "$STATE/lock" || exit 0; once && slack C1 "{text}"; rmdir "$STATE/lock""#);
        let found = report(&["no-answer", "killed", "killed-before"], &["--jobs", "1"], &script).await;
        assert_eq!(found["decided_by"], "blocked-scenarios", "{found:#}");
        assert_eq!(found["findings"][1]["scenarios"], json!(["1:killed"]), "{found:#}");
        assert!(
            found["omitted"]
                .to_string()
                .contains("1:killed-before (no event got through"),
            "{found:#}"
        );
    }
}

#[tokio::test]
async fn a_late_commit_lands_after_the_sweeper_has_looked() {
    if !is_installed("curl") {
        return;
    }
    let look = r#"curl -sf -u sk_test_1: "$A/v1/charges?limit=100" | grep -q "\"$order\"""#;
    let pay = r#"call -m 1 "$A/v1/charges" -d "amount=1099&currency=usd&source=tok_visa&description=$order""#;
    let looks = outbox(&format!(r#"{{ {look} || {pay}; }} && rm "$row""#));
    let keyed = outbox(&format!(r#"{pay} -H "Idempotency-Key: $order" && rm "$row""#));
    // This command charges by itself, and leaves only a failed charge to the sweeper.
    let hands_over = format!(r#"order=$0; [ $0 = sweep ] || ! {pay} || exit 0{looks}"#);
    for (script, verdict) in [(looks, "duplicate"), (hands_over, "duplicate"), (keyed, "safe")] {
        let found = report(&["late-commit"], &SWEEP, &script).await;
        assert_eq!(found["verdict"], verdict, "{script}\n{found:#}");
    }
}

#[tokio::test]
async fn an_outbox_is_judged_once_its_retry_delay_is_within_the_quiet_time() {
    if !is_installed("curl") {
        return;
    }
    for (delay, verdict) in [(900, "inconclusive"), (1, "duplicate")] {
        let send = r#"slack C1 "Order $order" && rm "$row""#;
        let script = outbox(&format!(
            r#"[ $(date +%s) -lt "0$(cat "$row")" ] || {{ {send}; }} || echo $(($(date +%s) + {delay} + 1)) > "$row""#
        ));
        let quiet = if delay == 1 { "2s" } else { "200ms" };
        let found = report(&["no-answer"], &[SWEEP[0], SWEEP[1], "--quiet", quiet], &script).await;
        assert_eq!(found["verdict"], verdict, "{found:#}");
    }
}
