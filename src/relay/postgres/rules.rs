//! The fault rules of an attempt: asked before a statement is forwarded, and when the response that reports the commit is complete.

use tokio_util::sync::CancellationToken;

use super::connection::PostgresConnection;
use super::follower::StatementRequest;
use super::frames::error;
use super::open_transaction::{AnswerDecision, OpenTransaction};
use super::statement::Statement;
use crate::attempt::{AfterCommit, BeforeCommit, watch_client};
use crate::faults::{FaultDecision, InjectedResponse, LossKind};
use crate::ledger::{Fate, Outcome};
use crate::net::ending::Ending;
use crate::store::AttemptHandle;

/// The default SQLSTATE of a refusal: serialization failure, so the transaction may be retried.
const DEFAULT_REFUSAL_CODE: &str = "40001";
/// The default SQLSTATE of an error after the commit: connection failure.
const DEFAULT_FAILURE_CODE: &str = "08006";

impl PostgresConnection {
    /// Begins an attempt if none is open, asks the rules, and forwards the statements or applies the fault.
    pub(super) async fn ask(&mut self, ask: &StatementRequest) -> Result<(), Ending> {
        let mut open_transaction = match self.open_transaction.take() {
            Some(open_transaction) => open_transaction,
            None => match OpenTransaction::begin(&self.relay, &self.scope, self.peer, &ask.statements) {
                Ok(open_transaction) => open_transaction,
                Err(too_many) => {
                    self.send_to_client(&error("FATAL", "53400", &too_many.to_string()));
                    self.flush().await;
                    return Err(Ending::Close);
                }
            },
        };
        open_transaction.take(&ask.statements);
        let asked = open_transaction.ask_before(&self.relay.context.pipeline.rules, &ask.statements);
        self.open_transaction = Some(open_transaction);
        match asked {
            Err(stale) => {
                tracing::debug!("{stale}");
                self.open_transaction = None;
                Err(Ending::Close)
            }
            Ok(None) => {
                self.forward();
                Ok(())
            }
            Ok(Some(fault)) => self.before(fault, &ask.statements).await,
        }
    }

    fn forward(&mut self) {
        if let Some(open_transaction) = &mut self.open_transaction {
            open_transaction.handle.set_fallback(Outcome::Unknown);
        }
        let bytes = self.follower.allow();
        self.forward_bytes(&bytes);
    }

    /// Applies a rule that fired before a statement is forwarded.
    async fn before(&mut self, fault: FaultDecision, statements: &[Statement]) -> Result<(), Ending> {
        if fault.waits() {
            self.flush().await;
        }
        let (client_left, gone) = (self.client_left(), CancellationToken::new());
        let Some(open_transaction) = &mut self.open_transaction else {
            return Ok(());
        };
        let pipeline = &self.relay.context.pipeline;
        let is_commit = open_transaction.reaches_commit(&pipeline.rules, &fault.rule, statements);
        let applying = pipeline.apply_before(fault, &mut open_transaction.handle, &gone);
        let applied = watch_client(client_left, &gone, applying).await;
        if gone.is_cancelled() {
            self.lose_client();
        }
        match applied {
            BeforeCommit::Continue => self.forward(),
            BeforeCommit::Fail(how) => return Err(self.fail(how).await),
            BeforeCommit::Gateway(answer) | BeforeCommit::Refuse(answer) => {
                if let Some(open_transaction) = &mut self.open_transaction {
                    open_transaction.refuse(answer);
                }
                let bytes = self.follower.refuse(is_commit);
                self.forward_bytes(&bytes);
            }
            BeforeCommit::ClientLeft => {
                if let Some(OpenTransaction { mut handle, .. }) = self.open_transaction.take() {
                    handle.decide(Outcome::Incomplete);
                }
                return Err(Ending::Gone);
            }
            BeforeCommit::WorldReset => {
                self.open_transaction = None;
                return Err(Ending::Close);
            }
        }
        Ok(())
    }

    /// Ends the attempt before its statement is forwarded. The server rolls back what the transaction has done so far when the connection
    /// ends.
    async fn fail(&mut self, how: LossKind) -> Ending {
        self.flush().await;
        let Some(OpenTransaction { mut handle, .. }) = self.open_transaction.take() else {
            return Ending::Close;
        };
        handle.decide(Outcome::Failed);
        self.withhold(handle, how)
    }

    /// Sends the held response to the client, unless a rule withholds it from the attempt that ends with it.
    pub(super) async fn release(&mut self) -> Result<(), Ending> {
        if self
            .open_transaction
            .as_ref()
            .is_none_or(|open_transaction| open_transaction.answer_decision.is_none())
        {
            let held = self.held.take();
            self.send_to_client(&held);
            return Ok(());
        }
        self.partly_sent = false;
        let Some(OpenTransaction {
            mut handle,
            answer_decision,
            ..
        }) = self.open_transaction.take()
        else {
            return Ok(());
        };
        let held = self.held.take();
        let fault = match answer_decision {
            Some(AnswerDecision::ByRules(Some(fault))) => fault,
            Some(AnswerDecision::ByRules(None)) => {
                self.deliver(handle, &held);
                return Ok(());
            }
            _ => return Err(self.withhold(handle, LossKind::Close)),
        };
        if fault.waits() {
            self.flush().await;
        }
        let (client_left, gone) = (self.client_left(), CancellationToken::new());
        let applying = self.relay.context.pipeline.apply_after(fault, &mut handle, &gone);
        let applied = watch_client(client_left, &gone, applying).await;
        if gone.is_cancelled() {
            self.lose_client();
        }
        match applied {
            AfterCommit::Answer => self.deliver(handle, &held),
            AfterCommit::Drop(how) => return Err(self.drop_answer(handle, &held, how).await),
            AfterCommit::Error(answer) => {
                let error_message = failure(&answer);
                self.send_to_client(&error_message);
                self.track_answer(handle, error_message.len() as u64, Fate::Withheld);
                self.flush().await;
                return Err(Ending::Close);
            }
            // An attempt that is dropped without a fate counts as lost.
            AfterCommit::ClientLeft => {}
            AfterCommit::WorldReset => return Err(self.withhold(handle, LossKind::Close)),
        }
        Ok(())
    }

    fn deliver(&mut self, handle: AttemptHandle, answer: &[u8]) {
        self.send_to_client(answer);
        self.track_answer(handle, answer.len() as u64, Fate::Answered);
    }

    async fn drop_answer(&mut self, mut handle: AttemptHandle, answer: &[u8], how: LossKind) -> Ending {
        self.flush().await;
        let LossKind::Truncate { bytes } = how else {
            return self.withhold(handle, how);
        };
        let sendable = usize::try_from(bytes).unwrap_or(usize::MAX).min(answer.len());
        let fate = if sendable < answer.len() {
            Fate::Withheld
        } else {
            Fate::Answered
        };
        let world_reset = handle.world_reset().clone();
        self.send_to_client(&answer[..sendable]);
        if self.client_gone {
            handle.finish(Fate::Lost);
        }
        self.track_answer(handle, sendable as u64, fate);
        self.flush().await;
        Ending::Fault(LossKind::Truncate { bytes: sendable as u64 }, world_reset)
    }

    /// Withholds the response; if the client has already left, the response counts as lost instead.
    fn withhold(&mut self, mut handle: AttemptHandle, how: LossKind) -> Ending {
        self.look_for_client();
        handle.finish(if self.client_gone { Fate::Lost } else { Fate::Withheld });
        Ending::Fault(how, handle.world_reset().clone())
    }

    /// Checks whether the client has left meanwhile.
    fn look_for_client(&mut self) {
        use futures_util::FutureExt as _;
        let socket = self.pipe.client.as_ref().map(crate::net::stream::ClientStream::socket);
        if socket.is_some_and(|socket| socket.left().now_or_never().is_some()) {
            self.lose_client();
        }
    }
}

/// Builds the `ErrorResponse` of a refusal.
pub(super) fn refusal(answer: &InjectedResponse) -> Vec<u8> {
    error_response("ERROR", answer, DEFAULT_REFUSAL_CODE, "the statement was refused")
}

fn failure(answer: &InjectedResponse) -> Vec<u8> {
    error_response("FATAL", answer, DEFAULT_FAILURE_CODE, "the connection failed")
}

fn error_response(severity: &str, answer: &InjectedResponse, code: &str, text: &str) -> Vec<u8> {
    let code = answer.code.as_deref().unwrap_or(code);
    error(severity, code, answer.body.as_deref().unwrap_or(text))
}
