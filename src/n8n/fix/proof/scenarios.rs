//! Lets both workflows play the same scenarios. Each drill leaves out what cannot change its own verdict, so some are played afterwards.

use std::collections::BTreeSet;

use super::Differences;
use super::fault_free::same_calls;
use super::harm::{Comparison, Harm, Rule, phrase};
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Baseline, Doubt, ScenarioResult};
use crate::drill::wording::in_quotes;
use crate::n8n::N8nError;
use crate::n8n::drill::{DrilledTrigger, Series};
use crate::n8n::model::{Node, is_record};

impl Differences {
    /// Adds what is worse after the repair in any scenario of either drill, and what now goes to a person.
    pub(super) async fn add_scenarios(
        &mut self,
        series: &Series<'_>,
        old: &DrilledTrigger,
        new: &DrilledTrigger,
    ) -> Result<(), N8nError> {
        let (old_baseline, new_baseline) = (&*old.outcome.baseline, &*new.outcome.baseline);
        let calls = same_calls(old_baseline, new_baseline);
        let reversed: Vec<_> = calls.iter().map(|(old, new)| (*new, *old)).collect();
        let to_new = |name| translated(name, &calls, old_baseline, new_baseline);
        let to_old = |name| translated(name, &reversed, new_baseline, old_baseline);
        let (mut before, mut after) = (played(&old.outcome), played(&new.outcome));
        // A second fault needs a way to recovery, which the repair may have removed.
        let lacking = before.iter().filter_map(|result| to_new(result.name));
        let lacking = lacking.filter(|name| name.second.is_none() && find(&after, *name).is_none());
        let lacking: Vec<_> = lacking.collect();
        after.extend(play(series, new, lacking.clone()).await?);
        let unplayed = lacking.into_iter().filter(|name| find(&after, *name).is_none());
        self.not_compared.extend(unplayed.map(|name| name.to_string()));

        let compared = |after| Comparison {
            original: old_baseline,
            outcome: &new.outcome,
            calls: &calls,
            before: None,
            after,
        };
        // Where no original could have done better, this one need not run.
        let open = after.iter().filter(|result| !compared(result).harms().is_empty());
        let lacking = open.filter_map(|result| to_old(result.name));
        let lacking = lacking.filter(|name| find(&before, *name).is_none()).collect();
        before.extend(play(series, old, lacking).await?);

        for result in &after {
            let before = to_old(result.name).and_then(|name| find(&before, name));
            if before.is_none() && result.name.second.is_some() {
                self.not_compared.push(result.name.to_string());
                continue;
            }
            let comparison = Comparison {
                before,
                ..compared(result)
            };
            let fields = before.map(|before| changed_error_items([(old, before), (new, result)]));
            let fields = fields.into_iter().flatten();
            let fields = fields.map(|text| comparison.harm(Rule::SameFailures, text));
            comparison
                .harms()
                .into_iter()
                .chain(fields)
                .for_each(|harm| self.add_harm(harm));
            let is_review = result.name.second.is_none() && comparison.is_new_review();
            if let Some(call) = result.name.faulted_call().filter(|_| is_review) {
                let title = phrase(&new.outcome.names[new.outcome.first_like(call)]);
                self.reviews.entry(title).or_default().push(result.name.faults());
            }
            self.scenarios += 1;
        }
        Ok(())
    }

    fn add_harm(&mut self, harm: Harm) {
        match self.harms.iter_mut().find(|known| known.text == harm.text) {
            Some(known) if known.scenarios.ends_with(&harm.scenarios) => {}
            Some(known) => known.scenarios.extend(harm.scenarios),
            None => self.harms.push(harm),
        }
    }
}

/// Returns the results whose fault has happened. What providers do days later is the work of all runs, and has none of its own.
fn played(outcome: &DrillOutcome) -> Vec<ScenarioResult> {
    let is_played = |result: &&ScenarioResult| {
        let has_own_run = ![ScenarioName::BASELINE, ScenarioName::days_pass()].contains(&result.name);
        has_own_run && result.run.has_fired() && result.judgement.doubt != Some(Doubt::NotFired)
    };
    outcome.results.iter().filter(is_played).cloned().collect()
}

fn find(results: &[ScenarioResult], name: ScenarioName) -> Option<&ScenarioResult> {
    results.iter().find(|result| result.name == name)
}

/// Returns a scenario with the number that its call or read has in another baseline.
fn translated(name: ScenarioName, calls: &[(usize, usize)], from: &Baseline, to: &Baseline) -> Option<ScenarioName> {
    match (name.call, name.read) {
        (Some(call), _) => Some(name.at_call(calls.iter().find(|(own, _)| *own == call)?.1)),
        (_, Some(read)) => {
            let nodes = &from.reads[read].origin.nodes;
            let read = Some(to.reads.iter().position(|other| other.origin.nodes == *nodes)?);
            Some(ScenarioName { read, ..name })
        }
        _ => Some(name),
    }
}

/// Plays those of these scenarios that a workflow can have.
async fn play(
    series: &Series<'_>,
    drilled: &DrilledTrigger,
    names: Vec<ScenarioName>,
) -> Result<Vec<ScenarioResult>, N8nError> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    series.say(format!("Running more scenarios on {}", drilled.subject.title()));
    let outcome = series.play(&drilled.workflow, names.clone()).await?;
    let mut results = played(&outcome);
    if outcome.error().is_some() && names.len() > 1 {
        for name in names {
            results.extend(played(&series.play(&drilled.workflow, vec![name]).await?));
        }
    }
    Ok(results)
}

/// Says which nodes give their error branch other fields after the repair.
fn changed_error_items([before, after]: [(&DrilledTrigger, &ScenarioResult); 2]) -> Vec<String> {
    let fields = |(drilled, result): (&DrilledTrigger, &ScenarioResult), node: &str| -> Option<BTreeSet<String>> {
        let history = drilled.workflow.analysis.history();
        let mut own = history
            .executions
            .get(&result.run.id)?
            .iter()
            .filter(|one| one.copy == 0);
        own.find_map(|execution| execution.error_fields.get(node).cloned())
    };
    let [old, new] = [before, after].map(|(drilled, _)| &drilled.workflow.analysis.bundle.copies[0].graph);
    let has_branch = |node: &&Node| node.continues_on_error() && old.successors(node.name()).next().is_some();
    let change = |node: &Node| {
        let name = node.name();
        // Without an output for errors, the next nodes get them from Record.
        let record = new
            .successors(name)
            .find(|next| is_record(next) && !node.has_error_output());
        let (was, is) = (fields(before, name)?, fields(after, record.map_or(name, Node::name))?);
        let field = was.difference(&is).next()?;
        Some(format!("the error item of {} lacks the field {field}", in_quotes(name)))
    };
    old.nodes.iter().filter(has_branch).filter_map(change).collect()
}
