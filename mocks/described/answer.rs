//! The answers of a described provider.

use std::collections::BTreeMap;

use minijinja::Value;
use serde::Deserialize;
use serde_json::json;

use super::expression::Expression;
use super::template::Template;
use super::word::{Header, Status};
use crate::ledger::Reply;

/// The media type of a body that names none.
const JSON: &str = "application/json";

/// A status, headers and a body. By default `{}` with status 200.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Answer {
    status: Status,
    headers: BTreeMap<Header, Template>,
    body: Template,
}

/// A response that replaces the usual one under a condition.
#[derive(Debug, Deserialize)]
#[serde(from = "ConditionalFields")]
pub(super) struct ConditionalAnswer {
    pub(super) when: Expression,
    pub(super) answer: Answer,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ConditionalFields {
    when: Expression,
    status: Option<Status>,
    #[serde(default)]
    headers: BTreeMap<Header, Template>,
    body: Option<Template>,
}

impl From<ConditionalFields> for ConditionalAnswer {
    fn from(fields: ConditionalFields) -> Self {
        let usual = Answer::default();
        let answer = Answer {
            status: fields.status.unwrap_or(usual.status),
            headers: fields.headers,
            body: fields.body.unwrap_or(usual.body),
        };
        Self {
            when: fields.when,
            answer,
        }
    }
}

impl Default for Answer {
    fn default() -> Self {
        Self::new(200, "{}")
    }
}

impl Answer {
    fn new(status: u16, body: &str) -> Self {
        Self {
            status: Status(status),
            headers: BTreeMap::new(),
            body: Template::try_from(body.to_owned()).expect("a template of ours is valid"),
        }
    }

    /// Returns the usual answer to a request that a fault refuses.
    pub(super) fn refusal() -> Self {
        Self::new(400, r#"{"error": {"code": {{ code }}, "message": {{ message }}}}"#)
    }

    /// Returns the usual answer while another request with the same key is in progress.
    pub(super) fn in_progress() -> Self {
        Self::new(
            409,
            r#"{"error": {"message": "Another request with this key is in progress."}}"#,
        )
    }

    /// Returns the usual answer to another request with the same key.
    pub(super) fn mismatch() -> Self {
        Self::new(
            409,
            r#"{"error": {"message": "This key was used for another request."}}"#,
        )
    }

    /// Returns the usual answer if a thing that can exist once exists already.
    pub(super) fn taken() -> Self {
        Self::new(409, r#"{"error": {"message": "This exists already.", "id": {{ id }}}}"#)
    }

    /// Returns the usual answer to a look-up of something that nobody made.
    pub(super) fn not_found() -> Self {
        Self::new(404, r#"{"error": {"message": "There is no such thing."}}"#)
    }

    /// Returns the status.
    pub(super) fn status(&self) -> u16 {
        self.status.0
    }

    /// Fills in the values of a refusal, and gives it this status if there is one.
    pub(super) fn refuse(&self, status: Option<u16>, values: &Value) -> Reply {
        let status = status.unwrap_or(self.status());
        let mut reply = self.reply(&minijinja::context! { status, ..values.clone() });
        reply.status = status;
        reply
    }

    /// Fills in the values, or explains in a 500 why that is impossible.
    pub(super) fn reply(&self, values: &Value) -> Reply {
        self.try_reply(values).unwrap_or_else(|why| failure(&why))
    }

    /// Fills in the values. The headers are kept with the answer under a key.
    ///
    /// # Errors
    ///
    /// Fails if a template cannot be used for this request.
    pub(super) fn try_reply(&self, values: &Value) -> Result<Reply, String> {
        let header = |(name, value): (&Header, &Template)| {
            let value = value.text(values)?;
            Ok((name.0.clone(), value.chars().filter(|c| !c.is_control()).collect()))
        };
        let headers: Vec<(String, String)> = self.headers.iter().map(header).collect::<Result<_, String>>()?;
        let content_type = headers.iter().find(|(name, _)| name == "content-type");
        let content_type = content_type.map_or(JSON, |(_, value)| value);
        let body = self.body.body(content_type, values)?;
        let mut reply = Reply::new(self.status.0, "");
        if !body.is_empty() {
            reply = Reply::new(self.status.0, body).header("content-type", content_type);
        }
        reply.extra = headers;
        Ok(reply)
    }
}

/// Returns the answer to a request for which a template cannot be used.
pub(super) fn failure(why: &str) -> Reply {
    let message = format!("ackdrop cannot build the response from the provider file: {why}");
    Reply::new(500, json!({"error": {"message": message}}).to_string()).header("content-type", JSON)
}
