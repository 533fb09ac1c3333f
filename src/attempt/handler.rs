//! The part of the pipeline that differs between mocks and relays: how a request is refused, and how it commits.

use std::future::Future;

use super::facts::AttemptFacts;
use super::responder::StreamedResponse;
use super::{InjectedRefusal, RequestFacts};
use crate::faults::{FaultDecision, Rules};
use crate::idempotency::Reservation;
use crate::ledger::{Outcome, Reply};
use crate::store::{AttemptHandle, Stale, Tx};

/// The work of a mock or a relay in one attempt. The pipeline asks the rules, waits, and answers; a handler refuses and commits.
pub trait AttemptHandler: Send + Sync + 'static {
    /// The request, as fault rules can match it.
    type Request: RequestFacts;

    /// Whether the commit does nothing but change the world, which refuses it after a reset. A relay sends the request first.
    const CHANGES_WORLD_ONLY: bool = false;

    /// Returns the request and what is known about it.
    fn facts(&self) -> &AttemptFacts<Self::Request>;

    /// Returns the refusal that a fault demands, in the format of the provider.
    fn refuse(&self, refusal: &InjectedRefusal) -> Reply;

    /// Returns the error that a gateway in front of the provider would send.
    fn gateway(&self, refusal: &InjectedRefusal) -> Reply;

    /// Lets the commit decline the payment. Returns false if the provider has no such step, so that the request is refused instead.
    fn decline(&mut self) -> bool {
        false
    }

    /// Keeps an injected refusal for the commit if the provider saves such an answer under the key; otherwise returns it.
    fn keep(&mut self, refusal: Reply) -> Option<Reply> {
        Some(refusal)
    }

    /// Reserves the key of an attempt that must wait, in the same moment as the rules decide that.
    fn reserve_at_once(&self, tx: &mut Tx<'_>, attempt: u64) {
        let _ = (tx, attempt);
    }

    /// Returns a guard for the reservation before the wait, or the answer if the key has one already.
    fn reserve(
        &mut self,
        handle: &mut AttemptHandle,
        rules: &Rules,
    ) -> impl Future<Output = Result<ReserveResult, Stale>> + Send {
        let _ = (handle, rules);
        std::future::ready(Ok(ReserveResult::Nothing))
    }

    /// Commits. A single transaction changes the state, decides the outcome and asks the rules about it.
    fn commit(
        &mut self,
        handle: &mut AttemptHandle,
        rules: &Rules,
    ) -> impl Future<Output = Result<(Committed, Option<FaultDecision>), Stale>> + Send;
}

/// The result of a reservation.
#[derive(Debug)]
pub enum ReserveResult {
    /// There is nothing to reserve.
    Nothing,
    /// The key is reserved.
    Key(Reservation),
    /// The key has its answer already, so the attempt need not wait.
    Settled(Box<Committed>, Option<FaultDecision>),
}

/// The result of a commit.
#[derive(Debug)]
pub struct Committed {
    /// The answer. For a streamed one, the part that the ledger records at once.
    pub reply: Reply,
    /// The answer of a relay that is streamed to the client.
    pub streamed: Option<Box<StreamedResponse>>,
    /// The outcome.
    pub outcome: Outcome,
    /// Whether this is a replay of an accepted request.
    pub replays_accepted: bool,
}
