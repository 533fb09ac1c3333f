//! `ackdrop fix`: drills a workflow file, repairs it, and proves the repair.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use serde_json::Value;

use super::arguments::{Drill, Drilled};
use super::file::{Inputs, usage};
use super::fix_arguments::Fix;
use super::progress::Progress;
use super::server::UsedServer;
use crate::cli::{CommandError, CommandOutcome, Console};
use crate::drill::options::DrillOptions;
use crate::drill::shell::quoted;
use crate::drill::wording::in_quotes;
use crate::input::{self, STDIN};
use crate::n8n::fix::{
    FixError, FixJob, RepairError, RepairOptions, RepairReport, RepairResult, Store, TableName, UnclearId, Unnamed,
};
use crate::n8n::model::{GivenWorkflow, Unreadable};
use crate::n8n::prepare::for_added_nodes;
use crate::terminal::printable;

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
        if self.file == STDIN || !matches!(drill.drilled()?, Drilled::File(file) if !Path::new(file).is_dir()) {
            return Err(CommandError::Usage(
                "`ackdrop fix` takes the name of one n8n workflow file".to_owned(),
            ));
        }
        let mut progress = Progress::new()?;
        // A proof needs mocks that can be reset and seeded, so a server that the environment names is not used.
        let env = BTreeMap::new();
        let console = &mut Console {
            out: console.out,
            err: console.err,
            input: console.input,
            env: &env,
            color: console.color,
        };
        let server = UsedServer::find(drill, Drilled::File(&self.file), console).await?;
        let result = self.repair(drill, &server, &output, &mut progress, console).await;
        server.stop().await;
        let (mut report, file) = result?;
        if self.compare.is_none() && matches!(report.result(), RepairResult::Repaired | RepairResult::Partial) {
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
        progress: &mut Progress,
        console: &mut Console<'_>,
    ) -> Result<(RepairReport, String), CommandError> {
        let drilled = Drilled::File(&self.file);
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
            table: self.table.clone().or_else(|| table_in(output, &given[at])),
            sweep_interval: self.sweep_every,
            reviews_failures: self.review_failures,
        };
        let compared = self.compared(&given[at], console)?;
        given[at].expect_fields(&self.id).map_err(CommandError::Usage)?;
        let setup = server.process_setup(drill, drilled, console).await?;
        let n8n = progress
            .unless_stopped(drill.start_n8n(&given, &setup, console))
            .await
            .ok_or_else(stopped)??;
        let stop = progress.stop.clone();
        let drill_options = |target| DrillOptions {
            stop: stop.clone(),
            ..drill.options(drilled, server, &setup, target)
        };
        let series = drill.series(n8n, server, &setup, &drill_options, progress, arguments);
        let job = FixJob {
            given,
            at,
            options,
            compared,
            output: self.compare.as_deref().unwrap_or(output),
        };
        let (mut report, workflow) = progress
            .follow(job.run(series), console)
            .await
            .map_err(|error| match error {
                FixError::Stopped => stopped(),
                FixError::Repair(error) => self.cannot_repair(error),
                FixError::N8n(error) => usage(error),
            })?;
        report.skipped = self.skip.iter().map(ToString::to_string).collect();
        let file = workflow.map(|workflow| job.given[at].file_with(&text, &workflow));
        Ok((report, file.unwrap_or_default()))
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
                .clone()
                .map_or(Ok(at), |defect| Err(CommandError::Usage(defect))),
            [] => Err(CommandError::Usage(format!(
                "{file}: the workflow to repair must be in the first file"
            ))),
            _ => Err(CommandError::Usage(format!(
                "{file}: it has {} workflows; choose one with --workflow NAME",
                own.len()
            ))),
        }
    }

    /// Returns the workflow of `--compare`: the only one of its file, or the one with the original's name.
    fn compared(&self, original: &GivenWorkflow, console: &mut Console<'_>) -> Result<Option<Value>, CommandError> {
        let Some(file) = &self.compare else { return Ok(None) };
        let shown = input::name(Path::new(file));
        let failed = |why: &str| CommandError::Usage(format!("--compare {shown}: {why}"));
        let all = GivenWorkflow::read(file, &shown, &console.read(file)?);
        let all = all.map_err(|(Unreadable::Other(why) | Unreadable::Broken(why))| failed(&why))?;
        let own = all.iter().find(|one| all.len() == 1 || one.name() == original.name());
        let own = own.ok_or_else(|| failed("none of its workflows has the name of the original"))?;
        match &own.defect {
            Some(defect) => Err(CommandError::Usage(defect.clone())),
            None => Ok(Some((*own.source.graph.original).clone())),
        }
    }

    fn store(&self, given: &GivenWorkflow) -> Result<Store, CommandError> {
        if self.store == "data-table" {
            return Ok(Store::DataTable);
        }
        match for_added_nodes(&given.source.graph.nodes, &given.source.credentials, "postgres") {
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
            RepairError::PeriodWithoutSchedule(trigger) => format!(
                "the --id for {} has the current date in it, which differs if the event comes again on another day. Use only its fields",
                in_quotes(&trigger)
            ),
            RepairError::UnclearIds(all) => question(&all),
        };
        CommandError::Usage(format!("{}: {why}", printable(&self.file)))
    }
}

/// Returns the table of the file that the repair replaces, if that is a repair of the same workflow.
fn table_in(output: &str, original: &GivenWorkflow) -> Option<TableName> {
    let text = std::fs::read_to_string(Some(output).filter(|file| Path::new(file).is_file())?).ok()?;
    let (earlier, own) = (GivenWorkflow::read(output, output, &text).ok()?, &original.source.graph);
    let mut graphs = earlier.iter().map(|one| &one.source.graph);
    TableName::in_repair(graphs.find(|graph| graph.id == own.id && (!own.id.is_empty() || graph.name == own.name))?)
}

/// Asks for each id that is missing, and offers what the workflow reads.
fn question(all: &[UnclearId]) -> String {
    let mut text = "a claim needs an id, and a wrong one would skip real work.".to_owned();
    let offer = |text: &mut String, id: &str| write!(text, "\n  --id {}", quoted(&printable(id)));
    for one in all {
        let trigger = in_quotes(&one.trigger);
        let (request, example) = match &one.unnamed {
            Unnamed::Event => (
                "Name a value that is the same when an event comes again, and differs for any other event.".to_owned(),
                "$json.body.id".to_owned(),
            ),
            Unnamed::Row(rows) => (
                format!(
                    "Something outside this file may make a record of {} due again. If that never happens, name the record.",
                    in_quotes(rows)
                ),
                "$json.id".to_owned(),
            ),
            Unnamed::Item(list) => (
                format!(
                    "{} can give several items, and their order may change. Name a value that each has for itself.\n\
                     If it never gives more than one, put a Limit node behind it instead.",
                    in_quotes(list)
                ),
                format!("$({}).item.json.FIELD", Value::from(list.as_str())),
            ),
        };
        let _ = write!(text, "\n\n{request}\nOne for {trigger}:");
        let first = one.candidates.first().unwrap_or(&example);
        for candidate in [first]
            .into_iter()
            .chain(one.candidates.iter().skip(1))
            .take(MAX_CANDIDATES)
        {
            let _ = offer(&mut text, candidate);
        }
        if matches!(one.unnamed, Unnamed::Row(_)) {
            let column = format!("{}json.period", first.split("json").next().unwrap_or_default());
            text += "\nIf it can be due again, add its period: a column that has it, or behind a schedule the week or month of the run.";
            for period in [
                column.as_str(),
                r#"$now.format("kkkk-WW")"#,
                r#"$now.format("yyyy-MM")"#,
            ] {
                let _ = offer(&mut text, &format!("{{{{ {first} }}}}-{{{{ {period} }}}}"));
            }
        }
    }
    text
}
