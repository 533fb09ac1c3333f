//! What starts the workflow, its further triggers and the sweeper, made from the arguments.

use std::sync::Arc;

use http::Method;
use serde::Deserialize as _;
use serde_json::{Map, Value};

use super::also::FurtherTrigger;
use super::arguments::{Drill, Drilled};
use super::server::{ProcessSetup, UsedServer};
use super::worker;
use crate::cli::stripe::TRIGGER_PATH;
use crate::cli::{CommandError, Console, json_body};
use crate::deliver::{AllowedHosts, DeliveryTarget, HttpSender, SigningSecret};
use crate::drill::target::{
    CheckoutTarget, CommandTarget, EventRequest, Target, TriggeredEvent, UrlTarget, without_placeholders,
};
use crate::ledger::secrets;
use crate::mocks::stripe::trigger::Trigger;

/// What the drill's event is made from.
pub(super) struct Event {
    body: String,
    triggered: Option<Arc<TriggeredEvent>>,
    sign: Option<SigningSecret>,
}

impl Drill {
    pub(super) fn event(
        &self,
        drilled: Drilled<'_>,
        server: &UsedServer,
        sign: Option<SigningSecret>,
        console: &mut Console<'_>,
    ) -> Result<Event, CommandError> {
        let data = self.spec.data.as_deref();
        let body = match drilled {
            Drilled::Demo => r#"{"order": "{run}", "email": "b@example.com"}"#.to_owned(),
            // A workflow file reads its event itself, and standard input can be read only once.
            Drilled::File(_) if self.spec.also.is_empty() || data == Some("@-") => String::new(),
            Drilled::Command => String::new(),
            Drilled::Url(_) | Drilled::File(_) => body(data, console)?,
        };
        let triggered = self.triggered_event(server, &body)?.map(Arc::new);
        Ok(Event { body, triggered, sign })
    }

    pub(super) async fn drill_target(
        &self,
        drilled: Drilled<'_>,
        server: &UsedServer,
        setup: &ProcessSetup,
        Event { body, triggered, sign }: Event,
    ) -> Result<Arc<dyn Target>, CommandError> {
        let url = match (drilled, &server.own) {
            (Drilled::File(_), _) => unreachable!("each trigger of a file is a target of its own"),
            (Drilled::Url(url), _) => url.to_owned(),
            (Drilled::Demo, Some(suite)) => worker::start(suite.addresses()).await?,
            (Drilled::Demo, None) => unreachable!("the demo has a server of its own"),
            (Drilled::Command, _) => return Ok(command_target(self.spec.command.clone(), setup)),
        };
        let address = address(&url)?;
        let target = self.url_target(EventRequest {
            method: self.spec.request.clone(),
            url,
            headers: self.spec.headers().map_err(CommandError::Usage)?,
            body,
            sign,
        })?;
        Ok(match triggered {
            Some(event) => Arc::new(target.with_triggered_event(event)),
            None if self.spec.stripe_checkout => {
                Arc::new(CheckoutTarget::new(target, address, server.client.clone(), &self.spec))
            }
            None => Arc::new(target),
        })
    }

    /// Returns the triggers of `--also`.
    pub(super) fn further_triggers(
        &self,
        event: &Event,
        setup: &ProcessSetup,
        console: &mut Console<'_>,
    ) -> Result<Vec<Arc<dyn Target>>, CommandError> {
        let mut triggers = Vec::new();
        for text in &self.spec.also {
            let (method, url, own_body, headers) =
                match FurtherTrigger::parse(text).map_err(|why| CommandError::Usage(format!("--also {why}")))? {
                    FurtherTrigger::Request {
                        method,
                        url,
                        body,
                        headers,
                    } => (method, url, body, headers),
                    FurtherTrigger::Command(command) => {
                        triggers.push(shell_target(&command, setup));
                        continue;
                    }
                };
            let shares_event = own_body.is_none() && method != Method::GET;
            let mut target = self.url_target(EventRequest {
                body: if shares_event {
                    event.body.clone()
                } else {
                    body(own_body.as_deref(), console)?
                },
                headers: headers
                    .map_or_else(|| self.spec.headers(), Ok)
                    .map_err(CommandError::Usage)?,
                sign: event.sign.clone().filter(|_| method != Method::GET),
                method,
                url,
            })?;
            if let Some(triggered) = event.triggered.clone().filter(|_| shares_event) {
                target = target.with_triggered_event(triggered);
            }
            triggers.push(Arc::new(target.with_cookies()));
        }
        Ok(triggers)
    }

    /// Returns what makes the event of `--stripe-event`. `data` has the further fields of its trigger.
    fn triggered_event(&self, server: &UsedServer, data: &str) -> Result<Option<TriggeredEvent>, CommandError> {
        let Some(event) = &self.spec.stripe_event else {
            return Ok(None);
        };
        let wrong = |error: serde_json::Error| {
            let example = r#"{"amount": 2500, "metadata": {"order": "{run}"}}"#;
            CommandError::Usage(format!(
                "with --stripe-event, -d takes fields such as {example}: {error}"
            ))
        };
        let mut fields: Map<_, _> = serde_json::from_str(if data.is_empty() { "{}" } else { data }).map_err(wrong)?;
        fields.insert("event".to_owned(), event.as_str().into());
        let fields = Value::Object(fields);
        Trigger::deserialize(&fields).map_err(wrong)?;
        check_is_sent_once(&fields).map_err(CommandError::Usage)?;
        let flag = format!("--stripe-event {event}");
        Ok(Some(TriggeredEvent::new(
            server.client.clone(),
            TRIGGER_PATH,
            &fields,
            flag,
        )))
    }

    /// Returns the sweeper, unless it is a workflow file.
    pub(super) fn sweeper(
        &self,
        drilled: Drilled<'_>,
        setup: &ProcessSetup,
        console: &mut Console<'_>,
    ) -> Result<Option<Arc<dyn Target>>, CommandError> {
        let Some(sweep) = self
            .spec
            .sweep
            .as_deref()
            .filter(|_| self.sweep_file(drilled).is_none())
        else {
            return Ok(None);
        };
        let Some((method, url)) = self.sweep_request() else {
            return Ok(Some(shell_target(sweep, setup)));
        };
        let body = body(self.spec.sweep_data.as_deref(), console)?;
        let request = EventRequest {
            method,
            url: url.to_owned(),
            headers: Vec::new(),
            body,
            sign: None,
        };
        Ok(Some(Arc::new(self.url_target(request)?)))
    }

    pub(super) fn signing_secret(&self, drilled: Drilled<'_>) -> Result<Option<SigningSecret>, CommandError> {
        match (self.spec.signing_secret().map_err(CommandError::Usage)?, drilled) {
            (Some(_), Drilled::File(_)) => Err(CommandError::Usage(
                "--sign is for a URL; a workflow file gets its event unsigned".to_owned(),
            )),
            (secret, _) => Ok(secret.filter(|_| matches!(drilled, Drilled::Url(_)))),
        }
    }

    fn url_target(&self, request: EventRequest) -> Result<UrlTarget, CommandError> {
        let parsed = address(&request.url)?;
        // The user has named this host, wherever it is.
        let sender = HttpSender::new(AllowedHosts::new(&[parsed.host().to_owned()]), []);
        let sender = sender.map_err(|error| CommandError::Usage(error.to_string()))?;
        Ok(UrlTarget::new(request, sender.timeout(self.spec.timeout)))
    }
}

fn address(url: &str) -> Result<DeliveryTarget, CommandError> {
    let parsed = DeliveryTarget::parse(&without_placeholders(url));
    parsed.map_err(|error| CommandError::Usage(format!("`{}` {error}", secrets::clean(url))))
}

fn shell_target(command: &str, setup: &ProcessSetup) -> Arc<dyn Target> {
    command_target(["sh", "-c", command].map(str::to_owned).to_vec(), setup)
}

fn command_target(words: Vec<String>, setup: &ProcessSetup) -> Arc<dyn Target> {
    Arc::new(CommandTarget::new(
        words,
        setup.variables.clone(),
        setup.firewall.clone(),
    ))
}

/// Returns the body that an argument gives or names.
pub(super) fn body(argument: Option<&str>, console: &mut Console<'_>) -> Result<String, CommandError> {
    let data = argument.unwrap_or_default();
    let Some(name) = data.strip_prefix('@') else {
        return Ok(data.to_owned());
    };
    let event = console.read(name)?;
    json_body::warn_if_invalid_event(name, &event, console);
    Ok(event)
}

/// Rejects the fields that ask the mock for copies or for another order. The drill sends the event itself, so they would have no effect.
fn check_is_sent_once(fields: &Value) -> Result<(), String> {
    let asked = [
        ("copies", !fields["copies"].is_null() && fields["copies"] != 1),
        ("shuffle", fields["shuffle"] == true),
    ];
    match asked.iter().find(|(_, is_asked)| *is_asked) {
        None => Ok(()),
        Some((name, _)) => Err(format!(
            "a drill repeats its event itself, so -d cannot have `{name}`; remove it, or use `ackdrop stripe trigger --{name}`"
        )),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::check_is_sent_once;

    #[test]
    fn copies_and_another_order_are_rejected() {
        let error = |fields| check_is_sent_once(&fields).unwrap_err();
        assert!(error(json!({"copies": 5})).contains("-d cannot have `copies`"));
        assert!(error(json!({"shuffle": true})).contains("-d cannot have `shuffle`"));
        assert!(check_is_sent_once(&json!({"amount": 5, "copies": 1, "shuffle": false})).is_ok());
    }
}
