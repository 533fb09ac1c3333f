//! `ackdrop fix`: drills a workflow file, repairs it, and proves the repair.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use super::arguments::{Drill, Target};
use super::file::{Inputs, usage};
use super::fix_arguments::Fix;
use super::server::UsedServer;
use super::workflows::{Series, SeriesResult};
use crate::cli::serve::Signals;
use crate::cli::{CommandError, CommandOutcome, Console};
use crate::drill::report::{RepairReport, RepairResult};
use crate::drill::{Differences, Subject, Verdict, quoted, repeated_writes, silent_failures};
use crate::input::STDIN;
use crate::n8n::{
    Findings, GivenWorkflow, Library, Repair, RepairError, RepairOptions, RepeatedWrite, Store, UnclearId,
};
use crate::terminal::printable;

/// How often a workflow is repaired and drilled. One repair may uncover the next duplicate.
const MAX_ROUNDS: usize = 3;
/// The most fields that are offered for `--id`.
const MAX_CANDIDATES: usize = 8;

fn stopped() -> CommandError {
    CommandError::Usage("stopped; nothing was written".to_owned())
}

impl Fix {
    pub(super) async fn run(&self, drill: &Drill, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let output = self.checked_output()?;
        // If the repair ends early, no earlier proof must stay in place.
        drill.replace_old_reports("the repair ended before it had a result")?;
        if self.file == STDIN || !matches!(drill.drilled()?, Target::File(file) if !Path::new(file).is_dir()) {
            return Err(CommandError::Usage(
                "`ackdrop fix` takes the name of one n8n workflow file".to_owned(),
            ));
        }
        let mut signals = Signals::new()?;
        // A proof needs mocks that can be reset and seeded, so a server that the environment names is not used.
        let env = BTreeMap::new();
        let console = &mut Console {
            out: console.out,
            err: console.err,
            input: console.input,
            env: &env,
            color: console.color,
        };
        let server = UsedServer::find(drill, Target::File(&self.file), console).await?;
        let result = self.repair(drill, &server, &output, &mut signals, console).await;
        server.stop().await;
        let (mut report, file) = result?;
        if matches!(report.result(), RepairResult::Repaired | RepairResult::Partial) {
            super::output::write(output.as_ref(), &file)?;
            report.output = Some(output);
        }
        match self.json {
            true => writeln!(console.out, "{}", report.json())?,
            false => write!(console.out, "{}", report.text(console.color))?,
        }
        if let Some(page) = &self.html {
            super::output::write(page, &report.html())?;
            writeln!(console.err, "Report:  {}", page.display())?;
        }
        console.out.flush()?;
        match report.result() {
            RepairResult::Repaired | RepairResult::Unchanged => Ok(CommandOutcome::Success),
            RepairResult::Inconclusive => Err(CommandError::Usage("the drill is inconclusive".to_owned())),
            _ => Ok(CommandOutcome::Failure),
        }
    }

    /// Returns the report, and the text of the repaired file.
    async fn repair(
        &self,
        drill: &Drill,
        server: &UsedServer,
        output: &str,
        signals: &mut Signals,
        console: &mut Console<'_>,
    ) -> Result<(RepairReport, String), CommandError> {
        let target = Target::File(&self.file);
        let Inputs {
            mut given,
            selected,
            arguments,
            ..
        } = drill.inputs(server, console)?;
        let (at, text) = (self.chosen(&given, &selected)?, console.read(&self.file)?);
        let options = RepairOptions {
            ids: self.id.clone(),
            store: self.store(&given[at])?,
        };
        given[at].expect_fields(&self.id).map_err(CommandError::Usage)?;
        let setup = server.process_setup(drill, target, console).await?;
        let n8n = tokio::select! {
            n8n = drill.start_n8n(&given, &setup, console) => Arc::new(n8n?),
            () = signals.next() => return Err(stopped()),
        };
        let mut series = Series {
            drill,
            server,
            setup: &setup,
            options: &|trigger| drill.options(target, server, &setup, &(None, None), trigger),
            n8n: Arc::clone(&n8n),
            arguments,
            is_for_repair: true,
            required: Vec::new(),
        };
        let original = n8n.library(given.clone());
        let before = drilled(&series, &original, at, signals, console).await?;
        series.required = before.triggers.iter().map(|(subject, _)| subject.clone()).collect();
        let (mut findings, mut last) = (Findings::default(), None::<(Repair, SeriesResult)>);
        if before.set.verdict() == Verdict::Duplicate {
            add_findings(&mut findings, &before);
        }
        let mut notes = Vec::new();
        for _ in 0..MAX_ROUNDS {
            let repair = original
                .repair(at, &findings, &options)
                .map_err(|error| self.cannot_repair(error))?;
            notes.clone_from(&repair.notes);
            if repair.steps.is_empty() || last.as_ref().is_some_and(|(last, _)| last.workflow == repair.workflow) {
                break;
            }
            console.say("Drilling the repaired workflow…");
            let mut given = given.clone();
            given[at].replace(output, &repair.workflow);
            let mut after = drilled(&series, &n8n.library(given), at, signals, console).await?;
            keep_unproven_branches(&before, &mut after);
            add_findings(&mut findings, &after);
            last = Some((repair, after));
        }
        let Some((repair, after)) = last else {
            return Ok((
                RepairReport {
                    before: before.set,
                    after: None,
                    steps: Vec::new(),
                    output: None,
                    notes,
                },
                String::new(),
            ));
        };
        console.say("Comparing it with the original…");
        let differences = tokio::select! {
            differences = compare(server, &before, &after) => differences?,
            () = signals.next() => return Err(stopped()),
        };
        let file = given[at].file_with(&text, &repair.workflow);
        notes.extend((!self.skip.is_empty()).then(|| "The proof lacks the scenarios of --skip.".to_owned()));
        Ok((
            RepairReport {
                before: before.set,
                after: Some((after.set, differences)),
                steps: repair.steps,
                output: None,
                notes,
            },
            file,
        ))
    }

    /// Returns the position of the workflow to repair, which must be in the first file.
    fn chosen(&self, given: &[GivenWorkflow], selected: &[usize]) -> Result<usize, CommandError> {
        let own: Vec<_> = selected
            .iter()
            .copied()
            .filter(|at| given[*at].file == self.file)
            .collect();
        let file = printable(&self.file);
        match own[..] {
            [at] => given[at]
                .defect
                .as_ref()
                .map_or(Ok(at), |defect| Err(CommandError::Usage(format!("{file}: {defect}")))),
            [] => Err(CommandError::Usage(format!(
                "{file}: the workflow to repair must be in the first file"
            ))),
            _ => Err(CommandError::Usage(format!(
                "{file}: it has {} workflows; choose one with --workflow NAME",
                own.len()
            ))),
        }
    }

    fn store(&self, given: &GivenWorkflow) -> Result<Store, CommandError> {
        if self.store == "data-table" {
            return Ok(Store::DataTable);
        }
        match given.credential_for_added_nodes("postgres") {
            Ok(Some(credential)) => Ok(Store::Postgres(credential)),
            Ok(None) => Err(CommandError::Usage(
                "--store postgres needs a test database for the proof: give its credential with --credentials FILE"
                    .to_owned(),
            )),
            Err(problem) => Err(CommandError::Usage(format!(
                "--store postgres: {} {problem}",
                given.shown()
            ))),
        }
    }

    fn cannot_repair(&self, error: RepairError) -> CommandError {
        let why = match error {
            RepairError::NoSelfCalls => {
                "claims need a workflow that may call itself. In its settings, let \"This workflow can be called by\" include it".to_owned()
            }
            RepairError::CombinedBinaryMode => {
                "claims do not work in the binary mode \"combined\". In the workflow's settings, choose \"separate\"".to_owned()
            }
            RepairError::AmbiguousId(triggers) => {
                let example = |trigger: &String| format!("\n  --id {}", quoted(&printable(&format!("{trigger}.item.json.FIELD"))));
                let examples: String = triggers.iter().map(example).collect();
                format!("it is unclear which trigger an --id is for. Give one for each, with its name:{examples}")
            }
            RepairError::UnclearIds(all) => question(&all),
        };
        CommandError::Usage(format!("{}: {why}", printable(&self.file)))
    }
}

/// Asks for the id of each trigger, and offers what the workflow reads.
fn question(all: &[UnclearId]) -> String {
    let trigger = |one: &UnclearId| format!("\"{}\"", printable(&one.trigger));
    let mut text = format!(
        "it is unclear what identifies one event of {}, and a wrong id would swallow real events.\n\
         Name a value that is the same when an event comes again, and differs for any other event.",
        all.iter().map(trigger).collect::<Vec<_>>().join(" and of ")
    );
    for one in all {
        let _ = match (all.len(), one.candidates.is_empty()) {
            (_, true) => write!(text, " For example:\n  --id '$json.body.id'"),
            (1, _) => write!(text, " The workflow reads:"),
            _ => write!(text, "\nOne for {}:", trigger(one)),
        };
        for candidate in one.candidates.iter().take(MAX_CANDIDATES) {
            let _ = write!(text, "\n  --id {}", quoted(&printable(candidate)));
        }
    }
    text
}

fn is_same_branch(one: &Subject, other: &Subject) -> bool {
    (&one.trigger, &one.reach) == (&other.trigger, &other.reach)
}

/// A drill leaves an inconclusive branch out, because no event may take it. One that had a duplicate before must count.
fn keep_unproven_branches(before: &SeriesResult, after: &mut SeriesResult) {
    for (subject, drilled) in &after.triggers {
        let is_it = |other| is_same_branch(subject, other);
        let mut earlier = before.set.drills().iter();
        let had_duplicate = earlier.any(|(other, outcome)| is_it(other) && outcome.verdict() == Verdict::Duplicate);
        if had_duplicate && !after.set.drills().iter().any(|(other, _)| is_it(other)) {
            after.set.add(subject.clone(), drilled.outcome.clone());
        }
    }
}

fn add_findings(findings: &mut Findings, drills: &SeriesResult) {
    let outcomes = || drills.triggers.iter().map(|(_, drilled)| &drilled.outcome);
    let repeated: Vec<_> = outcomes().flat_map(repeated_writes).collect();
    let is_known = |one: &&RepeatedWrite| findings.repeated.iter().any(|known| known.site == one.site);
    let again = repeated.iter().filter(is_known).map(|one| one.site.node.clone());
    findings.stubborn.extend(again);
    findings.repeated.extend(repeated);
    // Lost work alone is no reason to change a workflow.
    if !findings.repeated.is_empty() {
        findings.silent.extend(outcomes().flat_map(silent_failures));
    }
}

async fn drilled(
    series: &Series<'_>,
    library: &Library,
    at: usize,
    signals: &mut Signals,
    console: &mut Console<'_>,
) -> Result<SeriesResult, CommandError> {
    let result = series.run(library, &[at], true, signals, console).await?;
    if result.is_stopped { Err(stopped()) } else { Ok(result) }
}

/// Compares each drilled trigger and branch of the original with that of the repaired workflow.
async fn compare(
    server: &UsedServer,
    before: &SeriesResult,
    after: &SeriesResult,
) -> Result<Differences, CommandError> {
    let mut differences = Differences::default();
    for (subject, old) in &before.triggers {
        if let Some((_, new)) = after.triggers.iter().find(|(other, _)| is_same_branch(subject, other)) {
            differences.add(&server.client, old, new).await.map_err(usage)?;
            continue;
        }
        let drills = after
            .set
            .drills()
            .iter()
            .filter_map(|(other, outcome)| Some((other, outcome.error()?)));
        let mut failures = drills.chain(after.failed_branches.iter().map(|(other, why)| (other, why.as_str())));
        let why = failures
            .find(|(other, _)| is_same_branch(subject, other))
            .map(|(_, why)| format!(" {why}"));
        let text = format!(
            "{} no longer runs to its end.{}",
            subject.title(),
            why.unwrap_or_default()
        );
        differences.fault_free.push(text);
    }
    Ok(differences)
}
