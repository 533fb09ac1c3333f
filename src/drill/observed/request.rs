//! The workflow's requests, as the server's events describe them.

use serde::Deserialize as _;
use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::attempt::SCHEDULE;
use crate::ledger::summary::{Summary, Transport};
use crate::ledger::{Fate, Outcome};

/// A request of the workflow. The server's journal may forget it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Request {
    /// The server's id. A later request has a higher one.
    pub(crate) id: u64,
    pub(crate) revision: u64,
    pub(crate) scope: String,
    pub(crate) provider: String,
    pub(crate) operation: String,
    pub(crate) line: String,
    pub(crate) outcome: Option<Outcome>,
    pub(crate) fate: Option<Fate>,
    /// The HTTP status or SMTP reply code of the provider's own response.
    pub(crate) status: Option<u16>,
    /// The ids of the rules that fired.
    pub(crate) rules: Vec<String>,
    pub(crate) arrived: Option<OffsetDateTime>,
    pub(crate) ended: Option<OffsetDateTime>,
    /// Whether its body passes through a relay, and so is known only after the commit.
    pub(crate) is_streamed: bool,
    /// Whether rules can look into its body: JSON or a form.
    pub(crate) is_readable: bool,
    pub(crate) from_n8n: bool,
    /// The parts of it that its mock does not understand.
    pub(crate) unmodelled: Vec<String>,
    pub(crate) summary: Summary,
}

impl Request {
    /// Reads an event of `GET /_events?summary=true`. Returns `None` for what is no call of a workflow: a webhook that ackdrop sends, its
    /// scheduled work, or a connection through a TCP relay.
    pub(crate) fn read(event: &Value) -> Option<Self> {
        let is_of_client = event["client"].is_string() && event["provider"] != "deliveries";
        Self::read_any(event).filter(|request| is_of_client && request.summary.transport != Transport::Tcp)
    }

    /// Reads an event if it is the scheduled work of a provider.
    pub(crate) fn read_later_work(event: &Value) -> Option<Self> {
        let is_scheduled = event["operation"] == SCHEDULE && !event["client"].is_string();
        is_scheduled.then(|| Self::read_any(event))?
    }

    fn read_any(event: &Value) -> Option<Self> {
        let summary = Summary::deserialize(&event["summary"]).ok()?;
        let text = |name: &str| event[name].as_str().unwrap_or_default().to_owned();
        let at = |name: &str| OffsetDateTime::parse(event[name].as_str()?, &Rfc3339).ok();
        let headers = event["request"]["headers"]
            .as_str()
            .unwrap_or_default()
            .to_ascii_lowercase();
        let body = event["request"]["body"].as_str().unwrap_or_default();
        let is_json = body.trim_start().starts_with(['{', '[']) && !summary.fields.contains_key("raw");
        let is_form = headers.contains("application/x-www-form-urlencoded");
        let rules = event["faults"].as_array().into_iter().flatten();
        Some(Self {
            id: event["id"].as_u64()?,
            revision: event["revision"].as_u64()?,
            scope: text("scope"),
            provider: text("provider"),
            operation: text("operation"),
            line: text("line"),
            outcome: Outcome::deserialize(&event["outcome"]).ok(),
            fate: Fate::deserialize(&event["fate"]).ok(),
            status: u16::deserialize(&event["answer"]["status"]).ok(),
            rules: rules
                .filter_map(|rule| Some(rule["rule"].as_str()?.to_owned()))
                .collect(),
            arrived: at("arrived"),
            ended: at("ended").or_else(|| at("committed")),
            is_streamed: event["relay"].is_object() && summary.transport == Transport::Http,
            is_readable: is_json != is_form,
            from_n8n: headers.lines().any(|line| line == "user-agent: n8n"),
            unmodelled: Vec::deserialize(&event["unmodelled"]).unwrap_or_default(),
            summary,
        })
    }

    /// Returns whether it has its outcome and its response has ended.
    pub(crate) fn is_closed(&self) -> bool {
        self.outcome.is_some() && self.fate.is_some()
    }

    /// Returns whether it created or changed something.
    pub(crate) fn wrote(&self) -> bool {
        !self.summary.changes.is_empty()
    }

    /// Returns whether it is an HTTP request that only looked something up, also if it found nothing.
    pub(crate) fn is_read(&self) -> bool {
        let has_found_nothing = self.status == Some(404) && self.summary.endpoint.starts_with("GET ");
        self.summary.transport == Transport::Http
            && !self.wrote()
            && (self.outcome == Some(Outcome::Read) || has_found_nothing)
    }

    /// Returns whether it wrote or tried to. A worker that only polls does neither.
    pub(crate) fn is_work(&self) -> bool {
        self.wrote()
            || matches!(
                self.outcome,
                Some(Outcome::Replayed | Outcome::Refused | Outcome::Failed)
            )
    }

    /// Returns whether both are the same operation of one provider. A transaction's operation is only that of its first message.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.provider == other.provider
            && (self.operation == other.operation || self.summary.transport == Transport::Sql)
    }

    /// Iterates over all that it says.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        let own = self.summary.changes.iter().filter_map(|change| change.fields.as_ref());
        let fields = own.chain([&self.summary.fields]).flatten();
        let fields = fields.flat_map(|(name, value)| [name, value]);
        fields.chain([&self.line]).chain(&self.summary.key).map(String::as_str)
    }

    /// Returns whether a text, such as the number of a run, is in it.
    pub(crate) fn mentions(&self, part: &str) -> bool {
        self.texts().any(|text| text.contains(part))
    }
}
