//! What a verdict takes for granted, and what the drill did not try.

use std::time::Duration;

use super::summary::note;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::options::duration_text;
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::runner::OTHER_KEY_TRIES;
use crate::drill::scenario::{ScenarioName, Step};
use crate::drill::verdict::{Doubt, Effect, OpenCalls, ScenarioResult, Untried, Verdict, masked};
use crate::drill::wording::{and, counted, distinct, time_span};
use crate::ledger::Outcome;
use crate::ledger::summary::Category;

/// Returns what the verdict takes for granted.
pub(crate) fn assumptions(outcome: &DrillOutcome) -> Vec<String> {
    let baseline = &outcome.baseline;
    let is_declared = |endpoint: &str| baseline.assumptions.iter().any(|one| one.covers(endpoint));
    let harmless = baseline.run.requests.iter().filter(|request| {
        let summary = &request.summary;
        let adds = baseline
            .expected
            .iter()
            .any(|one| one.effect.request.id == request.id && one.effect.adds_up());
        let is_write = request.outcome == Some(Outcome::Accepted)
            || (request.outcome == Some(Outcome::Read) && summary.endpoint.starts_with("POST "));
        !summary.modelled && is_write && !adds && !is_declared(&summary.endpoint)
    });
    let harmless = distinct(harmless.map(|request| request.summary.endpoint.replace(&baseline.run.id, "*")));
    let harmless = (!harmless.is_empty()).then(|| format!("harmless to repeat: {}", and(&harmless)));
    let open = OpenCalls::of(&baseline.run, &baseline.assumptions);
    let doubts = outcome
        .results
        .iter()
        .filter_map(|result| result.judgement.doubt.as_ref());
    let decisive = doubts.filter_map(|doubt| match doubt {
        Doubt::Unmodelled(call) => Some(masked(&call.endpoint)),
        doubt => Some(masked(&baseline.calls.get(doubt.call()?)?.request.summary.endpoint)),
    });
    let decisive = distinct(decisive);
    let unread = open.harmless().filter(|endpoint| !decisive.contains(&masked(endpoint)));
    let unread = distinct(unread.map(|endpoint| endpoint.replace(&baseline.run.id, "*")));
    let unread =
        (!unread.is_empty()).then(|| format!("not modelled, and its response decides nothing: {}", and(&unread)));
    let is_assumed =
        |result: &ScenarioResult| result.judgement.assumes_no_retry && result.verdict() > Verdict::Inconclusive;
    let passed_over = outcome.results.iter().any(is_assumed);
    let passed_over =
        passed_over.then(|| "a failed call that the job or its sweeper passes over is not retried later".to_owned());
    harmless
        .into_iter()
        .chain(unread)
        .chain(outcome.model_assumptions.clone())
        .chain(passed_over)
        .chain(assumed_alerts(outcome))
        .chain(repeated_alerts(outcome))
        .chain(key_lives(outcome))
        .chain(baseline.assumptions.iter().map(ToString::to_string))
        .collect()
}

/// Names the messages that count as alerts although the baseline writes to their recipients, too.
fn assumed_alerts(outcome: &DrillOutcome) -> Option<String> {
    let baseline = &outcome.baseline;
    let is_assumed_alert = |extra: &Effect| {
        let is_declared = is_assumed(&baseline.assumptions, Assumed::Alert, &extra.request.summary.endpoint);
        extra.change.category == Category::Message && baseline.also_writes_to(extra) && !is_declared
    };
    let alerts = outcome.results.iter().flat_map(|result| {
        let alerts = result.judgement.extras.iter().filter(|extra| is_assumed_alert(extra));
        alerts.map(|alert| {
            let recipient = alert.target.rsplit(' ').next().unwrap_or_default();
            format!("{} to {recipient}", CallName::of_effect(alert, &result.run.id).phrase())
        })
    });
    let alerts = distinct(alerts);
    (!alerts.is_empty()).then(|| {
        format!(
            "with other content than in the baseline, {} is an alert and no repeat",
            and(&alerts)
        )
    })
}

/// Names the messages that only a failure causes, and that went out again after their own response was lost.
fn repeated_alerts(outcome: &DrillOutcome) -> Option<String> {
    let passed = outcome
        .results
        .iter()
        .filter(|result| result.verdict() != Verdict::Duplicate);
    let alerts = passed.flat_map(|ScenarioResult { run, judgement, .. }| {
        let is_repeated = |lost: &&Effect| {
            let mut later = judgement
                .extras
                .iter()
                .filter(|other| other.request.id > lost.request.id);
            run.second_faults.contains(&lost.request.id) && lost.adds_up() && later.any(|other| other.equals(lost))
        };
        let repeated = judgement.extras.iter().filter(is_repeated);
        repeated.map(|alert| CallName::of_effect(alert, &run.id).phrase())
    });
    let alerts = distinct(alerts);
    (!alerts.is_empty()).then(|| format!("after a failure, {} is an alert that may go out twice", and(&alerts)))
}

/// Names how long the keys last on which the verdict rests, unless the clock advanced before each retry.
fn key_lives(outcome: &DrillOutcome) -> Option<String> {
    let lives = outcome.baseline.calls.iter().filter_map(|call| {
        let summary = &call.request.summary;
        let life = summary
            .key_life
            .filter(|_| summary.key.is_some() && !outcome.has_delayed_retries)?;
        Some(format!(
            "{}'s {}",
            summary.service,
            time_span(Duration::from_secs(life))
        ))
    });
    let lives = distinct(lives);
    (!lives.is_empty()).then(|| format!("every retry comes within {}", and(&lives)))
}

/// Returns what lies beyond the scenarios that ran, if they found no duplicate.
fn beyond_plan(outcome: &DrillOutcome) -> Option<String> {
    let ran = |is: fn(ScenarioName) -> bool| outcome.results.iter().any(|result| is(result.name));
    let faults = if ran(|name| name.second.is_some()) {
        "other combinations of faults"
    } else {
        "two faults in one run"
    };
    let events = if ran(|name| name.scenario.has_two_events()) {
        "three events at once"
    } else {
        "two events at once"
    };
    let has_passed = outcome.verdict() >= Verdict::Lost && !outcome.names.is_empty();
    let last = outcome
        .results
        .iter()
        .find(|result| result.name.scenario.has(Step::OtherEvents));
    let between = last.map(|last| {
        if last.run.other_id.is_some() {
            1
        } else {
            outcome.tried()
        }
    });
    let between = between.map(|count| format!("a repeat after more than {}, ", counted(count, "other event")));
    has_passed.then(|| {
        format!(
            "{faults}, {events}, {}events with other data",
            between.unwrap_or_default()
        )
    })
}

/// Returns these lists for a report that has no other place for them.
pub(crate) fn as_lines(outcome: &DrillOutcome) -> String {
    let lists = [
        ("Assumed", assumptions(outcome)),
        ("Not tried", omissions(outcome)),
        ("Accepted, but not found", outcome.unmatched.clone()),
    ];
    let lines = lists.into_iter().filter(|(_, list)| !list.is_empty());
    let lines: Vec<_> = lines
        .map(|(label, list)| format!("{label}: {}.", list.join("; ")))
        .collect();
    lines.join("\n")
}

/// Returns what was not tried, and why.
pub(crate) fn omissions(outcome: &DrillOutcome) -> Vec<String> {
    let undecided = outcome.undecided.iter();
    let undecided = undecided.map(|result| (result.name.to_string(), note(outcome, result)));
    let omitted: Vec<_> = outcome.omitted.iter().cloned().chain(undecided).collect();
    let reasons = distinct(omitted.iter().map(|(_, why)| why.clone()));
    let of_reason = |reason: &String| {
        let names = omitted
            .iter()
            .filter(|(_, why)| why == reason)
            .map(|(what, _)| what.as_str());
        format!("{} ({reason})", names.collect::<Vec<_>>().join(", "))
    };
    let any = |is: &dyn Fn(&ScenarioResult) -> bool| outcome.results.iter().any(is);
    let is_untried = |why: Untried| any(&|result| result.untried() == Some(why));
    let limit = duration_text(outcome.hold_limit);
    let pending: Vec<_> = outcome.pending.iter().map(ToString::to_string).collect();
    let more = [
        (!outcome.unreached.is_empty())
            .then(|| format!("{} (no event reached it; --reach NODE tries)", and(&outcome.unreached))),
        any(&|result| result.run.failed.len() >= OTHER_KEY_TRIES)
            .then(|| format!("an outage of more than {OTHER_KEY_TRIES} tries")),
        (!pending.is_empty()).then(|| format!("{} (the drill ended early)", and(&pending))),
        is_untried(Untried::ClientWaited)
            .then(|| format!("a client timeout (it waits longer than --hold-limit {limit})")),
        is_untried(Untried::ClientLeft)
            .then(|| "the event again during a call (the client gave up first; lower --hold-limit)".to_owned()),
        is_untried(Untried::SurvivedKill)
            .then(|| "killing the process that makes the calls (needs --worker-kill)".to_owned()),
        is_untried(Untried::LandedEarly)
            .then(|| "a commit after the sweeper has looked (the client kept retrying until it landed)".to_owned()),
    ];
    more.into_iter()
        .flatten()
        .chain(reasons.iter().map(of_reason))
        .chain(beyond_plan(outcome))
        .collect()
}
