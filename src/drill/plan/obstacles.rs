//! Why a scenario makes no sense for a workflow, or cannot run in a drill.

use crate::drill::options::DrillOptions;
use crate::drill::scenario::{Applies, Injection, Place, Redelivery, Scenario, ScenarioName, Subject};
use crate::drill::verdict::Baseline;
use crate::drill::wording::counted;
use crate::ledger::summary::Transport;

/// Why a drill leaves the clock of a server alone that others may use.
pub(super) const NEEDS_CLOCK: &str = "needs --advance-clock, which moves the clock of this server's mocks";

/// Returns why a scenario makes no sense at its call or read.
pub(super) fn inapplicable(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<String> {
    if name.scenario.redelivery == Redelivery::ManualRetry && !options.traits().is_hosted() {
        return Some("it needs a workflow file".to_owned());
    }
    // An application without a database may keep everything in memory, so that a restart leaves nothing to compare.
    if name.scenario.restarts() && (options.spec.app.is_none() || options.spec.database.is_none()) {
        return Some("it needs --app and --database".to_owned());
    }
    if name.read.is_some_and(|read| read >= baseline.reads.len()) {
        return Some(format!("the workflow makes {}", counted(baseline.reads.len(), "read")));
    }
    let calls = baseline.calls.len();
    if name.scenario.place == Some(Place::Call(1)) && name.faulted_call() == Some(calls) {
        return Some("no call follows that one".to_owned());
    }
    let Some(call) = baseline.calls.get(name.faulted_call()?) else {
        return Some(format!("the workflow makes {}", counted(calls, "call")));
    };
    let Subject::Call(applies) = name.scenario.subject else {
        return None;
    };
    let (summary, class) = (&call.request.summary, &baseline.expected[call.main].effect.class);
    let why = match applies {
        Applies::Http if summary.transport != Transport::Http => "that call is no HTTP request",
        Applies::Sql if summary.transport != Transport::Sql => "that call is no database transaction",
        Applies::NotSql if summary.transport == Transport::Sql => "that call is a database transaction",
        Applies::LaggingSearch if !summary.search_lags => "that provider has no search that lags",
        Applies::Payment if !summary.can_decline || class != "payment" => {
            "its provider describes no decline of that call"
        }
        Applies::Email if class != "email" => "that call sends no email",
        Applies::SeveralRecipients if summary.transport != Transport::Smtp || summary.changes.len() < 2 => {
            "that call gives no mail server several recipients"
        }
        _ => return None,
    };
    Some(why.to_owned())
}

/// Returns why this drill cannot run a scenario.
pub(super) fn impossible(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<&'static str> {
    let (Scenario { fault, redelivery, .. }, target) = (name.scenario, options.traits());
    if name.scenario.lets_days_pass() {
        return (!options.may_advance_clock()).then_some(NEEDS_CLOCK);
    }
    if options.only_warns(name) {
        return (options.spec.once && *redelivery != Redelivery::Concurrent).then_some("left out by --once");
    }
    let is_repeat = *fault == Injection::None && matches!(redelivery, Redelivery::Always(_));
    let is_only_redelivery = is_repeat || *redelivery == Redelivery::WhileHeld;
    if is_only_redelivery && !target.can_come_twice {
        return Some("its trigger never sends an event twice");
    }
    if let Some(why) = lacks_other_event(options, baseline, name.scenario) {
        return Some(why);
    }
    if name.second.is_some() && options.kills_worker(name.with_second(None)) {
        return Some("no second fault follows the kill of a worker");
    }
    let kills_command = name.has_fault(Injection::Kill) && !options.kills_worker(name);
    let is_own_call = |call: usize| !baseline.is_async && baseline.calls[call].request.id <= baseline.run.ended_after;
    if kills_command && !(target.is_command() && name.faulted_call().is_some_and(is_own_call)) {
        return Some("needs --app, or --worker-kill: a command that kills your server or worker");
    }
    (options.spec.once && (is_only_redelivery || kills_command)).then_some("left out by --once")
}

/// Returns why a scenario cannot have the other event that it needs.
fn lacks_other_event(options: &DrillOptions, baseline: &Baseline, scenario: &Scenario) -> Option<&'static str> {
    let (target, is_concurrent) = (options.traits(), scenario.has_two_events());
    if !is_concurrent && !scenario.has_event_between() {
        None
    } else if !target.can_come_twice {
        Some("its trigger sends one event at a time")
    } else if !target.names_run {
        Some("needs {run} in the event")
    } else if is_concurrent && baseline.calls.is_empty() {
        Some("the changes of two jobs cannot be told apart")
    } else if is_concurrent && !baseline.is_marked {
        Some("needs the event's {run} in every call")
    } else {
        (is_concurrent && target.shares_samples).then_some("both would get the same sample items")
    }
}
