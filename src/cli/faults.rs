//! `ackdrop faults`: arm, list and clear fault rules.

use std::path::Path;

use clap::Subcommand;
use http::Method;
use serde_json::{Map, Value};

use super::stats::unmatched_requests;
use super::table::{aligned, printable};
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::client::SuiteClient;
use crate::faults::{json_without_comment, quote_if_needed, read_line, read_rules, read_text};
use crate::input;

/// The arguments of `ackdrop faults`; without a subcommand it lists the rules.
#[derive(Debug, clap::Args)]
pub struct Faults {
    #[command(subcommand)]
    action: Option<FaultsCommand>,
    #[command(flatten)]
    target: SuiteTarget,
}

#[derive(Debug, Subcommand)]
enum FaultsCommand {
    /// Add rules; if one of them is wrong, none is added
    Add {
        /// A rule as JSON, or in short: 'drop-after-commit; how=reset; on=1'. Or @FILE, or `-` for standard input: JSON, or one short rule per line.
        /// 'drop-after-commit; how=hang; bytes=20' stalls an HTTP response after 20 bytes of its body
        #[arg(value_name = "RULE", required = true)]
        rules: Vec<String>,
    },
    /// List the rules, and how often each matched and fired
    List,
    /// Clear all rules added by the API or this command, or the one with this id
    Clear {
        /// The rule's id, as the list shows it
        id: Option<String>,
    },
}

impl Faults {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        match self.action.unwrap_or(FaultsCommand::List) {
            FaultsCommand::Add { rules } => add(&client, &rules, console).await,
            FaultsCommand::List => {
                let (body, answer) = client.json(Method::GET, "/_faults", None).await?;
                show(&client, &body, &answer, console)
            }
            FaultsCommand::Clear { id } => clear(&client, id.as_deref(), console).await,
        }
    }
}

async fn add(
    client: &SuiteClient,
    texts: &[String],
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let mut rules = Vec::new();
    for text in texts {
        // A rule begins with JSON or with its mode, which has no dot and no slash.
        let first = text.split(';').next().unwrap_or_default().trim_start();
        let is_file = text == input::STDIN
            || (first.contains(['.', '/']) && !first.starts_with(['{', '[']) && !first.contains('='));
        match text.strip_prefix('@').or(is_file.then_some(text)) {
            Some(name) => rules.extend(from_file(name, console)?),
            None => {
                let read = read_text(text).map_err(CommandError::Usage)?;
                if let Some(warning) = read.warning {
                    console.say(&format!("ackdrop: {warning}"));
                }
                rules.extend(read.rules);
            }
        }
    }
    let body = match <[Value; 1]>::try_from(rules) {
        Ok([rule]) => rule,
        Err(rules) if rules.is_empty() => return Err(CommandError::Usage("the list holds no rule".to_owned())),
        // The rules are sent as one list, so that the suite takes all or none.
        Err(rules) => Value::Array(rules),
    };
    let (body, answer) = client.json(Method::POST, "/_faults", Some(&body)).await?;
    show(client, &body, &answer, console)
}

/// Reads the rules of a file: JSON, or one short rule per line.
fn from_file(name: &str, console: &mut Console<'_>) -> Result<Vec<Value>, CommandError> {
    let (text, name) = (console.read(name)?, input::name(Path::new(name)));
    let rules = match input::lines(&text).next() {
        Some((first, line)) if line.starts_with(['{', '[']) => {
            let json = text.lines().map(json_without_comment).collect::<Vec<_>>().join("\n");
            read_rules(&json).map_err(|why| format!("{name}, from line {first}: {why}"))
        }
        Some(_) => input::lines(&text)
            .map(|(number, line)| {
                let read = read_line(line).map_err(|why| format!("{name}, line {number}: {why}"))?;
                if let Some(warning) = read.warning {
                    console.say(&format!("ackdrop: {name}, line {number}: {warning}"));
                }
                Ok(read.rules)
            })
            .collect::<Result<Vec<_>, _>>()
            .map(|rules| rules.concat()),
        None => Err(format!("{name} holds no rule")),
    };
    rules.map_err(CommandError::Usage)
}

async fn clear(
    client: &SuiteClient,
    id: Option<&str>,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    let path = match id {
        Some(id) => format!("/_faults/{}", segment(id)),
        None => "/_faults".to_owned(),
    };
    let (body, answer) = client.json(Method::DELETE, &path, None).await?;
    if client.json {
        console.out.write_all(&body)?;
        writeln!(console.out)?;
        return Ok(CommandOutcome::Success);
    }
    let released = match answer["released"].as_array().map_or(0, Vec::len) {
        0 => String::new(),
        1 => ", and released what it held: 1 attempt".to_owned(),
        several => format!(", and released what they held: {several} attempts"),
    };
    writeln!(
        console.out,
        "cleared {}{released}",
        id.unwrap_or("all rules of the API")
    )?;
    Ok(CommandOutcome::Success)
}

fn show(
    client: &SuiteClient,
    body: &[u8],
    answer: &Value,
    console: &mut Console<'_>,
) -> Result<CommandOutcome, CommandError> {
    if client.json {
        console.out.write_all(body)?;
        writeln!(console.out)?;
        return Ok(CommandOutcome::Success);
    }
    let rules = match answer.get("faults").unwrap_or(answer) {
        Value::Array(rules) => rules.clone(),
        rule @ Value::Object(fields) if fields.contains_key("id") => vec![rule.clone()],
        _ => return Err(client.not_a_suite("no `faults` in it".to_owned()).into()),
    };
    console.out.write_all(render(&rules).as_bytes())?;
    for line in unmatched_requests(answer) {
        writeln!(console.out, "{line}")?;
    }
    Ok(CommandOutcome::Success)
}

/// The fields of a listed rule that the suite adds.
const KEPT_BY_THE_SUITE: [&str; 9] = [
    "id",
    "source",
    "matched",
    "fired",
    "skipped",
    "near_miss",
    "blind",
    "armed",
    "expired",
];

fn render(rules: &[Value]) -> String {
    if rules.is_empty() {
        return "No rule is armed.\n".to_owned();
    }
    let head = ["id", "source", "state", "matched", "fired", "skipped", "rule"]
        .map(str::to_owned)
        .to_vec();
    let rows = rules.iter().map(|rule| {
        let cell = |name: &str| printable(&rule[name]);
        vec![
            cell("id"),
            cell("source"),
            state(rule).to_owned(),
            cell("matched"),
            cell("fired"),
            cell("skipped"),
            short(rule),
        ]
    });
    let rows: Vec<Vec<String>> = [head].into_iter().chain(rows).collect();
    let mut text = aligned(&rows, &[0, 1, 2, 6]);
    for rule in rules {
        if let Some(miss) = rule.get("near_miss").and_then(Value::as_object) {
            let field = |name: &str| printable(miss.get(name).unwrap_or(&Value::Null));
            let (id, name, wanted, got) = (printable(&rule["id"]), field("field"), field("wanted"), field("got"));
            text.push_str(&format!("{id} nearly matched: {name} should be {wanted}, was {got}\n"));
        }
        if let Some(why) = rule.get("blind").and_then(Value::as_str) {
            text.push_str(&format!("{} was blind: {why}\n", printable(&rule["id"])));
        }
    }
    text
}

/// Returns whether a rule can still fire, as one word.
fn state(rule: &Value) -> &'static str {
    match (rule["armed"].as_bool(), rule["expired"].as_bool()) {
        (_, Some(true)) => "expired",
        (Some(true), _) => "armed",
        _ => "spent",
    }
}

/// Returns a rule in the short form that `faults add` takes.
fn short(rule: &Value) -> String {
    let nothing = Map::new();
    let written = rule.get("rule").unwrap_or(rule).as_object().unwrap_or(&nothing);
    let fields = written.iter().filter(|(name, value)| {
        name.as_str() != "mode" && !KEPT_BY_THE_SUITE.contains(&name.as_str()) && !value.is_null()
    });
    let mut parts = vec![written.get("mode").map(printable).unwrap_or_default()];
    parts.extend(fields.map(|(name, value)| match value {
        Value::String(text) => format!("{name}={}", printable(&quote_if_needed(text).into())),
        other => format!("{name}={}", printable(other)),
    }));
    parts.join("; ")
}

/// Percent-encodes a text as one segment of a URL's path.
pub(super) fn segment(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::CommandError;
    use crate::cli::testing::Stub;

    #[tokio::test]
    async fn the_list_shows_what_a_rule_did_and_why_it_did_not() {
        let stub = Stub::answering(200, json!({"faults": [
            {"id": "f1", "source": "api", "mode": "drop-after-commit", "how": "reset", "on": 1, "matched": 3, "fired": 1, "skipped": 2, "near_miss": null, "armed": false, "expired": false},
            {"id": "f12", "source": "--fault", "mode": "refuse", "provider": "stripe", "key": "order-*", "matched": 0, "fired": 0, "skipped": 0,
             "near_miss": {"field": "key", "wanted": "order-*", "got": "invoice-1"}, "armed": true, "expired": false}]})).await;
        let (_, text) = stub.run(&["faults"]).await;
        insta::assert_snapshot!(text, @r"
    id   source   state  matched  fired  skipped  rule
    f1   api      spent        3      1        2  drop-after-commit; how=reset; on=1
    f12  --fault  armed        0      0        0  refuse; provider=stripe; key=order-*
    f12 nearly matched: key should be order-*, was invoice-1
    ");
        assert_eq!(stub.run(&["faults", "list"]).await.1, text);
        let empty = Stub::answering(200, json!({"faults": []})).await;
        assert_eq!(empty.run(&["faults", "list"]).await.1, "No rule is armed.\n");
    }

    #[tokio::test]
    async fn rules_are_sent_as_one_list_in_either_form() {
        let rule = json!({"id": "f1", "source": "api", "mode": "pass", "matched": 0, "fired": 0, "skipped": 0, "armed": true, "expired": false});
        let stub = Stub::answering(201, rule).await;
        stub.run(&["faults", "add", "pass; on=2", "--scope", "alice"])
            .await
            .0
            .unwrap();
        stub.run_with(
            &["faults", "add", r#"{"mode":"pass"}"#, "-"],
            "refuse; status=402\n\n delay; delay=2s\n",
        )
        .await
        .0
        .unwrap();
        stub.run_with(&["faults", "add", "-"], "[{\"mode\":\n\"pass\"}]")
            .await
            .0
            .unwrap();
        assert_eq!(
            stub.seen(),
            [
                r#"POST /_faults?scope=alice - {"mode":"pass","on":2}"#,
                r#"POST /_faults - [{"mode":"pass"},{"mode":"refuse","status":402},{"mode":"delay","delay":"2s"}]"#,
                r#"POST /_faults - {"mode":"pass"}"#,
            ]
        );
    }

    #[tokio::test]
    async fn a_file_has_comments_and_the_list_quotes_what_needs_it() {
        let stub = Stub::answering(201, json!({"id": "f1", "mode": "refuse", "subject": "a; b # c"})).await;
        for file in [
            "refuse; subject=\"a; b # c\"  # the first\npass; subject=Order #18; # the second",
            "[{\"mode\": \"refuse\", \"subject\": \"a; b # c\"}, # the first\n{\"mode\": \"pass\", \"subject\": \"Order #18\"}]",
        ] {
            let (_, text) = stub.run_with(&["faults", "add", "-"], file).await;
            assert!(text.ends_with("refuse; subject=\"a; b # c\"\n"), "{text}");
        }
        let sent = r#"POST /_faults - [{"mode":"refuse","subject":"a; b # c"},{"mode":"pass","subject":"Order #18"}]"#;
        assert_eq!(stub.seen(), [sent, sent]);
    }

    #[test]
    fn a_line_with_two_readings_gets_a_warning_with_its_number() {
        let mut err = Vec::new();
        let mut console = super::Console {
            out: &mut std::io::sink(),
            err: &mut err,
            input: &mut &b"pass # why\n\nrefuse; subject=Order # 18"[..],
            env: &std::collections::BTreeMap::new(),
            color: false,
        };
        let rules = super::from_file("-", &mut console).unwrap();
        assert_eq!(
            rules[1],
            json!({"mode": "refuse", "subject": "Order", "or": {"subject": "Order # 18"}})
        );
        let err = String::from_utf8(err).unwrap();
        assert!(err.contains(", line 3: ") && err.lines().count() == 1, "{err}");
    }

    #[tokio::test]
    async fn what_is_no_rule_is_not_sent() {
        let stub = Stub::answering(201, json!({})).await;
        for (line, input) in [
            (&["faults", "add", "on=1"][..], ""),
            (&["faults", "add", "-"], " \n"),
            (&["faults", "add", "-"], "{"),
        ] {
            assert!(
                matches!(stub.run_with(line, input).await.0, Err(CommandError::Usage(_))),
                "{line:?}"
            );
        }
        assert!(stub.seen().is_empty());
    }

    #[tokio::test]
    async fn one_rule_or_all_of_them_are_cleared() {
        let stub = Stub::answering(200, json!({"cleared": 1})).await;
        assert_eq!(stub.run(&["faults", "clear", "f/1"]).await.1, "cleared f/1\n");
        assert_eq!(stub.run(&["faults", "clear"]).await.1, "cleared all rules of the API\n");
        assert_eq!(stub.seen(), ["DELETE /_faults/f%2F1 - ", "DELETE /_faults - "]);
    }
}
