//! What a report says about the optional arguments of an agent's tools.

use super::CallName;
use crate::client::ToolArguments;
use crate::drill::options::DrillOptions;
use crate::drill::verdict::{Baseline, ChoiceReason, made_up_arguments};
use crate::drill::wording::distinct;
use crate::terminal::printable;

/// Says which arguments the model made up and why, if a tool has optional ones.
pub(super) fn assumption(baseline: &Baseline) -> Option<String> {
    let choice = baseline.argument_choice.as_ref();
    let arguments = choice
        .map(|choice| choice.arguments)
        .or(made_up_arguments(&baseline.run))?;
    let (what, otherwise) = match arguments {
        ToolArguments::Required => ("leaves out", "with"),
        ToolArguments::All => ("fills in", "without"),
    };
    let why = choice.map(|choice| match choice.reason {
        ChoiceReason::Failed => "fails",
        ChoiceReason::FewerEffects => "does less",
        ChoiceReason::AsManyEffects => "does no more",
    });
    let why = why.map(|why| format!(", because the run {why} {otherwise} them"));
    Some(format!(
        "the model {what} the optional arguments of tools{} ({})",
        why.unwrap_or_default(),
        flag(arguments)
    ))
}

/// Returns what the drill misses by its choice of arguments, each with the reason.
pub(super) fn omissions(options: &DrillOptions, baseline: &Baseline) -> Vec<(String, String)> {
    let Some(choice) = &baseline.argument_choice else {
        let untried = made_up_arguments(&baseline.run).filter(|_| options.spec.model_arguments.is_none());
        let omission = untried.map(|used| {
            let what = format!("tools {} their optional arguments", preposition(used.other()));
            (what, "its prompt needs {run} on a shared server".to_owned())
        });
        return omission.into_iter().collect();
    };
    let other = &choice.other;
    let why = format!(
        "it happens only {} the optional arguments of tools; drill again with {}",
        preposition(other.arguments),
        flag(other.arguments)
    );
    let missed = choice
        .missed
        .iter()
        .map(|effect| CallName::of_effect(effect, &other.run.id).phrase());
    let unseen = other.unseen.iter().map(|call| format!("a call to {}", printable(call)));
    let all = distinct(missed.chain(unseen));
    all.into_iter().map(|what| (what, why.clone())).collect()
}

/// Returns the flag that repeats the drill's own choice, with a space after it.
pub(super) fn repeat_flag(baseline: &Baseline) -> String {
    let choice = baseline.argument_choice.as_ref();
    choice.map_or_else(String::new, |choice| flag(choice.arguments) + " ")
}

fn flag(arguments: ToolArguments) -> String {
    format!("--model-arguments {}", arguments.name())
}

fn preposition(arguments: ToolArguments) -> &'static str {
    match arguments {
        ToolArguments::Required => "without",
        ToolArguments::All => "with",
    }
}
