//! Which schedules run after the jobs of another trigger, and which of them do nothing else.

use super::stores::{access, keeps_history, uses_server, uses_static_data};
use super::workflow_set::{Place, WorkflowSet};
use crate::n8n::model::{Node, TriggerKind, is_claim, is_claim_logic, is_claims_sweeper, uses_claims};

/// The words by which the names of a schedule's workflow or nodes say that it looks after unfinished jobs.
const SWEEPER_WORDS: [&str; 9] = [
    "sweep", "stuck", "stale", "reaper", "janitor", "watchdog", "reconcil", "recover", "orphan",
];
/// How expressions, scripts and queries compare the age of a job, without spaces.
const AGE_LIMITS: [&str; 5] = [".minus(", "now()-", "now-", "interval'", ".diffnow("];

impl WorkflowSet {
    /// Returns whether a schedule says that it looks after unfinished jobs, or compares the age of jobs that a worker claims and ends.
    /// A reminder compares ages, too.
    pub(crate) fn is_sweeper_of(&self, schedule: &Place, worker: &Place) -> bool {
        let (workflow, trigger) = schedule;
        let mut nodes = self.behind(schedule);
        // The claim logic of a repair has a sweep of its own.
        nodes.retain(|(at, node)| !is_claim_logic(self.graph(*at), node.name()));
        let mut names: String = nodes.iter().map(|(_, node)| node.name()).collect();
        let mut triggers = self.own_triggers(*workflow).into_iter();
        if triggers.all(|other| self.is_alias(*workflow, other.name(), trigger)) {
            names += &self.graph(*workflow).name;
        }
        SWEEPER_WORDS.iter().any(|word| names.to_lowercase().contains(word))
            || (nodes.iter().any(|(_, node)| compares_age(node)) && self.shared_writes(schedule, worker).len() > 1)
    }

    /// Returns the nodes of a worker that write what a schedule reads.
    fn shared_writes(&self, schedule: &Place, worker: &Place) -> Vec<&Node> {
        let of_schedule = self.behind(schedule);
        let readers = of_schedule.iter().filter(|(_, node)| !uses_claims(node));
        let mut reads: Vec<_> = readers.map(|(_, node)| access(&self.types, node)).collect();
        reads.retain(|access| access.reads);
        let mut shared = Vec::new();
        for (at, node) in self.behind(worker) {
            let is_in_both = of_schedule
                .iter()
                .any(|(other, known)| *other == at && known.name() == node.name());
            // Static data and the history of Remove Duplicates belong to one workflow.
            let is_private = at != schedule.0 && (uses_static_data(node) || keeps_history(node));
            let written = access(&self.types, node);
            if !is_in_both && !is_private && written.writes && reads.iter().any(|read| read.shares(&written)) {
                shared.push(node);
            }
        }
        shared
    }

    /// Returns whether a schedule runs after the jobs of another trigger, because it may finish or repeat them.
    pub(crate) fn follows(&self, schedule: &Place, worker: &Place) -> bool {
        if self.sweeps_claims(worker) || !self.is_schedule(schedule) {
            return false;
        }
        if self.sweeps_claims(schedule) {
            return self
                .behind(worker)
                .iter()
                .any(|(at, node)| *at == schedule.0 && is_claim(node));
        }
        let shared = self.shared_writes(schedule, worker);
        if shared.is_empty() {
            return false;
        }
        if self.is_sweeper_of(schedule, worker) {
            return true;
        }
        // Unrelated workflows use one mailbox or one sheet, too. Rows of a database come only from the worker.
        let is_related = schedule.0 == worker.0 || shared.into_iter().any(uses_server);
        is_related && !(self.is_schedule(worker) && self.is_sweeper_of(worker, schedule))
    }

    pub(crate) fn is_schedule(&self, (workflow, trigger): &Place) -> bool {
        self.trigger_kind(self.graph(*workflow).get(trigger)) == TriggerKind::Schedule
    }

    fn sweeps_claims(&self, (workflow, trigger): &Place) -> bool {
        is_claims_sweeper(self.graph(*workflow), trigger)
    }

    fn all_triggers(&self) -> Vec<Place> {
        let mut all = Vec::new();
        for at in 0..self.graphs.len() {
            if self.given[at].defect.is_none() && !self.graph(at).is_archived() {
                all.extend(self.own_triggers(at).iter().map(|node| (at, node.name().to_owned())));
            }
        }
        all
    }

    /// Returns the triggers that run after a job of this one: those of `--sweep`, those that follow it, and last those of claims.
    pub(crate) fn sweepers(&self, worker: &Place) -> Vec<Place> {
        let mut all = Vec::new();
        for at in (0..self.graphs.len()).filter(|at| self.given[*at].is_sweeper && *at != worker.0) {
            let triggers = self.own_triggers(at).into_iter();
            let best = triggers.min_by_key(|node| self.trigger_kind(node) != TriggerKind::Schedule);
            all.extend(best.map(|node| self.for_sweep_event((at, node.name().to_owned()))));
        }
        for other in self.all_triggers() {
            if !self.given[other.0].is_sweeper && other != *worker && self.follows(&other, worker) {
                all.push(self.for_sweep_event(other));
            }
        }
        // The owner's sweeper may have claims, too.
        let mut of_claims = self.all_triggers();
        of_claims.retain(|other| {
            self.sweeps_claims(other) && !all.contains(other) && all.iter().any(|own| self.follows(other, own))
        });
        all.extend(of_claims);
        all.sort_by_key(|sweeper| self.sweeps_claims(sweeper));
        all
    }

    /// Returns a webhook that does the same as a sweeper's schedule, if the user has given an event for it. Else returns the schedule.
    fn for_sweep_event(&self, (at, schedule): Place) -> Place {
        let mut triggers = self.own_triggers(at).into_iter();
        match triggers.find(|node| node.is("webhook") && self.is_alias(at, node.name(), &schedule)) {
            Some(webhook) if self.sweep_event.is_some() => (at, webhook.name().to_owned()),
            _ => (at, schedule),
        }
    }

    /// Returns a trigger whose jobs this schedule follows.
    pub(crate) fn worker_of(&self, schedule: &Place) -> Option<Place> {
        let mut others = self.all_triggers().into_iter();
        others.find(|other| other != schedule && self.follows(schedule, other))
    }
}

fn compares_age(node: &Node) -> bool {
    let parameters = node.parameters().to_string().to_lowercase().replace(' ', "");
    AGE_LIMITS.iter().any(|limit| parameters.contains(limit))
}
