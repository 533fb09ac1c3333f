//! The commands with which a user repeats or repairs one drill of a set of files.

use crate::drill::shell::quoted;
use crate::drill::wording::distinct;
use crate::input::STDIN;
use crate::n8n::analysis::{Case, WorkflowSet};
use crate::n8n::prepare::Bundle;

/// The arguments that all drills of one command share, each quoted for a shell.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedArguments {
    /// The flags that follow the files in `ackdrop drill`, each with its value.
    pub(crate) drill: Vec<String>,
    /// Those of them that `ackdrop fix` has, too.
    pub(crate) fix: Vec<String>,
    /// The flags that precede the files in `ackdrop fix`, each with a space after it.
    pub(crate) fix_prefix: String,
}

impl SharedArguments {
    /// Returns the arguments that name one drill and the files that it needs, and no others.
    pub(crate) fn of_drill(
        &self,
        workflows: &WorkflowSet,
        bundle: &Bundle,
        case: &Case,
        has_other_triggers: bool,
    ) -> String {
        let mut words = workflow_arguments(workflows, bundle);
        if has_other_triggers {
            words.push(format!("--trigger {}", quoted(&case.trigger)));
        }
        words.extend(case.reach.iter().map(|node| format!("--reach {}", quoted(node))));
        [words, self.drill.clone()].concat().join(" ")
    }

    /// Returns the command that repairs a workflow. There is none for one from standard input.
    pub(crate) fn fix_command(&self, workflows: &WorkflowSet, bundle: &Bundle) -> Option<String> {
        let words = workflow_arguments(workflows, bundle);
        let is_file = !words.iter().any(|word| word == STDIN);
        is_file.then(|| {
            format!(
                "ackdrop fix {}{}",
                self.fix_prefix,
                [words, self.fix.clone()].concat().join(" ")
            )
        })
    }
}

/// Returns the files of a bundle, that of its trigger first, and `--workflow` if they have several workflows.
fn workflow_arguments(workflows: &WorkflowSet, bundle: &Bundle) -> Vec<String> {
    let bundled = bundle.copies.iter().map(|copy| &workflows.given[copy.workflow]);
    let files = distinct(
        bundled
            .filter(|given| !given.is_sweeper)
            .map(|given| given.file.clone()),
    );
    let named: Vec<_> = workflows
        .given
        .iter()
        .filter(|given| files.contains(&given.file))
        .collect();
    let mut words: Vec<_> = files.iter().map(|file| quoted(file)).collect();
    if named.len() > 1 {
        let matches = |selector: &str| {
            named
                .iter()
                .filter(|given| given.selectors().any(|own| own == selector))
                .count()
        };
        let unique = workflows.given[bundle.copies[0].workflow]
            .selectors()
            .find(|selector| matches(selector) == 1);
        words.extend(unique.map(|selector| format!("--workflow {}", quoted(selector))));
    }
    words
}
