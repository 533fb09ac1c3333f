//! Which scenarios a drill runs, and which it leaves out.

mod by_node;
mod deliveries;
mod obstacles;
mod reads;
mod recovery;

use self::by_node::CallsByNode;
pub(crate) use self::deliveries::{Batch, batches};
use self::obstacles::{NEEDS_CLOCK, impossible, inapplicable};
use self::reads::distinct_reads;
pub(crate) use self::recovery::{Recovery, second_faults};
use super::error::DrillError;
use super::observed::WebhookDelivery;
use super::options::DrillOptions;
use super::scenario::{Applies, Injection, ScenarioName, Subject, scenarios_for};
use super::verdict::Baseline;
use super::wording::counted;
use crate::ledger::summary::{Action, Transport};

/// The most reads that get a fault.
const MAX_READS: usize = 8;

/// The scenarios of a drill. Second faults are planned later, unless the user has named them.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) scenarios: Vec<ScenarioName>,
    /// Those that can only lead to a warning.
    pub(crate) warnings: Vec<ScenarioName>,
    /// What is left out although it could show something, each with the reason.
    pub(crate) omitted: Vec<(String, String)>,
}

impl Plan {
    /// Plans a drill.
    ///
    /// # Errors
    ///
    /// Fails if `--only` names a scenario that this workflow cannot have.
    pub(crate) fn new(options: &DrillOptions, baseline: &Baseline) -> Result<Self, DrillError> {
        let (mut plan, target) = (Self::default(), options.traits());
        let nodes = target.is_hosted().then(|| CallsByNode::new(baseline));
        let sampled = nodes
            .as_ref()
            .map_or_else(|| sampled_calls(baseline), CallsByNode::sampled);
        let mut reads = distinct_reads(options, baseline);
        let other_reads = reads.drain(MAX_READS.min(reads.len())..).count();
        let mut all = candidates(&sampled, &reads);
        all.retain(|name| inapplicable(options, baseline, *name).is_none());
        let wanted = match &options.spec.only[..] {
            [] => all
                .into_iter()
                .filter(|name| {
                    let is_of_node = nodes.as_ref().is_none_or(|nodes| nodes.is_worth_running(*name));
                    // A repair can strand a job at any refusal, also where nothing can happen twice.
                    let tests_repair = options.drilled_nodes.is_some() && name.scenario.refuses();
                    tests_repair || (is_of_node && is_worth_running(baseline, &sampled, *name))
                })
                .collect(),
            only => selected(options, baseline, &all, only)?,
        };
        for name in wanted {
            match why_left_out(options, baseline, name) {
                None if plan.scenarios.contains(&name) || plan.warnings.contains(&name) => {}
                None if options.only_warns(name) => plan.warnings.push(name),
                None => plan.scenarios.push(name),
                Some(why) => plan.omit(name.last().name, why),
            }
        }
        let is_meant = options.spec.only.contains(&ScenarioName::BASELINE)
            || (!options.spec.only.is_empty() && !plan.warnings.is_empty());
        if plan.scenarios.is_empty() && !is_meant {
            return Err(DrillError::Workflow("--skip leaves no scenario to run".to_owned()));
        }
        if target.tick_interval.or(target.sweep_interval).is_some() && !options.may_advance_clock() {
            plan.omit("the time between two ticks", NEEDS_CLOCK);
        }
        let has_webhooks = baseline.run.webhooks.iter().any(WebhookDelivery::has_succeeded);
        let are_apart =
            !baseline.run.has_several_triggers() && baseline.data.iter().any(|data| data.stepwise_run().is_some());
        if has_webhooks && baseline.data.is_some() && !are_apart {
            plan.omit(
                "whether a webhook of the mock repeats another trigger's change",
                "they could not be sent one by one",
            );
        }
        if !options.spec.only.is_empty() {
            plan.omit("all other scenarios", "left out by --only");
            return Ok(plan);
        }
        for webhook in baseline
            .run
            .webhooks
            .iter()
            .filter(|one| !baseline.run.has_accepted_webhook(&one.event_type))
        {
            plan.omit(
                &webhook.event_type,
                "its endpoint fails for this webhook even without a fault",
            );
        }
        if sampled.len() < baseline.calls.len() {
            let calls = counted(baseline.calls.len() - sampled.len(), "call");
            let why = match nodes {
                Some(_) => "only the first and the last call of a node get faults; --only N:SCENARIO tries call N",
                None => {
                    "only the first, a middle and the last of like calls get faults; --only N:SCENARIO tries call N"
                }
            };
            plan.omit(&calls, why);
        }
        if other_reads > 0 {
            let why = format!("only {MAX_READS} different reads get faults; --only rN:read-fails tries read N");
            plan.omit(&counted(other_reads, "read"), &why);
        }
        Ok(plan)
    }

    fn omit(&mut self, what: &str, why: &str) {
        self.omitted.push((what.to_owned(), why.to_owned()));
    }
}

/// Returns why a drill does not run a scenario that could show something.
pub(crate) fn why_left_out(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<&'static str> {
    if options.skips(name) {
        return Some("left out by --skip");
    }
    let goes_by_node = options.traits().is_hosted() && options.spec.only.is_empty();
    let of_node = || by_node::why_not(options.traits(), baseline, name).filter(|_| goes_by_node);
    impossible(options, baseline, name).or_else(of_node)
}

/// Returns each scenario with one fault at each of these calls and reads, and those about the event.
fn candidates(calls: &[usize], reads: &[usize]) -> Vec<ScenarioName> {
    let names = |subject| scenarios_for(subject).map(ScenarioName::of);
    let mut all = Vec::new();
    for call in calls {
        all.extend(names(Subject::Call(Applies::Always)).map(|name| name.at_call(*call)));
    }
    for read in reads.iter().copied().map(Some) {
        all.extend(names(Subject::Read).map(|name| ScenarioName { read, ..name }));
    }
    all.extend(names(Subject::Event));
    all
}

fn selected(
    options: &DrillOptions,
    baseline: &Baseline,
    all: &[ScenarioName],
    only: &[ScenarioName],
) -> Result<Vec<ScenarioName>, DrillError> {
    let mut selected = Vec::new();
    for name in only.iter().filter(|name| **name != ScenarioName::BASELINE) {
        let names = expanded(*name, all);
        let obstacle = |one: &ScenarioName| {
            inapplicable(options, baseline, *one).or_else(|| impossible(options, baseline, *one).map(str::to_owned))
        };
        if names.iter().all(|one| obstacle(one).is_some()) {
            let why = names.first().and_then(obstacle);
            let why = why.unwrap_or_else(|| "it applies to no call of this workflow".to_owned());
            return Err(DrillError::Workflow(format!("there is no `{name}`: {why}")));
        }
        selected.extend(names);
    }
    Ok(selected)
}

/// Returns the scenarios that a name stands for. A second fault alone follows each closed connection, refusal and redelivery.
fn expanded(name: ScenarioName, all: &[ScenarioName]) -> Vec<ScenarioName> {
    let all = all.iter().copied();
    let candidates: Vec<_> = match name.scenario.subject {
        Subject::Recovery => {
            let is_plain = |first: &ScenarioName| {
                matches!(first.scenario.fault, Injection::Drop | Injection::None) || first.scenario.fault.is_refusal()
            };
            let firsts = all
                .filter(is_plain)
                .filter(|first| first.scenario.can_precede(name.scenario));
            firsts.map(|first| first.with_second(Some(name.scenario))).collect()
        }
        subject if subject == Subject::Event || name.has_number() => vec![name],
        _ => all.map(|first| first.with_second(name.second)).collect(),
    };
    candidates.into_iter().filter(|one| name.selects(*one)).collect()
}

/// Returns the calls that get faults: of more than three like calls, the first, a middle one and the last.
fn sampled_calls(baseline: &Baseline) -> Vec<usize> {
    let is_sampled = |call: &usize| {
        let group: Vec<_> = baseline.group(baseline.calls[*call].group).collect();
        [0, group.len() / 2, group.len() - 1]
            .iter()
            .any(|at| group[*at] == *call)
    };
    (0..baseline.calls.len()).filter(is_sampled).collect()
}

/// Returns whether a scenario can show something that no other one shows.
fn is_worth_running(baseline: &Baseline, sampled: &[usize], name: ScenarioName) -> bool {
    let (Some(call), Subject::Call(applies)) = (name.call, name.scenario.subject) else {
        return name != ScenarioName::days_pass() || baseline.run.may_cause_later_work();
    };
    let effect = baseline.main_effect(call);
    let may_enforce_key = effect.key().is_some() && (effect.enforces_key || !effect.is_modelled());
    let is_sql = effect.request.summary.transport == Transport::Sql;
    match applies {
        Applies::Repeatable => may_enforce_key || is_sql || !effect.adds_up() || !effect.matters(),
        Applies::LaggingSearch => effect.change.action == Action::Created,
        Applies::NoCallBefore => call.checked_sub(1).is_none_or(|before| !sampled.contains(&before)),
        // If the only thing that a workflow does is rejected, nothing is there to repeat.
        Applies::Email => baseline.expected.len() > 1,
        _ => true,
    }
}
