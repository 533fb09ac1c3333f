//! The workflows of all files that a drill was given, and those of them that it drills.

use std::path::Path;
use std::str::FromStr;

use serde_json::Value;

use super::file;
use super::file::Unreadable;
use super::graph::Graph;
use super::source::WorkflowSource;
use crate::input;
use crate::terminal::printable;

/// A workflow, or a file that should have had one.
#[derive(Clone, Debug)]
pub(crate) struct GivenWorkflow {
    /// The file, as the user has named it.
    pub(crate) file: String,
    pub(crate) source: WorkflowSource,
    /// Why it cannot be used, with the name of its file.
    pub(crate) defect: Option<String>,
    /// Whether the user has named it as the sweeper of the others.
    pub(crate) is_sweeper: bool,
}

impl GivenWorkflow {
    /// Reads all workflows of a file. `shown` is what messages call it.
    pub(crate) fn read(file: &str, shown: &str, text: &str) -> Result<Vec<Self>, Unreadable> {
        let all = file::read_all(text)?;
        let names: Vec<_> = all.iter().map(|(graph, _)| graph.name.clone()).collect();
        let mut given = Vec::new();
        for (number, (mut graph, defect)) in (1..).zip(all) {
            // Reports and `--workflow` must tell the workflows of an export apart.
            if names.iter().filter(|name| **name == graph.name).count() > 1 {
                let id = if graph.id.is_empty() {
                    number.to_string()
                } else {
                    graph.id.clone()
                };
                graph.name = format!("{} #{id}", graph.name);
            }
            let defect = defect.map(|why| format!("{shown}: {why}"));
            given.push(Self::new(file, WorkflowSource::new(shown.to_owned(), graph), defect));
        }
        Ok(given)
    }

    /// Stands for a file that has no readable workflow.
    pub(crate) fn broken(file: &str, shown: &str, defect: String) -> Self {
        let source = WorkflowSource::new(shown.to_owned(), Graph::new("", &Value::Null));
        Self::new(file, source, Some(defect))
    }

    pub(crate) fn new(file: &str, source: WorkflowSource, defect: Option<String>) -> Self {
        Self {
            file: file.to_owned(),
            source,
            defect,
            is_sweeper: false,
        }
    }

    pub(crate) fn name(&self) -> &str {
        &self.source.graph.name
    }

    /// Returns what messages call its file.
    pub(crate) fn shown(&self) -> &str {
        &self.source.name
    }

    pub(crate) fn has_webhook(&self) -> bool {
        self.source.graph.nodes.iter().any(|node| node.is("webhook"))
    }

    /// Puts a changed workflow in its place, as if it were read from another file.
    pub(crate) fn replace(&mut self, file: &str, workflow: &Value) {
        let old = &self.source.graph;
        self.source.graph = Graph {
            id: old.id.clone(),
            also_read: old.also_read.clone(),
            ..Graph::new(&old.name, workflow)
        };
        (self.file, self.source.name) = (file.to_owned(), input::name(Path::new(file)));
    }

    /// Returns the text of its file with a changed workflow in its place.
    pub(crate) fn file_with(&self, text: &str, workflow: &Value) -> String {
        fn place<'v>(value: &'v mut Value, old: &Value) -> Option<&'v mut Value> {
            match value {
                value if value == old => Some(value),
                Value::Array(items) => items.iter_mut().find_map(|item| place(item, old)),
                Value::Object(fields) => fields.values_mut().find_map(|field| place(field, old)),
                _ => None,
            }
        }
        let mut file = serde_json::from_str(text).unwrap_or_default();
        match place(&mut file, &self.source.graph.original) {
            Some(place) => *place = workflow.clone(),
            None => file = workflow.clone(),
        }
        format!("{file:#}\n")
    }

    /// Returns the texts by which `--workflow` chooses it.
    pub(crate) fn selectors(&self) -> impl Iterator<Item = &str> {
        [self.name(), &self.source.graph.id, &self.file]
            .into_iter()
            .filter(|text| !text.is_empty())
    }
}

/// Returns the position of the workflow with this name, id or file.
pub(crate) fn choose_workflow(all: &[GivenWorkflow], chosen: &str) -> Result<usize, String> {
    let found: Vec<usize> = (0..all.len())
        .filter(|at| all[*at].selectors().any(|text| text == chosen))
        .collect();
    let graph = |at: &usize| &all[*at].source.graph;
    match found[..] {
        [one] => Ok(one),
        [] => Err(format!(
            "no workflow has the name or id `{}`. There are:{}",
            printable(chosen),
            file::listed((0..all.len()).map(|at| graph(&at)))
        )),
        _ => Err(format!(
            "{} workflows match; choose one with --workflow ID:{}",
            found.len(),
            file::listed(found.iter().map(graph))
        )),
    }
}

/// One of several equal parts of a set of workflows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    /// From 0.
    index: usize,
    count: usize,
}

impl Shard {
    /// Returns the positions of its workflows. They depend on the names of the files only, and not on the order of the arguments.
    pub(crate) fn select(self, all: &[GivenWorkflow]) -> Vec<usize> {
        let mut sorted: Vec<usize> = (0..all.len()).collect();
        sorted.sort_by_key(|at| &all[*at].file);
        sorted.into_iter().skip(self.index).step_by(self.count).collect()
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = || {
            let (index, count) = text.split_once('/')?;
            let (index, count) = (index.parse::<usize>().ok()?.checked_sub(1)?, count.parse().ok()?);
            (index < count).then_some(Self { index, count })
        };
        read().ok_or_else(|| "write K/N with K from 1 to N, as in 2/4".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::{GivenWorkflow, Shard};

    #[test]
    fn the_shards_have_each_file_once_in_any_order_of_arguments() {
        let files = |names: &str| -> Vec<_> {
            names
                .split(' ')
                .map(|name| GivenWorkflow::broken(name, name, String::new()))
                .collect()
        };
        let shard = |text: &str, all: &[GivenWorkflow]| -> String {
            text.parse::<Shard>()
                .unwrap()
                .select(all)
                .iter()
                .map(|at| all[*at].file.as_str())
                .collect()
        };
        for all in [files("a b c d e"), files("e c a d b")] {
            assert_eq!(["1/3", "2/3", "3/3"].map(|text| shard(text, &all)), ["ad", "be", "c"]);
            assert_eq!(shard("7/7", &all), "");
        }
        for text in ["0/2", "3/2", "1/0", "1", "a/b", "-1/2"] {
            assert!(text.parse::<Shard>().unwrap_err().contains("2/4"), "{text}");
        }
    }
}
