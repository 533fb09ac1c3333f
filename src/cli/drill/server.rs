//! The server that a drill uses, and how its processes are tied to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::Value;

use super::arguments::{Drill, Drilled};
use crate::Suite;
use crate::cli::env::{self, Environment};
use crate::cli::{CommandError, Console};
use crate::client::SuiteClient;
use crate::config::{Config, SeedFile};
use crate::firewall::{BlockedPorts, Firewall};
use crate::ledger::secrets;

/// The server that a drill uses.
pub(super) struct UsedServer {
    pub(super) client: SuiteClient,
    /// The server, if the drill started it.
    pub(super) own: Option<Suite>,
    /// The objects of `--seed`.
    pub(super) seeded: Value,
}

/// What every process of a drill is started with. Empty if it starts none.
#[derive(Default)]
pub(super) struct ProcessSetup {
    pub(super) variables: BTreeMap<String, String>,
    pub(super) firewall: Option<Arc<Firewall>>,
}

impl UsedServer {
    /// Finds the server: the one that the user names, else the one on the usual port, else one of its own.
    pub(super) async fn find(
        drill: &Drill,
        drilled: Drilled<'_>,
        console: &mut Console<'_>,
    ) -> Result<Self, CommandError> {
        let client = drill.target.client(console.env)?;
        let is_named = drill.target.url.is_some() || console.env.contains_key("ACKDROP_URL");
        let is_there = async || {
            client
                .ask_within(Duration::from_secs(2), Method::GET, "/_ready", None)
                .await
                .is_ok()
        };
        let is_set_up = drill.spec.seed.is_some() || !drill.spec.provider.is_empty();
        let is_used = match drilled {
            Drilled::Demo => false,
            Drilled::File(_) => is_named,
            Drilled::Command if is_set_up => is_named,
            _ if drill.spec.app.is_some() => is_named,
            Drilled::Url(_) | Drilled::Command => is_named || is_there().await,
        };
        if is_used && is_set_up {
            let url = secrets::clean(&client.url);
            let text = format!(
                "--seed and --provider are for the drill's own server, but it uses the one at {url}. Start that one with them instead"
            );
            return Err(CommandError::Usage(text));
        }
        if is_used {
            return Ok(Self {
                client,
                own: None,
                seeded: Value::Null,
            });
        }
        // A workflow that runs already can only know the usual ports. All others learn the ports from variables.
        let builder = match drilled {
            Drilled::Url(_) if drill.spec.app.is_none() => Config::default().builder(),
            // The drill's n8n needs no pause before a TLS handshake, but a program of the user's may.
            Drilled::File(_) if !drill.starts_commands(drilled) => Suite::builder().tunnel_delay(Duration::ZERO),
            _ => Suite::builder(),
        };
        let mut builder = drill
            .spec
            .provider
            .iter()
            .fold(builder, |builder, file| builder.provider_file(file));
        let mut seeded = Value::Null;
        if let Some(name) = &drill.spec.seed {
            let (seed, warnings) = SeedFile::read(name).map_err(|why| CommandError::Usage(format!("--seed: {why}")))?;
            for warning in warnings {
                console.say(&format!("ackdrop: {warning}"));
            }
            seeded = seed.objects.clone();
            builder = builder.seed(name, seed.objects);
        }
        // Unknown hosts are mocked too, so that a workflow reaches its end.
        let suite = builder.stand_in(drilled != Drilled::Demo).start().await;
        let suite = suite.map_err(|error| CommandError::Usage(format!("cannot start a server: {error}")))?;
        let http = suite.addresses().http();
        let http = http.ok_or_else(|| CommandError::Usage("the server has no HTTP listener".to_owned()))?;
        let client = SuiteClient {
            url: format!("http://{http}"),
            token: None,
            ..client
        };
        Ok(Self {
            client,
            own: Some(suite),
            seeded,
        })
    }

    pub(super) async fn process_setup(
        &self,
        drill: &Drill,
        drilled: Drilled<'_>,
        console: &mut Console<'_>,
    ) -> Result<ProcessSetup, CommandError> {
        if !drill.starts_processes(drilled) {
            return Ok(ProcessSetup::default());
        }
        let Environment { variables, ports } = Environment::of(&self.client, console).await?;
        let firewall = Firewall::new(BlockedPorts {
            allowed: drill.spec.allow_port.clone(),
            own: ports,
        });
        let firewall =
            firewall.map_err(|error| CommandError::Usage(format!("cannot block direct connections: {error}")))?;
        Ok(ProcessSetup {
            variables,
            firewall: Some(Arc::new(firewall)),
        })
    }

    pub(super) async fn stop(self) {
        if let Some(suite) = self.own {
            env::forget(&self.client.url);
            suite.stop().await;
        }
    }
}
