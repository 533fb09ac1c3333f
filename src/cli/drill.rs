//! `ackdrop drill`: find out where a workflow does something twice.

mod file;
mod worker;

use std::path::{Path, PathBuf};
use std::time::Duration;

use http::Method;
use tokio::sync::mpsc::unbounded_channel;
use tokio_util::sync::CancellationToken;

use self::file::{FileOptions, is_file};
use super::assert::junit::{self, Case};
use super::serve::Signals;
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console, env};
use crate::Suite;
use crate::client::SuiteClient;
use crate::config::{Config, duration};
use crate::deliver::{AllowedHosts, DeliveryTarget, HttpSender};
use crate::drill::{self, Cell, CellName, Progress, Report, Trigger, WorkerCommands};

/// The arguments of `ackdrop drill`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Drill {
    /// The URL that starts your workflow, such as an n8n webhook; or an n8n workflow file
    #[arg(value_name = "URL|FILE", conflicts_with = "command")]
    workflow: Option<String>,
    /// The body of the event; @FILE reads a file
    #[arg(long, short, value_name = "BODY", requires = "workflow")]
    data: Option<String>,
    /// The method
    #[arg(long, short = 'X', value_name = "METHOD", default_value = "POST")]
    request: Method,
    /// A header of the event: 'Name: value'; repeatable
    #[arg(long, short = 'H', value_name = "HEADER", requires = "workflow")]
    header: Vec<String>,
    /// Or a command that does the job once and ends, behind --
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
    /// Try it on a small shop inside this program
    #[arg(long, conflicts_with_all = ["workflow", "command", "url"])]
    demo: bool,
    /// Run only this scenario, such as 2:no-answer, or `twins` for concurrent duplicates; repeatable
    #[arg(long, value_name = "SCENARIO")]
    only: Vec<CellName>,
    /// Let the event come only once, even if the workflow ends in an error
    #[arg(long)]
    once: bool,
    /// What finishes jobs that were left unfinished, 'POST URL' or a command; it runs twice after each job
    #[arg(long, value_name = "WHAT")]
    sweep: Option<String>,
    /// The body for --sweep 'POST URL'
    #[arg(long, value_name = "BODY", requires = "sweep")]
    sweep_data: Option<String>,
    /// A command that kills your worker, to see what it does after a crash
    #[arg(long, value_name = "COMMAND", requires = "workflow")]
    worker_kill: Option<String>,
    /// A command that starts it again, if nothing else does; if it goes on, it ends with the drill
    #[arg(long, value_name = "COMMAND", requires = "worker_kill")]
    worker_start: Option<String>,
    /// How long nothing must come until a run is over; longer than your longest wait between two tries
    #[arg(long, value_name = "TIME", default_value = "6s", value_parser = duration)]
    quiet: Duration,
    /// How long one run may take
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = duration)]
    timeout: Duration,
    #[command(flatten)]
    file: FileOptions,
    /// Write the report as one HTML file, to read or to send
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Draw the result as a badge, for a README or a shop's page
    #[arg(long, value_name = "FILE.svg")]
    badge: Option<PathBuf>,
    /// Write the report for a CI server
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    target: SuiteTarget,
}

const EXAMPLES: &str = "\
A baseline run shows which charges, emails and other writes the workflow makes. Then each response is lost in turn.

Examples:
  ackdrop drill --demo
  ackdrop drill http://localhost:5678/webhook/order -d '{\"order\": \"{run}\", \"email\": \"b@example.com\"}'
  ackdrop drill -- python worker.py '{run}'
  ackdrop drill workflow.json

Each {run} in the URL, the body, a header or the command becomes a new number, so that every run is a new order.
The drill uses the ackdrop at --url, else the one on port 8080, else one of its own. A command gets the variables of `ackdrop env`.

Exit codes: 0 nothing happened too often; 1 something did; 2 the drill could not run.";

/// The suite that a drill uses.
struct UsedSuite {
    client: SuiteClient,
    /// The suite, if the drill started it.
    own: Option<Suite>,
}

impl Drill {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        if self.workflow.is_none() && self.command.is_empty() && !self.demo {
            return Err(no_workflow());
        }
        for file in [&self.html, &self.badge, &self.junit].into_iter().flatten() {
            junit::check_folder(file).map_err(|error| cannot_write(file, &error))?;
        }
        let mut signals = Signals::new()?;
        let used = self.suite(console).await?;
        let result = self.run_with(&used, &mut signals, console).await;
        if let Some(suite) = used.own {
            env::forget(&used.client.url);
            suite.stop().await;
        }
        result
    }

    async fn run_with(
        &self,
        used: &UsedSuite,
        signals: &mut Signals,
        console: &mut Console<'_>,
    ) -> Result<CommandOutcome, CommandError> {
        let stop = CancellationToken::new();
        let trigger = tokio::select! {
            trigger = self.trigger(used, console) => trigger?,
            () = signals.next() => return Err(CommandError::Usage("stopped before anything was tried".to_owned())),
        };
        let drill = drill::Drill {
            client: used.client.clone(),
            once: self.once || !trigger.reports_errors(),
            trigger,
            quiet: if self.demo {
                self.quiet.min(Duration::from_millis(500))
            } else {
                self.quiet
            },
            timeout: self.timeout,
            sweep: self.sweep(used).await?,
            worker: self.worker_kill.clone().map(|kill| WorkerCommands {
                kill,
                start: self.worker_start.clone(),
            }),
            only: self.only.clone(),
            flags: drill::flags(self.target.url.as_deref(), self.target.scope.as_deref()),
            stop: stop.clone(),
        };
        let (sender, mut progress) = unbounded_channel();
        let mut run = std::pin::pin!(drill.run(&sender));
        let result = loop {
            tokio::select! {
                biased;
                Some(step) = progress.recv() => tell(&step, console)?,
                result = &mut run => break result,
                () = signals.next(), if !stop.is_cancelled() => stop.cancel(),
            }
        };
        while let Ok(step) = progress.try_recv() {
            tell(&step, console)?;
        }
        let mut report = result.map_err(|error| CommandError::Usage(error.to_string()))?;
        if self.demo {
            "--demo".clone_into(&mut report.target);
        }
        self.print(&report, console)?;
        let incomplete = |why: &str| Err(CommandError::Usage(why.to_owned()));
        match report.failed() {
            0 if report.all_met() => Ok(CommandOutcome::Success),
            0 if report.not_tried.is_empty() => {
                incomplete("some faults did not meet their call, so they prove nothing")
            }
            0 => incomplete("stopped before everything was tried"),
            _ => Ok(CommandOutcome::Failure),
        }
    }

    fn print(&self, report: &Report, console: &mut Console<'_>) -> Result<(), CommandError> {
        if self.target.json {
            writeln!(console.out, "{}", drill::json(report))?;
        } else {
            write!(console.out, "{}", drill::text(report, console.color))?;
        }
        let write = |file: &Path, text: &str| junit::write(file, text).map_err(|error| cannot_write(file, &error));
        if let Some(file) = &self.html {
            write(file, &drill::html(report))?;
            writeln!(console.err, "Report:  {}", file.display())?;
        }
        if let Some(file) = &self.badge {
            write(file, &drill::badge(report))?;
        }
        if let Some(file) = &self.junit {
            let cases: Vec<Case> = report.cells.iter().map(|cell| case(report, cell)).collect();
            write(file, &junit::render("ackdrop drill", &cases, "0"))?;
        }
        console.out.flush()?;
        Ok(())
    }

    /// Finds the suite: the one that the user names, else the one on the usual port, else one of its own.
    async fn suite(&self, console: &Console<'_>) -> Result<UsedSuite, CommandError> {
        let client = self.target.client(console.env)?;
        let is_named = self.target.url.is_some() || console.env.contains_key("ACKDROP_URL");
        let is_there = async || {
            client
                .ask_within(Duration::from_secs(2), Method::GET, "/_ready", None)
                .await
                .is_ok()
        };
        let has_file = self.workflow.as_deref().is_some_and(is_file);
        if !self.demo && (is_named || (!has_file && is_there().await)) {
            return Ok(UsedSuite { client, own: None });
        }
        // A workflow that runs already can only know the usual ports. All others learn the ports from variables.
        let builder = if self.workflow.is_some() && !has_file {
            Config::default().builder()
        } else {
            Suite::builder()
        };
        // Hosts that nobody described are played too, so that a workflow reaches its end.
        let builder = builder.stand_in(!self.demo);
        let suite = builder
            .start()
            .await
            .map_err(|error| CommandError::Usage(format!("cannot start a suite: {error}")))?;
        let http = suite
            .addresses()
            .http()
            .ok_or_else(|| CommandError::Usage("the suite has no HTTP listener".to_owned()))?;
        let client = SuiteClient {
            url: format!("http://{http}"),
            token: None,
            ..client
        };
        Ok(UsedSuite {
            client,
            own: Some(suite),
        })
    }

    async fn trigger(&self, used: &UsedSuite, console: &mut Console<'_>) -> Result<Trigger, CommandError> {
        if let Some(file) = self.workflow.as_deref().filter(|workflow| is_file(workflow)) {
            let event = self.body()?;
            return self.file.trigger(file, &event, self.timeout, used, console).await;
        }
        if !self.command.is_empty() {
            return Ok(Trigger::Command {
                words: self.command.clone(),
                env: env::variables(&used.client).await?,
            });
        }
        let (url, body) = match (&self.workflow, &used.own) {
            (Some(url), _) => (url.clone(), self.body()?),
            (None, None) => return Err(no_workflow()),
            (None, Some(suite)) => {
                let url = worker::start(suite.addresses()).await?;
                (url, r#"{"order": "{run}", "email": "b@example.com"}"#.to_owned())
            }
        };
        let mut headers = Vec::new();
        for header in &self.header {
            let pair = header
                .split_once(':')
                .ok_or_else(|| CommandError::Usage(format!("`{header}` is no header; write 'Name: value'")))?;
            headers.push((pair.0.trim().to_owned(), pair.1.trim().to_owned()));
        }
        self.request(self.request.clone(), url, headers, body)
    }

    fn request(
        &self,
        method: Method,
        url: String,
        headers: Vec<(String, String)>,
        body: String,
    ) -> Result<Trigger, CommandError> {
        let target = DeliveryTarget::parse(&url.replace("{run}", "1"));
        let hint = if url.contains("://") {
            ""
        } else {
            "; it begins with http:// or https://"
        };
        let target = target.map_err(|error| CommandError::Usage(format!("`{url}` {error}{hint}")))?;
        // The user has named this host, wherever it is.
        let sender = HttpSender::new(AllowedHosts::new(&[target.host().to_owned()]), []);
        let sender = sender
            .map_err(|error| CommandError::Usage(error.to_string()))?
            .timeout(self.timeout);
        Ok(Trigger::Request {
            method,
            url,
            headers,
            body,
            sender: Box::new(sender),
        })
    }

    async fn sweep(&self, used: &UsedSuite) -> Result<Option<Trigger>, CommandError> {
        let Some(sweep) = &self.sweep else { return Ok(None) };
        if let Some((method, url)) = sweep.split_once(' ').filter(|(_, url)| url.starts_with("http"))
            && let Ok(method) = method.parse::<Method>()
        {
            let body = self.sweep_data.clone().unwrap_or_default();
            return self.request(method, url.trim().to_owned(), Vec::new(), body).map(Some);
        }
        let words = ["sh", "-c", sweep].map(str::to_owned).to_vec();
        Ok(Some(Trigger::Command {
            words,
            env: env::variables(&used.client).await?,
        }))
    }

    fn body(&self) -> Result<String, CommandError> {
        let data = self.data.clone().unwrap_or_default();
        match data.strip_prefix('@') {
            Some(file) => std::fs::read_to_string(file)
                .map_err(|error| CommandError::Usage(format!("cannot read {file}: {error}"))),
            None => Ok(data),
        }
    }
}

fn cannot_write(file: &Path, error: &std::io::Error) -> CommandError {
    CommandError::Usage(format!("cannot write {}: {error}", file.display()))
}

fn no_workflow() -> CommandError {
    let text = "there is no workflow: give the URL that starts it, a command behind --, or --demo";
    CommandError::Usage(text.to_owned())
}

/// Tells a person how far the drill is.
fn tell(step: &Progress, console: &mut Console<'_>) -> Result<(), CommandError> {
    match step {
        Progress::Normal => writeln!(console.err, "Running it twice as it is, to see what it does…")?,
        Progress::Planned { report, estimate } => {
            let plural = |n: usize, what: &str| format!("{n} {what}{}", if n == 1 { "" } else { "s" });
            writeln!(
                console.err,
                "It makes {}. Now {}, with one thing going wrong in each: up to {} s. Ctrl+C ends it early.",
                plural(report.names.len(), "call"),
                plural(report.not_tried.len(), "run"),
                estimate.as_secs().max(1)
            )?;
        }
        Progress::Done(cell) => {
            let most = cell.counts.iter().max().copied().unwrap_or_default();
            let text = match cell.name.call {
                _ if cell.failed() => format!("{most} ✗"),
                Some(_) if cell.count() == 0 => "0 ?".to_owned(),
                _ => "1".to_owned(),
            };
            writeln!(console.err, "  {:<18} {text}", cell.name.to_string())?;
        }
    }
    Ok(())
}

fn case(report: &Report, cell: &Cell) -> Case {
    let what = cell.name.call.map_or_else(
        || "the same event twice at once".to_owned(),
        |call| report.names[call].title(),
    );
    let wrong = report.reason_of(cell).map(|reason| {
        let text = format!(
            "{}\n{}\nRepeat it: {}",
            reason.why,
            reason.change,
            report.repeat(cell.name)
        );
        ("failure", reason.why, text)
    });
    Case {
        name: format!("{} {what}", cell.name),
        wrong,
    }
}
