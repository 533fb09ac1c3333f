//! Delivers one event again and again, with changes to it and to the stored rows in between.

use std::time::Duration;

use serde_json::Value;

use super::Workflow;
use crate::n8n::N8nError;
use crate::n8n::prepare::{Variant, with_run};

/// What one delivery starts from.
#[derive(Clone, Debug)]
pub(crate) struct Delivery {
    /// With `{run}` for the run that is under way.
    pub(crate) event: Value,
    /// The lists to store before it, as in `Bundle::inputs`, with the number that stands for `{run}` in them.
    pub(crate) rows: Option<(Value, String)>,
}

/// How a delivery ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeliveryEnd {
    /// The error of its execution, or the error status that its sender got.
    pub(crate) failure: Option<String>,
    /// Whether a sub-workflow has failed that nothing waits for.
    pub(crate) has_failed_later: bool,
    pub(crate) took: Duration,
}

impl Workflow {
    /// Begins a run without faults, after another workflow has run.
    pub(crate) async fn begin_deliveries(&self, run_id: &str) -> Result<(), N8nError> {
        self.deploy_again().await?;
        self.begin(run_id, &Variant::Plain).await
    }

    /// Delivers an event in the run that is under way, and then starts the owner's sweepers.
    pub(crate) async fn deliver_next(&self, delivery: &Delivery) -> Result<DeliveryEnd, N8nError> {
        let (watch, bundle) = (self.watch()?, &self.analysis.bundle);
        if let Some((lists, number)) = &delivery.rows {
            let node_rows = bundle.node_rows_with(lists, &watch.run_id);
            self.deployment.lock().await.replace_rows(&node_rows, number).await?;
        }
        let earlier = watch.executions().await.len();
        let event = with_run(&delivery.event, &watch.run_id);
        let delivered = watch.deliver_event(event, 0, self.timeout).await?;
        watch.settle(self.timeout).await?;
        if bundle.own_sweepers().next().is_some() {
            for sweeper in 1..bundle.triggers.len() {
                watch.deliver(bundle, sweeper, self.timeout).await?;
            }
            watch.settle(self.timeout).await?;
        }
        let is_error = |status: &u16| *status >= 400 && self.reports_errors() && Some(*status) != self.usual_status;
        let failure = match delivered.status.filter(is_error) {
            _ if !delivered.execution.has_ended_well() => Some(delivered.execution.text()),
            status => status.map(|status| format!("it responded with {status}")),
        };
        let executions = watch.executions().await;
        let mut own = executions.iter().skip(earlier);
        Ok(DeliveryEnd {
            failure,
            has_failed_later: own.any(|execution| execution.is_detached && execution.has_failed()),
            took: delivered.took,
        })
    }
}
