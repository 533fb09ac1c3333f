//! The time at which a client left. For a relayed attempt, it tells whether the upstream or the client ended first.

use std::sync::Arc;

use crate::attempt::{self, AttemptHandler, Pipeline, Responder};
use crate::ledger::Entry;
use crate::store::AttemptHandle;

/// Runs an attempt through the pipeline, and notes the time if the client leaves meanwhile.
pub(super) async fn run_pipeline<E: AttemptHandler>(
    pipeline: Arc<Pipeline>,
    handler: E,
    handle: AttemptHandle,
    responder: Responder,
) {
    let (ledger, id, gone) = (handle.ledger().clone(), handle.id(), responder.gone().clone());
    let leaving = async {
        gone.cancelled().await;
        ledger.update(id, Entry::record_disconnect);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        biased;
        () = leaving => {}
        () = attempt::run_pipeline(pipeline, handler, handle, responder) => {}
    }
}
