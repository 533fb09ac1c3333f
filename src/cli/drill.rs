//! `ackdrop drill` finds out where a workflow does something twice, and `ackdrop fix` repairs that in an n8n workflow file.

mod arguments;
mod file;
mod fix;
mod fix_arguments;
mod output;
mod progress;
mod server;
mod triggers;
mod worker;
mod workflows;

use std::time::Duration;

use tokio::sync::mpsc::unbounded_channel;
use tokio_util::sync::CancellationToken;

pub(super) use self::arguments::Drill;
use self::arguments::Target;
pub(super) use self::fix_arguments::Fix;
use self::progress::ProgressDisplay;
use self::server::{ProcessSetup, UsedServer};
use super::serve::Signals;
use super::{CommandError, CommandOutcome, Console};
use crate::deliver::{SignatureScheme, SigningSecret};
use crate::drill::{self, DrillOptions, DrillOutcome, DrillSet, Subject, Trigger, WorkerCommands};
use crate::ledger::secrets;
use crate::terminal::printable_lines;

/// The waits of the demo, whose shop is known to be quick.
const DEMO_QUIET: Duration = Duration::from_millis(500);
const DEMO_HOLD_LIMIT: Duration = Duration::from_secs(1);

impl Drill {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        if let Some(fix) = &self.fix {
            return fix.run(&self, console).await;
        }
        let result = self.run_all(console).await;
        self.conclude(result, console)
    }

    async fn run_all(&self, console: &mut Console<'_>) -> Result<DrillSet, CommandError> {
        let target = self.drilled()?;
        for ignored in self.ignored(target) {
            console.say(&format!("ackdrop: {ignored}"));
        }
        // If this process is killed, no earlier report must stay in place.
        self.replace_old_reports("the drill was ended before it had a result")?;
        let mut signals = Signals::new()?;
        let server = UsedServer::find(self, target, console).await?;
        if server.own.is_none() {
            console.say(&format!(
                "Using the ackdrop server at {}.",
                secrets::clean(&server.client.url)
            ));
        }
        let result = self.run_with(target, &server, &mut signals, console).await;
        server.stop().await;
        result
    }

    async fn run_with(
        &self,
        target: Target<'_>,
        server: &UsedServer,
        signals: &mut Signals,
        console: &mut Console<'_>,
    ) -> Result<DrillSet, CommandError> {
        let early = || CommandError::Usage("stopped before anything was tried".to_owned());
        let (setup, settings) = tokio::select! {
            prepared = self.prepare(target, server, console) => prepared?,
            () = signals.next() => return Err(early()),
        };
        let options = |trigger| self.options(target, server, &setup, &settings, trigger);
        if let Target::File(_) = target {
            let set = self.drill_files(server, &setup, &options, signals, console).await?;
            return set.ok_or_else(early);
        }
        let options = tokio::select! {
            trigger = self.trigger(target, server, &setup, console) => options(trigger?),
            () = signals.next() => return Err(early()),
        };
        let mut set = DrillSet::default();
        set.add(Subject::default(), run_drill(&options, signals, console).await);
        Ok(set)
    }

    /// Returns how processes are started, and the signing secret and the sweeper.
    async fn prepare(
        &self,
        target: Target<'_>,
        server: &UsedServer,
        console: &mut Console<'_>,
    ) -> Result<(ProcessSetup, (Option<SigningSecret>, Option<Trigger>)), CommandError> {
        let sign = self
            .sign
            .as_deref()
            .map(signing_secret)
            .transpose()?
            .filter(|_| self.workflow.is_some());
        if sign.is_some() && matches!(target, Target::File(_)) {
            return Err(CommandError::Usage(
                "--sign is for a URL; a workflow file gets its event unsigned".to_owned(),
            ));
        }
        let setup = server.process_setup(self, target, console).await?;
        let is_url = matches!(target, Target::Url(_));
        if let Some(warning) = drill::network_warning(is_url, setup.firewall.as_deref()).filter(|_| !self.demo) {
            console.say(&warning);
        }
        let sweep = if self.sweep_file(target).is_some() {
            None
        } else {
            self.sweeper(&setup, console)?
        };
        Ok((setup, (sign, sweep)))
    }

    fn options(
        &self,
        target: Target<'_>,
        server: &UsedServer,
        setup: &ProcessSetup,
        (sign, sweep): &(Option<SigningSecret>, Option<Trigger>),
        trigger: Trigger,
    ) -> DrillOptions {
        let worker = self.worker_kill.clone().map(|kill| WorkerCommands {
            kill,
            start: self.worker_start.clone(),
        });
        DrillOptions {
            is_private: server.own.is_some() && !matches!(target, Target::Url(_)),
            sign: sign.clone(),
            quiet: if self.demo {
                self.quiet.min(DEMO_QUIET)
            } else {
                self.quiet
            },
            timeout: self.timeout,
            hold_limit: if self.demo {
                self.hold_limit.min(DEMO_HOLD_LIMIT)
            } else {
                self.hold_limit
            },
            jobs: self.jobs,
            once: self.once,
            model_retry: !self.no_model_retry,
            model_tools: self.model_tool.clone(),
            sweep: sweep.clone(),
            worker_env: setup.variables.clone(),
            firewall: setup.firewall.clone(),
            worker,
            only: self.only.clone(),
            skip: self.skip.clone(),
            assumptions: self.assume.clone(),
            fails_on_lost: self.fail_on.is_some(),
            flags: drill::flags(self.target.url.as_deref(), self.target.scope.as_deref()) + &self.server_flags(),
            is_demo: self.demo,
            ..DrillOptions::new(server.client.clone(), trigger, CancellationToken::new())
        }
    }
}

/// Runs one drill and shows its progress, if standard error is open. A signal stops it, and cancels `options.stop`.
async fn run_drill(options: &DrillOptions, signals: &mut Signals, console: &mut Console<'_>) -> DrillOutcome {
    let (sender, mut steps) = unbounded_channel();
    let mut progress = ProgressDisplay::new();
    let mut run = std::pin::pin!(drill::run(options, &sender));
    let result = loop {
        tokio::select! {
            biased;
            Some(step) = steps.recv() => drop(progress.show(step, console.err)),
            result = &mut run => break result,
            () = signals.next(), if !options.stop.is_cancelled() => options.stop.cancel(),
        }
    };
    drop(progress.clear(console.err));
    result.unwrap_or_else(|error| DrillOutcome::of_error(options, &printable_lines(&error.to_string())))
}

fn signing_secret(text: &str) -> Result<SigningSecret, CommandError> {
    let (scheme, secret) = match text.split_once(':') {
        Some(("stripe", secret)) => (SignatureScheme::Stripe, secret),
        Some(("standard", secret)) => (SignatureScheme::Standard, secret),
        _ => {
            return Err(CommandError::Usage(
                "--sign is stripe:SECRET or standard:SECRET".to_owned(),
            ));
        }
    };
    SigningSecret::parse(scheme, secret)
        .map_err(|allowed| CommandError::Usage(format!("the secret of --sign must be {allowed}")))
}
