//! The scenarios as test cases, for JUnit. They fail exactly when the exit code is not 0.

use super::summary::{accept_flags, acceptances, note};
use crate::drill::findings::{Advice, Finding, findings_of_runs};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::Verdict;

/// A name, and unless it passed: the JUnit element, a summary of one line, and the full text.
pub(crate) type TestCase = (String, Option<(&'static str, String, String)>);

pub(crate) fn test_cases(outcome: &DrillOutcome) -> Vec<TestCase> {
    let findings = findings_of_runs(outcome);
    let title = |name: ScenarioName| format!("{name} {}", outcome.story(name));
    let run = outcome.results.iter().map(|result| {
        let element = match result.verdict() {
            Verdict::Duplicate | Verdict::Diverged => "failure",
            Verdict::Lost if outcome.fails_on_lost => "failure",
            Verdict::Inconclusive => "error",
            // The drill passes, but this is no success.
            Verdict::Lost | Verdict::Accepted => "skipped",
            _ if result.untried().is_some() => "skipped",
            _ => return (title(result.name), None),
        };
        let own = findings
            .iter()
            .filter(|finding| finding.scenarios.contains(&result.name));
        let lines = own.flat_map(|finding| {
            let advice = [&finding.advice.title, &finding.advice.why, &finding.advice.fix].map(String::clone);
            let assume = finding
                .advice
                .assume
                .iter()
                .map(|flag| format!("If it is harmless: {flag}"));
            let flags = accept_flags(outcome, finding).map(|flags| format!("To accept it: {flags}"));
            advice
                .into_iter()
                .chain(acceptances(outcome, finding))
                .chain(flags)
                .chain(assume)
        });
        let text: String = lines.map(|line| line + "\n").collect();
        let text = match outcome.repeat(result.name) {
            command if command.is_empty() => text,
            command => format!("{text}Repeat it: {command}"),
        };
        (title(result.name), Some((element, note(outcome, result), text)))
    });
    let why = "The drill ended before this scenario.";
    let pending = outcome
        .pending
        .iter()
        .map(|name| (title(*name), Some(("error", "not tried".to_owned(), why.to_owned()))));
    let why = "Its event did not get through, because of what an earlier scenario had left behind.";
    let blocked = outcome
        .blocked
        .iter()
        .map(|name| (title(*name), Some(("skipped", "not tried".to_owned(), why.to_owned()))));
    let unfired = outcome.unfired.iter().map(|result| {
        let skipped = ("skipped", "not tried".to_owned(), note(outcome, result));
        (title(result.name), Some(skipped))
    });
    let gaps = outcome.gaps().map(|gap| {
        let Advice { title, why, fix, .. } = Finding::of_gap(outcome, gap).advice;
        (
            title,
            Some(("error", "inconclusive".to_owned(), format!("{why}\n{fix}"))),
        )
    });
    run.chain(pending).chain(blocked).chain(unfired).chain(gaps).collect()
}
