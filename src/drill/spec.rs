//! A drill as the user specifies it. The flags of `drill` and `fix`, `POST /_drills` and the repeat command all go through this.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::RangedU64ValueParser;
use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::acceptance::AcceptEntry;
use super::assumption::Assumption;
use super::scenario::ScenarioName;
use super::shell::{quoted_without_secrets, script_without_secrets};
use crate::client::ToolArguments;
use crate::database::DatabaseUrl;
use crate::deliver::SigningSecret;
use crate::duration::parse_setting;
use crate::firewall::AllowedPort;
use crate::text::{as_text, serde_as_text};

/// How long nothing must come until a run is over, unless the user says otherwise: above the longest wait between two tries of n8n.
pub const QUIET: Duration = Duration::from_secs(6);
/// The usual time limit of a run.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// How long a call is held at most, unless the user says otherwise.
pub(crate) const HOLD_LIMIT: Duration = Duration::from_secs(10);
/// The usual number of runs at one time. Most of them wait for a held call.
pub(crate) const JOBS: usize = 16;
pub(crate) const MAX_JOBS: usize = 256;

serde_as_text!(AcceptEntry, AllowedPort, Assumption, ScenarioName);

// The comments of the fields are the help of the flags. A comment here would replace the command's own.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, clap::Args, Serialize, Deserialize)]
#[serde(default = "DrillSpec::usual", deny_unknown_fields)]
pub(crate) struct DrillSpec {
    /// The URL that starts your workflow, such as an n8n webhook; or n8n workflow files and folders, `-` for standard input
    #[arg(value_name = "URL|FILE", conflicts_with = "command")]
    pub(crate) workflow: Option<String>,
    #[arg(hide = true)]
    pub(crate) more: Vec<String>,
    /// Or a command that does the job once and ends, behind --
    #[arg(last = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
    /// Try it on a small shop inside this program
    #[arg(long, conflicts_with_all = ["workflow", "command", "url"])]
    pub(crate) demo: bool,
    /// Read further flags from this TOML file, with ${VARIABLE}; a flag that is given here wins
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<String>,
    /// The fields that this file has set.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) from_config: Vec<String>,
    /// The body of the event; @FILE reads a file, and @- standard input
    #[arg(long, short, value_name = "BODY", requires = "workflow", help_heading = "Event")]
    pub(crate) data: Option<String>,
    /// The method
    #[arg(long, short = 'X', value_name = "METHOD", default_value = "POST", help_heading = "Event")]
    #[serde(with = "as_text")]
    pub(crate) request: Method,
    /// A header of the event: 'Name: value'; repeatable
    #[arg(long, short = 'H', value_name = "HEADER", requires = "workflow", help_heading = "Event")]
    pub(crate) header: Vec<String>,
    /// Sign the event as stripe:SECRET or standard:SECRET, the secret as whsec_…
    #[arg(long, value_name = "SCHEME:SECRET", requires = "workflow", help_heading = "Event")]
    pub(crate) sign: Option<String>,
    /// Trigger this Stripe event for each run and send it to the URL; -d then takes the fields of `ackdrop stripe trigger` as JSON
    #[arg(long, value_name = "EVENT", help_heading = "Event")]
    pub(crate) stripe_event: Option<String>,
    /// Pay the Checkout Session that --setup prints, and send all its events to the URL; the buyer returns, and a subscription is changed, renewed and ended
    #[arg(long, requires = "setup", conflicts_with_all = ["stripe_event", "data"], help_heading = "Event")]
    pub(crate) stripe_checkout: bool,
    /// Send only the checkout's events of these types, as your real endpoint gets them: checkout.session.completed,invoice.*
    #[arg(long, value_name = "TYPES", value_delimiter = ',', requires = "stripe_checkout", help_heading = "Event")]
    pub(crate) event_types: Vec<String>,
    /// Do not visit the checkout's `success_url`
    #[arg(long, requires = "stripe_checkout", help_heading = "Event")]
    pub(crate) no_return_page: bool,
    /// A further trigger for the same job: 'POST URL', which gets the event's body and headers, or a command; repeatable
    #[arg(long, value_name = "WHAT", conflicts_with = "demo", help_heading = "Event")]
    pub(crate) also: Vec<String>,
    /// Run only this scenario, at one call (2:no-answer) or at all (no-answer); repeatable
    #[arg(long, value_name = "SCENARIO", help_heading = "Scenarios")]
    pub(crate) only: Vec<ScenarioName>,
    /// Leave out this scenario, at one call or at all; repeatable
    #[arg(long, value_name = "SCENARIO", help_heading = "Scenarios")]
    pub(crate) skip: Vec<ScenarioName>,
    /// Never send the event again or rerun the command; only `twins` still sends two at once
    #[arg(long, help_heading = "Scenarios")]
    pub(crate) once: bool,
    /// Advance the mocks' clock by this time before each redelivery, rerun and sweep, so that keys expire: 7d
    #[arg(long, value_name = "TIME", value_parser = parse_setting, help_heading = "Scenarios")]
    #[serde(with = "crate::duration::as_text")]
    pub(crate) redeliver_after: Option<Duration>,
    /// Let the drill advance the clock of a server that it has not started
    #[arg(long, help_heading = "Scenarios")]
    pub(crate) advance_clock: bool,
    /// Start your application with this command and the variables of `ackdrop env`; the drill kills and restarts it, and stops it at its end
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["demo", "worker_kill"], help_heading = "Your application")]
    pub(crate) app: Option<String>,
    /// Run this before each new job, as to add its user; the fields of a JSON object that it prints fill {setup.NAME} in the event
    #[arg(long, value_name = "COMMAND", conflicts_with = "demo", help_heading = "Your application")]
    pub(crate) setup: Option<String>,
    /// Also compare what each job changes in this database: postgres://…, mysql://… or sqlite:PATH; the drill only reads it
    #[arg(long, value_name = "URL", conflicts_with = "demo", help_heading = "Your application")]
    pub(crate) database: Option<String>,
    /// Compare only this table or column of --database; repeatable
    #[arg(long, value_name = "TABLE[.COLUMN]", requires = "database", help_heading = "Your application")]
    pub(crate) watch: Vec<String>,
    /// Also compare the JSON or the number that this command prints, for any other store or your own query
    #[arg(long, value_name = "COMMAND", conflicts_with = "demo", help_heading = "Your application")]
    pub(crate) state: Option<String>,
    /// Declare a call read-only, idempotent, key-enforced, repeatable, not-retried, an alert or a retry, or a column repeatable: 'idempotent=POST api.shop.example/*'; repeatable
    #[arg(long, value_name = "KIND=CALL", help_heading = "Verdict")]
    pub(crate) assume: Vec<Assumption>,
    /// Exit with 1 for this verdict too
    #[arg(long, value_name = "VERDICT", value_parser = ["lost"], help_heading = "Verdict")]
    pub(crate) fail_on: Option<String>,
    /// Do not fail for this known duplicate, named as the report prints it, and at most so often: email-receipt:retry,max=2; repeatable
    #[arg(long, value_name = "NAME", help_heading = "Verdict")]
    pub(crate) accept: Vec<AcceptEntry>,
    /// Accept the duplicates in this file; each line has a name, and then the reason
    #[arg(long, value_name = "FILE", help_heading = "Verdict")]
    pub(crate) accept_file: Option<PathBuf>,
    /// Add the duplicates that this drill finds to this file, for --accept-file
    #[arg(long, value_name = "FILE", help_heading = "Verdict")]
    pub(crate) write_accept_file: Option<PathBuf>,
    /// What finishes jobs that were left unfinished, 'POST URL', a command or an n8n workflow file; it runs twice after each job
    #[arg(long, value_name = "WHAT", help_heading = "Queues and workers")]
    pub(crate) sweep: Option<String>,
    /// The body for --sweep 'POST URL', or the event for a sweeper in a workflow file
    #[arg(long, value_name = "BODY", help_heading = "Queues and workers")]
    pub(crate) sweep_data: Option<String>,
    /// A command that kills your worker, to see what it does after a crash
    #[arg(long, value_name = "COMMAND", conflicts_with = "demo", help_heading = "Queues and workers")]
    pub(crate) worker_kill: Option<String>,
    /// A command that starts it again, with the variables of `ackdrop env`; if it goes on, it ends with the drill
    #[arg(long, value_name = "COMMAND", requires = "worker_kill", help_heading = "Queues and workers")]
    pub(crate) worker_start: Option<String>,
    /// Do not let the scripted model call a tool again after that tool met a fault
    #[arg(long, help_heading = "Agents")]
    pub(crate) no_model_retry: bool,
    /// Let the scripted model call only this tool, instead of all that it is offered; repeatable
    #[arg(long, value_name = "NAME", help_heading = "Agents")]
    pub(crate) model_tool: Vec<String>,
    /// Let the scripted model give tools only their `required` arguments, or `all`; by default the drill tries both and keeps one
    #[arg(long, value_name = "WHICH", help_heading = "Agents")]
    pub(crate) model_arguments: Option<ToolArguments>,
    /// A run is over when no call has come for this long; set it above your longest wait between two tries
    #[arg(long, value_name = "TIME", default_value = "6s", value_parser = parse_setting, help_heading = "Timing")]
    #[serde(with = "crate::duration::as_text")]
    pub(crate) quiet: Duration,
    /// How long a call is held for its client to time out
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_setting, help_heading = "Timing")]
    #[serde(with = "crate::duration::as_text")]
    pub(crate) hold_limit: Duration,
    /// How long one run may take
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_setting, help_heading = "Timing")]
    #[serde(with = "crate::duration::as_text")]
    pub(crate) timeout: Duration,
    /// The most scenarios at one time, where their calls can be told apart
    #[arg(long, value_name = "COUNT", default_value_t = JOBS, value_parser = RangedU64ValueParser::<usize>::from(1..=MAX_JOBS as u64), help_heading = "Timing")]
    pub(crate) jobs: usize,
    /// Start the drill's own server with the objects of this TOML or JSON file, such as the unique columns of a table
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "demo"], help_heading = "Server")]
    pub(crate) seed: Option<String>,
    /// Start the drill's own server with this provider file; repeatable
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "demo"], help_heading = "Server")]
    pub(crate) provider: Vec<PathBuf>,
    /// Let the drill's processes connect to this web or mail port, such as a local service's, or to `all`; repeatable
    #[arg(long, value_name = "PORT", help_heading = "Server")]
    pub(crate) allow_port: Vec<AllowedPort>,
}

impl DrillSpec {
    /// Returns the specification without any flag.
    pub(crate) fn usual() -> Self {
        Self {
            request: Method::POST,
            quiet: QUIET,
            hold_limit: HOLD_LIMIT,
            timeout: TIMEOUT,
            jobs: JOBS,
            ..Self::default()
        }
    }

    /// Writes the wanted fields as flags, each with a space after it. A secret becomes a variable, and what is usual is left out.
    pub(crate) fn flags(&self, is_wanted: impl Fn(&str) -> bool) -> String {
        let (fields, usual) = (json!(self), json!(Self::usual()));
        let fields = fields.as_object().into_iter().flatten();
        let fields = fields.filter(|(name, _)| !self.from_config.contains(name));
        let mut flags = String::new();
        for (name, value) in fields.filter(|(name, value)| is_wanted(name) && usual[name] != **value) {
            for value in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
                let hidden = value
                    .as_str()
                    .filter(|_| name != "database")
                    .map(|text| self.without_password_in_script(text));
                flags += &flag(
                    &name.replace('_', "-"),
                    &hidden.map_or_else(|| value.clone(), Value::from),
                );
            }
        }
        flags
    }

    /// Returns whether the drill compares the application's own data.
    pub(crate) fn watches_data(&self) -> bool {
        self.database.is_some() || self.state.is_some()
    }

    pub(crate) fn database_url(&self) -> Result<Option<DatabaseUrl>, String> {
        let url = self.database.as_deref().map(str::parse);
        url.transpose().map_err(|why| format!("--database: {why}"))
    }

    /// Returns a text without the password of the database.
    pub(crate) fn without_password(&self, text: &str) -> String {
        let url = self.database_url().ok().flatten();
        url.map_or_else(|| text.to_owned(), |url| url.without_password(text))
    }

    /// Does the same for a command, which gets a variable in its place.
    fn without_password_in_script(&self, text: &str) -> String {
        let is_script = [&self.app, &self.setup, &self.state, &self.sweep]
            .iter()
            .any(|script| script.as_deref() == Some(text))
            || self.also.iter().any(|also| also == text);
        match self
            .database
            .as_ref()
            .filter(|url| is_script && self.without_password(url) != **url)
        {
            Some(url) => self
                .without_password(&text.replace(url, "$DATABASE_URL"))
                .replace("[password]", "$DATABASE_PASSWORD"),
            None => text.to_owned(),
        }
    }

    pub(crate) fn signing_secret(&self) -> Result<Option<SigningSecret>, String> {
        self.sign.as_deref().map(SigningSecret::of_flag).transpose()
    }

    pub(crate) fn headers(&self) -> Result<Vec<(String, String)>, String> {
        parse_headers(&self.header)
    }
}

pub(crate) fn parse_headers(lines: &[String]) -> Result<Vec<(String, String)>, String> {
    let pairs = lines.iter().map(|header| match header.split_once(':') {
        Some((name, value)) => Ok((name.trim().to_owned(), value.trim().to_owned())),
        None => Err(format!("`{header}` is no header; write 'Name: value'")),
    });
    pairs.collect()
}

pub(super) fn flag(name: &str, value: &Value) -> String {
    let is_script = ["sweep", "also", "app", "setup", "state"].contains(&name) || name.starts_with("worker-");
    match value {
        Value::String(url) if name == "database" && !matches!(url.parse(), Ok(DatabaseUrl::Sqlite(_))) => {
            "--database \"${DATABASE_URL:?}\" ".to_owned()
        }
        Value::Bool(_) => format!("--{name} "),
        Value::String(script) if is_script => format!("--{name} {} ", script_without_secrets(script)),
        Value::String(text) => format!("--{name} {} ", quoted_without_secrets(text)),
        number => format!("--{name} {number} "),
    }
}
