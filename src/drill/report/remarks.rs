//! The last lines of a report: warnings, assumptions, and what was and was not tried.

use super::limits::{assumptions, omissions};
use crate::drill::findings::story::moments;
use crate::drill::findings::{capitalized, data};
use crate::drill::outcome::{CallName, DrillOutcome, network};
use crate::drill::scenario::{Redelivery, ScenarioName};
use crate::drill::target::TargetKind;
use crate::drill::verdict::{Doubt, ScenarioResult, Verdict, judge_baseline, like_payments};
use crate::drill::wording::{and, counted, distinct, in_quotes, times};
use crate::duration;
use crate::ledger::summary::{Category, Transport};
use crate::terminal::printable;

const GENERAL_LIMITS: &str = "What no drill tries is listed in the manual, docs/drills.md#limits.";
const SHARED_CUSTOMER: &str = "All events share a customer, so work that is done once for each customer was not drilled. Leave `customer` out of -d, and each run gets a new one.";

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
    let has_run = outcome.has_run();
    let has_repair = outcome.verdict() == Verdict::Duplicate && outcome.duplicates().next().is_some();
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
        ("Note", when(outcome.others > 0, others)),
        ("Triggers", triggers(outcome)),
        ("Tried", when(has_run, &tried(outcome))),
    ];
    let not_tried = omissions(outcome).into_iter().map(|gap| ("Not tried", gap));
    let last = [
        ("Blocked", network::named(outcome.direct.blocked.keys())),
        ("Network", outcome.direct.note.clone()),
        (
            "Limits",
            when(has_run && outcome.verdict() >= Verdict::Lost, GENERAL_LIMITS),
        ),
    ];
    let warnings = warnings(outcome).into_iter().map(|(text, _)| ("Warning", text));
    let copy = outcome.target_summary.remarks.iter().cloned();
    let all = warnings
        .chain(idle_sweeper(outcome).map(|text| ("Sweeper", text)))
        .chain(super::data::remarks(outcome))
        .chain(all)
        .chain(not_tried)
        .chain(last)
        .chain(copy);
    all.filter(|(_, text)| !text.is_empty()).collect()
}

/// Returns what looks like a repeat, or would be one through a person or a trigger that misfires, each with the scenarios that show it.
pub(super) fn warnings(outcome: &DrillOutcome) -> Vec<(String, Vec<ScenarioName>)> {
    let starter = outcome.target.starter;
    let runtime = outcome.target.runtime.as_ref().map_or("it", |runtime| runtime.name);
    let condition = |result: &ScenarioResult| match result.name.scenario.redelivery {
        _ if result.name.scenario.has_second_event() => outcome.story(result.name),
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
        let differences = results().flat_map(|result| result.judgement.data.failures());
        let repeated = repeated.chain(differences.map(|one| format!("the change to {}", data::name(&one.field))));
        let has_second_event = results().any(|result| result.name.scenario.has_second_event());
        let fix = if has_second_event {
            " That is rare. A claim on the payment, and not on the event's id, prevents it."
        } else {
            ""
        };
        let runtime = if has_second_event { "the application" } else { runtime };
        (
            format!("If {wanted}, {runtime} repeats {}.{fix}", and(&distinct(repeated))),
            results().map(|result| result.name).collect(),
        )
    };
    distinct(outcome.warnings.iter().map(condition))
        .into_iter()
        .map(warning)
        .chain(shared_field_warnings(outcome))
        .chain(like_payments_warning(outcome))
        .chain(unpaid_repeats_warning(outcome))
        .chain((outcome.target.shares_customer).then(|| (SHARED_CUSTOMER.to_owned(), Vec::new())))
        .collect()
}

fn shared_field_warnings(outcome: &DrillOutcome) -> impl Iterator<Item = (String, Vec<ScenarioName>)> {
    let shared = outcome
        .baseline
        .data
        .iter()
        .flat_map(|data| data.shared_by_two_triggers());
    shared.map(|(field, [one, other])| {
        let text = format!(
            "{} and {other} each add to {}. Check that both are meant.",
            capitalized(&one),
            data::name(&field)
        );
        (text, vec![ScenarioName::BASELINE])
    })
}

fn unpaid_repeats_warning(outcome: &DrillOutcome) -> Option<(String, Vec<ScenarioName>)> {
    // A baseline that only has a warning is not among the results.
    let in_baseline = judge_baseline(&outcome.baseline, &[]);
    let results = outcome.results.iter().map(|result| (result.name, &result.judgement));
    let all = results.chain([(ScenarioName::BASELINE, &in_baseline)]);
    let found: Vec<_> = all
        .filter(|(_, judgement)| !judgement.unpaid_repeats.is_empty())
        .collect();
    let call = found.first()?.1.unpaid_repeats[0];
    let text = format!(
        "{} can be created more than once. Nobody has paid the extra one, but a buyer who has both links could. An idempotency key made from the {} prevents that.",
        capitalized(&outcome.names[call].phrase()),
        outcome.job_name()
    );
    Some((text, found.iter().map(|(name, _)| *name).collect()))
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
    let relayed = |call: &usize| outcome.baseline.calls[*call].request.summary.transport == Transport::Sql;
    let paid = paid.filter(|call| outcome.baseline.data.is_none() || !relayed(call));
    distinct(paid.filter_map(|call| {
        let most = outcome
            .results
            .iter()
            .map(|result| result.judgement.counts[call])
            .max()?;
        (most > 1).then(|| format!("{} is sent up to {}", outcome.names[call].phrase(), times(most)))
    }))
}

/// Names the triggers that do something without a fault, and counts the others.
fn triggers(outcome: &DrillOutcome) -> String {
    let run = &outcome.baseline.run;
    let stages = match run.stages.len() {
        0 => return String::new(),
        1 => String::new(),
        stages => format!(" in {stages} stages"),
    };
    let names = distinct(
        active_triggers(outcome)
            .into_iter()
            .map(|index| run.triggers[index].name.clone()),
    );
    let names = if names.is_empty() {
        "none".to_owned()
    } else {
        and(&names)
    };
    format!(
        "{}{stages}. In the baseline, {names} had an effect.",
        run.triggers.len()
    )
}

/// Returns the indexes of the triggers that make a call, or change compared data, without a fault.
pub(super) fn active_triggers(outcome: &DrillOutcome) -> Vec<usize> {
    let compared = outcome
        .baseline
        .data
        .as_ref()
        .map(|data| data.compared())
        .unwrap_or_default();
    let moments = moments(&outcome.baseline.run).into_iter();
    let active =
        moments.filter(|one| !one.calls().is_empty() || one.edits.iter().any(|edit| compared.contains(&edit.field)));
    active.filter_map(|moment| moment.tries[0].trigger).collect()
}

fn tried(outcome: &DrillOutcome) -> String {
    let (calls, done) = (outcome.names.len(), outcome.tried());
    let watched = match outcome.quiet {
        Some(quiet) => format!("Watched until no call had come for {}", duration::text(quiet)),
        None if outcome.baseline.data.as_ref().is_some_and(|data| data.is_late) => {
            "Watched until the data had stopped changing".to_owned()
        }
        None if outcome.target.kind == TargetKind::Url => "Watched until each response".to_owned(),
        None if outcome.target.is_hosted() => "Watched until all executions had ended".to_owned(),
        None => "Watched until its processes ended".to_owned(),
    };
    let tried: Vec<_> = outcome.tried_scenarios().collect();
    let added = tried.iter().filter(|name| !outcome.planned.contains(name)).count();
    let dropped = outcome.planned.iter().filter(|name| !tried.contains(name)).count();
    let changes = [(added, "added"), (dropped, "not tried")];
    let changes = changes.iter().filter(|(count, _)| *count > 0);
    let changes: String = changes.map(|(count, what)| format!(", {count} {what}")).collect();
    let plan = match outcome.planned.len() {
        planned if planned > 0 && !changes.is_empty() => format!(" ({planned} planned{changes})"),
        _ => String::new(),
    };
    format!(
        "{} on {}{plan}. {watched}.",
        counted(done, "scenario"),
        outcome.subjects(calls)
    )
}
