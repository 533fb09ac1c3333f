//! A request as earlier releases showed it.

use std::sync::Arc;

use serde::Deserialize as _;
use serde::de::IgnoredAny;
use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::drill::observed::{Request, Run};
use crate::ledger::summary::{Category, Change, Summary};
use crate::ledger::{Fate, Outcome};

/// A call of the workflow, reduced to what the drill needs. The journal of the suite may forget it.
#[derive(Clone, Debug, Default)]
#[deprecated = "use `ackdrop drill --json` or POST /_drills, which have all scenarios and the verdict"]
pub struct Attempt {
    /// The suite's id. A later attempt has a higher one.
    pub id: u64,
    /// The revision of the event that described it last.
    pub revision: u64,
    /// The scope.
    pub scope: String,
    /// The provider's name.
    pub provider: String,
    /// The operation.
    pub operation: String,
    /// What the provider did; `None` while it is in flight.
    pub outcome: Option<String>,
    /// What happened to the answer; `None` while it is open.
    pub fate: Option<String>,
    /// The kind of the first effect, such as `charge`.
    pub effect: Option<String>,
    /// The Idempotency-Key or another name of the operation.
    pub key: Option<String>,
    /// The subject of a mail.
    pub subject: Option<String>,
    /// The first address in the To header of a mail.
    pub recipient: Option<String>,
    /// Whether rules can look into its body: JSON or a form.
    pub is_readable: bool,
    /// Method and path.
    pub line: String,
    /// Everything that tells this call from others of the same operation.
    pub content: String,
    /// Whether n8n sent it.
    pub from_n8n: bool,
    /// Whether a client sent it. The suite itself sends webhooks.
    pub from_client: bool,
    /// The ids of the rules that fired.
    pub rules: Vec<String>,
    /// When it arrived.
    pub arrived: Option<OffsetDateTime>,
    /// When the client could know its end.
    pub ended: Option<OffsetDateTime>,
}

impl Attempt {
    /// Reads an event of `GET /_events`.
    #[must_use]
    pub fn read(event: &Value) -> Self {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let at = |name: &str| OffsetDateTime::parse(event[name].as_str()?, &Rfc3339).ok();
        let provider = text(&event["provider"]).unwrap_or_default();
        let line = without_scope(event["line"].as_str().unwrap_or_default());
        let headers = event["request"]["headers"].as_str().unwrap_or_default();
        let body = event["request"]["body"].as_str().unwrap_or_default();
        let is_mail = line.get(..5).is_some_and(|verb| verb.eq_ignore_ascii_case("MAIL "));
        let mail = is_mail.then(|| mail_parser::MessageParser::default().parse_headers(headers));
        let mail = mail.flatten();
        let subject = mail.as_ref().and_then(|mail| mail.subject()).map(str::to_owned);
        let recipient = mail.as_ref().and_then(|mail| mail.to()?.first()?.address());
        let recipient = recipient.map(str::to_owned);
        let content = match &mail {
            // Only what a person would tell mails apart by: a repeated mail has a new Message-ID, date and boundary.
            Some(_) => [&recipient, &subject]
                .map(|text| text.as_deref().unwrap_or_default())
                .join("\n"),
            None => format!("{line}\n{body}"),
        };
        let is_form = || {
            headers
                .to_ascii_lowercase()
                .contains("application/x-www-form-urlencoded")
        };
        let is_readable = !is_mail && (is_form() || serde_json::from_str::<IgnoredAny>(body).is_ok());
        let rules = event["faults"].as_array().map_or(&[][..], Vec::as_slice);
        Self {
            id: event["id"].as_u64().unwrap_or_default(),
            revision: event["revision"].as_u64().unwrap_or_default(),
            scope: text(&event["scope"]).unwrap_or_default(),
            provider,
            operation: text(&event["operation"]).unwrap_or_default(),
            outcome: text(&event["outcome"]),
            fate: text(&event["fate"]),
            effect: text(&event["effects"][0]["kind"]),
            key: text(&event["key"]),
            subject,
            recipient,
            is_readable,
            content,
            from_n8n: headers.lines().any(|line| line.eq_ignore_ascii_case("user-agent: n8n")),
            from_client: event["client"].is_string() && event["provider"] != "deliveries",
            rules: rules.iter().filter_map(|rule| text(&rule["rule"])).collect(),
            arrived: at("arrived"),
            ended: at("ended").or_else(|| at("committed")),
            line,
        }
    }

    pub(super) fn of(request: &Request) -> Self {
        let summary = &request.summary;
        let email = |name: &str| {
            summary
                .fields
                .get(name)
                .filter(|_| summary.changes.iter().all(|change| change.kind == "email"))
        };
        Self {
            id: request.id,
            revision: request.revision,
            scope: request.scope.clone(),
            provider: request.provider.clone(),
            operation: request.operation.clone(),
            outcome: request.outcome.map(|outcome| outcome.as_str().to_owned()),
            fate: request.fate.map(|fate| fate.as_str().to_owned()),
            effect: summary.changes.first().map(|change| change.kind.clone()),
            key: summary.key.clone(),
            subject: email("subject").cloned(),
            recipient: email("to").cloned(),
            is_readable: request.is_readable,
            line: without_scope(&request.line),
            content: request.texts().collect::<Vec<_>>().join("\n"),
            from_n8n: request.from_n8n,
            from_client: true,
            rules: request.rules.clone(),
            arrived: request.arrived,
            ended: request.ended,
        }
    }

    /// Makes a request of it. Without a summary, each accepted one has created something.
    pub(super) fn to_request(&self) -> Request {
        let path = self.line.split('?').next().unwrap_or_default();
        let change = Change {
            category: if self.takes_key() {
                Category::Money
            } else {
                Category::Message
            },
            kind: if self.subject.is_some() {
                "email".to_owned()
            } else {
                self.effect.clone().unwrap_or_else(|| self.operation.clone())
            },
            count: 1,
            target: self.recipient.clone().unwrap_or_else(|| path.to_owned()),
            title: self.subject.clone(),
            ..Change::default()
        };
        Request {
            id: self.id,
            scope: self.scope.clone(),
            provider: self.provider.clone(),
            operation: self.operation.clone(),
            line: self.line.clone(),
            outcome: Outcome::deserialize(Value::from(self.outcome.clone())).ok(),
            fate: Fate::deserialize(Value::from(self.fate.clone())).ok(),
            rules: self.rules.clone(),
            arrived: self.arrived,
            ended: self.ended,
            is_readable: self.is_readable,
            from_n8n: self.from_n8n,
            summary: Summary {
                service: self.provider.clone(),
                endpoint: path.to_owned(),
                fields: [("content".to_owned(), self.content.clone())].into(),
                key: self.key.clone(),
                modelled: true,
                changes: self.happened().then_some(change).into_iter().collect(),
                ..Summary::default()
            },
            ..Request::default()
        }
    }

    /// Makes a run of attempts.
    pub(super) fn run(attempts: &[Self], digits: &str) -> Run {
        Run {
            id: digits.to_owned(),
            requests: attempts.iter().map(|attempt| Arc::new(attempt.to_request())).collect(),
            ..Run::default()
        }
    }

    /// Returns whether the provider did something because of this call.
    #[must_use]
    pub fn happened(&self) -> bool {
        self.from_client && self.outcome.as_deref() == Some("accepted")
    }

    /// Returns whether its provider enforces a key, so that each of its writes is something of its own.
    #[must_use]
    pub fn takes_key(&self) -> bool {
        matches!(self.provider.as_str(), "stripe" | "orders")
    }

    /// Returns whether it has its outcome and its fate.
    #[must_use]
    pub fn closed(&self) -> bool {
        self.outcome.is_some() && self.fate.is_some()
    }

    /// Returns whether both are the same operation of one provider.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        (&self.provider, &self.operation) == (&other.provider, &other.operation)
    }

    /// Returns whether this run's digits are in it.
    #[must_use]
    pub fn mentions(&self, digits: &str) -> bool {
        self.content.contains(digits) || self.key.as_ref().is_some_and(|key| key.contains(digits))
    }
}

/// Removes the prefix `/~alice` from the path of a request line, as rules see it.
fn without_scope(line: &str) -> String {
    let parts = line
        .split_once(" /~")
        .and_then(|(method, rest)| Some((method, rest.split_once('/')?.1)));
    parts.map_or_else(|| line.to_owned(), |(method, path)| format!("{method} /{path}"))
}
