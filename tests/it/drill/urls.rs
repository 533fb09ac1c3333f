//! Drills of workflows behind a URL, which are not as simple as they look.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ackdrop::Suite;
use serde_json::{Value, json};
use tokio::process::Command;

use super::{BASIC, counts, drill, post, post_in, workflow};
use crate::support::{App, Call, Conn, with, within};

#[tokio::test(flavor = "multi_thread")]
async fn an_event_that_comes_again_after_an_error_does_the_first_part_twice() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                let is_done = post(suite, "paid", &event).await && post(suite, "shipped", &event).await;
                if is_done { 200 } else { 500 }
            });
            let shop = shop.await;
            app.admin(Call::stripe("/v1/customers", "email=a@example.com")).await;
            let found = drill(app, shop, &json!({})).await;
            let expected = json!({
                "1:never-arrived": [1, 1], "1:no-answer": [2, 1], "1:error-answer": [2, 1],
                "2:never-arrived": [2, 1], "2:no-answer": [2, 2], "2:error-answer": [2, 2], "twins": [2, 2],
            });
            assert_eq!(counts(&found), expected, "{found:#}");
            assert_eq!(found["result"]["failed"], 6);
            let once = drill(app, shop, &json!({"once": true, "only": ["1:no-answer"]})).await;
            assert_eq!(counts(&once), json!({"1:no-answer": [1, 0]}), "the rest is missing");
            assert_eq!(app.effects("customer"), 1, "nothing was reset");
            assert_eq!(
                app.admin(Call::get("/_faults")).await["faults"],
                json!([]),
                "no rule is left"
            );
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_from_a_queue_counts_for_the_run_in_which_it_was_caused() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                if !post(suite, "paid", &event).await {
                    // Later than any run waits, because this workflow usually ends with its answer.
                    tokio::spawn(async move {
                        tokio::time::sleep(Duration::from_millis(700)).await;
                        post(suite, "paid", &event).await
                    });
                }
                200
            });
            let found = drill(
                app,
                shop.await,
                &json!({"only": ["1:never-arrived", "1:no-answer", "1:error-answer"]}),
            )
            .await;
            let expected = json!({"1:never-arrived": [1], "1:no-answer": [2], "1:error-answer": [2]});
            assert_eq!(counts(&found), expected, "{found:#}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_that_answers_at_once_is_watched_until_it_is_done() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                tokio::spawn(async move {
                    tokio::time::sleep(Duration::from_millis(300)).await;
                    post(suite, "paid", &event).await && post(suite, "shipped", &event).await
                });
                200
            });
            let found = drill(app, shop.await, &json!({"only": ["1:no-answer", "2:no-answer"]})).await;
            // Nothing shows whether a queue runs it again later.
            assert_eq!(found["result"]["verdict"], "inconclusive");
            assert_eq!(
                counts(&found),
                json!({"1:no-answer": [1, 0], "2:no-answer": [1, 1]}),
                "{found:#}"
            );
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_tested_is_never_green() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let idle = workflow(|_| async { 200 }).await;
            let error = |drill: &Value| {
                drill["error"]
                    .as_str()
                    .unwrap_or_else(|| panic!("{drill:#}"))
                    .to_owned()
            };
            let nothing = error(&drill(app, idle, &json!({})).await);
            assert!(
                nothing.contains("saw nothing") && nothing.contains("HTTPS_PROXY"),
                "{nothing}"
            );
            let lost = workflow(move |event: String| async move {
                let mut conn = Conn::plain(suite).await;
                conn.send(&Call::post("/v9/pay").body(event).bytes()).await;
                conn.answer().await.status
            });
            let lost = error(&drill(app, lost.await, &json!({})).await);
            assert!(lost.contains("/v9/pay"), "{lost}");
            let known = workflow(move |event: String| async move {
                let mut conn = Conn::plain(suite).await;
                let reference = event.chars().filter(char::is_ascii_digit).collect::<String>();
                conn.send(&Call::order(&reference).bytes()).await;
                drop(conn.answer().await);
                200
            });
            let known = error(&drill(app, known.await, &json!({"body": {"order": "17"}})).await);
            assert!(known.contains(r#""order": "{run}""#), "{known}");
            let gone = error(&drill(app, "127.0.0.1:1".parse().unwrap(), &json!({})).await);
            assert!(gone.contains("did not start"), "{gone}");
            let live = error(&drill(app, idle, &json!({"headers": {"authorization": "Bearer sk_live_1"}})).await);
            assert!(live.contains("live key"), "{live}");
            let public = app
                .call(Call::post("/_drills").json(&json!({"url": "http://8.8.8.8/"})))
                .await;
            assert_eq!(public.status, 403, "{}", public.text());
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_drill_leaves_no_process_no_rule_and_says_what_was_not_tried() {
    if !crate::support::is_installed("curl") {
        return;
    }
    let suite = Suite::builder().start().await.unwrap();
    let url = format!("http://{}", suite.addresses().http().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let pids = folder.path().join("pids");
    // The second call takes for ever, but only when the first one got no answer.
    let script =
        r#"echo $$ >> "$PIDS"; curl -s --noproxy '*' "$ACKDROP_URL/hooks/paid" -d "$0" > /dev/null || sleep 600"#;
    let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    command.args([
        "drill",
        "--url",
        &url,
        "--quiet",
        "300ms",
        "--jobs",
        "1",
        "--only",
        "1:no-answer",
        "--only",
        "twins",
        "--",
        "sh",
        "-c",
        script,
        "{run}",
    ]);
    command
        .env("PIDS", &pids)
        .env("XDG_CACHE_HOME", folder.path())
        .kill_on_drop(true);
    let child = command
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut changed = suite.ledger().subscribe();
    let lost = async { while suite.stats().total.withheld == 0 && changed.changed().await.is_ok() {} };
    within("the lost answer", lost).await;
    crate::support::signal(child.id().unwrap(), rustix::process::Signal::INT);
    let output = within("the end of the drill", child.wait_with_output()).await.unwrap();
    let (out, err) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert_eq!(output.status.code(), Some(2), "{out}{err}");
    assert!(out.contains("Not tried: 1:no-answer and twins"), "{out}{err}");
    assert_eq!(suite.stats().faults.armed, 0, "no rule is left");
    for pid in std::fs::read_to_string(&pids).unwrap().lines() {
        let state = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        assert!(state.is_empty() || state.contains(") Z"), "{pid} still runs: {state}");
    }
}

#[tokio::test]
async fn the_demo_finds_the_charge_and_the_mail() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    let folder = tempfile::tempdir().unwrap();
    let (html, junit) = (folder.path().join("drill.html"), folder.path().join("drill.xml"));
    command
        .args(["drill", "--demo", "--json"])
        .args(BASIC.map(|name| format!("--only={name}")))
        .arg("--html")
        .arg(&html)
        .arg("--junit")
        .arg(&junit)
        .kill_on_drop(true);
    let output = tokio::time::timeout(Duration::from_secs(90), command.output())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(result["sentence"], "One order can be charged twice and emailed twice.");
    let expected = json!({
        "1:never-arrived": [1, 1], "1:no-answer": [2, 1], "1:error-answer": [2, 1],
        "2:never-arrived": [1, 1], "2:no-answer": [1, 2], "2:error-answer": [1, 2], "twins": [2, 2],
    });
    assert_eq!(counts(&json!({"result": result})), expected);
    let html = std::fs::read_to_string(html).unwrap();
    assert!(
        html.contains("<em>charged twice</em>") && !html.contains("http://") && !html.contains("<script"),
        "{html}"
    );
    assert_eq!(std::fs::read_to_string(junit).unwrap().matches("<failure").count(), 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn others_on_the_same_suite_neither_take_the_fault_nor_count() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let others = tokio::spawn(async move {
                loop {
                    post(suite, "paid", r#"{"order":"17"}"#).await;
                    post_in("alice", suite, "paid", r#"{"order": ""}"#).await;
                    tokio::time::sleep(Duration::from_millis(200)).await;
                }
            });
            let shop = workflow(move |event: String| async move {
                tokio::time::sleep(Duration::from_millis(100)).await;
                let is_done = post(suite, "paid", &event).await && post(suite, "shipped", &event).await;
                if is_done { 200 } else { 500 }
            });
            let found = drill(app, shop.await, &json!({})).await;
            others.abort();
            let expected = json!({
                "1:never-arrived": [1, 1], "1:no-answer": [2, 1], "1:error-answer": [2, 1],
                "2:never-arrived": [2, 1], "2:no-answer": [2, 2], "2:error-answer": [2, 2], "twins": [2, 2],
            });
            assert_eq!(counts(&found), expected, "{found:#}");
            assert!(found["result"]["others"].as_u64() > Some(2), "{found:#}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_neighbour_that_calls_equally_often_in_each_run_does_not_count() {
    for body in [r#"{"order":"17"}"#, r#"{"heartbeat":true}"#] {
        with(
            |b| b,
            async |app: &App| {
                let (suite, last_event) = (app.http(), Arc::new(Mutex::new(None::<Instant>)));
                let seen = Arc::clone(&last_event);
                // It rests during the runs, in each of which its calls come exactly twice.
                let others = tokio::spawn(async move {
                    loop {
                        let last = *seen.lock().unwrap();
                        if last.is_some_and(|last| last.elapsed() > Duration::from_millis(1400)) {
                            post(suite, "paid", body).await;
                        }
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                });
                let shop = workflow(move |event: String| {
                    *last_event.lock().unwrap() = Some(Instant::now());
                    async move {
                        let is_done = post(suite, "paid", &event).await;
                        post(suite, "paid", body).await;
                        post(suite, "paid", body).await;
                        if is_done { 200 } else { 500 }
                    }
                });
                let found = drill(app, shop.await, &json!({"only": ["1:no-answer"]})).await;
                others.abort();
                assert_eq!(counts(&found), json!({"1:no-answer": [2]}), "{found:#}");
            },
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_that_answers_at_once_is_watched_through_its_retries() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                tokio::spawn(async move {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    for target in ["paid", "shipped"] {
                        while !post(suite, target, &event).await {
                            tokio::time::sleep(Duration::from_millis(500)).await;
                        }
                    }
                });
                200
            });
            let found = drill(app, shop.await, &json!({"quiet": "3s"})).await;
            let expected = json!({
                "1:never-arrived": [1, 1], "1:no-answer": [2, 1], "1:error-answer": [2, 1],
                "2:never-arrived": [1, 1], "2:no-answer": [1, 2], "2:error-answer": [1, 2], "twins": [2, 2],
            });
            assert_eq!(counts(&found), expected, "{found:#}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn drills_at_the_same_moment_never_share_a_number() {
    with(
        |b| b,
        async |app: &App| {
            let numbers =
                (0..20).map(|_| async { app.admin(Call::post("/_drills/runs")).await["run"].as_u64().unwrap() });
            let mut numbers = futures_util::future::join_all(numbers).await;
            numbers.sort_unstable();
            numbers.dedup();
            assert_eq!(numbers.len(), 20);
            assert!(i32::try_from(numbers[19]).is_ok(), "it fits into a column of 32 bits");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_that_comes_later_than_the_quiet_time_is_still_counted() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |event: String| async move {
                tokio::spawn(async move {
                    while !post(suite, "paid", &event).await {
                        tokio::time::sleep(Duration::from_millis(1500)).await;
                    }
                });
                200
            });
            let cells = ["1:never-arrived", "1:no-answer", "1:error-answer"];
            let found = drill(app, shop.await, &json!({"only": cells})).await;
            let expected = json!({"1:never-arrived": [1], "1:no-answer": [2], "1:error-answer": [2]});
            assert_eq!(counts(&found), expected, "{found:#}");
            assert_eq!(
                found["result"]["sentence"],
                "One order can be sent to the webhook \"paid\" twice."
            );
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_events_meet_between_a_check_and_its_note() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let done = Arc::new(std::sync::Mutex::new(std::collections::HashSet::new()));
            let shop = workflow(move |event: String| {
                let done = Arc::clone(&done);
                async move {
                    if !done.lock().unwrap().contains(&event) && post(suite, "paid", &event).await {
                        done.lock().unwrap().insert(event);
                    }
                    200
                }
            });
            let found = drill(app, shop.await, &json!({"only": ["twins"]})).await;
            assert_eq!(counts(&found), json!({"twins": [2]}), "{found:#}");
            assert_eq!(found["result"]["cells"][0]["unsteady"], false);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_repeat_without_a_number_counts_for_the_last_run() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop = workflow(move |_| async move {
                if !post(suite, "paid", "{}").await {
                    tokio::spawn(async move {
                        tokio::time::sleep(Duration::from_secs(2)).await;
                        post(suite, "paid", "{}").await
                    });
                }
                200
            });
            let found = drill(app, shop.await, &json!({"quiet": "3s", "only": ["1:no-answer"]})).await;
            assert_eq!(counts(&found), json!({"1:no-answer": [2]}), "{found:#}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_only_the_first_event_leads_to_is_inconclusive() {
    with(
        |b| b,
        async |app: &App| {
            let (suite, first) = (app.http(), Arc::new(Mutex::new(Some("a welcome"))));
            let shop = workflow(move |event: String| {
                let welcome = first.lock().unwrap().take();
                async move {
                    post(suite, "paid", &event).await;
                    if let Some(text) = welcome {
                        post(suite, "welcome", text).await;
                    }
                    200
                }
            });
            let found = drill(app, shop.await, &json!({"only": ["1:no-answer"]})).await;
            assert_eq!(found["result"]["decided_by"], "first-event-only", "{found:#}");
            let why = found["result"]["findings"][0]["why"].to_string();
            assert!(why.contains("welcome"), "{found:#}");
        },
    )
    .await;
}
