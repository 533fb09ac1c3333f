//! The duplicates of an n8n workflow by node, for a repair.

use super::cause::{Cause, cause};
use super::outcome::{DrillOutcome, ScenarioResult};
use super::verdict::Duplicate;
use crate::n8n::{Insight, RepeatedWrite, Repetition};

/// Returns the duplicates for which `ackdrop fix` has a repair, each once. A claim holds whether or not a replaced guard does, so those
/// behind one are among them.
pub(crate) fn repeated_writes(outcome: &DrillOutcome) -> Vec<RepeatedWrite> {
    let mut all = Vec::new();
    for result in &outcome.results {
        let duplicates = result.judgement.duplicates.iter().chain(&result.judgement.behind_guard);
        for one in duplicates.filter_map(|duplicate| repeated_write(outcome, result, duplicate)) {
            all.extend((!all.contains(&one)).then_some(one));
        }
    }
    all
}

fn repeated_write(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> Option<RepeatedWrite> {
    let (insight, run) = (outcome.insight.as_ref()?, &result.run);
    // In the baseline, no other execution runs at the same time.
    let site = insight.site_at(outcome.baseline.calls[duplicate.call?].request.arrived?)?;
    let [first, repeat] = [&duplicate.first, &duplicate.repeat].map(|effect| &effect.request);
    let times = (first.arrived?, repeat.arrived?);
    let is_same_try = run.try_number(first.id) == run.try_number(repeat.id) && result.name.call.is_some();
    let retrying = insight.retrying_node(times.0, times.1).filter(|_| is_same_try);
    let how = match (cause(outcome, result, duplicate), retrying) {
        (Cause::InBaseline | Cause::Fallback, _) => return None,
        (Cause::ModelRetry, _) => match insight.tool_called_again(times.0, times.1) {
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
