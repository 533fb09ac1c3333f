//! The drill's documented limits, each crossed.

use serde_json::{Value, json};

use super::command::{drill, report};
use crate::support::is_installed;

fn faulted_calls(found: &Value) -> Value {
    found["cells"]
        .as_array()
        .unwrap()
        .iter()
        .map(|cell| cell["call"].clone())
        .collect()
}

#[tokio::test]
async fn an_outage_ends_after_five_tries_with_a_stable_key_and_twelve_with_another() {
    if !is_installed("curl") {
        return;
    }
    for (key, lost) in [("$0", 5), ("$$", 12)] {
        let script = format!(r#"until charge -H "Idempotency-Key: {key}"; do echo >> lost; done"#);
        let drilled = drill(&["--only", "1:outage"], &script).await;
        assert_eq!(drilled.file("lost").len(), lost, "{}", drilled.text());
    }
}

#[tokio::test]
async fn more_than_three_like_calls_and_more_than_twenty_that_differ_are_sampled() {
    if !is_installed("curl") {
        return;
    }
    let letters: Vec<_> = ('a'..='u').map(|letter| letter.to_string().repeat(5)).collect();
    let all: Vec<_> = (1..=20).collect();
    for (items, calls) in [
        ("1,2,3".to_owned(), json!([1, 2, 3])),
        ("1,2,3,4".to_owned(), json!([1, 3, 4])),
        (letters[..20].join(","), json!(all)),
        (letters.join(","), json!([1, 11, 21])),
    ] {
        let script = format!(r#"curl -sf -d x "$A/hooks/items?order=$0&item={{{items}}}" > /dev/null"#);
        let found = report(&["never-arrived"], &["--once"], &script).await;
        assert_eq!(faulted_calls(&found), calls, "{items}");
    }
}

#[tokio::test]
async fn a_run_ends_at_its_timeout_and_a_hold_at_its_limit() {
    if !is_installed("curl") {
        return;
    }
    let keyed = r#"charge -H "Idempotency-Key: $0""#;
    let slow = report(&["1:no-answer"], &["--timeout", "1s"], &format!("{keyed}; sleep 60")).await;
    assert!(
        slow["error"].as_str().unwrap().contains("still busy after 1 s"),
        "{slow:#}"
    );
    let patient = report(&["1:hang"], &["--hold-limit", "200ms"], keyed).await;
    assert_eq!(patient["decided_by"], "no-scenario");
    assert!(
        patient["omitted"].to_string().contains("raise --hold-limit"),
        "{patient:#}"
    );
}
