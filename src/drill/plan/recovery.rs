//! The second faults. They are planned from what the workflow did to recover in the scenarios that have run.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::drill::observed::{CallOrigin, Request, Run, TryReason};
use crate::drill::options::DrillOptions;
use crate::drill::scenario::{Injection, Point, ScenarioName, Subject, scenarios_for};
use crate::drill::verdict::state::{Shape, request_shape, request_signature};
use crate::drill::verdict::{Baseline, Effect, ScenarioResult, Signature, Verdict, judge};

/// The shortest time between two requests in which a kill can be placed.
const MIN_PAUSE: Duration = Duration::from_millis(100);

/// Where a second fault can meet a workflow, as a run with only the first fault shows it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recovery {
    /// The requests that get the fault, each of another shape.
    pub(crate) targets: Vec<RecoveryTarget>,
    pub(crate) pause: Option<Pause>,
    /// All requests of that run, each with its signature and the index of the target that it is like.
    seen: Vec<(Arc<Request>, Signature, Option<usize>)>,
}

#[derive(Clone, Debug)]
pub(crate) struct RecoveryTarget {
    pub(crate) request: Arc<Request>,
    pub(crate) origin: CallOrigin,
    /// Whether it shows its run, by its number or by the id of something that the run created.
    pub(crate) is_marked: bool,
    has_number: bool,
    shape: Shape,
}

/// The longest wait between a failed call and its retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pause {
    /// The number of requests between the failed call and the wait.
    pub(crate) after_requests: usize,
    pub(crate) length: Duration,
}

impl Recovery {
    /// Returns where a fault of this kind can follow in a run, if anywhere.
    pub(crate) fn find(options: &DrillOptions, baseline: &Baseline, run: &Run, fault: Injection) -> Option<Self> {
        let begins_after = match run.faults.is_empty() {
            true => run.tries.iter().find(|one| one.reason != TryReason::First)?.after,
            false => *run.failed().first()?,
        };
        if fault == Injection::Kill {
            let pause = Some(pause(baseline, run)?);
            return Some(Self {
                pause,
                ..Self::default()
            });
        }
        let extras = (fault != Injection::FailRead).then(|| judge(baseline, run).extras);
        let is_target = |request: &Request| match &extras {
            None => request.is_read() && is_own_read(options, baseline, request),
            Some(extras) => is_recovery_call(baseline, run, extras, request),
        };
        let (mut recovery, marked) = (Self::default(), run.marked());
        let requests = || run.requests.iter().chain(&run.unowned_reads);
        for request in requests().filter(|request| request.id > begins_after && is_target(request)) {
            let (shape, is_marked) = (request_shape(request, &run.id), marked.contains(&request.id));
            let is_routine = !is_marked && baseline.is_poll(request);
            if !is_routine && recovery.targets.iter().all(|known| known.shape != shape) {
                recovery.targets.push(RecoveryTarget {
                    request: Arc::clone(request),
                    origin: options.target.origin(request),
                    is_marked,
                    has_number: request.mentions(&run.id),
                    shape,
                });
            }
        }
        for request in requests() {
            let shape = request_shape(request, &run.id);
            let target = recovery.targets.iter().position(|target| target.shape == shape);
            let signature = request_signature(request, &run.id);
            recovery.seen.push((Arc::clone(request), signature, target));
        }
        (!recovery.targets.is_empty()).then_some(recovery)
    }

    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.targets.iter().map(|target| &*target.request)
    }

    /// Returns the index of the target that a request of another run is, if it resembles no other request more.
    pub(crate) fn target_of(&self, request: &Request, run: &str) -> Option<usize> {
        let signature = request_signature(request, run);
        let alike = self.seen.iter().filter(|(seen, ..)| seen.is_like(request));
        let (_, _, target) = alike.max_by_key(|(_, pattern, target)| (pattern.score(&signature), target.is_some()))?;
        target.filter(|target| !self.targets[*target].has_number || request.mentions(run))
    }
}

/// Returns whether a read can fail without a call failing with it. A node that writes may read for that write.
pub(super) fn is_own_read(options: &DrillOptions, baseline: &Baseline, request: &Request) -> bool {
    let nodes = options.target.origin(request).nodes;
    let mut writers = baseline.calls.iter().flat_map(|call| &call.origin.nodes);
    !writers.any(|writer| nodes.iter().any(|node| node.name == writer.name))
}

/// Returns whether only the failure caused a write: an alert, a refund, a call to a second provider, or a new try after a refusal.
fn is_recovery_call(baseline: &Baseline, run: &Run, extras: &[Effect], request: &Request) -> bool {
    let mut extras = extras.iter().filter(|extra| extra.matters());
    let is_unknown = !baseline.calls.iter().any(|call| call.request.is_like(request));
    let refused = run.failed_call().filter(|(_, fault)| fault.kind.is_refusal());
    let is_new_try = refused.is_some_and(|(call, _)| baseline.is_try_of(call, request, &run.id));
    request.wrote() && (is_unknown || is_new_try || extras.any(|extra| extra.request.id == request.id))
}

fn pause(baseline: &Baseline, run: &Run) -> Option<Pause> {
    let (number, fault) = run.failed_call()?;
    let call = &baseline.calls[number];
    // A node does nothing between its own tries, so a kill there is one at its call.
    if call.origin.nodes.iter().any(|node| node.retries) {
        return None;
    }
    // Before anything has taken effect, a crash leaves nothing to repeat.
    if number == 0 && fault.point == Point::BeforeCommit {
        return None;
    }
    let failed = *run.failed().first()?;
    let is_in_try =
        |request: &&Arc<Request>| request.id >= failed && run.try_number(request.id) == run.try_number(failed);
    let requests: Vec<_> = run.requests.iter().filter(is_in_try).collect();
    let is_return = |request: &&Arc<Request>| request.id > failed && request.provider == call.request.provider;
    let last = requests.iter().position(is_return)?;
    let gap = |(after_requests, pair): (usize, &[&Arc<Request>])| {
        let length = (pair[1].arrived? - pair[0].ended?).try_into().ok()?;
        Some(Pause { after_requests, length })
    };
    // One request further, for a workflow that looks its call up first and waits then.
    let gaps = requests.windows(2).take(last + 1).enumerate().filter_map(gap);
    gaps.max_by_key(|pause| pause.length)
        .filter(|pause| pause.length >= MIN_PAUSE)
}

/// Returns the second faults that can show something new. Scenarios of one call that recover in the same way share one.
pub(crate) fn second_faults(
    options: &DrillOptions,
    baseline: &Baseline,
    results: &[ScenarioResult],
) -> Vec<(ScenarioName, Recovery)> {
    let without_fault = ScenarioResult::new(baseline, ScenarioName::BASELINE, baseline.whole_run.clone());
    let is_usable = |result: &&ScenarioResult| {
        let name = result.name;
        let may_pass = options.may_accept && result.judgement.doubt.is_none();
        let has_passed = (result.verdict() > Verdict::Inconclusive || may_pass) && name != ScenarioName::BASELINE;
        has_passed && name.second.is_none() && !options.kills_worker(name)
    };
    let mut firsts: Vec<_> = results.iter().filter(is_usable).chain([&without_fault]).collect();
    // Most can go wrong after a call that has taken effect.
    firsts.sort_by_key(|result| (result.name.is_extended(), !result.name.scenario.commits()));
    let mut planned = Vec::new();
    for second in scenarios_for(Subject::Recovery) {
        let mut tried = BTreeSet::new();
        for first in firsts.iter().filter(|first| first.name.scenario.can_precede(second)) {
            let Some(recovery) = Recovery::find(options, baseline, &first.run, second.fault) else {
                continue;
            };
            let name = first.name;
            let place = (
                name.call,
                name.read,
                name.scenario.fault.is_refusal() || (second.fault == Injection::Kill && !name.scenario.commits()),
                name == ScenarioName::BASELINE,
            );
            let shapes = recovery.targets.iter().map(|target| Some(target.shape.clone()));
            let before = tried.len();
            tried.extend(shapes.chain([None]).map(|shape| (place, shape)));
            if tried.len() > before {
                planned.push((name.with_second(Some(second)), recovery));
            }
        }
    }
    planned
}
