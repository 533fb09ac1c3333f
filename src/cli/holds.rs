//! `ackdrop holds`: list, await and release held attempts.

use std::time::Duration;

use clap::{Subcommand, ValueEnum};
use http::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::faults::segment;
use super::table::{aligned, printable};
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::client::SuiteClient;
use crate::config::duration;

/// The time between two calls while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The arguments of `ackdrop holds`; without a subcommand it lists the held attempts.
#[derive(Debug, clap::Args)]
pub struct Holds {
    #[command(subcommand)]
    action: Option<HoldsCommand>,
    #[command(flatten)]
    target: SuiteTarget,
}

#[derive(Debug, Subcommand)]
enum HoldsCommand {
    /// List the held attempts
    List,
    /// Release one held attempt, or all
    Release {
        /// The hold's id, as the list shows it
        #[arg(required_unless_present = "all", conflicts_with = "all")]
        id: Option<String>,
        /// Release all at the same moment
        #[arg(long)]
        all: bool,
        /// What the client gets
        #[arg(long, value_name = "WHAT", default_value = "answer")]
        then: ReleaseChoice,
        /// How `--then drop` ends the connection: close, reset, hang or truncate
        #[arg(long, value_name = "HOW")]
        how: Option<String>,
        /// How many bytes of the response are sent with `--how truncate`
        #[arg(long, value_name = "COUNT")]
        bytes: Option<u64>,
    },
    /// Wait until attempts are held, and list them: exit code 0, or 1 if the time runs out
    Wait {
        /// How many attempts must be held at once
        #[arg(long, value_name = "COUNT", default_value = "1", value_parser = clap::value_parser!(u64).range(1..))]
        count: u64,
        /// How long to wait
        #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
        timeout: Duration,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ReleaseChoice {
    /// The response
    Answer,
    /// Nothing: the connection ends
    Drop,
}

impl Holds {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        match self.action.unwrap_or(HoldsCommand::List) {
            HoldsCommand::List => {
                let (body, answer) = client.json(Method::GET, "/_holds", None).await?;
                show(&client, &body, &answer, console)
            }
            HoldsCommand::Release {
                id,
                all: _,
                then,
                how,
                bytes,
            } => {
                let body = released(then, how.as_deref(), bytes)?;
                release(&client, id.as_deref(), &body, console).await
            }
            HoldsCommand::Wait { count, timeout } => wait(&client, count, timeout, console).await,
        }
    }
}

async fn release(
    client: &SuiteClient,
    id: Option<&str>,
    body: &Value,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let path = match id {
        Some(id) => format!("/_holds/{}/release", segment(id)),
        None => "/_holds/release".to_owned(),
    };
    let answer = client.call(Method::POST, &path, Some(body)).await?;
    if client.json {
        console.out.write_all(&answer)?;
        writeln!(console.out)?;
    } else if let Some(id) = id {
        writeln!(console.out, "released {id}")?;
    } else {
        let value: Value = serde_json::from_slice(&answer)
            .map_err(|error| client.not_a_suite(format!("the response is not JSON ({error})")))?;
        let released = value["released"].as_array().map_or(0, Vec::len);
        writeln!(console.out, "released {released}")?;
    }
    Ok(CommandOutcome::Success)
}

/// Returns the body of a release request.
fn released(then: ReleaseChoice, how: Option<&str>, bytes: Option<u64>) -> Result<Value, CommandError> {
    let mut body = json!({"then": if then == ReleaseChoice::Drop { "drop" } else { "answer" }});
    if then == ReleaseChoice::Answer && (how.is_some() || bytes.is_some()) {
        return Err(CommandError::Usage(
            "--how and --bytes say how to drop: give --then drop with them".to_owned(),
        ));
    }
    if let Some(how) = how {
        body["how"] = how.into();
    }
    if let Some(bytes) = bytes {
        body["bytes"] = bytes.into();
    }
    Ok(body)
}

async fn wait(
    client: &SuiteClient,
    count: u64,
    timeout: Duration,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let end = Instant::now() + timeout;
    let poll = async {
        loop {
            let (body, answer) = client.json(Method::GET, "/_holds", None).await?;
            let enough = holds(client, &answer)?.len() as u64 >= count;
            if enough || Instant::now() >= end {
                return Ok::<_, CommandError>((body, answer, enough));
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    let (body, answer, enough) = console.waiting(poll, "for held attempts").await?;
    let shown = show(client, &body, &answer, console)?;
    Ok(if enough { shown } else { CommandOutcome::Failure })
}

fn holds<'a>(client: &SuiteClient, answer: &'a Value) -> Result<&'a Vec<Value>, CommandError> {
    let holds = answer.get("holds").and_then(Value::as_array);
    holds.ok_or_else(|| client.not_a_suite("no `holds` in it".to_owned()).into())
}

fn show(
    client: &SuiteClient,
    body: &[u8],
    answer: &Value,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let holds = holds(client, answer)?;
    if client.json {
        console.out.write_all(body)?;
        writeln!(console.out)?;
    } else if holds.is_empty() {
        writeln!(console.out, "Nothing is held.")?;
    } else {
        console.out.write_all(table(holds).as_bytes())?;
    }
    Ok(CommandOutcome::Success)
}

/// Returns one row per hold; there is a column for barriers only if there is a barrier.
fn table(holds: &[Value]) -> String {
    let mut columns = vec!["id", "scope", "provider", "operation", "key", "point", "since"];
    if holds.iter().any(|hold| hold["barrier"].is_object()) {
        columns.push("barrier");
    }
    let cell = |hold: &Value, column: &str| match &hold[column] {
        Value::Object(barrier) => format!("{} of {}", printable(&barrier["gathered"]), printable(&barrier["of"])),
        value => printable(value),
    };
    let rows = holds
        .iter()
        .map(|hold| columns.iter().map(|column| cell(hold, column)).collect());
    let head = columns.iter().map(|column| (*column).to_owned()).collect();
    let rows: Vec<Vec<String>> = [head].into_iter().chain(rows).collect();
    let left: Vec<usize> = (0..columns.len()).collect();
    aligned(&rows, &left)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{CommandError, CommandOutcome};
    use crate::cli::testing::Stub;

    fn held() -> Value {
        json!({"holds": [{"id": "h1", "scope": "default", "provider": "stripe", "operation": "charges.create", "key": "order-17", "point": "after", "since": "2026-01-01T00:00:00Z"}]})
    }

    #[tokio::test]
    async fn the_list_names_what_is_held() {
        let (_, text) = Stub::answering(200, held()).await.run(&["holds"]).await;
        insta::assert_snapshot!(text, @r"
    id  scope    provider  operation       key       point  since
    h1  default  stripe    charges.create  order-17  after  2026-01-01T00:00:00Z
    ");
        let (_, text) = Stub::answering(200, json!({"holds": []}))
            .await
            .run(&["holds", "list"])
            .await;
        assert_eq!(text, "Nothing is held.\n");
    }

    #[tokio::test]
    async fn a_release_says_what_the_client_gets() {
        let stub = Stub::answering(200, json!({})).await;
        assert_eq!(stub.run(&["holds", "release", "h1"]).await.1, "released h1\n");
        stub.run(&["holds", "release", "h1", "--then", "drop", "--how", "reset"])
            .await
            .0
            .unwrap();
        for wrong in [&["holds", "release"][..], &["holds", "release", "h1", "--all"]] {
            let line = [&["ackdrop"], wrong].concat();
            assert!(
                <crate::cli::Cli as clap::Parser>::try_parse_from(line).is_err(),
                "{wrong:?}"
            );
        }
        let wrong = stub.run(&["holds", "release", "h1", "--how", "reset"]).await.0;
        assert!(matches!(wrong, Err(CommandError::Usage(_))));
        assert_eq!(
            stub.seen(),
            [
                r#"POST /_holds/h1/release - {"then":"answer"}"#,
                r#"POST /_holds/h1/release - {"then":"drop","how":"reset"}"#,
            ]
        );
    }

    #[tokio::test]
    async fn a_barrier_has_a_column_and_all_are_let_go_at_once() {
        let mut list = held();
        list["holds"][0]["barrier"] = json!({"gathered": 3, "of": 20});
        let (_, text) = Stub::answering(200, list.clone()).await.run(&["holds"]).await;
        insta::assert_snapshot!(text, @r"
    id  scope    provider  operation       key       point  since                 barrier
    h1  default  stripe    charges.create  order-17  after  2026-01-01T00:00:00Z  3 of 20
    ");
        let stub = Stub::answering(200, json!({"released": list["holds"]})).await;
        assert_eq!(stub.run(&["holds", "release", "--all"]).await.1, "released 1\n");
        assert_eq!(stub.seen(), [r#"POST /_holds/release - {"then":"answer"}"#]);
    }

    #[tokio::test]
    async fn waiting_ends_with_the_first_hold_or_with_the_time() {
        let nothing = json!({"holds": []}).to_string();
        let stub = Stub::answering_each(vec![(200, nothing.clone()), (200, held().to_string())]).await;
        let (ended, text) = stub.run(&["holds", "wait"]).await;
        assert!(ended.unwrap() == CommandOutcome::Success && text.contains("h1") && stub.seen().len() == 2);
        let stub = Stub::answering(200, held()).await;
        let two = stub.run(&["holds", "wait", "--count", "2", "--timeout", "1ms"]).await;
        assert!(
            two.0.unwrap() == CommandOutcome::Failure && two.1.contains("h1"),
            "one is not two"
        );
        let stub = Stub::answering_text(200, &nothing).await;
        assert_eq!(
            stub.run(&["holds", "wait", "--timeout", "1ms"]).await.0.unwrap(),
            CommandOutcome::Failure
        );
    }
}
