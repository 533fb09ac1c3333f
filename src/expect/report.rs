//! The result of an expectation call, with the attempts that explain it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Serialize, Serializer};
use serde_json::Value;

use super::Expectation;
use super::evidence::gather;
use super::snapshot::{AttemptCounts, CountsSnapshot};
use super::subject::Subject;
use super::wait::Wait;
use crate::faults::RuleView;
use crate::ledger::{Effect, Entry, Fate, FiredRule, Outcome};
use crate::store::Scope;

/// The maximum number of unmatched requests and of rules in a list.
const LISTED: usize = 20;
/// The maximum number of other scopes that are searched for what is missing in the expected one.
const SCOPES_SEARCHED: usize = 100;

/// The result of an expectation call.
#[derive(Clone, Debug, Serialize)]
pub struct ExpectReport {
    /// Whether all expectations hold.
    pub holds: bool,
    /// The result in one line.
    pub message: String,
    /// The end of the wait.
    pub ended: WaitEnd,
    /// The result of each expectation, in the order of the call.
    pub expectations: Vec<ExpectationResult>,
    /// The counted attempts, in the order of their commit. Only if all expectations hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence: Option<Vec<AttemptSummary>>,
    /// The number of earlier attempts that `evidence` leaves out.
    #[serde(skip_serializing_if = "is_zero")]
    pub more: u64,
    /// The attempts that were still open at the end. Only if there were any and not all expectations hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_flight: Option<AttemptList>,
    /// Other possible causes of a failure.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The duration of the call.
    #[serde(serialize_with = "seconds")]
    pub waited: Duration,
}

/// The end of a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitEnd {
    /// All expectations held until the end.
    Held,
    /// The timeout passed.
    Timeout,
    /// A count is too large and can never fall again.
    TooMany,
    /// All expectations held, but a late change broke one.
    Late {
        /// The time for which they held.
        held: Duration,
    },
}

/// The result of one expectation.
#[derive(Clone, Debug, Serialize)]
pub struct ExpectationResult {
    /// The expectation in its normal form.
    pub text: String,
    /// The name of the counted subject.
    pub name: String,
    /// The comparison.
    pub operator: &'static str,
    /// The expected number.
    pub expected: u64,
    /// The actual count.
    pub counted: u64,
    /// Whether the expectation holds.
    pub holds: bool,
    /// The explanation, if the expectation does not hold.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
}

/// The explanation of a failed expectation.
#[derive(Clone, Debug, Serialize)]
pub struct Difference {
    /// The explanation for people, line by line.
    pub diff: Vec<String>,
    /// The relevant attempts, in the order of their commit.
    #[serde(flatten)]
    pub attempts: AttemptList,
    /// The relevant rules, if the expectation counts rules.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<RuleView>,
}

/// A list of attempts, shortened to the last ones.
#[derive(Clone, Debug, Default, Serialize)]
pub struct AttemptList {
    /// The last attempts.
    pub attempts: Vec<AttemptSummary>,
    /// The number of earlier attempts that are left out.
    pub more: u64,
}

/// The summary of one attempt.
#[derive(Clone, Debug, Serialize)]
#[expect(
    missing_docs,
    reason = "the fields are those of GET /_events, described in /_openapi.json"
)]
pub struct AttemptSummary {
    pub id: u64,
    pub scope: Arc<str>,
    pub provider: Arc<str>,
    pub operation: Arc<str>,
    pub line: String,
    pub key: Option<String>,
    pub outcome: Option<Outcome>,
    pub fate: Option<Fate>,
    pub duplicate: Option<&'static str>,
    pub effects: Vec<Effect>,
    pub fault: Option<FiredRule>,
    pub committed: Option<String>,
    /// Whether the attempt was counted. Other attempts are listed because they may explain a count that is too small.
    pub counts: bool,
    #[serde(skip)]
    pub(super) shown: String,
}

impl Serialize for WaitEnd {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Self::Held => "held",
            Self::Timeout => "timeout",
            Self::TooMany => "too-many",
            Self::Late { .. } => "late",
        })
    }
}

impl ExpectReport {
    pub(super) fn of(wait: &Wait<'_>, current: &CountsSnapshot, ended: WaitEnd, waited: Duration) -> Self {
        let mut results: Vec<ExpectationResult> = wait
            .expectations
            .iter()
            .map(|e| ExpectationResult::of(e, current))
            .collect();
        let mut report = Self {
            holds: ended == WaitEnd::Held,
            message: String::new(),
            ended,
            expectations: Vec::new(),
            evidence: None,
            more: 0,
            in_flight: None,
            notes: Vec::new(),
            waited,
        };
        let (ledger, scope) = (wait.sources.store.ledger(), wait.options.scope.as_ref());
        if report.holds {
            let counted = |entry: &Entry| wait.expectations.iter().any(|e| e.counts(entry)).then_some(true);
            let listed = gather(ledger, scope, &[counted]).remove(0);
            (report.evidence, report.more) = (Some(listed.attempts), listed.more);
        } else {
            let differences = differences(wait, current, &mut results);
            for (result, difference) in results.iter_mut().filter(|result| !result.holds).zip(differences) {
                result.difference = Some(difference);
            }
            if current.unfinished() > 0 {
                let open = |entry: &Entry| (!entry.closed()).then_some(true);
                report.in_flight = Some(gather(ledger, scope, &[open]).remove(0));
            }
            report.notes = notes(wait, current);
        }
        report.message = message(wait, current, ended, &results, waited);
        report.expectations = results;
        report
    }
}

impl ExpectationResult {
    fn of(expectation: &Expectation, current: &CountsSnapshot) -> Self {
        let (counted, expected, holds) = current.evaluate(expectation);
        let (name, operator) = match expectation {
            Expectation::Count { subject, operator, .. } => (subject.to_string(), operator.as_str()),
            Expectation::AllFaultsFired => ("faults".into(), "all fired"),
        };
        Self {
            text: expectation.to_string(),
            name,
            operator,
            expected,
            counted,
            holds,
            difference: None,
        }
    }
}

impl Expectation {
    fn counts(&self, entry: &Entry) -> bool {
        match self {
            Self::Count { subject, .. } => subject.counts(entry),
            Self::AllFaultsFired => Subject::FaultsFired.counts(entry),
        }
    }

    /// Returns whether the expectation failed because the count is too small.
    fn wants_more(&self, counted: u64) -> bool {
        match self {
            Self::Count { operator, number, .. } => operator.wants_more(counted, *number),
            Self::AllFaultsFired => true,
        }
    }
}

/// Returns the explanation for each expectation that does not hold.
fn differences(wait: &Wait<'_>, current: &CountsSnapshot, results: &mut [ExpectationResult]) -> Vec<Difference> {
    let with_results = wait.expectations.iter().zip(results.iter());
    let failed: Vec<(&Expectation, u64)> = with_results
        .filter(|(_, result)| !result.holds)
        .map(|(expectation, result)| (expectation, result.counted))
        .collect();
    let question = |&(expectation, counted): &(&Expectation, u64)| {
        let expectation = *expectation;
        move |entry: &Entry| match expectation {
            Expectation::AllFaultsFired => None,
            Expectation::Count { subject, .. } if subject.counts(entry) => Some(true),
            Expectation::Count { subject, .. } if expectation.wants_more(counted) && subject.may_explain(entry) => {
                Some(false)
            }
            Expectation::Count { .. } => None,
        }
    };
    let questions: Vec<_> = failed.iter().map(question).collect();
    let scope = wait.options.scope.as_ref();
    let found = gather(wait.sources.store.ledger(), scope, &questions);
    let each = failed.into_iter().zip(found);
    each.map(|((expectation, counted), attempts)| difference(wait, current, expectation, counted, attempts))
        .collect()
}

fn difference(
    wait: &Wait<'_>,
    current: &CountsSnapshot,
    expectation: &Expectation,
    counted: u64,
    attempts: AttemptList,
) -> Difference {
    let rules = rules(wait, expectation, counted);
    let mut diff = vec![match expectation {
        Expectation::Count { operator, number, .. } => {
            format!("expected {}, counted {counted}", operator.wanted(*number))
        }
        Expectation::AllFaultsFired if current.rules.is_empty() => no_rule(wait.options.scope.as_ref()),
        Expectation::AllFaultsFired => {
            format!(
                "expected every rule to have fired, {counted} of {} did",
                current.rules.len()
            )
        }
    }];
    if attempts.more > 0 {
        diff.push(format!("({} earlier ones are left out)", attempts.more));
    }
    diff.extend(attempts.attempts.iter().map(AttemptSummary::text));
    diff.extend(rules.iter().map(rule_text));
    if let Expectation::Count {
        subject: Subject::Unmatched,
        ..
    } = expectation
    {
        let last = wait
            .sources
            .unmatched_requests
            .last(wait.options.scope.as_ref().map(Scope::as_str));
        let shown = last.len().saturating_sub(LISTED);
        diff.extend(last.into_iter().skip(shown));
    }
    Difference { diff, attempts, rules }
}

/// Returns the rules that explain why an expectation does not hold.
fn rules(wait: &Wait<'_>, expectation: &Expectation, counted: u64) -> Vec<RuleView> {
    let wanted: fn(&RuleView) -> bool = match expectation {
        Expectation::AllFaultsFired => |rule| rule.fired == 0,
        Expectation::Count {
            subject: Subject::FaultsArmed,
            ..
        } => |rule| rule.armed,
        Expectation::Count {
            subject: Subject::FaultsFired,
            ..
        } if expectation.wants_more(counted) => |rule| rule.fired == 0,
        Expectation::Count { .. } => return Vec::new(),
    };
    let scope = wait.options.scope.as_ref().map(Scope::as_str);
    let rules = wait.sources.rules.list(scope).into_iter();
    rules.filter(wanted).take(LISTED).collect()
}

fn no_rule(scope: Option<&Scope>) -> String {
    match scope {
        None => "there is no rule that could fire".into(),
        Some(scope) => format!("no rule names the scope `{scope}`; one without a scope belongs to none"),
    }
}

/// Returns a rule in its short form, with its counts and the reason why it did not fire.
fn rule_text(rule: &RuleView) -> String {
    let plain_text = |value: &Value| match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let mut text = format!(
        "{} {}",
        rule.id,
        rule.rule.get("mode").map(plain_text).unwrap_or_default()
    );
    for (name, value) in rule.rule.iter().filter(|(name, _)| *name != "mode") {
        text.push_str(&format!("; {name}={}", plain_text(value)));
    }
    text.push_str(&format!(": matched {}, fired {}", rule.matched, rule.fired));
    if rule.expired {
        text.push_str(", expired");
    }
    if let Some(miss) = &rule.near_miss {
        let actual = miss.actual.as_deref().unwrap_or("nothing");
        text.push_str(&format!(
            "; nearly matched: {} should be {}, was {actual}",
            miss.field, miss.expected
        ));
    }
    text
}

/// Returns other possible causes of a failure.
fn notes(wait: &Wait<'_>, current: &CountsSnapshot) -> Vec<String> {
    let mut notes = Vec::new();
    let counts_too_few = |expectation: &Expectation| {
        let (counted, _, holds) = current.evaluate(expectation);
        !holds && expectation.wants_more(counted)
    };
    if current.unmatched > 0 && wait.expectations.iter().any(counts_too_few) {
        let last_unmatched = wait
            .sources
            .unmatched_requests
            .last(wait.options.scope.as_ref().map(Scope::as_str));
        let last_unmatched = last_unmatched
            .last()
            .map(|line| format!(": {line}"))
            .unwrap_or_default();
        notes.push(format!(
            "requests that no provider knows: {}, the last{last_unmatched}",
            current.unmatched
        ));
    }
    notes.extend(counted_elsewhere(wait, counts_too_few));
    if let (trimmed @ 1.., ..) = wait.sources.store.ledger().trimmed() {
        notes.push(format!(
            "the journal has let {trimmed} attempts go, which are counted but not listed"
        ));
    }
    notes
}

/// Returns a note for each subject of which the expected scope has too few and other scopes have some.
fn counted_elsewhere(wait: &Wait<'_>, counts_too_few: impl Fn(&Expectation) -> bool) -> Vec<String> {
    let Some(scope) = &wait.options.scope else {
        return Vec::new();
    };
    let store = &wait.sources.store;
    let missing = wait
        .expectations
        .iter()
        .filter(|expectation| counts_too_few(expectation));
    let mut subjects: Vec<&Subject> = missing
        .filter_map(|expectation| match expectation {
            Expectation::Count { subject, .. } => Some(subject),
            Expectation::AllFaultsFired => None,
        })
        .collect();
    subjects.dedup();
    if subjects.is_empty() {
        return Vec::new();
    }
    let others = store.scopes().into_iter().filter(|other| other != scope);
    let others: Vec<_> = others
        .take(SCOPES_SEARCHED)
        .map(|other| (AttemptCounts::read(store, Some(&other)), other))
        .collect();
    let note = |subject: &Subject| {
        let (snapshot, other) = others.iter().find(|(snapshot, _)| subject.count_in(snapshot) > 0)?;
        let counted = subject.count_in(snapshot);
        Some(format!(
            "`{subject}` is {counted} in the scope `{other}`, and this call asks about `{scope}`"
        ))
    };
    subjects.into_iter().filter_map(note).collect()
}

fn message(
    wait: &Wait<'_>,
    current: &CountsSnapshot,
    ended: WaitEnd,
    results: &[ExpectationResult],
    waited: Duration,
) -> String {
    let total = results.len();
    let failed = results.iter().filter(|result| !result.holds).count();
    let waited = shown(waited);
    match ended {
        WaitEnd::Held if total == 1 => format!("it holds, after {waited}"),
        WaitEnd::Held => format!("all {total} expectations hold, after {waited}"),
        WaitEnd::Late { held } => {
            let held = shown(held);
            format!("everything held, and {held} later {failed} of {total} expectations did not any more")
        }
        WaitEnd::Timeout | WaitEnd::TooMany if failed > 0 => {
            format!("{failed} of {total} expectations failed, after {waited}")
        }
        WaitEnd::Timeout if current.unfinished() > 0 => {
            let open = match current.unfinished() {
                1 => "an attempt is".to_owned(),
                open => format!("{open} attempts are"),
            };
            format!("everything holds, but {open} still going on after {waited}, and may yet change it")
        }
        WaitEnd::Timeout | WaitEnd::TooMany => {
            let settle = shown(wait.settle);
            format!(
                "everything holds, but something changed all the time: nothing was quiet for {settle} within {waited}"
            )
        }
    }
}

impl fmt::Display for ExpectReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        for result in &self.expectations {
            if let Some(Difference { diff, .. }) = &result.difference {
                write!(f, "\n{}: {}", result.text, diff.join("\n  "))?;
            }
        }
        for attempt in self.in_flight.iter().flat_map(|open| &open.attempts) {
            write!(f, "\nstill going on: {}", attempt.text())?;
        }
        for note in &self.notes {
            write!(f, "\nnote: {note}")?;
        }
        Ok(())
    }
}

fn shown(duration: Duration) -> String {
    format!("{:.3}s", duration.as_secs_f64())
}

fn seconds<S: Serializer>(duration: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&shown(*duration))
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}
