//! The faults: what each mode of a rule does to an attempt, whatever its protocol. No other file gives the modes a meaning; a test checks
//! that.
//!
//! A protocol asks the rules by [`ask`], or by [`commit`] together with the commit. Then [`Pipeline::apply_before`] or
//! [`Pipeline::apply_after`] applies the rule that fired: it waits if the rule demands it, and returns how the attempt goes on. The protocol
//! only turns that into bytes.

use std::future::Future;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::hold_event::HoldEnd;
use super::holds::{HeldAttempt, ReleaseFault};
use super::pause::PauseEnd;
use super::{Pipeline, SignatureKind};
use crate::faults::{DeliveryFault, FaultAction, FaultDecision, FaultPoint, InjectedResponse, LossKind, RequestLoss};
use crate::ledger::{FiredRule, rfc3339};
use crate::store::{AttemptDecision, AttemptHandle, Stale, Tx};

/// The code of a refusal that asks for the provider's own form of a declined payment.
pub(super) const DECLINE: &str = "decline";

/// How an attempt goes on after a rule that fired before the commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BeforeCommit {
    /// It commits.
    Continue,
    /// The provider never sees the request, and the connection ends in this way.
    Fail(LossKind),
    /// The provider never sees the request, and a gateway in front of it sends this answer.
    Gateway(InjectedResponse),
    /// The provider refuses the request.
    Refuse(InjectedResponse),
    /// It ends: the client disconnected during a hold.
    ClientLeft,
    /// It ends: the world was reset.
    WorldReset,
}

/// How an attempt goes on after a rule that fired at the commit. The effect stays in any case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AfterCommit {
    /// The client gets the answer.
    Answer,
    /// The client loses the answer in this way.
    Drop(LossKind),
    /// The client gets this error instead of the answer.
    Error(InjectedResponse),
    /// The client disconnected during a hold.
    ClientLeft,
    /// The world was reset.
    WorldReset,
}

/// What a rule acts on: an attempt, or an SMTP session that has no attempt yet.
#[derive(Debug)]
pub struct FaultTarget<'a> {
    /// Set by a `pass` rule: then no other rule applies.
    pub exempt: &'a mut bool,
    /// The token that a reset of its world cancels.
    pub world_reset: CancellationToken,
    /// The provider.
    pub provider: Arc<str>,
    /// The scope, if it is known.
    pub scope: Option<Arc<str>>,
    /// The operation; none for a session.
    pub operation: Option<Arc<str>>,
    /// The attempt's id in the ledger; none for a session.
    pub attempt: Option<u64>,
    /// The key that the client sent.
    pub key: Option<Arc<str>>,
}

/// Asks the rules about an attempt before its commit, and notes the one that fires. An exempt attempt meets no rule.
///
/// # Errors
///
/// Fails if the world was reset since the attempt began.
pub fn ask(
    handle: &AttemptHandle,
    ask: impl FnOnce(&mut Tx<'_>) -> Option<FaultDecision>,
) -> Result<Option<FaultDecision>, Stale> {
    if handle.exempt {
        return Ok(None);
    }
    let fault = handle.unless_reset(ask)?;
    note(handle, fault.as_ref());
    Ok(fault)
}

/// Commits an attempt. If `decide` returns its outcome, asks the rules about it in the same transaction, and notes the one that fires.
///
/// # Errors
///
/// Fails if the world was reset since the attempt began; then nothing was changed.
pub async fn commit<R>(
    handle: &mut AttemptHandle,
    work: impl FnMut(&mut Tx<'_>) -> R,
    decide: impl FnOnce(&R) -> Option<AttemptDecision>,
    ask: impl FnOnce(&R) -> Option<FaultDecision>,
) -> Result<(R, Option<FaultDecision>), Stale> {
    let exempt = handle.exempt;
    let committing = handle.transact(work, |result, _| {
        let decision = decide(result);
        let asks = decision.is_some() && !exempt;
        (decision, asks.then(|| ask(result)).flatten())
    });
    let (result, fault) = committing.await?;
    note(handle, fault.as_ref());
    Ok((result, fault))
}

fn with_status(status: Option<u16>) -> InjectedResponse {
    InjectedResponse {
        status,
        code: None,
        headers: Vec::new(),
        body: None,
    }
}

fn note(handle: &AttemptHandle, fault: Option<&FaultDecision>) {
    if let Some(fault) = fault {
        handle.note_fired(fault.fired());
    }
}

impl Pipeline {
    /// Applies a rule that fired before the commit. `gone` is cancelled when the client disconnects; only a hold ends then.
    pub async fn apply_before<'a>(
        &self,
        fault: FaultDecision,
        target: impl Into<FaultTarget<'a>>,
        gone: &CancellationToken,
    ) -> BeforeCommit {
        let target = target.into();
        match fault.action {
            FaultAction::Fail(RequestLoss::End(how)) => BeforeCommit::Fail(how),
            FaultAction::Fail(RequestLoss::Gateway(answer)) => BeforeCommit::Gateway(answer),
            FaultAction::Refuse(answer) => BeforeCommit::Refuse(answer),
            _ => match self.wait(&fault, target, FaultPoint::Before, gone).await {
                PauseEnd::Continue | PauseEnd::Fault(ReleaseFault::Outlast) => BeforeCommit::Continue,
                PauseEnd::Fault(ReleaseFault::Error(status)) => BeforeCommit::Gateway(with_status(status)),
                PauseEnd::Fault(ReleaseFault::Refuse(status)) => BeforeCommit::Refuse(with_status(status)),
                PauseEnd::Fault(ReleaseFault::Decline) => BeforeCommit::Refuse(InjectedResponse {
                    code: Some(DECLINE.into()),
                    ..with_status(None)
                }),
                PauseEnd::Drop(how) => BeforeCommit::Fail(how),
                PauseEnd::ClientLeft => BeforeCommit::ClientLeft,
                PauseEnd::WorldReset => BeforeCommit::WorldReset,
            },
        }
    }

    /// Applies a rule that fired at the commit. `gone` is cancelled when the client disconnects; only a hold ends then.
    pub async fn apply_after<'a>(
        &self,
        fault: FaultDecision,
        target: impl Into<FaultTarget<'a>>,
        gone: &CancellationToken,
    ) -> AfterCommit {
        let target = target.into();
        match fault.action {
            FaultAction::Drop(how) => AfterCommit::Drop(how),
            FaultAction::Error(answer) => AfterCommit::Error(answer),
            _ => match self.wait(&fault, target, FaultPoint::After, gone).await {
                PauseEnd::Continue | PauseEnd::Fault(ReleaseFault::Outlast) => AfterCommit::Answer,
                PauseEnd::Fault(ReleaseFault::Error(status) | ReleaseFault::Refuse(status)) => {
                    AfterCommit::Error(with_status(status))
                }
                PauseEnd::Fault(ReleaseFault::Decline) => AfterCommit::Error(with_status(None)),
                PauseEnd::Drop(how) => AfterCommit::Drop(how),
                PauseEnd::ClientLeft => AfterCommit::ClientLeft,
                PauseEnd::WorldReset => AfterCommit::WorldReset,
            },
        }
    }

    /// Applies a rule that fired before a delivery is sent. Returns how the delivery is signed; none if it is not sent.
    /// `others_sent` completes when this many more deliveries have reached the receiver.
    pub(super) async fn apply_before_sending<F: Future<Output = ()> + Send>(
        &self,
        fault: Option<FaultDecision>,
        handle: &mut AttemptHandle,
        others_sent: impl FnOnce(u32) -> F + Send,
    ) -> Option<SignatureKind> {
        let Some(fault) = fault else {
            return Some(SignatureKind::Right);
        };
        // No client waits for a delivery, so none can disconnect.
        let gone = CancellationToken::new();
        let paused = match fault.action {
            FaultAction::Fail(_) | FaultAction::Tamper(DeliveryFault::Discard) => return None,
            FaultAction::Tamper(DeliveryFault::WrongSecret) => return Some(SignatureKind::WrongSecret),
            FaultAction::Tamper(DeliveryFault::Aged(age)) => {
                let age = time::Duration::try_from(age).unwrap_or(time::Duration::MAX);
                return Some(SignatureKind::Aged(age));
            }
            FaultAction::Tamper(DeliveryFault::AfterOthers(others, max_wait)) => {
                let target = FaultTarget::from(handle);
                let world_reset = target.world_reset.clone();
                let others_sent = others_sent(others);
                let until = async {
                    tokio::select! {
                        biased;
                        () = others_sent => (PauseEnd::Continue, HoldEnd::Answer),
                        () = tokio::time::sleep(max_wait) => (PauseEnd::Continue, HoldEnd::Expired),
                    }
                };
                let held = target.held(FaultPoint::Before, &fault.rule);
                self.hold(held, None, &gone, &world_reset, until).await
            }
            _ => self.wait(&fault, handle.into(), FaultPoint::Before, &gone).await,
        };
        match paused {
            PauseEnd::Drop(_) | PauseEnd::Fault(_) => None,
            // After a reset, the next step of the sending notices it.
            PauseEnd::Continue | PauseEnd::ClientLeft | PauseEnd::WorldReset => Some(SignatureKind::Right),
        }
    }

    /// Applies the modes that exist at both points: `pass`, holds and `delay`.
    async fn wait(
        &self,
        fault: &FaultDecision,
        target: FaultTarget<'_>,
        point: FaultPoint,
        gone: &CancellationToken,
    ) -> PauseEnd {
        match fault.action {
            FaultAction::Pass => *target.exempt = true,
            FaultAction::Delay(delay) => return self.delay(delay, &target.world_reset).await,
            FaultAction::Hold { barrier } => {
                let world_reset = target.world_reset.clone();
                let held = target.held(point, &fault.rule);
                return self.hold_by_rule(held, barrier, gone, &world_reset).await;
            }
            // All others belong to one point, and no rule is asked at the other.
            _ => {}
        }
        PauseEnd::Continue
    }
}

impl FaultDecision {
    /// Returns whether the rule makes the attempt wait. Answers to earlier requests must be sent before that.
    #[must_use]
    pub fn waits(&self) -> bool {
        matches!(self.action, FaultAction::Hold { .. } | FaultAction::Delay(_))
    }

    /// Returns whether the attempt keeps its key reserved while it waits. Attempts at a barrier race for the key after their release.
    pub(super) fn reserves_key(&self) -> bool {
        self.waits() && !matches!(self.action, FaultAction::Hold { barrier: Some(_) })
    }

    /// Returns how many copies of a delivery are sent.
    pub(super) fn copies(&self) -> u32 {
        match self.action {
            FaultAction::Tamper(DeliveryFault::Copies(copies)) => copies,
            _ => 1,
        }
    }

    /// Returns whether the sender of a delivery forgets it without sending it.
    pub(super) fn discards(&self) -> bool {
        matches!(self.action, FaultAction::Tamper(DeliveryFault::Discard))
    }

    /// Returns whether the sender of an accepted delivery loses the answer.
    pub(super) fn withholds_answer(&self) -> bool {
        matches!(self.action, FaultAction::Drop(_))
    }

    /// Describes the rule that fired for the ledger.
    #[must_use]
    pub fn fired(&self) -> FiredRule {
        let how = match &self.action {
            _ if self.stalls_after().is_some() => Some(LossKind::Hang.as_str()),
            FaultAction::Fail(RequestLoss::End(how)) | FaultAction::Drop(how) => Some(how.as_str()),
            FaultAction::Fail(RequestLoss::Gateway(_)) | FaultAction::Error(_) => Some("status"),
            _ => None,
        };
        FiredRule {
            rule: Arc::clone(&self.rule),
            mode: self.written_mode().as_str(),
            how,
        }
    }
}

impl FaultTarget<'_> {
    fn held(self, point: FaultPoint, rule: &Arc<str>) -> HeldAttempt {
        HeldAttempt {
            id: String::new(),
            scope: self.scope,
            provider: self.provider,
            operation: self.operation,
            attempt: self.attempt,
            key: self.key,
            point,
            rule: Arc::clone(rule),
            since: rfc3339(Some(time::OffsetDateTime::now_utc())),
            barrier: None,
        }
    }
}

impl<'a> From<&'a mut AttemptHandle> for FaultTarget<'a> {
    fn from(handle: &'a mut AttemptHandle) -> Self {
        let entry = handle.ledger().entry(handle.id());
        let (provider, operation, key) = entry
            .map(|entry| {
                (
                    entry.arrival.provider.into(),
                    Some(entry.arrival.operation.into()),
                    entry.key,
                )
            })
            .unwrap_or_default();
        Self {
            world_reset: handle.world_reset().clone(),
            provider,
            scope: Some(handle.scope().name()),
            operation,
            attempt: Some(handle.id()),
            key,
            exempt: &mut handle.exempt,
        }
    }
}
