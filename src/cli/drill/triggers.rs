//! What starts the workflow and the sweeper, made from the arguments.

use http::Method;

use super::arguments::{Drill, Target};
use super::server::{ProcessSetup, UsedServer};
use super::worker;
use crate::cli::{CommandError, Console, json_body};
use crate::deliver::{AllowedHosts, DeliveryTarget, HttpSender};
use crate::drill::Trigger;
use crate::ledger::secrets;

impl Drill {
    pub(super) async fn trigger(
        &self,
        target: Target<'_>,
        server: &UsedServer,
        setup: &ProcessSetup,
        console: &mut Console<'_>,
    ) -> Result<Trigger, CommandError> {
        let (url, body) = match (target, &server.own) {
            (Target::File(_), _) => unreachable!("each workflow of a file has a trigger of its own"),
            (Target::Url(url), _) => (url.to_owned(), body(self.data.as_deref(), console)?),
            (Target::Demo, Some(suite)) => {
                let url = worker::start(suite.addresses()).await?;
                (url, r#"{"order": "{run}", "email": "b@example.com"}"#.to_owned())
            }
            (Target::Demo, None) => unreachable!("the demo has a server of its own"),
            (Target::Command, _) => {
                return Ok(Trigger::Command {
                    words: self.command.clone(),
                    env: setup.variables.clone(),
                });
            }
        };
        self.request(self.request.clone(), url, self.headers()?, body)
    }

    pub(super) fn sweeper(
        &self,
        setup: &ProcessSetup,
        console: &mut Console<'_>,
    ) -> Result<Option<Trigger>, CommandError> {
        if let Some((method, url)) = self.sweep_request() {
            let body = body(self.sweep_data.as_deref(), console)?;
            return self.request(method, url.to_owned(), Vec::new(), body).map(Some);
        }
        Ok(self.sweep.as_deref().map(|sweep| Trigger::Command {
            words: ["sh", "-c", sweep].map(str::to_owned).to_vec(),
            env: setup.variables.clone(),
        }))
    }

    pub(super) fn headers(&self) -> Result<Vec<(String, String)>, CommandError> {
        let pair = |header: &String| match header.split_once(':') {
            Some((name, value)) => Ok((name.trim().to_owned(), value.trim().to_owned())),
            None => Err(CommandError::Usage(format!(
                "`{header}` is no header; write 'Name: value'"
            ))),
        };
        self.header.iter().map(pair).collect()
    }

    fn request(
        &self,
        method: Method,
        url: String,
        headers: Vec<(String, String)>,
        body: String,
    ) -> Result<Trigger, CommandError> {
        let target = DeliveryTarget::parse(&url.replace("{run}", "1"));
        let target = target.map_err(|error| CommandError::Usage(format!("`{}` {error}", secrets::clean(&url))))?;
        // The user has named this host, wherever it is.
        let sender = HttpSender::new(AllowedHosts::new(&[target.host().to_owned()]), []);
        let sender = sender.map_err(|error| CommandError::Usage(error.to_string()))?;
        Ok(Trigger::Request {
            method,
            url,
            headers,
            body,
            sender: Box::new(sender.timeout(self.timeout)),
        })
    }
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
