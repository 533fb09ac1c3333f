//! Which scenarios can show something new in an n8n workflow, where runs cannot go side by side and a kill takes many seconds.

use super::baseline::Baseline;
use super::scenario::{Injection, Point, Redelivery, ScenarioName};
use crate::n8n::Insight;

/// The calls of a baseline, by the node that makes them.
pub(super) struct CallsByNode<'c> {
    insight: &'c Insight,
    baseline: &'c Baseline,
    /// For each call, its nodes and its operation.
    keys: Vec<(Vec<String>, &'c str)>,
}

impl<'c> CallsByNode<'c> {
    pub(super) fn new(insight: &'c Insight, baseline: &'c Baseline) -> Self {
        let keys = baseline.calls.iter().map(|call| {
            let nodes = call.request.arrived.into_iter().flat_map(|time| insight.nodes_at(time));
            (
                nodes.map(|node| node.name().to_owned()).collect(),
                call.request.operation.as_str(),
            )
        });
        Self {
            insight,
            baseline,
            keys: keys.collect(),
        }
    }

    fn is_first(&self, call: usize) -> bool {
        !self.keys[..call].contains(&self.keys[call])
    }

    /// Returns the first and the last call of each node. A fault at the last shows whether the node starts again from its first item.
    pub(super) fn sampled(&self) -> Vec<usize> {
        let is_last = |call: usize| {
            !self.keys[call + 1..].contains(&self.keys[call]) && self.baseline.main_effect(call).matters()
        };
        (0..self.keys.len())
            .filter(|call| self.is_first(*call) || is_last(*call))
            .collect()
    }

    pub(super) fn is_worth_running(&self, name: ScenarioName) -> bool {
        let (Some(call), scenario) = (name.call, name.scenario) else {
            return true;
        };
        let is_plain_drop = scenario.fault == Injection::Drop && scenario.redelivery == Redelivery::AfterError;
        match scenario.point {
            // A model's failure matters only for what the workflow does next.
            point if !self.baseline.main_effect(call).matters() => is_plain_drop && point == Point::AfterCommit,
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

    /// Returns why a scenario is left out although it is of interest elsewhere.
    pub(super) fn why_not(&self, name: ScenarioName) -> Option<&'static str> {
        let time = self.baseline.calls[name.call?].request.arrived?;
        let times_out = name.scenario.waits() && name.scenario.redelivery == Redelivery::AfterError;
        match name.scenario.fault {
            Injection::Kill if !self.insight.resumes_after_kill() => Some("nothing starts the job again after a crash"),
            Injection::Error(Some(_)) if !self.insight.may_read_status(time) => {
                Some("the workflow treats all error statuses alike")
            }
            _ if times_out && !self.insight.nodes_at(time).iter().any(|node| node.has_timeout()) => {
                Some("only an HTTP Request node has a timeout to shorten")
            }
            _ => None,
        }
    }
}
