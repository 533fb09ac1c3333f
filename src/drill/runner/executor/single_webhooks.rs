//! Keeps back the webhooks that a mock has for a job, and sends them one by one.

use std::collections::BTreeMap;

use futures_util::StreamExt as _;
use tokio::time::timeout;

use super::stages::RETRIES;
use super::{CAREFUL_QUIET, Execution, Interruption};
use crate::drill::observed::{TryReason, WebhookDelivery};

impl Execution<'_> {
    /// Lets the job end without its webhooks, and then sends each by itself. That shows what each of them changes.
    pub(super) async fn deliver_before_webhooks(&mut self, without: Option<usize>) -> Result<(), Interruption> {
        let baseline = &self.baseline.run;
        self.start(TryReason::First, 0);
        let Ok(Some((index, end))) = timeout(baseline.took * 2 + CAREFUL_QUIET, self.running.next()).await else {
            return self.send_dropped_at_once().await;
        };
        self.note_end(index, end).await?;
        // No single step should take longer than a whole job does.
        let work = (self.baseline.data.as_ref()).and_then(|data| data.last_work(baseline, self.pace.quiet));
        let pause = (!self.baseline.is_async).then(|| CAREFUL_QUIET.max(work.unwrap_or_default() * 2));
        self.settle_after(pause).await?;
        // Until an event is sent again, it has one delivery for each endpoint.
        let (mut left_out, mut endpoints) = (None, BTreeMap::new());
        while let Some(next) = self.next_dropped(left_out.as_deref()) {
            let is_new = self.trigger_for(&next.event_id).is_none();
            if is_new && left_out.is_none() && without == Some(self.run.triggers.len()) {
                left_out = Some(next.event_id);
                continue;
            }
            // The webhooks that this one causes are kept back, too.
            let deliveries = self
                .run
                .webhooks
                .iter()
                .filter(|one| one.event_id == next.event_id)
                .count();
            self.drop_webhooks(*endpoints.entry(next.event_id.clone()).or_insert(deliveries))
                .await?;
            self.start_resending(
                &next,
                if is_new {
                    TryReason::First
                } else {
                    TryReason::AfterError
                },
            );
            self.settle_after(pause).await?;
        }
        Ok(())
    }

    /// Sends all dropped webhooks at once, because the job may be waiting for any of them.
    async fn send_dropped_at_once(&mut self) -> Result<(), Interruption> {
        self.stop_dropping_webhooks().await?;
        self.session.recorder.catch_up().await?;
        self.follow_webhooks().await?;
        // Nothing then shows which of them has made a change.
        self.run.tries[0].is_simultaneous = true;
        for delivery in self.latest_deliveries(|one| !one.has_succeeded()) {
            self.start_resending(&delivery, TryReason::First);
        }
        self.settle(false).await
    }

    /// Returns the webhook to send next: in the order of the baseline, so that all runs agree, and the retries last.
    fn next_dropped(&self, left_out: Option<&str>) -> Option<WebhookDelivery> {
        let baseline = &self.baseline.run;
        let open = self.latest_deliveries(|one| {
            !one.has_succeeded()
                && baseline.has_accepted_webhook(&one.event_type)
                && Some(one.event_id.as_str()) != left_out
        });
        let ranked = open.into_iter().filter_map(|one| {
            let retries = self
                .trigger_for(&one.event_id)
                .map(|known| self.retries_of(Some(known)));
            let is_due = retries.map_or(self.run.triggers.len() < baseline.webhooks.len(), |retries| {
                retries < RETRIES
            });
            let place = baseline
                .webhooks
                .iter()
                .position(|usual| usual.event_type == one.event_type);
            is_due.then_some(((retries, place), one))
        });
        ranked.min_by_key(|(rank, _)| *rank).map(|(_, one)| one)
    }
}
