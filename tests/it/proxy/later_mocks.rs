//! Hosts that got their mock after release d63206b: their former names, and the flags that reached them.

use std::sync::Arc;

use ackdrop::expect::ExpectOptions;
use tokio::net::TcpListener;

use super::{Recorder, allowing, ask, opened};
use crate::support::{App, Call, with};

/// Opens a tunnel to each host, and returns those for which the proxy connected to the upstream, which is a loopback listener.
async fn reached(allowed: &[&str], hosts: &[&str]) -> Vec<String> {
    let upstream = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let recorder = Arc::new(Recorder::to(upstream.local_addr().unwrap()));
    with(
        |builder| allowing(builder.connector(Arc::clone(&recorder) as _), allowed),
        async |app: &App| {
            for host in hosts {
                opened(app.connect().await, &ask(&format!("{host}:80"))).await;
            }
        },
    )
    .await;
    recorder.asked().iter().map(|host| host.replace(":80", "")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_allowed_host_bypasses_its_later_mock_and_no_other_host_does() {
    let allowed = [
        "hooks.slack.com",
        "abc.supabase.co",
        "sqs.us-east-1.amazonaws.com",
        "qdrant",
    ];
    let others = ["slack.com", "def.supabase.co", "sqs.eu-west-1.amazonaws.com"];
    assert_eq!(reached(&allowed, &[&allowed[..], &others[..]].concat()).await, allowed);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wildcard_for_one_service_bypasses_its_later_mock() {
    let allowed = [
        "*.supabase.co",
        "*.microsoft.com",
        "*.pinecone.io",
        "*.queue.amazonaws.com",
    ];
    let hosts = [
        "abc.supabase.co",
        "graph.microsoft.com",
        "a.svc.gcp-starter.pinecone.io",
        "eu-west-1.queue.amazonaws.com",
    ];
    assert_eq!(reached(&allowed, &hosts).await, hosts);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broad_wildcard_bypasses_no_mock() {
    let allowed = [
        "*.com",
        "*.co",
        "*.amazonaws.com",
        "*.us-east-1.amazonaws.com",
        "*.slack.com",
        "*.stripe.com",
    ];
    let hosts = [
        "api.stripe.com",
        "www.slack.com",
        "hooks.slack.com",
        "email.us-east-1.amazonaws.com",
        "sqs.us-east-1.amazonaws.com",
        "graph.facebook.com",
        "abc.supabase.co",
        "s3.us-east-1.amazonaws.com",
    ];
    assert_eq!(reached(&allowed, &hosts).await, ["s3.us-east-1.amazonaws.com"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_users_file_wins_over_a_later_mock_and_no_wildcard_bypasses_it() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("db.toml");
    std::fs::write(&file, "name = 'db'\nhosts = ['abc.supabase.co']").unwrap();
    let recorder = Arc::new(Recorder::default());
    with(
        |builder| {
            allowing(
                builder.connector(Arc::clone(&recorder) as _).provider_file(&file),
                &["*.supabase.co"],
            )
        },
        async |app: &App| {
            app.call(post("http://abc.supabase.co/rest/v1/a", "{}")).await;
            assert_eq!((app.counts("db").await.accepted, app.now("supabase").received), (1, 0));
        },
    )
    .await;
    assert!(recorder.asked().is_empty());
}

fn post(url: &str, body: &str) -> Call {
    Call::new("POST", url)
        .header("content-type", "application/json")
        .body(body)
}

#[tokio::test(flavor = "multi_thread")]
async fn former_names_select_their_own_requests_and_add_to_no_total() {
    with(
        |builder| builder.stand_in(true),
        async |app: &App| {
            let rules = [
                ("provider=abc-supabase-co", 502),
                ("provider=slack; operation=others", 503),
                // A former name and a current one do not combine.
                ("provider=supabase; operation=post", 504),
            ];
            for (names, status) in rules {
                let rule = format!("error-after-commit; {names}; status={status}");
                app.suite.add_fault(&rule).unwrap();
            }
            let message = r#"{"channel": "C1", "user": "U1", "text": "a"}"#;
            for (url, body, status) in [
                ("http://def.supabase.co/rest/v1/a", "{}", 201),
                ("http://abc.supabase.co/rest/v1/a", r#"[{"n": 1}, {"n": 2}]"#, 502),
                ("http://slack.com/api/chat.postMessage", message, 200),
                ("http://hooks.slack.com/services/a", message, 200),
                ("http://slack.com/api/chat.postEphemeral", message, 503),
            ] {
                assert_eq!(app.call(post(url, body)).await.status, status, "{url}");
            }
            let options = ExpectOptions {
                settle: Some(std::time::Duration::ZERO),
                ..ExpectOptions::default()
            };
            let expected = [
                "received == 5",
                "supabase.accepted == 2",
                "abc-supabase-co.accepted == 1",
                "abc-supabase-co.request == 1",
                "slack.message == 3",
                "slack.request == 1",
                "slack.others.accepted == 1",
                "slack.post.received == 0",
                "request == 4",
            ];
            let report = app.suite.expect(&expected, &options).await.unwrap();
            assert!(report.holds, "{report:?}");
            let stats = app.suite.stats();
            assert_eq!((stats.total.received, stats.effects.get("request")), (5, None));

            let report = app
                .suite
                .expect(&["abc-supabase-co.request == 1"], &options)
                .await
                .unwrap();
            let evidence: Vec<_> = report.evidence.unwrap().iter().map(|attempt| attempt.id).collect();
            let listed = app.call(Call::get("/_events?provider=abc-supabase-co")).await.json();
            assert_eq!(listed["events"].as_array().unwrap().len(), 1);
            assert_eq!(evidence, [listed["events"][0]["id"].as_u64().unwrap()]);
        },
    )
    .await;
}
