//! The drill's fault rules, which hold requests at the server. Runs that need the same rule share it, because removing a rule releases all that it holds.

use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::client::{ClientError, SuiteClient};
use crate::drill::observed::Request;
use crate::drill::scenario::{Fault, Injection, Place, Point};
use crate::drill::verdict::{Baseline, Expected};
use crate::ledger::summary::Transport;

/// The installed rules, each with its id and the number of runs that use it.
#[derive(Debug, Default)]
pub(crate) struct InstalledRules(Mutex<Vec<(Value, String, usize)>>);

impl InstalledRules {
    /// Installs a rule unless it is there, and returns its id. It expires by itself, in case the drill is killed.
    pub(crate) async fn acquire(
        &self,
        client: &SuiteClient,
        rule: Value,
        life: Duration,
    ) -> Result<String, ClientError> {
        let mut rules = self.0.lock().await;
        if let Some((_, id, users)) = rules.iter_mut().find(|(known, ..)| *known == rule) {
            *users += 1;
            return Ok(id.clone());
        }
        let mut expiring = rule.clone();
        expiring["expires_in"] = format!("{}s", life.as_secs().max(1)).into();
        let (_, added) = client.json(Method::POST, "/_faults", Some(&json!([expiring]))).await?;
        let id = added["faults"][0]["id"].as_str().unwrap_or_default().to_owned();
        rules.push((rule, id.clone(), 1));
        Ok(id)
    }

    /// Removes a rule when its last user is done.
    pub(crate) async fn release(&self, client: &SuiteClient, id: &str) -> Result<(), ClientError> {
        let mut rules = self.0.lock().await;
        let Some(at) = rules.iter().position(|(_, known, _)| known == id) else {
            return Ok(());
        };
        rules[at].2 -= 1;
        if rules[at].2 == 0 {
            rules.remove(at);
            client.ask(Method::DELETE, &format!("/_faults/{id}"), None).await?;
        }
        Ok(())
    }
}

pub(super) fn mode(point: Point) -> &'static str {
    match point {
        Point::BeforeCommit => "hold-before-commit",
        Point::AfterCommit => "hold-after-commit",
    }
}

/// Returns the call of which a mail server rejects a recipient, and its reply code. It does so before it has seen the subject and the text.
pub(super) fn rejected_at_envelope(baseline: &Baseline, fault: Fault) -> Option<(usize, u16)> {
    let (Place::Call(call), Injection::RejectRecipient(code)) = (fault.place, fault.kind) else {
        return None;
    };
    (baseline.calls[call].request.summary.transport == Transport::Smtp).then_some((call, code))
}

/// Returns a rule for all requests with the operation of this one.
pub(super) fn operation_rule(request: &Request, mode: &str) -> Value {
    let mut rule = json!({"provider": request.provider, "mode": mode});
    if !request.scope.is_empty() {
        rule["scope"] = request.scope.clone().into();
    }
    if request.summary.transport != Transport::Sql {
        rule["operation"] = request.operation.clone().into();
    }
    rule
}

/// Returns the rule by which a mail server rejects the last recipient of a call, once.
pub(super) fn recipient_rule(baseline: &Baseline, call: usize, code: u16, run: &str) -> Value {
    let last = baseline.expected.iter().rfind(|expected| expected.call == call);
    let last = last.unwrap_or(&baseline.expected[baseline.calls[call].main]);
    let request = &last.effect.request;
    let is_earlier = |other: &&Expected| {
        other.call <= call && other.effect.request.is_like(request) && last.target.matches(&other.effect.target)
    };
    let mut rule = operation_rule(request, "refuse");
    rule["step"] = "rcpt".into();
    rule["status"] = code.into();
    rule["on"] = baseline.expected.iter().filter(is_earlier).count().into();
    rule["recipient"] = match last.target.varies() {
        true => last.target.wildcard(),
        false => last.effect.change.target.replace(&baseline.run.id, run),
    }
    .into();
    rule
}

/// Returns a rule for the operation of a call. If it can, it matches only this run, so that others' calls and drills are left alone.
pub(crate) fn call_rule(baseline: &Baseline, call: usize, mode: &str, run: &str) -> Value {
    let request = &baseline.calls[call].request;
    let mut rule = operation_rule(request, mode);
    if request.summary.transport == Transport::Sql {
        let sql = request
            .summary
            .fields
            .get("sql")
            .map(|sql| sql.to_ascii_lowercase())
            .unwrap_or_default();
        let last = sql.rsplit(";\n").next().unwrap_or_default().trim_start();
        let commit = ["commit", "end"].into_iter().find(|word| last.starts_with(word));
        if let Some(commit) = commit.filter(|_| !mode.contains("after")) {
            rule["sql"] = format!("{commit}*").into();
        }
        return rule;
    }
    let id = &baseline.run.id;
    let all = |has: &dyn Fn(&Request) -> bool| {
        let mut alike = baseline.calls.iter().filter(|other| other.request.is_like(request));
        alike.all(|other| has(&other.request))
    };
    let field_has =
        |request: &Request, name: &str| request.summary.fields.get(name).is_some_and(|value| value.contains(id));
    let is_smtp = request.summary.transport == Transport::Smtp;
    let in_body = |request: &Request| {
        let is_decoded = request.summary.changes.iter().any(|change| change.fields.is_some());
        let has_run = request.summary.fields.values().any(|value| value.contains(id)) && !request.line.contains(id);
        request.is_readable && !request.is_streamed && !is_decoded && has_run
    };
    let pattern = Value::from(format!("*{run}*"));
    if !is_smtp && all(&|request| request.summary.endpoint.contains(id)) {
        rule["path"] = pattern;
    } else if is_smtp && all(&|request| field_has(request, "subject")) {
        rule["subject"] = pattern;
    } else if is_smtp && all(&|request| field_has(request, "to")) {
        rule["recipient"] = pattern;
    } else if !is_smtp && all(&in_body) {
        // The empty pointer names the whole body.
        rule["json"] = json!({"": pattern});
    }
    rule
}
