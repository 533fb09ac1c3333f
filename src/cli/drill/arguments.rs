//! The arguments of `ackdrop drill`, and what they name.

use std::path::{Path, PathBuf};

use clap::builder::PossibleValuesParser;
use http::Method;

use super::also::FurtherTrigger;
use super::file::FileOptions;
use super::fix_arguments::Fix;
use crate::cli::CommandError;
use crate::cli::target::SuiteTarget;
use crate::drill::scenario::scenario_list;
use crate::drill::spec::{DrillSpec, JOBS};
use crate::input::STDIN;
use crate::ledger::secrets;
use crate::mocks::stripe::trigger::event_names;

/// The arguments of `ackdrop drill`.
#[derive(Debug, Default, clap::Args)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", scenario_list()))]
#[command(mut_arg("stripe_event", |arg| arg.value_parser(PossibleValuesParser::new(event_names())).hide_possible_values(true)))]
pub struct Drill {
    #[command(flatten)]
    pub(super) spec: DrillSpec,
    #[command(flatten, next_help_heading = "n8n workflow files")]
    pub(super) file: FileOptions,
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
  ackdrop drill http://localhost:3000/webhook -d '{\"user\": \"{run}\"}' --app 'npm start' --setup './add-user {run}' --database sqlite:app.db
  ackdrop drill http://localhost:3000/webhook --stripe-checkout --sign stripe:whsec_123 --app 'npm start' --setup './buy {run}' --database sqlite:app.db
  ackdrop drill -- python checkout.py '{run}'
  ackdrop drill workflow.json
  ackdrop drill workflows/ --junit drill.xml --markdown drill.md

Each {run} in the URL, the body, a header or the command becomes a new number, so that every run is a new order.
The drill uses the ackdrop at --url, else the one on port 8080, else one of its own. A command gets the variables of `ackdrop env`.
On Linux, what the drill starts cannot connect to web and mail ports directly.

Exit codes: 0 safe, lost work, or only accepted duplicates; 1 a duplicate, diverged data, or lost work with --fail-on lost; 2 inconclusive, or the drill could not run.";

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
            self.spec.workflow.as_deref(),
            self.spec.data.as_deref().and_then(|data| data.strip_prefix('@')),
            self.file.credentials.as_deref(),
        ];
        let more = self.spec.more.iter().filter(|name| *name == STDIN).count();
        if readers.iter().filter(|name| **name == Some(STDIN)).count() + more > 1 {
            return wrong("only one argument can read standard input".to_owned());
        }
        let has_url = self
            .spec
            .workflow
            .iter()
            .chain(&self.spec.more)
            .any(|name| name.contains("://"));
        if self.spec.stripe_event.is_some() && !has_url {
            return wrong("--stripe-event needs the URL of your webhook handler".to_owned());
        }
        if self.spec.stripe_checkout && !has_url {
            return wrong("--stripe-checkout needs the URL of your webhook handler".to_owned());
        }
        let is_command = self
            .spec
            .workflow
            .iter()
            .all(|name| name != STDIN && !name.contains(['.', '/']) && !Path::new(name).exists());
        match (self.spec.workflow.as_deref(), self.spec.more.first()) {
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
            (None, _) if self.spec.demo => Ok(Drilled::Demo),
            (None, _) if !self.spec.command.is_empty() => Ok(Drilled::Command),
            (None, _) if self.spec.config.is_some() => wrong("there is no workflow: give the config file a `target`, such as the URL of your handler, or a `command`".to_owned()),
            (None, _) => {
                wrong("there is no workflow: give the URL that starts it, a command behind --, or --demo".to_owned())
            }
        }
    }

    /// Returns the method and the URL of a sweeper that is no command.
    pub(super) fn sweep_request(&self) -> Option<(Method, &str)> {
        request_line(self.spec.sweep.as_deref()?)
    }

    /// Returns the sweeper's file, if it is an n8n workflow beside others.
    pub(super) fn sweep_file(&self, drilled: Drilled<'_>) -> Option<&str> {
        let is_workflow = |name: &&str| {
            let path = Path::new(name);
            path.extension().is_some_and(|end| end.eq_ignore_ascii_case("json"))
                && (path.is_file() || !name.contains(' '))
        };
        self.spec
            .sweep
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
        let commands = [
            &self.spec.worker_start,
            &self.spec.app,
            &self.spec.setup,
            &self.spec.state,
        ];
        let is_command = |text: &String| matches!(FurtherTrigger::parse(text), Ok(FurtherTrigger::Command(_)));
        drilled == Drilled::Command
            || self.has_sweep_command(drilled)
            || self.spec.also.iter().any(is_command)
            || commands.iter().any(|one| one.is_some())
    }

    fn has_sweep_command(&self, drilled: Drilled<'_>) -> bool {
        self.spec.sweep.is_some() && self.sweep_request().is_none() && self.sweep_file(drilled).is_none()
    }

    /// Returns the flags that were given and have no effect, each with the reason.
    pub(super) fn ignored(&self, drilled: Drilled<'_>) -> Vec<String> {
        let (spec, is_file) = (&self.spec, matches!(drilled, Drilled::File(_)));
        let is_serial = is_file
            || spec.sweep.is_some()
            || spec.redeliver_after.is_some()
            || spec.setup.is_some()
            || spec.watches_data();
        let (has_sweep_data, has_no_event) = (spec.sweep_data.is_some(), spec.workflow.is_none());
        let for_event = "it is for a URL or a workflow file";
        #[rustfmt::skip]
        let all = [
            ("-X", spec.request != Method::POST && (is_file || drilled == Drilled::Command), "it is for a URL"),
            ("--sweep-data", has_sweep_data && self.has_sweep_command(drilled), "the sweeper is a command"),
            ("--sweep-data", has_sweep_data && spec.sweep.is_none() && !is_file, "there is no --sweep"),
            ("--jobs", is_serial && ![1, JOBS].contains(&spec.jobs), "with a workflow file, a sweeper, a setup, watched data or --redeliver-after, scenarios run one by one"),
            ("--allow-port", !spec.allow_port.is_empty() && !self.starts_processes(drilled), "this drill starts no process"),
            ("-d", has_no_event && spec.data.is_some(), for_event),
            ("-H", has_no_event && !spec.header.is_empty(), for_event),
            ("--sign", has_no_event && spec.sign.is_some(), for_event),
            ("--allow-port", spec.allow_port.iter().any(|port| !port.has_effect()), "only web and mail ports are blocked"),
        ];
        let for_files = (self.file.given()).map(|flag| (flag, !is_file, "it is for a workflow file"));
        let ignored = all.into_iter().chain(for_files).filter(|(_, applies, _)| *applies);
        Vec::from_iter(ignored.map(|(flag, _, why)| format!("{flag} has no effect: {why}")))
    }
}

/// Reads `POST URL`.
pub(super) fn request_line(text: &str) -> Option<(Method, &str)> {
    let (method, url) = text.split_once(' ')?;
    Some((method.parse().ok()?, url.trim())).filter(|_| url.starts_with("http"))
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
