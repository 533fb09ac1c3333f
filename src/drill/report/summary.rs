//! The sentences that all forms of the report share.

use super::limits::{assumptions, omissions};
use crate::drill::findings::Finding;
use crate::drill::observed::RunFailure;
use crate::drill::options::duration_text;
use crate::drill::outcome::{CallName, DrillOutcome, network};
use crate::drill::scenario::{Redelivery, ScenarioName};
use crate::drill::target::{NodeChange, Runtime};
use crate::drill::verdict::{Doubt, Duplicate, Loss, ScenarioResult, Verdict, like_payments};
use crate::drill::wording::{and, counted, distinct, in_quotes, times};
use crate::ledger::summary::Category;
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
    match &outcome.target_summary.defect {
        Some(defect) => format!("The workflow is broken: {defect}. {}", verdict_sentence(outcome)),
        None => verdict_sentence(outcome),
    }
}

fn verdict_sentence(outcome: &DrillOutcome) -> String {
    let event = &outcome.event;
    let [new, accepted] = [|one: &Duplicate| !one.is_accepted, |one: &Duplicate| one.is_accepted]
        .map(|is_wanted: fn(&Duplicate) -> bool| and(&too_often(outcome, is_wanted)));
    let verdict = match outcome.verdict() {
        Verdict::Duplicate => format!("One {event} can be {new}."),
        Verdict::Inconclusive if outcome.names.is_empty() => "Inconclusive: the drill could not run.".to_owned(),
        Verdict::Inconclusive => {
            format!("Inconclusive: the drill cannot tell whether one {event} is done only once.")
        }
        Verdict::Lost if !outcome.blocked.is_empty() => format!(
            "The work for one {event} can be lost. That kept the drill from trying {}.",
            counted(outcome.blocked.len(), "scenario")
        ),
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

/// Returns the flags that would accept a finding, if it is a duplicate that fails the drill.
pub(super) fn accept_flags(finding: &Finding) -> Option<String> {
    let flags: Vec<_> = finding.names.iter().map(|name| format!("--accept {name}")).collect();
    (finding.verdict == Verdict::Duplicate && !flags.is_empty()).then(|| flags.join(" "))
}

/// Returns the names of an accepted finding, each with the user's reason.
pub(super) fn acceptances(outcome: &DrillOutcome, finding: &Finding) -> Vec<String> {
    let line = |name: &String| match outcome.accepted.get(name)?.as_str() {
        "" => Some(format!("Accepted as {name}")),
        reason => Some(format!("Accepted as {name}: {}", printable(reason))),
    };
    finding.names.iter().filter_map(line).collect()
}

/// Returns the end of a scenario in a few words; empty if everything happened once.
pub(crate) fn note(outcome: &DrillOutcome, result: &ScenarioResult) -> String {
    let judgement = &result.judgement;
    let duplicates = distinct(judgement.duplicates.iter().map(|one| {
        let accepted = if one.is_accepted { " (accepted)" } else { "" };
        format!("{} {}{accepted}", outcome.name_of(result, one).done, times(one.count))
    }));
    let words = match (&judgement.doubt, judgement.loss) {
        _ if matches!(result.verdict(), Verdict::Duplicate | Verdict::Accepted) => return and(&duplicates),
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
        (Some(Doubt::OtherContent(_)), _) => "a retry or an alert",
        (Some(Doubt::Stopped), _) => "stopped",
        (Some(Doubt::NothingTried), _) => "nothing was tried",
        (Some(Doubt::Recalculated(_)), _) => "ends with another value",
        (Some(Doubt::RunFailed(RunFailure::Timeout(_))), _) => "did not end",
        (Some(Doubt::RunFailed(RunFailure::Worker(_))), _) => "the worker did not come back",
        (Some(_), _) => "depends on the service",
        (None, Some(Loss::Silent)) => "lost unnoticed",
        (None, Some(Loss::KeyMismatch(_))) => "every retry is rejected",
        (None, Some(Loss::ReusedKey(_))) => "two requests have one key",
        (None, Some(Loss::LaterEvents(_))) => "stops later events",
        (None, None) if result.untried().is_some() => "not tried",
        (None, None) if judgement.is_reported => "review",
        (None, None) => "",
    };
    words.to_owned()
}

/// Returns what a reader must know besides the findings, each with its label.
pub(super) fn remarks(outcome: &DrillOutcome) -> Vec<(&'static str, String)> {
    let reviews = outcome
        .results
        .iter()
        .filter(|result| result.verdict() == Verdict::Review && result.untried().is_none())
        .count();
    let review = format!(
        "{} ended with an alert or a final error, so a person takes over.",
        counted(reviews, "scenario")
    );
    let shared = "Runs ended differently side by side than alone, so they share state. All were repeated alone.";
    let miscounted: Vec<_> = outcome.miscounted.iter().map(ToString::to_string).collect();
    let miscounted_note = format!(
        "A call of another run first counted for {}. That was no duplicate.",
        and(&miscounted)
    );
    let has_handshake_note =
        !outcome.failed_handshakes.is_empty() && !matches!(outcome.doubt, Some(Doubt::Handshake(_)));
    let handshake_note = format!(
        "A TLS handshake with ackdrop failed, for {}, so that call never arrived.",
        and(&outcome.failed_handshakes)
    );
    let others = "Others used this ackdrop at the same time. Their calls were left out.";
    let is_loss_excused = outcome.fails_on_lost && outcome.verdict() == Verdict::Lost && !outcome.has_failure();
    let excused = "An extended scenario fails the drill by lost work only if --only names it.";
    let has_run = !outcome.names.is_empty();
    let has_repair = outcome.verdict() == Verdict::Duplicate;
    let when = |is_true: bool, text: &str| if is_true { text.to_owned() } else { String::new() };
    let all = [
        ("Repair", when(has_repair, &outcome.fix_command)),
        ("Accepted, but not found", and(&outcome.unmatched)),
        ("Review", when(reviews > 0, &review)),
        (
            "Not in the baseline",
            and(&extras(outcome).into_iter().map(|(name, _)| name).collect::<Vec<_>>()),
        ),
        ("Cost", and(&costs(outcome))),
        ("Assumed", assumptions(outcome).join("; ")),
        ("Note", when(outcome.shares_state, shared)),
        ("Note", when(!miscounted.is_empty(), &miscounted_note)),
        ("Note", when(has_handshake_note, &handshake_note)),
        ("Note", when(is_loss_excused, excused)),
        ("Note", when(outcome.others > 0, others)),
        ("Tried", when(has_run, &tried(outcome))),
        ("Not tried", omissions(outcome).join("; ")),
        ("Blocked", network::named(outcome.direct.blocked.keys())),
        ("Network", outcome.direct.note.clone()),
    ];
    let warnings = warnings(outcome).into_iter().map(|(text, _)| ("Warning", text));
    let copy = outcome.target_summary.remarks.iter().cloned();
    let all = warnings
        .chain(idle_sweeper(outcome).map(|text| ("Sweeper", text)))
        .chain(all)
        .chain(copy);
    all.filter(|(_, text)| !text.is_empty()).collect()
}

/// Returns what looks like a repeat, or would be one through a person or a trigger that misfires, each with the scenarios that show it.
pub(super) fn warnings(outcome: &DrillOutcome) -> Vec<(String, Vec<ScenarioName>)> {
    let starter = outcome.target.starter;
    let runtime = outcome.target.runtime.as_ref().map_or("it", |runtime| runtime.name);
    let condition = |result: &ScenarioResult| match result.name.scenario.redelivery {
        Redelivery::ManualRetry => "a person presses Retry after a lost response".to_owned(),
        Redelivery::Concurrent => "two executions overlap".to_owned(),
        _ => format!("{starter} twice"),
    };
    let warning = |wanted: String| {
        let results = || outcome.warnings.iter().filter(|result| condition(result) == wanted);
        let repeated = results().flat_map(|result| {
            result.judgement.duplicates.iter().map(|duplicate| {
                let name = outcome.name_of(result, duplicate);
                let node = name.node().map(|node| format!(" (\"{}\")", printable(&node)));
                name.phrase() + &node.unwrap_or_default()
            })
        });
        (
            format!("If {wanted}, {runtime} repeats {}.", and(&distinct(repeated))),
            results().map(|result| result.name).collect(),
        )
    };
    distinct(outcome.warnings.iter().map(condition))
        .into_iter()
        .map(warning)
        .chain(like_payments_warning(outcome))
        .collect()
}

fn like_payments_warning(outcome: &DrillOutcome) -> Option<(String, Vec<ScenarioName>)> {
    let baseline = outcome.result(ScenarioName::BASELINE);
    let is_finding = baseline.is_some_and(|result| !result.judgement.duplicates.is_empty());
    let [first, second] = like_payments(&outcome.baseline).filter(|_| !is_finding)?;
    let text = format!(
        "Calls {} and {} are payments with the same customer, amount, description and metadata. Check that both are meant.",
        first + 1,
        second + 1
    );
    Some((text, vec![ScenarioName::BASELINE]))
}

fn idle_sweeper(outcome: &DrillOutcome) -> Option<String> {
    let names: Vec<_> = outcome
        .target
        .user_sweepers
        .iter()
        .map(|name| in_quotes(name))
        .collect();
    (!names.is_empty() && !outcome.has_swept()).then(|| {
        format!(
            "{} ran after each job, and did nothing that a mock saw. Its age limit may exceed the watch: set it to 0 for the drill, in the file or with --sweep-data.",
            and(&names)
        )
    })
}

/// Returns the effects that the baseline lacks, each with the scenarios that had it.
pub(super) fn extras(outcome: &DrillOutcome) -> Vec<(String, Vec<ScenarioName>)> {
    let mut all: Vec<_> = (outcome.results.iter())
        .flat_map(|result| result.judgement.extras.iter().map(move |extra| (extra, result)))
        .collect();
    all.sort_by_key(|(extra, _)| extra.change.category);
    let mut extras: Vec<(String, Vec<ScenarioName>)> = Vec::new();
    for (extra, result) in all {
        let name = CallName::of_effect(extra, &result.run.id).title();
        match extras.iter_mut().find(|(known, _)| *known == name) {
            Some((_, scenarios)) if scenarios.contains(&result.name) => {}
            Some((_, scenarios)) => scenarios.push(result.name),
            None => extras.push((name, vec![result.name])),
        }
    }
    extras
}

fn costs(outcome: &DrillOutcome) -> Vec<String> {
    let calls = 0..outcome.names.len();
    let paid = calls.filter(|call| outcome.baseline.main_effect(*call).change.category == Category::Cost);
    distinct(paid.filter_map(|call| {
        let most = outcome
            .results
            .iter()
            .map(|result| result.judgement.counts[call])
            .max()?;
        (most > 1).then(|| format!("{} is sent up to {}", outcome.names[call].phrase(), times(most)))
    }))
}

fn tried(outcome: &DrillOutcome) -> String {
    let (calls, done) = (outcome.names.len(), outcome.tried());
    let watched = match outcome.quiet {
        Some(quiet) => format!("Watched until no call had come for {}", duration_text(quiet)),
        None if outcome.target.is_hosted() => "Watched until all executions had ended".to_owned(),
        None => "Watched until the command's processes had ended".to_owned(),
    };
    format!(
        "{} on {}. {watched}.",
        counted(done, "scenario"),
        counted(calls, "call")
    )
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
