//! The reasons why a run proves nothing.

use super::baseline::Baseline;
use super::data::DataDoubt;
use super::state::Effect;
use super::unmodelled::UnmodelledCall;
use crate::drill::observed::{Company, EndKind, FaultState, Request, Run, RunFailure, TryReason};
use crate::drill::scenario::Place;
use crate::firewall::BlockedCall;
use crate::ledger::summary::{Category, Transport};
use crate::ledger::{Fate, Outcome};

/// Why a run proves nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    NotFired,
    /// Something failed that no rule made fail.
    Disturbed(String),
    RunFailed(RunFailure),
    JobNotRetried,
    Varies(String),
    /// This call was repeated with its key, at a service that may or may not enforce it.
    UnknownKey(usize),
    /// This call was repeated, and the protocol does not show whether it wrote again.
    UnknownWrite(usize),
    /// This call equals an earlier one but for its key, and no run showed whether both keys are stable.
    UnprovenKeys(usize),
    /// The repeat of this update wrote another number, or a longer text or list.
    Recalculated(usize),
    /// Something with other content went where this call goes. It may be its retry, or an alert.
    OtherContent(usize),
    /// After one decline, equal messages went to this endpoint. They may be alerts, or reach the buyer twice.
    RepeatedNotice(String),
    /// The verdict depends on what this endpoint or host does.
    UnknownService(String),
    /// The verdict depends on a call that its mock did not understand.
    Unmodelled(UnmodelledCall),
    /// The update at this endpoint matched nothing, even without a fault.
    NoMatch(String),
    /// The server rejected the calls to this host or endpoint, because it has no mock for them.
    Rejected(String),
    /// The verdict depends on a node that did not run as the file has it.
    Replaced(String),
    /// The next tick of a schedule repeats work that the workflow has tried to mark as done.
    MarkIgnored(String),
    /// These calls would have bypassed ackdrop.
    Blocked(Vec<BlockedCall>),
    Data(DataDoubt),
    /// The drill was stopped while it still watched or confirmed.
    Stopped,
    /// The TLS handshakes for this address failed, so its calls never arrived.
    Handshake(String),
    /// This error ended the drill after it had results.
    Aborted(String),
    /// The drill could not run.
    Error(String),
}

impl Doubt {
    /// Returns the call whose repeat is in doubt.
    pub(crate) fn call(&self) -> Option<usize> {
        match self {
            Self::UnknownKey(call)
            | Self::UnknownWrite(call)
            | Self::UnprovenKeys(call)
            | Self::Recalculated(call)
            | Self::OtherContent(call) => Some(*call),
            _ => None,
        }
    }
}

/// Returns what has happened in a run that its history does not call for.
pub(super) fn of_run(run: &Run) -> Option<Doubt> {
    let ambiguity =
        (run.company == Company::Ambiguous).then(|| "A call came that could belong to several runs.".to_owned());
    (run.failure.clone().map(Doubt::RunFailed)).or(ambiguity.or_else(|| disturbance(run)).map(Doubt::Disturbed))
}

/// Returns a doubt if a fault has met no request. Deliveries overlap even if no call is held for that.
pub(super) fn of_faults(run: &Run) -> Option<Doubt> {
    let mut unfired = run.faults.iter().filter(|log| log.state == FaultState::NotFired);
    unfired
        .any(|log| !matches!(log.fault.place, Place::EveryCall | Place::AnyRead))
        .then_some(Doubt::NotFired)
}

/// Returns a doubt if an event was to come again after a success, but only its second delivery did the work.
pub(super) fn of_redelivery(baseline: &Baseline, run: &Run) -> Option<Doubt> {
    let again = run.tries.iter().find(|one| one.reason == TryReason::AfterSuccess)?;
    let first_work = run.requests.iter().find(|request| request.is_work())?;
    let works_at_once =
        !baseline.is_async && !run.has_several_triggers() && !baseline.calls.is_empty() && !baseline.is_swept(0);
    let has_call_fault = run.faults.iter().any(|log| matches!(log.fault.place, Place::Call(_)));
    (!has_call_fault && works_at_once && first_work.id > again.after).then_some(Doubt::NotFired)
}

/// Describes a failure in a run that no rule caused.
pub(crate) fn disturbance(run: &Run) -> Option<String> {
    if let Some(request) = run.requests.iter().find(|request| has_failed_by_itself(run, request)) {
        let endpoint = &request.summary.endpoint;
        return Some(format!("{endpoint} failed although no rule made it fail."));
    }
    let mut ends = run.tries.iter().filter_map(|one| one.end.as_ref());
    // After a kill, it is no surprise that nothing listens.
    if let Some(end) = ends.find(|end| end.is_unreachable() && run.killed_after.is_none()) {
        return Some(format!("The workflow did not start: {}.", end.summary()));
    }
    // A workflow may turn away a concurrent delivery, and may time out on a held call.
    let has_fired = (run.faults.iter()).any(|log| log.state != FaultState::NotFired || !log.failed.is_empty());
    // One of several triggers may rightly fail until another has come.
    let has_cause = has_fired || run.has_several_triggers() || run.history.is_concurrent() || run.history.waits();
    let error = run.first_end().filter(|end| end.kind != EndKind::Success && !has_cause);
    error.map(|end| format!("The workflow failed before any fault: {}.", end.summary()))
}

fn has_failed_by_itself(run: &Run, request: &Request) -> bool {
    let (transport, touched) = (request.summary.transport, run.touched());
    let has_rule = touched.contains(&request.id) || request.rules.iter().any(|rule| !run.own_rules.contains(rule));
    let is_error = transport == Transport::Http && request.status.is_some_and(|status| status >= 500);
    let is_abandoned = request.fate == Some(Fate::Lost) && transport != Transport::Sql && request.wrote();
    // After a fault, a workflow may abandon its other calls.
    let is_early = (touched.first())
        .is_none_or(|first| request.id < *first && run.killed_after.is_none() && run.failed().is_empty());
    !has_rule && (request.outcome == Some(Outcome::Unknown) || is_error || (is_abandoned && is_early))
}

/// Returns the doubt that a call to an unknown service raises if only a failure causes it. It may do the failed call's work, or be the alert
/// about a loss that would be silent without it.
pub(crate) fn unknown_extra(
    baseline: &Baseline,
    extras: &[Effect],
    failed_call: Option<usize>,
    is_silent: bool,
) -> Option<Doubt> {
    let failed = failed_call.map(|call| &baseline.expected[baseline.calls[call].main]);
    let decides = |extra: &&Effect| {
        let has = |value: &str| {
            extra
                .request
                .summary
                .fields
                .values()
                .any(|own| own.eq_ignore_ascii_case(value))
        };
        let is_fallback = failed.is_some_and(|failed| {
            let change = &failed.effect.change;
            let has_same_values =
                !extra.request.summary.fields.is_empty() && failed.pattern.score(&extra.signature).misses() <= 1;
            match change.category {
                Category::Money => change.title.as_deref().is_some_and(has),
                _ => has(&change.target) || has_same_values,
            }
        });
        is_fallback || is_silent
    };
    let mut unknown = extras
        .iter()
        .filter(|extra| !extra.is_modelled() && extra.adds_up() && extra.matters());
    unknown
        .find(decides)
        .map(|extra| Doubt::UnknownService(extra.request.summary.endpoint.clone()))
}
