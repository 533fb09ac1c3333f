//! Drills each trigger of each workflow file in one n8n.

use std::sync::Arc;

use super::arguments::Drill;
use super::file::{Inputs, located, usage};
use super::run_drill;
use super::server::{ProcessSetup, UsedServer};
use crate::cli::serve::Signals;
use crate::cli::{CommandError, Console, env};
use crate::drill::{
    DrillOptions, DrillOutcome, DrillSet, DrilledTrigger, Subject, Trigger, Verdict, blocked_note, quoted,
};
use crate::input::STDIN;
use crate::ledger::secrets;
use crate::n8n::{self, Case, GivenWorkflow, Library, N8n, NoCase, Workflow};
use crate::terminal::{printable, printable_lines};

/// The most further branches of one trigger that get an event of their own.
const MAX_BRANCHES: usize = 6;
const NOT_TRIED: &str = "the drill was stopped before this workflow was done";

/// What the drills of one command share.
pub(super) struct Series<'s> {
    pub(super) drill: &'s Drill,
    pub(super) server: &'s UsedServer,
    pub(super) setup: &'s ProcessSetup,
    pub(super) options: &'s dyn Fn(Trigger) -> DrillOptions,
    pub(super) n8n: Arc<N8n>,
    pub(super) arguments: Vec<String>,
    /// Whether a repair follows, which must know the duplicates of all branches.
    pub(super) is_for_repair: bool,
    /// The branches to drill even if another drill reaches their writes, so that a repair can be compared with its original.
    pub(super) required: Vec<Subject>,
}

#[derive(Default)]
pub(super) struct SeriesResult {
    pub(super) set: DrillSet,
    /// For a repair, the triggers and branches that could be drilled.
    pub(super) triggers: Vec<(Subject, DrilledTrigger)>,
    /// The further branches that could not be drilled, each with the reason.
    pub(super) failed_branches: Vec<(Subject, String)>,
    pub(super) is_stopped: bool,
}

/// The drills of one library, while they run.
struct Pass<'s, 'c> {
    series: &'s Series<'s>,
    library: &'s Library,
    signals: &'s mut Signals,
    console: &'s mut Console<'c>,
    result: SeriesResult,
}

/// A drill, with the writes that it did not reach.
type Drilled = (DrillOutcome, Vec<(String, bool)>);

impl Drill {
    /// Reads all files, and only then starts n8n. Returns nothing if a signal came before the first drill.
    pub(super) async fn drill_files(
        &self,
        server: &UsedServer,
        setup: &ProcessSetup,
        options: &dyn Fn(Trigger) -> DrillOptions,
        signals: &mut Signals,
        console: &mut Console<'_>,
    ) -> Result<Option<DrillSet>, CommandError> {
        let Inputs {
            given,
            mut selected,
            others,
            sweep_event,
            arguments,
        } = self.inputs(server, console)?;
        let (mut set, is_alone) = (
            DrillSet::default(),
            given.iter().filter(|one| !one.is_sweeper).count() == 1,
        );
        set.skipped = others;
        selected.retain(|at| {
            let defect = given[*at]
                .defect
                .as_ref()
                .map(|defect| located(given[*at].shown(), defect));
            defect
                .map(|why| set.add(subject(&given[*at], None), DrillOutcome::of_failure(&why)))
                .is_none()
        });
        if selected.is_empty() {
            return Ok(Some(set));
        }
        let n8n = tokio::select! {
            n8n = self.start_n8n(&given, setup, console) => Arc::new(n8n?),
            () = signals.next() => return Ok(None),
        };
        let mut library = n8n.library(given);
        library.sweep_event = sweep_event;
        let series = Series {
            drill: self,
            server,
            setup,
            options,
            n8n,
            arguments,
            is_for_repair: false,
            required: Vec::new(),
        };
        let is_chosen = is_alone || self.file.chosen.is_some();
        set.append(series.run(&library, &selected, is_chosen, signals, console).await?.set);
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
    ) -> Result<N8n, CommandError> {
        let program = n8n::find(self.file.n8n.as_deref(), &env::cache(), &mut |text| console.say(text)).await;
        let program = program.map_err(usage)?;
        console.say("Starting an n8n for this drill…");
        let started = N8n::start_behind(
            setup.firewall.clone(),
            program,
            setup.variables.clone(),
            n8n::variables(given),
        );
        started.await.map_err(usage)
    }
}

fn subject(given: &GivenWorkflow, case: Option<&Case>) -> Subject {
    Subject {
        file: given.shown().to_owned(),
        workflow: given.name().to_owned(),
        trigger: case.map(|case| case.trigger.clone()),
        reach: case.and_then(|case| case.reach.first().cloned()),
    }
}

impl Series<'_> {
    /// Drills the workflows at these positions. `is_chosen` says that the user has asked for just these.
    pub(super) async fn run(
        &self,
        library: &Library,
        selected: &[usize],
        is_chosen: bool,
        signals: &mut Signals,
        console: &mut Console<'_>,
    ) -> Result<SeriesResult, CommandError> {
        let mut pass = Pass {
            series: self,
            library,
            signals,
            console,
            result: SeriesResult::default(),
        };
        for (number, at) in (1..).zip(selected) {
            if selected.len() > 1 && !pass.result.is_stopped {
                let title = subject(&library.given[*at], None).title();
                pass.console.say(&format!("[{number}/{}] {title}", selected.len()));
            }
            pass.workflow(*at, is_chosen).await?;
        }
        let set = &mut pass.result.set;
        if let Some((subject, why)) = set
            .skipped
            .last()
            .filter(|_| is_chosen && set.drills().is_empty())
            .cloned()
        {
            set.add(subject.clone(), DrillOutcome::of_failure(&located(&subject.file, &why)));
        }
        Ok(pass.result)
    }
}

impl Pass<'_, '_> {
    async fn workflow(&mut self, at: usize, is_chosen: bool) -> Result<(), CommandError> {
        let given = &self.library.given[at];
        let (wanted, reach) = (&self.series.drill.file.trigger, &self.series.drill.file.reach);
        let cases = match self.library.cases(at, is_chosen) {
            Ok(cases) => cases,
            Err(NoCase::Skipped(why)) if !is_chosen => {
                self.result.set.skipped.push((subject(given, None), why));
                return Ok(());
            }
            Err(NoCase::Skipped(why) | NoCase::Unusable(why)) => {
                self.result.set.add(
                    subject(given, None),
                    DrillOutcome::of_failure(&located(given.shown(), &why)),
                );
                return Ok(());
            }
        };
        let is_wanted = |case: &&Case| wanted.as_ref().is_none_or(|wanted| *wanted == case.trigger);
        if is_chosen && !cases.iter().any(|case| is_wanted(&case)) {
            let names: Vec<_> = cases
                .iter()
                .map(|case| format!("\"{}\"", printable(&case.trigger)))
                .collect();
            return Err(CommandError::Usage(format!(
                "{}: --trigger must be one of {}",
                given.shown(),
                names.join(", ")
            )));
        }
        let mut has_swept = false;
        for case in cases.iter().filter(is_wanted) {
            if case.may_be_sweeper && has_swept {
                self.result.set.skipped.push((
                    subject(given, Some(case)),
                    "it ran after each job of another trigger".to_owned(),
                ));
                continue;
            }
            let mut case = case.clone();
            case.reach.extend(reach.clone());
            has_swept |= self.trigger(at, &case, cases.len() > 1).await?;
        }
        Ok(())
    }

    /// Drills a trigger, and while nothing happens twice, the branches that its event did not take. Returns whether a sweeper wrote.
    async fn trigger(&mut self, at: usize, case: &Case, has_others: bool) -> Result<bool, CommandError> {
        let given = &self.library.given[at];
        let Some((mut outcome, mut unreached)) = self.case(at, case, has_others).await? else {
            self.result
                .set
                .skipped
                .push((subject(given, Some(case)), n8n::ONLY_READS.to_owned()));
            return Ok(false);
        };
        let is_whole = self.series.drill.only.is_empty() && case.reach.is_empty() && given.source.event.is_none();
        let mut is_open = is_whole && (self.series.is_for_repair || outcome.verdict() != Verdict::Duplicate);
        unreached.sort_by_key(|(_, retries)| !retries);
        let mut tried = Vec::new();
        let required = self
            .series
            .required
            .iter()
            .filter(|one| one.trigger.as_ref() == Some(&case.trigger));
        let required: Vec<_> = required.filter_map(|one| one.reach.clone()).collect();
        while is_open && !self.result.is_stopped && tried.len() < MAX_BRANCHES {
            let mut nodes = required.iter().chain(unreached.iter().map(|(node, _)| node));
            let Some(node) = nodes.find(|node| !tried.contains(*node)) else {
                break;
            };
            let mut branch = case.clone();
            branch.reach.push(node.clone());
            tried.push(node.clone());
            let Some((other, left)) = self.case(at, &branch, has_others).await? else {
                continue;
            };
            // A branch that only a replaced guard leads to may be one that no event takes.
            if other.verdict() != Verdict::Inconclusive {
                unreached.retain(|write| left.contains(write));
                is_open = self.series.is_for_repair || other.verdict() != Verdict::Duplicate;
                self.result.set.add(subject(given, Some(&branch)), other);
            } else if let Some(error) = other.error() {
                let failure = (subject(given, Some(&branch)), error.to_owned());
                self.result.failed_branches.push(failure);
            }
        }
        if self.result.is_stopped && !tried.is_empty() {
            self.result
                .set
                .add(subject(given, None), DrillOutcome::of_failure(NOT_TRIED));
        }
        outcome.leave_unreached(&unreached, is_whole);
        let has_swept = outcome.has_swept();
        self.result.set.add(subject(given, Some(case)), outcome);
        Ok(has_swept)
    }

    /// Returns nothing if the trigger turns out to write nothing.
    async fn case(&mut self, at: usize, case: &Case, has_others: bool) -> Result<Option<Drilled>, CommandError> {
        let failed = |text: &str| {
            Ok(Some((
                DrillOutcome::of_failure(&printable_lines(&secrets::clean(text))),
                Vec::new(),
            )))
        };
        if self.result.is_stopped {
            return failed(NOT_TRIED);
        }
        if has_others || !case.reach.is_empty() {
            self.console.say(&subject(&self.library.given[at], Some(case)).title());
        }
        let firewall = self.series.setup.firewall.as_deref();
        firewall.iter().for_each(|firewall| firewall.forget_blocked());
        let prepared = tokio::select! {
            prepared = Workflow::prepare_case(Arc::clone(&self.series.n8n), self.library, case, self.series.server.client.clone()) => prepared,
            () = self.signals.next() => {
                self.result.is_stopped = true;
                return failed(NOT_TRIED);
            }
        };
        let workflow = match (
            prepared,
            firewall.and_then(|firewall| blocked_note(firewall.blocked().keys())),
        ) {
            (Ok(Some(workflow)), _) => Arc::new(workflow),
            (Ok(None), _) => return Ok(None),
            (Err(error), Some(note)) => return failed(&format!("{error}\n{note}")),
            (Err(error), None) => return failed(&error.to_string()),
        };
        for change in &workflow.changes {
            self.console.say(&format!("  {change}"));
        }
        let mut options = (self.series.options)(Trigger::Workflow {
            event: workflow.event(),
            arguments: self.arguments_of(at, case, &workflow, has_others),
            workflow: Arc::clone(&workflow),
        });
        let earlier = self.result.triggers.iter().filter(|(subject, drilled)| {
            subject.trigger.as_ref() == Some(&case.trigger)
                && (subject.reach.is_none() || drilled.outcome.verdict() != Verdict::Inconclusive)
        });
        let drilled_nodes = earlier.flat_map(|(_, drilled)| drilled.outcome.nodes()).collect();
        options.drilled_nodes = self.series.is_for_repair.then_some(drilled_nodes);
        let mut outcome = run_drill(&options, self.signals, self.console).await;
        if !self.series.is_for_repair {
            outcome.fix_command = self.fix_command(at, &workflow);
        } else if outcome.error().is_none() {
            let drilled = DrilledTrigger {
                workflow: Arc::clone(&workflow),
                outcome: outcome.clone(),
            };
            self.result
                .triggers
                .push((subject(&self.library.given[at], Some(case)), drilled));
        }
        self.result.is_stopped = options.stop.is_cancelled();
        // If n8n has failed, the next workflow starts it again.
        drop(workflow.end().await);
        let unreached = if outcome.error().is_some() {
            Vec::new()
        } else {
            workflow.insight.unreached()
        };
        Ok(Some((outcome, unreached)))
    }

    /// Returns the arguments that name this drill and the files that it needs, and no others.
    fn arguments_of(&self, at: usize, case: &Case, workflow: &Workflow, has_others: bool) -> String {
        let (files, chosen) = self.files_of(at, workflow);
        let flags = [
            ("--workflow", chosen),
            ("--trigger", has_others.then_some(case.trigger.as_str())),
            ("--reach", case.reach.first().map(String::as_str)),
        ];
        let flags = flags
            .into_iter()
            .filter_map(|(flag, value)| Some(format!("{flag} {}", quoted(value?))));
        let words = files
            .iter()
            .map(|file| quoted(file))
            .chain(flags)
            .chain(self.series.arguments.iter().cloned());
        words.collect::<Vec<_>>().join(" ")
    }

    /// Returns the command that repairs a workflow, with the arguments that it shares with a drill.
    fn fix_command(&self, at: usize, workflow: &Workflow) -> String {
        let (files, chosen) = self.files_of(at, workflow);
        if files.contains(&STDIN) {
            return String::new();
        }
        let shared = self
            .series
            .arguments
            .iter()
            .filter(|argument| !argument.starts_with("--sweep") && *argument != "--no-mending");
        let words = files
            .iter()
            .map(|file| quoted(file))
            .chain(chosen.map(|name| format!("--workflow {}", quoted(name))));
        let assumed = self
            .series
            .drill
            .assume
            .iter()
            .map(|one| format!("--assume {} ", quoted(&one.to_string())));
        format!(
            "ackdrop fix {}{}{}",
            self.series.drill.server_flags(),
            assumed.collect::<String>(),
            words.chain(shared.cloned()).collect::<Vec<_>>().join(" ")
        )
    }

    /// Returns the files that a drill needs, its own first, and the name of its workflow if they have several.
    fn files_of(&self, at: usize, workflow: &Workflow) -> (Vec<&str>, Option<&str>) {
        let all = &self.library.given;
        let mut files: Vec<&str> = Vec::new();
        for given in workflow
            .insight
            .workflows()
            .map(|at| &all[at])
            .filter(|given| !given.is_sweeper)
        {
            files.extend(Some(given.file.as_str()).filter(|file| !files.contains(file)));
        }
        let named = || all.iter().filter(|given| files.contains(&given.file.as_str()));
        let is_unique = |text: &&str| {
            named()
                .filter(|given| given.selectors().any(|own| own == *text))
                .count()
                == 1
        };
        let chosen = all[at].selectors().find(is_unique).filter(|_| named().count() > 1);
        (files, chosen)
    }
}
