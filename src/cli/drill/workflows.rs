//! Starts an n8n for the workflow files of a drill.

use std::sync::Arc;

use super::arguments::Drill;
use super::file::{Inputs, usage};
use super::progress::Progress;
use super::server::{ProcessSetup, UsedServer};
use crate::cli::{CommandError, Console, env};
use crate::drill::options::DrillOptions;
use crate::drill::outcome::DrillOutcome;
use crate::drill::set::DrillSet;
use crate::drill::target::{JobCommand, Target};
use crate::n8n::analysis::WorkflowSet;
use crate::n8n::drill::{Series, SharedArguments, subject};
use crate::n8n::model::GivenWorkflow;
use crate::n8n::runtime::N8n;

impl Drill {
    /// Reads all files, and only then starts n8n. Returns nothing if a signal came before the first drill.
    pub(super) async fn drill_files(
        &self,
        server: &UsedServer,
        setup: &ProcessSetup,
        options: &dyn Fn(Arc<dyn Target>) -> DrillOptions,
        progress: &mut Progress,
        console: &mut Console<'_>,
    ) -> Result<Option<DrillSet>, CommandError> {
        let Inputs {
            given,
            selected,
            others,
            sweep_event,
            arguments,
        } = self.inputs(server, console)?;
        let (mut set, mut usable) = (DrillSet::default(), Vec::new());
        set.skipped = others;
        for at in selected {
            match &given[at].defect {
                Some(defect) => set.add(subject(&given[at], None), DrillOutcome::of_failure(defect)),
                None => usable.push(at),
            }
        }
        if usable.is_empty() {
            return Ok(Some(set));
        }
        let Some(n8n) = progress
            .unless_stopped(self.start_n8n(&given, setup, console))
            .await
            .transpose()?
        else {
            return Ok(None);
        };
        let is_chosen = self.file.chosen.is_some() || given.iter().filter(|one| !one.is_sweeper).count() == 1;
        let workflows = WorkflowSet {
            sweep_event,
            watches_data: self.spec.watches_data(),
            job_setup: self.spec.setup.clone().map(|command| JobCommand {
                flag: "--setup",
                command,
                env: setup.variables.clone(),
                firewall: setup.firewall.clone(),
                spec: self.spec.clone(),
            }),
            ..n8n.workflows(given)
        };
        let series = self.series(n8n, server, setup, options, progress, arguments);
        let result = progress
            .follow(series.run(&workflows, &usable, is_chosen), console)
            .await;
        set.append(result.map_err(usage)?.set);
        if set.drills().is_empty() && self.file.trigger.is_some() {
            return Err(CommandError::Usage(
                "--trigger names no trigger that brings work".to_owned(),
            ));
        }
        Ok(Some(set))
    }

    pub(super) async fn start_n8n(
        &self,
        given: &[GivenWorkflow],
        setup: &ProcessSetup,
        console: &mut Console<'_>,
    ) -> Result<Arc<N8n>, CommandError> {
        let program = crate::n8n::find(self.file.n8n.as_deref(), &env::cache(), &mut |text| console.say(text)).await;
        let program = program.map_err(usage)?;
        console.say("Starting an n8n for this drill…");
        let made_up = given.iter().flat_map(|given| given.source.variables());
        let own = self.file.env.iter().map(|one| (one.name.clone(), one.value.clone()));
        let own = made_up.chain(own).collect();
        let started = N8n::start_behind(setup.firewall.clone(), program, setup.variables.clone(), own);
        Ok(Arc::new(started.await.map_err(usage)?))
    }

    pub(super) fn series<'s>(
        &self,
        n8n: Arc<N8n>,
        server: &UsedServer,
        setup: &ProcessSetup,
        options: &'s dyn Fn(Arc<dyn Target>) -> DrillOptions,
        progress: &Progress,
        arguments: SharedArguments,
    ) -> Series<'s> {
        Series {
            n8n,
            server: server.client.clone(),
            firewall: setup.firewall.clone(),
            options,
            steps: progress.steps.clone(),
            stop: progress.stop.clone(),
            arguments,
            trigger: self.file.trigger.clone(),
            reach: self.file.reach.clone(),
            is_whole: self.spec.only.is_empty(),
            for_repair: None,
        }
    }
}
