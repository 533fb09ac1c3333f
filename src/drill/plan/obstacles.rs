//! Why a scenario makes no sense for a workflow, or cannot run in a drill.

use crate::drill::observed::{TriggerKind, WebhookDelivery};
use crate::drill::options::DrillOptions;
use crate::drill::scenario::{Applies, Injection, Needs, Order, Place, Redelivery, Scenario, ScenarioName, Subject};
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
    if let Some(why) = name.scenario.needs.and_then(|needs| lacks(options, baseline, needs)) {
        return Some(why.to_owned());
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

/// Says what a scenario needs, unless the job has that.
fn lacks(options: &DrillOptions, baseline: &Baseline, needs: Needs) -> Option<&'static str> {
    let run = &baseline.run;
    let has_webhooks = run.webhooks.iter().any(WebhookDelivery::has_succeeded);
    let shares_stage = || run.triggers.windows(2).any(|pair| pair[0].stage == pair[1].stage);
    let (is_there, why) = match needs {
        Needs::SeveralTriggers => (
            run.has_several_triggers() && shares_stage(),
            "it needs several triggers, from --stripe-checkout or --also",
        ),
        Needs::Stages => (run.stages.len() > 1, "it needs --stripe-checkout with a subscription"),
        Needs::ReturnPage => (
            run.has_trigger(TriggerKind::Return),
            "it needs --stripe-checkout with a return page on the application's origin",
        ),
        Needs::StagesAndReturn => (
            run.stages.len() > 1 && (run.has_trigger(TriggerKind::Return) || !options.also.is_empty()),
            "it needs --stripe-checkout with a subscription, and a return page or --also",
        ),
        Needs::MockEvents => (
            options.traits().has_mock_events,
            "it needs --stripe-checkout or --stripe-event",
        ),
        Needs::MockWebhooks => (
            has_webhooks,
            "no endpoint accepted a webhook of the Stripe mock in the baseline",
        ),
        Needs::AnyWebhooks => (
            has_webhooks || run.has_trigger(TriggerKind::Event),
            "it needs --stripe-checkout, or a webhook of the Stripe mock in the baseline",
        ),
    };
    (!is_there).then_some(why)
}

/// Returns why this drill cannot run a scenario.
pub(super) fn impossible(options: &DrillOptions, baseline: &Baseline, name: ScenarioName) -> Option<&'static str> {
    let (Scenario { fault, redelivery, .. }, target) = (name.scenario, options.traits());
    if name.scenario.lets_days_pass() {
        return (!options.may_advance_clock()).then_some(NEEDS_CLOCK);
    }
    // Stripe retries a webhook for three days, so most applications rightly rely on it.
    if name.scenario.has_order(Order::WithoutWebhooks) && options.spec.only.is_empty() {
        return Some("runs only on request, with --only");
    }
    if name.scenario.repeats_webhooks() {
        return options.spec.once.then_some("left out by --once");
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
    } else if options.has_several_triggers() {
        Some("jobs with several triggers run one at a time")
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
