//! Groups the scenarios of a drill into findings: one for each cause, money first, then messages, then records.

pub(crate) mod accept;
mod advice;
mod cause;
pub(crate) mod data;
mod data_wording;
mod doubt_advice;
mod gap_advice;
mod history;
pub(crate) mod story;
mod trigger_advice;

use std::mem::{Discriminant, discriminant};

pub(crate) use self::advice::{Advice, capitalized};
pub(crate) use self::cause::{Cause, cause, evidence};
pub(crate) use self::doubt_advice::HANDSHAKE_FIX;
pub(crate) use self::gap_advice::OUTSIDE_SCOPE_FIX;
use super::acceptance::Occurrence;
use super::observed::{Repeat, RepeatKind, TryReason};
use super::outcome::{DrillOutcome, Gap};
use super::scenario::{Injection, Redelivery, Scenario, ScenarioName};
use super::target::Target;
use super::verdict::data::Difference;
use super::verdict::{Doubt, Duplicate, Loss, ScenarioResult, Verdict};
use super::wording::{and, distinct, times};
use crate::ledger::summary::{Category, Transport};

/// One cause, with the scenarios that show it.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub(crate) verdict: Verdict,
    pub(crate) category: Category,
    /// The calls that it is about.
    pub(crate) calls: Vec<usize>,
    pub(crate) advice: Advice,
    /// The steps of its example.
    pub(crate) history: Vec<String>,
    /// The scenarios, beginning with the one that serves as the example.
    pub(crate) scenarios: Vec<ScenarioName>,
    /// The two calls of the example, if it is a duplicate.
    pub(crate) repeat: Option<Repeat>,
    /// Its duplicates: all of an accepted finding, and otherwise those that are not accepted.
    pub(crate) occurrences: Vec<Occurrence>,
    /// What differs in the application's data, those of the example first.
    pub(crate) differences: Vec<Difference>,
}

impl Finding {
    /// Returns the stable names of its duplicates.
    pub(crate) fn names(&self) -> Vec<String> {
        distinct(self.occurrences.iter().map(|one| one.name.clone()))
    }

    pub(crate) fn of_gap(outcome: &DrillOutcome, gap: Gap) -> Self {
        Self {
            verdict: Verdict::Inconclusive,
            category: Category::default(),
            calls: Vec::new(),
            advice: gap_advice::for_gap(outcome, gap),
            history: Vec::new(),
            scenarios: vec![ScenarioName::BASELINE],
            repeat: None,
            occurrences: Vec::new(),
            differences: Vec::new(),
        }
    }
}

/// What the scenarios of one finding have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Key {
    /// With the group of calls, unless one fix serves all, and whether it is accepted.
    Duplicate(Cause, Option<usize>, bool),
    /// With the group of calls, and for a job that is not back whether it was killed.
    Doubt(Discriminant<Doubt>, Option<usize>, bool),
    Loss(Discriminant<Loss>),
}

type Case<'o> = (&'o ScenarioResult, Option<&'o Duplicate>);

pub(crate) fn findings(outcome: &DrillOutcome) -> Vec<Finding> {
    let mut findings = findings_of_runs(outcome);
    findings.extend(outcome.gaps().map(|gap| Finding::of_gap(outcome, gap)));
    findings.sort_by_key(|finding| finding.verdict);
    findings
}

/// Returns the findings that have a run as their example.
pub(crate) fn findings_of_runs(outcome: &DrillOutcome) -> Vec<Finding> {
    let mut groups: Vec<(Key, Vec<Case<'_>>)> = Vec::new();
    for result in &outcome.results {
        for (key, duplicate) in keys(outcome, result) {
            match groups.iter_mut().find(|(known, _)| *known == key) {
                Some((_, cases)) => cases.push((result, duplicate)),
                None => groups.push((key, vec![(result, duplicate)])),
            }
        }
    }
    let mut findings: Vec<_> = groups
        .into_iter()
        .map(|(key, cases)| finding(outcome, key, cases))
        .collect();
    findings.sort_by_key(|finding| (finding.verdict, finding.category, finding.calls.first().copied()));
    findings.extend(data::findings(outcome));
    findings.sort_by_key(|finding| finding.verdict);
    findings
}

fn keys<'o>(outcome: &DrillOutcome, result: &'o ScenarioResult) -> Vec<(Key, Option<&'o Duplicate>)> {
    let judgement = &result.judgement;
    let group = |call: usize| outcome.first_like(call);
    let of_duplicate = |duplicate: &'o Duplicate| {
        let effect = &duplicate.repeat;
        // A webhook, a database row and a call to an unknown service each have one fix, whatever repeats them.
        let has_own_fix = effect.change.kind == "delivery"
            || effect.request.summary.transport == Transport::Sql
            || !effect.is_modelled()
            || !effect.adds_up();
        let (cause, group) = match cause(outcome, result, duplicate) {
            Cause::Retry | Cause::Resend | Cause::Sweeper | Cause::Unguarded
                if has_own_fix && !outcome.target.is_hosted() =>
            {
                (Cause::Retry, duplicate.call.map(group))
            }
            cause @ (Cause::Unguarded | Cause::Resend | Cause::Race | Cause::FailedRead | Cause::ShortMemory) => {
                (cause, None)
            }
            cause => (cause, duplicate.call.map(group)),
        };
        (Key::Duplicate(cause, group, duplicate.is_accepted), Some(duplicate))
    };
    let mut keys: Vec<_> = judgement.duplicates.iter().map(of_duplicate).collect();
    let verdict = result.verdict();
    if let Some(doubt) = judgement.doubt.as_ref().filter(|_| verdict == Verdict::Inconclusive) {
        let is_killed = *doubt == Doubt::JobNotRetried && result.run.killed_after.is_some();
        keys.push((
            Key::Doubt(discriminant(doubt), doubt.call().map(group), is_killed),
            None,
        ));
    }
    // What a run does to later events is a finding, whatever it does to its own.
    if let Some(loss) = judgement
        .loss
        .filter(|loss| (verdict == Verdict::Lost && *loss != Loss::Data) || result.blockage.is_some())
    {
        keys.push((Key::Loss(discriminant(&loss)), None));
    }
    keys
}

fn finding(outcome: &DrillOutcome, key: Key, mut cases: Vec<Case<'_>>) -> Finding {
    // The best example is quick, and has the fault at the call that is repeated.
    cases.sort_by_key(|(result, duplicate)| {
        let is_indirect =
            duplicate.is_some_and(|duplicate| result.name.call.is_some_and(|call| Some(call) != duplicate.call));
        (
            result.name.is_extended(),
            is_indirect,
            result.name.scenario.rank(),
            result.name.call,
        )
    });
    let (example, duplicate) = cases[0];
    let mut scenarios: Vec<_> = cases.iter().map(|(result, _)| result.name).collect();
    scenarios.dedup();
    let mut repeat = None;
    let (mut calls, advice): (Vec<usize>, _) = match (key, duplicate, &example.judgement.doubt, example.judgement.loss)
    {
        (Key::Duplicate(cause, ..), Some(duplicate), ..) => {
            let results: Vec<_> = cases.iter().map(|(result, _)| *result).collect();
            repeat = repeat_of(cause, duplicate, &results);
            let nodes = repeat.and_then(|repeat| outcome.node_advice.get(&repeat).cloned());
            let (fix, assume) = advice::for_duplicate(outcome, cause, duplicate, &results, nodes.unwrap_or_default());
            let duplicates = || {
                cases
                    .iter()
                    .filter_map(|(result, duplicate)| Some((*result, (*duplicate)?)))
            };
            let names = distinct(duplicates().map(|(result, duplicate)| outcome.name_of(result, duplicate).phrase()));
            let most = duplicates()
                .map(|(_, duplicate)| duplicate.count)
                .max()
                .unwrap_or_default();
            let is_second_run =
                cause == Cause::Unguarded && example.run.reason_of(duplicate.repeat.request.id) != TryReason::Sweep;
            let title = match cause {
                Cause::Race => format!("A race between events repeats {}", and(&names)),
                Cause::FailedRead => format!("A failed read repeats {}", and(&names)),
                _ if trigger_advice::for_call(outcome, example, duplicate).is_some() => {
                    format!("Two triggers of one {} each send {}", outcome.event, and(&names))
                }
                _ if is_second_run => format!("A second run repeats {}", and(&names)),
                _ => format!("{} can happen {}", capitalized(&and(&names)), times(most)),
            };
            let mut why = evidence(outcome, example, duplicate);
            // The headline has the highest count, so a finding must say where that was seen.
            let is_told = most <= 2 || (cause == Cause::Race && duplicate.count == most);
            if let Some((worst, _)) = duplicates().find(|(_, duplicate)| duplicate.count == most && !is_told) {
                why += &format!(" In {}, it happens {}.", worst.name, times(most));
            }
            (
                duplicates().filter_map(|(_, duplicate)| duplicate.call).collect(),
                Advice {
                    title,
                    why,
                    fix,
                    assume,
                },
            )
        }
        (Key::Doubt(..), _, Some(doubt), _) => (
            doubt.call().into_iter().collect(),
            doubt_advice::for_doubt(outcome, example, doubt),
        ),
        (.., Some(loss @ Loss::LaterEvents(call))) => (vec![call], advice::for_loss(outcome, example, loss)),
        (.., loss) => {
            let missing = cases
                .iter()
                .flat_map(|(result, _)| result.judgement.missing.iter().copied());
            (
                missing.collect(),
                advice::for_loss(outcome, example, loss.unwrap_or(Loss::Silent)),
            )
        }
    };
    calls.sort_unstable();
    calls.dedup();
    let categories = calls
        .iter()
        .map(|call| outcome.baseline.main_effect(*call).change.category);
    let own = duplicate.map(|duplicate| duplicate.first.change.category);
    let occurrences = cases.iter().filter_map(|(_, duplicate)| *duplicate).flat_map(|one| {
        let all = one.occurrences.iter();
        all.filter(|occurrence| one.is_accepted || !accept::is_covered(outcome, occurrence))
    });
    Finding {
        verdict: match key {
            Key::Duplicate(.., true) => Verdict::Accepted,
            Key::Duplicate(..) => Verdict::Duplicate,
            Key::Doubt(..) => Verdict::Inconclusive,
            Key::Loss(_) => Verdict::Lost,
        },
        category: categories.chain(own).min().unwrap_or_default(),
        calls,
        advice,
        history: history::history(outcome, example, duplicate),
        scenarios,
        repeat,
        occurrences: occurrences.cloned().collect(),
        differences: Vec::new(),
    }
}

/// Describes a duplicate for the target. `results` are all that show its cause.
fn repeat_of(cause: Cause, duplicate: &Duplicate, results: &[&ScenarioResult]) -> Option<Repeat> {
    // The extended scenarios count only where they alone show it.
    let telling = || {
        results
            .iter()
            .filter(|result| result.name.is_extended() == results[0].name.is_extended())
    };
    let any = |is: fn(&Scenario) -> bool| telling().any(|result| is(result.name.scenario));
    let follows_success = any(|one| one.fault == Injection::None);
    let follows_failure = any(|one| one.redelivery == Redelivery::AfterError && one.fault != Injection::Kill);
    let is_concurrent = any(|one| matches!(one.redelivery, Redelivery::Concurrent | Redelivery::WhileHeld));
    let kind = match cause {
        Cause::Retry => RepeatKind::Retry,
        Cause::Unguarded if follows_success => RepeatKind::AfterSuccess,
        Cause::Unguarded if is_concurrent && !follows_failure => RepeatKind::OnlyConcurrent,
        Cause::Unguarded => RepeatKind::AfterFailure,
        _ => RepeatKind::Other,
    };
    Some(Repeat {
        first: duplicate.first.request.arrived?,
        second: duplicate.repeat.request.arrived?,
        kind,
    })
}

/// Adds to a final outcome its target's advice for each finding.
pub(crate) fn collect_advice(outcome: &mut DrillOutcome, target: &dyn Target) {
    for repeat in findings(outcome).into_iter().filter_map(|finding| finding.repeat) {
        outcome.node_advice.insert(repeat, target.advice(repeat));
    }
}
