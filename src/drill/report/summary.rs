//! The sentences that all forms of the report share.

use crate::drill::acceptance::{AcceptEntry, NOT_REVIEWED};
use crate::drill::findings::accept::{entries_for, unreviewed_entries};
use crate::drill::findings::{Finding, data};
use crate::drill::observed::RunFailure;
use crate::drill::outcome::DrillOutcome;
use crate::drill::target::{NodeChange, Runtime};
use crate::drill::verdict::{Doubt, Duplicate, Loss, ScenarioResult, Verdict};
use crate::drill::wording::{and, counted, distinct, times};
use crate::terminal::printable;

/// Returns what can happen too often to one event, the worst first: `charged twice`, `emailed three times`.
pub(crate) fn too_often(outcome: &DrillOutcome, is_wanted: fn(&Duplicate) -> bool) -> Vec<String> {
    let all = outcome.results.iter().flat_map(|result| {
        let duplicates = result.judgement.duplicates.iter().filter(|one| is_wanted(one));
        duplicates.map(move |one| {
            (
                one.first.change.category,
                one.call,
                outcome.name_of(result, one).done,
                one.count,
            )
        })
    });
    let mut all: Vec<_> = all.collect();
    all.sort();
    let most = |wanted: &String| {
        all.iter()
            .filter(|(.., done, _)| done == wanted)
            .map(|(.., count)| *count)
            .max()
    };
    let kinds = distinct(all.iter().map(|(.., done, _)| done.clone()));
    kinds
        .iter()
        .map(|done| format!("{done} {}", times(most(done).unwrap_or_default())))
        .collect()
}

/// Returns the sentence that says it all.
pub(crate) fn sentence(outcome: &DrillOutcome) -> String {
    let sentence = verdict_sentence(outcome) + &unreviewed(unreviewed_entries(outcome).len());
    match &outcome.target_summary.defect {
        Some(defect) => format!("The workflow is broken: {defect}. {sentence}"),
        None => sentence,
    }
}

/// Returns what a headline adds about the accepted entries for which nobody has given a reason.
pub(super) fn unreviewed(entries: usize) -> String {
    match entries {
        0 => String::new(),
        1 => format!(" 1 accepted entry is marked \"{NOT_REVIEWED}\"."),
        _ => format!(" {entries} accepted entries are marked \"{NOT_REVIEWED}\"."),
    }
}

fn verdict_sentence(outcome: &DrillOutcome) -> String {
    let event = &outcome.event;
    let [new, accepted] = [|one: &Duplicate| !one.is_accepted, |one: &Duplicate| one.is_accepted]
        .map(|is_wanted: fn(&Duplicate) -> bool| and(&too_often(outcome, is_wanted)));
    let findings = data::findings(outcome);
    let of_data = findings.iter().find(|finding| finding.verdict == outcome.verdict());
    let of_data = of_data
        .and_then(|finding| data::headline(outcome, finding))
        .unwrap_or_default();
    let verdict = match outcome.verdict() {
        Verdict::Duplicate | Verdict::Diverged if new.is_empty() => of_data,
        Verdict::Duplicate | Verdict::Diverged => format!("One {event} can be {new}. {of_data}").trim_end().to_owned(),
        Verdict::Inconclusive if !outcome.has_run() => "Inconclusive: the drill could not run.".to_owned(),
        Verdict::Inconclusive if !outcome.blocked.is_empty() => format!(
            "Inconclusive: later {event}s no longer got through, which kept the drill from trying {}.",
            counted(outcome.blocked.len(), "scenario")
        ),
        Verdict::Inconclusive => {
            format!("Inconclusive: the drill cannot tell whether one {event} is done only once.")
        }
        Verdict::Lost if accepted.is_empty() => {
            format!("The work for one {event} can be lost. Nothing happened twice.")
        }
        Verdict::Lost => format!("The work for one {event} can be lost."),
        Verdict::Accepted => format!("No new duplicate in {}.", counted(outcome.tried(), "scenario")),
        Verdict::Review | Verdict::Safe => {
            format!(
                "Nothing happened twice to one {event} in {}.",
                counted(outcome.tried(), "scenario")
            )
        }
    };
    match accepted.as_str() {
        "" => verdict,
        _ if accepted == new => format!("{verdict} Other such duplicates are accepted."),
        _ => format!("{verdict} Accepted: one {event} can be {accepted}."),
    }
}

/// Returns the entries that would accept a finding, if it is a duplicate that fails the drill.
pub(super) fn entries_to_accept(outcome: &DrillOutcome, finding: &Finding) -> Vec<String> {
    let entries = entries_for(&finding.occurrences).into_iter();
    // A drill without an accept flag ends a scenario at its first duplicate, so its counts would be too low as limits.
    let entries = entries.map(|entry| AcceptEntry {
        max: entry.max.filter(|_| outcome.may_accept),
        ..entry
    });
    let entries = entries.filter(|_| finding.verdict.is_failure());
    entries.map(|entry| entry.to_string()).collect()
}

/// Returns those entries as flags.
pub(super) fn accept_flags(outcome: &DrillOutcome, finding: &Finding) -> Option<String> {
    let entries = entries_to_accept(outcome, finding);
    (!entries.is_empty()).then(|| format!("--accept {}", entries.join(" --accept ")))
}

/// Returns the entries that accept a finding, each with the user's reason, or those that have its name and do not cover it.
pub(super) fn acceptances(outcome: &DrillOutcome, finding: &Finding) -> Vec<String> {
    let mut lines = Vec::new();
    for occurrence in &finding.occurrences {
        for (entry, reason) in outcome
            .accepted
            .iter()
            .filter(|(entry, _)| entry.name == occurrence.name)
        {
            lines.push(match reason.as_str() {
                _ if finding.verdict != Verdict::Accepted => {
                    format!("Its count or amount goes beyond the accepted {entry}")
                }
                _ if !entry.covers(occurrence) => continue,
                "" => format!("Accepted as {entry}"),
                reason => format!("Accepted as {entry}: {}", printable(reason)),
            });
        }
    }
    distinct(lines)
}

/// Returns the end of a scenario in a few words; empty if everything happened once.
pub(crate) fn note(outcome: &DrillOutcome, result: &ScenarioResult) -> String {
    let judgement = &result.judgement;
    let duplicates = distinct(judgement.duplicates.iter().map(|one| {
        let accepted = if one.is_accepted { " (accepted)" } else { "" };
        format!("{} {}{accepted}", outcome.name_of(result, one).done, times(one.count))
    }));
    let differences = judgement
        .data
        .failures()
        .map(|one| one.summary() + if one.is_accepted { " (accepted)" } else { "" });
    let duplicates = [duplicates, differences.collect()].concat();
    let words = match (&judgement.doubt, judgement.loss) {
        _ if result.verdict().is_failure() || result.verdict() == Verdict::Accepted => return and(&duplicates),
        (Some(Doubt::NotFired), _) => "the fault never fired",
        (Some(Doubt::JobNotRetried), _) => "the job did not come back",
        (Some(Doubt::Disturbed(_)), _) => "disturbed",
        (Some(Doubt::Varies(_)), _) => "results vary",
        (Some(Doubt::Error(_)), _) => "could not run",
        (Some(Doubt::Aborted(_)), _) => "could not finish",
        (Some(Doubt::Handshake(_)), _) => "a TLS handshake failed",
        (Some(Doubt::Blocked(_)), _) => "a call was blocked",
        (Some(Doubt::Unmodelled(_)), _) => "a call is not modelled",
        (Some(Doubt::NoMatch(_)), _) => "an update matches nothing",
        (Some(Doubt::Replaced(_)), _) => "depends on a replaced node",
        (Some(Doubt::MarkIgnored(_)), _) => "the next tick repeats it",
        (Some(Doubt::OtherContent(_)), _) => "a retry or an alert",
        (Some(Doubt::Data(_)), _) => "the data is unclear",
        (Some(Doubt::Stopped), _) => "stopped",
        (Some(Doubt::RepeatedNotice(_)), _) => "one decline, two equal messages",
        (Some(Doubt::Recalculated(_)), _) => "ends with another value",
        (Some(Doubt::RunFailed(RunFailure::Timeout(_))), _) => "did not end",
        (Some(Doubt::RunFailed(RunFailure::Worker(_))), _) => "the worker did not come back",
        (Some(_), _) => "depends on the service",
        (None, Some(Loss::Silent | Loss::Data)) => "lost unnoticed",
        (None, Some(Loss::KeyMismatch(_))) => "every retry is rejected",
        (None, Some(Loss::ReusedKey(_))) => "two requests have one key",
        (None, Some(Loss::LaterEvents(_))) => "stops later events",
        (None, None) if result.untried().is_some() => "not tried",
        (None, None) if judgement.is_reported => "review",
        (None, None) => "",
    };
    words.to_owned()
}

/// Returns the sentence about the runtime of a hosted target, and the changes that it introduces.
pub(super) fn runtime(outcome: &DrillOutcome) -> Option<(String, &[NodeChange])> {
    let Runtime { name, version, changes } = outcome.target.runtime.as_ref()?;
    let how = if changes.is_empty() {
        "with its own nodes"
    } else {
        "with these changes"
    };
    Some((format!("It ran in {name} {version}, {how}."), changes))
}
