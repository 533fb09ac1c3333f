//! `ackdrop assert`: wait until the counts are as expected, or show why they are not.

pub(super) mod junit;

use std::path::{Path, PathBuf};
use std::time::Duration;

use http::{Method, StatusCode};
use serde_json::{Map, Value};

use super::table::{TerminalStyle, aligned, printable};
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::client::{CALL_TIMEOUT, SuiteClient, SuiteReply};
use crate::input;
use crate::{duration, expect, replace};

/// The arguments of `ackdrop assert`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Assert {
    /// What to expect: 'stripe.charge == 1', 'duplicates == 0', 'faults all fired'. @FILE and `-` for standard input have one per line
    #[arg(value_name = "EXPECTATION", required = true)]
    expectations: Vec<String>,
    /// How long to wait until everything holds [default: 10s]
    #[arg(long, value_name = "TIME")]
    timeout: Option<String>,
    /// How long the counts must stay unchanged before they are compared [default: 500ms]
    #[arg(long, value_name = "TIME")]
    settle: Option<String>,
    /// How long to keep looking for late effects once everything holds [default: 0s]
    #[arg(long, value_name = "TIME")]
    watch: Option<String>,
    /// Write the result as JUnit XML, one test case per expectation
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    target: SuiteTarget,
}

const HELP: &str = "\
An expectation is NAME OPERATOR NUMBER, with ==, !=, <=, >=, < or >. A NAME is
  PROVIDER.EFFECT              stripe.charge, smtp.message, orders.order, webhook.delivery
  PROVIDER.WORD                smtp.accepted: a count of attempts, as `ackdrop stats` shows it
  PROVIDER.OPERATION.WORD      stripe.charges.create.replayed
  EFFECT or WORD               charge, accepted, duplicates: over all providers
  unmatched, faults.armed, faults.fired
or the expectation is 'faults all fired': there is a rule, and each has fired at least once.

Exit codes: 0 all hold; 1 not all hold; 2 an expectation cannot be read, or the server cannot be reached.";

impl Assert {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let texts = texts(&self.expectations, console)?;
        let answer = console
            .waiting(self.ask(&client, &texts), "until all of it holds")
            .await;
        if let Some(file) = &self.junit {
            let report = match &answer {
                Ok((_, decision)) => junit::decision(decision),
                Err(failure) => junit::failure(&texts, &failure.to_string()),
            };
            let written = if file == Path::new("/dev/stdout") {
                // If standard output is a file, opening it again would write from its start, and the text below would overwrite that.
                console.out.write_all(report.as_bytes())
            } else {
                replace::file(file, report.as_bytes())
            };
            written.map_err(|error| CommandError::Usage(format!("cannot write {}: {error}", file.display())))?;
        }
        let (reply, decision) = answer?;
        if client.json {
            console.out.write_all(reply.body.trim_ascii_end())?;
            writeln!(console.out)?;
        } else {
            console.out.write_all(render(&decision, console.style()).as_bytes())?;
        }
        Ok(if reply.status == StatusCode::OK {
            CommandOutcome::Success
        } else {
            CommandOutcome::Failure
        })
    }

    /// Asks the suite, and returns its raw answer and the decision in it.
    async fn ask(&self, client: &SuiteClient, texts: &[String]) -> Result<(SuiteReply, Value), CommandError> {
        let mut body = Map::from_iter([("expect".to_owned(), texts.into())]);
        let mut longest = CALL_TIMEOUT;
        let lengths = [
            ("timeout", &self.timeout, expect::TIMEOUT),
            ("settle", &self.settle, Duration::ZERO),
            ("watch", &self.watch, Duration::ZERO),
        ];
        for (name, given, default) in lengths {
            longest += match given {
                None => default,
                Some(text) => {
                    body.insert(name.to_owned(), text.as_str().into());
                    duration::parse(text)
                        .map_err(|why| CommandError::Usage(format!("--{name} `{text}` {why}, as in 2s")))?
                }
            };
        }
        let reply = client
            .ask_within(longest, Method::POST, "/_expect", Some(&Value::Object(body)))
            .await?;
        let read = serde_json::from_slice::<Value>(&reply.body).unwrap_or_default();
        match reply.status {
            StatusCode::OK | StatusCode::EXPECTATION_FAILED if read["expectations"].is_array() => Ok((reply, read)),
            StatusCode::OK | StatusCode::EXPECTATION_FAILED => {
                Err(client.not_a_suite("no `expectations` in it".to_owned()).into())
            }
            _ => Err(CommandError::Usage(refusal(client, &reply, &read))),
        }
    }
}

/// Returns the expectations given as arguments; `-` and `@FILE` are replaced by those in them.
fn texts(given: &[String], console: &mut Console<'_>) -> Result<Vec<String>, CommandError> {
    let mut texts = Vec::new();
    for text in given {
        let Some(name) = text.strip_prefix('@').or((text == input::STDIN).then_some(text)) else {
            texts.push(text.clone());
            continue;
        };
        let (read, before) = (console.read(name)?, texts.len());
        texts.extend(input::lines(&read).map(|(_, line)| line.to_owned()));
        if texts.len() == before {
            return Err(CommandError::Usage(format!(
                "{} holds no expectation",
                input::name(name.as_ref())
            )));
        }
    }
    Ok(texts)
}

/// Returns the error message: each expectation that cannot be read, with the wrong place marked.
fn refusal(client: &SuiteClient, reply: &SuiteReply, read: &Value) -> String {
    let problems = list(&read["error"]["problems"]);
    let marked: Vec<String> = problems.filter_map(problem).collect();
    if marked.is_empty() {
        return client.refusal(reply).to_string();
    }
    marked.join("\n")
}

fn problem(problem: &Value) -> Option<String> {
    let [line, mark] = problem["marked"].as_array()?.as_slice() else {
        return None;
    };
    let names: Vec<String> = list(&problem["nearest"])
        .map(|name| format!("`{}`", printable(name)))
        .collect();
    let nearest = match names.as_slice() {
        [] => String::new(),
        names => format!("; did you mean {}?", names.join(" or ")),
    };
    let why = format!(
        "column {}: {}{nearest}",
        printable(&problem["column"]),
        printable(&problem["why"])
    );
    Some(format!("{why}\n  {}\n  {}", printable(line), printable(mark)))
}

/// Returns the output: one row per expectation, then for each that fails the attempts that made the difference.
fn render(decision: &Value, style: TerminalStyle) -> String {
    let rows: Vec<Vec<String>> = list(&decision["expectations"])
        .map(|expectation| {
            let holds = if expectation["holds"] == true {
                "holds".to_owned()
            } else {
                style.red("FAILS")
            };
            let counted = format!("counted {}", printable(&expectation["counted"]));
            vec![holds, printable(&expectation["text"]), counted]
        })
        .collect();
    let mut text = aligned(&rows, &[0, 1, 2]);
    text.push_str(&format!("{}\n", printable(&decision["message"])));
    for expectation in list(&decision["expectations"]).filter(|expectation| expectation["holds"] != true) {
        text.push_str(&format!("\n{}\n", printable(&expectation["text"])));
        for line in list(&expectation["diff"]) {
            text.push_str(&format!("  {}\n", printable(line)));
        }
    }
    let general_lines = general_lines(decision);
    if !general_lines.is_empty() {
        text.push_str(&format!("\n{}\n", general_lines.join("\n")));
    }
    text
}

/// Returns the lines that belong to no single expectation: attempts in flight, and notes.
fn general_lines(decision: &Value) -> Vec<String> {
    let open = list(&decision["in_flight"]["attempts"]).map(|attempt| {
        let part = |name: &str| printable(&attempt[name]);
        let (id, provider, operation, key) = (part("id"), part("provider"), part("operation"), part("key"));
        let or = |name: &str, none: &str| match &attempt[name] {
            Value::Null => none.to_owned(),
            value => printable(value),
        };
        let (outcome, fate) = (or("outcome", "in_flight"), or("fate", "open"));
        format!("still going on: #{id} {provider} {operation} key={key} {outcome} {fate}")
    });
    let notes = list(&decision["notes"]).map(|note| format!("note: {}", printable(note)));
    open.chain(notes).collect()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests;
