//! The arguments of `ackdrop fix`.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::arguments::Drill;
use super::output::check_folder;
use crate::cli::CommandError;
use crate::drill::assumption::Assumption;
use crate::drill::scenario::ScenarioName;
use crate::drill::spec::DrillSpec;
use crate::input::{self, STDIN};
use crate::n8n::fix::{GivenId, SweepInterval, TableName};
use crate::n8n::model::Variable;

/// The arguments of `ackdrop fix`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Fix {
    /// The n8n workflow file; it is never changed
    #[arg(value_name = "FILE")]
    pub(super) file: String,
    /// Its sub-workflows, error workflows and sweepers, which run with it and are not repaired
    #[arg(value_name = "OTHERS")]
    others: Vec<String>,
    /// Where to write the repaired workflow [default: NAME.fixed.json]
    #[arg(long, short, value_name = "FILE")]
    output: Option<String>,
    /// What identifies one event, as an n8n expression; `$json` is the trigger's item, or the row that a schedule reads. With
    /// `$('Node')`, it is for the writes behind that node; repeatable
    #[arg(long, value_name = "EXPRESSION")]
    pub(super) id: Vec<GivenId>,
    /// Where the repaired workflow keeps its claims
    #[arg(long, value_name = "STORE", default_value = "data-table", value_parser = ["data-table", "postgres"])]
    pub(super) store: String,
    /// The table of an earlier repair, whose claims are to stay valid [default: that of the output file, or one for this workflow]
    #[arg(long, value_name = "NAME")]
    pub(super) table: Option<TableName>,
    /// How often a schedule looks for jobs to review; each time is an execution in n8n
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = sweep_interval)]
    pub(super) sweep_every: SweepInterval,
    /// Also give a claim to each node whose failure loses work unnoticed, so that it goes to review
    #[arg(long)]
    pub(super) review_failures: bool,
    /// Repair nothing, and put this changed copy of the workflow through the proof
    #[arg(long, value_name = "FILE", conflicts_with_all = ["output", "id", "store", "table", "sweep_every", "review_failures"])]
    pub(super) compare: Option<String>,
    /// Repair this workflow of an export, by name or id
    #[arg(long, value_name = "NAME")]
    workflow: Option<String>,
    /// The body of the event, with {run} in its id; @FILE reads a file
    #[arg(long, short, value_name = "BODY")]
    data: Option<String>,
    /// A header of the event: 'Name: value'; repeatable
    #[arg(long, short = 'H', value_name = "HEADER")]
    header: Vec<String>,
    /// Your credentials for test databases, as `n8n export:credentials --decrypted` writes them
    #[arg(long, value_name = "FILE")]
    credentials: Option<String>,
    /// A value that the workflow reads as $env.NAME, instead of a made-up one; repeatable
    #[arg(long, value_name = "NAME=VALUE")]
    env: Vec<Variable>,
    /// The version of n8n, instead of the n8n on the PATH or 2.41.1
    #[arg(long, value_name = "VERSION")]
    n8n: Option<String>,
    /// Declare what a call does, as for `ackdrop drill`; repeatable
    #[arg(long, value_name = "KIND=CALL")]
    assume: Vec<Assumption>,
    /// Leave this scenario out of both drills, and so out of the proof; repeatable
    #[arg(long, value_name = "SCENARIO")]
    pub(super) skip: Vec<ScenarioName>,
    /// Start the mocks with the objects of this TOML or JSON file
    #[arg(long, value_name = "FILE")]
    seed: Option<String>,
    /// Start the mocks with this provider file; repeatable
    #[arg(long, value_name = "FILE")]
    provider: Vec<PathBuf>,
    /// Write the proof, with the drills before and after, as one HTML file
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,
    /// Print JSON for machines
    #[arg(long)]
    pub(super) json: bool,
}

const EXAMPLES: &str = "\
It drills the workflow, gives each write that happens twice a key, an upsert or a claim, and puts both files through the same
scenarios. It writes the result only if that does no worse than the original in any of them.

Examples:
  ackdrop fix order.json
  ackdrop fix order.json --id '$json.body.order_id' -o order.fixed.json --html proof.html

Exit codes: 0 repaired and proven, or no duplicate; 1 not repaired, or a duplicate or a doubt remains; 2 it could not run, or needs --id.";

fn sweep_interval(text: &str) -> Result<SweepInterval, String> {
    Ok(SweepInterval::new(crate::config::duration(text)?)?)
}

impl Fix {
    /// Returns the drill that it runs before and after the repair.
    pub(in crate::cli) fn into_drill(self) -> Drill {
        let spec = DrillSpec {
            workflow: Some(self.file.clone()),
            more: self.others.clone(),
            data: self.data.clone(),
            header: self.header.clone(),
            assume: self.assume.clone(),
            skip: self.skip.clone(),
            seed: self.seed.clone(),
            provider: self.provider.clone(),
            ..DrillSpec::usual()
        };
        let mut drill = Drill {
            spec,
            html: self.html.clone(),
            ..Drill::default()
        };
        (drill.file.chosen, drill.file.n8n) = (self.workflow.clone(), self.n8n.clone());
        (drill.file.credentials, drill.file.env) = (self.credentials.clone(), self.env.clone());
        drill.fix = Some(self);
        drill
    }

    /// Returns the name of the repaired file. Fails if it or the report has no place, or would replace a file that is read.
    pub(super) fn checked_output(&self) -> Result<String, CommandError> {
        let usual = || format!("{}.fixed.json", self.file.strip_suffix(".json").unwrap_or(&self.file));
        let output = self.output.clone().unwrap_or_else(usual);
        let identity = |file: &Path| std::fs::metadata(file).ok().map(|found| (found.dev(), found.ino()));
        let is_same =
            |one: &Path, other: &Path| one == other || (identity(one).is_some() && identity(one) == identity(other));
        let inputs = [&self.file]
            .into_iter()
            .chain(&self.others)
            .chain(&self.credentials)
            .chain(&self.compare)
            .chain(&self.seed);
        let mut taken: Vec<&Path> = inputs
            .map(Path::new)
            .chain(self.provider.iter().map(PathBuf::as_path))
            .collect();
        let written = self.compare.is_none().then(|| Path::new(&output));
        for (flag, file) in [("--output", written), ("--html", self.html.as_deref())] {
            let Some(file) = file else { continue };
            if file == Path::new(STDIN) || file.is_dir() || taken.iter().any(|other| is_same(file, other)) {
                let why = "must name a file that this command does not use otherwise";
                return Err(CommandError::Usage(format!(
                    "{flag} {why}, and not {}",
                    input::name(file)
                )));
            }
            check_folder(file)?;
            taken.push(file);
        }
        Ok(output)
    }
}
