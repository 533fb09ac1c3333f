//! Which scenarios can show something new in a hosted workflow, where runs cannot go side by side and a kill takes many seconds.

use crate::drill::scenario::{Injection, Point, Redelivery, ScenarioName};
use crate::drill::target::TargetTraits;
use crate::drill::verdict::Baseline;

/// The calls of a baseline, by the node that makes them.
pub(crate) struct CallsByNode<'c> {
    baseline: &'c Baseline,
    /// For each call, its nodes and its operation.
    keys: Vec<(Vec<&'c str>, &'c str)>,
}

impl<'c> CallsByNode<'c> {
    pub(crate) fn new(baseline: &'c Baseline) -> Self {
        let mut keys = Vec::new();
        for call in &baseline.calls {
            let nodes = call.origin.nodes.iter().map(|node| node.name.as_str());
            keys.push((nodes.collect(), call.request.operation.as_str()));
        }
        Self { baseline, keys }
    }

    fn is_first(&self, call: usize) -> bool {
        !self.keys[..call].contains(&self.keys[call])
    }

    fn is_last(&self, call: usize) -> bool {
        !self.keys[call + 1..].contains(&self.keys[call])
    }

    /// Returns the first and the last call of each node. A fault at the last shows whether the node starts again from its first item.
    pub(crate) fn sampled(&self) -> Vec<usize> {
        let is_last = |call: usize| self.is_last(call) && self.baseline.main_effect(call).matters();
        (0..self.keys.len())
            .filter(|call| self.is_first(*call) || is_last(*call))
            .collect()
    }

    pub(crate) fn is_worth_running(&self, name: ScenarioName) -> bool {
        let (Some(call), scenario) = (name.call, name.scenario) else {
            return true;
        };
        let is_plain_drop = scenario.fault == Injection::Drop && scenario.redelivery == Redelivery::AfterError;
        match scenario.point {
            // A model's failure matters only for what the workflow does next.
            point if !self.baseline.main_effect(call).matters() => is_plain_drop && point == Point::AfterCommit,
            _ if scenario.fault == Injection::Decline => self.is_last(call),
            // To a node that stops at any error, its only recipient's rejection is a call that never arrived.
            _ if scenario.fault.is_refusal() => {
                let own = &self.baseline.calls[call];
                self.is_last(call) && (own.request.summary.changes.len() > 1 || !own.origin.ignores_status)
            }
            _ if !self.is_first(call) => is_plain_drop,
            _ if scenario.fault == Injection::DropAndLag => {
                let provider = &self.baseline.calls[call].request.provider;
                self.baseline
                    .run
                    .requests
                    .iter()
                    .any(|request| request.provider == *provider && !request.is_work())
            }
            point => scenario.fault != Injection::Kill || point == Point::AfterCommit,
        }
    }
}

/// Returns why a scenario is left out although it is of interest elsewhere.
pub(super) fn why_not(target: &TargetTraits, baseline: &Baseline, name: ScenarioName) -> Option<&'static str> {
    let origin = &baseline.calls[name.call?].origin;
    let times_out = name.scenario.fault.waits() && name.scenario.redelivery == Redelivery::AfterError;
    match name.scenario.fault {
        _ if name.has_fault(Injection::Kill) && !target.resumes_after_kill => {
            Some("nothing starts the job again after a crash")
        }
        Injection::Error(Some(_)) if origin.ignores_status => Some("the workflow treats all error statuses alike"),
        _ if times_out && !origin.has_timeout => Some("only an HTTP Request node has a timeout to shorten"),
        _ => None,
    }
}
