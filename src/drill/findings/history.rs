//! The history of a finding as a short story: what the drill did, and what the workflow did about it.

use super::advice::capitalized;
use super::cause::{Cause, cause, manner};
use super::story::{Focus, story};
use crate::drill::observed::{Request, Run, Try, TryReason};
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::scenario::{Injection, Redelivery, ScenarioName};
use crate::drill::verdict::{Duplicate, ScenarioResult, state};
use crate::drill::wording::{distinct, time_span};

/// Returns the steps up to a duplicate, or all of them and the work that was lost.
pub(crate) fn history(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: Option<&Duplicate>) -> Vec<String> {
    let (run, name) = (&result.run, result.continues.unwrap_or(result.name));
    let missing = result.judgement.missing.first().filter(|_| duplicate.is_none());
    let loss = missing.map(|call| {
        format!(
            "{} never goes through, and nobody is told",
            outcome.names[*call].phrase()
        )
    });
    if run.has_several_triggers() && result.continues.is_none() {
        let mut steps = story(outcome, result, duplicate.map_or(Focus::Everything, Focus::Calls));
        steps.extend(loss.map(|text| format!("{}.", capitalized(&text))));
        return steps;
    }
    // Each step stands at twice the id of its request, and a start behind the last request before it.
    let mut steps = vec![(0, arrival(outcome, name))];
    for one in run.tries.iter().skip(1) {
        steps.extend(restart(outcome, name, run, one).map(|text| (one.after * 2 + 1, text)));
    }
    if let Some(first) = run.touched().first().filter(|_| name.has_number()) {
        steps.push((first * 2, outcome.story(name.with_second(None))));
    }
    for id in &run.touched_in_recovery() {
        let request = run.requests.iter().find(|request| request.id == *id);
        steps.extend(request.map(|request| (id * 2, second_fault(outcome, name, request, run))));
    }
    let mut end = u64::MAX;
    match duplicate {
        Some(duplicate) => {
            let (first, repeat) = (duplicate.first.request.id, duplicate.repeat.request.id);
            let phrase = outcome.name_of(result, duplicate).phrase();
            if first != repeat && (!run.touched().contains(&first) || !name.has_number()) {
                steps.push((first * 2, format!("{phrase} goes through")));
            }
            if result.continues.is_some() {
                steps.push((repeat * 2, result.name.scenario.story.to_owned()));
            }
            steps.push((repeat * 2, repetition(outcome, result, duplicate, &phrase)));
            end = repeat * 2;
        }
        None => steps.extend(loss.map(|text| (end, text))),
    }
    steps.sort_by_key(|(at, _)| *at);
    let told = steps.into_iter().filter(|(at, _)| *at <= end);
    distinct(told.map(|(_, text)| format!("{}.", capitalized(&text))))
}

/// Writes steps with their numbers. Those of several triggers are longer, so each gets a line.
pub(super) fn numbered(run: &Run, steps: &[String]) -> String {
    let steps = steps.iter().zip(1..).map(|(text, number)| format!("{number}. {text}"));
    let separator = if run.has_several_triggers() { "\n" } else { " " };
    steps.collect::<Vec<_>>().join(separator)
}

fn arrival(outcome: &DrillOutcome, name: ScenarioName) -> String {
    if name.scenario.redelivery == Redelivery::Concurrent {
        outcome.story(name)
    } else {
        format!("the {} arrives", outcome.event)
    }
}

/// Describes a further start, unless the scenario's own sentence does.
fn restart(outcome: &DrillOutcome, name: ScenarioName, run: &Run, one: &Try) -> Option<String> {
    let event = &outcome.event;
    let text = match one.reason {
        TryReason::First | TryReason::WhileHeld | TryReason::ManualRetry => return None,
        _ if let Some(webhook) = one.trigger => format!("{} arrives again", run.triggers[webhook].phrase()),
        TryReason::SecondEvent => outcome.story(name),
        TryReason::AfterSuccess if name.scenario.has_event_between() || name.scenario.restarts() => outcome.story(name),
        TryReason::AfterError if run.killed_after.is_none() => format!("the job fails, and the {event} arrives again"),
        TryReason::AfterError | TryReason::AfterSuccess => format!("the {event} arrives again"),
        TryReason::Sweep => "the sweeper runs".to_owned(),
        TryReason::NextTick => "the schedule fires again".to_owned(),
    };
    Some(match one.delay {
        Some(delay) => format!("{text}, {} later", time_span(delay)),
        None => text,
    })
}

fn second_fault(outcome: &DrillOutcome, name: ScenarioName, request: &std::sync::Arc<Request>, run: &Run) -> String {
    let effects = state::effects(std::slice::from_ref(request), &run.id, &outcome.baseline.assumptions);
    match (name.last().fault, effects.first()) {
        (Injection::FailRead, _) => format!("{} gets a 503 on every try", read_phrase(request, &run.id)),
        (Injection::Drop, Some(effect)) => {
            format!(
                "the response to {} is lost",
                CallName::of_effect(effect, &run.id).phrase()
            )
        }
        _ => name.last().story.to_owned(),
    }
}

fn read_phrase(request: &Request, run: &str) -> String {
    CallName::of_read(request, run).phrase()
}

fn repetition(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate, phrase: &str) -> String {
    match cause(outcome, result, duplicate) {
        Cause::FailedRead if duplicate.call.is_none() => format!("the workflow creates {phrase}, which exists already"),
        Cause::LaterWork => format!(
            "{} collects what was left open, too",
            duplicate.repeat.request.summary.service
        ),
        cause => format!("{phrase} is sent again{}", manner(cause, duplicate)),
    }
}
