//! The pipeline of one attempt: identify, ask the rules, reserve the key, commit, ask the rules again, answer.
//!
//! Each step is one method of `AttemptRun`. A step ends the attempt or calls the next one; no step goes back.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::fault::{self, AfterCommit, BeforeCommit};
use super::handler::{AttemptHandler, Committed, ReserveResult};
use super::holds::HoldRegistry;
use super::mock_handler::MockHandler;
use super::pause::PauseEnd;
use super::responder::{Responder, StreamedResponse, TrackedResponse};
use super::{InjectedRefusal, Operation, Provider};
use crate::faults::{FaultDecision, InjectedResponse, LossKind, RequestRule, Rules};
use crate::idempotency::Reservation;
use crate::ledger::{Content, Fate, Outcome, Reply};
use crate::store::{AttemptHandle, Stale, Store};

/// The state that all attempts share. Clones refer to the same state.
#[derive(Clone, Debug)]
pub struct Pipeline {
    /// The state of all scopes, and the ledger.
    pub store: Store,
    /// The fault rules.
    pub rules: Rules,
    /// The attempts that a rule holds.
    pub holds: HoldRegistry,
    /// Cancelled when the suite stops.
    pub stop: CancellationToken,
    /// All tasks of the suite.
    pub tasks: TaskTracker,
    /// The longest time that a hang or a hold lasts.
    pub hang_cap: Duration,
}

/// A request that arrived completely, with what the fault rules need to know about it.
#[derive(Debug)]
pub struct CompleteRequest<R> {
    /// The request.
    pub request: R,
    /// The operation that it calls.
    pub operation: &'static Operation,
    /// The fault rules that the request itself carries.
    pub request_rules: Vec<RequestRule>,
}

/// Handles a complete request to a mock, from its identification to its answer.
///
/// A client that disconnects ends nothing but a hold before the commit: a [`RunningAttempt`](super::RunningAttempt) goes on without it.
pub async fn run_mock_pipeline<P: Provider>(
    pipeline: Arc<Pipeline>,
    provider: Arc<P>,
    request: CompleteRequest<P::Request>,
    mut handle: AttemptHandle,
    responder: Responder,
) {
    handle.set_fallback(Outcome::Failed);
    let handler = MockHandler::new(provider, request, &handle);
    AttemptRun::new(pipeline, handler, handle, responder).run().await;
}

/// Runs the pipeline with a handler, up to the answer.
///
/// A client that disconnects ends nothing but a hold before the commit: a [`RunningAttempt`](super::RunningAttempt) goes on without it.
pub async fn run_pipeline<E: AttemptHandler>(
    pipeline: Arc<Pipeline>,
    handler: E,
    handle: AttemptHandle,
    responder: Responder,
) {
    AttemptRun::new(pipeline, handler, handle, responder).run().await;
}

/// An attempt in the pipeline.
struct AttemptRun<E: AttemptHandler> {
    pipeline: Arc<Pipeline>,
    handler: E,
    handle: AttemptHandle,
    responder: Responder,
}

impl<E: AttemptHandler> AttemptRun<E> {
    /// Boxed, because each step hands it to the next.
    fn new(pipeline: Arc<Pipeline>, handler: E, handle: AttemptHandle, responder: Responder) -> Box<Self> {
        Box::new(Self {
            pipeline,
            handler,
            handle,
            responder,
        })
    }

    /// Asks the rules before the commit.
    async fn run(self: Box<Self>) {
        let (handler, rules, id) = (&self.handler, &self.pipeline.rules, self.handle.id());
        if E::CHANGES_WORLD_ONLY && rules.are_unused(&handler.facts().whole.request_rules) {
            return self.commit(None).await;
        }
        handler.facts().prepare(rules);
        let former_name = self.handle.former_name();
        if let Some(former) = former_name {
            handler.facts().prepare_for(rules, former.provider);
        }
        let asked = fault::ask(&self.handle, |tx| {
            let fault = handler.facts().ask_renamed(rules, None, former_name);
            if fault.as_ref().is_some_and(FaultDecision::reserves_key) {
                handler.reserve_at_once(tx, id);
            }
            fault
        });
        match asked {
            // Boxed, as all that only faults need: the future of every attempt is smaller without it.
            Ok(Some(fault)) => Box::pin(self.before(fault)).await,
            Ok(None) => self.commit(None).await,
            Err(Stale) => self.responder.lose(LossKind::Close, self.handle),
        }
    }

    /// Applies the rule that fired before the commit.
    async fn before(mut self: Box<Self>, fault: FaultDecision) {
        let mut reservation = None;
        if fault.reserves_key() {
            match self.handler.reserve(&mut self.handle, &self.pipeline.rules).await {
                Ok(ReserveResult::Nothing) => {}
                Ok(ReserveResult::Key(reserved)) => reservation = Some(reserved),
                Ok(ReserveResult::Settled(committed, fault)) => return self.after(*committed, fault).await,
                Err(Stale) => return self.responder.lose(LossKind::Close, self.handle),
            }
        }
        if fault.waits() {
            self.responder.paused().cancel();
        }
        let (pipeline, gone) = (&self.pipeline, self.responder.gone());
        let (outcome, how) = match pipeline.apply_before(fault, &mut self.handle, gone).await {
            BeforeCommit::Continue => return self.commit(reservation).await,
            BeforeCommit::Refuse(answer) => {
                drop(reservation);
                return self.refuse(&answer).await;
            }
            BeforeCommit::Gateway(answer) => {
                drop(reservation);
                self.handle.decide(Outcome::Failed);
                let reply = overridden(self.handler.gateway(&refusal(&answer)), &answer);
                return self.answer(reply);
            }
            BeforeCommit::Fail(how) => (Outcome::Failed, how),
            BeforeCommit::ClientLeft => (Outcome::Incomplete, LossKind::Close),
            BeforeCommit::WorldReset => return self.responder.lose(LossKind::Close, self.handle),
        };
        self.handle.decide(outcome);
        drop(reservation);
        self.responder.lose(how, self.handle);
    }

    /// Refuses the request as the provider would. If the provider saves such an answer under the key, it goes through the commit.
    async fn refuse(mut self: Box<Self>, answer: &InjectedResponse) {
        if answer.code.as_deref() == Some(fault::DECLINE) && self.handler.decline() {
            return self.commit(None).await;
        }
        let reply = overridden(self.handler.refuse(&refusal(answer)), answer);
        let Some(reply) = self.handler.keep(reply) else {
            return self.commit(None).await;
        };
        self.handle.decide(self.handler.facts().refusal());
        self.answer(reply);
    }

    /// Commits, and removes the reservation of the key.
    async fn commit(mut self: Box<Self>, reservation: Option<Reservation>) {
        let committed = self.handler.commit(&mut self.handle, &self.pipeline.rules).await;
        drop(reservation);
        match committed {
            Ok((committed, fault)) => self.after(committed, fault).await,
            Err(Stale) => self.responder.lose(LossKind::Close, self.handle),
        }
    }

    /// Records the answer, and sends it unless a rule fired at the commit.
    async fn after(self: Box<Self>, committed: Committed, fault: Option<FaultDecision>) {
        let outgoing = OutgoingResponse {
            reply: committed.reply,
            streamed: committed.streamed,
        };
        self.record(&outgoing.reply);
        let delay = outgoing.reply.delay;
        if !delay.is_zero() || fault.is_some() || outgoing.streamed.is_some() {
            self.handle.flush_notes();
        }
        if !delay.is_zero() || fault.as_ref().is_some_and(FaultDecision::waits) {
            self.responder.paused().cancel();
        }
        if !delay.is_zero() && self.pipeline.delay(delay, self.handle.world_reset()).await != PauseEnd::Continue {
            return self.responder.lose(LossKind::Close, self.handle);
        }
        match fault {
            None => self.send(outgoing, None, Fate::Answered),
            Some(fault) => Box::pin(self.answer_with(fault, outgoing)).await,
        }
    }

    /// Applies the rule that fired at the commit, and sends what it leaves of the answer.
    async fn answer_with(mut self: Box<Self>, fault: FaultDecision, outgoing: OutgoingResponse) {
        if let Some(body_bytes) = fault.stalls_after() {
            let mut tracked = TrackedResponse::stalling(outgoing.reply, body_bytes, self.handle);
            tracked.streamed = outgoing.streamed;
            return self.responder.answer(tracked);
        }
        let (pipeline, gone) = (&self.pipeline, self.responder.gone());
        match pipeline.apply_after(fault, &mut self.handle, gone).await {
            AfterCommit::Answer => self.send(outgoing, None, Fate::Answered),
            AfterCommit::Drop(how) => self.drop_answer(outgoing, how).await,
            AfterCommit::Error(answer) => {
                let reply = overridden(self.handler.gateway(&refusal(&answer)), &answer);
                match self.drain(outgoing).await {
                    DrainEnd::On => self.send(reply.into(), None, Fate::Withheld),
                    DrainEnd::WorldReset => self.responder.lose(LossKind::Close, self.handle),
                }
            }
            AfterCommit::ClientLeft | AfterCommit::WorldReset => self.responder.lose(LossKind::Close, self.handle),
        }
    }

    /// Truncates or drops the answer. Before a drop, a streamed answer is read to its end.
    async fn drop_answer(self: Box<Self>, outgoing: OutgoingResponse, how: LossKind) {
        match how {
            LossKind::Truncate { bytes } => self.send(outgoing, Some(bytes), Fate::Answered),
            how => {
                let how = match self.drain(outgoing).await {
                    DrainEnd::On => how,
                    DrainEnd::WorldReset => LossKind::Close,
                };
                self.responder.lose(how, self.handle);
            }
        }
    }

    /// Reads the rest of a streamed answer and discards it. Stops at its end, at its time limit, at a reset, or when the suite stops.
    async fn drain(&self, outgoing: OutgoingResponse) -> DrainEnd {
        let Some(streamed) = outgoing.streamed else {
            return DrainEnd::On;
        };
        tokio::select! {
            biased;
            () = self.handle.world_reset().cancelled() => DrainEnd::WorldReset,
            () = self.pipeline.stop.cancelled() => DrainEnd::On,
            () = streamed.drain() => DrainEnd::On,
        }
    }

    /// Records and sends a reply that did not go through the commit.
    fn answer(self, reply: Reply) {
        self.record(&reply);
        self.send(reply.into(), None, Fate::Answered);
    }

    fn record(&self, reply: &Reply) {
        let stored_reply = self.handle.ledger().record(reply);
        self.handle.note_late(|facts| facts.answer = Some(stored_reply));
    }

    fn send(self, outgoing: OutgoingResponse, cut: Option<u64>, fate_if_sent: Fate) {
        let mut tracked = TrackedResponse::new(outgoing.reply, cut, fate_if_sent, self.handle);
        tracked.streamed = outgoing.streamed;
        self.responder.answer(tracked);
    }
}

/// An answer that is ready to be sent.
struct OutgoingResponse {
    reply: Reply,
    streamed: Option<Box<StreamedResponse>>,
}

/// What to do after an answer was drained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DrainEnd {
    /// Apply the rule.
    On,
    /// Stop: the world was reset.
    WorldReset,
}

impl From<Reply> for OutgoingResponse {
    fn from(reply: Reply) -> Self {
        Self { reply, streamed: None }
    }
}

/// Returns the status and error code that a rule demands of a refusal.
fn refusal(answer: &InjectedResponse) -> InjectedRefusal {
    InjectedRefusal {
        status: answer.status,
        code: answer.code.clone(),
    }
}

/// Returns the reply with the headers and the body that a rule demands.
fn overridden(mut reply: Reply, answer: &InjectedResponse) -> Reply {
    reply.extra.extend(answer.headers.iter().cloned());
    if let Some(body) = &answer.body {
        reply.content = Content::Bytes(body.clone().into());
    }
    reply
}
