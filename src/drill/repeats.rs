//! The findings of an n8n workflow by node, for a repair.

use std::collections::BTreeSet;

use super::cause::{Cause, cause};
use super::doubt::Doubt;
use super::outcome::DrillOutcome;
use super::scenario_result::ScenarioResult;
use super::verdict::{Duplicate, Loss};
use crate::n8n::{Insight, RepeatedWrite, Repetition, Site};

/// Returns the repeats for which `ackdrop fix` has a repair, each once. A claim holds whatever a guard or the real service would do, so
/// those that are only a doubt are among them.
pub(crate) fn repeated_writes(outcome: &DrillOutcome) -> Vec<RepeatedWrite> {
    let mut all = Vec::new();
    for result in &outcome.results {
        let duplicates = result
            .judgement
            .duplicates
            .iter()
            .chain(&result.judgement.possible_duplicates);
        let repeats = duplicates.filter_map(|duplicate| repeated_write(outcome, result, duplicate));
        for one in repeats.chain(recalculated_write(outcome, result)) {
            all.extend((!all.contains(&one)).then_some(one));
        }
    }
    all
}

/// Returns the nodes after whose failure work is lost and nobody is told. A tool is none of them, because its model decides what follows.
pub(crate) fn silent_failures(outcome: &DrillOutcome) -> BTreeSet<String> {
    let results = outcome
        .results
        .iter()
        .filter(|result| result.judgement.loss == Some(Loss::Silent));
    let calls = results.filter_map(|result| result.name.faulted_call());
    calls
        .filter(|call| !outcome.names[*call].nodes.iter().any(|node| node.is_tool))
        .filter_map(|call| Some(site_of(outcome, call)?.node))
        .collect()
}

/// In the baseline, no other execution runs at the same time.
fn site_of(outcome: &DrillOutcome, call: usize) -> Option<Site> {
    outcome
        .insight
        .as_ref()?
        .site_at(outcome.baseline.calls[call].request.arrived?)
}

/// Returns an update, such as that of a counter, which a second execution has calculated anew.
fn recalculated_write(outcome: &DrillOutcome, result: &ScenarioResult) -> Option<RepeatedWrite> {
    let Some(Doubt::Recalculated(call)) = result.judgement.doubt else {
        return None;
    };
    Some(RepeatedWrite {
        site: site_of(outcome, call)?,
        how: Repetition::SecondRun,
        key_header: None,
        mergers: outcome.insight.as_ref()?.mergers(),
    })
}

fn repeated_write(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> Option<RepeatedWrite> {
    let (insight, run) = (outcome.insight.as_ref()?, &result.run);
    let site = site_of(outcome, duplicate.call?)?;
    let [first, repeat] = [&duplicate.first, &duplicate.repeat].map(|effect| &effect.request);
    let times = (first.arrived?, repeat.arrived?);
    let is_same_try = run.try_number(first.id) == run.try_number(repeat.id) && result.name.call.is_some();
    let retrying = insight.retrying_node(times.0, times.1).filter(|_| is_same_try);
    let is_tool = outcome.names[duplicate.call?].nodes.iter().any(|node| node.is_tool);
    let how = match (cause(outcome, result, duplicate), retrying) {
        (Cause::InBaseline | Cause::Fallback, _) => return None,
        _ if is_tool && is_same_try => match insight.tool_called_again(times.0, times.1) {
            Some(tool) => Repetition::Tool(tool),
            None => Repetition::Retry(Insight::own_name(retrying?)?),
        },
        (Cause::Sweeper, _) if let Some(other) = insight.site_at(times.1).filter(|other| *other != site) => {
            Repetition::Sweeper(other)
        }
        (_, Some(node)) => Repetition::Retry(Insight::own_name(node)?),
        _ if is_same_try => match insight.site_at(times.1)? {
            other if other == site => Repetition::Loop,
            other => Repetition::Resend(other.node),
        },
        _ => Repetition::SecondRun,
    };
    let place = repeat
        .summary
        .key_place
        .as_deref()
        .filter(|_| duplicate.repeat.enforces_key);
    let key_header = place.and_then(|place| place.strip_prefix("the ")?.strip_suffix(" header"));
    Some(RepeatedWrite {
        site,
        how,
        key_header: key_header.map(str::to_owned),
        mergers: insight.mergers(),
    })
}
