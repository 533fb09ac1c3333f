//! Follows the webhooks that a mock sends by itself about a run's job, plays their retries, and sends them again.

use std::collections::BTreeMap;

use http::Method;
use serde_json::json;
use tokio::time::sleep;

use super::stages::RETRIES;
use super::{Execution, Interruption, POLL};
use crate::client::ClientError;
use crate::drill::observed::{
    EndKind, JobTrigger, TriggerEnd, TriggerKind, Try, TryReason, WebhookDelivery, created_ids,
};
use crate::drill::runner::session::Session;
use crate::drill::scenario::Order;
use crate::drill::target::Started;

impl Execution<'_> {
    /// Brings the run's webhooks up to date, and returns whether one is under way. Those are its own that name its number or its objects.
    pub(super) async fn follow_webhooks(&mut self) -> Result<bool, ClientError> {
        let Session { options, recorder, .. } = self.session;
        let after = self.run.tries.first().map_or(u64::MAX, |first| first.after);
        let deliveries = recorder.lock().deliveries_after(after);
        if deliveries.is_empty() {
            return Ok(false);
        }
        for delivery in &deliveries {
            if !self.webhook_bodies.contains_key(&delivery.event_id) {
                let reply = options
                    .client
                    .ask(Method::GET, &format!("/_events/{}", delivery.id), None)
                    .await?;
                let body = String::from_utf8_lossy(&reply.body).into_owned();
                self.webhook_bodies.insert(delivery.event_id.clone(), body);
            }
        }
        recorder.lock().fill(&mut self.run);
        let objects = self.run.requests.iter().flat_map(|request| created_ids(request));
        let marks: Vec<_> = objects.chain([self.run.id.as_str()]).collect();
        let is_own = |one: &WebhookDelivery| {
            marks
                .iter()
                .any(|mark| self.webhook_bodies[&one.event_id].contains(mark))
        };
        self.run.webhooks = deliveries.into_iter().filter(is_own).collect();
        Ok(self.run.webhooks.iter().any(|one| one.end.is_none()))
    }

    /// Lets the mocks drop all their webhooks from now on, but for so many first ones. A run that does so has the server to itself.
    pub(super) async fn drop_webhooks(&mut self, spared: usize) -> Result<(), ClientError> {
        self.stop_dropping_webhooks().await?;
        let Session { options, rules, .. } = self.session;
        if let Some(WebhookDelivery { provider, scope, .. }) = self.baseline.run.webhooks.first() {
            let mut rule = json!({"provider": provider, "scope": scope, "mode": "drop"});
            if spared > 0 {
                rule["on"] = format!("{}..{}", spared + 1, u32::MAX).into();
            }
            self.webhook_rule = Some(rules.acquire(&options.client, rule, options.spec.timeout * 2).await?);
        }
        Ok(())
    }

    pub(super) async fn stop_dropping_webhooks(&mut self) -> Result<(), ClientError> {
        match self.webhook_rule.take() {
            Some(rule) => self.session.rules.release(&self.session.options.client, &rule).await,
            None => Ok(()),
        }
    }

    /// Plays the retries of the webhooks that have failed, without the hours between them.
    pub(super) async fn retry_failed_webhooks(&mut self) -> Result<(), Interruption> {
        if self.session.options.spec.once || self.run.history.order() == Some(Order::WithoutWebhooks) {
            return Ok(());
        }
        for _ in 0..RETRIES {
            let is_due = |one: &WebhookDelivery| {
                // An endpoint that is down, or that turns an event away even without a fault, has no part in the job.
                let status = one.end.as_ref().and_then(|end| end.status);
                let may_act = status.is_some_and(|status| status >= 500 || !self.baseline.is_known());
                !one.has_succeeded() && (may_act || self.baseline.run.has_accepted_webhook(&one.event_type))
            };
            for delivery in self.latest_deliveries(is_due) {
                self.resend(&delivery, TryReason::AfterError).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn resend_webhooks(&mut self) -> Result<(), Interruption> {
        for delivery in self.latest_deliveries(WebhookDelivery::has_succeeded) {
            // Those of an earlier stage have come again then.
            let earlier = self.trigger_for(&delivery.event_id);
            if earlier.is_none_or(|index| self.run.triggers[index].stage == self.run.last_stage()) {
                self.resend(&delivery, TryReason::AfterSuccess).await?;
            }
        }
        Ok(())
    }

    /// Returns the latest delivery of each event, if it is wanted.
    pub(super) fn latest_deliveries(&self, is_wanted: impl Fn(&WebhookDelivery) -> bool) -> Vec<WebhookDelivery> {
        let latest: BTreeMap<_, _> = self.run.webhooks.iter().map(|one| (&one.event_id, one)).collect();
        let mut wanted: Vec<_> = latest.into_values().filter(|one| is_wanted(one)).cloned().collect();
        wanted.sort_by_key(|one| one.id);
        wanted
    }

    pub(super) fn trigger_for(&self, event_id: &str) -> Option<usize> {
        (self.run.triggers.iter()).position(|one| one.kind == TriggerKind::Webhook && *one.content == *event_id)
    }

    async fn resend(&mut self, delivery: &WebhookDelivery, reason: TryReason) -> Result<(), Interruption> {
        let known = self.trigger_for(&delivery.event_id);
        if reason == TryReason::AfterError && known.is_some() && self.retries_of(known) >= RETRIES {
            return Ok(());
        }
        let delay = self.let_time_pass(reason).await?;
        self.start_resending(delivery, reason).delay = delay;
        self.settle(false).await
    }

    pub(super) fn start_resending(&mut self, delivery: &WebhookDelivery, reason: TryReason) -> &mut Try {
        let index = self.trigger_for(&delivery.event_id).unwrap_or_else(|| {
            let trigger = JobTrigger::new(
                self.run.last_stage(),
                TriggerKind::Webhook,
                &delivery.event_type,
                &delivery.event_id,
            );
            self.run.triggers.push(trigger);
            self.run.triggers.len() - 1
        });
        let started = Started::without_processes(resent(self.session, delivery.clone()));
        let started = self.follow(started, reason, 0);
        started.trigger = Some(index);
        started
    }
}

/// Lets the mock send a webhook again, and returns how that ended. The run's time limit ends the wait.
async fn resent(session: &Session<'_>, last: WebhookDelivery) -> TriggerEnd {
    let mut client = session.options.client.clone();
    client.scope = Some(last.scope.clone());
    let result = client
        .json(Method::POST, &format!("/_stripe/events/{}/retry", last.event_id), None)
        .await;
    let endpoints = match result {
        Ok((_, result)) if result["endpoints"] != 0 => result["endpoints"].as_u64().unwrap_or(1),
        Ok(_) => return TriggerEnd::new(EndKind::NotStarted, "no endpoint wants the event any more"),
        Err(error) => return TriggerEnd::new(EndKind::NotStarted, error.to_string()),
    };
    loop {
        let later = session.recorder.lock().deliveries_after(last.id);
        let ends: Vec<_> = later
            .into_iter()
            .filter(|one| one.event_id == last.event_id)
            .filter_map(|one| one.end)
            .collect();
        if let Some(end) = ends.last().filter(|_| ends.len() as u64 >= endpoints) {
            return end.clone();
        }
        sleep(POLL).await;
    }
}
