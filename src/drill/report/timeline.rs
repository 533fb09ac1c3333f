//! What happened in one scenario, call by call, for the HTML report.

use std::fmt::Write as _;

use super::escaped;
use crate::drill::observed::{Request, Try, TryReason};
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::verdict::{ScenarioResult, state};
use crate::drill::wording::{counted, shortened, time_span};
use crate::ledger::{Fate, Outcome};

/// The most calls that a timeline shows. Beyond that, only those around the fault and the duplicates are shown.
const MAX_CALLS: usize = 12;

pub(super) fn write_timeline(outcome: &DrillOutcome, result: &ScenarioResult, page: &mut String) {
    let (run, judgement) = (&result.run, &result.judgement);
    let repeats: Vec<_> = judgement
        .duplicates
        .iter()
        .map(|duplicate| duplicate.repeat.request.id)
        .collect();
    let firsts = judgement.duplicates.iter().map(|duplicate| duplicate.first.request.id);
    let pairs = firsts
        .zip(repeats.iter().copied())
        .flat_map(<[u64; 2]>::from)
        .take(MAX_CALLS / 2);
    let extras = judgement.extras.iter().map(|extra| extra.request.id);
    let around = run
        .touched()
        .first()
        .map(|id| run.requests.partition_point(|request| request.id < *id));
    let near = run
        .requests
        .iter()
        .skip(around.unwrap_or_default().saturating_sub(1))
        .map(|request| request.id);
    let shown: Vec<_> = run
        .failed()
        .into_iter()
        .take(3)
        .chain(pairs)
        .chain(extras)
        .chain(near)
        .take(MAX_CALLS)
        .collect();
    let begun = run.requests.first().and_then(|request| request.arrived);
    let mut tries = run
        .tries
        .iter()
        .filter(|one| one.reason != TryReason::First || one.job > 0)
        .peekable();
    let mut hidden = 0;
    let write_hidden = |hidden: &mut usize, page: &mut String| {
        if *hidden > 0 {
            let _ = writeln!(
                page,
                "<p class=\"event\">{}</p>",
                counted(std::mem::take(hidden), "other call")
            );
        }
    };
    let later = run.later.iter().filter(|_| result.continues.is_some());
    for request in run.requests.iter().chain(later) {
        while let Some(one) = tries.next_if(|one| one.after < request.id) {
            write_hidden(&mut hidden, page);
            write_try(outcome, result, one, page);
        }
        if run.requests.len() > MAX_CALLS && !shown.contains(&request.id) {
            hidden += 1;
            continue;
        }
        write_hidden(&mut hidden, page);
        let at = request
            .arrived
            .zip(begun)
            .map_or(0.0, |(at, begun)| (at - begun).as_seconds_f64());
        let (arrived, done, answered, words) = course(request, run.failed().contains(&request.id));
        let class = if repeats.contains(&request.id) {
            "call again"
        } else {
            "call"
        };
        let name = escaped(&name(outcome, request, &run.id));
        let _ = writeln!(
            page,
            "<div class=\"{class}\"><time>{at:.1} s</time><div><strong>{name}</strong><small>{words}</small></div>{}</div>",
            drawn(arrived, done, answered)
        );
    }
    write_hidden(&mut hidden, page);
    tries.for_each(|one| write_try(outcome, result, one, page));
    let end = match run.final_error() {
        Some(error) => format!("It ended with an error: {}", shortened(error.summary(), 200)),
        None => "It reported success.".to_owned(),
    };
    if run.failure.is_none() && !outcome.baseline.is_async {
        let _ = writeln!(page, "<p class=\"event\">{}</p>", escaped(&end));
    }
}

fn name(outcome: &DrillOutcome, request: &std::sync::Arc<Request>, run: &str) -> String {
    let effects = state::effects(std::slice::from_ref(request), run, &[]);
    if let Some(effect) = effects.iter().min_by_key(|effect| effect.change.category) {
        return CallName::of_effect(effect, run).title();
    }
    let nearest = outcome.baseline.nearest(request, run);
    match outcome
        .baseline
        .calls
        .iter()
        .position(|call| nearest.contains(&call.position))
    {
        Some(call) if request.outcome != Some(Outcome::Read) => outcome.names[call].title(),
        _ => shortened(&request.summary.endpoint, 60),
    }
}

fn write_try(outcome: &DrillOutcome, result: &ScenarioResult, one: &Try, page: &mut String) {
    let event = &outcome.event;
    let text = match one.reason {
        _ if let Some(webhook) = one.trigger => format!("Stripe sent {} again.", result.run.triggers[webhook].phrase()),
        TryReason::AfterError => {
            let end = result
                .run
                .first_end()
                .map(|end| shortened(end.summary(), 200))
                .unwrap_or_default();
            format!("The job failed ({end}), so the same {event} came again.")
        }
        TryReason::First => format!("Another {event} came."),
        TryReason::Sweep => "The sweeper ran.".to_owned(),
        TryReason::NextTick => "The schedule fired again.".to_owned(),
        _ => format!("The same {event} came again."),
    };
    let delay = one.delay.map(|delay| format!(" That was {} later.", time_span(delay)));
    let _ = writeln!(
        page,
        "<p class=\"event\">{}</p>",
        escaped(&(text + &delay.unwrap_or_default()))
    );
}

/// Returns how far a call came: whether it arrived, was done and got its response, and the same in words.
fn course(request: &Request, has_failed: bool) -> (bool, bool, bool, &'static str) {
    match (request.outcome, request.fate) {
        (Some(Outcome::Accepted), Some(Fate::Withheld)) => (true, true, false, "done, but the response was lost"),
        (Some(Outcome::Accepted), Some(Fate::Lost)) => (true, true, false, "done, but the client was gone"),
        (Some(Outcome::Accepted), _) if !request.wrote() => (true, false, true, "changed nothing"),
        (Some(Outcome::Accepted), _) => (true, true, true, "done"),
        (Some(Outcome::Replayed), Some(Fate::Answered)) => {
            (true, false, true, "known by its key: the saved response, nothing done")
        }
        (Some(Outcome::Replayed), _) => (true, false, false, "known by its key, and the response was lost"),
        (Some(Outcome::Read), _) => (true, false, true, "read"),
        (Some(Outcome::Refused), _) => (true, false, true, "rejected"),
        _ if has_failed && request.status == Some(503) => (true, false, true, "failed with a 503"),
        _ if has_failed => (false, false, false, "never arrived"),
        _ => (true, false, false, "not completed"),
    }
}

/// Draws the course of a call. A line that breaks off is what was lost.
fn drawn(arrived: bool, done: bool, answered: bool) -> String {
    let dot = |x: u32, is_filled: bool, name: &str| {
        let class = if is_filled { "yes" } else { "no" };
        format!(
            "<circle class=\"{class}\" cx=\"{x}\" cy=\"9\" r=\"5\"/><text x=\"{x}\" y=\"30\" text-anchor=\"middle\">{name}</text>"
        )
    };
    let line = |from: u32, to: u32, is_whole: bool| {
        if is_whole {
            format!("<path class=\"way\" d=\"M{from} 9H{to}\"/>")
        } else {
            let middle = u32::midpoint(from, to);
            format!(
                "<path class=\"lost\" d=\"M{from} 9H{middle}\"/><path class=\"cut\" d=\"M{} 4l10 10m0 -10l-10 10\"/>",
                middle + 2
            )
        }
    };
    let mut svg = String::from("<svg viewBox=\"0 0 250 36\" width=\"250\" height=\"36\" aria-hidden=\"true\">");
    svg += &dot(22, true, "sent");
    svg += &line(29, 118, arrived);
    if arrived {
        svg += &dot(125, done, if done { "done" } else { "arrived" });
        svg += &line(132, 215, answered);
    }
    if answered {
        svg += &dot(222, true, "response");
    }
    svg + "</svg>"
}
