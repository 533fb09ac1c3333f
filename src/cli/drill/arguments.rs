//! The arguments of `ackdrop drill`, and what they name.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{PossibleValuesParser, RangedU64ValueParser};
use http::Method;

use super::accept::AcceptOptions;
use super::file::FileOptions;
use super::fix_arguments::Fix;
use crate::cli::CommandError;
use crate::cli::target::SuiteTarget;
use crate::client::ToolArguments;
use crate::config::duration;
use crate::drill::assumption::Assumption;
use crate::drill::options::JOBS;
use crate::drill::scenario::{ScenarioName, scenario_list};
use crate::drill::shell::quoted;
use crate::firewall::AllowedPort;
use crate::input::STDIN;
use crate::ledger::secrets;
use crate::mocks::stripe::trigger::event_names;

/// The arguments of `ackdrop drill`.
#[derive(Debug, clap::Args)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", scenario_list()))]
pub struct Drill {
    /// The URL that starts your workflow, such as an n8n webhook; or n8n workflow files and folders, `-` for standard input
    #[arg(value_name = "URL|FILE", conflicts_with = "command")]
    pub(super) workflow: Option<String>,
    #[arg(hide = true)]
    pub(super) more: Vec<String>,
    /// Or a command that does the job once and ends, behind --
    #[arg(last = true, value_name = "COMMAND")]
    pub(super) command: Vec<String>,
    /// Try it on a small shop inside this program
    #[arg(long, conflicts_with_all = ["workflow", "command", "url"])]
    pub(super) demo: bool,
    /// The body of the event; @FILE reads a file, and @- standard input
    #[arg(long, short, value_name = "BODY", requires = "workflow", help_heading = "Event")]
    pub(super) data: Option<String>,
    /// The method
    #[arg(
        long,
        short = 'X',
        value_name = "METHOD",
        default_value = "POST",
        help_heading = "Event"
    )]
    pub(super) request: Method,
    /// A header of the event: 'Name: value'; repeatable
    #[arg(
        long,
        short = 'H',
        value_name = "HEADER",
        requires = "workflow",
        help_heading = "Event"
    )]
    pub(super) header: Vec<String>,
    /// Sign the event as stripe:SECRET or standard:SECRET, the secret as whsec_…
    #[arg(long, value_name = "SCHEME:SECRET", requires = "workflow", help_heading = "Event")]
    pub(super) sign: Option<String>,
    /// Trigger this Stripe event for each run and send it to the URL; -d then takes the fields of `ackdrop stripe trigger` as JSON
    #[arg(long, value_name = "EVENT", value_parser = PossibleValuesParser::new(event_names()), hide_possible_values = true, help_heading = "Event")]
    pub(super) stripe_event: Option<String>,
    /// Run only this scenario, at one call (2:no-answer) or at all (no-answer); repeatable
    #[arg(long, value_name = "SCENARIO", help_heading = "Scenarios")]
    pub(super) only: Vec<ScenarioName>,
    /// Leave out this scenario, at one call or at all; repeatable
    #[arg(long, value_name = "SCENARIO", help_heading = "Scenarios")]
    pub(super) skip: Vec<ScenarioName>,
    /// Never send the event again or rerun the command; only `twins` still sends two at once
    #[arg(long, help_heading = "Scenarios")]
    pub(super) once: bool,
    /// Advance the mocks' clock by this time before each redelivery, rerun and sweep, so that keys expire: 7d
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "Scenarios")]
    pub(super) redeliver_after: Option<Duration>,
    /// Let the drill advance the clock of a server that it has not started
    #[arg(long, help_heading = "Scenarios")]
    pub(super) advance_clock: bool,
    /// Declare a call read-only, idempotent, key-enforced, repeatable, not-retried, an alert or a retry: 'idempotent=POST api.shop.example/*'; repeatable
    #[arg(long, value_name = "KIND=CALL", help_heading = "Verdict")]
    pub(super) assume: Vec<Assumption>,
    /// Exit with 1 for this verdict too
    #[arg(long, value_name = "VERDICT", value_parser = ["lost"], help_heading = "Verdict")]
    pub(super) fail_on: Option<String>,
    #[command(flatten, next_help_heading = "Verdict")]
    pub(super) accept: AcceptOptions,
    /// What finishes jobs that were left unfinished, 'POST URL', a command or an n8n workflow file; it runs twice after each job
    #[arg(long, value_name = "WHAT", help_heading = "Queues and workers")]
    pub(super) sweep: Option<String>,
    /// The body for --sweep 'POST URL', or the event for a sweeper in a workflow file
    #[arg(long, value_name = "BODY", help_heading = "Queues and workers")]
    pub(super) sweep_data: Option<String>,
    /// A command that kills your worker, to see what it does after a crash
    #[arg(
        long,
        value_name = "COMMAND",
        conflicts_with = "demo",
        help_heading = "Queues and workers"
    )]
    pub(super) worker_kill: Option<String>,
    /// A command that starts it again, with the variables of `ackdrop env`; if it goes on, it ends with the drill
    #[arg(
        long,
        value_name = "COMMAND",
        requires = "worker_kill",
        help_heading = "Queues and workers"
    )]
    pub(super) worker_start: Option<String>,
    /// Do not let the scripted model call a tool again after that tool met a fault
    #[arg(long, help_heading = "Agents")]
    pub(super) no_model_retry: bool,
    /// Let the scripted model call only this tool, instead of all that it is offered; repeatable
    #[arg(long, value_name = "NAME", help_heading = "Agents")]
    pub(super) model_tool: Vec<String>,
    /// Let the scripted model give tools only their `required` arguments, or `all`; by default the drill tries both and keeps one
    #[arg(long, value_name = "WHICH", help_heading = "Agents")]
    pub(super) model_arguments: Option<ToolArguments>,
    /// A run is over when no call has come for this long; set it above your longest wait between two tries
    #[arg(long, value_name = "TIME", default_value = "6s", value_parser = duration, help_heading = "Timing")]
    pub(super) quiet: Duration,
    /// How long a call is held for its client to time out
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration, help_heading = "Timing")]
    pub(super) hold_limit: Duration,
    /// How long one run may take
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = duration, help_heading = "Timing")]
    pub(super) timeout: Duration,
    /// The most scenarios at one time, where their calls can be told apart
    #[arg(long, value_name = "COUNT", default_value_t = JOBS, value_parser = RangedU64ValueParser::<usize>::from(1..=256), help_heading = "Timing")]
    pub(super) jobs: usize,
    #[command(flatten, next_help_heading = "n8n workflow files")]
    pub(super) file: FileOptions,
    /// Start the drill's own server with the objects of this TOML or JSON file, such as the unique columns of a table
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "demo"], help_heading = "Server")]
    pub(super) seed: Option<String>,
    /// Start the drill's own server with this provider file; repeatable
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "demo"], help_heading = "Server")]
    pub(super) provider: Vec<PathBuf>,
    /// Let the drill's processes connect to this web or mail port, such as a local service's, or to `all`; repeatable
    #[arg(long, value_name = "PORT", help_heading = "Server")]
    pub(super) allow_port: Vec<AllowedPort>,
    #[command(flatten, next_help_heading = "Server")]
    pub(super) target: SuiteTarget,
    /// Write the report as one HTML file, to read or to send
    #[arg(long, value_name = "FILE", help_heading = "Reports")]
    pub(super) html: Option<PathBuf>,
    /// Draw the result as a badge, for a README or a shop's page
    #[arg(long, value_name = "FILE.svg", help_heading = "Reports")]
    pub(super) badge: Option<PathBuf>,
    /// Write the report for a CI server
    #[arg(long, value_name = "FILE", help_heading = "Reports")]
    pub(super) junit: Option<PathBuf>,
    /// Write a summary in Markdown, for a pull request
    #[arg(long, value_name = "FILE", help_heading = "Reports")]
    pub(super) markdown: Option<PathBuf>,
    /// The arguments of `ackdrop fix`, if that is the command.
    #[arg(skip)]
    pub(super) fix: Option<Fix>,
}

const EXAMPLES: &str = "\
A baseline run shows which charges, emails and other writes the workflow makes. Then each of them fails in turn, as do its reads, other events come between, and time passes. The drill compares what exists at the end.

Examples:
  ackdrop drill --demo
  ackdrop drill http://localhost:5678/webhook/order -d '{\"order\": \"{run}\", \"email\": \"b@example.com\"}'
  ackdrop drill http://localhost:3000/webhook --stripe-event checkout.session.completed --sign stripe:whsec_123
  ackdrop drill -- python checkout.py '{run}'
  ackdrop drill workflow.json
  ackdrop drill workflows/ --junit drill.xml --markdown drill.md

Each {run} in the URL, the body, a header or the command becomes a new number, so that every run is a new order.
The drill uses the ackdrop at --url, else the one on port 8080, else one of its own. A command gets the variables of `ackdrop env`.
On Linux, what the drill starts cannot connect to web and mail ports directly.

Exit codes: 0 safe, lost work, or only accepted duplicates; 1 a duplicate, or lost work with --fail-on lost; 2 inconclusive, or the drill could not run.";

/// What is drilled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Drilled<'d> {
    Url(&'d str),
    File(&'d str),
    Command,
    Demo,
}

impl Drill {
    pub(super) fn drilled(&self) -> Result<Drilled<'_>, CommandError> {
        let wrong = |text: String| Err(CommandError::Usage(text));
        let readers = [
            self.workflow.as_deref(),
            self.data.as_deref().and_then(|data| data.strip_prefix('@')),
            self.file.credentials.as_deref(),
        ];
        let more = self.more.iter().filter(|name| *name == STDIN).count();
        if readers.iter().filter(|name| **name == Some(STDIN)).count() + more > 1 {
            return wrong("only one argument can read standard input".to_owned());
        }
        let has_url = self.workflow.iter().chain(&self.more).any(|name| name.contains("://"));
        if self.stripe_event.is_some() && !has_url {
            return wrong("--stripe-event needs the URL of your webhook handler".to_owned());
        }
        let is_command = self
            .workflow
            .iter()
            .all(|name| name != STDIN && !name.contains(['.', '/']) && !Path::new(name).exists());
        match (self.workflow.as_deref(), self.more.first()) {
            (Some(first), Some(second)) if has_url || is_command => wrong(format!(
                "`{}` follows `{}`, but a drill takes one URL, or workflow files. A command stands behind --",
                secrets::clean(second),
                secrets::clean(first)
            )),
            (Some(url), _) if url.contains("://") => Ok(Drilled::Url(url)),
            (Some(name), _) if !Path::new(name).exists() && begins_with_host(name) => wrong(format!(
                "`{}` is no file; for a URL, put http:// in front",
                secrets::clean(name)
            )),
            (Some(name), _) => Ok(Drilled::File(name)),
            (None, _) if self.demo => Ok(Drilled::Demo),
            (None, _) if !self.command.is_empty() => Ok(Drilled::Command),
            (None, _) => {
                wrong("there is no workflow: give the URL that starts it, a command behind --, or --demo".to_owned())
            }
        }
    }

    /// Returns the flags that set up the drill's own server, each with a space after it.
    pub(super) fn server_flags(&self) -> String {
        let seed = self.seed.iter().map(|file| format!("--seed {} ", quoted(file)));
        let providers = self
            .provider
            .iter()
            .map(|file| format!("--provider {} ", quoted(&file.to_string_lossy())));
        seed.chain(providers).collect()
    }

    /// Returns the method and the URL of a sweeper that is no command.
    pub(super) fn sweep_request(&self) -> Option<(Method, &str)> {
        let (method, url) = self.sweep.as_deref()?.split_once(' ')?;
        Some((method.parse().ok()?, url.trim())).filter(|_| url.starts_with("http"))
    }

    /// Returns the sweeper's file, if it is an n8n workflow beside others.
    pub(super) fn sweep_file(&self, drilled: Drilled<'_>) -> Option<&str> {
        let is_workflow = |name: &&str| {
            let path = Path::new(name);
            path.extension().is_some_and(|end| end.eq_ignore_ascii_case("json"))
                && (path.is_file() || !name.contains(' '))
        };
        self.sweep
            .as_deref()
            .filter(|_| matches!(drilled, Drilled::File(_)))
            .filter(is_workflow)
    }

    /// Returns whether the drill starts a process of the user's.
    pub(super) fn starts_processes(&self, drilled: Drilled<'_>) -> bool {
        matches!(drilled, Drilled::File(_)) || self.starts_commands(drilled)
    }

    /// Returns whether it starts any besides n8n.
    pub(super) fn starts_commands(&self, drilled: Drilled<'_>) -> bool {
        let has_sweeper = self.sweep.is_some() && self.sweep_request().is_none() && self.sweep_file(drilled).is_none();
        drilled == Drilled::Command || has_sweeper || self.worker_start.is_some()
    }

    /// Returns the flags that were given and have no effect, each with the reason.
    pub(super) fn ignored(&self, drilled: Drilled<'_>) -> Vec<String> {
        let is_file = matches!(drilled, Drilled::File(_));
        let is_serial = is_file || self.sweep.is_some() || self.redeliver_after.is_some();
        let mut all = vec![
            (
                self.request != Method::POST && !matches!(drilled, Drilled::Url(_) | Drilled::Demo),
                "-X",
                "it is for a URL",
            ),
            (
                self.sweep_data.is_some()
                    && self.sweep.is_some()
                    && self.sweep_request().is_none()
                    && self.sweep_file(drilled).is_none(),
                "--sweep-data",
                "the sweeper is a command",
            ),
            (
                self.sweep_data.is_some() && self.sweep.is_none() && !is_file,
                "--sweep-data",
                "there is no --sweep",
            ),
            (
                is_serial && ![1, JOBS].contains(&self.jobs),
                "--jobs",
                "with a workflow file, a sweeper or --redeliver-after, scenarios run one by one",
            ),
            (
                !self.allow_port.is_empty() && !self.starts_processes(drilled),
                "--allow-port",
                "this drill starts no process",
            ),
        ];
        let event = [
            (self.data.is_some(), "-d"),
            (!self.header.is_empty(), "-H"),
            (self.sign.is_some(), "--sign"),
        ];
        all.extend(event.map(|(is_given, flag)| {
            (
                is_given && self.workflow.is_none(),
                flag,
                "it is for a URL or a workflow file",
            )
        }));
        let is_open = self.allow_port.iter().any(|port| !port.has_effect());
        all.push((is_open, "--allow-port", "only web and mail ports are blocked"));
        all.extend(
            self.file
                .given()
                .map(|flag| (!is_file, flag, "it is for a workflow file")),
        );
        let ignored = all.into_iter().filter(|(is_ignored, ..)| *is_ignored);
        ignored
            .map(|(_, flag, why)| format!("{flag} has no effect: {why}"))
            .collect()
    }
}

/// Returns whether a name looks like a URL without its scheme: `localhost:5678/webhook`, `shop.example/order`.
fn begins_with_host(name: &str) -> bool {
    let (first, path) = name.split_once('/').unwrap_or((name, ""));
    let has_port = first
        .rsplit_once(':')
        .is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let is_domain = first.contains('.') && !Path::new(first).exists() && !path.is_empty() && !path.contains('.');
    has_port || first == "localhost" || is_domain
}
