//! What a verdict takes for granted, and what the drill did not try.

use std::time::Duration;

use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::FaultState;
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::runner::{DATA_RACES, OTHER_KEY_TRIES};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Doubt, Effect, OpenCalls, ScenarioResult, Verdict, masked};
use crate::drill::wording::{and, distinct, time_span};
use crate::duration;
use crate::ledger::Outcome;
use crate::ledger::summary::{Category, Transport};

const NO_DATABASE: &str = "No database was watched: a duplicate in your own tables would not be seen.";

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
    let left_to_snapshots = baseline.left_to_snapshots(true);
    let declared = baseline
        .assumptions
        .iter()
        .filter(|one| !left_to_snapshots.contains(one));
    harmless
        .into_iter()
        .chain(unread)
        .chain(outcome.model_assumptions.clone())
        .chain(passed_over)
        .chain(crate::drill::verdict::assumed_try_counters(baseline, &outcome.results))
        .chain(assumed_alerts(outcome))
        .chain(repeated_alerts(outcome))
        .chain(key_lives(outcome))
        .chain(declared.map(ToString::to_string))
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
            run.touched_in_recovery().contains(&lost.request.id)
                && lost.adds_up()
                && later.any(|other| other.equals(lost))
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

/// Returns the line that stands below the headline of a drill that passes, if it could not see all of the application's data.
pub(crate) fn unwatched_database(outcome: &DrillOutcome) -> Option<String> {
    let has_passed = outcome.verdict() >= Verdict::Lost && outcome.has_run();
    match outcome.baseline.data.as_ref().filter(|_| has_passed) {
        Some(data) => super::data::caveat(data),
        None => (has_passed && !outcome.has_watched_database()).then(|| NO_DATABASE.to_owned()),
    }
}

/// Returns these lists for a report that has no other place for them.
pub(crate) fn as_lines(outcome: &DrillOutcome) -> String {
    let lists = [
        ("Assumed", assumptions(outcome)),
        ("Not tried", omissions(outcome)),
        ("Accepted, but not found", outcome.unmatched.clone()),
    ];
    let lines = lists
        .into_iter()
        .flat_map(|(label, list)| list.into_iter().map(move |one| format!("{label}: {one}.")));
    let data = super::data::remarks(outcome)
        .into_iter()
        .filter(|(_, text)| !text.is_empty());
    let lines = data.map(|(label, text)| format!("{label}: {text}.")).chain(lines);
    unwatched_database(outcome)
        .into_iter()
        .chain(lines)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns each gap of this drill, with its reason and, where there is one, its remedy.
pub(crate) fn omissions(outcome: &DrillOutcome) -> Vec<String> {
    let unfired = outcome.unfired.iter().map(|result| {
        let why = "its run did not make the call that was to fail";
        (result.name.to_string(), why.to_owned())
    });
    let omitted: Vec<_> = (outcome.omitted.iter().chain(&outcome.target_summary.omitted))
        .cloned()
        .chain(unfired)
        .collect();
    let reasons = distinct(omitted.iter().map(|(_, why)| why.clone()));
    let of_reason = |reason: &String| {
        let names = omitted.iter().filter(|(_, why)| why == reason);
        format!(
            "{} ({reason})",
            distinct(names.map(|(what, _)| what.clone())).join(", ")
        )
    };
    let any = |is: &dyn Fn(&ScenarioResult) -> bool| outcome.results.iter().any(is);
    let is_untried = |why: FaultState| any(&|result| result.untried() == Some(why));
    let limit = duration::text(outcome.hold_limit);
    let listed = |names: &[ScenarioName]| and(&names.iter().map(ToString::to_string).collect::<Vec<_>>());
    let more = [
        (!outcome.unreached.is_empty())
            .then(|| format!("{} (no event reached it; --reach NODE tries)", and(&outcome.unreached))),
        any(&|result| result.run.failed().len() >= OTHER_KEY_TRIES)
            .then(|| format!("an outage of more than {OTHER_KEY_TRIES} tries (let the client give up sooner)")),
        (!outcome.pending.is_empty()).then(|| format!("{} (the drill ended early)", listed(&outcome.pending))),
        (!outcome.blocked.is_empty()).then(|| {
            let (names, event) = (listed(&outcome.blocked), &outcome.event);
            format!("{names} (no {event} got through any more; repair that first)")
        }),
        is_untried(FaultState::ClientWaited)
            .then(|| format!("a client timeout (it waits over {limit}; shorten its timeout, or raise --hold-limit)")),
        is_untried(FaultState::ClientLeft)
            .then(|| "the event again during a call (the client gave up first; lower --hold-limit)".to_owned()),
        is_untried(FaultState::SurvivedKill)
            .then(|| "killing the process that makes the calls (needs --worker-kill)".to_owned()),
        is_untried(FaultState::LandedEarly).then(|| {
            "a commit after the sweeper has looked (the client kept retrying until it landed; raise --hold-limit)"
                .to_owned()
        }),
    ];
    more.into_iter()
        .flatten()
        .chain(data_omissions(outcome))
        .chain(reasons.iter().map(of_reason))
        .collect()
}

/// Returns what a drill that has watched the data can have missed there.
fn data_omissions(outcome: &DrillOutcome) -> Vec<String> {
    let mut calls = outcome.baseline.calls.iter();
    let has_relay = calls.any(|call| call.request.summary.transport == Transport::Sql);
    let mut races = outcome
        .results
        .iter()
        .filter(|result| result.run.history.is_concurrent());
    let has_raced = races.any(|race| race.run.history.jobs() == 1 && !race.verdict().is_failure());
    let race = format!(
        "every timing of two deliveries at once (they began together {DATA_RACES} times; a short race between two statements can be missed)"
    );
    let crash = "a crash between two writes to the database (needs a PostgreSQL relay)".to_owned();
    let all = [has_raced.then_some(race), (!has_relay).then_some(crash)]
        .into_iter()
        .flatten();
    all.filter(|_| outcome.baseline.data.is_some() && outcome.verdict() >= Verdict::Lost)
        .collect()
}
