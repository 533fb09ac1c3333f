//! What starts the workflow once: a request, a command, or an n8n of the drill's own.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::header::CONTENT_TYPE;
use serde_json::Value;

use super::process::{self, ProcessTree};
use super::repeat::{command_without_secrets, header_argument, quoted_without_secrets};
use super::trigger_end::{EndKind, TriggerEnd};
use crate::deliver::{DeliveryTarget, HttpSender, OutgoingRequest, SendErrorKind, SigningSecret};
use crate::firewall::Firewall;
use crate::n8n::{Start, Workflow};

/// What starts the workflow. Each `{run}` in it becomes the digits of the run.
#[derive(Clone, Debug)]
pub enum Trigger {
    /// A request to the workflow.
    Request {
        /// The method.
        method: http::Method,
        /// The URL.
        url: String,
        /// The headers, by name.
        headers: Vec<(String, String)>,
        /// The body.
        body: String,
        /// The client that sends it.
        sender: Box<HttpSender>,
    },
    /// A command that does the job and ends.
    Command {
        /// The program and its arguments.
        words: Vec<String>,
        /// The variables that lead it to the suite.
        env: BTreeMap<String, String>,
    },
    /// A workflow file in a throwaway n8n.
    Workflow {
        /// The workflow.
        workflow: Arc<Workflow>,
        /// The event, as JSON.
        event: String,
        /// The arguments of `ackdrop drill` that name both.
        arguments: String,
    },
}

impl Trigger {
    /// Returns whether `{run}` is somewhere in it.
    #[must_use]
    pub fn names_run(&self) -> bool {
        self.texts().any(|text| text.contains("{run}"))
    }

    /// Returns the name of a live key in it, if there is one.
    #[must_use]
    pub fn live_key(&self) -> Option<String> {
        let is_live = |text: &str| text.contains("sk_live_") || text.contains("rk_live_");
        let Self::Command { env, .. } = self else {
            return self.texts().any(is_live).then(|| "the request".to_owned());
        };
        let inherited = std::env::vars_os().map(|(name, value)| {
            (
                name.to_string_lossy().into_owned(),
                value.to_string_lossy().into_owned(),
            )
        });
        let mut all = inherited.filter(|(name, _)| !env.contains_key(name));
        let named = all
            .find(|(_, value)| is_live(value))
            .map(|(name, _)| format!("the variable {name}"));
        named.or_else(|| self.texts().any(is_live).then(|| "the command".to_owned()))
    }

    /// Returns what a person calls one event: `order` if `{run}` is the value of `order` or `order_id`.
    #[must_use]
    pub fn event_name(&self) -> String {
        let places = self
            .texts()
            .flat_map(|text| text.match_indices("{run}").map(|(at, _)| &text[..at]));
        let mut named = places.filter_map(|before| {
            let mut words = before
                .split(|c: char| !c.is_ascii_alphabetic())
                .filter(|word| !word.is_empty());
            let name = words.rfind(|word| {
                !matches!(
                    word.to_ascii_lowercase().as_str(),
                    "id" | "number" | "no" | "key" | "ref"
                )
            })?;
            Some(name.to_ascii_lowercase())
        });
        const KNOWN: [&str; 14] = [
            "order",
            "invoice",
            "booking",
            "customer",
            "payment",
            "ticket",
            "job",
            "message",
            "lead",
            "user",
            "subscription",
            "signup",
            "event",
            "request",
        ];
        named
            .find(|name| KNOWN.contains(&name.as_str()))
            .unwrap_or_else(|| "event".to_owned())
    }

    /// Returns whether whoever sends the event learns of an error, and sends it again.
    #[must_use]
    pub fn reports_errors(&self) -> bool {
        match self {
            Self::Workflow { workflow, .. } => workflow.reports_errors(),
            _ => true,
        }
    }

    /// Returns whether the same event can come twice at one moment.
    #[must_use]
    pub fn can_come_twice(&self) -> bool {
        match self {
            Self::Workflow { workflow, .. } => workflow.can_come_twice(),
            _ => true,
        }
    }

    /// Returns the field of a JSON body that probably names the order.
    #[must_use]
    pub fn likely_field(&self) -> Option<String> {
        let Self::Request { body, .. } = self else { return None };
        let Ok(Value::Object(fields)) = serde_json::from_str(body) else {
            return None;
        };
        let likely = |name: &&String| {
            ["order", "id", "key", "number", "reference"]
                .iter()
                .any(|word| name.to_ascii_lowercase().contains(word))
        };
        fields.keys().find(likely).cloned()
    }

    /// Returns the arguments of `ackdrop drill` that name this trigger. A secret becomes a variable.
    #[must_use]
    pub fn arguments(&self) -> String {
        match self {
            Self::Request {
                method,
                url,
                headers,
                body,
                ..
            } => {
                let mut words = vec![quoted_without_secrets(url)];
                if *method != http::Method::POST {
                    words.push(format!("-X {method}"));
                }
                words.extend(headers.iter().map(|(name, value)| header_argument(name, value)));
                if !body.is_empty() {
                    words.push(format!("-d {}", quoted_without_secrets(body)));
                }
                words.join(" ")
            }
            Self::Workflow { arguments, .. } => arguments.clone(),
            Self::Command { words, .. } => format!("-- {}", command_without_secrets(words)),
        }
    }

    fn texts(&self) -> Box<dyn Iterator<Item = &str> + '_> {
        match self {
            Self::Request { url, headers, body, .. } => {
                let headers = headers.iter().map(|(_, value)| value.as_str());
                Box::new([body.as_str()].into_iter().chain(headers).chain([url.as_str()]))
            }
            Self::Command { words, .. } => Box::new(words.iter().map(String::as_str)),
            Self::Workflow { event, .. } => Box::new([event.as_str()].into_iter()),
        }
    }

    /// Starts the workflow once and waits for its end. Dropping the future ends a command.
    pub async fn fire(&self, run: &str) -> TriggerEnd {
        let (end, _tree) = self.start(run, None, None);
        end.await
    }

    /// Starts the workflow once. Returns its end, and the processes of a command.
    pub(super) fn start<'t>(
        &'t self,
        run: &str,
        sign: Option<&'t SigningSecret>,
        firewall: Option<&Arc<Firewall>>,
    ) -> (BoxFuture<'t, TriggerEnd>, Option<ProcessTree>) {
        let run = run.to_owned();
        let Self::Command { words, env } = self else {
            return (async move { self.send(&run, sign).await }.boxed(), None);
        };
        let words: Vec<String> = words.iter().map(|word| word.replace("{run}", &run)).collect();
        match process::spawn(&words, env, firewall) {
            Ok((leader, tree)) => {
                // The number alone would not do: another server hands out the same ones.
                let server = env.get("ACKDROP_URL").and_then(|url| url.split('/').nth(2));
                let hints = server.map(|server| vec![server.to_owned(), run]);
                (leader.wait().boxed(), Some(tree.with_hints(hints.unwrap_or_default())))
            }
            Err(end) => (std::future::ready(end).boxed(), None),
        }
    }

    /// Sends the event to a URL or to n8n.
    async fn send(&self, run: &str, sign: Option<&SigningSecret>) -> TriggerEnd {
        match self {
            Self::Request {
                method,
                url,
                headers,
                body,
                sender,
            } => {
                let fill = |text: &str| text.replace("{run}", run);
                let mut request = OutgoingRequest {
                    method: method.clone(),
                    ..OutgoingRequest::post(fill(body))
                };
                for (name, value) in headers {
                    if let Err(error) = request.header(name, &fill(value)) {
                        return TriggerEnd::new(EndKind::NotStarted, error.to_string());
                    }
                }
                if let Some(secret) = sign {
                    // A redelivered event keeps its id, and gets a new timestamp.
                    let id = request
                        .header_str("webhook-id")
                        .map_or_else(|| format!("msg_{run}"), str::to_owned);
                    let now = time::OffsetDateTime::now_utc().unix_timestamp();
                    for (name, value) in secret.headers(&id, now, &request.body) {
                        request.headers.remove(name);
                        // This cannot fail: the id was a valid header before, and the rest is digits and letters.
                        drop(request.header(name, &value));
                    }
                }
                let is_json = body.trim_start().starts_with(['{', '[']);
                let kind = if is_json {
                    "application/json"
                } else {
                    "application/x-www-form-urlencoded"
                };
                if !body.is_empty() {
                    request.default_header(CONTENT_TYPE, kind);
                }
                match DeliveryTarget::parse(&fill(url)) {
                    Ok(target) => send(sender, &target, &request).await,
                    Err(error) => TriggerEnd::new(EndKind::NotStarted, format!("the URL {error}")),
                }
            }
            Self::Command { .. } => unreachable!("`start` runs commands itself"),
            Self::Workflow { workflow, .. } => {
                let end = workflow.run(run).await;
                let kind = if end.is_success {
                    EndKind::Success
                } else {
                    EndKind::Error
                };
                TriggerEnd::new(kind, end.text)
            }
        }
    }
}

/// Starts an execution in the run that a workflow has begun. A failure of n8n itself is none of the workflow's.
pub(super) async fn start_execution(workflow: &Workflow, start: Start) -> TriggerEnd {
    match workflow.start(start).await {
        Ok((end, status)) => {
            let kind = if end.is_success {
                EndKind::Success
            } else {
                EndKind::Error
            };
            TriggerEnd {
                status,
                ..TriggerEnd::new(kind, end.text)
            }
        }
        Err(error) => TriggerEnd::new(EndKind::NotStarted, error.to_string()),
    }
}

async fn send(sender: &HttpSender, target: &DeliveryTarget, request: &OutgoingRequest) -> TriggerEnd {
    match sender.request(target, request).await {
        Ok((status, body)) => {
            let text = String::from_utf8_lossy(&body);
            let text = format!(
                "{} {}",
                status.as_u16(),
                text.chars().take(200).collect::<String>().trim()
            );
            let kind = match status.as_u16() {
                500.. => EndKind::Error,
                400.. => EndKind::NotStarted,
                _ => EndKind::Success,
            };
            TriggerEnd {
                status: Some(status.as_u16()),
                ..TriggerEnd::new(kind, text.trim())
            }
        }
        Err(error) => {
            let not_started = matches!(
                error.what,
                SendErrorKind::Forbidden
                    | SendErrorKind::Unresolved
                    | SendErrorKind::Refused
                    | SendErrorKind::Unreachable
                    | SendErrorKind::Tls
            );
            let kind = if not_started {
                EndKind::NotStarted
            } else {
                EndKind::Error
            };
            let text = match error.what {
                SendErrorKind::Refused | SendErrorKind::Unreachable | SendErrorKind::Unresolved => {
                    format!("nothing responds at its URL ({})", error.reason)
                }
                _ => error.to_string(),
            };
            TriggerEnd::new(kind, text)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{EndKind, Trigger};

    fn command(words: &[&str]) -> Trigger {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        Trigger::Command {
            words,
            env: BTreeMap::new(),
        }
    }

    #[tokio::test]
    async fn a_command_ends_with_its_exit_code_and_gets_the_digits() {
        let end = command(&["sh", "-c", "echo run {run} >&2; exit 3"]).fire("308").await;
        assert_eq!((end.kind, end.text.as_str()), (EndKind::Error, "exit code 3: run 308"));
        assert_eq!(command(&["true"]).fire("1").await.kind, EndKind::Success);
        assert_eq!(command(&["/nowhere/worker"]).fire("1").await.kind, EndKind::NotStarted);
    }

    #[test]
    fn an_event_is_called_what_its_field_is_called() {
        for (word, name) in [
            (r#"{"order": "{run}", "email": "b@example.com"}"#, "order"),
            (r#"{"invoice_id": "{run}"}"#, "invoice"),
            ("--booking={run}", "booking"),
            ("{run}", "event"),
            ("xyz", "event"),
        ] {
            assert_eq!(command(&["worker", word]).event_name(), name, "{word}");
        }
    }

    #[test]
    fn a_live_key_is_found_before_anything_runs() {
        assert_eq!(
            command(&["charge", "sk_live_51abc"]).live_key().as_deref(),
            Some("the command")
        );
        assert_eq!(command(&["charge", "sk_test_51abc"]).live_key(), None);
    }
}
