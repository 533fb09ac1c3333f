//! All requests and holds of a drill, each assigned to its run.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde_json::Value;
use tokio::time::Instant;

use crate::drill::observed::{Company, Request, Run, WebhookDelivery, created_ids, is_id_character};
use crate::drill::verdict::Neighbours;
use crate::ledger::Outcome;

/// A request that one of the drill's rules holds.
#[derive(Clone, Debug)]
pub(crate) struct Hold {
    pub(crate) id: String,
    pub(crate) rule: String,
    pub(crate) request: Arc<Request>,
    /// Whether it belongs to the run that took it.
    pub(crate) is_own: bool,
}

/// What is known so far. Runs are known by their index.
#[derive(Debug, Default)]
pub(crate) struct Record {
    runs: Vec<RecordedRun>,
    /// The requests by id, each with its run.
    requests: BTreeMap<u64, (Option<usize>, Arc<Request>)>,
    /// The ids of created objects, with the run and the request that created them. A name that several runs create shows none of them.
    objects: HashMap<String, Option<(usize, u64)>>,
    /// The open holds by id: the request, the rule, and whether a run has taken it.
    holds: BTreeMap<String, (u64, String, bool)>,
    /// The requests whose client disconnected during a hold.
    abandoned: BTreeSet<u64>,
    /// The ids of all rules that the drill has installed.
    rules: BTreeSet<String>,
    /// What tells others' calls apart, once the baseline is known.
    pub(crate) neighbours: Option<Neighbours>,
    /// Whether somebody else may use the server.
    is_shared: bool,
    /// Whether a write has shown the number of its run.
    is_marked: bool,
    others: BTreeSet<u64>,
    /// The requests that carry the numbers of several runs.
    shared_requests: BTreeSet<u64>,
    /// The scheduled work of providers, by id.
    later_work: BTreeMap<u64, Request>,
    /// The webhooks that the mocks have sent, by id.
    deliveries: BTreeMap<u64, WebhookDelivery>,
    /// The last request that can belong to a run, once the runs are over.
    last_of_runs: Option<u64>,
    revision: u64,
    /// While calls are set aside, the run that this is done for.
    pub(super) aside: Option<Option<usize>>,
    set_aside: BTreeSet<u64>,
    /// When the last call came that was set aside and shows that run.
    pub(super) last_set_aside: Option<Instant>,
}

#[derive(Debug)]
struct RecordedRun {
    /// The numbers of its jobs.
    ids: Vec<String>,
    is_active: bool,
    /// Whether it had no scenario. Later runs may use what such a run created.
    is_baseline: bool,
    company: Company,
    requests: BTreeSet<u64>,
    rules: Vec<String>,
    last_event: Instant,
}

impl Record {
    pub(super) fn new(revision: u64, is_shared: bool) -> Self {
        Self {
            revision,
            is_shared,
            ..Self::default()
        }
    }

    /// Begins a run or continues it, and returns its index.
    pub(crate) fn begin(&mut self, run: &Run, is_baseline: bool) -> usize {
        if let Some(index) = self.runs.iter().position(|known| known.ids[0] == run.id) {
            self.set_active(index, true);
            self.touch(index);
            return index;
        }
        let mut company = Company::Alone;
        for run in self.runs.iter_mut().filter(|run| run.is_active) {
            (run.company, company) = (run.company.max(Company::Parallel), Company::Parallel);
        }
        self.runs.push(RecordedRun {
            ids: run.ids().map(str::to_owned).collect(),
            is_active: true,
            is_baseline,
            company,
            requests: BTreeSet::new(),
            rules: Vec::new(),
            last_event: Instant::now(),
        });
        self.runs.len() - 1
    }

    /// Sets whether a run is under way. Its marked calls count for it in any case.
    pub(crate) fn set_active(&mut self, run: usize, is_active: bool) {
        self.runs[run].is_active = is_active;
    }

    /// Restarts the time for which a run has been quiet.
    pub(crate) fn touch(&mut self, run: usize) {
        self.runs[run].last_event = Instant::now();
    }

    /// Returns when a run last had a call or an end, whichever is later.
    pub(crate) fn last_call(&self) -> Instant {
        self.runs
            .iter()
            .map(|run| run.last_event)
            .max()
            .unwrap_or_else(Instant::now)
    }

    /// Sets the rules whose holds a run decides.
    pub(crate) fn set_rules(&mut self, run: usize, rules: Vec<String>) {
        self.rules.extend(rules.iter().cloned());
        self.runs[run].rules = rules;
    }

    /// Takes the new holds of a run's rules, except those that another run decides.
    pub(crate) fn take_holds(&mut self, run: usize) -> Vec<Hold> {
        let mut taken = Vec::new();
        for (id, (request, rule, is_taken)) in &mut self.holds {
            // The event of a hold may come before that of its request.
            let known = self
                .requests
                .get(request)
                .filter(|(_, request)| request.rules.contains(rule));
            let Some((owner, request)) = known.filter(|_| !*is_taken && self.runs[run].rules.contains(rule)) else {
                continue;
            };
            if owner.is_none_or(|owner| owner == run || !self.runs[owner].rules.contains(rule)) {
                *is_taken = true;
                let (id, request, is_own) = (id.clone(), Arc::clone(request), *owner == Some(run));
                let rule = rule.clone();
                taken.push(Hold {
                    id,
                    rule,
                    request,
                    is_own,
                });
            }
        }
        taken.sort_by_key(|hold| hold.request.id);
        taken
    }

    pub(crate) fn is_held(&self, request: u64) -> bool {
        self.holds.values().any(|(held, ..)| *held == request)
    }

    pub(crate) fn is_abandoned(&self, request: u64) -> bool {
        self.abandoned.contains(&request)
    }

    /// Iterates over the requests of a run, in the order of their arrival.
    pub(crate) fn requests(&self, run: usize) -> impl DoubleEndedIterator<Item = &Arc<Request>> {
        self.runs[run].requests.iter().map(|id| &self.requests[id].1)
    }

    /// Returns the revision of the journal up to which all is recorded.
    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the numbers of all events so far.
    pub(crate) fn run_ids(&self) -> Vec<String> {
        self.runs.iter().flat_map(|run| run.ids.clone()).collect()
    }

    pub(crate) fn deliveries_after(&self, id: u64) -> Vec<WebhookDelivery> {
        self.deliveries
            .range(id.saturating_add(1)..)
            .map(|(_, delivery)| delivery.clone())
            .collect()
    }

    /// Returns the highest id so far.
    pub(crate) fn last_id(&self) -> u64 {
        self.requests.last_key_value().map_or(0, |(id, _)| *id)
    }

    pub(crate) fn last_event(&self, run: usize) -> Instant {
        self.runs[run].last_event
    }

    /// Returns when any run was last busy. One whose call is held is busy now, and may keep a worker from the others.
    pub(crate) fn last_activity(&self) -> Instant {
        // No worker waits for a late commit whose client has left.
        let is_holding = (self.holds.values()).any(|(request, _, is_taken)| *is_taken && !self.is_abandoned(*request));
        if is_holding { Instant::now() } else { self.last_call() }
    }

    /// Returns the number of calls that others made since the baseline.
    pub(crate) fn others(&self) -> usize {
        self.others.len()
    }

    /// Returns whether another client has called during the drill.
    pub(crate) fn has_neighbours(&self) -> bool {
        !self.others.is_empty() || self.neighbours.as_ref().is_some_and(Neighbours::are_known)
    }

    pub(crate) fn ignore_further_calls(&mut self) {
        self.last_of_runs = Some(self.last_id());
    }

    pub(crate) fn has_ambiguous_run(&self) -> bool {
        self.runs.iter().any(|run| run.company == Company::Ambiguous)
    }

    /// Brings a run up to date with all that was recorded for it.
    pub(crate) fn fill(&self, run: &mut Run) {
        let Some(index) = self.runs.iter().position(|known| known.ids[0] == run.id) else {
            return;
        };
        run.requests = self.requests(index).cloned().collect();
        run.company = self.runs[index].company;
        let shared = self.runs[index].requests.intersection(&self.shared_requests);
        run.shared_requests = shared.copied().collect();
        let fired: BTreeSet<_> = run.requests.iter().flat_map(|request| &request.rules).collect();
        run.own_rules = self.rules.iter().filter(|rule| fired.contains(rule)).cloned().collect();
        run.unowned_reads = self.unowned_reads(run);
        run.later = self.later_work_for(run);
    }

    fn unowned_reads(&self, run: &Run) -> Vec<Arc<Request>> {
        let first = run.tries.first().map_or(u64::MAX, |one| one.after);
        let last = run.tries.last().and_then(|one| one.ended_after).unwrap_or(u64::MAX);
        let meanwhile = self.requests.range(first..).take_while(|(id, _)| **id <= last);
        let unowned = meanwhile
            .filter(|(id, (owner, request))| owner.is_none() && request.is_read() && !self.others.contains(id));
        unowned.map(|(_, (_, request))| Arc::clone(request)).collect()
    }

    /// Returns the scheduled work with only its changes to what a run has created.
    fn later_work_for(&self, run: &Run) -> Vec<Arc<Request>> {
        let own_part = |work: &Request| {
            let is_own = |target: &str| {
                run.requests
                    .iter()
                    .any(|request| created_ids(request).any(|id| id == target))
            };
            let mut work = work.clone();
            work.summary.changes.retain(|change| is_own(&change.target));
            work.wrote().then(|| Arc::new(work))
        };
        self.later_work.values().filter_map(own_part).collect()
    }

    pub(super) fn enter(&mut self, event: &Value) {
        if let (Some(kind), Some(id)) = (event["event"].as_str(), event["id"].as_str()) {
            let request = event["attempt"].as_u64().unwrap_or_default();
            let rule = event["rule"].as_str().unwrap_or_default().to_owned();
            match kind {
                "hold" => _ = self.holds.insert(id.to_owned(), (request, rule, false)),
                _ => _ = self.holds.remove(id),
            }
            if event["then"] == "left" {
                self.abandoned.insert(request);
            }
            return;
        }
        // The stream may lag behind what was asked for since.
        let Some(revision) = event["revision"].as_u64().filter(|revision| *revision > self.revision) else {
            return;
        };
        self.revision = revision;
        if let Some(work) = Request::read_later_work(event) {
            self.later_work.insert(work.id, work);
        } else if let Some(delivery) = WebhookDelivery::read(event) {
            // The webhooks about a setup's calls are no part of its job.
            if self.aside.is_none() || self.deliveries.contains_key(&delivery.id) {
                self.deliveries.insert(delivery.id, delivery);
            }
        } else if let Some(request) =
            Request::read(event).filter(|request| self.last_of_runs.is_none_or(|last| request.id <= last))
        {
            self.add(Arc::new(request));
        }
    }

    /// Returns whether a request is outside the counts, as those of a setup are.
    fn is_set_aside(&mut self, request: &Request) -> bool {
        if let Some(own) = self.aside.filter(|_| !self.requests.contains_key(&request.id)) {
            let shown = self
                .runs
                .iter()
                .rposition(|run| run.ids.iter().any(|id| request.mentions(id)));
            if shown.is_none() || shown == own || own.is_none() {
                self.set_aside.insert(request.id);
                self.last_set_aside = shown.map(|_| Instant::now()).or(self.last_set_aside);
            }
        }
        self.set_aside.contains(&request.id)
    }

    fn add(&mut self, request: Arc<Request>) {
        if self.is_set_aside(&request) {
            return;
        }
        let before = self.requests.get(&request.id).and_then(|(owner, _)| *owner);
        let owner = self.owner(&request, before);
        if let Some(before) = before {
            self.runs[before].requests.remove(&request.id);
        }
        if let Some(run) = owner {
            self.runs[run].requests.insert(request.id);
            if self.runs[run].is_active || !self.runs[run].is_baseline {
                for id in created_ids(&request) {
                    let creator = self.objects.entry(id.to_owned()).or_insert(Some((run, request.id)));
                    let is_only = creator.is_some_and(|(first, by)| first == run || by == request.id);
                    *creator = is_only.then_some((run, request.id));
                }
            }
        }
        self.requests.insert(request.id, (owner, request));
    }

    /// Returns the run of a request: the one that it shows, or else the only one that is under way.
    fn owner(&mut self, request: &Request, before: Option<usize>) -> Option<usize> {
        let by_object = || {
            let mut words = request.texts().flat_map(|text| text.split(|c| !is_id_character(c)));
            let is_usable = |run: &usize| self.runs[*run].is_active || !self.runs[*run].is_baseline;
            words.find_map(|word| Some((*self.objects.get(word)?)?.0).filter(is_usable))
        };
        let text = request.texts().collect::<Vec<_>>().join("\n");
        let is_shown = |run: &RecordedRun| run.ids.iter().any(|id| text.contains(id));
        let shown: Vec<_> = (0..self.runs.len()).filter(|run| is_shown(&self.runs[*run])).collect();
        if let Some(run) = shown.last().copied().or_else(by_object) {
            self.is_marked |= request.wrote();
            self.others.remove(&request.id);
            self.touch(run);
            self.mark_ambiguous(&shown, request);
            if shown.len() > 1 {
                self.shared_requests.insert(request.id);
            }
            return Some(run);
        }
        let is_complete = request.outcome.is_some() || !request.rules.is_empty();
        let is_idle = self.runs.iter().all(|run| !run.is_active);
        if is_complete && is_idle && self.neighbours.as_mut().is_some_and(|others| others.learn(request)) {
            self.disown_neighbours();
        }
        if is_complete && self.neighbours.as_ref().is_some_and(|others| others.sent(request)) {
            self.others.insert(request.id);
            return None;
        }
        let active: Vec<_> = (0..self.runs.len()).filter(|run| self.runs[*run].is_active).collect();
        self.mark_ambiguous(&active, request);
        let run = match active[..] {
            [] => before.or(self.runs.len().checked_sub(1)),
            [only] => before.or(Some(only)),
            _ => None,
        }?;
        // Neither a worker that polls nor others' calls, until they can be told apart, must keep a run busy.
        if request.is_work() && (self.neighbours.is_some() || !(self.is_shared && self.is_marked)) {
            self.touch(run);
        }
        Some(run)
    }

    /// Takes from the runs what has turned out to come from others.
    fn disown_neighbours(&mut self) {
        for (id, (owner, request)) in &mut self.requests {
            let is_others = |run: &mut usize| {
                !request.mentions(&self.runs[*run].ids[0])
                    && self.neighbours.as_ref().is_some_and(|others| others.sent(request))
            };
            if let Some(run) = owner.take_if(is_others) {
                self.runs[run].requests.remove(id);
                self.others.insert(*id);
            }
        }
    }

    /// Notes a write that could belong to each of these runs, if several of them are under way.
    fn mark_ambiguous(&mut self, runs: &[usize], request: &Request) {
        let active: Vec<_> = runs.iter().copied().filter(|run| self.runs[*run].is_active).collect();
        if active.len() > 1 && request.outcome == Some(Outcome::Accepted) && request.wrote() {
            active
                .into_iter()
                .for_each(|run| self.runs[run].company = Company::Ambiguous);
        }
    }
}

#[cfg(test)]
mod tests;
