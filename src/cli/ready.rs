//! `ackdrop ready`: check whether the suite takes requests, for health checks and for scripts that have just started it.

use std::time::Duration;

use http::{Method, StatusCode};
use tokio::time::{Instant, sleep};

use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::client::SuiteClient;
use crate::config::duration;

/// The time between two checks while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The arguments of `ackdrop ready`.
#[derive(Debug, clap::Args)]
pub struct Ready {
    /// How long to wait until the server is ready
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = duration)]
    timeout: Duration,
    #[command(flatten)]
    target: SuiteTarget,
}

impl Ready {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let end = Instant::now() + self.timeout;
        let answer = async {
            loop {
                let state = ask(&client).await;
                if state.is_ok() || Instant::now() >= end {
                    return state;
                }
                sleep(POLL_INTERVAL).await;
            }
        };
        let state = console.waiting(answer, "until the server is ready").await;
        show(&client, state, console)
    }
}

async fn ask(client: &SuiteClient) -> Result<(), String> {
    match client.ask(Method::GET, "/_ready", None).await {
        Ok(reply) if reply.status == StatusCode::OK => Ok(()),
        Ok(reply) => Err(client.refusal(&reply).to_string()),
        Err(failure) => Err(failure.to_string()),
    }
}

fn show(
    client: &SuiteClient,
    state: Result<(), String>,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let (answer, why) = match state {
        Ok(()) => (CommandOutcome::Success, None),
        Err(why) => (CommandOutcome::Failure, Some(why)),
    };
    if client.json {
        let ready = answer == CommandOutcome::Success;
        writeln!(console.out, "{}", serde_json::json!({"ready": ready, "reason": why}))?;
    } else {
        let text = why.map_or_else(|| "ready".to_owned(), |why| format!("not ready: {why}"));
        writeln!(console.out, "{text}")?;
    }
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::CommandOutcome;
    use crate::cli::testing::Stub;

    #[tokio::test]
    async fn ready_is_yes_or_no() {
        let (ended, text) = Stub::answering(200, json!({})).await.run(&["ready"]).await;
        assert_eq!((ended.unwrap(), text.as_str()), (CommandOutcome::Success, "ready\n"));
        let starting = json!({"error": {"message": "starting"}});
        let (ended, text) = Stub::answering(503, starting).await.run(&["ready"]).await;
        assert_eq!(
            (ended.unwrap(), text.as_str()),
            (CommandOutcome::Failure, "not ready: starting\n")
        );
    }

    #[tokio::test]
    async fn nobody_there_is_a_no_as_well() {
        let free = std::net::TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        let stub = Stub::answering(200, json!({})).await;
        let (ended, text) = stub.run(&["ready", "--url", &format!("http://{free}"), "--json"]).await;
        assert_eq!(ended.unwrap(), CommandOutcome::Failure);
        assert!(text.starts_with(r#"{"ready":false,"reason":"cannot reach "#), "{text}");
    }

    #[tokio::test]
    async fn with_a_timeout_it_is_asked_until_it_is_ready() {
        let stub = Stub::answering_each(vec![(503, String::new()), (503, String::new()), (200, String::new())]).await;
        assert_eq!(
            stub.run(&["ready", "--timeout", "1m"]).await.0.unwrap(),
            CommandOutcome::Success
        );
        assert_eq!(stub.seen().len(), 3);
    }
}
