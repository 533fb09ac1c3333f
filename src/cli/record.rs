//! `ackdrop record`: let a program call the real service once, and write a provider file from what came back.

mod provider_file;

use std::io::ErrorKind;
use std::path::PathBuf;

use serde_json::Value;
use tokio::process::Command;

use super::serve::Signals;
use super::{CommandError, CommandOutcome, Console, env};
use crate::Suite;
use crate::client::SuiteClient;
use crate::ledger::{Entry, Outcome};
use crate::mocks::described::{Description, is_look_up};
use crate::relay::RelaySpec;
use provider_file::{RecordedCall, is_loopback};

/// The longest answer that a relay keeps whole.
const MAX_RESPONSE_BYTES: u64 = 64 << 10;

/// The arguments of `ackdrop record`.
///
/// Runs a command whose calls to one host go through to the real service, and writes a provider file from what came back. What the command does
/// there is real: it charges, mails and deletes. Secrets are left out, but read the file before you share it.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Record {
    /// The service's host, such as api.example.com, with a port if it is not 443
    host: String,
    /// The file to write; by default it has the host's name. An existing file is not replaced
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Trust the certificates of this PEM file too, beside the public authorities
    #[arg(long, value_name = "FILE")]
    upstream_ca: Option<PathBuf>,
    /// The command that calls the service
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

const EXAMPLES: &str = "\
Examples:
  ackdrop record api.example.com -- node create-invoice.js
  ackdrop serve --provider api-example-com.toml

The command gets the variables of `ackdrop env`, so that its calls come through ackdrop.

Exit codes: 0 the file is written; 2 it is not.";

impl Record {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        if self.host.contains('/') {
            let why = format!(
                "`{}` is no host: write it without scheme and path, such as api.example.com",
                self.host
            );
            return Err(CommandError::Usage(why));
        }
        let host = self.host.split(':').next().unwrap_or_default().to_ascii_lowercase();
        let name = host.replace('.', "-");
        let output = self.output.clone().unwrap_or_else(|| format!("{name}.toml").into());
        let usage = |error: &dyn std::fmt::Display| CommandError::Usage(error.to_string());
        // Before the command does anything real.
        std::fs::File::create_new(&output).map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => usage(&format!(
                "{} exists already; choose another with --output",
                output.display()
            )),
            _ => usage(&format!("cannot write {}: {error}", output.display())),
        })?;
        let recorded = self.record(&host, &name, console).await;
        let written = recorded.and_then(|text| match crate::replace::file(&output, text.as_bytes()) {
            Ok(()) => Ok(text),
            Err(error) => Err(usage(&format!("cannot write {}: {error}", output.display()))),
        });
        // It is still empty; what cannot be removed harms nobody.
        let text = written.inspect_err(|_| drop(std::fs::remove_file(&output)))?;
        if let Err(why) = Description::parse(&text) {
            return Err(usage(&format!(
                "{} is written, but must be mended: {why}",
                output.display()
            )));
        }
        writeln!(
            console.out,
            "Wrote {file}. To run the mock: ackdrop serve --provider {file}",
            file = output.display()
        )?;
        Ok(CommandOutcome::Success)
    }

    /// Runs the command, and returns the file that its calls make.
    async fn record(&self, host: &str, name: &str, console: &mut Console<'_>) -> Result<String, CommandError> {
        let usage = |error: &dyn std::fmt::Display| CommandError::Usage(error.to_string());
        let spec = format!("{name}=127.0.0.1:0,https://{}", self.host);
        let spec = RelaySpec::parse(&spec).map_err(|error| usage(&error))?;
        let mut builder = Suite::builder().relay(RelaySpec {
            uncompressed: true,
            ..spec
        });
        if let Some(file) = &self.upstream_ca {
            builder = builder.upstream_ca(file);
        }
        let suite = builder.start().await.map_err(|error| usage(&error))?;
        writeln!(
            console.err,
            "Calls to {} go to the real service now. What the command does there is real.",
            self.host
        )?;
        let ran = self.run_command(&suite, console).await;
        let mut attempts = Vec::new();
        suite.ledger().wait_for_pending_answers().await;
        suite.ledger().each(|entry| attempts.push(entry.clone()));
        suite.stop().await;
        ran?;
        let mut calls = Vec::new();
        for attempt in &attempts {
            match recorded(attempt) {
                Ok(call) => calls.push(call),
                Err(why) => writeln!(console.err, "left out: {} ({why})", attempt.arrival.line)?,
            }
        }
        if calls.is_empty() {
            let why = format!(
                "the command made no call to {} that can be mocked, so no file was written",
                self.host
            );
            return Err(CommandError::Usage(why));
        }
        provider_file::write(name, host, &calls).map_err(|error| usage(&error))
    }

    /// Runs the command to its end. Its exit code does not matter: a call that failed is recorded too.
    async fn run_command(&self, suite: &Suite, console: &mut Console<'_>) -> Result<(), CommandError> {
        let usage = |error: &dyn std::fmt::Display| CommandError::Usage(error.to_string());
        let http = suite
            .addresses()
            .http()
            .ok_or_else(|| usage(&"the server has no HTTP listener"))?;
        let client = SuiteClient {
            url: format!("http://{http}"),
            json: false,
            scope: None,
            token: None,
        };
        let mut variables = env::Environment::of(&client, console).await?.variables;
        if is_loopback(&self.host) {
            // Calls to this machine come through ackdrop as well.
            variables.extend(["NO_PROXY", "no_proxy"].map(|name| (name.to_owned(), String::new())));
        }
        let mut signals = Signals::new()?;
        let mut child = Command::new(&self.command[0])
            .args(&self.command[1..])
            .envs(variables)
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| usage(&format!("cannot run {}: {error}", self.command[0])))?;
        let ended = tokio::select! {
            ended = child.wait() => ended.map(|_| ()),
            // The terminal sends Ctrl+C to the command, too.
            () = signals.next() => child.kill().await,
        };
        env::forget(&client.url);
        ended.map_err(|error| usage(&error))
    }
}

/// Returns the call of an attempt, or the reason why it cannot be played.
fn recorded(attempt: &Entry) -> Result<RecordedCall, String> {
    const METHODS: [&str; 6] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
    let why = || {
        attempt
            .notes
            .last()
            .map_or("there was no response", String::as_str)
            .to_owned()
    };
    let answer = attempt.answer.as_ref().ok_or_else(why)?;
    match attempt.outcome {
        Some(Outcome::Accepted | Outcome::Replayed | Outcome::Read) if answer.status < 400 => {}
        Some(Outcome::Accepted | Outcome::Replayed | Outcome::Read | Outcome::Refused) => {
            return Err(format!("it was refused with {}", answer.status));
        }
        _ => return Err(why()),
    }
    let (method, target) = attempt.arrival.line.split_once(' ').unwrap_or_default();
    if !METHODS.contains(&method) {
        return Err(format!("a provider file has only {}", METHODS.join(", ")));
    }
    let content = answer.content.bytes().unwrap_or_default();
    if attempt
        .relayed
        .as_ref()
        .is_some_and(|relayed| relayed.down > content.len() as u64 && relayed.down > MAX_RESPONSE_BYTES)
    {
        return Err("its response is longer than 64 KiB".to_owned());
    }
    let request = attempt
        .request
        .as_ref()
        .and_then(|request| request.content())
        .unwrap_or_default();
    let form = || form_urlencoded::parse(&request).map(|(name, value)| (name.into_owned(), value.into_owned().into()));
    let request: Value = serde_json::from_slice(&request).unwrap_or_else(|_| Value::Object(form().collect()));
    let header = |wanted: &str| {
        let mut headers = answer.headers.lines().filter_map(|line| line.split_once(':'));
        let found = headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted));
        found.map(|(_, value)| value.trim().to_owned())
    };
    Ok(RecordedCall {
        method: method.to_owned(),
        path: target.split('?').next().unwrap_or_default().to_owned(),
        writes: !matches!(method, "GET" | "HEAD") && !is_look_up(&request),
        request,
        status: answer.status,
        content_type: header("content-type"),
        location: header("location"),
        answer: String::from_utf8_lossy(&content).into_owned(),
    })
}
