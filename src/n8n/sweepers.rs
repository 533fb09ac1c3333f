//! Which schedules run after the jobs of another trigger, and which of them do nothing else.

use serde_json::Value;

use super::claims::{is_claim, is_claims_sweeper, uses_claims};
use super::flow::{name, short_kind};
use super::plan::{Library, Origin, Place};
use super::store::{access, keeps_history, uses_server, uses_static_data};

/// The words by which the names of a schedule's workflow or nodes say that it looks after unfinished jobs.
const SWEEPER_WORDS: [&str; 9] = [
    "sweep", "stuck", "stale", "reaper", "janitor", "watchdog", "reconcil", "recover", "orphan",
];
/// How expressions, scripts and queries compare the age of a job, without spaces.
const AGE_LIMITS: [&str; 5] = [".minus(", "now()-", "now-", "interval'", ".diffnow("];

impl Library {
    /// Returns whether a schedule says that it looks after unfinished jobs, or compares the age of jobs that a worker claims and ends.
    /// A reminder compares ages, too.
    pub(super) fn is_sweeper_of(&self, schedule: &Place, worker: &Place) -> bool {
        let (workflow, trigger) = schedule;
        let nodes = self.behind(*workflow, trigger);
        let is_whole = self
            .own_triggers(*workflow)
            .iter()
            .all(|other| self.is_alias(*workflow, name(other), trigger));
        let names = nodes
            .iter()
            .map(|(_, node)| name(node))
            .chain(is_whole.then_some(self.flow(*workflow).name.as_str()));
        let names = names.collect::<String>().to_lowercase();
        let compares_age = |(_, node): &(usize, &Value)| {
            let parameters = node["parameters"].to_string().to_lowercase().replace(' ', "");
            AGE_LIMITS.iter().any(|limit| parameters.contains(limit))
        };
        SWEEPER_WORDS.iter().any(|word| names.contains(word))
            || (nodes.iter().any(compares_age) && self.shared_writes(schedule, worker).len() > 1)
    }

    /// Returns the nodes of a worker that write what a schedule reads.
    fn shared_writes(&self, schedule: &Place, worker: &Place) -> Vec<&Value> {
        let reading = self.behind(schedule.0, &schedule.1);
        let reads: Vec<_> = reading
            .iter()
            .filter(|(_, node)| !uses_claims(node))
            .map(|(_, node)| access(&self.types, node))
            .filter(|access| access.reads)
            .collect();
        let is_shared = |(at, node): &(usize, &Value)| {
            let is_own = !reading
                .iter()
                .any(|(other, known)| other == at && name(known) == name(node));
            let written = access(&self.types, node);
            is_own
                && written.writes
                && reads.iter().any(|read| read.shares(&written))
                && (*at == schedule.0 || !(uses_static_data(node) || keeps_history(node)))
        };
        self.behind(worker.0, &worker.1)
            .into_iter()
            .filter(is_shared)
            .map(|(_, node)| node)
            .collect()
    }

    /// Returns whether a schedule runs after the jobs of another trigger, because it may finish or repeat them.
    pub(super) fn follows(&self, schedule: &Place, worker: &Place) -> bool {
        if is_claims_sweeper(self.flow(worker.0), &worker.1) {
            return false;
        }
        if is_claims_sweeper(self.flow(schedule.0), &schedule.1) {
            return self
                .behind(worker.0, &worker.1)
                .iter()
                .any(|(at, node)| *at == schedule.0 && is_claim(node));
        }
        let shared = if self.is_clock(schedule) {
            self.shared_writes(schedule, worker)
        } else {
            Vec::new()
        };
        if shared.is_empty() || self.is_sweeper_of(schedule, worker) {
            return !shared.is_empty();
        }
        // Unrelated workflows use one mailbox or one sheet, too. Rows of a database come only from the worker.
        let is_related = schedule.0 == worker.0 || shared.into_iter().any(uses_server);
        is_related && !(self.is_clock(worker) && self.is_sweeper_of(worker, schedule))
    }

    pub(super) fn is_clock(&self, (workflow, trigger): &Place) -> bool {
        self.flow(*workflow)
            .node(trigger)
            .is_some_and(|node| self.origin(node) == Origin::Clock)
    }

    fn all_triggers(&self) -> impl Iterator<Item = Place> {
        let usable = (0..self.flows.len())
            .filter(|at| self.given[*at].defect.is_none() && self.flow(*at).original["isArchived"] != true);
        usable.flat_map(|at| {
            self.own_triggers(at)
                .into_iter()
                .map(move |node| (at, name(node).to_owned()))
        })
    }

    /// Returns the triggers that run after a job of this one. A sweeper with a webhook gets the user's event through that.
    pub(super) fn sweepers(&self, worker: &Place) -> Vec<Place> {
        let named = (0..self.flows.len()).filter(|at| self.given[*at].is_sweeper && *at != worker.0);
        let first_of = |at: usize| {
            let best = self
                .own_triggers(at)
                .into_iter()
                .min_by_key(|node| self.origin(node) != Origin::Clock)?;
            Some((at, name(best).to_owned()))
        };
        let found = self
            .all_triggers()
            .filter(|other| !self.given[other.0].is_sweeper && other != worker && self.follows(other, worker));
        let by_webhook = |(at, schedule): Place| {
            let takes_event = |node: &&Value| {
                self.sweep_event.is_some() && short_kind(node) == "webhook" && self.is_alias(at, name(node), &schedule)
            };
            (
                at,
                self.own_triggers(at)
                    .into_iter()
                    .find(takes_event)
                    .map_or(schedule.clone(), |node| name(node).to_owned()),
            )
        };
        let mut all: Vec<_> = named.filter_map(first_of).chain(found).map(by_webhook).collect();
        // The owner's sweeper may be the one that has claims, and they are swept last.
        let of_claims = self
            .all_triggers()
            .filter(|other| is_claims_sweeper(self.flow(other.0), &other.1));
        let further: Vec<_> = of_claims
            .filter(|other| !all.contains(other) && all.iter().any(|own| self.follows(other, own)))
            .collect();
        all.extend(further);
        all.sort_by_key(|(at, trigger)| is_claims_sweeper(self.flow(*at), trigger));
        all
    }

    /// Returns a trigger whose jobs this one follows.
    pub(super) fn worker_of(&self, schedule: &Place) -> Option<Place> {
        let mut others = self
            .all_triggers()
            .filter(|other| self.is_clock(schedule) && other != schedule);
        others.find(|other| self.follows(schedule, other))
    }
}
