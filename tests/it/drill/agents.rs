//! Drills of agents: a loop that asks the scripted model and runs the tool that it calls.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::Command;

use super::{counts, drill, post, workflow};
use crate::support::{App, Call, Conn, with, within};

const SENT: &str = r#"{"data": {"id": 1}, "error": null}"#;
const TIMED_OUT: &str = "The request timed out.";

/// The API through which an agent asks its model.
#[derive(Clone, Copy, Debug)]
enum Api {
    Chat,
    /// OpenAI's Responses, where the server keeps the conversation.
    Responses,
    Anthropic,
    Gemini,
}

/// What the tool `send` does about a failure.
#[derive(Clone, Copy, Debug)]
enum Tool {
    ReturnsError,
    /// It tells a person through the same service, and returns the error.
    Alerts,
    /// It claims the order first, and does nothing if it is called again.
    Claims,
    /// It tries again by itself, and says how often it tried.
    Retries,
    /// It finds out in another way that its request has arrived.
    LooksUp,
    /// It sends nothing.
    Idle,
}

#[derive(Clone)]
struct Agent {
    server: SocketAddr,
    api: Api,
    tool: Tool,
    claims: Arc<Mutex<BTreeSet<String>>>,
}

/// A conversation with the model, which is offered the tools `find` and `send`.
struct Conversation {
    api: Api,
    messages: Vec<Value>,
    previous_response: Value,
}

impl Conversation {
    fn new(api: Api, text: &str) -> Self {
        let first = match api {
            Api::Gemini => json!({"role": "user", "parts": [{"text": text}]}),
            _ => json!({"role": "user", "content": text}),
        };
        Self {
            api,
            messages: vec![first],
            previous_response: Value::Null,
        }
    }

    fn request(&self) -> Call {
        let schema =
            json!({"type": "object", "properties": {"order_id": {"type": "string"}}, "required": ["order_id"]});
        let tools = ["find", "send"].map(|name| match self.api {
            Api::Chat => json!({"type": "function", "function": {"name": name, "parameters": schema}}),
            Api::Responses => json!({"type": "function", "name": name, "parameters": schema}),
            Api::Anthropic => json!({"name": name, "input_schema": schema}),
            Api::Gemini => json!({"functionDeclarations": [{"name": name, "parameters": schema}]}),
        });
        let (path, conversation) = match self.api {
            Api::Chat => ("/openai/v1/chat/completions", "messages"),
            Api::Responses => ("/openai/v1/responses", "input"),
            Api::Anthropic => ("/anthropic/v1/messages", "messages"),
            Api::Gemini => ("/gemini/v1beta/models/m:generateContent", "contents"),
        };
        let body = json!({"model": "m", "tools": tools, conversation: self.messages, "previous_response_id": self.previous_response});
        Call::post(path).header("authorization", "Bearer test").json(&body)
    }

    /// Returns the tool that the model calls next, with its order. Like an SDK, it repeats a request that gets no response.
    async fn next_call(&mut self, server: SocketAddr) -> Option<(String, String)> {
        let response = loop {
            let mut conn = Conn::plain(server).await;
            conn.send(&self.request().bytes()).await;
            if let Some(response) = conn.try_answer().await {
                break response.json();
            }
        };
        let (call, arguments) = match self.api {
            Api::Chat => {
                let message = &response["choices"][0]["message"];
                self.messages.push(message.clone());
                (&message["tool_calls"][0]["function"], "arguments")
            }
            Api::Responses => {
                (self.messages, self.previous_response) = (Vec::new(), response["id"].clone());
                (&response["output"][0], "arguments")
            }
            Api::Anthropic => {
                self.messages
                    .push(json!({"role": "assistant", "content": response["content"]}));
                (&response["content"][0], "input")
            }
            Api::Gemini => {
                let content = &response["candidates"][0]["content"];
                self.messages.push(content.clone());
                (&content["parts"][0]["functionCall"], "args")
            }
        };
        let arguments = match &call[arguments] {
            Value::String(text) => serde_json::from_str(text).unwrap(),
            object => object.clone(),
        };
        Some((
            call["name"].as_str()?.to_owned(),
            arguments["order_id"].as_str()?.to_owned(),
        ))
    }

    fn add_result(&mut self, result: &str) {
        self.messages.push(match self.api {
            Api::Chat => json!({"role": "tool", "content": result}),
            Api::Responses => json!({"type": "function_call_output", "output": result}),
            Api::Anthropic => json!({"role": "user", "content": [{"type": "tool_result", "content": result}]}),
            Api::Gemini => json!({"role": "user", "parts": [{"functionResponse": {"response": {"result": result}}}]}),
        });
    }
}

impl Agent {
    fn new(app: &App, api: Api, tool: Tool) -> Self {
        let (server, claims) = (app.http(), Arc::default());
        Self {
            server,
            api,
            tool,
            claims,
        }
    }

    /// Serves the agent as a workflow that takes each event once.
    async fn start(self) -> SocketAddr {
        workflow(move |event| {
            let agent = self.clone();
            async move {
                if agent.claim(&event) {
                    agent.run(&event).await;
                }
                200
            }
        })
        .await
    }

    fn claim(&self, name: &str) -> bool {
        self.claims.lock().unwrap().insert(name.to_owned())
    }

    /// Returns the model's calls, each as the tool and its order.
    async fn run(&self, prompt: &str) -> Vec<String> {
        let (mut conversation, mut calls) = (Conversation::new(self.api, prompt), Vec::new());
        while let Some((tool, order)) = conversation.next_call(self.server).await {
            calls.push(format!("{tool} {order}"));
            conversation.add_result(if tool == "send" {
                self.send(&order).await
            } else {
                "found"
            });
        }
        calls
    }

    async fn send(&self, order: &str) -> &'static str {
        let receipt = json!({"order": order}).to_string();
        match self.tool {
            Tool::Idle => SENT,
            Tool::Claims if !self.claim(order) => "A person will look at it.",
            _ if post(self.server, "receipts", &receipt).await => SENT,
            Tool::LooksUp => SENT,
            Tool::Retries if post(self.server, "receipts", &receipt).await => "Sent at the second try.",
            Tool::Alerts => {
                post(self.server, "alerts", &json!({"failed": order}).to_string()).await;
                TIMED_OUT
            }
            _ => TIMED_OUT,
        }
    }
}

/// Drills an agent, by default with lost responses at all its calls side by side.
async fn drill_agent(app: &App, api: Api, tool: Tool, more: Value) -> Value {
    let mut request = json!({"only": ["no-answer"], "quiet": "300ms"});
    request
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    drill(app, Agent::new(app, api, tool).start().await, &request).await
}

/// Returns how often the receipt was sent in each scenario. It is the third call, after two turns of the model.
fn receipts(drill: &Value) -> Vec<u64> {
    let counts = counts(drill);
    let cells = counts.as_object().unwrap().values();
    cells.map(|counts| counts[2].as_u64().unwrap()).collect()
}

async fn open_sessions(app: &App) -> usize {
    let list = app.admin(Call::get("/_model_sessions")).await;
    list["sessions"].as_array().unwrap().len()
}

async fn until_no_session(app: &App) {
    within("the model's session ends", async {
        while open_sessions(app).await > 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_model_calls_a_tool_again_only_in_the_run_whose_tool_met_the_fault() {
    let drill_through = |api| {
        with(
            |b| b,
            async move |app: &App| {
                let drill = drill_agent(app, api, Tool::ReturnsError, json!({})).await;
                assert_eq!(receipts(&drill), [1, 1, 2, 1], "{api:?}: {drill:#}");
                let result = &drill["result"];
                assert!(
                    result["findings"][0]["why"].to_string().contains("the model"),
                    "{drill:#}"
                );
                assert!(
                    result["assumed"].to_string().contains("with the same arguments"),
                    "{drill:#}"
                );
                // Its further turns are no repeats of the first one.
                assert_eq!(counts(&drill)["3:no-answer"][0], 1, "{api:?}: {drill:#}");
                until_no_session(app).await;
            },
        )
    };
    futures_util::future::join_all([Api::Chat, Api::Responses, Api::Anthropic, Api::Gemini].map(drill_through)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tool_that_recovers_or_claims_is_safe_and_an_alert_is_no_recovery() {
    let check = |(tool, scenario, count): (Tool, &'static str, u64)| {
        with(
            |b| b,
            async move |app: &App| {
                let drill = drill_agent(app, Api::Chat, tool, json!({"only": [scenario]})).await;
                assert_eq!(receipts(&drill), [count], "{tool:?}: {drill:#}");
            },
        )
    };
    let cases = [
        (Tool::Claims, "3:no-answer", 1),
        (Tool::Retries, "3:never-arrived", 1),
        (Tool::LooksUp, "3:no-answer", 1),
        (Tool::Alerts, "3:error-answer", 2),
    ];
    futures_util::future::join_all(cases.map(check)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_that_the_tool_makes_is_not_blamed_on_the_model_and_the_flags_are_in_its_command() {
    with(
        |b| b,
        async |app: &App| {
            let more = json!({"only": ["2:no-answer"], "model_tools": ["send"]});
            let drill = drill_agent(app, Api::Chat, Tool::Retries, more).await;
            let counts = counts(&drill)["2:no-answer"].as_array().unwrap().clone();
            assert_eq!((counts.len(), &counts[1]), (3, &json!(2)), "`find` is not called");
            let finding = &drill["result"]["findings"][0];
            assert!(!finding["why"].to_string().contains("model"), "{finding:#}");
            assert!(
                finding["repeat"].to_string().contains("--model-tool send "),
                "{finding:#}"
            );

            let more = json!({"only": ["3:no-answer"], "model_retry": false});
            let drill = drill_agent(app, Api::Chat, Tool::ReturnsError, more).await;
            let result = &drill["result"];
            assert_eq!((receipts(&drill), &result["assumed"]), (vec![1], &json!([])));
            for text in [&result["omitted"], &result["cells"][0]["repeat"]] {
                assert!(text.to_string().contains("--no-model-retry"), "{result:#}");
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_baseline_of_model_calls_alone_or_an_unknown_tool_ends_the_drill_with_advice() {
    with(
        |b| b,
        async |app: &App| {
            for (tool, more, advice) in [
                (Tool::Idle, json!({}), "only called a model"),
                (
                    Tool::ReturnsError,
                    json!({"model_tools": ["mail"]}),
                    r#"offers "find" and "send""#,
                ),
            ] {
                let drill = drill_agent(app, Api::Chat, tool, more).await;
                assert!(
                    drill["error"].as_str().is_some_and(|error| error.contains(advice)),
                    "{drill:#}"
                );
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_prompt_without_the_number_of_its_run_is_retried_too() {
    with(
        |b| b,
        async |app: &App| {
            let agent = Agent::new(app, Api::Chat, Tool::ReturnsError);
            let address = workflow(move |_| {
                let agent = agent.clone();
                async move {
                    agent.run("Send the newest receipt.").await;
                    200
                }
            });
            let request = json!({"only": ["3:no-answer"], "quiet": "300ms", "once": true});
            assert_eq!(receipts(&drill(app, address.await, &request).await), [2]);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_client_meets_the_usual_model_during_a_drill_and_after_its_kill() {
    with(
        |b| b,
        async |app: &App| {
            let address = Agent::new(app, Api::Chat, Tool::ReturnsError).start().await;
            let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
            command.args(["drill", &format!("http://{address}/"), "-d", r#"{"order": "{run}"}"#]);
            command.args(["--url", &format!("http://{}", app.http()), "--model-tool", "send"]);
            command.args(["--only", "2:hang", "--quiet", "300ms", "--hold-limit", "1m"]);
            let mut drill = command.stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
            app.until_held(1).await;

            let other = Agent::new(app, Api::Chat, Tool::ReturnsError);
            let meets_usual_model = async || {
                app.fault(
                    json!({"mode": "drop-after-commit", "provider": "webhook", "json": {"/order": "text"}, "on": 1}),
                )
                .await;
                assert_eq!(other.run("Send a receipt.").await, ["find text", "send text"]);
            };
            meets_usual_model().await;
            assert_eq!(open_sessions(app).await, 1);
            drill.kill().await.unwrap();
            until_no_session(app).await;
            meets_usual_model().await;
            app.admin(Call::new("DELETE", "/_faults")).await;
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outside_a_drill_the_rule_again_follows_the_faults() {
    with(
        |b| b,
        async |app: &App| {
            let rule = Call::new("PUT", "/_objects/openai/rules/again").json(&json!({"again": true}));
            app.admin(rule).await;
            for (tool, mode, calls) in [
                (Tool::ReturnsError, "drop-after-commit", 3),
                (Tool::ReturnsError, "pass", 2),
                (Tool::Retries, "drop-after-commit", 2),
                (Tool::Alerts, "drop-after-commit", 3),
            ] {
                app.fault(json!({"mode": mode, "provider": "webhook", "on": 1})).await;
                let made = Agent::new(app, Api::Chat, tool).run("Send a receipt.").await;
                assert_eq!(made.len(), calls, "{tool:?} under {mode}: {made:?}");
            }
        },
    )
    .await;
}
