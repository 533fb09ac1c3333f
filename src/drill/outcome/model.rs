//! The part that a scripted language model takes in a drill, as the summaries of its turns show it.

use crate::drill::error::DrillError;
use crate::drill::observed::{Request, Run};
use crate::drill::options::DrillOptions;
use crate::drill::verdict::Baseline;
use crate::drill::wording::{and, distinct, in_quotes};
use crate::ledger::summary::{Category, ModelTurn};

/// Checks that a baseline has something to drill besides its model.
///
/// # Errors
///
/// Fails if it only calls a model, or if a tool that the user has named is never offered.
pub(crate) fn check_baseline(options: &DrillOptions, baseline: &Baseline) -> Result<(), DrillError> {
    let offered = quoted_names(turns(&baseline.run).flat_map(|(_, turn)| &turn.tools));
    let (found, unknown): (Vec<_>, Vec<_>) = quoted_names(&options.spec.model_tool)
        .into_iter()
        .partition(|tool| offered.contains(tool));
    // The drills of several workflow files share the flag, so each may have only some of the tools, or no agent.
    let is_for_other_file = options.traits().is_hosted() && (offered.is_empty() || !found.is_empty());
    if let Some(unknown) = unknown.first().filter(|_| !is_for_other_file) {
        let known = match offered.is_empty() {
            true => "No model call of the baseline offers a tool".to_owned(),
            false => format!("The baseline offers {}", and(&offered)),
        };
        let text = format!("--model-tool names {unknown}, which the model was never offered. {known}");
        return Err(DrillError::Workflow(text));
    }
    let changes = || baseline.calls.iter().flat_map(|call| &call.request.summary.changes);
    let has_model_call = changes().any(|change| matches!(change.kind.as_str(), "completion" | "embedding"));
    if !has_model_call || changes().any(|change| change.category != Category::Cost) {
        return Ok(());
    }
    let called = called_tools(&baseline.run);
    let advice = match () {
        () if called.is_empty() => {
            "The model called no tool. If a write depends on what it says, script that with a rule in --seed".to_owned()
        }
        () if !prompts_show_run(&baseline.run) => format!(
            "The model called {}. Put {{run}} into its prompt, so that the ids which it makes up are new in each run",
            and(&called)
        ),
        () => format!(
            "The model called {}. If a tool needs other arguments, give them with a rule in --seed; --model-tool chooses the tools",
            and(&called)
        ),
    };
    Err(DrillError::Workflow(format!(
        "the workflow only called a model: no charge, no email, no other write, so nothing could happen twice.\n{advice}."
    )))
}

/// Returns what the verdict takes for granted about the model. That is nothing unless it calls a tool.
pub(crate) fn assumptions(options: &DrillOptions, baseline: &Baseline) -> Vec<String> {
    let mut all = Vec::from_iter(super::tool_arguments::assumption(baseline));
    if tool_calls(&baseline.run).any(|turn| turn.may_retry) {
        all.push(
            "the model calls a tool again after it met a fault, once and with the same arguments, where a real model may reword them or invent a new key (--no-model-retry)"
                .to_owned(),
        );
    }
    let called = called_tools(&baseline.run);
    if !options.spec.model_tool.is_empty() && !called.is_empty() {
        all.push(format!("the model calls only {}", and(&called)));
    }
    all
}

/// Returns the model's retry and the reason why it is left out, if it is.
pub(crate) fn omission(options: &DrillOptions, baseline: &Baseline) -> Option<(String, String)> {
    let why = match !options.spec.no_model_retry {
        true => "its prompt needs {run} on a shared server",
        false => "left out by --no-model-retry",
    };
    let is_left_out = tool_calls(&baseline.run).any(|turn| !turn.may_retry);
    is_left_out.then(|| ("a model that calls a failed tool again".to_owned(), why.to_owned()))
}

/// Returns whether the model can tell the runs apart, which it must if they run at the same time.
pub(crate) fn prompts_show_run(run: &Run) -> bool {
    turns(run).all(|(_, turn)| turn.shows_run)
}

/// Returns whether a tool made a repeat while the model was calling it again.
pub(crate) fn made_repeat(run: &Run, first: &Request, repeat: &Request) -> bool {
    let between: Vec<_> = turns(run).filter(|(id, _)| first.id < *id && *id < repeat.id).collect();
    let mut retries = between.iter().filter(|(_, turn)| turn.is_retry);
    retries.any(|(retry_id, retry)| {
        // The call is over once the model has its result, or another conversation calls the tool.
        let ends_call = |turn: &ModelTurn| !turn.is_retry && (turn.follows == retry.calls || turn.calls == retry.calls);
        let is_over = between.iter().any(|(id, turn)| id > retry_id && ends_call(turn));
        !is_over && run.try_number(*retry_id) == run.try_number(repeat.id)
    })
}

/// Iterates over the turns in which the model was offered tools, each with the id of its request.
fn turns(run: &Run) -> impl Iterator<Item = (u64, &ModelTurn)> {
    let requests = run.requests.iter();
    requests.filter_map(|request| Some((request.id, request.summary.model.as_ref()?)))
}

/// Iterates over the turns that call a tool or follow one. A forced first call shows only in the turn after it.
fn tool_calls(run: &Run) -> impl Iterator<Item = &ModelTurn> {
    turns(run)
        .map(|(_, turn)| turn)
        .filter(|turn| turn.calls.is_some() || turn.follows.is_some())
}

fn called_tools(run: &Run) -> Vec<String> {
    quoted_names(tool_calls(run).flat_map(|turn| &turn.calls))
}

fn quoted_names<'n>(names: impl IntoIterator<Item = &'n String>) -> Vec<String> {
    distinct(names.into_iter().map(|name| in_quotes(name)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{ModelTurn, Request, Run, made_repeat};

    /// Takes one letter for each request: `w` is a write, `r` the model's retry of the tool, `f` its next turn, `c` a first call of the tool.
    fn is_by_model(requests: &str) -> bool {
        let request = |(id, letter): (u64, char)| {
            let tool = |letters: &str| letters.contains(letter).then(|| "send".to_owned());
            let mut request = Request {
                id,
                ..Request::default()
            };
            request.summary.model = (letter != 'w').then(|| ModelTurn {
                calls: tool("cr"),
                follows: tool("fr"),
                is_retry: letter == 'r',
                ..ModelTurn::default()
            });
            Arc::new(request)
        };
        let run = Run {
            requests: (1..).zip(requests.chars()).map(request).collect(),
            ..Run::default()
        };
        let writes: Vec<_> = run.requests.iter().filter(|one| one.summary.model.is_none()).collect();
        made_repeat(&run, writes[0], writes[1])
    }

    #[test]
    fn a_repeat_is_the_models_only_during_its_second_call_of_the_tool() {
        assert!(is_by_model("cwrwf") && is_by_model("cwrrwf"));
        for requests in ["cwwf", "cwwrf", "cwfcw", "cwrfw", "cwrcw", "crww"] {
            assert!(!is_by_model(requests), "{requests}");
        }
    }
}
