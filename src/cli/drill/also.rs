//! The value of `--also`: a request or a command. A table of the config file arrives as JSON, and can have a body and headers of its own.

use http::Method;
use serde::Deserialize;
use serde_json::Value;

use super::arguments::request_line;
use crate::drill::spec::parse_headers;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum FurtherTrigger {
    Command(String),
    /// Without a body or headers of its own, it has those of the event.
    Request {
        method: Method,
        url: String,
        body: Option<String>,
        headers: Option<Vec<(String, String)>>,
    },
}

/// Its keys are those of the config file itself.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    target: Option<String>,
    request: Option<String>,
    data: Option<Value>,
    header: Option<Vec<String>>,
    command: Option<String>,
}

impl FurtherTrigger {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let request = |(method, url): (Method, &str)| Self::Request {
            method,
            url: url.to_owned(),
            body: None,
            headers: None,
        };
        let text = text.trim();
        match request_line(text) {
            _ if text.is_empty() => Err("is empty; give 'POST URL' or a command".to_owned()),
            _ if text.starts_with("{\"") || text == "{}" => Self::of_table(text),
            _ if text.starts_with("http://") || text.starts_with("https://") => Ok(request((Method::POST, text))),
            // A command may have a URL as its first argument, too.
            Some(line) if line.0.as_str().bytes().all(|letter| letter.is_ascii_uppercase()) => Ok(request(line)),
            _ => Ok(Self::Command(text.to_owned())),
        }
    }

    fn of_table(json: &str) -> Result<Self, String> {
        let value: Value = serde_json::from_str(json).map_err(|error| format!("is no JSON object: {error}"))?;
        let table = Table::deserialize(value).map_err(|error| format!("is wrong: {error}"))?;
        match table {
            Table {
                command: Some(command), ..
            } if command.trim().is_empty() => Err("has an empty `command`; give one, or a `target`".to_owned()),
            Table {
                target: None,
                request: None,
                data: None,
                header: None,
                command: Some(command),
            } => Ok(Self::Command(command)),
            Table {
                target: Some(target),
                request,
                data,
                header,
                command: None,
            } => {
                let (method, url) = request_line(&target).unwrap_or((Method::POST, &target));
                let given = request.map(|name| name.parse().map_err(|_| format!("has `{name}`, which is no method")));
                Ok(Self::Request {
                    method: given.transpose()?.unwrap_or(method),
                    url: url.to_owned(),
                    body: data.map(|data| data.as_str().map_or_else(|| data.to_string(), str::to_owned)),
                    headers: header.as_deref().map(parse_headers).transpose()?,
                })
            }
            _ => Err(
                "needs either a `command` alone, or a `target` with any of `request`, `data` and `header`".to_owned(),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{FurtherTrigger, Method};

    #[test]
    fn a_further_trigger_is_a_request_a_command_or_a_table() {
        let parse = FurtherTrigger::parse;
        let request = |method, body: Option<&str>, headers| {
            Ok(FurtherTrigger::Request {
                method,
                url: "http://a/b".to_owned(),
                body: body.map(str::to_owned),
                headers,
            })
        };
        assert_eq!(parse("GET http://a/b"), request(Method::GET, None, None));
        assert_eq!(parse("http://a/b"), request(Method::POST, None, None));
        for command in ["curl http://a/b", "{ a; b; }"] {
            assert_eq!(parse(command), Ok(FurtherTrigger::Command(command.to_owned())));
        }
        let table = r#"{"target": "http://a/b", "request": "PUT", "data": {"id": "{run}"}, "header": ["A: b"]}"#;
        assert_eq!(
            parse(table),
            request(
                Method::PUT,
                Some(r#"{"id":"{run}"}"#),
                Some(vec![("A".to_owned(), "b".to_owned())])
            )
        );
        assert!(parse(r#"{"url": "http://a/b"}"#).unwrap_err().contains("`target`"));
        assert!(parse(r#"{"command": "a", "data": "b"}"#).unwrap_err().contains("alone"));
        assert!(parse(r#"{"command": " "}"#).unwrap_err().contains("empty"));
    }
}
