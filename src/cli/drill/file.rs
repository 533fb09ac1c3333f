//! The workflow files of a drill: their arguments, and how they are read.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::arguments::{Drill, Drilled};
use super::server::UsedServer;
use super::targets::body;
use crate::cli::{CommandError, Console};
use crate::drill::set::Subject;
use crate::drill::shell::{header_argument, quoted, quoted_without_secrets};
use crate::input;
use crate::ledger::secrets;
use crate::n8n::N8nError;
use crate::n8n::drill::SharedArguments;
use crate::n8n::model::{GivenWorkflow, Shard, Unreadable, Variable, choose_workflow, parse_event};

/// The arguments for workflow files.
#[derive(Debug, Default, clap::Args)]
pub(super) struct FileOptions {
    /// Drill only this workflow, by name, id or file; the others can still be its sweepers and sub-workflows
    #[arg(id = "chosen", long = "workflow", value_name = "NAME", requires = "workflow")]
    pub(super) chosen: Option<String>,
    /// Drill only the trigger node of this name
    #[arg(long, value_name = "NODE", requires = "workflow")]
    pub(super) trigger: Option<String>,
    /// Choose the event so that it reaches this node, instead of the branch with most writes
    #[arg(long, value_name = "NODE", requires = "workflow")]
    pub(super) reach: Option<String>,
    /// Drill only part K of N of the workflows, as one job of a CI matrix
    #[arg(long, value_name = "K/N", requires = "workflow", conflicts_with = "chosen")]
    shard: Option<Shard>,
    /// The version of n8n for a workflow file, instead of the n8n on the PATH or 2.41.1
    #[arg(long, value_name = "VERSION", requires = "workflow")]
    pub(super) n8n: Option<String>,
    /// Your credentials for databases, as `n8n export:credentials --decrypted` writes them; all others are dummies
    #[arg(long, value_name = "FILE", requires = "workflow")]
    pub(super) credentials: Option<String>,
    /// A value that the workflow reads as $env.NAME, instead of a made-up one; repeatable
    #[arg(long, value_name = "NAME=VALUE", requires = "workflow")]
    pub(super) env: Vec<Variable>,
    /// Run a workflow file with its own nodes, without stubbing anything to reach its writes
    #[arg(long, requires = "workflow")]
    no_mending: bool,
}

impl FileOptions {
    /// Returns the flags that were given.
    pub(super) fn given(&self) -> impl Iterator<Item = &'static str> {
        let all = [
            ("--workflow", self.chosen.is_some()),
            ("--trigger", self.trigger.is_some()),
            ("--reach", self.reach.is_some()),
            ("--shard", self.shard.is_some()),
            ("--credentials", self.credentials.is_some()),
            ("--n8n", self.n8n.is_some()),
            ("--env", !self.env.is_empty()),
            ("--no-mending", self.no_mending),
        ];
        all.into_iter().filter_map(|(flag, is_given)| is_given.then_some(flag))
    }
}

/// All that the arguments name.
pub(super) struct Inputs {
    pub(super) given: Vec<GivenWorkflow>,
    /// The positions of those to drill.
    pub(super) selected: Vec<usize>,
    /// The files of a folder that are no workflows.
    pub(super) others: Vec<(Subject, String)>,
    pub(super) sweep_event: Option<Value>,
    pub(super) arguments: SharedArguments,
}

impl Drill {
    /// Reads and checks all files. One that is broken is an error only if it is the only one.
    pub(super) fn inputs(&self, server: &UsedServer, console: &mut Console<'_>) -> Result<Inputs, CommandError> {
        let (mut given, others) = self.read_workflows(console)?;
        let sweeper = self.sweep_file(Drilled::File(""));
        let candidates: Vec<usize> = (0..given.len()).filter(|at| !given[*at].is_sweeper).collect();
        let selected = match (&self.file.chosen, self.file.shard) {
            (Some(chosen), _) => vec![choose_workflow(&given, chosen).map_err(CommandError::Usage)?],
            (None, Some(shard)) => shard
                .select(&given)
                .into_iter()
                .filter(|at| candidates.contains(at))
                .collect(),
            (None, None) => candidates.clone(),
        };
        let is_needed = |at: &usize| given[*at].is_sweeper || (selected == [*at] && self.file.shard.is_none());
        if let Some(defect) = (0..given.len())
            .filter(is_needed)
            .find_map(|at| given[at].defect.clone())
        {
            return Err(CommandError::Usage(defect));
        }
        if candidates.is_empty() {
            let names: Vec<_> = self
                .spec
                .workflow
                .iter()
                .chain(&self.spec.more)
                .map(|name| input::name(Path::new(name)))
                .collect();
            return Err(CommandError::Usage(format!(
                "{}: there is no n8n workflow to drill in it",
                names.join(", ")
            )));
        }
        let (event, headers) = (
            body(self.spec.data.as_deref(), console)?,
            self.spec.headers().map_err(CommandError::Usage)?,
        );
        if !headers.is_empty() && !given.iter().any(GivenWorkflow::has_webhook) {
            return Err(CommandError::Usage(format!(
                "{}: -H is for a Webhook node, and it has none",
                given[0].shown()
            )));
        }
        let has_own_sweeper = self.spec.sweep.is_none() || sweeper.is_some();
        let sweep_event = if has_own_sweeper {
            body(self.spec.sweep_data.as_deref(), console)?
        } else {
            String::new()
        };
        let credentials = self.credentials(console)?;
        let parsed_event = optional_event(&event)?;
        for GivenWorkflow { source, .. } in &mut given {
            source.mends = !self.file.no_mending;
            source.timeout = self.spec.timeout;
            source.has_own_suite = server.own.is_some();
            source.own_objects = server.seeded.clone();
            source.model_tools.clone_from(&self.spec.model_tool);
            source.event.clone_from(&parsed_event);
            source.headers.clone_from(&headers);
            source.credentials.clone_from(&credentials);
        }
        Ok(Inputs {
            given,
            selected,
            others,
            sweep_event: optional_event(&sweep_event)?,
            arguments: self.shared_arguments(&event, &sweep_event, &headers),
        })
    }

    fn shared_arguments(&self, event: &str, sweep_event: &str, headers: &[(String, String)]) -> SharedArguments {
        let mut shared = SharedArguments::default();
        let mut add = |argument: String, is_for_fix: bool| {
            if is_for_fix {
                shared.fix.push(argument.clone());
            }
            shared.drill.push(argument);
        };
        for (flag, json, is_for_fix) in [("-d", event, true), ("--sweep-data", sweep_event, false)] {
            if !json.is_empty() {
                add(format!("{flag} {}", quoted_without_secrets(json)), is_for_fix);
            }
        }
        for (name, value) in headers {
            add(header_argument(name, value), true);
        }
        for (flag, value, is_for_fix) in [
            ("--sweep", self.sweep_file(Drilled::File("")), false),
            ("--credentials", self.file.credentials.as_deref(), true),
            ("--n8n", self.file.n8n.as_deref(), true),
        ] {
            if let Some(value) = value {
                add(format!("{flag} {}", quoted(value)), is_for_fix);
            }
        }
        for Variable { name, value } in &self.file.env {
            add(
                format!("--env {}", quoted_without_secrets(&format!("{name}={value}"))),
                true,
            );
        }
        if self.file.no_mending {
            add("--no-mending".to_owned(), false);
        }
        shared.fix_prefix = self.spec.flags(|name| ["seed", "provider", "assume"].contains(&name));
        shared
    }

    #[expect(clippy::type_complexity, reason = "two lists")]
    fn read_workflows(
        &self,
        console: &mut Console<'_>,
    ) -> Result<(Vec<GivenWorkflow>, Vec<(Subject, String)>), CommandError> {
        let sweeper = self.sweep_file(Drilled::File(""));
        let mut files: Vec<(String, bool)> = sweeper.iter().map(|name| ((*name).to_owned(), true)).collect();
        for name in self.spec.workflow.iter().chain(&self.spec.more) {
            match Path::new(name).is_dir() {
                true => files.extend(json_files(Path::new(name))?.into_iter().map(|file| (file, false))),
                false => files.push((name.clone(), true)),
            }
        }
        let mut seen = BTreeSet::new();
        files.retain(|(name, _)| seen.insert(std::fs::canonicalize(name).unwrap_or_else(|_| name.into())));
        let (mut given, mut others) = (Vec::new(), Vec::new());
        for (file, is_named) in &files {
            let shown = input::name(Path::new(file));
            let may_be_other = !is_named || (files.len() > 1 && Some(file) == self.file.credentials.as_ref());
            match console.read(file).map(|text| GivenWorkflow::read(file, &shown, &text)) {
                Ok(Ok(all)) => given.extend(all),
                Ok(Err(Unreadable::Other(why))) if may_be_other => others.push((
                    Subject {
                        file: shown,
                        ..Subject::default()
                    },
                    why,
                )),
                Ok(Err(Unreadable::Other(why) | Unreadable::Broken(why))) => {
                    given.push(GivenWorkflow::broken(file, &shown, format!("{shown}: {why}")));
                }
                Err(error) => given.push(GivenWorkflow::broken(file, &shown, error.to_string())),
            }
        }
        given
            .iter_mut()
            .for_each(|one| one.is_sweeper = Some(one.file.as_str()) == sweeper);
        Ok((given, others))
    }

    fn credentials(&self, console: &mut Console<'_>) -> Result<Vec<Value>, CommandError> {
        let Some(file) = &self.file.credentials else {
            return Ok(Vec::new());
        };
        let failed = |why: String| CommandError::Usage(format!("{}: {why}", input::name(Path::new(file))));
        credentials(&console.read(file)?).map_err(failed)
    }
}

fn optional_event(json: &str) -> Result<Option<Value>, CommandError> {
    if json.is_empty() {
        return Ok(None);
    }
    parse_event(json).map(Some).map_err(usage)
}

/// Returns the JSON files in a folder and below it, by name. Hidden folders, `node_modules` and links to folders are left out.
fn json_files(folder: &Path) -> Result<Vec<String>, CommandError> {
    let unreadable = |error| CommandError::Usage(format!("cannot read {}: {error}", input::name(folder)));
    let mut entries = std::fs::read_dir(folder)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .map_err(unreadable)?;
    entries
        .retain(|entry| entry.file_name() != "node_modules" && !entry.file_name().to_string_lossy().starts_with('.'));
    entries.sort_by_key(std::fs::DirEntry::file_name);
    let mut files = Vec::new();
    for entry in entries {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(json_files(&path)?);
        } else if path.extension().is_some_and(|end| end.eq_ignore_ascii_case("json"))
            && (path.is_file() || !path.exists())
        {
            files.push(path.to_string_lossy().into_owned());
        }
    }
    Ok(files)
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
pub(super) fn usage(error: N8nError) -> CommandError {
    CommandError::Usage(secrets::clean(&error.to_string()).into_owned())
}

/// Reads a list of credentials, or one, as `--separate` exports them.
fn credentials(text: &str) -> Result<Vec<Value>, String> {
    let credentials = match serde_json::from_str(text).map_err(|error| format!("no list of credentials: {error}"))? {
        Value::Array(all) => all,
        one => vec![one],
    };
    match credentials
        .iter()
        .find(|one| !one["type"].is_string() || !one["data"].is_object())
    {
        Some(wrong) => Err(format!(
            "the credential {} has no `type`, or its `data` is not decrypted; export it with --decrypted",
            wrong["name"]
        )),
        None => Ok(credentials),
    }
}
