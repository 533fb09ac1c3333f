//! A relay may have the name of a built-in mock, and then replaces it.

use ackdrop::Suite;
use ackdrop::ledger::Class;
use serde_json::json;
use wiremock::ResponseTemplate;

use super::support::{spec, upstream};
use crate::support::{App, Call, with, with_defaults};

fn slack_message() -> Call {
    Call::post("/slack/api/chat.postMessage").json(&json!({"channel": "c", "text": "hi"}))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_may_have_the_name_of_any_mock_but_those_of_the_first_release() {
    let server = upstream(ResponseTemplate::new(200)).await;
    let mocks = Suite::builder().start().await.unwrap().stats().providers;
    let mut reserved = Vec::new();
    for name in mocks.keys() {
        let relay = spec(name, &server.uri(), ";class=enforced");
        if Suite::builder().relay(relay.clone()).start().await.is_err() {
            reserved.push(&**name);
            continue;
        }
        let rule = format!("drop-after-commit; provider={name}; operation=post; on=2");
        with(
            |b| b.relay(relay).fault(ackdrop::faults::RuleSource::Flag, "test", rule),
            async |app: &App| {
                assert_eq!(app.through(name, Call::post("/a")).await.status, 200);
                let stats = app.suite.stats();
                assert_eq!(
                    (stats.providers[name].class, stats.total.accepted),
                    (Class::KeyEnforced, 1)
                );
                let listed = app.admin(Call::get("/_providers")).await;
                let listed = listed["providers"].as_array().unwrap().iter();
                assert_eq!(listed.filter(|provider| provider["name"] == **name).count(), 1);
            },
        )
        .await;
    }
    assert_eq!(
        reserved,
        ["deliveries", "orders", "smtp", "stripe", "stripe-webhooks", "webhook"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_counts_of_a_mock_and_of_a_relay_never_mix() {
    let server = upstream(ResponseTemplate::new(200)).await;
    with_defaults(async |app: &App| {
        let start = || Call::post("/_relays").json(&json!(format!("slack=127.0.0.1:0,{}", server.uri())));
        let mut tunnel = app.connect().await;
        tunnel
            .send(b"CONNECT slack.com:443 HTTP/1.1\r\nhost: slack.com\r\n\r\n")
            .await;
        assert_eq!(tunnel.answer_head().await.status, 200);
        let mut tunnel = tunnel.secure(app.suite.ca_pem(), "slack.com").await;

        assert_eq!(app.call(slack_message().in_scope("alice")).await.status, 200);
        let rejected = app.call(start()).await;
        assert!(
            rejected.status == 409 && rejected.text().contains("reset"),
            "{}",
            rejected.text()
        );
        app.admin(Call::post("/_reset")).await;
        assert_eq!(app.call(start()).await.status, 201);

        // The mock is gone by every way to it.
        assert_eq!(app.call(slack_message()).await.status, 404);
        tunnel
            .send(&Call::post("/api/chat.postMessage").form("channel=c&text=hi").bytes())
            .await;
        assert_eq!(tunnel.answer().await.status, 404);
        let mut proxy = app.connect().await;
        proxy
            .send(b"CONNECT slack.com:443 HTTP/1.1\r\nhost: slack.com\r\n\r\n")
            .await;
        assert_eq!(proxy.answer_head().await.status, 403);

        app.through("slack", Call::post("/a")).await;
        assert_eq!(app.counts("slack").await.received, 1);
        assert_eq!((app.effects("request"), app.effects("message")), (1, 0));
    })
    .await;
}
