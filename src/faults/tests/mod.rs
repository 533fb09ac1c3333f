//! Tests of fault rules: at least one for each statement about rules in the documentation.

mod deciding;
mod files;
mod in_request;
mod matching;
mod parsing;
mod steps;
mod upkeep;

use serde_json::Value;

use super::*;
use crate::ledger::Outcome;

fn catalog() -> ProviderCatalog {
    let known = |name: &str, protocol, operations: &[&str]| KnownProvider {
        name: name.to_owned(),
        protocol,
        operations: operations.iter().map(|&name| name.to_owned()).collect(),
        internal_operations: Vec::new(),
        fixed_scope: None,
    };
    let relay = KnownProvider {
        fixed_scope: Some("alice".to_owned()),
        ..known("mailer", Protocol::Smtp, &["send"])
    };
    let stripe = &["charges.create", "charges.retrieve", "refunds.create"];
    ProviderCatalog::new(vec![
        KnownProvider {
            internal_operations: vec!["schedule.run".to_owned()],
            ..known("stripe", Protocol::Http, stripe)
        },
        known("orders", Protocol::Http, &["create", "retrieve"]),
        known("webhook", Protocol::Http, &["deliver"]),
        known("smtp", Protocol::Smtp, &["send"]),
        known("hooks", Protocol::AutomaticDelivery, &["events.deliver"]),
        known("letters", Protocol::RequestedDelivery, &["post"]),
        relay,
    ])
}

fn parsed(rules: &Value) -> Vec<RuleSpec> {
    parse_value(rules, &catalog()).unwrap_or_else(|problems| panic!("{rules}: {problems:?}"))
}

fn problems(rules: &Value) -> Vec<RuleProblem> {
    match parse_value(rules, &catalog()) {
        Ok(_) => panic!("{rules} is taken"),
        Err(problems) => problems,
    }
}

/// Returns the fields that have a problem, sorted.
fn wrong_fields(rule: &Value) -> Vec<String> {
    let mut fields: Vec<String> = problems(rule).into_iter().map(|problem| problem.field).collect();
    fields.sort();
    fields
}

fn rules(list: &Value) -> Rules {
    let rules = Rules::new();
    add(&rules, list, RuleSource::Api);
    rules
}

fn add(rules: &Rules, list: &Value, source: RuleSource) {
    rules.install(parsed(list), source).unwrap();
}

/// Returns the facts about an accepted charge.
fn charge() -> MatchFacts<'static> {
    MatchFacts {
        operation: Some("charges.create"),
        scope: Some("default"),
        method: Some("POST"),
        path: Some("/v1/charges"),
        key: Some("order-17"),
        outcome: Some(Outcome::Accepted),
        content: [17; 16],
        ..MatchFacts::new("stripe")
    }
}

/// Returns the facts about a mail that are known at a step.
fn mail(step: FaultStep) -> MatchFacts<'static> {
    MatchFacts {
        operation: (!step.is_session()).then_some("send"),
        scope: Some("default"),
        sender: (!step.is_session()).then_some("shop@example.com"),
        outcome: (step == FaultStep::Commit).then_some(Outcome::Accepted),
        step: Some(step),
        content: [25; 16],
        ..MatchFacts::new("smtp")
    }
}

fn with_outcome(outcome: Outcome, replays_accepted: bool) -> MatchFacts<'static> {
    MatchFacts {
        outcome: Some(outcome),
        replays_accepted,
        ..charge()
    }
}

/// Asks the rules and returns the id of the winner.
fn winner(rules: &Rules, point: FaultPoint, facts: &MatchFacts<'_>) -> Option<String> {
    rules.ask(point, facts, &[]).map(|decision| decision.rule.to_string())
}

/// Returns `(matched, fired, skipped)` for every rule, in order.
fn counts(rules: &Rules) -> Vec<(u64, u64, u64)> {
    let views = rules.list(None);
    views
        .iter()
        .map(|view| (view.matched, view.fired, view.skipped))
        .collect()
}

fn near_miss(rules: &Rules) -> Option<Value> {
    let view = serde_json::to_value(&rules.list(None)[0]).unwrap();
    Some(view["near_miss"].clone()).filter(|near| !near.is_null())
}
