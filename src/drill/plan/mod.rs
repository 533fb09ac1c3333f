//! Which scenarios a drill runs, and which it leaves out.

mod by_node;

use self::by_node::CallsByNode;
use super::error::DrillError;
use super::options::DrillOptions;
use super::scenario::{Applies, Injection, Point, Redelivery, SCENARIOS, Scenario, ScenarioName};
use super::verdict::Baseline;
use super::wording::counted;
use crate::ledger::summary::{Action, Transport};

/// The scenarios of a drill.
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
        let mut plan = Self::default();
        let nodes = options
            .traits()
            .is_hosted()
            .then(|| CallsByNode::new(options.traits(), baseline));
        let sampled = nodes
            .as_ref()
            .map_or_else(|| sampled_calls(baseline), CallsByNode::sampled);
        let at_calls = sampled.iter().flat_map(|call| {
            let scenarios = SCENARIOS.iter().filter(|scenario| scenario.point != Point::Event);
            scenarios.map(|scenario| ScenarioName {
                call: Some(*call),
                scenario,
            })
        });
        let at_event = SCENARIOS.iter().filter(|scenario| scenario.point == Point::Event);
        let all = at_calls.chain(at_event.map(|scenario| ScenarioName { call: None, scenario }));
        let all: Vec<_> = all
            .filter(|name| inapplicable(options, baseline, *name).is_none())
            .collect();
        let wanted = match &options.only[..] {
            [] => all
                .into_iter()
                .filter(|name| is_worth_running(baseline, &sampled, *name))
                .filter(|name| nodes.as_ref().is_none_or(|nodes| nodes.is_worth_running(*name)))
                .collect(),
            only => selected(options, baseline, &all, only)?,
        };
        for name in wanted {
            let is_skipped = options.skip.iter().any(|skipped| skipped.selects(name));
            match is_skipped
                .then_some("--skip")
                .or_else(|| impossible(options, baseline, name))
                .or_else(|| nodes.as_ref().filter(|_| options.only.is_empty())?.why_not(name))
            {
                None if plan.scenarios.contains(&name) || plan.warnings.contains(&name) => {}
                None if options.only_warns(name) => plan.warnings.push(name),
                None => plan.scenarios.push(name),
                Some(why) => plan.omit(name.scenario.name, why),
            }
        }
        let is_meant =
            options.only.contains(&ScenarioName::BASELINE) || (!options.only.is_empty() && !plan.warnings.is_empty());
        if plan.scenarios.is_empty() && !is_meant {
            return Err(DrillError::Workflow("--skip leaves no scenario to run".to_owned()));
        }
        if !options.only.is_empty() {
            plan.omit("all other scenarios", "--only");
        } else if sampled.len() < baseline.calls.len() {
            let calls = counted(baseline.calls.len() - sampled.len(), "call");
            let why = match nodes {
                Some(_) => "only the first and the last call of a node are drilled",
                None => "only the first, a middle and the last of like calls are drilled",
            };
            plan.omit(&calls, why);
        }
        Ok(plan)
    }

    fn omit(&mut self, what: &str, why: &str) {
        let omission = (what.to_owned(), why.to_owned());
        if !self.omitted.contains(&omission) {
            self.omitted.push(omission);
        }
    }
}

fn selected(
    options: &DrillOptions,
    baseline: &Baseline,
    all: &[ScenarioName],
    only: &[ScenarioName],
) -> Result<Vec<ScenarioName>, DrillError> {
    let mut selected = Vec::new();
    for name in only.iter().filter(|name| **name != ScenarioName::BASELINE) {
        let names: Vec<_> = match name.call {
            Some(_) => vec![*name],
            None => all.iter().copied().filter(|one| name.selects(*one)).collect(),
        };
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

/// Returns why a scenario makes no sense at its call.
fn inapplicable(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<String> {
    if name.scenario.redelivery == Redelivery::ManualRetry && !options.traits().is_hosted() {
        return Some("it needs a workflow file".to_owned());
    }
    let calls = baseline.calls.len();
    if name.scenario.point == Point::NextCall && name.faulted_call() == Some(calls) {
        return Some("no call follows that one".to_owned());
    }
    let Some(call) = baseline.calls.get(name.faulted_call()?) else {
        return Some(format!(
            "the workflow makes {calls} {}",
            if calls == 1 { "call" } else { "calls" }
        ));
    };
    let summary = &call.request.summary;
    let why = match name.scenario.applies {
        Applies::Http if summary.transport != Transport::Http => "that call is no HTTP request",
        Applies::Sql if summary.transport != Transport::Sql => "that call is no database transaction",
        Applies::NotSql if summary.transport == Transport::Sql => "that call is a database transaction",
        Applies::LaggingSearch if !summary.search_lags => "that provider has no search that lags",
        _ => return None,
    };
    Some(why.to_owned())
}

/// Returns whether a scenario can show something that no other one shows.
fn is_worth_running(baseline: &Baseline, sampled: &[usize], name: ScenarioName) -> bool {
    let Some(call) = name.call else { return true };
    let effect = baseline.main_effect(call);
    let may_enforce_key = effect.key().is_some() && (effect.enforces_key || !effect.is_modelled());
    let is_sql = effect.request.summary.transport == Transport::Sql;
    match name.scenario.applies {
        Applies::Repeatable => may_enforce_key || is_sql || !effect.adds_up() || !effect.matters(),
        Applies::LaggingSearch => effect.change.action == Action::Created,
        Applies::NoCallBefore => call.checked_sub(1).is_none_or(|before| !sampled.contains(&before)),
        _ => true,
    }
}

/// Returns why this drill cannot run a scenario.
fn impossible(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<&'static str> {
    let Scenario { fault, redelivery, .. } = name.scenario;
    let is_only_redelivery = *redelivery == Redelivery::WhileHeld || *fault == Injection::None;
    if options.only_warns(name) {
        return (options.once && *redelivery != Redelivery::Concurrent).then_some("--once");
    }
    if is_only_redelivery && !options.traits().can_come_twice {
        return Some("its trigger never sends an event twice");
    }
    let kills_command = *fault == Injection::Kill && !options.kills_worker(name);
    let is_own_call = |call: usize| !baseline.is_async && baseline.calls[call].request.id <= baseline.run.ended_after;
    if kills_command && !(options.traits().is_command() && name.faulted_call().is_some_and(is_own_call)) {
        return Some("needs --worker-kill");
    }
    (options.once && (is_only_redelivery || kills_command)).then_some("--once")
}
