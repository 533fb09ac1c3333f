//! The calls that a mock did not understand, and whether a verdict depends on them.

use std::sync::Arc;

use crate::drill::assumption::{Assumption, is_excused};
use crate::drill::observed::{Request, Run};
use crate::ledger::summary::Transport;
use crate::ledger::{Outcome, UNKNOWN_ROUTE};

/// A call with the parts of it that its mock did not understand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UnmodelledCall {
    pub(crate) endpoint: String,
    /// Empty if that is the whole route.
    pub(crate) parts: Vec<String>,
    pub(crate) is_write: bool,
}

impl UnmodelledCall {
    fn of(request: &Request) -> Self {
        let parts = request.unmodelled.iter().filter(|part| *part != UNKNOWN_ROUTE);
        Self {
            endpoint: request.summary.endpoint.clone(),
            parts: parts.cloned().collect(),
            is_write: request.wrote(),
        }
    }
}

impl std::fmt::Display for UnmodelledCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.parts.is_empty() {
            true => write!(f, "the route {}", self.endpoint),
            false => write!(f, "{} of {}", self.parts.join(" and "), self.endpoint),
        }
    }
}

/// The calls of a run that were not understood, and that no declaration excuses.
pub(crate) struct OpenCalls<'r> {
    run: &'r Run,
    calls: Vec<&'r Request>,
}

impl<'r> OpenCalls<'r> {
    pub(crate) fn of(run: &'r Run, assumptions: &[Assumption]) -> Self {
        let is_open =
            |request: &&Request| !request.unmodelled.is_empty() && !is_excused(assumptions, &request.summary.endpoint);
        let calls = run.requests.iter().map(Arc::as_ref).filter(is_open).collect();
        Self { run, calls }
    }

    /// Returns a call after whose real response the later of these two requests might not have been made.
    pub(crate) fn guard_between(&self, one: u64, other: u64) -> Option<UnmodelledCall> {
        let guard = self
            .calls
            .iter()
            .find(|call| may_prevent(self.run, call, one.min(other), one.max(other)));
        guard.map(|call| UnmodelledCall::of(call))
    }

    /// Returns a call after whose real response the workflow might have done something else.
    pub(crate) fn misleading(&self) -> Option<UnmodelledCall> {
        let call = self.calls.iter().find(|call| may_mislead(self.run, call));
        call.map(|call| UnmodelledCall::of(call))
    }

    /// Iterates over the endpoints of those whose response is taken not to matter.
    pub(crate) fn harmless(&self) -> impl Iterator<Item = &str> {
        let calls = self.calls.iter().filter(|call| !may_mislead(self.run, call));
        calls.map(|call| call.summary.endpoint.as_str())
    }
}

/// Returns the endpoint of an update for the run's event that matched nothing, unless the run went on to create what was missing. The real
/// service has the item, so there the job would not end where it does here.
pub(crate) fn update_without_match<'r>(run: &'r Run, assumptions: &[Assumption]) -> Option<&'r str> {
    let path = |request: &'r Request| request.summary.endpoint.split_once(' ').unwrap_or_default();
    let is_open = |update: &&'r Arc<Request>| {
        let summary = &update.summary;
        let is_empty = update.outcome == Some(Outcome::Accepted) && !update.wrote() && summary.modelled;
        let is_made_up_for = |other: &'r Arc<Request>| other.wrote() && path(other).1 == path(update).1;
        is_empty
            && summary.transport == Transport::Http
            && path(update).0 != "DELETE"
            && !update.operation.contains("delete")
            && update.mentions(&run.id)
            && !run.requests.iter().any(is_made_up_for)
            && !is_excused(assumptions, &summary.endpoint)
    };
    run.requests
        .iter()
        .find(is_open)
        .map(|update| update.summary.endpoint.as_str())
}

/// Returns a line for an error that names the first call by which a mock may have misled a run.
pub(crate) fn note(run: &Run) -> Option<String> {
    let Some(request) = run.requests.iter().find(|request| !request.unmodelled.is_empty()) else {
        return update_without_match(run, &[])
            .map(|endpoint| format!("{endpoint} matched nothing: the mock has only what was written to it."));
    };
    Some(format!(
        "The mock does not understand {}, so its response may have misled the workflow.",
        UnmodelledCall::of(request)
    ))
}

/// Iterates over the writes that a call's provider had got before it.
fn earlier_writes<'r>(run: &'r Run, call: &'r Request) -> impl Iterator<Item = &'r Arc<Request>> {
    run.requests
        .iter()
        .filter(|other| other.id < call.id && other.provider == call.provider && other.wrote())
}

/// Returns whether a call may be, or may feed, a guard that would have stopped a repeat.
fn may_prevent(run: &Run, call: &Request, first: u64, repeat: u64) -> bool {
    let is_between = |request: &Request| first < request.id && request.id < repeat;
    let is_second_claim =
        call.wrote() && earlier_writes(run, call).any(|other| other.summary.endpoint == call.summary.endpoint);
    let looks_for_it = |other: &Arc<Request>| {
        is_between(other) && other.id > call.id && other.provider == call.provider && !other.wrote()
    };
    let is_the_repeat = call.id == repeat && call.summary.modelled;
    is_the_repeat
        || (is_between(call) && earlier_writes(run, call).next().is_some())
        || (is_second_claim && call.id < repeat)
        || (call.wrote() && run.requests.iter().any(looks_for_it))
}

/// Returns whether the workflow might have done something else after the real service's response.
///
/// An unknown route that is about neither the event nor what the run wrote, such as the account's settings, is taken to be no guard. An
/// unknown write raises its own doubt when it is repeated.
fn may_mislead(run: &Run, call: &Request) -> bool {
    let is_route = call.unmodelled.iter().all(|part| part.starts_with(UNKNOWN_ROUTE));
    !is_route || (!call.wrote() && (call.mentions(&run.id) || earlier_writes(run, call).next().is_some()))
}
