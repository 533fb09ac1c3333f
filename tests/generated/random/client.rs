//! One client: takes random steps, and compares the result of each with its model.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use ackdrop::Suite;
use ackdrop::ledger::Entry;
use fastrand::Rng;
use serde_json::Value;
use tokio::sync::RwLock;
use tokio_util::sync::CancellationToken;

use crate::connection::Connection;
use crate::exchange::{Exchange, Plan};
use crate::history::History;
use crate::hold_watcher::HoldWatcher;
use crate::journal::Journal;
use crate::listener::{Listener, mail_relay};
use crate::model::{Model, Release};
use crate::observed::Leave;
use crate::request::Request;
use crate::rules::{LossKind, Rule};
use crate::support::Call;
use crate::upstream::Upstream;
use crate::{counts, mails, operations};

/// The state that all clients share.
pub(crate) struct Shared {
    pub(crate) suite: Arc<Suite>,
    /// The services behind the relays.
    pub(crate) upstream: Upstream,
    /// The number of resets of all scopes. A client takes the write lock for steps that affect all clients.
    pub(crate) resets: RwLock<u64>,
    /// The number of attempts that were compared.
    pub(crate) attempts: AtomicU64,
}

/// One client, with a scope of its own.
pub(crate) struct Client {
    shared: Arc<Shared>,
    /// The generator of each step's seed. So a step that other clients influence does not change the steps after it.
    steps: Rng,
    random: Rng,
    journal: Journal,
    model: Model,
    history: History,
    /// Connections that are kept alive.
    idle: Vec<(Listener, Connection)>,
    resets: u64,
}

impl Client {
    pub(crate) fn new(shared: &Arc<Shared>, number: u64, seed: u64) -> Self {
        let scope = format!("client{number}");
        Self {
            shared: Arc::clone(shared),
            steps: Rng::with_seed(seed.wrapping_mul(1_000_003).wrapping_add(number)),
            random: Rng::with_seed(0),
            journal: Journal::new(Arc::clone(&shared.suite), scope),
            model: Model::default(),
            history: History::default(),
            idle: Vec::new(),
            resets: 0,
        }
    }

    /// Takes the next step. An error includes the last related steps.
    pub(crate) async fn step(&mut self) -> Result<(), String> {
        let shared = Arc::clone(&self.shared);
        self.random = self.steps.fork();
        let kind = self.random.u8(..200);
        let result = if kind < 2 {
            let mut resets = shared.resets.write().await;
            self.follow_resets(*resets);
            *resets += u64::from(kind == 0);
            self.step_affecting_all(kind == 0).await
        } else {
            let resets = shared.resets.read().await;
            self.follow_resets(*resets);
            match kind {
                2 => self.reset().await,
                3..=8 => counts::compare(self).await,
                9..=12 => self.disarm().await,
                13..=32 => self.arm().await,
                33..=52 => self.race().await,
                53..=80 => self.mail().await,
                81..=110 => self.relay().await,
                _ => self.exchange().await,
            }
        };
        result.map_err(|why| format!("{}: {why}\n{}", self.journal.scope, self.history.info(&why)))
    }

    /// Makes an admin call that must succeed.
    pub(crate) async fn admin(&mut self, call: Call) -> Result<Value, String> {
        let mut connection = self.connect(Listener::Http).await?;
        connection.send(&call.bytes()).await;
        let answer = connection.answer().await;
        if !answer.whole || answer.status >= 300 {
            return Err(format!("{call:?}: {answer:?}"));
        }
        self.idle.push((Listener::Http, connection));
        serde_json::from_slice(&answer.body).map_err(|e| e.to_string())
    }

    /// Makes an admin call for the client's own scope.
    pub(crate) async fn of_scope(&mut self, method: &str, path: &str, body: Option<&Value>) -> Result<Value, String> {
        let call = Call::new(method, &format!("{path}?scope={}", self.journal.scope));
        self.admin(body.map_or(call.clone(), |body| call.json(body))).await
    }

    pub(crate) fn model(&self) -> &Model {
        &self.model
    }

    /// Resets the model if another client has reset all scopes.
    fn follow_resets(&mut self, resets: u64) {
        if self.resets != resets {
            self.resets = resets;
            self.reset_model("everything was reset");
        }
    }

    /// Takes a step that affects all clients: resets all scopes, or sends requests while a fault rule without a scope exists.
    async fn step_affecting_all(&mut self, resets: bool) -> Result<(), String> {
        if resets {
            return self.admin(Call::post("/_reset")).await.map(drop);
        }
        let mut rule = self.any_rule();
        rule.id = self.admin(Call::post("/_faults").json(&rule.spec)).await?["id"]
            .to_string()
            .replace('"', "");
        let remove = Call::new("DELETE", &format!("/_faults/{}", rule.id));
        self.history.note(format!("rule {} of no scope {}", rule.id, rule.spec));
        self.model.rules.push(rule.clone());
        self.exchange().await?;
        self.model.rules.retain(|other| other.id != rule.id);
        self.admin(remove).await.map(drop)
    }

    fn any_rule(&mut self) -> Rule {
        let post = mail_relay(&self.journal.scope);
        let providers = [
            "stripe",
            "stripe",
            "orders",
            "webhook",
            "smtp",
            operations::RELAY,
            &post,
        ]
        .map(str::to_owned);
        Rule::any(&mut self.random, &providers)
    }

    fn reset_model(&mut self, why: &str) {
        self.model = Model::default();
        self.history = History::default();
        self.history.note(why.to_owned());
    }

    async fn reset(&mut self) -> Result<(), String> {
        self.of_scope("POST", "/_reset", None).await?;
        self.reset_model("the scope was reset");
        Ok(())
    }

    async fn disarm(&mut self) -> Result<(), String> {
        self.of_scope("DELETE", "/_faults", None).await?;
        self.model.rules.clear();
        self.history.note("all rules were removed".to_owned());
        Ok(())
    }

    async fn arm(&mut self) -> Result<(), String> {
        let mut rule = self.any_rule();
        let spec = rule.spec.clone();
        let answer = self.of_scope("POST", "/_faults", Some(&spec)).await?;
        rule.id = answer["id"].as_str().unwrap_or_default().to_owned();
        self.history.note(format!("rule {} {spec}", rule.id));
        self.model.rules.push(rule);
        Ok(())
    }

    /// Sends one HTTP request, or several in one write.
    async fn exchange(&mut self) -> Result<(), String> {
        let listener = self
            .random
            .choice([Listener::Http, Listener::Http, Listener::Http, Listener::Https])
            .unwrap_or(Listener::Http);
        let count = [1, 1, 1, 1, 2, 3][self.random.usize(..6)];
        let requests = (0..count)
            .map(|_| operations::any(&mut self.random, &self.model.objects))
            .collect();
        self.carry_out(listener, requests).await
    }

    async fn mail(&mut self) -> Result<(), String> {
        let count = [1, 1, 1, 2][self.random.usize(..4)];
        let scope = &self.journal.scope;
        let (listener, provider) = match self.random.u8(..3) {
            0 => (Listener::MailRelay, mail_relay(scope)),
            _ => (Listener::Smtp, "smtp".to_owned()),
        };
        let requests = (0..count)
            .map(|_| mails::any(&mut self.random, &provider, scope))
            .collect();
        self.carry_out(listener, requests).await
    }

    async fn relay(&mut self) -> Result<(), String> {
        let count = [1, 1, 1, 2][self.random.usize(..4)];
        let requests = (0..count)
            .map(|_| operations::relayed(&mut self.random, &self.journal.scope))
            .collect();
        self.carry_out(Listener::Relay, requests).await
    }

    /// Sends requests on one connection. If a rule holds one, a second connection may repeat the first request meanwhile.
    async fn carry_out(&mut self, listener: Listener, mut requests: Vec<Request>) -> Result<(), String> {
        for request in &mut requests {
            request.scope_in_path = self.random.u8(..4) == 0;
            if self.random.u8(..12) == 0 {
                let rule = Rule::any(&mut self.random, std::slice::from_ref(&request.provider));
                request.add_fault(&rule);
            }
        }
        let leaves = [Leave::Close, Leave::Reset, Leave::HalfClose];
        let leave = leaves[self.random.usize(..3)];
        let left = (self.random.u8(..6) == 0).then_some(leave);
        let missing = [0, 0, 1 + self.random.usize(..99)][self.random.usize(..3)];
        let missing = if left.is_some() && requests.len() == 1 && !requests[0].is_sent_whole {
            missing
        } else {
            0
        };
        let how = [LossKind::Close, LossKind::Reset, LossKind::Hang][self.random.usize(..3)];
        let release = [
            Release::Answer,
            Release::Answer,
            Release::Drop(how),
            Release::Leave(leave),
            Release::Reset,
        ];
        let release = release[self.random.usize(..release.len())];
        let repeats = self.random.bool() && !listener.is_mail() && left.is_none();
        let repeated = repeats.then(|| requests[0].clone());
        let plan = Plan {
            requests,
            left,
            missing,
            release,
        };
        self.history.note(format!("{listener:?} {plan:?}"));

        let connection = self.connect(listener).await?;
        let other = match repeated {
            Some(request) => {
                let listener = if listener == Listener::Relay {
                    listener
                } else {
                    Listener::Http
                };
                Some((request, self.connect(listener).await?))
            }
            None => None,
        };
        let leave = CancellationToken::new();
        let mut hold_watcher = HoldWatcher::new(self.journal.clone(), release, leave.clone(), other);
        let (exchange, reusable) = tokio::select! {
            done = plan.run(self.journal.clone(), connection, leave) => done,
            error = hold_watcher.watch(), if left.is_none() => return Err(error),
        };
        self.idle.extend(reusable.map(|connection| (listener, connection)));
        let other = hold_watcher.other().await;
        if hold_watcher.has_reset {
            self.reset_model("the scope was reset during a hold");
            self.shared.upstream.take(&self.journal.scope);
            return Ok(());
        }
        let apply = |model: &mut Model, entries: &[Entry]| {
            let mut other = other.as_ref();
            let mut during = |model: &mut Model| match other.take() {
                Some(other) => other.compare(model, entries, release, &mut |_| Ok(())),
                None => Ok(()),
            };
            exchange.compare(model, entries, release, &mut during)
        };
        self.compare(apply).await
    }

    /// Sends requests on several connections at the same time. They may arrive in any order.
    async fn race(&mut self) -> Result<(), String> {
        let first = operations::any(&mut self.random, &self.model.objects);
        let second = operations::any(&mut self.random, &self.model.objects);
        let requests = [first.clone(), first, second];
        if self.model.rules.iter().any(Rule::depends_on_arrival) {
            return self.carry_out(Listener::Http, requests.into()).await;
        }
        self.history.note(format!("at once {requests:?}"));
        let mut exchanges = Vec::new();
        for request in requests {
            let plan = Plan {
                requests: vec![request],
                left: None,
                missing: 0,
                release: Release::Answer,
            };
            let connection = self.connect(Listener::Http).await?;
            exchanges.push(plan.run(self.journal.clone(), connection, CancellationToken::new()));
        }
        let (exchanges, reusable): (Vec<Exchange>, Vec<_>) =
            futures_util::future::join_all(exchanges).await.into_iter().unzip();
        self.idle.extend(
            reusable
                .into_iter()
                .flatten()
                .map(|connection| (Listener::Http, connection)),
        );
        let apply = |model: &mut Model, entries: &[Entry]| {
            let mut wrong = Vec::new();
            for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
                let mut candidate = model.clone();
                let mut exchanges = order.iter().map(|n| &exchanges[*n]);
                let compared = exchanges.try_for_each(|exchange| {
                    exchange.compare(&mut candidate, entries, Release::Answer, &mut |_| Ok(()))
                });
                match compared {
                    Ok(()) => {
                        *model = candidate;
                        return Ok(());
                    }
                    Err(why) => wrong.push(format!("in the order {order:?}: {why}")),
                }
            }
            Err(wrong.join("\n"))
        };
        self.compare(apply).await
    }

    /// Waits until the journal agrees with the model, and keeps the new state of the model.
    async fn compare(&mut self, apply: impl Fn(&mut Model, &[Entry]) -> Result<(), String>) -> Result<(), String> {
        let agreed = self.journal.until(|entries| {
            if let Some(open) = entries.iter().find(|entry| !entry.closed()) {
                return Err(format!("never ended: {}", open.log_line()));
            }
            let mut model = self.model.clone();
            apply(&mut model, &entries)?;
            let arrived = self.shared.upstream.arrived(&self.journal.scope);
            if arrived != model.objects.relayed {
                return Err(format!(
                    "behind the relay arrived {arrived:?}, expected {:?}",
                    model.objects.relayed
                ));
            }
            Ok((model, entries))
        });
        let (model, entries) = agreed.await?;
        self.shared.attempts.fetch_add(entries.len() as u64, Ordering::Relaxed);
        self.journal.compared(&entries);
        self.model = model;
        self.model.objects.relayed.clear();
        self.shared.upstream.take(&self.journal.scope);
        Ok(())
    }

    /// Reuses an idle connection, or opens a new one.
    async fn connect(&mut self, listener: Listener) -> Result<Connection, String> {
        if self.random.u8(..4) == 0 {
            self.idle.retain(|(of, _)| *of != listener);
        }
        if let Some(at) = self.idle.iter().position(|(of, _)| *of == listener) {
            return Ok(self.idle.swap_remove(at).1);
        }
        listener.open(&self.shared.suite, &self.journal.scope).await
    }
}

/// Whether any client has failed. Then all stop.
pub(crate) static FAILED: AtomicBool = AtomicBool::new(false);
