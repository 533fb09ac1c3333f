//! `ackdrop drill` finds out where a workflow does something twice, and `ackdrop fix` repairs that in an n8n workflow file.

mod accept;
mod also;
mod arguments;
pub(super) mod config;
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

use tokio_util::sync::CancellationToken;

pub(super) use self::arguments::Drill;
use self::arguments::Drilled;
pub(super) use self::fix_arguments::Fix;
use self::progress::Progress;
use self::server::{ProcessSetup, UsedServer};
use super::{CommandError, CommandOutcome, Console};
use crate::drill::acceptance::AcceptedEntries;
use crate::drill::options::{DrillOptions, flags};
use crate::drill::outcome::network;
use crate::drill::runner::run_to_outcome;
use crate::drill::set::{DrillSet, Subject};
use crate::drill::target::Target;
use crate::ledger::secrets;

/// The waits of the demo, whose shop is known to be quick.
const DEMO_QUIET: Duration = Duration::from_millis(500);
const DEMO_HOLD_LIMIT: Duration = Duration::from_secs(1);

impl Drill {
    pub(super) fn note_config(&mut self, fields: Vec<String>) {
        self.spec.from_config = fields;
    }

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
        self.spec.database_url().map_err(CommandError::Usage)?;
        for ignored in self.ignored(drilled) {
            console.say(&format!("ackdrop: {ignored}"));
        }
        // If this process is killed, no earlier report must stay in place.
        self.replace_old_reports("the drill was ended before it had a result")?;
        let accepted = self.read_accepted()?;
        let mut progress = Progress::new()?;
        let server = UsedServer::find(self, drilled, console).await?;
        if server.own.is_none() {
            console.say(&format!(
                "Using the ackdrop server at {}.",
                secrets::clean(&server.client.url)
            ));
        }
        let result = Box::pin(self.run_with(drilled, &server, &accepted, &mut progress, console)).await;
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
        let is_url = matches!(drilled, Drilled::Url(_)) && self.spec.app.is_none();
        if let Some(warning) = network::warning(is_url, setup.firewall.as_deref()).filter(|_| !self.spec.demo) {
            console.say(&warning);
        }
        let sweep = self.sweeper(drilled, &setup, console)?;
        let event = self.event(drilled, server, sign, console)?;
        let also = self.further_triggers(&event, &setup, console)?;
        let stop = progress.stop.clone();
        let options = |target| DrillOptions {
            also: also.clone(),
            sweep: sweep.clone(),
            stop: stop.clone(),
            accepted: accepted.clone(),
            ..self.options(drilled, server, &setup, target)
        };
        if let Drilled::File(_) = drilled {
            let set = self.drill_files(server, &setup, &options, progress, console).await?;
            return set.ok_or_else(early);
        }
        let target = progress
            .unless_stopped(self.drill_target(drilled, server, &setup, event))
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
        let mut spec = self.spec.clone();
        if spec.demo {
            (spec.quiet, spec.hold_limit) = (spec.quiet.min(DEMO_QUIET), spec.hold_limit.min(DEMO_HOLD_LIMIT));
        }
        DrillOptions {
            owns_server: server.own.is_some(),
            is_private: server.own.is_some() && !matches!(drilled, Drilled::Url(_)),
            worker_env: setup.variables.clone(),
            firewall: setup.firewall.clone(),
            flags: flags(self.target.url.as_deref(), self.target.scope.as_deref()),
            ..DrillOptions::new(spec, server.client.clone(), target, CancellationToken::new())
        }
    }
}
