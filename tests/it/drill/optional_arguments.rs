//! Drills of agents whose tool has an optional argument.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ackdrop::mocks::MockSettings;
use serde_json::{Value, json};

use super::{counts, drill, post, workflow};
use crate::support::{App, Call, Conn, with};

/// The paths of the model's APIs.
const CHAT: &str = "/openai/v1/chat/completions";
const ANTHROPIC: &str = "/anthropic/v1/messages";
const GEMINI: &str = "/gemini/v1beta/models/m:generateContent";

/// Returns the arguments with which the model calls a tool that takes `order` and `email`.
async fn arguments(server: SocketAddr, path: &str, prompt: &str, required: &[&str]) -> Value {
    let properties = json!({"order": {"type": "string"}, "email": {"type": "string"}});
    let schema = json!({"type": "object", "properties": properties, "required": required});
    let (tool, place) = match path {
        CHAT => (
            json!({"type": "function", "function": {"name": "send", "parameters": schema}}),
            "/choices/0/message/tool_calls/0/function/arguments",
        ),
        ANTHROPIC => (json!({"name": "send", "input_schema": schema}), "/content/0/input"),
        _ => (
            json!({"functionDeclarations": [{"name": "send", "parameters": schema}]}),
            "/candidates/0/content/parts/0/functionCall/args",
        ),
    };
    let mut body = json!({"model": "m", "tools": [tool]});
    match path {
        GEMINI => body["contents"] = json!([{"role": "user", "parts": [{"text": prompt}]}]),
        _ => body["messages"] = json!([{"role": "user", "content": prompt}]),
    }
    let mut conn = Conn::plain(server).await;
    conn.send(
        &Call::post(path)
            .header("authorization", "Bearer test")
            .json(&body)
            .bytes(),
    )
    .await;
    match conn.try_answer().await.unwrap().json().pointer(place).unwrap() {
        Value::String(text) => serde_json::from_str(text).unwrap(),
        object => object.clone(),
    }
}

/// Drills a redelivery to an agent. Its tool posts to some webhooks without the email, and to others with it. At `!` it calls a path
/// that ackdrop does not know, and fails. Also returns the number of deliveries.
async fn drill_tool(app: &App, required: &'static [&str], hooks: [&'static str; 2], mut more: Value) -> (Value, usize) {
    let (server, deliveries) = (app.http(), Arc::new(AtomicUsize::new(0)));
    let counter = Arc::clone(&deliveries);
    let agent = workflow(move |event| {
        counter.fetch_add(1, Ordering::Relaxed);
        async move {
            let has_email = arguments(server, CHAT, &event, required).await["email"].is_string();
            for hook in hooks[usize::from(has_email)].split_whitespace() {
                if hook == "!" {
                    for _ in 0..2 {
                        let mut conn = Conn::plain(server).await;
                        conn.send(&Call::get("/address-book").bytes()).await;
                        conn.try_answer().await;
                    }
                    return 500;
                }
                post(server, hook, &event).await;
            }
            200
        }
    });
    (more["only"], more["quiet"]) = (json!(["redelivered-later"]), json!("300ms"));
    let drill = drill(app, agent.await, &more).await;
    (drill, deliveries.load(Ordering::Relaxed))
}

#[track_caller]
fn expect(drill: &Value, calls: &Value, assumed: &str, flag: &str) {
    let result = &drill["result"];
    assert_eq!(counts(drill)["redelivered-later"], *calls, "{drill:#}");
    assert_eq!(counts(drill).as_object().unwrap().len(), 1, "{drill:#}");
    assert!(result["assumed"].to_string().contains(assumed), "{drill:#}");
    let repeat = result["findings"][0]["repeat"].to_string();
    assert_eq!(repeat.matches(flag).count(), 1, "{repeat}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_duplicate_behind_an_optional_argument_is_found_and_its_command_repeats_the_choice() {
    with(
        |b| b,
        async |app: &App| {
            let (drill, _) = drill_tool(app, &["order"], ["", "receipts"], json!({})).await;
            let assumed = "fills in the optional arguments of tools, because the run does less without them";
            expect(&drill, &json!([2, 2]), assumed, "--model-arguments all ");
            assert!(
                !drill["result"]["omitted"].to_string().contains("optional"),
                "{drill:#}"
            );

            let more = json!({"model_arguments": "all"});
            let (drill, _) = drill_tool(app, &["order"], ["orders invoices", "receipts"], more).await;
            expect(&drill, &json!([2, 2]), "fills in", "--model-arguments all ");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tool_that_fails_on_an_optional_argument_is_drilled_without_it_and_the_gap_is_named() {
    with(
        |b| b,
        async |app: &App| {
            let (drill, _) = drill_tool(app, &["order"], ["orders", "orders receipts !"], json!({})).await;
            expect(
                &drill,
                &json!([2, 2]),
                "the run fails with them",
                "--model-arguments required ",
            );
            let omitted = drill["result"]["omitted"].to_string();
            for part in ["receipts", "/address-book", "--model-arguments all"] {
                assert!(omitted.contains(part), "{part} is not in {omitted}");
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_tool_with_optional_arguments_costs_more_runs() {
    with(
        |b| b,
        async |app: &App| {
            let (plain, without_trials) = drill_tool(app, &["order", "email"], ["orders"; 2], json!({})).await;
            let (_, with_trials) = drill_tool(app, &["order"], ["orders"; 2], json!({})).await;
            assert_eq!(with_trials, without_trials + 2);
            assert!(!plain.to_string().contains("--model-arguments"), "{plain:#}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outside_a_drill_a_setting_adds_the_optional_arguments() {
    for is_set in [false, true] {
        let mut settings = MockSettings::default();
        *settings.declared.switch_mut("model_optional_arguments") = is_set;
        with(
            |b| b.mocks(settings),
            async |app: &App| {
                for path in [CHAT, ANTHROPIC, GEMINI] {
                    let expected = match is_set {
                        true => json!({"order": "text", "email": "someone@example.com"}),
                        false => json!({"order": "text"}),
                    };
                    assert_eq!(
                        arguments(app.http(), path, "Send it.", &["order"]).await,
                        expected,
                        "{path}"
                    );
                }
            },
        )
        .await;
    }
}
