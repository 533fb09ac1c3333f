//! `ackdrop drill` finds out where a workflow does something twice, and `ackdrop fix` repairs that in an n8n workflow file.

mod accept;
mod arguments;
mod file;
mod fix;
mod fix_arguments;
mod output;
mod progress;
mod server;
mod targets;
#[cfg(test)]
mod tests;
mod worker;
mod workflows;

use std::sync::Arc;
use std::time::Duration;

pub(super) use self::arguments::Drill;
use self::arguments::Drilled;
pub(super) use self::fix_arguments::Fix;
use self::progress::Progress;
use self::server::{ProcessSetup, UsedServer};
use super::{CommandError, CommandOutcome, Console};
use crate::drill::acceptance::AcceptedEntries;
use crate::drill::options::{ClockAccess, DrillOptions, flags};
use crate::drill::outcome::network;
use crate::drill::runner::run_to_outcome;
use crate::drill::set::{DrillSet, Subject};
use crate::drill::target::{Target, WorkerCommands};
use crate::ledger::secrets;

/// The waits of the demo, whose shop is known to be quick.
const DEMO_QUIET: Duration = Duration::from_millis(500);
const DEMO_HOLD_LIMIT: Duration = Duration::from_secs(1);

impl Drill {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        // Boxed, because these futures are large, and every command's future would be as large with them.
        if let Some(fix) = &self.fix {
            return Box::pin(fix.run(&self, console)).await;
        }
        let result = Box::pin(self.run_all(console)).await;
        self.conclude(result, console)
    }

    async fn run_all(&self, console: &mut Console<'_>) -> Result<DrillSet, CommandError> {
        let drilled = self.drilled()?;
        for ignored in self.ignored(drilled) {
            console.say(&format!("ackdrop: {ignored}"));
        }
        // If this process is killed, no earlier report must stay in place.
        self.replace_old_reports("the drill was ended before it had a result")?;
        let accepted = self.accept.read()?;
        let mut progress = Progress::new()?;
        let server = UsedServer::find(self, drilled, console).await?;
        if server.own.is_none() {
            console.say(&format!(
                "Using the ackdrop server at {}.",
                secrets::clean(&server.client.url)
            ));
        }
        let result = self.run_with(drilled, &server, &accepted, &mut progress, console).await;
        server.stop().await;
        let mut set = result?;
        set.note_unmatched(accepted.into_keys().map(|entry| entry.name));
        Ok(set)
    }

    async fn run_with(
        &self,
        drilled: Drilled<'_>,
        server: &UsedServer,
        accepted: &AcceptedEntries,
        progress: &mut Progress,
        console: &mut Console<'_>,
    ) -> Result<DrillSet, CommandError> {
        let early = || CommandError::Usage("stopped before anything was tried".to_owned());
        let sign = self.signing_secret(drilled)?;
        let setup = progress
            .unless_stopped(server.process_setup(self, drilled, console))
            .await
            .ok_or_else(early)??;
        let is_url = matches!(drilled, Drilled::Url(_));
        if let Some(warning) = network::warning(is_url, setup.firewall.as_deref()).filter(|_| !self.demo) {
            console.say(&warning);
        }
        let sweep = self.sweeper(drilled, &setup, console)?;
        let stop = progress.stop.clone();
        let options = |target| DrillOptions {
            sweep: sweep.clone(),
            stop: stop.clone(),
            accepted: accepted.clone(),
            may_accept: self.accept.is_given(),
            ..self.options(drilled, server, &setup, target)
        };
        if let Drilled::File(_) = drilled {
            let set = self.drill_files(server, &setup, &options, progress, console).await?;
            return set.ok_or_else(early);
        }
        let target = progress
            .unless_stopped(self.drill_target(drilled, server, &setup, sign, console))
            .await;
        let (options, steps) = (options(target.ok_or_else(early)??), progress.steps.clone());
        let mut set = DrillSet::default();
        set.add(
            Subject::default(),
            progress.follow(run_to_outcome(&options, &steps), console).await,
        );
        Ok(set)
    }

    fn options(
        &self,
        drilled: Drilled<'_>,
        server: &UsedServer,
        setup: &ProcessSetup,
        target: Arc<dyn Target>,
    ) -> DrillOptions {
        let worker = self.worker_kill.clone().map(|kill| WorkerCommands {
            kill,
            start: self.worker_start.clone(),
        });
        let mut options = DrillOptions {
            is_private: server.own.is_some() && !matches!(drilled, Drilled::Url(_)),
            clock: match (&server.own, self.advance_clock) {
                (Some(_), _) => ClockAccess::Owned,
                (None, true) => ClockAccess::Granted,
                (None, false) => ClockAccess::Denied,
            },
            redeliver_after: self.redeliver_after,
            quiet: self.quiet,
            timeout: self.timeout,
            hold_limit: self.hold_limit,
            jobs: self.jobs,
            once: self.once,
            model_retry: !self.no_model_retry,
            model_tools: self.model_tool.clone(),
            model_arguments: self.model_arguments,
            worker_env: setup.variables.clone(),
            firewall: setup.firewall.clone(),
            worker,
            only: self.only.clone(),
            skip: self.skip.clone(),
            assumptions: self.assume.clone(),
            fails_on_lost: self.fail_on.is_some(),
            flags: flags(self.target.url.as_deref(), self.target.scope.as_deref()) + &self.server_flags(),
            is_demo: self.demo,
            ..DrillOptions::new(
                server.client.clone(),
                target,
                tokio_util::sync::CancellationToken::new(),
            )
        };
        if self.demo {
            options.quiet = self.quiet.min(DEMO_QUIET);
            options.hold_limit = self.hold_limit.min(DEMO_HOLD_LIMIT);
        }
        options
    }
}
